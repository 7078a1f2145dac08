"""Runs the manual's examples of Python jobs in each framework against a real node."""

from __future__ import annotations

import logging
import re
import socket
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from types import ModuleType
from typing import Any

import pytest
import uvicorn
from django.core.wsgi import get_wsgi_application
from fastapi import FastAPI
from starlette.responses import PlainTextResponse
from werkzeug.serving import make_server

from chronos_client import ChronosError, Client, Run, Service, current_run
from chronos_client.asgi import ChronosMiddleware
from tests.kit.cluster import PATIENCE_S, ROOT, cluster, wait_for
from tests.kit.django_settings import django_settings

pytestmark = pytest.mark.slow

PAGE = ROOT / "docs" / "integrations" / "python-sdk.md"
EXAMPLES = {
    text.partition("\n")[0].removeprefix("# "): text
    for text in re.findall(r"```python\n(.*?)```", PAGE.read_text("utf-8"), re.DOTALL)
}
"""The manual's code examples, keyed by their first line."""
KEY = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"


@pytest.fixture(scope="module")
def chronos(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Client]:
    with cluster(tmp_path_factory.mktemp("node"), 1) as nodes, Client(nodes.nodes[0].url) as client:
        yield client


@pytest.fixture
def address(chronos: Client, monkeypatch: pytest.MonkeyPatch) -> Iterator[socket.socket]:
    """Yield a service's listening socket, and set the variables that the examples read."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        monkeypatch.setenv("CHRONOS_URL", ",".join(chronos.nodes))
        monkeypatch.setenv("BILLING_KEY", KEY)
        monkeypatch.setenv("BILLING_URL", url_of(listener))
        yield listener


def url_of(listener: socket.socket) -> str:
    return f"http://127.0.0.1:{listener.getsockname()[1]}"


def module(monkeypatch: pytest.MonkeyPatch, name: str, example: str) -> ModuleType:
    """Load an example as an importable module."""
    loaded = ModuleType(name)
    monkeypatch.setitem(sys.modules, name, loaded)
    exec(compile(EXAMPLES[example], example, "exec"), vars(loaded))
    return loaded


@contextmanager
def asgi(app: Any, listener: socket.socket) -> Iterator[None]:
    server = uvicorn.Server(uvicorn.Config(app, log_config=None, ws="none"))
    thread = threading.Thread(target=server.run, args=([listener],), daemon=True)
    thread.start()
    yield
    server.should_exit = True
    thread.join()


@contextmanager
def wsgi(app: Any, listener: socket.socket) -> Iterator[None]:
    port = listener.getsockname()[1]
    server = make_server("127.0.0.1", port, app, threaded=True, fd=listener.fileno())
    threading.Thread(target=server.serve_forever, daemon=True).start()
    yield
    server.shutdown()


def fastapi_example(monkeypatch: pytest.MonkeyPatch) -> Any:
    return asgi, module(monkeypatch, "main", "FastAPI, Starlette").app


def flask_example(monkeypatch: pytest.MonkeyPatch) -> Any:
    return wsgi, module(monkeypatch, "main", "Flask").app


def django_example(monkeypatch: pytest.MonkeyPatch) -> Any:
    variables = vars(module(monkeypatch, "shop_settings", "Django: settings.py"))
    settings = {name: value for name, value in variables.items() if name.isupper()}
    with django_settings(**settings):
        return wsgi, get_wsgi_application()


@pytest.mark.parametrize("framework", [fastapi_example, flask_example, django_example])
def test_a_function_is_registered_and_called(
    framework: Callable[[pytest.MonkeyPatch], Any],
    chronos: Client,
    address: socket.socket,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    service = module(monkeypatch, "jobs", "jobs.py").service
    serve, app = framework(monkeypatch)
    with closing(service), serve(app, address):
        (job,) = wait_for(lambda: service_jobs(chronos, address))
        assert (job["name"], job["enabled"], job["timezone"]) == (
            "close-books",
            True,
            "Europe/Berlin",
        )
        run = chronos.jobs.trigger(job["id"], wait="60s")
        assert (run["status"], run["response"]) == (
            "success",
            'three accounts\n3 of 3 (100%)\n{"closed": 3}',
        )


def service_jobs(chronos: Client, address: socket.socket) -> list[Any]:
    """Return the jobs whose webhook points to `address`."""
    jobs = [
        chronos.jobs.read(summary["id"]) for summary in chronos.jobs.list(tag=["service:billing"])
    ]
    return [job for job in jobs if job["webhook"]["url"].startswith(url_of(address))]


@pytest.fixture
def billing(chronos: Client, address: socket.socket) -> Iterator[Service]:
    service = Service("shop", key=KEY, url=url_of(address), client=chronos, guards=["/own"])
    with closing(service):
        yield service


def test_a_long_job_reports_progress_and_its_result(
    chronos: Client, address: socket.socket, billing: Service, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("chronos_client.asgi.PATIENCE_S", 0.1)
    seen = threading.Event()

    @billing.job(schedule="@yearly")
    def long(run: Run) -> str:
        run.progress(1, 4, "half way")
        assert seen.wait(PATIENCE_S)
        run.log("and on")
        return "done"

    @billing.job(schedule="@yearly", retry_policy={"max_attempts": 1})
    async def failing() -> None:
        await current_run_is_known()
        raise OSError("disk full")

    async def current_run_is_known() -> None:
        assert current_run().attempt == 1

    with asgi(ChronosMiddleware(FastAPI(), billing), address):
        billing.register()
        run = chronos.jobs.trigger("default/long")
        output = wait_for(lambda: chronos.executions.read(run["id"])["response"])
        assert output == "1 of 4 (25%): half way"
        progress = chronos.executions.read(run["id"])["progress"]
        assert progress is not None
        assert (progress["share"], progress["note"]) == (0.25, "half way")
        assert progress["ends_at"] > chronos.executions.read(run["id"])["started_at"]
        seen.set()
        ended = wait_for(lambda: ended_run(chronos, run["id"]))
        assert (ended["status"], ended["response"]) == (
            "success",
            "1 of 4 (25%): half way\nand on\ndone",
        )
        failed = chronos.jobs.trigger("default/failing", wait="60s")
        assert failed["status"] == "failed"
        assert "OSError: disk full" in failed["response"] + failed["error"]


def ended_run(chronos: Client, run: str) -> Any:
    execution = chronos.executions.read(run)
    return execution if execution["completed_at"] else None


def test_a_custom_route_hands_its_run_to_another_process(
    chronos: Client, address: socket.socket, billing: Service
) -> None:
    app = FastAPI()
    tickets: list[str] = []

    @app.post("/own/route")
    def route() -> PlainTextResponse:
        tickets.append(current_run().ticket)
        return PlainTextResponse("later", 202)

    app.add_middleware(ChronosMiddleware, service=billing)
    with asgi(app, address):
        billing.register()
        webhook: Any = {
            "url": f"{url_of(address)}/own/route",
            "method": "POST",
            "signing_keys": ["${secret:shop-signing-key}"],
            "accepted": {"timeout": "1m"},
        }
        chronos.jobs.create({"name": "own", "schedule": "@yearly", "webhook": webhook})
        run = chronos.jobs.trigger("default/own")
        wait_for(lambda: tickets)
        with billing.resume(tickets[0]) as resumed:
            resumed.log("at work")
        ended = wait_for(lambda: ended_run(chronos, run["id"]))
        assert ended["status"] == "success"
        assert ended["response"].endswith("at work")  # the report may arrive before the response


def test_the_latest_build_defines_the_jobs(chronos: Client) -> None:
    def replica(build: int, *jobs: tuple[str, str]) -> Service:
        service = Service("mill", key=KEY, url="http://127.0.0.1:9", client=chronos, build=build)
        for name, schedule in jobs:
            service.job(schedule=schedule, name=name)(lambda: None)
        return service

    def jobs() -> dict[str, tuple[str, bool]]:
        listed = chronos.jobs.list(tag=["service:mill"])
        return {job["name"]: (job["schedule"], job["enabled"]) for job in listed}

    old, new = replica(1, ("grind", "@daily"), ("rest", "@daily")), replica(2, ("grind", "@hourly"))
    starts = [threading.Thread(target=old.register) for _ in range(4)]
    for start in starts:
        start.start()
    for start in starts:
        start.join()
    assert jobs() == {"grind": ("@daily", True), "rest": ("@daily", True)}
    new.register()
    old.register()
    assert jobs() == {"grind": ("@hourly", True), "rest": ("@daily", False)}
    replica(3, ("grind", "@hourly"), ("rest", "@weekly")).register()
    assert jobs() == {"grind": ("@hourly", True), "rest": ("@weekly", True)}
    chronos.jobs.disable("default/rest")
    replica(4, ("grind", "@hourly"), ("rest", "@weekly")).register()
    assert jobs()["rest"] == ("@weekly", False), "people disabled it"


def test_a_job_that_the_service_does_not_own_is_not_changed(chronos: Client) -> None:
    chronos.jobs.create(
        {"name": "taken", "schedule": "@daily", "webhook": {"url": "http://a.test"}}
    )
    service = Service("mill", key=KEY, url="http://127.0.0.1:9", client=chronos)
    service.job(schedule="@hourly", name="taken")(lambda: None)
    with pytest.raises(ChronosError, match="default/taken does not belong to the service mill"):
        service.register()
    assert chronos.jobs.read("default/taken")["schedule"] == "@daily"


def test_the_example_of_the_client_runs(
    chronos: Client, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setenv("CHRONOS_URL", ",".join(chronos.nodes))
    webhook: Any = {"url": "http://127.0.0.1:9/"}
    tags = {"team": "data"}
    chronos.jobs.create(
        {"name": "a", "schedule": "@daily", "webhook": webhook, "tags": tags, "enabled": False}
    )
    module(monkeypatch, "example", "from chronos_client import Client, NotFound")
    assert re.fullmatch(r"a None\n.*nightly-load.*\n", capsys.readouterr().out)


def test_the_test_clock_example_passes(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("BILLING_KEY", KEY)
    with closing(module(monkeypatch, "jobs", "jobs.py").service):
        test = module(monkeypatch, "test_jobs", "test_jobs.py")
        test.test_the_books_are_closed_each_night()


@pytest.mark.parametrize("patience_s", [0, PATIENCE_S])
def test_a_function_reports_its_whole_log_its_outputs_and_its_traceback(
    chronos: Client,
    address: socket.socket,
    billing: Service,
    monkeypatch: pytest.MonkeyPatch,
    patience_s: float,
) -> None:
    monkeypatch.setattr("chronos_client.asgi.PATIENCE_S", patience_s)
    lines = [f"line {number} {'x' * 90}" for number in range(12_000)]

    @billing.job(schedule="@yearly", retry_policy={"max_attempts": 1})
    def load(run: Run) -> None:
        for line in lines:
            run.log(line)
        run.output("rows", 0)
        run.warn("the source is empty")
        raise OSError("no line")

    with asgi(ChronosMiddleware(FastAPI(), billing), address):
        billing.register()
        run = chronos.executions.read(chronos.jobs.trigger("default/load", wait="60s")["id"])
    assert (run["status"], run["error"]) == ("failed", "OSError: no line")
    assert (run["metrics"], run["warnings"]) == ({"rows": 0}, ["the source is empty"])
    log = chronos.http.get(f"{chronos.nodes[0]}/api/v1/executions/{run['id']}/logs/download").text
    assert log.splitlines()[: len(lines) + 1] == [*lines, "Traceback (most recent call last):"]


@pytest.mark.parametrize("has_outputs", [False, True])
@pytest.mark.parametrize("patience_s", [0, PATIENCE_S])
def test_records_of_logging_reach_the_log_but_not_the_result(
    chronos: Client,
    address: socket.socket,
    billing: Service,
    monkeypatch: pytest.MonkeyPatch,
    patience_s: float,
    has_outputs: bool,
) -> None:
    monkeypatch.setattr("chronos_client.asgi.PATIENCE_S", patience_s)

    @billing.job(schedule="@yearly", success_condition="response.json.rows == 3")
    def count(run: Run) -> dict[str, int]:
        logging.getLogger("shop").warning("%d rows are late", 2)
        if has_outputs:
            run.output("rows", 3)
        return {"rows": 3}

    with asgi(ChronosMiddleware(FastAPI(), billing), address):
        billing.register()
        run = chronos.jobs.trigger("default/count", wait="60s")
    assert run["status"] == "success"
    log = chronos.http.get(f"{chronos.nodes[0]}/api/v1/executions/{run['id']}/logs/download").text
    assert log.splitlines() == ["WARNING shop: 2 rows are late", '{"rows": 3}']
