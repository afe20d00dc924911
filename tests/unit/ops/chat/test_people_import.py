"""Lists of people as universities save them."""

from __future__ import annotations

import pytest

from nodes.imports.files.diagnostics import InvalidImportFile
from ops.chat.people_import import read_people


@pytest.mark.parametrize(
    ("text", "people"),
    [
        ("maría\nJosé Ñandú\n\n", {"maría": [], "José Ñandú": []}),
        ("Ana;Física\nLuis;Física;Avisos\nAna;Química", {"Ana": ["Física", "Química"], "Luis": ["Física", "Avisos"]}),
        ("Código,Apellidos,Nombres,Programa\n1,Ruiz  Paz,Ana,Biología\n2,,,\n", {"Ana Ruiz Paz": ["Biología"]}),
        ("Student\tMail\tGroups\nAna\tana@example.org\tBiología, Avisos\n", {"Ana": ["Biología", "Avisos"]}),
    ],
)  # fmt: skip
@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "cp1252"])
def test_names_and_groups_are_found(text: str, people: dict[str, list[str]], encoding: str) -> None:
    assert read_people(text.encode(encoding)) == people


def test_an_empty_file_is_refused() -> None:
    with pytest.raises(InvalidImportFile):
        read_people(b"\n")
