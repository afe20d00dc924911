"""A cluster whose log has a distinct marker in every personal field, and the people and tokens that read it."""

import re
from uuid import uuid4

from nodes.rooms import principals
from nodes.rooms.clients.sender import Sender, SenderIdentity
from nodes.rooms.principals import OPERATOR
from nodes.rooms.wire.messages import ReinstateRequest
from ops.commands.cluster.grants import open_grant_log
from ops.services.server_requests import send_directory_change
from projections.rooms.directory import events
from projections.rooms.directory.left_out_rows import LeftOutRow, Remark
from tests.api.client import Api
from tests.web.requesters import TERM, ProxyClient, ask, linked_requester, open_term

ERASED = "mkerased1@example.edu"
MARKER = re.compile(r"mk[a-z]+\d")
"""Searches leave out the digit, so that a page's echo of the searched text is no marker."""

DAY, DRAFT = "2026-08-26", "2027-1"
ANA, BO, HEIR = "mkana1@example.edu", "mkbo1@example.edu", "mkheir1@example.edu"
TEACHER, STRANGER = "mkteacher1@example.edu", "mkstranger1@example.edu"
ROOMS = "A-1", "A-2", "A-3", "A-4", "A-5", "A-6", "A-7", "A-8"


class MarkedCluster:
    def __init__(self, site) -> None:
        self.site, self.api = site, Api(site.cluster)
        self.operator_token = self.api.token("operator:local", "program:1/*", name="mksis1")
        self.lecturer_tokens = {}

    def plant(self) -> None:
        open_term(self.site)
        self._import_classes()
        self._ask_as_lecturers()
        self._pass_on_an_address()
        self._change_the_directory()
        self._call("PUT", "/corrections/c", term=TERM, reason="mkclosure1", closes=["A-9"], on=DAY)

    def _call(self, method, path, token=None, **body):
        reply = self.api.call(method, path, body or None, token=token or self.operator_token)
        assert reply.status == 200, reply.content
        return reply.json

    def _import(self, rows, *options, term=TERM):
        path = self.site.cluster.directory / "courses.csv"
        path.write_text("\n".join(["Faculty,Course,Title,Hours,Features,Accounts,Instructor,Contact", *rows]))
        self.site.run("import", path, "--term", term, "--yes", "--list", "mklist1", *options)

    def _import_classes(self):
        algebra = f"1,Algebra,mktitle1,We 8-9,A-1,{TEACHER} mkcolleague1@example.edu,mkinstructor1,mkcontact1"
        self._import([algebra, "1,Botany,,We 10-11,A-1,,,"])
        self._import([algebra], "--release-missing")
        [release] = [event for event in self.site.rows("log", "export") if event["type"] == "Released"]
        request = ReinstateRequest(release["body"]["transaction_id"], 1, "mkreinstated1", release["seq"])
        assert Sender(self.site.cluster.config, SenderIdentity()).send(request, OPERATOR).receipt

        self.site.run("term", "open", DRAFT, "--rooms", self.site.cluster.directory / "rooms.csv", "--yes")
        self.site.run("term", "dates", DRAFT, "2026-08-24", "2026-12-20")
        self.site.run("term", "rules", DRAFT, "--open-to", "operators")
        self._import(["1,Chemistry,mkdraft1,We 16-17,A-1,,,"], term=DRAFT)

        [booking] = self.api.get("/requests", program="Algebra")["requests"]
        substitute = {"faculty_id": 1, "transaction_id": booking["id"], "accounts": ["mksubstitute1@example.edu"]}
        self._call("PUT", "/corrections/s", term=TERM, reason="mkleave1", on="2026-09-09", amendments=[substitute])

        teacher = ProxyClient(self.site, TEACHER)
        teacher.click(teacher.find("#next"))
        teacher.fill("#motivo", "mkill1")
        teacher.click(teacher.find("#cancel button"))

    def _ask(self, account, faculty, name, room, *, accept=None, **answer):
        """Ask for a weekly room with the title mkNAME1 and the note mkNAMEnote1, and return the request's path."""
        if account not in self.lecturer_tokens:
            self.lecturer_tokens[account] = self.api.token("requester", name=account)
        path, details = f"/faculties/{faculty}/requests/{uuid4()}", {"note": f"mk{name}note1"}
        body = {"program": f"mk{name}1", "term": TERM, "room": room, "hours": ["WE 14:00-15:00"], "details": details}
        assert self._call("PUT", path, self.lecturer_tokens[account], **body)["status"] == "HELD"
        if accept is not None:
            self._call("PUT", f"{path}/answer", accept=accept, **answer)
        return path

    def _ask_as_lecturers(self):
        ask(ProxyClient(self.site, ANA), "A-2", "mkpending1", nota="mkpendingnote1")
        self._ask(ANA, 1, "declined", "A-3", accept=False, reason="mkanswer1")
        seminar = self._ask(ANA, 1, "seminar", "A-4", accept=True)
        self._call("DELETE", f"{seminar}?on=2026-09-02&reason=mkaway1", self.lecturer_tokens[ANA])
        key = {"faculty_id": 1, "transaction_id": seminar.rpartition("/")[2]}
        changes, amendments = [key | {"room": "A-4", "to": "A-5"}], [key | {"details": {"remark": "mkremark1"}}]
        self._call("PUT", "/corrections/m", term=TERM, reason="mkmove1", changes=changes)
        # The event has all of the details, and so repeats the note.
        self._call("PUT", "/corrections/a", term=TERM, reason="mkmove1", amendments=amendments)
        ended = self._ask(BO, 2, "ended", "A-6", accept=True)
        self._call("DELETE", f"{ended}?reason=mkquit1", self.lecturer_tokens[BO])
        self._ask(BO, 2, "reading", "A-7", accept=True)

    def _pass_on_an_address(self):
        self._ask(HEIR, 1, "former", "A-8", accept=True)
        self._ask(HEIR, 1, "refused", "A-3", accept=False, reason="mkformeranswer1")
        self.site.run("people", "remove", HEIR)
        self.site.run("people", "add", HEIR, "--as", "requester")
        del self.lecturer_tokens[HEIR]
        self._ask(HEIR, 1, "later", "A-3", accept=True)

    def _change_the_directory(self):
        linked_requester(self.site, STRANGER)
        self.lecturer_tokens |= {name: self.api.token("requester", name=name) for name in (TEACHER, STRANGER)}
        creator = ProxyClient(self.site, "registrar@example.edu")
        assert creator.post("/sistema/programas", {"nombre": "mksign1", "permisos": "visitor"}).status == 200
        config = self.site.cluster.config
        left_out_row = LeftOutRow(1, "mkleftname1", "mklefttimes1", remarks=(Remark("catalog", ("mkleftcell1",)),))
        recipients = "owner:mkrecipient1@example.edu", ("owner:mkdeferred1@example.edu",)
        for change in (
            events.SubjectBound("mkbound1@example.edu", "ab" * 32),
            events.BindingCleared("mkbound1@example.edu"),
            events.SessionsEnded("mkbound1@example.edu"),
            events.ImportAnswersSaved("cd" * 16, (1,), "", (("Type", "mkvalue1", "skip"),)),
            events.RowsLeftOut(config.current_term, 1, "mkleftlist1", (left_out_row,)),
            events.MailPositionSaved(config.cluster_id, "a", 1_000, 1, 2, *recipients),
        ):
            assert open_grant_log(config).send_change(change)
        for change in (events.PersonRemoved(ERASED), events.ErasureOrdered(ERASED, ("mkerasedname1",))):
            send_directory_change(config, change, principals.OPERATOR, "order an erasure")
