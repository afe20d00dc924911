"""The tile Longest outage and the graph Outages, for simulated web interfaces that are scraped at different times."""

import pytest

from tests.observability.dashboard import DAY_S, color, find_panel
from tests.observability.panel_samples import series, shows

TITLE = "Longest outage, 24 h"
TILE = f"cluster: {TITLE}"
GRAPH = "cluster: Outages"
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


def stopped_interface(name, interval_s, first_scrape_s, stopped, starting=range(0)):
    """Return the series of an interface that fails its scrapes while `stopped`, and reads the log while `starting`."""
    up, ready, ages = (["_"] * END_S for _ in range(3))
    for now_s in range(first_scrape_s, END_S, interval_s):
        if now_s in stopped:
            up[now_s], ready[now_s], ages[now_s] = "0", "stale", "stale"
        elif now_s in starting:
            up[now_s], ready[now_s], ages[now_s] = "1", "0", "stale"
        else:
            up[now_s], ready[now_s], ages[now_s] = "1", "1", "2"
    return [
        series("up", f"web-{name}", " ".join(up)),
        series("aulario_web_ready", f"web-{name}", " ".join(ready)),
        unconfirmed(name, " ".join(ages)),
    ]


def shows_within_resolution(length_s, interval_s):
    expectation = shows(TILE, END_S, 1)
    expectation["expr"] = f"abs({expectation['expr']} - {length_s}) <= bool {interval_s + 3}"
    return expectation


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
    check("1s", inputs, [shows_within_resolution(length_s, interval_s)], rules=True, rule_interval="2s")


@pytest.mark.parametrize("b_returns", [True, False])
@pytest.mark.parametrize(("interval_s", "length_s"), [(2, 20), (15, 46), (60, 70), (60, 150)])
def test_full_stop_is_shown_within_the_resolution(check, interval_s, length_s, b_returns):
    middle_s, end_s = 100 + length_s // 2, 100 + length_s
    inputs = stopped_interface("a", interval_s, 0, range(100, middle_s), starting=range(middle_s, end_s))
    inputs += stopped_interface("b", interval_s, interval_s // 2, range(100, end_s if b_returns else END_S))
    check("1s", inputs, [shows_within_resolution(length_s, interval_s)], rules=True, rule_interval="2s")


@pytest.mark.parametrize("interval_s", [2, 15, 60])
def test_stopped_interface_is_no_outage_while_another_serves(check, interval_s):
    inputs = stopped_interface("a", interval_s, 0, range(100, END_S))
    inputs += stopped_interface("b", interval_s, interval_s - 1, range(0))
    check("1s", inputs, [shows(TILE, END_S, 0)], rules=True, rule_interval="2s")


def test_stop_is_counted_for_as_long_as_the_interface_is_a_target(check):
    inputs = [unconfirmed("a", "0 stale"), series("up", "web-a", "1 0x59 stale")]
    expectations = [shows(TILE, 1_800, 1_800), shows(TILE, 7_200, 3_600), shows(GRAPH, 7_200)]
    check("1m", inputs, expectations, rules=True)


def test_interface_that_never_ran_is_no_outage(check):
    check("5s", [series("up", "web-a", "0x12")], [shows(TILE, 60)], rules=True)


def test_ready_interface_that_does_not_ask_the_primary_is_no_outage(check):
    inputs = [unconfirmed("a", "0 stale"), series("up", "web-a", "1x12"), series("aulario_web_ready", "web-a", "1x12")]
    check("5s", inputs, [shows(TILE, 60, 0)], rules=True)


def test_graph_shows_an_outage_in_its_own_step(check):
    inputs = stopped_interface("a", 2, 0, range(131, 151))
    expectations = [shows(GRAPH, 120, 0), shows(GRAPH, 180, 22), shows(GRAPH, 240, 0), shows(GRAPH, 141, 12, step_s=1)]
    check("1s", inputs, expectations, rules=True, rule_interval="2s")


@pytest.mark.parametrize("interval_s", [2, 15, 60])
@pytest.mark.parametrize("outage_of_a", [range(0), range(-DAY_S, END_S)], ids=["idle", "one is cut off"])
def test_no_outage_is_shown_while_an_interface_is_current(check, interval_s, outage_of_a):
    inputs = [interface("a", interval_s, 0, outage_of_a), interface("b", interval_s, interval_s - 1)]
    check("1s", inputs, [shows(TILE, END_S, 0)], rules=True, rule_interval="2s")


def test_outage_outlasts_a_restart_of_the_only_interface(check):
    inputs = [unconfirmed("a", f"0 0 5 stale _ {DAY_S}+5x1 0")]
    check("5s", inputs, [shows(TILE, 60, 25)], rules=True)


def test_hour_without_scrapes_is_not_added_to_an_outage(check):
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
