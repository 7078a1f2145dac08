"""Has an uncaught exception recorded. A job's interpreter imports a copy as `sitecustomize`."""

from __future__ import annotations

import os
import sys

TYPE_CHECKING = False  # importing `typing` would delay every start
if TYPE_CHECKING:
    from typing import Any


def install() -> None:
    """Run the `sitecustomize` that this one hides, and then wrap the exception hook."""
    own_folder = os.path.dirname(__file__)
    for folder in sys.path:
        path = os.path.join(folder, "sitecustomize.py")
        if folder != own_folder and os.path.isfile(path):
            with open(path, "rb") as file:
                code = compile(file.read(), path, "exec")
            exec(code, {"__name__": "sitecustomize", "__file__": path})  # noqa: S102  # as Python would
            break
    former = sys.excepthook

    def report_and_record(kind: Any, error: BaseException, traceback: Any) -> None:
        former(kind, error, traceback)
        try:  # noqa: SIM105  # importing `contextlib` would delay every start
            __import__("chronos_client.stack_recorder").stack_recorder.record(error)
        except BaseException:  # noqa: S110  # the run's output and exit status must stay the same
            pass

    sys.excepthook = report_and_record


if __name__ == "sitecustomize":
    install()
