"""Allocate classrooms and labs to programs, term by term (requirements A1-A21 in tests/requirements.md).

This package is pure: time, state and catalog are passed in, and events and replies are returned as values.
"""
