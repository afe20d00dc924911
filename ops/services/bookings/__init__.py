"""Use cases that book, answer, change, release and correct bookings."""
