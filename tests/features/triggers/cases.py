"""Valid requests for this feature's routes and pages. See `tests/kit/routes/cases.py`."""

from tests.kit.routes.requests import Case

CASES = {
    "send_events": Case("events", {"id": "$new_name", "source": "/shop", "type": "order.paid"}),
    "validate_event_sender": Case("events", status=204),
    "list_trigger_events": Case("triggers/$resource:trigger/-/events"),
}

WITHOUT_INPUT = ("list_trigger_sources", "list_event_log")

PAGES = [
    ("triggers.triggers", {}),
    ("triggers.triggers", {"view": "event_log"}),
]
