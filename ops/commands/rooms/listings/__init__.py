"""Commands that list a term's allocations, now or at an earlier event."""
