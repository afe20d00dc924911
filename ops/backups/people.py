"""Restore people from the end of a backup, so that `--at` cannot undo a removal."""

from es.machine import Event
from projections.rooms.decisions.directory_changes import owner_removed_event
from projections.rooms.directory import events
from projections.rooms.directory.format_levels import POSITIONS_LEVEL
from projections.rooms.directory.state import Directory
from projections.rooms.domain.transaction_ids import request_id_of
from projections.rooms.event_encoding import with_moment
from projections.rooms.events import faculty_actor
from projections.rooms.history.store import RequestHistory


def later_changes_of_people(restored: Directory, latest: Directory) -> list[events.DirectoryChange]:
    """Return the events that give `restored` the roles, blocks and bindings of `latest`."""
    changes: list[events.DirectoryChange] = []
    for account, person in latest.people.items():
        earlier = restored.person(account)
        if earlier.subject_hash not in ("", person.subject_hash):
            changes.append(events.BindingCleared(account))
        if person.subject_hash not in ("", earlier.subject_hash):
            changes.append(events.SubjectBound(account, person.subject_hash))
        if person.is_blocked and not earlier.is_blocked:
            changes.append(events.PersonRemoved(account))
        elif (person.roles, person.is_blocked) != (earlier.roles, earlier.is_blocked):
            changes.append(events.RolesAssigned(account, person.roles))
    # Otherwise the next new faculty would get the id, and with it these coordinators.
    roles = {role for person in latest.people.values() for role in person.roles}
    for faculty_id, name in latest.faculties.items():
        if faculty_id not in restored.faculties and faculty_actor(faculty_id) in roles:
            changes.append(events.FacultiesAdded(((faculty_id, name),)))
    if changes and restored.format_level < POSITIONS_LEVEL:
        changes.insert(0, events.FormatLevelRaised(POSITIONS_LEVEL))
    return changes


def withdraw_requests_of_removed(restored: RequestHistory, latest: Directory) -> list[Event]:
    """Return the events that withdraw the restored pending requests of people who were removed later."""
    withdrawals = []
    for booking in restored.pending_requests():
        if latest.person(booking.owner).is_blocked:
            event = owner_removed_event(booking.faculty_id, request_id_of(booking.transaction_id))
            withdrawals.append(with_moment(event, restored.moment(restored.seq)))
    return withdrawals
