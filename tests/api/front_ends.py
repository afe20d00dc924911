"""The same calls through each front end, for `test_front_ends.py`.

Each method of a front end makes a call as a user would, and returns its outcome as a word. To add
a front end, write a class with the methods of `HttpApi` and list it in FRONT_ENDS.
"""

import json
import shutil
from contextlib import ExitStack, contextmanager
from copy import copy
from dataclasses import replace
from datetime import date
from functools import cached_property
from urllib.parse import urlencode

import pytest

import aulario
from nodes.config.cluster.model import TimingConfig
from nodes.config.file import render_toml
from nodes.keys.secret_keys import secret_path
from nodes.rooms.principals import OPERATOR, faculty
from ops.web.live import log_follower
from tests.api.second_interface import second_interface, second_interface_behind
from tests.process import running_cluster
from tests.web.site import Site

ADMIN = str(OPERATOR)
WRONG_ARGUMENTS = [
    ("program", ""), ("program", None), ("program", "\ud800"), ("faculty", "1"), ("faculty", True), ("faculty", 99),
    ("when", "someday"), ("when", ""), ("when", "TBA"), ("when", "Oct 14 10-12"), ("seats", 0), ("seats", float("nan")),
    ("seats", object()), ("id", ""), ("id", 7), ("needs", "projector"), ("prefers", [""]), ("classrooms", 0),
    ("labs", -1), ("details", {"a": 1}), ("details", {"": "x"}), ("weeks", "odd"), ("first", "soon"),
    ("first", date(2050, 1, 1)), ("term", "x" * 999),
]  # fmt: skip


class FrontEnd:
    """Acts for faculty 1, with the rights of `role`. `resources` closes what it opens."""

    def __init__(self, api, role, directory, resources):
        self.api, self.role, self.directory, self.resources = api, role, directory, resources

    @contextmanager
    def in_term(self, writer, directory):
        """Yield a copy for the calls of one row. Rows share the original, because connecting takes long."""
        with ExitStack() as resources:
            user = copy(self)
            user.writer, user.term, user.directory, user.resources = writer, writer.term, directory, resources
            yield user

    def full_id(self, name):
        """Ids must be unique in the cluster, so they include the term."""
        return f"{self.term}-{name}"

    def end_series(self, name, last):
        return self.change(name, last=last)

    def rooms_of(self, name):
        return self.listed_row(name)["rooms"]

    def week_of(self, name, monday):
        """Return a booking's meetings in one week, such as `Mon08@A-1`."""
        with aulario.connect(self.api.url, token=_token_for(self.api, ADMIN)) as client:
            meetings = client.meetings(self.full_id(name), faculty=1)
        week = [each for each in meetings if 0 <= (each.start.date() - date.fromisoformat(monday)).days < 7]
        return ",".join(f"{each.start:%a%H}@{each.room}" for each in week) or "none"

    def listed_row(self, name):
        rows = self.api.get("/requests", term=self.term)["requests"]
        return next(row for row in rows if row["id"] == self.full_id(name))

    def write_config(self, config):
        path = self.directory / "aulario.toml"
        path.write_text(render_toml(config, self.directory))
        return path

    def with_copied_log(self):
        """Return the configuration of a machine whose log ends at the present event."""
        self.api.run("backup", self.directory / "backup")
        shutil.copytree(self.directory / "backup/log", self.directory / "a")
        config = self.api.cluster.config
        return replace(config, servers=tuple(replace(each, data=self.directory / each.name) for each in config.servers))


class Commands(FrontEnd):
    OPTIONS = {"first": "--from", "last": "--until", "change_id": "--transaction-id"}  # noqa: RUF012
    config_file = None

    def book(self, name, labs=0, **values):
        arguments = "request", "Art", int(not labs), labs, "--faculty", 1, "--term", self.term
        return self._run(*arguments, "--transaction-id", self.full_id(name), **values)

    def change(self, name, **values):
        return self._run("change", self.full_id(name), "--as", self.role, **values)

    def release(self, name, **values):
        return self._run("release", self.full_id(name), "--faculty", 1, "--as", self.role, reason="over", **values)

    def close_room(self, room):
        return self._run("room", "close", room, "--move", "--term", self.term, "--as", self.role, reason="leak")

    def move_meeting(self, _name, on, room, to):
        return self._run("room", "move", room, to, "--as", self.role, term=self.term, on=on, reason="noise")

    def reschedule_meeting(self, name, on, day, start, end):
        return self.change(name, on=on, when=f"{day} {start}-{end}")

    def restore_meeting(self, name, on):
        return self._run("change", self.full_id(name), "--restore", "--as", self.role, on=on)

    def undo(self, seq):
        return self._run("room", "undo", seq, "--as", self.role, reason="mistake")

    def read_events(self, after):
        process = running_cluster.aulario("log", "export", "--since", after, "--dir", self.api.directory)
        return "READ" if process.returncode == 0 else "INVALID"

    def fall_behind(self):
        self.config_file = self.write_config(self.with_copied_log())

    def _run(self, *arguments, **values):
        options = [word for name, value in values.items() for word in (self.OPTIONS.get(name, f"--{name}"), value)]
        options += ("--config", self.config_file) if self.config_file else ("--dir", self.api.directory)
        process = running_cluster.aulario(*arguments, *options, "-o", "json")
        if not process.stdout:
            assert process.returncode and "Traceback" not in process.stderr, process.stderr
            return "OUTDATED" if "may be outdated" in process.stderr else "INVALID"
        reply = json.loads(process.stdout)
        if "status" not in reply:
            return _changed(reply["sections"])
        return reply["status"] if reply["status"] in ("ACCEPTED", "DENIED") else reply["code"]


class Pages(FrontEnd):
    seen = None

    def book(self, name, path="/pedir", program="Art", when="", seats="", labs=0):
        fields = {"programa": program, "facultad": 1, "periodo": self.term, "id": self.full_id(name), "puestos": seats}
        fields |= {"salones": int(not labs), "laboratorios": labs, "cuando": when, "entendido": when}
        response = self._post(path, **fields)
        if "/solicitudes/" not in response.url:
            return "CONFLICT" if "rechazo=CONFLICT" in response.url else self._refusal(response)
        return self._shown_result(name)

    def hold(self, name, **values):
        return self.book(name, "/pedir/antes", **values)

    def answer(self, name, accept):
        response = self._post(f"{self._path(name)}/respuesta", respuesta="si" if accept else "no")
        return self._shown_result(name) if response.status == 200 else self._refusal(response)

    def change(self, name, seats):
        query = {"inscritos": seats} | ({"visto": self.seen} if self.seen else {})
        return self._confirm(f"{self._path(name)}/cambiar?{urlencode(query)}")

    def release(self, name, on=None):
        if on:
            return self._change_meeting("cancelar", name, on)
        response = self._post(f"{self._path(name)}/liberar", motivo="over")
        return self._shown_result(name) if response.status == 200 else self._refusal(response)

    def close_room(self, room):
        response = self._post(
            "/aulas/corregir", periodo=self.term, accion="cerrar", elegida=room, mudar=1, motivo="leak"
        )
        return "CHANGED" if "/registro" in response.url else self._refusal(response)

    def move_meeting(self, name, on, room, to):
        return self._change_meeting("mover", name, on, aula=room, destino=to)

    def reschedule_meeting(self, name, on, day, start, end):
        return self._change_meeting("horario", name, on, dia=day, desde=start, hasta=end, vista=1)

    def restore_meeting(self, name, on):
        return self._change_meeting("restaurar", name, on)

    def undo(self, seq):
        return self._confirm(f"/registro/{seq}/deshacer")

    def _change_meeting(self, step, name, on, **query):
        query |= {"fecha": on, "hora": "08:00", "solicitud": self.listed_row(name)["seq"]}
        return self._confirm(f"/reunion/{step}?{urlencode(query)}")

    def fall_behind(self):
        self.seen = self.writer.last_seq()

    @cached_property
    def _page(self):
        roles = () if self.role == ADMIN else (self.role, f"program:{self.role.partition(':')[2]}/*")
        return Site(self.api.cluster).browse("/solicitudes", *roles, language="en")

    def _browse(self, path):
        self._page.goto(path)
        return self._page

    def _post(self, path, **fields):
        return self._browse("/solicitudes").post(path, {name: str(value) for name, value in fields.items()})

    def _confirm(self, preview_path):
        page = self._browse(preview_path)
        if page.response.status != 200 or page.count("[role=alert]") or not page.count("button.main"):
            return "OUTDATED" if "Someone" in page.text("main") else self._refusal(page.response)
        is_too_small = "over capacity" in page.text("main")
        page.submit()
        assert page.text("#summary").startswith("Done")
        return "OVER_CAPACITY" if is_too_small else "CHANGED"

    def _refusal(self, response):
        return "FORBIDDEN" if response.status == 403 else "INVALID"

    def _path(self, name):
        return f"/solicitudes/{self.listed_row(name)['seq']}"

    def _shown_result(self, name):
        """These forms lead to the booking's page, which shows its present state."""
        return self.listed_row(name)["result"].upper().replace("CONFIRMED", "ACCEPTED")


class HttpApi(FrontEnd):
    NAMES = {"first": "from", "last": "until"}  # noqa: RUF012
    PROBLEMS = {403: "FORBIDDEN", 404: "INVALID", 409: "INVALID", 422: "INVALID", 503: "OUTDATED"}  # noqa: RUF012

    def __init__(self, api, role, directory, resources):
        super().__init__(api, role, directory, resources)
        self._client, self._corrections = self.api, 0
        self._token = _token_for(api, role)

    def book(self, name, when=None, **values):
        body = {"program": "Art", "term": self.term, "hours": when and [when], **self._renamed(values)}
        return self._call("PUT", self.writer.path(name), body)

    def hold(self, name, **values):
        return self.book(name, hold=True, **values)

    def answer(self, name, accept):
        return self._call("PUT", f"{self.writer.path(name)}/answer", {"accept": accept})

    def change(self, name, seats=None, change_id=None, **days):
        amendment = {"faculty_id": 1, "transaction_id": self.full_id(name), "seats": seats}
        return self._correct(change_id, reason="new enrollment", amendments=[amendment], **self._renamed(days))

    def release(self, name, **days):
        return self._call("DELETE", f"{self.writer.path(name)}?{urlencode({'reason': 'over', **self._renamed(days)})}")

    def close_room(self, room):
        return self._correct(None, reason="leak", closes=[room], move=True)

    def move_meeting(self, name, on, room, to):
        change = {"faculty_id": 1, "transaction_id": self.full_id(name), "room": room, "to": to}
        return self._correct(None, reason="noise", on=on, changes=[change])

    def reschedule_meeting(self, name, on, day, start, end):
        return self._amend(name, on, "new meeting times", dates=[f"{day} {start}-{end}"])

    def restore_meeting(self, name, on):
        return self._amend(name, on, "meeting restored", restore=True)

    def end_series(self, name, last):
        return self._amend(name, None, "new dates", until=last)

    def _amend(self, name, on, reason, **values):
        amendment = {"faculty_id": 1, "transaction_id": self.full_id(name), **values}
        return self._correct(None, reason=reason, on=on, amendments=[amendment])

    def read_events(self, after):
        return "READ" if self.api.call("GET", f"/events?after={after}").status == 200 else "INVALID"

    def fall_behind(self):
        self._client = self.resources.enter_context(second_interface(self.api, self.directory))
        self.resources.enter_context(second_interface_behind())

    def _renamed(self, values):
        return {self.NAMES.get(name, name): value for name, value in values.items()}

    def _correct(self, change_id, **body):
        self._corrections += 1
        path = f"/corrections/{change_id or self.full_id(self._corrections)}"
        return self._call("PUT", path, {"term": self.term, **body})

    def _call(self, method, path, body=None):
        with _impatient_web_interfaces() if self._client is not self.api else ExitStack():
            reply = self._client.call(method, path, body, token=self._token)
        if reply.status != 200:
            return "CONFLICT" if reply.json["code"] == "CONFLICT" else self.PROBLEMS[reply.status]
        result = reply.json
        if "sections" in result and result.get("status") != "CANCELED":
            return _changed(result["sections"])
        return result["code"] if result["status"] == "CANCELED" else result["status"]


class Python(FrontEnd):
    def __init__(self, api, role, directory, resources):
        super().__init__(api, role, directory, resources)
        config = self.api.cluster.config
        if role != ADMIN:  # a faculty's machine has only its own keys
            config = replace(config, keys=shutil.copytree(config.keys, directory / "keys"))
            for principal in (OPERATOR, faculty(1), faculty(2)):
                if str(principal) != role:
                    secret_path(config.keys, principal).unlink()
        self._connect(config)

    def book(self, name, **values):
        return self._call(self._client.book, "Art", id=self.full_id(name), term=self.term, **values)

    def hold(self, name, program="Art", **values):
        return self._call(self._client.hold, program, id=self.full_id(name), term=self.term, **values)

    def answer(self, name, accept):
        return self._call(self._client.confirm if accept else self._client.reject, self.full_id(name))

    def change(self, name, **values):
        return self._call(self._client.change, self.full_id(name), **values)

    def release(self, name, **values):
        return self._call(self._client.release, self.full_id(name), reason="over", **values)

    def reschedule_meeting(self, name, on, day, start, end):
        return self.change(name, on=on, when=f"{day} {start}-{end}")

    def read_events(self, after):
        try:
            list(self._client.events(after=after))
        except aulario.InvalidArgument:
            return "INVALID"
        return "READ"

    def fall_behind(self):
        self._connect(self.with_copied_log())

    def _connect(self, config):
        self._client = self.resources.enter_context(aulario.connect(self.write_config(config)))

    def _call(self, method, subject, **values):
        days = {name: date.fromisoformat(values[name]) for name in values.keys() & {"on", "first", "last"}}
        try:
            result = method(subject, faculty=1, **values | days)
        except aulario.Refused as error:
            return error.code
        except aulario.InvalidArgument:
            return "INVALID"
        except aulario.LogUnavailable:
            return "OUTDATED"
        except aulario.Unavailable:
            return "NO_KEY"
        return "OVER_CAPACITY" if result.over_capacity else str(result.status)


class RemotePython(Python):
    def __init__(self, api, role, directory, resources):
        FrontEnd.__init__(self, api, role, directory, resources)
        self._token, self._patience = _token_for(api, role), ExitStack
        self._client = resources.enter_context(aulario.connect(api.url, token=self._token))

    def fall_behind(self):
        other = self.resources.enter_context(second_interface(self.api, self.directory))
        self._client = self.resources.enter_context(aulario.connect(other.url, token=self._token, timeout=3))
        self.resources.enter_context(second_interface_behind())
        self._patience = _impatient_web_interfaces

    def _call(self, method, subject, **values):
        with self._patience():
            return super()._call(method, subject, **values)


FRONT_ENDS = (Commands, Pages, HttpApi, Python, RemotePython)


def _token_for(api, role):
    roles = (ADMIN, "faculty:1", "program:1/*") if role == ADMIN else (role, f"program:{role.partition(':')[2]}/*")
    return api.token(*roles)


def _changed(sections):
    return "OVER_CAPACITY" if any(section["over_capacity"] for section in sections) else "CHANGED"


@contextmanager
def _impatient_web_interfaces():
    """Shorten the waits of an interface that will not catch up."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(log_follower, "READ_WITHIN_S", 0.2)
        patch.setattr(TimingConfig, "position_wait_s", 0.2)
        yield
