"""A failing backup shows in `status`, on the pages and in the metrics."""

import time

from tests.process.running_cluster import aulario, metrics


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
