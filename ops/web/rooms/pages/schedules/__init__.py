"""Pages that show who has which room: by day, by week, as a map and as a calendar."""
