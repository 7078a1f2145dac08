"""The console's chart: a Plotly figure in the console's colors, which reports clicks and boxes."""

from app.console.chart.component import TRACE_TYPES, ChartEvent, plotly_figure, plotly_url

__all__ = ["TRACE_TYPES", "ChartEvent", "plotly_figure", "plotly_url"]
