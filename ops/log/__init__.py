"""Read, follow, verify and audit logs."""
