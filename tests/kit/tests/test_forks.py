"""Tests that forked programs behave like subprocesses: environment, logs and signals."""

from __future__ import annotations

import signal
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.kit.cluster import wait_for
from tests.kit.forks import ROOT, Forked, Forks


@pytest.fixture(scope="module")
def forks() -> Iterator[Forks]:
    forks = Forks("timeit")
    yield forks
    forks.close()


def run(forks: Forks, log: Path, code: str) -> Forked:
    with log.open("ab") as file:
        return forks.start("timeit", ["-n", "1", "-r", "1", code], file)


def test_a_fork_has_its_own_environment_directory_and_log(
    forks: Forks, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("TOLD_LATER", "yes")
    log = tmp_path / "log"
    log.write_text("before\n")
    code = "import os, sys; print(os.getcwd(), os.environ['TOLD_LATER'], sys.orig_argv[:3])"
    assert run(forks, log, code).wait(60) == 0
    assert run(forks, log, "raise LookupError('its last words')").wait(60) == 1
    output = log.read_text()
    assert output.startswith(f"before\n{ROOT} yes {[sys.executable, '-m', 'timeit']}\n")
    assert "LookupError: its last words" in output


def test_exit_codes_and_signals_are_reported_as_for_a_subprocess(
    forks: Forks, tmp_path: Path
) -> None:
    log = tmp_path / "log"
    assert run(forks, log, "import os; os._exit(7)").wait(60) == 7
    for number in (signal.SIGTERM, signal.SIGKILL):
        process = run(forks, log, "import time; time.sleep(600)")
        assert process.poll() is None
        process.send_signal(number)
        assert process.wait(60) == -number
        process.kill()  # already exited, so no other process may be signalled
    process = run(forks, log, "print('up', flush=True); import time; time.sleep(600)")
    wait_for(lambda: "up" in log.read_text(), what="it sleeps")
    process.send_signal(signal.SIGINT)
    assert process.wait(60) == 1, "timeit tells of it as of any exception"


def test_consecutive_forks_use_different_hash_seeds(forks: Forks, tmp_path: Path) -> None:
    logs = [tmp_path / "one", tmp_path / "two"]
    for log in logs:
        assert run(forks, log, "print(hash('a'))").wait(60) == 0
    first, second = (log.read_text().splitlines()[0] for log in logs)
    assert first != second


def test_a_server_outlives_a_request_with_a_missing_stream(forks: Forks, tmp_path: Path) -> None:
    server, missing = forks.server(0), str(tmp_path / "missing")
    with pytest.raises(OSError, match="could not be forked"):
        server.fork("timeit", [], ["/dev/null", missing, missing], {}, new_session=False)
    server.wait_for_imports()
