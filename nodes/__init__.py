"""Runnable processes: thin I/O layers around the logic in `es` and `projections`. Only this package uses ZeroMQ."""
