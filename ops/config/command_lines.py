"""Format `aulario` commands that users can paste into a shell."""

import shlex
from collections.abc import Sequence
from pathlib import Path


def format_cluster_flag(directory: Path, config_file: Path | None) -> str:
    """Return the `--dir` or `--config` option that selects a cluster, quoted for a shell."""
    return pasteable_option("--config", config_file) if config_file else pasteable_option("--dir", directory)


def pasteable_option(name: str, value: object) -> str:
    """Return an option and its value, quoted for a shell. A value that starts with `-` is attached with `=`."""
    text = str(value)
    return f"{name}{'=' if text.startswith('-') else ' '}{shlex.quote(text)}"


def pasteable_command(verb: str, arguments: Sequence[object], *options: str) -> str:
    """Return an `aulario` command line that can be pasted into a shell.

    Empty `options` are omitted. If an argument starts with `-`, all arguments go last, after `--`.
    """
    texts = [str(argument) for argument in arguments]
    quoted_arguments = [shlex.quote(text) for text in texts]
    present_options = [option for option in options if option]
    if any(text.startswith("-") for text in texts):
        return " ".join(["aulario", verb, *present_options, "--", *quoted_arguments])
    return " ".join(["aulario", verb, *quoted_arguments, *present_options])
