"""Stored jobs and scripts that worked on a release, and the harness that runs them on each one.

To add a setup, define a subclass of `Setup` in any module of `tests/integration/released_setups`.
"""

from __future__ import annotations

import importlib
import json
import os
import pkgutil
import re
import shutil
import subprocess
import sys
import threading
import time
import traceback
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, field, replace
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from itertools import groupby
from typing import Any

import yaml

from tests.kit.cluster import HTTP, PATIENCE_S, ROOT, Cluster, Node, wait_for
from tests.kit.provider import Signer
from tests.kit.releases import check_out

RELEASES = ("0.1.0-chronos", "0.1.0-chronos-cron", "0.1.2", "0.1.3", "0.1.4")
TRIES = 5
CONCURRENT_RELEASES, CONCURRENT_SETUPS = 3, 8
"""With more, a node on a busy machine responds too slowly for `chronosctl`."""
TODAY = "today"
COPY = "copy"
"""Stands for today's code on an empty cluster, to which an export was applied."""
ADMIN_KEY = "the-key-of-the-released-setups"
BROKEN_PATIENCE_S = 15.0
"""How long a setup waits on a release on which it is known to be broken."""
LOG_ERRORS_MAX, LOG_ERROR_CHARS_MAX = 5, 3_000
"""How much of a node's log a failed outcome quotes, because CI truncates long output."""

_VARYING = {
    "time": r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d+)?Z",
    "trace": r"00-[0-9a-f]{32}-[0-9a-f]{16}-\d\d",
    "version": r"(?<=[Cc]hronos/)[\w.]+",
}
_ID_HEADERS = ("idempotency-key", "x-chronos-job")


@dataclass
class Received:
    """A request that reached a setup's target. Header names are in lower case."""

    method: str
    path: str
    headers: dict[str, str]
    body: str


class Setup:
    """Documents that a user stored, and what the user or a script does with them.

    `store` runs once on an empty node. `use` runs on that node, and again after today's code has
    opened the data as `store` left it. It asserts that the result is correct. The requests in
    `received` and the value that it returns must also be the same everywhere, including on a
    cluster that got the documents from an export. What an export lacks is in `secrets`,
    `upload_files` and `make_history`.

    All setups run at the same time on one node, so the names that they store must be unique.

    Attributes:
        url: the setup's own HTTP target. `other_url` is the same server under another host name.
        received: the requests that the target has received since `use` began.
        folder: an empty folder, which stays the same after the upgrade.
        stack: closed when the setup is no longer needed.
    """

    since = RELEASES[0]
    """The first release that has the features which the setup uses."""
    broken_on: tuple[str, ...] = ()
    """Releases on which the setup fails. What they were able to store must work today."""
    differs_on: tuple[str, ...] = ()
    """Releases that gave another correct result, which only the jobs that they stored keep."""
    documents = ""
    """YAML documents for `store`. TARGET stands for `url`, and FOLDER for `folder`."""
    secrets: tuple[tuple[str, str], ...] = ()
    """The secrets that `store` stores, each with the key that `chronosctl config export` lists."""

    def __init__(self, node, folder, servers):
        self.node, self.folder, self._servers = node, folder, servers
        self.patience_s = PATIENCE_S
        self.received = []
        self.stack = ExitStack()
        port = self.stack.enter_context(_target(self))
        self.url, self.other_url = f"http://127.0.0.1:{port}", f"http://localhost:{port}"
        folder.mkdir(parents=True)

    def upload_files(self):
        """Upload what the documents refer to. This runs before `store`."""

    def store(self):
        self.create(self.documents)

    def make_history(self):
        """Make the runs and keys that `use` expects. This runs after `store`."""

    def use(self):
        raise NotImplementedError

    def respond(self, request):
        """Return the target's status, headers and body. A body that is not bytes is streamed."""
        return 200, {}, b"{}"

    def fill(self, text):
        return text.replace("TARGET", self.url).replace("FOLDER", str(self.folder))

    def create(self, documents, key=ADMIN_KEY):
        """Create each YAML document through its REST route. The default kind is `job`."""
        for document in yaml.safe_load_all(self.fill(documents)):
            if document:
                plural = re.sub(r"(?<![aeiou])y$", "ie", document.pop("kind", "job")) + "s"
                self.call("POST", plural, document, key)

    def request(self, method, path, body=None, key=ADMIN_KEY, **options):
        """Return the response of a route below `/api/v1`. Retry as a busy node asks for."""
        headers = {"Authorization": f"Bearer {key}"} | options.pop("headers", {})
        if method != "GET" and not options:  # a sender of events has its own IDs
            headers.setdefault("Idempotency-Key", os.urandom(16).hex())
        url = f"{self.node.url}/api/v1/{path}"
        options |= {"json": body, "headers": headers, "timeout": PATIENCE_S}
        for _ in range(TRIES):
            response = HTTP.request(method, url, **options)
            if response.status_code != 503:
                break
            time.sleep(1)
        return response

    def call(self, method, path, body=None, key=ADMIN_KEY, **options):
        """Return the `data` of a response, which must be successful."""
        response = self.request(method, path, body, key, **options)
        assert response.is_success, f"{method} {path}: {response.text}"
        return response.json()["data"] if response.content else None

    def chronosctl(self, *arguments):
        """Return the output of the `chronosctl` of the node's release, which must succeed."""
        done = subprocess.run(
            [sys.executable, "-m", "app.cli.main", *map(str, arguments)],
            cwd=self.node.source,
            env=os.environ | {"CHRONOS_URL": self.node.url, "CHRONOS_API_KEY": ADMIN_KEY},
            capture_output=True,
            text=True,
            check=False,
        )
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def wait_for(self, condition):
        """Return the first true result of `condition`. Many setups poll, so each does so slowly."""
        return wait_for(lambda: condition() or time.sleep(0.3), self.patience_s)

    def start(self, job, **body):
        """Start a run of a job in `default`, or of `NAMESPACE/JOB`, and return the run's ID."""
        name = job if "/" in job else f"default/{job}"
        return self.call("POST", f"jobs/{name}/trigger", body or None)["id"]

    def find_run(self, run_id):
        """Return a run, or None while the first release has not added it to its history."""
        return self.request("GET", f"executions/{run_id}").json()["data"]

    def wait_for_run(self, run_id, status="success"):
        """Wait until a run has ended with `status`, and return the run."""

        def ended():
            run = self.find_run(run_id)
            return run if run and run["completed_at"] else None

        run = self.wait_for(ended)
        assert run["status"] == status, run
        return run

    def run(self, job, status="success", **body):
        return self.wait_for_run(self.start(job, **body), status)

    def fire(self, job):
        """Enable a job until one more of its fire times has ended, and return that run."""
        path = f"jobs/default/{job}"

        def ended():
            runs = self.call("GET", f"{path}/executions")["executions"]
            return [run for run in runs if run["completed_at"] and run["trigger"] == "schedule"]

        before = {run["id"] for run in ended()}
        self.call("PATCH", path, {"enabled": True})
        return self.wait_for(lambda: [run for run in ended() if run["id"] not in before])[-1]

    def stop_firing(self, job):
        self.call("PATCH", f"jobs/default/{job}", {"schedule": "0 0 29 2 *"})

    def shared(self, server):
        """Return the value of the context manager `server(folder)`, which is entered only once."""
        return self._servers.get(server)


@contextmanager
def _target(setup):
    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def do_POST(self):
            sent = self.rfile.read(int(self.headers.get("Content-Length") or 0)).decode()
            headers = {name.lower(): value for name, value in self.headers.items()}
            request = Received(self.command, self.path, headers, sent)
            setup.received.append(request)
            status, headers, body = setup.respond(request)
            self.send_response(status)
            if isinstance(body, bytes):
                headers, body = {"Content-Length": str(len(body))} | headers, [body]
            for name, value in (headers | {"Connection": "close"}).items():
                self.send_header(name, value)
            with suppress(OSError):  # the node need not read the whole response
                self.end_headers()
                for part in body:
                    self.wfile.write(part)

        do_GET = do_PUT = do_POST  # noqa: N815  # the names that http.server looks for

        def log_message(self, *_):
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.5,), daemon=True).start()
        try:
            yield server.server_address[1]
        finally:
            server.shutdown()


class _SharedServers:
    def __init__(self, folder, stack):
        self._folder, self._stack = folder, stack
        self._lock = threading.Lock()
        self._started = {}

    def get(self, server):
        with self._lock:
            if server not in self._started:
                folder = self._folder / server.__name__
                folder.mkdir(exist_ok=True)
                self._started[server] = self._stack.enter_context(server(folder))
            return self._started[server]


@dataclass
class Outcome:
    """The requests at a setup's target and the result of `use`, or the error of a failed setup."""

    received: list[Received] = field(default_factory=list)
    value: Any = None
    error: str = ""


def assert_same(outcome, expected):
    """Compare two outcomes. A request may have gained headers."""
    assert not outcome.error, outcome.error
    assert len(outcome.received) == len(expected.received), outcome.received
    for request, former in zip(outcome.received, expected.received, strict=True):
        headers = {name: request.headers.get(name) for name in former.headers}
        assert replace(request, headers=headers) == former
    assert outcome.value == expected.value


def find_setups(package):
    """Return the setups that the modules of a package define."""
    modules = [
        importlib.import_module(f"{package.__name__}.{module.name}")
        for module in pkgutil.iter_modules(package.__path__)
    ]
    return [
        value
        for module in modules
        for value in vars(module).values()
        if isinstance(value, type) and issubclass(value, Setup)
        if value.__module__ == module.__name__
    ]


def releases_of(setup):
    return RELEASES[RELEASES.index(setup.since) :]


def run_everywhere(setups, folder, *, copies=False):
    """Run the setups on each release, after an upgrade from each release, and on today's code.

    With `copies`, they run only after the upgrade, and on a copy that was made with an export.

    Returns:
        The outcomes by setup, the code that stored it, and the code that ran it. A setup that a
        release refused to store has no outcome after the upgrade.
    """
    sources = {release: check_out(release, folder / release) for release in RELEASES}
    with ExitStack() as stack, ThreadPoolExecutor(CONCURRENT_RELEASES) as pool:
        servers = _SharedServers(folder, stack)
        runs = []
        for release, source in reversed((sources | {TODAY: ROOT}).items()):  # the longest first
            chosen = [setup for setup in setups if release in (*releases_of(setup), TODAY)]
            if chosen:
                node = _new_node(release, source, folder / f"on-{release}", servers)
                runs.append(pool.submit(_run_on, release, node, chosen, servers, copies))
        return {key: outcome for run in runs for key, outcome in run.result().items()}


@contextmanager
def identity_provider(_folder):
    """The shared server whose tokens the nodes accept."""
    signer = Signer()
    try:
        yield signer
    finally:
        signer.stop()


def _new_node(release, source, folder, servers):
    settings = {
        "auth": {"type": "api_key", "keys": [{"name": "admin", "key": ADMIN_KEY}]},
        "analytics": {"enabled": False},
        "server": {"http": {"read_timeout": "4m", "write_timeout": "4m"}},  # for a busy machine
    }
    if release != RELEASES[0]:
        settings["dispatcher"] = {"commands": {"modes": ["host"]}}
        issuer = servers.get(identity_provider).url
        settings["auth"]["oidc"] = {
            "issuer": issuer,
            "client_id": "chronos",
            "audiences": ["chronos"],
        }
    folder.mkdir()
    (folder / "chronos.yaml").write_text(json.dumps(settings))
    (node,) = Cluster(folder, 1).nodes
    node.source, node.flags = source, ("--config", str(folder / "chronos.yaml"))
    node.has_own_session = True
    return node


def _run_on(release, node, classes, servers, copies):
    folder, outcomes = node.data_dir.parent, {}
    with ExitStack() as stack:
        setups = [setup(node, folder / setup.__name__, servers) for setup in classes]
        for setup in setups:
            stack.enter_context(setup.stack)

        def use_all(code, use=_use):
            for setup in stored:
                setup.patience_s = BROKEN_PATIENCE_S if code in setup.broken_on else PATIENCE_S
            for setup, outcome in _each(stored, use).items():
                outcomes[type(setup), release, code] = outcome

        with _running(node):
            for setup, outcome in _each(setups, _store).items():
                if isinstance(outcome, Outcome):
                    outcomes[type(setup), release, release] = outcome
            stored = [setup for setup in setups if (type(setup), release, release) not in outcomes]
            if release == TODAY and not copies:
                use_all(TODAY)
                return outcomes
        # Without the log, so that the release's errors are not reported as the upgraded node's.
        shutil.copytree(node.data_dir, folder / "stored", ignore=shutil.ignore_patterns("node.log"))
        if not copies:
            with _running(node):
                use_all(release)
        node.data_dir, node.source = folder / "stored", ROOT
        with _running(node):
            exported = setups[0].chronosctl("config", "export") if copies else ""
            use_all(TODAY)
        if copies:
            node.data_dir = folder / "copy"
            with _running(node):
                _apply_export(exported, setups, folder)
                use_all(COPY, _use_copy)
    return outcomes


def _store(setup):
    setup.upload_files()
    setup.store()
    setup.make_history()


def _apply_export(exported, setups, folder):
    for setup in setups:
        setup.upload_files()
    secrets = {key: setup.fill(value) for setup in setups for key, value in setup.secrets}
    listed = {key: value for key, value in secrets.items() if f"#   {key}\n" in exported}
    (folder / "secrets.json").write_text(json.dumps(listed))
    (folder / "export.yaml").write_text(exported)
    setups[0].chronosctl(
        "apply", "-f", folder / "export.yaml", "--secrets", folder / "secrets.json"
    )


def _use_copy(setup):
    setup.make_history()
    return _use(setup)


@contextmanager
def _running(node):
    def is_leader():
        assert node.process.poll() is None, node.log()
        if not node.healthy():
            return False
        headers = {"Authorization": f"Bearer {ADMIN_KEY}"}
        status = HTTP.get(f"{node.url}/api/v1/cluster/status", headers=headers, timeout=PATIENCE_S)
        data = status.json()["data"]
        return data["is_leader"] and data["cluster_level"] == data["level"]

    try:
        node.start()
        wait_for(is_leader)
        yield
    finally:
        node.stop()


def _each(setups, action):
    """Call `action` for each setup. An exception becomes a failed outcome.

    The node's log is read after all calls, because a node logs an exception after it has responded.
    """

    def attempt(setup):
        try:
            return action(setup)
        except Exception:
            return Outcome(error=traceback.format_exc())

    with ThreadPoolExecutor(CONCURRENT_SETUPS) as pool:
        results = dict(zip(setups, pool.map(attempt, setups), strict=True))
    for setup, result in results.items():
        if isinstance(result, Outcome) and result.error:
            result.error += _describe_node(setup.node)
    return results


def _describe_node(node: Node) -> str:
    """Return whether a node has exited, and the first errors in its log, with their tracebacks."""
    assert node.process is not None
    code = node.process.poll()
    state = "is running" if code is None else f"exited with code {code}"
    errors = list(dict.fromkeys(_logged_errors(node.log())))
    summary = f"\nThe node {state}. Distinct errors in its log: {len(errors)}\n"
    return summary + "\n".join(map(_shorten, errors[:LOG_ERRORS_MAX]))


def _logged_errors(log: str) -> Iterator[str]:
    """Yield a log's errors without their times, and other output such as that of a crash."""
    for is_json, lines in groupby(log.splitlines(), lambda line: line.startswith('{"')):
        if not is_json:
            yield "\n".join(lines)
            continue
        for line in lines:
            try:
                record = json.loads(line)
            except ValueError:  # the node is still writing the line, or crashed meanwhile
                yield line
                continue
            if record.get("level") in ("error", "critical") or "exception" in record:
                record.pop("time", None)
                stack = record.pop("exception", "")
                yield f"{json.dumps(record)}\n{stack}".rstrip()


def _shorten(error: str) -> str:
    """Cut out the middle of a long error. A traceback ends with its most useful lines."""
    if len(error) <= LOG_ERROR_CHARS_MAX:
        return error
    start = LOG_ERROR_CHARS_MAX // 4
    return f"{error[:start]}\n[...]\n{error[start - LOG_ERROR_CHARS_MAX :]}"


def _use(setup):
    setup.received.clear()
    value = setup.use()
    return Outcome(_comparable(setup), value)


def _comparable(setup):
    """Return the received requests with a placeholder for everything that varies between runs.

    IDs are numbered, so that the comparison shows which requests share one.
    """
    text = json.dumps([vars(request) for request in setup.received])
    ids = [request.headers.get(name) for request in setup.received for name in _ID_HEADERS]
    for number, value in enumerate(dict.fromkeys(filter(None, ids))):
        text = re.sub(re.escape(value) + r"(?![\w:.-])", f"<id {number}>", text)
    text = text.replace(setup.url.rpartition(":")[2] + '"', '<port>"')
    for name, pattern in _VARYING.items():
        text = re.sub(pattern, f"<{name}>", text)
    return [Received(**request) for request in json.loads(text)]
