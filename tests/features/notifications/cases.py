"""Valid requests for this feature's routes and pages. See `tests/kit/routes/cases.py`."""

from tests.kit.routes.requests import Case

CASES = {
    "read_incident": Case("incidents/$incident"),
    "snooze_incident": Case("incidents/$new_incident/snooze"),
    "answer_incident": Case("incidents/$new_incident/acknowledge"),
    "list_recipients": Case("rules/-/recipients?job=$job"),
    "test_channel": Case("channels/$resource:channel/-/test"),
    "test_unsaved_channel": Case(
        "channels/-/test", {"channel": {"name": "new", "address": "***"}}, status=400
    ),
}

WITHOUT_INPUT = ("list_incidents",)

PAGES = [
    ("notifications.notifications", {}),
    ("notifications.channels", {}),
    ("notifications.rules", {}),
    ("notifications.on_call", {}),
]
