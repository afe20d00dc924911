"""A row meets where its weeks, dates and days agree, or is reported."""

from datetime import date, timedelta
from random import Random

import pytest

from ops.lists.answers.meanings import Answers, ValueMeaning
from ops.lists.files.diagnostics import InvalidImportFile
from projections.rooms.domain.term_calendar import Break, TermCalendar
from tests.unit.ops.lists.reading import FALL, WINTER, days, errors, in_weeks, notes, read

RANGED = "Course;Section;Hours;Start Date;End Date;Weeks\n"
WEEKLY = "Course;Section;Hours;Weeks\n"
WEEKDAYS = "Mo", "Tu", "We", "Th", "Fr"


@pytest.mark.parametrize(
    ("cells", "weeks"),
    [
        ("2035-09-03;2035-10-29;1,3,5,7,9", [1, 3, 5, 7, 9]),
        ("2035-09-03;2035-12-14;4,8,12", [4, 8, 12]),
        ("2035-09-04;2035-10-03;1-15", [2, 3, 4, 5]),
        ("2035-01-01;2036-12-31;2-3", [2, 3]),
        ("2035-09-03;;5-6", [1, 5, 6]),
    ],
)
def test_range_of_dates_limits_the_weeks(cells, weeks):
    assert days(read(f"{RANGED}Art;1;Mo 8-10;{cells}\n")) == {"Art": in_weeks(weeks)}


@pytest.mark.parametrize(
    "cells", ["2035-09-03;2035-10-05;8-12", "2035-09-04;2035-10-05;1-1", "2035-09-03;2035-09-03;2-3"]
)
def test_weeks_outside_the_range_are_unclear(cells):
    parsed_file = read(f"{RANGED}Art;1;Mo 8-10;{cells}\n")
    first, _, weeks = cells.split(";")
    [message] = map(str, parsed_file.row_errors)
    assert not parsed_file.requests
    assert f"weeks {weeks} " in message and first in message and "--week-numbers" in message


def test_date_and_another_week_are_unclear_only_without_a_weekday():
    header = "Course;Hours;Date;Weeks\n"
    rows = "Art;8-10;2035-09-03;2-2\nLaw;8-10;2035-09-10;2-2\nZoo;Mo 8-10;2035-09-03;2-2\n"
    parsed_file = read(header + rows)
    assert errors(parsed_file) == ["weeks_contradict_dates"]
    assert days(parsed_file) == {"Law": in_weeks([2]), "Zoo": in_weeks([1, 2])}


def test_range_of_one_day_is_the_first_meeting_if_most_rows_have_one():
    one_day = "Art;1;Mo 8-10;2035-09-10;2035-09-10;2-5\n"
    parsed_file = read(RANGED + one_day)
    assert (days(parsed_file)["Art"], notes(parsed_file)) == (in_weeks([2, 3, 4, 5]), ["one_day_range"])
    assert days(read(f"{RANGED}{one_day}Law;1;Mo 8-10;2035-09-10;2035-10-10;2-5\n"))["Art"] == in_weeks([2])


def test_rows_with_similar_weeks_share_one_request_with_exactly_their_meetings():
    parsed_file = read(f"{WEEKLY}Art;1;Mo 8-10;1-15\nArt;1;We 8-10;1-12\n")
    [request] = parsed_file.requests
    assert days(parsed_file)["Art"] == sorted(in_weeks(range(1, 16)) + in_weeks(range(1, 13), 2))
    assert request.transaction_id == read(f"{WEEKLY}Art;1;Mo We 8-10;1-15\n").requests[0].transaction_id


def test_similar_weeks_that_differ_by_a_holiday_stay_a_series():
    holiday = date(2035, 10, 22)
    calendar = TermCalendar(FALL.first, FALL.last, (Break(holiday, holiday, "Holiday"),))
    [request] = read(f"{WEEKLY}Art;1;Mo 8-10;1-7,9-15\nArt;1;We 8-10;1-15\n", calendar).requests
    assert (request.fit.dates, request.fit.skips_breaks) == ((), True)


@pytest.mark.parametrize(("hours", "calendar"), [("Mo 8-10", None), ("Mo Tu Th Fr 8-9, Mo Tu Th Fr 10-11", FALL)])
def test_similar_weeks_that_cannot_be_booked_exactly_get_a_warning(hours, calendar):
    assert notes(read(f"{WEEKLY}Art;1;{hours};1-15\nArt;1;We 8-10;1-12\n", calendar)) == ["widened_dates"]
    assert notes(read(f"{WEEKLY}Art;1;{hours};1-15\nArt;1;We 8-10;1-15\n", calendar)) == []


def test_one_note_counts_the_rows_that_end_after_the_term():
    rows = "Art;1;Mo 8-10;;;1-15\nLaw;1;Mo 8-10;;;1-16\nZoo;1;Mo 8-10;2035-12-03;2036-01-31;\n"
    parsed_file = read(f"{RANGED}{rows}Bio;1;Mo 8-10;2035-09-03;2036-01-31;1-15\n")
    [note] = parsed_file.notes
    assert (note.code, note.values, note.lines) == ("ends_after_term", ("2", "Law 1"), (3,))
    assert days(parsed_file)["Zoo"] == in_weeks([14, 15])


@pytest.mark.parametrize(
    ("title", "cell", "weeks"),
    [
        ("Weeks", "KW 42-44", [1, 2, 3]),
        ("Weeks", "cw43, CW 45", [2, 4]),
        ("Wochen", "KW 52 bis KW 2", [11, 12, 13, 14]),
        ("KW", "51,1-2", [10, 13, 14]),
        ("KW", "44", [3]),
        ("Weeks (CW)", "53-1", [12, 13]),
        ("Kalenderwochen", "4-5", [16, 17]),
        ("Zeitraum", "KW 42-43", [1, 2]),
    ],
)
def test_calendar_weeks_are_iso_weeks(title, cell, weeks):
    parsed_file = read(f"Course;Hours;{title}\nArt;Tu 8-10;{cell}\n", WINTER)
    assert (days(parsed_file, WINTER), notes(parsed_file)) == ({"Art": in_weeks(weeks, 1, WINTER)}, [])


def test_calendar_weeks_outside_the_term_are_reported():
    parsed_file = read(f"{WEEKLY}Art;1;Mo 8-10;KW 34-37\nLaw;1;Mo 8-10;KW 49-2\nZoo;1;Mo 8-10;KW 6-12\n")
    assert days(parsed_file) == {"Art": in_weeks([1, 2]), "Law": in_weeks([14, 15])}
    assert (notes(parsed_file), errors(parsed_file)) == (["begins_before_term", "ends_after_term"], ["not_in_term"])


def test_calendar_weeks_need_the_first_day():
    assert errors(read(f"{WEEKLY}Art;1;Mo 8-10;KW 36-37\n", None)) == ["weeks_need_first_day"]
    assert notes(read("Course;Hours;KW\nArt;Mo 8-10;36-37\n", None)) == ["dates"]
    assert read(f"{WEEKLY}Art;1;Mo 8-10;KW 37-38\n", None, first_day=FALL.first).requests[0].fit.weeks == 0b110


def test_sunday_in_a_term_that_begins_on_sunday_cannot_use_calendar_weeks():
    calendar = TermCalendar(date(2035, 9, 2), FALL.last)
    parsed_file = read(f"{WEEKLY}Art;1;Mo 8-10;KW 36-37\nLaw;1;Sunday 8-10;KW 36-37\n", calendar)
    assert (days(parsed_file, calendar), errors(parsed_file)) == (
        {"Art": in_weeks([1, 2])},
        ["sunday_in_calendar_week"],
    )


@pytest.mark.parametrize(
    ("titles", "cells", "codes"),
    [
        ("CW", "40", ["week_counts"]),
        ("CW", "100", []),
        ("KW von;KW bis", "38;44", ["split_calendar_weeks"]),
        ("Start KW", "38", ["split_calendar_weeks"]),
    ],
)
def test_number_that_may_not_be_the_only_week_cuts_no_class(titles, cells, codes):
    parsed_file = read(f"Course;Students;Hours;{titles}\nArt;20;Mo 8-10;{cells}\n")
    assert (days(parsed_file)["Art"], notes(parsed_file)) == (in_weeks(range(1, 16)), codes)


def test_kept_answer_that_leaves_calendar_weeks_unused_gets_a_warning():
    text = "Course;Hours;KW\nArt;Mo 8-10;36-37\n"
    [note] = read(text, roles={"kw": "~-"}).notes
    assert '--column "KW=weeks"' in str(note)
    assert notes(read(text, roles={"kw": "-"})) == []


def test_value_cannot_mean_calendar_weeks():
    answers = Answers([ValueMeaning("Part", "A", "weeks:KW 36-40")])
    with pytest.raises(InvalidImportFile, match="calendar weeks"):
        read("Course;Hours;Part\nArt;Mo 8-10;A\n", answers=answers)


@pytest.mark.parametrize(
    ("title", "choice", "weeks"),
    [
        ("Weeks", "term", [4, 5]),
        ("Weeks", "calendar", [16, 17]),
        ("Weeks", date(2026, 9, 30), [2, 3]),
        ("CW", "term", [4, 5]),
    ],
)
def test_user_chooses_what_plain_numbers_count(title, choice, weeks):
    parsed_file = read(f"Course;Hours;{title}\nArt;Mo 8-10;4-5\nLaw;Mo 8-10;KW 42\n", WINTER, week_numbers=choice)
    assert days(parsed_file, WINTER) == {"Art": in_weeks(weeks, 0, WINTER), "Law": [WINTER.first]}


@pytest.mark.parametrize(
    ("cells", "is_doubtful"),
    [
        (["1-15", "1-15", "49-51,2-4"], True),
        (["1-15", "1-15", "49-4"], True),
        (["6-20", "6-12", "13-18"], True),
        (["6-20", "6-12"], False),
        (["2-17", "2-17"], False),
        (["1-20", "1-20"], False),
        (["1-8,10-20"], True),
        (["7-3", "1-15"], False),
        (["KW 49-4", "KW 36-50"], False),
    ],
)
def test_column_is_doubtful_if_it_passes_the_new_year_or_mostly_ends_late(cells, is_doubtful):
    text = WEEKLY + "".join(f"Art;{section};Mo 8-10;{cell}\n" for section, cell in enumerate(cells))
    assert read(text).has_doubtful_weeks == is_doubtful
    assert not read(text, week_numbers="term").has_doubtful_weeks


def random_term(random):
    first = date(2026, 1, 5) + timedelta(weeks=random.randrange(300))
    return TermCalendar(first, first + timedelta(weeks=random.randint(8, 18), days=-3))


def write_weeks(random, calendar, weeks, numbering):
    """Return a cell with these weeks of the term, as single numbers or as ranges."""
    mondays = in_weeks(weeks, 0, calendar)
    if numbering in ("KW", "calendar"):
        numbers = [monday.isocalendar().week for monday in mondays]
    else:
        origin = calendar.first if numbering == "term" else numbering
        numbers = [(monday - origin).days // 7 + 1 for monday in mondays]
    is_range = weeks[-1] - weeks[0] == len(weeks) - 1
    text = f"{numbers[0]}-{numbers[-1]}" if is_range else random.choice([",", ", ", " and "]).join(map(str, numbers))
    return f"KW {text}" if numbering == "KW" else text


def write_series(random, calendar, weekdays, weeks, numbering):
    """Return rows for some weekdays in some weeks, in one of the forms that mean exactly those meetings."""
    meetings = sorted(day for weekday in weekdays for day in in_weeks(weeks, weekday, calendar))
    hours = f"{' '.join(WEEKDAYS[weekday] for weekday in weekdays)} 8-10"
    exact_weeks = write_weeks(random, calendar, weeks, numbering)
    earlier = [week for week in range(1, weeks[0]) if random.random() < 0.5]
    later = [week for week in range(weeks[-1] + 1, calendar.week_count + 1) if random.random() < 0.5]
    wide_first = meetings[0] - timedelta(random.randint(1, 40))
    wide_last = meetings[-1] + timedelta(random.randint(1, 40))
    forms = [
        [(hours, "", "", exact_weeks)],
        [(hours, meetings[0], meetings[-1], exact_weeks)],
        [(hours, wide_first, wide_last, exact_weeks)],
        [("8-10", day, day, "") for day in meetings],
        [("8-10", day, day, write_weeks(random, calendar, [calendar.week_of(day)], numbering)) for day in meetings],
    ]
    if len(meetings) > 1:
        more_weeks = write_weeks(random, calendar, earlier + weeks + later, numbering)
        forms.append([(hours, meetings[0], meetings[-1], more_weeks)])
    if weeks[-1] - weeks[0] == len(weeks) - 1:
        forms.append([(hours, meetings[0], meetings[-1], "")])
    return meetings, ["Art;1;{};{};{};{}\n".format(*row) for row in random.choice(forms)]


def random_weeks(random, calendar):
    first, last = sorted(random.choices(range(1, calendar.week_count + 1), k=2))
    share = random.choice([1, 0.9, 0.5])
    return [week for week in range(first, last + 1) if week == first or random.random() < share]


def random_numbering(random, calendar):
    return random.choice(["term", "KW", "calendar", calendar.first - timedelta(weeks=random.randrange(30))])


@pytest.mark.parametrize("seed", range(20))
def test_meetings_are_read_as_they_were_written(seed):
    random = Random(seed)
    for _ in range(25):
        calendar = random_term(random)
        numbering = random_numbering(random, calendar)
        weekdays = random.sample(range(5), random.randint(1, 4))
        split = random.randint(1, len(weekdays))
        weeks = random_weeks(random, calendar)
        expected, rows = write_series(random, calendar, sorted(weekdays[:split]), weeks, numbering)
        if weekdays[split:]:
            other_weeks = random.choice([weeks, weeks[:-1] or weeks, random_weeks(random, calendar)])
            meetings, other_rows = write_series(random, calendar, sorted(weekdays[split:]), other_weeks, numbering)
            expected = sorted(expected + meetings)
            rows += other_rows
        random.shuffle(rows)
        text = RANGED + "".join(rows)
        parsed_file = read(text, calendar, week_numbers=None if numbering == "KW" else numbering)
        assert (days(parsed_file, calendar), errors(parsed_file)) == ({"Art": expected}, []), (
            calendar,
            numbering,
            text,
        )


@pytest.mark.parametrize("seed", range(4))
def test_weeks_that_contradict_their_range_are_reported(seed):
    random = Random(seed)
    for _ in range(25):
        calendar = random_term(random)
        numbering = random_numbering(random, calendar)
        first, last = sorted(random.choices(range(2, calendar.week_count + 1), k=2))
        outside = [week for week in range(1, calendar.week_count + 1) if not first <= week <= last]
        weeks = sorted(random.sample(outside, random.randint(1, min(len(outside), 8))))
        ends = f"{in_weeks([first], 0, calendar)[0]};{in_weeks([last], 4, calendar)[0]}"
        text = f"{RANGED}Art;1;We 8-10;{ends};{write_weeks(random, calendar, weeks, numbering)}\n"
        parsed_file = read(text, calendar, week_numbers=None if numbering == "KW" else numbering)
        assert errors(parsed_file) == ["weeks_contradict_dates"], (calendar, numbering, text)
