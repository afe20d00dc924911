"""Back up and restore a cluster, including the files of its web interface, and replace a lost machine."""
