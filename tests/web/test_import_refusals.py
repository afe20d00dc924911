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
