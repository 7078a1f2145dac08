"""Tests that the Repositories page plans a branch on request, and promotes it."""

from __future__ import annotations

import pytest

from app.features.gitops.preview import UPDATED, Change, Planner, Preview
from app.features.gitops.promotion import Promoter, Promotion
from tests.kit.fixtures.pages import Pages
from tests.kit.page_node import press, unescaped_texts

PLAN = Preview(
    "c0ffee",
    [Change("job/default/nightly", UPDATED, "nightly.yaml", ("schedule",))],
    warnings=["Night: is at noon"],
)


@pytest.mark.slow
def test_a_branch_is_planned_and_promoted(pages: Pages, monkeypatch: pytest.MonkeyPatch) -> None:
    requests, plans = [], [PLAN]

    # These two replace the Git server and the forge, which other tests cover.
    async def plan(_self, repository, branch):
        requests.append(("plan", repository.name, branch))
        return plans[-1]

    async def promote(_self, repository, branch, _actor, *, merge):
        requests.append(("merge" if merge else "pull request", repository.name, branch))
        return Promotion(PLAN, url="pull/7")

    monkeypatch.setattr(Planner, "plan", plan)
    monkeypatch.setattr(Promoter, "promote", promote)
    client = pages.client
    client.connections.create({"name": "forge", "url": client.url})
    client.repositories.create({"name": "ops", "connection": "forge", "url": "/jobs.git"})

    at = pages.open("gitops.repositories")
    assert requests == []
    at.text_input[0].set_value("staging")
    press(at, "Show plan")
    assert "1 changed" in unescaped_texts(at)
    assert "Night: is at noon" in unescaped_texts(at)
    plans.append(Preview("decade", PLAN.changes))
    assert "new commits" in press(at, "Merge now").warning[-1].value
    press(at, "Show plan")
    press(at, "Open a pull request now")
    writes = [request for request in requests if request[0] != "plan"]
    assert writes == [("pull request", "ops", "staging")]
    assert "pull/7" in at.toast[0].value
