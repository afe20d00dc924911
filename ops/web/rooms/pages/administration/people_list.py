"""The rows of the page *People*."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field

from es.name_validation import fold_for_search
from nodes.rooms.principals import REQUESTER
from ops.cluster.grants.model import AccessGrant
from ops.text.roles import roles_in_words
from ops.text.translations import Translations
from ops.web.actions.account_names import person_key
from projections.rooms.directory.grants import FEED, LINK, PERSON
from projections.rooms.directory.people import Person
from projections.rooms.domain.accounts import account_of
from projections.rooms.history.store import RequestHistory


@dataclass
class ListedPerson:
    name: str
    logged: Person
    grants: list[AccessGrant] = field(default_factory=list)
    roles: str = ""
    is_configured: bool = False
    is_staff: bool = False

    @property
    def is_lecturer(self) -> bool:
        return not self.is_staff and not self.logged.is_blocked


def bears_person_name(grant: AccessGrant) -> bool:
    """Return whether a grant is named after its holder, like a link, a requester's token or a personal feed."""
    if grant.kind == FEED:
        return grant.subject == PERSON
    return grant.kind == LINK or REQUESTER in grant.keys or bool(account_of(grant.name))


def assigned_roles(name: str, logged: Person, configured: Mapping[str, Sequence[str]]) -> Sequence[str]:
    """Return a person's roles in the log, or else those in `[web.people]`."""
    if logged.is_blocked:
        return ()
    return logged.roles or configured.get(logged.account or name, ())


def search_people(
    history: RequestHistory,
    grants: Iterable[AccessGrant],
    configured: Mapping[str, Sequence[str]],
    query: str,
    faculties: Mapping[int, str],
    translate: Translations,
) -> list[ListedPerson]:
    """Return the people whose name or roles have every word of `query`: staff first, and by name."""
    directory = history.directory
    rows = {person.account: ListedPerson(person.account, person) for person in directory.list_people()}

    def row_of(name: str) -> ListedPerson:
        return rows.setdefault(person_key(name), ListedPerson(name, directory.person(name)))

    for grant in filter(bears_person_name, grants):
        row_of(grant.name).grants.append(grant)
    for name in configured:
        row_of(name).is_configured = True
    for name in (*history.owners, *history.list_instructors()):
        row_of(name)

    words = fold_for_search(query).split()
    matches = []
    lecturer = roles_in_words([str(REQUESTER)], faculties, translate)
    for row in rows.values():
        principals = set(assigned_roles(row.name, row.logged, configured))
        for grant in row.grants:
            principals.update(map(str, grant.principals))
        row.roles = roles_in_words(sorted(principals), faculties, translate)
        # Most lecturers have no assigned role, and get it by teaching. A configured user without one is listed with
        # the staff, so that an operator notices it.
        row.is_staff = bool(principals - {str(REQUESTER)}) or (row.is_configured and not principals)
        text = fold_for_search(f"{row.name} {row.roles} {lecturer if row.is_lecturer else ''}")
        if all(word in text for word in words):
            matches.append(row)
    return sorted(matches, key=lambda row: (not row.is_staff, fold_for_search(row.name)))
