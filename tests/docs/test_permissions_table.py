"""The permissions table in docs/operate/security.md lists exactly the keys and messages that the code allows."""

import re
from pathlib import Path

from nodes.rooms.permissions import ROLES
from nodes.rooms.wire import schema

PAGE = (Path(__file__).parents[2] / "docs/operate/security.md").read_text(encoding="utf-8")
MESSAGE_NAME = re.compile(r"\b[A-Z][A-Za-z]{2,}\b")


def documented() -> dict[str, dict[str, set[str]]]:
    """Return the message names in the table, by port and kind of key."""
    section = PAGE.partition("## Permissions")[2].partition("\n## ")[0]
    table: dict[str, dict[str, set[str]]] = {}
    ports: list[str] = []
    for row in [line for line in section.splitlines() if line.startswith("|")][2:]:
        port_cell, keys, messages = row.split("|")[1:4]
        ports = re.findall("[a-z]+", port_cell) or ports
        for port in ports:
            for kind in re.findall("`([a-z]+)", keys):
                table.setdefault(port, {}).setdefault(kind, set()).update(MESSAGE_NAME.findall(messages))
    return table


def test_documented_permissions_table_matches_the_code() -> None:
    wire_names = {shape.kind: shape.tipo for shape in schema._TO_SERVERS.values()}
    allowed = {
        port: {kind: {wire_names.get(message, message.__name__) for message in types} for kind, types in keys.items()}
        for port, keys in ROLES.table.items()
    }
    assert documented() == allowed
