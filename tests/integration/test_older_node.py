"""Tests that the current CLI and console work with nodes of the previous release."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import closing

import pytest
from typer.testing import CliRunner

from app.cli.main import app
from app.client.api import ApiClient
from tests.kit.fixtures.cli import server
from tests.kit.fixtures.pages import Pages
from tests.kit.older import FirstReleaseMiddleware
from tests.kit.page_node import press
from tests.kit.tables import table_of

JOBS = """
- {name: a, schedule: "30 2 * * *", webhook: {url: "http://127.0.0.1:9/"}}
- {name: b, schedule: "@hourly", webhook: {url: "http://127.0.0.1:9/"}}
"""


@pytest.fixture(scope="module")
def url(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    with server(tmp_path_factory.mktemp("node"), seen=FirstReleaseMiddleware) as served:
        assert chronosctl(served.url, "job", "create", "-f", "-", stdin=JOBS)[0] == 0
        yield served.url


def chronosctl(url: str, *arguments: str, stdin: str = "") -> tuple[int, str]:
    done = CliRunner().invoke(app, ["--url", url, *arguments], input=stdin)
    return done.exit_code, done.output


def test_job_files_are_diffed_and_applied(url: str) -> None:
    changed = JOBS.replace("@hourly", "@daily") + JOBS.splitlines()[1].replace("name: a", "name: c")
    difference = chronosctl(url, "job", "diff", "-f", "-", stdin=changed)
    assert difference[0] == 1
    assert "+schedule: '@daily'" in difference[1]
    dry = chronosctl(url, "job", "apply", "--dry-run", "-f", "-", stdin=changed)
    assert dry == (
        0,
        "default/a unchanged\ndefault/b would be updated\ndefault/c would be created\n",
    )
    done = chronosctl(url, "job", "apply", "-f", "-", stdin=changed)
    assert done == (0, "default/a unchanged\ndefault/b updated\ndefault/c created\n")
    assert chronosctl(url, "job", "diff", "-f", "-", stdin=changed) == (0, "")


def test_calendars_are_applied(url: str) -> None:
    words = ("config", "calendar", "apply", "-f", "-")
    assert chronosctl(url, *words, stdin="name: office") == (0, "office created\n")
    assert "office updated" in chronosctl(url, *words, stdin="{name: office, weekend: [SUN]}")[1]


@pytest.mark.parametrize(
    ("given", "told"),
    [(("job", "next", "default/a", "--past", "2"), "Every day at 02:30"), (("batch",), " fires: ")],
)
def test_responses_with_fewer_fields_are_shown(url: str, given: tuple[str, ...], told: str) -> None:
    code, text = chronosctl(url, *given)
    assert code == 0
    assert told in text


@pytest.mark.slow
@pytest.mark.parametrize(
    ("page", "params"),
    [
        ("jobs.jobs", {}),
        ("jobs.job", {"id": "default/a", "job_tab": "Runs", "runs_view": "Troubleshoot"}),
    ],
)
def test_pages_render(url: str, page: str, params: dict[str, str]) -> None:
    with closing(ApiClient(url)) as client:
        app_test = Pages(client).open(page, **params)
        assert not app_test.exception
        assert not app_test.error


def test_the_tag_selector_works_when_the_node_lists_no_tags(url: str) -> None:
    with closing(ApiClient(url)) as client:
        app_test = Pages(client).open("jobs.jobs", jobs_state="paused")
        app_test.selectbox(key="pause_kind").set_value("tag").run()
        assert not app_test.exception
        assert app_test.selectbox(key="pause_tag").options == []


def test_bulk_actions_work(url: str) -> None:
    with closing(ApiClient(url)) as client:
        jobs = [client.jobs.read("default/a"), client.jobs.read("default/b")]
        table = table_of(Pages(client).open("jobs.jobs"), "jobs")
        press(table.act("Enable", *(job["id"] for job in jobs)), "Enable · 2 jobs")
        assert [client.jobs.read(job["id"])["enabled"] for job in jobs] == [True, True]
        assert not Pages(client).open_part("jobs.bulk", "undoable_changes").exception
