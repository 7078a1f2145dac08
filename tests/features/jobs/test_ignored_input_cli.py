"""Tests that input which would be ignored is refused, while stored jobs that have it still work."""

from __future__ import annotations

import json

import pytest

from app.writes import jobs as job_writes

JOB = {"name": "a", "schedule": "@daily"}
STEPS = {"kind": "workflow", "nodes": {"one": {"type": "join"}}}


def apply(run, document):
    return run("apply", "-f", "-", stdin=json.dumps(document))


@pytest.mark.parametrize(
    ("fields", "remedy"),
    [
        ({"command": "date", "retry_policy": {"initial_interval": "7s"}}, "set max_attempts"),
        ({"url": "http://127.0.0.1:9/", "mail_output": "ops@example.org"}, "write true"),
        (STEPS | {"inputs": {"day": {"type": "date"}}}, "write inputs as a list"),
    ],
)
def test_a_field_that_would_be_ignored_is_refused_unless_stored(run, monkeypatch, fields, remedy):
    assert remedy in apply(run, JOB | fields).output
    assert run("job", "get", "a").exit_code == 1
    with monkeypatch.context() as earlier_release:
        earlier_release.setattr(job_writes, "check_ignored_fields", lambda *_: None)
        assert apply(run, JOB | fields).exit_code == 0
    assert apply(run, JOB | fields | {"description": "edited"}).exit_code == 0
    assert "unchanged" in run("apply", "-f", "-", stdin=run("config", "export").stdout).stdout


def test_a_compact_export_of_unused_retry_settings_creates_the_job(run):
    policy = {"max_attempts": 1, "initial_interval": "7s"}
    apply(run, JOB | {"command": "date", "retry_policy": policy})
    exported = run("config", "export", "--compact").stdout
    run("delete", "job", "a")
    assert "created" in run("apply", "-f", "-", stdin=exported).stdout


def test_a_namespace_keeps_a_resource_of_the_whole_cluster_from_being_deleted(run):
    role = {"kind": "role", "name": "reader", "permissions": ["job:read"]}
    assert apply(run, role).exit_code == 0
    assert run("delete", "-f", "-", "-n", "team", stdin=json.dumps(role)).exit_code == 2
    assert run("get", "role", "reader").exit_code == 0


def test_two_documents_with_one_name_are_refused(run):
    holds = [{"name": "case", "namespaces": [namespace]} for namespace in ("a*", "b*")]
    refused = run("access", "hold", "apply", "-f", "-", stdin=json.dumps(holds))
    assert (refused.exit_code, "has the same name as" in refused.stderr) == (2, True)
