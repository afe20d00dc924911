"""A student collects sections in one public week, without an account or JavaScript."""

import pytest

from ops.web.views import class_search
from projections.rooms.commands import Amendment, Release
from tests.unit.rooms.spring_campus import FROM_TODAY, OPERATOR, TODAY, on
from tests.web.student_campus import StudentCampus, parse


@pytest.fixture
def campus(tmp_path, monkeypatch):
    monkeypatch.setenv("AULARIO_NOW", f"{TODAY} 09:00")
    campus = StudentCampus(tmp_path)
    campus.add("Algebra A", "MO 08:00-10:00", "WE 08:00-10:00")
    campus.add("Latin B", "TH 14:00-16:00", seats=30, also=("Classics C",))
    campus.add("Botany A", "FR 08:00-10:00")
    return campus


def meetings(week):
    return [entry["title"] for entry in week.find_all(".entry a")]


def test_student_adds_sections_from_the_search_and_removes_one(campus):
    week = campus.follow(campus.search("algebra").link("Add Algebra A"))
    carried = [field["value"] for field in week.find_all(".site-search [name=grupo]")]
    assert carried == ["Algebra A~spring~1"]
    week = campus.follow(campus.search("latin", *carried).link("Add Latin B"))
    assert week.text("h1") == "My timetable"
    assert week.texts(".entry b") == ["Algebra A", "Algebra A", "Latin B"]
    assert week.texts(".entry-room") == ["A1", "A1", "A2"]
    next_week = campus.follow(week.find("[rel=next]"))
    assert next_week.texts("#sections b") == ["Algebra A", "Latin B"]
    week = campus.follow(week.link("Remove Algebra A"))
    assert week.texts(".entry b") == ["Latin B"]
    assert week.link("Remove Latin B")["href"] == "/horario"


def test_opened_class_enters_the_search_only_after_it_is_added(campus):
    def carried(week):
        return [field["value"] for field in week.find_all(".site-search [name=grupo]")]

    opened = campus.follow(campus.search("algebra").link("Algebra A"))
    assert carried(opened) == carried(campus.follow(opened.find("[rel=next]"))) == []
    added = campus.follow(opened.find("#keep:not([hidden])"))
    date_form = {field["name"]: field["value"] for field in added.find_all("#day-filter input")}
    weeks = [campus.follow(added.find(link)) for link in ("[rel=next]", "#home-week")]
    for week in (added, parse(campus.get("/semana", **date_form)), *weeks):
        assert carried(week) == ["Algebra A~spring~1"]


def test_exams_come_last_even_if_the_results_are_cut_off(campus, monkeypatch):
    monkeypatch.setattr(class_search, "CLASSES_MAX", 2)
    campus.add("Algebra 0", transaction_id="exam", dates=(("2027-03-11", 600, 660),), details=(("title", "Final"),))
    campus.add("Algebra 0", "FR 12:00-13:00")
    assert campus.search("algebra").texts(".add-class") == ["Add Algebra A", "Add Algebra 0"]


def test_cached_search_does_not_show_another_students_timetable(campus):
    for other in ("Latin B", "Botany A"):
        href = campus.search("algebra", other).link("Add Algebra A")["href"]
        assert href == f"/horario/semana?grupo={other.replace(' ', '+')}&grupo=Algebra+A~spring~1"
    assert (
        campus.search("algebra").link("Add Algebra A")["href"] == "/horario/semana?grupo=Algebra+A~spring~1&propio=si"
    )
    assert campus.search("algebra", "Algebra A").texts("#classes li > a") == ["In my timetable"]


@pytest.mark.parametrize(
    ("now", "expected"),
    [
        (f"{TODAY} 09:59", ["Algebra A", "Today, 8:00–10:00", "A1"]),
        (f"{TODAY} 10:00", ["Latin B Classics C", "Thursday, March 11, 14:00–16:00", "A2"]),
        ("2027-03-19 09:00", ["Algebra A", "Monday, March 29, 8:00–10:00", "A1"]),
        ("2027-04-09 09:00", []),
    ],
)
def test_timetable_begins_with_the_next_class(campus, monkeypatch, now, expected):
    campus.week("Latin B", "Algebra A")  # fills the cache at an earlier time
    monkeypatch.setenv("AULARIO_NOW", now)
    assert campus.week("Latin B", "Algebra A").texts("#next-class p") == expected


def test_next_class_skips_a_cancelled_meeting_and_names_the_new_room(campus):
    assert "Algebra A" in campus.week("Algebra A", "Latin B").text("#next-class")
    campus.amend("Algebra A", on(TODAY), cancels=True)
    campus.move("Latin B", "A2", "A3", on("2027-03-11"))
    week = campus.week("Algebra A", "Latin B")
    assert (week.text("#next-class b"), week.text("#next-class strong")) == ("Latin B", "A3")
    assert "Algebra A, 8:00–10:00, Cancelled, A1" in meetings(week)


def test_only_meetings_of_different_sections_overlap(campus):
    campus.add("Drawing A", "MO 09:00-11:00", "WE 10:00-11:00")
    campus.add("Algebra A", "WE 09:00-10:00", transaction_id="second room")
    assert [text for text in meetings(campus.week("Algebra A", "Drawing A")) if "Overlaps" in text] == [
        "Algebra A, 8:00–10:00, Overlaps Drawing A, A1",
        "Drawing A, 9:00–11:00, Overlaps Algebra A, A2",
    ]
    assert not campus.week("Algebra A").count(".is-problem")
    campus.amend("Drawing A", on("2027-03-15"), cancels=True)
    assert not campus.week("Algebra A", "Drawing A", fecha="2027-03-15").count(".is-problem")


def test_cross_listed_sections_appear_once(campus):
    names = "Latin B", "Classics C", "Algebra A", "Algebra A"
    week = campus.week(*names)
    assert week.texts(".entry b") == ["Algebra A", "Algebra A", "Latin B"]
    assert week.link("Remove Latin B / Classics C")["href"] == "/horario/semana?grupo=Algebra+A&propio=si"
    assert len(campus.events(*names)) == len(campus.events("Latin B")) + len(campus.events("Algebra A"))
    assert campus.search("classics").texts(".add-class") == ["Add Classics C"]


def test_section_that_is_gone_is_named_and_hides_no_other(campus):
    campus.do(Release("Botany A", 1, OPERATOR, "cancelled", **FROM_TODAY))
    week = campus.week("<b>Gone</b>", "Botany A", "Latin B")
    assert "No class named “<b>Gone</b>” was found" in week.text("#missing")
    assert week.texts("#sections li > span") == ["<b>Gone</b> Not found", "Botany A Cancelled", "Latin B"]
    assert week.texts(".entry:not(.is-changed) b") == ["Latin B"]
    assert campus.events("Gone", "Latin B") == campus.events("Latin B")
    for path in ("/semana", "/semana.ics"):
        assert campus.get(path, grupo=["Gone", "Lost"]).status == 404
    assert campus.week("Gone").link("Remove Gone")["href"] == "/horario"


def test_timetable_opens_on_the_first_week_in_which_any_section_meets(campus, monkeypatch):
    campus.add("Late A", "TU 08:00-09:00", weeks=0b1000000)
    monkeypatch.setenv("AULARIO_NOW", "2027-01-04 09:00")
    assert campus.week("Late A").text(".lead b").startswith("April 5")
    assert campus.week("Late A", "Gone", "Latin B").text(".lead b").startswith("February 22")


def test_more_than_twenty_sections_are_refused(campus):
    twenty = ["Algebra A", *(f"Course {number}" for number in range(19))]
    for path in ("/semana", "/semana.ics", "/buscar"):
        assert campus.get(path, grupo=[*twenty, "Algebra A", ""]).status == 200
        reply = campus.get(path, grupo=[*twenty, "Latin B"])
        assert reply.status == 400 and "21 classes, but a timetable can have at most 20" in reply.text
    results = campus.search("latin", *twenty)
    assert not results.count(".add-class") and "Remove one before you add another" in results.text("main")


def test_imported_meetings_without_a_room_are_shown(campus):
    campus.add("Algebra A", "TU 18:00-21:00", seats=90, transaction_id="evening")
    campus.add("Soil A", "WE 14:00-16:00", seats=90)
    for subject in ({"grupo": "Algebra A"}, {"programa": "Algebra"}):
        assert "Algebra A, 18:00–21:00, No room" in campus.get("/semana", **subject).text
    week = campus.follow(campus.search("soil").link("Soil A"))
    assert meetings(week) == ["Soil A, 14:00–16:00, No room"]
    assert [event["LOCATION"] for event in campus.events("Soil A")] == ["Sin aula / No room"] * 6
    assert {event["LOCATION"] for event in campus.events(programa="Algebra")} == {"A1", "Sin aula / No room"}


def test_section_that_gets_a_room_is_shown_once(campus):
    campus.add("Soil A", "WE 14:00-16:00", seats=90)
    campus.add("Soil A", "WE 14:00-16:00", seats=50, transaction_id="smaller", is_imported=False)
    assert meetings(campus.week("Soil A")) == ["Soil A, 14:00–16:00, A3"]
    assert [event["LOCATION"] for event in campus.events("Soil A")] == ["A3"] * 6


def test_failed_attempt_by_hand_changes_nothing_until_the_section_is_dismissed(campus):
    campus.add("Large A", "WE 14:00-17:00", seats=50)
    campus.add("Soil A", "WE 14:00-16:00", seats=50)

    def replies():
        return [campus.get(path, grupo="Soil A", q="soil") for path in ("/semana", "/semana.ics", "/buscar")]

    before = replies()
    campus.add("Soil A", "WE 15:00-17:00", seats=50, transaction_id="again", is_imported=False)
    assert replies() == before
    campus.set_log_time(f"{TODAY} 09:00")
    campus.correct(dismisses=((1, "again"),))
    assert meetings(campus.week("Soil A")) == ["Soil A, 14:00–16:00, No longer listed"]


def test_dismissed_draft_and_unconfirmed_requests_stay_hidden(campus):
    campus.publish(False)
    campus.add("Dismissed A", "TU 10:00-11:00", seats=90)
    campus.correct(dismisses=((1, "Dismissed A"),))
    campus.publish()
    campus.add("Large A", "TU 11:00-12:00", seats=50)
    campus.add("Denied A", "TU 11:00-12:00", seats=50, is_imported=False)
    campus.set_dates("draft", "2027-03-01", "2027-04-09")
    campus.publish(False, term="draft")
    campus.add("Draft A", "TU 12:00-13:00", seats=90, term="draft")
    campus.add("Held A", "TU 13:00-14:00", accept=False)
    names = "Dismissed A", "Denied A", "Draft A", "Held A"
    week = campus.week(*names, "Latin B")
    assert (week.texts(".entry b"), week.count("#missing p")) == (["Latin B"], 4)
    assert campus.events(*names, "Latin B") == campus.events("Latin B")
    assert not any(campus.search(name).count("#classes") for name in names)


def test_refusal_does_not_link_to_itself_while_the_only_term_is_a_draft(campus):
    campus.publish(False)
    refusal = campus.get("")
    assert (refusal.status, parse(refusal).find_all("main a")) == (404, [])


def test_university_is_named_on_pages_and_in_calendars(campus, tmp_path):
    assert not campus.week("Latin B").count(".university")
    named = StudentCampus(tmp_path / "named", university="St. <Mary>, Tunja")
    named.add("Latin B", "TH 14:00-16:00")
    assert named.week("Latin B").text("header .university") == "St. <Mary>, Tunja"
    assert "X-WR-CALNAME:Latin B · St. <Mary>\\, Tunja\r\n" in named.get("/semana.ics", grupo="Latin B").text


def test_section_without_a_meeting_this_week_names_its_next_one(campus):
    campus.add("Late A", "TU 08:00-09:00", weeks=0b1000000)
    assert campus.week("Late A", "Latin B").texts("#sections li > span") == [
        "Late A Next meets on Tuesday, April 6",
        "Latin B",
    ]


def test_renamed_section_keeps_its_exam_and_its_place_in_the_timetable(campus):
    campus.correct(amendments=(Amendment(1, "Botany A", name="Plants A"),))
    campus.add("Botany A", transaction_id="exam", dates=(("2027-03-11", 600, 660),))
    assert meetings(campus.week("Plants A")) == meetings(campus.week("Botany A"))
    assert len(meetings(campus.week("Plants A"))) == 2
    assert not campus.search("plants", "Botany A").count(".add-class")


def test_course_has_the_title_of_its_last_section_even_if_that_does_not_match(campus):
    for group, title in (("A", "Ferns"), ("B", "Mosses")):
        campus.add(f"Topics {group}", "TU 08:00-09:00", details=(("title", title),))
    assert campus.search("mosses").texts("#schedules li") == ["Topics Mosses"]
    results = campus.search("ferns")
    assert (results.texts("#classes p a"), results.count("#schedules")) == (["Topics A"], 0)


def test_week_shows_only_the_changes_since_publication(campus):
    before = meetings(campus.week("Latin B"))
    campus.publish(False)
    campus.move("Latin B", "A2", "A3", on("2027-03-11"))
    campus.undo()
    campus.add("Drawing A", "TH 08:00-09:00")
    campus.move("Drawing A", "A1", "A2", on("2027-03-11"))
    campus.publish()
    assert meetings(campus.week("Latin B", "Drawing A")) == ["Drawing A, 8:00–9:00, A2", *before]
    campus.move("Latin B", "A2", "A3", on("2027-03-11"))
    assert meetings(campus.week("Latin B")) == ["Latin B, 14:00–16:00, A3 instead of A2, Classics C"]
