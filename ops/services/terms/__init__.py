"""Use cases that open, date, regulate and close terms."""
