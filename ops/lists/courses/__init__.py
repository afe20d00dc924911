"""Turn the rows of a course list into sections."""
