"""Runs installed templates with their real programs."""

from __future__ import annotations

import os
import subprocess
from copy import copy
from itertools import count

from app.features.templates.marketplace import built_in
from tests.kit.cluster import wait_for
from tests.kit.command_jobs import ended
from tests.kit.servers import PASSWORD
from tests.kit.servers.postgres import USER

AWKWARD = """-a b'c"d $HOME $(id);*=e"""
"""A name that breaks any script or statement that does not treat it as data."""
SECRET = "${secret:password}"
NUMBERS = count()
CHECKS = {entry.newest.ref: entry.newest.check for entry in built_in()}


class InstalledJob:
    """A job that is created from a template through the REST API."""

    def __init__(self, node, ref, **values):
        self.node, self.ref, self.name = node, ref, f"job-{next(NUMBERS)}"
        self.path = f"/api/v1/jobs/default/{self.name}"
        body = {"name": self.name, "enabled": False, "values": as_strings(values)}
        node.request("POST", f"/api/v1/templates/{ref}/install", json=body)

    def change(self, **values):
        body = {"values": as_strings(values)}
        self.node.request("POST", f"{self.path}/template/upgrade", json=body)
        return self

    def start(self):
        return self.node.request("POST", f"{self.path}/trigger")["id"]

    def run(self):
        run = ended(self.node, self.start())
        self.metrics, self.warnings = run.get("metrics"), run.get("warnings") or []
        return run

    def check(self):
        """Return a copy of the job that runs the template's check instead of its script."""
        dispatch = self.node.request("GET", self.path)["dispatch"]
        dispatch[dispatch["type"]]["run"] = CHECKS[self.ref]
        body = {"name": f"check-{next(NUMBERS)}", "schedule": "@yearly", "dispatch": dispatch}
        body |= {"enabled": False, "retry_policy": {"max_attempts": 1}}
        job = copy(self)
        job.path = "/api/v1/jobs/" + self.node.request("POST", "/api/v1/jobs", json=body)["id"]
        return job

    def succeeds(self):
        """Run the job, and return its output."""
        run = self.run()
        assert run["status"] == "success", run["error"] + run["response"]
        return run["response"]

    def fails(self, reason):
        run = self.run()
        assert run["status"] == "failed", run["response"]
        assert reason in run["error"] + run["response"]


def as_strings(values):
    return {name: str(value) for name, value in values.items()}


def shell_out(*command, **options):
    done = subprocess.run(command, capture_output=True, text=True, check=False, **options)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


class Postgres:
    def __init__(self, port):
        self.port = port
        self.login = {"host": "127.0.0.1", "port": port, "username": USER, "password": SECRET}
        self.values = self.login | {"database": AWKWARD}

    def run(self, *command, database=AWKWARD):
        login = {"PGHOST": "127.0.0.1", "PGPORT": str(self.port), "PGUSER": USER}
        login |= {"PGPASSWORD": PASSWORD, "PGDATABASE": database}
        return shell_out(*command, env=os.environ | login)

    def sql(self, statement, database=AWKWARD):
        return self.run("psql", "-XAtqc", statement, database=database).strip()

    def assert_cancelled(self, job):
        """Cancel a run while it is in `pg_sleep`, and wait until the server has stopped too."""
        sleeping = "SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep'"
        run = job.start()
        wait_for(lambda: self.sql(sleeping), what="the statement")
        job.node.request("POST", f"/api/v1/executions/{run}/cancel")
        ended(job.node, run)
        wait_for(lambda: not self.sql(sleeping), what="the end of the statement")
