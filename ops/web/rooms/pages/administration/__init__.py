"""Pages for terms, access, the log and the state of the cluster."""
