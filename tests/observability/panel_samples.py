"""Describe synthetic time series, and what a panel must show for them, for the fixture `check`."""

from tests.observability.dashboard import find_panel
from tests.observability.queries import interpolate


def series(metric, instance, values, **labels):
    labels = {"cluster": "c", "instance": instance, "job": f"aulario-{instance.partition('-')[0]}", **labels}
    return {"series": metric + selector(labels), "values": values}


def selector(labels):
    return "{" + ", ".join(f'{name}="{value}"' for name, value in labels.items()) + "}"


def shows(panel, at_s, *samples, ref=0, range_s=1_800, step_s=60):
    """Return a promtool test that expects `samples` from the panel named "dashboard: title".

    Each sample is a value, or a pair of a value and its labels other than `cluster`.
    """
    expr = interpolate(find_panel(*panel.split(": "))["targets"][ref]["expr"], range_s, step_s)
    pairs = [sample if isinstance(sample, tuple) else (sample, {}) for sample in samples]
    expected = [{"labels": selector({"cluster": "c", **labels}), "value": value} for value, labels in pairs]
    return {"expr": f"({expr}) + 0", "eval_time": f"{at_s}s", "exp_samples": expected}
