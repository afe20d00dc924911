"""After a first import, new, moved and unused columns change no booking."""

from random import Random

import pytest

from tests.unit.ops.lists.kept_tables import TableRegistrar

pytestmark = pytest.mark.slow

LISTS = {
    "no codes": "Asignatura,Cupo,Horario,Extra\nArte,30,Lunes 8-10,a\nArte,30,Lunes 8-10,a\nCine,20,Martes 8-10,b",
    "banner": "Subj,#,Title,Sec,Actual,Cap,Days,Time,Status,Room,XListings,Extra\n"
    "ART,1010,Art,A,12,10,MW,08:00-09:00,Open,plain,X1,a\nLAW,2010,Law,A,9,10,MW,08:00-09:00,Open,plain,X1,b\n"
    "ZOO,3010,Zoo,B,9,10,TR,08:00-09:00,Cancelled,large,,c",
    "weekdays": "Course,Start,End,M,T,W,TH,F,Extra\nArt,08:00,09:00,X,,,X,,a\nLaw,08:00,09:00,,X,,,,b",
    "exams": "Code,Course,Date,Time,Extra\nA1,Art,2026-12-15,08:00-10:00,a\nL1,Law,2026-12-16,08:00-10:00,b",
    "dated classes": "Course,Date,Time,Extra" + "".join(f"\nArt,2026-09-{day},08:00-10:00,a" for day in (14, 21, 28)),
    "no times": "Program,Classrooms,Students,Extra\nArt,1,20,a\nLaw,1,30,b",
}
NEW_TITLES = ("Carrera", "Nombre", "Code", "Subject", "Group", "CRN", "Department", "Zeta", "Export batch")


def add_column(columns, random):
    title = random.choice([title for title in NEW_TITLES if all(title != column[0] for column in columns)])
    columns.insert(random.randint(0, len(columns)), [title, *(f"v{random.randrange(99)}" for _ in columns[0][1:])])


def reorder_columns(columns, random):
    random.shuffle(columns)


def change_unused_cells(columns, random):
    """Replace the values of `Extra`. Equal rows stay equal."""
    [column] = [column for column in columns if column[0] == "Extra"]
    values = {value: random.choice(["Cancelled", "Online", "40", ""]) for value in column[1:]}
    column[1:] = map(values.get, column[1:])


@pytest.mark.parametrize("seed", range(4))
@pytest.mark.parametrize("name", LISTS)
def test_changed_columns_change_no_booking(name, seed):
    registrar, random = TableRegistrar(), Random(seed)
    registrar.load(LISTS[name], cross_listed=True)
    rooms, first = registrar.rooms(), registrar.answer(LISTS[name])
    columns = list(map(list, zip(*(line.split(",") for line in LISTS[name].splitlines()), strict=True)))
    for change in random.sample([add_column, reorder_columns, change_unused_cells] * 2, 6):
        change(columns, random)
        text = "\n".join(map(",".join, zip(*columns, strict=True)))
        assert set(registrar.load(text, cross_listed=True)) == {"unchanged"}, text
        assert [request.key for request in registrar.imported.requests] == [request.key for request in first.requests]
        assert (registrar.rooms(), registrar.imported.unusable_answers) == (rooms, [])
