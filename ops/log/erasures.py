"""Name an erasure as the reason why a log differs from earlier evidence."""

from es.log.lmdb_log import LmdbLog
from projections.rooms.directory.erasure import ORDER_MARKER, find_erasure_orders


def describe_last_erasure(log: LmdbLog) -> str:
    """Return a note on the last erasure that rewrote a log, or "" if there was none."""
    orders = find_erasure_orders(log.find_batches_containing(ORDER_MARKER, log.head().seq))
    done_seq = max((seq for seq, order in orders.items() if order.is_done), default=0)
    if not done_seq:
        return ""
    return f"erasure order {done_seq} rewrote this log, so earlier receipts, checkpoints and backups no longer match it"
