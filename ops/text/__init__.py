"""Localized text for terminals and pages."""
