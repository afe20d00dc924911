"""The applications: state derived from the event log, and the decisions that produce new events."""

import es  # noqa: F401 - it finds modules by their old paths (es.old_paths)
