"""Tests for the client's certificate verification and proxy selection."""

from __future__ import annotations

import socket
import ssl
import threading

import pytest

from app.client.api import ApiClient
from app.client.connection import connection_options

ANSWER = b'{"success": true, "data": {"by": "%s"}, "error": null}'


def test_https_loads_ca_certificates_and_http_does_not() -> None:
    sealed, plain = (
        connection_options(f"{scheme}://chronos.example")["verify"] for scheme in ("https", "http")
    )
    for context in (sealed, plain):
        assert isinstance(context, ssl.SSLContext)
        assert context.verify_mode == ssl.CERT_REQUIRED
        assert context.check_hostname
    assert sealed.get_ca_certs()
    assert plain.get_ca_certs() == []


def serve(name: bytes) -> str:
    """Start a server that responds to one request with `name`, and return its URL."""
    server = socket.create_server(("127.0.0.1", 0))

    def answer() -> None:
        with server, server.accept()[0] as caller:
            caller.recv(65536)
            body = ANSWER % name
            caller.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))

    threading.Thread(target=answer, daemon=True).start()
    return f"http://127.0.0.1:{server.getsockname()[1]}"


@pytest.mark.parametrize("name", ["HTTP_PROXY", "http_proxy", "ALL_PROXY"])
def test_proxy_is_used_only_for_remote_hosts(monkeypatch: pytest.MonkeyPatch, name: str) -> None:
    for variable in ("HTTP_PROXY", "http_proxy", "ALL_PROXY", "all_proxy", "NO_PROXY", "no_proxy"):
        monkeypatch.delenv(variable, raising=False)
    monkeypatch.setenv(name, serve(b"proxy"))
    local, elsewhere = ApiClient(serve(b"node")), ApiClient("http://chronos.example")
    assert local.request("GET", "/") == {"by": "node"}
    assert elsewhere.request("GET", "/") == {"by": "proxy"}
    local.close()
    elsewhere.close()
