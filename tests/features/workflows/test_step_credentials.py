"""Tests for credentials that reach a step through an expression or a secret reference."""

from __future__ import annotations

import json
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest

from engine.core.errors import InvalidDocument
from engine.model.jobs.document import parse_job
from engine.model.workflows.workflow_document import as_job
from tests.kit.cluster import cluster, wait_for

TOKEN = "canary-7f3a"
VALUE = "${{ steps.login.output.token }}"
URL = "http://127.0.0.1:9/"


def save(kind, config):
    login = {"type": "http", "config": {"url": URL}}
    steps = {"login": login, "use": {"type": kind, "config": config}}
    parse_job(as_job({"name": "w", "nodes": steps, "edges": ["login -> use"]}))


def test_a_server_url_can_refer_to_its_password():
    save("sql", {"url": "mysql://u:${secret:db}@127.0.0.1:9/d", "statement": "SELECT 1"})


@pytest.mark.parametrize(
    "config",
    [
        {"url": f"{URL}?page_token={VALUE}&key=literal"},
        {"url": "http://u:literal@127.0.0.1:9/"},
        {"headers": {"Cookie": f"a={VALUE}; b=literal"}},
        {"auth": {"type": "bearer", "token": f"literal{VALUE}"}},
        {"auth": {"type": "bearer", "token": VALUE, "password": "literal"}},
        {"auth": {"type": "bearer", "token": VALUE}, "headers": {"Authorization": "literal"}},
        {"auth": {"type": "basic", "username": "u", "password": VALUE}},
        {"auth": {"type": "api_key", "api_key": VALUE, "header": "X-Tenant"}},
    ],
)
def test_a_secret_that_would_be_readable_or_unevaluated_is_refused(config):
    with pytest.raises(InvalidDocument, match=r"plain text|cannot contain an expression"):
        save("http", {"url": URL} | config)


@pytest.fixture
def target():
    received = []

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            received.append(f"{self.path}\n{self.headers}")
            self.send_response(200)
            self.end_headers()
            self.wfile.write(json.dumps({"token": TOKEN} if self.path == "/login" else {}).encode())

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}", received
        server.shutdown()


@pytest.mark.slow
def test_a_token_from_a_login_step_is_sent_and_redacted(tmp_path, target):
    url, received = target
    requests = {
        "Authorization: Token ": {"headers": {"Authorization": f"Token {VALUE}"}},
        "Authorization: Bearer ": {"auth": {"type": "bearer", "token": VALUE}},
        "X-API-Key: ": {"auth": {"type": "api_key", "api_key": VALUE}},
        "Cookie: id=": {"headers": {"Cookie": f"id={VALUE}"}},
        "?page_token=": {"url": f"{url}/?page_token={VALUE}"},
        "?key=": {"url": f"{url}/?key={VALUE}"},
    }
    uses = {
        f"use{number}": {"type": "http", "config": {"url": url} | config}
        for number, config in enumerate(requests.values())
    }
    steps = uses | {"login": {"type": "http", "config": {"url": f"{url}/login"}}}
    workflow = {"name": "w", "nodes": steps, "edges": [f"login -> {name}" for name in uses]}
    with cluster(tmp_path, 1) as nodes:
        request, path = nodes.leader().request, "/api/v1/workflows/default/w"
        request("POST", "/api/v1/workflows", json=workflow)
        request("PUT", path, json=request("GET", path) | {"description": "saved again"})
        run = f"{path}/runs/{request('POST', f'{path}/trigger')['id']}"
        wait_for(lambda: request("GET", run)["ended_at"], what="the run has ended")
        for prefix in requests:
            assert prefix + TOKEN in "".join(received)
        states = request("GET", run)["node_states"]
        for name in uses:
            recorded = str(request("GET", f"/api/v1/executions/{states[name]['execution_id']}"))
            assert "***" in recorded
            assert TOKEN not in recorded


@pytest.mark.parametrize("line", ['PGPASSWORD="$DB_PASSWORD" psql', "echo $TOKEN > file; rows=1"])
def test_a_command_that_a_job_may_have_is_a_valid_step(line):
    steps = {"use": {"type": "script", "config": {"run": line}}}
    spec, _ = parse_job(as_job({"name": "w", "nodes": steps}))
    assert spec.steps["use"].target.options["run"] == line
