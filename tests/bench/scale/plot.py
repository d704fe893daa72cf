"""Draws durations against the number of nodes as an SVG image with logarithmic axes.

The background is transparent, and all colors are mid-tones, so that the image is legible in both
light and dark themes. Each line is labeled directly, so color is not needed to identify it.
"""

import itertools
import math
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from html import escape

_WIDTH, _HEIGHT = 720, 420
_LEFT, _RIGHT, _TOP, _BOTTOM = 64, 490, 20, 366
_MARGIN = 20
"""The horizontal distance between the ends of the axis and the first and last points."""
_LINE_HEIGHT = 18
_GRAY = "#7a7f87"
_COLORS = ("#2f81e0", "#d55e00", "#1a936f", "#b060c8", "#a87f00", "#dc4c78")

Series = Mapping[str, Sequence[float | None]]
"""The seconds at each size, by label. None stands for a step that failed."""


@dataclass(frozen=True, slots=True, kw_only=True)
class _Axes:
    sizes: Sequence[int]
    decades: range
    """The exponents of the grid lines of the time axis."""

    def x(self, nodes: float) -> float:
        span = math.log(self.sizes[-1] / self.sizes[0]) or 1.0
        share = math.log(nodes / self.sizes[0]) / span
        return round(_LEFT + _MARGIN + share * (_RIGHT - _LEFT - 2 * _MARGIN), 1)

    def y(self, seconds: float) -> float:
        share = (math.log10(seconds) - self.decades[0]) / (len(self.decades) - 1)
        return round(_BOTTOM - share * (_BOTTOM - _TOP), 1)


def render(sizes: Sequence[int], series: Series) -> str:
    """Returns the image. `sizes` must be in ascending order."""
    values = [value for each in series.values() for value in each if value] or [1.0]
    lowest, highest = math.floor(math.log10(min(values))), math.floor(math.log10(max(values))) + 1
    axes = _Axes(sizes=sizes, decades=range(lowest, highest + 1))
    return "\n".join(
        [
            f'<svg xmlns="http://www.w3.org/2000/svg" width="{_WIDTH}" height="{_HEIGHT}" '
            f'viewBox="0 0 {_WIDTH} {_HEIGHT}" font-family="sans-serif" font-size="14" role="img">',
            "<title>Durations by the number of nodes, on logarithmic axes</title>",
            *_grid(axes),
            *_curves(axes, series),
            "</svg>\n",
        ]
    )


def _grid(axes: _Axes) -> Iterator[str]:
    faint = f'stroke="{_GRAY}" stroke-opacity="0.35"'
    for decade in axes.decades:
        y = axes.y(10.0**decade)
        yield f'<path d="M{_LEFT} {y}H{_RIGHT}" {faint}/>'
        yield _text(_LEFT - 8, y, f"{10.0**decade:g} s", anchor="end")
    for nodes in axes.sizes:
        yield f'<path d="M{axes.x(nodes)} {_TOP}V{_BOTTOM}" {faint}/>'
        yield _text(axes.x(nodes), _BOTTOM + 16, f"{nodes:,}", anchor="middle")
    yield _text((_LEFT + _RIGHT) / 2, _BOTTOM + 38, "Nodes", anchor="middle")


def _curves(axes: _Axes, series: Series) -> Iterator[str]:
    """Yields the lines, with a dashed one for comparison that grows linearly with the nodes."""
    first, last, base = axes.sizes[0], axes.sizes[-1], 10.0 ** axes.decades[0]
    end = max(axes.y(base * last / first), _TOP)
    end_nodes = min(last, first * 10 ** (len(axes.decades) - 1))
    yield (
        f'<path d="M{axes.x(first)} {_BOTTOM}L{axes.x(end_nodes)} {end}" stroke="{_GRAY}" '
        'stroke-dasharray="5 5"/>'
    )
    labels = [(end, "Slope of linear growth", _GRAY)]
    for (label, values), color in zip(series.items(), itertools.cycle(_COLORS)):
        pairs = zip(axes.sizes, values, strict=True)
        points = [(axes.x(nodes), axes.y(value)) for nodes, value in pairs if value]
        coordinates = " ".join(f"{x},{y}" for x, y in points)
        yield f'<polyline points="{coordinates}" fill="none" stroke="{color}" stroke-width="2"/>'
        for x, y in points:
            yield f'<circle cx="{x}" cy="{y}" r="3.5" fill="{color}"/>'
        suffix = " (failed)" if None in values else ""
        labels.append((points[-1][1] if points else _TOP, label + suffix, color))
    yield from _labels(labels)


def _labels(labels: Sequence[tuple[float, str, str]]) -> Iterator[str]:
    """Puts each label at the height of its line's end, or lower if it would overlap another."""
    lowest = 0.0
    for place, (y, label, color) in enumerate(sorted(labels)):
        room = _HEIGHT - _LINE_HEIGHT * (len(labels) - place)
        lowest = min(max(y, lowest + _LINE_HEIGHT), room)
        yield _text(_RIGHT + 8, lowest, label, color=color)


def _text(x: float, y: float, text: str, *, anchor: str = "start", color: str = _GRAY) -> str:
    """Returns text that is vertically centered at `y`."""
    position = f'x="{x:g}" y="{y + 5:g}" text-anchor="{anchor}"'
    return f'<text {position} fill="{color}">{escape(text)}</text>'
