"""Valid requests for this feature's routes and pages. See `tests/kit/routes/cases.py`."""

from tests.kit.routes.requests import Case

CASES = {
    "create_calendar": Case("calendars", {"name": "$new_name"}, is_global=True),
    "read_calendar": Case("calendars/$calendar", is_shared=True),
    "update_calendar": Case("calendars/$calendar", {"name": "$calendar"}, is_global=True),
    "patch_calendar": Case("calendars/$calendar", {"description": "patched"}, is_global=True),
    "delete_calendar": Case("calendars/$new_calendar", is_global=True),
}

WITHOUT_INPUT = ("list_calendars", "list_countries")

PAGES = [
    ("calendars.calendars", {}),
]
