"""Valid requests for this feature's routes. See `tests/kit/routes/cases.py`."""

from tests.kit.routes.requests import Case

CASES = {
    "register_worker": Case("workers/$new_name", {"session": "s", "labels": {"host": "db"}}),
    "claim_runs": Case("workers/$worker/claim", {"session": "s", "turn": 1}),
    "report_runs": Case("workers/$worker/report", {}),
    "upload_logs": Case("workers/$worker/logs", {"pieces": []}),
    "dismiss_worker": Case("workers/$new_worker?session=s"),
}

WITHOUT_INPUT = ("list_workers",)

PAGES = [
    ("workers.workers", {}),
]
