"""Valid requests for this feature's routes. See `tests/kit/routes/cases.py`."""

from tests.kit.routes.requests import Case

CASES = {
    "change_cluster_settings": Case("cluster/settings", {"settings": {"analytics.interval": "1m"}}),
    "rotate_cluster_secret": Case("cluster/secret/rotation", status=409),
    "restart_node": Case("cluster/restart", {"node_id": "unknown", "instance": "1"}, status=404),
}

WITHOUT_INPUT = ("list_cluster_settings", "get_secret_rotation", "get_restart_readiness")
