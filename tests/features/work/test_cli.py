"""`chronosctl repair` shows its plan, and starts only with consent."""

import json

from app.features.work.planning import RepairPlanner
from app.writes.policies import add_warning
from engine.core.clock import rfc3339
from engine.model.runs.execution import AttemptOutcome
from engine.state.messages.repairs import AdvanceRepair

JOB = {
    "name": "a",
    "schedule": "@yearly",
    "retry_policy": {"max_attempts": 1},
    "webhook": {"url": "https://one.test/a"},
}


def test_a_repair_is_previewed_confirmed_and_cancelled(run, served_api_node, tmp_path):
    (tmp_path / "job.json").write_text(json.dumps(JOB))
    run("job", "create", "-f", str(tmp_path / "job.json"))
    assert "Nothing is outstanding" in run("repair", "a").output
    run("job", "run", "a")
    view = served_api_node.store.view
    (failed,) = view.open_executions()
    served_api_node.begin(failed.id)
    served_api_node.finish(failed.id, AttemptOutcome.FAILED)
    assert failed.id in run("run", "outstanding").output

    unanswered = run("repair", "a")
    assert (unanswered.exit_code, view.repairs()) == (1, [])
    assert "default/a  rerun" in unanswered.output

    assert run("repair", "a", "--yes", "--no-wait").exit_code == 0
    (repair,) = json.loads(run("run", "repair", "list", "--output", "json").output)
    assert "1 cancelled" in run("run", "repair", "cancel", repair["id"]).output
    assert run("run", "repair", "get", repair["id"], "--follow").exit_code == 1


def test_one_date_is_run_and_then_marked_as_wrong(run, served_api_node):
    job = JOB | {"schedule": "@monthly", "covers": "previous-month"}
    run("apply", "-f", "-", stdin=json.dumps(job))
    refused = run("job", "run", "a", "--date", "today")
    assert refused.exit_code == 1
    assert "is not due yet" in refused.output

    started = run("job", "run", "a", "--date", "2024-02-01")
    assert started.exit_code == 0, started.output
    store = served_api_node.store
    (repair,) = store.view.repairs()
    store.apply(AdvanceRepair(epoch=store.view.epoch, id=repair.id))
    (execution,) = store.view.open_executions()
    assert rfc3339(execution.scheduled_us) == "2024-03-01T00:00:00Z"
    assert run("job", "run", "a", "--date", "2024-02-01", "--wait", "1s").exit_code == 1
    served_api_node.begin(execution.id)
    served_api_node.finish(execution.id, AttemptOutcome.SUCCESS)

    assert "needs --date" in run("repair", "a", "--mark-wrong", "--note", "empty").output
    options = ("--mark-wrong", "--note", "empty", "--yes", "--no-wait")
    assert run("repair", "a", "--date", "2024-01-01", *options).exit_code == 1
    assert run("repair", "a", "--date", "2024-02-01", *options).exit_code == 0
    store.apply(AdvanceRepair(epoch=store.view.epoch, id=store.view.repairs()[-1].id))
    assert "out of date" in run("run", "outstanding", "--since", "2024-02-01").output


def test_status_points_to_work_that_is_out_of_date(run, served_api_node):
    run("apply", "-f", "-", stdin=json.dumps(JOB | {"schedule": "@daily", "covers": "day"}))
    store = served_api_node.store

    def repair(*options):
        run("repair", "a", "--date", "yesterday", "--yes", "--no-wait", *options)
        store.apply(AdvanceRepair(epoch=store.view.epoch, id=store.view.repairs()[-1].id))

    repair("--which", "all")
    (execution,) = store.view.open_executions()
    served_api_node.begin(execution.id)
    served_api_node.finish(execution.id, AttemptOutcome.SUCCESS)
    assert "out of date" not in run("status").output
    repair("--mark-wrong", "--note", "empty")
    assert "run outstanding" in run("status").output


def test_the_warnings_of_a_plan_come_before_its_question(run, monkeypatch):
    def warn_in_preview(*_):
        add_warning("job", ("default", "a"), "jobs", "the table may be overwritten")

    run("apply", "-f", "-", stdin=json.dumps(JOB | {"schedule": "@daily", "enabled": True}))
    plan = RepairPlanner.plan
    monkeypatch.setattr(RepairPlanner, "plan", lambda *given: warn_in_preview() or plan(*given))
    output = run("repair", "a", "--date", "yesterday", "--which", "all").output
    assert output.count("may be overwritten") == 1
    assert output.index("may be overwritten") < output.index("--yes")
