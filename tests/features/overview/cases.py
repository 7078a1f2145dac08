"""Valid requests for this feature's routes and pages. See `tests/kit/routes/cases.py`."""

WITHOUT_INPUT = (
    "follow_events",
    "list_missing_safeguards",
    "list_notices",
    "overview",
    "read_year",
    "recent_events",
    "timeline",
)

PAGES = [
    ("overview.overview", {}),
    ("overview.timeline", {}),
    ("executions.executions", {"executions_live": "true"}),
]
