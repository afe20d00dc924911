"""The mail and the feeds after an import divides or combines classes."""

import re
from collections import Counter
from itertools import count
from pathlib import Path

import pytest
from icalendar import Calendar

from ops.services.calendars.calendar_files import render_feed_calendar
from ops.services.calendars.calendar_sections import PERSON, PROGRAM, ROOM, select_feed_sections
from ops.web.mail.messages import draft_messages
from projections.rooms.commands import Reserve
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.requirements import Requirements
from projections.rooms.queries.notices import addressed_steps, may_affect_notices
from tests.laws.campus import OPENING_TIME, SEATS, TERM, opened_campus, run_command
from tests.laws.laws import MAIL
from tests.laws.memory_server import MemoryConnection, crashing_after
from tests.laws.timetable import read_timetable

pytestmark = pytest.mark.slow

ANA, BO = "ana@example.edu", "bo@example.edu"
TO_ANA, TO_BO, TO_FACULTY = f"owner:{ANA}", f"owner:{BO}", "faculty:1"


def row(course="Art", hours="Tu Th 8-10", room="Medium", account=ANA, students=10, faculty=1, code=""):
    return f"{faculty},{course},01,{hours},{room},{account},{students},{code}"


WHOLE, TUESDAY = row(), row(hours="Tu 8-10")
DIVIDED = TUESDAY, row(hours="Th 8-10", room="Large")


@pytest.fixture(params=[OPENING_TIME, "2035-09-19 12:00"], ids=["before the term", "running term"])
def term(request):
    with opened_campus() as campus:
        yield Term(campus, request.param)


class Term:
    """The first list arrives before the term, and all later commands at `now`."""

    def __init__(self, campus, now):
        self.campus, self.now = campus, now

    def send(self, *rows, status=0):
        header = "Faculty,Course,Section,Hours,Room,accounts,Students,Cross-listing"
        Path("list.csv").write_text("\n".join([header, *rows]))
        return self.run("import", "list.csv", "--keep-rooms", "--cross-listed", "--release-missing", status=status)

    def run(self, *words, status=0):
        """Run a command, check the feeds, and return the mail about the range that the sender would choose."""
        first_seq = self.campus.history.seq + 1
        outcome = run_command(*words, "--yes")
        assert outcome.status == status, outcome
        history = self.campus.connect(self.now).history
        self.check_feeds()
        self.events = {seq: history.event_type(seq) for seq in range(first_seq, history.seq + 1)}
        addressed = [seq for seq in self.events if any(addressed_steps(history, seq))]
        last_seq = max(seq for seq in self.events if may_affect_notices(history, seq))
        return self.mail(addressed[0], last_seq) if addressed else {}

    def mail(self, first_seq, last_seq):
        drafts = draft_messages(self.campus.history, MAIL, first_seq, last_seq)
        return {recipient: draft.body for recipient, draft in drafts.items()}

    def check_feeds(self):
        history = self.campus.history
        timetable = read_timetable(history)
        for kind, names in ((PERSON, (ANA, BO)), (ROOM, SEATS), (PROGRAM, ("Art", "Bio"))):
            for name in names:
                feed = Calendar.from_ical(render_feed_calendar(select_feed_sections(history, kind, name), name).content)
                shown = Counter(event["DTSTART"].dt.date() for event in feed.events if "STATUS" not in event)
                own = [each for each in timetable if name in (*each.people, *each.rooms, each.section[:3])]
                assert shown == Counter(day for day, _ in {(each.day, each.rooms) for each in own}), name


def summarize(mail):
    """Return the weekdays, rooms and kinds of change that each message names, in order."""
    words = r"\b(?:Mon|Tue|Wed|Thu|Fri|Small|Medium|Large|Previously|Cancelled|no longer|now)\b"
    return {recipient: " ".join(re.findall(words, body)) for recipient, body in mail.items()}


def to_both(summary):
    return {TO_ANA: summary, TO_FACULTY: summary}


def test_division_and_its_undo_name_only_the_day_that_moves(term):
    term.send(WHOLE)
    mail = term.send(*DIVIDED)
    assert summarize(mail) == to_both("Thu Large Previously Thu Medium")
    assert "Changed by" in mail[TO_FACULTY]
    assert summarize(term.run("undo-import")) == to_both("Thu Medium Previously Thu Large")


def test_joining_and_its_undo_name_only_the_day_that_moves(term):
    term.send(*DIVIDED)
    assert summarize(term.send(WHOLE)) == to_both("Thu Medium Previously Thu Large")
    assert summarize(term.run("undo-import")) == to_both("Thu Large Previously Thu Medium")


def test_lecturer_of_the_day_that_stays_gets_no_mail(term):
    term.send(row(hours="Tu 8-10", account=BO), row(hours="Th 8-10"))
    mail = term.send(row(hours="Tu 8-10", account=BO), DIVIDED[1])
    assert summarize(mail) == to_both("Thu Large Previously Thu Medium")


@pytest.mark.parametrize("is_in_its_list", [True, False])
def test_single_date_is_news_only_if_it_is_in_the_list_of_its_class(term, is_in_its_list):
    header = "Faculty,Course,Section,Hours,Weeks,accounts\n"
    weekly, single = f"1,Art,01,Tu 8-10,,{ANA}\n", f"1,Art,01,Fr 8-10,5-5,{ANA}\n"
    Path("list.csv").write_text(header + weekly)
    term.run("import", "list.csv")
    Path("list.csv").write_text(header + weekly * is_in_its_list + single)
    assert (TO_ANA in term.run("import", "list.csv", *["--list=exams"] * (not is_in_its_list))) == is_in_its_list


def test_division_names_the_day_that_it_drops_and_its_undo_adds(term):
    term.send(row(hours="Tu Th Fr 8-10"))
    assert summarize(term.send(*DIVIDED)) == {
        TO_ANA: "no longer Fri Thu Large Previously Thu Medium",
        TO_FACULTY: "Fri Medium Cancelled Thu Large Previously Thu Medium",
    }
    assert summarize(term.run("undo-import")) == {
        TO_ANA: "Thu Medium Previously Thu Large now Fri Medium",
        TO_FACULTY: "Thu Medium Previously Thu Large Fri Fri Medium",
    }


def test_cross_listing_and_separating_concern_only_the_section_that_moves(term):
    apart = WHOLE, row("Bio", room="Large", account=BO, faculty=2)
    term.send(*apart)
    mail = term.send(row(code="XL17"), row("Bio", account=BO, faculty=2, code="XL17"))
    assert summarize(mail) == dict.fromkeys((TO_BO, "faculty:2"), "Tue Thu Medium Previously Tue Thu Large")
    recipients = TO_BO, "faculty:2", TO_FACULTY  # the shared booking was the first faculty's
    assert summarize(term.send(*apart)) == dict.fromkeys(recipients, "Tue Thu Large Previously Tue Thu Medium")


def test_member_that_leaves_or_returns_concerns_only_its_lecturer(term):
    term.send(row(code="XL17"), row("Bio", account=BO, code="XL17"))
    assert summarize(term.send(WHOLE)) == {TO_BO: "no longer Tue Thu"}
    assert summarize(term.run("undo-import")) == {TO_BO: "now Tue Thu Medium"}


def test_member_that_moves_to_other_days_is_not_cancelled(term):
    term.send(WHOLE, row("Bio"))
    assert summarize(term.send(WHOLE, row("Bio", "Mo 8-10"))) == to_both("Mon Medium Previously Tue Thu Medium")


def test_parallel_class_concerns_only_its_lecturer(term):
    term.send(WHOLE)
    parallel = row(room="Small", account=BO)
    assert summarize(term.send(WHOLE, parallel)) == {TO_BO: "now Tue Thu Small"}
    assert summarize(term.send(*DIVIDED, parallel)) == to_both("Thu Large Previously Thu Medium")


@pytest.mark.parametrize("account", [ANA, ""])
def test_releasing_first_sends_no_mail(term, account):
    art = row(room="Large", students=60, account=account)
    term.send(art)
    assert term.send(art, row("Bio", room="Large", account=account)) == {}
    assert "Denied" in term.events.values()
    assert term.run("undo-import") == {}


def test_temporary_room_is_not_mailed_in_a_term_without_accounts(term):
    term.send(row(account=""))
    assert term.send(row(account=""), row("Bio", account="")) == {}
    assert "Corrected" in term.events.values()


def test_release_after_an_interruption_is_no_cancellation(term):
    term.send(WHOLE)
    term.send(*DIVIDED)
    [seq] = (seq for seq, kind in term.events.items() if kind == "Released")
    summaries = summarize(term.mail(seq, max(term.events)))
    assert summaries.keys() == {TO_ANA, TO_FACULTY}
    assert all("Thu Large Previously Thu Medium" in text and "Cancelled" not in text for text in summaries.values())


@pytest.mark.parametrize("new_rows", [DIVIDED, (WHOLE, row("Bio"))], ids=["divided", "cross-listed"])
def test_interrupted_import_announces_nothing_while_the_old_booking_is_in_force(term, new_rows):
    term.send(WHOLE)
    whole_run = term.send(*new_rows)
    first_seq, last_seq = min(term.events), max(term.events)
    [release_seq] = (seq for seq, kind in term.events.items() if kind == "Released")
    assert {"Confirmed", "Corrected"} <= set(term.events.values())  # a part waits in a temporary room
    for seq in range(first_seq, release_seq):
        assert term.mail(first_seq, seq) == {}
        assert term.mail(seq + 1, last_seq) == whole_run


def test_room_that_an_interrupted_import_has_announced_is_corrected(term):
    term.send(WHOLE)
    term.send(*DIVIDED)
    [release_seq] = (seq for seq, kind in term.events.items() if kind == "Released")
    assert "Tue Small Previously Tue Medium" in summarize(term.mail(min(term.events), release_seq))[TO_ANA]
    assert summarize(term.mail(release_seq + 1, max(term.events))) == to_both("Tue Medium Small")


def test_undo_of_an_interrupted_replacement_sends_no_mail(term):
    term.send(WHOLE)
    for call_count in count(1):
        with crashing_after(call_count):
            term.send(*DIVIDED)
        if len(list(term.campus.history.bookings(TERM))) > 1:
            break
    assert term.run("undo-import") == {}
    assert "Released" in term.events.values()


def test_parallel_groups_that_exchange_rooms_are_no_news_to_their_instructor(term):
    term.send(WHOLE, row(room="Large"), row("Bio", "Mo 8-10"), row("Chem", "Mo 8-10", "Large"))
    first_seq = term.campus.history.seq + 1
    assert run_command("room", "swap", "Medium", "Large", "--reason", "test").status == 0
    mail = term.mail(first_seq, term.campus.history.seq)
    assert [name in mail[TO_ANA] for name in ("Art", "Bio", "Chem")] == [False, True, True]
    assert "Art" in mail[TO_FACULTY]


@pytest.mark.parametrize("account", [ANA, ""])
def test_class_that_becomes_a_lab_is_not_cancelled(term, account):
    def send(hours, labs):
        rows = f"Faculty,Course,Section,Hours,accounts,Labs\n1,Art,01,{hours},{account},{labs}"
        Path("list.csv").write_text(rows)
        return term.run("import", "list.csv", "--release-missing", "--force")

    send("Tu 8-10", 0)
    mail = send("We 8-10", 1)
    assert "Cancelled" not in mail[TO_FACULTY]
    assert "Where: Lab\nPreviously: Tue" in mail[TO_FACULTY]
    assert summarize(term.run("undo-import"))[TO_FACULTY] == "Tue Small Previously Wed"


def test_reversed_replacement_sends_no_mail(term, monkeypatch):
    term.send(row(students=40))
    first_seq = term.campus.history.seq

    def take_fridays_rooms(_request):
        if term.campus.history.seq > first_seq:
            requirements = Requirements(40, hours=parse_meeting_times(["FR 08:00-10:00"]))
            term.campus.driver.do(Reserve("rival", 2, "Arts", 0, "Rival", TERM, 2, 0, fit=requirements, accept=True))

    monkeypatch.setattr(MemoryConnection, "before_call", staticmethod(take_fridays_rooms))
    parts = row(hours="Tu 8-10", students=40), row(hours="Th Fr 8-10", room="Large", students=40)
    assert term.send(*parts, status=1) == {}
    assert "Released" in term.events.values()


def test_instructor_hears_of_a_new_part_although_the_other_part_loses_its_instructor(term):
    term.send(TUESDAY)
    assert TO_BO in term.send(row(hours="Tu 8-10", account=""), row(hours="Fr 8-10", room="Large", account=BO))


@pytest.mark.parametrize(("first_account", "recipients"), [(ANA, [TO_BO]), ("", [])])
def test_first_instructor_of_a_part_is_news_only_if_its_section_had_one(term, first_account, recipients):
    term.send(row(hours="Tu 8-10", account=first_account), row(hours="Th 8-10", room="Large", account=""))
    assert list(term.send(TUESDAY, row(hours="Th 8-10", room="Large", account=BO))) == recipients
