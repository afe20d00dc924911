"""The routes of a cluster's pages, so that tests cover those that are added later."""

import re
from itertools import product

from starlette.routing import Route

from ops.config.directory import config_in_force
from ops.web import process, server
from ops.web.authentication.routes import build_routes as build_sign_in_routes
from ops.web.live.log_follower import LogFollower
from ops.web.routes import Access

PARAMETER = re.compile(r"\{(\w+)(?::\w+)?\}")


def page_routes(directory):
    config = config_in_force(directory)
    return routes_of(process._build_apps(directory, config, LogFollower(config)))


def routes_of(parts):
    """Return the method and path of every HTTP route outside /api, except those for requesters only."""
    routes = [*build_sign_in_routes(server.render_template), *(route for part in parts for route in part.routes)]
    routes = [route for route in routes if route.access is not Access.REQUESTERS]
    return sorted(
        {(method, route.path) for route in routes if isinstance(route, Route) for method in route.methods - {"HEAD"}}
    )


def urls_of(path, values):
    """Yield a route's path with each combination of the `values` of its parameters."""
    names = PARAMETER.findall(path)
    for combination in product(*(values[name] for name in names)):
        yield PARAMETER.sub(r"{\1}", path).format_map(dict(zip(names, combination, strict=True)))
