"""The "try" stage of an import, which runs the servers' own decisions on a copy of their state.

It takes a `ListComparison` and that copy, and returns the parts of a `ListPreview`. `planning.preview` runs the steps.
"""
