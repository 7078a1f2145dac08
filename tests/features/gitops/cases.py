"""Valid requests for this feature's routes and pages. See `tests/kit/routes/cases.py`."""

from tests.kit.routes.requests import Case

CASES = {
    "repository_status": Case("repositories/$resource:repository/-/status"),
    "plan_repository": Case("repositories/$resource:repository/-/plan", status=400),
    "preview_repository": Case(
        "repositories/-/preview", {"repository": {"name": "ops", "url": "/jobs.git"}}, status=400
    ),
    "promote_branch": Case(
        "repositories/$resource:repository/-/promote", {"branch": "next"}, status=409
    ),
    "sync_repository": Case("repositories/$resource:repository/-/sync", {}),
}

WITHOUT_INPUT = ("list_repository_states",)

PAGES = [
    ("gitops.repositories", {}),
]
