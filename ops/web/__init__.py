"""The web interface, with sign-in, the HTTP API and mail.

Each application (rooms, chat) has a subpackage with its pages.
"""
