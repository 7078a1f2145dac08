"""Tests for the refusal of an input that a job does not read."""

import pytest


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
async def test_an_input_that_nothing_reads_is_refused(api_node, client, body, declared, is_read):
    webhook = {"url": "http://127.0.0.1:9/", "method": "POST", "body": body}
    job = {"name": "a", "schedule": "@daily", "webhook": webhook, "inputs": declared}
    assert (await client.post("/api/v1/jobs", json=job)).status_code == 201
    response = await client.post(
        "/api/v1/jobs/default/a/trigger", json={"inputs": {"date": "2027-01-15"}}
    )
    assert response.status_code == (202 if is_read else 400)
    assert ("job run default/a --date DAY" in response.text) is not is_read
    assert len(api_node.store.view.open_executions()) == is_read


@pytest.mark.parametrize(("declared", "status"), [([], 400), ([{"name": "ticket"}], 202)])
async def test_only_a_declared_input_can_be_given_for_the_record(client, declared, status):
    webhook = {"url": "http://127.0.0.1:9/${{ run.date }}"}
    job = {"name": "a", "schedule": "@manually", "webhook": webhook, "inputs": declared}
    assert (await client.post("/api/v1/jobs", json=job)).status_code == 201
    response = await client.post("/api/v1/jobs/default/a/trigger", json={"inputs": {"ticket": 7}})
    assert response.status_code == status
