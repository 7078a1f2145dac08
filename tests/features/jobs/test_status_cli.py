"""Tests for `chronosctl status`."""

import json

from engine.model.runs.execution import AttemptOutcome


def test_failing_jobs_are_counted_and_listed_first_with_their_cause(run, served_door):
    for name in ("archive", "build", "copy"):
        document = {
            "name": name,
            "schedule": "@yearly",
            "url": "http://127.0.0.1:9/",
            "retry_policy": {"max_attempts": 1},
        }
        assert run("apply", "-f", "-", stdin=json.dumps(document)).exit_code == 0
    failed = json.loads(run("job", "run", "build", "-o", "json").stdout)["id"]
    served_door.begin(failed)
    served_door.finish(failed, AttemptOutcome.FAILED, error="the disk is full")
    assert served_door.history.wait_for(served_door.store.view.applied_index, 60)

    _header, first, *others, _blank, summary = run("status").stdout.splitlines()
    assert summary == "3 jobs, 1 failing or missed"
    assert first.startswith("default/build")
    assert "the disk is full" in first
    assert sorted(line.split()[0] for line in others) == ["default/archive", "default/copy"]
