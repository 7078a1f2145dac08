"""Tests that every page renders and gives its charts and tables alternative text.

Each feature lists its pages in the `PAGES` of its `cases.py`. The pages that analyse a long history
are in `test_pages.py`.
"""

from __future__ import annotations

import ast
import asyncio
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import httpx
import pytest

from tests.kit.page_node import (
    PageNode,
    assert_rendered,
    press,
    texts,
)
from tests.kit.routes.cases import MODULES
from tests.kit.routes.data import Data
from tests.kit.tables import table_of

ROOT = Path(__file__).parents[3]
ALL = [page for module in MODULES for page in getattr(module, "PAGES", ())]
"""Pages and their URL parameters, with the placeholders of `Data`."""


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[PageNode]:
    with PageNode().serve(tmp_path_factory.mktemp("node")) as node:
        yield node


@pytest.fixture(scope="module")
def filled(node: PageNode, tmp_path_factory: pytest.TempPathFactory) -> list[Any]:
    """Create data of every kind, and return `ALL` with its placeholders replaced."""

    async def populate() -> Any:
        async with httpx.AsyncClient(base_url=node.url, trust_env=False, timeout=60) as client:
            data = Data(
                node.api_node, client, tmp_path_factory.mktemp("files"), "http://127.0.0.1:9"
            )
            await data.fill(["$calendar", "$backfill", "$comment", "$redrive", "$worker"])
            pages = await data.fill(ALL)
            await data.populate()
            return pages

    return asyncio.run(populate())


@pytest.mark.parametrize("index", range(len(ALL)), ids=[name for name, _ in ALL])
def test_a_page_renders_without_errors_and_describes_its_charts_and_tables(
    node: PageNode, filled: list[Any], index: int
) -> None:
    name, params = filled[index]
    assert_rendered(node.pages.open(name, **params))


@pytest.mark.parametrize("name", ["jobs.job", "executions.execution"])
def test_detail_page_without_an_id_points_to_the_list(node: PageNode, name: str) -> None:
    app = node.pages.open(name)
    assert not app.exception
    assert "Open one from" in texts(app)


@pytest.mark.usefixtures("filled")
def test_pause_tag_is_chosen_from_a_list(node: PageNode) -> None:
    node.create_job("tagged", tags={"team": "data"})
    app = node.pages.open("jobs.jobs", jobs_state="paused")
    app.selectbox(key="pause_kind").set_value("tag").run()
    app.selectbox(key="pause_tag").set_value("team:data").run()
    press(app, "Pause for 1 hour")
    assert "tag:team=data" in [pause["scope"] for pause in node.client.pauses.list()["pauses"]]
    assert "tag team:data" in table_of(app, "pauses")["Scope"]


@pytest.mark.convention
def test_every_chart_and_table_call_passes_alt_text() -> None:
    silent = [
        f"{file.name}:{call.lineno}"
        for folder in ("pages", "app/console")
        for file in (ROOT / folder).rglob("*.py")
        for call in ast.walk(ast.parse(file.read_text(encoding="utf-8")))
        if isinstance(call, ast.Call)
        and isinstance(call.func, ast.Attribute)
        and (call.func.attr.endswith("_chart") or call.func.attr in ("dataframe", "table"))
        and ast.unparse(call.func.value) not in ("descriptions", "figures")  # these draw nothing
        and "alt" not in {keyword.arg for keyword in call.keywords}
    ]
    assert silent == []
