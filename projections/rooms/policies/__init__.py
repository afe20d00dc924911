"""Allocation policies: pure functions that choose the rooms for a request."""
