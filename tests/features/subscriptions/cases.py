"""Valid requests for this feature's routes and pages. See `tests/kit/routes/cases.py`."""

from tests.kit.routes.requests import Case

CASES = {
    "subscription_status": Case("subscriptions/$resource:subscription/-/status"),
    "resend_events": Case("subscriptions/$resource:subscription/-/resend", {}),
}

WITHOUT_INPUT = ("list_subscription_states",)

PAGES = [
    ("subscriptions.subscriptions", {}),
    ("subscriptions.subscriptions", {"new": "subscription"}),
]
