"""Valid requests for this feature's routes and pages. See `tests/kit/routes/cases.py`."""

from tests.kit.routes.requests import Case

CASES = {
    "execution_cost": Case("cost/executions/$run"),
    "job_cost": Case("cost/jobs/$job/report"),
    "calibrate_rate": Case(
        "cost/calibration?rate=$resource:rate&billed=1"
        "&since=2026-01-01T00:00:00Z&until=2200-01-01T00:00:00Z"
    ),
}

WITHOUT_INPUT = (
    "cost_chargeback",
    "cost_reasons",
    "cost_summary",
    "export_costs",
    "list_budget_states",
    "list_cost_alerts",
    "list_prices",
    "list_savings",
)

PAGES = [
    ("costs.costs", {}),
    ("costs.costs", {"new": "rate"}),
    ("costs.costs", {"cost_why": "true", "cost_savings": "true", "cost_group": "Job"}),
]
