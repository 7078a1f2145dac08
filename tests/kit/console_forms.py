"""Steps and documents for tests of the console's forms."""

from __future__ import annotations

from typing import Any

from streamlit.testing.v1 import AppTest

from app.console.widgets.button_keys import DROPPED
from tests.kit.fixtures.pages import Pages
from tests.kit.page_node import URL

RULE = {"name": "r", "condition": {"field": "name", "operator": "starts_with", "value": "a"}}
DOCUMENTS: dict[str, dict[str, Any]] = {
    "bins": {},
    "calendars": {},
    "channels": {"address": URL},
    "connections": {"url": URL},
    "exceptions": {
        "policy": "names",
        "about": ["report"],
        "owner": "ann",
        "reason": "legacy",
        "until": "2200-01-01T00:00:00Z",
    },
    "experiments": {"fault": "slow", "jobs": ["load"]},
    "holds": {"reason": "a case", "namespaces": ["default"]},
    "keys": {"roles": ["viewer"]},
    "namespaces": {},
    "policies": {"action": "warn", "rules": [RULE]},
    "rules": {},
    "secrets": {"value": "s3cret"},
    "semaphores": {"permits": 1},
    "subscriptions": {"url": URL, "event_types": ["none"]},
    "teams": {"namespaces": ["default"], "members": {"ann": "viewer"}},
    "repositories": {"connection": "forge", "url": "/jobs.git"},
    "triggers": {"job": "load", "webhook": "token", "secret": "a-long-enough-token-for-a-test"},
    "users": {"roles": ["viewer"]},
}
EDIT = {"description": "edited meanwhile"}
THEIRS = DOCUMENTS | {"backups": {"place": "/mnt/theirs"}}


def create(pages: Pages, plural: str, name: str = "x") -> Any:
    document = THEIRS[plural] | {"id" if plural == "policies" else "name": name}
    pages.client.request("POST", f"/api/v1/{plural}", document=document)
    return read(pages, plural, name)


def read(pages: Pages, plural: str, name: str = "x") -> Any:
    return pages.client.request("GET", f"/api/v1/{plural}/{name}")


def assert_dropped(at: AppTest) -> None:
    assert [toast.value for toast in at.toast] == [DROPPED]


def field(at: Any, kind: str, label: str) -> Any:
    (match,) = (element for element in at.get(kind) if element.label.removesuffix(" ∗") == label)
    return match
