"""The `aulario chat` commands."""
