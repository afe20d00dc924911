"""The "match" stage of an import, which finds each row's booking and what has changed.

It takes `ImportedRequest`s and `TermBooking`s, and returns a `ListComparison`. Start reading at `list_comparison`.
"""
