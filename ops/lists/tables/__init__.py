"""Find the table in a file, and read its columns, rows and cells.

The stage "find the table" takes a `DecodedFile`, `ListOptions` and `Answers`, and gives a `DetectedTable`. It starts at
`ops.lists.request_table.find_request_table`, which refines the result of `table_detection.find_table`.
"""
