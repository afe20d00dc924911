"""Shared command-line support: options, output formats and exit statuses."""
