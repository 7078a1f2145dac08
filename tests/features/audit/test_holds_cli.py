"""Tests that `chronosctl access hold` reports what each legal hold protects."""

from __future__ import annotations

import json

JOB = "name: export\nschedule: '@daily'\nwebhook: {url: 'http://127.0.0.1:9/'}\n"


def test_set_and_list_show_the_protected_runs(run, served_api_node):
    refused = run("access", "hold", "set", "case", "--job", "export")
    assert refused.exit_code != 0
    assert "nothing matches the job 'export'" in refused.output
    created = run("job", "apply", "-f", "-", stdin=JOB)
    assert created.exit_code == 0, created.output
    triggered = run("job", "run", "default/export")
    assert triggered.exit_code == 0, triggered.output
    (execution,) = served_api_node.store.view.open_executions()
    served_api_node.begin(execution.id)
    served_api_node.finish(execution.id)
    assert "case protects 1 run\n" in run("access", "hold", "set", "case", "--job", "export").output
    head, row = run("access", "hold", "list").output.splitlines()
    assert head.split()[-3:] == ["STATE", "RUNS", "UNMATCHED"]
    assert row.split()[-3:-1] == ["active", "1"]


def test_set_keeps_the_fields_that_are_not_given(run):
    run("job", "apply", "-f", "-", stdin=JOB)
    for options in (("-n", "default", "--reason", "a letter"), ("--reason", "a court order")):
        saved = run("access", "hold", "set", "case", *options)
        assert saved.exit_code == 0, saved.output
    hold = json.loads(run("get", "hold", "case", "-o", "json").stdout)
    assert (hold["namespaces"], hold["reason"]) == (["default"], "a court order")


def test_a_hold_without_entries_is_refused_without_an_empty_field_name(run):
    refused = run("access", "hold", "set", "case")
    assert "covers nothing" in refused.output
    assert not [line for line in refused.output.splitlines() if line.strip().startswith(":")]


def test_an_erasure_reports_that_no_record_matched(run):
    result = run("access", "audit", "erase", "nosuchperson", "--yes")
    assert result.exit_code == 0
    assert result.output.startswith("No audit record names nosuchperson")
