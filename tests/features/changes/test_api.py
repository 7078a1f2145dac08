"""What has changed since the last success, for runs with given reports."""

import pytest

from engine.model.runs.report import StoredFile
from engine.model.runs.tables import TableColumn, TableProfile
from tests.kit.features.changes import Job
from tests.kit.features.rendering import about, render

JOB = {
    "name": "load",
    "schedule": "@yearly",
    "inputs": {"region": "eu", "day": "2027-01-01"},
    "command": {"run": "load", "env": {"DB": "${secret:db}"}},
}


def orders(rows=1_000, name="orders.parquet", **columns):
    """Return a table. Each column is given as its type, or as its number of missing values."""
    described = (
        TableColumn(name=name, type=value)
        if isinstance(value, str)
        else TableColumn(name=name, type="DOUBLE", missing=value)
        for name, value in {"id": "BIGINT", **(columns or {"amount": 0})}.items()
    )
    table = TableProfile(rows=rows, columns=tuple(described))
    return StoredFile(name=name, size_bytes=9, digest="a" * 64, table=table)


@pytest.fixture
async def job(api_node, client):
    api_node.store.view.cipher = api_node.context.keyring
    job = Job(api_node, client)
    await job.call("POST", "secrets", {"name": "db", "value": "the-first-value"})
    await job.call("POST", "jobs", JOB)
    for day, rows in enumerate((1_000, 1_100, 950, 1_050, 990), 1):
        date = f"2027-01-0{day}"
        table = orders(rows, f"orders-{date}.parquet")
        await job.run(
            table, log=f"{rows} rows\nfor Monday", inputs={"day": date}, auc=0.9 + day / 1000
        )
    return job


async def test_ordinary_variation_is_no_change(job):
    run = await job.run(
        orders(1_200), log="1200 rows\nfor Friday", inputs={"day": "2027-02-01"}, auc=0.89
    )
    found = await job.call("GET", f"executions/{run}/changes")
    assert found["changes"] == []
    assert found["unchanged"] == ["definition", "inputs", "machine", "the shape of the data", "log"]
    assert found["not_compared"] == ["the program, because the job has no `code`"]


@pytest.mark.parametrize(
    ("table", "text"),
    [
        (
            orders(total=0),
            "lost the column `amount`, and gained `total`. It has 1,000 rows, as usual.",
        ),
        (orders(amount="VARCHAR"), "has `amount` as `VARCHAR` instead of `DOUBLE`."),
        (orders(amount=3), "has 3 missing values in `amount`."),
        (orders(0), "has 0 rows instead of 950 to 1,100."),
        (orders(name="other.csv"), "is missing."),
    ],
)
async def test_a_changed_table_is_described(job, table, text):
    (change,) = await job.changes(await job.run(table, log="1 rows", auc=0.9))
    assert text in change


async def test_the_change_that_the_error_names_comes_first(job):
    await job.call("PATCH", "jobs/default/load", {"timeout": "2h", "description": "Loads"})
    failure = {"error": "KeyError: 'amount'", "log": "feed is `v2`", "inputs": {"region": "us"}}
    run = await job.run(orders(total=0), auc=0.6, **failure)
    first, *others = await job.changes(run)
    assert first.startswith("`orders` lost the column `amount`")
    assert others == [
        "`region` is `us` instead of `eu`.",
        "`timeout` is `2h` instead of `24h`.",
        "`auc` is 0.6 instead of 0.901 to 0.905.",
        "One new line: `feed is 'v2'`",
        "`description` was changed.",
    ]
    message = await render(job.api_node, about(job.api_node, "load", execution_id=run))
    assert f"Changed: {first} (data)\nAlso changed: {others[0]} (inputs)\n" in message.text
    assert "Unchanged: machine\n" in message.text


async def test_a_chained_traceback_is_no_change_of_the_log(job):
    traceback = "Traceback (most recent call last):\n  File 'a.py', line 1\nKeyError: 'x'"
    log = f"1 rows\nretrying\n{traceback}\n\nThe above was the cause\n\n{traceback}\nof two lines"
    assert await job.changes(await job.run(log=log, error="KeyError: 'x'")) == [
        "One new line: `retrying`"
    ]


@pytest.mark.parametrize(
    ("part", "text"),
    [
        ({"rows": 0}, "one of its 4 files has 0 instead of at least 1,000."),
        ({"amount": "VARCHAR"}, "has `amount` as `VARCHAR` instead of `DOUBLE`."),
    ],
)
async def test_one_file_of_a_table_can_differ(job, part, text):
    *others, last = (f"parts-2027-01-0{day}.parquet" for day in range(1, 5))
    same = [orders(name=name) for name in others]
    for _ in range(2):
        await job.run(*same, orders(name=last))
    (change,) = await job.changes(await job.run(*same, orders(name=last, **part)))
    assert text in change


async def test_a_redone_day_is_compared_with_its_former_result_which_is_not_usual(job):
    empty = await job.run(orders(0), log="0 rows", auc=0.9)
    redone = await job.run(orders(), log="1 rows", auc=0.9, repeats=empty)
    assert await job.changes(redone) == ["`orders` has 1,000 rows instead of 0."]
    (change,) = await job.changes(await job.run(orders(0), log="0 rows", auc=0.9))
    assert change == "`orders` has 0 rows instead of 950 to 1,100."


async def test_a_run_that_was_marked_as_done_is_no_success(job):
    success, failure = await job.run(), await job.run(error="no")
    await job.call("POST", f"executions/{failure}/mark-done", {"note": "loaded by hand"})
    found = await job.call("GET", f"executions/{await job.run(error='no')}/changes")
    assert found["compared_with"]["execution_id"] == success


async def test_a_changed_secret_or_command_is_named_without_its_value(job):
    await job.call("PATCH", "secrets/default/db", {"value": "the-second-value"})
    await job.call("PATCH", "jobs/default/load", {"command": {"run": "load -p hunter2"}})
    run = await job.run(error="FATAL: password authentication failed", log="1 rows")
    assert await job.changes(run) == ["The secret `db` was changed.", "`command.run` was changed."]


async def test_only_another_run_of_the_job_can_be_chosen(job):
    first, second = await job.run(error="no"), await job.run(error="no", inputs={"region": "us"})
    found = await job.call("GET", f"executions/{second}/changes?other={first}")
    assert (found["compared_with"]["is_last_success"], len(found["changes"])) == (False, 1)
    response = await job.client.get(f"/api/v1/executions/{first}/changes?other={first}")
    assert response.status_code == 400
