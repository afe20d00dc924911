"""The orders of `aulario people erase`, and its file as people save it."""

import pytest

from ops.errors import OperationError
from ops.services.erasure.order import plan_erasures
from ops.services.erasure.people_file import read_people
from tests.unit.ops.lists.files import workbook
from tests.unit.ops.services.erasure.campus import ANA, JUANA, ErasureCampus


def read(tmp_path, text, encoding="utf-8"):
    (path := tmp_path / "leavers.csv").write_bytes(text.encode(encoding))
    with path.open("rb") as file:
        return read_people(file, encoding)


@pytest.mark.parametrize("encoding", ["utf-8-sig", "cp1252", "utf-16"])
@pytest.mark.parametrize(
    "text",
    [
        f'{ANA},Ana Muñoz\n{ANA},"Muñoz, Ana"\n{JUANA}',
        f"Nombre;Correo\r\nAna Muñoz;Ana@Example.edu\r\n\r\nMuñoz, Ana; {ANA}\r\nn/a;{JUANA}\r\n",
        f"Leavers, 2026\nFrom personnel\n\naccounts;instructor\n{ANA};Ana Muñoz\n{ANA};Muñoz, Ana\n{JUANA};",
        f'Leavers\n{ANA},Ana Muñoz\n{ANA},"Muñoz, Ana"\n{JUANA}',
        f"Nombre y apellidos;Username;Office\nAna Muñoz;{ANA};\nMuñoz, Ana;{ANA};\n;{JUANA};",
        f"Email\tFull name\n{ANA}\tAna Muñoz\n{ANA}\tMuñoz, Ana\n{JUANA}\t\t\n",
    ],
)
def test_each_account_gets_its_names(tmp_path, text, encoding):
    assert read(tmp_path, text, encoding) == {ANA: ["Ana Muñoz", "Muñoz, Ana"], JUANA: []}


def test_file_may_have_only_addresses(tmp_path):
    assert read(tmp_path, f"Email\n{ANA}\n{JUANA}\n") == {ANA: [], JUANA: []}


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (f"Email,Department\n{ANA},Physics", "line 1.*Department; remove other columns"),
        *(
            (f"Username,{title}\n{ANA},Ana", f"column 2 a full name: {title}; remove other columns")
            for title in ("Department", "First name", "Surname", "Last name", "Department name", "Apellidos", "Staff")
        ),
        (f"Leavers\nDepartment,\nPhysics,{ANA}", "line 2.*column 1"),
        (f"Email,Name,Department\n{JUANA},Juana Gil,\n{ANA},,Physics", "column 3.*Department"),
        (f"Email,Name\n{ANA},,Physics", "column 3.*no title"),
        (f"Email,Department\nStaff\n{ANA},Physics", "line 2 is not an address"),
        (f"Login,Department\nLecturer\n{ANA},Physics", "line 2 is not an address"),
        (f"Email\njuana\n{ANA}", "line 2 is not an address"),
        (f"Sent by {JUANA}\nEmail\n{ANA}", "line 1 is not an address"),
        (f"Email,First name,Last name\n{ANA},Ana,Muñoz", "full name"),
        (f"Email,Name\n{ANA},Muñoz, Ana", "line 2.*quotes"),
        (f"{ANA},Ana Muñoz\njuana,Juana Gil", "line 2 is not an address"),
        (f"{ANA},{JUANA}", "line 1 is not an address"),
        ("account,name\n", "no addresses"),
    ],
)
def test_file_that_could_erase_other_words_or_miss_someone_is_refused(tmp_path, text, message):
    with pytest.raises(OperationError, match=message):
        read(tmp_path, text)


@pytest.mark.parametrize("header", ["", "Login\n", "Leavers, 2026\n\nEmail\n", "Leavers; autumn\n"])
def test_one_column_of_addresses_suffices(tmp_path, header):
    assert read(tmp_path, f"{header}{ANA}\r\n{JUANA}\r\n") == {ANA: [], JUANA: []}


@pytest.mark.parametrize("title", ["Name Surname", "Full Name (as on ID)", "Name (Last, First)", "Employee name"])
def test_usual_titles_of_full_names_are_accepted(tmp_path, title):
    assert read(tmp_path, f"Login;{title}\n{ANA};Ana Muñoz") == {ANA: ["Ana Muñoz"]}


@pytest.mark.parametrize(
    "title",
    [
        "Primary Instructor Name", "user_name", "Username", "INSTRUCTORNAME", "PRIMARY_INSTRUCTOR_FULL_NAME",
        "Faculty Member Name", "Visiting lecturer's name", "Instructor 1 Name", "Student name", "Contact name",
        "Account holder name", "Name of the primary instructor", "Name (optional)", "Name as on passport",
        "Nombre del docente titular", "Nombre de usuario", "Nombre de la profesora",
    ],
)  # fmt: skip
def test_title_may_describe_the_person(tmp_path, title):
    assert read(tmp_path, f"Email,{title}\n{ANA},Ana Muñoz") == {ANA: ["Ana Muñoz"]}


@pytest.mark.parametrize(
    "title",
    [
        "Primary Instructor Department Name", "user_department", "DEPTNAME", "Faculty name", "Name of department",
        "Primary Instructor First Name", "FIRSTNAME", "Instructor name (last)", "Instructor surname", "Nickname",
        "Department of the instructor", "Nombre del departamento del docente", "Supervisor name", "Primary instructor",
    ],
)  # fmt: skip
def test_title_of_anything_but_the_full_name_is_refused(tmp_path, title):
    with pytest.raises(OperationError, match="does not call column 2 a full name"):
        read(tmp_path, f"user_name,{title}\n{ANA},Physics")


def test_filtered_workbook_is_refused(tmp_path):
    path = tmp_path / "staff.xlsx"
    path.write_bytes(workbook([[ANA], [JUANA]], change=lambda _, sheet: sheet.set_row(1, options={"hidden": True})))
    with path.open("rb") as file, pytest.raises(OperationError, match="hidden rows"):
        read_people(file)


def test_second_order_keeps_the_names_of_the_first_and_follows_other_pending_orders():
    campus = ErasureCampus()
    campus.order(ANA, ("Ana Ruiz",))
    campus.order(JUANA, ())
    orders = plan_erasures(campus.history.directory, {ANA: ["Ruiz, Ana"]})
    assert [(order.account, order.names) for order in orders] == [(JUANA, ()), (ANA, ("Ana Ruiz", "Ruiz, Ana"))]


def test_name_that_contains_another_leavers_is_erased_first():
    orders = plan_erasures(ErasureCampus().history.directory, {ANA: ["Ana Ruiz"], JUANA: ["Ana Ruiz Gómez"]})
    assert [order.account for order in orders] == [JUANA, ANA]
