"""Entry point of the helper process that evaluates expressions within their budgets.

Its standard input is a socket to the node, on which frames carry values in `marshal` format. It
first sends "", or the reason why it cannot start. It then responds to each `(text, names,
variables)` with `(error class or "", message or result, CPU microseconds)`.

It dies when it exceeds a budget, and exits when the node closes the socket or dies.
"""

from __future__ import annotations

import marshal
import os
import resource
import signal
import time
from typing import Any, BinaryIO, Final

from engine.core import limits
from engine.core.system.limits import limit_memory
from engine.history.sandbox.protocol import read_frame, write_frame
from engine.model.expressions.errors import ExpressionError
from engine.model.expressions.expression import NAMES
from engine.model.expressions.runtime import run

OUT_OF_TIME: Final = signal.SIGPROF
OWN_MEMORY: Final = 32 << 20
"""The bytes that the interpreter and the library get, in addition to the budget."""


def main() -> None:
    """Serve the node's requests until it closes the socket."""
    with open(0, "rb", closefd=False) as source, open(0, "wb", closefd=False) as sink:
        try:
            _prepare()
        except Exception as error:
            _send(sink, str(error) or repr(error))
            return
        _send(sink, "")
        while (request := read_frame(source)) is not None:
            _send(sink, _respond(request))


def _prepare() -> None:
    run("true", NAMES, b"{}")  # loading the library must not count towards a budget
    signal.signal(OUT_OF_TIME, signal.SIG_DFL)
    signal.pthread_sigmask(signal.SIG_SETMASK, ())  # inherited from the thread that started it
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    limit_memory(resource.RLIMIT_DATA, limits.EXPRESSION_MEMORY.maximum + OWN_MEMORY)


def _respond(request: bytes) -> tuple[str, Any, int]:
    started = time.thread_time()
    # The kernel ends the process, because native code does not run Python's signal handlers.
    signal.setitimer(signal.ITIMER_PROF, limits.EXPRESSION_TIME.maximum / 1e6)
    try:
        kind, result = "", run(*marshal.loads(request))  # noqa: S302  # the node wrote it
    except MemoryError:
        os._exit(1)
    except ExpressionError as error:
        kind, result = type(error).__name__, str(error)
    except Exception as error:  # such as data that the library rejects
        kind, result = ExpressionError.__name__, f"{type(error).__name__}: {error}"[:200]
    signal.setitimer(signal.ITIMER_PROF, 0)
    return kind, result, int((time.thread_time() - started) * 1e6)


def _send(sink: BinaryIO, message: Any) -> None:
    write_frame(sink, marshal.dumps(message))
    sink.flush()


if __name__ == "__main__":
    main()
