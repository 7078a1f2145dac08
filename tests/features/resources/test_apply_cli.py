"""Tests for applying, exporting and deleting whole setups with `chronosctl`."""

import json

import httpx
import pytest
import yaml
from typer.testing import CliRunner

from app.cli import apply
from app.cli.main import app
from app.features.resources.export_cli import LEFT_OUT
from app.features.resources.stored import PLURALS
from tests.kit.fixtures.cli import server
from tests.kit.routes.data import Data
from tests.kit.routes.requests import HEARTBEAT, JOB, TEMPLATE, WORKFLOW

TARGET = "http://127.0.0.1:9"
ICS = (
    "BEGIN:VCALENDAR\nVERSION:2.0\nBEGIN:VEVENT\nUID:1\nDTSTART;VALUE=DATE:20260501\n"
    "RRULE:FREQ=YEARLY\nSUMMARY:May Day\nEND:VEVENT\nEND:VCALENDAR\n"
)
CALENDAR = {"kind": "calendar", "name": "office", "weekend": ["SAT"], "ics": ICS}
SAMPLES = {
    "calendar": [CALENDAR],
    "template": [
        TEMPLATE | {"name": "digest", "version": version} for version in ("1.1.0", "1.0.0")
    ],
    "workflow": [WORKFLOW],
    "job": [
        HEARTBEAT | {"name": "elsewhere"},
        JOB | {"name": "private", "calendar": "office", "webhook": {"url": "$url/?token=hunter2"}},
    ],
}
"""Documents of the kinds that are not resources. `tests/kit/routes/cases.py` has the others."""


def job(name, **fields):
    return {"name": name, "schedule": "@daily", "webhook": {"url": TARGET}, **fields}


def send(run, *words, documents):
    return run(*words, "-f", "-", stdin=json.dumps(documents))


def stored(run):
    return [item["name"] for item in json.loads(run("get", "all", "-o", "json").stdout)]


@pytest.mark.slow
async def test_an_export_of_every_kind_applies_to_an_empty_node(run, served, tmp_path):
    async with httpx.AsyncClient(base_url=served.url) as client:
        data = Data(served.api_node, client, tmp_path, TARGET)
        await data.fill([f"$resource:{kind}" for kind in PLURALS if kind not in SAMPLES])
        for kind, samples in SAMPLES.items():
            documents = await data.fill([sample | {"kind": kind} for sample in samples])
            assert send(run, "apply", documents=documents).exit_code == 0
    exported = run("config", "export")
    assert exported.exit_code == 0, exported.stderr
    kinds = {document["kind"] for document in yaml.safe_load_all(exported.stdout)}
    assert kinds == PLURALS.keys() - LEFT_OUT.keys()
    assert "hunter2" not in exported.output
    assert all(reason in exported.stderr for reason in LEFT_OUT.values())
    setup, secrets = tmp_path / "setup.yaml", tmp_path / "secrets.json"
    setup.write_text(exported.stdout)
    same = run("diff", "-f", str(setup))
    assert (same.exit_code, same.stdout) == (0, "")

    labels = [line.split()[1] for line in exported.stdout.splitlines() if line.startswith("#   ")]
    values = dict.fromkeys(labels, f"{TARGET}/?token=hunter2")
    secrets.write_text(json.dumps(values))
    with server(tmp_path / "empty") as empty:

        def on_empty(*words):
            return CliRunner().invoke(app, [*words, "--url", empty.url])

        async with httpx.AsyncClient(base_url=empty.url) as client:
            await Data(empty.api_node, client, tmp_path, TARGET).module()
        assert "is redacted" in on_empty("apply", "-f", str(setup)).stderr
        assert stored(on_empty) == []
        applied = on_empty("apply", "-f", str(setup), "--secrets", str(secrets))
        assert applied.exit_code == 0, applied.output
        same = on_empty("diff", "-f", str(setup), "--secrets", str(secrets))
        assert (same.exit_code, same.stdout) == (0, "")
        documents = [
            yaml.safe_load_all(text)
            for text in (on_empty("config", "export").stdout, exported.stdout)
        ]
        assert [*documents[0]] == [*documents[1]]
        deleted = on_empty("delete", "-f", str(setup))
        assert (deleted.exit_code, stored(on_empty)) == (0, []), deleted.stderr


@pytest.mark.parametrize("batch", [2, 500])
@pytest.mark.parametrize(
    ("mistake", "message"),
    [
        (job("z", schedule="soon"), "schedule"),
        (job("z", semaphores=["absent"]), "no semaphore default/absent"),
        (job("z", dependencies={"depends_on": ["absent"]}), "no job default/absent"),
        (job("z", calendar="absent"), "no calendar absent"),
        ({"kind": "secret", "name": "z", "value": "***"}, "is redacted"),
        (CALENDAR | {"name": "z", "country": "XX"}, "country"),
        (job("first"), "first"),
    ],
)
def test_nothing_is_written_unless_all_documents_are_valid(
    run, monkeypatch, batch, mistake, message
):
    monkeypatch.setattr(apply, "BATCH", batch)
    documents = [
        job("last", dependencies={"depends_on": ["first"]}, semaphores=["db"], calendar="office"),
        *(job(name) for name in ("first", "second", "third")),
        {"kind": "rule", "name": "night", "channels": ["ops"]},
        {"kind": "semaphore", "name": "db"},
        {"kind": "channel", "name": "ops", "address": TARGET},
        CALENDAR,
    ]
    refused = send(run, "apply", documents=[*documents, mistake])
    assert (refused.exit_code != 0, message in refused.stderr) == (True, True), refused.output
    created = send(run, "apply", documents=documents)
    assert created.stdout.count("created") == len(documents), created.output


@pytest.mark.slow
def test_more_jobs_than_one_request_holds_are_all_checked_first(run):
    jobs = [job(f"job{number}") for number in range(1050)]
    refused = send(run, "apply", documents=[*jobs, job("last", schedule="soon")])
    assert (refused.exit_code, "document 1051: schedule" in refused.stderr) == (1, True)
    assert run("job", "list", "-o", "name").stdout == ""
    applied = send(run, "job", "apply", documents=jobs[:501])
    assert applied.stdout.count("created") == 501
    assert "500 of 501 documents written" in applied.stderr


def test_a_cycle_across_requests_is_refused_before_any_write(run, monkeypatch):
    monkeypatch.setattr(apply, "BATCH", 1)
    cycle = [job(name, dependencies={"depends_on": [other]}) for name, other in ("ab", "ba")]
    assert send(run, "job", "apply", documents=[job("free"), *cycle]).exit_code == 1
    assert run("job", "list", "-o", "name").stdout == ""


def test_an_existing_job_can_adopt_a_new_calendar(run):
    send(run, "apply", documents=[job("a")])
    assert send(run, "apply", documents=[job("a", calendar="office"), CALENDAR]).exit_code == 0
    assert "calendar: office" in run("job", "get", "a").stdout


@pytest.mark.parametrize(
    ("words", "usual"),
    [("diff", 1), ("job diff", 1), ("apply --dry-run", 1), ("job apply --dry-run", 0)],
)
def test_a_change_can_be_told_from_an_error(run, words, usual):
    detailed = (*words.split(), "--detailed-exit-codes")
    assert send(run, *words.split(), documents=[job("a")]).exit_code == usual
    assert send(run, *detailed, documents=[job("a")]).exit_code == 5
    assert send(run, *detailed, documents=[job("a", schedule="soon")]).exit_code == 1
    send(run, "apply", documents=[job("a")])
    assert send(run, *detailed, documents=[job("a")]).exit_code == 0


@pytest.mark.main_path
def test_what_is_read_can_be_applied_without_a_change(run):
    documents = [
        job("a"),
        {"kind": "workflow", "name": "flow", "nodes": {"sign": {"type": "approval"}}},
        {"kind": "query", "name": "one", "sql": "SELECT 1"},
        {"kind": "rule", "name": "night"},
        CALENDAR,
    ]
    assert send(run, "apply", documents=documents).exit_code == 0
    nouns = ("job", "workflow", "query", "alert rule", "config calendar")
    readers = [f"{noun} list -o {form}" for noun in nouns for form in ("yaml", "json")]
    for reader in (*readers, "get workflow flow", "get query one", "get calendar office"):
        result = run("diff", "-f", "-", stdin=run(*reader.split()).stdout)
        assert (result.exit_code, result.stdout) == (0, ""), (reader, result.stderr)
    rules = run("alert", "rule", "list", "-o", "yaml").stdout
    assert (
        run("alert", "rule", "apply", "-f", "-", stdin=rules).stdout
        == "default/night is at version 1\n"
    )
    assert (
        send(run, "config", "calendar", "apply", documents=[CALENDAR]).stdout
        == "office unchanged\n"
    )
    assert send(run, "alert", "rule", "apply", documents=[job("b", kind="job")]).exit_code == 1
