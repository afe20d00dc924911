"""The cluster configuration and its consistency checks.

`nodes.config.file` loads these values from `aulario.toml` and writes them back. Endpoints are ZeroMQ addresses
(`tcp://127.0.0.1:5555`), HTTP endpoints are URLs, and `data` is an absolute directory path.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, fields, replace
from ipaddress import ip_address
from pathlib import Path
from typing import NamedTuple, TypeAlias
from urllib.parse import urlsplit

from es.errors import EsError
from es.limits import MEMBERS_MAX
from es.replication.timing import ORDERS, IntervalConstraint
from nodes.config.jetstream import JetStreamConfig
from nodes.config.mail import MailConfig
from nodes.config.term_dates import TermDatesConfig
from nodes.config.web_proxy import WebConfig

MILLISECONDS_MAX = 3_600_000
LIMIT_MAX = 1_000_000_000
WORKERS_MAX = 64
FACULTIES_MAX = 900
"""Maximum number of faculties. Their default ports, 6000 to 6899, stay below the heartbeat port 7000."""

ASYNC = "async"
PATTERNS = (ASYNC, "lbb")
BOTH = "both"
"""A pattern choice for all faculties at once: odd ids use `async` and even ids use `lbb` (request-reply)."""

CURVE, NONE, NONE_EXPOSED = "curve", "none", "none-exposed"
SECURITY = (CURVE, NONE, NONE_EXPOSED)
"""The security modes.

CURVE          all connections are encrypted and both ends are authenticated
NONE           no encryption or authentication, for test setups on a single host
NONE_EXPOSED   like NONE, but the cluster may be reachable from other hosts
"""

DEFAULT_SECURITY = CURVE
ROOMS, CHAT = "rooms", "chat"
APPLICATIONS = (ROOMS, CHAT)
WORKERS_FOR = ("lbb", "all")
SERVERS_MIN = 2

_SETTING_NAMES = {"handover": "lease"}
"""The protocol's intervals that have another name in `aulario.toml`."""

TIMING_ORDERS = tuple(
    IntervalConstraint(_SETTING_NAMES.get(lesser, lesser), _SETTING_NAMES.get(greater, greater), equal_allowed)
    for lesser, greater, equal_allowed in (*ORDERS, IntervalConstraint("retry", "answer"))
)
"""Pairs of timing settings in which the first must be shorter than the second (or equal, where allowed)."""


Programs: TypeAlias = Mapping[int, str] | Mapping[int | str, str]
"""Program names, keyed by numeric id or by the university's own code."""


class ConfigError(EsError):
    """The configuration is invalid.

    `key` is the dotted path of the setting, `why` describes the problem, and `against` lists the keys of any
    conflicting settings.
    """

    code = "CONFIG"

    def __init__(self, key: str, why: str, against: tuple[str, ...] = ()) -> None:
        super().__init__(f"{key}: {why}" if key else why)
        self.key = key
        self.why = why
        self.against = against

    def __reduce__(self) -> tuple[type[ConfigError], tuple[object, ...]]:
        """Support pickling, so that a child process can report this error."""
        return type(self), (self.key, self.why, self.against)


@dataclass(frozen=True, slots=True)
class TimingConfig:
    """Protocol intervals and timeouts in milliseconds, except `hb_liveness`, which counts heartbeats.

    The defaults suit a single host or a LAN (docs/internals/replication.md). Safety never depends on these values;
    availability does. Raises ConfigError if they conflict.
    """

    beacon_ms: int = 50
    lease_ms: int = 300
    stall_ms: int = 300
    shrink_ms: int = 400
    grace_ms: int = 500
    hb_interval_ms: int = 50
    hb_liveness: int = 8
    ack_timeout_ms: int = 5_000
    retry_ms: int = 1_000
    answer_ms: int = 10_000

    def __post_init__(self) -> None:
        for item in fields(self):
            value = getattr(self, item.name)
            if not 1 <= value <= MILLISECONDS_MAX:
                raise ConfigError(f"timing.{item.name}", f"must be between 1 and {MILLISECONDS_MAX}, not {value}")
        for order in TIMING_ORDERS:
            self._check_interval_order(order)
        silence_ms = self.hb_interval_ms * self.hb_liveness
        if silence_ms > self.grace_ms:
            raise ConfigError(
                "timing.hb_liveness",
                f"hb_interval_ms x hb_liveness is {silence_ms} ms; it must not exceed grace_ms ({self.grace_ms}), "
                "or faculties would keep waiting for a server that has been replaced",
                ("timing.hb_interval_ms", "timing.grace_ms"),
            )

    @property
    def position_wait_s(self) -> float:
        """How long a reader waits for the primary's position. It covers a failover."""
        return self.grace_ms / 1_000 + 2

    @property
    def handover_wait_s(self) -> float:
        """How long to wait for one handover: the primary seeks a successor, then awaits its takeover (R11)."""
        return (self.lease_ms + self.grace_ms) / 1_000 + 2

    def _check_interval_order(self, order: IntervalConstraint) -> None:
        lesser, greater = f"{order.lesser}_ms", f"{order.greater}_ms"
        lesser_ms = getattr(self, lesser)
        greater_ms = getattr(self, greater)
        if not order.holds(lesser_ms, greater_ms):
            relation = "<=" if order.equal_allowed else "<"
            reason = f"must be {relation} {greater}, but {lesser_ms} is not {relation} {greater_ms}"
            raise ConfigError(f"timing.{lesser}", reason, (f"timing.{greater}",))


PROFILES: Mapping[str, TimingConfig] = {
    "default": TimingConfig(),
    "slow": TimingConfig(
        beacon_ms=100, lease_ms=800, stall_ms=800, shrink_ms=1_000, grace_ms=1_500, hb_interval_ms=100, hb_liveness=12
    ),
}
"""Named timing presets. `slow` keeps paused processes on slow machines (and in tests) from counting as failed."""


@dataclass(frozen=True, slots=True)
class RateLimits:
    """Limits per client key in each process: sustained request rate, burst size, and requests in flight.

    If security is disabled, they apply per connection. Raises ConfigError for values out of range. The defaults exceed
    the measured capacity of a whole cluster, so they throttle no key by themselves.
    """

    requests_per_s: int = 30_000
    burst_requests: int = 30_000
    in_flight_max: int = 2_000

    def __post_init__(self) -> None:
        for item in fields(self):
            value = getattr(self, item.name)
            if not 1 <= value <= LIMIT_MAX:
                raise ConfigError(f"limits.{item.name}", f"must be between 1 and {LIMIT_MAX}, not {value}")


@dataclass(frozen=True, slots=True)
class ServerConfig:
    """Configuration of one server: five ZeroMQ endpoints, an HTTP endpoint and a data directory.

    The `web_` settings are for the web interface on its machine; see `nodes.config.web_interfaces` for their defaults.
    A `reserve` follows the log, but is in sync only while the primary would otherwise lack copies.
    """

    name: str
    requests: str
    heartbeats: str
    batches: str
    beacons: str
    repair: str
    http: str
    data: Path
    web_http: str | None = None
    web_port: int | None = None
    web_socket: Path | None = None
    web_host: str | None = None
    reserve: bool = False

    @property
    def has_web_interface(self) -> bool:
        """Whether its machine serves the pages, and has their secrets. A reserve's does only if `web_http` is set."""
        return not self.reserve or self.web_http is not None


@dataclass(frozen=True, slots=True)
class WitnessConfig:
    """Configuration of the witness: its endpoints, and the directory where it records the current primary."""

    endpoint: str
    http: str
    data: Path


@dataclass(frozen=True, slots=True)
class FacultyConfig:
    """Configuration of one faculty process, which forwards its programs' requests to the servers.

    `pattern` is how it connects to them: `async`, or `lbb` for request-reply through a load-balancing broker
    (requirement A4). `programs` maps known program ids or codes to names (requirement A21). With `one_round_trip`, an
    `async` faculty accepts proposals in advance.
    """

    id: int
    name: str
    pattern: str
    endpoint: str
    http: str
    data: Path
    programs: Programs = field(default_factory=dict)
    one_round_trip: bool = False

    @property
    def uses_one_round_trip(self) -> bool:
        """Whether `one_round_trip` is in effect. The request-reply pattern always uses the full exchange."""
        return self.one_round_trip and self.pattern == ASYNC


@dataclass(frozen=True, slots=True)
class ServiceConfig:
    """Configuration of an application's auxiliary service: its endpoints and optional data directory.

    A `standby` service is started only to replace another one.
    """

    name: str
    endpoint: str
    http: str
    data: Path | None = None
    standby: bool = False


class LoggedSettings(NamedTuple):
    """The settings that the replicated log records, which take precedence over the file.

    `is_known` is false until they have been read from a server or a log. `faculties` has the added faculties' names
    by id. `last_days` has the last day of each open term with dates, as YYYY-MM-DD.
    """

    is_known: bool = False
    term: str | None = None
    faculties: Mapping[int, str] = frozendict()
    format_level: int = 0
    terms_with_rules: tuple[str, ...] = ()
    time_zone: str | None = None
    last_days: Mapping[str, str] = frozendict()


@dataclass(frozen=True, slots=True)
class ClusterConfig:
    """Configuration of a whole cluster. Raises ConfigError if settings conflict.

    security     one of SECURITY
    keys         the key directory (see nodes.keys.public_keys)
    preferred    the server that is the first primary, and is labelled PRIMARY in heartbeats
    term         the default term for requests that do not name one
    terms        the only terms that requests may name; None allows any, and a term's first request opens it
    catalog      a CSV file or spreadsheet of rooms; None means 380 classrooms and 60 labs (requirement A1)
    workers      the size of the request-reply worker pool (requirement A5)
    base_port    the start of the port range for endpoints that are not set explicitly; None uses the standard ports
    time_zone    the IANA time zone until the log has one; None uses each machine's local zone
    application  the application that the cluster runs
    parts        auxiliary services of that application
    engine       an external store for the log; if None, the servers replicate it and the witness picks the primary
    dates        the dates that terms get when they are opened, by term
    mail         the relay and the mailboxes for notices; None sends no mail
    min_copies   how many servers must store a result before the primary confirms it
    logged       not part of the file; empty until `set_logged_settings` is called
    """

    cluster_id: str
    term: str
    security: str
    keys: Path
    preferred: str
    timing: TimingConfig
    servers: tuple[ServerConfig, ...]
    witness: WitnessConfig
    faculties: tuple[FacultyConfig, ...]
    workers: int = 2
    workers_for: str = "lbb"
    catalog: Path | None = None
    base_port: int | None = None
    limits: RateLimits = field(default_factory=RateLimits)
    terms: tuple[str, ...] | None = None
    web: WebConfig = field(default_factory=WebConfig)
    application: str = ROOMS
    parts: tuple[ServiceConfig, ...] = ()
    time_zone: str | None = None
    engine: JetStreamConfig | None = None
    catalog_reserves_rooms: bool = True
    """Whether a faculty column in `catalog` reserves rooms for those faculties."""
    dates: Mapping[str, TermDatesConfig] = field(default_factory=dict)
    logged: LoggedSettings = field(default=LoggedSettings(), compare=False)
    mail: MailConfig | None = None
    min_copies: int = 1
    sample_rooms: bool = True
    """Whether requests may book the sample rooms until the cluster has real ones."""

    def __post_init__(self) -> None:
        if self.terms is not None and self.term not in self.terms:
            raise ConfigError("term", f"{self.term!r} is not listed in terms", ("terms",))
        if not SERVERS_MIN <= len(self.servers) <= MEMBERS_MAX:
            raise ConfigError("servers", f"must list {SERVERS_MIN} to {MEMBERS_MAX} servers, not {len(self.servers)}")
        if not 1 <= self.min_copies <= len(self.servers):
            limits = f"between 1 and the number of servers ({len(self.servers)})"
            raise ConfigError("min_copies", f"must be {limits}, not {self.min_copies}")
        if self.min_copies > 1 and self.engine is not None:
            raise ConfigError("min_copies", "cannot be used with NATS; remove it, and set engine.replicas instead")
        if len(self.faculties) > FACULTIES_MAX:
            raise ConfigError("faculties", f"must list at most {FACULTIES_MAX} faculties, not {len(self.faculties)}")
        if not 1 <= self.workers <= WORKERS_MAX:
            raise ConfigError("workers", f"must be between 1 and {WORKERS_MAX}, not {self.workers}")
        _check_unique((f"servers[{i}].name", server.name) for i, server in enumerate(self.servers))
        _check_unique((f"faculties[{i}].id", faculty.id) for i, faculty in enumerate(self.faculties))
        _check_unique((f"parts[{i}].name", part.name) for i, part in enumerate(self.parts))
        _check_unique(self.endpoints())
        _check_unique(self.directories())
        if self.preferred not in {server.name for server in self.servers}:
            names = ", ".join(server.name for server in self.servers)
            raise ConfigError("preferred", f"{self.preferred!r} is not a server of this cluster ({names})")
        self._check_reserve()
        if self.security == NONE:
            self._require_loopback()

    def _check_reserve(self) -> None:
        keys = [f"servers[{i}].reserve" for i, server in enumerate(self.servers) if server.reserve]
        if not keys:
            return
        if len(keys) > 1:
            raise ConfigError(keys[1], f"only one server can be the reserve; remove this key or {keys[0]}")
        if len(self.servers) <= SERVERS_MIN:
            raise ConfigError(keys[0], f"a reserve needs {SERVERS_MIN} other servers; add a server, or remove this key")
        if self.engine is not None:
            raise ConfigError(keys[0], "cannot be used with NATS; remove it, and set engine.replicas instead")
        if self.min_copies == len(self.servers):
            reason = f"must not exceed the number of servers other than the reserve ({len(self.servers) - 1}); lower it"
            raise ConfigError("min_copies", reason, (keys[0],))
        if self.server(self.preferred).reserve:
            reason = f"{self.preferred!r} is the reserve, which cannot be the first primary; name another server"
            raise ConfigError("preferred", reason, (keys[0],))

    def _require_loopback(self) -> None:
        """Raise ConfigError for endpoints that are not on loopback: with security off, any host could use them."""
        for key, address in self.endpoints():
            if not key.endswith(".http") and not _is_loopback(address):
                reason = (
                    f"{NONE!r} would expose {key} at {address} without authentication; "
                    f"use {CURVE!r} to require keys, or {NONE_EXPOSED!r} to accept the risk"
                )
                raise ConfigError("security", reason, (key,))

    def server(self, name: str) -> ServerConfig:
        """Return the server with this name. Raises ConfigError if there is none."""
        for server in self.servers:
            if server.name == name:
                return server
        names = ", ".join(server.name for server in self.servers)
        raise ConfigError("servers", f"there is no server {name!r} (known: {names})")

    @property
    def reserve_name(self) -> str | None:
        """The name of the reserve server, or None if the cluster has none."""
        return next((server.name for server in self.servers if server.reserve), None)

    def primary_rank(self, server: ServerConfig) -> int:
        """Return a server's priority for becoming primary. Lower ranks go first, and the preferred server has 0."""
        other_names = [other.name for other in self.servers if other.name != self.preferred]
        return [self.preferred, *other_names].index(server.name)

    @property
    def uses_one_round_trip(self) -> bool:
        """Whether any faculty accepts proposals in advance."""
        return any(faculty.uses_one_round_trip for faculty in self.faculties)

    def faculty(self, faculty_id: int) -> FacultyConfig:
        """Return the faculty with this id. Raises ConfigError if there is none."""
        for faculty in self.faculties:
            if faculty.id == faculty_id:
                return faculty
        raise ConfigError("faculties", self.describe_unknown_faculty(faculty_id))

    def describe_unknown_faculty(self, faculty_id: int) -> str:
        """Return the error message for an id that names no faculty."""
        ids = ", ".join(str(known_id) for known_id in self.faculty_names() if known_id != faculty_id)
        return f"there is no faculty {faculty_id} (known: {ids or 'none'})"

    def faculty_names(self) -> dict[int, str]:
        """Return the names of the faculties by id, including the added ones, which have no process."""
        return {**{faculty.id: faculty.name for faculty in self.faculties}, **self.logged.faculties}

    @property
    def current_term(self) -> str:
        """The term for requests that name none: the one that an operator chose, or else `term`."""
        return self.logged.term or self.term

    @property
    def configured_terms(self) -> tuple[str, ...]:
        """The terms that are known even before they are opened: the current term, followed by `term` and `terms`."""
        return self.current_term, self.term, *(self.terms or ())

    def set_logged_settings(self, settings: LoggedSettings) -> None:
        """Replace `logged` in place, because it changes while a cluster runs and every holder must see that."""
        object.__setattr__(self, "logged", settings)

    def adopt_reloadable_settings(self, edited: ClusterConfig) -> None:
        """Replace `[web.people]`, `[web.oidc]` and `[mail]` in place, because they apply without a restart."""
        object.__setattr__(self, "web", replace(self.web, people=edited.web.people, oidc=edited.web.oidc))
        object.__setattr__(self, "mail", edited.mail)

    def service_config(self, name: str) -> ServiceConfig:
        """Return the auxiliary service with this name. Raises ConfigError if there is none."""
        for part in self.parts:
            if part.name == name:
                return part
        names = ", ".join(part.name for part in self.parts)
        raise ConfigError("parts", f"there is no part {name!r} (known: {names or 'none'})")

    def endpoints(self) -> Iterator[tuple[str, str]]:
        """Yield (configuration key, host:port) for every endpoint."""
        for i, server in enumerate(self.servers):
            for name in ("requests", "heartbeats", "batches", "beacons", "repair", "http"):
                yield f"servers[{i}].{name}", urlsplit(getattr(server, name)).netloc
        yield "witness.endpoint", urlsplit(self.witness.endpoint).netloc
        yield "witness.http", urlsplit(self.witness.http).netloc
        for i, faculty in enumerate(self.faculties):
            yield f"faculties[{i}].endpoint", urlsplit(faculty.endpoint).netloc
            yield f"faculties[{i}].http", urlsplit(faculty.http).netloc
        for i, part in enumerate(self.parts):
            yield f"parts[{i}].endpoint", urlsplit(part.endpoint).netloc
            yield f"parts[{i}].http", urlsplit(part.http).netloc

    def directories(self) -> Iterator[tuple[str, Path]]:
        """Yield (configuration key, path) for every data directory and the key directory."""
        for i, server in enumerate(self.servers):
            yield f"servers[{i}].data", server.data
        yield "witness.data", self.witness.data
        for i, faculty in enumerate(self.faculties):
            yield f"faculties[{i}].data", faculty.data
        for i, part in enumerate(self.parts):
            if part.data is not None:
                yield f"parts[{i}].data", part.data
        yield "keys", self.keys


def default_min_copies(server_count: int, *, uses_nats: bool = False) -> int:
    """Return the default of `min_copies`: 2 if two servers remain after a failure. NATS keeps its own copies."""
    return 2 if server_count > SERVERS_MIN and not uses_nats else 1


def _check_unique(pairs: Iterator[tuple[str, object]]) -> None:
    keys_by_value: dict[object, str] = {}
    for key, value in pairs:
        if value in keys_by_value:
            raise ConfigError(key, f"{value} is already used by {keys_by_value[value]}")
        keys_by_value[value] = key


def _is_loopback(address: str) -> bool:
    host = urlsplit(f"//{address}").hostname
    try:
        return host == "localhost" or ip_address(host or "").is_loopback
    except ValueError:
        return False


def http_address(url: str) -> tuple[str, int]:
    """Split a configured HTTP endpoint into (host, port)."""
    parts = urlsplit(url)
    assert parts.hostname is not None, f"{url} should have been validated on load"
    assert parts.port is not None, f"{url} should have been validated on load"
    return parts.hostname, parts.port
