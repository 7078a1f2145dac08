"""Tests for `chronosctl template` against a real server."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from tests.kit.api_node import ApiNode
from tests.kit.features.templates import HOOK, NEWER, custom_template
from tests.kit.fixtures.cli import Run

SLACK = "notification/slack-message"


def written(tmp_path: Path, text: str) -> str:
    path = tmp_path / "template.yaml"
    path.write_text(text, encoding="utf-8")
    return str(path)


def test_templates_are_searched_and_their_variables_shown(run: Run) -> None:
    listed = run("template", "list", "-q", "slack")
    assert listed.exit_code == 0
    assert "slack-message" in listed.output.splitlines()[1]
    output = run("template", "get", SLACK).output
    assert "webhook_url*" in output
    assert "1.1.0" in output


@pytest.mark.main_path
def test_a_job_is_previewed_then_installed_and_listed(
    run: Run, served_api_node: ApiNode, tmp_path: Path
) -> None:
    secret = tmp_path / "hook"
    secret.write_text(HOOK + "\n")
    options = ("--set", "message=Hello = world", "--set-file", f"webhook_url={secret}")
    preview = run("template", "preview", SLACK, *options)
    assert preview.exit_code == 0, preview.output
    assert "Hello = world" in preview.output
    assert "verysecretpath" not in preview.output
    assert not served_api_node.store.view.jobs()
    installed = run("template", "install", SLACK, *options, "--name", "hello", "--enable")
    assert installed.output.startswith("default/hello created from notification/slack-message")
    assert "next run" in installed.output
    listed = json.loads(run("template", "instances", SLACK, "-o", "json").stdout)
    assert [(instance["job_name"], instance["state"]) for instance in listed] == [
        ("hello", "current")
    ]


def test_values_come_from_a_file_and_options_override_them(run: Run, tmp_path: Path) -> None:
    values = tmp_path / "values.yaml"
    values.write_text(f'webhook_url: "{HOOK}"\nmessage: from file\nheading: Kept\n')
    preview = run(
        "template", "preview", SLACK, "--values", str(values), "--set", "message=mine", "-o", "json"
    )
    body = json.loads(json.loads(preview.stdout)["job"]["webhook"]["body"])
    assert (body["text"], body["blocks"][0]["text"]["text"]) == ("mine", "Kept")


def test_each_invalid_value_is_reported(run: Run) -> None:
    refused = run("template", "install", SLACK, "--set", "mesage=x")
    assert refused.exit_code == 1
    assert "values.mesage: is not a known field (did you mean message?)" in refused.output
    assert run("template", "install", SLACK, "--set", "nonsense").exit_code == 2


def test_an_upgrade_is_previewed_and_its_conflicts_resolved(run: Run, tmp_path: Path) -> None:
    assert run("template", "publish", "-f", written(tmp_path, custom_template())).exit_code == 0
    values = ("--set", "team=emea", "--set", "token=s3cret-token")
    assert run("template", "install", "reporting/sales-digest", *values).exit_code == 0
    job = json.loads(run("job", "get", "default/sales-digest", "-o", "json").stdout)
    edited = written(tmp_path, json.dumps({**job, "timeout": "3m"}))
    assert run("job", "apply", "-f", edited).exit_code == 0
    assert run("template", "publish", "-f", written(tmp_path, NEWER)).exit_code == 0

    would = run("template", "upgrade", "default/sales-digest", "--dry-run")
    assert would.exit_code == 1
    assert "would be upgraded from 1.0.0 to 1.1.0" in would.output
    assert "--resolve timeout=mine or theirs" in would.output
    refused = run("template", "upgrade", "default/sales-digest")
    assert refused.exit_code == 1
    done = run("template", "upgrade", "default/sales-digest", "--resolve", "timeout=mine")
    assert done.exit_code == 0, done.output
    job = json.loads(run("job", "get", "default/sales-digest", "-o", "json").stdout)
    assert (job["timeout"], job["description"]) == ("3m", "a better digest")


def test_an_export_can_be_published_elsewhere_and_withdrawn(run: Run, tmp_path: Path) -> None:
    run("template", "publish", "-f", written(tmp_path, custom_template()))
    text = run("template", "export", "reporting/sales-digest").stdout
    assert text == custom_template()
    file = written(tmp_path, text)
    checked = run("template", "publish", "-f", file, "-n", "copies", "--dry-run")
    assert "would be published in copies" in checked.output
    assert run("template", "publish", "-f", file, "-n", "copies").exit_code == 0
    withdrawn = run("template", "withdraw", "reporting/sales-digest", "-n", "copies")
    assert withdrawn.exit_code == 0
    shared = run("template", "get", "reporting/sales-digest", "-n", "copies", "-o", "json")
    assert json.loads(shared.stdout)["namespace"] == "default"
    assert run("template", "withdraw", "reporting/sales-digest").exit_code == 0
    assert run("template", "get", "reporting/sales-digest").exit_code == 1


def test_an_invalid_template_file_is_rejected_with_a_reason(run: Run, tmp_path: Path) -> None:
    refused = run("template", "publish", "-f", written(tmp_path, "category: backup\n"))
    assert refused.exit_code == 1
    assert "job: is missing" in refused.output
    assert run("template", "publish", "-f", str(tmp_path / "none.yaml")).exit_code == 2
