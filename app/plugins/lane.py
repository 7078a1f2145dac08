"""A process that runs calls of plugins one after the other, and the thread that hands them to it.

Nobody waits in here but that thread: who asks is called back. A process that does not answer in
time is ended, and the next call starts another one.
"""

from __future__ import annotations

import contextlib
import select
import subprocess
import threading
from collections.abc import Callable
from pathlib import Path
from queue import SimpleQueue
from typing import Final

import msgspec
import structlog

from app.plugins.frames import read_frame, write_frame
from app.plugins.terms import START_MS, Call, Done
from engine.core.program import program
from engine.core.supervisor import supervised_thread

log = structlog.get_logger(__name__)

WAITING_MAX: Final = 20_000
MARGIN_S: Final = 30.0
"""So much longer than its module a process may take: a loaded machine gives it little time."""
BEGIN_S: Final = 120.0
STOP_S: Final = 5.0

Then = Callable[[Done], None]


class Lane:
    """See the module.

    Args:
        folder: of the modules.
        name: for people who look at the threads.
    """

    def __init__(self, folder: Path, name: str):
        self._command = program("app.plugins.running", str(folder))
        self._queue: SimpleQueue[tuple[Call, Then] | None] = SimpleQueue()
        self._process: subprocess.Popen[bytes] | None = None
        self._thread = supervised_thread(name, self._run, is_stopped=lambda: self._is_over)
        self._lock = threading.Lock()
        self._is_over = False
        self._encode = msgspec.msgpack.Encoder().encode
        self._decode = msgspec.msgpack.Decoder(Done).decode

    def warm(self) -> None:
        """Have the process begin before the first call, if there is none."""
        with self._lock:
            if self._thread.ident is None:
                self._thread.start()

    def ask(self, call: Call, then: Then) -> None:
        """Have a call made; `then` is called once, in the lane's thread or in this one."""
        if self._queue.qsize() >= WAITING_MAX:
            then(Done(fault=f"{WAITING_MAX:,} calls of plugins are waiting already"))
            return
        self.warm()
        self._queue.put((call, then))

    def stop(self) -> None:
        """End the process, whatever it does; what waits is not called any more."""
        self._is_over = True
        self._queue.put(None)
        if (process := self._process) is not None:
            process.kill()  # the thread that reads its answer goes on at once
        if self._thread.ident is not None:
            self._thread.join(STOP_S)
        self._end()

    def _run(self) -> None:
        with contextlib.suppress(OSError):  # the first call says why
            self._started()
        while (asked := self._queue.get()) is not None and not self._is_over:
            call, then = asked
            try:
                then(self._made(call))
            except Exception:
                log.exception("what a plugin said was not taken", hook=call.hook)

    def _made(self, call: Call) -> Done:
        try:
            process = self._started()
            assert process.stdin is not None
            assert process.stdout is not None
            write_frame(process.stdin, self._encode(call))
            within_s = (START_MS + call.terms.timeout_ms) / 1e3 + MARGIN_S
            if not select.select([process.stdout], [], [], within_s)[0]:
                self._end()
                return Done(
                    fault=f"its process gave no answer within {within_s:g} s, and was ended"
                )
            frame = read_frame(process.stdout)
        except OSError:
            frame = None
        if frame is None:
            self._end()
            return Done(fault="its process ended while it ran")
        return self._decode(frame)

    def _started(self) -> subprocess.Popen[bytes]:
        if self._process is None or self._process.poll() is not None:
            self._end()
            pipe = subprocess.PIPE
            self._process = subprocess.Popen(self._command, stdin=pipe, stdout=pipe, bufsize=0)
            assert self._process.stdout is not None
            if select.select([self._process.stdout], [], [], BEGIN_S)[0]:
                read_frame(self._process.stdout)  # that it is ready
        return self._process

    def _end(self) -> None:
        process, self._process = self._process, None
        if process is not None:
            process.kill()
            process.communicate()
