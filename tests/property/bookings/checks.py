"""Assertions that compare the real booking code with the reference model."""

from es.log.snapshot import state_digest
from ops.services.calendars.calendar_events import build_dated_events
from ops.services.calendars.calendar_sections import NO_ROOM, select_sections
from ops.services.timetable import timetable_row
from ops.text.translations import get_translations
from projections.rooms.queries.availability import Availability
from projections.rooms.queries.pending_decisions import pending_decisions
from projections.rooms.queries.placements import PlacementQuery
from projections.rooms.queries.timetable import weekly_timetable
from tests.property.bookings.campus import WEEKDAYS, meetings_of, rooms_of, section_as_stored
from tests.property.bookings.model import ALL_WEEK, Meeting, facts, weekly


def assert_same(actual, expected, subject):
    """Assert that two sets are equal, listing a few of the differences on failure."""
    if actual != expected:
        extra, missing = (sorted(difference, key=str)[:4] for difference in (actual - expected, expected - actual))
        raise AssertionError(f"{subject}: unexpected {extra}, missing {missing}")


def read_rooms(campus, before, model):
    """Check the server's bookings against the model's predictions, then copy the chosen rooms into the model."""
    model.rooms = {name: {} for name in model.sections}
    for term in model.terms:
        for placed in campus.sections(term):
            name = placed.transaction_id
            section, model.rooms[name] = model.sections[name], rooms_of(placed)
            assert dict(placed.fit.details) == section.details, f"{name} has details {placed.fit.details}"
            for day in {meeting.day for meeting in model.rooms[name]}:
                assert placed.fit.seats_on(day) == section.seats[day], f"{name} has the wrong enrollment on {day}"
    for name, section in model.sections.items():
        rooms = model.rooms[name]
        if rooms is before.rooms.get(name) and section is before.sections[name] and model.terms == before.terms:
            continue
        expected = model.meetings(name)
        if section.is_released:  # nothing lists a past meeting that had no room
            expected = {meeting for meeting in expected if before.rooms[name].get(meeting) or meeting in rooms}
        assert_same(set(rooms), expected, f"the meetings of {name}")
        assert all(len(each) <= section.room_count for each in rooms.values()), f"{name} has too many rooms"


def check_report(effects, before, model, subject):
    """Check that the changes that a command reports are exactly the difference between the old and new bookings."""
    reported = dict(before.rooms)
    for effect in effects:
        name, is_all_week = effect.transaction_id, model.sections[effect.transaction_id].is_all_week
        rooms = reported[name] = dict(reported[name])
        removed = {(meeting, room) for room, when in effect.removed for meeting in meetings_of(when, is_all_week)}
        for meeting in {meeting for meeting, _ in removed}:
            old_rooms = rooms.pop(meeting, None)
            if old_rooms is not None or not before.sections[name].is_released:
                assert old_rooms is not None, f"{subject} removes {meeting}, which {name} did not have"
                assert all((meeting, room) in removed for room in old_rooms), f"{subject} omits a room of {meeting}"
        for room, to, when in effect.moved:
            for meeting in meetings_of(when, is_all_week):
                assert room is None or room in rooms[meeting], f"{subject} moves {name} out of another's room"
                rooms[meeting] = (rooms[meeting] - {room}) | ({to} - {None})
        for room, when in effect.added:
            for meeting in meetings_of(when, is_all_week):
                assert meeting not in before.rooms[name], f"{subject} adds {meeting}, which {name} already had"
                rooms[meeting] = rooms.get(meeting, frozenset()) | ({room} - {None})
    for name, rooms in model.rooms.items():
        if reported[name] is not rooms:
            ignores_unplaced = model.sections[name].is_released
            actual, expected = (
                {item for item in each.items() if item[1] or not ignores_unplaced} for each in (reported[name], rooms)
            )
            assert_same(actual, expected, f"{subject} for {name}")


def check_past(before, model, stated_days):
    """Check that a running term's past meetings changed only on dates that the user gave explicitly."""
    for name, section in model.sections.items():
        old_rooms = before.rooms.get(name, {})
        if section.is_all_week or not model.terms[section.term].is_running(model.today):
            continue
        changed = {meeting.day for meeting, rooms in old_rooms.items() ^ model.rooms[name].items() if rooms}
        changed |= {day for day, _, _ in old_rooms if before.sections[name].seats[day] != section.seats[day]}
        past = {day for day in changed - stated_days if day < model.today}
        assert not past, f"the past of {name} has changed on {min(past)}"


def check_named_past(effects, before, model, subject):
    """Check that a command names exactly the meetings of earlier days whose rooms or enrollment it changes."""
    for effect in effects:
        name = effect.transaction_id
        old, new = before.sections[name], model.sections[name]
        changed = {meeting for meeting, _ in before.rooms[name].items() ^ model.rooms[name].items()}
        changed |= {meeting for meeting in model.rooms[name] if old.seats[meeting.day] != new.seats[meeting.day]}
        expected = {meeting for meeting in changed if meeting.day < model.today and not new.is_all_week}
        named = {Meeting(*occurrence) for occurrence in effect.past}
        if new.is_released:  # nothing lists a past meeting that had no room
            named, expected = ({one for one in each if before.rooms[name].get(one)} for each in (named, expected))
        assert_same(named, expected, f"the past meetings that {subject} names for {name}")


def read_late_undo(campus, before, model, kept_days):
    """Check that an undo has its whole effect, which `model` holds, except on `kept_days`. Then update the model."""
    for name in model.active():
        whole, current = model.sections[name], before.sections[name]
        if whole is current or whole.is_all_week:
            continue
        expected = {(one, whole.seats[one.day]) for one in model.meetings(name) if one.day not in kept_days}
        expected |= {(one, current.seats[one.day]) for one in before.meetings(name) if one.day in kept_days}
        section = section_as_stored(whole, campus.booking(name).requirements, campus.calendar(whole.term))
        model.sections[name] = section
        actual = {(meeting, section.seats[meeting.day]) for meeting in model.meetings(name)}
        assert_same(actual, expected, f"the meetings of {name} after a late undo")
    for term, closed in model.closed.items():
        # A room that is closed again may stay open on those days, because it was in use.
        optional = {fact for fact in closed - before.closed[term] if fact[1] in kept_days}
        model.reopen(term, optional - _closed_facts(campus, term))


def _closed_facts(campus, term):
    closed = set()
    for closure in PlacementQuery(campus.history, term).closures():
        closed.update(*(facts(closure.room, meeting) for meeting in meetings_of(closure.when, True)))
    return closed


def check_closures(campus, model, term):
    assert_same(_closed_facts(campus, term), model.closed_facts(term), f"the closures of {term}")


def check_today(campus, model, term):
    pending = pending_decisions(campus.history, term, Availability.of(campus.history, term), model.today)
    listed = {section.transaction_id for section in pending.sections if not section.is_denied}
    assert_same(listed, set(filter(model.needs_decision, model.active(term))), "the sections that `today` lists")


def check_views(campus, model):
    """Check that timetables, the API's rows, feeds, a replay and a restored snapshot agree with the model."""
    owners = model.owners()
    for term in model.terms:
        expected = {(*fact, name) for fact, name in owners.items() if name and model.sections[name].term == term}
        assert_same(_timetable_facts(campus, model, term, with_past=True), expected, f"the whole timetable of {term}")
        upcoming = _timetable_facts(campus, model, term, today=model.today)
        assert_same(_from_today(model, upcoming), _from_today(model, expected), f"the timetable of {term}")
        assert_same(_feed_facts(campus, term), _with_whole_days(model, expected), f"the feed of {term}")
        _check_day(campus, model, term, expected)
        check_today(campus, model, term)
    assert state_digest(campus.restored()) == state_digest(campus.replay.state), "a replay differs from a snapshot"


def _from_today(model, owned_facts):
    return {fact for fact in owned_facts if fact[1] >= model.today}


def _timetable_facts(campus, model, term, **options):
    """Parse the timetable rows of `room week`, the web pages and `GET /meetings` into occupied time slots."""
    found, dates = set(), model.terms[term]
    for meeting in weekly_timetable(campus.history, term, **options):
        row = timetable_row(campus.history, meeting, get_translations("en"))
        days = dates.days(skips_breaks=model.sections[row["group"]].skips_breaks)
        if row["weeks"]:
            ranges = [[int(week) for week in text.split("-")] for text in row["weeks"].split(", ")]
            days = [day for day in days if any(weeks[0] <= dates.week_of(day) <= weeks[-1] for weeks in ranges)]
        hours = [(WEEKDAYS.index(row["day"]), _minutes(row["start"]), _minutes(row["end"]))] if row["day"] else ALL_WEEK
        found.update((*fact, row["group"]) for each in weekly(hours, days) for fact in facts(row["room"], each))
    return found


def _minutes(clock):
    return int(clock[:2]) * 60 + int(clock[3:])


def _feed_facts(campus, term):
    sections, found = select_sections(campus.history, term), set()
    for section in sections.sections:
        name = section.id.partition("-")[0]
        for event in build_dated_events(sections, section):
            for room in () if event.is_cancelled else {place.id for place in event.rooms if place != NO_ROOM}:
                found.update((*fact, name) for fact in facts(room, Meeting(event.day, *event.time or (0, 1440))))
    return found


def _with_whole_days(model, owned_facts):
    """Extend bookings of all-week sections to whole days.

    A calendar feed shows such a section as all-day events, even in a room that it has for only some hours.
    """
    days = {(room, day, name) for room, day, _, name in owned_facts if model.sections[name].is_all_week}
    return owned_facts | {(*fact, name) for room, day, name in days for fact in facts(room, Meeting(day, 0, 1440))}


def _check_day(campus, model, term, expected):
    """Check today's meetings as the "Today" page and the door signs show them."""
    found = set()
    for day, start, end, room, section in PlacementQuery(campus.history, term).meetings_on(model.today):
        if room is not None:
            found.update((*fact, section.transaction_id) for fact in facts(room, Meeting(day, start, end)))
    assert_same(found, {fact for fact in expected if fact[1] == model.today}, f"today's meetings in {term}")
