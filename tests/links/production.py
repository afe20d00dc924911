"""The production layout: servers with HTTPS interfaces and a witness, each on its own machine, behind nginx.

As under systemd, every process is started and stopped separately.
"""

import json
import os
import re
import signal
import subprocess
import sys
from collections import Counter
from contextlib import ExitStack, closing, contextmanager
from functools import partial
from http.client import HTTPException, HTTPSConnection
from itertools import count
from pathlib import Path
from tempfile import mkdtemp
from typing import NamedTuple
from urllib.parse import urlencode

from nodes.process.parent_death import die_with_parent
from nodes.replication.status_client import fetch_status
from ops.config.machines import RESERVE
from tests.bench.checkouts import THIS, Checkout
from tests.certificates import client_context, write_certificate
from tests.links.machines import ADDRESSES, machines_in
from tests.links.proxies import FRONT_ADDRESS, SITE
from tests.process.running_cluster import wait_for
from tests.web.nginx import DOCUMENTED, HOST, start_nginx

INTERFACE_PORT = 9680
SWITCHOVERS_MAX = 20
RESPONSE_WITHIN_S = 90
"""Longer than nginx's own timeout."""

Address = tuple[str, int]
Booking = tuple[str, str]


class Reply(NamedTuple):
    status: int
    location: str
    cookie: str
    text: str


def interface_of(machine: str) -> Address:
    return ADDRESSES[machine], INTERFACE_PORT


class ProductionCluster:
    """Processes are named `a`, `web-a`, `witness`, `reserve` and so on."""

    def __init__(self, machines, root, stack, checkout, servers):
        self.machines = machines
        self.servers = servers
        self.ca = root / "rooms.pem"
        self.token = None
        self.confirmed_ids = set()
        self._root = root
        self._stack = stack
        self._checkout = checkout
        self._processes = {}
        self._load_balancers = {}
        self._booking_numbers = count()
        self._proxy_ports = count(4430)
        self._tls = client_context()

    def install(self):
        write_certificate(self._root, HOST, FRONT_ADDRESS, *ADDRESSES.values())
        names = (*self.servers, "witness")
        addresses = " ".join(f"--machine {name}={ADDRESSES[name]}" for name in names)
        certificate = f"--certificate {self.ca} --key {self._root}/rooms.key"
        self.machines.run("a", f"aulario init {addresses} {certificate}")
        for name in names:
            self.machines.run(name, f"aulario join {self.machines.home('a')}/{name}.bundle")

    def start_all(self):
        """Start every process, and create a token and a coordinator's session."""
        self.start("witness")
        if self.machines.config().reserve_name:
            self.start(RESERVE)
        for server in self.servers:
            self.start(server)
            self.start(f"web-{server}")
        self.wait_until_ready()
        self.token = self.machines.run("a", "aulario web token new bookings --as 'program:1/*' --as faculty:1").strip()
        self.console_cookie = self._sign_in(self.machines.run("a", "aulario web link"))
        fields = {"nombre": "Coordinator", "rol": "coordinador", "facultad": 1}
        reply = self._post(interface_of("a"), "/sistema/accesos", fields, self.console_cookie)
        if reply.location:  # an earlier release responds with the page itself
            reply = self._send(interface_of("a"), "GET", reply.location, None, {"Cookie": self.console_cookie})
        self.cookie = self._sign_in(reply.text)

    def start(self, process: str) -> None:
        machine = "witness" if process == RESERVE else process.removeprefix("web-")
        command = ["server", process] if process in (*self.servers, RESERVE) else [process.partition("-")[0]]
        with self.machines.on(machine), (self._root / f"{process}.log").open("ab") as log:
            child = subprocess.Popen(
                [sys.executable, "-m", "aulario", *command],  # not forked, because the time to start matters
                cwd=self.machines.home(machine),
                env=self.machines.environment() | {"PYTHONDONTWRITEBYTECODE": ""},
                stdout=log,
                stderr=subprocess.STDOUT,
                preexec_fn=partial(die_with_parent, os.getpid()),
            )
        self._processes[process] = self._stack.enter_context(child)
        self._stack.callback(child.kill)

    def send_signal(self, process: str, number: int) -> None:
        self._processes[process].send_signal(number)

    def stop(self, process: str, number: int = signal.SIGKILL) -> None:
        self.send_signal(process, number)
        self._processes[process].wait(RESPONSE_WITHIN_S)

    def apply_kernel_settings(self) -> None:
        """Give the load balancer's machine the manual's sysctl.conf."""
        for line in (DOCUMENTED / "sysctl.conf").read_text().splitlines():
            if line and not line.startswith("#"):
                name, value = line.split(" = ")
                assert name.startswith("net.ipv4."), "other settings are not limited to this network namespace"
                Path("/proc/sys", *name.split(".")).write_text(value)

    def start_load_balancer(self, checkout: Checkout | None = None) -> Address:
        """Start an nginx with a checkout's load-balancer.conf, and return its address."""
        port = next(self._proxy_ports)
        site = ((checkout or self._checkout).root / "docs/nginx/load-balancer.conf").read_text()
        site = site.replace("listen 443", f"listen {port}")
        site = site.replace("/etc/nginx", str(self._root))
        site = site.replace("/etc/ssl/certs/ca-certificates.crt", str(self.ca))
        process = self._stack.enter_context(start_nginx(Path(mkdtemp(dir=self._root)), site, "root"))
        self._stack.callback(process.terminate)
        address = FRONT_ADDRESS, port
        self._load_balancers[address] = process
        return address

    def stop_load_balancer(self, address: Address) -> None:
        process = self._load_balancers.pop(address)
        process.terminate()
        process.wait(RESPONSE_WITHIN_S)

    def wait_until_ready(self) -> str:
        """Wait until every server is in sync and every interface is current, and return the primary's name."""
        return wait_for(self._primary_if_ready, "a ready cluster")

    def make_primary(self, server: str) -> None:
        for _ in range(SWITCHOVERS_MAX):
            primary = self.wait_until_ready()
            if primary == server:
                return
            self.machines.run(primary, "aulario switchover")
        raise AssertionError(f"server {server} never became the primary")

    def new_booking(self) -> Booking:
        """Return an unused id, and hours at which a room is free."""
        number = next(self._booking_numbers)
        day = ("MO", "TU", "WE", "TH", "FR", "SA")[number % 6]
        hour = 7 + number // 6 % 14
        return f"booking-{number}", f"{day} {hour:02}:00-{hour:02}:50"

    def book_with_token(self, address: Address, booking: Booking) -> Reply:
        return self.book_simultaneously(address, [booking])[0]

    def book_simultaneously(self, address: Address, bookings: list[Booking]) -> list[Reply]:
        """Send each booking to the API on its own connection, and only then read the replies."""
        with ExitStack() as stack:
            connections = [stack.enter_context(self._connect(address)) for _ in bookings]
            for connection, (booking_id, hours) in zip(connections, bookings, strict=True):
                body = json.dumps({"program": "Seminar", "group": booking_id, "hours": [hours]})
                connection.request("PUT", f"/api/faculties/1/requests/{booking_id}", body, self._api_headers())
            replies = [_read_reply(connection) for connection in connections]
        results = [json.loads(reply.text) for reply in replies if reply.status == 200]
        self.confirmed_ids.update(result["id"] for result in results if result["status"] == "ACCEPTED")
        return replies

    def book_with_form(self, address: Address, booking: Booking, cookie: str = "") -> Reply:
        booking_id, hours = booking
        fields = {"id": booking_id, "programa": "Seminar", "grupo": booking_id, "facultad": 1, "salones": 1}
        reply = self._post(address, "/pedir", fields | {"cuando": hours, "entendido": hours}, cookie or self.cookie)
        if reply.location.startswith("/solicitudes/"):
            self.confirmed_ids.add(booking_id)
        return reply

    def get_page(self, address: Address, path: str) -> Reply:
        return self._send(address, "GET", path, None, {"Cookie": self.cookie})

    def check_bookings(self):
        """Assert that every server has exactly the bookings that clients saw confirmed."""
        for server in self.servers:
            command = f"aulario allocations --term {self.machines.config().term} --program Seminar -o json"
            rows = map(json.loads, self.machines.run(server, command).splitlines())
            stored = Counter(row["group"] for row in rows)
            confirmed = Counter(self.confirmed_ids)
            assert stored == confirmed, f"lost: {confirmed - stored}; doubled or unconfirmed: {stored - confirmed}"

    def _primary_if_ready(self):
        config = self.machines.config()
        if config.reserve_name and not (fetch_status(config.server(RESERVE).http) or {}).get("ready"):
            return None
        register = fetch_status(config.witness.http)
        if register and set(register["in_sync"]) == set(self.servers) and all(map(self._is_current, self.servers)):
            return register["primary"]
        return None

    def _is_current(self, machine):
        # /readyz would pass for five seconds after a fault. Until there is a token, a 401 shows as much as a 200.
        try:
            reply = self._send(interface_of(machine), "GET", "/api/events?limit=1", None, self._api_headers())
        except OSError, HTTPException:
            return False
        return reply.status in (200, 401)

    def _sign_in(self, text_with_link):
        code = re.search(r"/entrar#([\w-]+)", text_with_link)[1]
        return self._post(interface_of("a"), "/entrar", {"code": code}, cookie="").cookie

    def _api_headers(self):
        return {"Host": HOST, "Authorization": f"Bearer {self.token}"}

    def _post(self, address, path, fields, cookie):
        headers = {"Cookie": cookie, "Origin": SITE, "Content-Type": "application/x-www-form-urlencoded"}
        return self._send(address, "POST", path, urlencode(fields), headers)

    def _send(self, address, method, path, body, headers):
        with self._connect(address) as connection:
            connection.request(method, path, body, {"Host": HOST, "Accept-Language": "en", **headers})
            return _read_reply(connection)

    @contextmanager
    def _connect(self, address):
        with closing(HTTPSConnection(*address, timeout=RESPONSE_WITHIN_S, context=self._tls)) as connection:
            connection.connect()
            yield connection


def _read_reply(connection):
    response = connection.getresponse()
    cookie = response.getheader("Set-Cookie", "").partition(";")[0]
    return Reply(response.status, response.getheader("Location", ""), cookie, response.read().decode())


@contextmanager
def installed_cluster(root, profile="slow", checkout=THIS, servers="ab"):
    """Yield a cluster in which no process runs yet. This thread is then on the load balancer's machine."""
    with machines_in(root, profile, checkout.root) as machines, ExitStack() as stack:
        cluster = ProductionCluster(machines, root, stack, checkout, tuple(servers))
        cluster.install()
        yield cluster


@contextmanager
def production_cluster(root, profile="slow", checkout=THIS, servers="ab"):
    """Like `installed_cluster`, but with every process running."""
    with installed_cluster(root, profile, checkout, servers) as cluster:
        cluster.start_all()
        yield cluster
