"""Compile the pages once for all the clusters of a process, and for the children that it forks."""

from ops.web.server import HERE, WebApp, compile_templates


def preload_templates() -> None:
    compile_templates([WebApp(name, HERE / name, routes=()) for name in ("rooms", "api")])
