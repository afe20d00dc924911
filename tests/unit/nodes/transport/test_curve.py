"""Reloading keys in a running process."""

import errno
import os
from pathlib import Path

import pytest
import zmq

from nodes.keys import principals
from nodes.keys.allow_list_watcher import AllowListWatcher
from nodes.keys.public_keys import add_to_allow_list, new_keys
from nodes.keys.secret_keys import save_secret
from nodes.transport.curve import CurveSecurity, KeyChange
from tests.process.running_cluster import wait_for

SERVER = principals.server("a")


def create_keys(directory: Path) -> None:
    keys = new_keys(SERVER, "2026-01-31T12:00:00Z")
    save_secret(directory, keys)
    add_to_allow_list(directory, keys.public)


def wait_until_reloaded(watcher: AllowListWatcher) -> None:
    changes_before = watcher.changes

    def has_reloaded() -> bool:
        watcher.refresh()
        return watcher.changes > changes_before

    wait_for(has_reloaded, "the changed allow-list")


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
    assert curve.refresh() == KeyChange(revoked_kinds=frozenset(), must_reopen=True)
    assert curve.refresh() == KeyChange(revoked_kinds=frozenset(), must_reopen=False)
    output = capsys.readouterr()
    assert (output.out + output.err).count("loaded the secret key") == 1
    assert (output.out + output.err).count("problem in the allow-list resolved") == 1


def test_a_new_connection_does_not_hide_that_older_ones_expect_a_replaced_key(tmp_path: Path) -> None:
    """The faculties of one process share the allow-list, so one may connect before it has noticed a change."""
    create_keys(tmp_path)
    peer, shared_list = principals.server("b"), AllowListWatcher(tmp_path)
    curve = CurveSecurity(tmp_path, SERVER, ("a", "b"), shared_list)
    with zmq.Context() as context, context.socket(zmq.DEALER) as socket:
        for created in ("2026-02-01T12:00:00Z", "2026-03-01T12:00:00Z"):
            curve.call(socket, peer)
            add_to_allow_list(tmp_path, new_keys(peer, created).public)
            wait_until_reloaded(shared_list)
            curve.call(socket, peer)
            assert curve.refresh().must_reopen
    add_to_allow_list(tmp_path, new_keys(principals.server("c"), "2026-04-01T12:00:00Z").public)
    wait_until_reloaded(shared_list)
    assert not curve.refresh().must_reopen
