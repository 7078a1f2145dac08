"""Settings of Kubernetes, cloud schedulers, systemd and cron are carried over or reported."""

from __future__ import annotations

import json
from base64 import b64encode
from typing import Any

import httpx
import pytest

from app.features.imports.importers.crontab.options import CrontabOptions
from app.features.imports.importers.placement import JobPlacement
from app.features.imports.importers.report import ImportItem
from engine.core.errors import InvalidDocument
from tests.kit.features.importers import cronjob
from tests.kit.imports import plan

FUNCTION = "arn:aws:lambda:eu-west-1:123456789012:function:f"
RULE = {"Name": "nightly", "ScheduleExpression": "cron(0 2 * * ? *)", "State": "ENABLED"}


def only(system: str, export: Any, **options: Any) -> ImportItem:
    (item,) = plan(system, export if isinstance(export, str) else json.dumps(export), **options)
    return item


def target_of(item: ImportItem) -> dict[str, Any]:
    assert item.document, item.source_job.reason
    dispatch = item.document["dispatch"]
    return dispatch[dispatch["type"]]


def assert_differs(item: ImportItem, phrase: str) -> None:
    """Assert that the only difference has the phrase, or that there is none if it is empty."""
    assert item.outcome == ("differs" if phrase else "equal"), (
        item.differs,
        item.source_job.reason,
    )
    assert [phrase in difference for difference in item.differs] == [True] * bool(phrase)


@pytest.mark.parametrize(
    ("export", "timeout", "phrase"),
    [
        (cronjob(job={"activeDeadlineSeconds": 259_200}), "259200s", ""),
        (cronjob(job={"activeDeadlineSeconds": 10**8}), "31622400s", "activeDeadlineSeconds"),
        (cronjob(pod={"activeDeadlineSeconds": 259_200}), "86400s", "activeDeadlineSeconds"),
        (cronjob({"startingDeadlineSeconds": 0}), "86400s", "startingDeadlineSeconds"),
        (cronjob({"timezone": "Asia/Tokyo"}), "86400s", "spec.timezone"),
    ],
)
def test_cronjob_limits_are_carried_over_or_reported(
    export: Any, timeout: str, phrase: str
) -> None:
    item = only("kubernetes", export)
    assert_differs(item, phrase)
    assert item.document["timeout"] == timeout


def test_a_job_template_is_carried_over_literally() -> None:
    container = {"name": "main", "image": "busybox", "args": ["${env:HOME}"]}
    pod = {"containers": [container], "nodeSelector": {"mode": "10"}}
    export = cronjob(pod=pod, metadata={"annotations": {"owner": "ml"}})
    manifest = target_of(only("kubernetes", export))["manifest"]
    assert manifest["metadata"]["annotations"] == {"owner": "ml"}
    assert manifest["spec"]["template"]["spec"]["containers"][0]["args"] == ["${!env:HOME}"]
    assert manifest["spec"]["template"]["spec"]["nodeSelector"] == {"mode": "10"}


def google_job(uri: str, name: str = "a", retries: Any = None, **target: Any) -> dict[str, Any]:
    job = {"name": name, "schedule": "0 3 * * *", "httpTarget": {"uri": uri, **target}}
    return job | {"retryConfig": retries, "status": {"code": -1}, "userUpdateTime": "2026-01-01"}


def test_only_jobs_with_the_same_server_and_token_share_a_connection() -> None:
    token = {"serviceAccountEmail": "a@p.example", "audience": "shop"}
    jobs = [
        google_job("https://api.shop.example/purge", oidcToken=token),
        google_job("https://api.shop.example/warm", oidcToken=token),
        google_job("https://api.staging.example/purge", oidcToken=token),
        google_job("https://api.shop.example:8443/purge", oidcToken=token),
        google_job("https://api.shop.example/purge", oidcToken=token | {"audience": "b"}),
        google_job("https://api.shop.example/purge", oidcToken={"serviceAccountEmail": "b"}),
        google_job("https://api.shop.example/purge", oauthToken={"serviceAccountEmail": "b"}),
    ]
    items = plan("cloud-scheduler", json.dumps(jobs))
    assert {item.outcome for item in items} == {"equal"}
    connections = [item.document["webhook"]["connection"] for item in items]
    assert connections[0] == connections[1]
    assert len(set(connections)) == len(jobs) - 1
    assert "--audience https://api.shop.example/purge " in items[5].source_job.connect
    assert "--scope https://www.googleapis.com/auth/cloud-platform " in items[6].source_job.connect


async def test_a_changed_job_is_not_moved_to_a_missing_connection(
    client: httpx.AsyncClient,
) -> None:
    uri, path = "https://api.shop.example/purge?a=1", "/api/v1/imports/cloud-scheduler"
    assert (await client.post(path, content=json.dumps(google_job(uri)))).is_success
    export = json.dumps(google_job(uri, oidcToken={"serviceAccountEmail": "a@p.example"}))
    report = (await client.post(f"{path}?dry_run=true", content=export)).json()["data"]
    assert [item["outcome"] for item in report["items"]] == ["changed"]
    assert report["missing_connections"][0]["fields"]["audience"] == uri
    assert (await client.post(path, content=export)).status_code == 400


@pytest.mark.parametrize(
    ("retries", "phrase"),
    [
        ({"retryCount": 5, "maxDoublings": 5, "maxRetryDuration": "0s"}, ""),
        ({"maxRetryDuration": "600s"}, "maxRetryDuration"),
        ({"retryCount": 5, "maxDoublings": 1}, "maxDoublings"),
    ],
)
def test_google_retry_settings_are_reported_where_they_matter(retries: Any, phrase: str) -> None:
    assert_differs(only("cloud-scheduler", google_job("https://a.example/", "a", retries)), phrase)


@pytest.mark.parametrize(
    ("legacy", "schedule"),
    [
        ("every 5 minutes", "@every 5m"),
        ("every 6 hours synchronized", "0 0,6,12,18 * * *"),
        ("every 30 mins from 23:00 to 01:00", "0,30 0,23 * * *; 0 1 * * *"),
        ("every day 00:00", "0 0 * * *"),
        ("Every Monday, fri 09:05", "5 9 * * 1,5"),
        ("2nd,third wed of march 17:00", "0 17 * 3 3#2; 0 17 * 3 3#3"),
        ("1,15 of month 09:00", "0 9 1,15 * *"),
        ("1 of jan,april 00:00", "0 0 1 1,4 *"),
    ],
)
def test_googles_legacy_schedules_are_converted(legacy: str, schedule: str) -> None:
    item = only("cloud-scheduler", google_job("https://a.example/") | {"schedule": legacy})
    assert_differs(item, "different minutes" if schedule.startswith("@") else "")
    assert item.document["schedule"] == schedule


@pytest.mark.parametrize("legacy", ["every holiday 09:00", "every day 25:00", "every 0 minutes"])
def test_an_unknown_legacy_schedule_is_refused_with_a_hint(legacy: str) -> None:
    item = only("cloud-scheduler", google_job("https://a.example/") | {"schedule": legacy})
    assert "cron expression" in item.source_job.hint


def test_a_binary_request_body_is_refused() -> None:
    job = google_job("https://a.example/", body=b64encode(b"\xff").decode())
    assert "binary" in only("cloud-scheduler", job).source_job.reason


def test_a_rule_without_input_sends_the_scheduled_event() -> None:
    item = only("eventbridge", {"Rule": RULE, "Targets": [{"Id": "1", "Arn": FUNCTION}]})
    assert_differs(item, "")
    assert target_of(item).get("body")
    assert item.document["dispatch"]["type"] == "aws"
    event = json.loads(target_of(item)["body"])
    assert (event["source"], event["time"]) == ("aws.events", "<aws.scheduler.scheduled-time>")
    assert event["resources"] == ["arn:aws:events:eu-west-1:123456789012:rule/nightly"]


@pytest.mark.parametrize(
    ("targets", "reason"),
    [([], "has no targets"), ([{"Id": "1", "Arn": FUNCTION, "InputPath": "$.time"}], "InputPath")],
)
def test_a_rule_that_cannot_be_converted_is_listed(targets: Any, reason: str) -> None:
    assert reason in only("eventbridge", {"Rule": RULE, "Targets": targets}).source_job.reason


@pytest.mark.parametrize(
    ("target", "phrase"),
    [
        ({"RetryPolicy": {"MaximumEventAgeInSeconds": 86400, "MaximumRetryAttempts": 185}}, ""),
        ({"Input": "[1]"}, ""),
        ({"Input": '"<aws.scheduler.execution-id>"'}, "literally"),
        ({"RetryPolicy": {"MaximumRetryAttempts": 150}}, "150"),
        ({"DeadLetterConfig": {"Arn": "arn:q"}}, "Target.DeadLetterConfig"),
    ],
)
def test_eventbridge_target_settings_are_carried_over_or_reported(target: Any, phrase: str) -> None:
    schedule = RULE | {"Target": {"Arn": FUNCTION, "RoleArn": "arn:r", **target}}
    schedule["ResponseMetadata"] = {"HTTPStatusCode": 200}
    assert_differs(only("eventbridge", schedule), phrase)


def workflow(condition: str = "true", inputs: Any = None, **events: Any) -> dict[str, Any]:
    events |= {"schedule": [{"cron": "0 2 * * *"}], "workflow_dispatch": {"inputs": inputs}}
    return {"on": events, "jobs": {"daily": {"if": condition}}}


@pytest.mark.parametrize(
    ("export", "phrase"),
    [
        (workflow("github.event.schedule == '0 2 * * *'"), "jobs.daily.if"),
        (workflow("github.event_name != 'schedule'"), "jobs.daily.if"),
        (workflow("github.event_name != 'pull_request'"), ""),
        (workflow(inputs={"target": {"required": True}}), "required input target"),
        (workflow("inputs.dry", {"dry": {"default": True}}), "default of the input dry"),
        (workflow("inputs.dry", {"dry": {"type": "boolean", "default": False}}), ""),
        (workflow(push={"branches": ["master"]}), "--branch"),
    ],
)
def test_what_a_dispatched_workflow_does_differently_is_reported(export: Any, phrase: str) -> None:
    assert_differs(only("github-actions", export), phrase)


async def test_the_branch_of_a_workflow_can_be_chosen(client: httpx.AsyncClient) -> None:
    connection = {"name": "repository", "url": "https://127.0.0.1:1", "password": "token"}
    assert (await client.post("/api/v1/connections", json=connection)).is_success
    params = {"name": "a.yml", "connection": "repository", "branch": "master"}
    export = json.dumps(workflow(push={"branches": ["master"]}))
    response = await client.post("/api/v1/imports/github-actions", content=export, params=params)
    assert response.json()["data"]["counts"]["equal"] == 1
    job = (await client.get("/api/v1/jobs/default/a")).json()["data"]
    assert json.loads(job["webhook"]["body"]) == {"ref": "master"}
    other = await client.post("/api/v1/imports/kubernetes", content=export, params=params)
    assert "branch" in other.json()["error"]["message"]


def timer(settings: str = "", folder: str = "/etc/systemd/system") -> str:
    return f"# {folder}/sync.timer\n[Timer]\nOnCalendar=daily\n{settings}\n"


@pytest.mark.parametrize(
    ("settings", "phrase"),
    [
        ("AccuracySec=1h\nWakeSystem=no\n[Unit]\nAfter=time-sync.target\nX-Team=ops", ""),
        ("OnBootSec=5min", "OnBootSec=5min"),
        ("WakeSystem=yes", "Timer.WakeSystem"),
        ("[Unit]\nConditionACPower=true", "Unit.ConditionACPower"),
        ("# /etc/systemd/system/timer.d/all.conf\n[Timer]\nOnBootSec=1h", "OnBootSec=1h"),
        ("# /etc/systemd/system/sync.service\n[Service]\nRemainAfterExit=yes", "RemainAfterExit"),
    ],
)
def test_timer_settings_are_carried_over_or_reported(settings: str, phrase: str) -> None:
    assert_differs(only("systemd", timer(settings)), phrase)


def test_a_user_timer_starts_the_unit_of_its_owner() -> None:
    export = timer(folder="/home/ann/.config/systemd/user")
    item = only("systemd", export)
    assert_differs(item, "")
    assert target_of(item)["run"].endswith("systemctl --user start --wait sync.service")
    assert target_of(item)["user"] == "ann"
    assert_differs(only("systemd", timer(folder="/usr/lib/systemd/user")), "--user")
    assert_differs(only("systemd", export, place=JobPlacement(connection="db1")), "owner")
    both = plan("systemd", export + timer())
    assert [item.source_job.name for item in both] == ["user/sync.timer", "sync.timer"]
    with pytest.raises(InvalidDocument, match="several users"):
        plan("systemd", export + export.replace("ann", "bob"))


@pytest.mark.parametrize(
    ("crontab", "phrase"),
    [
        ('MAILTO=ops\nMAILTO=""\n0 3 * * * /srv/a.sh\n', ""),
        ("MAILTO=ops;dba\n0 3 * * * /srv/a.sh\n", "MAILTO"),
        ("RANDOM_DELAY=30\n0 3 * * * /srv/a.sh\n", "RANDOM_DELAY"),
        ("https_proxy=http://proxy:3128\n0 3 * * * curl https://a.example/\n", "proxy"),
        ("0 3 * * * curl http://localhost/cron\n", "localhost"),
    ],
)
def test_crontab_variables_are_carried_over_or_reported(crontab: str, phrase: str) -> None:
    place, options = JobPlacement(is_here="localhost" not in crontab), CrontabOptions(direct=True)
    assert_differs(only("crontab", crontab, place=place, crontab=options), phrase)


def test_a_placeholder_for_a_schedule_is_named() -> None:
    item = only("crontab", "${SCHEDULE} python3 /srv/a.py --folder /srv/a >> /tmp/log\n")
    assert "placeholder" in item.source_job.reason


@pytest.mark.parametrize(
    ("cron", "is_reported"), [("* * * * *", True), ("0,58 3,4 * * *", True), ("*/5 * * * *", False)]
)
def test_a_schedule_that_is_too_frequent_for_github_is_reported(
    cron: str, is_reported: bool
) -> None:
    events = {"schedule": [{"cron": cron}], "workflow_dispatch": None}
    item = only("github-actions", {"on": events, "jobs": {}})
    assert ("at most every 5 minutes" in str(item.differs)) == is_reported


@pytest.mark.parametrize(
    ("fields", "phrase"),
    [({}, "was created"), ({"StartDate": "2099-01-01T00:07:00Z"}, "StartDate")],
)
def test_an_eventbridge_rate_is_normalized_and_its_start_named(fields: Any, phrase: str) -> None:
    target = {"Arn": FUNCTION, "Input": "{}"}
    export = {"Name": "hourly", "ScheduleExpression": "rate(1 hours)", "Target": target, **fields}
    item = only("eventbridge", export)
    assert_differs(item, phrase)
    assert item.document["schedule"] == "rate(1 hour)"
