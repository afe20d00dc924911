"""Internal: show the values that an import does not understand, and apply the meanings that users give them."""
