"""A node refuses to start if its secret key is unsafe or invalid, with a one-line error that omits the secret."""

import shutil
from collections.abc import Callable
from functools import partial
from pathlib import Path

import pytest

from nodes.keys.secret_keys import secret_path
from nodes.replication.datadir import create_data_directories
from nodes.rooms.key_provisioning import ensure_keys
from nodes.rooms.principals import Principal, principal
from ops.config.directory import config_in_force, prepare_cluster
from ops.lab.scratch_directory import find_free_base_port
from tests.process.running_cluster import aulario
from tests.security.secret_texts import contains_secret, secret_texts

REFUSED = 1
PROCESSES = {"server:a": ("server", "a"), "witness": ("witness",), "faculty:1": ("faculty", "1")}
OTHER_PRINCIPAL = principal("server:b")


@pytest.fixture(scope="module")
def initialised(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The directory of a cluster that has data directories and keys, and has never run."""
    directory = tmp_path_factory.mktemp("k") / "c"
    config = prepare_cluster(directory, base_port=find_free_base_port(), faculties=1, overrides={})
    create_data_directories(config)
    ensure_keys(config)
    return directory


@pytest.fixture
def directory(initialised: Path, tmp_path: Path) -> Path:
    """A copy of the initialized cluster directory."""
    return Path(shutil.copytree(initialised, tmp_path / "c"))


def _make_key_group_readable(keys: Path, owner: Principal) -> None:
    secret_path(keys, owner).chmod(0o640)


def _make_directory_accessible(keys: Path, owner: Principal) -> None:
    (keys / "secret").chmod(0o711)


def _remove_key(keys: Path, owner: Principal) -> None:
    secret_path(keys, owner).unlink()


def _replace_with_another_key(keys: Path, owner: Principal) -> None:
    secret_path(keys, owner).write_bytes(secret_path(keys, OTHER_PRINCIPAL).read_bytes())


def _corrupt_key(keys: Path, owner: Principal) -> None:
    path = secret_path(keys, owner)
    path.write_text(path.read_text().replace('curve_secret = "', 'curve_secret = "!'))


def _make_world_writable(relative_path: str, keys: Path, owner: Principal) -> None:
    (keys / relative_path).resolve().chmod(0o757)


FAULTS: dict[str, tuple[Callable[[Path, Principal], None], str]] = {
    "open to others": (_make_key_group_readable, "is accessible to other users"),
    "in an open directory": (_make_directory_accessible, "is accessible to other users"),
    "missing": (_remove_key, "is missing"),
    "another's": (_replace_with_another_key, "holds the keys of server:b, not of"),
    "malformed": (_corrupt_key, "is not a valid key file"),
    "among keys that others may write": (partial(_make_world_writable, "."), "is writable by other users"),
    "beside a list that others may write": (partial(_make_world_writable, "allowed"), "is writable by other users"),
    "below a directory that others may write": (partial(_make_world_writable, ".."), "is writable by other users"),
}


@pytest.mark.parametrize("owner", PROCESSES)
@pytest.mark.parametrize("fault", FAULTS)
def test_node_refuses_to_start_with_an_unsafe_or_invalid_secret_key(directory: Path, fault: str, owner: str) -> None:
    keys = config_in_force(directory).keys
    secrets = secret_texts(keys)
    apply_fault, expected_message = FAULTS[fault]
    apply_fault(keys, principal(owner))
    process = aulario(*PROCESSES[owner], "--dir", directory)
    assert process.returncode == REFUSED, process.stderr
    (error_line,) = [line for line in process.stderr.splitlines() if not line.startswith("{")]
    assert expected_message in error_line
    assert str(keys) in error_line
    assert not contains_secret((process.stdout + process.stderr).encode(), secrets)
