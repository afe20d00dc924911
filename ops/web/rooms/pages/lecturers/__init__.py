"""The pages of a person's own classes and bookings."""
