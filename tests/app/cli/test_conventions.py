"""Tests of the conventions that all `chronosctl` commands share."""

import json
from functools import cache

import pytest
from typer.main import get_command
from typer.testing import CliRunner

from app.cli import listing
from app.cli.main import app
from app.sdk.chronos_client import waiting
from engine.model.runs.execution import AttemptOutcome

JOBS = "".join(
    f"---\n{{name: {name}, namespace: {namespace}, schedule: '@daily', concurrency: allow,"
    " enabled: false, retry_policy: {max_attempts: 1}, webhook: {url: 'http://127.0.0.1:9/'}}\n"
    for namespace, name in (("default", "a"), ("ops", "a"), ("ops", "b"))
)
NOT_LISTS = {"explain", "access who-can", "job groups", "event tail", "job code", "run files"}
"""Their help starts with "List", but they show several lists at once, a stream, or a folder."""
CLUSTER_WIDE = {
    *("access key list", "access policy library", "cluster token list", "cluster worker list"),
    "cluster settings list",
    *("cluster region conflicts", "config calendar list", "config calendar countries"),
    *("config plugin list", "config target list", "insight cost prices", "job bulk list"),
    *("query running", "report kinds", "run repair list"),
}
"""The lists whose items belong to no namespace."""
LIST_ARGUMENTS = {
    "history": ["job", "a"],
    "job history": ["a"],
    "job comment list": ["default/a"],
    "workflow runs": ["flow"],
    "event list": ["push"],
    "event studio captures": ["hooks"],
}


@cache
def commands():
    """Every visible command that is not a group, by its full name."""

    def below(group, prefix):
        for name in group.list_commands(None):
            command = group.get_command(None, name)
            if hasattr(command, "list_commands"):
                yield from below(command, f"{prefix}{name} ")
            else:
                yield prefix + name, command

    return dict(below(get_command(app), ""))


def options(command):
    return {spelling: option for option in command.params for spelling in option.opts}


def lists():
    return {
        name: command
        for name, command in commands().items()
        if name not in NOT_LISTS and (name.endswith(" list") or command.help.startswith("List "))
    }


def test_every_command_follows_the_conventions():
    for name, command in commands().items():
        own = options(command)
        arguments = [item for item in command.params if item.param_type_name == "argument"]
        assert "-h" not in own, name
        assert ("-n" in own) == ("--namespace" in own), name
        if any("namespace/name" in argument.help for argument in arguments):
            assert "-n" in own, name
        if name in lists():
            assert own["--limit"].min == 0, name
            assert own["--limit"].max is None, name
            assert own["-o"].type_descriptor.annotation is listing.ListFormat, name
            assert ("-n" in own) != (name in CLUSTER_WIDE), name
        if name.split()[-1] == "apply":
            assert {"-f", "--dry-run"} <= own.keys(), name
        if name.split()[-1] == "delete":
            assert arguments[-1].nargs == -1, name


@pytest.mark.slow
def test_every_list_has_the_uniform_formats_and_takes_global_options_last(run, served):
    others = (
        "---\n{kind: workflow, name: flow, nodes: {sign: {type: approval}}}\n"
        "---\n{kind: trigger, name: push, job: a, event_types: [push]}\n"
        "---\n{kind: bin, name: hooks}\n"
    )
    assert run("apply", "-f", "-", stdin=JOBS + others).exit_code == 0
    run("job", "run", "a")
    for name in lists():
        words = [*name.split(), *LIST_ARGUMENTS.get(name, ()), "--limit", "0", "--url", served.url]
        array, names, table = (
            CliRunner().invoke(app, [*words, "-o", form]) for form in ("array", "name", "table")
        )
        assert (array.exit_code, names.exit_code, table.exit_code) == (0, 0, 0), (name, table)
        assert len(json.loads(array.stdout)) == len(names.stdout.splitlines()), name


def test_a_list_pages_by_itself_and_reports_when_it_is_cut(run, monkeypatch):
    monkeypatch.setattr(listing, "PAGE_SIZE", 2)
    flows = "".join(
        f"---\n{{kind: workflow, name: w{n}, nodes: {{x: {{type: approval}}}}}}\n" for n in range(5)
    )
    run("apply", "-f", "-", stdin=JOBS + flows)
    for _ in range(5):
        run("job", "run", "a")
    for noun in ("run", "workflow"):
        whole, cut = (run(noun, "list", "-o", "name", "--limit", limit) for limit in "03")
        assert (len({*whole.stdout.split()}), whole.stderr) == (5, "")
        assert cut.stdout.split() == whole.stdout.split()[:3]
        assert "first 3 of 5; for all, add --limit 0" in cut.stderr


def test_lists_that_the_node_cannot_filter_take_a_namespace(run):
    run("apply", "-f", "-", stdin=JOBS)
    for job in ("default/a", "ops/a"):
        assert run("job", "pause", job, "--for", "1h").exit_code == 0
        started = run(
            "job",
            "backfill",
            "start",
            job,
            "--from",
            "2020-01-01",
            "--until",
            "2020-01-03",
            "--which",
            "all",
        )
        assert started.exit_code == 0, started.output
    for words in (["pauses"], ["backfill", "list"]):
        assert len(run("job", *words, "-o", "name").stdout.split()) == 2
        assert len(run("job", *words, "-n", "ops", "-o", "name").stdout.split()) == 1


def test_the_habits_of_kubectl_work(run, served):
    run("apply", "-f", "-", stdin=JOBS)
    assert "Usage:" in run("job", "list", "-h").stdout
    assert run("get", "jobs", "-n", "ops", "-o", "name").stdout.split() == ["ops/a", "ops/b"]
    assert "namespace: ops" in run("job", "get", "a", "-n", "ops").stdout
    assert "namespace: default" in run("job", "get", "a").stdout
    assert run("job", "get", "default/a", "-n", "ops").exit_code == 2
    enabled = run("job", "enable", "a", "absent", "b", "-n", "ops")
    assert (enabled.exit_code, "absent" in enabled.stderr) == (1, True)
    assert run("job", "list", "--enabled", "-o", "name").stdout.split() == ["ops/a", "ops/b"]
    assert run("delete", "jobs", "a", "b", "-n", "ops").exit_code == 0
    assert run("job", "list", "-o", "name").stdout.split() == ["default/a"]


def test_an_option_of_a_command_takes_precedence_over_the_global_one(run):
    assert run("config", "connection", "set", "db", "--url", "https://db.test").exit_code == 0
    assert "https://db.test" in run("get", "connection", "db").stdout


@pytest.mark.parametrize("command", [("job", "run", "a"), ("workflow", "run", "flow")])
def test_a_timeout_can_be_told_from_a_failure(run, command):
    flow = "---\n{kind: workflow, name: flow, nodes: {sign: {type: approval}}}"
    run("apply", "-f", "-", stdin=JOBS + flow)
    assert run(*command, "--wait", "soon").exit_code == 1
    assert run("run", "list", "-o", "name").stdout == ""
    usual = run(*command, "--wait", "1ms")
    assert (usual.exit_code, "timed out" in usual.stderr) == (1, True)
    wait = ("run", "wait", usual.stdout.split()[0], "--detailed-exit-codes", "--timeout")
    assert run(*wait, "1ms").exit_code == 6
    run("run", "cancel", wait[2])
    if command[0] == "job":
        assert run(*wait, "2h").exit_code == 1


def test_a_long_wait_outlasts_an_outage(run, served_api_node, monkeypatch):

    run("apply", "-f", "-", stdin=JOBS)
    api_node, pauses = served_api_node, []

    def pause(seconds):
        """Lose the leader after the first poll, and end the run after the second."""
        pauses.append(seconds)
        api_node.store.is_ready = len(pauses) != 1
        if len(pauses) == 2:
            (execution,) = api_node.store.view.open_executions()
            api_node.begin(execution.id)
            api_node.finish(execution.id, AttemptOutcome.SUCCESS)

    monkeypatch.setattr(waiting, "sleep", pause)
    result = run("job", "run", "a", "--wait", "2h", "--linearizable")
    assert (result.exit_code, result.stdout.split()[1], len(pauses)) == (0, "success", 2)


def apply_jobs(run, *refs, **fields):
    base = {"schedule": "@daily", "webhook": {"url": "http://127.0.0.1:9/"}}
    names = [dict(zip(("namespace", "name"), ref.split("/"), strict=True)) for ref in refs]
    text = json.dumps([base | name | fields for name in names])
    assert run("apply", "-f", "-", stdin=text).exit_code == 0


@pytest.mark.parametrize("command", [("job", "delete"), ("job", "bulk", "do", "delete")])
def test_a_name_with_a_namespace_means_only_that_job(run, command):
    apply_jobs(run, "default/fin_report", "team/fin_report", "team/other")
    assert run(*command, "fin_report", "-n", "team").exit_code == 0
    assert run("job", "list", "-o", "name").stdout.split() == ["default/fin_report", "team/other"]


def test_a_dry_run_only_warns_about_a_secret_that_is_not_stored_yet(run):
    job = {"name": "a", "schedule": "@daily", "webhook": {"url": "http://h/?k=${secret:later}"}}
    dry = run("job", "apply", "-f", "-", "--dry-run", stdin=json.dumps(job))
    real = run("job", "apply", "-f", "-", stdin=json.dumps(job))
    assert (dry.exit_code, real.exit_code) == (0, 1)
    assert all("there is no secret default/later" in result.stderr for result in (dry, real))


def test_an_export_names_a_body_with_a_secret(run):
    apply_jobs(run, "default/a", webhook={"url": "http://h/", "body": '{"password": "x"}'})
    assert "job/default/a.webhook.body seems to contain" in run("config", "export").stderr
