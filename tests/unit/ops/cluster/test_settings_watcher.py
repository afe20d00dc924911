"""Which processes an edit of aulario.toml makes outdated."""

import pytest

from es.log.directory_lock import DirectoryLock
from ops.config.directory import prepare_cluster, write_running_config
from ops.config.settings_watcher import SettingsWatcher, record_baseline

KINDS = ["server", "witness", "faculty", "web"]


def edit(directory, old, new):
    path = directory / "aulario.toml"
    path.write_text(path.read_text().replace(old, new, 1))


@pytest.mark.parametrize(
    ("old", "new", "outdated"),
    [
        ("[timing]", "[timing]  # a comment", []),
        ("[timing]", '[web.people]\nana = ["requester"]\n[timing]', []),
        ("[timing]", "[timing]\nretry_ms = 1500", KINDS),
        ("workers = 2", "workers = 3", ["server", "web"]),
        ('name = "a"', 'name = "a"\nweb_port = 443', ["web"]),
    ],
)
def test_only_processes_that_read_a_setting_need_a_restart(tmp_path, old, new, outdated):
    prepare_cluster(tmp_path, faculties=1, overrides={})
    watchers = {kind: SettingsWatcher(kind, tmp_path) for kind in KINDS}
    edit(tmp_path, old, new)
    assert [kind for kind in KINDS if watchers[kind].status()["pending_restart"]] == outdated
    assert watchers["web"].status()["error"] is None
    edit(tmp_path, new, old)
    assert not any(watcher.status()["pending_restart"] for watcher in watchers.values())


def test_process_that_up_restarts_is_still_outdated(tmp_path, monkeypatch, request):
    config = prepare_cluster(tmp_path, faculties=1, overrides={})
    (tmp_path / "run").mkdir()
    request.addfinalizer(DirectoryLock(tmp_path / "run").release)
    with monkeypatch.context() as patch:
        patch.setenv("AULARIO_TIME_ZONE", "Asia/Tokyo")
        record_baseline(tmp_path)
    write_running_config(tmp_path, config)
    edit(tmp_path, "workers = 2", "workers = 3")
    assert SettingsWatcher("server", tmp_path).status()["pending_restart"] == ["workers"]
