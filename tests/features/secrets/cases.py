"""Valid requests for this feature's routes and pages. See `tests/kit/routes/cases.py`."""

from tests.kit.routes.requests import Case

CASES = {
    "rotate_encryption_key": Case("secrets/-/rotate-key"),
    "move_secrets": Case("secrets/-/move", {"jobs": ["$job"]}),
}

WITHOUT_INPUT = ("ask_vaults",)

PAGES = [
    ("secrets.secrets", {}),
]
