"""The program of every process beside the node: `... worker_main MODULE:FUNCTION FOLDER NICE`.

A line of JSON asks, and is read as what the function takes. Each answer is a line with an object. A
list ends them, of the problems if what is asked is refused; or a text, the last words of a process
that broke. `worker_process.py` is the other end.
"""

from __future__ import annotations

import gc
import os
import select
import sys
from pathlib import Path
from pkgutil import resolve_name
from threading import Thread
from typing import get_type_hints

import msgspec

from engine.core.errors import InvalidDocument, Problem


def main() -> None:
    """Answer until standard input ends."""
    Thread(target=end_with_the_node, daemon=True).start()
    name, folder, nice = sys.argv[1:]
    try:
        gc.disable()  # imported objects live as long as the process, so collecting only costs time
        function = resolve_name(name)
        gc.freeze()
        gc.enable()
        os.nice(int(nice))  # not before: someone waits, and loading takes most of a short task
        _, wanted, _ = get_type_hints(function).values()  # folder, what is asked, answers
        for line in sys.stdin.buffer:
            problems: tuple[Problem, ...] = ()
            try:
                for answer in function(Path(folder), msgspec.json.decode(line, type=wanted)):
                    say(answer)
            except InvalidDocument as error:
                problems = error.problems
            say(problems)
    except Exception as error:
        say(repr(error))
        raise


def say(what: object) -> None:
    """Write one line."""
    sys.stdout.buffer.write(msgspec.json.encode(what) + b"\n")
    sys.stdout.buffer.flush()


def end_with_the_node() -> None:
    """End at once, whatever is being done, when nobody is left who could ask or read."""
    pipe = select.poll()
    pipe.register(sys.stdin.fileno(), 0)  # no event but that the other end is closed
    pipe.poll()
    os._exit(0)


if __name__ == "__main__":
    main()
