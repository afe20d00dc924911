"""An operator corrects a term by choosing rooms on the room map."""

import re
from io import BytesIO

from playwright.sync_api import expect
from python_calamine import CalamineWorkbook

from ops.config.catalog_file import format_catalog_csv
from projections.rooms.domain.catalog import default_catalog

SETTINGS = {"AULARIO_NOW": "2026-08-24"}
HAS_CONFIGURED_ROOMS = True


def open_small_term(site, term, tmp_path):
    """Open a term with the first rooms of two sample buildings, because axe is slow on a form with 440 rooms."""
    rooms = [room for room in default_catalog().single_rooms if re.fullmatch("B0[12]-[CL]0.", room.id)]
    (tmp_path / "rooms.csv").write_text(format_catalog_csv(rooms), encoding="utf-8")
    site.run("term", "open", term, "--rooms", tmp_path / "rooms.csv", "--yes")


def preview(page, reason, *rooms):
    for room in rooms:
        page.check(f'[name=elegida][value="{room}"]')
    page.fill("#motivo", reason)
    page.submit()


def preview_and_confirm(page, reason, *rooms):
    preview(page, reason, *rooms)
    assert "Aún no ha cambiado nada." in page.text("#summary")
    page.submit()
    assert "Hecho." in page.text("#summary")


def correct(page, room, action, *rooms, reason="inundación"):
    page.goto(f"/aulas?periodo=2030-1&aula={room}")
    page.click(action)
    preview_and_confirm(page, reason, *rooms)


def test_rooms_are_moved_swapped_closed_and_reopened(site, browse, visit):
    for program, classrooms, labs in (("Biología", 2, 0), ("Física", 1, 1)):
        site.run("request", program, classrooms, labs, "--faculty", 2, "--term", "2030-1")
    page, room_url = browse("/aulas"), "/aulas?periodo=2030-1&aula=B02-C05"
    correct(page, "B01-C01", "Mover", "B02-C05")
    page.goto(room_url)
    assert "Biología" in page.text("#detail")
    page.click("Intercambiar")
    assert page.count("[name=elegida]") == 1  # neither Biología's other room nor a lab
    preview_and_confirm(page, "inundación", "B01-C03")
    page.goto(room_url)
    assert "Física" in page.text("#detail")

    page.click("Cerrar")
    form = visit.show(page)
    expect(form.locator("button.main")).to_be_in_viewport()
    visit.check_look(form, "correct")
    form.get_by_text("Agregar aulas").click()
    form.locator("fieldset", has_text="B02").get_by_role("button", name="Todo el edificio").click()
    expect(form.locator("#chosen")).to_contain_text("B02-C01, B02-C02")
    form.locator("#motivo").fill("obras")
    for summary in ("Aún no ha cambiado nada.", "Hecho."):
        form.locator("button.main").click()
        expect(form.locator("#summary")).to_contain_text(summary)
    page.goto(form.url)
    page.click("Ver en el registro")
    assert "44 aulas quedaron cerradas" in page.text("#moment aside")
    page.goto(room_url)
    assert page.count("#plan a.closed") == 44
    assert "obras" in page.text("#detail")

    page.goto("/solicitudes?programa=Física&periodo=2030-1")
    page.click("Física")
    assert re.search(r"en lugar de B02-C05\. .* · obras", page.texts(".story li")[0])
    assert "B02" not in page.text(".given")
    assert page.text("#why summary") == "Por qué recibió B01-C03, B01-L01"
    page.click("Cancelar…")
    page.fill("#motivo", "se canceló")
    page.submit()
    cancellation, allocation = page.text(".why:has(h2)"), page.text("#why")
    assert re.search(r"Por qué\s*se canceló", cancellation) and "Por qué recibió B01-C03, B01-L01" in allocation
    assert "Operación (local) canceló la reserva: se canceló" in page.text(".story")
    assert page.count(".given") == 0
    correct(page, "B02-C05", "Reabrir", reason="terminaron")
    page.goto(room_url)
    assert "libre" in page.text("#detail")


def test_sections_in_shared_rooms_can_be_moved(site, browse, visit, tmp_path):
    open_small_term(site, "2030-3", tmp_path)
    for group, when in (("01", "Lu 8-10"), ("02", "Ma 8-10")):
        by_hour = ("--when", when, "--group", group, "--seats", 35, "--term", "2030-3")
        site.run("request", "Danza", 1, 0, "--faculty", 2, *by_hour)
    page = browse("/aulas/corregir?periodo=2030-3&accion=mover&aula=B01-C01")
    assert "Se mueven los 2." in page.text("main")
    page.goto("/solicitudes?programa=Danza&periodo=2030-3")
    page.click("Danza 02")
    page.click("Cambiar de aula")
    assert "Danza 02 Ma 8:00–10:00, 35 estudiantes" in page.texts("main li")[0]
    preview_and_confirm(page, "ruido")
    new_room = page.texts("#placed tbody td")[-1]
    assert re.match("B01-C(?!01)", new_room)

    page.goto(f"/aulas?periodo=2030-3&aula={new_room}")
    page.click("Mover")
    form = visit.show(page)
    expect(form.locator("#chosen")).to_be_empty()
    form.locator("#unsuitable summary").click()
    form.locator("label.soft input[value=B01-L01]").check()
    expect(form.locator("#chosen")).to_have_text("B01-L01: 35 estudiantes, 24 puestos")
    visit.check_look(form, "move")
    form.locator('input[value="B02-C05"]').check()
    expect(form.locator("#chosen")).to_have_text("B02-C05")
    preview_and_confirm(page, "silla de ruedas", "B02-C05")
    page.goto("/aulas?periodo=2030-3&aula=B02-C05")
    assert "Danza 02" in page.text("#detail .story.at")
    page.goto("/aulas/semana?periodo=2030-3&programa=Danza")
    first, second = page.texts(".meets")
    assert re.search("B01-C01.*01", first) and re.search("B02-C05.*02", second)
    page.goto("/aulas/corregir?periodo=2030-3&accion=cambiar&aula=B02-C05")
    assert page.text(".choices").startswith("B01-C01 Danza, ")
    page.goto("/registro")
    assert "Un aula quedó compartida por horas." in page.text("#moment aside")

    page.goto("/aulas/corregir?periodo=2030-3&accion=cerrar&aula=B01-C01")
    form = visit.show(page)
    expect(form.locator("#groups")).to_have_text("Grupos que tienen clase en estas aulas: 1")
    form.get_by_text("Agregar aulas").click()
    form.locator('input[value="B02-C05"]').check()
    expect(form.locator("#groups b")).to_have_text("2")
    preview_and_confirm(page, "obras", "B02-C05")
    page.click("Ver en el registro")
    assert re.search("Danza 01: .* en lugar de B01-C01", page.text("#moment aside"))
    download = page.click("Descargar los cambios de aula")
    rows = (
        CalamineWorkbook.from_filelike(BytesIO(download.content))
        .get_sheet_by_index(0, load_merged_cells=False)
        .to_python()
    )
    moves = sorted((row[0], row[1], row[4]) for row in rows[1:])
    assert moves == [("Danza", "01", "B01-C01"), ("Danza", "02", "B02-C05")]


def test_closing_an_occupied_room_without_moving_explains_the_refusal(site, browse):
    site.run("request", "Química", 2, 0, "--faculty", 2, "--term", "2030-2")
    page = browse("/aulas?periodo=2030-2&q=Química")
    room = page.find_all("#plan a.taken:not(.away)")[0]["title"].partition(",")[0]
    page.goto(f"/aulas/corregir?periodo=2030-2&accion=cerrar&aula={room}")
    page.uncheck("[name=mudar]")
    preview(page, "obras")
    assert "Marque «Trasladar a los ocupantes a otras aulas»" in page.text(".note")
    assert "Ocupantes: Química." in page.text(".note")
    assert not page.is_checked("[name=mudar]")
    assert page.value("#motivo") == "obras"


def test_forms_left_open_change_only_the_requests_that_they_displayed(site, browse, check_look, tmp_path):
    open_small_term(site, "2030-4", tmp_path)
    term = "--term", "2030-4"
    for program, rooms in (("Robótica", 2), ("Teatro", 1)):
        site.run("request", program, rooms, 0, "--faculty", 2, *term)
    form = "/aulas/corregir?periodo=2030-4&accion="
    move, swap, close = (browse(form + act) for act in ("mover&aula=B01-C01", "cambiar&aula=B01-C03", "cerrar"))
    release = browse("/solicitudes?programa=Robótica&periodo=2030-4")
    release.click("Robótica")
    release.click("Cancelar…")
    release.uncheck("B01-C02")
    previewed = browse(form + "mover&aula=B01-C01")
    preview(previewed, "ruido", "B01-C05")
    assert previewed.text("#summary")
    del close.find("button.main").node.attrs["name"]  # applies without a preview

    site.run("room", "move", "B01-C01", "B01-C09", *term, "--reason", "obras")
    site.run("request", "Pintura", 1, 0, "--faculty", 2, *term)
    before = site.run("allocations", *term, "-o", "csv")
    assert re.search("Pintura.*B01-C01", before)
    for page, *rooms in ((move, "B01-C05"), (swap, "B01-C01"), (close, "B01-C01"), (previewed,)):
        preview(page, "ruido", *rooms)
        assert page.texts("#conflicts td") == ["Robótica", "B01-C01, B01-C02", "B01-C02, B01-C09"]
    check_look(move, "move-conflict")
    preview(release, "ruido")
    assert "No se cambió nada" in release.text(".note")
    assert site.run("allocations", *term, "-o", "csv") == before


def test_a_closure_of_two_weeks_is_previewed_shortened_and_undone(site, browse, check_look, tmp_path):
    (tmp_path / "rooms.csv").write_text("Room,Type,Building,Seats\nA1,classroom,A,60\nA2,classroom,A,30\n")
    site.run("term", "open", "2026-9", "--rooms", tmp_path / "rooms.csv", "--yes")
    site.run("term", "dates", "2026-9", "2026-08-31", "2026-12-18")
    site.run("request", "Álgebra", 1, 0, "--faculty", 1, "--term", "2026-9", "--seats", 50, "--when", "Lu Mi 8-10")
    page = browse("/aulas/corregir?periodo=2026-9&accion=cerrar&aula=A1")

    def limit(first, last):
        page.fill("#desde", first)
        page.fill("#hasta", last)
        preview(page, "pintura")

    limit("2026-10-23", "2026-10-12")
    assert "2026-10-12, es anterior a la inicial" in page.text(".note")
    limit("2026-10-12", "2026-10-23")
    assert "12 al 21 de octubre" in page.texts("#unplaced td")[2]
    check_look(page, "close-preview")
    page.submit()
    undo_closure = page.link("Deshacer")["href"]
    page.goto(page.link("Álgebra")["href"] + "/aula")
    page.select("#unplaced select", "A2")
    page.submit()
    assert "excede la capacidad de A2" in page.text("#placed")
    page.goto(undo_closure)
    assert "Solo se levanta este cierre" in page.text("#undo-notes")

    page.goto("/aulas?periodo=2026-9&aula=A1")
    page.click("Reabrir")
    limit("2026-10-19", "2026-10-23")
    page.click("Reabrir y que vuelva el grupo")
    assert re.search("A1, .*19 al 21 de octubre", page.texts("#placed td")[-1])
    page.click("Ver en el registro")
    page.click("Deshacer")
    page.submit()
    assert "Hecho." in page.text("#summary")
    assert re.search("A2, .*19 al 21 de octubre", page.texts("#placed td")[-1])

    site.run("request", "Examen", 1, 0, "--faculty", 1, "--term", "2026-9", "--seats", 50, "--when", "Dec 18 8-11")
    page.goto("/aulas?periodo=2026-9&aula=A1")
    assert "Un grupo la usa 4 h a la semana" in page.text("#detail")
    page.goto("/aulas/semana?periodo=2026-9&aula=A1&vista=tipica")
    assert "Un grupo la usa 4 h a la semana" in page.text(".sheet .lead")
    assert page.texts(".sheet .lead a[href*=corregir]") == ["Mover", "Intercambiar", "Cerrar", "Reabrir"]
    page.click(page.find_all(".meets a")[0])
    page.click("Mover esta clase")
    assert page.value("#durante") == "Lu 8:00–10:00"


def test_forms_apply_from_today_in_a_running_term(site, browse, check_look, tmp_path):
    term = "--term", "2026-8"
    (tmp_path / "rooms.csv").write_text("Room,Type,Building,Seats\nA1,classroom,A,30\nA2,classroom,A,60\n")
    site.run("term", "open", "2026-8", "--rooms", tmp_path / "rooms.csv", "--yes")
    site.run("request", "Coro", 1, 0, "--faculty", 1, *term, "--seats", 20, "--when", "Ma 8-10")
    site.run("term", "dates", "2026-8", "2026-08-03", "2026-08-28")
    page = browse("/periodos/fechas?periodo=2026-8")
    page.fill("#pausa", "Festivo")
    page.fill("#inicio", "2026-08-11")
    page.click("Agregar receso")
    assert "Una clase ya terminó" in page.text("#date-effects")
    page.submit()
    assert page.text("#effects li") == (
        "Coro: cambia clases pasadas: 11 de agosto; ya no se reúne: 11 de agosto, 8:00–10:00, en A1"
    )

    page.goto("/solicitudes?programa=Coro&periodo=2026-8")
    request = page.link("Coro")["href"]
    page.goto(f"{request}/cambiar")
    assert "a partir de hoy, 24 de agosto" in page.text("#from-today")
    page.fill("#inscritos", "50")
    page.submit()
    assert "A2 en lugar de A1, 25 de agosto." in page.texts("#effects li")
    page.submit()
    assert "Hecho." in page.text("#summary")

    page.goto("/aulas/corregir?periodo=2026-8&accion=mover&aula=A1")
    assert "a partir de hoy" in page.text(".problem")
    check_look(page, "move-whole-term")
    page.check("Aplicar a todo el periodo")
    preview(page, "error")
    assert "A2, 4 al 18 de agosto" in page.texts("#placed td")[-1]

    page.goto(f"{request}/liberar")
    assert page.text("#effects li") == "ya no se reúne: 25 de agosto, 8:00–10:00, en A2"
    check_look(page, "release-from-today")
    page.fill("#motivo", "se canceló")
    page.submit()
    assert "se canceló" in page.text(".story")
    calendar = site.run("room", "week", "A1", *term, "-o", "ics")
    assert re.findall(r"DTSTART:(\d{8})", calendar) == ["20260804", "20260818"]
