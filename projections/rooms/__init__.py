"""Allocate classrooms and labs to programs, term by term (allocation rules A1-A21).

This package is pure: time, state and catalog are passed in, and events and replies are returned as values.
"""
