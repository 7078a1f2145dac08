"""Entry point of a node's task subprocesses: `... worker_main MODULE:FUNCTION FOLDER NICE`.

Each request is a line of JSON, decoded as the function's argument type. Each result is a line with
a JSON object. The results end with a list, which has the problems if the request was rejected, or
with a string, which is the error of a process that failed. `WorkerProcess` is the other end.
"""

from __future__ import annotations

import gc
import os
import select
import sys
from pathlib import Path
from pkgutil import resolve_name
from threading import Thread
from typing import BinaryIO, get_type_hints

import msgspec

from engine.core.errors import InvalidDocument, Problem


def main() -> None:
    """Serve task requests until standard input closes."""
    Thread(target=exit_when_node_ends, daemon=True).start()
    name, folder, nice = sys.argv[1:]
    output = os.fdopen(os.dup(sys.stdout.fileno()), "wb")
    with Path(os.devnull).open("wb") as nowhere:  # HiGHS, for one, prints even with its output off
        os.dup2(nowhere.fileno(), sys.stdout.fileno())
    try:
        gc.disable()  # imported objects live as long as the process, so collecting only costs time
        function = resolve_name(name)
        gc.freeze()
        gc.enable()
        # only after the imports: a caller is waiting, and they dominate a short task
        os.nice(int(nice))
        _, request_type, _ = get_type_hints(function).values()  # folder, request, results
        for line in sys.stdin.buffer:
            problems: tuple[Problem, ...] = ()
            try:
                for result in function(Path(folder), msgspec.json.decode(line, type=request_type)):
                    write_message(output, result)
            except InvalidDocument as error:
                problems = error.problems
            write_message(output, problems)
    except Exception as error:
        write_message(output, repr(error))
        raise


def write_message(output: BinaryIO, message: object) -> None:
    """Write one message as a line of JSON."""
    output.write(msgspec.json.encode(message) + b"\n")
    output.flush()


def exit_when_node_ends() -> None:
    """Exit this subprocess immediately, even mid-task, when the node closes its pipe."""
    pipe = select.poll()
    pipe.register(sys.stdin.fileno(), select.POLLHUP)  # only wake up when the other end is closed
    while not pipe.poll(1000):
        pass
    os._exit(0)


if __name__ == "__main__":
    main()
