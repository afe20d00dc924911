"""Cluster configuration (names, endpoints, timing, limits) and the `aulario.toml` file."""
