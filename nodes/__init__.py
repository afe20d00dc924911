"""Runnable processes: thin I/O layers around the logic in `es` and `projections`. Only this package uses ZeroMQ."""

import es  # noqa: F401 - keeps old import paths working (es.old_paths)
