"""Programs and coordinators list and answer the questions of imports, on either web interface."""

from dataclasses import asdict

import pytest

import aulario
from tests.api.browser import Browser, new_link
from tests.web.open_questions import CHANGED_LIST, ChangedTerm

ALL = ["Art 1", "Botany 1", "Chemistry 1", "Drama 1"]


@pytest.fixture
def changed(api, term, tmp_path):
    return ChangedTerm(api, term, tmp_path)


@pytest.fixture
def asked(changed):
    assert changed.send() == 1
    return changed


@pytest.fixture(scope="module")
def operator(api):
    return api.token("operator:local", "program:1/*", "program:2/*")


@pytest.fixture(params=["directory", "url"])
def client(request, api, operator):
    target = {"path": api.directory} if request.param == "directory" else {"path": api.url, "token": operator}
    with aulario.connect(**target) as connected:
        yield connected


def questions_by_name(api, term, token=None):
    reply = api.call("GET", f"/questions?term={term.name}", token=token)
    return {question["name"]: question for question in reply.json["questions"]}


def answer(api, question, choice, token):
    path = f"/faculties/{question['faculty']}/requests/{question['id']}/question"
    return api.call("PUT", path, {"answer": choice, "seq": question["seq"]}, token=token)


def test_import_whose_only_news_is_a_question_records_it_and_has_no_id(api, changed, operator):
    path = f"/terms/{changed.name}/sections?keep_rooms=true"
    result = api.call("PUT", path, changed.list_text(CHANGED_LIST).encode(), token=operator).json
    assert result["import_id"] is None
    questions = questions_by_name(api, changed)
    assert {name: (each["cause"], each["can_use_list"]) for name, each in questions.items()} == {
        "Art 1": ("corrected", True),
        "Botany 1": ("corrected", True),
        "Chemistry 1": ("room_unavailable", False),
        "Drama 1": ("no_room", False),
    }
    assert questions["Art 1"]["values"] == [{"field": "seats", "mine": "25", "listed": "45"}]


def test_retry_gets_the_first_result_on_either_interface_and_another_answer_is_refused(api, other, asked, operator):
    botany = questions_by_name(api, asked)["Botany 1"]
    first = answer(api, botany, "list", operator).json
    assert not first["awaits_import"]
    assert answer(other, botany, "list", operator).json == first
    refused = answer(other, botany, "mine", operator)
    assert (refused.status, refused.json["code"]) == (409, "OVERTAKEN")
    assert api.cluster.active()["commit"] == first["receipt"]["seq"]


def test_retry_does_not_repeat_an_answer_that_was_undone(api, asked, operator):
    art = questions_by_name(api, asked)["Art 1"]
    api.run("room", "undo", answer(api, art, "mine", operator).json["receipt"]["seq"], "--reason", "mistake")
    assert answer(api, art, "mine", operator).json["code"] == "OVERTAKEN"
    assert answer(api, questions_by_name(api, asked)["Art 1"], "mine", operator).status == 200
    assert asked.asked_sections() == ALL[1:]


def test_invalid_calls_change_nothing(api, asked, operator):
    drama = questions_by_name(api, asked)["Drama 1"]
    assert answer(api, drama, "list", operator).status == 422
    assert answer(api, drama, "both", operator).status == 422
    assert answer(api, drama | {"id": "unknown"}, "mine", operator).status == 404
    assert answer(api, drama, "mine", api.reader).status == 403
    assert api.call("GET", "/questions?term=unknown").status == 404
    for role, name in (("visitor", asked.name), ("requester", f"{asked.name}@example.edu")):
        token = api.run("web", "token", "new", name, "--as", role).strip()
        assert api.call("GET", f"/questions?term={asked.name}", token=token).status == 403
        assert answer(api, drama, "mine", token).status == 403
    assert asked.asked_sections() == ALL


@pytest.mark.parametrize("interface_name", ["api", "other"])
def test_coordinator_sees_and_answers_only_their_own_questions(request, api, asked, interface_name):
    interface = request.getfixturevalue(interface_name)
    questions = questions_by_name(api, asked)
    requests = api.get("/requests", term=asked.name)["requests"]
    urls = {row["display_name"]: f"/solicitudes/{row['seq']}" for row in requests}

    token = api.token("faculty:1")
    assert sorted(questions_by_name(interface, asked, token)) == ["Art 1", "Chemistry 1", "Drama 1"]
    assert answer(interface, questions["Botany 1"], "mine", token).status == 403
    assert answer(interface, questions["Drama 1"], "mine", token).status == 200

    coordinator = Browser(interface, code=new_link(Browser(api), asked.name, "coordinador", 1))
    start_page = coordinator.page(f"/hoy?periodo={asked.name}")
    assert [name for name in ALL if f"{urls[name]}/pregunta" in start_page] == ["Art 1", "Chemistry 1"]
    assert "Botany" not in start_page
    assert "open-question" in coordinator.page(urls["Art 1"])
    assert "open-question" not in coordinator.page(urls["Botany 1"])
    for name, status in (("Botany 1", 403), ("Art 1", 303)):
        reply = coordinator.post(f"{urls[name]}/pregunta", respuesta="mine", visto=questions[name]["seq"])
        assert reply.status == status
    assert asked.asked_sections() == ["Botany 1", "Chemistry 1"]


def test_python_client_lists_and_answers(api, asked, client):
    questions = {question.name: question for question in client.questions(asked.name)}
    art = questions["Art 1"]
    assert asdict(art) | {"values": []} == questions_by_name(api, asked)["Art 1"] | {"values": []}
    assert art.values == (aulario.QuestionValue(field="seats", mine="25", listed="45"),)
    assert [question.name for question in client.questions(asked.name, faculty=2)] == ["Botany 1"]

    settlement = client.settle(art, use_list=True)
    assert (bool(settlement.receipt), settlement.awaits_import) == (True, False)
    assert client.settle(art, use_list=True) == settlement
    api.run("request", "Fair", 2, 0, "--faculty", 2, "--when", "Tu 12-14", "--term", asked.name)
    assert client.settle(questions["Botany 1"], use_list=True).awaits_import
    with pytest.raises(aulario.Refused) as refusal:
        client.settle(art, use_list=False)
    assert refusal.value.code == "OVERTAKEN"
    with pytest.raises(aulario.InvalidArgument, match="cannot be applied"):
        client.settle(questions["Drama 1"], use_list=True)
    with pytest.raises(aulario.InvalidArgument, match="unknown"):
        client.questions("unknown")
    assert asked.asked_sections() == ["Chemistry 1", "Drama 1"]


@pytest.mark.parametrize("principals", [("faculty:2", "program:2/*"), ("program:2/*",)])
def test_unclear_row_is_listed_for_its_faculty_until_its_list_settles_it(api, changed, principals):
    token = api.token(*principals)

    def send(hours):
        rows = [{"program": "Ethics", "hours": hours}, {"program": "French", "hours": "Mo 16-18"}]
        body = {"sections": [row | {"faculty": 2, "seats": 20} for row in rows]}
        assert api.call("PUT", f"/terms/{changed.name}/sections?list=evening", body, token=token).status == 200

    def left_out(reader):
        return api.call("GET", f"/questions?term={changed.name}", token=reader).json["left_out"]

    send("We 1-3")
    [entry] = left_out(token)
    assert (entry["faculty"], entry["list"], entry["name"]) == (2, "evening", "Ethics")
    assert "write 13-15" in entry["reason"]
    assert left_out(api.token("faculty:1")) == []
    send("We 13-15")
    assert left_out(token) == []
