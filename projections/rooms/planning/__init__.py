"""Dry runs of many requests on a copy of the state."""
