"""The write model: the current state on which commands are decided."""
