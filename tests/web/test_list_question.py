"""The preview of a file that is unlike its list asks which list it is, and sends nothing until then."""

import pytest
from playwright.sync_api import expect

from tests.web.denied_sections import SETTINGS as SETTINGS
from tests.web.denied_sections import term as term

HEADER = "Faculty,Course,Students,Hours\n"
CLASSES = HEADER + "1,Art,20,Mo 8-10\n1,Law,20,Tu 8-10\n"
EVENING = HEADER + "1,Chess,20,We 18-20\n"
TEXTS = {
    "en": ("Preview", "A new version of this list", "Another list", "A new version of “classes”"),
    "es": ("Vista previa", "Una nueva versión de esta lista", "Otra lista", "Una nueva versión de «classes»"),
}


@pytest.fixture(params=TEXTS)
def language(request):
    return request.param


@pytest.fixture
def send(site, term, tmp_path):
    def run(text, *options):
        (path := tmp_path / "sent.csv").write_text(text)
        site.run("import", path, "--term", term, "--yes", "--release-missing", *options)

    return run


@pytest.fixture
def preview(visit, term, language, tmp_path):
    def upload(text):
        (path := tmp_path / "evening.csv").write_text(text)
        page = visit(f"/pedir/lista?periodo={term}", language=language)
        page.locator("#archivo").set_input_files(path)
        page.get_by_role("button", name=TEXTS[language][0], exact=True).click()
        expect(page.locator("#list-question")).to_be_visible()
        expect(page.locator("#progress .main")).to_have_count(0)
        return page

    return upload


def answer_and_send(page, answer):
    page.get_by_role("button", name=answer, exact=True).click()
    expect(page.locator("#list-question")).to_have_count(0)
    page.locator(".decision .main").click()
    expect(page.locator('a[href$="/deshacer"]')).to_be_visible()


def booked(site, term):
    return sorted(row["program"] for row in site.rows("allocations", "--term", term))


def test_another_list_gets_the_name_of_its_file(site, term, send, preview, visit, language):
    send(CLASSES)
    page = preview(EVENING)
    expect(page.locator("#otra-lista")).to_have_value("evening")
    visit.check_look(page, f"list-question-{language}")
    answer_and_send(page, TEXTS[language][2])
    send(CLASSES)
    assert booked(site, term) == ["Art", "Chess", "Law"]


def test_new_version_belongs_to_the_list(site, term, send, preview, language):
    send(CLASSES)
    answer_and_send(preview(EVENING), TEXTS[language][1])
    send(CLASSES)
    assert booked(site, term) == ["Art", "Law"]


def test_forgotten_name_is_offered(site, term, send, preview, language):
    send(CLASSES, "--list", "classes")
    answer_and_send(preview(CLASSES.replace("Tu 8-10", "Tu 8-10\n1,Music,20,Fr 8-10")), TEXTS[language][3])
    assert booked(site, term) == ["Art", "Law", "Music"]
    send(CLASSES, "--list", "classes")
    assert booked(site, term) == ["Art", "Law"]


def test_preview_names_the_bookings_that_stay_without_a_name(send, preview, language):
    send(CLASSES + "1,Dance,20,We 8-10\n1,Film,20,Th 8-10\n1,Music,20,Fr 8-10\n")
    page = preview(CLASSES + "1,Chess,20,We 18-20\n")
    page.get_by_role("button", name=TEXTS[language][2], exact=True).click()
    expect(page.locator("#left-behind")).to_contain_text("Dance, Film, Music")


def test_form_without_an_answer_sends_nothing(site, term, send, preview, browse):
    send(CLASSES)
    browse("/hoy").post(preview(EVENING).url)
    assert booked(site, term) == ["Art", "Law"]
