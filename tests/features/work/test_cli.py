"""`chronosctl repair` shows its plan, and starts only with consent."""

import json

from engine.model.runs.execution import AttemptOutcome

JOB = {
    "name": "a",
    "schedule": "@yearly",
    "retry_policy": {"max_attempts": 1},
    "webhook": {"url": "https://one.test/a"},
}


def test_a_repair_is_previewed_confirmed_and_cancelled(run, served_door, tmp_path):
    (tmp_path / "job.json").write_text(json.dumps(JOB))
    run("job", "create", "-f", str(tmp_path / "job.json"))
    assert "Nothing is outstanding" in run("repair", "a").output
    run("job", "run", "a")
    view = served_door.store.view
    (failed,) = view.open_executions()
    served_door.begin(failed.id)
    served_door.finish(failed.id, AttemptOutcome.FAILED)
    assert failed.id in run("run", "outstanding").output

    unanswered = run("repair", "a")
    assert (unanswered.exit_code, view.repairs()) == (1, [])
    assert "default/a  rerun" in unanswered.output

    assert run("repair", "a", "--yes", "--no-wait").exit_code == 0
    (repair,) = json.loads(run("run", "repair", "list", "--output", "json").output)
    assert "1 cancelled" in run("run", "repair", "cancel", repair["id"]).output
    assert run("run", "repair", "get", repair["id"], "--follow").exit_code == 1
