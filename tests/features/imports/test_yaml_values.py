"""Tests that importers keep the spelling of unquoted YAML values that they use as text."""

from __future__ import annotations

import json

import pytest

from tests.features.imports.dry_runs import document_of, plan, run_command
from tests.kit.imports import plan as plan_with_connection

RUNDECK = """
- name: 1.10
  scheduleEnabled: no
  options: [{name: a, value: yes}, {name: b, value: 007}, {name: c, value: 1.10}]
  sequence: {commands: [{exec: 'echo ${option.a} ${option.b} ${option.c}'}]}
"""
CRONJOB = """
kind: CronJob
metadata: {name: report}
spec:
  schedule: 0 3 * * *
  suspend: no
  jobTemplate:
    spec:
      backoffLimit: &retries 2
      template:
        metadata: {labels: {version: 1.10}}
        spec:
          volumes: [{name: s, secret: {secretName: s, defaultMode: 0644, optional: yes}}]
          containers:
          - {name: c, image: a, args: [007, yes, *retries], env: [{name: A, value: 1.10}]}
"""
WORKFLOW = """
name: 1.10
on:
  schedule: [{cron: 0 3 * * *}]
  workflow_dispatch: {inputs: {dry: {type: KIND, default: no}}}
jobs: {build: {if: inputs.dry}}
"""


def test_rundeck_names_and_defaults_keep_their_spelling() -> None:
    (item,) = plan("rundeck", RUNDECK)
    assert (item.job, document_of(item)["enabled"]) == ("1.10", False)
    assert run_command(item) == (0, "yes 007 1.10\n")


def test_a_cronjob_keeps_both_its_text_and_its_typed_values() -> None:
    (item,) = plan_with_connection("kubernetes", CRONJOB)
    job = document_of(item)["dispatch"]["kubernetes"]["manifest"]["spec"]
    pod = job["template"]["spec"]
    assert pod["containers"][0]["args"] == ["007", "yes", "2"]
    assert pod["containers"][0]["env"] == [{"name": "A", "value": "1.10"}]
    assert job["template"]["metadata"]["labels"] == {"version": "1.10"}
    assert pod["volumes"][0]["secret"] == {"secretName": "s", "defaultMode": 420, "optional": True}
    assert (job["backoffLimit"], item.source_job.is_off) == (2, False)


def test_a_cronjob_in_json_with_a_numeric_argument_is_refused() -> None:
    pod = {"containers": [{"name": "c", "image": "a", "args": [7]}]}
    spec = {"schedule": "0 3 * * *", "jobTemplate": {"spec": {"template": {"spec": pod}}}}
    export = {"kind": "CronJob", "metadata": {"name": "report"}, "spec": spec}
    (item,) = plan_with_connection("kubernetes", json.dumps(export))
    assert "not text in args" in item.source_job.reason
    assert "quotes" in item.source_job.hint


@pytest.mark.parametrize(("kind", "is_reported"), [("string", True), ("boolean", False)])
def test_a_workflow_input_is_false_only_if_it_is_not_text(kind: str, is_reported: bool) -> None:
    (item,) = plan_with_connection("github-actions", WORKFLOW.replace("KIND", kind))
    assert document_of(item)["description"] == "1.10"
    assert ("the input dry" in str(item.differs)) == is_reported


def test_a_dkron_job_in_yaml_keeps_its_spelling() -> None:
    export = "name: 007\nschedule: '@daily'\nexecutor: shell\nexecutor_config: {command: true}"
    (item,) = plan("dkron", export)
    assert (item.job, run_command(item)) == ("007", (0, ""))
