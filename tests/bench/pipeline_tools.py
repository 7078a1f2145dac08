"""Starts Chronos, Dagster, Prefect or Airflow on loopback, with the benchmark's pipelines deployed.

Each tool has its default settings, except for its addresses and its telemetry.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from importlib.metadata import version
from pathlib import Path
from typing import Any, Final, NamedTuple

import httpx

from tests.bench import pipeline_sources
from tests.bench.compare.processes import kill_trees
from tests.kit.cluster import HTTP, free_ports, wait_for
from tests.kit.projects import nodes_with_commands

TIMEOUT_S: Final = 300
PEER_VERSIONS: Final = {"dagster": "1.13.33", "prefect": "3.10.0", "airflow": "3.4.1"}
CACHE: Final = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "chronos-bench")


class Server(NamedTuple):
    """A running tool."""

    version: str
    trigger: Callable[[str], str]
    """Starts the pipeline of that name, and returns the URL or ID of the run."""
    has_succeeded: Callable[[str], bool]


class Peer:
    """The installation of another tool, and its processes. They log to `log` in the folder."""

    def __init__(self, name: str, packages: list[str], folder: Path, settings: dict[str, str]):
        self.version = PEER_VERSIONS[name]
        self._programs = _install(CACHE / f"{name}-{self.version}", packages, self.version)
        self._folder = folder
        self._processes: list[subprocess.Popen[bytes]] = []
        # Nothing is inherited, because a user's settings could name a real server.
        self._environment = {
            "PATH": f"{self._programs}:{os.defpath}",
            "HOME": str(folder),
            "TMPDIR": str(folder),
            "DO_NOT_TRACK": "1",
            **settings,
        }

    def start(self, program: str, *arguments: object) -> subprocess.Popen[bytes]:
        command = [self._programs / program, *map(str, arguments)]
        with (self._folder / "log").open("ab") as log:
            process = subprocess.Popen(
                command, cwd=self._folder, env=self._environment, stdout=log, stderr=log
            )
        self._processes.append(process)
        return process

    def __enter__(self) -> Peer:
        return self

    def __exit__(self, _kind: object, error: BaseException | None, _traceback: object) -> None:
        kill_trees(process.pid for process in self._processes if process.poll() is None)
        for process in self._processes:
            process.wait()
        if isinstance(error, Exception) and self._processes:
            error.add_note((self._folder / "log").read_text(errors="replace")[-5_000:])


def _install(environment: Path, packages: list[str], release: str) -> Path:
    """Install a tool and the pipelines' packages if they are missing, and return the `bin`."""
    uv = [sys.executable, "-m", "uv", "--quiet", "--no-config"]
    if not environment.exists():
        subprocess.run([*uv, "venv", "--python", sys.executable, environment], check=True)
    required = [f"{package}=={release}" for package in packages] + pipeline_sources.PACKAGES
    install = ["pip", "install", "--compile-bytecode", "--python", environment, *required]
    subprocess.run([*uv, *install], check=True)
    return environment / "bin"


def _request(method: str, url: str, **options: Any) -> Any:
    """Return a JSON response. This retries while a server starts, or its database is locked."""
    deadline = time.monotonic() + TIMEOUT_S
    while True:
        try:
            return HTTP.request(method, url, timeout=TIMEOUT_S, **options).raise_for_status().json()
        except httpx.HTTPError:
            if time.monotonic() > deadline:
                raise
            time.sleep(0.5)


@contextmanager
def chronos(folder: Path) -> Iterator[Server]:
    """One node, which runs each step as a command of its own."""
    (file := folder / "code" / "pipelines.py").write_text(pipeline_sources.CHRONOS)
    with nodes_with_commands(folder / "nodes", 1) as nodes:
        node = nodes.leader()
        apply = [Path(sys.executable).with_name("chronosctl"), "--url", node.url, "apply", "-f"]
        subprocess.run([*apply, file], check=True, stdout=subprocess.DEVNULL)
        yield Server(
            version("chronos-cron"),
            lambda name: node.request("POST", f"/api/v1/jobs/default/{name}/trigger")["id"],
            lambda run: node.request("GET", f"/api/v1/executions/{run}")["status"] == "success",
        )


@contextmanager
def dagster(folder: Path) -> Iterator[Server]:
    """The web server, daemon and code server of `dagster dev`. Each step is a process."""
    (file := folder / "code" / "pipelines.py").write_text(pipeline_sources.DAGSTER)
    (folder / "dagster.yaml").write_text("telemetry: {enabled: false}\nnux: {enabled: false}\n")
    settings = {"DAGSTER_HOME": str(folder), "DAGSTER_DISABLE_TELEMETRY": "1"}
    (port,) = free_ports(1)

    def query(text: str) -> Any:
        response = _request("POST", f"http://127.0.0.1:{port}/graphql", json={"query": text})
        return response["data"]["result"]

    def trigger(name: str) -> str:
        job = f'repositoryLocationName: "{file.name}", repositoryName: "__repository__"'
        launch = f'launchRun(executionParams: {{selector: {{{job}, jobName: "{name}"}}}})'
        fields = "... on LaunchRunSuccess { run { id } }"
        return str(query(f"mutation {{ result: {launch} {{ {fields} }} }}")["run"]["id"])

    def has_succeeded(run: str) -> bool:
        text = f'{{ result: runOrError(runId: "{run}") {{ ... on Run {{ status }} }} }}'
        return bool(query(text)["status"] == "SUCCESS")

    with Peer("dagster", ["dagster", "dagster-webserver"], folder, settings) as peer:
        peer.start("dagster", "dev", "-h", "127.0.0.1", "-p", port, "-f", file, "-d", file.parent)
        loaded = "{ result: repositoriesOrError { ... on RepositoryConnection { nodes { id } } } }"
        wait_for(lambda: query(loaded).get("nodes"), TIMEOUT_S, "Dagster's jobs")
        yield Server(peer.version, trigger, has_succeeded)


@contextmanager
def prefect(folder: Path) -> Iterator[Server]:
    """The server, and a process that serves the flows. All steps of a run share one process."""
    (file := folder / "code" / "pipelines.py").write_text(pipeline_sources.PREFECT)
    (port,) = free_ports(1)
    api = f"http://127.0.0.1:{port}/api"
    settings = {
        "PREFECT_API_URL": api,
        "PREFECT_SERVER_ANALYTICS_ENABLED": "false",
        "PREFECT_CLOUD_ENABLE_ORCHESTRATION_TELEMETRY": "false",
        "PREFECT_TELEMETRY_ENABLE_RESOURCE_METRICS": "false",
    }
    with Peer("prefect", ["prefect"], folder, settings) as peer:
        peer.start("prefect", "server", "start", "--host", "127.0.0.1", "--port", port)
        _request("GET", f"{api}/health")
        peer.start("python", file)
        urls = {}
        for name in pipeline_sources.STEP_COUNTS:
            deployment = _request("GET", f"{api}/deployments/name/{name}/{name}")
            urls[name] = f"{api}/deployments/{deployment['id']}/create_flow_run"
        yield Server(
            peer.version,
            lambda name: _request("POST", urls[name], json={})["id"],
            lambda run: _request("GET", f"{api}/flow_runs/{run}")["state_type"] == "COMPLETED",
        )


@contextmanager
def airflow(folder: Path) -> Iterator[Server]:
    """The four services of `airflow standalone`. The local executor forks for each step.

    They are started one by one, because the log servers of `standalone` listen on all interfaces.
    Airflow 3 has no usage statistics, and its metrics and traces are off by default.
    """
    (folder / "code" / "pipelines.py").write_text(pipeline_sources.AIRFLOW)
    (port,) = free_ports(1)
    url = f"http://127.0.0.1:{port}"
    settings = {
        "AIRFLOW__API__BASE_URL": url,
        "AIRFLOW__CORE__DAGS_FOLDER": str(folder / "code"),
        "AIRFLOW__CORE__LOAD_EXAMPLES": "False",
    }
    with Peer("airflow", ["apache-airflow"], folder, settings) as peer:
        assert peer.start("airflow", "db", "migrate").wait(TIMEOUT_S) == 0
        peer.start("airflow", "api-server", "--host", "127.0.0.1", "--port", port)
        peer.start("airflow", "scheduler", "--skip-serve-logs")
        peer.start("airflow", "triggerer", "--skip-serve-logs")
        peer.start("airflow", "dag-processor")
        call = _airflow_client(url, folder)
        for name in pipeline_sources.STEP_COUNTS:
            call("GET", name)

        def trigger(name: str) -> str:
            run = call("POST", f"{name}/dagRuns", json={"logical_date": None})
            return f"{name}/dagRuns/{run['dag_run_id']}"

        yield Server(peer.version, trigger, lambda run: call("GET", run)["state"] == "success")


def _airflow_client(url: str, folder: Path) -> Callable[..., Any]:
    """Log in with the password that Airflow generates, and return a client for its DAGs."""
    _request("GET", f"{url}/api/v2/version")
    passwords = folder / "airflow" / "simple_auth_manager_passwords.json.generated"
    login = {"username": "admin", "password": json.loads(passwords.read_text())["admin"]}
    token = _request("POST", f"{url}/auth/token", json=login)["access_token"]
    return lambda method, path, **options: _request(
        method, f"{url}/api/v2/dags/{path}", headers={"Authorization": f"Bearer {token}"}, **options
    )


TOOLS: Final = {"chronos": chronos, "dagster": dagster, "prefect": prefect, "airflow": airflow}
