"""Tests of the short path: `job add`, `status`, short documents, compact exports and pruning."""

import json
from types import SimpleNamespace

import jsonschema
import pytest
import yaml

from engine.core.errors import InvalidDocument
from engine.model.templates.template_rendering import render_template


def ok(run, *arguments, **options):
    result = run(*arguments, **options)
    assert result.exit_code == 0, result.output
    return result.stdout


def read(run, *arguments):
    return json.loads(ok(run, *arguments, "-o", "json"))


def test_one_line_adds_an_enabled_job_in_the_zone_of_the_cluster(run, monkeypatch):
    monkeypatch.setenv("TZ", "Asia/Tokyo")
    added = run(
        "job", "add", "hi", "-s", "every weekday at 7:30", "--host", "db1", "--", "echo", "a; b"
    )
    assert "07:30, UTC\ncommand: echo 'a; b'\n" in added.stdout, added.output
    assert "no worker with host=db1" in added.stderr
    job = read(run, "job", "get", "hi")
    assert (job["schedule"], job["enabled"], job["timeout"]) == ("30 7 * * 1-5", True, "24h")
    assert (job["retry_policy"]["max_attempts"], job["dispatch"]["command"]["run"]) == (
        1,
        "echo 'a; b'",
    )
    ok(run, "job", "set", "hi", "host=db2", "command=date")
    assert [*read(run, "job", "get", "hi", "--compact")] == [
        "name",
        "schedule",
        "command",
        "host",
        "timezone",
    ]
    assert "db2" in ok(run, "status")
    assert "date" in ok(run, "status", "hi")


@pytest.mark.parametrize(
    "words", ["daily at 3", "daily at 3am except holidays", "never daily at 3am"]
)
def test_no_word_of_a_schedule_is_guessed_or_dropped(run, words):
    assert run("job", "add", "x", "-s", words, "--", "true").exit_code == 2


@pytest.mark.parametrize(
    "fields",
    [
        "command: a, url: http://a",
        "url: http://a, host: b",
        "command: [a]",
        "command: a, mail_output: 'a;b'",
    ],
)
def test_a_contradictory_short_document_is_refused(run, fields):
    assert (
        run("apply", "-f", "-", stdin=f"{{name: x, schedule: '@daily', {fields}}}").exit_code == 1
    )


def test_49_lines_export_in_13_each_and_apply_without_a_difference(run):
    lines = "".join(f"# Task {n}\n{n} 3 * * * www-data /srv/task{n} | gzip >x\n" for n in range(49))
    options = ("--system", "--host", "web1", "--enable", "--timezone", "Europe/Berlin")
    ok(run, "import", "crontab", "-", *options, stdin=f"MAILTO=a@example.org\nPATH=/bin\n{lines}")
    exported = ok(run, "config", "export", "--compact", "--jobs")
    of_cron = (
        "concurrency: allow",
        "missed_run_policy: ignore",
        "guarantee: at_most_once",
        "shell: /bin/sh",
    )
    assert [exported.count(line) for line in of_cron] == [49] * len(of_cron)
    assert len(exported.splitlines()) <= 49 * 13
    ok(run, "diff", "-f", "-", stdin=exported)
    schema = jsonschema.Draft202012Validator(json.loads(ok(run, "explain", "job", "--schema")))
    document = next(yaml.safe_load_all(exported))
    schema.validate(document)
    assert not schema.is_valid(document | {"timeuot": "1h"})


def move_to_an_empty_cluster(run, *options):
    exported = ok(run, "config", "export", *options)
    ok(run, "diff", "-f", "-", stdin=exported)
    ok(run, "delete", "-f", "-", stdin=exported)
    ok(run, "apply", "-f", "-", stdin=exported)


@pytest.mark.parametrize("options", [(), ("--compact",)])
def test_fire_times_survive_an_export(run, options):
    for name, schedule in (("a", "H H * * *"), ("b", "@every 7d")):
        ok(run, "job", "add", name, "-s", schedule, "--url", "http://127.0.0.1:1/")
    before = [ok(run, "job", "next", name) for name in "ab"]
    move_to_an_empty_cluster(run, *options)
    assert [ok(run, "job", "next", name) for name in "ab"] == before
    from_another_cluster = ok(run, "config", "export", *options).replace("seed: job_", "seed: x")
    ok(run, "diff", "-f", "-", stdin=from_another_cluster)
    assert "is ignored" in run("apply", "-f", "-", stdin=from_another_cluster).output
    assert "is ignored" not in run("apply", "-f", "-", stdin=ok(run, "config", "export")).output


def test_edits_of_an_imported_job_survive_an_export_and_another_import(run):
    importing = ("import", "crontab", "-", "--host", "db1", "--name", "my.tab")
    ok(run, *importing, stdin="0 3 * * * dump\n")
    ok(run, "job", "set", "dump-1", "schedule=0 4 * * *", "command=dump --all")
    move_to_an_empty_cluster(run)
    assert "known" in ok(run, *importing, stdin="0 3 * * * dump\n")
    assert read(run, "job", "get", "dump-1")["schedule"] == "0 4 * * *"


def test_pruning_asks_first_and_stays_in_the_namespaces_of_the_documents(run, tmp_path):
    for name in ("old", "other/kept"):
        ok(run, "job", "add", name, "-s", "@daily", "--", "true")
    (file := tmp_path / "jobs.yaml").write_text("{name: new, schedule: '@daily', command: date}")
    pruning = ("apply", "-f", str(file), "--prune")
    assert "deleted" in run(*pruning, "--dry-run").stdout
    assert run(*pruning, stdin="n\n").exit_code == 1
    assert sorted(ok(run, "job", "list", "-o", "name").split()) == ["default/old", "other/kept"]
    ok(run, *pruning, "--yes")
    assert sorted(ok(run, "job", "list", "-o", "name").split()) == ["default/new", "other/kept"]


@pytest.mark.parametrize(
    ("field", "useful_with"),
    [
        ("separate_streams", {"command": "true"}),
        ("keep_log", {"command": {"run": "true", "output": 0}}),
    ],
)
def test_a_field_without_an_effect_gets_a_warning(run, field, useful_with):
    for name, target in (("ignored", {"url": "http://127.0.0.1:1/"}), ("useful", useful_with)):
        document = {"name": name, "schedule": "@daily", field: True, **target}
        applied = run("apply", "-f", "-", stdin=json.dumps(document))
        assert (applied.exit_code, field in applied.stderr) == (0, name == "ignored")


def test_only_a_full_export_shows_a_default_retry_policy(run):
    ok(run, "job", "add", "a", "-s", "@daily", "--url", "http://127.0.0.1:1/")
    (exported,) = read(run, "config", "export")
    assert exported["retry_policy"]["max_attempts"] == 3
    assert "unchanged" in ok(run, "apply", "-f", "-", stdin=json.dumps(exported))
    ok(run, "apply", "-f", "-", stdin=json.dumps(exported | {"name": "copy"}))
    assert "retry_policy" not in read(run, "job", "get", "copy", "--compact")


def test_a_short_document_says_that_it_leaves_a_job_disabled(run):
    short = "name: x\nschedule: '@daily'\nurl: http://127.0.0.1:1/\ntimeout: 5m\n"
    ok(run, "apply", "-f", "-", stdin=f"{short}enabled: false")
    assert "stays disabled" in run("apply", "-f", "-", stdin=short).stderr
    flow = {
        "kind": "workflow",
        "name": "flow",
        "nodes": {"a": {"type": "job", "config": {"job": "x"}}},
    }
    ok(run, "apply", "-f", "-", stdin=json.dumps(flow))
    exported = ok(run, "config", "export", "--compact")
    assert "timeout: 5m" in exported
    ok(run, "diff", "-f", "-", stdin=exported)
    pruned = run("apply", "-f", "-", "--prune", "--yes", stdin=json.dumps(flow))
    assert (pruned.exit_code, "default/x was not deleted" in pruned.stderr) == (1, True)


def test_a_template_cannot_use_the_short_form_to_leave_values_unescaped():
    with pytest.raises(InvalidDocument, match="url: is not allowed"):
        render_template(SimpleNamespace(job={"url": "http://a/{{word}}"}), {"word": "R&D"})
