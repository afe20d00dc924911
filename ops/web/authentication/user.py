"""The signed-in person, whichever way they signed in."""

from typing import Final, NamedTuple

from nodes.rooms.principals import EVERY_PROGRAM, REQUESTER, Principal, faculty
from ops.cluster.grants.model import ROLES, AccessGrant
from ops.services.plans import Actor
from projections.rooms.domain import term_rules
from projections.rooms.domain.accounts import account_of
from projections.rooms.domain.attribution import CONSOLE, OIDC, PROXY, Attribution
from projections.rooms.queries.visibility import UNRESTRICTED, Reader

NO_ROLE: Final = "no_role"
BLOCKED: Final = "blocked"
OTHER_SUBJECT: Final = "other_subject"


class OidcSession(NamedTuple):
    """The contents of a session's cookie. `generation` is the account's `session_generation` at sign-in."""

    id: str
    account: str
    subject_hash: str
    has_requester_claims: bool
    generation: int
    expires_s: int


class SignedInUser(NamedTuple):
    """The holder of a `grant`, a console session tied to the key of `principal`, or a `name` from a proxy or provider.

    `code_hash` identifies the link that began a session. `role_sources` are the entries that gave a `name` its roles,
    so that a change ends the person's open connections. With a `refusal`, the room pages treat the person as a visitor.
    """

    principal: Principal | None
    fingerprint: str
    identities: tuple[Principal, ...]
    name: str | None = None
    other_keys: tuple[tuple[Principal, str], ...] = ()
    grant: AccessGrant | None = None
    code_hash: str = ""
    role_sources: tuple[object, ...] = ()
    oidc_session: OidcSession | None = None
    oidc_cookie: str = ""
    refusal: str = ""

    @property
    def is_from_proxy(self) -> bool:
        return self.attribution.via == PROXY

    @property
    def audit_name(self) -> str:
        """The name under which the person's actions are recorded."""
        return self.name or (self.grant.name if self.grant else str(self.principal))

    @property
    def account(self) -> str:
        """The person's full address in lower case. It is empty if their name is no address."""
        return account_of(self.grant.name if self.grant else self.name or "")

    @property
    def grant_id(self) -> str | None:
        """The id of the person's link or token. Other sessions have none."""
        return self.grant.id if self.grant else None

    @property
    def attribution(self) -> Attribution:
        """How the log names this person."""
        if self.grant is not None:
            return Attribution(self.grant.name, self.grant.kind, self.grant.id)
        if self.oidc_session is not None:
            return Attribution(self.audit_name, OIDC)
        return Attribution(self.audit_name, CONSOLE if self.name is None else PROXY)

    @property
    def actor(self) -> Actor:
        """This person, for the use cases."""
        name = f"the {self.grant.kind} {self.grant.name}" if self.grant else self.audit_name
        return Actor(self.identities, name, self.owner)

    @property
    def operator(self) -> Principal | None:
        """The operator that this person may act as, or None."""
        return next((identity for identity in self.identities if identity.kind == "operator"), None)

    @property
    def is_requester(self) -> bool:
        """Whether this person may only ask for rooms. A requester has no other role."""
        return REQUESTER in self.identities

    @property
    def is_staff(self) -> bool:
        """Whether this person is an operator, a reader or a coordinator."""
        return not self.is_requester and any(identity.kind in ROLES for identity in self.identities)

    @property
    def owner(self) -> str:
        """The owner of a requester's bookings. It is empty for other people."""
        return term_rules.owner_of(self.attribution.name) if self.is_requester else ""

    @property
    def reader(self) -> Reader:
        """This person, for deciding which personal data they see."""
        if not self.is_staff:
            return Reader(self.owner)
        if any(identity.kind in ("operator", "auditor") for identity in self.identities):
            return UNRESTRICTED
        names = [identity.name for identity in self.identities if identity.kind in ("faculty", "program")]
        faculty_ids = frozenset(int(name.partition("/")[0]) for name in names)
        return Reader(self.account, is_staff=True, faculty_ids=faculty_ids)

    @property
    def role(self) -> str:
        """The role in which a term's rules apply to this person."""
        if self.is_requester:
            return term_rules.REQUESTER_ROLE
        return term_rules.OPERATOR_ROLE if self.operator else term_rules.FACULTY_ROLE

    def actor_for_faculty(self, faculty_id: int) -> Principal | None:
        """Return the identity with which to change a faculty's requests: an operator, the faculty, or None."""
        return self.operator or (faculty(faculty_id) if self.may_act_as(faculty(faculty_id)) else None)

    def may_act_as(self, identity: Principal) -> bool:
        """Return whether this person may act as the identity `identity`.

        A faculty-wide program key covers each program.
        """
        faculty_id = identity.name.partition("/")[0]
        return identity in self.identities or (
            identity.kind == "program" and Principal("program", f"{faculty_id}/{EVERY_PROGRAM}") in self.identities
        )
