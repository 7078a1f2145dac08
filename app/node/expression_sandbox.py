"""Evaluates expressions in helper processes, because only a process can be given hard limits.

A namespace uses one helper at a time. The second helper starts only if two namespaces need one at
once, so that a slow expression does not delay those of other namespaces.
"""

from __future__ import annotations

import atexit
import marshal
import socket
import subprocess
import threading
import time
from collections import Counter, defaultdict, deque
from collections.abc import Callable, Hashable
from contextlib import suppress
from typing import Any, BinaryIO, Final, cast

import structlog

from app.node.expression_helper import OUT_OF_TIME
from engine.core import limits
from engine.core.program import program
from engine.history.sandbox.protocol import read_frame, write_frame
from engine.model.expressions.expression import (
    CelUnavailable,
    ExpressionError,
    MissingValue,
    OverBudget,
    Work,
    current_work,
)

log = structlog.get_logger(__name__)

HELPERS_MAX: Final = 2
RESPONSE_TIMEOUT_S: Final = 30.0
"""How long to wait for a helper that gets no CPU time, for example because it was stopped."""
ALLOWANCE_PERIOD_S: Final = 30
_ERRORS: Final = {kind.__name__: kind for kind in (ExpressionError, MissingValue, OverBudget)}


class _Helper:
    """One helper process, and the socket to it.

    Raises:
        OSError: the process cannot start.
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
        except OSError as error:
            reason = str(error)
        if reason:
            self.stop()
            raise OSError(reason)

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


class _Allowance:
    """Limits a namespace's slow evaluations, so that a thousand cost no more than a few."""

    def __init__(self, now: Callable[[], float]):
        self.lock = threading.Lock()
        """Held while the namespace uses a helper."""
        self._now = now
        self._charges: deque[tuple[float, Hashable, int]] = deque()
        self._spent_us: Counter[Hashable] = Counter()

    def check(self, expression: Hashable) -> None:
        """Raise `OverBudget` if an expression or its namespace has used up its allowance."""
        while self._charges and self._charges[0][0] <= self._now():
            _, expired, cpu_us = self._charges.popleft()
            self._spent_us -= Counter({expired: cpu_us})
        if self._spent_us[expression] >= limits.SLOW_EXPRESSION_TIME.maximum:
            raise OverBudget.of(limits.SLOW_EXPRESSION_TIME)
        if self._spent_us.total() >= limits.SLOW_NAMESPACE_TIME.maximum:
            raise OverBudget.of(limits.SLOW_NAMESPACE_TIME)

    def charge(self, expression: Hashable, cpu_us: int) -> None:
        """Record the CPU time of a slow evaluation."""
        self._charges.append((self._now() + ALLOWANCE_PERIOD_S, expression, cpu_us))
        self._spent_us[expression] += cpu_us


class ExpressionSandbox:
    """Enforces the budgets of expressions. Any thread may use it."""

    def __init__(self, now: Callable[[], float] = time.monotonic):
        self._lock = threading.Lock()
        self._slots = threading.Semaphore(HELPERS_MAX)
        self._idle: list[_Helper] = []
        self._allowances = defaultdict[str, _Allowance](lambda: _Allowance(now))
        atexit.register(self.stop)

    def stop(self) -> None:
        """End the idle helpers. A later evaluation starts a new one."""
        with self._lock:
            while self._idle:
                self._idle.pop().stop()

    def run(self, text: str, names: tuple[str, ...], variables: bytes) -> Any:
        """Evaluate an expression as `runtime.run` does, and charge its time to the current work."""
        work = current_work.get() or Work("")
        # An expression that is slow for large inputs must keep working for small ones.
        expression = text, len(variables).bit_length()
        with self._lock:
            allowance = self._allowances[work.namespace]
        with allowance.lock:
            allowance.check(expression)
            try:
                with self._slots:
                    kind, result, cpu_us = self._response(marshal.dumps((text, names, variables)))
            except OverBudget as error:
                log.warning("expression over budget", namespace=work.namespace, error=str(error))
                allowance.charge(expression, limits.EXPRESSION_TIME.maximum)
                raise
            if cpu_us > work.free_us:
                allowance.charge(expression, cpu_us - work.free_us)
            work.free_us = max(0, work.free_us - cpu_us)
        if kind:
            raise _ERRORS[kind](result)
        return result

    def _response(self, request: bytes) -> Any:
        """Return a helper's response to a request.

        Raises:
            OverBudget: the evaluation exceeded its memory or time.
            CelUnavailable: a helper cannot start, or does not respond.
        """
        with self._lock:
            helper = self._idle.pop() if self._idle else None
        while True:
            is_new = helper is None
            try:
                helper = helper or _Helper()
            except OSError as error:
                raise _unavailable(f"cannot start: {error}") from None
            try:
                response = helper.request(request)
            except TimeoutError:
                helper.stop()
                raise _unavailable("does not respond") from None
            except OSError:
                status, helper = helper.stop(), None
            else:
                with self._lock:
                    self._idle.append(helper)
                return response
            if status == -OUT_OF_TIME:
                raise OverBudget.of(limits.EXPRESSION_TIME)
            # A used helper may have been killed while idle, or be short of memory from earlier use.
            if is_new:
                raise OverBudget.of(limits.EXPRESSION_MEMORY)


def _unavailable(reason: str) -> CelUnavailable:
    log.error("expression helper unavailable", reason=reason)
    return CelUnavailable.of(f"needs a helper process, which {reason}", "see the node's log")


run: Final = ExpressionSandbox().run
