"""Requests to GitHub and GitLab conform to their documented APIs."""

from __future__ import annotations

import pytest

from app.features.gitops.forges import FORGES, PENDING, SUCCESS, Forge, ForgeError
from engine.dispatch.egress import Route
from engine.model.connection import Connection
from tests.kit.forges import MARK, SHA, mock_forge


@pytest.fixture(autouse=True)
def _without_write_pauses(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Forge, "WRITE_INTERVAL_US", 0)


@pytest.mark.parametrize("name", ["github", "gitlab"])
async def test_a_plan_is_posted_as_a_status_and_one_comment(name: str) -> None:
    with mock_forge(name) as peer:
        server = Connection(peer.url, password="t0ken")
        async with FORGES[name](server, "ops/jobs", Route()) as forge:
            (pull,) = await forge.pulls("main")
            assert (pull.number, pull.head) == (7, SHA)
            author = await forge.set_status(
                pull, PENDING, "chronos/ops", "wait", "http://console/x"
            )
            await forge.comment(pull, MARK, "plan", author)
            assert peer.asked[-1].endswith("/12"), "that of others is left"
            await forge.comment(pull._replace(number=8), MARK, "plan", author)
            assert peer.asked[-1].startswith("POST")
            await forge.set_status(pull, SUCCESS, "chronos/ops", "done", "http://console/x")


@pytest.mark.parametrize("name", ["github", "gitlab"])
async def test_a_branch_is_proposed_once(name: str) -> None:
    with mock_forge(name) as peer:
        async with FORGES[name](
            Connection(peer.url, password="t0ken"), "ops/jobs", Route()
        ) as forge:
            (old,) = await forge.pulls("main", "new")
            assert not old.is_open
            pull = await forge.propose("new", "main", "title", "text")
            assert (pull.number, pull.url, pull.is_open) == (7, "http://forge/7", True)
            await forge.update_description(pull, "more")
            await forge.close(pull)


async def test_an_error_names_the_forge_and_the_status() -> None:
    with mock_forge("gitlab") as peer:
        async with FORGES["github"](
            Connection(peer.url, password="t0ken"), "ops/jobs", Route()
        ) as forge:
            with pytest.raises(ForgeError, match=r"GitHub answered GET .* with 422"):
                await forge.pulls("main")
