"""Internal: the implementation of the names that `aulario` exports.

The commands' code forks, handles signals and sets a time zone, and another distribution may own the name `ops`. So the
caller's process loads only the standard library, and `worker` runs `reading` and `writing` in a second interpreter.
"""
