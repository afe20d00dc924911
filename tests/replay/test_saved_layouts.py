"""If the contents of snapshots change, their `layout` version must change too, so that old snapshots are ignored."""

import gzip
from collections import defaultdict
from datetime import date
from hashlib import sha256

import msgpack
import pytest

from es.log.snapshot import Snapshot, catch_up, restore, state_digest
from nodes.rooms.principals import REQUESTER
from ops.cluster.grants.log import grant_from_log
from projections.rooms.commands import Release
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.origin import Origin
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.allocations import AllocationHistory
from projections.rooms.queries.left_out_rows import current_left_out_rows
from projections.rooms.queries.people import known_people
from projections.rooms.queries.placements import PlacementQuery
from tests.replay.copies import Copy, assert_agree
from tests.replay.instructor_history import FORMER, INSTRUCTOR
from tests.replay.kept_logs import LOGS_DIR, open_stored_log, projections
from tests.replay.left_out_history import LEFT_OUT
from tests.replay.named_answers_history import NAMED_ANSWERS
from tests.replay.renames_history import RENAMING_TERMS
from tests.replay.sign_out_history import SIGNED_OUT
from tests.replay.sixth_level_history import FILE_IMPORT
from tests.replay.table_history import ROOM_ANSWERS, SECTION_ANSWERS, UNUSED_ANSWERS
from tests.replay.third_level_history import IMPORTED, OPERATOR, requirements_with_meanings

SNAPSHOT_DIGESTS = {
    "rooms-people": {("state", "rooms 4"): "4fa91053858acf6e", ("history", "6"): "791f81cd709bb136"},
    "rooms-moments": {("state", "rooms 4"): "78b9641d04498c46", ("history", "6"): "dc7eeef47371f664"},
    "rooms-positions": {("state", "rooms 4"): "8a460fb7e5718894", ("history", "6"): "77f98db135a2c202"},
}
"""By log, projection and layout. When the saved data changes, increment the layout and record the new digest here."""


@pytest.mark.parametrize("name", SNAPSHOT_DIGESTS)
def test_snapshot_contents_do_not_change_without_a_new_layout(name: str) -> None:
    digests = {}
    with open_stored_log(name) as log:
        for projection in projections():
            catch_up(projection, log, log.commit_seq())
            digest = sha256(msgpack.packb(projection.to_plain())).hexdigest()[:16]
            digests[projection.name, projection.layout] = digest
    assert digests == SNAPSHOT_DIGESTS[name]


def restored_history(name: str) -> RequestHistory:
    """Restore the stored snapshots of a log, check that they equal its replay, and return the history."""
    snapshots = msgpack.unpackb(gzip.decompress((LOGS_DIR / f"{name}.snapshots.gz").read_bytes()))
    restored, replayed = Copy(*projections()), Copy(*projections())
    with open_stored_log(name) as log:
        for projection in restored:
            restore(projection, Snapshot(log.commit_seq(), log.head().hash, snapshots[projection.name]))
        replayed.caught_up(log, log.commit_seq())
    assert state_digest(restored.history) == state_digest(replayed.history)
    # Digests omit the indexes and counters that a restore rebuilds.
    assert_agree({"a replay": replayed, "the stored snapshot": restored, "a new snapshot": replayed.restored()}, [])
    return restored.history


@pytest.mark.parametrize("name", ["rooms-roles", "rooms-publication", "rooms-import-answers"])
def test_stored_snapshots_of_level_3_equal_a_replay_of_their_log(name: str) -> None:
    assert restored_history(name).directory.format_level >= 3


def test_stored_snapshots_of_level_4_have_the_zones_orders_answers_and_assignments() -> None:
    history = restored_history("rooms-settings")
    directory = history.directory
    assert [directory.time_zone_at(seq) for seq in (265, 266, 267)] == ["UTC", "Europe/Madrid", "America/Bogota"]
    assert directory.pending_erasures == {"olga@example.edu": (279, ("Olga Gil",))}
    assert directory.first_session_generation == 277
    assert [answers.titles for answers in directory.import_answers if answers.lists_exams] == [
        ("Ramo", "Fecha", "Tipo")
    ]
    assert [grant.name for grant in directory.grants.values() if grant.principals == ("visitor",)] == ["door sign"]
    [booking] = history.bookings_of_instructor("successor@example.edu")
    assert ("practice@example.edu", (960, 984), 0b111) in booking.requirements.assignments


def test_stored_snapshots_have_the_sign_outs() -> None:
    directory = restored_history("rooms-sign-outs").directory
    person = directory.person(SIGNED_OUT)
    assert (person.sign_out_count, person.access_generation) == (2, directory.first_session_generation)


def test_stored_snapshots_of_level_5_have_the_tables_of_lists() -> None:
    assert restored_history("rooms-tables").directory.import_answers[:2] == [ROOM_ANSWERS, SECTION_ANSWERS]


def test_stored_snapshots_of_level_6_have_the_hash_of_an_imported_file() -> None:
    history = restored_history("rooms-file-hash")
    newest_start = next(iter(history.event_seqs(types=["ImportStarted"])))
    assert history.directory.format_level == 6
    assert dict(history.event_summary(newest_start).body) == FILE_IMPORT._asdict()


def test_stored_snapshots_of_level_7_have_answers_under_the_names_of_lists() -> None:
    directory = restored_history("rooms-list-answers").directory
    assert directory.format_level == 7
    assert directory.import_answers[:3] == list(reversed(NAMED_ANSWERS))
    assert SECTION_ANSWERS in directory.import_answers


def test_stored_snapshots_of_level_7_have_a_rename_in_terms_without_bookings() -> None:
    history = restored_history("rooms-renames")
    for term in map(history.terms.get, RENAMING_TERMS):
        assert term.renames_at(term.catalog_change_seqs[0]) == {"Oak": "Curie"}
        assert term.find_latest_id("Oak") == "Curie"


def test_stored_spread_exam_has_more_rooms_than_it_was_granted() -> None:
    [exam] = restored_history("rooms-spread").bookings_with_id("spread")
    assert (exam.room_count, exam.headcount, exam.proposed_room_ids, len(exam.placements)) == (
        0,
        140,
        ("E40", "E60"),
        3,
    )


def test_stored_origin_of_level_6_records_that_rooms_were_kept() -> None:
    [booking] = restored_history("rooms-kept").bookings_with_id("kept rooms")
    assert (booking.origin.room, booking.origin.has_kept_rooms) == ("", True)


def test_stored_event_has_its_title_in_place_of_its_program() -> None:
    history = restored_history("rooms-events")
    [event] = history.bookings_with_id("farewell")
    assert (history.programs[1, event.program_id], event.program, event.name) == ("(events)", "Farewell", "Farewell")


def test_stored_snapshot_has_the_rows_that_an_import_left_out() -> None:
    assert list(current_left_out_rows(restored_history("rooms-left-out"), "exams").values()) == [LEFT_OUT]


def test_stored_exam_has_one_headcount_for_its_rooms() -> None:
    [exam] = restored_history("rooms-exams").bookings_with_id("final")
    assert exam.requirements.headcount == 45


def test_stored_table_has_unused_and_empty_columns() -> None:
    assert UNUSED_ANSWERS in restored_history("rooms-exams").directory.import_answers


def test_stored_snapshots_have_the_classes_and_the_feed_of_an_instructor() -> None:
    history = restored_history("rooms-accounts")
    [taught], [denied] = map(history.bookings_of_instructor, (INSTRUCTOR, FORMER))
    assert (taught.requirements.cancelled, denied.state) == (("2034-08-14",), "denied")
    assert history.directory.personal_feed(INSTRUCTOR) is not None


def test_stored_meanings_have_the_digests_that_an_import_computes() -> None:
    history = restored_history("rooms-meanings")
    [booking] = history.bookings_with_id("with meanings")
    origin = Origin.from_stored(booking.requirements.origin)
    assert origin == Origin.from_stored(requirements_with_meanings().origin)
    assert (origin.meanings[:3], len(origin.sources)) == (("lab", "text", "weeks"), 1)
    assert [record.meanings for record in history.directory.import_answers] == [(("Tipo", "taller", "lab"),)]


def test_stored_snapshots_of_layout_2_equal_a_replay_of_their_log() -> None:
    query = PlacementQuery(restored_history("rooms-dates"), "2028-2")
    assert [(meeting.room, meeting.section.names) for meeting in query.meetings_on(date(2028, 10, 11))] == [
        ("A2", ("P1 A", "BIOL 3560 B"))
    ]
    assert [entry.unplaced.date_ranges() for entry in query.unplaced_sections()] == [
        [(date(2028, 10, 18), date(2028, 10, 18))]
    ]


def test_stored_snapshots_of_layout_3_have_the_meetings_that_were_booked() -> None:
    history = restored_history("rooms-bookings")

    def meetings(name: str) -> list[str]:
        [row] = history.rows_with_id(name)
        calendar = history.terms[history.parameters_of(row).term].calendar_at(history.seq)
        placements = (history.past_placements if history.ended[row] else history.placements)(row, history.seq)
        return sorted(
            f"{day:%m-%d} {start // 60}h"
            for placement in placements
            for day, start, _ in DatedTimes(placement.times, history.hours(row), calendar).occurrences()
        )

    assert meetings("series") == ["01-15 8h", "01-22 8h", "01-29 10h", "02-21 14h", "02-26 10h"]
    assert meetings("released") == ["01-08 8h", "01-15 8h", "01-22 8h"]
    assert meetings("talks") == ["02-06 9h", "02-13 9h"]
    assert meetings("late") == ["02-06 9h", "02-13 9h", "02-20 9h", "02-27 9h"]
    [series], [refused] = history.rows_with_id("series"), history.rows_with_id("too large")
    requirements = history.parameters_of(series).fit
    assert (requirements.title, requirements.seats, requirements.seats_on(date(2029, 1, 22))) == ("Genética", 25, 20)
    assert history.unsatisfiable == history.dismissed.keys() == {refused}


def test_stored_snapshots_of_layout_4_have_the_directory_the_people_and_a_reinstated_booking() -> None:
    history = restored_history("rooms-people")
    directory = history.directory
    assert {grant.name for grant in directory.grants.values()} >= {"Olga", "sis"}
    assert (directory.current_term, directory.faculties) == ("2030-1", {7: "Music"})
    assert known_people(history) == ["Olga", "root", "sis"]
    [row] = history.rows_with_id("genetics")
    [reinstatement] = history.reinstatements[row]
    assert history.attribution(reinstatement.released_seq).import_id == "import 1"
    query = PlacementQuery(history, "2030-1")
    mondays = [date(2030, 1, 21), date(2030, 1, 28), date(2030, 2, 4), date(2030, 2, 11)]
    assert [[meeting.room for meeting in query.meetings_on(day)] for day in mondays] == [["A1"], [], ["A2"], ["A1"]]
    assert history.parameters_of(row).fit.name == "Genética I"


def test_stored_snapshots_of_format_level_2_have_the_moments_and_the_meetings_that_took_place() -> None:
    history = restored_history("rooms-moments")
    assert history.directory.format_level == 2
    assert str(history.moment(history.terms["2030-2"].closed_seq)) == "2030-09-10 12:00"
    query = PlacementQuery(history, "2030-2")
    days = defaultdict(list)
    for meeting in query.meetings((*query.sections, *query.released_sections)):
        days[meeting.section.transaction_id].append(f"{meeting.day:%m-%d}")
    assert days == {
        "returns": ["08-05", "08-12", "09-02", "09-09"],
        "crowded": ["08-06", "08-13", "08-20", "08-27", "09-03", "09-10"],
        "withdrawn": ["08-15", "08-22"],
    }
    assert [section.fit.seats for section in query.over_capacity_sections()] == [900]
    assert history.bookings_with_id("offered")[0].is_undone


def test_stored_snapshots_of_format_level_3_have_the_last_changes() -> None:
    history = restored_history("rooms-positions")
    snapshots = msgpack.unpackb(gzip.decompress((LOGS_DIR / "rooms-positions.snapshots.gz").read_bytes()))
    state, _ = projections()
    with open_stored_log("rooms-positions") as log:
        restore(state, Snapshot(log.commit_seq(), log.head().hash, snapshots[state.name]))
    [booking] = history.bookings_with_id("by both")
    release = Release("by both", 1, OPERATOR, "test", read_seq=booking.number)
    answers = [
        state.machines["rooms"].decide(release._replace(attribution=each), 0).answer for each in (IMPORTED, None)
    ]
    assert [answer.reason.values["seq"] for answer in answers] == list(booking.revision_seqs)


def test_stored_snapshots_have_the_mail_position() -> None:
    position = restored_history("rooms-mail").directory.mail_position
    assert (position.sender, position.recipient, position.deferred) == ("a", "owner:eva", ("faculty:1",))


def test_stored_grants_have_the_requester_role() -> None:
    grants = map(grant_from_log, restored_history("rooms-requester-grants").directory.grants.values())
    assert {(grant.kind, grant.name) for grant in grants if grant.keys == {REQUESTER: ""}} == {
        ("link", "eva@example.edu"),
        ("token", "ivan@example.edu"),
    }


def test_stored_booking_without_meetings_is_released() -> None:
    allocations = AllocationHistory(restored_history("rooms-cancelled")).allocations_in("2029-1")
    states = {allocation.group: (allocation.state, allocation.classrooms) for allocation in allocations}
    assert (states["cancelled"], states["restored"]) == (("released", []), ("confirmed", ["A2"]))
