"""*Today* shows how each list's latest unattended import ended."""

from datetime import datetime
from zoneinfo import ZoneInfo

from nodes.rooms.import_status.file import read_import_statuses
from tests.process.running_cluster import aulario

ROWS = [f"Art {100 + number},20,Mo {8 + number % 10}:00-{8 + number % 10}:50\n" for number in range(24)]


def test_each_reader_sees_the_lists_of_their_faculties(site, browse, check_look, tmp_path):
    term = site.cluster.config.term

    def send(rows, faculty, *options):
        (path := tmp_path / "list.csv").write_text("Course,Students,Hours\n" + "".join(rows))
        nightly = "--term", term, "--faculty", faculty, "--yes", "--release-missing"
        return aulario("import", path, *nightly, *options, "--dir", site.cluster.directory).returncode

    def lines(*roles, language="en"):
        return browse(f"/hoy?periodo={term}", *roles, language=language).texts("#import-status li")

    assert send(ROWS, 1, "--list", "<i>classes</i>") == 0
    assert send(ROWS[:3], 1, "--list", "<i>classes</i>") == 1
    assert send(["Law,20,Tu 8-10\n", "Logic,20,sometimes\n"], 2) == 1

    refused, imported = lines("operator:local")
    assert "<i>classes</i>: Refused" in refused
    assert "it would release 21 of 24 sections" in refused
    assert "One row was left out" in imported
    assert lines("faculty:2", "program:2/*") == [imported]
    assert "liberaría 21 de 24 grupos" in lines("faculty:1", language="es")[0]
    for language in ("en", "es"):
        check_look(browse(f"/hoy?periodo={term}", language=language), f"import-status-{language}")
    assert "would release 21 of 24 sections" in browse("/sistema").text("#jobs")

    site.run("term", "zone", "Asia/Kathmandu")
    last_status = read_import_statuses(site.cluster.config.servers[0].data)[-1]
    time = datetime.fromtimestamp(last_status.time_s, ZoneInfo("Asia/Kathmandu"))
    assert f"at {time.hour}:{time.minute:02}." in lines("faculty:2")[0]
    assert f"at {time.hour}:{time.minute:02}." in " ".join(site.run("today", "--faculty", 2).split())
