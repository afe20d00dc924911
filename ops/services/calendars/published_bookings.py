"""Find the versions of a booking that the public timetable has shown."""

from collections.abc import Iterator

from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import CONFIRMED, DENIED
from projections.rooms.history.store import RequestHistory


def published_versions(history: RequestHistory, booking: Booking) -> Iterator[Booking]:
    """Yield a booking after each event that may have changed what visitors see of it, oldest first."""
    term = booking.term.name
    seqs = {step.seq for step in booking.timeline(with_term_changes=True)}
    seqs.update(history.rule_change_seqs(term))  # one of them may have published the term
    for seq in sorted(seqs):
        if 0 < booking.answered_seq <= seq <= booking.seq and history.is_published(term, seq):
            yield booking.at(seq)


def shown_versions(history: RequestHistory, booking: Booking) -> Iterator[Booking]:
    """Yield the `published_versions` in which a booking had meetings, with or without a room."""
    for version in published_versions(history, booking):
        if version.state == CONFIRMED or version.past_placements or _is_open_announcement(history, version):
            yield version


def was_shown(booking: Booking) -> bool:
    """Return whether visitors have ever seen a booking of a published term."""
    history = booking.history
    assert isinstance(history, RequestHistory)
    return booking.state == CONFIRMED or any(shown_versions(history, booking))


def _is_open_announcement(history: RequestHistory, version: Booking) -> bool:
    """A denial that was replaced while its term was a draft has never been shown."""
    return is_announcement(version) and all(each.number > version.seq for each in history.successors_of([version]))


def is_announcement(booking: Booking) -> bool:
    """Return whether a booking is a list's section that was denied a room, and takes place nevertheless."""
    return booking.state == DENIED and booking.requirements.has_list_row and not booking.dismissed_seq
