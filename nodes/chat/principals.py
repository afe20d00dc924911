"""Principals (authenticated identities) of a chat cluster.

user:ana   censor:eva   advertiser:libreria   binder   lock:a   store:1   server:a   witness   operator:local
"""

from operator import not_
from typing import Final

from es.name_validation import is_filename_safe
from nodes.keys.principals import NODES, PEOPLE, Kinds, Principal, PrincipalKind, is_person_name

USER, CENSOR, ADVERTISER = "user", "censor", "advertiser"
PERSONS: Final = (USER, CENSOR, ADVERTISER)
"""Principal kinds that represent chat participants."""

LOCK, STORE = "lock", "store"
BINDER: Final = Principal("binder")

KINDS: Final[Kinds] = {
    **NODES,
    "binder": PrincipalKind(not_, "binder"),
    LOCK: PrincipalKind(is_filename_safe, "lock:NAME"),
    STORE: PrincipalKind(is_filename_safe, "store:NAME"),
    **PEOPLE,
    **{kind: PrincipalKind(is_person_name, f"{kind}:NAME") for kind in PERSONS},
}


def service_principal(name: str) -> Principal:
    """Return the principal of a configured service: `store-1` becomes `store:1`."""
    kind, _, instance = name.partition("-")
    return Principal(kind, instance)


MANAGER: Final = "manager"
LOCKS: Final = "locks"


def service_name_of(who: Principal) -> str:
    """Return the name under which a process registers with the name service.

    All servers share one name and all lock services another, because only one of each is active at a time.
    """
    return {"server": MANAGER, LOCK: LOCKS}.get(who.kind, f"{who.kind}-{who.name}")
