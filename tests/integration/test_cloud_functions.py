"""Tests for calling cloud functions as documented, against fakes that check auth."""

from __future__ import annotations

import json
import threading
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest
from msgspec import UNSET, structs

from engine.core.clock import SystemClock
from engine.dispatch.dispatcher import WorkerLimits
from engine.dispatch.secrets.resolver import Resolver
from engine.dispatch.worker import Worker
from engine.model.connection import Connection
from engine.model.runs.execution import AttemptOutcome, AttemptResult
from tests.kit.cluster import wait_for
from tests.kit.engine.http_bench import request, working
from tests.kit.features.workers import ReversingCallbacks
from tests.kit.jobs import SECOND
from tests.kit.servers.clouds import CLIENT, RESOURCE, SECRET, Clouds

KEY = "canary-function-key"


@pytest.fixture
def clouds() -> Iterator[Clouds]:
    fake = Clouds()
    yield fake
    fake.stop()


@contextmanager
def functions(lets_in: Callable[[str, Mapping[str, str]], bool]) -> Iterator[str]:
    """Serve an authenticated function app and yield its URL.

    Requests to `/orchestrators` start a long-running operation.
    """
    states = ["Pending", "Running", "Completed"]

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            self.rfile.read(int(self.headers.get("Content-Length") or 0))
            if not lets_in(url, self.headers):
                self.say(401, {})
            elif self.path.startswith("/api/orchestrators/"):
                self.say(202, {"id": "7"}, f"{url}/runtime/webhooks/durabletask/instances/7?code=k")
            else:
                self.say(200, {"path": self.path})

        def do_GET(self) -> None:
            assert self.path == "/runtime/webhooks/durabletask/instances/7?code=k"
            state = states.pop(0)
            self.say(200 if state == "Completed" else 202, {"runtimeStatus": state})

        def say(self, status: int, payload: dict[str, str], location: str = "") -> None:
            body = json.dumps(payload).encode()
            self.send_response(status)
            self.send_header("Content-Length", str(len(body)))
            if location:
                self.send_header("Location", location)
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *_: object) -> None:
            pass

    server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    url = f"http://127.0.0.1:{server.server_port}"
    threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
    yield url
    server.shutdown()
    server.server_close()


def bearer(headers: Mapping[str, str]) -> str:
    return headers.get("Authorization", "").removeprefix("Bearer ")


def test_a_google_service_is_called_with_a_service_account_token(clouds: Clouds) -> None:
    def lets_in(url: str, headers: Mapping[str, str]) -> bool:
        return clouds.calls(bearer(headers), url)

    with functions(lets_in) as url:
        server = Connection(url, password=clouds.account(), auth="google")
        with working(server) as bench:
            assert bench.run(url="/weekly").outcome is AttemptOutcome.SUCCESS
            bench.server = server._replace(audience="https://other.run.app")
            assert bench.run("exe_2", url="/weekly").status_code == 401


def test_a_google_function_is_called_with_its_audience(clouds: Clouds) -> None:
    def lets_in(url: str, headers: Mapping[str, str]) -> bool:
        return clouds.calls(bearer(headers), f"{url}/nightly")

    with functions(lets_in) as url:
        account = {"password": clouds.account(), "audience": f"{url}/nightly"}
        with working(Connection(f"{url}/nightly", auth="google", **account)) as bench:
            assert bench.run(url="").outcome is AttemptOutcome.SUCCESS, bench.results[0].error


def test_an_azure_function_accepts_a_key_or_an_application_token(clouds: Clouds) -> None:
    def lets_in(_: str, headers: Mapping[str, str]) -> bool:
        return headers.get("x-functions-key") == KEY or bearer(headers) in clouds.tokens

    with functions(lets_in) as url:
        by_key = Connection(f"{url}/api", "x-functions-key", KEY, auth="header")
        with working(by_key) as bench:
            result = bench.run(url="/stock")
            assert json.loads(result.response) == {"path": "/api/stock"}
            assert KEY not in result.trace
            login = {
                "token_url": f"{clouds.url}/tenant/oauth2/v2.0/token",
                "scope": f"{RESOURCE}/.default",
            }
            bench.server = Connection(f"{url}/api", CLIENT, SECRET, auth="azure", **login)
            assert bench.run("exe_2", url="/stock").outcome is AttemptOutcome.SUCCESS


def test_an_orchestration_is_polled_until_it_completes() -> None:
    def lets_in(_: str, headers: Mapping[str, str]) -> bool:
        return headers.get("x-functions-key") == KEY

    results: list[AttemptResult] = []
    with functions(lets_in) as url:
        server = Connection(f"{url}/api", "x-functions-key", KEY, auth="header")
        worker = Worker(
            limits=WorkerLimits(),
            clock=SystemClock(),
            may_send=lambda: True,
            on_results=results.extend,
            resolver=Resolver(open_connection=lambda _: server, callbacks=ReversingCallbacks()),
        )
        worker.start()
        try:
            orchestrator = {"connection": "shop", "url": "/orchestrators/restock"}
            run = request("exe_1", webhook={**orchestrator, "accepted": {"timeout": "3h"}})
            worker.submit([run])
            for count in range(1, 4):  # one iteration per poll that the log would schedule
                wait_for(lambda asked=count: len(results) == asked)
                assert results[-1].lease is not UNSET
                execution = structs.replace(run.execution, lease=results[-1].lease)
                worker.submit([structs.replace(run, execution=execution)])
            wait_for(lambda: len(results) == 4)
        finally:
            worker.stop(SECOND)
    assert (results[-1].outcome, results[-1].lease) == (AttemptOutcome.SUCCESS, UNSET)
    assert "code=k" not in results[1].trace
