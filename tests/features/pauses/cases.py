"""Valid requests for this feature's routes and pages. See `tests/kit/routes/cases.py`."""

from tests.kit.routes.requests import Case

CASES = {
    "pause_jobs": Case("pauses", {"scope": "job:$new_job", "for": "1h"}),
    "end_pause": Case("pauses/$new_pause"),
}

WITHOUT_INPUT = ("list_pauses",)

PAGES = [
    ("jobs.jobs", {"jobs_state": "paused"}),
]
