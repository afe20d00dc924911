"""Send a client's calls to the HTTP API, and repeat them at the next address after a temporary failure."""

import dataclasses
import math
import ssl
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import closing
from datetime import UTC, datetime, tzinfo
from functools import cache
from itertools import count
from typing import Any, Final
from urllib.parse import quote
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

import httpx2
import msgspec

from aulario._library.addresses import Addresses
from aulario._library.channel import OUTAGE_S, encode_arguments
from aulario._library.errors import Error, InvalidArgument, LogUnavailable, PositionNotInLog, Refused, Unavailable
from aulario._library.http_connection import POSITION_HEADER, HttpConnection, InterfaceSilent
from aulario._library.results import RESULT_TYPES, Event

CONNECT_S: Final = 3.0
ATTEMPT_S: Final = 25.0
"""How long to wait for a response before trying the next address. A web interface responds within 20 seconds."""

SILENCE_S: Final = 0.5
"""How long to wait for a response before a health check, and then for the health check."""

LONG_CALL_SILENCE_S: Final = 2.0
"""The same for a long poll, which is normally silent, and for an import, which should not leave a busy interface."""

PAUSE_MAX_S: Final = 1.0
POLL_WAIT_S: Final = 15
PAGE_EVENTS: Final = 5_000


@dataclasses.dataclass
class _Failure:
    """Why an attempt got no definite result. A temporary failure may end, and a final one holds at every address."""

    reason: str
    error: Callable[[str], Error] = Unavailable
    is_temporary: bool = False
    is_final: bool = False
    may_have_arrived: bool = False
    is_in_progress: bool = False
    has_timed_out: bool = False
    is_silent: bool = False


class HttpChannel:
    """A `Channel` to the web interfaces. It returns times in `zone`."""

    def __init__(self, addresses: Addresses, zone: tzinfo = UTC) -> None:
        self._addresses = addresses
        self._zone = zone
        self._connection = HttpConnection(addresses)
        self.is_usable = True

    def call(self, function: str, arguments: Mapping[str, object], timeout_s: float | None, is_write: bool) -> Any:
        encoded = encode_arguments(arguments)
        if function == "questions":
            query = {name: value for name, value in arguments.items() if value is not None}
            value = self._request("questions", None, query, timeout_s, is_write=is_write)["questions"]
        elif function == "settle":
            path = f"faculties/{arguments['faculty']}/requests/{quote(str(arguments['id']), safe='')}/question"
            body = msgspec.json.encode({"answer": arguments["answer"], "seq": arguments["seq"]})
            value = self._request(path, body, {}, timeout_s, is_write=is_write)
        else:
            members = ",".join(f'"{name}":{value}' for name, value in encoded.items())
            body = f'{{"arguments":{{{members}}}}}'.encode()
            value = self._request(f"client/{function}", body, {}, timeout_s, is_write=is_write)["result"]
        if function in RESULT_TYPES:
            value = msgspec.convert(value, RESULT_TYPES[function])
            _move_to_zone(value, cache(lambda moment: moment.astimezone(self._zone)))
        return value

    def read_events(self, arguments: Mapping[str, Any]) -> Iterator[Event]:
        timeout_s, follows, last_seq = arguments["timeout"], arguments["follow"], None
        if arguments["types"] is not None:
            self.call("check_events", arguments, timeout_s, is_write=False)
        position = {name: arguments[name] for name in ("after", "hash") if arguments[name]}
        # An outage may show only when a long poll ends, so a short timeout needs short polls.
        wait = {"wait": math.ceil(min(POLL_WAIT_S, (timeout_s or math.inf) / 4))} if follows else {}
        while follows or last_seq is None or position["after"] < last_seq:
            page = self._request("events", None, {**position, **wait, "limit": PAGE_EVENTS}, timeout_s, is_write=False)
            last_seq = page["last"] if last_seq is None else last_seq
            position["after"] = page["after"]
            for fields in page["events"]:
                if follows or fields["seq"] <= last_seq:
                    position["hash"] = fields["hash"]
                    logged_at = datetime.fromtimestamp(fields["ts"] / 1_000_000, self._zone)
                    yield Event(time=logged_at, **{name: fields[name] for name in _EVENT_FIELDS})

    def interrupt(self) -> None:
        self.is_usable = False
        self._connection.interrupt()

    def close(self) -> None:
        self.is_usable = False
        self._connection.close()

    def _request(
        self, path: str, body: bytes | None, query: dict[str, Any], timeout_s: float | None, *, is_write: bool
    ) -> Any:
        """Return the JSON of the first definite response."""
        addresses, limit_s = self._addresses, OUTAGE_S if timeout_s is None else timeout_s
        deadline_s = time.monotonic() + limit_s + query.get("wait", 0)
        attempt_s = ATTEMPT_S
        index = addresses.current
        may_have_arrived = False
        failures = dict[str, _Failure]()
        is_import = path == "client/import_sections"
        silence_s = LONG_CALL_SILENCE_S if is_import or "wait" in query else SILENCE_S
        # Even a short timeout leaves time for a request and a health check at every address.
        silences_s = dict.fromkeys(addresses.urls, min(silence_s, limit_s / (2 * len(addresses.urls))))
        for attempt in count():
            url = addresses.urls[index]
            within_s = min(attempt_s, deadline_s - time.monotonic())
            try:
                outcome = self._attempt(url, path, body, query, within_s, silences_s[url])
            except Refused as refusal:
                # An import has no id, so a refusal says nothing about the rows that an earlier attempt sent.
                if not (is_write and may_have_arrived and is_import):
                    raise
                outcome = _Failure(str(refusal), is_final=True)
            if not isinstance(outcome, _Failure):
                return outcome
            may_have_arrived |= outcome.may_have_arrived
            # A last attempt that the deadline cut short explains less than the previous one.
            if url not in failures or within_s > PAUSE_MAX_S or time.monotonic() < deadline_s:
                failures[url] = outcome
            if outcome.is_final:
                failures = {url: outcome}
                break
            if outcome.has_timed_out:
                attempt_s *= 2  # the response may only be slow to compute
            if outcome.is_silent:
                silences_s[url] *= 2  # the network or the name server may be slow for every address
            if query.pop("wait", 0):  # the timeout of a long poll starts with the outage
                deadline_s = time.monotonic() + limit_s
            # An import outlives a call that times out, and only the same interface can return its result.
            if not (outcome.is_in_progress or (is_import and outcome.has_timed_out)):
                addresses.current = index = (index + 1) % len(addresses.urls)
            if outcome.is_in_progress and timeout_s is None:
                deadline_s = time.monotonic() + limit_s
            # Each address gets one attempt at once. After that, the pauses grow.
            pause_s = 0 if len(failures) < len(set(addresses.urls)) else min(0.05 * (attempt + 1), PAUSE_MAX_S)
            is_hopeless = pause_s and not any(failure.is_temporary for failure in failures.values())
            if is_hopeless or not self.is_usable or time.monotonic() + pause_s >= deadline_s:
                break
            time.sleep(pause_s)
        # An address that responded explains more than one that is down.
        error = next((each.error for each in failures.values() if each.error is not Unavailable), Unavailable)
        message = "; ".join(f"{url}: {failure.reason}" for url, failure in failures.items())
        raise (Error if is_write and may_have_arrived else error)(message.replace(addresses.token, "TOKEN"))

    def _attempt(
        self, url: str, path: str, body: bytes | None, query: dict[str, Any], within_s: float, silence_s: float
    ) -> Any:
        """Return the response's JSON or a `_Failure`. Raises the Error of a definite refusal."""
        within_s = max(within_s, 0.001)
        if self._connection.is_interrupted:
            if not self.is_usable:  # only a connection that was abandoned closes itself
                self._connection.close()
            self._connection = HttpConnection(self._addresses)
        if not self.is_usable:  # `interrupt` may have reached only the previous connection
            self._connection.interrupt()
        try:
            response = self._connection.request(
                "GET" if body is None else "PUT",
                url,
                f"/api/{path}",
                silence_s,
                headers={"Authorization": f"Bearer {self._addresses.token}", "Content-Type": "application/json"},
                content=body,
                params=query,
                timeout=httpx2.Timeout(within_s, connect=min(within_s, CONNECT_S)),
            )
        except httpx2.RequestError as error:
            if reason := _explain_certificate_error(error, self._addresses.has_ca):
                return _Failure(reason)
            is_connected = self._connection.has_sent_request
            is_silent = isinstance(error, InterfaceSilent)
            return _Failure(
                f"{'no response' if is_connected else 'could not connect'} ({error or type(error).__name__})",
                is_temporary=is_silent or path != "client/open",  # `connect` reports a mistyped address at once
                may_have_arrived=is_connected,
                has_timed_out=isinstance(error, httpx2.ReadTimeout),
                is_silent=is_silent,
            )
        if POSITION_HEADER not in response.headers:
            return _foreign_failure(response)
        content = msgspec.json.decode(response.content)
        if not response.is_success:
            return _problem_failure(content)
        # A follower can use the events of an outdated log, but must not take their absence for an idle cluster.
        if "Aulario-Unconfirmed-Since" in response.headers and not ("wait" in query and content["events"]):
            cause = response.headers.get("Aulario-Unconfirmed-Reason", "no primary responded")
            return _Failure(f"its log may be outdated, because {cause}", LogUnavailable, is_temporary=True)
        return content


_EVENT_FIELDS: Final = [field.name for field in dataclasses.fields(Event) if field.name != "time"]


def fetch_time_zone(addresses: Addresses, timeout_s: float | None) -> tzinfo:
    """Check the addresses and the token, and return the cluster's time zone."""
    with closing(HttpChannel(addresses)) as channel:
        name = channel.call("open", {}, timeout_s, is_write=False)["time_zone"]
    try:
        return ZoneInfo(name)
    except ZoneInfoNotFoundError, ValueError:  # neither the cluster nor its machine has a named zone
        return UTC


def _explain_certificate_error(error: BaseException | None, has_ca: bool) -> str | None:
    """Return the cause and the remedy if a certificate caused the error, otherwise None."""
    while isinstance(error, BaseException) and not isinstance(error, ssl.SSLCertVerificationError):
        error = error.__cause__ or next(iter(error.args), None)  # httpcore2 keeps the cause only as an argument
    if not isinstance(error, ssl.SSLCertVerificationError):
        return None
    match error.verify_code:  # OpenSSL's X509_V_ERR constants
        case 9 | 10:  # not yet valid, or expired
            remedy = "check this machine's clock, or renew the certificate"
        case 62 | 64:  # for another host name or address
            remedy = "use a URL with a host name that the certificate lists"
        case _ if has_ca:
            remedy = "check that the given CA issued it, and that the server sends any intermediate certificates"
        case _:
            remedy = "for a private CA, pass its file as ca"
    return f"the certificate is not trusted ({error.verify_message.rstrip('.')}); {remedy}"


def _foreign_failure(response: httpx2.Response) -> _Failure:
    """Explain a response that does not come from Aulario's API."""
    status = f"HTTP {response.status_code}"
    if response.status_code in (408, 429, 502, 503, 504):
        return _Failure(f"{status} from a proxy or another server", is_temporary=True, may_have_arrived=True)
    if response.is_redirect:
        return _Failure(f"it redirects to {response.headers.get('location')}, but a token never follows a redirect")
    if response.status_code == 413:
        return _Failure(f"{status}: the call is too large for the proxy", InvalidArgument)
    if response.content == b"Invalid host header":
        return _Failure("Aulario does not accept this host name; add it to web.hosts in aulario.toml")
    return _Failure(f"this is not Aulario's API ({status}); check the URL", may_have_arrived=response.is_server_error)


def _problem_failure(problem: Mapping[str, Any]) -> _Failure:
    """Explain a problem document, or raise the Error for it if it also settles the earlier attempts."""
    detail, code = problem["detail"], problem["code"]
    match problem["status"]:
        case 401:
            return _Failure("the token is wrong or was revoked; create one with `aulario web token new`", is_final=True)
        case 403:
            return _Failure(detail, lambda message: Refused(message, code), is_final=True)
        case 404 if problem["field"] in ("term", "faculty", "id"):
            raise InvalidArgument(detail)
        case 404:
            return _Failure("its release does not support this call; upgrade the cluster")
        case 409:
            raise PositionNotInLog(f"after: {detail}") if code == "OTHER_LOG" else Refused(detail, code or "")
        case 413 | 422:
            raise InvalidArgument(detail)
        case 503:
            reason = detail.removesuffix("; send the same request again")
            is_in_progress = code == "IN_PROGRESS"
            return _Failure(
                reason, LogUnavailable, is_temporary=True, may_have_arrived=True, is_in_progress=is_in_progress
            )
    return _Failure(detail, Error, is_final=True, may_have_arrived=True)


def _move_to_zone(value: Any, convert: Callable[[datetime], datetime]) -> None:
    """Give the times in a new result the cluster's zone. JSON has only their offsets."""
    if isinstance(value, list | tuple):
        for item in value:
            _move_to_zone(item, convert)
    for name in getattr(value, "__dataclass_fields__", ()):
        item = getattr(value, name)
        if isinstance(item, datetime):
            object.__setattr__(value, name, convert(item))
        elif not isinstance(item, str):
            _move_to_zone(item, convert)
