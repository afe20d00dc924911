"""Background tasks that keep the data behind the pages current."""
