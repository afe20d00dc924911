"""The `aulario term` commands, and the first term of a new cluster."""
