"""Checks of a log that share no code with the decisions that wrote it."""
