"""Runs `chronos` or `chronosctl` and counts its work.

`python -m tests.budgets.probe REPORT PROGRAM [ARGUMENTS]` writes the JSON file REPORT on each
SIGUSR1 and at exit. It lists the imported modules and the calls since the previous report.
If the file REPORT.clock holds a Unix time, the signal also sets the program's clock to that time.
"""

import atexit
import json
import signal
import sys
import threading
import time
from opcode import opmap
from pathlib import Path

REAL_TIME_NS = time.time_ns
RESUME = opmap["RESUME"]


class CallCounter:
    """Counts the Python calls of all threads, separately for each call stack."""

    def __init__(self):
        self._stack_of_frame = {}
        self._calls = {}

    def profile(self, frame, event, _):
        if event == "return":
            self._stack_of_frame.pop(frame, None)
        elif event == "call":
            caller, code = frame.f_back, frame.f_code
            line = caller.f_lasti if caller else 0
            stack = hash((self._stack_of_frame.get(caller), line, id(code)))
            self._stack_of_frame[frame] = stack
            if _is_first_entry(frame):
                call = self._calls.get(stack) or self._calls.setdefault(stack, _new_call(frame))
                call["count"] += 1

    def take(self):
        calls, self._calls = self._calls, {}
        return [call for call in calls.copy().values() if call["function"]]


def _is_first_entry(frame):
    """False when a generator or coroutine is resumed, which depends on batches and timing."""
    operation, argument = frame.f_code.co_code[frame.f_lasti : frame.f_lasti + 2]
    return operation == RESUME and argument & 3 == 0


def _new_call(frame):
    """Calls within the standard library get no name: they differ between Python versions."""
    module, caller = (f.f_globals.get("__name__", "") if f else "" for f in (frame, frame.f_back))
    is_internal = module == __name__ or (is_stdlib(module) and is_stdlib(caller))
    return {"function": "" if is_internal else f"{module}.{frame.f_code.co_qualname}", "count": 0}


def is_stdlib(module):
    package = module.partition(".")[0]
    return package in sys.stdlib_module_names or package.startswith("_sysconfigdata")


def set_clock(seconds):
    offset_ns = seconds * 10**9 - REAL_TIME_NS()
    time.time_ns = lambda: REAL_TIME_NS() + offset_ns


def main():
    report, program = Path(sys.argv.pop(1)), sys.argv.pop(1)
    preloaded = set(sys.modules)
    counter = CallCounter()

    def write_report(*_):
        sys.setprofile(None)
        modules = [
            name
            for name, module in sys.modules.copy().items()
            if name not in preloaded and not is_stdlib(name) and getattr(module, "__file__", None)
        ]
        partial = report.with_suffix(".partial")
        partial.write_text(json.dumps({"modules": modules, "calls": counter.take()}))
        if (clock_file := report.with_suffix(".clock")).exists():
            set_clock(int(clock_file.read_text()))
            clock_file.unlink()
        partial.replace(report)
        sys.setprofile(counter.profile)  # the main thread is spared until the first report

    threading.setprofile(counter.profile)
    signal.signal(signal.SIGUSR1, write_report)
    atexit.register(sys.setprofile, None)
    atexit.register(write_report)
    import chronos_cron

    getattr(chronos_cron, program)()


if __name__ == "__main__":
    main()
