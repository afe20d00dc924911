"""Render line charts, scatter plots and stacked bar charts as inline SVG, each with a legend below.

The colors are the Okabe-Ito palette, which color-blind readers can distinguish. Lines also differ in dash pattern.
"""

import math
from collections.abc import Sequence
from html import escape
from typing import Final, NamedTuple

COLOURS: Final = ("#0072B2", "#D55E00", "#009E73", "#CC79A7", "#E69F00", "#56B4E9", "#000000", "#999999")
BAR_COLOURS: Final = ("#0072B2", "#E69F00", "#CC79A7", "#D9DEE3")
DASHES: Final = ("", "6 3", "2 2", "8 3 2 3")
WIDTH, HEIGHT = 440, 270
LEFT, RIGHT, TOP, BOTTOM = 64, 20, 12, 44
MARK_WORDS: Final = 18
"""The height in pixels reserved above the plot for marker labels."""

POINTS_SHOWN_MAX: Final = 12
"""Lines with at most this many points show each one, to make clear that the values in between were not measured."""
BAR_WIDTH_MAX: Final = 70
TICKS_ABOUT: Final = 5


class ChartSeries(NamedTuple):
    """A named series of (x, y) points. A y value of None leaves a gap in a line."""

    name: str
    points: Sequence[tuple[float, float | None]]


class AxisMarker(NamedTuple):
    """A labeled vertical marker. With two markers, the first is labeled on its left and the second on its right."""

    x: float
    name: str


class Axis:
    """Map values to pixel positions and choose the ticks. A logarithmic axis accepts only positive values."""

    def __init__(self, values: Sequence[float], low_px: float, high_px: float, *, log: bool, from_zero: bool) -> None:
        low = min(values)
        high = max(values)
        self._is_logarithmic = log
        self._low_px = low_px
        self._high_px = high_px
        if log:
            self.ticks = _logarithmic_ticks(low, high)
            self._range_min = math.log10(self.ticks[0])
            self._range_max = math.log10(self.ticks[-1])
        else:
            self.ticks = _linear_ticks(0.0 if from_zero else low, high)
            self._range_min, self._range_max = self.ticks[0], self.ticks[-1]

    def to_pixels(self, value: float) -> float:
        """Return the pixel position of a value."""
        position = math.log10(value) if self._is_logarithmic else value
        share = (position - self._range_min) / (self._range_max - self._range_min)
        return round(self._low_px + share * (self._high_px - self._low_px), 1)


def _linear_ticks(low: float, high: float) -> list[float]:
    span = (high - low) or 1.0
    step = 10 ** math.floor(math.log10(span / TICKS_ABOUT))
    step *= next(factor for factor in (1, 2, 5, 10) if span / (step * factor) <= TICKS_ABOUT + 1)
    first = math.floor(low / step)
    last = math.ceil(high / step)
    return [round(number * step, 10) for number in range(first, max(last, first + 1) + 1)]


def _logarithmic_ticks(low: float, high: float) -> list[float]:
    """Return logarithmic ticks at 1, 2 and 5 times each power of ten, covering the range from `low` to `high`."""
    ticks = [
        factor * 10.0**power
        for power in range(math.floor(math.log10(low)), math.ceil(math.log10(high)) + 1)
        for factor in (1, 2, 5)
    ]
    first = max(i for i, tick in enumerate(ticks) if tick <= low * 1.000001)
    last = next((i for i, tick in enumerate(ticks) if tick >= high), len(ticks) - 1)
    return ticks[first : max(last, first + 1) + 1]


def render_line_chart(
    series: Sequence[ChartSeries], x_label: str, y_label: str, *, log_x: bool = False, log_y: bool = False
) -> str:
    """Render a line chart, or return an empty string if there is no data."""
    return _render_plot(series, x_label, y_label, log_x=log_x, log_y=log_y, markers=(), as_dots=False)


def render_scatter_plot(
    series: Sequence[ChartSeries], x_label: str, y_label: str, markers: Sequence[AxisMarker], *, log_y: bool = False
) -> str:
    """Render a scatter plot with vertical markers, or return an empty string if there is no data."""
    return _render_plot(series, x_label, y_label, log_x=False, log_y=log_y, markers=markers, as_dots=True)


def _render_plot(
    series: Sequence[ChartSeries],
    x_label: str,
    y_label: str,
    *,
    log_x: bool,
    log_y: bool,
    markers: Sequence[AxisMarker],
    as_dots: bool,
) -> str:
    series = [item for item in series if any(value is not None for _, value in item.points)]
    if not series:
        return ""
    xs = [x for item in series for x, _ in item.points] + [marker.x for marker in markers]
    values = [value for item in series for _, value in item.points if value is not None]
    x = Axis(xs, LEFT, WIDTH - RIGHT, log=log_x, from_zero=False)
    y = Axis(values, HEIGHT - BOTTOM, TOP, log=log_y, from_zero=True)
    parts = [_render_grid(x, y, x_label, y_label)]
    for number, item in enumerate(series):
        pieces = [[(x.to_pixels(a), y.to_pixels(b)) for a, b in piece] for piece in _split_at_gaps(item.points)]
        parts.append(_render_series_dots(number, pieces) if as_dots else _render_series_line(number, pieces))
    parts += [
        _render_marker(x, mark, to_the_left=number == 0 and len(markers) > 1) for number, mark in enumerate(markers)
    ]
    swatch = _dot_swatch if as_dots else _line_swatch
    svg = _wrap_in_svg(parts, f"{y_label}; {x_label}", above=MARK_WORDS if markers else 0)
    return svg + _render_legend([(swatch(i), item.name) for i, item in enumerate(series)])


def _split_at_gaps(points: Sequence[tuple[float, float | None]]) -> list[list[tuple[float, float]]]:
    """Split a series into contiguous segments at its gaps."""
    pieces: list[list[tuple[float, float]]] = [[]]
    for x, y in points:
        if y is None:
            pieces.append([])
        else:
            pieces[-1].append((x, y))
    return [piece for piece in pieces if piece]


def _render_series_dots(number: int, pieces: Sequence[Sequence[tuple[float, float]]]) -> str:
    shape = "".join(f'<circle cx="{a}" cy="{b}" r="2.2"/>' for piece in pieces for a, b in piece)
    return f'<g fill="{_series_color(number)}" fill-opacity=".6">{shape}</g>'


def _render_series_line(number: int, pieces: Sequence[Sequence[tuple[float, float]]]) -> str:
    polylines = "".join(_render_polyline(number, piece) for piece in pieces)
    shows_every_point = sum(map(len, pieces)) <= POINTS_SHOWN_MAX
    marked = [point for piece in pieces if shows_every_point or len(piece) == 1 for point in piece]
    shape = "".join(f'<circle cx="{a}" cy="{b}" r="3"/>' for a, b in marked)
    return polylines + (f'<g fill="{_series_color(number)}">{shape}</g>' if shape else "")


def _render_polyline(number: int, piece: Sequence[tuple[float, float]]) -> str:
    points = " ".join(f"{x},{y}" for x, y in piece)
    return f'<polyline points="{points}" {_series_stroke_attributes(number)}/>'


def _series_color(number: int) -> str:
    return COLOURS[number % len(COLOURS)]


def _series_stroke_attributes(number: int) -> str:
    dash = DASHES[number % len(DASHES)]
    return f'fill="none" stroke="{_series_color(number)}" stroke-width="2" stroke-dasharray="{dash}"'


def render_stacked_bars(names: Sequence[str], parts_of: Sequence[ChartSeries], y_label: str) -> str:
    """Render one stacked bar per name.

    The y value of a series' n-th point is its segment of the n-th bar. There can be at most one series per color in
    `BAR_COLOURS`.
    """
    if not names:
        return ""
    totals = [sum(item.points[i][1] or 0.0 for item in parts_of) for i in range(len(names))]
    y = Axis([0.0, *totals], HEIGHT - BOTTOM, TOP, log=False, from_zero=True)
    slot = (WIDTH - LEFT - RIGHT) / len(names)
    width = min(slot * 0.7, BAR_WIDTH_MAX)
    elements = [_render_y_grid(y, y_label)]
    for i, name in enumerate(names):
        left, base = LEFT + slot * (i + 0.5) - width / 2, 0.0
        for number, item in enumerate(parts_of):
            value = item.points[i][1] or 0.0
            top_px = y.to_pixels(base + value)
            base_px = y.to_pixels(base)
            elements.append(
                f'<rect x="{left:.1f}" y="{top_px}" width="{width:.1f}" height="{base_px - top_px:.1f}" '
                f'fill="{BAR_COLOURS[number]}"><title>{escape(name)}: {escape(item.name)} {value:g}</title>'
                "</rect>"
            )
            base += value
        elements.append(_render_bar_label(LEFT + slot * (i + 0.5), name))
    present = [i for i, item in enumerate(parts_of) if any(value for _, value in item.points)]
    return _wrap_in_svg(elements, y_label) + _render_legend([(_bar_swatch(i), parts_of[i].name) for i in present])


def _render_bar_label(x: float, name: str) -> str:
    """Render a bar's label with one word per line."""
    words = [
        f'<tspan x="{x:.1f}" dy="{0 if i == 0 else 12}">{escape(word)}</tspan>' for i, word in enumerate(name.split())
    ]
    return f'<text x="{x:.1f}" y="{HEIGHT - BOTTOM + 14}" text-anchor="middle" class="small">{"".join(words)}</text>'


def _render_grid(x: Axis, y: Axis, x_label: str, y_label: str) -> str:
    base = HEIGHT - BOTTOM
    parts = [_render_y_grid(y, y_label)]
    for tick in x.ticks:
        position = x.to_pixels(tick)
        parts.append(f'<line x1="{position}" y1="{base}" x2="{position}" y2="{base + 4}" class="axis"/>')
        parts.append(f'<text x="{position}" y="{base + 16}" text-anchor="middle">{_format_number(tick)}</text>')
    middle = (LEFT + WIDTH - RIGHT) / 2
    parts.append(f'<text x="{middle}" y="{HEIGHT - 8}" text-anchor="middle" class="label">{escape(x_label)}</text>')
    return "".join(parts)


def _render_y_grid(y: Axis, y_label: str) -> str:
    parts = []
    for tick in y.ticks:
        position = y.to_pixels(tick)
        parts.append(f'<line x1="{LEFT}" y1="{position}" x2="{WIDTH - RIGHT}" y2="{position}" class="grid"/>')
        parts.append(f'<text x="{LEFT - 6}" y="{position + 4}" text-anchor="end">{_format_number(tick)}</text>')
    middle = (TOP + HEIGHT - BOTTOM) / 2
    parts.append(
        f'<text x="12" y="{middle}" text-anchor="middle" class="label" transform="rotate(-90 12 {middle})">'
        f"{escape(y_label)}</text>"
    )
    return "".join(parts)


def _render_marker(x: Axis, marker: AxisMarker, *, to_the_left: bool) -> str:
    """Render a vertical marker, with its label above the plot so that it covers no points."""
    position = x.to_pixels(marker.x)
    anchor, offset = ("end", -4) if to_the_left else ("start", 4)
    return (
        f'<line x1="{position}" y1="{TOP - MARK_WORDS}" x2="{position}" y2="{HEIGHT - BOTTOM}" class="mark"/>'
        f'<text x="{position + offset}" y="{TOP - 6}" text-anchor="{anchor}" class="label">{escape(marker.name)}</text>'
    )


def _wrap_in_svg(parts: Sequence[str], title: str, above: int = 0) -> str:
    """Wrap elements in an `<svg>` tag, with `above` extra pixels at the top."""
    box = f"0 {-above} {WIDTH} {HEIGHT + above}"
    return f'<svg viewBox="{box}" role="img" aria-label="{escape(title)}">{"".join(parts)}</svg>'


def _render_legend(entries: Sequence[tuple[str, str]]) -> str:
    """Render a legend from (swatch, name) pairs. A single series needs none, because the axis label names it."""
    if len(entries) < 2:
        return ""
    items = "".join(
        f'<span><svg width="26" height="12" aria-hidden="true">{swatch}</svg>{escape(name)}</span>'
        for swatch, name in entries
    )
    return f'<div class="legend">{items}</div>'


def _line_swatch(number: int) -> str:
    return f'<line x1="0" y1="6" x2="26" y2="6" {_series_stroke_attributes(number)}/>'


def _dot_swatch(number: int) -> str:
    return f'<circle cx="13" cy="6" r="4" fill="{_series_color(number)}"/>'


def _bar_swatch(number: int) -> str:
    return f'<line x1="6" y1="6" x2="20" y2="6" stroke="{BAR_COLOURS[number]}" stroke-width="12"/>'


def _format_number(value: float) -> str:
    return f"{value:g}".replace("-", "\N{MINUS SIGN}")
