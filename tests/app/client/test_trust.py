"""How a client reaches its node: whom it trusts, and which proxy it asks."""

from __future__ import annotations

import socket
import ssl
import threading

import pytest

from app.client.reaching import reaching
from app.client.transport import Transport

ANSWER = b'{"success": true, "data": {"by": "%s"}, "error": null}'


def test_a_sealed_address_is_verified_and_a_plain_one_trusts_nobody() -> None:
    sealed, plain = (
        reaching(f"{scheme}://chronos.example")["verify"] for scheme in ("https", "http")
    )
    for context in (sealed, plain):
        assert isinstance(context, ssl.SSLContext)
        assert context.verify_mode == ssl.CERT_REQUIRED
        assert context.check_hostname
    assert sealed.get_ca_certs()
    assert plain.get_ca_certs() == []


def serve(name: bytes) -> str:
    """A server for one request, which says who answered."""
    server = socket.create_server(("127.0.0.1", 0))

    def answer() -> None:
        with server, server.accept()[0] as caller:
            caller.recv(65536)
            body = ANSWER % name
            caller.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))

    threading.Thread(target=answer, daemon=True).start()
    return f"http://127.0.0.1:{server.getsockname()[1]}"


@pytest.mark.parametrize("name", ["HTTP_PROXY", "http_proxy", "ALL_PROXY"])
def test_a_proxy_is_asked_for_other_machines_only(
    monkeypatch: pytest.MonkeyPatch, name: str
) -> None:
    for variable in ("HTTP_PROXY", "http_proxy", "ALL_PROXY", "all_proxy", "NO_PROXY", "no_proxy"):
        monkeypatch.delenv(variable, raising=False)
    monkeypatch.setenv(name, serve(b"proxy"))
    here, elsewhere = Transport(serve(b"node")), Transport("http://chronos.example")
    assert here._get("/") == {"by": "node"}
    assert elsewhere._get("/") == {"by": "proxy"}
    here.close()
    elsewhere.close()
