"""Which spellings count as the same name."""

import pytest

from projections.rooms.domain.name_matching import are_alike, normalize_name, normalize_term_name


@pytest.mark.parametrize(
    ("name", "other_name"),
    [
        ("Ingeniería Civil", "INGENIERIA  civil"),
        ("Bloque A – 201", "bloque a-201"),
        ("Aula 07", "aula 7"),
        ("Ａula ７", "aula 7"),
        ("CIT1000", "CIT1000 Programación"),
        ("cit1000: Programación", "CIT1000"),
    ],
)
def test_spelling_variants_of_a_name_match(name: str, other_name: str) -> None:
    assert are_alike(name, other_name)
    assert are_alike(other_name, name)


@pytest.mark.parametrize(
    ("name", "other_name"),
    [
        ("Medicina", "Medicina Veterinaria"),
        ("CIT1000", "CIT10001 Redes"),
        ("Piso 2.05", "Piso 2.5"),
        ("Aula 70", "Aula 7"),
        ("Física I", "Física 1"),
    ],
)
def test_distinct_names_do_not_match(name: str, other_name: str) -> None:
    assert not are_alike(name, other_name)


def test_trailing_roman_numerals_are_normalized_in_term_names() -> None:
    assert normalize_term_name("2026-II") == normalize_term_name("2026 - 2") == "2026-2"
    assert normalize_term_name("2026-III") == "2026-3"
    assert normalize_term_name("Hawaii") == normalize_name("Hawaii")
