"""Tests for the policies page: preview, saving and approving exceptions."""

from __future__ import annotations

import pytest

from tests.kit.fixtures.pages import Pages
from tests.kit.page_node import press, unescaped_texts

MISTAKEN = """
id: mistaken
rules:
  - {name: plain, condition: {field: webhook.method, operator: equals, value: GET}}
  - {name: post, condition: {field: webhook.method, operator: equals, value: POST}}
  - {name: typo, condition: {field: webhok.url, operator: exists}}
"""


def test_a_library_policy_is_previewed_and_saved(module_pages: Pages) -> None:
    client = module_pages.client
    client.jobs.create({"name": "a", "schedule": "@daily", "webhook": {"url": client.url}})
    at = module_pages.open("policies.policies")
    at.selectbox(key="policy").select("library owner-tag").run()
    assert "version" not in at.text_area(key="policy_text").value
    assert "Denies 1 of 1 job" in unescaped_texts(press(at, "Preview"))
    press(at, "Save")
    assert client.policies.read("owner-tag")["rules"][0]["name"] == "owner-tag"


@pytest.mark.slow
def test_a_preview_points_out_invalid_yaml_and_mistaken_rules(module_pages: Pages) -> None:
    at = module_pages.open("policies.policies")
    at.text_area(key="policy_text").set_value("a: [")
    assert press(at, "Preview").error
    assert "policy_seen" not in at.session_state, "invalid YAML is not sent"
    at.text_area(key="policy_text").set_value(MISTAKEN)
    warnings = " ".join(warning.value for warning in press(at, "Preview").warning)
    assert "contradicts **" in warnings
    assert "did you mean webhook" in warnings


def test_an_exception_is_approved_with_one_click(module_pages: Pages) -> None:
    client = module_pages.client
    rule = {"name": "limited", "condition": {"field": "timeout", "operator": "exists"}}
    client.policies.create({"id": "timeouts", "action": "warn", "rules": [rule]})
    exception = {"name": "old", "policy": "timeouts", "about": ["report-*"], "owner": "ann"}
    client.exceptions.create(exception | {"reason": "legacy", "until": "2200-01-01T00:00:00Z"})
    assert not press(module_pages.open("policies.policies"), "Approve").exception
    assert client.exceptions.read("default/old")["approved_by"]
