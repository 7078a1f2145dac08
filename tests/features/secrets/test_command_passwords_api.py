"""A password in a command is refused, or hidden if the line is adopted or already stored."""

import pytest

from app.writes import jobs as job_writes
from engine.history.export.files import REWRITE_MARKER_PREFIX
from engine.history.migrations.passwords import hide_stored_passwords
from tests.kit.adopted_machine import AdoptedMachine

PASSWORD = "hunter2canary"
LINE = f"mysqldump -p{PASSWORD} shop"
HIDDEN_LINE = "mysqldump -p*** shop"
JOB = {"name": "dump", "schedule": "@daily", "enabled": True}
URL = "/api/v1/jobs/default/dump"


def dispatch(kind, **options):
    return {"dispatch": {"type": kind, kind: options}}


def workflow(step, run):
    return dispatch("workflow", nodes={step: {"type": "script", "config": {"run": run}}})


TARGETS = {
    "short": {"command": LINE},
    "ssh": dispatch("ssh", url="ssh://ann@db", run=LINE),
    "container": dispatch("container", image="mysql", command=LINE.split()),
    "step": workflow("dump", LINE),
}


async def data(request):
    response = await request
    assert response.is_success, response.text
    return response.json()["data"]


async def store_as_before(client, monkeypatch, target):
    with monkeypatch.context() as patch:
        patch.setattr(job_writes, "check_command_passwords", lambda *_: None)
        return await data(client.post("/api/v1/jobs", json=JOB | target))


async def assert_is_shown_nowhere(api_node, client, job):
    run = await data(client.post(f"/api/v1/jobs/{job}/trigger"))
    api_node.begin(run["id"])
    paths = ["jobs", f"jobs/{job}", f"jobs/{job}/versions", f"executions/{run['id']}", "audit"]
    for is_finished in (False, True):
        if is_finished and not api_node.store.view.job(job).spec.is_workflow:
            api_node.finish(run["id"])
        assert api_node.history.wait_for(api_node.store.index, 120)
        for path in paths:
            assert PASSWORD not in str(await data(client.get(f"/api/v1/{path}"))), path
    with api_node.history.cursor() as db:
        for (table,) in db.execute("SELECT table_name FROM duckdb_tables()").fetchall():
            rows = db.execute(f'SELECT row_::VARCHAR FROM "{table}" AS row_').fetchall()
            assert PASSWORD not in str(rows), table


@pytest.mark.parametrize("target", TARGETS.values(), ids=TARGETS)
async def test_a_new_password_is_refused_with_the_form_to_use(client, target):
    response = await client.post("/api/v1/jobs", json=JOB | target)
    assert response.status_code == 400
    assert "${secret:NAME}" in response.text
    assert PASSWORD not in response.text


@pytest.mark.parametrize("kind", ["short", "container", "step"])
async def test_a_stored_password_is_hidden_and_survives_an_edit(
    api_node, client, monkeypatch, kind
):
    job = await store_as_before(client, monkeypatch, TARGETS[kind])
    before = api_node.store.view.job(job["id"]).spec.target
    await data(client.put(URL, json=job | {"schedule": "@hourly"}))
    await data(client.patch(URL, json={"description": "Nightly."}))
    assert api_node.store.view.job(job["id"]).spec.target == before
    await assert_is_shown_nowhere(api_node, client, job["id"])
    moved = await data(client.post("/api/v1/secrets/-/move", json={}))
    assert [each["job"] for each in moved["in_commands"]] == ["default/dump"]


async def test_the_command_can_be_edited_around_its_password(api_node, client, monkeypatch):
    job = await store_as_before(client, monkeypatch, TARGETS["short"])
    await data(client.put(URL, json=JOB | workflow("renamed", f"{HIDDEN_LINE} blog")))
    step = api_node.store.view.job(job["id"]).spec.steps["renamed"]
    assert step.target.options["run"] == f"{LINE} blog"
    response = await client.put(URL, json=JOB | {"command": "mysqldump -panother shop"})
    assert "in plain text" in response.text


async def test_a_template_with_a_password_is_refused(client):
    template = {"category": "backup", "name": "dump", "version": "1.0.0", "title": "Dump"}
    template["description"] = "Dumps the shop."
    for line, status in ((LINE, 400), ("mysqldump shop", 201)):
        job = {"schedule": "@daily"} | dispatch("command", run=line)
        response = await client.post("/api/v1/templates", json=template | {"job": job})
        assert response.status_code == status, response.text


async def test_importing_again_applies_a_new_password(api_node, client):
    for line in ("mysqldump -pfirst shop", LINE):
        crontab, options = f"0 3 * * * {line}\n", {"host": "db1"}
        report = await data(client.post("/api/v1/imports/crontab", content=crontab, params=options))
        assert PASSWORD not in str(report)
    (job,) = api_node.store.view.jobs()
    assert job.spec.target.options["run"] == LINE


async def test_an_exported_crontab_names_the_missing_password(client, monkeypatch):
    await store_as_before(client, monkeypatch, {"command": {"run": LINE, "user": "shop"}})
    exported = (await client.get("/api/v1/exports/crontab")).text
    assert HIDDEN_LINE in exported
    assert "write the password in place of ***" in exported


async def test_a_copy_never_runs_with_asterisks(client):
    response = await client.post("/api/v1/jobs", json=JOB | {"command": HIDDEN_LINE})
    assert "none is stored" in response.text


async def test_an_adopted_line_runs_as_it_is_and_follows_its_password(api_node, client, tmp_path):
    machine = AdoptedMachine(tmp_path / "web1", api_node, client)
    await machine.register()
    machine.write("etc/crontab", "0 3 * * * root mysqldump -pfirst shop\n")
    await machine.adopt()
    await machine.edit("etc/crontab", f"0 3 * * * root {LINE}\n")
    await machine.edit("etc/crontab", f"0 4 * * * root {LINE}\n")
    (job,) = api_node.store.view.jobs()
    assert [*machine.running().values()] == [f"0 4 * * * {LINE}"]
    await assert_is_shown_nowhere(api_node, client, job.id)


async def test_the_versions_that_an_earlier_release_recorded_are_hidden(
    api_node, client, monkeypatch
):
    await store_as_before(client, monkeypatch, TARGETS["step"])
    assert api_node.history.wait_for(api_node.store.index, 120)
    with api_node.history.cursor() as db:
        hidden = db.execute("SELECT config FROM job_versions").fetchall()
        db.execute("UPDATE job_versions SET config = replace(config, '***', ?)", [PASSWORD])
        hide_stored_passwords(db)
        assert db.execute("SELECT config FROM job_versions").fetchall() == hidden
        marks = db.execute("SELECT name FROM derived").fetchall()
        assert (f"{REWRITE_MARKER_PREFIX}job_versions",) in marks
