"""Read days, times and dates from cells and columns.

In the stage "read sections", the parsers in `meeting_rows` and `row_weeks` take a row of a `DetectedTable`, and give
its hours, weeks and dates. The `*_columns` modules run earlier, and find the columns that hold them.
"""
