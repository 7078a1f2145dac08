"""Tests that webhooks use a connection's current URL, credentials and certificates."""

from __future__ import annotations

import contextlib
import json
import os
import shutil
import ssl
import threading
import time
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import jwt
import pytest
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import rsa

from engine.model.connection import Connection
from engine.model.runs.execution import AttemptOutcome
from tests.kit.certificates import Authority
from tests.kit.cluster import wait_for
from tests.kit.engine.http_bench import request, scripted_target, working
from tests.kit.engine.http_targets import GOOD, answer, request_headers_of
from tests.kit.tokens import ID, SECRET, token_server

SUCCESS, FAILED = AttemptOutcome.SUCCESS, AttemptOutcome.FAILED
CANARY = "c4n4ry-0f-a-connection"


@pytest.mark.parametrize(
    ("how", "header"),
    [
        ({"username": "ann", "password": CANARY}, ("Authorization", "Basic")),
        ({"auth": "bearer", "password": CANARY}, ("Authorization", f"Bearer {CANARY}")),
        ({"auth": "header", "username": "X-Key", "password": CANARY}, ("X-Key", CANARY)),
    ],
)
def test_the_connection_supplies_the_base_url_and_redacted_credentials(
    how: dict[str, str], header: tuple[str, str]
) -> None:
    response = answer("200 OK", body=f"I heard {CANARY}".encode())
    with (
        scripted_target(response) as (url, received),
        working(Connection(f"{url}/api/", **how)) as bench,
    ):
        result = bench.run(url="/run?day=1")
    assert result.outcome is SUCCESS, result.error
    assert received[0].startswith(b"POST /api/run?day=1 HTTP/1.1\r\n")
    assert request_headers_of(received[0])[header[0]].startswith(header[1])
    assert CANARY not in result.response + result.trace
    assert '"auth"' in result.trace


def test_job_credentials_override_those_of_the_connection() -> None:
    with scripted_target(GOOD) as (url, received), working(Connection(url, "ann", CANARY)) as bench:
        bench.run(auth={"type": "bearer", "token": "mine"})
    assert request_headers_of(received[0])["Authorization"] == "Bearer mine"


def test_the_next_attempt_uses_a_changed_connection() -> None:
    with (
        scripted_target(GOOD) as (first, before),
        scripted_target(GOOD) as (then, after),
        working(Connection(first, "ann", "old")) as bench,
    ):
        bench.run("exe_1")
        bench.server = Connection(then, "ann", "new")
        bench.run("exe_2")
    assert (len(before), len(after)) == (1, 1)


def test_credentials_do_not_follow_a_redirect_to_another_host() -> None:
    with scripted_target(GOOD) as (other_url, received):
        away = f"Location: {other_url.replace('127.0.0.1', 'localhost')}/b"
        with (
            scripted_target(answer("307 Moved", away)) as (url, _),
            working(Connection(url, "ann", CANARY), follows_redirects=True) as bench,
        ):
            result = bench.run()
    assert result.outcome is SUCCESS
    assert "Authorization" not in request_headers_of(received[0])


@pytest.mark.parametrize(
    ("server", "reason"),
    [
        (Connection("nats://127.0.0.1:4222"), "which is not an HTTP server"),
        (
            Connection("http://127.0.0.1:9", auth="aws"),
            "cannot determine the AWS region and service",
        ),
        (
            Connection("http://127.0.0.1:9", auth="google"),
            "not allowed to use its own cloud identity",
        ),
        (
            Connection("http://127.0.0.1:9", auth="azure"),
            "not allowed to use its own cloud identity",
        ),
        (Connection("http://127.0.0.1:9", auth="google", password="{}"), "is not a JSON key"),
    ],
)
def test_an_unusable_connection_fails_with_a_reason(server: Connection, reason: str) -> None:
    with working(server) as bench:
        result = bench.run()
    assert (result.outcome, result.reached) == (FAILED, False)
    assert reason in result.error


# ---- certificates -------------------------------------------------------------------------------


@contextlib.contextmanager
def tls_target(files: tuple[Path, Path], clients: Path | None = None) -> Iterator[str]:
    """Serve a TLS target, which requires client certificates if `clients` names a CA."""

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            self.wfile.write(GOOD)

        def log_message(self, *_: object) -> None:
            pass

    server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    # failed handshakes are expected
    server.handle_error = lambda *_: None  # type: ignore[method-assign]
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(*files)
    if clients:
        context.load_verify_locations(clients)
        context.verify_mode = ssl.CERT_REQUIRED
    server.socket = context.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
    yield f"https://127.0.0.1:{server.server_address[1]}"
    server.shutdown()
    server.server_close()


def test_the_ca_and_client_certificate_of_the_connection_are_used(tmp_path: Path) -> None:
    authority = Authority(tmp_path)
    certificate, key = (path.read_text() for path in authority.issue("client"))
    with tls_target(authority.issue("server"), authority.file) as url:
        connection = Connection(url, ca=authority.file.read_text())
        with working(connection) as bench:
            assert "TLS" in bench.run("exe_1").error or bench.results[-1].outcome is FAILED
            bench.server = connection._replace(certificate=certificate, private_key=key)
            assert bench.run("exe_2").outcome is SUCCESS, bench.results[-1].error
            bench.server = Connection(url, certificate=certificate, private_key=key)
            assert "certificate is not trusted" in bench.run("exe_3").error


def test_a_client_certificate_is_not_presented_for_the_next_attempt(tmp_path: Path) -> None:
    authority = Authority(tmp_path)
    certificate, key = (path.read_text() for path in authority.issue("client"))
    with tls_target(authority.issue("server"), authority.file) as url:
        connection = Connection(url, certificate=certificate, private_key=key)
        with working(connection, ca_file=authority.file) as bench:
            assert bench.run("exe_1").outcome is SUCCESS, bench.results[-1].error
            bench.server = Connection(url)
            assert bench.run("exe_2").outcome is FAILED


def test_a_node_presents_its_certificate_and_reloads_a_changed_ca(tmp_path: Path) -> None:
    old, new = Authority(tmp_path / "a"), Authority(tmp_path / "b")
    trusted = tmp_path / "trusted.pem"
    shutil.copy(old.file, trusted)
    certificate, key = new.issue("node")
    settings = {"ca_file": trusted, "cert_file": certificate, "key_file": key}
    with (
        tls_target(new.issue("server"), new.file) as url,
        working(Connection(url), **settings) as bench,
    ):
        assert "certificate is not trusted" in bench.run("exe_1").error
        trusted.write_text("half a cert")
        assert "certificate is not trusted" in bench.run("exe_2").error, "the old ones go on"
        shutil.copy(new.file, tmp_path / "next")
        os.replace(tmp_path / "next", trusted)
        assert bench.run("exe_3").outcome is SUCCESS, bench.results[-1].error


# ---- tokens -------------------------------------------------------------------------------------


@pytest.mark.parametrize("method", ["client_secret_basic", "client_secret_post"])
def test_one_token_serves_all_attempts_and_a_refused_one_is_replaced(
    monkeypatch: pytest.MonkeyPatch, method: str
) -> None:
    with token_server(monkeypatch, method) as tokens:
        server = Connection(
            tokens.url, ID, SECRET, auth="oauth2", token_url=f"{tokens.url}/token", scope="jobs"
        )
        with working(server) as bench:
            webhook = {"connection": "api", "url": "/run"}
            bench.worker.submit([request(f"exe_{k}", webhook=webhook) for k in range(20)])
            wait_for(lambda: len(bench.results) == 20)
            assert {attempt.outcome for attempt in bench.results} == {SUCCESS}, bench.results[
                0
            ].error
            assert len(tokens.given) == 1
            assert tokens.given[0]["scope"] == "jobs"
            tokens.revoke()
            result = bench.run("exe_20")
            assert result.outcome is SUCCESS, result.error
            assert len(tokens.given) == 2
            steps = [step[0] for step in json.loads(result.trace)]
            assert steps.count("request") == 2, "both are told"
            for token in tokens.given:
                assert token["access_token"] not in result.trace + result.response


def test_a_token_is_renewed_before_it_expires(monkeypatch: pytest.MonkeyPatch) -> None:
    with token_server(monkeypatch, lasts_s=2) as tokens:
        server = Connection(tokens.url, ID, SECRET, auth="oauth2", token_url=f"{tokens.url}/token")
        with working(server) as bench:
            bench.run("exe_0")
            wait_for(lambda: bench.run(f"exe_{time.monotonic_ns()}") and len(tokens.given) > 1)
            assert {result.outcome for result in bench.results} == {SUCCESS}
            assert not any('"status":401' in result.trace for result in bench.results)


def test_a_failed_token_request_reports_the_reason(monkeypatch: pytest.MonkeyPatch) -> None:
    with token_server(monkeypatch) as tokens:
        url = f"{tokens.url}/token"
        with working(Connection(tokens.url, ID, "wrong", auth="oauth2", token_url=url)) as bench:
            result = bench.run()
            assert "returned no token: HTTP 401: invalid_client" in result.error
            assert (result.reached, result.retry_after_us) == (False, 0)
            bench.server = bench.server._replace(token_url="http://127.0.0.1:9/token")
            assert "no answer from 127.0.0.1:9" in bench.run("exe_2").error
        assert tokens.seen == []


def test_an_attempt_times_out_while_waiting_for_a_token() -> None:
    with scripted_target() as (silent, _):
        server = Connection(silent, ID, SECRET, auth="oauth2", token_url=f"{silent}/token")
        with working(server) as bench:
            webhook = {"connection": "api", "url": "/run"}
            bench.worker.submit([request("exe_1", webhook=webhook, timeout="300ms")])
            wait_for(lambda: bench.results)
    result = bench.results[0]
    assert (result.outcome, result.reached) == (AttemptOutcome.TIMEOUT, False)
    assert "not logged in within" in result.error


class Cloud:
    """A loopback mock of the Google and Azure token endpoints, following their docs."""

    def __init__(self) -> None:
        self.asked: list[tuple[str, dict[str, str], str]] = []
        cloud = self

        class Handler(BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                size = int(self.headers.get("Content-Length") or 0)
                body = self.rfile.read(size).decode()
                cloud.asked.append((self.path, dict(self.headers), body))
                token = {"access_token": "of-cloud", "expires_in": "3599", "token_type": "Bearer"}
                text = "of-machine" if "/identity?" in self.path else json.dumps(token)
                self.send_response(200)
                self.send_header("Content-Length", str(len(text)))
                self.end_headers()
                self.wfile.write(text.encode())

            do_POST = do_GET  # noqa: N815  # the name that http.server looks for

            def log_message(self, *_: object) -> None:
                pass

        self._server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self._server.server_address[1]}"
        threading.Thread(target=self._server.serve_forever, args=(0.05,), daemon=True).start()

    def stop(self) -> None:
        self._server.shutdown()
        self._server.server_close()


@pytest.fixture
def cloud() -> Iterator[Cloud]:
    mock = Cloud()
    yield mock
    mock.stop()


def test_google_auth_uses_a_service_account_key(cloud: Cloud) -> None:
    key = rsa.generate_private_key(65537, 2048)
    pem = key.private_bytes(
        serialization.Encoding.PEM,
        serialization.PrivateFormat.PKCS8,
        serialization.NoEncryption(),
    )
    account = {"client_email": "jobs@p.test", "private_key": pem.decode(), "private_key_id": "k1"}
    account["token_uri"] = f"{cloud.url}/token"
    server = Connection(cloud.url, password=json.dumps(account), auth="google")
    with working(server) as bench:
        assert bench.run().outcome is SUCCESS, bench.results[0].error
    (_, _, form), (path, headers, _) = cloud.asked
    assertion = form.partition("assertion=")[2]
    claims = jwt.decode(
        assertion, jwt.Key.load(key.public_key(), "RS256"), ["RS256"], audience=f"{cloud.url}/token"
    )
    assert (claims["iss"], claims["target_audience"]) == ("jobs@p.test", cloud.url)
    assert (path, headers["Authorization"]) == ("/run", "Bearer of-cloud")


def test_azure_auth_uses_a_client_secret(cloud: Cloud) -> None:
    url = f"{cloud.url}/tenant/oauth2/v2.0/token"
    server = Connection(cloud.url, "app", "pw", auth="azure", token_url=url)
    with working(server) as bench:
        assert bench.run().outcome is SUCCESS, bench.results[0].error
    assert "client_id=app&client_secret=pw&scope=http" in cloud.asked[0][2]
    assert ".default" in cloud.asked[0][2]


@pytest.mark.parametrize(
    ("auth", "setting", "header", "token"),
    [
        ("google", "google_identity", "Metadata-Flavor", "of-machine"),
        ("azure", "azure_identity", "Metadata", "of-cloud"),
    ],
)
def test_the_machine_identity_is_used_when_the_operator_enables_it(
    cloud: Cloud, auth: str, setting: str, header: str, token: str
) -> None:
    with working(Connection(cloud.url, auth=auth), **{setting: cloud.url}) as bench:
        assert bench.run().outcome is SUCCESS, bench.results[0].error
    assert header in cloud.asked[0][1]
    assert cloud.asked[1][1]["Authorization"] == f"Bearer {token}"
