"""Read and write `aulario.toml`.

Precedence, highest first: command line, `AULARIO_*` environment variables, file, defaults. An error message names the
value's source (file and line, variable or option), its key, and the problem. For an unknown key, it suggests the
closest known one.
"""

import json
import re
import tomllib
from bisect import bisect_left
from collections.abc import Iterable, Mapping
from dataclasses import asdict, fields, replace
from functools import partial
from pathlib import Path
from stat import S_ISREG
from typing import Any, NamedTuple

from es.name_validation import normalize_nfc
from nodes.config.cluster import (
    PROFILES,
    ROOMS,
    ClusterConfig,
    ConfigError,
    FacultyConfig,
    FacultyName,
    RateLimits,
    ServerConfig,
    ServiceConfig,
    TimingConfig,
    WitnessConfig,
    default_faculty,
    default_min_copies,
    default_server,
    default_witness,
    single_host_config,
)
from nodes.config.jetstream import JetStreamConfig
from nodes.config.mail import MailConfig
from nodes.config.oidc import CLIENT_SECRET_FILE, GOOGLE_ISSUER, OidcConfig
from nodes.config.schema import (
    DATES,
    ENGINE,
    FACULTY,
    LIMITS,
    MAIL,
    PART,
    SCALARS,
    SERVER,
    TIMING,
    TOP,
    TOP_SCALARS,
    WEB,
    WHOLE_NUMBERS,
    WITNESS,
    refuse_unknown_keys,
    spelling_hint,
    validate_table,
)
from nodes.config.term_dates import TermDatesConfig
from nodes.config.text_encoding import decode_text, error_line_number
from nodes.config.web_proxy import WebConfig

FILE_BYTES_MAX = 1 << 20
FACULTY_ID_MAX = (1 << 31) - 1
ENVIRONMENT_PREFIX = "AULARIO_"
ENVIRONMENT_OPTIONS = frozenset({"AULARIO_CONFIG", "AULARIO_DIR", "AULARIO_NOW"})
"""Variables that locate the configuration or replace the current date. They are not settings."""

_OMITTED_DEFAULTS = frozenset({"sample_rooms = true", "reserve = false"})
"""Release 0.11.0 refuses these keys, and may have to read the file during a rolling upgrade."""

_WHOLE_NUMBER = re.compile(r"-?[0-9]{1,18}")


def load(
    path: Path | None,
    environ: Mapping[str, str],
    overrides: Mapping[str, object],
    *,
    root: Path | None = None,
    names: Mapping[int, FacultyName] | None = None,
) -> ClusterConfig:
    """Load and validate a cluster's configuration. If `path` is None, start from the single-host defaults.

    overrides   command-line values by dotted key, such as `{"timing.profile": "slow"}`
    root        the base for relative paths; defaults to the file's directory, or else the current one
    names       the names of the default faculties, by id

    Raises ConfigError.
    """
    text = "" if path is None else _read(path)
    try:
        tree = tomllib.loads(text)
    except tomllib.TOMLDecodeError as error:
        raise ConfigError("", _format_syntax_error(path, str(error))) from None
    except ValueError:  # the only other error that tomllib raises
        raise ConfigError("", f"{path}: a number has too many digits") from None
    except RecursionError:
        raise ConfigError("", f"{path}: brackets are nested too deeply") from None
    source = _ConfigSource(path, text)
    variables = environ if tree.get("application", ROOMS) == ROOMS else {}  # variables apply only to rooms
    layers = [_ConfigLayer(tree, None), *_environment_layers(variables), *_override_layers(overrides)]
    try:
        refuse_unknown_keys(tree, "", TOP)
        for layer in layers[1:]:
            source.origins.update(dict.fromkeys(_leaf_keys(layer.tree), layer.origin or ""))
        base = root or (path.parent if path is not None else Path())
        return _build_cluster_config(layers, base.absolute(), names or {})
    except ConfigError as error:
        raise ConfigError("", source.message_with_source(error)) from None


def has_no_settings(path: Path) -> bool:
    """Return whether a file already validated by `load` has no settings. Raises ConfigError if unreadable."""
    return not tomllib.loads(_read(path))


def unused_profile_warning(path: Path, environ: Mapping[str, str]) -> str | None:
    """Return a warning if the timing profile of a file already validated by `load` has no effect."""
    text = _read(path)
    tree = tomllib.loads(text)
    timing = tree.get("timing", {})
    if "profile" not in timing:
        return None
    name = timing["profile"]
    variable = ENVIRONMENT_PREFIX + "TIMING_PROFILE"
    preset = asdict(PROFILES[name])
    if tree.get("application", ROOMS) == ROOMS and environ.get(variable, name) != name:
        reason = f"the environment variable {variable}={environ[variable]} overrides it"
    elif timing.keys() >= set(_PROFILE_KEYS) and any(timing[key] != preset[key] for key in _PROFILE_KEYS):
        reason = f"the file also sets {', '.join(_PROFILE_KEYS)}; remove these lines to use the profile"
    else:
        return None
    return _ConfigSource(path, text).message_with_source(
        ConfigError("timing.profile", f'"{name}" has no effect, because {reason}')
    )


_PROFILE_KEYS = tuple(
    item.name for item in fields(TimingConfig) if len({getattr(preset, item.name) for preset in PROFILES.values()}) > 1
)
"""The timings in which the profiles differ."""


def render_toml(config: ClusterConfig, root: Path, *, for_editing: bool = False) -> str:
    """Serialize a configuration as TOML with every value explicit. `load` with the same `root` restores it.

    Paths under `root` are written as relative paths, so that the whole directory can be moved. With
    `for_editing`, the timings of a profile are only comments, because explicit values would override a later profile.
    """
    pairs = partial(_render_toml_assignments, root=root)
    terms = [] if config.terms is None else [f"terms = {_render_toml_list(config.terms, root)}"]
    timing = _render_editable_timing(config.timing) if for_editing else pairs(config.timing)
    lines = [*pairs(config), *terms, "", "[timing]", *timing, "", "[limits]", *pairs(config.limits)]
    for server in config.servers:
        lines += ["", render_server(server, root).rstrip()]
    lines += ["", "[witness]", *pairs(config.witness)]
    for part in config.parts:
        lines += ["", "[[parts]]", *pairs(part)]
    if (engine := config.engine) is not None:
        lines += ["", "[engine]", f"urls = {_render_toml_list(engine.urls, root)}", *pairs(engine)]
    for term, (first, last, pauses) in config.dates.items():
        breaks = ", ".join(f"[{start}, {end}, {_render_toml_value(name, root)}]" for start, end, name in pauses)
        lines += [
            "",
            f"[dates.{_render_toml_value(term, root)}]",
            f"first = {first}",
            f"last = {last}",
            f"pauses = [{breaks}]",
        ]
    if config.web != WebConfig():
        lines += ["", "[web]", *pairs(config.web), f"hosts = {_render_toml_list(config.web.hosts, root)}"]
        lines += _render_table_of_lists("web.people", config.web.people, root)
    if (oidc := config.web.oidc) is not None:
        lines += ["", "[web.oidc]", *pairs(oidc), f"domains = {_render_toml_list(oidc.domains, root)}"]
        lines += _render_table_of_lists("web.oidc.required_claims", oidc.required_claims, root)
        lines += _render_table_of_lists("web.oidc.requester_claims", oidc.requester_claims, root)
    if config.mail is not None:
        lines += ["", "[mail]", *pairs(config.mail), "", "[mail.faculties]"]
        lines += [f'{faculty_id} = "{address}"' for faculty_id, address in config.mail.faculties.items()]
    if not config.faculties:
        lines.insert(0, "faculties = []")
    return "\n".join(lines) + "\n" + render_faculties(config.faculties, root)


def _render_table_of_lists(name: str, table: Mapping[str, Iterable[str]], root: Path) -> list[str]:
    lines = ["", f"[{name}]"]
    for key, values in table.items():
        lines.append(f"{_render_toml_value(key, root)} = {_render_toml_list(values, root)}")
    return lines


def _render_editable_timing(timing: TimingConfig) -> list[str]:
    """Return the lines of `[timing]`: the nearest profile, the values that differ from it, and the rest as comments."""
    values = asdict(timing)
    name = max(PROFILES, key=lambda name: len(asdict(PROFILES[name]).items() & values.items()))
    lines = ['# profile = "slow"  # for machines that pause' if name == "default" else f'profile = "{name}"']
    for key, value in values.items():
        if value != getattr(PROFILES[name], key):
            lines.append(f"{key} = {value}")
        elif key in _PROFILE_KEYS:
            lines.append(f"# {key} = {getattr(PROFILES['default'], key)}  # slow: {getattr(PROFILES['slow'], key)}")
        else:
            lines.append(f"# {key} = {value}")
    return lines


def render_server(server: ServerConfig, root: Path) -> str:
    """Serialize a server as a `[[servers]]` table."""
    return "".join(f"{line}\n" for line in ("[[servers]]", *_render_toml_assignments(server, root)))


def render_faculties(faculties: Iterable[FacultyConfig], root: Path) -> str:
    """Serialize faculties as `[[faculties]]` tables, each preceded by an empty line."""
    lines = []
    for faculty in faculties:
        pairs = _render_toml_assignments(faculty, root)
        lines += ["", "[[faculties]]", *pairs, "", "[faculties.programs]"]
        lines += [
            f"{_render_toml_value(key, root)} = {_render_toml_value(name, root)}"
            for key, name in faculty.programs.items()
        ]
    return "".join(f"{line}\n" for line in lines)


def _render_toml_assignments(section: Any, root: Path) -> list[str]:
    values = ((item.name, getattr(section, item.name)) for item in fields(section))
    lines = [
        f"{key} = {_render_toml_value(value, root)}" for key, value in values if isinstance(value, str | int | Path)
    ]
    return [line for line in lines if line not in _OMITTED_DEFAULTS]


def _render_toml_value(value: str | int | Path, root: Path) -> str:
    if isinstance(value, int):
        return str(value).lower()
    if isinstance(value, Path) and value.is_relative_to(root):
        value = value.relative_to(root)
    return json.dumps(str(value), ensure_ascii=False).replace("\x7f", "\\u007F")


def _render_toml_list(values: Iterable[str], root: Path) -> str:
    return f"[{', '.join(_render_toml_value(value, root) for value in values)}]"


# --- the source of a value -----------------------------------------------------------------------


def _format_syntax_error(path: Path | None, message: str) -> str:
    """Reformat tomllib's `message (at line 3, column 5)` as `path:3: message`."""
    problem, _, position = message.partition(" (at line ")
    return f"{path}:{position.partition(',')[0]}: {problem}" if position else f"{path}: {message}"


class _ConfigLayer(NamedTuple):
    tree: Mapping[str, Any]
    origin: str | None


class _ConfigSource:
    """Find where a key was set: a line of the file, an environment variable or a command-line option."""

    def __init__(self, path: Path | None, text: str) -> None:
        self._path = path
        self._lines = text.splitlines()
        self.origins: dict[str, str] = {}

    def message_with_source(self, error: ConfigError) -> str:
        """Return the error message prefixed with its source. For a conflict, use a key that was set explicitly."""
        keys = (error.key, *error.against)
        origin = next((self.origins[key] for key in keys if key in self.origins), None)
        if origin is not None:
            return f"{origin}: {error}"
        if self._path is None:
            return str(error)
        key_lines = (self._line_of(_split_key_path(key)) for key in keys)
        line = next(filter(None, key_lines), self._line_near(error.key))
        return f"{self._path}{f':{line}' if line else ''}: {error}"

    def _line_near(self, key: str) -> int | None:
        """Return the line number of a key, or of its enclosing table if the file does not set the key."""
        steps = _split_key_path(key)
        for end in range(len(steps), 0, -1):
            if line := self._line_of(steps[:end]):
                return line
        return None

    def _line_of(self, steps: list[str]) -> int | None:
        """Return the number of the line that sets a key, or None.

        tomllib reports no line numbers, so this bisects for the shortest prefix of the file that contains the key.
        """
        counts = range(1, len(self._lines) + 1)
        index = bisect_left(counts, True, key=lambda count: self._is_set_in_first_lines(count, steps))
        return counts[index] if index < len(counts) else None

    def _is_set_in_first_lines(self, count: int, steps: list[str]) -> bool:
        """Return whether the file's first `count` lines set a key. If they end mid-statement, read on to its end."""
        for end in range(count, len(self._lines) + 1):
            try:
                return _has_key_path(tomllib.loads("\n".join(self._lines[:end])), steps)
            except tomllib.TOMLDecodeError:
                continue
        return False


def _split_key_path(key: str) -> list[str]:
    return key.replace("[", ".").replace("]", "").split(".")


def _has_key_path(tree: Any, steps: Iterable[str]) -> bool:
    for step in steps:
        if isinstance(tree, list) and step.isdigit() and int(step) < len(tree):
            tree = tree[int(step)]
        elif isinstance(tree, dict) and step in tree:
            tree = tree[step]
        else:
            return False
    return True


def _leaf_keys(tree: Mapping[str, Any], prefix: str = "") -> Iterable[str]:
    for key, value in tree.items():
        if isinstance(value, dict):
            yield from _leaf_keys(value, f"{prefix}{key}.")
        else:
            yield f"{prefix}{key}"


def _read(path: Path) -> str:
    try:
        if not S_ISREG(path.stat().st_mode) and not path.is_dir():
            raise ConfigError("", f"{path}: not a regular file")  # reading a pipe or a device could block forever
        with path.open("rb") as file:
            data = file.read(FILE_BYTES_MAX + 1)
        text = decode_text(data)
    except OSError as error:
        raise ConfigError("", f"{path}: {error.strerror or error}") from None
    except UnicodeDecodeError as error:
        raise ConfigError(
            "", f"{path}:{error_line_number(error)}: invalid text encoding; save the file as UTF-8"
        ) from None
    if len(data) > FILE_BYTES_MAX:
        raise ConfigError("", f"{path}: the file exceeds the limit of {FILE_BYTES_MAX} bytes")
    return text


def _environment_layers(environ: Mapping[str, str]) -> Iterable[_ConfigLayer]:
    keys_by_variable = {ENVIRONMENT_PREFIX + key.replace(".", "_").upper(): key for key in SCALARS}
    profile = ENVIRONMENT_PREFIX + "TIMING_PROFILE"  # applied first, so that individual timings override it
    for variable in sorted(environ, key=lambda variable: (variable != profile, variable)):
        if not variable.startswith(ENVIRONMENT_PREFIX) or variable in ENVIRONMENT_OPTIONS:
            continue
        if variable not in keys_by_variable:
            suggestion = spelling_hint(variable, (*keys_by_variable, *ENVIRONMENT_OPTIONS))
            raise ConfigError("", f"environment variable {variable}: unknown setting{suggestion}")
        yield _single_key_layer(keys_by_variable[variable], environ[variable], f"environment variable {variable}")


def _override_layers(overrides: Mapping[str, object]) -> Iterable[_ConfigLayer]:
    for key, value in overrides.items():
        assert key in SCALARS, f"{key} is not a configuration key"
        yield _single_key_layer(key, value, "command line")


def _single_key_layer(key: str, value: object, origin: str) -> _ConfigLayer:
    if isinstance(value, str) and key in WHOLE_NUMBERS and _WHOLE_NUMBER.fullmatch(value):
        value = int(value)
    table, _, name = key.rpartition(".")
    return _ConfigLayer({table: {name: value}} if table else {name: value}, origin)


# --- from layers to a configuration ---------------------------------------------------------------


def _build_cluster_config(layers: list[_ConfigLayer], root: Path, names: Mapping[int, FacultyName]) -> ClusterConfig:
    file = layers[0].tree
    scalars: dict[str, Any] = {}
    for layer in layers:
        present = {key: value for key, value in layer.tree.items() if key in TOP_SCALARS}
        scalars |= validate_table(present, "", TOP_SCALARS)
    timing = _merge_timing(layers)
    base_port = scalars.get("base_port")
    sample_rooms = scalars.get("sample_rooms", True)
    if not sample_rooms:
        names = {}
    default = single_host_config(root, cluster_id="aulario", base_port=base_port, names=names)
    servers = _parse_servers(file["servers"], root, base_port) if "servers" in file else default.servers
    faculties = (
        _parse_faculties(file["faculties"], root, base_port, names) if "faculties" in file else default.faculties
    )
    catalog = scalars.get("catalog")
    return ClusterConfig(
        cluster_id=scalars.get("cluster_id", "aulario"),
        term=scalars.get("term", "2025-2"),
        security=scalars.get("security", default.security),
        keys=root / scalars["keys"] if "keys" in scalars else default.keys,
        preferred=scalars.get("preferred", servers[0].name if servers else ""),
        timing=timing,
        servers=servers,
        witness=_parse_witness(file.get("witness", {}), root, base_port),
        faculties=faculties,
        min_copies=scalars.get("min_copies", default_min_copies(len(servers), uses_nats="engine" in file)),
        workers=scalars.get("workers", 2),
        workers_for=scalars.get("workers_for", "lbb"),
        catalog=None if catalog is None else root / catalog,
        catalog_reserves_rooms=scalars.get("catalog_reserves_rooms", True),
        sample_rooms=sample_rooms,
        base_port=base_port,
        limits=_merge_limits(layers),
        terms=scalars.get("terms"),
        web=_parse_web(file.get("web", {}), root),
        application=scalars.get("application", ROOMS),
        parts=_parse_services(file.get("parts", []), root),
        time_zone=scalars.get("time_zone"),
        engine=_parse_engine(file["engine"], root, scalars.get("cluster_id", "aulario")) if "engine" in file else None,
        dates=_parse_term_dates(file.get("dates", {})),
        mail=_parse_mail(file["mail"], root) if "mail" in file else None,
    )


def _parse_engine(value: object, root: Path, cluster_id: str) -> JetStreamConfig:
    values = validate_table(value, "engine.", ENGINE)
    if "urls" not in values:
        raise ConfigError("engine.urls", "is missing")
    settings: dict[str, Any] = {"stream": cluster_id.replace(".", "-"), **values}
    for key in ("credentials", "ca"):
        if key in values:
            settings[key] = root / values[key]
    return JetStreamConfig(**settings)


def _parse_mail(value: object, root: Path) -> MailConfig:
    values = validate_table(value, "mail.", MAIL)
    required_keys = ["relay", "sender", "url"]
    if "user" in values or "password_file" in values:
        required_keys += "user", "password_file"
    for key in required_keys:
        if key not in values:
            raise ConfigError(f"mail.{key}", "is missing")
    if "user" in values and values.get("security") == "none":
        raise ConfigError("mail.security", '"none" would send the password unencrypted; use "starttls" or "tls"')
    files = {key: root / values[key] for key in ("password_file", "ca") if key in values}
    return MailConfig(**values | files)


def _parse_term_dates(value: object) -> dict[str, TermDatesConfig]:
    if not isinstance(value, dict):
        raise ConfigError("dates", 'must hold one table for each term, such as [dates."2026-2"]')
    dates_by_term = {}
    for term, table in value.items():
        values = validate_table(table, f"dates.{term}.", DATES)
        for key in ("first", "last"):
            if key not in values:
                raise ConfigError(f"dates.{term}.{key}", "is missing")
        dates_by_term[normalize_nfc(term)] = TermDatesConfig(**values)
    return dates_by_term


def _parse_web(value: object, root: Path) -> WebConfig:
    values = validate_table(value, "web.", WEB)
    if ("certificate" in values) != ("key" in values):
        raise ConfigError("web.key" if "key" in values else "web.certificate", "set both web.certificate and web.key")
    for name in values.keys() & {"socket", "certificate", "key"}:
        values[name] = root / values[name]
    if "oidc" in values:
        values["oidc"] = _parse_oidc(values["oidc"], root)
    return WebConfig(**values)


def _parse_oidc(values: dict[str, Any], root: Path) -> OidcConfig:
    for key in ("issuer", "client_id", "url", "domains"):
        if key not in values:
            raise ConfigError(f"web.oidc.{key}", "is missing")
    # A private Google account can have a verified address of the university, and outlive the person's employment.
    if values["issuer"] == GOOGLE_ISSUER and "hd" not in values.get("required_claims", ()):
        raise ConfigError("web.oidc.required_claims", 'must name your Google Workspace, as in {hd = "example.edu"}')
    values.setdefault("client_secret_file", CLIENT_SECRET_FILE)
    files = {key: root / values[key] for key in ("client_secret_file", "ca") if key in values}
    return OidcConfig(**values | files)


def _merge_timing(layers: list[_ConfigLayer]) -> TimingConfig:
    """Merge the timing settings from the file, the environment and the command line, in that order.

    A `profile` in one of these sources resets all values; the same source's individual settings then override it.
    """
    values = asdict(PROFILES["default"])
    for layer in layers:
        validated_values = validate_table(layer.tree.get("timing", {}), "timing.", TIMING)
        if "profile" in validated_values:
            values = asdict(PROFILES[validated_values.pop("profile")])
        values |= validated_values
    return TimingConfig(**values)


def _merge_limits(layers: list[_ConfigLayer]) -> RateLimits:
    values: dict[str, Any] = {}
    for layer in layers:
        values |= validate_table(layer.tree.get("limits", {}), "limits.", LIMITS)
    return RateLimits(**values)


def _require_table_list(value: object, key: str) -> list[Any]:
    if not isinstance(value, list):
        raise ConfigError(key, f"must be a list of tables: [[{key}]]")
    return value


def _parse_servers(value: object, root: Path, base_port: int | None) -> tuple[ServerConfig, ...]:
    servers = []
    for i, table in enumerate(_require_table_list(value, "servers")):
        values = _resolve_data_path(validate_table(table, f"servers[{i}].", SERVER), root)
        if "name" not in values:
            raise ConfigError(f"servers[{i}].name", "is missing")
        if "web_socket" in values:
            values["web_socket"] = root / values["web_socket"]
        servers.append(replace(default_server(i, values["name"], root, base_port), **values))
    return tuple(servers)


def _parse_witness(value: object, root: Path, base_port: int | None) -> WitnessConfig:
    values = _resolve_data_path(validate_table(value, "witness.", WITNESS), root)
    return replace(default_witness(root, base_port), **values)


def _parse_faculties(
    value: object, root: Path, base_port: int | None, names: Mapping[int, FacultyName]
) -> tuple[FacultyConfig, ...]:
    faculties = []
    for i, table in enumerate(_require_table_list(value, "faculties")):
        values = _resolve_data_path(validate_table(table, f"faculties[{i}].", FACULTY), root)
        faculty_id = values.get("id")
        if faculty_id is None or not 1 <= faculty_id <= FACULTY_ID_MAX:
            reason = "is missing" if faculty_id is None else f"must be between 1 and {FACULTY_ID_MAX}, not {faculty_id}"
            raise ConfigError(f"faculties[{i}].id", reason)
        addresses = (values["endpoint"], values["http"]) if {"endpoint", "http"} <= values.keys() else None
        try:
            default = default_faculty(
                faculty_id, root, base_port, faculty_name=names.get(faculty_id), endpoints=addresses
            )
        except ConfigError as error:
            reason = f"set both `endpoint` and `http` for this faculty: {error.why}"
            raise ConfigError(f"faculties[{i}].endpoint", reason) from None
        faculties.append(replace(default, **values))
    return tuple(faculties)


def _parse_services(value: object, root: Path) -> tuple[ServiceConfig, ...]:
    parts = []
    for i, table in enumerate(_require_table_list(value, "parts")):
        values = _resolve_data_path(validate_table(table, f"parts[{i}].", PART), root)
        for key in ("name", "endpoint", "http"):
            if key not in values:
                raise ConfigError(f"parts[{i}].{key}", "is missing")
        parts.append(ServiceConfig(**values))
    return tuple(parts)


def _resolve_data_path(values: dict[str, Any], root: Path) -> dict[str, Any]:
    return {**values, "data": root / values["data"]} if "data" in values else values
