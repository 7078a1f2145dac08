"""Valid requests for this feature's routes and pages. See `tests/kit/routes/cases.py`."""

from tests.kit.routes.requests import Case

PERIOD = {"from": "2026-01-01T00:00:00Z", "until": "2026-01-03T00:00:00Z", "which": "all"}

CASES = {
    "start_backfill": Case("jobs/$new_enabled_job/backfill", PERIOD),
    "read_backfill": Case("backfills/$backfill"),
    "cancel_backfill": Case("backfills/$new_backfill"),
}

WITHOUT_INPUT = ("list_backfills", "list_missed")
