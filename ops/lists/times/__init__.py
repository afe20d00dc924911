"""Read days, times and dates from cells and columns."""
