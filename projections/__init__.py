"""The applications: state derived from the event log, and the decisions that produce new events."""

import es  # noqa: F401 - keeps old import paths working (es.old_paths)
