"""Fixtures for the tests with real processes."""

from tests.process.fixtures import clients, healed, journal, pytest_runtest_teardown, running, term

__all__ = ["clients", "healed", "journal", "pytest_runtest_teardown", "running", "term"]
