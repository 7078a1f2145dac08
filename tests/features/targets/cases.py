"""Valid requests for this feature's routes and pages. See `tests/kit/routes/cases.py`."""

from tests.kit.routes.requests import Case

CASES = {
    "test_connection": Case("connections/$resource:connection/-/test"),
    "switch_target": Case("targets/-/close", {"target": "$address"}),
}

WITHOUT_INPUT = ("list_protocols", "use_of_targets")

PAGES = [
    ("targets.targets", {}),
    ("targets.connections", {}),
    ("targets.connections", {"id": "default/$resource:connection"}),
]
