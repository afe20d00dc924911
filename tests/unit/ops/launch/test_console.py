"""How `aulario up` fits its lines to a terminal."""

import os
import shlex
import subprocess
import sys
from contextlib import suppress

from ops.commands.cluster.prometheus import grafana_command
from ops.launch.console import print_event, wrap_command, wrap_list


def test_ready_message_is_wrapped_between_addresses_only_in_a_terminal():
    text = "ready: servers a tcp://a (primary), b tcp://b (backup); witness tcp://w"
    assert wrap_list(text, None) == wrap_list(text, len(text)) == text
    assert wrap_list(text, 65) == "ready: servers a tcp://a (primary), b tcp://b (backup);\n  witness tcp://w"


def test_wrapped_grafana_command_has_the_same_arguments():
    command = grafana_command("http://127.0.0.1:9690")
    wrapped = wrap_command(command, 100)
    assert max(map(len, wrapped.splitlines())) <= 100 < len(command)
    assert shlex.split(wrapped.replace("\\\n", "")) == shlex.split(command)


def test_command_is_not_wrapped_inside_quotes():
    arguments = ["docker", "run", "-v", "/home/it's - mine/a -b", "--rm"]
    wrapped = wrap_command(shlex.join(arguments), 10)
    assert len(wrapped.splitlines()) == 3
    printed = subprocess.run(["sh", "-c", f"printf '%s\\n' {wrapped}"], capture_output=True, text=True, check=True)
    assert printed.stdout.splitlines() == arguments


def test_event_is_dropped_if_nobody_reads_stderr(monkeypatch):
    read_end, write_end = os.pipe()
    with open(read_end, "rb") as reader:
        with open(write_end, "w") as stderr:
            monkeypatch.setattr(sys, "stderr", stderr)
            print_event("first", None)
            os.set_blocking(write_end, False)
            with suppress(BlockingIOError):
                while True:
                    os.write(write_end, b"." * 4_096)
            os.set_blocking(write_end, True)
            print_event("second", None)
        assert reader.read().rstrip(b".").endswith(b" first\n")
