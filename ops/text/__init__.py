"""Localized text for terminals and pages, and the encoding of output as CSV, JSON and XLSX."""
