"""Pages that import a list of requests, download it and undo it."""
