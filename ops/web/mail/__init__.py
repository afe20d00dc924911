"""Mail to requesters, instructors and faculties.

The background `sender` turns new events into `messages`, and passes them to the SMTP `relay`. Those that the relay
refuses temporarily wait in the `retry_queue`.
"""
