"""Modules can still be imported and run by the paths of earlier releases.

`first_modules.txt` lists all modules of the first release, and those of later releases that have moved since.
The tests use an installed wheel, because a checkout may still have old folders that contain only bytecode caches.
Developer tools are not in the wheel, so their paths are tested in an editable installation.
"""

import json
from pathlib import Path

from tests.contract.compat_tables import MOVED
from tests.packaging.environments import REPOSITORY, Environment

FIRST_MODULES = Path(__file__).with_name("first_modules.txt").read_text(encoding="utf-8").split()
TOOLS = ("tests", "grafana")
"""Where developers' tools are."""

INSTALLED = [
    name
    for name in FIRST_MODULES
    if not (MOVED.get(name) or MOVED.get(name.rpartition(".")[0]) or name).startswith(TOOLS)
]

IMPORT_EACH = """
import json, sys
from importlib import import_module
found = {name: import_module(name) for name in sys.argv[1:]}
print(json.dumps({name: (module.__name__, module.__file__) for name, module in found.items()}))
"""

START_EACH = """
import os, runpy, sys
import click, msgpack, zmq  # once for all
for name in sys.argv[1:]:
    if os.fork() == 0:
        sys.argv[:] = [name, "--help"]
        runpy.run_module(name, run_name="__main__", alter_sys=True)
    elif os.wait()[1]:
        sys.exit(name)
"""
"""As `python -m NAME --help`, each in a process of its own."""

AS_PEOPLE_WRITE = """
import pickle
from importlib import resources

import nodes.wire.schema
from es.testing.history import check_history
from nodes import sockets
from nodes.security import crowd, keys
from nodes.security.cluster_keys import ensure_keys, make_keys
from nodes.security.principals import KINDS, WITNESS, faculty, principal, server
from nodes.security.roles import BATCHES, program_id_of, why_forbidden
from nodes.server.process import open_log, run
from nodes.wire import decode_program_request, schema
from ops.cluster import READY_WITHIN_S, RunningCluster, running_cluster

assert nodes.sockets is sockets and sockets.context and crowd and keys.PublicKeys
assert nodes.wire.schema is schema and nodes.wire.decode_program_request is decode_program_request
assert principal("faculty:3") == faculty(3) and run.__module__ == "nodes.rooms.server.process"
assert pickle.loads(b"cnodes.wire.schema\\nRes\\n.") is schema.Res
assert resources.files("ops").joinpath("data", "programs.csv").is_file()
"""

AS_DEVELOPERS_WRITE = """
import ops.prove.disks
from ops.prove import disks, writer

assert ops.prove.disks is disks and disks.__file__.endswith("disks.py") and writer.main
"""

COMMANDS = ("ops", "ops.cli", "ops.sim")
TOOL_COMMANDS = (
    "ops.bench",
    "ops.flood",
    "ops.metrics_cost",
    "ops.soak",
    "ops.lab.bench.throughput",
    "ops.dashboards",
    *(
        f"ops.prove.{name}"
        for name in (
            "all",
            "crash_states",
            "damaged_files",
            "failing_calls",
            "failing_disks",
            "failing_servers",
            "hostile_frames",
            "links",
            "power_cuts",
            "report",
            "scarcity",
            "tampering",
        )
    ),
)


def test_every_original_path_imports_the_moved_module_itself(from_wheel: Environment) -> None:
    assert set(MOVED) < set(FIRST_MODULES)
    process = from_wheel.run("python", "-c", IMPORT_EACH, *INSTALLED)
    assert process.returncode == 0, process.stderr
    for original_path, (name, file) in json.loads(process.stdout).items():
        relative_path = Path(file).relative_to(from_wheel.site_packages / "aulario").with_suffix("")
        assert name == (original_path if relative_path.name == "__init__" else ".".join(relative_path.parts))


def test_every_original_tool_path_imports_the_moved_module_itself(in_place: Environment) -> None:
    tools = [name for name in FIRST_MODULES if name not in INSTALLED]
    process = in_place.run("python", "-c", IMPORT_EACH, *tools)
    assert process.returncode == 0, process.stderr
    modules = {
        original_path: origin for original_path, origin in json.loads(process.stdout).items() if origin[1] is not None
    }
    assert len(modules) > 100, "the others are packages"
    for name, file in modules.values():
        assert name == ".".join(Path(file).relative_to(REPOSITORY).with_suffix("").parts)


def test_old_and_new_import_styles_give_the_same_objects(from_wheel: Environment, in_place: Environment) -> None:
    for environment, code in ((from_wheel, AS_PEOPLE_WRITE), (in_place, AS_DEVELOPERS_WRITE)):
        process = environment.run("python", "-c", code)
        assert process.returncode == 0, process.stderr


def test_commands_run_by_their_original_module_paths(from_wheel: Environment, in_place: Environment) -> None:
    for environment, commands in ((from_wheel, COMMANDS), (in_place, TOOL_COMMANDS)):
        process = environment.run("python", "-c", START_EACH, *commands)
        assert (process.returncode, process.stderr) == (0, "")
        assert process.stdout.count("Usage: ") == process.stdout.count("Show this message and exit.") == len(commands)


def test_load_generator_runs_by_its_original_module_path(in_place: Environment) -> None:
    """The load generator reads its settings from stdin, which is empty here."""
    process = in_place.run("python", "-m", "nodes.clients.load")
    assert process.returncode == 1
    assert "in main" in process.stderr and "JSONDecodeError" in process.stderr
