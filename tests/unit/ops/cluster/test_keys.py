"""The `aulario keys` commands."""

import errno
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from nodes.keys.file_permissions import KeysUntrusted
from nodes.keys.public_keys import add_to_allow_list, new_keys, public_directory, public_key_file_name, save_public_key
from nodes.keys.secret_keys import load_secret
from nodes.rooms.clients.position import NoPosition, ask_position
from nodes.rooms.principals import faculty, principal, server
from ops.chat.bootstrap import create_and_allow_keys
from ops.config.directory import config_in_force
from tests.unit.ops.command import REPOSITORY, json_lines
from tests.unit.ops.command import aulario as run_command
from tests.unit.ops.in_process_command import aulario
from tests.waiting import WITHIN_S

pytestmark = pytest.mark.slow


@pytest.fixture
def cluster(tmp_path: Path) -> Path:
    assert aulario("init", "--dir", tmp_path, "--faculties", "1").exit_code == 0
    return tmp_path


def keys(directory: Path, *arguments: str | Path) -> str:
    result = aulario("keys", *arguments, "--dir", directory)
    assert (result.exit_code, result.stderr) == (0, "")
    return result.stdout


def refused(directory: Path, exit_code: int, *arguments: str | Path) -> str:
    result = aulario("keys", *arguments, "--dir", directory)
    assert (result.exit_code, result.stdout) == (exit_code, "")
    return result.stderr


def rows_by_principal(directory: Path) -> dict[str, dict[str, object]]:
    return {row["principal"]: row for row in json_lines(keys(directory, "list", "-o", "json"))}


def test_init_creates_keys_for_every_principal_and_list_shows_them(cluster: Path) -> None:
    rows = rows_by_principal(cluster)
    assert list(rows) == [
        "auditor:local",
        "faculty:1",
        "operator:local",
        "program:1/*",
        "server:a",
        "server:b",
        "web:a",
        "web:b",
        "witness",
    ]
    assert all((row["allowed"], row["secret"], row["problem"]) == (True, True, None) for row in rows.values())
    assert all(Path(str(row["file"])).exists() for row in rows.values())
    table = keys(cluster, "list")
    assert f"public files to copy to other hosts: {cluster}/keys/allowed" in table
    csv = keys(cluster, "list", "-o", "csv").splitlines()
    assert csv[0] == "principal,fingerprint,created,allowed,secret,problem,file,machine"
    assert len(csv) == 10


def test_output_never_contains_a_secret_key(cluster: Path) -> None:
    secrets = [load_secret(cluster / "keys", owner).curve_secret.decode() for owner in (server("a"), faculty(1))]
    output = "".join(
        [
            keys(cluster, "list", "-o", "json"),
            aulario("config", "show", "--dir", cluster).stdout,
            aulario("config", "show", "--dir", cluster, "-o", "json").stdout,
            keys(cluster, "rotate", "server:a"),
            refused(cluster, 1, "allow", cluster / "keys/secret/faculty-1.toml"),
        ]
    )
    assert 'keys = "keys"' in output
    assert not any(secret in output for secret in secrets)


def test_key_created_on_one_host_is_allowed_and_revoked_on_another(cluster: Path, tmp_path: Path) -> None:
    other_host = tmp_path / "there"
    aulario("init", "--dir", other_host, "--faculties", "0")
    created_line, file = keys(other_host, "new", "operator:ana", "--no-allow").splitlines()
    fingerprint = created_line.split()[2].rstrip(",")
    assert created_line == f"created: operator:ana {fingerprint}, which is not allowed here"
    path = Path(file.removeprefix("public file to copy to other hosts: "))
    assert path == other_host / f"keys/public/operator-ana.{fingerprint}.toml"
    assert (
        rows_by_principal(other_host)["operator:ana"]["allowed"],
        rows_by_principal(other_host)["operator:ana"]["file"],
    ) == (False, str(path))

    assert keys(cluster, "allow", path) == f"allowed: operator:ana {fingerprint}\n"
    assert (
        rows_by_principal(cluster)["operator:ana"]["allowed"],
        rows_by_principal(cluster)["operator:ana"]["secret"],
    ) == (True, False)
    assert keys(cluster, "revoke", "operator:ana").splitlines() == [
        f"revoked: operator:ana {fingerprint}",
        "next, on every other host of this cluster:",
        f"  aulario keys revoke operator:ana --key {fingerprint} --dir {cluster}",
    ]
    assert "operator:ana" not in rows_by_principal(cluster)
    assert refused(cluster, 1, "revoke", "operator:ana") == (
        f"Error: no key of operator:ana is allowed in {cluster}/keys/allowed; name another host's key with --key\n"
    )


def test_allowing_a_revoked_key_needs_confirmation_at_a_terminal_and_warns_a_script(
    cluster: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    old = fingerprint_of(cluster)
    path = shutil.copy(str(rows_by_principal(cluster)["program:1/*"]["file"]), cluster)
    keys(cluster, "rotate", "program:1/*")
    warning = f"warning: key {old} of program:1/* was revoked on this host"

    with monkeypatch.context() as patch:
        patch.setattr("click.testing._NamedTextIOWrapper.isatty", lambda _: True)
        result = aulario("keys", "allow", path, "--dir", cluster, answer="n\n")
    assert (result.exit_code, warning in result.stderr) == (1, True)
    assert old not in [row["fingerprint"] for row in rows(cluster)]

    result = aulario("keys", "allow", path, "--dir", cluster)
    assert (result.exit_code, warning in result.stderr) == (0, True)
    assert keys(cluster, "allow", path).startswith("allowed"), "it is no longer revoked"


def test_rotate_prints_the_new_key_and_the_commands_for_other_hosts(cluster: Path, tmp_path: Path) -> None:
    """The printed commands must work on another host."""
    other_host = tmp_path / "there"
    shutil.copytree(cluster / "keys", other_host / "keys")
    shutil.copy(cluster / "aulario.toml", other_host)
    old = fingerprint_of(cluster)
    created_line, file, revoked_line, next_steps_line, allow, revoke = keys(
        cluster, "rotate", "program:1/*"
    ).splitlines()
    new = fingerprint_of(cluster)
    assert (created_line, revoked_line) == (f"created: program:1/* {new}", f"revoked: program:1/* {old}")
    assert next_steps_line == "next, on every other host of this cluster, once the public file is there:"
    public_file = Path(file.rpartition(" ")[2])
    for line in (allow, revoke):
        program, *words = shlex.split(line)
        assert (program, words[-2:]) == ("aulario", ["--dir", str(cluster)])
        words = [str(public_file) if word == public_file.name else word for word in words[1:-2]]
        keys(other_host, *words)
    assert [row["fingerprint"] for row in rows(other_host) if row["principal"] == "program:1/*" and row["allowed"]] == [
        new
    ]


def test_old_key_kept_by_rotation_is_flagged_until_revoked(cluster: Path) -> None:
    old = fingerprint_of(cluster)
    lines = keys(cluster, "rotate", "program:1/*", "--keep-old").splitlines()
    new = fingerprint_of(cluster)
    command = f"aulario keys revoke 'program:1/*' --key {old}"
    assert lines[-2:] == [
        f"still allowed: program:1/* {old}; once it is no longer in use, run on every host:",
        f"  {command} --dir {cluster}",
    ]
    problems = {row["fingerprint"]: row["problem"] for row in rows(cluster)}
    assert problems[new] is None
    warning = "still allowed despite a newer key; once it is no longer in use, run on every host"
    assert problems[old] == f"{warning}: {command}"
    keys(cluster, *shlex.split(command)[2:])
    assert all(row["problem"] is None for row in rows(cluster))

    foreign_key = new_keys(principal("program:1/*"), "2201-01-31T12:00:00Z").public
    add_to_allow_list(cluster / "elsewhere", foreign_key)
    (path,) = (cluster / "elsewhere/allowed").iterdir()
    assert "revoke" not in keys(cluster, "allow", path) + keys(cluster, "list"), "this machine still uses its key"


def test_keys_name_their_machines_and_only_a_machines_older_key_is_offered_for_revocation(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    assert aulario("init", "--faculties", "1", "--machine=a=127.0.0.11", "--machine=b=127.0.0.12").exit_code == 0
    a, b = tmp_path / "a", tmp_path / "b"
    for directory in (a, b):
        assert aulario("join", f"{directory.name}.bundle", "--dir", directory).exit_code == 0
    of_a, old = fingerprint_of(a, "operator:local"), fingerprint_of(b, "operator:local")
    assert all(row["machine"] and row["problem"] is None for row in rows(a) + rows(b))

    rotation = keys(b, "rotate", "operator:local", "--keep-old")
    new = fingerprint_of(b, "operator:local")
    _, _, _, name, *options, _, _ = shlex.split(re.search("aulario keys allow .*", rotation)[0])
    assert "no machine 'c'" in refused(a, 2, "allow", b / "keys/allowed" / name, "--machine", "c")
    allowance = keys(a, "allow", b / "keys/allowed" / name, *options)

    for output in (rotation, allowance, keys(a, "list", "-o", "json"), keys(b, "list", "-o", "json")):
        assert re.findall(r"--key (\w+)", output) == [old]
    for directory in (a, b):
        machines = {row["fingerprint"]: row["machine"] for row in rows(directory)}
        assert [machines[key] for key in (of_a, old, new)] == ["a", "b", "b"]


def test_rotation_names_the_tokens_that_lose_the_principal(cluster):
    for name, owner in (("sis", "operator:local"), ("reports", "auditor:local")):
        assert aulario("web", "token", "new", name, "--as", owner, "--dir", cluster).exit_code == 0
    output = keys(cluster, "rotate", "operator:local")
    assert re.findall(r"(?m)^  \w+  token (.*)", output) == ["sis"]
    assert "token" not in keys(cluster, "rotate", "auditor:local", "--keep-old").replace(str(cluster), "")


def test_revoking_a_key_under_another_principal_names_its_owner(cluster):
    key = fingerprint_of(cluster, "operator:local")
    assert "belongs to operator:local" in refused(cluster, 1, "revoke", "operator:ana", "--key", key)


def fingerprint_of(cluster: Path, owner: str = "program:1/*") -> str:
    return load_secret(cluster / "keys", principal(owner)).public.fingerprint


def rows(directory: Path) -> list[dict[str, object]]:
    return list(json_lines(keys(directory, "list", "-o", "json")))


def test_suggested_command_repairs_a_damaged_secret_key(cluster: Path) -> None:
    old = fingerprint_of(cluster)
    (cluster / "keys/secret/program-1-all.toml").write_text("")
    (problem,) = [str(row["problem"]) for row in rows(cluster) if row["problem"]]
    assert problem.endswith(
        "program-1-all.toml is not a valid key file: it must have created, curve_public, "
        "curve_secret, principal and nothing else; restore it, or create new keys: "
        "aulario keys rotate 'program:1/*'"
    )
    assert f"revoked: program:1/* {old}" in keys(cluster, *shlex.split(problem.rpartition("aulario keys ")[2]))
    assert all(row["problem"] is None for row in rows(cluster))


def test_group_writable_keys_directory_blocks_changes_and_is_reported(cluster: Path) -> None:
    directory = cluster / "keys"
    directory.chmod(0o770)
    message = f"{directory} is writable by other users; check the allow-list for unknown keys, then run `chmod -R go-w"
    commands: tuple[tuple[str | Path, ...], ...] = (
        ("new", "operator:ana"),
        ("rotate", "server:a"),
        ("revoke", "server:a"),
        ("allow", next((directory / "allowed").glob("server-a.*"))),
    )
    for command in commands:
        assert refused(cluster, 1, *command).startswith(f"Error: {message}")
    assert [row["problem"] for row in rows(cluster) if str(row["problem"]).startswith(message)]
    directory.chmod(0o755)
    assert all(row["problem"] is None for row in rows(cluster))


def test_full_disk_is_reported_with_the_path_and_leaves_keys_unchanged(
    cluster: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    before = {path: path.read_bytes() for path in (cluster / "keys").rglob("*.toml")}

    def full(descriptor: int) -> None:
        raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))

    with monkeypatch.context() as patched:
        patched.setattr(os, "fsync", full)
        for command in (("rotate", "server:a"), ("new", "operator:ana")):
            stderr = refused(cluster, 3, *command)
            assert stderr.startswith(f"Error: {cluster}/keys/secret/") and stderr.endswith(
                ": No space left on device\n"
            )
    assert {path: path.read_bytes() for path in (cluster / "keys").rglob("*.toml")} == before
    assert [path.name for path in (cluster / "keys").rglob(".*")] == [".lock"]
    assert all(row["problem"] is None for row in rows(cluster))


@pytest.mark.parametrize(
    "name", ["server:../x", "server:a b", "operator:ñ", "faculty:01", "program:1", "witness:", "", "server:a\n", "*"]
)
def test_invalid_principal_is_a_usage_error(cluster: Path, name: str) -> None:
    for command in ("new", "rotate", "revoke"):
        stderr = refused(cluster, 2, command, name)
        assert stderr.splitlines()[-1].startswith("Error: Invalid value for 'PRINCIPAL': ")


@pytest.mark.parametrize("text", ["", "x", "0123456789ABCDEF", "0123456789abcdef0", "*"])
def test_invalid_fingerprint_is_a_usage_error(cluster: Path, text: str) -> None:
    stderr = refused(cluster, 2, "revoke", "server:a", "--key", text)
    assert stderr.endswith(f"{text!r} is not a fingerprint: expected 16 hexadecimal digits\n")


def test_revoke_without_keys_directory_fails_and_creates_nothing(cluster: Path) -> None:
    shutil.rmtree(cluster / "keys")
    assert refused(cluster, 1, "revoke", "server:a") == (
        f"Error: no key of server:a is allowed in {cluster}/keys/allowed\n"
    )
    assert not (cluster / "keys").exists()
    assert rows(cluster) == [
        {
            "principal": None,
            "fingerprint": None,
            "machine": None,
            "created": None,
            "allowed": False,
            "secret": False,
            "file": None,
            "problem": f"{cluster}/keys/allowed is missing; no keys are allowed",
        }
    ]


def test_list_reports_each_problem_with_key_files(cluster: Path) -> None:
    secret, allowed = cluster / "keys/secret", cluster / "keys/allowed"
    old = load_secret(cluster / "keys", server("a"))
    (secret / "server-b.toml").chmod(0o644)
    (secret / "witness.toml").write_text("x")
    (allowed / "pipe").symlink_to("nowhere")
    old_secret = (secret / "server-a.toml").read_bytes()
    keys(cluster, "rotate", "server:a", "--keep-old")
    (secret / "server-a.toml").write_bytes(old_secret)  # as after a crash in between

    rows = [json.loads(line) for line in keys(cluster, "list", "-o", "json").splitlines()]
    problems = {(row.get("fingerprint"), row["problem"]) for row in rows if row["problem"]}
    assert len(problems) == 4
    (superseded,) = [problem for fingerprint, problem in problems if fingerprint == old.public.fingerprint]
    assert superseded.startswith("peers expect the newer key ")
    messages = " ".join(problem for _, problem in problems)
    for part in (
        "server-b.toml is accessible to other users",
        "witness.toml is not a valid key file",
        "pipe: no such file",
    ):
        assert part in messages


def test_impossible_key_operations_fail_with_one_line_errors(cluster: Path) -> None:
    path = cluster / "keys/secret/server-a.toml"
    assert refused(cluster, 1, "new", "server:a") == (
        f"Error: server:a already has keys in {path}; use `aulario keys rotate` to replace them\n"
    )
    assert refused(cluster, 2, "new", "server:").splitlines()[-1] == (
        "Error: Invalid value for 'PRINCIPAL': 'server:' is not a principal: expected server:NAME"
    )
    missing = f"Error: {cluster}/keys/secret/server-c.toml is missing; "
    assert refused(cluster, 1, "rotate", "server:c").startswith(missing)
    assert refused(cluster, 2, "allow", cluster / "none").splitlines()[-1] == (
        f"Error: Invalid value for 'FILE': File '{cluster}/none' does not exist."
    )
    assert "contains a secret key" in refused(cluster, 1, "allow", path)
    assert refused(cluster / "none", 2, "list") == (
        f"Error: there is no cluster in {cluster}/none: aulario.toml is missing\n"
    )

    (public,) = (cluster / "keys/allowed").glob("server-a.*")
    other = cluster / "other.toml"
    other.write_text(public.read_text().replace("server:a", "server:b"))
    stderr = refused(cluster, 1, "allow", other)
    assert stderr.endswith("for server:b: it already belongs to server:a\n")
    assert rows_by_principal(cluster)["server:a"]["allowed"] is True


def test_list_sorts_faculty_ids_numerically(tmp_path: Path) -> None:
    assert aulario("init", "--dir", tmp_path, "--faculties", "10").exit_code == 0
    assert aulario("keys", "new", "faculty:9000", "--no-allow", "--dir", tmp_path).exit_code == 0
    faculties = [name for name in rows_by_principal(tmp_path) if name.startswith("faculty:")]
    assert faculties == [f"faculty:{number}" for number in (*range(1, 11), 9000)]


@pytest.mark.parametrize(
    ("principal", "is_unconfigured"),
    [("faculty:2", True), ("program:2/*", True), ("server:c", True), ("program:1/7", False), ("operator:ana", False)],
)
def test_new_key_for_unconfigured_principal_prints_a_note(cluster: Path, principal: str, is_unconfigured: bool) -> None:
    result = aulario("keys", "new", principal, "--dir", cluster)
    assert result.exit_code == 0
    assert result.stderr == (f"note: {principal} does not appear in this configuration\n" if is_unconfigured else "")


def test_up_refuses_to_start_with_a_revoked_faculty_key(cluster: Path) -> None:
    """The cluster could never become ready, so `up` prints the remedy at once."""
    keys(cluster, "revoke", "faculty:1")
    result = aulario("up", "--dir", cluster)
    assert (result.exit_code, result.stdout) == (1, "")
    assert "no allowed key for faculty:1" in result.stderr
    command = result.stderr.partition("`aulario ")[2].partition("`")[0]
    assert aulario(*shlex.split(command)).exit_code == 0
    assert aulario("keys", "list", "--dir", cluster).stdout.count("faculty:1 ") == 1


@pytest.mark.parametrize("pattern", ["keys", "keys/allowed", "keys/allowed/faculty-1.*"])
@pytest.mark.parametrize("command", [("up",), ("request", "--faculty", "1", "Sistemas", "1", "0")])
def test_writable_key_gets_the_command_that_repairs_it(cluster: Path, pattern: str, command: tuple[str, ...]) -> None:
    [path] = cluster.glob(pattern)
    path.chmod(path.stat().st_mode | 0o020)
    result = aulario(*command, "--dir", cluster)
    error = result.stderr.partition("Error: ")[2]
    assert result.exit_code != 0 and f"{path} is writable by other users" in error
    assert "rotate" not in error and "copy" not in error
    subprocess.run(shlex.split(error.split("`")[1]), check=True)
    assert rows_by_principal(cluster)["faculty:1"]["allowed"]


def test_up_names_a_damaged_public_key_and_how_to_replace_it(cluster: Path) -> None:
    [path] = cluster.glob("keys/allowed/witness.*")
    path.write_text("damaged")
    error = aulario("up", "--dir", cluster).stderr
    assert f"{path} is not a valid key file" in error and "keys rotate witness" in error


def test_problem_of_another_key_does_not_explain_a_revoked_one(cluster: Path) -> None:
    keys(cluster, "revoke", "faculty:1")
    next(cluster.glob("keys/allowed/auditor-local.*")).chmod(0o664)
    error = aulario("up", "--dir", cluster).stderr
    assert "keys rotate faculty:1" in error and "writable" not in error


def test_persons_writable_key_is_not_replaced(tmp_path: Path) -> None:
    person = principal("operator:ana")
    create_and_allow_keys(tmp_path, [person])
    [path] = tmp_path.glob("allowed/*")
    path.chmod(0o664)
    with pytest.raises(KeysUntrusted):
        create_and_allow_keys(tmp_path, [person])
    assert list(tmp_path.glob("allowed/*")) == [path]


def test_question_for_the_primarys_position_names_writable_keys(cluster: Path) -> None:
    (cluster / "keys").chmod(0o770)
    with pytest.raises(NoPosition, match="keys is writable by other users"):
        ask_position(config_in_force(cluster), deadline_s=0)


def test_backup_warns_that_writable_keys_cannot_verify_checkpoints(cluster: Path) -> None:
    (cluster / "keys").chmod(0o770)
    result = run_command("backup", cluster / "backup", "--dir", cluster)
    assert result.returncode == 0
    assert f"may lack signed checkpoints: {cluster / 'keys'} is writable" in result.stderr


def test_request_to_a_faculty_with_a_revoked_key_is_not_sent(cluster: Path) -> None:
    keys(cluster, "revoke", "faculty:1")
    result = aulario("request", "--dir", cluster, "--faculty", "1", "Sistemas", "1", "0")
    assert (result.exit_code, result.stdout) == (3, "")
    assert "the request was not sent" in result.stderr


@pytest.mark.parametrize("verb", ["new", "allow", "revoke", "rotate"])
def test_key_change_is_reported_on_stderr_if_stdout_is_full(cluster: Path, tmp_path: Path, verb: str) -> None:
    public = new_keys(faculty(2), "2001-01-01T00:00:00Z").public
    save_public_key(tmp_path, public)
    argument = {
        "new": "operator:ana",
        "allow": str(public_directory(tmp_path) / public_key_file_name(public)),
        "revoke": "faculty:1",
        "rotate": "server:a",
    }[verb]
    with open("/dev/full", "wb") as full:
        result = subprocess.run(
            [sys.executable, "-m", "ops.cli", "keys", verb, argument, "--dir", str(cluster)],
            cwd=REPOSITORY,
            stdout=full,
            stderr=subprocess.PIPE,
            text=True,
            check=False,
            timeout=WITHIN_S,
        )
    assert result.returncode == 3
    owner = "faculty:2" if verb == "allow" else argument
    assert re.search(rf"lost: .*{owner}.* [0-9a-f]{{16}}", result.stderr), result.stderr
