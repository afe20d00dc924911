"""The ASGI application behind /api: routing, authentication, validation and conditional responses."""

import asyncio
from collections.abc import Sequence
from functools import lru_cache
from hashlib import sha256
from typing import Any, Final
from urllib.parse import unquote

import msgspec
from starlette.exceptions import HTTPException
from starlette.requests import ClientDisconnect, Request
from starlette.responses import Response, StreamingResponse
from starlette.types import Receive, Scope, Send

from nodes.keys.key_file import KeysError
from ops.cluster.grants.model import GrantRefused, hash_secret
from ops.services.errors import Forbidden, InvalidInput
from ops.services.json_types import Input
from ops.web.api.endpoints import Endpoint
from ops.web.api.handler_context import ApiContext, Call
from ops.web.api.problems import (
    EVENT_STREAM,
    ApiError,
    forbidden_error,
    input_error,
    too_long_error,
    unauthorized_error,
    unavailable_error,
)
from ops.web.api.validation import parse_body, parse_parameters
from ops.web.conditional_requests import matches_etag, revalidation_headers
from ops.web.live.log_follower import LocalServerStopped
from ops.web.request_limits import find_overlong_part
from ops.web.security_middleware import API_PATH, BODY_BYTES_MAX
from projections.rooms.directory.grants import TOKEN

BODY_WITHIN_S: Final = 120
_CACHED_PATHS: Final = 32
_CACHED_URLS: Final = 2_048
_CACHED_URL_BYTES_MAX: Final = 1_000


class Dispatcher:
    """Serve a route table. Only the Authorization header identifies the caller."""

    def __init__(self, api: ApiContext, endpoints: Sequence[Endpoint]) -> None:
        self._api = api
        self._endpoints = endpoints
        # Door signs poll the same URLs all day. Handlers must not modify their parameters.
        self._cached_find_route = lru_cache(_CACHED_PATHS)(self._find_route)
        self._cached_parse_parameters = lru_cache(_CACHED_URLS)(self._parse_parameters)

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        request = Request(scope, receive)
        try:
            response = await self._respond(request)
        except ClientDisconnect:
            return
        except ApiError as error:
            response = self._error_response(request, error)
        except GrantRefused:
            response = unauthorized_error().to_response()
        except HTTPException as error:  # from code that is shared with the pages
            response = _to_api_error(error).to_response()
        except Exception:
            failure = ApiError(500, "internal error; the web server's log has the details", code="FAILED")
            await failure.to_response()(scope, receive, send)
            raise
        await response(scope, receive, send)

    async def _respond(self, request: Request) -> Response:
        method, path, query = request.method, request.scope["raw_path"], request.scope["query_string"]
        if (part := find_overlong_part(request.scope)) is not None:
            raise too_long_error(part)
        is_short = len(path) + len(query) <= _CACHED_URL_BYTES_MAX
        endpoint, _ = self._cached_find_route(method, path) if is_short else self._find_route(method, path)
        request.scope["route"] = endpoint  # labels the response time
        arguments: dict[str, Any] = {}
        if not endpoint.is_public:
            arguments["call"] = await self._authenticate(request)
            if arguments["call"].person.is_requester and not endpoint.allows_requesters:
                raise forbidden_error("a requester's token may only make, list and cancel its own requests")
            if arguments["call"].is_visitor and not endpoint.allows_visitors:
                raise forbidden_error(
                    "a visitor's token may only read /day, /days, /rooms and /meetings; use another token"
                )
        parse = self._cached_parse_parameters if is_short else self._parse_parameters
        if (parameters := parse(method, path, query)) is not None:
            arguments["parameters"] = parameters
        content = await _read_body(request, is_authenticated=not endpoint.is_public)
        if (body := parse_body(endpoint, content, request.headers.get("content-type", ""))) is not None:
            arguments["body"] = body
            arguments["call"] = arguments["call"].without_revoked_principals()  # the body may have taken long to arrive
        if not endpoint.is_public:
            self._api.require_current_data()
        try:
            result = await endpoint.handler(**arguments)
        except InvalidInput as error:
            raise input_error(error) from None
        except LocalServerStopped:
            raise unavailable_error("could not read the result, because this machine's server has stopped") from None
        except (Forbidden, KeysError) as error:  # a secret key may have been removed after the token was created
            raise forbidden_error(str(error)) from None
        response = result if isinstance(result, Response) else json_response(result)
        return _apply_etag(request, response) if endpoint.method == "GET" else response

    def _error_response(self, request: Request, error: ApiError) -> Response:
        shortage = self._api.follower.primary.copy_shortage
        if error.problem.status == 503 and shortage and shortage not in error.problem.detail:
            error.problem.detail = f"{shortage}; {error.problem.detail}"
        if error.problem.status == 503 and wants_event_stream(request):
            endpoint, _ = self._find_route(request.method, request.scope["raw_path"])
            if EVENT_STREAM in endpoint.media_types:
                return error.to_reconnect_response()
        return error.to_response()

    def _parse_parameters(self, method: str, raw_path: bytes, query: bytes) -> Input | None:
        return parse_parameters(*self._find_route(method, raw_path), query)

    def _find_route(self, method: str, raw_path: bytes) -> tuple[Endpoint, dict[str, str]]:
        # Split before decoding, because a term or id may contain an encoded slash.
        path = raw_path.decode("latin-1").removeprefix(API_PATH)
        segments = [unquote(segment, errors="surrogateescape") for segment in path.split("/")]
        matches = {}
        for endpoint in self._endpoints:
            values = endpoint.match_path(segments)
            if values is not None:
                matches[endpoint.method] = endpoint, values
        if not matches:
            raise ApiError(404, f"there is no such route; {API_PATH}/openapi.json lists the routes")
        if "GET" in matches:
            matches["HEAD"] = matches["GET"]
        if method not in matches:
            allowed_methods = ", ".join(matches)
            raise ApiError(405, f"this route accepts {allowed_methods}", headers={"Allow": allowed_methods})
        return matches[method]

    async def _authenticate(self, request: Request) -> Call:
        scheme, _, secret = request.headers.get("authorization", "").partition(" ")
        if scheme.lower() != "bearer":
            raise unauthorized_error()
        grants = self._api.sessions.grants
        token = grants.find(TOKEN, hash_secret(secret.strip()))
        if token is None:
            self._api.require_current_data()  # the unread part of the log may have the token
            raise unauthorized_error()
        is_write = request.method not in ("GET", "HEAD")
        if is_write and grants.is_unlogged(token) and not await asyncio.to_thread(grants.copy_to_log, token):
            raise unavailable_error("the cluster could not store this token")
        return Call(self._api, request, token)


def wants_event_stream(request: Request) -> bool:
    return request.method == "GET" and EVENT_STREAM in request.headers.get("accept", "")


def json_response(value: object) -> Response:
    return Response(msgspec.json.encode(value), media_type="application/json")


async def _read_body(request: Request, *, is_authenticated: bool = True) -> bytes:
    """Return the body. A public route takes none, so read only the first chunk, which is enough to refuse it."""
    length = int(request.headers.get("content-length", 0))
    if length > BODY_BYTES_MAX:
        raise HTTPException(413)
    if not length and "transfer-encoding" not in request.headers:
        return b""
    try:
        return await asyncio.wait_for(request.body() if is_authenticated else anext(request.stream()), BODY_WITHIN_S)
    except TimeoutError:
        raise unavailable_error(f"the body did not arrive within {BODY_WITHIN_S} seconds") from None


def _apply_etag(request: Request, response: Response) -> Response:
    """Add an ETag, and replace the response with a 304 if the client has it."""
    if isinstance(response, StreamingResponse):
        return response
    headers = revalidation_headers(f'"{sha256(response.body).hexdigest()[:32]}"')
    if matches_etag(request, headers["ETag"]):
        return Response(None, 304, headers)
    response.headers.update(headers)
    return response


def _to_api_error(error: HTTPException) -> ApiError:
    if error.status_code == 413:
        return ApiError(413, f"the body is larger than {BODY_BYTES_MAX:,} bytes", field="body")
    if error.status_code == 503:
        return unavailable_error("the web server is busy")
    return ApiError(error.status_code, error.detail)
