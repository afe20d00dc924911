"""Queries over the read models, for commands and pages."""
