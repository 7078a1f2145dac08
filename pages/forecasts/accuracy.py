"""The card that compares past forecasts with what happened."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

import streamlit as st

from analytics.charts.model_charts import forecast_chart
from app.console.widgets.explore import draw_chart
from app.console.widgets.format import percent, plain
from app.console.widgets.layout import section

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


def past_forecasts(fetch: Callable[[], types.ForecastAccuracy], zone: str, subject: str) -> None:
    """Show past forecasts on request, because the node has to recompute them."""
    with section("Past forecasts", f"{subject} · 14 days · times in {zone}", key="accuracy"):
        if not st.toggle("Compare with what happened", key="accuracy", bind="query-params"):
            return
        result = fetch()
        if not result["points"]:
            st.caption("There was not enough history for a forecast on these days.")
            return
        summary = (
            f"The 90% interval contained {percent(result['coverage'])} of "
            f"{result['tested']:,} actual values"
        )
        chart = forecast_chart(summary, result["unit"], result["points"], zone, actual="actual")
        draw_chart(chart, key=f"past_{result['kind']}")
        st.caption(plain(f"{summary}. The forecasts are {result['method']}."))
