"""The settings that a JetStream stream needs in order to store the log without losing events."""

from collections.abc import Iterator, Mapping
from typing import Any, Final

from es.limits import BATCH_BYTES_MAX
from nodes.config.cluster import ConfigError

MESSAGE_BYTES_MAX: Final = BATCH_BYTES_MAX + 1024
"""The size of the largest batch with its headers, which NATS counts against its limits."""

REQUIRED: Final = {
    "retention": "limits",
    "max_age": 0,
    "discard": "new",
    "deny_delete": True,
    "deny_purge": True,
    "storage": "file",
    "allow_direct": True,
}
"""The settings with which a stream is created. No message is ever removed, and servers can read in bulk."""

_DEFAULTS: Final = {"persist_mode": "default", "no_ack": False, "sealed": False, "first_seq": 0}
"""The settings that must keep their default values. NATS omits them from its response if they do."""


def check_stream(info: Mapping[str, Any]) -> None:
    """Raise ConfigError if a stream can lose events, has lost some, or is unusable. `info` is NATS's stream info."""
    config, state = info["config"], info["state"]
    if problems := "; ".join(_find_wrong_settings(config)):
        raise ConfigError("engine.stream", f"the stream {config['name']!r} must have {problems}")
    if state["messages"] < state["last_seq"]:
        raise ConfigError(
            "engine.stream",
            f"the stream {config['name']!r} has only {state['messages']} of its {state['last_seq']} messages; "
            "delete it and run `aulario engine fill` to restore it from the servers' logs",
        )


def _find_wrong_settings(config: Mapping[str, Any]) -> Iterator[str]:
    settings = {**_DEFAULTS, **config, "max_age": config["max_age"] / 1e9}  # NATS reports nanoseconds
    expected_settings: dict[str, object] = {**REQUIRED, **_DEFAULTS, "subjects": [f"{config['name']}.log"]}
    if not config.get("discard_new_per_subject") and config["max_msgs_per_subject"] > 0:
        expected_settings["max_msgs_per_subject"] = -1  # this limit removes old messages even with discard = new
    if 0 < config.get("max_msg_size", -1) < MESSAGE_BYTES_MAX:
        expected_settings["max_msg_size"] = -1
    for key, value in expected_settings.items():
        if settings.get(key) != value:
            yield f"{key} = {value}, not {settings.get(key)}"
    for key in ("sources", "subject_transform"):
        if config.get(key):
            yield f"no {key}"
