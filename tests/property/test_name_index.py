"""The index of names never misses a booking that a scan of the whole term finds."""

import random
from concurrent.futures import ThreadPoolExecutor

import pytest

from ops.web.views.word_search import matches_all_words
from projections.rooms.commands import Amendment, CloseTerm, Release
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.name_matching import search_key
from projections.rooms.domain.requirements import EVENTS_PROGRAM, Requirements
from projections.rooms.history.columns import CONFIRMED
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.timetable import program_names, section_names
from tests.unit.rooms.spring_campus import OPERATOR, TERM, SpringCampus

TERMS = TERM, "other"
PROGRAMS = "BIO 101", "Física", "Arte-2", "C++", "???", EVENTS_PROGRAM
TEXTS = "Ñandú B", "ECO 200 A", "ECO 200 B", "Open day", "Dr Zebra", "日本語 1", "Bio"


def change_at_random(campus, history, rng, number):
    details = tuple(sorted({rng.choice(("title", "instructor")): rng.choice(TEXTS) for _ in range(2)}.items()))
    earlier = rng.choice(list(history.bookings(TERM, [CONFIRMED])) or [None])
    action = rng.choice(("request", "request", "rename", "describe", "release"))
    if action == "request" or earlier is None:
        program = rng.choice(PROGRAMS)
        hours = parse_meeting_times([f"{rng.choice(('MO', 'TU'))} {10 + number % 6}:00-{11 + number % 6}:00"])
        also = tuple(rng.sample(TEXTS[:3], rng.randrange(3)))
        fit = Requirements(hours=hours, group=rng.choice(("", "A", "02")), also=also, details=details)
        fields = {"program": program, "program_id": 1 + PROGRAMS.index(program), "accept": rng.random() < 0.9}
        campus.reserve(f"r{number}", 1, 0, term=rng.choice(TERMS), fit=fit, **fields)
    elif action == "release":
        campus.do(Release(earlier.transaction_id, 1, OPERATOR, "test"))
    else:
        values = {"name": rng.choice(TEXTS)} if action == "rename" else {"details": details}
        campus.correct(amendments=(Amendment(1, earlier.transaction_id, **values),))


def all_names(booking):
    names = set()
    for version in map(booking.at, (booking.number, *booking.revision_seqs)):
        names.update(section_names(version), program_names(version.program, version.requirements))
    return names


def searched_texts(booking):
    details = [text for _, text in booking.requirements.details]
    return [booking.name, *booking.registered_names, *section_names(booking), *details]


def check_lookups(history, rng):
    term = rng.choice(TERMS)
    bookings = list(history.bookings(term))
    for name in set().union(*map(all_names, bookings)):
        expected = {booking.row for booking in bookings if name in all_names(booking)}
        assert expected <= {booking.row for booking in history.candidates_by_name(term, [name])}, name
    for booking in bookings:
        texts = searched_texts(booking)
        text = rng.choice(texts)
        start = rng.randrange(len(text))
        for query in (text.upper(), text[start:].strip(), f"{rng.choice(texts)[:3]} {text[:2]}"):
            if search_key(query) in search_key(text) or matches_all_words(query, texts):
                assert booking.row in [each.row for each in history.candidates_by_text(term, query)], query


@pytest.mark.seeds(1, 2, 3)
def test_index_finds_what_a_scan_finds(seed):
    rng = random.Random(seed)
    campus = SpringCampus()
    history = RequestHistory()
    with ThreadPoolExecutor(1) as other_thread:
        for number in range(120):
            change_at_random(campus, history, rng, number)
            if number == 100:
                campus.do(CloseTerm(TERMS[1], OPERATOR, drops_meetings=True))
            for batch in campus.batches:
                if batch.first_seq > history.seq:
                    history.apply(batch)
            if rng.random() < 0.2:
                other_thread.submit(check_lookups, history, rng).result()
            if rng.random() < 0.2:
                check_lookups(history, rng)
    assert any(each.requirements.name for each in history.revised_bookings(TERM)), "the history renames nothing"
    assert history.to_plain() == RequestHistory.of(campus.batches).to_plain()


def test_only_the_thread_that_applies_events_builds_the_index():
    campus = SpringCampus()
    for group in "AB":
        campus.book(group)
    history = RequestHistory.of(campus.batches)

    def candidates():
        return [booking.name for booking in history.candidates_by_name(TERM, ["Sistemas B"])]

    with ThreadPoolExecutor(1) as other_thread:
        assert other_thread.submit(candidates).result() == ["Sistemas A", "Sistemas B"]
        assert candidates() == ["Sistemas B"]
        assert other_thread.submit(candidates).result() == ["Sistemas B"]
