"""Commands on a machine whose server has stopped, so that its log falls behind the primary's."""

import shutil
from dataclasses import replace
from uuid import uuid4

import pytest
from click.testing import CliRunner

from nodes.config.file import render_toml
from ops.cli import cli
from ops.services.imports.bulk_submit import BulkSubmission
from tests.process.running_cluster import aulario, cluster


def run(running, *arguments):
    process = aulario(*arguments, "--dir", running.directory)
    assert process.returncode == 0, process.stdout + process.stderr


@pytest.fixture(scope="module")
def running(tmp_path_factory):
    with cluster(tmp_path_factory.mktemp("c") / "c", "--faculties", 1, "--profile", "slow") as running:
        rooms = running.directory.with_name("rooms.csv")
        rooms.write_text("Room,Seats\nsmall,30\nlarge,100\n")
        run(running, "term", "open", "T", "--rooms", rooms, "--yes")
        run(running, "term", "dates", "T", "2041-03-04", "2041-03-22")
        yield running


@pytest.fixture
def config_file(running, tmp_path):
    """Return the configuration of a machine whose log ends at the present event."""
    run(running, "backup", tmp_path / "backup")
    shutil.copytree(tmp_path / "backup/log", tmp_path / "a")
    servers = tuple(replace(server, data=tmp_path / server.name) for server in running.config.servers)
    path = tmp_path / "aulario.toml"
    path.write_text(render_toml(replace(running.config, servers=servers), tmp_path))
    return path


def book(running, name, when):
    run(running, "request", name, 1, 0, "--faculty", 1, "--term", "T", "--when", when, "--transaction-id", name)


def test_whole_booking_is_released_but_no_single_meeting(running, config_file):
    book(running, "Art", "Tu 8-10")
    release = "release", "Art", "--faculty", 1, "--reason", "over", "--config", config_file
    assert aulario(*release, "--on", "2041-03-05").returncode == 3
    assert "RELEASED" in aulario(*release).stdout


def test_listing_for_a_date_only_warns(running, config_file):
    book(running, "Botany", "We 8-10")
    result = aulario("room", "list", "--term", "T", "--when", "Mar 5 10-12", "--config", config_file)
    assert (result.returncode, result.stderr.count("may be outdated")) == (0, 1), result.stderr


@pytest.mark.parametrize(
    "listing", ["people list", "web token list", "term list", "term rules T", "term dates T", "allocations --term T"]
)
def test_listing_warns_once_and_keeps_stdout_clean(running, config_file, listing):
    run(running, "people", "add", f"{uuid4().hex}@example.edu", "--as", "operator")
    result = aulario(*listing.split(), "-o", "json", "--dir", config_file.parent)
    assert (result.returncode, result.stderr.count("may be outdated")) == (0, 1), result.stderr
    assert "outdated" not in result.stdout


def test_import_that_cannot_plan_again_reports_what_it_booked(running, config_file, tmp_path, monkeypatch):
    send = BulkSubmission.send

    def send_after_a_rival(submission, **options):
        book(running, "Rival", "Mo 8-12")
        send(submission, **options)

    monkeypatch.setattr(BulkSubmission, "send", send_after_a_rival)
    sections = tmp_path / "list.csv"
    sections.write_text("Course;Students;Hours\nHistory;10;Mo 8-10\nZoology;10;Mo 10-12\n")
    options = "--faculty", "1", "--term", "T", "--yes", "--config", str(config_file)
    result = CliRunner().invoke(cli, ["import", str(sections), *options], catch_exceptions=False)
    assert "could not plan the remaining rows" in result.output, result.output
    assert "aulario undo-import" in result.output and "nothing was changed" not in result.output
    assert result.exit_code == 1
