"""Valid requests for this feature's routes. See `tests/kit/routes/cases.py`."""

from tests.kit.routes.requests import Case

CASES = {
    "prune_history": Case("retention/prune", is_expensive=True),
    "delete_import": Case("retention/imports/unknown", status=404),
}
