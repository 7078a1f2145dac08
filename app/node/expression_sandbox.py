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
from collections import defaultdict
from contextlib import suppress
from hashlib import sha256
from typing import Any, BinaryIO, Final, cast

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
"""How long an overrun is remembered. An evaluation near the time limit may succeed later."""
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


class ExpressionSandbox:
    """Enforces the budgets of expressions. Any thread may use it."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._slots = threading.Semaphore(HELPERS_MAX)
        self._idle: list[_Helper] = []
        self._turns = defaultdict[str, threading.Lock](threading.Lock)
        self._overruns: dict[bytes, tuple[str, float]] = {}
        """The reason and expiry of each recent overrun, by the digest of its request."""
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
        request = marshal.dumps((text, names, variables), 2)  # version 2 ignores object identity
        with self._lock:
            turn = self._turns[work.namespace]
        with turn:
            self._refuse_repeat(request)
            try:
                with self._slots:
                    kind, result, cpu_us = self._response(request)
            except OverBudget as error:
                log.warning("expression over budget", namespace=work.namespace, error=str(error))
                expiry = time.monotonic() + OVERRUN_MEMORY_S
                with self._lock:
                    self._overruns[sha256(request).digest()] = str(error), expiry
                raise
        work.cpu_us += cpu_us
        if kind:
            raise _ERRORS[kind](result)
        return result

    def _refuse_repeat(self, request: bytes) -> None:
        """Repeat a recent overrun, so that a thousand identical ones cost no more than one."""
        if not self._overruns:
            return
        digest, now = sha256(request).digest(), time.monotonic()
        with self._lock:
            self._overruns = {key: past for key, past in self._overruns.items() if past[1] > now}
            if digest in self._overruns:
                raise OverBudget(self._overruns[digest][0])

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
