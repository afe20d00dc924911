"""Store the replicated log in a NATS JetStream stream, as an alternative to the built-in replication."""
