"""An in-process node for tests of console pages, and functions that read and operate a page."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any, cast

from starlette.requests import Request
from starlette.responses import Response
from starlette.types import ASGIApp, Receive, Scope, Send
from streamlit.testing.v1 import AppTest

from app.config.load import load_config
from app.node.status import describe
from engine.model.runs.execution import AttemptOutcome
from engine.raft.pysync.node import PeerStatus
from tests.kit.charts import charts_of
from tests.kit.fixtures.cli import server
from tests.kit.fixtures.pages import pages_of
from tests.kit.panels import panel_texts

if TYPE_CHECKING:
    from app.sdk.chronos_client.types import JobDocument
    from engine.raft.pysync.status import RaftStatus

URL = "http://127.0.0.1:9/run"
BAD_GATEWAY = Response("Bad Gateway", 502)
"""What a proxy returns for a node that does not respond."""
_CHARTS_AND_TABLES = ("plotly_chart", "dataframe", "arrow_table", "table")


class PageNode:
    """A served node and its pages. It records the requests that it receives."""

    def __init__(self) -> None:
        self._requests: list[Request] = []
        self._overrides: dict[tuple[str, str], Response] = {}

    @contextmanager
    def serve(self, folder: Path, **settings: Any) -> Iterator[PageNode]:
        config = load_config(None, {"cluster": {"data_dir": str(folder)}, **settings})
        with server(folder, config, seen=self._recording) as served, pages_of(served.url) as pages:
            self.url, self.api_node = served.url, served.api_node
            self.pages, self.client = pages, pages.client
            self.set_status()
            yield self

    def _recording(self, app: ASGIApp) -> ASGIApp:
        async def record(scope: Scope, receive: Receive, send: Send) -> None:
            self._requests.append(Request(dict(scope)))
            await self._overrides.get((scope["method"], scope["path"]), app)(scope, receive, send)

        return record

    def requests(self, method: str, path: str) -> list[Request]:
        """Return the requests for a path below `/api/v1/`, oldest first."""
        wanted = (method, f"/api/v1/{path}")
        return [sent for sent in self._requests if (sent.method, sent.scope["path"]) == wanted]

    @contextmanager
    def overriding(self, method: str, path: str, response: Response) -> Iterator[None]:
        """Respond in place of a route, for states that an in-process node cannot reach."""
        self._overrides[method, f"/api/v1/{path}"] = response
        try:
            yield
        finally:
            del self._overrides[method, f"/api/v1/{path}"]

    def set_status(self, peers: Sequence[PeerStatus] = (), **fields: Any) -> None:
        """Make the node report the full status of a Raft leader with these peers."""
        api_node = self.api_node

        def status(namespaces: object = None) -> dict[str, Any]:
            index = api_node.store.index
            raft = SimpleNamespace(
                leader="chronos-1",
                term=1,
                commit_index=index,
                applied_index=index,
                last_log_index=index,
                log_entries=index,
                lease_valid=True,
                silence_s=0.0,
                clock_offset_us=0,
                peers=peers,
                is_voter=True,
            )
            described = describe(
                raft=cast("RaftStatus", raft),
                view=api_node.store.view,
                history=api_node.history,
                own_address="chronos-1",
                node_id="chronos-1",
                is_leader=True,
                backfilling=False,
            )
            return {**type(api_node).status(api_node), **described, **fields}

        api_node.status = status

    def create_job(self, name: str, **fields: Any) -> Any:
        """Create a disabled job that calls a URL every night, without retries."""
        job: dict[str, Any] = {
            "name": name,
            "schedule": "30 2 * * *",
            "retry_policy": {"max_attempts": 1},
        }
        job["enabled"] = False
        target = {} if "dispatch" in fields else {"webhook": {"url": URL}}
        return self.client.jobs.create(cast("JobDocument", job | target | fields))

    def start_run(self, job: Any) -> str:
        """Start a run of a job, and return its ID."""
        run = self.client.jobs.trigger(job["id"])["id"]
        self.api_node.begin(run)
        return run

    def finished_run(
        self, job: Any, outcome: AttemptOutcome = AttemptOutcome.FAILED, response: str = ""
    ) -> str:
        """Run a job to its end, and return the ID of the run."""
        run = self.start_run(job)
        is_explained = response and outcome is AttemptOutcome.FAILED
        self.api_node.finish(run, outcome, response, error="HTTP 500" if is_explained else "")
        self.wait_for_history()
        return run

    def wait_for_history(self) -> None:
        assert self.api_node.history.wait_for(self.api_node.store.index, 120)


def texts(app: AppTest) -> str:
    blocks = [*app.markdown, *app.caption, *app.error, *app.code]
    return "\n".join([*(str(block.value) for block in blocks), *panel_texts(app)])


def unescaped_texts(app: AppTest) -> str:
    """Return the page's text without the backslashes that escape Markdown."""
    return texts(app).replace("\\", "")


def buttons(app: AppTest) -> list[str]:
    """Return the labels of the page's buttons, and of the entries of its menus."""
    entries = [entry for menu in app.menu_button for entry in menu.options]
    return [button.label for button in app.button] + entries


def press(app: AppTest, label: str) -> AppTest:
    """Press the button with this label, or else choose it in the first menu that has it."""
    menus = [menu for menu in app.menu_button if label in menu.options]
    if menus and label not in [button.label for button in app.button]:
        return menus[0].click(label).run(timeout=90)
    (button,) = (button for button in app.button if button.label == label)
    return button.click().run(timeout=90)


def field(app: AppTest, label: str) -> Any:
    (match,) = (widget for widget in app.text_input if widget.label == label)
    return match


def assert_rendered(app: AppTest) -> None:
    """Assert that a page shows no error, and that its charts and tables have alternative text."""
    assert [error.value for error in (*app.exception, *app.error)] == []
    drawn = [element for kind in _CHARTS_AND_TABLES for element in app.get(kind)]
    assert [element for element in drawn if not element.proto.alt.strip()] == []
    assert [chart.key for chart in charts_of(app) if not chart.alt.strip()] == []
