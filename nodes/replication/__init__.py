"""The application-independent parts of server and witness processes: networking, storage and monitoring."""
