"""`chronosctl watch` and `chronosctl exec`."""

from __future__ import annotations

import subprocess
import sys
from typing import Any

from tests.kit.door import Door
from tests.kit.fixtures.cli import Run


def executed(address: str, *command: str) -> subprocess.CompletedProcess[bytes]:
    """As a crontab has it: a program of its own, whose streams are real."""
    options = ("exec", "--tries", "1", address, "--")
    program = [sys.executable, "-m", "app.cli.main", *options, *command]
    return subprocess.run(program, capture_output=True, check=False, timeout=60)


def latest(door: Door) -> Any:
    door.history.written_upto(door.store.index)
    (job,) = door.store.view.jobs()
    found = door.queries.executions(job_id=job.id, limit=1)
    return found[0][0]


def test_a_watched_job_reports_how_its_command_went(run: Run, served_door: Door) -> None:
    said = run("watch", "ops/backup", "--schedule", "0 3 * * *").output
    address = next(word for word in said.split() if "/ping/" in word)
    script = "import sys; print('copied'); print('no space', file=sys.stderr); sys.exit(3)"
    done = executed(address, sys.executable, "-c", script)
    assert (done.returncode, done.stdout, done.stderr) == (3, b"copied\n", b"no space\n")
    found = latest(served_door)
    assert (found["status"], found["error"]) == ("failed", "exit status 3")
    assert sorted(found["response"].split("\n")) == ["", "copied", "no space"]
    assert executed(address, "/none/such").returncode == 127


def test_a_command_runs_where_nobody_listens() -> None:
    done = executed("http://127.0.0.1:9/ping/x", "true")
    assert done.returncode == 0
    assert b"not reported" in done.stderr


def test_a_command_creates_its_heartbeat_job(run: Run, served_door: Door) -> None:
    run("exec", "ops/backup", "--create", "0 3 * * *", "--", "true")
    (job,) = served_door.store.view.jobs()
    assert (job.namespace, job.name, job.spec.schedule) == ("ops", "backup", "0 3 * * *")
    assert latest(served_door)["status"] == "success"
