"""The use cases of the rooms application, which commands, pages, the HTTP API and the Python interface share."""
