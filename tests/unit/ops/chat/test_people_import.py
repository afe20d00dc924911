"""Importing lists of chat users in the formats that universities use."""

import io

import pytest

from ops.chat.people_import import UnknownNameColumn, read_people
from ops.commands.chat.administration import _read_people_file
from ops.lists.files.diagnostics import InvalidImportFile


@pytest.mark.parametrize(
    ("text", "people"),
    [
        ("maría\nJosé Ñandú\n\n", {"maría": [], "José Ñandú": []}),
        ("Ana;Física\nLuis;Física;Avisos\nAna;Química", {"Ana": ["Física", "Química"], "Luis": ["Física", "Avisos"]}),
        ("Código,Apellidos,Nombres,Programa\n1,Ruiz  Paz,Ana,Biología\n2,,,\n", {"Ana Ruiz Paz": ["Biología"]}),
        ("Student\tMail\tGroups\nAna\tana@example.org\tBiología, Avisos\n", {"Ana": ["Biología", "Avisos"]}),
    ],
)
@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "cp1252"])
def test_people_and_their_groups_are_read_from_a_csv_file(
    text: str, people: dict[str, list[str]], encoding: str
) -> None:
    assert read_people(text.encode(encoding), encoding="cp1252") == people


def test_an_empty_file_is_refused() -> None:
    with pytest.raises(InvalidImportFile):
        read_people(b"\n")


@pytest.mark.parametrize(
    "header",
    [
        "First name,Last name", "first_name,last_name", "firstname,lastname", "Given name,Surname", "Vorname,Name",
        "Prénom,Nom", "Nombre,Apellido(s)", "First Name [Required],Last Name [Required]", "Nome,Sobrenome",
        "Students 2026\nFirst name,Last name",
    ],
)  # fmt: skip
def test_people_with_the_same_surname_stay_separate(header: str) -> None:
    text = f"{header},Group\nAnna,Smith,Physics\nPeter,Smith,Law\n"
    assert read_people(text.encode()) == {"Anna Smith": ["Physics"], "Peter Smith": ["Law"]}


@pytest.mark.parametrize(
    ("text", "name"),
    [
        ("Name,First name,Last name\nAnna Smith,Anna,Smith\n", "Anna Smith"),
        ("Name,First name\nAnna Smith,Anna\n", "Anna Smith"),
        ("Apellido paterno;Apellido materno;Nombre\nGarcía;García;Ana\n", "Ana García García"),
        ("Last name,First name,Middle name\nSmith,Anna,Lee\n", "Anna Lee Smith"),
    ],
)
def test_name_columns_are_joined_without_duplicating_a_part(text: str, name: str) -> None:
    assert list(read_people(text.encode())) == [name]


@pytest.mark.parametrize("header", ["Imię,Last name", "First name,Imię"])
def test_unknown_column_next_to_a_partial_name_column_is_refused(header: str) -> None:
    with pytest.raises(UnknownNameColumn, match="'Imię'"):
        read_people(f"{header},Group\nAnna,Smith,Law\n".encode())


@pytest.mark.parametrize(
    ("title", "first_id", "second_id"), [("E-mail", "a@x.org", "b@x.org"), ("ID number", "17", "18")]
)
def test_id_column_separates_people_with_the_same_name_and_merges_one_persons_rows(
    title: str, first_id: str, second_id: str
) -> None:
    rows = [
        f"Name,{title},Group",
        f"Li Wei,{first_id},Law",
        f"Li Wei,{second_id},Art",
        f"Li Wei,{first_id.upper()},Music",
    ]
    people = read_people("\n".join(rows).encode(), lambda *_: pytest.fail("there is nothing to ask"))
    assert people == {f"Li Wei ({first_id})": ["Law", "Music"], f"Li Wei ({second_id})": ["Art"]}
    assert read_people("\n".join(rows[:2]).encode(), existing_names=people) == {f"Li Wei ({first_id})": ["Law"]}


@pytest.mark.parametrize("third", ["Email\nLi,Law,\nAna,Law,a@x.org", "Código\nLi,Law,L1\nAna,Law,L1"])
def test_namesakes_without_a_personal_identifier_cause_a_prompt(third: str) -> None:
    questions = []
    people = read_people(
        f"Name,Group,{third}\nLi,Art,A1\n".encode(), lambda *question: bool(questions.append(question))
    )
    assert (questions, people) == ([("Li", [2, 4])], {"Li": ["Law"], "Li (2)": ["Art"], "Ana": ["Law"]})


def test_different_identifiers_are_never_merged_because_another_row_has_none() -> None:
    text = "Name,Email,Group\nLi,a@x.org,Law\nLi,,Music\nLi,b@x.org,Art\n"
    assert read_people(text.encode()) == {"Li (a@x.org)": ["Law"], "Li": ["Music"], "Li (b@x.org)": ["Art"]}


@pytest.mark.parametrize(("same_name", "warns"), [(None, True), ("merge", False)])
def test_non_interactive_import_merges_rows_with_the_same_name(tmp_path, monkeypatch, capsys, same_name, warns) -> None:
    path = tmp_path / "people.csv"
    path.write_text("Name,Group\nAna,Law\nAna,Art\n")
    monkeypatch.setattr("sys.stdin", io.StringIO())
    with path.open("rb") as file:
        assert _read_people_file(file, None, same_name, ()) == {"Ana": ["Law", "Art"]}
    assert ("Ana is on lines 2, 3" in capsys.readouterr().err) is warns
