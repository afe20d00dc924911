"""Changes of the directory for the generated histories, and probes of what they leave behind."""

from __future__ import annotations

from itertools import count

from projections.rooms.commands import Reserve
from projections.rooms.directory import events
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.grants import FEED, TOKEN
from projections.rooms.domain.attribution import Attribution
from tests.replay.probes import Probe
from tests.unit.rooms.directory.office import grant, hash_of, holder_of

FACULTY = 50
ROLE = f"faculty:{FACULTY}"


class DirectoryOperations:
    """Sends one command at each step, once another operation has activated the directory."""

    def __init__(self, campus):
        self._campus, self._grants, self._import_ids = campus, [], []
        self._commands = (command for number in count() for command in self._round(number))

    def step(self):
        campus = self._campus
        if not campus.history.directory.is_active:
            return
        command = next(self._commands)
        if not isinstance(command, Reserve):
            command = ChangeDirectory("directory", command, "web:a")
        [(answer, _)] = campus.cluster.execute([command])
        assert answer.status == ("DENIED" if isinstance(command, Reserve) else "ACCEPTED"), (command, answer)
        campus.wait(0)

    def _round(self, number):
        key = ROLE, f"key {number}"
        link = grant(f"person {number}")._replace(scope=(key,))
        token = grant(f"token {number}", kind=TOKEN)._replace(scope=(key, ("faculty:1", "key")))
        feed = grant(f"feed {number}", kind=FEED, subject="room")
        self._grants += link, token, feed
        yield events.GrantCreated(link)
        yield events.LinkRedeemed(link.id, hash_of(f"session {number}"), 0)
        self._import_ids.append(f"directory import {number}")
        yield events.ImportStarted(self._import_ids[-1], "next term", (FACULTY,))
        yield _request(f"by name {number}", f"course {number}", by_name=True, attribution=holder_of(link, ROLE))
        yield _request(f"by id {number}", f"course {number}", program_id=number + 1)
        yield events.GrantCreated(token)
        yield events.KeyRevoked(*key)
        yield events.FacultiesAdded(((FACULTY + 1 + number, f"added faculty {number}"),))
        yield events.CurrentTermChosen(f"next term {number}")
        yield events.GrantCreated(feed)
        yield events.GrantsRevoked((token.id,), "revoked")

    def probes(self):
        """Return requests that depend on the grants, imports and program ids, which every copy must decide alike."""
        attributions = [holder_of(each, ROLE) for each in self._grants[-6:]]
        attributions += [Attribution(import_id=import_id) for import_id in self._import_ids[-2:]]
        return [
            Probe(_request("probe", program, by_name=True, default_term=True, attribution=attribution), {})
            for attribution in attributions
            for program in ("course 0", "new course")
        ]


def _request(transaction_id, program, **fields):
    """Return a request that is denied, so that it takes no room from the other operations."""
    return Reserve(transaction_id, FACULTY, "F50", 0, program, "directory term", 1_000, 0)._replace(**fields)
