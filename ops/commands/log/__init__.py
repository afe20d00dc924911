"""Commands that read logs: show, follow, verify, audit."""
