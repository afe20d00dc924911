"""Chart geometry, including charts with little or no data."""

import re

import pytest

from ops.lab.report.charts import (
    HEIGHT,
    LEFT,
    RIGHT,
    WIDTH,
    Axis,
    AxisMarker,
    ChartSeries,
    render_line_chart,
    render_scatter_plot,
    render_stacked_bars,
)


@pytest.mark.parametrize("log", [False, True])
@pytest.mark.parametrize("values", [[5.0], [1.0, 1.0], [0.02, 3_000.0], [7.0, 7.5]])
def test_axis_spans_all_values(values: list[float], log: bool) -> None:
    axis = Axis(values, 0, 100, log=log, from_zero=False)
    assert axis.ticks == sorted(set(axis.ticks))
    assert 2 <= len(axis.ticks) <= (20 if log else 9)
    assert all(0 <= axis.to_pixels(value) <= 100 for value in values)
    assert (axis.to_pixels(axis.ticks[0]), axis.to_pixels(axis.ticks[-1])) == (0, 100)


def test_empty_data_gives_no_chart() -> None:
    assert (
        render_line_chart([], "x", "y")
        == render_line_chart([ChartSeries("a", [])], "x", "y")
        == render_stacked_bars([], [], "y")
        == ""
    )


def test_every_point_lies_inside_the_plot_area() -> None:
    svg = render_scatter_plot(
        [ChartSeries("a", [(-5, 1), (900, 2_000)])], "x", "y", [AxisMarker(0, "killed")], log_y=True
    )
    positions = [(float(x), float(y)) for x, y in re.findall(r'cx="([\d.]+)" cy="([\d.]+)"', svg)]
    assert len(positions) == 2
    assert all(LEFT <= x <= WIDTH - RIGHT and 0 <= y <= HEIGHT for x, y in positions)
    assert "killed" in svg


def test_stacked_bar_heights_are_proportional() -> None:
    svg = render_stacked_bars(
        ["one"], [ChartSeries("a", [(0, 30)]), ChartSeries("b", [(0, 10)]), ChartSeries("none", [(0, 0)])], "rooms"
    )
    a, b, none = (float(height) for height in re.findall(r'<rect [^>]* height="([\d.]+)"', svg))
    assert a == pytest.approx(3 * b, abs=0.3)
    assert none == 0
    assert re.findall("([a-z]+)</span>", svg) == ["a", "b"], "an all-zero series has no legend entry"


def test_missing_value_splits_a_chart_line_and_an_isolated_point_is_a_dot() -> None:
    flat_points = [(float(x), 1.0) for x in range(20)]
    svg = render_line_chart(
        [ChartSeries("a", [*flat_points, (20, None), (21, 3.0), (22, None), (23, 2.0), (24, 2.0)])], "x", "y"
    )
    assert [len(points.split()) for points in re.findall(r'points="([^"]*)"', svg)] == [20, 1, 2]
    assert svg.count("<circle") == 1
    assert render_line_chart([ChartSeries("a", [(0, None)])], "x", "y") == ""


def test_short_series_has_point_markers_and_a_single_series_has_no_legend() -> None:
    svg = render_line_chart([ChartSeries("a", [(10, 1), (500, 2)])], "x", "y", log_x=True)
    assert (svg.count("<circle"), "legend" in svg) == (2, False)
    assert "legend" in render_line_chart([ChartSeries("a", [(1, 1)]), ChartSeries("b", [(1, 2)])], "x", "y")
