"""Reads and operates the console's charts in page tests, as the browser's component does."""

import json
from typing import NamedTuple


class DrawnChart(NamedTuple):
    """A chart's key, its description, and its Plotly figure as JSON."""

    key: str
    alt: str
    spec: str

    @property
    def traces(self):
        return json.loads(self.spec)["data"]

    @property
    def layout(self):
        return json.loads(self.spec)["layout"]


def charts_of(app):
    """Return the charts of a page, from top to bottom."""
    charts = []
    for drawn in app.get("bidi_component"):
        if drawn.proto.component_name == "chronos_chart":
            data = json.loads(drawn.proto.json)
            charts.append(DrawnChart(drawn.proto.id.split("-", 2)[2], data["alt"], data["figure"]))
    return charts


def use_chart(app, key=None, **event):
    """Click a `point` or drag a `box` in the chart with a key, by default in the first."""
    keys = [chart.key for chart in charts_of(app)]
    assert key is None or key in keys, keys
    app.session_state[f"_{key or keys[0]}_event"] = event
    return app.run(timeout=90)
