"""Select sections and write them as calendar files."""
