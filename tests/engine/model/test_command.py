"""Validation of the job options for command targets."""

from __future__ import annotations

from typing import Any

import pytest

from engine.core.errors import InvalidDocument
from engine.model.jobs.document import parse_job
from engine.model.jobs.job_document import job_document
from tests.kit.jobs import known, spec


def job(**options: Any) -> dict[str, Any]:
    target = {"type": "command", "command": {"run": "/srv/backup.sh --full", **options}}
    return {"webhook": None, "dispatch": target}


def test_options_round_trip() -> None:
    env = {"PGPASSWORD": "${secret:pg}", "LANG": "C"}
    parsed = spec("a", **job(labels={"host": "db1"}, env=env, user="postgres"))
    assert parsed.url == "command://host=db1/backup.sh"
    assert (parsed.method, parsed.secrets) == ("RUN", ("default/pg",))
    document = job_document(known("job_a", parsed), next_us=None)
    reparsed = parse_job({"name": "a", "schedule": "@daily", "dispatch": document["dispatch"]})[0]
    assert reparsed.target == parsed.target


@pytest.mark.parametrize(
    ("options", "word"),
    [
        ({"run": ""}, "run"),
        ({"run": "a\x00b"}, "NUL"),
        ({"run": "curl -H ${secret:a}"}, "list of processes"),
        ({"env": {"PGPASSWORD": "hunter2"}}, "store it separately"),
        ({"env": {"DATABASE_URL": "postgres://ann:hunter2@db/a"}}, "store it separately"),
        ({"env": {"A=B": "x"}}, "not a valid variable name"),
        ({"labels": {"host": "db 1"}}, "not a valid label"),
        ({"user": "ann; rm"}, "user"),
        ({"directory": "srv"}, "not an absolute path"),
        ({"shell": "bash"}, "shell"),
        ({"memory": 64}, "mode: sandbox"),
        ({"mode": "jail"}, "mode"),
        ({"mode": "sandbox", "read": ["/"]}, "not an absolute path"),
        ({"mode": "sandbox", "write": ["/srv/../etc"]}, "not an absolute path"),
        ({"mode": "sandbox", "write": ["/proc/self"]}, "the machine's"),
        ({"output": 1 << 20}, "output"),
        ({"success_codes": []}, "success_codes"),
    ],
)
def test_invalid_options_are_rejected(options: dict[str, Any], word: str) -> None:
    with pytest.raises(InvalidDocument) as refused:
        spec("a", **job(**options))
    assert word in str(refused.value)
    assert "hunter2" not in str(refused.value)
