"""Runnable processes: thin I/O layers around the pure cores. Only this package uses ZeroMQ."""

import es  # noqa: F401 - keeps old import paths working (es.old_paths)
