"""A list that was imported with meanings is sent again every night, with other columns and by other means."""

import json
import subprocess
import sys
from functools import cache
from hashlib import sha256

import pytest

import aulario
from tests.api.student_system import FRONT_ENDS, TITLES, StudentSystem
from tests.api.writing import Writer, open_term
from tests.api.writing import writer as writer
from tests.process.running_cluster import aulario as run_aulario
from tests.unit.ops.lists.files import workbook

ROOMS = "Room,Type,Seats\nA-1,classroom,30\nA-2,classroom,40\nA-3,classroom,60\nL-1,lab,40\n"
ANSWERS = (
    "--column=Size=seats", "--column=Mail=accounts", "--value=Kind:Bench=lab", "--value=Live:N=skip",
    "--value=Rhythm:Second=weeks:1,3,5,7", "--value=Rhythm:Intro=weeks:1-2",
)  # fmt: skip


@pytest.fixture
def system(api, writer, tmp_path):
    (rooms := tmp_path / "rooms.csv").write_text(ROOMS)
    api.run("term", "open", writer.term, "--rooms", rooms, "--not-renamed", "--yes")
    return StudentSystem(writer, tmp_path / "export.csv")


def test_no_booking_changes_unless_its_row_did(system):
    assert system.export(TITLES, *ANSWERS)[0] == 0
    expected = system.bookings()
    assert {key: (rooms == ("L-1",), len(meetings)) for key, (_, rooms, _, _, meetings) in expected.items()} == {
        ("Algebra 01", "Mon"): (False, 16),
        ("Botany 01", "Tue"): (True, 16),
        ("Drawing 01", "Thu"): (False, 4),
        ("Ecology 01", "Mon"): (False, 16),
        ("Ecology 01", "Fri"): (True, 16),
        ("Fencing 01", "Fri"): (False, 2),
    }
    nights = [
        system.put,
        lambda: system.export(f"Campus {TITLES}"),
        system.call_python,
        lambda: system.export(" ".join(reversed(TITLES.split()))),
        lambda: system.put("id", "seats"),
        lambda: system.export("CRN Course Sec Size Hours Live Rhythm Teacher Mail"),
        lambda: system.export("Live Course Sec Hours Kind Campus Fee"),
        lambda: system.call_python("id"),
        lambda: system.export("Sec Course CRN Hours Size Live Teacher"),
        lambda: system.export(f"{TITLES} Campus Fee", *ANSWERS),
    ]
    for number, night in enumerate(nights, 1):
        if number in (3, 6, 8):
            row, key = (
                (system.rows[3], ("Drawing 01", "Thu")) if number == 8 else (system.rows[1], ("Botany 01", "Tue"))
            )
            row["Size"] = str(20 + number)
            expected[key] = (*expected[key][:2], 20 + number, *expected[key][3:])
        assert (night() or [0])[0] == 0, number
        assert system.bookings() == expected, number

    status, messages = system.export(TITLES.replace("Live", "Campus"))
    assert (status, system.bookings()) == (1, expected)
    assert "column Live is missing, so the rows that it skips would be booked; nothing was sent" in messages

    system.put()
    assert system.export(TITLES, "--value=Kind:Bench=nothing")[0] == 0
    assert all(rooms != ("L-1",) for _, rooms, *_ in system.bookings().values())


@pytest.mark.parametrize("subject", ["Subject", "Dept"])
def test_swapping_the_columns_of_a_name_renames_no_course(system, subject):
    def add_row(number):
        system.rows.append({subject: "BIO", "Number": f"10{number}", "Sec": "01", "Hours": f"Mo {number + 7}:00-12:00"})

    system.rows.clear()
    add_row(1)
    assert system.export(f"{subject} Number Sec Hours")[0] == 0
    earlier = system.bookings()
    add_row(2)
    add_row(3)
    assert system.export(f"Hours Number Sec {subject}")[0] == 0
    assert system.export(f"Hours Number Sec {subject}", "--forget-answers")[0] == 0
    assert f"keep the order of an earlier list: {subject}, Number" in system.preview
    bookings = system.bookings()
    assert sorted(name for name, _ in bookings) == ["BIO 101 01", "BIO 102 01", "BIO 103 01"]
    assert bookings["BIO 101 01", "Mon"] == earlier["BIO 101 01", "Mon"]


def test_columns_of_a_name_can_be_swapped_after_an_undo(system, api):
    system.rows = [{"Subject": "BIO", "Number": "101", "Sec": "01", "Hours": "Mo 8-10"}]
    assert system.export("Number Subject Sec Hours")[0] == 0
    assert list(system.bookings()) == [("101 BIO 01", "Mon")]
    api.run("undo-import", "--yes")
    assert system.export("Subject Number Sec Hours", "--forget-answers")[0] == 0
    assert list(system.bookings()) == [("BIO 101 01", "Mon")]


def test_a_renamed_course_does_not_return_to_its_first_name(system):
    system.rows = [{"CRN": "9101", "Course": "BIO 101", "Subject": "BIO", "Number": "101", "Hours": "Mo 8-10"}]
    assert system.export("CRN Number Subject Hours")[0] == 0
    assert "column Number is missing" in system.export("CRN Subject Hours")[1]
    for titles in ("CRN Course Hours", "CRN Subject Number Hours"):
        assert system.export(titles, "--forget-answers")[0] == 0
        assert [name.startswith("BIO 101") for name, _ in system.bookings()] == [True], titles


@pytest.mark.parametrize(("last_title", "role"), [("Hours", "hours"), ("Rooms", "classrooms")])
def test_a_list_keeps_its_own_names_if_another_list_has_another_order(system, last_title, role):
    def send(list_name, titles, day, *numbers):
        system.rows = [
            {"Subject": "BIO", "Number": str(number), "Hours": f"{day} {hour}:00-{hour}:50", "Rooms": "1"}
            for hour, number in enumerate(numbers, 8)
        ]
        columns = f"program,program,{role if list_name == 'extra' else 'hours'}"
        assert system.export(titles, "--list", list_name, "--columns", columns)[0] == 0

    send("classes", "Subject Number Hours", "Mo", 101, 102)
    send("extra", f"Number Subject {last_title}", "Tu", 900)
    send("extra", f"Number Subject {last_title}", "Tu", 900, 101, *([102] if role == "hours" else []))
    with aulario.connect(system.writer.api.directory) as client:
        assert [each.name for each in client.bookings(term=system.writer.term) if "900" in each.name] == ["900 BIO"]


def run_ten_nights(system, front_end):
    """Return the bookings after each night, without their ids, which depend on the term."""
    assert system.export(TITLES, *ANSWERS)[0] == 0
    algebra, botany, civics, drawing, *_ = system.rows
    system.writer.api.run("change", system.bookings()["Algebra 01", "Mon"][0], "--seats", 28)
    nights = [
        (TITLES, algebra, {}),
        (TITLES, botany, {"Live": "N"}),
        (f"Campus {TITLES}", botany, {"Live": "Y"}),
        (TITLES, civics, {"Live": "Y", "Kind": "Bench"}),
        (TITLES, algebra, {"Size": "22"}),  # conflicts with the change by hand
        (" ".join(reversed(TITLES.split())), drawing, {"Hours": "Th 14-16"}),
        (TITLES.replace("Live", "Campus"), drawing, {"Size": "50"}),  # stops
        (TITLES, civics, {"Live": "N"}),
        (TITLES, botany, {"Teacher": "Tom", "Mail": "tom@example.edu"}),
        (TITLES, botany, {"Kind": "Theory"}),
    ]
    results = []
    for titles, row, changes in nights:
        row.update(changes)
        system.write(titles)
        if front_end == "command":
            reply = system.export(titles)
        else:
            reply = system.send_file(front_end, faculty=1, release_missing=True)
        assert ("nothing was sent" in str(reply)) == ("Live" not in titles), reply
        results.append({key: values[1:] for key, values in system.bookings().items()})
    return results


@pytest.fixture(scope="module")
def ten_nights(api, tmp_path_factory):
    (rooms := tmp_path_factory.mktemp("nights") / "rooms.csv").write_text(ROOMS)

    @cache
    def run(front_end):
        open_term(api, term := f"nights-{front_end}")
        try:
            api.run("term", "open", term, "--rooms", rooms, "--not-renamed", "--yes")
            return run_ten_nights(StudentSystem(Writer(api, term), rooms.with_name("export.csv")), front_end)
        finally:
            api.run("term", "close", term, "--drop-meetings", "--yes")

    return run


@pytest.mark.parametrize("front_end", FRONT_ENDS)
def test_ten_nights_give_the_same_bookings_as_the_command(ten_nights, front_end):
    nights = ten_nights(front_end)
    assert [night.get(("Civics 01", "Wed"), [()])[0] for night in nights] == [()] * 3 + [("L-1",)] * 4 + [()] * 3
    assert {night["Algebra 01", "Mon"][1] for night in nights} == {28}
    assert nights == ten_nights("command")


@pytest.mark.parametrize("front_end", FRONT_ENDS)
def test_workbook_is_read_with_its_options(system, front_end):
    titles = ["Course", "Students", "Hours", "Room"]
    sheets = ([titles, [name, 10, "Mo 8-10", "A-3"]] for name in ("Art", "Law", "Zoology"))
    system.file.write_bytes(workbook(*sheets, names="A,L,Z"))
    options = {"faculty": 2, "sheets": ["A", "L"], "keep_rooms": True, "cross_listed": True}
    assert system.send_file(front_end, plan=True, **options) == {"Art / Law": "new"}
    assert system.bookings() == {}
    assert system.send_file(front_end, **options) == {"Art / Law": "new"}
    assert [values[1:3] for values in system.bookings().values()] == [(("A-3",), 20)]


@pytest.mark.parametrize("front_end", FRONT_ENDS)
def test_unusable_file_changes_nothing(system, front_end):
    seq = system.writer.last_seq()
    for content in (b"", b"PK\x03\x04 cut short", b"Course,Hours\n", b"Program,Classrooms\nArt,1\nLaw,many\n"):
        system.file.write_bytes(content)
        assert system.send_file(front_end, faculty=1).startswith("file: ")
    system.file.write_text("Course,Hours\nArt,Mo 8-10\n")
    assert "there is no faculty 99" in system.send_file(front_end, faculty=99)
    assert "faculty" in system.send_file(front_end)
    assert system.writer.last_seq() == seq


def logged_file_hashes(writer, after_seq):
    """Return the hash in each of the term's `ImportStarted` events, or None if the event has none."""
    lines = writer.api.run("log", "export", "--kind", "imports", "-o", "json").splitlines()
    starts = [event for event in map(json.loads, lines) if event["type"] == "ImportStarted"]
    return [event["body"].get("file_sha256") for event in starts if event["seq"] > after_seq]


@pytest.mark.parametrize("front_end", FRONT_ENDS)
def test_log_has_the_hash_of_each_file_that_changed_something(system, front_end):
    seq, titles = system.writer.last_seq(), ["Course", "Hours", "Room"]
    # Keeping the two rooms of one section makes the import read the file a second time.
    book = workbook([titles, ["Art", "Mo 8-10", "A-1"], ["Art", "Tu 8-10", "A-2"]])
    text = b"\xef\xbb\xbfCourse,Hours\r\nLaw,We 8-10\r\n"
    for content in (book, text, text + b"\r\n"):
        system.file.write_bytes(content)
        assert isinstance(
            system.send_file(front_end, faculty=1, keep_rooms=True, force="true" if front_end == "api" else True), dict
        )
    assert logged_file_hashes(system.writer, seq) == [sha256(book).hexdigest(), sha256(text).hexdigest()]


def test_log_has_the_hash_of_the_bytes_as_sent_and_none_for_rows(system):
    writer, seq = system.writer, system.writer.last_seq()
    piped, declared = b"Course,Hours\nArt,Mo 8-10\n", "Course,Hours\nŁódź,Tu 8-10\n".encode("cp1250")
    options = "--faculty", "1", "--term", writer.term, "--dir", writer.api.directory, "--yes"
    subprocess.run([sys.executable, "-m", "ops.cli", "import", "/dev/stdin", *options], input=piped, check=True)
    path, headers = (
        f"/terms/{writer.term}/sections?faculty=1&force=true",
        {"Content-Type": "text/csv; charset=windows-1250"},
    )
    assert writer.api.call("PUT", path, declared, token=writer.token, headers=headers).status == 200
    writer.send_list(system.sections())
    assert logged_file_hashes(writer, seq) == [sha256(piped).hexdigest(), sha256(declared).hexdigest(), None]


def test_file_needs_the_roles_of_its_faculties(system, api):
    token = api.token("program:1/*")
    system.file.write_text("Course,Students,Hours\nArt,10,Mo 8-10\n")
    assert "program:2/*" in system.send_file("api", token, faculty=2, plan=True)
    assert system.send_file("api", token, faculty=1) == {"Art": "new"}
    system.file.write_text("Course,Students,Hours\nArt,12,Mo 8-10\n")
    assert "line 2 has changed" in system.send_file("api", token, faculty=1)


def test_result_of_a_file_has_lines_and_notes(system, api):
    with aulario.connect(api.directory) as client:
        with pytest.raises(aulario.InvalidArgument, match="could not read the file"):
            client.import_sections(system.writer.term, system.file)
        system.file.write_text("CRN,Course,Hours\n9001,Art,Mo 8-10\n9002,Law,Mo 8-99\n9003,Music,TBA\n")
        result = client.import_sections(system.writer.term, str(system.file), faculty=1)
    assert [(each.id, each.line, each.change) for each in result.sections] == [("9001", 2, "new"), (None, 3, "unclear")]
    assert any(note.startswith("line 4") for note in result.notes)


def preview_body(system, content, content_type):
    path, headers = f"/terms/{system.writer.term}/sections?faculty=1&plan=true", {"Content-Type": content_type}
    reply = system.writer.api.call("PUT", path, content, token=system.writer.token, headers=content_type and headers)
    return reply.json.get("detail") or reply.json["sections"][0]["name"]


@pytest.mark.parametrize(
    ("name", "encoding", "content_type"),
    [
        ("Łódź", "utf-8", ""),
        ("Łódź", "utf-8", "application/x-www-form-urlencoded"),
        ("Łódź", "cp1250", 'text/csv; charset="Windows-1250"'),
        ("Łódź", "utf-8", "text/plain; charset=windows-1250"),
        ("Łódź", "utf-16", "text/csv; charset=windows-1250"),
        ("L’été", "cp1252", "text/csv; charset=ISO-8859-1"),
        ("Música", "utf-8", "text/csv; charset=binary"),
    ],
)
def test_file_is_read_as_clients_send_it(system, name, encoding, content_type):
    assert preview_body(system, f"Course,Hours\n{name},Mo 8-10\n".encode(encoding), content_type) == name


@pytest.mark.parametrize(
    ("content_type", "cause"),
    [
        ("text/csv", "line 2: the text is not UTF-8"),
        ("text/csv; charset=utf-8", "line 2: the text is not valid utf-8"),
        ("text/csv; charset=binary", "unknown text encoding binary"),
    ],
)
def test_file_that_is_not_unicode_needs_its_charset(system, content_type, cause):
    detail = preview_body(system, "Course,Hours\nMúsica,Mo 8-10\n".encode("cp1252"), content_type)
    assert f"{cause}: save the file as XLSX or CSV UTF-8, or state its encoding" in detail


@pytest.mark.parametrize("front_end", ["directory", "url"])
def test_python_client_states_an_encoding(system, front_end):
    system.file.write_text("Course,Hours\nŁódź,Mo 8-10\n", encoding="cp1250")
    assert "line 2: the text is not UTF-8" in system.send_file(front_end, faculty=1)
    assert system.send_file(front_end, faculty=1, encoding="cp1250") == {"Łódź": "new"}


def test_commands_read_and_write_the_stated_encoding(system, api):
    system.file.write_text("Course,Hours\nBiología,Mo 8-10\n", encoding="mac-roman")
    options = "--faculty", "1", "--term", system.writer.term, "--dir", api.directory
    for arguments in (("import", system.file, "--yes"), ("allocations", "--into", system.file)):
        assert "macintosh: Biología" in run_aulario(*arguments, *options).stderr
        command = [sys.executable, "-m", "ops.cli", *arguments, *options, "--encoding", "macintosh"]
        output = subprocess.run(command, capture_output=True, check=True).stdout
    assert output.decode("mac-roman").splitlines()[1].startswith("Biología,Mo 8-10,A-")
    assert [name for name, _ in system.bookings()] == ["Biología"]


def test_charset_leaves_a_workbook_alone_and_other_bodies_are_named(system):
    book = workbook([["Course", "Hours"], ["Art", "Mo 8-10"]])
    assert preview_body(system, book, "application/octet-stream; charset=iso-8859-2") == "Art"
    assert "multipart" in preview_body(system, b"--x\r\nCourse,Hours\r\n--x--", "multipart/form-data; boundary=x")
    assert "expected JSON" in preview_body(system, b"Course,Hours\nArt,Mo 8-10\n", "application/json")
    assert "expected `object`" in preview_body(system, b' [{"faculty": 1}]', "")


def test_python_refuses_a_file_above_the_limit_before_sending_it(system, api):
    with system.file.open("wb") as file:
        file.truncate(100_000_001)
    with aulario.connect(api.directory) as client, pytest.raises(aulario.InvalidArgument, match="larger than 100 MB"):
        client.import_sections(system.writer.term, system.file, faculty=1)


@pytest.mark.parametrize("code", ["UNKNOWN_TERM", "TERM_CLOSED"])
def test_term_that_refuses_the_whole_list_is_named_once_and_nothing_is_logged(system, api, code):
    term = system.writer.term if code == "TERM_CLOSED" else system.writer.term.swapcase()
    if code == "TERM_CLOSED":
        api.run("term", "close", term, "--drop-meetings", "--yes")
    system.file.write_text("Faculty,Course,Hours\nOceanography,Tides,Mo 8-10\nOceanography,Reefs,Tu 8-10\n")
    command = "import", system.file, "--term", term, "--dir", api.directory, "--add-faculties", "--yes"
    seq, text, rows = system.writer.last_seq(), run_aulario(*command), run_aulario(*command, "-o", "json")
    assert (text.returncode, rows.returncode, text.stdout, system.writer.last_seq()) == (1, 1, "", seq)
    assert (text.stderr.count(term), "--term" in text.stderr) == (1, True)
    results = [(row["line"], row["status"], row["code"]) for row in map(json.loads, rows.stdout.splitlines())]
    assert results == [(2, "INVALID", code), (3, "INVALID", code)]


def test_dates_that_cannot_be_read_without_a_term_name_the_option(system, api):
    system.file.write_text("Course,Date,Start,End\nArt,1999-02-03,09:00,11:00\n")
    process = run_aulario("import", system.file, "--faculty", 1, "--dir", api.directory, "--yes")
    assert (process.returncode, "pass --term" in " ".join(process.stderr.split())) == (1, True)


def test_rows_take_any_content_type_but_no_options_of_files(system, api, writer):
    assert writer.send_list(system.sections(), "?keep_rooms=true", status=422)["field"] == "keep_rooms"
    path, headers = f"/terms/{writer.term}/sections", {"Content-Type": "application/octet-stream"}
    assert api.call("PUT", path, {"sections": system.sections()}, token=writer.token, headers=headers).status == 200
    assert (
        "text/csv" in api.get("/openapi.json")["paths"]["/api/terms/{term}/sections"]["put"]["requestBody"]["content"]
    )


@pytest.mark.parametrize("omitted", [(), ("id", "seats")])
def test_returning_section_keeps_the_values_that_its_row_does_not_state(system, omitted):
    assert system.export(TITLES, *ANSWERS)[0] == 0
    rows, expected = system.rows, {key: values[1:] for key, values in system.bookings().items()}
    for count in (1, 5):  # the second list has the lecture of Ecology without its lab
        system.rows = rows[:count]
        system.put(*omitted)
        assert ("Ecology 01", "Fri") not in system.bookings()
        system.rows = rows
        system.put(*omitted)
        assert {key: values[1:] for key, values in system.bookings().items()} == expected
    for change in ({"Live": "N"}, {"Live": "Y", "Hours": "We 14-16"}):
        rows[1].update(change)
        system.put(*omitted)
    assert system.bookings()["Botany 01", "Wed"][1] == ("L-1",)


@pytest.mark.parametrize(("total", "most_without_warning"), [(20, 4), (40, 4)])
def test_list_that_releases_many_sections_has_a_warning(writer, total, most_without_warning):
    hours = [f"{day} {hour}:00-{hour}:50" for day in ("Mo", "Tu", "We", "Th") for hour in range(8, 18)]
    rows = [{"faculty": 1, "program": f"Course {n}", "hours": hours[n]} for n in range(total)]
    writer.send_list(rows)
    rows, query = rows[most_without_warning:], "?plan=true&release_missing=true"
    assert writer.send_list(rows, query)["warning"] is None
    assert f"release {most_without_warning + 1} of the list's {total}" in writer.send_list(rows[1:], query)["warning"]
    assert writer.send_list(rows[1:], "?plan=true")["warning"] is None


def test_exported_allocations_keep_their_enrollment_in_another_term(api, writer, tmp_path):
    writer.send_list(
        [
            {"faculty": 1, "program": "Art", "seats": 35, "hours": "Mo 8-10"},
            {"faculty": 1, "program": "Law", "hours": "Tu 8-10"},
        ]
    )
    (file := tmp_path / "allocations.csv").write_text(api.run("allocations", "--term", writer.term, "-o", "csv"))
    assert [line.rpartition(",")[2] for line in file.read_text().splitlines()] == ["enrollment", "35", ""]
    (rooms := tmp_path / "rooms.csv").write_text("Room,Seats\nSmall,20\nLarge,40\n")
    api.run("term", "open", other := f"{writer.term}-next", "--rooms", rooms, "--yes")
    api.run("import", file, "--term", other, "--yes")
    assert [row["classrooms"] for row in api.rows("allocations", "--term", other)] == [["Large"], ["Small"]]


@pytest.mark.parametrize("front_end", FRONT_ENDS)
def test_changed_request_without_times_keeps_its_booking(system, front_end):
    for students, change in ((25, "new"), (28, "changed"), (28, "unchanged")):
        system.file.write_text(f"Program,Classrooms,Students\nPhysics,1,{students}\n")
        assert system.send_file(front_end, system.writer.token, faculty=1) == {"Physics": change}
