"""The implementation of the names that `aulario` exports.

The commands' code forks, handles signals and sets a time zone, and another distribution may own the name `ops`. So the
caller's process loads none of it. `client` sends each call through a `Channel`: to the HTTP API (`remote`), or to a
second interpreter (`process`) that runs `worker`, with `reading`, `following`, `writing` and `importing`. Both use
`ops.services.client_calls`.
"""
