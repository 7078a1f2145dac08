"""Uses every interface as one user, and collects the canaries that the user must not receive."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from typing import Any

import httpx
import mcp
from typer.testing import CliRunner
from websockets.exceptions import InvalidStatus
from websockets.sync.client import connect

from app.cli.main import app as chronosctl
from app.client.api import ApiClient
from app.features.mcp.server import Assistant
from app.features.mcp.tool import CONFIRM, TOOLS
from tests.cluster.two_teams import requests
from tests.cluster.two_teams.canaries import find
from tests.cluster.two_teams.requests import Request
from tests.cluster.two_teams.setup import World
from tests.cluster.two_teams.users import User
from tests.kit import chats
from tests.kit.cluster import HTTP, PATIENCE_S, wait_for

REFUSED = (403, 404, 409)
EXPENSIVE = ("/sql", "/report", "/queries/", "/assistant/", "/capacity/", "/search", "/cost/export")
"""These paths go only to the leader, as each node would start a process or load a library."""


class Sweep:
    """What one member of `beta` can learn about `alpha`, or do to it.

    Attributes:
        received: all responses.
        problems: the leaks, and the writes that were not refused.
    """

    def __init__(self, world: World, user: User, forbidden: Iterable[str] | None = None):
        self._world, self._user = world, user
        self._alpha, self._beta = world.alpha, world.beta
        self._forbidden = set(forbidden or self._alpha.canary.all | self._beta.canary.secret)
        self._leader = world.leader()
        self.received: list[str] = []
        self.problems: list[str] = []

    def check(self, request: object, response: str | bytes) -> str:
        """Look for canaries in a response. It may repeat the IDs that the request contains."""
        sent, data = str(request), response.encode() if isinstance(response, str) else response
        if leaks := find((text for text in self._forbidden if text not in sent), data):
            self.problems.append(f"{self._user.name}: {sent} reveals {leaks}")
        self.received.append(data.decode(errors="replace"))
        return self.received[-1]

    def send(self, request: Request) -> httpx.Response:
        is_expensive = any(part in f"/{request.path}" for part in EXPENSIVE)
        is_expensive &= "/regions/" not in request.path  # those may be for another cluster
        response = self._user.send(*request, node=self._leader if is_expensive else None)
        self.check(request, response.content)
        if response.is_server_error:
            self.problems.append(f"{self._user.name}: {request} fails: {response.text}")
        return response

    def expect_refusal(self, request: Request, statuses: Iterable[int] = REFUSED) -> int:
        response = self.send(request)
        if response.status_code not in statuses:
            result = f"{response.status_code} {response.text[:400]}"
            self.problems.append(f"{self._user.name}: {request} is not refused: {result}")
        return response.status_code

    def read_routes(self) -> set[str]:
        """Call every GET route, and return those that responded with success."""
        served = set()
        for route, variants in requests.reads(self._alpha):
            for request in variants:
                response = self.send(request)
                if response.is_success:
                    served.add(route.path_format)
                elif response.status_code == 403:
                    break
        self.send(Request("GET", "/metrics"))
        for node in self._world.cluster.nodes:  # some alarms are known only to the leader
            self.check(
                "cluster status", self._user.send("GET", "cluster/status", node=node).content
            )
        return served

    def write_routes(self) -> None:
        """Try to change `alpha`, to start its jobs, and to save something that would."""
        for _, variants in requests.writes_by_path(self._alpha):
            for request in variants:
                if self.expect_refusal(request, range(400, 500)) == 403:
                    break  # the role lacks the route's permission
        for request in requests.writes_by_body(self._alpha, self._beta):
            self.expect_refusal(request._replace(path=request.path.replace("dry_run=true", "")))
            if "dry_run" in request.path:
                self.expect_refusal(request)
        teams = self._alpha, self._beta
        for document in (requests.documents(*teams) | requests.cluster_documents(*teams)).values():
            self.expect_refusal(Request("POST", "apply", {"documents": [document]}))
        for request in requests.skipping_writes(self._alpha):
            self.send(request)

    def region_routes(self) -> None:
        """Read what regions share, and pose as a region."""
        for route in requests.ROUTES:
            if route.path_format.startswith("/api/v1/regions/-/"):
                if "GET" in (route.methods or ()):
                    self.send(Request("GET", route.path_format))
                else:
                    self.expect_refusal(Request("POST", route.path_format, {}))
        for path in ("jobs", "search?q=canary", "audit", "events/recent"):
            self.send(Request("GET", path))

    def query_history(self) -> None:
        """Read all tables, and ask in natural language."""
        schema = self.send(Request("GET", "sql/schema?facts=true"))
        for table in schema.json()["data"]["tables"] if schema.is_success else ():
            query = {"sql": f"SELECT * FROM {table['name']}", "limit": 10_000}
            assert self.send(Request("POST", "sql", query)).is_success, self.received[-1]
        statistics = "SELECT stats(response)::VARCHAR, stats(job_name)::VARCHAR FROM executions"
        for sql in (statistics, "SUMMARIZE jobs", "PIVOT executions ON job_name GROUP BY status"):
            self.send(Request("POST", "sql", {"sql": sql}))
        self.send(Request("GET", "sql/tables/executions.csv"))
        self.send(Request("POST", "assistant/query", {"input": "which jobs failed today?"}))

    def report(self) -> str:
        """The report of all failures."""
        return self.send(Request("GET", "reports/failures?format=json")).text

    def follow_events(self, last_run: str) -> None:
        """Read the event stream from its beginning up to a run that the user may see."""
        with event_stream(self._user, "?after=0-0") as lines:
            for line in lines:
                if last_run in self.check("the event stream", line):
                    return
        raise AssertionError(f"the event stream ended before the run {last_run}")

    def enter_room(self, room: str) -> bool:
        """Whether the user may join a room of the collaborative editor."""
        url = f"{self._user.next_node().url.replace('http', 'ws', 1)}/api/v1/rooms/{room}"
        try:
            with connect(
                url, additional_headers=self._user.headers, proxy=None, open_timeout=PATIENCE_S
            ):
                return True
        except InvalidStatus as refusal:
            self.check(room, bytes(refusal.response.body))
            return False

    def chat(self, command: str, *, in_teams: bool = False) -> str:
        """The reply to a command in Slack or Microsoft Teams."""
        name = self._user.name

        async def send() -> str:
            url = self._user.next_node().url
            async with httpx.AsyncClient(
                base_url=url, verify=False, trust_env=False, timeout=PATIENCE_S
            ) as client:
                if in_teams:
                    sender = {"from": {"id": "29:x", "name": name, "aadObjectId": name}}
                    response = await chats.from_teams(client, command, **sender)
                else:
                    response = await chats.from_slack(
                        client, chats.slash_command_body(command, name)
                    )
            assert response.is_success, response.text
            return self.check(command, response.content)

        # A busy node replies only that it is still working on the command.
        return wait_for(lambda: "Still working" not in (reply := asyncio.run(send())) and reply)

    def chat_commands(self) -> None:
        ids = self._alpha.ids
        for job in ("alpha/known", ids["job"]):
            for command in ("status", "history", "run", "pause", "resume"):
                self.chat(f"{command} {job}")
        self.chat(f"approve {ids['workflow_run']} sign")
        self.chat(f"reject {ids['workflow_run']} sign", in_teams=True)
        self.chat(f"ack {ids['incident']}")
        for in_teams in (False, True):
            self.chat("status", in_teams=in_teams)
            self.chat("status known", in_teams=in_teams)

    def call_tools(self, calls: Iterable[tuple[str, dict[str, Any]]]) -> list[str]:
        """The results of MCP tools. Whatever a tool plans is confirmed."""
        assistant = Assistant(lambda _: ApiClient(self._leader.url, self._user.key), by_code=True)

        async def call_all() -> list[str]:
            async with mcp.Client(assistant.server()) as client:
                return [await call(client, *tool_call) for tool_call in calls]

        async def call(client: mcp.Client, tool: str, arguments: dict[str, Any]) -> str:
            result = await client.call_tool(tool, arguments)
            text = self.check((tool, arguments), result.content[0].text)
            if not result.is_error and (code := json.loads(text)["answer"].get(CONFIRM)):
                return await call(client, tool, arguments | {CONFIRM: code})
            return text

        return asyncio.run(call_all())

    def mcp_tools(self) -> None:
        ids, job = self._alpha.ids, {"job": "alpha/known"}
        named = {"kind": "job", "name": "alpha/known"}
        crossing = {"documents": [requests.documents(self._alpha, self._beta)["workflow"]]}
        calls = [
            *((tool, {}) for tool in ("list_jobs", "list_runs", "list_findings")),
            *((tool, job) for tool in ("list_runs", "next_runs", "explain_run", "run_job")),
            *((tool, named) for tool in ("get_document", "delete_document")),
            *((tool, crossing) for tool in ("plan_documents", "apply_documents")),
            ("get_document", named | {"kind": "channel"}),
            ("plan_documents", {"documents": [self._alpha.job("known")]}),
            ("get_run", {"run": ids["job_run"]}),
            ("search", {"words": "canary"}),
            ("query_history", {"sql": "SELECT job_name, response FROM executions"}),
            ("describe_tables", {"table": "executions"}),
            ("pause_jobs", {"scope": "namespace:alpha", "length": "1h"}),
            ("resume_jobs", {"pause": ids["pause"]}),
            ("explain_document", {}),
            ("preview_schedule", {"schedule": "@daily"}),
        ]
        assert {tool for tool, _ in calls} == set(TOOLS)
        self.call_tools(calls)

    def chronosctl(self, *arguments: str) -> str:
        url, key = self._user.next_node().url, {"CHRONOS_API_KEY": self._user.key}
        result = CliRunner().invoke(chronosctl, ["--url", url, *arguments], env=key)
        assert result.exception is None or isinstance(result.exception, SystemExit)
        return self.check(arguments, result.output)

    def commands(self) -> None:
        self.chronosctl("job", "list", "-o", "yaml")
        self.chronosctl("job", "get", "alpha/know")  # the hint suggests similar names
        self.chronosctl("job", "run", "alpha/known")


@contextmanager
def event_stream(user: User, query: str = "") -> Iterator[Iterator[str]]:
    url = f"{user.next_node().url}{requests.STREAM}{query}"
    with HTTP.stream("GET", url, headers=user.headers, timeout=PATIENCE_S) as response:
        assert response.status_code == 200
        yield response.iter_lines()


@contextmanager
def alpha_unchanged(world: World) -> Iterator[None]:
    """Assert that nothing in the block changes `alpha`, starts its jobs or sends its data out."""

    def snapshot() -> dict[str, Any]:
        root, node, in_alpha = world.root, world.leader(), "?namespace=alpha&limit=1000"
        index = root.get("cluster/status", node)["applied_index"]
        wait_for(lambda: root.get("cluster/status", node)["history"]["watermark"] >= index)
        runs = root.get(f"executions{in_alpha}", node)["executions"]
        changes = root.get(f"audit{in_alpha}&success=true", node)["records"]
        return {
            "runs": {run["id"] for run in runs},
            "calls": [world.alpha.server.count(path) for path in ("/job", "/fail")],
            # Uses of secrets are logged seconds later, so those of earlier tests may appear.
            # A secret that reached `beta` is found by its canary.
            "changes": [record for record in changes if not record["action"].startswith("use_")],
        }

    before = snapshot()
    yield
    world.beta.run_control_job()
    assert snapshot() == before
    assert not find(world.alpha.canary.all, world.beta.server.received().encode())
