"""Embeds charts in HTML reports, with a compressed plotly.js and a script to unpack it.

The library is 4.8 MB, or 2.2 MB as embedded. The figures are the same as in the console.
"""

from __future__ import annotations

import base64
from html import escape
from importlib.resources import files
from typing import Final, NamedTuple

import msgspec
from isal import isal_zlib

from analytics.charts.colors import ACCENT, GREY
from analytics.charts.parts import CONFIG
from analytics.charts.plot import plot
from analytics.csp import digest
from analytics.reports.document import Chart
from engine.core.extras import explain

_COMPRESSION_LEVEL: Final = 2
"""This compression level takes 35 ms. zlib's best is 11% smaller but takes 350 ms."""
_STANDALONE_CONFIG: Final = {
    "responsive": True,
    "modeBarButtonsToRemove": [*CONFIG["modeBarButtonsToRemove"], "select2d"],
}
"""Plotly settings for standalone files, in which selecting runs would lead nowhere."""
_BUTTONS: Final = {"bgcolor": "#0000", "color": GREY, "activecolor": ACCENT}


class ChartAssets(NamedTuple):
    """The additional content that an HTML report needs in order to show charts."""

    sources: str = ""
    """Directives to append to the file's Content-Security-Policy."""
    scripts: str = ""
    without: str = ""
    """Notice that is shown if scripts cannot run."""


def chart_html(chart: Chart, height: int) -> str:
    """Return the HTML for one chart: its title and a container with the figure's data."""
    figure = plot(chart, height)
    figure["layout"]["modebar"] = _BUTTONS
    figure["config"] = CONFIG | _STANDALONE_CONFIG
    # Escape "<" so that no text in the data can close the script element.
    data = msgspec.json.encode(figure).decode().replace("<", "\\u003c")
    note = f'<p class="meta">{escape(chart.note)}</p>' if chart.note else ""
    return (
        f"<figure><figcaption>{escape(chart.title)}</figcaption>"
        f'<div class="chart"><script type="application/json">{data}</script></div>{note}</figure>'
    )


def chart_assets() -> ChartAssets:
    """Return the scripts that draw charts, or a notice if plotly is not installed."""
    try:
        from plotly.offline import get_plotlyjs  # takes 40 ms to import
    except ModuleNotFoundError as error:
        return ChartAssets(without=_no_charts_notice(f"Charts are unavailable: {explain(error)}."))
    library = get_plotlyjs()
    packed = base64.b64encode(isal_zlib.compress(library.encode(), _COMPRESSION_LEVEL)).decode()
    script = (files("analytics.reports.renderers") / "drawing.js").read_text(encoding="utf-8")
    return ChartAssets(
        sources=f"; script-src {digest(script)} {digest(library)}",
        scripts=f'<script type="text/plain" id="plotly">{packed}</script>'
        f'<script type="module">{script}</script>',
        without=(
            f"<noscript>{_no_charts_notice('Charts need scripts, which are off here.')}</noscript>"
        ),
    )


def _no_charts_notice(message: str) -> str:
    hidden = "<style>figure{display:none}</style>"
    return f'{hidden}<p class="meta">{escape(message)} The tables contain the same numbers.</p>'
