"""What a job that runs a command may say."""

from __future__ import annotations

from typing import Any

import pytest

from engine.core.errors import InvalidDocument
from engine.model.jobs.document import job_document, parse_job
from tests.kit.jobs import known, spec


def job(**options: Any) -> dict[str, Any]:
    target = {"type": "command", "command": {"run": "/srv/backup.sh --full", **options}}
    return {"webhook": None, "dispatch": target}


def test_a_command_is_written_back_as_it_was_read() -> None:
    env = {"PGPASSWORD": "${secret:pg}", "LANG": "C"}
    made = spec("a", **job(labels={"host": "db1"}, env=env, user="postgres"))
    assert made.url == "command://host=db1/backup.sh"
    assert (made.method, made.secrets) == ("RUN", ("default/pg",))
    document = job_document(known("job_a", made), next_us=None)
    again = parse_job({"name": "a", "schedule": "@daily", "dispatch": document["dispatch"]})[0]
    assert again.target == made.target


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
def test_what_cannot_run_is_refused_with_its_reason(options: dict[str, Any], word: str) -> None:
    with pytest.raises(InvalidDocument) as refused:
        spec("a", **job(**options))
    assert word in str(refused.value)
    assert "hunter2" not in str(refused.value)
