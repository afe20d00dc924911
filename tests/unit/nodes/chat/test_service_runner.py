"""A bug in a chat service fails only one request, but a storage failure still stops the process."""

from contextlib import closing
from types import SimpleNamespace

import pytest
import zmq

from nodes.chat.message_database import StoreFailed
from nodes.chat.permissions import ROLES, STORES
from nodes.chat.service_base import ChatService, ServiceContext, ServiceRunner
from nodes.config.cluster import ServiceConfig
from nodes.process.loop import Loop, read_clock
from nodes.transport import sockets
from nodes.transport.authenticator import Authenticator
from nodes.transport.curve import NoSecurity
from tests.waiting import WITHIN_S


class BuggyService(ChatService):
    door = STORES

    def __init__(self, error):
        self.error = error

    def on_request(self, asked, now):
        raise self.error


def send_to(service):
    """Send one request to a service, and return the failures in its metrics."""
    with sockets.context() as context, closing(Loop()) as loop:
        own = ServiceConfig("store-1", "tcp://127.0.0.1:*", "http://127.0.0.1:1")
        reception = SimpleNamespace(requests=lambda now: runner.doors[0].messages(), ignored=dict)
        with closing(Authenticator(NoSecurity(), loop, context, ROLES)) as authenticator:
            runner = ServiceRunner(ServiceContext(None, own, loop, None, reception), service, context, authenticator)
            with closing(runner), context.socket(zmq.DEALER) as client:
                client.connect(sockets.bound_endpoint(runner.doors[0].socket))
                client.send(b"request")
                assert runner.doors[0].socket.poll(WITHIN_S * 1_000)
                runner._on_ready(read_clock())
    [failures] = [metric for metric in runner.collect() if metric.name == "rsm_application_failures"]
    return {sample.labels["step"]: sample.value for sample in failures.samples}


def test_unexpected_service_exception_increments_the_failure_counter():
    assert send_to(BuggyService(KeyError("bug"))) == {"frontend": 1}


def test_storage_failure_stops_the_service_process():
    with pytest.raises(StoreFailed):
        send_to(BuggyService(StoreFailed("the disk is full")))
