"""Opens every page as a viewer and as a user without a role, and checks what it offers."""

from __future__ import annotations

import asyncio
import re
from collections.abc import Iterator
from typing import Any

import httpx
import pytest
from streamlit.testing.v1 import AppTest

from app.feature import features
from tests.kit.access import ADMIN, config_with_auth
from tests.kit.fixtures.cli import server
from tests.kit.fixtures.pages import Pages, pages_of
from tests.kit.page_node import PageNode, buttons, texts
from tests.kit.routes.cases import MODULES
from tests.kit.routes.data import Data
from tests.kit.served import ServedNode
from tests.kit.tables import tables_of

pytestmark = pytest.mark.slow

PASSWORD = "four plain words here"
ALL = [
    *(page for module in MODULES for page in getattr(module, "PAGES", ())),
    *(("jobs.job", {"id": "$job", "job_tab": tab}) for tab in ("Definition", "Versions")),
    ("jobs.job", {"id": "$workflow"}),
    ("replay.replay", {"id": "$run"}),
    ("resources.resources", {"id": "semaphore/default/$resource:semaphore"}),
]
ALL += [
    (name, {})
    for feature in features()
    for module in feature.page_modules()
    if ((name := module.removeprefix("pages.")), {}) not in ALL
]
PERMITTED = re.compile(
    r"(Last|Previous|This|Zoom|Open|All|Compare) .*|Apply range|Earlier|Later|Now|Include today"
    r"|Clear|Clear selection|Refresh|Export|Back to list|Replay|Run simulation|Create key"
    r"|Copy as pandas|Explore|Timeline|Outstanding work|Show precision"
    r"|Analyze one job|Change the plan's options|Show scheduled reports|Refresh every minute"
    r"|Show the runs|Show the detection method|Permalink|New query|Run|Explain|Analyze"
    r"|Show work by day|Explore the runs|Show the event log|\*\*.*|:\w+(-badge)?\[.*"
)
"""The buttons that work for a viewer. The last two patterns open a query, and a run or step."""


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ServedNode]:
    folder = tmp_path_factory.mktemp("node")
    with server(folder, config_with_auth(str(folder))) as served:
        status = PageNode()
        status.api_node = served.api_node
        status.set_status()
        yield served


@pytest.fixture(scope="module")
def filled(node: ServedNode, tmp_path_factory: pytest.TempPathFactory) -> list[Any]:
    """Create data of every kind, and return `ALL` with its placeholders replaced."""

    async def populate() -> Any:
        headers = {"Authorization": f"Bearer {ADMIN}"}
        async with httpx.AsyncClient(
            base_url=node.url, headers=headers, trust_env=False, timeout=60
        ) as client:
            data = Data(node.api_node, client, tmp_path_factory.mktemp("files"), node.url)
            await data.fill(["$calendar", "$backfill", "$comment", "$redrive", "$worker"])
            pages = await data.fill(ALL)
            await data.populate()
            await data.call("users", {"name": "root", "roles": ["admin"]})
            await data.call("jobs/$job", {"description": "a second version"}, "PATCH")
            await data.call("pauses", {"scope": "job:$job"})
            return pages

    return asyncio.run(populate())


def pages_as(node: ServedNode, name: str, *roles: str) -> Iterator[Pages]:
    with pages_of(node.url, ADMIN) as admin:
        admin.client.users.create({"name": name, "roles": [*roles]})
        admin.client.users.set_password(name, {"password": PASSWORD})
        token = admin.client.auth.log_in({"user": name, "password": PASSWORD})["token"]
    with pages_of(node.url, token) as pages:
        yield pages


@pytest.fixture(scope="module")
def viewer(node: ServedNode) -> Iterator[Pages]:
    yield from pages_as(node, "vera", "viewer")


@pytest.fixture(scope="module")
def newcomer(node: ServedNode) -> Iterator[Pages]:
    yield from pages_as(node, "nina")


def actions(app: AppTest) -> set[str]:
    """Return the labels of a page's buttons and table actions, without its links."""
    assert not app.exception
    tables = tables_of(app).values()
    in_tables = {action for table in tables for action in table.data["actions"]}
    parents = {button.label for button in app.button if button.key == "open_parent"}
    reports = (
        name for menu in app.menu_button if menu.key == "report_switch" for name in menu.options
    )
    return {*buttons(app), *in_tables} - {*app.session_state["links"], *parents, *reports}


@pytest.mark.parametrize("index", range(len(ALL)), ids=[name for name, _ in ALL])
def test_a_viewer_is_offered_no_write(viewer: Pages, filled: list[Any], index: int) -> None:
    name, params = filled[index]
    app = viewer.open_logged_in(name, **params)
    assert [label for label in actions(app) if not PERMITTED.fullmatch(label)] == []


def test_a_user_without_a_role_learns_whom_to_ask(newcomer: Pages, filled: list[Any]) -> None:
    for name, params in dict(filled).items():
        app = newcomer.open_logged_in(name, **params)
        assert not actions(app), name
        assert ("root" in texts(app) and "can grant it" in texts(app)) != (
            name == "search.manual"
        ), name


@pytest.mark.parametrize("name", ["overview.overview", "jobs.jobs"])
def test_a_viewer_of_an_empty_namespace_is_not_invited_to_create_jobs(
    node: ServedNode, name: str
) -> None:
    with pages_of(node.url, ADMIN) as admin:
        key = admin.client.keys.create({"name": name, "roles": ["viewer"], "namespaces": ["empty"]})
    with pages_of(node.url, key["secret"]) as pages:
        app = pages.open_logged_in(name)
    assert actions(app) <= {"Export"}
    assert "no jobs that you may see" in texts(app)
