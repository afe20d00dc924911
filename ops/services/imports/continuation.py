"""Recognize a list that is sent again, so that its attempts form one import and one undo covers them all."""

from collections.abc import Iterable
from datetime import datetime, time, timedelta
from hashlib import sha256
from typing import Final, NamedTuple

from projections.rooms.directory.events import ImportStarted
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.requirements import WHOLE_TERM, Requirements
from projections.rooms.history.store import RequestHistory
from projections.rooms.planning.import_options import ImportOptions
from projections.rooms.planning.imported_request import CALENDAR_DATES, ImportedRequest
from projections.rooms.queries.import_changes import imports_with_changes

CONTINUATION_LIMIT: Final = timedelta(hours=12)
"""Long enough for any retry, and short enough that each nightly list is an import of its own."""


def import_digest(requests: Iterable[ImportedRequest], options: ImportOptions) -> str:
    """Return a digest of a list's rows and options. It ignores the day, because a retry may come after midnight.

    The log stores it, so its input must stay the same: the previous release may have made the first attempt.
    """
    # Sets are sorted, because their order differs from process to process.
    choices = options._asdict() | {"since": options.since == WHOLE_TERM, "overruled": sorted(options.overruled)}
    if not options.spread:
        del choices["spread"]
    del choices["answers"]  # a retry finds them in the log
    digest = sha256(ascii(choices).encode())
    for request in requests:
        row = request._asdict() | {"stated": sorted({*(request.stated or ())} - {CALENDAR_DATES})}
        del row["former_keys"], row["is_spread"]  # they depend on the log, which the first attempt has changed
        del row["has_crn"], row["member_ids"], row["former_times"], row["enrolled"]
        if request.fit is not None:
            row["fit"] = _DigestedRequirements(request.fit)
        digest.update(ascii(row).encode())
    return digest.hexdigest()[:32]


class _DigestedRequirements(NamedTuple):
    """Requirements whose text omits the trailing groups of empty fields."""

    requirements: Requirements

    def __repr__(self) -> str:
        fields = map("{}={!r}".format, Requirements._fields, self.requirements.to_padded())
        return f"Requirements({', '.join(fields)})"


def export_digest(file_sha256: str, options: ImportOptions) -> str:
    """Return the digest of a term's own export. Its requests will not do, because they are read from the bookings."""
    return sha256((file_sha256 + import_digest((), options)).encode()).hexdigest()[:32]


def continuable_imports(history: RequestHistory, term: str, now: Moment) -> dict[str, str]:
    """Return the ids, by digest, of a term's recent imports with changes that were neither superseded nor undone."""
    directory = history.directory
    import_ids = {import_id for (name, _), import_id in directory.latest_imports.items() if name == term}
    import_ids -= directory.superseded_imports.keys()
    if import_ids:
        import_ids -= history.undone_import_ids()
        import_ids = imports_with_changes(history, import_ids)
    first_starts = {}
    for seq in history.event_seqs(types=[ImportStarted.__name__]) if import_ids else ():  # newest first
        summary = history.event_summary(seq)
        assert summary is not None, "the start of an import concerns no request"
        start = dict(summary.body)
        if start["import_id"] in import_ids and start.get("digest"):
            first_starts[start["import_id"]] = start["digest"], history.moment(seq)
    earliest = _to_datetime(now) - CONTINUATION_LIMIT
    return {digest: import_id for import_id, (digest, began) in first_starts.items() if _to_datetime(began) >= earliest}


def _to_datetime(moment: Moment) -> datetime:
    return datetime.combine(moment.day, time()) + timedelta(minutes=moment.minute)
