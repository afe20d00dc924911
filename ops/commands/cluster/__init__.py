"""Commands to configure, run and inspect a cluster, to manage its keys, and to carry out erasures."""
