"""`python -m grafana.source`: generate the dashboards, and `prometheus.yml` for a cluster on the default ports."""

from collections.abc import Mapping
from pathlib import Path
from typing import Final

import click

from grafana.source.allocation import ALLOCATION_BOARD
from grafana.source.build import to_json
from grafana.source.cluster import CLUSTER_BOARD
from grafana.source.messages import MESSAGES_BOARD
from nodes.config.cluster import single_host_config
from ops.cluster.prometheus.configuration import render_prometheus_yml
from ops.cluster.prometheus.rules import GRAFANA_DIRECTORY

ALERTMANAGER: Final = "127.0.0.1:9093"


def generated() -> Mapping[Path, str]:
    """Return the text of each generated file, by its path under grafana/."""
    cluster = single_host_config(Path("cluster").absolute(), cluster_id="aulario")
    return {
        Path("dashboards/cluster.json"): to_json(CLUSTER_BOARD),
        Path("dashboards/allocation.json"): to_json(ALLOCATION_BOARD),
        Path("dashboards/messages.json"): to_json(MESSAGES_BOARD),
        Path("prometheus/prometheus.yml"): render_prometheus_yml([cluster], alertmanager=ALERTMANAGER),
    }


@click.command()
@click.option("--check", is_flag=True, help="Write nothing; list outdated files and exit with status 1 if any.")
def main(check: bool) -> None:
    """Write the dashboards and the scrape configuration."""
    outdated = []
    for path, text in generated().items():
        target = GRAFANA_DIRECTORY / path
        if check and (not target.exists() or target.read_text(encoding="utf-8") != text):
            outdated.append(str(path))
        elif not check:
            target.parent.mkdir(parents=True, exist_ok=True)
            target.write_text(text, encoding="utf-8")
    if outdated:
        raise click.ClickException(f"out of date: {', '.join(outdated)}; run `python -m grafana.source`")


if __name__ == "__main__":
    main()
