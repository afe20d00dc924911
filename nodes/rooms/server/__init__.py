"""Server process of the room allocation application: client request handling, worker pool and metrics."""
