"""Server process of the rooms application: client request handling, worker pool and metrics."""
