"""Valid requests for this feature's routes. See `tests/kit/routes/cases.py`."""

from tests.kit.routes.requests import Case

VIEW = {"view": {"by": "job"}, "zone": "Europe/Berlin"}
CASES = {
    "draw_chart": Case("explore/chart", VIEW, is_expensive=True),
    "list_job_trends": Case("explore/trends", VIEW, is_expensive=True),
    "list_anomaly_trends": Case("explore/anomalies", {"ids": ["fin_1"]}, is_expensive=True),
    "find_metrics": Case("explore/metrics", VIEW, is_expensive=True),
    "compare_selection": Case(
        "explore/selection", VIEW | {"selection": {"value": [0, 1e9]}}, is_expensive=True
    ),
}

PAGES = [
    ("explore.explore", {}),
    ("explore.explore", {"view_by": "job", "selected": '{"value": [0, 1e9]}'}),
]
