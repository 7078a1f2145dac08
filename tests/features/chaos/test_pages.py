"""The Experiments page shows each result with its reason, and only `held` in green."""

from __future__ import annotations

from typing import Any

import pytest

from tests.kit.fixtures.responses.operation import EXPERIMENT_STATE


@pytest.mark.parametrize(
    ("state", "color"), [("held", "green"), ("broken", "red"), ("unknown", "orange")]
)
def test_a_result_is_shown_with_its_reason(pages: Any, state: str, color: str) -> None:
    notes = [{"at": EXPERIMENT_STATE["begun_at"], "text": "the reason"}]
    status = EXPERIMENT_STATE | {"state": state, "notes": notes}
    pages.client.answers |= {"experiment_states": [status], "experiment_status": status}
    at = pages.open("chaos.experiments")
    assert f":{color}-badge[{state}] the reason" in [element.value for element in at.markdown]
