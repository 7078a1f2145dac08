"""Tests for the excerpt of a run's response that a notification includes."""

import json

import pytest

from app.features.notifications.excerpts import output_tail, recorded_output, shown_command
from engine.model.runs.execution import AttemptOutcome, AttemptResult
from engine.state.messages.executions import RecordExecutions, TriggerJob
from engine.state.messages.jobs import CreateJobs
from tests.kit.api_node import open_api_node
from tests.kit.jobs import new_job


@pytest.mark.parametrize(
    ("lines", "first", "last"), [(100, "…", "line 99"), (1000, "line 0", "line 19… (truncated)")]
)
async def test_a_truncated_response_is_shown_from_its_beginning(tmp_path, lines, first, last):
    body = "".join(f"line {number}\n" for number in range(lines))
    result = AttemptResult(
        execution_id="exe_1",
        attempt=1,
        outcome=AttemptOutcome.FAILED,
        started_us=1,
        finished_us=2,
        status_code=500,
        response=body[:4096],
        trace=json.dumps([["response", 1, {"status": 500, "http": "1.1", "bytes": len(body)}]]),
    )
    async with open_api_node(tmp_path) as (api_node, _):
        api_node.store.apply(CreateJobs(jobs=(new_job("a"),)))
        api_node.store.apply(TriggerJob(job_id="job_a", execution_id="exe_1"))
        api_node.begin("exe_1")
        api_node.store.apply(RecordExecutions(results=(result,)))
        assert api_node.history.wait_for(api_node.store.index, 60)
        excerpt = output_tail(recorded_output(api_node.services.queries.attempts("exe_1"))).split(
            "\n"
        )
    assert (excerpt[0], excerpt[-1]) == (first, last)


@pytest.mark.parametrize(
    "command",
    [
        "mysqldump -pcanary shop",
        "PGPASSWORD=canary pg_dump",
        "load --api-key canary",
        "curl -u ann:canary localhost",
        "curl -H 'Authorization: Bearer canary' localhost",
        "curl https://ping.test/canary8Kq2LmP0",
        "psql postgres://ann:canary@db/shop",
        "sqlplus ann/canary@db",
        "echo canary | load --password-stdin",
        "redis-cli -a canary save",
        "DB_PASS=canary load",
        "MYSQL_PWD=canary load",
    ],
)
def test_a_credential_in_a_command_is_hidden(command):
    assert "canary" not in shown_command(command)


@pytest.mark.parametrize(
    "command",
    [
        "cd / && run-parts --report /etc/cron.daily",
        "mkdir -p /srv/a; python3 -u load.py 2027-03-12",
        "rsync -a /srv ann@web1:/srv",
    ],
)
def test_an_ordinary_command_is_shown(command):
    assert shown_command(command) == command


def test_a_progress_bar_is_one_line():
    bar = "".join(f"\r{percent}%" for percent in range(60))
    assert output_tail(f"start\r\n{bar}\ndisk full\n") == "start\n59%\ndisk full"
