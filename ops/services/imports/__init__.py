"""Preview, send and undo the import of a list of requests."""
