"""Commands to configure, run and inspect a cluster."""
