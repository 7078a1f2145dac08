"""Valid requests for this feature's routes and pages. See `tests/kit/routes/cases.py`."""

from tests.kit.routes.requests import Case

CASES = {
    "experiment_status": Case("experiments/$resource:experiment/-/status"),
    "experiment_timeline": Case("experiments/$resource:experiment/-/timeline"),
    "run_experiment": Case("experiments/$new_resource:experiment/-/run"),
    "stop_experiment": Case("experiments/$resource:experiment/-/stop"),
}

WITHOUT_INPUT = ("list_experiment_states", "stop_all_experiments")

PAGES = [
    ("chaos.experiments", {}),
    ("chaos.experiments", {"new": "experiment"}),
    ("chaos.experiments", {"experiment": "default/$resource:experiment"}),
]
