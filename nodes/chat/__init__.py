"""Processes of the chat application (manager, name service, lock service and stores), and its client library."""
