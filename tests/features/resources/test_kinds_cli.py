"""Tests for the `chronosctl` commands that work on any resource kind.

These are `apply`, `diff`, `get`, `edit`, `history`, `rollback`, `delete` and `explain`.
"""

from __future__ import annotations

import json
import tempfile
from contextlib import closing
from pathlib import Path

import pytest

from app.client.api import ApiClient
from engine.core import limits
from tests.kit.fixtures.cli import Run
from tests.kit.served import ServedNode


def test_a_directory_of_resources_is_applied_listed_and_deleted(run: Run, tmp_path: Path) -> None:
    (tmp_path / "told").mkdir()
    (tmp_path / "a.yaml").write_text("{name: a, schedule: '@daily', webhook: {url: 'http://h/'}}")
    (tmp_path / "told" / "channels.yml").write_text(
        "{kind: channel, name: ops, address: 'https://h/x'}\n---\n"
        "{kind: rule, name: night, channels: [ops]}\n"
    )
    planned = run("apply", "-f", str(tmp_path), "--dry-run")
    assert planned.exit_code == 1
    assert planned.output.count("created") == 3
    assert "dry run: nothing was changed" in planned.stderr
    assert run("apply", "-f", str(tmp_path)).exit_code == 0
    assert run("apply", "-f", str(tmp_path), "--dry-run").exit_code == 0
    assert "channels:\n- ops\n" in run("get", "rule", "night").output
    assert "default" in run("get", "jobs", "-o", "table").output
    assert run("delete", "channel", "ops").exit_code == 1
    assert run("delete", "rule", "night").exit_code == 0
    assert run("delete", "job", "a").exit_code == 0


def test_errors_name_documents_and_fields_as_they_were_written(run: Run) -> None:
    documents = (
        "{kind: workflow, name: w, nodes: {x: {type: htp}}}\n---\n"
        "{kind: semaphore, name: s, permits: lots}\n"
    )
    output = run("apply", "-f", "-", stdin=documents).output
    assert "document 1: nodes.x.type" in output
    assert "document 2: permits" in output


def test_apply_skips_hidden_files_and_names_the_invalid_one(run: Run, tmp_path: Path) -> None:
    folder = tmp_path / ".config"
    (folder / ".git").mkdir(parents=True)
    (folder / ".git" / "a.yaml").write_text("{kind: semaphore, name: hidden}")
    (folder / "._a.yaml").write_bytes(b"\0\5\26\7")
    (folder / "a.yaml").write_text("{kind: semaphore, name: a, permits: 1}")
    assert run("apply", "-f", str(folder), "--dry-run").output.count("created") == 1
    (folder / "b.yaml").write_text("{kind: semaphore, name: b, permits: lots}")
    for command in ("apply", "diff"):
        output = run(command, "-f", str(folder)).output
        assert "b.yaml: permits" in output
        assert "documents[" not in output


def test_a_policy_with_an_unquoted_yes_is_refused(run: Run) -> None:
    rule = "{name: a, condition: {field: tags.pii, operator: not_equals, value: yes}}"
    result = run("apply", "-f", "-", stdin=f"{{kind: policy, id: a, name: a, rules: [{rule}]}}")
    assert result.exit_code == 2
    assert "put it in quotes" in result.output


@pytest.mark.slow
def test_get_lists_the_jobs_of_all_pages(run: Run, served: ServedNode) -> None:
    job = {"schedule": "@daily", "webhook": {"url": served.url}}
    jobs = [job | {"name": f"job{number}"} for number in range(limits.LIST_ROWS.maximum + 1)]
    with closing(ApiClient(served.url)) as client:
        client.jobs.create_batch({"jobs": jobs})
    assert len(json.loads(run("get", "job", "-o", "json").output)) == len(jobs)


def test_explain_describes_kinds_and_fields(run: Run) -> None:
    assert "A destination for notifications" in run("explain").output
    assert "How long each channel stays on call." in run("explain", "rota.turn").output
    assert "schedule" in run("explain", "job").output
    assert "One of ignore, execute_one, execute_all." in run("explain", "job").output
    assert "starts_with" in run("explain", "policy.rules.condition.operator").output
    assert "The allowed values" in run("explain", "template.variables.choices").output
    wrong = run("explain", "rotas.turns")
    assert wrong.exit_code == 2
    assert "did you mean turn?" in wrong.stderr


@pytest.mark.slow
def test_a_resource_is_diffed_edited_and_rolled_back(
    run: Run, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    file = tmp_path / "week.yaml"
    file.write_text(
        "{kind: channel, name: ops, address: 'https://h/x'}\n---\n"
        "{kind: rota, name: week, channels: [ops], since: '2026-12-21 09:00'}\n"
    )
    new = run("diff", "-f", str(file))
    assert (new.exit_code, "+since: 2026-12-21 09:00" in new.output) == (1, True)
    run("apply", "-f", str(file))
    assert run("diff", "-f", str(file)).exit_code == 0

    monkeypatch.setenv("VISUAL", "sed -i -e '$aturn: 2d'")
    assert "rota week is at version 2" in run("edit", "rota", "week").output
    monkeypatch.setenv("VISUAL", "true")
    assert "nothing was changed" in run("edit", "rota", "week").output
    assert "-turn: 2d" in run("diff", "-f", str(file)).output

    listed = run("history", "rota", "week").output
    assert [line.split()[0] for line in listed.splitlines()] == ["VERSION", "2", "1"]
    assert "+turn: 2d" in run("history", "rota", "week", "-p").output
    assert "now version 3, a copy of version 1" in run("rollback", "rota", "week", "1").output
    run("delete", "rota", "week")
    assert "deleted by" in run("history", "rota", "week").output


@pytest.mark.slow
def test_a_rejected_edit_is_saved_to_a_file_with_its_errors(
    run: Run, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    job = tmp_path / "a.json"
    job.write_text('{"name": "a", "schedule": "@daily", "webhook": {"url": "http://h/"}}')
    run("apply", "-f", str(job))
    monkeypatch.setenv("VISUAL", "sed -i s/@daily/soon/")
    refused = run("edit", "job", "a")
    assert refused.exit_code == 1
    (draft,) = tmp_path.glob("chronos-*.yaml")
    assert str(draft) in refused.stderr
    assert draft.read_text().startswith("# not saved: schedule: ")
    monkeypatch.setenv("VISUAL", "sed -i s/@daily/@hourly/")
    assert "job a is at version 2" in run("edit", "job", "a").output
    assert run("history", "job", "a").exit_code == 0
    monkeypatch.setenv("VISUAL", "/nowhere/vi")
    assert "set EDITOR" in run("edit", "job", "a").stderr


@pytest.mark.parametrize("command", [("job", "rollback"), ("rollback", "job")])
def test_a_rollback_says_that_it_keeps_a_credential(run: Run, command: tuple[str, ...]) -> None:
    for token in ("first", "second"):
        job = {"name": "ping", "schedule": "@daily", "url": f"http://127.0.0.1:9/?token={token}"}
        assert run("apply", "-f", "-", stdin=json.dumps(job)).exit_code == 0
    output = run(*command, "default/ping", "1").output
    assert "a copy of version 1 except for its credentials" in output
    assert "webhook.url" in output
