"""A Debug Adapter Protocol client that validates each message against the schema.

It uses the official schema that ships with debugpy.
"""

from __future__ import annotations

import json
import subprocess
import sys
from functools import cache
from importlib.metadata import files
from typing import Any

import jsonschema_rs

from tests.kit.cluster import ROOT

Json = dict[str, Any]


@cache
def _schema() -> Json:
    (file,) = (
        candidate for candidate in files("debugpy") or () if candidate.name == "debugProtocol.json"
    )
    read: Json = json.loads(file.read_text())
    return read


@cache
def _shape(name: str) -> jsonschema_rs.Draft4Validator:
    definitions = _schema()["definitions"]
    return jsonschema_rs.Draft4Validator(
        {"definitions": definitions, "$ref": f"#/definitions/{name}"}
    )


class Refusal(AssertionError):
    """The debug adapter rejected a request."""


class Editor:
    """A client session that starts and drives `chronosctl run debug`."""

    def __init__(self, url: str):
        command = [sys.executable, "-m", "app.cli.main", "--url", url, "run", "debug"]
        pipe = subprocess.PIPE
        self._adapter = subprocess.Popen(command, cwd=ROOT, stdin=pipe, stdout=pipe)
        self._asked = 0
        self.events: list[Json] = []

    def ask(self, command: str, **arguments: Any) -> Any:
        """Send a request and return the response body. Events are collected in `events`."""
        self._asked += 1
        message = {"seq": self._asked, "type": "request", "command": command}
        content = json.dumps(message | {"arguments": arguments}).encode()
        assert self._adapter.stdin is not None
        self._adapter.stdin.write(b"Content-Length: %d\r\n\r\n%b" % (len(content), content))
        self._adapter.stdin.flush()
        while (response := self._read())["type"] == "event":
            self.events.append(response)
        assert response["request_seq"] == self._asked
        if not response["success"]:
            raise Refusal(response["message"])
        return response.get("body")

    def event(self, name: str) -> Json:
        """Return the body of the next event with this name, discarding earlier events."""
        while True:
            event = self.events.pop(0) if self.events else self._read()
            assert event["type"] == "event"
            if event["event"] == name:
                body: Json = event["body"]
                return body

    def open(self, *filters: str, **wanted: Any) -> Json:
        """Initialize and launch a session, and return the first `stopped` event."""
        self.ask("initialize", adapterID="chronos", supportsVariableType=True)
        self.ask("launch", **wanted)
        self.event("initialized")
        self.ask("setExceptionBreakpoints", filters=[*filters])
        self.ask("configurationDone")
        return self.event("stopped")

    def go(self, how: str, thread: int = 1) -> tuple[str, int, str]:
        """Send a stepping command, and return the stop reason, line and step name."""
        self.ask(how, threadId=thread)
        stopped = self.event("stopped")
        (top,) = self.ask("stackTrace", threadId=stopped["threadId"], levels=1)["stackFrames"]
        return stopped["reason"], top["line"], top["name"]

    def close(self) -> int:
        """Disconnect and return the adapter's exit code."""
        self.ask("disconnect")
        self._adapter.communicate()
        return self._adapter.returncode

    def _read(self) -> Json:
        assert self._adapter.stdout is not None
        head = self._adapter.stdout.readline()
        assert head.startswith(b"Content-Length: "), head
        assert self._adapter.stdout.readline() == b"\r\n"
        message: Json = json.loads(self._adapter.stdout.read(int(head.split()[1])))
        name = message.get("event") or message["command"]
        kind = "Event" if message["type"] == "event" else "Response"
        is_error = kind == "Response" and not message["success"]
        _shape("ErrorResponse" if is_error else name[0].upper() + name[1:] + kind).validate(message)
        return message
