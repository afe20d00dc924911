"""Back up and restore a cluster, including its people and the grants of its web interface."""
