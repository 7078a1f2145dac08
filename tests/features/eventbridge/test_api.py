"""Tests the EventBridge Scheduler API in memory. `test_integration.py` uses boto3 and SQS."""

from app.config.load import load_config
from tests.kit.api_node import scratch_api_node

SCHEDULE = {
    "ScheduleExpression": "cron(0 6 ? * MON-FRI *)",
    "ScheduleExpressionTimezone": "Europe/Berlin",
    "FlexibleTimeWindow": {"Mode": "OFF"},
    "State": "DISABLED",
    "Target": {
        "Arn": "arn:aws:sqs:eu-west-1:123456789012:orders",
        "RoleArn": "arn:aws:iam::123456789012:role/scheduler",
    },
}
CONNECTION = {
    "name": "aws",
    "url": "http://127.0.0.1:9",
    "auth": "aws",
    "username": "key",
    "password": "secret",
    "scope": "eu-west-1/sqs",
}


async def test_a_schedule_becomes_a_job_and_is_read_and_deleted(tmp_path):
    config = load_config(None, {"server": {"eventbridge": {"sqs": "default/aws"}}})
    async with scratch_api_node(tmp_path, config) as (api_node, client):
        assert (await client.post("/api/v1/connections", json=CONNECTION)).is_success
        created = await client.post("/aws/schedules/orders", json=SCHEDULE)
        assert created.is_success, created.text
        job = (await client.get("/api/v1/jobs/default/orders")).json()["data"]
        assert (job["timezone"], job["enabled"]) == ("Europe/Berlin", False)
        schedule = (await client.get("/aws/schedules/orders")).json()
        assert schedule["ScheduleExpression"] == SCHEDULE["ScheduleExpression"]
        assert schedule["Target"]["Arn"] == SCHEDULE["Target"]["Arn"]
        assert (await client.delete("/aws/schedules/orders")).is_success
        assert not api_node.store.view.jobs()
