"""Tests for `chronosctl job heartbeat` and `chronosctl job exec`."""

from __future__ import annotations

import subprocess
import sys
from typing import Any

import pytest

from tests.kit.api_node import ApiNode
from tests.kit.fixtures.cli import Run


def run_exec(address: str, *command: str) -> subprocess.CompletedProcess[bytes]:
    """Run `chronosctl job exec` as cron would: in its own process, with real streams."""
    options = ("job", "exec", "--tries", "1", address, "--")
    program = [sys.executable, "-m", "app.cli.main", *options, *command]
    return subprocess.run(program, capture_output=True, check=False, timeout=60)


def latest(api_node: ApiNode) -> Any:
    api_node.history.written_upto(api_node.store.index)
    (job,) = api_node.store.view.jobs()
    page = api_node.queries.executions(job_id=job.id, limit=1)
    return page[0][0]


@pytest.mark.slow
def test_exec_reports_the_commands_exit_status_and_output(
    run: Run, served_api_node: ApiNode
) -> None:
    output = run("job", "heartbeat", "ops/backup", "--schedule", "0 3 * * *").output
    address = next(word for word in output.split() if "/ping/" in word)
    script = "import sys; print('copied'); print('no space', file=sys.stderr); sys.exit(3)"
    done = run_exec(address, sys.executable, "-c", script)
    assert (done.returncode, done.stdout, done.stderr) == (3, b"copied\n", b"no space\n")
    execution = latest(served_api_node)
    assert (execution["status"], execution["error"]) == ("failed", "exit status 3")
    assert sorted(execution["response"].split("\n")) == ["", "copied", "no space"]
    assert run_exec(address, "/none/such").returncode == 127


@pytest.mark.slow
def test_command_runs_even_if_the_server_is_unreachable() -> None:
    done = run_exec("http://127.0.0.1:9/ping/x", "true")
    assert done.returncode == 0
    assert b"not reported" in done.stderr


@pytest.mark.slow
def test_command_runs_even_if_the_ca_file_is_missing(monkeypatch, tmp_path) -> None:
    monkeypatch.setenv("CHRONOS_CA_FILE", str(tmp_path / "missing.crt"))
    done = run_exec("https://127.0.0.1:9/ping/x", "echo", "ran")
    assert (done.returncode, done.stdout) == (0, b"ran\n")
    assert b"missing.crt" in done.stderr


def test_a_command_creates_its_heartbeat_job(run: Run, served_api_node: ApiNode) -> None:
    run("job", "exec", "ops/backup", "--create", "0 3 * * *", "--", "true")
    (job,) = served_api_node.store.view.jobs()
    assert (job.namespace, job.name, job.spec.schedule) == ("ops", "backup", "0 3 * * *")
    assert latest(served_api_node)["status"] == "success"
