"""Replication through an external storage service, such as NATS JetStream, that keeps the log for all servers.

This package calls that service the engine.
"""
