"""What an imported request records about its row, so that the next import can tell who changed what."""

from functools import lru_cache
from hashlib import blake2b
from typing import Final, NamedTuple

from projections.rooms.domain.enrolled_counts import EnrolledCounts, format_counts, parse_counts
from projections.rooms.domain.meeting_times import (
    Hours,
    Weeks,
    hour_texts,
    is_weekly,
    parse_meeting_times,
    parse_week_ranges,
    week_texts,
)
from projections.rooms.domain.requirements import (
    ANY,
    DatedSpan,
    NamedTexts,
    Requirements,
    dated_span_text,
    parse_dated_span,
)

_DETAIL: Final = "#"
"""Precedes a detail's name in the stored form."""

_NO_ID: Final = "-"
_ENROLLED: Final = "enrolled"

MEANS_LAB, MEANS_WEEKS, MEANS_TEXT = "lab", "weeks", "text"
FIELD_BY_MEANING: Final = {MEANS_LAB: "rooms", MEANS_WEEKS: "dates"}
"""The field of a row, as in `ImportedRequest.stated`, that each kind of meaning decides."""

KEPT, NOT_KEPT, KEPT_LATER = "yes", "no", "later"
"""The values of `Origin.rooms_kept`. KEPT_LATER means that the row named its room before the list's rooms were kept, so
that only a new room moves the booking.
"""

QUESTION, PERSONAL_DIGESTS, ANSWER = QUESTION_KEYS = "question", "question_digests", "answer"
"""The keys under which a `Question` is stored."""


class Origin(NamedTuple):
    """The key and the values of a row, as of its last import. It is stored as `Requirements.origin`.

    - `times`: the row's meetings (`stated_times`)
    - `needs`, `details`, `accounts`: digests, which suffice to notice a change and do not repeat personal details
    - `members`: the faculty id and enrollment of each cross-listed section, in the order of their names
    - `list_name`, `row_id`: the name that the user gave the list, and the row's own id
    - `replaces`: the events that decided the row's earlier requests
    - `is_beside_classes`: the row is an exam or another event in a list that also has weekly classes
    - `name`: the section's name in the row; empty if it is the request's own
    - `room`: the room that the row named, if the list's rooms were kept
    - `room_counts`: the row's numbers of classrooms and labs, only if the request was made by hand for a denied row
    - `meanings`: the kinds of meaning that the user gave the row's values, and a digest of their weeks and texts
    - `sources`: if it has meanings, the keys of the sections that the row names without them
    - `rooms_kept`: whether the list's rooms were kept; empty in logs from before format level 6
    - `question`: the stored form of a `Question`, if an import could not apply the row
    - `is_unfinished`: the row has returned to its list, and its new booking does not have all the old one's edits yet
    - `awaits_rooms`: it is still to get the rooms that were chosen for its predecessors, which their release frees
    - `further_ids`: the row id of each further cross-listed section, or ""; empty if none was recorded
    - `enrolled`: the students who are actually enrolled in each section, whereas `seats` may be a limit
    """

    times: Requirements
    seats: int = 0
    needs: str = ""
    details: NamedTexts = ()
    members: tuple[tuple[int, int], ...] = ()
    list_name: str = ""
    row_id: str = ""
    replaces: tuple[int, ...] = ()
    is_beside_classes: bool = False
    name: str = ""
    room: str = ""
    room_counts: tuple[int, ...] = ()
    accounts: str = ""
    meanings: tuple[str, ...] = ()
    sources: tuple[str, ...] = ()
    rooms_kept: str = ""
    question: NamedTexts = ()
    is_unfinished: bool = False
    awaits_rooms: bool = False
    further_ids: tuple[str, ...] = ()
    enrolled: EnrolledCounts = ()

    @property
    def has_kept_rooms(self) -> bool:
        return bool(self.room) or self.rooms_kept == KEPT

    def id_of_member(self, position: int) -> str:
        """Return the row id of the section at this index of a class's names, or "" if it is unknown."""
        row_ids = self.row_id, *self.further_ids
        return row_ids[position] if position < len(row_ids) else ""

    @staticmethod
    def of(requirements: Requirements) -> Origin:
        """Return the values of a row with these requirements."""
        needs = short_digest("\n".join(sorted(requirements.needs)))
        details = tuple((name, short_digest(text)) for name, text in requirements.details if text)
        origin = Origin(stated_times(requirements), requirements.seats, needs, details)
        return origin.with_instructors(requirements)

    def with_instructors(self, requirements: Requirements) -> Origin:
        """Record the accounts and, in a second digest, their periods if there are any."""
        origin = self.with_accounts(requirements.accounts)
        if not requirements.assignments:
            return origin
        return origin._replace(accounts=f"{origin.accounts} {short_digest(repr(requirements.assignments))}")

    def has_accounts(self, accounts: tuple[str, ...]) -> bool:
        """Return whether the row named these accounts, whatever their meetings."""
        return self.accounts.partition(" ")[0] == short_digest(" ".join(accounts))

    def with_accounts(self, accounts: tuple[str, ...]) -> Origin:
        return self._replace(accounts=short_digest(" ".join(accounts))) if accounts or self.accounts else self

    def to_stored(self) -> NamedTexts:
        texts = {
            "seats": str(self.seats),
            "needs": self.needs,
            "members": " ".join(f"{faculty_id}:{seats}" for faculty_id, seats in self.members),
            "list": self.list_name,
            "id": self.row_id,
            "replaces": " ".join(map(str, self.replaces)),
            "beside_classes": "yes" if self.is_beside_classes else "",
            "name": self.name,
            "room": self.room,
            "room_counts": " ".join(map(str, self.room_counts)),
            "accounts": self.accounts,
            "meanings": " ".join(self.meanings),
            "sources": " ".join(self.sources),
            "rooms_kept": self.rooms_kept,
            "unfinished": "yes" if self.is_unfinished else "",
            "awaits_rooms": "yes" if self.awaits_rooms else "",
            "further_ids": " ".join(row_id or _NO_ID for row_id in self.further_ids),
            _ENROLLED: format_counts(self.enrolled),
            **dict(self.question),
        }
        details = ((_DETAIL + name, text) for name, text in self.details)
        return tuple(sorted(pair for pair in (*texts.items(), *_format_time_fields(self.times), *details) if pair[1]))

    @staticmethod
    def from_stored(origin: NamedTexts) -> Origin | None:
        """Reverse `to_stored`. Return None if there is no origin, or another program wrote it in a form of its own."""
        if not origin:
            return None
        texts = dict(origin)
        get = texts.get
        try:
            times = _parse_times(
                get("hours", ""),
                get("weeks", ""),
                get("series", ""),
                get("first", ""),
                get("last", ""),
                get("dates", ""),
            )
            return Origin(
                times,
                int(texts["seats"]),
                get("needs", ""),
                tuple((name[1:], text) for name, text in origin if name.startswith(_DETAIL)),
                tuple(map(_parse_member, get("members", "").split())),
                get("list", ""),
                get("id", ""),
                tuple(map(int, get("replaces", "").split())),
                "beside_classes" in texts,
                get("name", ""),
                get("room", ""),
                tuple(map(int, get("room_counts", "").split())),
                get("accounts", ""),
                tuple(get("meanings", "").split()),
                tuple(get("sources", "").split()),
                get("rooms_kept", ""),
                question_texts(origin) if QUESTION in texts else (),
                "unfinished" in texts,
                "awaits_rooms" in texts,
                tuple("" if row_id == _NO_ID else row_id for row_id in get("further_ids", "").split()),
                parse_counts(get(_ENROLLED, "")),
            )
        except KeyError, ValueError:
            return None


def origin_of_answer(denial_number: int) -> NamedTexts:
    """Return the stored origin of a request that answers a denial, but stands for no row."""
    return (("replaces", str(denial_number)),)


def replaced_seqs(origin: NamedTexts) -> list[int]:
    """Return `Origin.replaces` of a stored origin, also of an `origin_of_answer`."""
    return [int(seq) for seq in dict(origin).get("replaces", "").split() if seq.isdecimal()]


def question_texts(origin: NamedTexts) -> NamedTexts:
    """Return the part of a stored origin that holds a question and its answer."""
    return tuple(pair for pair in origin if pair[0] in QUESTION_KEYS)


def stored_counts(origin: NamedTexts) -> EnrolledCounts:
    """Return `Origin.enrolled` of a stored origin. Parsing the whole origin is slow."""
    return parse_counts(dict(origin).get(_ENROLLED, ""))


def differ_only_in_counts(old: Requirements, new: Requirements) -> bool:
    """Return whether the numbers of enrolled students differ, and nothing else does."""
    if old.origin == new.origin or old._replace(origin=new.origin) != new:
        return False
    return _without_counts(old.origin) == _without_counts(new.origin)


def _without_counts(origin: NamedTexts) -> NamedTexts:
    return tuple(pair for pair in origin if pair[0] != _ENROLLED)


def short_digest(text: str) -> str:
    return blake2b(text.encode(errors="replace"), digest_size=4).hexdigest() if text else ""


def stated_times(requirements: Requirements) -> Requirements:
    """Return only the meeting times as a row states them: without a default start, and without a series' exceptions."""
    is_series = is_weekly(requirements.times)
    dates = () if is_series else requirements.dates
    return _build_time_requirements(
        requirements.hours, requirements.weeks, is_series, requirements.first, requirements.last, dates
    )


@lru_cache(maxsize=4_096)  # the sections of a term have few distinct times
def _build_time_requirements(
    hours: Hours, weeks: Weeks, is_series: bool, first: str, last: str, dates: tuple[DatedSpan, ...]
) -> Requirements:
    skips_breaks = is_series and bool(weeks)
    return Requirements(hours=hours, weeks=weeks, skips_breaks=skips_breaks, first=first, last=last, dates=dates)


@lru_cache(maxsize=4_096)
def _format_time_fields(times: Requirements) -> NamedTexts:
    return (
        ("hours", ",".join(hour_texts(times.hours))),
        ("weeks", ",".join(week_texts(times.weeks))),
        ("series", "yes" if times.skips_breaks else ""),
        ("first", times.first),
        ("last", times.last),
        ("dates", ",".join(map(dated_span_text, times.dates))),
    )


@lru_cache(maxsize=4_096)
def _parse_times(hours: str, weeks: str, series: str, first: str, last: str, dates: str) -> Requirements:
    if not hours:
        return ANY
    week_set = parse_week_ranges(weeks.split(",")) if weeks else 0
    meetings = tuple(map(parse_dated_span, dates.split(","))) if dates else ()
    return _build_time_requirements(
        parse_meeting_times(hours.split(",")), week_set, bool(series), first, last, meetings
    )


def _parse_member(text: str) -> tuple[int, int]:
    faculty_id, seats = text.split(":")
    return int(faculty_id), int(seats)
