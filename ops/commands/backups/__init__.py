"""Commands to back up and restore a cluster, and to replace a lost machine."""
