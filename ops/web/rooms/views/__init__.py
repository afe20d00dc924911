"""Presentation helpers that several pages share."""
