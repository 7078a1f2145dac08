"""Tests for `chronosctl access policy` and `chronosctl access exception`."""

from __future__ import annotations

from pathlib import Path

from tests.kit.fixtures.cli import Run

POLICY = """
kind: policy
id: hurry
action: warn
rules:
  - {name: short, condition: {field: timeout, operator: less_than, value: 1m}, message: Hurry.}
tests:
  - {document: {timeout: 10s}, denied: false}
"""
JOB = "{name: a, schedule: '@daily', timeout: 5m, webhook: {url: 'http://h/'}}"


def test_a_policy_is_previewed_tested_applied_and_warns(run: Run, tmp_path: Path) -> None:
    policy, job = tmp_path / "hurry.yaml", tmp_path / "job.yaml"
    policy.write_text(POLICY)
    job.write_text(JOB)
    assert run("apply", "-f", str(job)).exit_code == 0
    assert "hurry warns of 1 of 1 job\n" in run("access", "policy", "preview", str(policy)).output
    assert run("access", "policy", "test", str(policy)).output == "hurry: 1 test passed\n"
    assert run("apply", "-f", str(policy)).exit_code == 0
    assert "hurry is at version 1" in run("access", "policy", "apply", "-f", str(policy)).output
    assert "1 test passed" in run("access", "policy", "test", "hurry").output
    job.write_text(JOB.replace("5m", "10m"))
    warned = run("apply", "-f", str(job))
    assert warned.exit_code == 0
    assert "warning: Hurry. (policy hurry)" in warned.stderr
    policy.write_text(POLICY.replace("denied: false", "denied: true"))
    failed = run("access", "policy", "test", str(policy))
    assert (failed.exit_code, "hurry: tests.0: is not denied" in failed.output) == (1, True)


def test_policies_of_the_library_are_installed(run: Run) -> None:
    assert "owner-tag" in run("access", "policy", "library").output
    assert run("access", "policy", "install", "owner-tag").output == "owner-tag is at version 1\n"
    assert run("access", "policy", "install", "ownr-tag").exit_code == 2
    assert "owner-tag" in run("access", "policy", "list").output
