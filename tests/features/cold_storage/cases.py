"""Valid requests for this feature's routes and pages. See `tests/kit/routes/cases.py`."""

from tests.kit.routes.requests import Case

CASES = {
    "take_over_depot": Case("depots/$resource:depot/-/take-over", status=409),
    "depot_status": Case("depots/$resource:depot/-/status"),
}

WITHOUT_INPUT = ("list_depot_states",)

PAGES = [
    ("cold_storage.depots", {}),
    ("cold_storage.depots", {"new": "depot"}),
]
