"""Back up and restore a cluster, including the files of its web interface."""
