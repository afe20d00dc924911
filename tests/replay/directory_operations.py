"""Draw random changes of the directory, and random senders for any command. The primary may refuse either."""

from projections.rooms.decisions.expected_values import roles_digest, sessions_digest
from projections.rooms.directory import events
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.grants import FEED, LINK, PERSON, TOKEN, VISITOR_ROLE, Grant, grant_id_of
from projections.rooms.directory.import_answers import ROOM_LISTS
from projections.rooms.directory.left_out_rows import LeftOutRow, Remark
from projections.rooms.domain.attribution import COMMAND, CONSOLE, OIDC, PROXY, Attribution
from projections.rooms.domain.term_rules import REQUESTER_ROLE
from tests.property.bookings.operations import NotApplicable

WEIGHTS = {
    "create_link": 4, "create_token": 4, "create_feed": 2, "redeem_link": 3, "revoke_grants": 1,
    "revoke_key": 1, "add_faculties": 1, "choose_term": 1, "start_import": 2.5, "save_answers": 2.5,
    "leave_out_rows": 1,
    "save_mail_position": 2.5, "assign_roles": 3, "remove_person": 2, "bind_subject": 2.5, "clear_binding": 1,
    "clear_all_bindings": 0.5, "choose_time_zone": 2, "order_erasure": 3,
}  # fmt: skip
FACULTIES = (50, 51, 52)
OPERATORS = ("operator:ana", "operator:olga")
ACCOUNTS = ("eva@example.edu", "ivan@example.edu", "luis@example.edu", "zoe@example.edu")
NAMES = (*ACCOUNTS, "Eva@Example.edu", "Begoña")
ROLES = (
    *OPERATORS,
    REQUESTER_ROLE,
    *(f"faculty:{faculty_id}" for faculty_id in FACULTIES),
    *(f"program:{faculty_id}/*" for faculty_id in FACULTIES[:2]),
)
KEYS = ("", "key 1", "key 2", "key 3")


class RandomCommands:
    """The base of generators whose methods each return a command, or raise NotApplicable."""

    def __init__(self, random, campus):
        self._random, self._choice, self._campus, self._history = random, random.choice, campus, campus.history

    def _happens(self, probability):
        return self._random.random() < probability

    def _pick(self, candidates):
        if not (candidates := list(candidates)):
            raise NotApplicable
        return self._choice(candidates)

    def _some(self, candidates, least=1, most=3):
        """Return a random selection, in random order."""
        candidates = list(candidates)
        return tuple(self._random.sample(candidates, min(len(candidates), self._random.randint(least, most))))

    def _hash(self):
        return f"{self._random.getrandbits(256):064x}"

    def _text(self, prefix):
        return f"{prefix} {self._random.randrange(100)}"

    def _sender(self, role):
        """Return the attribution of a person, link or token that acts in a role, and usually has that role."""
        directory = self._history.directory
        grants = [grant for grant in directory.grants.values() if role in grant.principals]
        if grants and self._happens(0.4):
            grant = self._choice(grants)
            return Attribution(grant.name, grant.kind, grant.id, role=role)
        if role in OPERATORS and self._happens(0.7):
            return Attribution(self._choice(["root", "registrar"]), self._choice([COMMAND, CONSOLE]), role=role)
        names = [name for name in NAMES if self._may_act(directory.person(name), role) or self._happens(0.1)]
        channel = self._choice([PROXY, OIDC])
        return Attribution(self._pick(names), channel, role=role)

    @staticmethod
    def _may_act(person, role):
        return not person.is_blocked and (not person.roles or role in (*person.roles, REQUESTER_ROLE))


class DirectoryOperations(RandomCommands):
    """Each public method returns a `ChangeDirectory`."""

    def create_link(self):
        link = self._grant(LINK)
        if self._happens(0.3):  # a link that is copied from a file may be in use already
            link = link._replace(redeemed_us=link.created_us + 1, session_hash=self._hash())
        return self._command(events.GrantCreated(link))

    def create_token(self):
        token = self._grant(TOKEN)
        if self._happens(0.15):
            token = token._replace(scope=((VISITOR_ROLE, ""),))
        return self._command(events.GrantCreated(token._replace(name=self._choice([token.name, self._text("sis")]))))

    def create_feed(self):
        subject = self._choice(["room", "program", PERSON, PERSON])
        name = self._choice(ACCOUNTS) if subject == PERSON else self._text(subject)
        return self._command(events.GrantCreated(self._grant(FEED)._replace(name=name, subject=subject, scope=())))

    def redeem_link(self):
        link = self._pick(grant for grant in self._grants() if grant.kind == LINK and not grant.session_hash)
        return self._command(events.LinkRedeemed(link.id, self._hash(), self._expiry_us()))

    def revoke_grants(self):
        grant_ids = [grant.id for grant in self._grants()] + [grant_id_of(self._hash())]
        return self._command(events.GrantsRevoked(self._some(grant_ids), self._text("reason")))

    def revoke_key(self):
        keys = [key for grant in self._grants() for key in grant.scope if key[1]]
        return self._command(events.KeyRevoked(*self._pick(keys)))

    def add_faculties(self):
        faculty_ids = self._some([*FACULTIES, *range(60, 66)])
        return self._command(events.FacultiesAdded(tuple((each, f"F{each}") for each in faculty_ids)))

    def choose_term(self):
        return self._command(events.CurrentTermChosen(self._choice([*self._history.terms, self._text("next term")])))

    def choose_time_zone(self):
        return self._command(events.TimeZoneChosen(self._choice(["UTC", "America/Bogota", "Asia/Tokyo"])))

    def start_import(self):
        term, digest = self._choice(["2031-1", "2031-2"]), self._choice(["", self._hash()])
        start = events.ImportStarted(self._campus.new_id(), term, self._some(FACULTIES), digest)
        return self._command(start._replace(file_sha256=self._choice(["", self._hash()])))

    def leave_out_rows(self):
        faculty_id = self._choice(FACULTIES)
        remarks = (Remark(self._choice(["unclear_day", "no_hours"]), (self._text("day"), self._text("reading"))),)
        rows = (
            LeftOutRow(faculty_id, self._text("Art"), "T 8-10", remarks=remarks),
            LeftOutRow(0, "", has_booking=True, cause="released"),
        )
        term, list_name = self._choice(["2031-1", "2031-2"]), self._choice(["", self._text("list")])
        rows = rows[: self._choice([0, 1, 2])]
        return self._command(events.RowsLeftOut(term, faculty_id, list_name, rows, len(rows) // 2, not list_name))

    def save_answers(self):
        header, columns = self._choice(["header 1", "header 2"]), self._choice(["", "program,-", "-,program,seats"])
        meanings = tuple(
            (column, self._text("value"), self._choice(["lab", "skip", ""]))
            for column in self._some(["Type", "Mode", "Status"], 0, 2)
        )
        faculty_ids = (ROOM_LISTS,) if self._happens(0.15) else tuple(sorted(self._some(FACULTIES)))
        answers = events.ImportAnswersSaved(header, faculty_ids, columns, meanings)
        if self._happens(0.5):
            answers = answers._replace(
                titles=(self._text("Course"), self._text("Type")), lists_exams=self._happens(0.5)
            )
            if self._happens(0.6):
                tables = ((0, "program"), (1, "status")), ((1, "program"), (0, "group")), ((0, "code"),)
                answers = answers._replace(tables=tables[len(meanings) :])
        if self._happens(0.5):
            week_numbers = self._choice(["", "teaching", "2031-01-06"])
            answers = answers._replace(list_name=self._choice(["", self._text("evening")]), week_numbers=week_numbers)
        return self._command(answers)

    def save_mail_position(self):
        previous = self._history.directory.mail_position
        if previous is None or previous.is_finished:
            first_seq = (previous.last_seq if previous else 0) + self._random.randint(1, 5)
            seqs = first_seq, first_seq + self._random.randrange(5)
        else:
            seqs = previous.first_seq, previous.last_seq
        position = events.MailPositionSaved(
            self._choice(["cluster", "cluster", "restored cluster"]),
            self._choice("aab"),
            self._choice([1, 2_000, 300_000]),
            *seqs,
            recipient=self._choice(["", *ACCOUNTS]),
            deferred=self._some(ACCOUNTS, 0, 2),
            is_finished=self._happens(0.5),
        )
        return self._command(position)

    def assign_roles(self):
        blocked = [account for account in ACCOUNTS if self._history.directory.person(account).is_blocked]
        account = self._choice(blocked or ACCOUNTS)
        command = self._command(events.RolesAssigned(account, self._some(ROLES, 0, 3)))
        return command._replace(expected=roles_digest(self._history.directory.person(account)))

    def remove_person(self):
        # Prefer those who have several grants, because the order in which these end is part of the state.
        holders = [name for grant in self._grants() for name in (grant.name, grant.creator) if name in ACCOUNTS]
        account = self._choice([*holders, *ACCOUNTS])
        kept = self._some((grant.id for grant in self._grants() if grant.creator == account), 0, 2)
        return self._command(events.PersonRemoved(account, kept))

    def bind_subject(self):
        return self._command(events.SubjectBound(self._choice(ACCOUNTS), self._hash()))

    def clear_binding(self):
        people = self._history.directory.people.values()
        return self._command(events.BindingCleared(self._pick(each.account for each in people if each.subject_hash)))

    def clear_all_bindings(self):
        return self._command(events.AllBindingsCleared())

    def sign_out(self):
        account = self._choice(ACCOUNTS)
        generation = self._history.directory.person(account).session_generation
        return self._command(events.SessionsEnded(account))._replace(expected=sessions_digest(generation))

    def order_erasure(self):
        """No message can carry `is_done`. It stands for the order in a rewritten log."""
        account = self._pick(account for account in ACCOUNTS if self._history.directory.person(account).is_blocked)
        return self._command(events.ErasureOrdered(account, self._some(["Eva", "Gil", "Zoe"], 0), self._happens(0.4)))

    def _command(self, change):
        if self._happens(0.3):
            return ChangeDirectory(self._campus.new_id(), change, self._choice(["web:a", "web:b"]))
        sender = self._sender(self._choice(OPERATORS))
        return ChangeDirectory(self._campus.new_id(), change, sender.role, sender)

    def _grants(self):
        return self._history.directory.grants.values()

    def _grant(self, kind):
        secret_hash = self._hash()
        return Grant(
            grant_id_of(secret_hash),
            kind,
            self._choice(NAMES),
            secret_hash,
            scope=tuple((role, self._choice(KEYS)) for role in self._some(ROLES, 1, 4)),
            creator=self._choice([*NAMES, ""]),
            machine=self._choice(["a", "b"]),
            created_us=self._history.head.ts_us,
            expires_us=self._expiry_us(),
        )

    def _expiry_us(self):
        """Return never, or a time that a history reaches, or one that it does not."""
        return self._choice([0, *(self._history.head.ts_us + seconds * 1_000_000 for seconds in (2, 86_400))])
