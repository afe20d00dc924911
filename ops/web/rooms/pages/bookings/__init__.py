"""Pages that list, show, make and change bookings."""
