"""The clock of the cluster in the test process."""

from tests.web.in_process import in_process_cluster
from tests.web.site import Site


def test_pages_and_servers_follow_the_clock(tmp_path):
    with in_process_cluster(tmp_path, settings={"AULARIO_NOW": "2026-08-03"}) as cluster:
        site = Site(cluster)
        site.run("term", "dates", cluster.config.term, "2026-08-03", "2026-08-28")
        site.run("request", "Coro", 1, 0, "--faculty", 1, "--when", "Ma 8-10")
        page = site.browse("/solicitudes")
        page.click("Coro")
        page.click("Cancelar…")
        page.click("Cancelar la reserva")
        assert "4 al 25 de agosto" in page.text("#effects")

        cluster.set_time("2026-08-24 09:00")
        page.reload()
        assert page.text("#effects") == "ya no se reúne: 25 de agosto, 8:00–10:00, en B01-C01"
        page.fill("#motivo", "se canceló")
        page.submit()
        meetings = site.run("room", "week", "B01-C01", "-o", "ics").split("BEGIN:VEVENT")[1:]
        assert ["STATUS:CANCELLED" in meeting for meeting in meetings] == [False, False, False, True]
