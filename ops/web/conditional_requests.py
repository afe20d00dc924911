"""Conditional GET requests (`If-None-Match`)."""

from starlette.requests import Request


def revalidation_headers(entity_tag: str) -> dict[str, str]:
    """Return the headers that let a client cache a response, provided that it revalidates it on each use."""
    return {"ETag": entity_tag, "Cache-Control": "private, no-cache"}


def matches_etag(request: Request, entity_tag: str) -> bool:
    """Return whether the client already has the response with this ETag."""
    # A proxy that compresses responses marks their tags as weak.
    client_tags = {tag.strip().removeprefix("W/") for tag in request.headers.get("if-none-match", "").split(",")}
    return bool(client_tags & {entity_tag, "*"})
