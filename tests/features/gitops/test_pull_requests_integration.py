"""Tests of GitOps plans, drift proposals and promotion against a real Gitea."""

from __future__ import annotations

from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import pytest

from app.features.gitops.drift import Drift
from app.features.gitops.drift_proposals import DriftProposer
from app.features.gitops.fetcher import Fetcher
from app.features.gitops.forges import FORGES, PENDING
from app.features.gitops.pulls import Forges, PullPlans
from app.features.gitops.wiring import planner
from engine.dispatch.egress import Route
from engine.model.connection import Connection
from engine.model.jobs.defaults import Defaults
from tests.kit.api_node import open_api_node
from tests.kit.cluster import wait_for
from tests.kit.git_server import WorkTree
from tests.kit.repositories import GitOpsNode, job
from tests.kit.servers.gitea import USER, Gitea, gitea

pytestmark = pytest.mark.external


@pytest.fixture(scope="module")
def server() -> Iterator[Gitea]:
    with gitea() as started:
        yield started


class Project(WorkTree):
    """A Gitea repository with pull requests, and a node that syncs from it."""

    def __init__(self, folder: Path, server: Gitea, name: str, keeper: GitOpsNode):
        super().__init__(folder)
        self.server, self.keeper = server, keeper
        self.path = f"/repos/{USER}/{name}"
        server.create_repository(name)
        url = f"{server.url}/{USER}/{name}.git".replace("://", f"://{USER}:{server.token}@")
        self.git("remote", "add", "origin", url)
        api_node = keeper.api_node
        view, fetcher = api_node.store.view, Fetcher(api_node.opener.egress, folder / "plans")
        offers = DriftProposer(view, Drift(view, api_node.history), Defaults(), fetcher)
        forges = Forges(api_node.opener.egress, fetcher, api_node.clock)
        arguments = (api_node.context.get(planner), forges, offers, "http://console")
        self.plans = PullPlans(view, api_node.clock, *arguments)

    def push(self, branch: str, files: dict[str, str | None], onto: str = "main") -> str:
        """Commit files to a branch that starts at `onto`, and push it."""
        if branch != "main":
            self.git("checkout", "--quiet", "-B", branch, onto)
        commit = self.commit(files)
        self.git("push", "--quiet", "--force", "origin", branch)
        self.git("checkout", "--quiet", "main")
        wait_for(lambda: self._is_known(branch, commit), what=f"Gitea knows {branch}")
        return commit

    def _is_known(self, branch: str, commit: str) -> bool:
        """Return whether Gitea has finished processing a push, which it does asynchronously."""
        if self.server.ask("GET", self.path)["empty"]:
            return False
        heads = [pull["head"] for pull in self.server.ask("GET", f"{self.path}/pulls?state=open")]
        return all(head["sha"] == commit for head in heads if head["ref"] == branch)

    def propose(self, branch: str) -> int:
        """Open a pull request for a branch and return its number."""
        body = {"head": branch, "base": "main", "title": branch}
        return int(self.server.ask("POST", f"{self.path}/pulls", body)["number"])

    async def look(self) -> None:
        """Process the open pull requests, as the leader does."""
        await self.plans.update_pull_requests(self.keeper.resource)
        assert not [*self.plans.alarms()]

    def comments(self, number: int) -> list[str]:
        return [
            comment["body"]
            for comment in self.server.ask("GET", f"{self.path}/issues/{number}/comments")
        ]

    def states(self, commit: str) -> list[tuple[str, str]]:
        """Return a commit's statuses with their descriptions, oldest first."""
        statuses = self.server.ask("GET", f"{self.path}/commits/{commit}/statuses?sort=oldest")
        return [(status["status"], status["description"]) for status in statuses]


@asynccontextmanager
async def gitea_project(
    folder: Path, server: Gitea, name: str, **fields: Any
) -> AsyncIterator[Project]:
    async with open_api_node(folder / "node") as (api_node, client):
        keeper = GitOpsNode(api_node, client, folder / "fetched")
        login = {"name": "gitea", "url": server.url, "username": USER, "password": server.token}
        await keeper.post("connections", login)
        repository = {"name": "ops", "url": f"/{USER}/{name}.git", "connection": "gitea"}
        await keeper.post("repositories", repository | {"forge": "gitea"} | fields)
        yield Project(folder, server, name, keeper)


def enabled_job(name: str, schedule: str = "@daily") -> str:
    return job(name, schedule, enabled="true")


async def test_the_plan_of_a_pull_request_is_posted_as_one_comment(
    server: Gitea, tmp_path: Path
) -> None:
    async with gitea_project(tmp_path, server, "one") as project:
        project.push("main", {f"{name}.yaml": enabled_job(name) for name in "abc"})
        await project.keeper.look()
        proposed = {
            "a.yaml": enabled_job("a", "@hourly"),
            "b.yaml": None,
            "d.yaml": enabled_job("d"),
        }
        head = project.push("hourly", proposed)
        number = project.propose("hourly")
        await project.look()
        (text,) = project.comments(number)
        assert "`job/default/a`: `schedule: @daily -> @hourly`; 24 fires a day instead of 1" in text
        assert "**Removed**\n\n- `job/default/b`: 1 fire a day" in text
        assert "`job/default/c`" not in text
        done = [
            ("pending", "Computing the plan"),
            ("success", "1 created, 1 changed, 1 removed"),
        ]
        assert project.states(head) == done
        assert project.keeper.jobs() == {"a", "b", "c"}, "nothing is done"

        await project.look()
        assert project.states(head) == done, "nothing is said twice"
        # Changes merged in the meantime are not part of the plan, and are not reverted by it.
        project.push("main", {"e.yaml": enabled_job("e")})
        await project.keeper.now()
        project.push("hourly", {"a.yaml": enabled_job("a", "@weekly")}, "hourly")
        await project.look()
        (text,) = project.comments(number)
        assert "24 fires" not in text.partition("**Changed**")[2].partition("**Created**")[0]
        assert "job/default/e" not in text


async def test_a_pull_request_that_would_fail_gets_the_reason(
    server: Gitea, tmp_path: Path
) -> None:
    async with gitea_project(tmp_path, server, "two") as project:
        project.push("main", {f"{n}.yaml": enabled_job(f"j{n}") for n in range(12)})
        await project.keeper.look()
        evil = "@ann ![x](x.png) <b>#1</b>"
        wrong = project.push(
            "wrong", {"0.yaml": enabled_job("j0", evil), "bad.yaml": "kind: job\n  x"}
        )
        number = project.propose("wrong")
        much = project.push("much", {f"{n}.yaml": None for n in range(11)})
        second = project.propose("much")
        clash = project.push("clash", {"11.yaml": enabled_job("j11", "@weekly")})
        third = project.propose("clash")
        project.push("main", {"11.yaml": enabled_job("j11", "@hourly")})
        await project.look()
        assert [state for state, _ in project.states(wrong)] == ["pending", "failure"]
        assert "bad.yaml" in project.comments(number)[0]
        assert project.states(much)[-1][1].endswith("approval is required")
        assert "approval is required" in project.comments(second)[0]
        assert "conflicts with main in 11.yaml" in project.states(clash)[-1][1]
        assert "conflicts with main" in project.comments(third)[0]
        project.push("wrong", {"bad.yaml": None}, "wrong")
        await project.look()
        (text,) = project.comments(number)
        rendered = project.server.ask("POST", "/markdown", {"Text": text, "Mode": "gfm"})
        assert (
            "<code>0.yaml: j0.schedule: &#39;@ann ![x](x.png) &lt;b&gt;#1&lt;/b&gt;&#39;"
            in rendered
        )
        assert "<img" not in rendered


async def test_drift_is_proposed_as_a_pull_request_field_by_field(
    server: Gitea, tmp_path: Path
) -> None:
    async with gitea_project(tmp_path, server, "three", drift="offer") as project:
        keeper = project.keeper
        both = f"# why\n{enabled_job('a')}---\n{enabled_job('b')}"
        project.push("main", {"both.yaml": both, "c.yaml": enabled_job("c")})
        await keeper.look()
        await project.look()
        assert not project.server.ask("GET", f"{project.path}/pulls?state=open")
        changed = {"schedule": "@hourly", "description": "@ann's"}
        response = await keeper.client.patch("/api/v1/jobs/default/a", json=changed)
        assert response.is_success, response.text
        await keeper.client.delete("/api/v1/jobs/default/c")
        (a, c) = (await keeper.status())["drifted"]
        assert {
            field["field"]: (field["git"], field["here"], field["by"]) for field in a["fields"]
        } == {
            "schedule": ("@daily", "@hourly", "anonymous"),
            "description": ("", "@ann's", "anonymous"),
        }
        assert (c["resource"], c["fields"]) == ("job/default/c", [])
        await project.look()
        await project.look()
        (pull,) = project.server.ask("GET", f"{project.path}/pulls?state=open")
        assert "- `schedule`: `@hourly` here, set by `anonymous`; `@daily` in Git" in pull["body"]
        assert "- `job/default/c`: deleted here" in pull["body"]
        assert "Nothing changes" in project.states(pull["head"]["sha"])[-1][1]
        await keeper.client.patch("/api/v1/jobs/default/a", json={"description": "twice"})
        await project.look()
        (pull,) = project.server.ask("GET", f"{project.path}/pulls?state=open")
        assert "`twice` here" in pull["body"]

        merged = f"{project.path}/pulls/{pull['number']}"
        wait_for(lambda: project.server.ask("GET", merged)["mergeable"], what="it is checked")
        project.server.ask("POST", f"{merged}/merge", {"Do": "merge"})
        status = await keeper.now()
        assert (status["state"], status["drifted"], keeper.jobs()) == ("synced", [], {"a", "b"})
        project.git("pull", "--quiet", "origin", "main")
        assert (project.tree / "both.yaml").read_text().startswith("# why\nkind: job\nname: a\n")
        assert not (project.tree / "c.yaml").exists()

        await keeper.client.patch("/api/v1/jobs/default/b", json={"schedule": "@hourly"})
        await project.look()
        (pull,) = project.server.ask("GET", f"{project.path}/pulls?state=open")
        await keeper.client.patch("/api/v1/jobs/default/b", json={"schedule": "@daily"})
        await project.look()
        assert not project.server.ask("GET", f"{project.path}/pulls?state=open"), "it was set back"


async def test_staging_is_promoted_to_production(server: Gitea, tmp_path: Path) -> None:
    async with gitea_project(tmp_path, server, "four") as project:
        keeper = project.keeper
        project.push("main", {"a.yaml": enabled_job("a")})
        await keeper.look()
        project.push("staging", {"b.yaml": enabled_job("b")})
        path = "/api/v1/repositories/ops/-/promote"
        first = (await keeper.client.post(path, json={"branch": "staging"})).json()["data"]
        second = (await keeper.client.post(path, json={"branch": "staging"})).json()["data"]
        (pull,) = project.server.ask("GET", f"{project.path}/pulls?state=open")
        assert first["url"] == second["url"] == pull["html_url"]
        assert first["plan"]["summary"] == "1 created"
        merged = await keeper.client.post(path, json={"branch": "staging", "merge": True})
        assert merged.is_success, merged.text
        status = await keeper.look()
        assert (status["commit"], keeper.jobs()) == (merged.json()["data"]["commit"], {"a", "b"})
        for wrong, code in (("main", 409), ("nowhere", 400), ("-x", 400)):
            response = await keeper.client.post(path, json={"branch": wrong, "merge": True})
            assert response.status_code == code, response.text


async def test_a_renamed_repository_is_followed_by_the_api_and_reported_by_git(
    server: Gitea, tmp_path: Path
) -> None:
    async with gitea_project(tmp_path, server, "five") as project:
        project.push("main", {"a.yaml": enabled_job("a")})
        project.push("new", {"b.yaml": enabled_job("b")})
        number = project.propose("new")
        server.ask("PATCH", project.path, {"name": "renamed"})
        project.path = f"/repos/{USER}/renamed"
        connection = Connection(server.url, password=server.token)
        async with FORGES["gitea"](connection, f"{USER}/five", Route()) as forge:
            (pull,) = await forge.pulls("main")
            own_user = await forge.set_status(pull, PENDING, "chronos/ops", "wait", "")
            await forge.comment(pull, "<!-- mark -->", "plan", own_user)
        assert project.comments(number) == ["<!-- mark -->\nplan"]
        assert "has moved" in str(await project.keeper.look())
