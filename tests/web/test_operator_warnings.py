"""A failing backup and a missing time zone show in `status`, on the pages and in the metrics."""

import time

import pytest
from playwright.sync_api import expect

from ops.config.machine_zone import machine_uses_utc
from tests.process.running_cluster import aulario, metrics, wait_for
from tests.web.site import new_context


def warnings(site):
    [status] = site.rows("status")
    return [cause["message"] for cause in status["diagnosis"]["causes"]]


def test_failed_backup_is_reported_once_until_one_succeeds(site, browse, check_look, tmp_path):
    def metric(name):
        return metrics(site.cluster.config.servers[0].http)[f'rsm_job_{name}{{name="backup"}}']

    target = tmp_path / "backup"
    target.symlink_to(tmp_path / "disk")
    began_s = time.time()
    assert aulario("backup", target, "--dir", site.cluster.directory).returncode != 0
    failed_s = time.time()
    [warning] = [text for text in warnings(site) if "backup" in text]
    assert str(target) in warning
    assert (metric("failing"), metric("last_success_timestamp_seconds")) == (1, 0)
    page = browse("/sistema")
    assert str(target) in page.text("#jobs")
    check_look(page, "system-jobs")

    (tmp_path / "disk").mkdir()
    site.run("backup", target)
    assert (warning in warnings(site), metric("failing")) == (False, 0)
    assert began_s < metric("last_error_timestamp_seconds") < failed_s < metric("last_success_timestamp_seconds")


@pytest.mark.skipif(not machine_uses_utc(), reason="a new cluster adopts this machine's zone: set TZ=UTC")
def test_missing_zone_is_reported_and_the_browsers_is_suggested(site, browser, browse, check_look):
    assert not any("time zone" in text for text in warnings(site))
    for command in (("dates", "T", "2030-02-04", "2030-05-31"), ("rules", "T", "--lock-past")):
        assert "no time_zone" in aulario("term", *command, "--dir", site.cluster.directory).stderr
        assert any("time zone" in text for text in warnings(site))
    with new_context(browser, timezone_id="Europe/Madrid", storage_state=site.signed_in) as context:
        page = context.new_page()
        for path in ("/hoy", "/periodos/fechas?periodo=T", "/periodos/reglas?periodo=T"):
            page.goto(site.url + path)
            page.click("#no-zone a")
            expect(page.locator("#zona")).to_have_value("Europe/Madrid")
    check_look(browse("/hoy"), "missing-zone")
    site.run("term", "zone", "Europe/Madrid")
    wait_for(lambda: not any("time zone" in text for text in warnings(site)), "both servers to have the zone")
    assert "time_zone" not in aulario("term", *command, "--dir", site.cluster.directory).stderr
