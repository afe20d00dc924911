"""Commands to request, release, list and correct rooms, and to manage terms."""
