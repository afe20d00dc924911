"""The mail addresses of requesters, instructors and a faculty's staff."""

from collections.abc import Iterable, Mapping

from nodes.config.mail import is_mail_address
from projections.rooms.directory.grants import LINK
from projections.rooms.directory.state import Directory
from projections.rooms.domain.accounts import account_of
from projections.rooms.events import faculty_actor, is_operator


def address_of_person(name: str, domain: str | None) -> str | None:
    address = name if "@" in name or domain is None else f"{name}@{domain}"
    return address if is_mail_address(address) else None


def staff_addresses(
    directory: Directory,
    configured_people: Mapping[str, Iterable[str]],
    faculty_id: int,
    domain: str | None,
    now_us: int,
) -> list[str]:
    """Return the addresses of a faculty's coordinators or, if it has none, of the operators."""
    roles_by_name = {name.lower(): set(roles) for name, roles in configured_people.items()}
    roles_by_name |= {account: set(person.roles) for account, person in directory.people.items() if person.roles}
    for grant in directory.grants.values():
        # A link's name is free text, so appending the domain could give a stranger's address.
        if grant.kind == LINK and not grant.is_expired(now_us) and (account := account_of(grant.name)):
            roles_by_name.setdefault(account, set()).update(grant.principals)

    coordinators = set()
    operators = set()
    for name, roles in roles_by_name.items():
        address = address_of_person(name, domain)
        if address is None or directory.person(address).is_blocked:
            continue
        if any(map(is_operator, roles)):
            operators.add(address)
        elif faculty_actor(faculty_id) in roles:
            coordinators.add(address)
    return sorted(coordinators or operators)
