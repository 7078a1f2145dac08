"""Evaluates expressions in helper processes, because only a process can be given hard limits.

A namespace uses one helper at a time. The second helper starts only if two namespaces need one at
once, so that a slow expression does not delay those of other namespaces.
"""

from __future__ import annotations

import atexit
import marshal
import signal
import socket
import subprocess
import threading
import time
from collections import defaultdict, deque
from collections.abc import Callable
from contextlib import suppress
from typing import Any, BinaryIO, Final, NamedTuple, cast

import structlog

from app.node.expression_helper import OUT_OF_TIME
from engine.core import limits
from engine.core.program import program
from engine.history.sandbox.protocol import read_frame, write_frame
from engine.model.expressions.errors import (
    CelUnavailable,
    ExpressionError,
    MissingValue,
    OverBudget,
)
from engine.model.expressions.expression import Work, current_work

log = structlog.get_logger(__name__)

HELPERS_MAX: Final = 2
RESPONSE_TIMEOUT_S: Final = 10.0
"""How long to wait for a helper that gets no CPU time, for example because it was stopped."""
RETRY_DELAYS_S: Final = (0, 0, 0.1, 0.2, 0.5, 1, 2, 4)
"""The pause before each try. A helper's failure is not the expression's, so it is replaced."""
OVERRUN_MEMORY_S: Final = 30
_KILLED: Final = (-signal.SIGKILL, -signal.SIGTERM)
_ERRORS: Final = {kind.__name__: kind for kind in (ExpressionError, MissingValue, OverBudget)}


class _Helper:
    """One helper process, and the socket to it.

    Raises:
        OSError: the process cannot start, or ended at once.
        CelUnavailable: the process cannot load the library.
    """

    def __init__(self) -> None:
        ours, theirs = socket.socketpair()
        with ours, theirs:
            self._process = subprocess.Popen(
                program("app.node.expression_helper"),
                stdin=theirs.fileno(),
                stdout=subprocess.DEVNULL,
                stderr=subprocess.DEVNULL,
                process_group=0,  # Ctrl-C must not end it while the node drains
            )
            ours.settimeout(RESPONSE_TIMEOUT_S)
            self._stream = cast("BinaryIO", ours.makefile("rwb"))
        try:
            reason = self._receive()
        except OSError:
            self.stop()
            raise
        if reason:
            self.stop()
            raise _unavailable(reason)

    def request(self, request: bytes) -> Any:
        """Send a request and return the response. Raise `OSError` if there is none."""
        write_frame(self._stream, request)
        self._stream.flush()
        return self._receive()

    def _receive(self) -> Any:
        if (frame := read_frame(self._stream)) is None:
            raise OSError("the process ended")
        return marshal.loads(frame)  # noqa: S302  # the helper wrote it

    def stop(self) -> int:
        """End the process and return its exit status, which is its own if it was already dying."""
        self._process.kill()
        with suppress(OSError):  # a request was not sent completely
            self._stream.close()
        return self._process.wait()


class _Overrun(NamedTuple):
    """An evaluation that exceeded its memory or time, and the size of its variables."""

    until: float
    text: str
    size: int
    reason: str


class _Namespace:
    """A namespace's turn at the helpers, and its recent overruns."""

    def __init__(self) -> None:
        self.lock = threading.Lock()
        self.overruns: deque[_Overrun] = deque()

    def refuse_repeat(self, text: str, size: int, now: float) -> None:
        """Raise `OverBudget` if an expression just overran twice with no more data than this.

        A thousand events with the same fault then cost little more than two.
        """
        while self.overruns and self.overruns[0].until <= now:
            self.overruns.popleft()
        reasons = [past.reason for past in self.overruns if past.text == text and past.size <= size]
        if len(reasons) > 1:
            raise OverBudget(f"was not evaluated, because with this much data it {reasons[-1]}")


class ExpressionSandbox:
    """Enforces the budgets of expressions. Any thread may use it."""

    def __init__(self, now: Callable[[], float] = time.monotonic):
        self._lock = threading.Lock()
        self._slots = threading.Semaphore(HELPERS_MAX)
        self._idle: list[_Helper] = []
        self._namespaces = defaultdict[str, _Namespace](_Namespace)
        self._now = now
        atexit.register(self.stop)

    def stop(self) -> None:
        """End the idle helpers. A later evaluation starts a new one."""
        with self._lock:
            while self._idle:
                self._idle.pop().stop()

    def run(self, text: str, names: tuple[str, ...], variables: bytes) -> Any:
        """Evaluate an expression as `runtime.run` does, and charge its time to the current work."""
        work = current_work.get() or Work("")
        if work.cpu_us > limits.EXPRESSIONS_TIME.maximum:
            raise OverBudget.of(limits.EXPRESSIONS_TIME)
        with self._lock:
            namespace = self._namespaces[work.namespace]
        with namespace.lock:
            namespace.refuse_repeat(text, len(variables), self._now())
            try:
                with self._slots:
                    kind, result, cpu_us = self._response(marshal.dumps((text, names, variables)))
            except OverBudget as error:
                log.warning("expression over budget", namespace=work.namespace, error=str(error))
                until = self._now() + OVERRUN_MEMORY_S
                namespace.overruns.append(_Overrun(until, text, len(variables), str(error)))
                raise
        work.cpu_us += cpu_us
        if kind:
            raise _ERRORS[kind](result)
        return result

    def _response(self, request: bytes) -> Any:
        """Return a helper's response to a request.

        Raises:
            OverBudget: the evaluation exceeded its memory or time.
            CelUnavailable: no helper responded.
        """
        with self._lock:
            helper = self._idle.pop() if self._idle else None
        for delay_s in RETRY_DELAYS_S:
            if delay_s:
                time.sleep(delay_s)
            is_new = helper is None
            try:
                helper = helper or _Helper()
                response = helper.request(request)
            except OSError as error:
                status = helper.stop() if helper else -signal.SIGKILL
                helper, reason = None, str(error)
            else:
                with self._lock:
                    self._idle.append(helper)
                return response
            if status == -OUT_OF_TIME:
                raise OverBudget.of(limits.EXPRESSION_TIME)
            if is_new and status not in _KILLED:  # a used helper may be short of memory
                raise OverBudget.of(limits.EXPRESSION_MEMORY)
        raise _unavailable(reason)


def _unavailable(reason: str) -> CelUnavailable:
    log.error("expression helper unavailable", reason=reason)
    return CelUnavailable.of(f"needs a helper process, which failed: {reason}", "see the log")


run: Final = ExpressionSandbox().run
