"""Commands to request, release, list and correct rooms, to import lists, and to manage terms and people."""
