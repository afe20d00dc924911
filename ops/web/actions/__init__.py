"""Commands and imports that users start from a page or through the HTTP API."""
