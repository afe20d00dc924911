"""The note in which `replay` says what its listing leaves out, and how to see it."""

from typing import Final

import click

from es.name_validation import fold_for_search
from ops.commands.terminal.wrapping import echo
from ops.config.cluster_options import ClusterOptions
from ops.config.command_lines import pasteable_command, pasteable_option
from ops.log.event_criteria import ALL_EVENTS, KINDS, EventCriteria
from ops.log.event_selection import EventSelection
from ops.services.listings import AllocationFilter
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.requests import contains_text

_TYPES: Final = frozenset(
    ("Reserved", "Denied", "Rejected", "Expired", "FacultiesAdded", *KINDS["terms"], *KINDS["access"])
) - {"CatalogAdopted"}
"""The decisions that may change no allocation."""


def print_note_on_omitted_events(
    cluster: ClusterOptions, history: RequestHistory, selected: AllocationFilter, since_seq: int
) -> None:
    criteria = EventCriteria(
        person=selected.person,
        room=selected.room,
        program=selected.program,
        faculty_id=selected.faculty_id,
        term=selected.term,
    )
    seqs = EventSelection(history, criteria).newest_first(since_seq, history.seq, _TYPES)
    if not any(_is_omitted(history, seq) and _mentions(history, seq, selected.search) for seq in seqs):
        return
    values = criteria._asdict() | {"since": since_seq or None, "until": history.seq}
    options = [
        pasteable_option(f"--{name.removesuffix('_id')}", value)
        for name, value in values.items()
        if value != getattr(ALL_EVENTS, name)
    ]
    if cluster.data_dir is None:
        command = pasteable_command("log export", [], *options, "-o table", cluster.cluster_flag)
    else:
        command = pasteable_command("log export", [cluster.data_dir], *options, "-o table")
    echo("note: other events match too, such as denials, rejections, closures, rules or access. See:", err=True)
    click.echo(f"  {command}", err=True)


def _is_omitted(history: RequestHistory, seq: int) -> bool:
    if booking := history.booking_of_event(seq):
        return not booking.at(history.seq).confirmed_seq
    summary = history.event_summary(seq)
    if summary is None or summary.type != "Corrected":
        return True
    counts = dict(summary.body)
    return any(counts.get(name) for name in ("closed", "reopened", "dismissed"))


def _mentions(history: RequestHistory, seq: int, text: str | None) -> bool:
    if not text:
        return True
    bookings = (step.after for step in history.steps_at(seq))
    return any(contains_text(fold_for_search(text), [booking.program], booking.requirements) for booking in bookings)
