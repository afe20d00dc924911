"""Rewriting a log erases one person's data, and changes nothing else."""

import re

import pytest

from es.codec import encode_batch
from es.limits import BATCH_BYTES_MAX, ENTRY_BYTES_MAX
from ops.errors import OperationError
from ops.services.erasure.mentions import MentionIndex, Mentions
from ops.services.erasure.rewrite import LogRewriter
from ops.text.reasons import ROW_MISSING
from projections.rooms.commands import Change, Release
from projections.rooms.directory.erasure import find_erasure_orders, pseudonym_of
from projections.rooms.directory.events import (
    ErasureOrdered,
    GrantCreated,
    ImportAnswersSaved,
    ImportStarted,
    LinkRedeemed,
    MailPositionSaved,
    RolesAssigned,
)
from projections.rooms.directory.grants import FEED
from projections.rooms.domain.attribution import OIDC, Attribution
from projections.rooms.domain.origin import Origin, short_digest
from projections.rooms.history.store import RequestHistory
from projections.rooms.personal_data import ACCOUNT, rewrite_event
from projections.rooms.upcast import record_of
from tests.replay.generated_history import GeneratedHistory
from tests.replay.kept_logs import full_history, open_stored_log, stored_log_names
from tests.unit.ops.services.erasure.campus import (
    ANA,
    AS_ANA,
    JUANA,
    NAMES,
    NOTE,
    ErasureCampus,
    campus_with_ana,
    imported,
)
from tests.unit.ops.services.erasure.rewriting import rewrite
from tests.unit.rooms.directory.office import grant, hash_of, holder_of
from tests.unit.rooms.ruled_campus import NEXT_WEEK, OPERATOR, TERM, on, weekly

ANA_AS_COORDINATOR = Attribution(ANA, OIDC, role="faculty:1")


def erase(campus, order_seq=None):
    order_seq = order_seq or campus.order()
    return rewrite(campus.batches, order_seq, find_erasure_orders(campus.batches)[order_seq])


def text_of(batches):
    return b"".join(batch.data for batch in batches).decode(errors="ignore").lower()


def booking(batches, name):
    [found] = RequestHistory.of(batches).bookings_with_id(name)
    return found


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("Write to <ANA@example.edu>.", "Write to <*>."),
        ("'ana@example.edu', mailto:ana@example.edu.", "'*', mailto:*."),
        ("ANA  MUÑOZ; Ana's class", "*; *'s class"),
        ("Anatomy with Juana and Mariana", None),
        ("juana@example.edu maria.ana@example.edu o'ana@example.edu", None),
        ("ana@example.edu.co ana@example.education ana@example.edu-x.org ana.gil@example.edu", None),
    ],
)
def test_only_whole_words_and_whole_addresses_match(text, expected):
    assert Mentions(1, ErasureOrdered(ANA, NAMES)).redact(text) == (expected or text)


def test_make_up_class_keeps_its_class():
    campus = campus_with_ana()
    link = ("class_booking", str(campus.booking("class").number)), ("replaced_meeting", "2031-03-17 08:00-10:00")
    campus.ask("make-up", on("2031-03-20 10:00-12:00", details=link), by=AS_ANA)
    campus.answer("make-up")
    assert booking(erase(campus), "make-up").requirements.details == link


def test_person_is_erased_and_others_are_intact():
    campus = campus_with_ana()
    order_seq = campus.order()
    batches, pseudonym = erase(campus, order_seq), pseudonym_of(order_seq)

    traces = NOTE.lower(), "muñoz", hash_of(f"subject {ANA}"), short_digest("Ana Muñoz"), "title of by ana"
    assert all(trace in text_of(campus.batches) for trace in traces)
    assert not any(trace in text_of(batches) for trace in traces)
    assert not re.search(r"(?<![u.])ana@", text_of(batches))
    own, other, section = (booking(batches, name) for name in ("by ana", "by juana", "class"))
    assert (own.owner, own.name, own.requirements.details) == (pseudonym, "*", (("note", "*"),))
    assert (other.owner, other.name) == (JUANA, "Title of by juana")
    assert other.requirements.details == (("note", "Ask * (*) or maria.ana@example.edu"),)
    assert section.requirements.accounts == ("bea@example.edu", pseudonym, JUANA)
    assert section.requirements.details == (("instructor", "*"), ("title", "Anatomy"))
    assert section.origin == Origin.of(section.requirements)
    assert find_erasure_orders(batches) == {order_seq: ErasureOrdered(pseudonym, (), True)}

    before, after = campus.history.directory, RequestHistory.of(batches).directory
    assert (after.list_pending_erasures(), after.person(JUANA)) == ([], before.person(JUANA))
    assert after.person(ANA).session_generation > before.person(ANA).session_generation
    assert not after.person(ANA).is_blocked


def test_note_is_erased_where_another_persons_amendment_repeats_it():
    campus = campus_with_ana()
    campus.amend("by ana", details=(("note", NOTE), ("setup", "ramp")))
    campus.book("same words", weekly("TU 08:00-10:00", details=(("note", NOTE),)))

    batches = erase(campus)
    assert booking(batches, "by ana").requirements.details == (("note", "*"), ("setup", "ramp"))
    assert booking(batches, "same words").requirements.details == (("note", NOTE),)


def test_erasing_a_coordinator_keeps_what_they_entered_for_the_faculty():
    campus = ErasureCampus()
    campus.ask("talk", on(NEXT_WEEK, details=(("note", "Eva's note"),)))
    campus.answer("talk")
    campus.amend("talk", ANA_AS_COORDINATOR, details=(("note", "Eva's note"), ("setup", "my words")))
    row = imported(weekly("MO 08:00-10:00", details=(("instructor", "Gil"), ("title", "Algebra I"))))
    campus.book("row", row, ANA_AS_COORDINATOR._replace(import_id="list"))
    campus.do(Release("row", 1, "faculty:1", ROW_MISSING, attribution=ANA_AS_COORDINATOR))

    batches = erase(campus)
    assert booking(batches, "talk").requirements.details == (("note", "Eva's note"), ("setup", "my words"))
    assert "repairs" in text_of(batches)
    assert booking(batches, "row").requirements == campus.booking("row").requirements
    assert ROW_MISSING in text_of(batches)


def test_coordinators_reason_is_blanked_only_for_a_class_that_they_taught():
    campus = ErasureCampus()
    campus.book("by account", weekly("MO 08:00-10:00", accounts=(ANA,)), room="A1")
    campus.book("by name", weekly("TU 08:00-10:00", details=(("instructor", "Ana Muñoz"),)), room="A2")
    campus.book("other", weekly("WE 12:00-14:00", accounts=(JUANA,)), room="A2")
    for name in ("by account", "by name", "other"):
        campus.amend(name, ANA_AS_COORDINATOR, seats=12)
    moves = (Change(1, "by account", "A1", "A2"),)
    campus.correct(ANA_AS_COORDINATOR._replace(role=OPERATOR), OPERATOR, closes=("A1",), changes=moves)

    records = [record_of(entry) for batch in erase(campus) for entry in batch.entries if entry.type == "Corrected"]
    assert [record.reason for record in records] == ["*", "*", "repairs", "repairs"]


@pytest.mark.parametrize(
    ("versions", "expected"),
    [
        ([("Ana Muñoz", JUANA)], "Ana Muñoz"),
        ([("Ana Muñoz Gil", JUANA)], "Ana Muñoz Gil"),
        ([(f"Ana Gil, for {ANA}", JUANA)], "Ana Gil, for *"),
        ([("Dr. Ana Muñoz", ANA)], "Dr. *"),
        ([("Ana Muñoz Gil; Ana Muñoz", ANA, JUANA)], "Ana Muñoz Gil; *"),
        ([("Ana Muñoz", ANA), ("Ana Muñoz Gil", JUANA)], "Ana Muñoz Gil"),
        ([("Dr. Ana Muñoz", ANA), ("Dr. Ana Muñoz", JUANA)], "Dr. *"),
        ([("Juana Gil", JUANA), ("Ana Muñoz", JUANA), ("Ana Muñoz", ANA)], "*"),
        ([("Ana Muñoz",), ("Ana Muñoz", JUANA)], "*"),
        ([("Ana Muñoz Gil", JUANA), ("Ana Muñoz Gil", ANA, JUANA)], "Ana Muñoz Gil"),
    ],
)
def test_accounts_tell_a_namesake_from_the_person(versions, expected):
    campus, ((name, *accounts), *later) = ErasureCampus(), versions
    campus.book("class", imported(weekly("MO 08:00-10:00", details=(("instructor", name),), accounts=tuple(accounts))))
    for name, *accounts in later:
        campus.amend("class", details=(("instructor", name), ("title", "Algebra")), accounts=tuple(accounts))

    section = booking(erase(campus), "class")
    assert dict(section.requirements.details)["instructor"] == expected
    assert section.origin == Origin.of(section.at(0).requirements)


def test_note_is_erased_where_staff_added_to_it():
    campus = campus_with_ana()
    campus.amend("by ana", details=(("note", f"{NOTE}. Key at desk"),))
    assert booking(erase(campus), "by ana").requirements.details == (("note", "*. Key at desk"),)


@pytest.mark.parametrize("name", ["ana muñoz gil", "ana.gomez"])
def test_namesake_keeps_the_name_under_which_they_act(name):
    campus = ErasureCampus()
    campus.ask("talk", by=Attribution(name, OIDC, role="requester"))
    assert booking(erase(campus), "talk").owner == name


def test_second_erasure_removes_a_spelling_that_the_first_missed():
    campus = ErasureCampus()
    campus.book("class", weekly("MO 08:00-10:00", details=(("instructor", "MUNOZ A."),), accounts=(ANA,)))
    batches = rewrite(erase(campus), 1_000, ErasureOrdered(ANA, ("Munoz A.",)))
    assert booking(batches, "class").requirements.details == (("instructor", "*"),)


def test_known_namesake_also_keeps_their_name_in_a_list_without_accounts():
    campus, details = ErasureCampus(), (("instructor", "Ana Muñoz Gil"),)
    campus.book("class", weekly("MO 08:00-10:00", details=details, accounts=(JUANA,)))
    campus.book("exam", on(NEXT_WEEK, details=details))
    assert booking(erase(campus), "exam").requirements.details == details


@pytest.mark.parametrize(("name", "text"), [("Y\u0131lmaz", "YILMAZ"), ("ipek", "İPEK"), ("O'Neil, A.", "o'neil,  a.")])
def test_index_finds_a_name_in_any_letter_case(name, text):
    assert MentionIndex({1: ErasureOrdered(ANA, (name,))}).redact(f"by {text}") == "by *"


def test_manual_edit_of_an_imported_booking_still_differs_from_its_row():
    campus = ErasureCampus()
    campus.book("row", imported(weekly("MO 08:00-10:00", details=(("instructor", "Gil"),))))
    campus.amend("row", details=(("instructor", "Ana"),))

    edited = booking(erase(campus), "row")
    assert edited.requirements.details == (("instructor", "*"),)
    assert edited.origin.details == (("instructor", short_digest("Gil")),)


def test_row_still_matches_its_booking_if_the_person_taught_alone_or_some_meetings():
    campus = ErasureCampus()
    campus.book("alone", imported(weekly("MO 08:00-10:00", details=(("contact", ANA),), accounts=(ANA,))))
    shared = weekly("TU 08:00-10:00", "TH 08:00-10:00", accounts=(ANA, JUANA))
    assignments = (ANA, shared.hours[:2], 0), (JUANA, shared.hours[2:], 0)
    campus.book("shared", imported(shared._replace(assignments=assignments)))

    batches = erase(campus)
    for name in ("alone", "shared"):
        new, old = booking(batches, name), campus.booking(name)
        assert new.origin == Origin.of(new.requirements)
        assert not any(digest in text_of(batches) for digest in old.origin.accounts.split())


def test_periods_of_instructors_stay_in_the_order_of_their_accounts():
    campus, times = ErasureCampus(), weekly("TU 08:00-10:00", "TH 08:00-10:00", accounts=(ANA, "bea@example.edu"))
    periods = (ANA, times.hours[:2], 0), ("bea@example.edu", times.hours[2:], 0)
    campus.book("shared", imported(times._replace(assignments=periods)))
    order_seq = campus.order()

    shared = booking(erase(campus, order_seq), "shared")
    assert shared.requirements.assignments == (periods[1], (pseudonym_of(order_seq), *periods[0][1:]))
    assert shared.origin == Origin.of(shared.requirements)


def test_kept_answers_about_the_person_are_dropped_and_do_not_apply_to_other_values():
    campus = ErasureCampus()
    about_ana = ("Teacher", "munoz, a.", "skip"), ("Teacher", "a. m.", "text:Ana Muñoz"), ("Mail", ANA, "skip")
    others = ("Teacher", "juana gil", "nothing"), ("Weeks", "odd", "weeks:1,3"), ("Room", "*", "text:A1")
    assert campus.change(ImportAnswersSaved("header", (1,), "", (*about_ana, *others))) == "ACCEPTED"

    batches = erase(campus, campus.order(names=("Ana Muñoz", "Muñoz, A.", "Weeks")))
    assert [answers.meanings for answers in RequestHistory.of(batches).directory.import_answers] == [others]


def test_digests_of_lists_and_calls_are_blanked():
    campus = campus_with_ana()
    campus.change(ImportStarted("list", TERM, (1,), "list digest", "file digest"))
    campus.amend("class", Attribution(request_digest="call digest"), seats=12)
    assert text_of(campus.batches).count(" digest") == 3
    assert " digest" not in text_of(erase(campus))


def test_link_under_the_persons_name_gets_its_own_pseudonym_and_a_programs_feed_keeps_its_name():
    campus = ErasureCampus()
    link, feed = grant("Ana Muñoz", "requester"), grant("Ana", kind=FEED, subject="program", creator=ANA)
    for change in (GrantCreated(link), LinkRedeemed(link.id, hash_of("session"), 0), GrantCreated(feed)):
        assert campus.change(change) == "ACCEPTED"
    order_seq = campus.order()
    campus.ask("late", on(NEXT_WEEK, details=(("note", NOTE),)), by=holder_of(link, "requester"))

    batches = erase(campus, order_seq)
    directory, late = RequestHistory.of(batches).directory, booking(batches, "late")
    assert (late.owner, late.requirements.details) == (pseudonym_of(order_seq, 1), (("note", "*"),))
    assert directory.person(late.owner).is_blocked  # so that no mail is sent to it
    assert directory.grants[feed.id] == feed._replace(creator=pseudonym_of(order_seq))


def test_mail_positions_stay_in_order_and_skip_nobody():
    campus = ErasureCampus()
    for recipient in ("faculty:1", f"owner:{ANA}", "owner:bea@example.edu"):
        assert campus.change(MailPositionSaved("cluster", "a", 1, 1, 5, recipient), "web:a") == "ACCEPTED"
    entries = [entry for batch in erase(campus) for entry in batch.entries if entry.type == "MailPositionSaved"]
    assert [entry.body[5] for entry in entries] == ["faculty:1", "faculty:1", "owner:bea@example.edu"]


def test_cancelled_order_is_erased_and_another_persons_order_is_kept():
    campus = campus_with_ana()
    cancelled_seq = campus.order()
    campus.change(RolesAssigned(ANA, ()))
    order_seq, other_seq = campus.order(), campus.order(JUANA, ("Ana Gil",))

    batches = erase(campus, order_seq)
    assert find_erasure_orders(batches) == {
        cancelled_seq: ErasureOrdered(pseudonym_of(order_seq)),
        order_seq: ErasureOrdered(pseudonym_of(order_seq), (), True),
        other_seq: ErasureOrdered(JUANA, ("Ana Gil",)),
    }
    assert RequestHistory.of(batches).directory.list_pending_erasures() == [other_seq]


def test_logs_with_unequal_tails_stay_prefixes_of_each_other():
    campus = campus_with_ana()
    order_seq = campus.order()
    short = erase(campus, order_seq)
    campus.book("late", imported(weekly("FR 08:00-10:00", accounts=(ANA,))))

    long = erase(campus, order_seq)
    assert long[: len(short)] == short
    assert booking(long, "late").requirements.accounts == (pseudonym_of(order_seq),)


@pytest.mark.parametrize(("event_bytes", "count"), [(ENTRY_BYTES_MAX, 1), (BATCH_BYTES_MAX // 20 - 60, 20)])
def test_event_or_batch_that_would_exceed_its_limit_is_refused(event_bytes, count):
    [entry] = campus_with_ana().events("RolesAssigned")[:1]
    entry = entry._replace(version=1, actor="operator:somebody", request_id="", body=(ANA, ("x" * (event_bytes - 24),)))
    batch = encode_batch(1, 1, bytes(32), 0, [entry._replace(offset=offset) for offset in range(count)])
    assert len(batch.data) <= BATCH_BYTES_MAX

    LogRewriter({10**30: ErasureOrdered(JUANA)}).rewrite(batch)
    with pytest.raises(OperationError, match="larger than"):
        LogRewriter({10**30: ErasureOrdered(ANA)}).rewrite(batch)


def accounts_in(batches):
    found = set()

    def collect(field, text):
        if field.data_class is ACCOUNT:
            found.add(text.removeprefix("owner:").lower())
        return text

    for batch in batches:
        for entry in batch.entries:
            rewrite_event(entry, collect)
    return found


def erase_each_person(batches):
    """Erase each account by itself, and all other names at once."""
    names = accounts_in(batches)
    other_names = tuple(name for name in names if "@" not in name and ":" not in name)
    rewrite(batches, 1_000, ErasureOrdered("nobody@example.edu", other_names))
    for account in (name for name in names if "@" in name):
        assert account in text_of(batches)
        rewritten = rewrite(batches, 1_000, ErasureOrdered(account))
        # The samples have addresses in ids that clients chose, which erasure leaves alone.
        bodies = [entry.body for batch in rewritten for entry in batch.entries]
        assert account not in repr(bodies).lower()


@pytest.mark.slow
def test_each_person_of_the_current_sample_history_can_be_erased():
    erase_each_person(full_history().batches)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(3))
def test_each_person_of_a_generated_history_can_be_erased(seed):
    operations = GeneratedHistory(seed)
    for _ in range(250):
        operations.step()
    erase_each_person(list(operations.campus.batches_after(0)))


@pytest.mark.slow
@pytest.mark.parametrize("name", stored_log_names())
def test_each_person_of_an_earlier_releases_log_can_be_erased(name):
    with open_stored_log(name) as log:
        erase_each_person(list(log.batches()))
