"""docs/operate/install.md on one machine. tests/links has the tests on several."""

from pathlib import Path

from ops.config.directory import config_in_force
from tests.process.reader import Example, Reader, examples_in
from tests.process.running_cluster import REPOSITORY

PAGE = (REPOSITORY / "docs/operate/install.md").read_text(encoding="utf-8")
READY = "ready: …\n"


def test_two_server_cluster_on_one_machine_grows_to_three_servers_without_data_loss(tmp_path: Path) -> None:
    section = PAGE.partition("### From a pair to three servers")[2].partition("\n## ")[0]
    reader = Reader(tmp_path / "home")
    try:
        reader.type(Example("aulario up --dir cluster --faculties 1 --no-web", READY))
        reader.type(Example("aulario request --dir cluster --faculty 1 Historia 1 0", ""))
        reader.stop()
        for example in examples_in(section):
            reader.type(example._replace(output=READY))
        reader.wait_ready()
        assert "Historia" in reader.type(Example("aulario allocations --dir cluster", ""))
        assert len(config_in_force(reader.home / "cluster").servers) == 3
    finally:
        reader.stop()
