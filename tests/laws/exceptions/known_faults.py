"""Behavior that is wrong, but excused with `table.known_fault`. `saved/unfixed` has a history for each."""
