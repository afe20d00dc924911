"""The lines of *Today* and `aulario today` that say how each list's latest unattended import ended."""

from collections.abc import Collection, Mapping
from typing import Final, NamedTuple

from nodes.config import today
from nodes.config.cluster import ClusterConfig
from nodes.rooms.import_status.file import read_import_statuses
from nodes.rooms.import_status.model import ImportStatus
from ops.config import time_zone
from ops.text.dates import date_in_words
from ops.text.translations import Translations
from projections.rooms.history.store import RequestHistory

_NAMED_FACULTIES_MAX: Final = 2


class ImportLine(NamedTuple):
    """`subject` names the term, the faculties and the list."""

    subject: str
    text: str
    has_failed: bool


def list_import_lines(
    config: ClusterConfig,
    history: RequestHistory,
    translate: Translations,
    faculty_ids: Collection[int] = (),
    term: str | None = None,
) -> list[ImportLine]:
    """Return the lines that are still of interest, failures first. `faculty_ids` and `term` limit them."""
    lines = []
    now_s = today.wall_clock_us() / 1_000_000
    for status in read_import_statuses(*(server.data for server in config.servers)):
        concerns_reader = not faculty_ids or any(each in faculty_ids for each in status.faculty_ids)
        is_current = _is_term_ongoing(config, history, status.term) or status.is_recent_failure_in_ended_term(now_s)
        if concerns_reader and term in (None, status.term) and is_current:
            subject = _describe_list(status, config.faculty_names(), translate)
            lines.append(ImportLine(subject, _describe_outcome(status, translate), status.has_failed))
    return sorted(lines, key=lambda line: (not line.has_failed, line.subject))


def _is_term_ongoing(config: ClusterConfig, history: RequestHistory, name: str) -> bool:
    term = history.terms.get(name)
    if term is None:
        return name in config.configured_terms
    calendar = term.calendar_at(history.seq)
    return term.closed_seq is None and (calendar is None or time_zone.today() <= calendar.last)


def _describe_list(status: ImportStatus, faculty_names: Mapping[int, str], translate: Translations) -> str:
    faculties = [faculty_names.get(each, str(each)) for each in status.faculty_ids]
    if len(faculties) > _NAMED_FACULTIES_MAX:
        faculties = [translate("import_status.faculties", count=len(faculties))]
    term = translate("import_status.term", term=status.term)
    return " · ".join(filter(None, (term, ", ".join(faculties), status.list_name)))


def _describe_outcome(status: ImportStatus, translate: Translations) -> str:
    when = _describe_time(status.time_s, translate)
    sentences = [translate(f"import_status.{status.outcome}", when=when, released=status.released, total=status.total)]
    if status.is_term_over and status.has_failed:
        sentences.append(translate("import_status.term_over"))
    if status.problems:
        sentences.append(translate("import_status.problems", count=status.problems))
    if status.has_failed and status.last_success_s:
        sentences.append(translate("import_status.last_success", when=_describe_time(status.last_success_s, translate)))
    return " ".join(sentences)


def _describe_time(time_s: float, translate: Translations) -> str:
    moment = time_zone.local_datetime(round(time_s * 1_000_000))
    # The status has the real time, which AULARIO_NOW does not replace.
    days = (time_zone.local_datetime(today.wall_clock_us()).date() - moment.date()).days
    time = translate("import_status.at", count=moment.hour, time=f"{moment.hour}:{moment.minute:02}")
    return translate("import_status.when", count=max(days, 0), time=time, date=date_in_words(moment.date(), translate))
