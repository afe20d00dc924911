"""Presentation helpers that the room pages and the HTTP API share."""
