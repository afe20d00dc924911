"""ZeroMQ transport: sockets, authentication, message encoding and resource limits."""
