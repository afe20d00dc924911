"""Internal: restore people as they were at the backup's end, so that an earlier moment revives nobody's access."""

from __future__ import annotations

from collections.abc import Sequence

import click

from projections.rooms.directory import events
from projections.rooms.directory.format_levels import POSITIONS_LEVEL
from projections.rooms.directory.people import Person
from projections.rooms.directory.state import Directory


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
    if changes and restored.format_level < POSITIONS_LEVEL:
        changes.insert(0, events.FormatLevelRaised(POSITIONS_LEVEL))
    return changes


def print_restored_people(people: Sequence[Person]) -> None:
    if not people:
        return
    click.echo("People are as at the end of the backup. Repeat any later removal with `aulario people remove`.")
    staff = [person for person in people if person.is_staff]
    if staff:
        click.echo("Review the staff:")
    for person in staff:
        click.echo(f"  {person.account}  {', '.join(person.roles)}")
