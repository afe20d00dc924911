"""Weekdays, dates, weeks and implausible times in files of sections."""

import subprocess
import sys
from datetime import date

import pytest

from ops.lists.list_options import ListOptions
from ops.lists.requests import read_list
from ops.lists.tables.cells import detect_spreadsheet_conversion
from projections.rooms.domain.meeting_times import DAYS, format_hours_compactly, week_texts

MONDAY = date(2026, 9, 7)


def read(titles, *rows, **options):
    text = "\n".join([f"Course;{titles}", *(row if row[0] == "=" else f"C{n};{row}" for n, row in enumerate(rows))])
    return read_list(text.replace("\n=", "\n").encode(), ListOptions("2026-2", {1: "Science"}, faculty_id=1, **options))


def results(imported):
    """Return each row's meeting times or the code of its error, in file order."""
    rows = [(request.line, format_hours_compactly(request.fit.hours)) for request in imported.requests]
    return [
        result for _, result in sorted(rows + [(row.row.line, row.reasons[0].code) for row in imported.skipped_rows])
    ]


def days(*cells, titles="Day;Time"):
    imported = read(titles, *(f"{cell};8:15-9:45" for cell in cells))
    return [result.removesuffix(" 08:15-09:45") for result in results(imported)]


def weeks(imported):
    return [",".join(week_texts(request.fit.weeks)) for request in imported.requests]


WEEKS = {
    "Arabic": "الاثنين,الثلاثاء,الأربعاء,الخميس,الجمعة,السبت,الأحد",
    "Basque": "al,ar,az,og,or,lr,ig",
    "Catalan": "dl,dt,dc,dj,dv,ds,dg",
    "Chinese": "周一,周二,周三,周四,周五,周六,周日",
    "Croatian": "PON,UTO,SRI,ČET,PET,SUB,NED",
    "Czech": "Po,Út,St,Čt,Pá,So,Ne",
    "Danish": "man,tir,ons,tor,fre,lør,søn",
    "Dutch": "ma,di,wo,do,vr,za,zo",
    "Estonian": "E,T,K,N,R,L,P",
    "Finnish": "ma,ti,ke,to,pe,la,su",
    "French": "Lu,Ma,Me,Je,Ve,Sa,Di",
    "Greek": "ΔΕΥΤΕΡΑ,ΤΡΙΤΗ,ΤΕΤΑΡΤΗ,ΠΕΜΠΤΗ,ΠΑΡΑΣΚΕΥΗ,ΣΑΒΒΑΤΟ,ΚΥΡΙΑΚΗ",
    "Hebrew": "יום שני,יום שלישי,יום רביעי,יום חמישי,יום שישי,שבת,יום ראשון",
    "Hindi": "सोमवार,मंगलवार,बुधवार,गुरुवार,शुक्रवार,शनिवार,रविवार",
    "Hungarian": "H,K,Sze,Cs,P,Szo,V",
    "Indonesian": "Senin,Selasa,Rabu,Kamis,Jum'at,Sabtu,Minggu",
    "Japanese": "月,火,水,木,金,土,日",
    "Korean": "월요일,화요일,수요일,목요일,금요일,토요일,일요일",
    "Lithuanian": "Pr,An,Tr,Kt,Pn,Št,Sk",
    "Norwegian": "ma,ti,on,to,fr,lø,sø",
    "Polish": "pon.,wt.,śr.,czw.,pt.,sob.,niedz.",
    "Polish, short": "Pn,Wt,Śr,Cz,Pt,So,Nd",
    "Portuguese": "2ª,3ª-feira,4ª,5ª,6ª,Sáb,Dom",
    "Romanian": "Luni,Marţi,Miercuri,Joi,Vineri,Sambata,Duminică",
    "Russian": "Пн,Вт,Ср,Чт,Пт,Сб,Вс",
    "Slovak": "Po,Ut,St,Št,Pi,So,Ne",
    "Swedish": "mån,tis,ons,tors,fre,lör,sön",
    "Turkish": "PAZARTESİ,SALI,ÇARŞAMBA,PERŞEMBE,CUMA,CUMARTESİ,PAZAR",
    "Turkish, short": "Pt,Sa,Ça,Pe,Cu,Ct,Pa",
    "Uzbek": "Du,Se,Ch,Pa,Ju,Sh,Ya",
    "Vietnamese": "Thứ 2,Thứ Ba,Thứ 4,Thứ Năm,Thứ 6,Thứ 7,Chủ Nhật",
}


@pytest.mark.parametrize("language", WEEKS)
def test_weekday_names_are_recognized_in_many_languages(language):
    names = WEEKS[language].split(",")
    assert days(*names) == list(DAYS)
    assert days(*names[:5]) == list(DAYS[:5])


@pytest.mark.parametrize(
    ("cells", "expected"),
    [
        (["wt.", "śr."], ["TU", "WE"]),
        (["Út", "St"], ["TU", "WE"]),
        (["ma", "wo"], ["MO", "WE"]),
        (["ma to", "ti to pe"], ["MO TH", "TU TH FR"]),
        (["pon. i śr.", "wt."], ["MO WE", "TU"]),
        (["月水", "金"], ["MO WE", "FR"]),
        (["TR"], ["TU TH"]),
        (["Mon", "Lunes", "MWF"], ["MO", "MO", "MO WE FR"]),
        (["ma"], ["unclear_day"]),
        (["ma", "di"], ["unclear_day", "unclear_day"]),
        (["Tr"], ["unclear_day"]),
        (["PA", "ÇA"], ["unclear_day", "WE"]),
        (["wt.", "śr.", "xyz"], ["TU", "WE", "no_day"]),
        (["Mon", "Tue", "Sal"], ["MO", "TU", "no_day"]),
        (["Lunes", "Martes", "Sal"], ["MO", "TU", "no_day"]),
        (["pon", "wt", "śr", "di"], ["MO", "TU", "WE", "no_day"]),
        (["vs", "vt", "cht"], ["mixed_codes", "no_day", "no_day"]),
    ],
)
def test_language_of_a_weekday_column_is_inferred_from_all_its_cells(cells, expected):
    assert days(*cells) == expected


def test_header_language_resolves_ambiguous_weekday_abbreviations():
    assert days("Ma", "Do", titles="Día;Hora") == ["TU", "SU"]
    assert days("Mi", "Do", titles="Tag;Zeit") == ["WE", "TH"]


def test_one_tba_cell_does_not_invalidate_a_column_of_weekday_letters():
    imported = read("Days;Time", *(f"MWF;{hour}:00-{hour}:50" for hour in range(8, 18)), "TBA;8:00-9:00")
    assert len(imported.requests) == 10
    assert [str(row.reasons[0]) for row in imported.skipped_rows] == ["line 12: tba is not a day of the week"]


def test_ambiguous_weekday_code_is_parsed_in_the_language_of_its_column():
    assert results(read("Day;Time", "SA;08:00-09:00", "ÇA;08:00-09:00")) == ["TU 08:00-09:00", "WE 08:00-09:00"]


@pytest.mark.parametrize("titles", ["ma;di;wo;do;vr", "Pon.;Wt.;Śr.;Czw.;Pt.", "Lu;Ma;Me;Je;Ve"])
def test_one_column_per_weekday_layout_is_parsed_in_other_languages(titles):
    imported = read(f"Students;{titles}", "20;8-10;;10-12;;", "20;;8-10;;;14-16")
    assert results(imported) == ["MO 08:00-10:00, WE 10:00-12:00", "TU 08:00-10:00, FR 14:00-16:00"]


@pytest.mark.slow
def test_english_and_spanish_files_do_not_load_babel():
    script = (
        "import sys; from ops.times.time_parser import MeetingTimeParser as Parser;"
        "Parser(['MWF 8-9', 'TR 8-9'], ['Days']); Parser(['LMi 8-10'], ['Horario']); Parser(['Di 8-10']);"
        "print('babel' in sys.modules); Parser(['środa 8-10']); print('babel' in sys.modules)"
    )
    process = subprocess.run([sys.executable, "-c", script], capture_output=True, text=True, timeout=60, check=True)
    assert process.stdout.split() == ["False", "True"]


@pytest.mark.parametrize(
    ("cells", "expected"),
    [
        (["1,3,5,7", "2,4,6,8"], ["1,3,5,7", "2,4,6,8"]),
        (["1,3", "2,4"], ["1,3", "2,4"]),
        (["1,3,5", "2"], ["1,3,5", "2"]),
        (["1 3 5", "2, 4,"], ["1,3,5", "2,4"]),
    ],
)
def test_week_lists_without_ranges_are_parsed(cells, expected):
    assert weeks(read("Time;Weeks", *(f"Mo 14-17;{cell}" for cell in cells))) == expected


def test_a_column_of_week_counts_is_ignored_with_a_note():
    imported = read("Time;Weeks", "Mo 14-17;15", "Mo 14-17;7,5")
    assert weeks(imported) == ["", ""]
    assert [(note.code, note.values) for note in imported.notes] == [("week_counts", ("Weeks",))]


@pytest.mark.parametrize(("first_day", "expected"), [(30, ["1", "1", "1", "2"]), (29, ["1", "2", "2", "2"])])
def test_weeks_begin_on_sunday_if_the_term_does(first_day, expected):
    rows = ["Su 8-10;2026-08-30", "Mo 8-10;2026-08-31", "Sa 8-10;2026-09-05", "Su 8-10;2026-09-06"]
    assert weeks(read("Time;Date", *rows, first_day=date(2026, 8, first_day))) == expected


@pytest.mark.parametrize(
    ("cell", "code"),
    [
        ("We 12:00 AM - 1:00 PM", "am_or_pm"),
        ("Th 11:00 AM - 12:00 AM", "am_or_pm"),
        ("Fr 10:00-12:00 AM", "twelve_am"),
        ("Fr 9-12am", "twelve_am"),
        ("Mo 8am - 10pm", "am_or_pm"),
        ("Mo 1:30 AM - 2:50 PM", "am_or_pm"),
        ("Fr 3:30 AM - 4:50 AM", "too_early"),
        ("Fr 12:00 AM - 12:50 AM", "too_early"),
        ("Fr 0:30-13:30", "too_early"),
    ],
)
def test_row_with_a_probable_am_pm_mistake_is_left_out(cell, code):
    assert results(read("Time", cell, "Fr 10 PM - 12 AM")) == [code, "FR 22:00-24:00"]


def test_long_meetings_and_explicit_night_meetings_get_a_note():
    imported = read("Time", "Sa 8:00-16:00", "Sa 8:00-16:05", "Sa 8am-6pm", "MO 03:30-04:50")
    assert len(imported.requests) == 4
    assert [(note.code, note.lines) for note in imported.notes] == [("long_meeting", (3, 4)), ("early_meeting", (5,))]


@pytest.mark.parametrize(
    "dates",
    [
        ("2026-09-07", "2026-09-14"),
        ("9/7/2026", "9/14/2026"),
        ("7. 9. 2026", "14. 9. 2026"),
        ("07-Sep-26", "14-Sep-26"),
        ("Monday, September 7th, 2026", "Monday, September 14th, 2026"),
        ("7 de septiembre de 2026", "14 de septiembre de 2026"),
        ("7 września 2026", "14 września 2026"),
        ("2026. szept. 7.", "2026. szept. 14."),
        ("2026年9月7日", "2026年9月14日"),
    ],
)
def test_a_date_supplies_the_weekday(dates):
    rows = [f"=Programming;{day};10:00;{day};12:00" for day in dates]
    imported = read("Start Date;Start Time;End Date;End Time", *rows, first_day=MONDAY)
    assert (results(imported), weeks(imported)) == (["MO 10:00-12:00"], ["1-2"])


@pytest.mark.parametrize("form", ["2026-09-16 {}:00", "2026-09-16T{}:00:00", "9/16/2026 {}:00"])
def test_start_and_end_may_include_the_date(form):
    imported = read("Start;End", f"{form.format(10)};{form.format(12)}", first_day=MONDAY)
    assert (results(imported), weeks(imported)) == (["WE 10:00-12:00"], ["2"])


def test_dates_that_do_not_determine_a_meeting_are_left_out():
    titles = "Start Date;End Date;Time"
    assert results(read(titles, "2026-09-07;2026-09-07;10-12")) == ["needs_first_day"]
    assert results(read(titles, "2026-09-07;2026-12-18;10-12", first_day=MONDAY)) == ["dates_without_day"]
    assert results(read("Date;Time", "9 listopad 2026;10-12", first_day=MONDAY)) == ["unclear_date"]


def test_names_that_a_spreadsheet_turned_into_dates_are_detected_in_other_languages():
    assert [detect_spreadsheet_conversion(text) for text in ("01.lut", "02-Şub", "03-мар", "01-lab", "2 pro")] == [
        "date"
    ] * 3 + [None] * 2


def test_a_weekday_that_contradicts_its_date_is_reported():
    rows = "2026-09-07;2026-09-07;Tu 8-10", "2026-09-08;2026-09-08;Tu 8-10", "2026-09-07;2026-12-07;Tu 8-10"
    imported = read("Start date;End date;Hours", *rows, first_day=MONDAY)
    assert [(note.code, note.lines) for note in imported.notes] == [("other_weekday", (2,))]


def test_an_evening_meeting_may_end_at_zero_hours():
    imported = read("Day;Start;End", "Mo;22:00;0:00", "Mo;8:00;0:00")
    assert results(imported) == ["MO 22:00-24:00", "ends_first"]


def test_missing_accents_do_not_make_spanish_days_ambiguous():
    assert days("Ma", "Mi") == ["TU", "WE"]
    assert days("Ma", "Do") == days("Wt", "Sr") == ["unclear_day", "unclear_day"]


def test_error_for_letter_codes_names_the_word_that_is_not_a_code():
    imported = read("Day;Time", "M;8-10", "W;8-10", "F;8-10", "H;8-10")
    assert imported.skipped_rows[0].reasons[0].values == ("m", "h")


def test_section_name_that_a_spreadsheet_converted_to_a_date_is_reported():
    assert [note.code for note in read("Section;Hours", "01-feb;Mo 8-10").notes] == ["date"]


def test_a_repeated_lecture_counts_once_however_its_times_are_spelled():
    imported = read("Day;Time;Room", "=Art;Thursday;3pm - 5pm;A", "=Art;THU;15:00-17:00;A", "=Art;Thu;15:00-17:00;B")
    assert [request.line for request in imported.requests] == [2, 4]


@pytest.mark.parametrize(
    ("cells", "lines"),
    [("MW S U SU", [(5,)]), ("TR S MTWRFSU", [(4,)]), ("MW TH S SU", []), ("MW S U S,U", []), ("MO TU SA SU", [])],
)
@pytest.mark.parametrize("separator", [";", " "])
def test_su_gets_a_warning_in_a_list_that_has_initials_for_the_weekend(cells, lines, separator):
    imported = read("Day;Time" if separator == ";" else "Hours", *(f"{cell}{separator}9-11" for cell in cells.split()))
    assert not imported.skipped_rows
    assert [note.lines for note in imported.notes if note.code == "su_is_sunday"] == lines


def test_advice_for_su_gives_both_days():
    assert days("S U", "U", "SU") == ["SA SU", "SU", "SU"]
