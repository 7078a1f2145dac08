"""Background thread that reports to Chronos on runs that outlast their HTTP request.

Each active run sends a heartbeat every 30 seconds, and its log lines are sent within a second. A
report that cannot be delivered is retried on the next node.
"""

from __future__ import annotations

import atexit
import logging
import threading
import time
from typing import Any, Final

import httpx

from .client import Client
from .course import Nodes, data_of
from .errors import ApiError, TooMany, Unreachable
from .memory import SAID_MAX, Memory
from .run import Run
from .sending import send

TICK_S: Final = 1.0
BEAT_S: Final = 30.0
TIMEOUT_S: Final = 10.0
FAREWELL_S: Final = 10.0
"""How long an exiting process waits for its last reports to be sent."""
_log = logging.getLogger("chronos_client")


class Reports:
    """Sends the heartbeats, log lines and results of runs to Chronos.

    If a run's callback address is unreachable, the nodes of `client` are tried instead.
    """

    def __init__(self, client: Client, memory: Memory):
        self._client = client
        self._memory = memory
        self._runs: dict[Run, float] = {}
        """The tracked runs, each with the monotonic time of its last report."""
        self._lock = threading.Lock()
        self._word = threading.Event()
        self._thread: threading.Thread | None = None

    def follow(self, run: Run) -> None:
        """Send a run's heartbeats and log lines to Chronos until the run ends."""
        with self._lock:
            self._runs[run] = time.monotonic()
            # the thread does not survive a fork
            if self._thread is None or not self._thread.is_alive():
                self._thread = threading.Thread(
                    target=self._tell, name="chronos-reports", daemon=True
                )
                self._thread.start()
                atexit.register(self.close)
        self._word.set()

    def wake(self) -> None:
        """Wake the reporting thread because a run has ended."""
        self._word.set()

    def close(self) -> None:
        """Wait up to `FAREWELL_S` seconds for all finished runs to be reported."""
        end = time.monotonic() + FAREWELL_S
        while any(run.outcome for run in list(self._runs)) and time.monotonic() < end:
            self._word.set()
            time.sleep(0.05)

    def _tell(self) -> None:
        while True:
            self._word.wait(TICK_S if self._runs else None)
            self._word.clear()
            for run, reported_at in list(self._runs.items()):
                try:
                    self._tell_of(run, reported_at)
                except Exception:  # an error in one run must not block the reports of the others
                    _log.exception("failed to report run %s", run.id)
            time.sleep(0.1)  # batch log lines that are written close together

    def _tell_of(self, run: Run, heard: float) -> None:
        is_due = time.monotonic() - heard > BEAT_S
        if run.is_elsewhere:
            run.look()
        elif is_due and run.outcome is None:
            self._memory.renew(run.id)
        outcome = run.outcome
        if run.is_over:  # keep the claim while the function runs, so it is not started twice
            if outcome is not None:
                self._runs.pop(run, None)
            elif is_due:
                self._runs[run] = time.monotonic()
            return
        lines = run.take()
        text = "\n".join(lines)[-SAID_MAX:]
        document: dict[str, Any] = {}
        if outcome is not None:
            verb = "complete"
            document["status"] = "success" if outcome.is_success else "failed"
            document["output"] = "\n".join(filter(None, (text, outcome.output)))[-SAID_MAX:]
            if outcome.error:
                document["error"] = outcome.error
        elif lines:
            verb, document = "log", {"text": text}
        elif is_due:
            verb = "heartbeat"
        else:
            return
        try:
            self._send(run, verb, document)
        except Unreachable as error:
            run.put_back(lines)
            _log.warning("cannot report run %s, will retry: %s", run.id, error)
            return
        except ApiError as error:
            if error.status >= 500 or isinstance(error, TooMany):
                run.put_back(lines)
                return
            run.is_over = True
            _log.warning("run %s: %s", run.id, error)
        if outcome is not None:
            self._runs.pop(run, None)
        else:
            self._runs[run] = time.monotonic()

    def _send(self, run: Run, verb: str, document: dict[str, Any]) -> None:
        """Send a report about a run, trying each node at most once.

        Raises:
            ApiError: Chronos rejects the report.
            Unreachable: no node responds.
        """
        url = httpx.URL(run.call.callback)
        callback_node = f"{url.scheme}://{url.netloc.decode()}"
        nodes = Nodes([callback_node, *self._client.nodes])
        options: dict[str, Any] = {
            "headers": {"X-Chronos-Token": run.call.token},
            "timeout": TIMEOUT_S,
            "json": document,
        }
        retry_policy = nodes.each_once()
        data_of(send(self._client.http, nodes, retry_policy, "POST", f"{url.path}/{verb}", options))
