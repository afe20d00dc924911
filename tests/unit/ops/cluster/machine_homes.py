"""Run commands in the home directories of a cluster's machines, and inspect their files and keys."""

from pathlib import Path

from nodes.keys.allow_list import AllowList
from nodes.keys.secret_keys import stored_secrets
from nodes.rooms.principals import KINDS
from tests.unit.ops.command import aulario

A, B, WITNESS = (f"--machine={name}=127.0.0.{number}" for name, number in (("a", 11), ("b", 12), ("witness", 13)))
FORMAT_1 = Path(__file__).with_name("format-1.bundle")
"""The witness's bundle of a cluster that never ran."""


def run(home, *arguments):
    result = aulario(*arguments, cwd=home)
    assert result.returncode == 0, result.stderr
    return result


def files_in(directory):
    return {path: path.is_file() and path.read_bytes() for path in directory.rglob("*") if "lock" not in path.name}


def assert_refused(home, arguments, message):
    before = files_in(home)
    result = aulario(*arguments, cwd=home)
    assert result.returncode != 0
    assert message in " ".join(result.stderr.split())
    after = files_in(home)
    changed = {path.name for path in before.keys() | after.keys() if before.get(path) != after.get(path)}
    # A failed backup records its error, so that `status` can report it.
    assert changed == ({"backup-status.json"} if arguments[0] == "backup" else set())


def secrets_in(directory):
    return {str(secret.public.principal): secret.public for secret in stored_secrets(directory / "keys", KINDS)}


def allowed_in(directory):
    return set(AllowList(directory / "keys").all())
