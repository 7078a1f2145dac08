"""A mock of Cloud Run jobs, following the discovery document of its API (run v2).

The real service cannot be run locally. The mock is as strict: it rejects fields that the document
does not name, and requests without a valid token.
"""

from __future__ import annotations

import contextlib
import json
import re
import socket
import ssl
import threading
from collections.abc import Callable
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any, NamedTuple
from urllib.parse import parse_qs, urlsplit

LOCATION = "projects/shop/locations/europe-west1"
PATH = re.compile(r"/v2/(projects/[^/]+/locations/[^/]+/jobs/([^/:]+))(/executions)?(/[^/:]+)?(.*)")
FIELDS: dict[str, Any] = {
    "overrides": {
        "containerOverrides": [
            {"name": str, "args": [str], "env": [{"name": str, "value": str}], "clearArgs": bool}
        ],
        "taskCount": int,
        "timeout": str,
    },
    "validateOnly": bool,
    "etag": str,
}
"""The allowed fields of a request to run a job."""


class Exit(NamedTuple):
    """The exit code and message of a container."""

    code: int = 0
    message: str = ""


GOOD, BROKEN, ENDLESS = Exit(), Exit(3, "The container exited with an error."), None


class CloudRun:
    """A mock server. `jobs` gives the exit of each job's last task, or None if it hangs.

    Its state survives a stop. `accepts` decides which tokens are valid.
    """

    def __init__(self, accepts: Callable[[str], bool], files: tuple[Path, Path] | None = None):
        self.jobs = {"good": GOOD, "broken": BROKEN, "endless": ENDLESS, "deaf": GOOD}
        self.executions: dict[str, dict[str, Any]] = {}
        self.asked: list[str] = []
        self.rate_limits: list[int] = []
        """The `Retry-After` seconds of the 429 responses that the next status requests receive."""
        self._accepts = accepts
        self._files = files
        self._lock = threading.Lock()
        self._connections: list[socket.socket] = []
        self.port = 0
        self.start()

    def start(self) -> None:
        """Start listening, on the same port as before."""
        server = self._server = _Server(("127.0.0.1", self.port), self._handler())
        server.connections = self._connections
        if self._files:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(*self._files)
            server.socket = context.wrap_socket(server.socket, server_side=True)
        self.port = server.server_port
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()

    def stop(self) -> None:
        """Stop abruptly, aborting requests in progress."""
        self._server.shutdown()
        self._server.server_close()
        for connection in self._connections:
            with contextlib.suppress(OSError):  # already closed
                connection.shutdown(socket.SHUT_RDWR)
        self._connections.clear()

    def variables(self, execution: dict[str, Any]) -> dict[str, str]:
        """Return the environment variables of an execution's container."""
        return {
            variable["name"]: variable["value"]
            for variable in execution["template"]["containers"][0]["env"]
        }

    def _handler(self) -> type[BaseHTTPRequestHandler]:
        cloud = self

        class Handler(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"
            disable_nagle_algorithm = True

            def do_GET(self) -> None:
                self._say(*cloud._answer(self, None))

            def do_POST(self) -> None:
                body = self.rfile.read(int(self.headers["Content-Length"]))
                self._say(*cloud._answer(self, json.loads(body)))

            def _say(self, status: int, body: dict[str, Any]) -> None:
                data = json.dumps(body).encode()
                self.send_response(status)
                if status == 429:
                    self.send_header("Retry-After", str(cloud.rate_limits.pop(0)))
                self.send_header("Content-Length", str(len(data)))
                self.end_headers()
                self.wfile.write(data)

            def log_message(self, *_: object) -> None:
                pass

        return Handler

    def _answer(self, request: BaseHTTPRequestHandler, body: Any) -> tuple[int, dict[str, Any]]:
        token = request.headers.get("Authorization", "").removeprefix("Bearer ")
        if not self._accepts(token):
            return _error_response(
                401, "UNAUTHENTICATED", "Request had invalid authentication credentials."
            )
        self.asked.append(f"{request.command} {request.path}")
        url = urlsplit(request.path)
        matched = PATH.fullmatch(url.path)
        assert matched, request.path
        name, job, listed, execution, suffix = matched.groups(default="")
        if job not in self.jobs:
            return _error_response(
                404, "NOT_FOUND", f"Resource '{job}' of kind 'JOB' does not exist."
            )
        with self._lock:
            if request.command == "POST" and suffix == ":run":
                return self._run(name, job, body)
            if listed and not execution:
                executions = [
                    candidate for candidate in self.executions.values() if candidate["job"] == job
                ]
                return 200, self._page(executions[::-1], "executions", parse_qs(url.query))
            record = self.executions.get(f"{name}/executions{execution}")
            if record is None:
                return _error_response(
                    404, "NOT_FOUND", "Resource of kind 'EXECUTION' does not exist."
                )
            if self.rate_limits and not suffix:
                return _error_response(429, "RESOURCE_EXHAUSTED", "Quota exceeded.")
            if record["conditions"][0].get("executionReason") == "CANCELLING":
                self.end(record, "CONDITION_FAILED", "Cancelled.", executionReason="CANCELLED")
            elif suffix == ":cancel":
                self.end(
                    record, "CONDITION_RECONCILING", "Cancelling.", executionReason="CANCELLING"
                )
            if suffix == "/tasks":
                return 200, self._page(self._tasks(record, job), "tasks", parse_qs(url.query))
            return 200, record

    def _run(self, name: str, job: str, body: Any) -> tuple[int, dict[str, Any]]:
        if error := _validation_error(body, FIELDS, ""):
            return _error_response(
                400, "INVALID_ARGUMENT", f"Invalid JSON payload received. {error}"
            )
        overrides = body.get("overrides", {})
        (container,) = overrides.get("containerOverrides", [{}])
        full_name = f"{name}/executions/{job}-{len(self.executions)}"
        execution = self.executions[full_name] = {
            "name": full_name,
            "job": job,
            "taskCount": overrides.get("taskCount", 1),
            "template": {"containers": [{"image": "it", "env": [], **container}]},
            "conditions": [{"type": "Completed", "state": "CONDITION_RECONCILING"}],
            "logUri": f"https://console.example.com/{job}",
        }
        end = self.jobs[job]
        if end is not None:
            state = "CONDITION_FAILED" if end.code else "CONDITION_SUCCEEDED"
            message = "Execution failed." if end.code else "Execution completed successfully in 9s."
            self.end(execution, state, message)
        if job == "deaf":  # the job starts, but the caller gets an error
            return _error_response(503, "UNAVAILABLE", "The service is currently unavailable.")
        return 200, {"name": f"{LOCATION}/operations/1", "metadata": execution}

    def end(self, execution: dict[str, Any], state: str, message: str, **fields: str) -> None:
        """Set the `Completed` condition of an execution."""
        execution["conditions"] = [
            {"type": "Completed", "state": state, "message": message, **fields}
        ]

    def _tasks(self, execution: dict[str, Any], job: str) -> list[dict[str, Any]]:
        """Return tasks that all succeed but the last. Zeros are omitted, as in Google's JSON."""
        tasks: list[dict[str, Any]] = [
            {"index": number} if number else {} for number in range(execution["taskCount"])
        ]
        if end := self.jobs[job]:
            status = {"code": 2, "message": end.message}
            tasks[-1]["lastAttemptResult"] = {"exitCode": end.code, "status": status}
        return tasks

    def _page(self, items: list[Any], field: str, query: dict[str, list[str]]) -> dict[str, Any]:
        begin, size = int(query.get("pageToken", ["0"])[0]), int(query["pageSize"][0])
        next_page = {"nextPageToken": str(begin + size)} if begin + size < len(items) else {}
        return {field: items[begin : begin + size], **next_page}


class _Server(ThreadingHTTPServer):
    daemon_threads = True
    request_queue_size = 1024  # many attempts connect at once
    connections: list[socket.socket]

    def process_request(self, request: Any, address: Any) -> None:
        self.connections.append(request)
        super().process_request(request, address)

    def handle_error(self, *_: object) -> None:
        """Ignore errors, because aborted attempts leave broken pipes."""


def _error_response(status: int, name: str, message: str) -> tuple[int, dict[str, Any]]:
    return status, {"error": {"code": status, "message": message, "status": name}}


def _validation_error(actual: Any, allowed: Any, path: str) -> str:
    """Return why a request does not match the allowed fields, or an empty string."""
    if isinstance(allowed, dict) and isinstance(actual, dict):
        for name, value in actual.items():
            if name not in allowed:
                return f"Unknown name \"{name}\" at '{path}': Cannot find field."
            if error := _validation_error(value, allowed[name], f"{path}.{name}".strip(".")):
                return error
        return ""
    if isinstance(allowed, list) and isinstance(actual, list):
        errors = (
            _validation_error(item, allowed[0], f"{path}[{n}]") for n, item in enumerate(actual)
        )
        return next(filter(None, errors), "")
    return (
        ""
        if isinstance(allowed, type) and type(actual) is allowed
        else f"Invalid value at '{path}'"
    )
