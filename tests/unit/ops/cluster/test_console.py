"""How `aulario up` fits its lines to a terminal."""

from __future__ import annotations

import os
import shlex
import sys
from contextlib import suppress

from ops.cluster.console import print_event, wrap, wrap_command
from ops.cluster.prometheus.command import grafana_command


def test_text_is_broken_between_phrases_and_a_command_stays_whole():
    text = "server-a was killed; to start it again run `aulario server a --dir 'one, two'`"
    assert wrap(text, None) == wrap(text, len(text)) == text
    assert wrap(text, 60).splitlines() == [
        "server-a was killed;",
        "  to start it again run `aulario server a --dir 'one, two'`",
    ]
    assert wrap(text, 30).splitlines()[-1] == "  `aulario server a --dir 'one, two'`"


def test_wrapped_grafana_command_has_the_same_arguments():
    command = grafana_command("http://127.0.0.1:9690")
    wrapped = wrap_command(command, 100)
    assert max(map(len, wrapped.splitlines())) <= 100 < len(command)
    assert shlex.split(wrapped.replace("\\\n", "")) == shlex.split(command)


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
