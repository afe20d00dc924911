"""Infrastructure shared by all processes: the event loop, logging, and metrics over HTTP."""
