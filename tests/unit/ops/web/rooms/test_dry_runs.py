"""Previews start from the newest committed state, in a child that keeps none of the web process's descriptors."""

import os
import socket
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import pytest

from es.log.base import EMPTY
from es.log.chain_rules import head_of
from nodes.config.cluster import single_host_config
from ops.log.subprocess_reader import SubprocessIterator
from ops.web.actions.dry_runs import read_committed_state
from tests.unit.ops.web.server_logs import a_history, store

COMMITTED = a_history("first").batches
LATER = a_history("first", "second").batches[len(COMMITTED) :]


@pytest.fixture
def config(tmp_path):
    config = single_host_config(tmp_path, cluster_id="campus", faculties=1)
    store(config, "b", COMMITTED)
    store(config, "b", LATER, is_committed=False)
    return config


def test_state_includes_the_read_model_even_if_another_log_has_diverged(config):
    store(config, "a", COMMITTED)
    store(config, "a", [a_history("first", "lost").batches[len(COMMITTED)]], is_committed=False)
    assert read_committed_state(config, EMPTY).seq == COMMITTED[-1].last_seq
    assert read_committed_state(config, head_of(LATER[-1])).seq == LATER[-1].last_seq


def test_state_includes_events_after_the_commit_point_only_if_every_server_has_them(config):
    assert read_committed_state(config, EMPTY).seq == COMMITTED[-1].last_seq
    store(config, "a", [*COMMITTED, *LATER], is_committed=False)
    assert read_committed_state(config, EMPTY).seq == LATER[-1].last_seq


def test_a_detached_child_of_a_thread_does_not_keep_a_connection_open(tmp_path):
    def read():
        while True:
            yield os.getpid()

    def close_while_the_child_runs():
        with closing(SubprocessIterator(tmp_path, read, detached=True)) as child:
            assert next(child) != os.getpid()
            server.close()
            assert client.recv(1, socket.MSG_DONTWAIT) == b""

    server, client = socket.socketpair()
    with server, client, ThreadPoolExecutor(1) as executor:
        executor.submit(close_while_the_child_runs).result()
