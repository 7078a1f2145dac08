"""Tests of single sign-on from the CLI and the console, over real connections."""

from __future__ import annotations

import threading
import webbrowser
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import httpx
import pytest
import typer
from starlette.applications import Starlette
from typer.testing import CliRunner

from app.cli import sso
from app.cli.main import app
from app.client.api import ApiClient
from app.console.cookie import session_cookie_name
from app.console.sso import BEGIN, END, ROUTES
from tests.kit.provider import node_with_provider, submit_login_form

# The provider's libraries emit warnings in their own threads.
pytestmark = pytest.mark.filterwarnings("ignore")


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    with node_with_provider(tmp_path_factory.mktemp("sso")) as served:
        yield served.url


def follow_login(url: str, user: str) -> httpx.Response:
    """Follow redirects like a browser, logging in as a user, and return the final page."""
    with httpx.Client(trust_env=False) as browser:
        response = browser.get(url)
        while response.is_redirect:
            url = response.headers["location"]
            at_provider = "/oauth2/authorize" in url
            response = browser.get(submit_login_form(url, user) if at_provider else url)
        return response


@pytest.mark.slow
def test_the_cli_logs_in_through_a_browser(
    node: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    pages: list[str] = []

    def browser(user: str) -> None:
        def visit(url: str) -> None:
            thread = threading.Thread(target=lambda: pages.append(follow_login(url, user).text))
            thread.start()
            thread.join(10)

        monkeypatch.setattr(webbrowser, "open", visit)

    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    command = ["--url", node, "login", "--sso", "--browser"]
    browser("ann")
    result = CliRunner().invoke(app, command)
    assert "ann is logged in" in result.output, result
    assert "You are logged in" in pages[0]
    listed = CliRunner().invoke(app, ["--url", node, "access", "can-i", "job:delete"])
    assert listed.output.endswith("yes\n")
    browser("eve")
    refused = CliRunner().invoke(app, command)
    assert refused.exit_code == 1
    assert "local account" in pages[1]
    assert "local account" in refused.output


def test_the_cli_without_a_browser_accepts_a_pasted_code(
    node: str, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    def typed(*_: object, **__: object) -> str:
        page = follow_login(capsys.readouterr().err.split()[-1], "ann").text
        return page.partition("<code>")[2].partition("</code>")[0] + " "

    monkeypatch.setattr(typer, "prompt", typed)
    with closing(ApiClient(node)) as client:
        assert sso.log_in(client, by_browser=False)["user"] == "ann"


@pytest.mark.slow
async def test_the_console_gets_a_session_in_a_cookie(
    node: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("CHRONOS_URL", node)
    console = httpx.ASGITransport(app=Starlette(routes=list(ROUTES)))
    async with httpx.AsyncClient(transport=console, base_url="http://localhost:8501") as browser:
        referer = {"Referer": "http://localhost:8501/jobs?jobs_q=processor&sso=stale"}
        await browser.get(BEGIN, headers=referer)
        refused = await browser.get(f"{END}?error=taken")
        assert refused.headers["location"] == "/jobs?jobs_q=processor&sso=taken"
        begun = await browser.get(BEGIN, headers=referer)
        assert begun.status_code == 303
        async with httpx.AsyncClient(trust_env=False) as provider_client:
            to_provider = (await provider_client.get(begun.headers["location"])).headers["location"]
            back = (await provider_client.get(submit_login_form(to_provider, "ann"))).headers[
                "location"
            ]
        assert back.startswith(f"http://localhost:8501{END}?code=")
        home = await browser.get(back)
        assert home.headers["location"] == "/jobs?jobs_q=processor"
        with closing(ApiClient(node, browser.cookies[session_cookie_name(node)].strip('"'))) as ann:
            assert ann.jobs.list().first()["total"] == 0
        for address in (back, f"{END}?error=nonsense", END):
            assert (await browser.get(address)).headers["location"] == "../?sso=stale"
        refused = await browser.get(f"{END}?error=taken")
        assert refused.headers["location"] == "../?sso=taken"
