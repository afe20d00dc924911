"""The tile Longest outage, for two simulated web interfaces that are scraped at different times."""

from __future__ import annotations

import pytest

from tests.observability.dashboard import DAY_S, color, find_panel
from tests.observability.panel_samples import series, shows

TITLE = "Longest outage, 24 h"
TILE = f"cluster: {TITLE}"
END_S = 300


def interface(name, interval_s, first_scrape_s, outage=range(0), restart_s=END_S):
    """Return the gauge of an idle interface, by second. After `restart_s`, it knows only yesterday's last event."""
    samples = ["_"] * END_S
    for now_s in range(first_scrape_s, END_S, interval_s):
        if now_s not in outage:
            age_s = 2
        elif now_s < restart_s:
            age_s = now_s - outage.start
        else:
            age_s = DAY_S + now_s
        samples[now_s] = str(age_s)
    return unconfirmed(name, " ".join(samples))


def unconfirmed(name, values):
    return series("aulario_web_unconfirmed_seconds", f"web-{name}", values)


@pytest.mark.parametrize("restarted", ["", "a", "ab"])
@pytest.mark.parametrize(("interval_s", "length_s"), [(2, 20), (15, 20), (15, 43), (60, 70), (60, 150)])
def test_outage_is_shown_within_the_resolution(check, interval_s, length_s, restarted):
    outage = range(100, 100 + length_s)
    inputs = []
    for name, first_scrape_s in (("a", 0), ("b", interval_s // 2)):
        restart_s = outage[length_s // 2] if name in restarted else END_S
        inputs.append(interface(name, interval_s, first_scrape_s, outage, restart_s))
    expectation = shows(TILE, END_S, 1)
    expectation["expr"] = f"abs({expectation['expr']} - {length_s}) <= bool {interval_s + 3}"
    check("1s", inputs, [expectation], rules=True, rule_interval="2s")


@pytest.mark.parametrize("interval_s", [2, 15, 60])
@pytest.mark.parametrize("outage_of_a", [range(0), range(-DAY_S, END_S)], ids=["idle", "one is cut off"])
def test_no_outage_is_shown_while_an_interface_is_current(check, interval_s, outage_of_a):
    inputs = [interface("a", interval_s, 0, outage_of_a), interface("b", interval_s, interval_s - 1)]
    check("1s", inputs, [shows(TILE, END_S, 0)], rules=True, rule_interval="2s")


def test_outage_outlasts_a_restart_of_the_only_interface(check):
    inputs = [unconfirmed("a", f"0 0 5 stale _ {DAY_S}+5x1 0")]
    check("5s", inputs, [shows(TILE, 60, 25)], rules=True)


def test_hour_without_an_interface_is_not_added_to_an_outage(check):
    inputs = [unconfirmed("a", f"0 stale _x60 {DAY_S}+60x1 0")]
    check("1m", inputs, [shows(TILE, 4_000, 60)], rules=True)


def test_sample_from_before_a_restart_of_prometheus_hides_no_outage(check):
    inputs = [unconfirmed("a", "0"), series("up", "web-a", "1 0x9"), unconfirmed("b", "0+5x4 0")]
    check("5s", inputs, [shows(TILE, 45, 20)], rules=True)


def test_zero_is_shown_as_none_seen():
    panel = find_panel("cluster", TITLE)
    _missing, states = panel["fieldConfig"]["defaults"]["mappings"]
    assert states["options"]["0"]["text"] == "none seen"
    assert (color(panel, 0), color(panel, 3)) == ("green", "red")
