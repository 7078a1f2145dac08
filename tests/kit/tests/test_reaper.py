"""Tests that the reaper finds and kills processes that a test run leaves behind."""

import subprocess
import sys

import psutil

from tests.kit.forks import ROOT

REAPER = "import sys; from tests.kit.reaper import run; sys.exit(run(sys.argv[1:], grace_s=0))"


def reap(line):
    command = [sys.executable, "-c", REAPER, "sh", "-c", line]
    return subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)


def test_a_clean_command_keeps_its_exit_code():
    assert reap("true").returncode == 0
    assert reap("exit 3").returncode == 3


def test_a_daemon_fails_the_run_and_is_killed():
    result = reap("setsid sleep 600 >/dev/null 2>&1 & echo $!")
    assert result.returncode == 1
    assert "left a process behind" in result.stderr
    assert not psutil.pid_exists(int(result.stdout))
