"""Commands that import a list of requests and undo an import."""
