"""Grants: the sign-in links, sessions, API tokens and calendar feeds that web interfaces accept.

`store.GrantStore` combines the grants in the replicated `log` with the `files` that the log does not have yet. Commands
import this package, so it must not depend on the web libraries.
"""
