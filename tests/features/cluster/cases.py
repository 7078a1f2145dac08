"""Valid requests for this feature's routes and pages. See `tests/kit/routes/cases.py`."""

from tests.kit.routes.requests import Case

CASES = {
    "set_time_back": Case("cluster/set-time-back", status=409),
    "transfer_leadership": Case("cluster/transfer", {}),
    "remove_member": Case("cluster/members/unknown", status=404),
    "release_node": Case("cluster/release", {}, status=409),
}

WITHOUT_INPUT = ("cluster_status",)

PAGES = [
    ("cluster.cluster", {}),
]
