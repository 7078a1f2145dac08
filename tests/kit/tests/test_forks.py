"""A forked program is like a started one: environment, folder, log, signals and exit codes."""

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


def test_it_has_its_own_environment_folder_and_log(
    forks: Forks, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("TOLD_LATER", "yes")
    log = tmp_path / "log"
    log.write_text("before\n")
    code = "import os, sys; print(os.getcwd(), os.environ['TOLD_LATER'], sys.orig_argv[:3])"
    assert run(forks, log, code).wait(60) == 0
    assert run(forks, log, "raise LookupError('its last words')").wait(60) == 1
    said = log.read_text()
    assert said.startswith(f"before\n{ROOT} yes {[sys.executable, '-m', 'timeit']}\n")
    assert "LookupError: its last words" in said


def test_its_end_is_told_as_that_of_a_child(forks: Forks, tmp_path: Path) -> None:
    log = tmp_path / "log"
    assert run(forks, log, "import os; os._exit(7)").wait(60) == 7
    for number in (signal.SIGTERM, signal.SIGKILL):
        process = run(forks, log, "import time; time.sleep(600)")
        assert process.poll() is None
        process.send_signal(number)
        assert process.wait(60) == -number
        process.kill()  # it has gone: nobody else is hit
    process = run(forks, log, "print('up', flush=True); import time; time.sleep(600)")
    wait_for(lambda: "up" in log.read_text(), what="it sleeps")
    process.send_signal(signal.SIGINT)
    assert process.wait(60) == 1, "timeit tells of it as of any exception"


def test_sets_have_another_order_in_every_other_process(forks: Forks, tmp_path: Path) -> None:
    logs = [tmp_path / "one", tmp_path / "two"]
    for log in logs:
        assert run(forks, log, "print(hash('a'))").wait(60) == 0
    one, two = (log.read_text().splitlines()[0] for log in logs)
    assert one != two
