"""Turn the notices of a range of events into one message for each recipient."""

from collections.abc import Iterable, Iterator, Mapping
from typing import Final

from nodes.config.mail import MailConfig
from ops.text.page_translations import get_page_translations
from ops.web.mail.addresses import address_of_person, staff_addresses
from ops.web.mail.notice_texts import describe_notice, describe_term_dates, loses_room, name_with_title
from ops.web.mail.relay import Draft
from ops.web.views.links import request_url
from projections.rooms.domain.accounts import is_within_domain
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.periods import Times
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries import notices
from projections.rooms.queries.effects import net_effect
from projections.rooms.queries.notices import FACULTY_PREFIX, OWNER_PREFIX, Notice

BOOKINGS_MAX: Final = 20
"""The number of bookings that a message describes."""


def draft_messages(
    history: RequestHistory,
    config: MailConfig,
    first_seq: int,
    last_seq: int,
    configured_people: Mapping[str, Iterable[str]] | None = None,
) -> dict[str, Draft]:
    """Return the messages about a range of events, by recipient in sorted order."""
    writer = _MessageWriter(history, config, last_seq)
    drafts = dict[str, Draft]()
    for recipient, own_notices in notices.find_notices(history, first_seq, last_seq).items():
        if recipient.startswith(FACULTY_PREFIX):
            drafts.update(writer.draft_for_faculty(recipient, own_notices, configured_people or {}))
        elif draft := writer.draft_for_person(recipient.removeprefix(OWNER_PREFIX), own_notices):
            drafts[recipient] = draft
    return dict(sorted(drafts.items()))


class _MessageWriter:
    def __init__(self, history: RequestHistory, config: MailConfig, last_seq: int) -> None:
        self._history = history
        self._config = config
        assert config.language is not None
        self._translate = get_page_translations(config.language)
        self._now = history.moment(last_seq)
        self._now_us = history.ts_us(last_seq)

    def draft_for_person(self, name: str, own_notices: list[Notice]) -> Draft | None:
        requested = [notice for notice in own_notices if notice.change.after.owner == name]
        # A requester has signed in, whereas a list can name any address.
        if not is_within_domain(name, self._config.domain):
            own_notices = requested
        if not own_notices or self._history.directory.person(name).is_blocked:
            return None
        footer = self._translate("mail.for_owner" if len(requested) == len(own_notices) else "mail.for_instructor")
        draft = self._compose(own_notices, footer, "/mi-semana", is_personal=True)
        return draft._replace(address=address_of_person(name, self._config.domain))

    def draft_for_faculty(
        self, recipient: str, own_notices: list[Notice], configured_people: Mapping[str, Iterable[str]]
    ) -> Iterator[tuple[str, Draft]]:
        """Yield the message to a faculty's mailbox. Without one, its staff get what lecturers request or cancel."""
        faculty_id = int(recipient.removeprefix(FACULTY_PREFIX))
        config = self._config
        faculty, path = self._history.faculties[faculty_id], f"/solicitudes?facultad={faculty_id}"
        if mailbox := config.faculties.get(faculty_id):
            footer = self._translate("mail.for_faculty", faculty=faculty)
            yield recipient, self._compose(own_notices, footer, path)._replace(address=mailbox)
        elif from_lecturers := list(filter(_is_from_lecturer, own_notices)):
            draft = self._compose(from_lecturers, self._translate("mail.for_staff", faculty=faculty), path)
            directory = self._history.directory
            for address in staff_addresses(directory, configured_people, faculty_id, config.domain, self._now_us):
                yield f"{recipient}:{address}", draft._replace(address=address)

    def _compose(self, own_notices: list[Notice], footer: str, list_path: str, *, is_personal: bool = False) -> Draft:
        """Return a message without an address."""
        translate, url = self._translate, self._config.url
        new_dates = self._describe_new_dates(own_notices)
        paragraphs = [f"{phrase}." for phrase in new_dates]
        # A holiday changes hundreds of a faculty's bookings in the same way, so those are only counted.
        others = [notice for notice in own_notices if notice.kind != notices.CHANGED or not notice.is_from_term_dates]
        described = own_notices if is_personal else others
        if count := len(own_notices) - len(described):
            paragraphs.append(f"{translate('mail.dates.affected', count=count)}\n{url}{list_path}")

        # Notices that need action come first, so that the limit does not hide them.
        described.sort(
            key=lambda notice: (
                notice.kind != notices.REQUESTED,
                not loses_room(notice, self._now),
                notice.is_from_term_dates,
            )
        )
        for notice in described[:BOOKINGS_MAX]:
            lines = describe_notice(self._history, notice, self._now, translate, is_personal=is_personal)
            booking = notice.change.after
            # An instructor cannot open the classes of a closed term.
            has_page = not is_personal or booking.owner or not booking.term.closed_seq
            paragraphs.append("\n".join([*lines, url + (request_url(booking.number) if has_page else list_path)]))
        if (omitted := len(described) - BOOKINGS_MAX) > 0:
            paragraphs.append(f"{translate('mail.more', count=omitted)}\n{url}{list_path}")
        paragraphs = list(dict.fromkeys(paragraphs))  # one booking can replace several
        body = "\n\n".join([*paragraphs, f"-- \n{footer}\n"])
        relevant_for_s = max(_seconds_until_last_meeting_ends(notice, self._now) for notice in own_notices)
        return Draft(None, self._subject_of(others, new_dates), body, relevant_for_s)

    def _describe_new_dates(self, own_notices: list[Notice]) -> list[str]:
        phrases: list[str] = []
        for notice in own_notices:
            if any(step.kind == "TermDated" for step in notice.causes):
                phrases += describe_term_dates(notice.change, self._translate)
        return list(dict.fromkeys(phrases))

    def _subject_of(self, own_notices: list[Notice], new_dates: list[str]) -> str:
        if not own_notices:
            return new_dates[0] if len(new_dates) == 1 else self._translate("mail.subject.dates")
        kinds = {"no_room" if loses_room(notice, self._now) else notice.kind for notice in own_notices}
        kind = kinds.pop() if len(kinds) == 1 else "mixed"
        name = name_with_title(own_notices[0].change.after)
        return self._translate(f"mail.subject.{kind}", count=len(own_notices), name=name)


def _seconds_until_last_meeting_ends(notice: Notice, now: Moment) -> int:
    """Return how long a notice matters: until the meetings that changed are over, or else all of the booking's."""
    times: list[DatedTimes] = []
    for effect in (net_effect(notice.change), notices.effect_of_new_dates(notice.change, now)):
        times += [meetings.when for meetings in (*effect.removed, *effect.added)]
        times += [move.when for move in effect.moved]
    if not times:
        state = notice.change.after.to_state()
        times.append(state.dated_times(Times.of(state.requirements.times)))
    last = max((meeting for each in times for meeting in each.occurrences()), default=None)
    return 0 if last is None else 86_400 * (last.day - now.day).days + 60 * (last.end - now.minute)


def _is_from_lecturer(notice: Notice) -> bool:
    return notice.kind == notices.REQUESTED or any(map(notices.is_by_instructor, notice.causes))
