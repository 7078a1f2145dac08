"""Starts the SQL and task workers of in-process nodes as forks, which saves their imports.

They are still separate processes that run the real program. Real nodes start them normally.
"""

from __future__ import annotations

import os
import subprocess
from contextlib import suppress
from types import SimpleNamespace

import pytest

from app.node import worker_process
from engine.history.sandbox import processes
from tests.kit.forks import Forked, Forks

FOLDERS = ("tests/app/api/", "tests/app/cli/", "tests/app/pages/", "tests/features/")
_forks = Forks(
    *("engine.history.sandbox.published", "engine.history.sandbox.row_stream", "pandas"),
    *("app.features.reports.report_worker", "app.features.forecasts.forecast_worker"),
    *("app.features.advice.analysis_worker", "scipy.stats"),
)


def pytest_sessionfinish():
    _forks.close()


class ForkedWorker(Forked):
    """Replaces `Popen` for `python -m MODULE` and `program(MODULE)`, with two pipes."""

    def __init__(self, command, *, env, bufsize=-1, start_new_session=False, **_):
        module, *arguments = command[2 if command[1] == "-m" else 3 :]
        (child_input, stdin), (stdout, child_output) = os.pipe(), os.pipe()
        self.stdin = os.fdopen(stdin, "wb", bufsize)
        self.stdout = os.fdopen(stdout, "rb", bufsize)
        streams = [f"/proc/{os.getpid()}/fd/{end}" for end in (child_input, child_output)]
        server = _forks.server(0)
        pid = server.fork(module, arguments, [*streams, os.devnull], env, start_new_session)
        os.close(child_input)
        os.close(child_output)
        super().__init__(server, pid)

    def __exit__(self, *_):
        self.stdout.close()
        with suppress(BrokenPipeError):
            self.stdin.close()
        self.wait()


@pytest.fixture(scope="module", autouse=True)
def forked_workers(request):
    with pytest.MonkeyPatch.context() as patch:
        if request.node.nodeid.startswith(FOLDERS):
            replacement = SimpleNamespace(**vars(subprocess) | {"Popen": ForkedWorker})
            for module in (processes, worker_process):
                patch.setattr(module, "subprocess", replacement)
        yield
