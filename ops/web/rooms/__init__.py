"""The web pages of the rooms application."""
