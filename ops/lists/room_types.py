"""Classify room types from an import file: "Sala de cómputo" is a lab, and "Oficina" is excluded."""

import re
from difflib import get_close_matches
from typing import Final

from ops.words import word_set, words_in
from projections.rooms.domain.catalog import CLASSROOM, LAB
from projections.rooms.domain.name_matching import normalize_name

LEFT_OUT: Final = "-"

_LAB_WORDS: Final = word_set("lab labs labor labore pc pcs edv cad")
_LAB_STEMS: Final = (
    "laborat", "comput", "informatic", "informatik", "informatiq", "ordenador", "ordinad", "ordinat", "rechner",
    "pcpool", "edvraum",
)  # fmt: skip
_LEFT_OUT_WORDS: Final = word_set(
    "office offices oficina oficinas despacho despachos escritorio escritorios gabinete gabinetes buro buros buroraum "
    "store stores storage storeroom almacen almacenes bodega bodegas deposito depositos almoxarifado lager lagerraum "
    "toilet toilets restroom restrooms wc bano banos sanitario sanitarios aseo aseos banheiro banheiros toilette "
    "toiletten bureau bureaux toilettes stockage magasin ufficio uffici magazzino bagno bagni despatx despatxos "
    "magatzem"
)
_ENDS_IN_LEFT_OUT: Final = re.compile(r"[\w ]+ (?:offices?|stores?|storage|toilets?)(?: rooms?)?", re.IGNORECASE)
"""In English the last word determines the type: a lab store is not a lab."""

_GENERIC_TYPES: Final = word_set(
    "classroom classrooms aula aulas salon salones horsaal unterrichtsraum "
    "lab labs laboratory laboratories laboratorio laboratorios labor "
    "salle salles aule aules laboratoire laboratoires laboratori laboratoris"
)
"""Types that are just a word for classroom or lab, and therefore do not become labels."""

_KNOWN: Final = _LAB_WORDS | _LEFT_OUT_WORDS | _GENERIC_TYPES
_LONG_WORDS: Final = sorted(word for word in _KNOWN | {"computer", "computo", "informatica"} if len(word) > 5)
_SIMILARITY_MIN: Final = 0.88
"""The minimum difflib similarity at which a word is treated as a misspelling of a known word."""


def kind_of(type_name: str) -> str:
    """Return `classroom`, `lab` or `LEFT_OUT`, based on the type's first known word. The default is `classroom`."""
    if _ENDS_IN_LEFT_OUT.fullmatch(type_name):
        return LEFT_OUT
    for word in words_in(type_name):
        if word in _LAB_WORDS or word.startswith(_LAB_STEMS):
            return LAB
        if word in _LEFT_OUT_WORDS:
            return LEFT_OUT
    return CLASSROOM


def closest_known_word(type_name: str) -> str | None:
    """Return the known word that a room type probably misspells.

    Return None if the type already has a word for a lab or an excluded room, or if no known word is similar.
    """
    for word in words_in(type_name):
        if word in _LAB_WORDS | _LEFT_OUT_WORDS or word.startswith(_LAB_STEMS):
            return None
        if word in _GENERIC_TYPES:
            continue
        if matches := get_close_matches(word, _LONG_WORDS, n=1, cutoff=_SIMILARITY_MIN):
            return matches[0]
    return None


def is_generic_room_type(type_name: str) -> bool:
    """Return whether a room type is just a word for classroom or lab, with no further detail."""
    return normalize_name(type_name) in _GENERIC_TYPES
