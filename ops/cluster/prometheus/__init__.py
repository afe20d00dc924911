"""Configure and run Prometheus for a cluster."""
