"""Runs jobs with secrets on a real node, then searches its files and responses for them.

One job has inline secrets, and its body is shown where the job is edited. The other jobs refer to
secrets by name. Those values all start with `oriole` and must not appear anywhere.
"""

from __future__ import annotations

import json
import re
import socket
import ssl
import threading
from collections.abc import Iterator
from contextlib import ExitStack, closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from itertools import product
from pathlib import Path
from typing import Any

import httpx
import pyarrow.parquet as pq
import pytest
from streamlit.testing.v1 import AppTest

from app.api.main import describe_app
from app.client.api import ApiClient
from app.node.datadir import back_up, restore
from engine.core.version import VERSION
from tests.kit.certificates import Authority
from tests.kit.cluster import Cluster, Node, cluster, target, wait_for
from tests.kit.collector import Collector
from tests.kit.fixtures.pages import Pages
from tests.kit.leaks import Secrets
from tests.kit.servers.redis import redis_server
from tests.kit.vaults import vaults

pytestmark = pytest.mark.slow

SECRET = "qz7-unfindable-secret"
API_PATHS = [
    "/api/v1/jobs",
    "/api/v1/jobs/default%2Fa",
    "/api/v1/jobs/default%2Fa/versions",
    "/api/v1/jobs/default%2Fa/executions",
    "/api/v1/executions",
    "/api/v1/overview",
    "/api/v1/cluster/status",
    "/metrics",
]
TABLES = ["executions", "attempts", "steps", "jobs", "job_versions", "audit"]


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return tmp_path_factory.mktemp("secrets")


@pytest.fixture(scope="module")
def collector() -> Iterator[Collector]:
    with closing(Collector()) as instance:
        yield instance


@pytest.fixture(scope="module")
def node(folder: Path, collector: Collector) -> Any:
    """A node on which the job was created, changed, fired and triggered."""
    settings = {
        "DISPATCHER__COMMANDS__MODES": "host",
        "DISPATCHER__SECRETS__ENV": '["JOBS_TOKEN"]',
        "DISPATCHER__SECRETS__FILES": json.dumps([str(folder / "mounted")]),
        "LOGGING__LEVEL": "debug",
        "TRACES__ENDPOINT": collector.http(),
    }
    with ExitStack() as stack:
        environment = stack.enter_context(pytest.MonkeyPatch.context())
        environment.setenv("JOBS_TOKEN", "oriole-of-a-variable")
        for name, value in settings.items():
            environment.setenv(f"CHRONOS_{name}", value)
        sink = stack.enter_context(target())
        nodes = stack.enter_context(cluster(folder, 1))
        node = nodes.leader()
        base = sink.url.removeprefix("http://")
        document = {
            "name": "a",
            "schedule": "@every 1s",
            "concurrency": "allow",
            "enabled": True,
            "webhook": {
                "url": f"http://bob:{SECRET}@{base}/a?token={SECRET}",
                "method": "POST",
                "headers": {"X-Api-Key": SECRET},
                "body": json.dumps({"password": "short"}),
                "auth": {"type": "bearer", "token": SECRET},
            },
        }
        node.request("POST", "/api/v1/jobs", json=document)
        wait_for(lambda: sink.arrivals)
        document["description"] = "changed"
        node.request("PUT", "/api/v1/jobs/default%2Fa", json=document)
        node.request("POST", "/api/v1/jobs/default%2Fa/trigger?wait=10s")
        httpx.post(f"{node.url}/api/v1/jobs", json={**document, "schedule": "never"})
        wait_for(lambda: _sql(node, "SELECT * FROM executions")["rows"])
        yield nodes


def _sql(node: Any, sql: str) -> Any:
    return node.request("POST", "/api/v1/sql", json={"sql": sql, "limit": 1000})


@pytest.mark.parametrize("path", API_PATHS)
def test_no_response_contains_a_secret(node: Cluster, path: str) -> None:
    text = httpx.get(node.leader().url + path).text
    assert SECRET not in text


def test_an_execution_shows_secrets_as_redacted(node: Cluster) -> None:
    leader = node.leader()
    execution = leader.request("GET", "/api/v1/executions?status=success")["executions"][0]
    detail = leader.request("GET", f"/api/v1/executions/{execution['id']}")
    assert SECRET not in json.dumps(detail)
    assert detail["request"]["headers"] == {"X-Api-Key": "***"}
    assert json.loads(detail["request"]["body"]) == {"password": "***"}
    assert "***@" in detail["request"]["url"]


@pytest.mark.parametrize("table", TABLES)
def test_no_table_contains_a_secret(node: Cluster, table: str) -> None:
    text = json.dumps(_sql(node.leader(), f"SELECT * FROM {table}"))
    assert SECRET not in text


def test_neither_the_log_nor_exported_files_contain_a_secret(node: Cluster) -> None:
    leader = node.leader()
    assert SECRET not in leader.log()
    files = list(Path(leader.data_dir, "export").rglob("*.parquet"))
    assert files
    for file in files:
        table = pq.read_table(file)
        for name in set(table.column_names) - {"config"}:
            assert SECRET not in str(table.column(name).to_pylist()), (file, name)


class Echo:
    """An echo server whose status comes from the path. It never responds under /held."""

    def __init__(self, files: tuple[Path, Path], authority: Authority) -> None:
        self.heard: list[str] = []
        echo = self

        class Handler(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def do_POST(self) -> None:
                body = self.rfile.read(int(self.headers["Content-Length"])).decode()
                echoed = f"{self.path}\n{self.headers}\n{body}"
                echo.heard.append(echoed)
                status = self.path.split("/")[1].partition("?")[0]
                if status == "held":
                    self.rfile.read(1)  # block until the client disconnects
                    return
                self.send_response(int(status))
                self.send_header("X-Heard", self.headers.get("Authorization", ""))
                self.send_header("Content-Length", str(len(echoed)))
                self.end_headers()
                self.wfile.write(echoed.encode())

            def log_message(self, *_: object) -> None:
                pass

        context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=authority.file)
        context.load_cert_chain(*files)
        context.verify_mode = ssl.CERT_REQUIRED
        self._servers = [ThreadingHTTPServer(("127.0.0.1", 0), Handler) for _ in range(2)]
        plain, secured = self._servers
        secured.socket = context.wrap_socket(secured.socket, server_side=True)
        for server in self._servers:
            server.daemon_threads = True
            threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        self.url = f"http://127.0.0.1:{plain.server_port}"
        self.secured_url = f"https://127.0.0.1:{secured.server_port}"

    def close(self) -> None:
        for server in self._servers:
            server.shutdown()
            server.server_close()


@pytest.mark.external
def test_referenced_secrets_appear_nowhere(
    node: Cluster, folder: Path, collector: Collector
) -> None:
    """This test must run last, because it stops the node to inspect its files."""
    leader = node.leader()
    authority = Authority(folder / "certificates")
    certificate, key = authority.issue("client")
    secrets = Secrets("oriole", key.read_text().splitlines()[2])
    with ExitStack() as stack:
        echo = stack.enter_context(closing(Echo(authority.issue("echo"), authority)))
        leader.request("POST", "/api/v1/jobs/default%2Fa/disable")
        sources = secret_sources(leader, folder, stack)
        api = {"url": echo.secured_url, "ca": authority.file.read_text()}
        api |= {"certificate": certificate.read_text(), "private_key": key.read_text()}
        make(leader, "connections", "api", **api, username="me", password="oriole-of-a-connection")
        make_caches(leader, folder, stack)
        for status in (200, 500):
            address = f"{echo.url}/{status}/oriole-of-a-channel?key=oriole#whsec_b3Jpb2xl"
            make(leader, "channels", f"hook-{status}", address=address)
        run_all(leader, jobs(echo.url, json.dumps(sources)))
        wait_for(lambda: sum("oriole-of-a-channel" in request for request in echo.heard) > 1)
        outputs = dict([*get_responses(leader), *pages(leader)])
        received = "\n".join(echo.heard)
        messages = [
            request.partition("\n\n")[2]
            for request in echo.heard
            if "oriole-of-a-channel" in request
        ]
    assert all(f"oriole-of-{source}" in received for source in (*sources, "a-channel"))
    leader.stop()
    leaks = secrets.below(leader.data_dir)
    read = " ".join(Secrets("redis-good").below(leader.data_dir))
    assert all(location in read for location in ("node.log", "history.duckdb", "export/", "raft/"))
    back_up(leader.data_dir, folder / "node.tar.gz", VERSION)
    restore(folder / "node.tar.gz", folder / "restored", replace=False)
    leaks |= secrets.below(folder / "restored")
    outputs |= {f"trace {number}": body for number, body in enumerate(collector.bodies)}
    outputs |= {f"message {number}": body.encode() for number, body in enumerate(messages)}
    leaks |= {
        location: around for location, text in outputs.items() if (around := secrets.within(text))
    }
    assert collector.bodies
    assert leaks == {}


def make(node: Node, plural: str, name: str, **fields: Any) -> None:
    node.request("POST", f"/api/v1/{plural}", json={"name": name, **fields})


def secret_sources(node: Node, folder: Path, stack: ExitStack) -> dict[str, str]:
    """Return a secret reference per source. The value of `a-file` is `oriole-of-a-file`."""
    mounted = folder / "mounted"
    mounted.mkdir()
    (mounted / "token").write_text("oriole-of-a-file")
    make(node, "secrets", "own", value="oriole-of-the-cluster")
    references = {"the-cluster": "${secret:own}", "a-variable": "${env:JOBS_TOKEN}"}
    references["a-file"] = f"${{file:{mounted}/token}}"
    for name, peer in stack.enter_context(vaults(folder / "vaults")).items():
        provider = name.partition("-")[0]
        if provider in references:
            continue
        peer.put(f"oriole-of-{provider}")
        access = peer.access(f"http://127.0.0.1:{peer.port}")
        if provider == "kubernetes":
            (mounted / "pod").write_text(peer.token)  # type: ignore[attr-defined]
            access = access._replace(password=f"${{file:{mounted}/pod}}")
        make(
            node,
            "vaults",
            provider,
            **{key: value for key, value in access._asdict().items() if value},
        )
        references[provider] = f"${{secret:{provider}/{peer.path}#password}}"
    return references


def make_caches(node: Node, folder: Path, stack: ExitStack) -> None:
    """Create three Redis connections: working, wrong password and unresponsive."""
    server = redis_server(folder / "redis", "--requirepass", "oriole-of-a-cache").start()
    stack.callback(server.stop)
    silent = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
    url = f"redis://127.0.0.1:{server.port}"
    make(node, "connections", "good", url=url, password="oriole-of-a-cache")
    make(node, "connections", "bad", url=url, password="oriole-of-nobody")
    url = f"redis://127.0.0.1:{silent.getsockname()[1]}"
    make(node, "connections", "held", url=url, password="oriole-of-a-cache")


def jobs(url: str, said: str) -> dict[str, dict[str, Any]]:
    """Return three jobs per protocol: one succeeds, one fails and one never ends."""
    documents: dict[str, dict[str, Any]] = {}
    message = {"body": said, "headers": {"X-Said": said}}
    authenticated = {"method": "POST", "auth": {"type": "bearer", "token": "${secret:own}"}}
    for end, status, command in (
        ("good", 200, "true"),
        ("bad", 500, "false"),
        ("held", "held", "sleep 60"),
    ):
        path = f"/{status}?token=${{secret:own}}"
        run = {"run": f'echo "$SAID"; cat >&2; {command}', "env": {"SAID": said}, "input": said}
        documents |= {
            f"http-{end}": {"webhook": message | authenticated | {"url": url + path}},
            f"connection-{end}": {
                "webhook": message | {"connection": "api", "url": path, "method": "POST"}
            },
            f"command-{end}": {"dispatch": {"type": "command", "command": run}},
            f"redis-{end}": {
                "dispatch": {"type": "redis", "redis": message | {"connection": end, "key": "k"}}
            },
        }
    return documents


def run_all(node: Node, documents: dict[str, dict[str, Any]]) -> None:
    """Run each job, replay the runs that end, and cancel the others."""
    usual = {"schedule": "@yearly", "enabled": True, "timeout": "60s"}
    usual["retry_policy"] = {"max_attempts": 2, "initial_interval": "10ms"}
    runs = {}
    for name, document in documents.items():
        make(node, "jobs", name, **usual, **document)
        runs[name] = node.request("POST", f"/api/v1/jobs/default%2F{name}/trigger")["id"]

    def have_ended(*names: str) -> bool:
        run_ids = {runs[name] for name in names}
        ended = ("success", "failed", "cancelled")
        return run_ids <= {run["id"] for run in node.executions() if run["status"] in ended}

    endless = [name for name in runs if name.endswith("held")]
    finite = [name for name in runs if name not in endless]
    wait_for(lambda: have_ended(*finite))
    for name in endless:
        node.request("POST", f"/api/v1/executions/{runs[name]}/cancel")
    for name in finite:
        body = documents[name].get("webhook", {}).get("body")
        change = {"change": {"body": f"again: {body}"}} if body else {}
        replay = node.request("POST", f"/api/v1/executions/{runs[name]}/replay", json=change)
        runs[f"{name} again"] = replay["replay_execution_id"]
    wait_for(lambda: have_ended(*runs))
    statuses = {run["id"]: run["status"] for run in node.executions()}
    for name, identity in runs.items():
        expected = {"good": "success", "bad": "failed", "held": "cancelled"}
        assert statuses[identity] == expected[name.split()[0].partition("-")[2]], name


def get_responses(node: Node) -> Iterator[tuple[str, bytes]]:
    """Yield the response of each GET route for each existing resource."""
    latest = {run["job_name"]: run["id"] for run in node.executions() if run["job_name"] != "a"}
    runs = list(latest.values())
    incidents = node.request("GET", "/api/v1/incidents")["incidents"]
    parameters = {
        "execution_id": runs,
        "other": runs[:1],
        "number": ["1"],
        "kind": ["failures"],
        "framework": ["soc2"],
        "incident_id": [incident["id"] for incident in incidents],
    }
    paths = []
    for route in describe_app().routes:
        path = getattr(route, "path_format", "")
        # an endless stream
        if "GET" not in getattr(route, "methods", ()) or path == "/api/v1/events":
            continue
        names = re.findall(r"\{(\w+)\}", path)
        if "ref" in names:
            plural = path.partition("/{ref}")[0].rpartition("/")[2]
            parameters["ref"] = [
                resource["id"] if plural == "jobs" else resource["name"]
                for resource in node.request("GET", f"/api/v1/{plural}")[plural]
            ]
        for values in product(*(parameters.get(name, ["none"]) for name in names)):
            paths.append(path.format(**dict(zip(names, values, strict=True))))
    paths += [f"/api/v1/reports/failures?format={form}" for form in ("html", "pdf", "xlsx", "csv")]
    paths += [f"/api/v1/executions/{runs[0]}/report?format=pdf", "/api/v1/audit/export?format=csv"]
    with httpx.Client(base_url=node.url, timeout=60) as client:
        for path in paths:
            yield path, client.get(path).content


def shown_on(page: AppTest) -> bytes:
    """Return everything that a page sends to the browser."""
    return "\n".join(str(getattr(element, "proto", "")) for element in page._tree).encode()


def pages(node: Node) -> Iterator[tuple[str, bytes]]:
    """Yield the console pages that show the failed jobs and their errors."""
    refused = {run["job_id"]: run["id"] for run in node.executions() if "-bad" in run["job_name"]}
    to_open = [("jobs.job", identity) for identity in refused]
    to_open += [
        (name, run_id)
        for run_id in refused.values()
        for name in ("executions.execution", "replay.replay")
    ]
    to_open += [(f"{name}.{name}", "") for name in ("executions", "work", "notifications")]
    with closing(ApiClient(node.url)) as client:
        for name, identity in to_open:
            page = Pages(client).open(name, id=identity)  # type: ignore[arg-type]
            assert not page.exception, name
            yield f"{name} {identity}", shown_on(page)
