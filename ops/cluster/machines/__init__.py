"""Install a cluster on several machines: create a bundle for each machine, and join with it."""
