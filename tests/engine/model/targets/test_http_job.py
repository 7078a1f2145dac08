"""Validation of the options of a job behind an HTTP API."""

import pytest

from engine.core.errors import InvalidDocument
from tests.kit.jobs import spec

OPTIONS = {
    "connection": "batch",
    "submit": "POST /jobs?key={submission_id}",
    "id_field": "id",
    "status": "GET /jobs/{remote_id}",
    "state_field": "state",
    "ended": ["done", "failed"],
    "succeeded": ["done"],
    "cancel": "DELETE /jobs/{remote_id}",
}


def job(**options):
    return spec("a", webhook=None, dispatch={"type": "http_job", "http_job": OPTIONS | options})


def test_the_history_shows_the_path_of_the_submission():
    assert job().url == "https:batch/jobs"


@pytest.mark.parametrize(
    ("options", "reason"),
    [
        ({"submit": "POST /jobs"}, "could be started twice"),
        ({"submit": "/jobs/{submission_id}"}, "must be a method and a path"),
        ({"status": "GET https://other.example/{remote_id}"}, "a path on the job's server"),
        ({"status": "GET /../{remote_id}"}, "leads out of"),
        ({"status": "GET /jobs/{id}"}, "has {id}, but can only have {remote_id}"),
        ({"status": "GET /jobs/latest"}, "status must name the remote job"),
        ({"log": "GET /${secret:a}/{remote_id}"}, "cannot have expressions or secrets"),
        ({"cancel": "POST /cancel"}, "cancel or cancel_body must name the remote job"),
        ({"cancel_body": "{remote_id}"}, "is not JSON"),
        ({"log_field": "text"}, "log_field needs log"),
        ({"succeeded": ["ok"]}, "which is not in ended"),
        ({"state_field": "$['state']"}, "pattern"),
        ({"token": "abc"}, "plain text"),
        ({"headers": {"Authorization": "Bearer abc"}}, "plain text"),
        ({"headers": {"Host": "other.example"}}, "set automatically"),
        ({"token": "${secret:a}", "headers": {"Authorization": "${secret:b}"}}, "remove one"),
    ],
)
def test_an_option_that_cannot_work_is_refused(options, reason):
    with pytest.raises(InvalidDocument) as refusal:
        job(**options)
    assert reason in str(refusal.value)


def test_a_header_can_carry_the_submission_id():
    headers = {"X-Client-Token": "{submission_id}"}
    assert job(submit="POST /jobs", headers=headers).target.options["headers"] == headers
