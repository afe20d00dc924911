"""Ask a read model many questions, so that two read models can be compared by their answers."""

from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.history.booking import Booking
from projections.rooms.queries import people
from projections.rooms.queries.allocations import AllocationHistory
from projections.rooms.queries.effects import booking_of
from projections.rooms.queries.event_log import EventLogReader
from projections.rooms.queries.import_summaries import list_imports, summarize_import
from projections.rooms.queries.occupancy import Occupancy
from projections.rooms.queries.pending_decisions import open_denials
from projections.rooms.queries.personal_bookings import personal_bookings
from projections.rooms.queries.placements import PlacementQuery
from projections.rooms.queries.request_schedules import bookings_of, limited_closures, schedule_of
from projections.rooms.queries.requests import RequestQuery
from projections.rooms.queries.room_search import room_states
from projections.rooms.queries.room_status import RoomStatusQuery
from projections.rooms.queries.timetable import weekly_timetable
from tests.replay.differences import assert_equal
from tests.replay.directory_operations import ACCOUNTS

MONDAY = parse_meeting_times(["MO 08:00-18:00"])
BOOKING_PROPERTIES = [
    name for name, value in vars(Booking).items() if isinstance(value, property) and name not in ("term", "origin")
]


def assert_same_answers(copies):
    """Assert that queries give equal results on all read models. This is slower than comparing their contents."""
    assert_equal("their answers", {name: dict(_answers(copy.history)) for name, copy in copies.items()})


def assert_same_past_answers(history, later):
    """Assert that every reader that takes an event gives equal results for `history.seq` after later events."""
    expected = dict(_past_answers(history, history.seq))
    for question, answer in _past_answers(later, history.seq):
        assert_equal(
            f"the {question} at event {history.seq}", {"the read model then": expected[question], "a later one": answer}
        )


def _past_answers(history, seq):
    for name, term in history.terms.items():
        if term.opened_seq > seq:
            continue
        query = PlacementQuery(history, name, seq)
        yield f"rules of {name}", (history.rules(name, seq), history.is_published(name, seq))
        yield f"sections of {name}", (query.sections, query.released_sections, query.over_capacity_sections())
        yield f"shortages of {name}", (list(query.shortages()), query.unplaced_sections())
        yield f"closures of {name}", (query.closures(), limited_closures(history, name, seq))
        yield f"rooms of {name}", [room_states(history, name, seq, hours, with_past=True) for hours in ((), MONDAY)]
        yield f"occupants of {name}", RoomStatusQuery(history).occupants_by_room(name, seq)
        yield f"timetable of {name}", weekly_timetable(history, name, seq, with_past=True)
        yield f"other uses of {name}", Occupancy(history, term, seq).other_uses
    for row in range(seq % 3, history.row_count_until(seq), 3):  # a third of them, to save time
        booking = history.booking(row, seq)
        number = booking.number
        yield f"meetings of booking {number}", booking_of(history, number, seq)._replace(catalog=None)
        yield f"times of booking {number}", schedule_of(history, number, seq).when
        for name in BOOKING_PROPERTIES:
            yield f"{name} of booking {number}", _property(booking, name)


def _answers(history):
    yield "requests", RequestQuery(history).search(limit=history.seq)
    yield "events", EventLogReader(history).events(limit=history.seq)
    yield (
        "bookings of events",
        [_numbers(step.after for step in history.steps_at(seq + 1)) for seq in range(history.seq)],
    )
    yield "imports", [(each, summarize_import(history, each)) for each in list_imports(history)]
    yield "pending requests", (_numbers(history.pending_requests()), history.pending_request_count)
    yield "people", (people.known_people(history), people.creators_of_grants(history), history.list_instructors())
    yield "totals", AllocationHistory(history).term_summaries()
    for account in (*ACCOUNTS, *history.owners):
        yield f"bookings of {account}", _numbers(personal_bookings(history, account))
        yield f"access of {account}", (history.teaches_in_open_term(account), history.directory.personal_feed(account))
    for term in history.terms:
        query = PlacementQuery(history, term)
        yield f"rules of {term}", (history.rules(term), history.is_published(term))
        yield f"sections of {term}", (query.sections, query.released_sections, query.over_capacity_sections())
        yield f"closures of {term}", query.closures()
        yield f"denials of {term}", open_denials(history, term)
        yield f"rooms of {term}", (RoomStatusQuery(history).rooms(term), bookings_of(history, term, with_past=True))
        yield f"timetable of {term}", weekly_timetable(history, term)
        yield f"allocations of {term}", list(AllocationHistory(history).allocations_in(term))
        for booking in history.bookings(term):
            yield f"booking {booking.number}", {name: _property(booking, name) for name in BOOKING_PROPERTIES}


def _property(booking, name):
    value = getattr(booking, name)
    # Bookings compare by identity. Each is a view of one request at one event.
    return [(each.number, each.seq) for each in value] if name == "replaced_bookings" else value


def _numbers(bookings):
    return [booking.number for booking in bookings]
