"""Commands to set up a cluster on several machines."""
