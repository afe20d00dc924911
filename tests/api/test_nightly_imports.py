"""A list that was imported with meanings is sent again every night, with other columns and by other means."""

import pytest

import aulario
from tests.api.writing import writer as writer
from tests.process.running_cluster import aulario as run_aulario

ROOMS = "Room,Type,Seats\nA-1,classroom,30\nA-2,classroom,40\nA-3,classroom,60\nL-1,lab,40\n"
TITLES = "CRN Course Sec Size Hours Kind Live Rhythm Teacher Mail"
ROWS = [
    "9101|Algebra|01|25|Mo 8-10|Theory|Y|Every|Ana|ana@example.edu",
    "9102|Botany|01|25|Tu 8-10|Bench|Y|Every|Eva|eva@example.edu",
    "9103|Civics|01|25|We 8-10|Theory|N|Every|Tom|tom@example.edu",
    "9104|Drawing|01|25|Th 8-10|Theory|Y|Second|TBA|TBA",
    "9105|Ecology|01|25|Mo 10-12|Theory|Y|Every|Eva|eva@example.edu",
    "9105|Ecology|01|25|Fr 10-12|Bench|Y|Every|Eva|eva@example.edu",
    "9106|Fencing|01|25|Fr 8-10|Theory|Y|Intro|Tom|tom@example.edu",
]
ANSWERS = (
    "--column=Size=seats", "--column=Mail=accounts", "--value=Kind:Bench=lab", "--value=Live:N=skip",
    "--value=Rhythm:Second=weeks:1,3,5,7", "--value=Rhythm:Intro=weeks:1-2",
)  # fmt: skip


class StudentSystem:
    def __init__(self, writer, file):
        self.writer, self.file, self.preview = writer, file, ""
        self.rows = [dict(zip(TITLES.split(), row.split("|"), strict=True)) for row in ROWS]

    def export(self, titles, *options):
        """Import a file with these columns. Return the command's exit status and its messages."""
        lines = [titles.split(), *([row.get(title, "North") for title in titles.split()] for row in self.rows)]
        self.file.write_text("".join(",".join(line) + "\n" for line in lines))
        place = "--faculty", 1, "--term", self.writer.term, "--dir", self.writer.api.directory
        process = run_aulario("import", self.file, *place, "--yes", "--release-missing", *options)
        self.preview = " ".join(process.stdout.split())
        return process.returncode, " ".join(process.stderr.split())

    def sections(self, *omitted):
        names = {"id": "CRN", "program": "Course", "group": "Sec", "seats": "Size", "hours": "Hours"}
        return [
            {"faculty": 1} | {field: row[title] for field, title in names.items() if field not in omitted}
            for row in self.rows
            if row["Live"] == "Y"
        ]

    def put(self, *omitted):
        self.writer.send_list(self.sections(*omitted), "?release_missing=true")

    def call_python(self, *omitted):
        with aulario.connect(self.writer.api.directory) as client:
            client.import_sections(self.writer.term, self.sections(*omitted), release_missing=True)

    def bookings(self):
        """Return each booking's request, rooms, size, accounts and meetings, by its course and first weekday."""
        with aulario.connect(self.writer.api.directory) as client:
            return {
                (each.name, f"{each.meetings[0].start:%a}"): (
                    each.id, each.rooms, each.seats, each.accounts, [meeting.start for meeting in each.meetings]
                )
                for each in client.bookings(term=self.writer.term)
            }  # fmt: skip


@pytest.fixture
def system(api, writer, tmp_path):
    (rooms := tmp_path / "rooms.csv").write_text(ROOMS)
    api.run("term", "open", writer.term, "--rooms", rooms, "--yes")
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
    assert f"keep the order of an earlier list: {subject}, Number" in system.preview
    bookings = system.bookings()
    assert sorted(name for name, _ in bookings) == ["BIO 101 01", "BIO 102 01", "BIO 103 01"]
    assert bookings["BIO 101 01", "Mon"] == earlier["BIO 101 01", "Mon"]


def test_columns_of_a_name_can_be_swapped_after_an_undo(system, api):
    system.rows = [{"Subject": "BIO", "Number": "101", "Sec": "01", "Hours": "Mo 8-10"}]
    assert system.export("Number Subject Sec Hours")[0] == 0
    assert list(system.bookings()) == [("101 BIO 01", "Mon")]
    api.run("undo-import", "--yes")
    assert system.export("Subject Number Sec Hours")[0] == 0
    assert list(system.bookings()) == [("BIO 101 01", "Mon")]


def test_a_renamed_course_does_not_return_to_its_first_name(system):
    system.rows = [{"CRN": "9101", "Course": "BIO 101", "Subject": "BIO", "Number": "101", "Hours": "Mo 8-10"}]
    assert system.export("CRN Number Subject Hours")[0] == 0
    for titles in ("CRN Course Hours", "CRN Subject Number Hours"):
        assert system.export(titles)[0] == 0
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
