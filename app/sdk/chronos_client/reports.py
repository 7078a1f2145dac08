"""Background thread that reports to Chronos on runs that outlast their HTTP request.

Each active run sends a heartbeat every 30 seconds, and its log lines are sent within a second. A
report that cannot be delivered is retried on the next node.
"""

from __future__ import annotations

import atexit
import json
import logging
import threading
import time
from collections import deque
from collections.abc import Sequence
from typing import Any, Final

import httpx

from .client import Client
from .course import Nodes, data_of
from .errors import ApiError, TooMany, Unreachable
from .memory import SAID_MAX, Memory
from .run import Outcome, Run
from .sending import send

TICK_S: Final = 1.0
BEAT_S: Final = 30.0
TIMEOUT_S: Final = 10.0
REQUEST_TIMEOUT_S: Final = 3.0
"""The timeout of a report for which the response to Chronos's request waits."""
REPORT_BYTES_MAX: Final = 800_000
ERROR_MAX: Final = 10_000
WARNINGS_MAX: Final = 100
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
        pieces = _pieces(run.take())
        if not (outcome or pieces or is_due):
            return
        try:
            if outcome is not None:
                self._complete(run, pieces, outcome)
            elif pieces:
                self._send_log(run, pieces, TIMEOUT_S)
            else:
                self._send(run, "heartbeat", {}, TIMEOUT_S)
        except Unreachable as error:
            run.put_back(tuple(pieces))
            _log.warning("cannot report run %s, will retry: %s", run.id, error)
            return
        except ApiError as error:
            if error.status >= 500 or isinstance(error, TooMany):
                run.put_back(tuple(pieces))
                return
            run.is_over = True
            _log.warning("run %s: %s", run.id, error)
        if outcome is not None:
            self._runs.pop(run, None)
        else:
            self._runs[run] = time.monotonic()

    def log_now(self, run: Run, lines: Sequence[str]) -> None:
        """Send the log of a run that is about to be answered."""
        try:
            if run.call.callback:
                self._send_log(run, _pieces(lines), REQUEST_TIMEOUT_S)
        except (ApiError, Unreachable) as error:
            _log.warning("cannot report the log of run %s: %s", run.id, error)

    def complete_now(self, run: Run, lines: Sequence[str], outcome: Outcome, status: int) -> None:
        """Report a run that is about to be answered. If this fails, the response counts."""
        if not run.call.callback:
            return
        if not _fits(outcome.output):
            _log.warning("run %s: its result is too large to send with its log and outputs", run.id)
            return
        pieces = _pieces(lines)
        try:
            document = self._completion(run, pieces, outcome, REQUEST_TIMEOUT_S)
            document |= _reported_values(run) | {"status_code": status}
            self._send(run, "complete", document, REQUEST_TIMEOUT_S)
        except (ApiError, Unreachable) as error:
            _log.warning("cannot report the log and outputs of run %s: %s", run.id, error)

    def _complete(self, run: Run, pieces: deque[str], outcome: Outcome) -> None:
        """Report a run's result, without its outputs and warnings if the node refuses those."""
        document = self._completion(run, pieces, outcome, TIMEOUT_S)
        if run.outputs or run.warnings:
            try:
                self._send(run, "complete", document | _reported_values(run), TIMEOUT_S)
            except ApiError as error:
                if error.status not in (400, 413):
                    raise
                _log.warning("cannot report the outputs of run %s: %s", run.id, error)
            else:
                return
        self._send(run, "complete", document, TIMEOUT_S)

    def _completion(
        self, run: Run, pieces: deque[str], outcome: Outcome, timeout_s: float
    ) -> dict[str, Any]:
        """Return the report of a run's result, after sending the log if that does not fit in it."""
        output = "\n".join(filter(None, (*pieces, outcome.output)))
        if run.has_records or not _fits(output):  # later steps may read the output
            self._send_log(run, pieces, timeout_s)
            output = outcome.output if _fits(outcome.output) else outcome.output[-SAID_MAX:]
        document = {"status": "success" if outcome.is_success else "failed", "output": output}
        return document | ({"error": outcome.error[:ERROR_MAX]} if outcome.error else {})

    def _send_log(self, run: Run, pieces: deque[str], timeout_s: float) -> None:
        """Send the pieces of a log, and remove each one that has arrived."""
        while pieces:
            self._send(run, "log", {"text": pieces[0]}, timeout_s)
            pieces.popleft()

    def _send(self, run: Run, verb: str, document: dict[str, Any], timeout_s: float) -> None:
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
            "timeout": timeout_s,
            "json": document,
        }
        retry_policy = nodes.each_once()
        data_of(send(self._client.http, nodes, retry_policy, "POST", f"{url.path}/{verb}", options))


def _reported_values(run: Run) -> dict[str, Any]:
    return {"outputs": dict(run.outputs), "warnings": [*dict.fromkeys(run.warnings)][:WARNINGS_MAX]}


def _fits(text: str) -> bool:
    """Return whether a text fits in one report, together with the other fields."""
    return len(text) <= REPORT_BYTES_MAX and len(json.dumps(text)) <= REPORT_BYTES_MAX


def _pieces(lines: Sequence[str]) -> deque[str]:
    """Join log lines to pieces of up to `SAID_MAX` characters. Only a longer line is split."""
    text, start, pieces = "\n".join(lines).encode(errors="replace").decode(), 0, deque[str]()
    while start < len(text):
        end = start + SAID_MAX
        if end < len(text) and (newline := text.rfind("\n", start + 1, end + 1)) > 0:
            end = newline
        pieces.append(text[start:end])
        start = end + text.startswith("\n", end)
    return pieces
