"""Command-line options that several room commands share."""
