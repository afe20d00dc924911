"""The routes that change nothing.

A visitor's token may call only `/day`, `/days`, `/rooms` and `/meetings`, and a requester's only `/requests`.
"""
