"""Tests that the Repositories page plans a branch on request, and promotes it."""

from __future__ import annotations

from typing import Any

from tests.app.pages.test_pages import press, unescaped_texts
from tests.features.resources.test_pages import field
from tests.kit.fixtures.pages import RecordingClient


def test_a_branch_is_planned_and_promoted(pages: Any, recorder: RecordingClient) -> None:
    at = pages.open("gitops.repositories")
    assert not recorder.called("plan_repository")
    field(at, "text_input", "Branch").set_value("staging")
    press(at, "Show the plan")
    assert recorder.called("plan_repository") == [(("ops", "staging"), {})]
    assert "1 changed" in unescaped_texts(at)
    assert "Night: is at noon" in unescaped_texts(at)
    press(at, "Open a pull request now")
    (((name, branch), options),) = recorder.called("promote_branch")
    assert (name, branch, options["merge"]) == ("ops", "staging", False)
