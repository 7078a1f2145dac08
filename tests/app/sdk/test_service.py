"""Tests for how an SDK service handles Chronos's requests in any web framework."""

from __future__ import annotations

import asyncio
import io
import json
import logging
import subprocess
import sys
import threading
import time
from base64 import b64encode
from pathlib import Path
from types import ModuleType
from typing import Any

import httpx
import pytest
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from django.core.cache.backends.locmem import LocMemCache
from django.http import HttpResponse
from django.test import Client as Caller
from django.urls import path

from chronos_client import Client, Run, Service, current_run
from chronos_client.memory import Answer
from chronos_client.signatures import AGE_S_MAX
from chronos_client.stores import FileStore, MemoryStore, Store
from chronos_client.wsgi import ChronosMiddleware
from engine.core.clock import SECOND_US
from engine.dispatch.credentials.signing import webhook_lines
from tests.kit.cluster import ROOT, wait_for
from tests.kit.django_settings import django_settings

OWNER = Ed25519PrivateKey.generate()
SECRET, OTHER = (f"whsec_{b64encode(text * 8).decode()}" for text in (b"one", b"two"))
PRIVATE = f"whsk_{b64encode(OWNER.private_bytes_raw()).decode()}"
PUBLIC = f"whpk_{b64encode(OWNER.public_key().public_bytes_raw()).decode()}"


def signed(run: str = "exe_1", key: str = SECRET, body: bytes = b"", age_s: int = 0) -> Any:
    """Return request headers signed by Chronos's own signing code."""
    now_us = int(time.time() - age_s) * SECOND_US
    return dict(line.split(": ", 1) for line in webhook_lines((key,), run, now_us, body))


def run_to_completion(service: Service, path: str = "/chronos/pay", **options: Any) -> Answer:
    """Send a request to the service, wait for its run to end, and return the response."""
    met = service.receive(path, signed(**options), options.get("body", b""))
    if isinstance(met, Run):
        work = service.begin(path, met)
        assert work is not None
        work.result(60)
        return met.answer()
    return met


@pytest.fixture(params=["memory", "file", "django"])
def store(request: pytest.FixtureRequest, tmp_path: Path) -> Store:
    if request.param == "django":
        return LocMemCache(str(tmp_path), {})  # type: ignore[no-any-return]
    return MemoryStore() if request.param == "memory" else FileStore(tmp_path / "runs")


def test_run_takes_effect_once_and_is_retried_after_a_failure(store: Store) -> None:
    service, paid, is_broken = Service("bank", key=SECRET, store=store), [], [True]

    @service.job(schedule="@daily", body='{"sum": 3}')
    def pay(run: Run) -> str:
        if is_broken.pop():
            raise OSError("no line")
        paid.append((run.id, run.json()["sum"]))
        is_broken.append(False)
        return "paid"

    is_broken.insert(0, False)
    body = b'{"sum": 3}'
    assert run_to_completion(service, body=body)[:2] == (500, "OSError: no line")
    assert [run_to_completion(service, body=body)[:2] for _ in range(3)] == [(200, "paid")] * 3
    assert paid == [("exe_1", 3)]
    run_to_completion(service, run="exe_2", body=body)
    assert len(paid) == 2


def test_run_in_progress_is_not_started_again(store: Store) -> None:
    service = Service("bank", key=SECRET, store=store)
    service.job(schedule="@daily", name="pay")(lambda: None)
    assert isinstance(service.receive("/chronos/pay", signed(), b""), Run)
    refused = service.receive("/chronos/pay", signed(), b"")
    assert isinstance(refused, Answer)
    assert (refused.status, dict(refused.headers)["Retry-After"]) == (409, "10")


@pytest.mark.parametrize(
    ("how", "more", "why"),
    [
        ({"key": OTHER}, {}, "matches none"),
        ({"body": b"x"}, {}, "matches none"),
        ({"age_s": AGE_S_MAX + 5}, {}, "too old"),
        ({}, {"webhook-timestamp": "soon"}, "no signature"),
        ({}, {"webhook-id": ""}, "no signature"),
    ],
)
def test_request_without_a_valid_signature_is_rejected(
    how: dict[str, Any], more: dict[str, str], why: str
) -> None:
    service = Service("bank", key=[SECRET, PUBLIC])
    service.job(schedule="@daily", name="pay")(lambda: None)
    refused = service.receive("/chronos/pay", signed(**how) | more, b"")
    assert isinstance(refused, Answer)
    assert refused.status == 401
    assert why in refused.body


def test_public_key_is_enough_to_verify_requests() -> None:
    service = Service("bank", key=PUBLIC)

    @service.job(schedule="@daily")
    async def pay() -> str:
        return "well"

    assert run_to_completion(service, key=PRIVATE)[:2] == (200, "well")


def test_unknown_function_gets_503_since_another_replica_may_have_it() -> None:
    response = run_to_completion(Service("bank", key=SECRET), "/chronos/gone")
    assert (response.status, response.body) == (503, "bank has no function gone")


def test_service_needs_a_key_and_one_function_per_job() -> None:
    for key, message in (("", "a signing key must be whsec_"), ([], "has no signing key")):
        with pytest.raises(ValueError, match=message):
            Service("bank", key=key)
    service = Service("bank", key=SECRET)
    service.job(schedule="@daily", name="pay")(lambda: None)
    with pytest.raises(ValueError, match="two functions"):
        service.job(schedule="@daily", name="pay")(lambda: None)


def test_a_guarded_route_is_called_once_and_by_chronos_only() -> None:
    called: list[str] = []

    def application(environ: Any, start_response: Any) -> list[bytes]:
        called.append(current_run().id + environ["wsgi.input"].read().decode())
        start_response("201 Created", [("Content-Type", "text/html")])
        return [b"<p>", b"made"]

    service = Service("bank", key=SECRET, guards=["/own/"])
    guarded = ChronosMiddleware(application, service)
    responses: list[Any] = []

    def ask(headers: dict[str, str]) -> bytes:
        environ = {
            f"HTTP_{name.upper().replace('-', '_')}": value for name, value in headers.items()
        }
        environ |= {"PATH_INFO": "/own/route", "CONTENT_LENGTH": "1"}
        chunks = guarded(
            environ | {"wsgi.input": io.BytesIO(b"!")}, lambda *said: responses.append(said)
        )
        return b"".join(chunks)

    assert b"no signature" in ask({})
    assert [ask(signed(body=b"!")) for _ in range(2)] == [b"<p>made"] * 2
    assert called == ["exe_1!"]
    assert [line for line, _ in responses] == ["401 Unauthorized", "201 Created", "201 Created"]
    assert dict(responses[2][1])["Content-Type"] == "text/html"


def test_replica_reports_the_result_of_a_run_in_another_process(tmp_path: Path) -> None:
    reported: list[tuple[str, Any]] = []

    def answer(request: httpx.Request) -> httpx.Response:
        if request.url.host == "gone":
            raise httpx.ConnectError("refused")
        assert request.headers["X-Chronos-Token"] == "t"
        reported.append((request.url.path, json.loads(request.content)))
        return httpx.Response(200, json={"data": {}})

    http = httpx.Client(transport=httpx.MockTransport(answer))
    store = FileStore(tmp_path / "runs")
    running, replica = (
        Service("bank", key=SECRET, store=store, client=Client("http://node", http=http))
        for _ in range(2)
    )
    for service in (running, replica):
        service.job(schedule="@daily", name="pay")(lambda: "paid")
    first = running.receive("/chronos/pay", signed(), b"")
    callback = {"X-Chronos-Callback": "http://gone/api/v1/executions/exe_1", "X-Chronos-Token": "t"}
    repeated = replica.receive("/chronos/pay", signed() | callback, b"")
    assert isinstance(repeated, Answer)
    assert repeated.status == 202
    assert isinstance(first, Run)
    work = running.begin("/chronos/pay", first)
    assert work is not None
    work.result(60)
    wait_for(lambda: reported)
    result = {"status": "success", "output": "paid"}
    assert reported == [("/api/v1/executions/exe_1/complete", result)]


def test_django_view_is_called_once_and_needs_no_csrf_token(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    def view(request: Any) -> HttpResponse:
        called.append(current_run().id + request.body.decode())
        return HttpResponse("made", status=201)

    called: list[str] = []
    site: Any = ModuleType("bank_site")
    site.service = Service("bank", key=SECRET, guards=["/own/"])
    site.urlpatterns = [path("own/route", view)]
    monkeypatch.setitem(sys.modules, "bank_site", site)
    checks_tokens = "django.middleware.csrf.CsrfViewMiddleware"
    middleware = ["chronos_client.django.ChronosMiddleware", checks_tokens]
    with django_settings(
        ROOT_URLCONF="bank_site", CHRONOS_SERVICE="bank_site.service", MIDDLEWARE=middleware
    ):
        caller = Caller(enforce_csrf_checks=True)

        def ask(headers: dict[str, str]) -> tuple[int, bytes]:
            response = caller.post("/own/route", "!", "text/plain", headers=headers)
            return response.status_code, response.content

        assert ask({})[0] == 401
        assert [ask(signed(body=b"!")) for _ in range(2)] == [(201, b"made")] * 2
    assert called == ["exe_1!"]


@pytest.mark.parametrize("is_followed", [False, True])
def test_the_result_counts_even_if_its_outputs_are_refused(is_followed: bool) -> None:
    accepted: list[Any] = []

    def node(request: httpx.Request) -> httpx.Response:
        if "outputs" in (document := json.loads(request.content)):
            return httpx.Response(400, json={"error": {"code": "VALIDATION_ERROR", "message": "?"}})
        accepted.append(document)
        return httpx.Response(200, json={"success": True, "data": {}})

    client = Client("http://127.0.0.1:9")
    client.http = httpx.Client(transport=httpx.MockTransport(node))
    service = Service("bank", key=SECRET, client=client, guards=["/own"])
    run = service.receive("/own", signed() | {"x-chronos-callback": "http://127.0.0.1:9/run"}, b"")
    assert isinstance(run, Run)
    if is_followed:
        assert run.answer().status == 202
    run.output("rows", 1)
    run.finish("paid")
    if is_followed:
        assert wait_for(lambda: accepted) == [{"status": "success", "output": "paid"}]
    else:
        assert (run.answer()[:2], accepted) == ((200, "paid"), [])


@pytest.mark.parametrize("name", ["in-threads", "in-one-loop"])
async def test_concurrent_runs_get_only_their_own_records(name: str) -> None:
    service, log = Service("bank", key=SECRET), logging.getLogger("bank")
    both_running = threading.Barrier(2, timeout=60)

    @service.job(schedule="@daily")
    def in_threads(run: Run) -> None:
        both_running.wait()
        log.warning("paying %s", run.id)
        both_running.wait()

    @service.job(schedule="@daily")
    async def in_one_loop(run: Run) -> None:
        await asyncio.to_thread(both_running.wait)
        log.warning("paying %s", run.id)
        await asyncio.to_thread(both_running.wait)

    runs: list[Any] = [service.receive(f"/chronos/{name}", signed(id_), b"") for id_ in "ab"]
    work = [service.do(service.functions[name], run, asyncio.get_running_loop()) for run in runs]
    log.warning("outside of any run")
    await asyncio.gather(*map(asyncio.wrap_future, work))
    assert [run.take() for run in runs] == [(f"WARNING bank: paying {id_}",) for id_ in "ab"]


def test_records_follow_the_loggers_level_and_filters() -> None:
    log = logging.Logger("bank", logging.INFO)  # apart from pytest's handlers
    log.addHandler(logging.NullHandler())
    log.addFilter(lambda record: "password" not in record.msg)
    run = Service("bank", key=SECRET).receive("/own", signed(), b"")
    assert isinstance(run, Run)
    with run:
        log.debug("a detail")
        log.info("the password")
        log.info("%d rows", "no number")
        log.error("no line", exc_info=OSError("busy"))
        run.finish()
        log.info("too late")
    wrong_format, error = run.take()
    assert wrong_format.startswith("INFO bank: cannot format a message")
    assert error == "ERROR bank: no line\nOSError: busy"


def test_a_run_leaves_the_applications_logging_as_it_is() -> None:
    script = f"""
import logging
from chronos_client import Service
with Service("bank", key={SECRET!r}).receive("/own", {signed()!r}, b""):
    logging.getLogger("bank").warning("without handlers")
    logging.basicConfig(format="configured: %(message)s")
    logging.warning("with a handler")
"""
    folder = ROOT / "app" / "sdk"
    done = subprocess.run(
        [sys.executable, "-c", script], cwd=folder, capture_output=True, check=True
    )
    assert done.stderr == b"without handlers\nconfigured: with a handler\n"
