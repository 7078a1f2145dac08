"""Valid requests for this feature's routes and pages. See `tests/kit/routes/cases.py`."""

from tests.kit.routes.requests import Case

CASES = {
    "scaler_status": Case("scalers/$resource:scaler/-/status"),
}

WITHOUT_INPUT = ("capacity_backtest", "capacity_plan", "list_scaler_states")

PAGES = [
    ("autoscaling.capacity", {}),
]
