"""A simulated clock for tests: advance time and check which jobs ran.

Fire times, retries and dependencies are computed by the real Chronos scheduler in a subprocess.
`chronos-cron` must be installed, but no node needs to be running.
"""

from __future__ import annotations

import json
import subprocess
import sys
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from typing import Any, Final, NamedTuple

from .memory import Memory
from .reports import Reports
from .run import Call, Run
from .service import Function, Service
from .stores import MemoryStore

LEFT_OUT: Final = ("calendar", "on_closed", "semaphores", "on_full")
PROGRAM: Final = (sys.executable, "-m", "chronos_cron.rehearsal")


class Ran(NamedTuple):
    """The record of one attempt that was made while the test clock advanced."""

    job: str
    at: datetime
    attempt: int = 1
    output: str = ""
    error: str = ""
    said: tuple[str, ...] = ()


class Clock:
    """Simulated clock for testing a service's jobs.

    The job functions are really called, but take no simulated time. Use the clock as a context
    manager, or call `close` when done.

    Args:
        service: the service whose jobs are scheduled.
        start: the initial time. UTC is assumed unless it has a time zone.

    Raises:
        ValueError: a job is invalid, or `chronos-cron` is not installed.
    """

    def __init__(self, service: Service, start: str | datetime = "2026-01-01"):
        moment = datetime.fromisoformat(start) if isinstance(start, str) else start
        self.now = moment if moment.tzinfo else moment.replace(tzinfo=UTC)
        self._service = service
        self._process = subprocess.Popen(
            PROGRAM, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
        )
        jobs = [self._document(function) for function in service.functions.values()]
        response = self._ask({"start": self.now.isoformat(), "jobs": jobs})
        if "error" in response:
            self.close()
            raise ValueError(response["error"])

    def _document(self, function: Function) -> dict[str, Any]:
        """Return a job's definition without references to resources of a real cluster."""
        document = {
            name: value for name, value in function.document.items() if name not in LEFT_OUT
        }
        waits: Any = document.get("dependencies") or {}
        named = waits["depends_on"] if isinstance(waits, dict) and waits else waits
        if (
            not {dependency.rpartition("/")[2] for dependency in named}
            <= self._service.functions.keys()
        ):
            del document["dependencies"]
        webhook = {"url": "http://localhost/", "method": "POST"}
        return document | {"webhook": webhook, "enabled": True}

    def __enter__(self) -> Clock:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Stop the scheduler subprocess."""
        self._process.communicate()

    def advance(self, **span: float) -> list[Ran]:
        """Advance the clock, such as by `days=3`, and return the attempts made, in order."""
        self.now += timedelta(**span)
        return list(self._until_now())

    def _until_now(self) -> Iterator[Ran]:
        due = self._ask({"until": self.now.isoformat()})
        while due:
            ran = self._do(due)
            yield ran
            due = self._ask({"is_success": not ran.error, "error": ran.error})

    def _do(self, due: dict[str, Any]) -> Ran:
        name = due["job"]
        function = self._service.functions[name]
        call = Call(id=due["id"], job=name, attempt=due["attempt"], scheduled=due["scheduled"])
        webhook = function.document["webhook"]
        body = webhook.get("body", "") if webhook else ""
        memory = Memory(MemoryStore())
        run = Run(call, memory, Reports(self._service.client, memory), body.encode())
        self._service.do(function, run).result()
        assert run.outcome is not None
        started_at = datetime.fromisoformat(due["at"])
        said = run.own_lines(run.take())
        return Ran(name, started_at, call.attempt, run.outcome.output, run.outcome.error, said)

    def _ask(self, question: dict[str, Any]) -> dict[str, Any]:
        process = self._process
        assert process.stdin is not None
        assert process.stdout is not None
        try:
            process.stdin.write(json.dumps(question) + "\n")
            process.stdin.flush()
        except BrokenPipeError:
            pass  # the subprocess has exited, which is reported below
        line = process.stdout.readline()
        if not line:
            raise ValueError(
                "the test clock needs chronos-cron: install it in the same environment as "
                "chronos-client"
            )
        response: dict[str, Any] = json.loads(line)
        return response
