"""Commands and imports that users start from a page."""
