"""Decode text files and spreadsheets into rows, and report problems with them."""
