"""Which runs an erasure changes, by default and when the caller chooses them."""

import pytest

from app.features.audit import output_erasure
from app.features.audit.redaction_proposer import RedactionProposer
from app.features.logs.maintenance import LogMaintenance
from app.features.logs.redaction import RedactionApplier
from engine.core import limits
from engine.core.clock import SystemClock
from engine.core.errors import NotReady
from engine.logs.frames import Stream, encode_text
from engine.logs.store import LogId
from engine.model.runs.execution import AttemptOutcome
from engine.model.runs.report import AttemptReport
from engine.state.messages.audit import Attempt, NoteAttempts
from engine.state.messages.executions import TriggerJob
from tests.features.audit.command_runs import SECRET, Node
from tests.kit.access import ADMIN, bearer, config_with_auth, issue_key
from tests.kit.api_node import scratch_api_node
from tests.kit.steps import advance

LINE = "locked by max"


@pytest.fixture
def node(api_node, client, monkeypatch):
    monkeypatch.setattr(output_erasure, "APPLY_S", 300)
    return Node(api_node, client)


async def former(node, plural, **document):
    """Create an account, team or key, and delete it."""
    await node.post(plural, document)
    (await node.client.delete(f"/api/v1/{plural}/{document['name']}")).raise_for_status()


async def member_of(node, *namespaces):
    await former(node, "users", name="max", roles=["viewer"], namespaces=namespaces)


async def erase(node, person="max", **fields):
    return (await node.post("audit/erase", {"person": person} | fields))["output"]


async def apply_in_background(node):
    for redaction in node.api_node.store.view.redactions():
        await node.api_node.context.get(RedactionApplier).apply(redaction)


def has_name(node, run, name="max"):
    found = {name in node.log(run), name in node.rows(run)}
    assert len(found) == 1, "the log and the history disagree"
    return found.pop()


async def test_an_output_is_hidden_so_that_no_dependent_takes_a_pseudonym_for_data(node):
    run = await node.start(schedule="@manually")
    dependent = {"name": "next", "namespace": "shop", "schedule": "@yearly", "command": "x"}
    await node.post("jobs", dependent | {"dependencies": ["load"]})
    report = AttemptReport().with_values([("aggregate", "max", "")])
    node.end(run, "done", outcome=AttemptOutcome.SUCCESS, error="", report=report)
    await member_of(node, "shop")
    await erase(node)
    assert '"aggregate":"***"' in node.state()
    assert '"aggregate":"***"' in node.rows(run)


@pytest.mark.main_path
async def test_the_default_scope_is_where_the_person_acted_or_had_a_role(node):
    names = ("role", "team", "acted", "refused", "zebra")
    runs = [await node.run(LINE, f"{name}/load") for name in names]
    await member_of(node, "role")
    await former(node, "users", name="max", roles=["admin"])
    await former(node, "teams", name="ops", namespaces=["team"], members={"max": "member"})
    job = node.api_node.store.view.job("acted/load").id
    node.api_node.store.apply(TriggerJob(job_id=job, execution_id="exe_manual"), "max")
    refusal = Attempt(
        actor="max", action="x", namespace="refused", code="FORBIDDEN", first_us=1, last_us=1
    )
    node.api_node.store.apply(NoteAttempts(attempts=(refusal,)))

    preview = await erase(node, dry_run=True)
    assert all(has_name(node, run) for run in runs)
    assert await erase(node) == preview
    assert [has_name(node, run) for run in runs] == [False, False, False, True, True]
    assert preview["other_namespaces"] == [
        {"namespace": name, "runs": 1, "held_runs": 0, "unread_logs": 0} for name in names[3:]
    ]
    await erase(node, namespaces=["zebra"])
    assert not has_name(node, runs[-1])


async def test_an_email_address_and_a_key_are_erased_wherever_no_hold_applies(node):
    name = "max@example.com"
    line = f"{name} used key:deploy"
    run, held = await node.run(line), await node.run(line, "zebra/load")
    await node.post("holds", {"name": "case", "namespaces": ["zebra"]})
    await node.post("users", {"name": name, "roles": ["viewer"]})
    await former(node, "keys", name="deploy", owner=name, roles=["viewer"])
    await node.client.delete(f"/api/v1/users/{name}")
    done = await erase(node, name)
    assert (done["runs"], done["held_runs"], done["other_namespaces"]) == (1, 1, [])
    assert not has_name(node, run, name)
    assert not has_name(node, run, "deploy")
    assert node.log(held) == line
    await node.client.delete("/api/v1/holds/case")
    await erase(node, name)
    assert not has_name(node, held, "deploy")


async def test_held_runs_are_erased_by_a_repeat_after_the_release(node):
    run = await node.run(LINE)
    await member_of(node, "shop")
    await node.post("holds", {"name": "case", "namespaces": ["shop"]})
    assert (await erase(node))["held_runs"] == 1
    assert has_name(node, run)
    await node.client.delete("/api/v1/holds/case")
    assert (await erase(node))["runs"] == 1
    assert not has_name(node, run)
    assert not node.api_node.store.view.erasure_scope("max").has_held_runs


@pytest.mark.parametrize("headers", [{}, {"Idempotency-Key": "once"}])
async def test_a_repeat_finishes_the_batches_of_an_interrupted_erasure(node, monkeypatch, headers):
    runs = [await node.run(LINE) for _ in range(3)]
    await member_of(node, "shop")
    monkeypatch.setattr(limits, "REDACTED_RUNS", limits.REDACTED_RUNS._replace(maximum=1))
    propose = RedactionProposer.propose

    async def interrupted(self, text, runs, incidents, **options):
        await propose(self, text, runs[:1], incidents, **options)
        raise NotReady("the leader is gone")

    async def status():
        body = {"person": "max"}
        response = await node.client.post("/api/v1/audit/erase", json=body, headers=headers)
        return response.status_code

    with monkeypatch.context() as patch:
        patch.setattr(RedactionProposer, "propose", interrupted)
        assert await status() == 503
    assert await status() == 200
    assert not any(has_name(node, run) for run in runs)


async def test_logs_that_there_was_no_time_to_read_are_erased_or_counted(node, monkeypatch):
    run, other = await node.run(LINE), await node.run(LINE, "zebra/load")
    await member_of(node, "shop")
    monkeypatch.setattr(output_erasure, "READ_US", 0)
    done = await erase(node)
    assert (done["unread_logs"], done["other_namespaces"][0]["unread_logs"]) == (1, 1)
    assert (has_name(node, run), has_name(node, other)) == (False, True)


async def test_a_running_run_is_erased_when_it_ends(node):
    run, held, other = [await node.start(f"{name}/load") for name in ("shop", "case", "zebra")]
    node.logs.append(LogId(run, 1), encode_text(b"max\n", 1, Stream.STDOUT))
    await member_of(node, "shop", "case")
    await node.post("holds", {"name": "case", "jobs": ["case/load"]})
    done = await erase(node)
    assert (done["unfinished_runs"], done["held_runs"], node.log(run)) == (1, 1, "max\n")
    runs = [node.end(item, LINE) for item in (run, held, other)]
    await apply_in_background(node)
    assert [has_name(node, item) for item in runs] == [False, True, True]


async def test_the_finished_step_of_a_running_workflow_is_erased(node):
    await node.run("first")
    nodes = {
        "a": {"type": "job", "config": {"job": "shop/load"}},
        "b": {"type": "approval", "config": {}},
    }
    await node.post("workflows", {"name": "flow", "namespace": "shop", "nodes": nodes})
    await node.post("jobs/shop/flow/trigger")
    advance(node.api_node)
    (inner,) = [run.id for run in node.api_node.store.view.open_executions() if run.part]
    node.end(inner, LINE)
    advance(node.api_node)
    await member_of(node, "shop")
    assert (await erase(node))["unfinished_runs"] == 2
    assert "max" not in node.log(inner)


async def test_a_caller_who_cannot_read_runs_erases_but_sees_no_output(tmp_path):
    async with scratch_api_node(tmp_path, config_with_auth(str(tmp_path)), SystemClock()) as pair:
        node = Node(*pair)
        node.client.headers.update(bearer(ADMIN))
        await node.run(LINE)
        await member_of(node, "shop")
        await node.post("roles", {"name": "privacy", "permissions": ["admin:users"]})
        node.client.headers.update(await issue_key(node.client, "privacy", ["privacy"]))
        await node.post("audit/erase", {"person": "max", "namespaces": ["shop"]}, 403)
        await node.post("audit/redact", {"text": SECRET, "namespaces": ["shop"]}, 403)
        done = await erase(node)
        assert (done["runs"], done["jobs"]) == (1, [])


async def test_only_chosen_runs_without_a_hold_change(node):
    line = "max retries: locked by max in /srv/max, not maximum"
    report = AttemptReport(cause_line=line).with_values([("rows.max", "1", ""), ("agg", "max", "")])
    own = await node.run(line, report=report)
    others = [await node.run(line, job, report=report) for job in ("zebra/load", "other/load")]
    node.open_incident(others[0], line)
    await node.post("holds", {"name": "case", "namespaces": ["zebra"]})
    before = [(node.rows(run), node.log(run)) for run in others]
    request = {"person": "max", "namespaces": ["shop", "zebra"]}
    preview = (await node.post("audit/erase", request | {"dry_run": True}))["output"]
    assert ([job["job"] for job in preview["jobs"]], preview["held_runs"]) == (["shop/load"], 1)
    assert (node.log(own), node.api_node.store.view.erased_names()) == (line, {})

    person = (await node.post("audit/erase", request))["person"]
    assert node.log(own) == f"{person} retries: locked by {person} in /srv/{person}, not maximum"
    assert "max" not in node.rows(own).replace("maximum", "")
    await LogMaintenance(node.api_node.context).maintain()
    node.api_node.history.forget({person: "max"})  # as after a restore
    assert [(node.rows(run), node.log(run)) for run in others] == before
    assert node.api_node.store.view.incidents()[0].cause == line
