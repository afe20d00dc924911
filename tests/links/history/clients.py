"""Clients that use the API, the pages and the commands of one machine, and record what they were told."""

import json
import threading
import time
from contextlib import suppress
from http.client import HTTPException
from typing import ClassVar

from tests.links.history.checker import parse_weeks, revocation_id
from tests.links.history.workload import CONTESTED, TERM, WEEKS, Booking, Token, monday
from tests.web.client import Client

SITE = "http://127.0.0.1:9680"
POLLER_LAG_S = 5
_REVOCATION_LOCK = threading.Lock()


class HistoryClient:
    """Subclasses have a method for each of their `ACTIONS`, which maps its name to its weight."""

    def __init__(self, workload, machine, random):
        self.workload, self.machine, self.random = workload, machine, random
        self.http = Client(SITE, "en")

    def run(self, stopped):
        with self.workload.machines.on(self.machine):
            while not stopped.wait(self.random.uniform(0, 0.4)):
                self.perform(self._choose_action())

    def _choose_action(self):
        missing = [action for action in self.ACTIONS if f"{self.CHANNEL} {action}" in self.workload.missing_kinds]
        if missing and self.random.random() < 0.5:
            return self.random.choice(missing)
        return self.random.choices(list(self.ACTIONS), list(self.ACTIONS.values()))[0]

    def perform(self, action):
        self._kind = f"{self.CHANNEL} {action}"
        getattr(self, action)()

    def _record(self, name=None, **fields):
        self._replies = []
        return self.workload.record(self._kind, self.machine, name, replies=self._replies, **fields)

    def _keep_reply(self, status, text):
        self._replies.append(f"{status} {text[:300]}")

    def _choose_meeting(self):
        return self.random.choice(self.workload.contested_bookings()), self.random.choice((1, *WEEKS))

    def _claim_token(self):
        """Return a recent token that no client has tried to revoke, or None."""
        with _REVOCATION_LOCK:
            for token in self.workload.tokens[-CONTESTED:]:
                if not token.is_revocation_started:
                    token.is_revocation_started = True
                    return token
        return None

    def _record_removal(self, facts, name=None):
        return self._record(name, may_remove=facts, absent=facts)

    def _observe(self, operation, asked_facts, shown_facts):
        operation.present, operation.absent = asked_facts & shown_facts, asked_facts - shown_facts
        operation.is_answered = True

    def _recent_facts(self):
        return {fact for booking in self.workload.bookings[-4 * CONTESTED :] for fact in booking.facts()}


class Writer(HistoryClient):
    """The changes that both the API and the commands make."""

    def book(self):
        booking = Booking(next(self.workload.booking_indexes))
        with self._record(booking.id, present=booking.facts([1])) as operation:
            self._send_booking(operation, booking)
        if operation.is_answered:
            booking.number = operation.receipt[0] - 1  # its proposal directly precedes its confirmation
            self.workload.bookings.append(booking)

    def change(self):
        """Extend or shorten a series."""
        booking, last_week = self._choose_meeting()[0], self.random.choice(WEEKS)
        with self._record_removal(booking.facts(WEEKS[last_week:])) as operation:
            self._send_last_day(operation, booking, monday(last_week))

    def cancel(self):
        booking, week = self._choose_meeting()
        with self._record_removal(booking.facts([week])) as operation:
            self._send_release(operation, booking, monday(week))

    def release(self):
        booking = self.workload.contested_bookings()[0]
        with self._record_removal(booking.facts()) as operation:
            self._send_release(operation, booking, None)
        booking.is_over |= operation.is_answered

    def _acknowledge(self, operation, receipt):
        operation.is_answered = True
        operation.receipt = receipt and (receipt["seq"], receipt["hash"])


class ApiClient(HistoryClient):
    CHANNEL = "API"

    def _call(self, method, path, body=None, secret=None):
        headers = {"Authorization": f"Bearer {secret or self.workload.secret}", "Content-Type": "application/json"}
        response = self.http.request(method, f"/api{path}", body and json.dumps(body).encode(), headers)
        self._keep_reply(response.status, response.text)
        return response.status, json.loads(response.text)


class ApiWriter(ApiClient, Writer):
    ACTIONS: ClassVar = {"book": 3, "change": 8, "cancel": 4, "release": 1}

    def _send_booking(self, operation, booking):
        body = {"program": "Talks", "group": booking.id, "term": TERM, "hours": [booking.hours]}
        body |= {"from": str(monday(1)), "until": str(monday(1)), "needs": [f"only-{booking.room}"]}
        self._write(operation, "PUT", f"/faculties/1/requests/{booking.id}", body)

    def _send_last_day(self, operation, booking, day):
        amendment = {"faculty_id": 1, "transaction_id": booking.id, "until": str(day)}
        body = {"term": TERM, "reason": operation.id, "amendments": [amendment]}
        booking.is_over |= self._write(operation, "PUT", f"/corrections/{operation.id}", body) == 409

    def _send_release(self, operation, booking, day):
        path = f"/faculties/1/requests/{booking.id}?reason={operation.id}" + (f"&on={day}" if day else "")
        if self._write(operation, "DELETE", path) == 404:
            self._observe(operation, booking.facts(), set())

    def _write(self, operation, *request):
        status, result = self._call(*request)
        operation.is_refused = 400 <= status < 500
        if status == 503:
            status, result = self._call(*request)
        if status == 200 and result.get("status") != "DENIED":
            self._acknowledge(operation, result["receipt"])
        return status


class ApiReader(ApiClient):
    """It has a thread of its own, so that it keeps reading while writers wait for a primary."""

    ACTIONS: ClassVar = {"read": 2, "poll": 1, "use_token": 1}

    def read(self):
        with self._record() as operation:
            status, result = self._call("GET", f"/meetings?term={TERM}&limit=10000")
            if status == 200:
                shown = {(row["group"], week) for row in result["meetings"] for week in parse_weeks(row["weeks"])}
                self._observe(operation, self._recent_facts(), shown)

    def poll(self):
        # Older bookings too: a door sign may still lack the changes of the contested ones.
        booking, week = self.random.choice(self.workload.bookings[-4 * CONTESTED :]), self.random.choice(WEEKS)
        with self._record(lag=POLLER_LAG_S) as operation:
            status, result = self._call("GET", f"/day?term={TERM}&room={booking.room}&date={monday(week)}")
            if status == 200:
                self._observe(operation, booking.facts([week]), {(row["group"], week) for row in result["classes"]})

    def use_token(self):
        token = self.random.choice(self.workload.tokens[-CONTESTED:])
        with self._record() as operation:
            status, _ = self._call("GET", "/requests?limit=1", secret=token.secret)
            # A revocation applies on its own machine even before it is logged.
            if status == 200 or (status == 401 and not token.is_revocation_started):
                self._observe(operation, token.facts(), token.facts() if status == 200 else set())


class CommandClient(Writer):
    CHANNEL = "command"
    ACTIONS: ClassVar = {"book": 1, "change": 2, "cancel": 4, "release": 1, "read": 2, "create_token": 2, "revoke": 1}

    def _run(self, command):
        result = self.workload.machines.attempt(self.machine, command)
        self._keep_reply(result.returncode, result.stderr + result.stdout)
        assert "Traceback" not in result.stderr, f"{command}: {result.stderr}"
        return result

    def _send_booking(self, operation, booking):
        names = f"--group {booking.id} --transaction-id {booking.id} --faculty 1 --term {TERM}"
        times = f"--when '{booking.hours}' --from {monday(1)} --until {monday(1)}"
        self._write(operation, f"aulario request Talks 1 0 {names} {times} --need only-{booking.room}")

    def _send_last_day(self, operation, booking, day):
        self._write(operation, f"aulario change {booking.id} --until {day} --reason {operation.id}")

    def _send_release(self, operation, booking, day):
        scope = f"--on {day}" if day else ""
        self._write(operation, f"aulario release {booking.id} --faculty 1 --reason {operation.id} {scope}")

    def _write(self, operation, command):
        result = self._run(f"{command} -o json")
        operation.is_refused = result.returncode == 1
        if result.returncode == 3 and (retry := json.loads(result.stdout or "{}").get("again")):
            result = self._run(f"{retry} -o json")
        if result.returncode == 0:
            self._acknowledge(operation, json.loads(result.stdout).get("recibo"))

    def read(self):
        with self._record() as operation:
            result = self._run(f"aulario allocations --term {TERM} -o json")
            if _is_certain(result):
                shown = set()
                for row in map(json.loads, result.stdout.splitlines()):
                    days = [day for placement in row["placements"] for day in placement["days"]]
                    shown.update((row["transaction_id"], week) for week in WEEKS if str(monday(week)) in days)
                self._observe(operation, self._recent_facts(), shown)

    def create_token(self):
        with self._record() as operation:
            result = self._run(f"aulario web token new {operation.id} --as auditor:local")
            if _is_certain(result):
                token = Token(operation.id, result.stdout.strip())
                self._observe(operation, token.facts(), token.facts())
        if operation.is_answered:
            self.workload.tokens.append(token)

    def revoke(self):
        if token := self._claim_token():
            with self._record_removal(token.facts(), revocation_id(token.name)) as operation:
                result = self._run(f"aulario web token revoke {token.name}")
                is_unknown = "there is no token" in result.stderr and not _has_warning(result)
                operation.is_answered = _is_certain(result) or is_unknown


def _has_warning(result):
    return "warning:" in result.stderr or "may go further" in result.stderr


def _is_certain(result):
    return result.returncode == 0 and not _has_warning(result)


class PageClient(HistoryClient):
    CHANNEL = "page"
    ACTIONS: ClassVar = {"read": 6, "cancel": 6, "revoke": 1}
    _is_signed_in = False

    def perform(self, action):
        if self._is_signed_in:
            super().perform(action)
            return
        link = self.workload.machines.attempt(self.machine, "aulario web link").stdout
        with suppress(OSError, HTTPException):
            self.http.post("/entrar", {"code": link.strip().partition("#")[2]})
            self._is_signed_in = True

    def _open(self, url):
        """Open a page, and return whether it is shown, or said not to exist, without a warning."""
        status = self.http.goto(url).status
        self._keep_reply(status, " ".join(self.http.texts("main")))
        self._is_signed_in = not self.http.count("#code")
        return status in (200, 404) and self._is_signed_in and not self.http.count("main > .note.warning")

    def read(self):
        booking, week = self._choose_meeting()
        with self._record() as operation:
            if self._open(f"/aulas/semana?periodo={TERM}&aula={booking.room}&fecha={monday(week)}"):
                facts = booking.facts([week])
                is_shown = self.http.count(".track li:not(.is-changed)", booking.id)
                self._observe(operation, facts, facts if is_shown else set())

    def cancel(self):
        booking, week = self._choose_meeting()
        with self._record_removal(booking.facts([week])) as operation:
            self._open(f"/reunion/cancelar?solicitud={booking.number}&fecha={monday(week)}&hora={booking.start}")
            time.sleep(self.random.uniform(0, 1))  # others change the booking while its preview is open
            for _ in range(2):  # an outdated preview is shown again
                if self.http.count("form.step #motivo"):
                    self.http.fill("#motivo", operation.id)
                    self._keep_reply(self.http.submit().status, " ".join(self.http.texts("main")))
            operation.is_answered = bool(self.http.count("#summary", "Done."))

    def revoke(self):
        if token := self._claim_token():
            with self._record_removal(token.facts(), revocation_id(token.name)) as operation:
                is_certain = self._open("/sistema/programas")
                if buttons := self.http.find_all(f"button[value={token.name}]"):
                    is_certain = self.http.click(buttons[0]).status == 200 and not self.http.count(
                        "main > .note, #code"
                    )
                operation.is_answered = is_certain


CLIENT_TYPES = ApiWriter, ApiReader, CommandClient, PageClient
