"""HTTP mocks of two job APIs: Ray's, whose caller chooses the ID, and that of Databricks.

The second follows the Jobs API 2.2, as the documentation of Databricks' Python SDK describes it.
"""

from __future__ import annotations

import json
import threading
from dataclasses import dataclass
from typing import Any
from urllib.parse import parse_qs, unquote, urlsplit

from app.features.templates.instances import job_from_template
from app.features.templates.marketplace import built_in
from engine.model.templates.template_document import validate_template_values
from tests.kit.scripted_api import ApiResponse

TOKEN = "s3cr3t-of-the-job"


@dataclass
class RemoteJob:
    """A submitted job. It runs until it has a `result`."""

    run: str
    document: dict[str, Any]
    result: str = ""
    message: str = ""
    log: str = ""
    is_stopping: bool = False


class JobApi:
    """The state of a mock, whose `respond` a `ScriptedApi` calls.

    Attributes:
        faults: functions of the request, by a part of its path. Each one replaces one response.
    """

    def __init__(self):
        self.jobs = {}
        self.faults = {}
        self.authorizations = {f"Bearer {TOKEN}"}
        self._lock = threading.Lock()

    def respond(self, request):
        with self._lock:
            for part, faults in self.faults.items():
                if part in f"{request.method} {request.path}" and faults:
                    return faults.pop(0)(request)
            if request.headers.get("authorization") not in self.authorizations:
                return ApiResponse(401, {"message": "the credentials are not valid"})
            return self.handle(request)

    def handle(self, request):
        raise NotImplementedError


class RayApi(JobApi):
    """A job ends at once if its entrypoint is `true` or `false`."""

    def document(self, url, entrypoint="sleep", **options):
        values = {"dashboard_url": url, "entrypoint": entrypoint, "token": "${secret:a}"}
        return _document("ray-job", values, options)

    def handle(self, request):
        if (request.method, request.path) == ("POST", "/api/jobs/"):
            return self._submit(request, json.loads(request.body))
        job_id, _, action = request.path.removeprefix("/api/jobs/").partition("/")
        if (job := self.jobs.get(unquote(job_id))) is None:
            return ApiResponse(404, f"Job {job_id} does not exist".encode())
        if (request.method, action) == ("POST", "stop"):
            job.result = job.result or "STOPPED"
            return ApiResponse(200, {"stopped": True})
        if action == "logs":
            return ApiResponse(200, {"logs": job.log})
        status = {"status": job.result or "RUNNING", "message": job.message}
        return ApiResponse(200, job.document | status)

    def _submit(self, request, document):
        job_id = document["submission_id"]
        if job_id in self.jobs:
            return ApiResponse(500, f"Traceback\nValueError: {job_id} already exists.".encode())
        result = {"true": "SUCCEEDED", "false": "FAILED"}.get(document["entrypoint"], "")
        self.jobs[job_id] = RemoteJob(request.headers["x-chronos-execution-id"], document, result)
        return ApiResponse(200, {"submission_id": job_id})


class DatabricksApi(JobApi):
    """It has one job, and cancels its runs asynchronously."""

    JOB_ID = 11223344
    FIRST_RUN_ID = 2**53 + 1
    """An ID that a floating-point number cannot hold."""

    def document(self, url, **options):
        values = {"workspace_url": url, "job_number": self.JOB_ID, "token": "${secret:a}"}
        return _document("databricks-job-run", values, options)

    def handle(self, request):
        url, body = urlsplit(request.path), json.loads(request.body or b"{}")
        match request.method, url.path.removeprefix("/api/2.2/jobs/"):
            case "POST", "run-now":
                return self._run_now(request, body)
            case "GET", "runs/get":
                return self._get(int(parse_qs(url.query)["run_id"][0]))
            case "POST", "runs/cancel" if body["run_id"] in self.jobs:
                self.jobs[body["run_id"]].is_stopping = True
                return ApiResponse(200, {})
        return _invalid("the request is not valid")

    def _run_now(self, request, body):
        if body["job_id"] != self.JOB_ID:
            return _invalid(f"Job {body['job_id']} does not exist.")
        if len(token := body["idempotency_token"]) > 64:
            return _invalid("the idempotency token is too long")
        by_token = {job.document["idempotency_token"]: key for key, job in self.jobs.items()}
        run_id = by_token.get(token, self.FIRST_RUN_ID + len(self.jobs))
        self.jobs.setdefault(run_id, RemoteJob(request.headers["x-chronos-execution-id"], body))
        return ApiResponse(200, {"run_id": run_id, "number_in_job": run_id})

    def _get(self, run_id):
        if (job := self.jobs.get(run_id)) is None:
            return _invalid(f"Run {run_id} does not exist.")
        status = {"state": "RUNNING"}
        if job.result:
            details = {"code": job.result, "message": job.message}
            status = {"state": "TERMINATED", "termination_details": details}
        elif job.is_stopping:
            status = {"state": "TERMINATING", "termination_details": {"code": "USER_CANCELED"}}
            job.result = "USER_CANCELED"
        return ApiResponse(200, {"job_id": self.JOB_ID, "run_id": run_id, "status": status})


def _invalid(message):
    return ApiResponse(400, {"error_code": "INVALID_PARAMETER_VALUE", "message": message})


def _document(name, values, options):
    """Return the target of a built-in template's job, with some of its options replaced."""
    (template,) = (entry.newest for entry in built_in() if entry.newest.name == name)
    values = validate_template_values(template, values)
    dispatch = job_from_template(template, values)["dispatch"]
    dispatch["http_job"] |= options
    return {"webhook": None, "dispatch": dispatch}
