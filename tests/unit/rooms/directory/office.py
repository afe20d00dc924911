"""A state machine with a directory, and helpers that build grants and attributed commands."""

from hashlib import sha256

from projections.rooms import events
from projections.rooms.audit.checker import check_rooms
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.events import GrantCreated, LinkRedeemed
from projections.rooms.directory.format_levels import MOMENTS_LEVEL, NEWEST_LEVEL
from projections.rooms.directory.grants import LINK, Grant, grant_id_of
from projections.rooms.domain.attribution import Attribution
from projections.rooms.domain.catalog import default_catalog
from projections.rooms.event_encoding import event_of, with_attribution, with_moment
from projections.rooms.history.store import RequestHistory
from projections.rooms.machine import RoomsMachine
from tests.unit.rooms.driver import Driver

TERM = "2025-2"


def hash_of(secret):
    return sha256(secret.encode()).hexdigest()


def grant(name, *principals, kind=LINK, **fields):
    """Return a grant whose secret is its name. Each principal depends on the key "key"."""
    scope = tuple((principal, "key") for principal in principals)
    return Grant(grant_id_of(hash_of(name)), kind, name, hash_of(name), scope, **fields)


def holder_of(granted, role="", **fields):
    return Attribution(granted.name, granted.kind, granted.id, role=role, **fields)


class Office(Driver):
    def __init__(self, format_level=NEWEST_LEVEL, **settings):
        self.format_level = format_level
        super().__init__(RoomsMachine(default_catalog(), **settings))
        self.begin_epoch()

    @property
    def directory(self):
        return self.machine.inventory.directory

    def change(self, event, attribution=None, actor="web:a"):
        """Send a change of the directory, and return its result's code, or ACCEPTED."""
        result = self.do(ChangeDirectory("change", event, actor, attribution))
        return result.code or result.status

    def add(self, new_grant):
        """Create a grant, and sign in if it is a link."""
        assert self.change(GrantCreated(new_grant)) == "ACCEPTED"
        if new_grant.kind == LINK:
            assert self.change(LinkRedeemed(new_grant.id, hash_of("session"), new_grant.expires_us)) == "ACCEPTED"
        return new_grant

    def book(self, transaction_id, **fields):
        """Request and accept one classroom, and return the result's code, or ACCEPTED."""
        result = self.reserve(transaction_id, 1, 0, accept=True, **fields)
        return result.code or result.status

    def verify(self):
        """Assert that the audit passes, and that the read model and both snapshots have the same directory."""
        assert check_rooms(self.batches) == []
        history, restored_history = RequestHistory.of(self.batches), RequestHistory()
        restored_history.restore(history.to_plain())
        restored = self.machine.fresh()
        restored.restore(self.machine.to_plain())
        for directory in (history.directory, restored_history.directory, restored.inventory.directory):
            assert vars(directory) == vars(self.directory)
        assert restored.inventory.program_ids == self.machine.inventory.program_ids


def rules_broken_by(office, record, actor, attribution=None):
    """Append an event to a valid log without applying it, and return the rules that the audit reports."""
    assert check_rooms(office.batches) == []
    event = event_of(record, actor, "t")
    if attribution is not None:
        event = with_attribution(event, attribution)
    if office.directory.format_level >= MOMENTS_LEVEL:
        event = with_moment(event, office.machine.moment_at(office.now_us))
    office.machine.evolve = lambda *_: None
    office.commit(events.NAME, event)
    return [violation.rule for violation in check_rooms(office.batches)]
