"""Command handlers that validate a command against the state and return its events or a refusal."""
