"""Revoke grants for a signed-in person."""

from collections.abc import Sequence

from ops.cluster.grants.model import AccessGrant
from ops.web.authentication import SignedInUser, UserSessions
from projections.rooms.directory.grants import LINK, PERSON, TOKEN


def revoke_grants(people: UserSessions, person: SignedInUser, grants: Sequence[AccessGrant]) -> bool:
    """Revoke grants like `GrantStore.revoke`, and record each in the audit trail."""
    if not grants:
        return True
    is_shared = people.grants.revoke(grants, person.attribution)
    for grant in grants:
        if grant.kind == LINK:
            people.record_in_audit_trail(person, "revoked a sign-in link", whose=grant.name)
        elif grant.kind == TOKEN:
            people.record_in_audit_trail(person, "revoked an API token", token=grant.name)
        elif grant.subject == PERSON:
            people.record_in_audit_trail(person, "revoked a personal feed", feed=grant.id, whose=grant.name)
        else:
            people.record_in_audit_trail(
                person, "revoked a calendar feed", feed=grant.id, **{grant.subject: grant.name}
            )
    return is_shared
