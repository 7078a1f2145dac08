"""Sample output of `aws scheduler get-schedule`, and rules with their targets."""

from __future__ import annotations

import json

SAMPLE = "eventbridge.json"
OUTCOMES = {
    "default/a": "equal",
    "default/b": "differs",
    "default/c": "refused",
    "default/d": "refused",
    "rules/r/1": "equal",
    "rules/r/2": "equal",
}
CONNECTIONS = tuple(
    {
        "name": f"{service}-eu-west-1",
        "url": f"https://{service}.eu-west-1.amazonaws.com",
        "auth": "aws",
        "username": "AKIAIOSFODNN7EXAMPLE",
        "password": "secret",
    }
    for service in ("lambda", "sqs", "sns")
)


def many(count: int) -> str:
    """Return an export of `count` schedules."""
    target = {"Arn": "arn:aws:lambda:eu-west-1:123456789012:function:f", "RoleArn": "arn:x"}
    return "\n".join(
        json.dumps(
            {
                "Name": f"s{number}",
                "GroupName": "default",
                "ScheduleExpression": f"cron({number % 60} 8 ? * 2-6 *)",
                "ScheduleExpressionTimezone": "Europe/Berlin",
                "State": "ENABLED",
                "Target": target,
            },
            indent=4,
        )
        for number in range(count)
    )
