"""Errors that prevent a process from running even though its data is intact."""

from es.errors import EsError


class BindFailed(EsError):
    """A process cannot listen on an endpoint, for example because the port is in use."""

    code = "BIND_FAILED"
