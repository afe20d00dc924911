"""Pages that move, swap, close and reopen rooms."""
