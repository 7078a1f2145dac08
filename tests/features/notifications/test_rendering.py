"""Tests what the messages of incidents contain."""

import shlex

import pytest

from app.features.notifications import rendering
from app.features.notifications.outstanding_work import NAMED_MAX
from engine.model.incident import AffectedJob, AlertKind, NotificationReason
from engine.scheduler.workflows import plan_workflows
from engine.state.messages.incidents import RecordIncidents
from engine.state.messages.jobs import CreateJobs
from tests.kit.access import ADMIN, bearer, config_with_auth
from tests.kit.api_node import scratch_api_node
from tests.kit.features.logs import Node
from tests.kit.features.rendering import CHANNEL, OPENED, RESOLVED, about, render
from tests.kit.incidents import incident
from tests.kit.jobs import new_job
from tests.kit.pipeline import TARGET, at, open_pipeline


@pytest.fixture
async def pipeline(tmp_path):
    async with open_pipeline(tmp_path) as opened:
        yield opened


@pytest.mark.parametrize("encrypts", [True, False])
async def test_a_message_has_the_local_date_and_the_redacted_url_and_inputs(pipeline, encrypts):
    pipeline.view.cipher = pipeline.api_node.context.keyring if encrypts else None
    inputs = [
        {"name": "shop", "type": "string"},
        {"name": "pin", "type": "string", "sensitive": True},
    ]
    webhook = {"url": TARGET + "${{ inputs.pin }}?token=canary"}
    await pipeline.add(
        "a", "@manually", timezone="Pacific/Auckland", inputs=inputs, webhook=webhook
    )
    values = {"shop": "<b>north", "pin": "canary"}
    run = await pipeline.call("jobs/default/a/trigger", {"inputs": values})
    record = about(pipeline.api_node, "a", execution_id=run["id"], opened_us=at("10 12:00"))
    note = await render(pipeline.api_node, record)
    assert "canary" not in str(note)
    if not encrypts:
        return
    assert {
        f"URL: {TARGET}***?token=***",
        "For date: 2027-03-11",
        "Inputs: shop=<b>north, pin=***",
        "Since: Thu 2027-03-11 01:00 Pacific/Auckland",
    } <= {*note.text.splitlines()}
    assert note.document["run"]["date"] == "2027-03-11"
    assert "&lt;b&gt;north" in note.html


async def test_a_message_names_the_entry_of_a_fan_out(pipeline):
    pipeline.view.cipher = pipeline.api_node.context.keyring
    await pipeline.add("load", "@manually", concurrency="allow")
    config = {"job": "load", "inputs": {"day": "${{ item }}"}}
    step = {"type": "job", "config": config, "each": "['a', 'b']"}
    await pipeline.call("workflows", {"name": "flow", "nodes": {"files": step}})
    pipeline.failing, pipeline.slow = {"load/b"}, {pipeline.view.job("default/flow").spec.url}
    await pipeline.call("jobs/default/flow/trigger", {})
    view, store = pipeline.view, pipeline.api_node.store
    for _ in range(4):
        runs = [run.id for run in view.open_executions()]
        store.apply(plan_workflows(view, runs, epoch=view.epoch, now=store.now_us()).command)
        pipeline.settle()
    ((run,),) = pipeline.sql("SELECT execution_id FROM workflow_steps WHERE item = 1")
    note = await render(pipeline.api_node, about(pipeline.api_node, "load", execution_id=run))
    assert {"Step: files, entry 1", "Inputs: day=b"} <= {*note.text.splitlines()}


async def test_a_message_has_the_new_log_lines_or_else_the_last(api_node, client):
    node = Node(api_node, client)
    first = await node.run("start\n", fails=True)
    assert (await render(api_node, about(api_node, "load", execution_id=first))).output == "start"
    good = await node.run("start\nend\n")
    run = await node.run("start\ndisk full\nend\n", fails=True)
    note = await render(api_node, about(api_node, "load", execution_id=run))
    assert note.text.endswith("(new since the last success)\ndisk full")
    assert "Command: load" in note.summary
    assert "Last success: " in note.summary
    assert (note.document["output"], note.document["run"]["new_lines"]) == ("start", "disk full")
    success = about(api_node, "load", execution_id=good, kind=AlertKind.SUCCEEDED, title="done")
    note = await render(api_node, success, RESOLVED)
    assert (note.title, note.output, note.is_about_incident) == ("done", "start", False)


async def test_a_message_names_the_connection_of_its_run(pipeline):
    await pipeline.call("connections", {"name": "bus", "url": "nats://127.0.0.1"})
    dispatch = {"type": "nats", "nats": {"connection": "bus", "subject": "orders"}}
    await pipeline.call("jobs", {"name": "a", "schedule": "@manually", "dispatch": dispatch})
    run = await pipeline.call("jobs/default/a/trigger", {})
    note = await render(pipeline.api_node, about(pipeline.api_node, "a", execution_id=run["id"]))
    assert "URL: nats:bus/orders" in note.text


async def test_a_channel_sets_the_subject(api_node, client):
    refused = await client.post("/api/v1/channels", json=CHANNEL | {"subject": "{hots}"})
    assert "{hots} is not a field" in refused.text
    await client.post("/api/v1/channels", json=CHANNEL | {"subject": "[{target}] {cause}"})
    run = await Node(api_node, client).run("", fails=True)
    record = about(api_node, "load", execution_id=run, cause="two\nlines")
    note = await render(api_node, record, RESOLVED)
    assert (note.title, note.document["title"]) == ("Resolved: [load] two lines", "a failed")
    assert (await render(api_node, incident(title="n2 is absent"))).title == "n2 is absent"


async def test_a_message_links_to_the_console_and_to_the_runbook_of_its_rule(tmp_path, monkeypatch):
    monkeypatch.setattr(rendering, "trace_url", lambda _, run: f"http://traces/{run}")
    config = config_with_auth(
        str(tmp_path), notifications={"console_url": "http://c/", "api_url": "http://api"}
    )
    async with scratch_api_node(tmp_path, config) as (api_node, client):
        client.headers.update(bearer(ADMIN))
        api_node.store.apply(CreateJobs(jobs=(new_job("a"), new_job("b"))))
        for job, channel in (("a", "ops"), ("b", "ops"), ("a", "other")):
            await client.post("/api/v1/channels", json=CHANNEL | {"name": channel})
            rule = {"jobs": [job], "channels": [channel], "runbook": f"http://{channel}/{job}"}
            await client.post("/api/v1/rules", json=rule | {"name": job + channel})
        note = await render(api_node, about(api_node, "a", execution_id="exe_1"))
    assert note.links == (
        "http://c/notifications?incident=inc_1",
        "http://c/execution?id=exe_1",
        "http://ops/a",
        "http://traces/exe_1",
        f"http://api{note.answer}",
        "http://c/notifications?repair=inc_1",
    )
    assert all(link in note.text and link in note.html for link in note.links)


async def test_a_message_omits_the_jobs_and_runs_of_other_namespaces(api_node):
    jobs = new_job("a", namespace="red"), new_job("b", namespace="blue")
    api_node.store.apply(CreateJobs(jobs=jobs))
    record = incident(jobs=("job_a", "job_b"), jobs_total=2, execution_id="exe_blue")
    assert "Jobs: red/a, blue/b" in (await render(api_node, record)).text
    note = await render(api_node, record, channel="red/x")
    assert "Jobs: red/a and 1 more" in note.text
    assert "blue" not in note.text + note.html


async def test_an_update_lists_jobs_by_state_even_without_the_history(api_node, monkeypatch):
    api_node.store.apply(CreateJobs(jobs=tuple(map(new_job, "abc"))))
    affected = {
        "job_a": AffectedJob(fire_us=1, joined_us=1, recovered_us=2),
        "job_b": AffectedJob(fire_us=1, joined_us=1, cause="exit status 3", execution_id="exe_b"),
        "job_c": AffectedJob(fire_us=1, joined_us=1, cause="skipped", is_blocked=True),
    }
    record = about(api_node, *"abc", affected=affected)
    with monkeypatch.context() as broken:
        broken.setattr(api_node.history, "cursor", None)
        note = await render(api_node, record, NotificationReason.UPDATED, jobs=("job_c", "job_b"))
    assert note.text.splitlines()[:6] == [
        "exit status 3",
        "",
        "Newly affected: default/c, default/b",
        "Jobs: default/b",
        "Blocked: default/c",
        "Recovered: default/a",
    ]
    assert note.links[1].endswith("/api/v1/executions/exe_b")


async def test_the_last_message_has_one_command_that_repairs_all_jobs(pipeline, size):
    names = [f"j{number}" for number in range(size(quick=2, full=50))]
    await pipeline.add_chain()
    for name in (*names, "unrelated"):
        await pipeline.add(name, "0 2 * * *")
    pipeline.failing = {"extract/11", "unrelated/12", *(f"{name}/12" for name in names)}
    pipeline.run_until("13 09:00")
    pipeline.failing.clear()
    record = about(
        pipeline.api_node, *names, "extract", first_us=1, resolved_us=pipeline.view.now_us
    )
    text = (await render(pipeline.api_node, record, RESOLVED)).text
    assert "Still to repair: 2027-03-11, 2027-03-12\n" in text
    words = shlex.split(text.splitlines()[-1])
    if len(names) > NAMED_MAX:
        assert words == ["chronosctl", "repair", "--downstream", "--incident", record.id]
        pipeline.api_node.store.apply(
            RecordIncidents(epoch=pipeline.view.epoch, incidents=(record,))
        )
        await pipeline.repair(incidents=[record.id], downstream=True)
    else:
        assert words[:5] == ["chronosctl", "repair", "--downstream", "--since", "2027-03-11"]
        await pipeline.repair(*words[5:], since=words[4], downstream=True)
    assert await pipeline.outstanding() == ["unrelated/12"]
    assert "repair" not in (await render(pipeline.api_node, record, RESOLVED)).text


async def test_the_first_message_names_the_jobs_that_may_be_blocked(pipeline):
    await pipeline.add_chain()
    record = about(pipeline.api_node, "extract")
    text = (await render(pipeline.api_node, record)).text
    assert "Also depend on it: default/load, default/report\n" in text


@pytest.mark.parametrize("covers", [{"covers": "previous-day"}, {}])
async def test_messages_without_run_details_have_the_date_of_a_period(pipeline, covers):
    await pipeline.add("a", "0 2 * * *", **covers)
    pipeline.run_until("11 09:00")
    (run,) = (await pipeline.call("jobs/default/a/executions"))["executions"]
    times = {"first_us": at("11 02:00"), "last_us": at("12 02:00")}
    for fields, news, line in (
        ({"kind": AlertKind.NOT_DONE}, OPENED, "For date: 2027-03-11"),
        ({"kind": AlertKind.MISSED}, OPENED, "02:00 UTC (for 2027-03-10)"),
        ({"execution_id": run["id"]}, RESOLVED, "For date: 2027-03-10"),
    ):
        record = about(pipeline.api_node, "a", **{"execution_id": ""} | times | fields)
        text = (await render(pipeline.api_node, record, news)).text
        assert line in text if covers else "For date" not in text and "(for " not in text


@pytest.mark.parametrize(
    ("fields", "has_details"),
    [
        ({}, False),
        ({"namespace": "default", "channels": ["shop/ops"]}, False),
        ({"namespaces": ["*"]}, True),
        ({"namespaces": ["default"]}, True),
        ({"jobs": ["default/load"]}, True),
        ({"jobs": ["*/load"]}, True),
    ],
)
async def test_a_team_gets_the_details_of_another_only_if_a_rule_names_it(
    api_node, client, fields, has_details
):
    run = await Node(api_node, client).run("Qx#7z\n", fails=True)
    channel = CHANNEL | {"namespace": "shop", "subject": "{job}: {cause}"}
    await client.post("/api/v1/channels", json=channel)
    rule = {"name": "wide", "namespace": "shop", "jobs": ["lo*"], "channels": ["ops"]}
    other = rule | {"name": "other", "jobs": ["default/other"]}
    for document in (rule | fields, other):
        (await client.post("/api/v1/rules", json=document)).raise_for_status()
    record = about(api_node, "load", execution_id=run, cause="Qx#7z")
    for news in (OPENED, RESOLVED):
        note = await render(api_node, record, news, channel="shop/ops")
        assert "Jobs: default/load" in note.text
        assert ("Qx#7z" in str(note)) is has_details
    assert "Qx#7z" in (await render(api_node, record)).output
