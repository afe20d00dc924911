"""Run and inspect a cluster: its processes, systemd units, bundles, grants, status and Prometheus."""
