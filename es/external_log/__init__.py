"""Replication through an external engine, such as NATS JetStream, that stores the log for all servers."""
