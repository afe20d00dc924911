"""The key with which a command or a web interface sends, and the person for whom it acts."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from typing import TYPE_CHECKING, Final, NamedTuple

from nodes.config.cluster import CURVE, ClusterConfig
from nodes.keys.public_keys import KeysError
from nodes.rooms.clients.interrupts import defer_interrupts
from nodes.rooms.principals import Principal
from nodes.transport.curve import CurveSecurity
from ops.terminal.account import invoking_user_name
from projections.rooms.domain.attribution import Attribution

if TYPE_CHECKING:
    from nodes.rooms.direct_client import DirectClient

OPERATOR: Final = Principal("operator", "local")
"""The default principal for commands run on this machine. `init` and `up` create its keys."""


class Sender(NamedTuple):
    """How to send. By default, each message goes under the key of its role, and requests for rooms through a faculty.

    key      a key that acts in every role: a web interface's, or an operator's
    person   the person that `key` vouches for
    client   sends requests for rooms straight to the primary, under `key`
    operator the person's principal as an operator, in which a web interface requests rooms for them
    """

    key: Principal | None = None
    person: Attribution = Attribution()
    client: DirectClient | None = None
    operator: Principal | None = None

    def key_principal_for(self, role: Principal) -> Principal:
        return self.key or role

    def attribution_for_role(self, role: Principal) -> Attribution:
        """Return what a message says about its origin. Only a web interface acts in a role other than its key's."""
        is_web = self.key is not None and self.key.kind == "web" and role != self.key
        if role.kind == "program" and self.operator is not None:  # a term's rules exempt operators
            role = self.operator
        return self.person._replace(role=str(role)) if is_web else self.person


def can_bypass_faculties(config: ClusterConfig) -> bool:
    """Return whether a command may request rooms straight from the primary.

    That needs an activated cluster, whose primary gives ids to programs' names, and an allowed operator's key.
    """
    if not config.logged.is_active:
        return False
    if config.security != CURVE:
        return True
    try:
        security = CurveSecurity(config.keys, OPERATOR, servers=())
    except KeysError:
        return False
    return any(
        key.principal == OPERATOR and key.fingerprint == security.fingerprint for key in security.allow_list.all()
    )


@contextmanager
def open_operator_sender(config: ClusterConfig) -> Iterator[Sender]:
    """Yield a sender that uses the operator's key and names the user's account. Raises KeysError."""
    from nodes.rooms.direct_client import DirectClient  # slow, and most single requests go through a faculty

    with ExitStack() as stack:
        with defer_interrupts():  # the client's thread inherits the mask, and so leaves signals to this thread
            client = stack.enter_context(closing(DirectClient(config, OPERATOR)))
        yield Sender(OPERATOR, invoking_user_name(), client)
