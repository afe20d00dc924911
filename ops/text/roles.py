"""Name the roles of a person or link."""

from collections.abc import Collection, Mapping
from typing import Final

from ops.text.translations import Translations

OPERATOR, READER, COORDINATOR, REQUESTER = "operador", "lector", "coordinador", "solicitante"
"""The keys of the texts `access.roles`, and the values of the forms' field `rol`."""

ROLE_OF_KIND: Final = {"operator": OPERATOR, "auditor": READER, "faculty": COORDINATOR, "requester": REQUESTER}


def roles_in_words(principals: Collection[str], faculties: Mapping[int, str], translate: Translations) -> str:
    phrases = []
    for principal in principals:
        kind, _, name = principal.partition(":")
        if kind == "faculty":
            phrases.append(translate("access.coordinator_of", faculty=faculties.get(int(name), principal)))
        elif kind in ROLE_OF_KIND:
            phrases.append(translate(f"access.roles.{ROLE_OF_KIND[kind]}"))
        elif f"faculty:{name.partition('/')[0]}" not in principals:  # a coordinator's programs need no mention
            phrases.append(principal)
    return ", ".join(phrases) or translate("access.no_role")
