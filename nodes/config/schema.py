"""The keys that `aulario.toml` accepts, with a validator and a description for each.

A validator returns the value to use, or raises ValueError stating the requirement. An unknown key is an error that
suggests the closest known key. The tables in docs/reference/configuration.md are generated from this module (`python -m
tests.docs.configuration_page`).
"""

import re
from collections.abc import Callable, Iterable, Mapping
from datetime import date
from typing import Any, NamedTuple
from urllib.parse import urlsplit
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError
lazy from difflib import get_close_matches

from es.limits import NAME_CHARS_MAX
from es.name_validation import ID_MAX, TEXT_CHARS_MAX, find_name_error, is_filename_safe, normalize_nfc
from nodes.config.cluster import (
    APPLICATIONS,
    BASE_PORTS,
    HOST,
    LIMIT_MAX,
    MILLISECONDS_MAX,
    PATTERNS,
    PORT_MAX,
    PROFILES,
    SECURITY,
    WORKERS_FOR,
    WORKERS_MAX,
    ConfigError,
)
from nodes.config.jetstream import ENGINE_REPLICAS
from nodes.config.mail import DOMAIN_PATTERN, MAIL_LANGUAGES, MAIL_SECURITY, is_mail_address, split_sender

TERMS_MAX = 1_000
SHOWN_CHARS_MAX = 80
"""Maximum length of an invalid value quoted in an error message."""

Check = Callable[[object], Any]


class ConfigKey(NamedTuple):
    """A configuration key: its validator, and the manual's text for its allowed values and its meaning."""

    check: Check
    allowed_values: str
    description: str


def _check_string(value: object) -> str:
    """Validate a name and normalize its Unicode, so that hand-typed names with accents compare equal."""
    if not isinstance(value, str):
        raise ValueError(f"must be a string of 1 to {TEXT_CHARS_MAX} printable characters")
    text = normalize_nfc(value)
    if fault := find_name_error(text):
        raise ValueError(fault)
    return text


def _check_optional_string(value: object) -> str:
    return "" if value == "" else _check_string(value)


def _check_name(value: object) -> str:
    text = _check_string(value)
    if not is_filename_safe(text):
        raise ValueError(f"must be made of at most {NAME_CHARS_MAX} letters, digits, '-', '_' and '.'")
    return text


def _check_integer(value: object) -> int:
    if type(value) is not int:
        raise ValueError("must be a whole number")
    return value


def _check_port(value: object) -> int:
    if type(value) is not int or not 1 <= value <= PORT_MAX:
        raise ValueError(f"must be a port from 1 to {PORT_MAX}")
    return value


def _check_flag(value: object) -> bool:
    if type(value) is not bool:
        raise ValueError("must be true or false")
    return value


def _check_milliseconds(value: object) -> int:
    if type(value) is not int:
        raise ValueError("must be a whole number of milliseconds")
    return value


def _choice_checker(*choices: str) -> Check:
    def check(value: object) -> str:
        if not isinstance(value, str) or value not in choices:
            raise ValueError(f"must be {' or '.join(choices)}")
        return value

    return check


def _endpoint_checker(scheme: str, example: str) -> Check:
    def check(value: object) -> str:
        reason = f"must be an endpoint such as {example}"
        if not isinstance(value, str) or not value.isprintable() or " " in value:
            raise ValueError(reason)  # urlsplit would silently drop unprintable characters
        try:
            parts = urlsplit(value)
            port = parts.port
        except ValueError:
            raise ValueError(f"{reason} (port 1 to {PORT_MAX})") from None
        if parts.hostname and (parts.hostname == "*" or ":" in parts.hostname):
            raise ValueError(f"{reason}, with a host name or IPv4 address that peers can reach")
        if parts.scheme != scheme or not parts.hostname or not port or parts.path or parts.query:
            raise ValueError(f"{reason} (port 1 to {PORT_MAX})")
        return value

    return check


def _check_terms(value: object) -> tuple[str, ...]:
    names = value.split(",") if isinstance(value, str) else value  # comma-separated in the environment
    if not isinstance(names, list) or not 1 <= len(names) <= TERMS_MAX:
        raise ValueError(f'must be a list of 1 to {TERMS_MAX} terms such as ["2025-1", "2025-2"]')
    try:
        return tuple(dict.fromkeys(map(_check_string, names)))
    except ValueError as error:
        raise ValueError(f"each term {error}") from None


def _check_date(value: object) -> str:
    """Validate a TOML date, or a string in the same format."""
    try:
        if type(value) in (date, str) and str(date.fromisoformat(str(value))) == str(value):
            return str(value)
    except ValueError:
        pass
    raise ValueError("must be a date such as 2026-08-31")


def _check_breaks(value: object) -> tuple[tuple[str, str, str], ...]:
    try:
        if isinstance(value, list) and all(isinstance(pause, list) for pause in value):
            return tuple((_check_date(first), _check_date(last), _check_string(name)) for first, last, name in value)
    except ValueError:
        pass
    raise ValueError('must be a list of breaks such as [[2026-09-07, 2026-09-07, "Labor Day"]]')


def _check_time_zone(value: object) -> str:
    try:
        return ZoneInfo(_check_string(value)).key
    except ValueError, OSError, ZoneInfoNotFoundError:
        raise ValueError("must be the IANA name of a time zone, such as America/Bogota") from None


def _check_path(value: object) -> str:
    if not isinstance(value, str) or not value or "\0" in value:
        raise ValueError("must be a path")
    return value


def _check_socket_path(value: object) -> str:
    path = _check_path(value)
    if ":" in path:
        raise ValueError("must be the path of a Unix socket (a TCP port would let any client impersonate any user)")
    return path


def _check_hosts(value: object) -> tuple[str, ...]:
    if not isinstance(value, list) or not all(isinstance(host, str) and host and "/" not in host for host in value):
        raise ValueError('must be a list of names such as ["rooms.example.edu"]')
    return tuple(value)


def _check_host_name(value: object) -> str:
    if not isinstance(value, str) or not re.fullmatch(r"[A-Za-z0-9._-]+", value):
        raise ValueError('must be a host name without a scheme or port, such as "rooms.example.edu"')
    return value


def _check_nats_urls(value: object) -> tuple[str, ...]:
    if not isinstance(value, list) or not value or not all(map(_is_nats_url, value)):
        # Not a ValueError, which would be reported together with the value and any password in it.
        raise ConfigError("engine.urls", 'must be a list of URLs such as ["nats://nats-1:4222"]')
    return tuple(value)


def _is_nats_url(url: object) -> bool:
    try:
        parts = urlsplit(url if isinstance(url, str) else "")
        return parts.scheme in ("nats", "tls") and bool(parts.hostname) and parts.port != 0
    except ValueError:
        return False


def _check_stream_name(value: object) -> str:
    name = _check_name(value)
    if "." in name:
        raise ValueError("must not contain '.'")
    return name


def _check_replica_count(value: object) -> int:
    if value not in ENGINE_REPLICAS or type(value) is not int:
        raise ValueError(f"must be {' or '.join(map(str, ENGINE_REPLICAS))}")
    return value


def _check_people(value: object) -> Mapping[str, tuple[str, ...]]:
    if not isinstance(value, dict) or not all(isinstance(entries, list) for entries in value.values()):
        raise ValueError('must be a table such as {"ana@example.edu" = ["operator:ana"]}')
    return {_check_string(name): tuple(map(_check_string, entries)) for name, entries in value.items()}


def _check_relay(value: object) -> str:
    host, _, port = str(value).rpartition(":")
    if not (DOMAIN_PATTERN.fullmatch(host) and port.isascii() and port.isdecimal() and 1 <= int(port) <= PORT_MAX):
        raise ValueError("must be a host and a port, such as smtp.example.edu:587")
    return str(value)


def _check_mail_address(value: object) -> str:
    if not isinstance(value, str) or not is_mail_address(value):
        raise ValueError("must be one address without a name, such as rooms@example.edu")
    return value


def _check_sender(value: object) -> str:
    if not isinstance(value, str) or not value.isprintable() or not is_mail_address(split_sender(value)[1]):
        raise ValueError("must be one address, such as rooms@example.edu or Rooms <rooms@example.edu>")
    return value


def _check_domain(value: object) -> str:
    if not isinstance(value, str) or not DOMAIN_PATTERN.fullmatch(value):
        raise ValueError("must be a domain such as example.edu")
    return value


def _check_site_url(value: object) -> str:
    scheme, _, address = str(value).rstrip("/").partition("://")
    host, _, port = address.partition(":")
    if scheme not in ("http", "https") or not DOMAIN_PATTERN.fullmatch(host) or not (port or "0").isdecimal():
        raise ValueError("must be the address of the pages without a path, such as https://rooms.example.edu")
    return f"{scheme}://{address}"


def _check_issuer(value: object) -> str:
    issuer = _check_encrypted_url(_check_string(value))
    parts = urlsplit(issuer)
    if "/.well-known/" in parts.path or parts.query or parts.fragment:
        raise ValueError("must be the provider's URL without /.well-known/openid-configuration or a query")
    if parts.hostname == "login.microsoftonline.com" and re.match("/(common|organizations|consumers)", parts.path):
        raise ValueError("must name your tenant, as in https://login.microsoftonline.com/TENANT-ID/v2.0")
    return issuer


def _check_encrypted_url(url: str) -> str:
    parts = urlsplit(url)
    schemes = ("http", "https") if parts.hostname in (HOST, "localhost") else ("https",)
    if parts.scheme not in schemes or not parts.hostname or parts.port == 0:
        raise ValueError("must be a URL that begins with https://")
    return url


def _check_sign_in_url(value: object) -> str:
    return _check_encrypted_url(_check_site_url(value))


def _check_domains(value: object) -> tuple[str, ...]:
    if not isinstance(value, list) or not value or not all(DOMAIN_PATTERN.fullmatch(str(name)) for name in value):
        raise ValueError('must be a list of domains such as ["example.edu"]')
    return tuple(str(name).lower() for name in value)


def _check_scope(value: object) -> str:
    if not isinstance(value, str) or "openid" not in value.split():
        raise ValueError('must be a string that includes openid, such as "openid email groups"')
    return value


def _check_claim_rules(value: object) -> Mapping[str, tuple[str, ...]]:
    if isinstance(value, dict) and any(isinstance(item, dict) for item in value.values()):
        raise ValueError('must have the name of a nested claim in quotes, as in {"attributes.groups" = "staff"}')
    if not isinstance(value, dict) or not all(isinstance(item, str | list) and item for item in value.values()):
        raise ValueError('must be a table of claims and their values, such as {groups = ["faculty", "staff"]}')
    rules = {}
    for claim, accepted in value.items():
        values = [accepted] if isinstance(accepted, str) else accepted
        rules[_check_string(claim)] = tuple(map(_check_string, values))
    return rules


def _check_oidc(value: object) -> dict[str, Any]:
    return validate_table(value, "web.oidc.", OIDC)


def _check_mailboxes(value: object) -> Mapping[int, str]:
    if not isinstance(value, dict) or not all(key.isascii() and key.isdecimal() for key in value):
        raise ValueError('must be a table of faculty ids and addresses, such as {1 = "science@example.edu"}')
    key = ConfigKey(_check_mail_address, "", "")
    mailboxes = validate_table(value, "mail.faculties.", dict.fromkeys(value, key))
    return {int(faculty_id): address for faculty_id, address in mailboxes.items()}


def _check_mail_interval(value: object) -> int:
    if type(value) is not int or not 1 <= value <= MILLISECONDS_MAX:
        raise ValueError(f"must be a whole number of milliseconds from 1 to {MILLISECONDS_MAX}")
    return value


def _check_programs(value: object) -> Mapping[int | str, str]:
    if not isinstance(value, dict):
        raise ValueError('must be a table such as {1 = "Biología"}')
    return dict(_check_program(key, name) for key, name in value.items())


def _check_program(key: str, name: object) -> tuple[int | str, str]:
    """Validate one program, keyed by numeric id or by a university code such as CIT1000.

    A code is prepended to the name unless the name already starts with it.
    """
    if any(map(str.isalpha, key)) and any(map(str.isdecimal, key)):
        code = _check_string(key)
        text = _check_string(name)
        return code, text if text.startswith(code) else _check_string(f"{code} {text}")
    if not (key.isascii() and key.isdigit() and len(key) <= len(str(ID_MAX)) and 1 <= int(key) <= ID_MAX):
        raise ValueError(
            f"{format_bad_value(key)} is not a program id: use a code like CIT1000 or a number from 1 to {ID_MAX}"
        )
    return int(key), _check_string(name)


_NAME = f"1 to {NAME_CHARS_MAX} letters, digits, `-`, `_`, `.`"
_TEXT = f"1 to {TEXT_CHARS_MAX} printable characters"
_PATH = "path"


def _format_choices(choices: Iterable[str]) -> str:
    return ", ".join(f"`{choice}`" for choice in choices)


def _zmq_endpoint_key(description: str) -> ConfigKey:
    return ConfigKey(_endpoint_checker("tcp", f"tcp://{HOST}:5555"), "`tcp://HOST:PORT`", description)


def _duration_key(description: str) -> ConfigKey:
    return ConfigKey(_check_milliseconds, f"1 to {MILLISECONDS_MAX}", description)


def _limit_key(description: str) -> ConfigKey:
    return ConfigKey(_check_integer, f"1 to {LIMIT_MAX}", description)


_HTTP = ConfigKey(
    _endpoint_checker("http", f"http://{HOST}:9600"),
    "`http://HOST:PORT`",
    "metrics, health and status; plain HTTP without a password",
)
TOP_SCALARS: Mapping[str, ConfigKey] = {
    "cluster_id": ConfigKey(
        _check_name, _NAME, "the cluster's name; data and processes of another cluster are refused"
    ),
    "term": ConfigKey(
        _check_string,
        _TEXT,
        "the default term of requests, until a current term is [chosen](../use/terms.md#start-the-next-term)",
    ),
    "terms": ConfigKey(
        _check_terms,
        f"list of 1 to {TERMS_MAX} names",
        "the [terms that requests may name](#terms-that-take-requests); must include `term`",
    ),
    "security": ConfigKey(
        _choice_checker(*SECURITY),
        _format_choices(SECURITY),
        "`curve`: every connection is encrypted and needs a key. `none`: no encryption or keys, and every endpoint "
        "must be on this host. `none-exposed`: like `none`, but other hosts may reach the endpoints",
    ),
    "keys": ConfigKey(_check_path, _PATH, "directory of the key files"),
    "preferred": ConfigKey(_check_name, "name of a server", "the primary of a new cluster"),
    "min_copies": ConfigKey(
        _check_integer,
        "1 to the number of servers",
        "the primary [refuses requests](../operate/install.md#require-two-copies) unless this many servers can store "
        "them; must be 1 with `[engine]`",
    ),
    "workers": ConfigKey(
        _check_integer,
        f"1 to {WORKERS_MAX}",
        "worker processes per server, which decode requests and encode answers",
    ),
    "workers_for": ConfigKey(
        _choice_checker(*WORKERS_FOR),
        _format_choices(WORKERS_FOR),
        "which requests go through the workers: only those of [`lbb` faculties](#faculties), or all",
    ),
    "catalog": ConfigKey(
        _check_path,
        "path of a CSV file or spreadsheet",
        "the [list](../use/lists.md) of rooms that a new term opens with. A CSV file that is not Unicode is read as "
        "Windows-1252",
    ),
    "catalog_reserves_rooms": ConfigKey(
        _check_flag,
        "`true` or `false`",
        "whether a faculty column in `catalog` [reserves rooms](../use/lists.md#rooms-of-a-faculty); "
        "`false` ignores it",
    ),
    "sample_rooms": ConfigKey(
        _check_flag,
        "`true` or `false`",
        "whether requests [may book the sample rooms](#terms-that-take-requests) until the cluster has real ones, and "
        "faculties have sample names and programs by default. `aulario init --machine` writes `false`",
    ),
    "time_zone": ConfigKey(
        _check_time_zone,
        "IANA name, such as `America/Bogota`",
        "the time zone for web pages, tables, explanations, spreadsheets and calendars, until one is "
        "[chosen](../use/terms.md#time-zone); JSON and CSV use UTC. A new cluster records the machine's zone unless "
        "that is UTC",
    ),
    "application": ConfigKey(
        _choice_checker(*APPLICATIONS),
        _format_choices(APPLICATIONS),
        "the application to run: room allocation, or [group messaging](../use/messages.md)",
    ),
    "base_port": ConfigKey(
        _check_integer,
        f"1 to {PORT_MAX + 1 - BASE_PORTS}",
        f"endpoints that the file does not set get ports from `base_port` to `base_port` + {BASE_PORTS - 1}",
    ),
}
TIMING: Mapping[str, ConfigKey] = {
    "profile": ConfigKey(
        _choice_checker(*PROFILES),
        _format_choices(PROFILES),
        "the preset that supplies the other values; `slow` is for machines that pause",
    ),
    "beacon_ms": _duration_key("interval between the primary's beacons (liveness messages); doubled while idle"),
    "lease_ms": _duration_key("how long a primary tries to hand over its role before it gives up and serves again"),
    "stall_ms": _duration_key("if one disk write takes longer, the server stops responding, and another takes over"),
    "shrink_ms": _duration_key("how long a primary waits for a silent backup; a backup that exits is removed at once"),
    "grace_ms": _duration_key("how long a backup waits for a silent primary; a primary that exits is replaced at once"),
    "hb_interval_ms": _duration_key(
        "interval between the primary's heartbeats to the faculties; backups and an idle primary send fewer"
    ),
    "hb_liveness": ConfigKey(
        _check_integer,
        f"1 to {MILLISECONDS_MAX}",
        "how many heartbeats a faculty may miss before it tries another server",
    ),
    "ack_timeout_ms": _duration_key("how long a proposal holds its rooms; the faculty must answer within this time"),
    "retry_ms": _duration_key(
        "how long a faculty waits for a server's reply before resending a request; a busy `lbb` faculty waits up to "
        "four times as long"
    ),
    "answer_ms": _duration_key("how long a faculty tries to get a result before it answers `UNKNOWN` to the program"),
}
LIMITS: Mapping[str, ConfigKey] = {
    "requests_per_s": _limit_key("sustained requests per second"),
    "burst_requests": _limit_key("maximum burst of requests after an idle period"),
    "in_flight_max": _limit_key("maximum unanswered requests"),
}
SCALARS: Mapping[str, ConfigKey] = {
    **{name: key for name, key in TOP_SCALARS.items() if name != "application"},
    **{f"timing.{name}": key for name, key in TIMING.items()},
    **{f"limits.{name}": key for name, key in LIMITS.items()},
}
WHOLE_NUMBERS = frozenset(name for name, key in SCALARS.items() if key.check in (_check_integer, _check_milliseconds))
"""Keys whose values are converted to integers when they are given as text, as in environment variables."""

SERVER: Mapping[str, ConfigKey] = {
    "name": ConfigKey(_check_name, _NAME, "the server's name, as in `aulario server NAME`; required"),
    "requests": _zmq_endpoint_key("receives requests from faculties and operators"),
    "heartbeats": _zmq_endpoint_key("publishes heartbeats to faculties"),
    "batches": _zmq_endpoint_key("publishes new log events to the other servers"),
    "beacons": _zmq_endpoint_key("publishes the primary's beacons to the other servers"),
    "repair": _zmq_endpoint_key("receives acknowledgements and repair requests from the other servers"),
    "http": _HTTP,
    "data": ConfigKey(_check_path, _PATH, "directory of the log"),
    "web_http": ConfigKey(
        _HTTP.check,
        _HTTP.allowed_values,
        "metrics, health and status of the web interface on this server's machine; if set, `aulario status --wait` "
        "waits for that interface. A reserve's machine has one only if this is set",
    ),
    "web_port": ConfigKey(_check_port, f"1 to {PORT_MAX}", "the port of the web interface's pages and API"),
    "web_socket": ConfigKey(_check_socket_path, "path of a Unix socket", "replaces `web.socket` on this machine"),
    "web_host": ConfigKey(_check_host_name, "host name", "the web interface's name in `web.certificate` and links"),
    "reserve": ConfigKey(
        _check_flag,
        "`true` or `false`",
        "whether this server is the reserve, which follows the log, but is in sync only while the others are too few "
        "for `min_copies`. For a third server on the witness's machine",
    ),
}
WITNESS: Mapping[str, ConfigKey] = {
    "endpoint": _zmq_endpoint_key("receives requests from the servers"),
    "http": _HTTP,
    "data": ConfigKey(
        _check_path, _PATH, "directory of the register, which records the primary and the in-sync servers"
    ),
}
FACULTY: Mapping[str, ConfigKey] = {
    "id": ConfigKey(_check_integer, f"1 to {ID_MAX}", "the faculty's number, as in `aulario faculty ID`; required"),
    "name": ConfigKey(_check_string, _TEXT, "the faculty's name"),
    "pattern": ConfigKey(
        _choice_checker(*PATTERNS),
        _format_choices(PATTERNS),
        "`async` sends many requests to a server over one connection; `lbb` (load-balancing broker) "
        "opens one request-reply connection for each transaction",
    ),
    "one_round_trip": ConfigKey(
        _check_flag,
        "`true` or `false`",
        "accept proposals in advance, so that a request takes "
        "[one round trip](../develop/architecture.md#one-round-trip) to the "
        "server instead of two. Applies only to `async`. New clusters set it to `true`",
    ),
    "endpoint": _zmq_endpoint_key("receives requests from the faculty's programs"),
    "http": _HTTP,
    "data": ConfigKey(_check_path, _PATH, "directory that stores the program ids"),
    "programs": ConfigKey(
        _check_programs,
        f"table of number (1 to {ID_MAX}) or code = name",
        'programs with fixed ids; others are assigned one. `CIT1000 = "Física"` is the program *CIT1000 Física*',
    ),
}
WEB: Mapping[str, ConfigKey] = {
    "socket": ConfigKey(
        _check_socket_path, "path of a Unix socket", "the socket that the university's proxy connects to"
    ),
    "hosts": ConfigKey(
        _check_hosts, "list of names", "the host names under which browsers reach the proxy or the web interface"
    ),
    "people": ConfigKey(
        _check_people,
        "table of name = list of principals",
        "the principals that each signed-in user may act as. A proxy's users who have no role and teach no class are "
        'visitors. To make them lecturers, set `"*" = ["requester"]`',
    ),
    "public_timetable": ConfigKey(
        _check_flag, "`true`, `false`", "whether anyone can see the timetable at `/horario` without signing in"
    ),
    "university": ConfigKey(
        _check_optional_string, _TEXT, "the university's name, shown in the header of pages and the title of calendars"
    ),
    "certificate": ConfigKey(_check_path, _PATH, "the certificate for HTTPS, followed by those of its issuers (PEM)"),
    "key": ConfigKey(_check_path, _PATH, "the certificate's unencrypted private key (PEM)"),
    "oidc": ConfigKey(_check_oidc, "table", "see [`[web.oidc]`](#weboidc)"),
}
_CLAIM_RULES = "table of claim = value or list of values"
OIDC: Mapping[str, ConfigKey] = {
    "issuer": ConfigKey(_check_issuer, "`https://` URL", "the provider's URL, exactly as in its tokens; required"),
    "client_id": ConfigKey(_check_string, _TEXT, "Aulario's id at the provider; required"),
    "client_secret_file": ConfigKey(_check_path, _PATH, "file with the client secret"),
    "url": ConfigKey(_check_sign_in_url, "`https://HOST`", "where users open the pages; required"),
    "domains": ConfigKey(
        _check_domains,
        "list of domains",
        "the email domains that may sign in, not including their subdomains; required",
    ),
    "ca": ConfigKey(_check_path, _PATH, "CA certificate file for the provider, if the system does not trust its CA"),
    "scope": ConfigKey(_check_scope, "names separated by spaces", "the scopes to ask for"),
    "account_claim": ConfigKey(_check_string, _TEXT, "the claim with a person's address"),
    "allow_unverified_email": ConfigKey(
        _check_flag, "`true`, `false`", "accept `email` without `email_verified`; safe only if users cannot edit it"
    ),
    "required_claims": ConfigKey(
        _check_claim_rules, _CLAIM_RULES, "a user can sign in only if each of these claims has one of the listed values"
    ),
    "requester_claims": ConfigKey(
        _check_claim_rules, _CLAIM_RULES, "the claims that an unlisted user needs to ask for rooms"
    ),
}
MAIL: Mapping[str, ConfigKey] = {
    "relay": ConfigKey(_check_relay, "`HOST:PORT`", "the SMTP server; required"),
    "security": ConfigKey(
        _choice_checker(*MAIL_SECURITY),
        _format_choices(MAIL_SECURITY),
        "how the connection to the relay is encrypted; the usual ports are 587, 465 and 25 respectively",
    ),
    "user": ConfigKey(_check_string, _TEXT, "the account at the relay"),
    "password_file": ConfigKey(_check_path, _PATH, "file with the account's password"),
    "ca": ConfigKey(_check_path, _PATH, "CA certificate file for the relay, if the system does not trust its CA"),
    "sender": ConfigKey(_check_sender, "address", "the sender, optionally as `Name <address>`; required"),
    "domain": ConfigKey(
        _check_domain,
        "domain",
        "appended to a user name that is not an address. Instructors get mail only in this domain and its subdomains",
    ),
    "url": ConfigKey(_check_site_url, "`https://HOST`", "where users open the pages, for links; required"),
    "language": ConfigKey(
        _choice_checker(*MAIL_LANGUAGES),
        _format_choices(MAIL_LANGUAGES),
        "language of messages; mail waits until it is set",
    ),
    "faculties": ConfigKey(_check_mailboxes, "table of id = address", "each faculty's mailbox"),
    "enabled": ConfigKey(_check_flag, "`true`, `false`", "whether notices are sent"),
    "quiet_ms": ConfigKey(
        _check_mail_interval,
        f"1 to {MILLISECONDS_MAX}",
        "notices are sent once nothing has changed for this long. If changes continue, notices are sent after ten "
        "times this interval",
    ),
    "takeover_ms": ConfigKey(
        _check_mail_interval,
        f"1 to {MILLISECONDS_MAX}",
        "how long the sending web interface must be silent before another takes over",
    ),
}
ENGINE: Mapping[str, ConfigKey] = {
    "urls": ConfigKey(
        _check_nats_urls, "list of `nats://HOST:PORT` or `tls://HOST:PORT`", "the NATS servers; required"
    ),
    "stream": ConfigKey(
        _check_stream_name, _NAME.rpartition(",")[0], "the stream that stores the log; also its subject prefix"
    ),
    "replicas": ConfigKey(
        _check_replica_count, _format_choices(map(str, ENGINE_REPLICAS)), "how many NATS servers hold the stream"
    ),
    "credentials": ConfigKey(_check_path, _PATH, "credentials file (`.creds`) of the NATS account"),
    "ca": ConfigKey(
        _check_path, _PATH, "CA certificate file for the NATS servers, if the system does not trust their CA"
    ),
}
DATES: Mapping[str, ConfigKey] = {
    "first": ConfigKey(_check_date, "date", "the first day of the term; required"),
    "last": ConfigKey(_check_date, "date", "the last day of the term; required"),
    "pauses": ConfigKey(_check_breaks, "list of [first day, last day, name]", "holidays and exam periods"),
}
PART: Mapping[str, ConfigKey] = {
    "name": ConfigKey(_check_name, _NAME, "the process's name, as in `aulario chat part NAME`; required"),
    "endpoint": _zmq_endpoint_key("receives requests; required"),
    "http": ConfigKey(_HTTP.check, _HTTP.allowed_values, f"{_HTTP.description}; required"),
    "data": ConfigKey(_check_path, _PATH, "directory of its data, if it keeps any"),
    "standby": ConfigKey(_check_flag, "`true`, `false`", "whether it is started only to replace another process"),
}
TOP: Mapping[str, ConfigKey | None] = {
    **TOP_SCALARS,
    **dict.fromkeys(("timing", "limits", "servers", "witness", "engine", "faculties", "web", "mail", "parts", "dates")),
}


def spelling_hint(key: str, known_keys: Iterable[str]) -> str:
    closest_names = get_close_matches(key, list(known_keys), n=1, cutoff=0.5)
    return f"; did you mean {closest_names[0]}?" if closest_names else f"; valid names are {', '.join(known_keys)}"


def refuse_unknown_keys(table: Mapping[str, Any], prefix: str, known_keys: Iterable[str]) -> None:
    for key in table:
        if key not in known_keys:
            name = key if key.isprintable() and len(key) <= SHOWN_CHARS_MAX else format_bad_value(key)
            raise ConfigError(f"{prefix}{name}", f"unknown key{spelling_hint(key, known_keys)}")


def validate_table(table: object, prefix: str, keys: Mapping[str, ConfigKey]) -> dict[str, Any]:
    """Validate a table and return its values. Raises ConfigError for the first invalid one."""
    if not isinstance(table, dict):
        raise ConfigError(prefix.rstrip("."), "must be a table")
    refuse_unknown_keys(table, prefix, keys)
    validated_values = {}
    for key, value in table.items():
        try:
            validated_values[key] = keys[key].check(value)
        except ValueError as error:
            raise ConfigError(f"{prefix}{key}", f"{error}, not {format_bad_value(value)}") from None
    return validated_values


def format_bad_value(value: object) -> str:
    """Format an invalid value for an error message: on one line, and truncated if it is long."""
    text = repr(value)
    return text if len(text) <= SHOWN_CHARS_MAX else f"{text[: SHOWN_CHARS_MAX - 1]}…"
