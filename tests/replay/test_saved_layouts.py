"""Snapshot contents for a stored log. When they change, the layout must change so that old snapshots are ignored."""

from __future__ import annotations

import gzip
from datetime import date
from hashlib import sha256

import msgpack

from es.log.snapshot import Projection, Snapshot, catch_up, restore, state_digest
from es.replication.fold import Fold
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.placements import PlacementQuery
from tests.replay.kept_logs import LOGS_DIR, open_stored_log, rooms

NEWEST_LOG = "rooms-weeks"
SNAPSHOT_DIGESTS = {
    ("state", "rooms 3"): "0147ce12da8e468e",
    ("history", "3"): "4bf36d1092d8a40a",
}
"""By projection name and layout. When the saved data changes, increment the layout and record the new digest here."""


def test_snapshot_contents_do_not_change_without_a_new_layout() -> None:
    digests = {}
    projections: tuple[Projection, ...] = Fold([rooms()]), RequestHistory()
    with open_stored_log(NEWEST_LOG) as log:
        for projection in projections:
            catch_up(projection, log, log.commit_seq())
            digest = sha256(msgpack.packb(projection.to_plain())).hexdigest()[:16]
            digests[projection.name, projection.layout] = digest
    assert digests == SNAPSHOT_DIGESTS


def test_stored_snapshots_with_dates_equal_a_replay_of_their_log() -> None:
    snapshots = msgpack.unpackb(gzip.decompress((LOGS_DIR / "rooms-dates.snapshots.gz").read_bytes()))
    with open_stored_log("rooms-dates") as log:
        for restored, replayed in ((Fold([rooms()]), Fold([rooms()])), (RequestHistory(), RequestHistory())):
            restore(restored, Snapshot(log.commit_seq(), log.head().hash, snapshots[restored.name]))
            catch_up(replayed, log, log.commit_seq())
            assert state_digest(restored) == state_digest(replayed)
    query = PlacementQuery(restored, "2028-2")
    assert [(meeting.room, meeting.section.names) for meeting in query.meetings_on(date(2028, 10, 11))] == [
        ("A2", ("P1 A", "BIOL 3560 B"))
    ]
    assert [entry.unplaced.date_ranges() for entry in query.unplaced()] == [[(date(2028, 10, 18), date(2028, 10, 18))]]
