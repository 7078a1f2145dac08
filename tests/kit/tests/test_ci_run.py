"""Tests the stages of `.ci/run`, with stand-ins for the programs that it starts."""

import os
import subprocess

import pytest

from tests.kit.forks import ROOT
from tests.kit.programs import require_program
from tests.kit.scratch_tree import write_files

pytestmark = pytest.mark.external

STAND_IN = '#!/bin/sh\necho "${0##*/} $*" >> calls\n[ "$1" != "$FAILING" ]\n'
GIT = """#!/bin/sh
case $* in *unknown*) exit 1 ;; esac
[ "$1" != merge-base ] || echo "before-${3#*/}"
"""


def ci_run(root, *arguments, failing="nothing"):
    """Return the finished process, and its calls of `make` and of the list of failures."""
    programs = ("bin/make", "bin/apt-get", "bin/git", ".venv/bin/python")
    write_files(root, dict.fromkeys(programs, STAND_IN) | {"bin/git": GIT, "calls": ""})
    write_files(root, {".ci/run": (ROOT / ".ci/run").read_text()})
    for program in programs:
        (root / program).chmod(0o755)
    done = subprocess.run(
        [require_program("bash"), root / ".ci/run", *arguments],
        env={"PATH": f"{root / 'bin'}:{os.defpath}", "FAILING": failing, "PYTHON": "python3"},
        capture_output=True,
        text=True,
        check=False,
    )
    calls = (root / "calls").read_text().splitlines()
    return done, {call for call in calls if call.startswith("make") or "kit.results" in call}


def test_the_gate_leaves_nothing_out(tmp_path):
    done, calls = ci_run(tmp_path)
    assert done.returncode == 0, done.stderr
    assert calls == {
        "make setup",
        "make check",
        "make test",
        "make test-quick OPTIONS=--group=rest",
        "make test-extended GROUP=gate OPTIONS=--changed-since=before-main",
    }


def test_the_gate_takes_the_commit_before_the_change(tmp_path):
    _, calls = ci_run(tmp_path, "--since=v1")
    assert "make test-extended GROUP=gate OPTIONS=--changed-since=before-v1" in calls


def test_an_unknown_commit_is_refused_before_any_stage(tmp_path):
    done, calls = ci_run(tmp_path, "--since=unknown")
    assert (done.returncode, calls) == (2, set())
    assert "--since=unknown" in done.stderr


@pytest.mark.parametrize("stage", ["check", "test-quick", "test-extended"])
def test_a_failing_stage_fails_the_run_and_hides_no_other(tmp_path, stage):
    done, calls = ci_run(tmp_path, "--all", "--record", failing=stage)
    assert (done.returncode, done.stdout.split()[-1]) == (1, stage)
    assert calls >= {
        "make test-quick OPTIONS=--record-cpu --resume",
        "make test-extended GROUP= OPTIONS=--record-cpu --resume",
        "python -m tests.kit.results",
    }


@pytest.mark.parametrize("number", [1, 2])
def test_only_the_first_shard_has_the_checks(tmp_path, number):
    done, calls = ci_run(tmp_path, "--all", f"--shard={number}/6")
    assert (done.returncode, "make check" in calls) == (0, number == 1)
    assert f"make test-extended GROUP= OPTIONS=--shard={number}/6 --resume" in calls
    assert "python -m tests.kit.results --passed" in calls


@pytest.mark.parametrize(
    "arguments", ["--shard=1/6", "--all --shard=7/6", "--all --record --shard=1/6", "--every"]
)
def test_invalid_arguments_are_refused(tmp_path, arguments):
    done, calls = ci_run(tmp_path, *arguments.split())
    assert (done.returncode, calls) == (2, set())
