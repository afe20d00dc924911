"""Commands that request, approve, reject, change, explain, dismiss and release bookings."""
