"""The `aulario room` commands: list and check rooms, and move, swap, close and reopen them."""
