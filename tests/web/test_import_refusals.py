"""The import's preview offers nothing to send if the list cannot be imported safely."""

from unittest.mock import patch

from ops.web.actions import followed_log
from tests.web.uploads import open_term, preview, send

LIST = "Course,Section,Students,Hours\nAlgebra,01,20,Mo 8-10\n"


def test_list_is_not_sent_without_a_log(site, browse, tmp_path):
    open_term(site, "Unread", "Room,Seats\nUnread-1,40\n", tmp_path)
    page = browse("/pedir/lista")
    with patch.object(followed_log, "read_committed_state", side_effect=OSError):
        preview(page, LIST, term="Unread")
        assert "No se puede importar la lista" in page.text("#progress")
        assert page.count("#progress button") == 0
        page.post(page.url, {"vista": "1"})
    assert site.rows("allocations", "--term", "Unread") == []

    page.click("Actualizar la vista previa")
    send(page, "Reservar aula para un grupo")


def test_ended_term_is_imported_only_on_purpose(site, browse, check_look, tmp_path):
    open_term(site, "Past", "Room,Seats\nPast-1,40\n", tmp_path)
    site.run("term", "dates", "Past", "2025-09-01", "2025-12-12")
    page = browse("/pedir/lista")
    preview(page, LIST, term="Past")
    assert "terminó el 12 de diciembre de 2025" in page.text("#progress")
    check_look(page, "ended-term")
    page.post(page.url, {"vista": "1"})
    assert site.rows("allocations", "--term", "Past") == []

    page.click("Ver la vista previa para el periodo terminado")
    send(page, "Reservar aula para un grupo")
    assert len(site.rows("allocations", "--term", "Past")) == 1
