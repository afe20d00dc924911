"""Input files in the encodings that editors, spreadsheets and Windows shells use."""

import json
from codecs import BOM_UTF8, BOM_UTF16_BE, BOM_UTF16_LE
from collections.abc import Callable
from pathlib import Path
from typing import Any

import click
import pytest

from es.log.signed_checkpoint import Checkpoint, SignedCheckpoint
from nodes.config.cluster import ConfigError
from nodes.config.file import load
from nodes.keys.public_keys import load_public_key, new_keys
from nodes.rooms.faculty import program_registry
from nodes.rooms.principals import principal
from ops.config.catalog_file import load_catalog
from ops.errors import OperationError
from ops.log.checkpoint_text import checkpoint_to_json, read_saved_checkpoints
from ops.log.saved_results import read_saved_results

ENCODINGS = {
    "UTF-8 with a mark": (BOM_UTF8, "utf-8"),
    "UTF-16": (BOM_UTF16_LE, "utf-16-le"),
    "UTF-16, high byte first": (BOM_UTF16_BE, "utf-16-be"),
}
RESULT = '{"faculty_id": 1, "transaction_id": "Diseño", "status": "UNKNOWN"}\r\n'
SIGNED = checkpoint_to_json(SignedCheckpoint(Checkpoint("Diseño", "a", "7f3e", 1, 9, bytes(32), 5), bytes(64)), None)
KEY = new_keys(principal("witness"), "2026-01-31T12:00:00Z").public.curve.decode()
FILES: dict[str, tuple[str, Callable[[Path], Any]]] = {
    "results.jsonl": (RESULT * 2, read_saved_results),
    "saved.json": (json.dumps(SIGNED, ensure_ascii=False) + "\r\n", read_saved_checkpoints),
    "aulario.toml": ('term = "Otoño"\r\n', lambda path: load(path, {}, {})),
    "rooms.csv": ("id,kind,building,seats\r\nB01-C01,classroom,Diseño,40\r\n", lambda path: load_catalog(path).rooms),
    "witness.toml": (
        f'principal = "witness"\r\ncurve_public = "{KEY}"\r\ncreated = "2026-01-31T12:00:00Z"\r\n',
        load_public_key,
    ),
    "programs.json": (
        '{"next_id": 2, "programs": {"Diseño": 1}}',
        lambda path: program_registry.load(path.parent).to_json(),
    ),
}


@pytest.mark.parametrize("encoding", ENCODINGS)
@pytest.mark.parametrize("name", FILES)
def test_byte_order_mark_selects_the_encoding(tmp_path: Path, name: str, encoding: str) -> None:
    path, (text, read) = tmp_path / name, FILES[name]
    path.write_bytes(text.encode())
    expected = read(path)
    bom, codec = ENCODINGS[encoding]
    path.write_bytes(bom + text.encode(codec))
    assert read(path) == expected


def test_concatenated_result_files_with_byte_order_marks_are_read(tmp_path: Path) -> None:
    path = tmp_path / "results.jsonl"
    path.write_bytes((BOM_UTF8 + RESULT.encode()) * 3)
    assert read_saved_results(path).unchecked_count == 3


@pytest.mark.parametrize(
    ("name", "message"),
    [
        ("results.jsonl", "results.jsonl, line 2: not UTF-8"),
        ("saved.json", "saved.json: line 2: not UTF-8"),
        ("aulario.toml", "aulario.toml:2: invalid text encoding; save the file as UTF-8"),
    ],
)
def test_error_names_a_file_in_a_legacy_code_page(tmp_path: Path, name: str, message: str) -> None:
    text, read = FILES[name]
    (tmp_path / name).write_bytes(b"\r\n" + text.replace("\r\n", " ").encode("windows-1252"))
    with pytest.raises((click.UsageError, OperationError, ConfigError)) as refused:
        read(tmp_path / name)
    assert str(refused.value).endswith(message)
