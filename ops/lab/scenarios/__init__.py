"""The narrated scenarios of `aulario demo`."""
