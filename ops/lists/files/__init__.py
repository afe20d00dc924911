"""Decode text files and spreadsheets into rows, and report problems with them.

The stage "decode" takes bytes and gives a `DecodedFile`. It starts at `tables.read_candidate_tables`.
"""
