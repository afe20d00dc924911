"""The first term with real rooms becomes the current one in the browser."""

import shlex

import pytest

from nodes.rooms.wire.messages import DirectoryRequest
from ops.web.actions.commands import CommandSender
from tests.process.running_cluster import aulario
from tests.web.in_process import in_process_cluster
from tests.web.registrar import Registrar
from tests.web.site import Site


@pytest.fixture
def site(tmp_path):
    with in_process_cluster(tmp_path / "c", faculties=1) as cluster:
        yield Site(cluster)


@pytest.fixture
def registrar(site, tmp_path):
    return Registrar(site, tmp_path)


def chosen_term(registrar):
    return registrar.history().directory.current_term


def test_only_the_first_real_term_is_offered(site, registrar, check_look):
    site.run("request", "Trial", 1, 0, "--faculty", 1)
    assert registrar.upload(site.cluster.config.current_term, ["Oak"]).count("#use-term") == 0
    assert not site.browse("/aulas/semana?aula=B01-C01", language="en").links("Edit the room")
    page = registrar.upload("Fall", ["Oak"], language="es")
    check_look(page, "use-this-term")
    page.submit()
    assert chosen_term(registrar) == "Fall"
    assert "B01" not in site.browse("/aulas").text("main")
    assert registrar.upload("Spring", ["Oak"]).count("#use-term") == 0


def test_an_unticked_checkbox_keeps_the_current_term(registrar):
    page = registrar.upload("Fall", ["Oak"])
    page.uncheck("[name=usar]")
    page.submit()
    assert registrar.rooms("Fall") == ["Oak"]
    assert not chosen_term(registrar)
    assert registrar.upload("Fall", ["Oak", "Elm"]).count("#use-term") == 0


def test_a_repeat_chooses_the_term(registrar, monkeypatch):
    send = CommandSender.send_admin_command

    async def lose_the_choice(sender, role, request, *arguments):
        return None if isinstance(request, DirectoryRequest) else await send(sender, role, request, *arguments)

    page = registrar.upload("Fall", ["Oak"])
    with monkeypatch.context() as patch:
        patch.setattr(CommandSender, "send_admin_command", lose_the_choice)
        page.submit()
    assert "Fall has these rooms, but is not the current term yet" in page.text("[role=alert]")
    page.submit()
    assert chosen_term(registrar) == "Fall"


def test_the_command_only_prints_how_to_choose_the_term(registrar):
    note = " ".join(registrar.send_rooms("Fall 2037", ["Oak"]).stderr.split())
    assert not chosen_term(registrar)
    assert "term use" not in registrar.send_rooms("Spring", ["Oak"]).stderr
    command = shlex.split(note.split("`")[1])
    assert aulario(*command[1:]).returncode == 0
    assert chosen_term(registrar) == "Fall 2037"
