"""Find the table in a file, and read its columns, rows and cells."""
