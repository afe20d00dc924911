"""The key with which a command or a web interface sends, and the person for whom it acts."""

from __future__ import annotations

from collections.abc import Iterator, Set
from contextlib import closing, contextmanager
from typing import NamedTuple

from nodes.config.cluster import ClusterConfig
from nodes.rooms.direct_client import DirectClient
from nodes.rooms.principals import Principal
from ops.services.server_requests import OPERATOR
from ops.terminal.account import invoking_user_name
from projections.rooms.domain.attribution import Attribution


class Sender(NamedTuple):
    """How to send. By default, each message goes under the key of its role, and requests for rooms through a faculty.

    key      a key that acts in every role: a web interface's, or an operator's for faculties without a process
    person   the person that `key` vouches for
    client   sends requests for rooms straight to the primary, under `key`
    """

    key: Principal | None = None
    person: Attribution = Attribution()
    client: DirectClient | None = None

    def key_principal_for(self, role: Principal) -> Principal:
        return self.key or role

    def attribution_for_role(self, role: Principal) -> Attribution:
        """Return what a message says about its origin. Only a web interface acts in a role other than its key's."""
        is_web = self.key is not None and self.key.kind == "web" and role != self.key
        return self.person._replace(role=str(role)) if is_web else self.person


@contextmanager
def open_command_sender(config: ClusterConfig, faculty_ids: Set[int]) -> Iterator[Sender]:
    """Yield the sender of a command that books for these faculties. Raises KeysError."""
    if faculty_ids <= {faculty.id for faculty in config.faculties}:
        yield Sender()
        return
    with closing(DirectClient(config, OPERATOR)) as client:
        yield Sender(OPERATOR, invoking_user_name(), client)
