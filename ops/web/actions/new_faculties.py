"""Create the faculties that an uploaded file names but the cluster does not have."""

from collections.abc import Collection
from uuid import uuid4

from starlette.requests import Request

from nodes.config.cluster import ClusterConfig
from nodes.rooms.wire.messages import DirectoryRequest, Res
from ops.lists.request_import import RequestImport
from ops.services.imports.new_faculties import plan_new_faculties
from ops.web.actions.commands import CommandSender
from ops.web.actions.page_action import PageAction
from ops.web.live.log_follower import LogFollower
from ops.web.sessions import translations_for
from ops.web.views.localization import refusal_in_words
from projections.rooms.commands import ACCEPTED


class UnknownFaculties:
    """The unknown faculties of an uploaded file. `error` says why the last attempt to add them failed."""

    def __init__(self, config: ClusterConfig, follower: LogFollower, parsed_file: RequestImport) -> None:
        self._config = config
        self._follower = follower
        self._unknown_names = parsed_file.unknown_faculties
        self.offer = plan_new_faculties(config, list(follower.history.faculties), self._unknown_names)
        self.error: str | None = None

    def __bool__(self) -> bool:
        return bool(self.offer.names or self.offer.typos)

    async def add_offered_faculties(
        self, request: Request, commands: CommandSender, confirmed_names: Collection[str]
    ) -> bool:
        """Add the offered faculties and the `confirmed_names` typos, as an operator. Return whether that succeeded."""
        offer = plan_new_faculties(self._config, self._follower.history.faculties, self._unknown_names, confirmed_names)
        self.error = offer.error
        if offer.can_add:
            action = PageAction(request, "added faculties", faculties=offer.names)
            answer = await action.send(commands, DirectoryRequest(str(uuid4()), offer.to_directory_change))
            if answer is None:
                self.error = translations_for(request)("terms.unknown")
            elif isinstance(answer, Res) and answer.status != ACCEPTED:
                self.error = refusal_in_words(answer, translations_for(request))
        return self.error is None
