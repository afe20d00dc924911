"""A cluster's directory and configuration, as every command reads them."""
