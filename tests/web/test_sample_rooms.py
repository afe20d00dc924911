"""Replacing the sample rooms on the pages. Only a cluster without other rooms can book them."""

from tests.web.uploads import ROOMS, preview_rooms


def test_room_import_replaces_sample_rooms_and_asks_about_renamed_allocated_rooms(site, browse, check_look):
    request = "request", "Historia", 1, 0, "--faculty", 2, "--term", "2030-3"
    site.run(*request)
    page = browse("/periodos")
    preview_rooms(page, "2030-3", ROOMS)
    assert "reemplazan las aulas de muestra: una solicitud pierde las suyas" in page.text("main")
    site.run("request", "Latín", 1, 0, "--faculty", 2, "--term", "2030-3")
    page.click("Usar estas aulas")
    assert "No se cambió nada: las aulas se modificaron" in page.text(".note")
    assert page.texts("main li:has(a)") == ["Historia B01-C01", "Latín B01-C02"]
    page.click("Usar estas aulas")
    assert page.count("#plan a.room") == 3
    page.goto("/solicitudes?programa=Historia")
    page.click("Historia")
    assert "canceló la reserva: las aulas de muestra se reemplazaron" in page.text("main")

    site.run(*request, "--new")
    preview_rooms(page, "2030-3", ROOMS.replace("101", "101 Turing"))
    assert "El archivo retira un aula y agrega otra parecida. ¿Cambió de nombre?" in page.text("fieldset")
    check_look(page, "renamed-room")
    page.select("#renombra-1", "101 Turing es el nuevo nombre de 101")
    page.click("Usar estas aulas")
    assert "101%20Turing" in page.find("#plan a.taken")["href"]


def test_sample_rooms_notice_links_to_the_room_import(site, browse):
    term = site.cluster.config.term
    page = browse(f"/aulas?periodo={term}")
    assert f"El periodo {term} tiene aulas de muestra" in page.text("main")
    page.click("Importar aulas")
    assert page.count("#archivo") == 1
