"""Manage a cluster on this host: its directory, keys, processes and status."""
