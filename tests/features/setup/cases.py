"""Valid requests for this feature's routes. See `tests/kit/routes/cases.py`."""

from tests.kit.routes.requests import Case

CASES = {
    "create_join_token": Case("cluster/tokens", {"role": "worker", "ttl": "0s"}, status=400),
    "revoke_join_token": Case("cluster/tokens/join-none", status=404),
}

WITHOUT_INPUT = ("list_join_tokens",)
