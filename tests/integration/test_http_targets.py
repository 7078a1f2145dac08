"""Tests of real-world HTTP targets: proxies, private CAs, old servers and redirects."""

from __future__ import annotations

import contextlib
import datetime
import gzip
import ipaddress
import json
import socket
import ssl
import threading
import time
import zlib
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

import psutil
import pyarrow as pa
import pycurl
import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import NameOID

from engine.core.authorities import CA_BUNDLE_VARIABLES, CA_DIR_VARIABLE
from engine.core.clock import SystemClock, to_datetime
from engine.dispatch.http.curl_network import CurlNetwork
from engine.model.runs.execution import AttemptOutcome
from tests.kit.cluster import free_ports, wait_for
from tests.kit.engine.http_bench import OK, Bench, request, scripted_target, way
from tests.kit.engine.http_targets import GOOD, answer, request_headers_of, serving, working
from tests.kit.jobs import SECOND

__all__ = ["way"]

SUCCESS, FAILED = AttemptOutcome.SUCCESS, AttemptOutcome.FAILED


@pytest.fixture
def bench() -> Iterator[Bench]:
    with working() as instance:
        yield instance


# ---- requests -----------------------------------------------------------------------------------


def test_both_spellings_of_the_id_headers_are_sent(bench: Bench) -> None:
    with scripted_target(GOOD) as (url, received):
        bench.one(webhook={"url": url})
    sent = request_headers_of(received[0])
    assert sent["X-Chronos-Execution-ID"] == sent["X-Chronos-Execution"] == "exe_1"
    assert sent["X-Chronos-Job-ID"] == sent["X-Chronos-Job"] == "job_1"


def test_a_non_ascii_url_is_percent_encoded(bench: Bench) -> None:
    with scripted_target(GOOD) as (url, received):
        bench.one(webhook={"url": f"{url}/größe?name=Müller&done=%C3%A4&is={{100%}}"})
    query = b"name=M%C3%BCller&done=%C3%A4&is=%7B100%25%7D"
    assert received[0].startswith(b"POST /gr%C3%B6%C3%9Fe?" + query + b" HTTP/1.1\r\n")


def arrow(body: bytes, codec: str) -> bytes:
    return pa.compress(body, codec, asbytes=True)


# ---- responses ----------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("headers", "body", "text"),
    [
        (["Content-Type: text/plain; charset=ISO-8859-1"], "größer".encode("latin-1"), "größer"),
        (["Content-Type: text/plain; charset=utf-16"], "größer".encode("utf-16"), "größer"),
        (["Content-Type: text/plain; charset=nobodys"], "größer".encode(), "größer"),
        ([], "größer".encode("latin-1"), "größer"),
        ([], "größer".encode("utf-16"), "größer"),
        (["Content-Type: text/plain"], b"\xef\xbb\xbf" + "größer".encode(), "größer"),
        ([], b"x" + "ö".encode() * 3000, "x" + "ö" * 2047 + "\ufffd"),
        (["Content-Encoding: gzip"], gzip.compress(b"done", mtime=0), "done"),
        (["Content-Encoding: deflate"], zlib.compress(b"done"), "done"),
        (["Content-Encoding: gzip"], gzip.compress(b"x" * (1 << 24), mtime=0), "x" * 4096),
        (["Content-Encoding: gzip"], b"not at all", "(10 bytes, compressed as gzip)"),
        (["Content-Encoding: br"], b"\x8b\x01\x80done\x03", "done"),
        (["Content-Encoding: zstd"], arrow(b"done", "zstd"), "done"),
        (["Content-Encoding: br"], arrow(b"x" * (1 << 24), "brotli"), "x" * 4096),
        (["Content-Encoding: zstd"], arrow(b"done", "zstd")[:9], "(9 bytes, compressed as zstd)"),
        (["Content-Encoding: br"], b"not at all", "(10 bytes, compressed as br)"),
        (["Content-Encoding: lzma"], b"not at all", "(10 bytes, compressed as lzma)"),
    ],
)
def test_a_response_is_decoded_and_stored_as_text(
    bench: Bench, headers: list[str], body: bytes, text: str
) -> None:
    with scripted_target(answer("200 OK", *headers, body=body)) as (url, received):
        result = bench.one(webhook={"url": url})
    assert result.response == text
    assert request_headers_of(received[0])["Accept-Encoding"] == "identity"


NOON = "Fri, 18 Dec 2026 12:00:00 GMT"


@pytest.mark.parametrize(
    ("status", "headers", "fields", "wait_us"),
    [
        ("429 Slow Down", ["Retry-After: 8"], {}, 8 * SECOND),
        ("503 Later", [f"Date: {NOON}", f"Retry-After: {NOON[:-12]}12:00:30 GMT"], {}, 30 * SECOND),
        ("403 Limit", ["Retry-After: 60"], {}, 60 * SECOND),
        ("429 Limit", ["Retry-After: 0.65"], {}, 650_000),
        ("503 Later", ["Retry-After: soon"], {}, 0),
        ("500 Fault", [], {}, 0),
        ("409 Busy", [], {}, 0),
        ("404 Unknown", [], {}, None),
        ("401 Who", [], {}, None),
        ("404 Unknown", [], {"retry_policy": {"max_attempts": 5}}, None),
        ("404 Unknown", [], {"webhook": {"retry_codes": ["100-599"]}}, 0),
    ],
)
def test_status_and_retry_after_decide_the_retry_delay(
    bench: Bench, status: str, headers: list[str], fields: dict[str, Any], wait_us: int | None
) -> None:
    with scripted_target(answer(status, *headers)) as (url, _):
        webhook = {"url": url, **fields.get("webhook", {})}
        bench.worker.submit([request("exe_1", **fields | {"webhook": webhook})])
        (result,) = wait_for(lambda: bench.results)
    assert (result.outcome, result.retry_after_us) == (FAILED, wait_us)


@pytest.mark.parametrize(
    ("codes", "status", "wait_us"),
    [
        ([404, "500-502"], "404 Unknown", 0),
        ([404, "500-502"], "502 Gone", 0),
        ([404, "500-502"], "503 Later", None),
        ([503], "429 Slow Down", None),
        ([429], "429 Slow Down", 8 * SECOND),
    ],
)
def test_retry_codes_decide_which_responses_are_retried(
    bench: Bench, codes: list[Any], status: str, wait_us: int | None
) -> None:
    with scripted_target(
        answer(status, "Retry-After: 8") if "429" in status else answer(status)
    ) as (
        url,
        _,
    ):
        result = bench.one(webhook={"url": url, "retry_codes": codes})
    assert (result.outcome, result.retry_after_us) == (FAILED, wait_us)


def test_a_response_that_breaks_off_leaves_the_attempt_in_doubt(bench: Bench) -> None:
    with scripted_target(OK + b"Content-Length: 9\r\n\r\npaid") as (url, _):
        result = bench.one(webhook={"url": url})
    assert (result.outcome, result.status_code, result.is_in_doubt) == (FAILED, 200, True)


@pytest.mark.parametrize(("redirect", "is_doubtful"), [("303 Done", True), ("307 Moved", False)])
def test_a_failure_to_fetch_the_result_leaves_the_attempt_in_doubt(
    bench: Bench, redirect: str, is_doubtful: bool
) -> None:
    with scripted_target(answer(redirect, "Location: /b"), answer("503 Later")) as (url, _):
        result = bench.one(webhook={"url": url, "follow_redirects": True})
    assert (result.status_code, result.is_in_doubt) == (503, is_doubtful)


# ---- redirects ----------------------------------------------------------------------------------


def test_an_unfollowed_redirect_reports_its_location(bench: Bench) -> None:
    with scripted_target(answer("302 Found", "Location: /login?token=abc")) as (url, _):
        result = bench.one(webhook={"url": url})
    assert result.error == "HTTP 302 to /login?token=***; redirects are not followed"


def test_a_node_can_follow_redirects() -> None:
    moved = [answer("307 Moved", "Location: /b"), answer("303 Done", "Location: c?d")]
    with scripted_target(*moved, GOOD) as (url, received), working(follows_redirects=True) as bench:
        result = bench.one(webhook={"url": f"{url}/a", "headers": {"X-Api-Key": "k"}})
    assert (result.outcome, result.status_code, result.response) == (SUCCESS, 200, "ok")
    assert [raw.split(b" HTTP")[0] for raw in received] == [b"POST /a", b"POST /b", b"GET /c?d"]
    assert all(request_headers_of(raw)["X-Api-Key"] == "k" for raw in received)
    steps = json.loads(result.trace)
    assert [step[0] for step in steps][2:] == [*["request", "response"] * 3, "complete"]
    assert [step[1] for step in steps] == sorted(step[1] for step in steps)


@pytest.mark.parametrize("node_follows", [True, False])
def test_a_job_overrides_whether_redirects_are_followed(node_follows: bool) -> None:
    moved = answer("302 Found", "Location: /b")
    webhook = {"follow_redirects": not node_follows}
    responses = [moved] if node_follows else [moved, GOOD]
    with (
        scripted_target(*responses) as (url, received),
        working(follows_redirects=node_follows) as bench,
    ):
        result = bench.one(webhook={"url": f"{url}/a", **webhook})
        assert result.outcome is (FAILED if node_follows else SUCCESS)
        assert len(received) == (1 if node_follows else 2)


def test_credentials_are_not_forwarded_to_another_host() -> None:
    auth = {"type": "bearer", "token": "t"}
    headers = {"X-Api-Key": "k", "X-Team": "data"}
    with scripted_target(GOOD) as (other_url, received), working(follows_redirects=True) as bench:
        elsewhere = other_url.replace("127.0.0.1", "localhost")
        with scripted_target(answer("307 Moved", f"Location: {elsewhere}/b")) as (url, _):
            result = bench.one(webhook={"url": url, "headers": headers, "auth": auth})
    assert result.outcome is SUCCESS
    sent = request_headers_of(received[0])
    assert sent["X-Team"] == "data"
    assert not {"X-Api-Key", "Authorization"} & set(sent)


def test_a_redirect_to_a_closed_port_counts_as_having_reached_the_target() -> None:
    """Otherwise an at-most-once job would be sent again."""
    with socket.socket() as deaf, working(follows_redirects=True) as bench:
        deaf.bind(("127.0.0.1", 0))
        location = f"Location: http://127.0.0.1:{deaf.getsockname()[1]}/done"
        with scripted_target(answer("303 Done", location)) as (url, received):
            result = bench.one(webhook={"url": url})
    assert len(received) == 1
    assert result.outcome is FAILED
    assert result.reached


@pytest.mark.parametrize("location", ["/", "file:///etc/passwd", "ftp://a.example/"])
def test_redirect_loops_and_unsupported_schemes_fail(location: str) -> None:
    around = answer("302 Found", f"Location: {location}")
    with serving(around) as (url, received), working(follows_redirects=True) as bench:
        result = bench.one(webhook={"url": url})
    assert result.outcome is FAILED
    assert result.error == f"HTTP 302 to {location}; it was not followed"
    assert len(received) == (11 if location == "/" else 1)


# ---- connections --------------------------------------------------------------------------------


@contextlib.contextmanager
def idle_closing_target() -> Iterator[tuple[str, list[str]]]:
    """Serve a target that closes an idle connection just as the next request arrives."""
    received: list[str] = []
    server = socket.create_server(("127.0.0.1", 0))

    def serve(connection: socket.socket) -> None:
        with connection, contextlib.suppress(OSError):
            received.append(request_headers_of(connection.recv(65536))["Idempotency-Key"])
            connection.sendall(GOOD)
            connection.recv(1, socket.MSG_PEEK)  # wait for the request without reading it

    def accept() -> None:
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=serve, args=[server.accept()[0]], daemon=True).start()

    threading.Thread(target=accept, daemon=True).start()
    yield f"http://127.0.0.1:{server.getsockname()[1]}", received
    server.close()


def test_a_connection_that_cannot_be_reused_is_closed(bench: Bench) -> None:
    with serving(GOOD) as (url, _):
        port = int(url.split(":")[-1])
        for k in range(5):
            bench.worker.submit(
                [request(f"exe_{k}", webhook={"url": url}, guarantee="at_most_once")]
            )
            wait_for(lambda count=k + 1: len(bench.results) == count)

        def left() -> int:
            connections = psutil.Process().net_connections("tcp")
            return sum(connection.raddr[1:] == (port,) for connection in connections)

        wait_for(lambda: not left())


@pytest.mark.parametrize("guarantee", ["at_least_once", "at_most_once"])
def test_no_run_is_in_doubt_because_its_target_closes_idle_connections(
    bench: Bench, guarantee: str
) -> None:
    with idle_closing_target() as (url, received):
        for k in range(5):
            bench.worker.submit([request(f"exe_{k}", webhook={"url": url}, guarantee=guarantee)])
            wait_for(lambda count=k + 1: len(bench.results) == count)
    assert {result.error for result in bench.results} == {""}
    assert received == [f"exe_{k}" for k in range(5)]


@pytest.mark.parametrize("way", ["plain"], indirect=True)  # libcurl resends and does not adapt
def test_the_idle_timeout_of_a_target_is_learned() -> None:
    with serving(GOOD, idle_s=1.2) as (url, _), working() as bench:
        for k, pause_s in enumerate((1.5, 0.6, 0.1)):
            bench.worker.submit([request(f"exe_{k}", webhook={"url": url})])
            wait_for(lambda count=k + 1: len(bench.results) == count)
            time.sleep(pause_s)
        bench.worker.submit([request("exe_3", webhook={"url": url})])
        wait_for(lambda: len(bench.results) == 4)
    connects = [json.loads(result.trace)[2][2]["connect_us"] for result in bench.results]
    assert [connect_us > 0 for connect_us in connects] == [True, True, True, False]


@contextlib.contextmanager
def two_addresses(
    monkeypatch: pytest.MonkeyPatch, *, first_answers: bool
) -> Iterator[tuple[str, socket.socket]]:
    """Resolve `two.example` to two addresses, of which only one accepts connections.

    If that one is the first address, it accepts only after a second.
    """
    with contextlib.ExitStack() as sockets:
        addresses = ("127.0.0.2", "127.0.0.3")
        port = free_ports(1)[0]
        servers = []
        for address in addresses:
            server = sockets.enter_context(socket.socket())
            server.bind((address, port))
            server.listen(0)
            servers.append(server)
        good = servers[0] if first_answers else servers[1]
        for server in servers if first_answers else servers[:1]:
            for _ in range(2):  # fill the backlog, so that new connections hang
                caller = sockets.enter_context(socket.socket())
                caller.setblocking(False)
                caller.connect_ex(server.getsockname())

        def find(host: str, port: int, **_: Any) -> list[Any]:
            return [(socket.AF_INET, socket.SOCK_STREAM, 6, "", (ip, port)) for ip in addresses]

        def set_up(network: CurlNetwork, handle: Any, *args: Any) -> None:
            plain_set_up(network, handle, *args)
            handle.setopt(pycurl.RESOLVE, [f"two.example:{port}:{','.join(addresses)}"])

        plain_set_up = CurlNetwork.set_up
        monkeypatch.setattr(socket, "getaddrinfo", find)
        monkeypatch.setattr(CurlNetwork, "set_up", set_up)
        yield f"http://two.example:{port}/", good


@pytest.mark.parametrize("first_answers", [True, False])
def test_the_first_address_that_connects_is_taken(
    bench: Bench, monkeypatch: pytest.MonkeyPatch, first_answers: bool
) -> None:
    with two_addresses(monkeypatch, first_answers=first_answers) as (url, server):
        bench.worker.submit([request("exe_1", webhook={"url": url}, timeout="20s")])

        def serve() -> None:
            time.sleep(0.4)
            while not bench.results:
                connection, _ = server.accept()
                connection.settimeout(0.5)
                with connection, contextlib.suppress(OSError):
                    if connection.recv(65536):
                        connection.sendall(GOOD)

        threading.Thread(target=serve, daemon=True).start()
        wait_for(lambda: bench.results)
    result = bench.results[0]
    assert result.outcome is SUCCESS, result.error
    assert result.finished_us - result.started_us < 8 * SECOND


# ---- proxies and certificate authorities --------------------------------------------------------


@pytest.fixture
def clean(monkeypatch: pytest.MonkeyPatch) -> pytest.MonkeyPatch:
    """Remove the proxy and CA variables from the environment."""
    for name in ("http", "https", "all", "no"):
        monkeypatch.delenv(f"{name}_proxy", raising=False)
        monkeypatch.delenv(f"{name}_PROXY".upper(), raising=False)
    for name in (*CA_BUNDLE_VARIABLES, CA_DIR_VARIABLE):
        monkeypatch.delenv(name, raising=False)
    return monkeypatch


@pytest.mark.parametrize("name", ["HTTP_PROXY", "http_proxy", "ALL_PROXY", "a setting"])
def test_the_proxy_is_used_for_all_hosts_except_loopback(
    clean: pytest.MonkeyPatch, name: str
) -> None:
    with serving(GOOD) as (proxy, proxied), serving(GOOD) as (url, received):
        clean.setenv("NO_PROXY", "internal.example")
        settings = {"proxy": proxy} if name == "a setting" else {}
        if not settings:
            clean.setenv(name, proxy)
        with working(**settings) as bench:
            named = url.replace("127.0.0.1", "localhost")
            for k, target in enumerate(("http://far.example/a", url, named)):
                bench.worker.submit([request(f"exe_{k}", webhook={"url": target})])
                wait_for(lambda count=k + 1: len(bench.results) == count)
    assert {result.outcome for result in bench.results} == {SUCCESS}
    assert [raw.split(b" HTTP")[0] for raw in proxied] == [b"POST http://far.example/a"]
    assert len(received) == 2


def certificates(folder: Path) -> tuple[Path, Path]:
    """Create a private CA and a server certificate with its key, and return their paths."""
    start = to_datetime(SystemClock().now_us()) - datetime.timedelta(days=1)

    def issue(
        name: str, key: ec.EllipticCurvePrivateKey, signer: ec.EllipticCurvePrivateKey, is_ca: bool
    ) -> x509.Certificate:
        names = [x509.IPAddress(ipaddress.ip_address("127.0.0.1"))]
        return (
            x509.CertificateBuilder()
            .subject_name(x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, name)]))
            .issuer_name(x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, "authority")]))
            .public_key(key.public_key())
            .serial_number(x509.random_serial_number())
            .not_valid_before(start)
            .not_valid_after(start + datetime.timedelta(days=9))
            .add_extension(x509.BasicConstraints(ca=is_ca, path_length=None), critical=True)
            .add_extension(x509.SubjectAlternativeName(names), critical=False)
            .sign(signer, hashes.SHA256())
        )

    authority, server = (ec.generate_private_key(ec.SECP256R1()) for _ in range(2))
    pem = serialization.Encoding.PEM
    ca_file, chain = folder / "authority.pem", folder / "server.pem"
    ca_file.write_bytes(issue("authority", authority, authority, True).public_bytes(pem))
    chain.write_bytes(
        issue("server", server, authority, False).public_bytes(pem)
        + server.private_bytes(pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    )
    return ca_file, chain


@contextlib.contextmanager
def https_target(chain: Path) -> Iterator[str]:
    """Serve a TLS target and yield its URL."""

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            self.wfile.write(GOOD)

        def log_message(self, *_: object) -> None:
            pass

    server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    # failed handshakes are expected
    server.handle_error = lambda *_: None  # type: ignore[method-assign]
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(chain)
    server.socket = context.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    yield f"https://127.0.0.1:{server.server_address[1]}/"
    server.shutdown()
    server.server_close()


@pytest.mark.parametrize("way", ["libcurl"], indirect=True)  # TLS always goes through libcurl
@pytest.mark.parametrize("name", [*CA_BUNDLE_VARIABLES, CA_DIR_VARIABLE, "a setting", "nothing"])
def test_a_private_ca_is_trusted_when_configured(
    clean: pytest.MonkeyPatch, tmp_path: Path, name: str
) -> None:
    ca_file, chain = certificates(tmp_path)
    (tmp_path / "hashed").mkdir()
    (tmp_path / "hashed" / "9d66eef0.0").write_bytes(ca_file.read_bytes())
    if name in (*CA_BUNDLE_VARIABLES, CA_DIR_VARIABLE):
        clean.setenv(name, str(tmp_path / "hashed" if name == CA_DIR_VARIABLE else ca_file))
    settings = {"ca_file": ca_file} if name == "a setting" else {}
    with https_target(chain) as url, working(**settings) as bench:
        result = bench.one(webhook={"url": url})
    assert (result.outcome is SUCCESS) == (name != "nothing"), result.error
    if name == "nothing":
        assert "certificate is not trusted" in result.error
