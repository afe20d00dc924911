"""Checks of the room assignments after each kind of operation. Each compares the model before and after it."""

from itertools import combinations

from tests.property.bookings.model import DAYS, LABS, SEATS, facts, parts


def _changes(before, after):
    """Yield each meeting whose rooms differ between the two models."""
    for name, old_meetings in before.rooms.items():
        if old_meetings is not after.rooms[name]:
            for meeting, new_rooms in after.rooms[name].items():
                if old_meetings.get(meeting, new_rooms) != new_rooms:
                    yield name, meeting, old_meetings[meeting], new_rooms


def _in_scope(model, name, scope):
    section = model.sections[name]
    selected = scope.select(model.rooms[name], scope.days(model.terms[section.term], section))
    if section.is_all_week and section.since:  # each of its days is one meeting, which moves as a whole
        days = {meeting.day for meeting in selected}
        return {meeting for meeting in model.rooms[name] if meeting.day in days}
    return selected


def _is_free(owners, room, meetings):
    return not any(fact in owners for meeting in meetings for fact in facts(room, meeting))


def has_rooms(model, section, candidates, classrooms, labs):
    """Return whether enough candidates are free for all meetings of a new section. A classroom can serve as a lab."""
    owners, meetings = model.owners(), section.meetings(model.terms[section.term])
    seats = max(section.seats.values())
    free = [room for room in candidates if SEATS[room] >= seats and _is_free(owners, room, meetings)]
    return bool(meetings) and any(
        len(set(rooms) - LABS) >= classrooms and not any(parts(a) & parts(b) for a, b in combinations(rooms, 2))
        for rooms in combinations(free, classrooms + labs)
    )


def unchanged(before, after):
    for name, meeting, old_rooms, new_rooms in _changes(before, after):
        raise AssertionError(f"{name} has {set(new_rooms)} instead of {set(old_rooms)} at {meeting}")


def granted(name):
    def check(before, after):
        unchanged(before, after)
        section = after.sections[name]
        for meeting, rooms in after.rooms[name].items():
            assert len(rooms) == section.room_count, f"{name} lacks a room at {meeting}"
            assert all(SEATS[room] >= section.seats[meeting.day] for room in rooms), f"{name} got a small room"

    return check


def _departures(model, names, scope, targets, overlapping=True):
    """Return `{(section, meeting): {room to leave: target room}}` for the meetings that must move."""
    departures = {}
    for name in names:
        # An all-week section moves for the whole term, but not out of a room that it had only in the past.
        days = scope.days(model.terms[model.sections[name].term]) if overlapping else DAYS
        current_rooms = set().union(*(rooms for meeting, rooms in model.rooms[name].items() if meeting.day in days))
        for meeting in _in_scope(model, name, scope):
            for room in model.rooms[name][meeting] & current_rooms:
                for source, target in targets.items():
                    if room == source or (overlapping and parts(room) & parts(source)):
                        departures.setdefault((name, meeting), {})[room] = target
    return departures


def can_relocate(model, names, scope, targets):
    """Return whether the named target rooms are free for all meetings that move into them."""
    owners, departures = model.owners(), _departures(model, names, scope, targets)
    for (_, meeting), moves in departures.items():
        for room in moves:
            for fact in facts(room, meeting):
                del owners[fact]
    for (name, meeting), moves in departures.items():
        for target in moves.values():
            if not _is_free(owners, target, [meeting]):
                return False
            owners.update(dict.fromkeys(facts(target, meeting), name))
    return True


def relocated(names, scope, targets, *, overlapping=True, may_lack_rooms=False):
    """Return a check that the meetings in `scope` have left the rooms that are keys of `targets`.

    Each value is the new room's name, "" for no room, or None to let the server choose.
    """

    def check(before, after):
        departures = _departures(before, names, scope, targets, overlapping)
        for name, meeting, _, _ in _changes(before, after):
            assert (name, meeting) in departures, f"{name} was moved at {meeting}"
        for (name, meeting), moves in departures.items():
            rooms, seats = after.rooms[name][meeting], after.sections[name].seats[meeting.day]
            certain = (before.rooms[name][meeting] - moves.keys()) | set(filter(None, moves.values()))
            chosen, open_count = rooms - certain, list(moves.values()).count(None)
            assert certain <= rooms, f"{name} has {set(rooms)} instead of {set(certain)} at {meeting}"
            assert len(chosen) == open_count or (may_lack_rooms and len(chosen) < open_count), (name, meeting, rooms)
            assert not chosen & moves.keys(), f"{name} stays in {set(chosen)} at {meeting}"
            assert all(SEATS[room] >= seats for room in chosen), f"{name} got a small room at {meeting}"

    return check


def returned(term, room, scope):
    """Return a check that reopening `room` only moves meetings in `scope` into it, and leaves none with fewer rooms."""

    def check(before, after):
        for name, meeting, old_rooms, new_rooms in _changes(before, after):
            assert before.sections[name].term == term and meeting in _in_scope(before, name, scope), (name, meeting)
            assert len(new_rooms) >= len(old_rooms), f"{name} lost a room at {meeting}"
            assert all(parts(new) & parts(room) for new in new_rooms - old_rooms), (name, meeting, new_rooms)

    return check


def restored(earlier):
    def check(_, after):
        unchanged(earlier, after)

    return check


def filled(name, scope):
    """Return a check that no meeting loses a room, and that those in `scope` gain only rooms with enough seats."""

    def check(before, after):
        for changed_name, meeting, old_rooms, new_rooms in _changes(before, after):
            assert changed_name == name and meeting in _in_scope(before, name, scope), (changed_name, meeting)
            assert old_rooms < new_rooms, f"{name} lost a room at {meeting}"
            assert all(SEATS[room] >= after.sections[name].seats[meeting.day] for room in new_rooms - old_rooms)

    return check


def amended(name, days):
    """Return a check that amending a section leaves no meeting with fewer rooms.

    A meeting may change rooms only if meetings were added or its room is too small.
    """

    def check(before, after):
        section, old_meetings, new_meetings = after.sections[name], before.rooms[name], after.rooms[name]
        added, removed = new_meetings.keys() - old_meetings.keys(), old_meetings.keys() - new_meetings.keys()
        largest = max((section.seats[day] for day, _, _ in new_meetings if day in days), default=0)
        for changed_name, meeting, old_rooms, new_rooms in _changes(before, after):
            assert changed_name == name and meeting.day in days, f"{changed_name} was moved at {meeting}"
            assert len(new_rooms) >= len(old_rooms), f"{name} lost a room at {meeting}"
            for room in old_rooms - new_rooms:
                assert added or SEATS[room] < largest, f"{name} left {room} at {meeting} without a reason"
            assert all(SEATS[room] >= section.seats[meeting.day] for room in new_rooms - old_rooms), (name, meeting)
        if all(len(rooms) == section.room_count for rooms in old_meetings.values()):
            for meeting in added:
                assert len(new_meetings[meeting]) == section.room_count, f"{name} lacks a room at {meeting}"
        _check_exceptions(before, after, name, added, removed)

    return check


def _check_exceptions(before, after, name, added, removed):
    """Check that a meeting moved to another time of day keeps its room if that room is free at all the new times."""
    section, owners = after.sections[name], None
    for meeting in added:
        replaced = [other for other in removed if other.day == meeting.day]
        if len(replaced) != 1 or sum(other.day == meeting.day for other in added) != 1:
            continue
        old_rooms, new_rooms = before.rooms[name][replaced[0]], after.rooms[name][meeting]
        assert len(new_rooms) >= len(old_rooms), f"{name} lost a room at {meeting}"
        if section.room_count == 1 and old_rooms and old_rooms != new_rooms:
            [room] = old_rooms
            owners = owners or {fact: owner for fact, owner in before.owners().items() if owner != name}
            is_suitable = SEATS[room] >= max(section.seats.values()) and _is_free(owners, room, after.rooms[name])
            assert not is_suitable, f"{name} left {room} at {meeting} without a reason"


def undone(earlier, corrected, kept_days=()):
    """Return a check that undoing a correction removes the rooms that it added and restores those that it removed."""

    def check(before, after):
        if before.terms != corrected.terms:  # the model does not know the rooms that new dates had back then
            return
        for name, meetings in after.rooms.items():
            for meeting, rooms in meetings.items():
                old, new, current = (
                    model.rooms.get(name, {}).get(meeting, frozenset()) for model in (earlier, corrected, before)
                )
                is_kept = meeting.day in kept_days and not after.sections[name].is_all_week
                expected = current if is_kept else (current - (new - old)) | (old - new)
                assert rooms == expected, f"{name} has {set(rooms)} at {meeting}"

    return check


def followed_calendar(before, after):
    """Check that changing a term's dates changes no meeting's room, and keeps bookings for specific dates intact."""
    unchanged(before, after)
    for name in after.active():
        section = after.sections[name]
        for meeting in before.rooms[name].keys() - after.rooms[name].keys():
            is_holiday = after.terms[section.term].is_break(meeting.day)
            follows_term = section.skips_breaks and (is_holiday or meeting not in section.irregular)
            assert follows_term or section.is_all_week, f"{name} no longer meets at {meeting}"
