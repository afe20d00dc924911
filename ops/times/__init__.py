"""Parse the days, times, dates and weeks that people write in forms, arguments and lists."""
