"""`aulario up`, which starts every application and reports their events on the console, and `aulario upgrade`."""
