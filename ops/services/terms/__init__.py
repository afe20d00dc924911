"""Use cases that open and close terms and years, set their dates, rules and time zone, and rename their rooms."""
