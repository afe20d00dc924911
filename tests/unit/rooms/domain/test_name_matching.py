"""Which spellings are taken for the same name."""

from __future__ import annotations

import pytest

from projections.rooms.domain.name_matching import are_alike, spelling, term_spelling


@pytest.mark.parametrize(
    ("one", "other"),
    [
        ("Ingeniería Civil", "INGENIERIA  civil"),
        ("Bloque A – 201", "bloque a-201"),
        ("Aula 07", "aula 7"),
        ("Ａula ７", "aula 7"),
        ("CIT1000", "CIT1000 Programación"),
        ("cit1000: Programación", "CIT1000"),
    ],
)
def test_names_that_people_mix_up_are_alike(one: str, other: str) -> None:
    assert are_alike(one, other)
    assert are_alike(other, one)


@pytest.mark.parametrize(
    ("one", "other"),
    [
        ("Medicina", "Medicina Veterinaria"),
        ("CIT1000", "CIT10001 Redes"),
        ("Piso 2.05", "Piso 2.5"),
        ("Aula 70", "Aula 7"),
        ("Física I", "Física 1"),
    ],
)
def test_other_names_are_not(one: str, other: str) -> None:
    assert not are_alike(one, other)


def test_only_a_term_may_end_in_roman_numerals() -> None:
    assert term_spelling("2026-II") == term_spelling("2026 - 2") == "2026-2"
    assert term_spelling("2026-III") == "2026-3"
    assert term_spelling("Hawaii") == spelling("Hawaii")
