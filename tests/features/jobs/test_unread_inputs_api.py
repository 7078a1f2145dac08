"""Tests for the warning about an input that a job does not read."""

import json

import pytest

WARNING = (
    "a: the input date is ignored, because nothing in the job reads it; "
    "to run the job for another day, use chronosctl job run default/a --date DAY"
)


@pytest.mark.parametrize(
    ("body", "declared", "is_read"),
    [
        ("${{ run.date }}", [], False),
        ("${{ run.date }}", [{"name": "date", "default": ""}], False),
        ("${{ inputs.date }}", [], True),
        ("${{ inputs['date'] }}", [], True),
        ("${{ inputs }}", [], True),
        ("${{ inputs['da' + 'te'] }}", [], True),
        (
            "${{ inputs.file }}",
            [{"name": "date", "default": ""}, {"name": "file", "default": "${{ inputs.date }}"}],
            True,
        ),
    ],
)
async def test_an_input_that_nothing_reads_gets_a_warning(client, body, declared, is_read):
    webhook = {"url": "http://127.0.0.1:9/", "method": "POST", "body": body}
    job = {"name": "a", "schedule": "@daily", "webhook": webhook, "inputs": declared}
    assert (await client.post("/api/v1/jobs", json=job)).status_code == 201
    response = await client.post(
        "/api/v1/jobs/default/a/trigger", json={"inputs": {"date": "2027-01-15"}}
    )
    assert response.is_success, response.text
    warnings = json.loads(response.headers.get("X-Chronos-Warnings", "[]"))
    assert [warning["message"] for warning in warnings] == ([] if is_read else [WARNING])
