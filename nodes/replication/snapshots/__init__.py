"""Snapshots: a server starts from its newest one, and a background process writes the next."""
