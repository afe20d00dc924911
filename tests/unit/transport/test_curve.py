"""Reloading keys in a running process."""

from __future__ import annotations

import errno
import os
from pathlib import Path

import pytest

from nodes.keys import principals
from nodes.keys.public_keys import add_to_allow_list, new_keys
from nodes.keys.secret_keys import save_secret
from nodes.transport.curve import CurveSecurity, KeyChange

SERVER = principals.server("a")


def create_keys(directory: Path) -> None:
    keys = new_keys(SERVER, "2026-01-31T12:00:00Z")
    save_secret(directory, keys)
    add_to_allow_list(directory, keys.public)


def test_key_reload_without_free_descriptors_is_logged_once_and_retried(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    create_keys(tmp_path)
    curve = CurveSecurity(tmp_path, SERVER, ("a", "b"))
    create_keys(tmp_path)

    def no_descriptor_left(path: str, flags: int, mode: int) -> int:
        raise OSError(errno.EMFILE, os.strerror(errno.EMFILE))

    with monkeypatch.context() as patched:
        patched.setattr(os, "open", no_descriptor_left)
        assert not any(curve.refresh().must_reopen for _ in range(3))
    output = capsys.readouterr()
    assert (output.out + output.err).count("could not load the new secret key") == 1
    assert (output.out + output.err).count("problem in the allow-list") == 1
    assert curve.refresh() == KeyChange(is_allow_list=True, revoked=frozenset(), must_reopen=True)
    assert curve.refresh() == KeyChange(is_allow_list=False, revoked=frozenset(), must_reopen=False)
