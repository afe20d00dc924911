"""Processes of the chat application (manager, binder, lock service and stores), and its client library."""
