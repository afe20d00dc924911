"""The NATS JetStream engine, which stores the replicated log in a stream."""
