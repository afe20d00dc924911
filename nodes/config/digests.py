"""Digests of the settings that must be equal on every machine, which `aulario status` compares.

Each process reports only settings that it uses, so that a change needs no restart of the others. Paths and HTTP
addresses are left out, because they may differ between machines.
"""

import json
from collections.abc import Mapping
from dataclasses import asdict
from hashlib import sha256

from nodes.config.cluster import ClusterConfig


def process_digests(config: ClusterConfig) -> dict[str, str]:
    """Return the digests of the settings that every process uses, by their key in `aulario.toml`."""
    servers = {
        server.name: (server.requests, server.heartbeats, server.batches, server.beacons, server.repair)
        for server in config.servers
    }
    return hash_settings(
        {
            "security": config.security,
            "timing": asdict(config.timing),
            "servers": servers,
            "witness": config.witness.endpoint,
        }
    )


def server_digests(config: ClusterConfig) -> dict[str, str]:
    """Return `process_digests`, and the digests of the settings on which a primary's answers depend."""
    return process_digests(config) | hash_settings(
        {
            "sample_rooms": config.sample_rooms,
            "preferred": config.preferred,
            "min_copies": config.min_copies,
            "servers.reserve": config.reserve_name,
            "term": config.term,
            "terms": config.terms and sorted(config.terms),
            "dates": dict(config.dates),
            "time_zone": config.time_zone,
            "limits": asdict(config.limits),
            "faculties": {faculty.id: faculty.name for faculty in config.faculties},
            "engine": config.engine and config.engine.stream,
        }
    )


def web_digests(config: ClusterConfig) -> dict[str, str]:
    """Return `process_digests`, and the digests of the settings for the pages and for mail."""
    web, mail = config.web, config.mail
    web_settings = [sorted(web.hosts), dict(web.people), web.public_timetable]
    if web.university:  # without a name, the digest must match that of release 0.11.0 during an upgrade
        web_settings.append(web.university)
    return process_digests(config) | hash_settings(
        {
            "web": web_settings,
            "web.oidc": web.oidc and web.oidc.access_settings(),
            "mail": mail and (mail.enabled, mail.domain, dict(mail.faculties)),
        }
    )


def hash_settings(settings: Mapping[str, object]) -> dict[str, str]:
    digests = {}
    for key, value in settings.items():
        text = json.dumps(value, sort_keys=True, default=str)
        digests[key] = sha256(text.encode()).hexdigest()[:16]
    return digests
