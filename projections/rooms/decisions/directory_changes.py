"""Decide changes of the directory.

No transaction id is stored, so a retry is recognized only by its content, and a late retry can overwrite a newer
change. Field formats are checked when the message is decoded.
"""

from es.limits import DECISION_EVENTS_MAX
from es.machine import Accepted, Decision, Event, ReadResult, Refused
from projections.rooms import commands
from projections.rooms.commands import Result
from projections.rooms.decisions.field_validation import term_reason, truncate_reason
from projections.rooms.decisions.results import invalid_result
from projections.rooms.directory import events
from projections.rooms.directory.commands import (
    INVALID_GRANT,
    NOT_ACTIVATED,
    NOT_ACTIVATED_REASON,
    REMOVED_REASON,
    SUPERSEDED,
    ChangeDirectory,
)
from projections.rooms.directory.format_levels import (
    NEWEST_LEVEL,
)
from projections.rooms.directory.grants import FEED_REPLACED, GRANTS_EVER_MAX, GRANTS_MAX, LINK, Grant
from projections.rooms.directory.import_answers import with_saved_answers
from projections.rooms.directory.people import PEOPLE_MAX, Person
from projections.rooms.directory.state import Directory
from projections.rooms.domain.attribution import COMMAND, CONSOLE, Attribution
from projections.rooms.domain.event_declarations import lowest_version, required_level
from projections.rooms.domain.limits import Quotas
from projections.rooms.domain.name_matching import normalize_name
from projections.rooms.domain.term_rules import OPERATOR_ROLE, OWNER_REMOVED, owner_of
from projections.rooms.domain.transaction_ids import request_id_of
from projections.rooms.event_encoding import event_of, with_stamp
from projections.rooms.events import Rejected, faculty_actor, is_operator
from projections.rooms.state.write_model import WriteModel


class _InvalidChange(Exception):
    """A change is refused. The arguments are the result's code and reason."""


def decide_directory_change(state: WriteModel, quotas: Quotas, command: ChangeDirectory, now_us: int) -> Decision:
    """Decide a change. A success always has a receipt, up to which a reader must read the log to see the change."""
    transaction_id = command.transaction_id
    version, _ = lowest_version(command.change)
    if state.directory.format_level < required_level(type(command.change), version):
        return ReadResult(invalid_result(transaction_id, NOT_ACTIVATED, NOT_ACTIVATED_REASON))
    if isinstance(command.change, events.ErasureOrdered):
        return _order_erasure(state.directory, command, command.change)
    try:
        revocations = _replace_personal_feed(state.directory, command)
        record = _build_change_event(state, quotas, command.change, now_us)
    except _InvalidChange as error:
        code, reason = error.args
        if code == commands.LIMIT_REACHED:
            return Refused(Result(transaction_id, commands.UNAVAILABLE, code, reason))
        return ReadResult(invalid_result(transaction_id, code, truncate_reason(reason)))
    success = Result(transaction_id, commands.ACCEPTED)
    if isinstance(record, events.ImportStarted) and _stops_superseded_import(state.directory, command):
        # Without faculties it stops no import. As an event of the undo, it still reopens the dismissed denials.
        record = record._replace(faculty_ids=())
    if record is None:
        return ReadResult(success, state.directory.seq)
    changes = [event_of(each, command.actor, request_id_of(transaction_id)) for each in (*revocations, record)]
    withdrawals = _withdraw_requests(state, record.account) if isinstance(record, events.PersonRemoved) else []
    # A removal comes last, because operators may remove themselves, and can cause no event after that.
    return Accepted((*withdrawals, *changes), success)


def _build_change_event(
    state: WriteModel, quotas: Quotas, change: events.DirectoryChange, now_us: int
) -> events.DirectoryChange | None:
    """Return the event to log, or None if the change is already in effect. Raises _InvalidChange."""
    directory = state.directory
    match change:
        case events.FormatLevelRaised():
            if change.level > NEWEST_LEVEL:
                reason = f"the primary supports format levels up to {NEWEST_LEVEL}; upgrade the servers first"
                raise _InvalidChange(commands.BAD_FIELD, reason)
            return change if change.level > directory.format_level else None
        case events.GrantCreated():
            return _create_grant(directory, change.grant, now_us)
        case events.LinkRedeemed():
            return _redeem_link(directory, change, now_us)
        case events.GrantsRevoked():
            return _revoke_grants(directory, change)
        case events.KeyRevoked():
            return None if (change.principal, change.fingerprint) in directory.revoked_keys else change
        case events.FacultiesAdded():
            return _add_faculties(state, quotas, change)
        case events.CurrentTermChosen():
            _require_term_not_closed(state, change.term)
            return None if change.term == directory.current_term else change
        case events.TimeZoneChosen():
            return None if change.zone == directory.time_zone else change
        case events.ImportStarted():
            _require_term_not_closed(state, change.term)
            return _start_import(directory, change)
        case events.ImportAnswersSaved():
            is_in_effect = set(with_saved_answers(directory.import_answers, change)) == set(directory.import_answers)
            return None if is_in_effect else change
        case events.RowsLeftOut():
            _require_term_not_closed(state, change.term)
            return change  # only the history has the earlier rows, so the sender compares them
        case events.MailPositionSaved():
            _check_mail_position(directory, change, now_us)
            return change  # even an equal position is logged, because it renews the lease
        case events.RolesAssigned():
            person = _find_or_admit_person(directory, change.account)
            roles = tuple(sorted(set(change.roles)))
            return change._replace(roles=roles) if person.is_blocked or roles != person.roles else None
        case events.PersonRemoved():
            return _remove_person(state, change)
        case events.SubjectBound():
            return _bind_subject(directory, change)
        case events.BindingCleared():
            return change if directory.person(change.account).subject_hash else None
        case events.AllBindingsCleared():
            return change if any(person.subject_hash for person in directory.people.values()) else None
        case events.SessionsEnded():
            # A blocked person has no sessions. The command's `expected` keeps a retry from ending later ones.
            return None if _find_or_admit_person(directory, change.account).is_blocked else change
        case events.ErasureOrdered():
            raise AssertionError("an order has its own decision")


def _order_erasure(directory: Directory, command: ChangeDirectory, order: events.ErasureOrdered) -> Decision:
    """Decide an order. The receipt has its event number, also for a retry."""
    transaction_id = command.transaction_id
    if not is_operator(command.actor):
        return ReadResult(invalid_result(transaction_id, commands.FORBIDDEN, "only an operator may order an erasure"))
    if order.account not in directory.people or not directory.person(order.account).is_blocked:
        return ReadResult(invalid_result(transaction_id, commands.CONFLICT, "the person is active; remove them first"))
    success = Result(transaction_id, commands.ACCEPTED)
    seq, names = directory.pending_erasures.get(order.account, (0, None))
    if names == order.names:
        return ReadResult(success, seq)
    return Accepted((event_of(order, command.actor, request_id_of(transaction_id)),), success)


def _find_or_admit_person(directory: Directory, account: str) -> Person:
    if account not in directory.people and len(directory.people) >= PEOPLE_MAX:
        raise _InvalidChange(commands.LIMIT_REACHED, f"lifetime limit of {PEOPLE_MAX} people reached; use a link")
    return directory.person(account)


def _remove_person(state: WriteModel, change: events.PersonRemoved) -> events.PersonRemoved | None:
    if not _find_or_admit_person(state.directory, change.account).is_blocked:
        return change
    has_leftovers = state.directory.grants_ended_by(change) or _withdraw_requests(state, change.account)
    return change if has_leftovers else None


def _withdraw_requests(state: WriteModel, account: str) -> list[Event]:
    """Return the events that withdraw a person's pending requests, as many as fit beside the removal."""
    withdrawals = []
    for _, term in sorted(state.terms_with_rules.items()):
        for key, _request in term.requests.of_owner(account):
            if (hold := state.holds.find(*key)) is not None:
                withdrawals.append(owner_removed_event(hold.reserved.faculty_id, hold.request_id))
    return withdrawals[: DECISION_EVENTS_MAX - 1]


def owner_removed_event(faculty_id: int, request_id: str | bytes) -> Event:
    """Return the event that withdraws a removed person's pending request."""
    event = event_of(Rejected(faculty_id), faculty_actor(faculty_id), request_id)
    return with_stamp(event, cause=OWNER_REMOVED, role=OPERATOR_ROLE)


def _bind_subject(directory: Directory, change: events.SubjectBound) -> events.SubjectBound | None:
    person = _find_or_admit_person(directory, change.account)
    if person.is_blocked:
        raise _InvalidChange(INVALID_GRANT, REMOVED_REASON)
    if person.subject_hash not in ("", change.subject_hash):
        reason = "the account is bound to another user of the identity provider; ask an operator to clear the binding"
        raise _InvalidChange(commands.CONFLICT, reason)
    return None if person.subject_hash else change


def _create_grant(directory: Directory, grant: Grant, now_us: int) -> events.GrantCreated | None:
    if grant.id in directory.revoked:
        raise _InvalidChange(INVALID_GRANT, f"the {grant.kind} was revoked; create a new one")
    if (existing := directory.grants.get(grant.id)) is not None:
        if existing.secret_hash != grant.secret_hash:
            raise _InvalidChange(commands.CONFLICT, "another grant has the same id; try again with a new secret")
        return None
    if account := directory.find_blocked_holder(grant.kind, grant.name, grant.creator):
        raise _InvalidChange(commands.CONFLICT, f"{account} was removed; run `aulario people add` first")
    if grant.is_expired(now_us):
        raise _InvalidChange(INVALID_GRANT, f"the {grant.kind} has expired; create a new one")
    # A grant that is copied from a file may depend on a key that was revoked in the meantime.
    scope = tuple(key for key in grant.scope if key not in directory.revoked_keys)
    if scope != grant.scope and (grant.kind == LINK or not scope):
        raise _InvalidChange(INVALID_GRANT, f"the key of the {grant.kind} was revoked; create a new one")
    count = directory.grant_counts[grant.kind]
    if grant.kind == LINK:
        count -= len(directory.expired_links(now_us))
    if count >= GRANTS_MAX[grant.kind]:
        reason = f"limit of {GRANTS_MAX[grant.kind]} {grant.kind}s reached; revoke those that are no longer used"
        raise _InvalidChange(commands.LIMIT_REACHED, reason)
    _check_grant_id_limit(directory, 1)
    return events.GrantCreated(grant._replace(scope=scope))


def _replace_personal_feed(directory: Directory, command: ChangeDirectory) -> list[events.GrantsRevoked]:
    """If a command creates a personal feed, check it, and return the revocation of the person's previous feed."""
    if not isinstance(command.change, events.GrantCreated) or not command.change.grant.is_personal_feed:
        return []
    feed = command.change.grant
    sender = command.attribution or Attribution()
    if link := directory.grants.get(sender.grant_id):
        sender = Attribution(link.name, link.kind)
    # After a restore, a command or the web interface itself creates everyone's feeds again.
    if sender.via not in ("", COMMAND, CONSOLE) and owner_of(sender.name) != feed.name:
        raise _InvalidChange(commands.FORBIDDEN, "cannot create another person's feed; ask them to sign in")
    if (previous := directory.personal_feed(feed.name)) is None:
        return []
    # Revoked ids are kept permanently, and a lecturer must not be able to use up those that sign-in links need.
    if len(directory.revoked) >= GRANTS_EVER_MAX // 2:
        raise _InvalidChange(commands.LIMIT_REACHED, "too many feeds were replaced; ask an operator to revoke yours")
    return [events.GrantsRevoked((previous.id,), FEED_REPLACED)]


def _check_grant_id_limit(directory: Directory, count: int) -> None:
    if count and len(directory.grants) + len(directory.revoked) + count > GRANTS_EVER_MAX:
        reason = f"lifetime limit of {GRANTS_EVER_MAX} grants reached; use an existing link, token or feed"
        raise _InvalidChange(commands.LIMIT_REACHED, reason)


def _redeem_link(directory: Directory, change: events.LinkRedeemed, now_us: int) -> events.LinkRedeemed | None:
    link = directory.grants.get(change.grant_id)
    if link is None or link.kind != LINK or link.is_expired(now_us):
        raise _InvalidChange(INVALID_GRANT, "the link is unknown, expired or revoked; ask for a new one")
    if link.session_hash == change.session_hash:
        return None
    if link.session_hash:
        raise _InvalidChange(INVALID_GRANT, "the link was already used; ask for a new one")
    return change


def _revoke_grants(directory: Directory, change: events.GrantsRevoked) -> events.GrantsRevoked | None:
    grant_ids = tuple(grant_id for grant_id in dict.fromkeys(change.grant_ids) if grant_id not in directory.revoked)
    _check_grant_id_limit(directory, sum(grant_id not in directory.grants for grant_id in grant_ids))
    return change._replace(grant_ids=grant_ids) if grant_ids else None


def _add_faculties(state: WriteModel, quotas: Quotas, change: events.FacultiesAdded) -> events.FacultiesAdded | None:
    names = state.faculties | state.directory.faculties
    ids = {normalize_name(name): faculty_id for faculty_id, name in sorted(names.items())}
    added = {}
    for faculty_id, name in change.faculties:
        if names.setdefault(faculty_id, name) != name:
            reason = f"the id {faculty_id} belongs to the faculty {names[faculty_id]}; choose another id"
            raise _InvalidChange(commands.CONFLICT, reason)
        if (other_id := ids.setdefault(normalize_name(name), faculty_id)) != faculty_id:
            raise _InvalidChange(commands.CONFLICT, f"the faculty {name} already has the id {other_id}; use that id")
        if faculty_id not in state.directory.faculties:
            added[faculty_id] = name
    if added and len(names) > quotas.faculties_max:
        reason = f"limit of {quotas.faculties_max} faculties reached; use an existing faculty"
        raise _InvalidChange(commands.LIMIT_REACHED, reason)
    return events.FacultiesAdded(tuple(added.items())) if added else None


def _require_term_not_closed(state: WriteModel, term: str) -> None:
    if term in state.closed_terms:
        raise _InvalidChange(commands.TERM_CLOSED, term_reason("the term (semester)", term, "is closed"))


def _start_import(directory: Directory, change: events.ImportStarted) -> events.ImportStarted | None:
    # A delayed retry must not take the term back from the later import.
    if change.import_id in directory.superseded_imports:
        raise _InvalidChange(SUPERSEDED, "a later import has superseded this one; start it again with a new id")
    latest_ids = {directory.latest_imports.get((change.term, faculty_id)) for faculty_id in change.faculty_ids}
    if latest_ids == {change.import_id}:
        return None
    return change


def _stops_superseded_import(directory: Directory, command: ChangeDirectory) -> bool:
    """Return whether an undo's empty import arrives after a newer import, which it must not supersede."""
    return command.attribution is not None and command.attribution.undone_import_id in directory.superseded_imports


def _check_mail_position(directory: Directory, position: events.MailPositionSaved, now_us: int) -> None:
    previous = directory.mail_position
    if previous is None or previous.cluster_id != position.cluster_id:
        return
    if position.sender != previous.sender and now_us < directory.mail_lease_end_us:
        raise _InvalidChange(commands.CONFLICT, f"the web interface {previous.sender} is sending the mail; try later")
    if (position.first_seq, position.last_seq) == (previous.first_seq, previous.last_seq):
        is_in_order = _progress_in_range(position) >= _progress_in_range(previous)
    else:
        is_in_order = previous.is_finished and position.first_seq > previous.last_seq
    if not is_in_order:
        raise _InvalidChange(commands.CONFLICT, "the mail position does not follow the saved one; read the log again")


def _progress_in_range(position: events.MailPositionSaved) -> tuple[bool, str, int]:
    return position.is_finished, position.recipient, -len(position.deferred)
