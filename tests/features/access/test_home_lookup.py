"""The request with which `chronosctl` finds the caller's home namespace."""

from http.server import BaseHTTPRequestHandler, HTTPServer
from threading import Thread

import httpx
import pytest
from typer.testing import CliRunner

from app.cli.main import app
from tests.kit.access import ADMIN, bearer, config_with_auth
from tests.kit.fixtures.cli import server


@pytest.mark.parametrize("limit", ["per_address", "per_caller"])
def test_looking_up_the_home_namespace_leaves_the_rate_limit_to_commands(tmp_path, limit):
    limits = {"per_address": "off", "per_caller": "off", limit: "3/h"}
    config = config_with_auth(str(tmp_path), server={"http": {"limits": limits}})
    with (
        server(tmp_path, config) as served,
        httpx.Client(base_url=f"{served.url}/api/v1/", headers=bearer(ADMIN)) as client,
    ):
        statuses = [client.get(path).status_code for path in ["auth/whoami", "jobs"] * 4]
        assert statuses == [200] * 6 + [429] * 2


def test_a_command_does_not_act_on_default_after_a_failed_lookup():
    class FailingLookup(BaseHTTPRequestHandler):
        def do_GET(self):
            paths.append(self.path)
            self.send_error(500)

    paths = []
    with HTTPServer(("127.0.0.1", 0), FailingLookup) as node:
        thread = Thread(target=node.serve_forever)
        thread.start()
        options = ["--url", f"http://127.0.0.1:{node.server_port}", "--api-key", ADMIN]
        result = CliRunner().invoke(app, [*options, "job", "get", "beat"])
        node.shutdown()
        thread.join()
    assert result.exit_code in (1, 3)
    assert {*paths} == {"/api/v1/auth/whoami"}
