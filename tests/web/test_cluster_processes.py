"""Pages that need the processes of `aulario up`: its sign-in link, a failover and new faculties."""

from __future__ import annotations

import signal

from playwright.sync_api import expect

from tests.web.client import Upload

CLUSTER = ("--faculties", 2, "--profile", "slow")


def test_link_that_up_prints_signs_in(site, browse):
    page = browse("/entrar", signed_in=False)
    page.sign_in(site.cluster.ready["web"]["url"])
    assert page.url.endswith("/hoy")


def test_unknown_outcome_is_retried_until_the_single_result_arrives(site, visit):
    page = visit("/pedir?facultad=1&programa=Astronomía&salones=3&laboratorios=1")
    # Without frozen faculties, the failover could finish before a busy browser submits the form.
    for faculty in site.cluster.complete_status()["faculties"]:
        site.cluster.kill(faculty["pid"], signal.SIGSTOP)
    site.cluster.kill(site.cluster.active()["pid"])
    page.get_by_role("button", name="Solicitar").click()
    expect(page.locator("h1")).to_have_text("Esperando el resultado")
    site.cluster.thaw()
    expect(page.locator("h1")).to_have_text("Astronomía recibió 4 aulas")
    assert [row["program"] for row in site.rows("allocations")].count("Astronomía") == 1


def test_an_operator_adds_the_faculties_of_a_file_with_one_button(site, browse, check_look, tmp_path):
    rows = "Facultad;Programa;Salones\nEnfermería;Anatomía;1\nDerecho;Penal;1\nCiencia;Lógica;1\n"
    page = browse("/pedir/lista")
    page.upload("#archivo", Upload("colegios.csv", rows.encode()))
    page.click("Vista previa")
    assert page.texts("#new-faculties li") == ["Derecho", "Enfermería"]
    assert "Ciencia parece un error al escribir Ciencias" in page.text("#new-faculties")
    check_look(page, "new-faculties")

    faculty_page = browse(page.url, "faculty:1")
    assert "Solo un operador" in faculty_page.text("#new-faculties")
    assert faculty_page.post(f"{page.url}/facultades").status == 403
    assert len(site.cluster.config.faculties) == 2

    page.check("Ciencia es otra facultad")
    page.click("Agregar facultades")
    page.click("Enviar 3 solicitudes")
    assert "Se enviaron todas" in page.text("#progress")
    assert page.texts("#new .faculty") == ["Enfermería", "Derecho", "Ciencia"]

    file = tmp_path / "música.csv"
    file.write_text("Facultad;Programa;Salones\nMúsica;Piano;1\n", encoding="utf-8")
    site.run("request", "--file", file, "--add-faculties", "--yes")
    page.goto("/pedir")
    assert page.count("#facultad option", "Música") == 1
