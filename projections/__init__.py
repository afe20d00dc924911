"""The applications: state derived from the event log, and the decisions that produce new events."""

from es.compat.import_hooks import serve_old_names

serve_old_names(__name__)
