"""Tests of the resends after an HTTP/2 server has refused a request or closed its connection."""

import contextlib
import os
import socket
import ssl
import threading
import time

import pytest
from h2.config import H2Configuration
from h2.connection import H2Connection
from h2.errors import ErrorCodes
from h2.events import RequestReceived

from engine.dispatch.http.resending import CROSSING_US_MAX
from tests.kit.certificates import Authority
from tests.kit.engine.http2 import run
from tests.kit.engine.http_targets import GOOD, working

LATE_S = 1.2 * CROSSING_US_MAX / 1e6


class RefusingServer:
    """Treats HTTP/2 requests as the words in `script` say, and then responds normally."""

    def __init__(self, files):
        self.script, self.versions = [], []
        self._context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self._context.load_cert_chain(*files)
        self._context.set_alpn_protocols(["h2", "http/1.1"])
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.url = f"https://127.0.0.1:{self.listener.getsockname()[1]}/"
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                accepted, _ = self.listener.accept()
                threading.Thread(target=self._serve, args=[accepted], daemon=True).start()

    def _serve(self, accepted):
        with contextlib.suppress(OSError), self._context.wrap_socket(accepted, True) as sock:
            if sock.selected_alpn_protocol() == "h2":
                self._serve_http2(sock)
                return
            while sock.recv(65536):
                self.versions.append(1)
                sock.sendall(GOOD)

    def _serve_http2(self, sock):
        connection = H2Connection(H2Configuration(client_side=False))
        connection.initiate_connection()
        while data := sock.recv(65536):
            for event in connection.receive_data(data):
                if isinstance(event, RequestReceived):
                    self.versions.append(2)
                    words = self.script.pop(0).split() if self.script else []
                    time.sleep(LATE_S if "late" in words else 0)
                    if "notify" in words:
                        sock.unwrap()
                    if "close" in words:
                        return
                    if words:
                        connection.reset_stream(event.stream_id, ErrorCodes[words[-1]])
                    else:
                        connection.send_headers(event.stream_id, [(":status", "200")], True)
            sock.sendall(connection.data_to_send())


@pytest.fixture
def pair(tmp_path):
    authority = Authority(tmp_path)
    server = RefusingServer(authority.issue("site"))
    with server.listener, working(ca_file=authority.file) as bench:
        yield server, bench


@pytest.mark.parametrize(
    ("is_reused", "attempts", "script", "sends", "succeeds"),
    [
        (False, 3, ["REFUSED_STREAM"], 2, True),
        (False, 1, ["REFUSED_STREAM"], 2, True),
        (False, 3, ["close"], 1, False),
        (True, 3, ["REFUSED_STREAM"], 2, True),
        (True, 3, ["late REFUSED_STREAM"], 2, True),
        (True, 3, ["late close"], 1, False),
        (True, 3, ["close"], 2, True),
        (True, 3, ["notify close"], 2, True),
        (True, 1, ["notify close"], 1, False),
        (True, 3, ["notify close"] * 2, 2, False),
        (True, 3, ["INTERNAL_ERROR"], 1, False),
        (True, 3, ["REFUSED_STREAM"] * 2, 2, False),
    ],
)
def test_only_a_refused_request_is_resent_late_or_after_a_new_connection(
    pair, is_reused, attempts, script, sends, succeeds
):
    server, bench = pair
    if is_reused:
        run(bench, server.url, "exe_first")
    server.script, server.versions = list(script), []
    result = run(bench, server.url, "exe_a", retry_policy={"max_attempts": attempts})["exe_a"]
    assert (len(server.versions), result.error == "") == (sends, succeeds), result.error
    assert ('"resent":true' in result.trace) == (sends > 1)


@pytest.fixture
def one_core():
    """Run new threads on one core, so that the server often acts while the client still sends."""
    cores = os.sched_getaffinity(0)
    os.sched_setaffinity(0, {min(cores)})
    yield
    os.sched_setaffinity(0, cores)


def test_a_request_is_resent_if_the_close_arrives_while_it_is_sent(one_core, pair, monkeypatch):
    monkeypatch.setattr("engine.dispatch.http.resending.CROSSING_US_MAX", 100 * CROSSING_US_MAX)
    server, bench = pair
    for number in range(30):
        run(bench, server.url, f"exe_before_{number}")
        server.script, server.versions = ["close"], []
        (result,) = run(bench, server.url, f"exe_{number}").values()
        assert (len(server.versions), result.error) == (2, "")


def test_a_server_that_demands_http1_gets_each_request_once_in_it(pair):
    server, bench = pair
    run(bench, server.url, "exe_first")
    server.script = ["HTTP_1_1_REQUIRED"] * 10
    for number in range(4):
        server.versions = []
        assert run(bench, server.url, f"exe_{number}")[f"exe_{number}"].error == ""
        assert server.versions.count(1) == 1
    assert len(server.versions) <= 2
