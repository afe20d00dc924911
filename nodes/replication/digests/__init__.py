"""State digests: each server hashes its live state periodically and compares the result with its peers."""
