"""Lists, forms, calendars and messages, if a Monday holiday's classes meet on the next day or on a late Saturday."""

import csv
import re
from datetime import date, timedelta
from pathlib import Path
from types import SimpleNamespace

import pytest

from ops.config.time_zone import now
from ops.services.bookings.denials import remedy_requirements
from ops.services.calendars.calendar_files import render_dated_calendar, render_weekly_calendar
from ops.services.calendars.calendar_sections import select_sections
from ops.text.dates import meetings_in_words, requested_times_in_words
from ops.text.translations import get_translations
from ops.web.chat.program_schedule import ProgramScheduleCache
from ops.web.views.booking_advice import stored_weekly_hours
from ops.web.views.booking_form import FIELDS, BookingForm, form_values_of, form_values_of_continuation
from ops.web.views.booking_limits import BookingLimits
from projections.rooms.commands import SetTermDates
from projections.rooms.domain.meeting_times import parse_meeting_times, parse_week_ranges
from projections.rooms.domain.periods import Times
from projections.rooms.domain.requested_dates import resolve_dates
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.domain.term_rules import FACULTY_ROLE, TermRules
from projections.rooms.queries.availability import Availability
from projections.rooms.queries.explanations import build_explanation
from projections.rooms.queries.release_undo import can_undo_release
from projections.rooms.queries.shortfalls import remedies_for_lost_room, shortfall_of
from tests.laws.campus import NEW_VERSION, OPEN_TERM, TERM, opened_campus, run_command
from tests.unit.ops.commands.rooms.calendar_parser import displayed_meetings, events_of
from tests.unit.ops.web.dated_site import Site
from tests.unit.ops.web.dated_site import set_clock as set_clock

pytestmark = pytest.mark.slow

FIRST, LAST, HOLIDAY = date(2037, 1, 5), date(2037, 5, 15), date(2037, 2, 16)
TUESDAY, SATURDAY = date(2037, 2, 17), date(2037, 5, 9)
ENGLISH = get_translations("en")


def weekly(first, last=LAST):
    return [first + timedelta(offset) for offset in range(0, (last - first).days + 1, 7)]


class ExchangedTerm:
    """A term in which the classes of HOLIDAY meet on `day`."""

    def __init__(self, campus, day):
        self.campus, self.day = campus, day
        self.weekday, self.week = f"{day:%a}", (day - FIRST).days // 7 + 1
        self.mondays = sorted({*weekly(FIRST), day} - {HOLIDAY})
        holiday = str(HOLIDAY), str(HOLIDAY), "Holiday", str(day)
        campus.driver.do(SetTermDates("dates", TERM, "operator:ana", str(FIRST), str(LAST), (holiday,)))

    def run(self, *words, status=0):
        outcome = run_command(*words)
        assert outcome.status == status, outcome
        return outcome.stdout + outcome.stderr

    def request(self, name, when, *options, rooms=1, status=0):
        words = "request", name, rooms, 0, "--faculty", 1, "--transaction-id", name, "--when", when
        return self.run(*words, *options, status=status)

    def send(self, *rows):
        Path("list.csv").write_text("\n".join(("Course,Section,Hours,Start Date,End Date,Weeks", *rows)))
        text = self.run("import", "list.csv", "--faculty", 1, "--yes", *NEW_VERSION)
        seq = self.campus.history.seq
        self.run("import", "list.csv", "--faculty", 1, "--yes", *NEW_VERSION)
        assert self.campus.history.seq == seq
        return text

    def booking(self, name):
        [booking] = [each for each in self.campus.history.bookings(TERM) if each.program == name]
        return booking

    def meetings(self, name):
        booking = self.booking(name)
        return booking.dated_times(Times.of(booking.hours)).occurrences()

    def days(self, name):
        return [meeting.day for meeting in self.meetings(name)]

    def form(self, day, repetition="", **fields):
        values = dict.fromkeys(FIELDS, "") | {"titulo": "Club", "aula": "Small", "desde": "08:00", "hasta": "09:00"}
        values |= {"fecha": str(day), "repetir": repetition, **fields}
        history = self.campus.history
        limits = BookingLimits.of(history, TERM, FACULTY_ROLE, now())
        return BookingForm(values, 1, Availability.of(history, TERM), limits, ENGLISH)


@pytest.fixture(params=[TUESDAY, SATURDAY], ids=["tuesday", "saturday"])
def term(request):
    with opened_campus(setup=[OPEN_TERM]) as campus:
        yield ExchangedTerm(campus, request.param)


def describe(booking):
    return requested_times_in_words(booking.hours, booking.calendar, ENGLISH)


def days_of(form):
    return [meeting.day for meeting in form.meetings]


def test_the_form_repeats_like_a_class_unless_it_begins_on_the_exchanged_day(term):
    assert days_of(term.form(FIRST, "semanal")) == term.mondays
    own_weekdays = weekly(term.day - timedelta(weeks=2))
    skipping = term.form(own_weekdays[0], "semanal")
    assert days_of(skipping) == [day for day in own_weekdays if day != term.day]
    assert skipping.date_notes() == [f"No meeting on {term.day:%A, %B %-d}, which follows a Monday schedule."]
    assert days_of(term.form(term.day, "semanal")) == weekly(term.day)
    workdays = {day for offset in range(5) for day in weekly(FIRST + timedelta(offset))}
    assert days_of(term.form(FIRST, "laborables")) == sorted(workdays - {HOLIDAY} | {term.day})
    omitting = term.form(FIRST, "semanal", omitir=str(FIRST))
    assert days_of(omitting) == term.mondays[1:]


def test_the_form_offers_the_rooms_that_mondays_classes_leave_free(term):
    term.request("Art", "Mo 8-9")
    assert [room.id for room in term.form(term.day).free_rooms] == ["Medium", "Large", "Lab"]
    assert not term.form(HOLIDAY).errors


def test_a_series_that_ends_on_the_exchanged_day_continues_on_mondays(term):
    term.request("Art", "Mo 8-9", "--until", term.day)
    assert form_values_of(term.booking("Art"))["repetir"] == "semanal"
    next_monday = min(day for day in term.mondays if day > term.day)
    assert form_values_of_continuation(term.booking("Art"))["fecha"] == str(next_monday)


def test_the_offered_hours_are_those_that_the_rules_allow(term):
    calendar = term.campus.history.terms[TERM].calendar_at(term.campus.history.seq)
    rules = TermRules(hours=parse_meeting_times(["MO 08:00-20:00", "TU 10:00-12:00", "SA 10:00-12:00"]))
    limits = BookingLimits.of(term.campus.history, TERM, FACULTY_ROLE, now())._replace(rules=rules)
    assert limits.opening_times_on(term.day) == [(8 * 60, 20 * 60)]
    for day in (term.day, HOLIDAY):
        [(opens, closes)] = limits.opening_times_on(day)
        assert not limits.find_violation(Requirements(dates=((str(day), opens, closes),)), calendar)
        assert limits.find_violation(Requirements(dates=((str(day), opens, closes + 5),)), calendar)


def test_a_lists_dates_and_weeks_are_real(term):
    day, weekday = term.day, term.weekday
    text = term.send(
        f"Named,1,{weekday} 8-9,{day},{day},",
        f"Unnamed,1,9-10,{day},{day},",
        f"Monday,1,Mo 10-11,{day},{day},",
        f"Week,1,{weekday} 11-12,,,{term.week}",
        f"Holiday,1,Mo 8-9,{HOLIDAY},{HOLIDAY},",
        "HolidayWeek,1,Mo 9-10,,,7",
        *(f"Dated,1,{each:%a} 12-13,{each},{each}," for each in term.mondays),
        f"Early,1,Mo 13-14,{FIRST},2037-03-06,",
        f"Late,1,Mo 13-14,2037-03-09,{LAST},",
        "EarlyWeeks,1,Mo 14-15,,,1-9",
        "LateWeeks,1,Mo 14-15,,,10-19",
    )
    assert "another day of the week" not in text
    for name in ("Named", "Unnamed", "Monday", "Week"):
        assert term.days(name) == [day], name
    assert term.days("Holiday") == term.days("HolidayWeek") == [HOLIDAY]
    assert term.days("Dated") == term.mondays
    early = [each for each in term.mondays if each <= date(2037, 3, 6)]
    assert term.days("Early") == term.days("EarlyWeeks") == early
    assert term.days("Late") == term.days("LateWeeks") == term.mondays[len(early) :]

    _, *rows = csv.reader(run_command("allocations", "--into", "list.csv").stdout.splitlines())
    assert {tuple(row[6:]) for row in rows} == {("Small", "")}


def test_links_select_a_booking_by_its_stored_weekday(term):
    term.request("Talk", f"{term.day} 9-10")
    assert stored_weekly_hours(term.booking("Talk")) == parse_meeting_times(["MO 09:00-10:00"])


def test_a_dates_own_weekday_selects_it(term):
    day, weekday = term.day, term.weekday
    term.request("Typed", f"{weekday} {day} 10-11")
    term.request("Range", f"{weekday} 11-12", "--from", day, "--until", day)
    term.request("Week", f"{weekday} 12-13", "--weeks", term.week)
    assert term.days("Typed") == term.days("Range") == term.days("Week") == [day]

    term.request("Art", "Mo 8-9")
    term.run("change", "Art", "--on", day, "--when", f"{weekday} 7-8")
    assert [meeting for meeting in term.meetings("Art") if meeting.start != 8 * 60] == [(day, 7 * 60, 8 * 60)]
    text = term.run("room", "close", "Small", "--move", "--on", day, "--during", f"{weekday} 7-8", "--reason", "leak")
    assert f"{day:%B %-d}, 7:00–8:00" in text
    term.run("release", "Art", "--faculty", 1, "--on", day, "--during", f"{weekday} 7-8", "--reason", "ill")
    assert term.days("Art") == [each for each in term.mondays if each != day]


def test_new_hours_from_a_date_follow_real_dates(term):
    term.request("Art", "Mo 8-9")
    text = term.run("change", "Art", "--from", term.day, "--when", "Mo 9-10")
    assert term.days("Art") == term.mondays
    later_days = [meeting.day for meeting in term.meetings("Art") if meeting.start == 9 * 60]
    assert later_days == [day for day in term.mondays if day >= term.day]
    assert f"now meets Mon 9:00–10:00, {term.day:%B %-d} to " in text


def test_the_holiday_suggests_the_date_of_its_classes(term):
    term.request("Art", "Mo We 8-9")
    for words in ("release Art --faculty 1 --reason ill", "change Art --when 9-10", "room move Small --reason leak"):
        assert f"did you mean {term.day}?" in term.run(*words.split(), "--on", HOLIDAY, status=1)


def test_separate_dates_are_not_listed_under_another_weekday(term):
    day = f"{term.day:%B %-d}"
    text = term.request("Talks", f"{FIRST} 9-10; {term.day} 9-10")
    assert f"January 5, 9:00–10:00; {day}, 9:00–10:00" in text
    assert describe(term.booking("Talks")) == f"January 5 and {day}, 9:00–10:00"

    term.request("Art", "Mo 8-9")
    art = term.booking("Art")
    times = art.calendar.days(FIRST, FIRST) | art.calendar.days(term.day, term.day)
    text = meetings_in_words(art.dated_times(times & Times.of(art.hours)), ENGLISH)
    assert text == f"January 5, 8:00–9:00; {day}, 8:00–9:00"

    days = [term.day - timedelta(weeks=weeks) for weeks in (2, 1)]
    term.request("Club", "; ".join(f"{each} 11-12" for each in (*days, HOLIDAY)))
    assert "February 16, 11:00–12:00" in describe(term.booking("Club"))


def test_calendars_expand_to_the_real_meetings(term):
    term.request("Art", "Mo 8-9")
    term.request("Music", f"{term.weekday} 9-10")
    term.request("Talk", f"{term.day} 10-11")
    names = "Art", "Music", "Talk"
    expected = sorted(f"{day:%m-%d} {start // 60:02}" for name in names for day, start, _ in term.meetings(name))
    sections = select_sections(term.campus.history, TERM)
    for content in (render_weekly_calendar(sections, FIRST, LAST), render_dated_calendar([sections])):
        assert [start for start, _ in displayed_meetings(events_of(content))] == expected


def test_an_exchange_keeps_the_uids_of_other_meetings(term):
    def uids():
        sections = select_sections(term.campus.history, TERM)
        files = render_weekly_calendar(sections, FIRST, LAST), render_dated_calendar([sections])
        return {uid for content in files for uid in events_of(content)}

    term.request("Art", "Mo 8-9")
    with_exchange = uids()
    holiday = str(HOLIDAY), str(HOLIDAY), "Holiday"
    term.campus.driver.do(SetTermDates("plain", TERM, "operator:ana", pauses=(holiday,), drops=(str(HOLIDAY),)))
    assert uids() == {uid for uid in with_exchange if f"{term.day:%Y%m%d}" not in uid} != with_exchange


def test_no_message_names_the_stored_weekday(term, tmp_path):
    term.send(f"Exam,1,9-10,{term.day},{term.day},")
    texts = [
        term.request("Talk", f"{term.day} 9-10", rooms=2),
        term.request("Denied", f"{term.day} 9-10", status=1),
        term.run("room", "close", "Small", "--move", "--on", term.day, "--reason", "leak", status=1),
    ]
    for words in ("explain Denied", "explain Talk", "today", "allocations", "program list", "room list", "room week"):
        texts.append(term.run(*words.split()))
    texts += [term.run("allocations", "-o", "csv"), term.run("room", "week", "-o", "csv")]
    site = Site(term.campus.driver, tmp_path)
    numbers = [term.booking(name).number for name in ("Exam", "Talk", "Denied")]
    texts += [site.text(f"/solicitudes/{number}") for number in numbers]
    texts += [site.text("/registro"), site.text("/solicitudes"), site.get("/api/requests")]
    texts.append(site.get(f"/api/meetings?term={TERM}"))
    # The remedy "Meet on Monday" does mean the holiday.
    stored = re.compile(r"(?<!Meet on )\b(?:MO|Mon|Monday|February 16|2037-02-16)\W+0?9:00.{0,60}")
    assert [found for text in texts for found in stored.findall(text)] == []


def test_an_export_is_imported_unchanged(term):
    term.request("Art", "Mo 8-9")
    term.request("Talk", f"{term.day} 10-11")
    for words in (["allocations"], ["room", "week"]):
        Path("export.csv").write_text(run_command(*words, "-o", "csv").stdout)
        assert "0 new, 0 changed, 2 unchanged" in term.run("import", "export.csv", "--yes")


def test_exports_have_real_weeks_and_the_usual_weekday_of_a_class(term):
    term.send(*(f"Dated,1,{each:%a} 12-13,{each},{each}," for each in term.mondays), "Late,1,Mo 14-15,,,10-19")
    allocations = run_command("allocations", "-o", "json").rows
    assert [row["hours"] for row in allocations] == [["MO 12:00-13:00"], ["MO 14:00-15:00"]]
    *_, late = csv.DictReader(run_command("room", "week", "-o", "csv").stdout.splitlines())
    assert (late["day"], late["weeks"]) == ("MO", "10-19")


def test_the_grids_and_the_door_sign_show_mondays_classes(term, tmp_path):
    term.request("Art", "Mo 8-9")
    site = Site(term.campus.driver, tmp_path)
    for day, count in ((term.day, 1), (HOLIDAY, 0)):
        assert len(site.api(f"/day?room=Small&date={day}&term={TERM}")["classes"]) == count
        assert ("Art" in site.text(f"/aulas?periodo={TERM}&fecha={day}")) == bool(count)
    week = site.text(f"/aulas/semana?periodo={TERM}&aula=Small&fecha={term.day}")
    assert "Art" in week.partition(f"{term.day:%A %-d}")[2]
    site.headers["accept-language"] = "es"
    form = site.text(f"/pedir/aula?periodo={TERM}&fecha={term.day}&desde=06:00&hasta=07:00&id=talk")
    assert "sigue el horario de un lunes." in form


def test_the_chat_lists_each_meeting_of_the_next_seven_days(term):
    term.request("Art", "Mo 8-9")
    today = term.day - timedelta(1)
    term.campus.connect(f"{today} 07:00")
    map_builder = SimpleNamespace(
        default_term=TERM, terms_for_date=lambda *_, **__: [TERM], terms_for_page=lambda _: [TERM]
    )
    cache = ProgramScheduleCache(SimpleNamespace(history=term.campus.history), map_builder, ())
    expected = [f"{day:%A %-d}" for day in term.mondays if 0 <= (day - today).days < 7]
    assert [day.name for day in cache.get_schedule("Art", ENGLISH).now] == expected


def days_in_periods(periods):
    """Expand exported hours and weeks as a program would that knows only the term's first day."""
    spans = (
        span
        for period in periods
        for span in Times.during([(parse_meeting_times(period["hours"]), parse_week_ranges(period["weeks"]))]).spans
    )
    return sorted(meeting.day for meeting in TermCalendar(FIRST, LAST).occurrences(Times.of_spans(spans)))


def test_exported_periods_have_real_dates(term, tmp_path):
    term.request("Art", "Mo 8-9")
    term.run("change", "Art", "--on", term.day, "--account", "eva@example.edu")
    term.run("room", "close", "Small", "--move", "--on", term.day, "--reason", "leak")
    [art] = run_command("allocations", "-o", "json").rows
    assert len(art["placements"]) == 2
    for placement in art["placements"]:
        assert list(map(str, days_in_periods(placement["times"]))) == placement["days"]
    [request] = Site(term.campus.driver, tmp_path).api("/requests")["requests"]
    assert days_in_periods(request["assignments"]) == [term.day]


def test_explain_exports_real_weeks_and_offers_no_holiday(term):
    term.request("Talk", f"{term.day} 8-18", rooms=3)
    term.request("Denied", f"{term.weekday} 8-18", "--weeks", term.week, rooms=3, status=1)
    [explanation] = run_command("explain", "Denied", "-o", "json").rows
    assert re.findall(r"MO 08:00", str(explanation)) == []

    term.request("Fair", "2037-02-18 8-18", rooms=3)
    term.request("Wednesday", "We 8-18", "--weeks", 7, rooms=3, status=1)
    remedies = remedies_for_lost_room(term.campus.history, term.booking("Wednesday").number, FIRST)
    offered = {
        meeting.day for each in remedies for meeting in TermCalendar(FIRST, LAST).occurrences(Times.of(each.hours))
    }
    assert offered and offered.isdisjoint({HOLIDAY, term.day})


def test_the_typical_week_shows_a_single_date_under_its_own_weekday(term, tmp_path):
    term.request("Talk", f"{term.day} 9-10")
    term.run("room", "close", "Small", "--on", term.day, "--during", f"{term.weekday} 11-12", "--reason", "leak")
    week = Site(term.campus.driver, tmp_path).text(f"/aulas/semana?periodo={TERM}&aula=Small&vista=tipica")
    monday = week[week.index("Mon day") :].partition("Tue sday")[0]
    assert "Talk" in week and "Talk" not in monday and "11:00" not in monday


@pytest.mark.parametrize("when", [(f"{TUESDAY} 9-10",), ("Tu 9-10", "--weeks", 7)])
def test_denied_and_released_requests_keep_their_date(when, tmp_path):
    with opened_campus(setup=[OPEN_TERM]) as campus:
        campus.driver.do(SetTermDates("first", TERM, "operator:ana", str(FIRST), str(LAST)))
        for name in ("Released", "Denied"):
            run_command("request", name, 3, 0, "--faculty", 1, "--transaction-id", name, "--when", *when)
        assert not run_command("release", "Released", "--faculty", 1, "--reason", "ill").status
        release_seq = campus.history.seq
        term = ExchangedTerm(campus, TUESDAY)

        site = Site(campus.driver, tmp_path)
        for name in ("Released", "Denied"):
            assert term.days(name) == [TUESDAY]
            for text in (term.run("explain", name), site.text(f"/solicitudes/{term.booking(name).number}")):
                assert "February 16" not in text
        assert "exchanged days" in term.run("room", "undo", release_seq, "--reason", "no", status=1)
        assert not can_undo_release(term.booking("Released"))


def test_a_denied_row_is_booked_on_its_own_date():
    with opened_campus(setup=[OPEN_TERM]) as campus:
        campus.driver.do(SetTermDates("first", TERM, "operator:ana", str(FIRST), str(LAST)))
        run_command("request", "Fair", 3, 1, "--faculty", 1, "--transaction-id", "Fair", "--when", f"{TUESDAY} 9-10")
        Path("list.csv").write_text(f"Course,Section,Hours,Start Date,End Date\nTalk,1,9-10,{TUESDAY},{TUESDAY}")
        assert run_command("import", "list.csv", "--faculty", 1, "--yes").status
        run_command("release", "Fair", "--faculty", 1, "--reason", "rain")
        term = ExchangedTerm(campus, TUESDAY)

        denial = term.booking("Talk")
        reason = build_explanation(campus.history, denial.number)
        [remedy] = shortfall_of(campus.history, denial.number, reason).remedies
        offered = resolve_dates(remedy_requirements(campus.history, denial, remedy), denial.calendar)
        assert [meeting.day for meeting in denial.calendar.occurrences(Times.of(offered.times))] == [TUESDAY]
        assert "February 16" not in term.run("import", "list.csv", "--faculty", 1, "--yes", "--again")
        [talk] = campus.history.bookings(TERM, ["confirmed"])
        assert talk.meetings_on(TUESDAY) and not talk.meetings_on(HOLIDAY)
