"""State machine of the chat application: groups, their members and lock service epochs."""
