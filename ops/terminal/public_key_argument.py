"""A click parameter type that loads a public key file, and reports an invalid file as a usage error."""

from __future__ import annotations

import os
from pathlib import Path
from typing import Any

import click

from nodes.keys.public_keys import KeysError, load_public_key


class _PublicKeyFile(click.Path):
    def __init__(self) -> None:
        super().__init__(exists=True, dir_okay=False, path_type=Path)

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        try:
            return load_public_key(Path(os.fsdecode(super().convert(value, param, ctx))))
        except KeysError as error:
            self.fail(str(error), param, ctx)


PUBLIC_KEY_FILE = _PublicKeyFile()
"""The parameter type for a public key file. The command receives the loaded `PublicKeys`."""
