"""Erase a person from a stopped cluster's logs and files."""
