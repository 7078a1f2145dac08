"""Tests that another OS user can neither read nor change a node that has no authentication."""

import json
import os
import socket
import subprocess
import sys

import pytest

from tests.kit.cluster import HTTP, PATIENCE_S, ROOT, Cluster, free_ports, wait_for
from tests.kit.console import console_of
from tests.kit.programs import require_program, require_root

pytestmark = pytest.mark.external

OTHER = "nobody"
HANDSHAKE = (
    *("-H", "Connection: Upgrade", "-H", "Upgrade: websocket", "-H", "Sec-WebSocket-Version: 13"),
    *("-H", "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA=="),
)


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    require_root()
    require_program("curl")
    folder = tmp_path_factory.mktemp("users")
    (folder / "config.json").write_text('{"auth": {"trusted_users": ["daemon"]}}')
    cluster = Cluster(folder, 1)
    cluster.nodes[0].flags = ("--config", str(folder / "config.json"))
    yield cluster.start().nodes[0]
    cluster.stop()


def status(user, url, *arguments):
    """Return the HTTP status that curl gets when run as `user` (None: the node's user)."""
    command = ["curl", "-q", "--silent", "--globoff", "--noproxy", "*", "--output", os.devnull]
    command += ["--write-out", "%{http_code}", *arguments, url]
    result = subprocess.run(
        command, user=user, cwd="/", capture_output=True, timeout=PATIENCE_S, check=False
    )
    return int(result.stdout)


def forged_forwarding(url):
    """Open a connection as the node's user; return it and curl arguments that claim it."""
    connection = socket.create_connection(("127.0.0.1", int(url.rpartition(":")[2])))
    return connection, ("-H", f"X-Forwarded-For: 127.0.0.1:{connection.getsockname()[1]}")


def test_the_api_refuses_another_user(node):
    job = ("-d", json.dumps({"name": "a", "schedule": "@yearly", "url": f"{node.url}/echo"}))
    jobs = f"{node.url}/api/v1/jobs"
    connection, forged = forged_forwarding(node.url)
    with connection:
        assert status(OTHER, jobs, *job) == status(OTHER, jobs, *job, *forged) == 403
        assert status(OTHER, jobs.replace("127.0.0.1", "[::ffff:127.0.0.1]"), *job) == 403
        assert status(None, jobs, *job, "-H", "X-Forwarded-For: 203.0.113.9") == 201
    trigger = (f"{jobs}/default/a/trigger", "-X", "POST")
    assert (status(OTHER, *trigger), status(None, *trigger)) == (403, 202)
    assert status(OTHER, f"{node.url}/api/v1/rooms/job/a", *HANDSHAKE) == 403
    for url in (jobs, f"{jobs}/default/a", f"{node.url}/api/v1/executions"):
        assert [status(user, url) for user in (OTHER, "daemon", None)] == [403, 200, 200]
    for path in ("/health", "/metrics"):
        assert status(OTHER, node.url + path) == 200
    assert not node.data_dir.stat().st_mode & 0o077


def test_another_user_can_ping(node):
    check = HTTP.post(f"{node.url}/api/v3/checks/", json={"name": "backup"}).json()
    assert status(OTHER, check["ping_url"]) == 200


def test_the_console_refuses_another_user(node, tmp_path):
    with console_of(node, tmp_path) as console:
        connection, forged = forged_forwarding(console.url)
        with connection:
            stream = f"{console.url}/_stcore/stream"
            assert status(OTHER, stream, *HANDSHAKE) == 403
            assert status(OTHER, stream, *HANDSHAKE, *forged) == 403
        assert [status(user, console.url) for user in (OTHER, "daemon", None)] == [403, 200, 200]
        assert status(OTHER, f"{console.url}/_stcore/health") == 200


def test_the_mcp_server_refuses_another_user(node):
    (port,) = free_ports(1)
    url = f"http://127.0.0.1:{port}/mcp"
    command = [sys.executable, "-m", "app.cli.main", "--url", node.url, "mcp", "--http", str(port)]
    ping = ("--json", '{"jsonrpc": "2.0", "id": 1, "method": "ping"}', "-H", "Accept: */*")
    with subprocess.Popen(command, cwd=ROOT) as server:
        try:
            assert wait_for(lambda: server.poll() or status(None, url, *ping)) == 200
            assert status(OTHER, url, *ping) == 403
        finally:
            server.terminate()
