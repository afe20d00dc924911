"""Runnable processes: thin I/O layers around the logic in `es` and `projections`. Only this package uses ZeroMQ."""

from es.compat.import_hooks import serve_old_names

serve_old_names(__name__)
