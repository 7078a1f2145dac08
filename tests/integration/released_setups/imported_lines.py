"""Setups around `import crontab`, which did not set `as_cron` up to release 0.1.3."""

import json
import os
import subprocess
import sys
import time
from contextlib import contextmanager
from datetime import UTC, datetime
from itertools import dropwhile

from tests.integration.released_setups.teams_and_imports import fire_time
from tests.kit.git_server import TOKEN, USER, git_server
from tests.kit.setups import ADMIN_KEY, Setup


def import_line(setup, host, command, **edits):
    """Import a line into the namespace `host`, edit its job, and return the job's full name."""
    file = setup.folder / "lines.tab"
    file.write_text(f"0 3 29 2 * {command}\n")
    setup.chronosctl("import", "crontab", file, "--host", host, "--namespace", host, "--enable")
    (job,) = setup.call("GET", f"jobs?namespace={host}")["jobs"]
    if edits:
        setup.call("PATCH", f"jobs/{job['id']}", edits)
    return f"{host}/{job['name']}"


def runs_of(setup, job):
    return setup.call("GET", f"jobs/{job}/executions?limit=500")["executions"]


@contextmanager
def worker(setup, host, *flags):
    """Run a worker of the node's release, with a limit of 777 open files."""
    command = ["sh", "-c", 'ulimit -Sn 777; exec "$@"', "sh", sys.executable, "-m", "app.cli.serve"]
    command += ["worker", "--name", host, "--labels", f"host={host}", "--commands", "host"]
    command += ["--grace", "1s", "--data-dir", setup.folder / os.urandom(4).hex(), *flags]
    variables = os.environ | {"CHRONOS_URL": setup.node.url, "CHRONOS_API_KEY": ADMIN_KEY}
    with subprocess.Popen(command, cwd=setup.node.source, env=variables) as process:
        try:
            yield
        finally:
            process.terminate()


class LineForAWorkerThatAScriptStarts(Setup):
    since = "0.1.2"

    def use(self):
        job = import_line(self, "on-demand", "/bin/true")
        due = datetime.fromtimestamp(int(time.time()) + 10, UTC)
        self.call("PATCH", f"jobs/{job}", {"schedule": f"@at {due.isoformat()}"})
        (run,) = self.wait_for(lambda: runs_of(self, job))
        self.wait_for(lambda: time.time() > due.timestamp() + 11)
        with worker(self, "on-demand"):
            self.wait_for_run(run["id"])


class LineWithAnAutoscaler(Setup):
    since = "0.1.2"
    documents = "{kind: scaler, name: pool, namespace: scaled, strategy: reactive}"

    def use(self):
        job = import_line(self, "scaled", "/bin/true", schedule="@every 2s")
        self.wait_for(lambda: len(runs_of(self, job)) > 2)
        with worker(self, "scaled"):
            self.wait_for_run(min(runs_of(self, job), key=fire_time)["id"])
            self.call("POST", f"jobs/{job}/disable")


class LineOnAWorkerWithLimits(Setup):
    """The worker's `--places` is given, although it equals the default."""

    since = "0.1.2"

    def use(self):
        log = self.folder / "limits"
        log.write_text("")
        job = import_line(self, "limited", f"ulimit -Sn >> {log}; sleep 15; echo ended >> {log}")

        def lines():  # the commands of an earlier use can end before the first one starts
            return [*dropwhile("ended".__eq__, log.read_text().split())]

        for _ in range(17):
            self.start(job)
        with worker(self, "limited", "--places", "16"):
            self.wait_for(lambda: "ended" in lines())
        limits = lines()[: lines().index("ended")]
        assert len(limits) <= 16
        assert set(limits) == {"1024"}, "commands do not inherit the limit of their worker"


class LineWhoseGuardIsRetried(Setup):
    since = "0.1.2"

    def use(self):
        retries = {"max_attempts": 2, "initial_interval": "1s"}
        line = f"[ $CHRONOS_ATTEMPT = 2 ] && touch {self.folder}/loaded"
        job = import_line(self, "guarded", line, retry_policy=retries, guarantee="at_least_once")
        with worker(self, "guarded"):
            self.run(job)
        (self.folder / "loaded").unlink()


class LineWhoseGuardHoldsADependent(Setup):
    since = "0.1.2"
    namespace = "gated"

    def add_follower(self, job):
        follower = {"name": "next", "namespace": self.namespace, "schedule": "0 4 29 2 *"}
        follower["webhook"] = {"url": "http://127.0.0.1:9/"}
        self.call("POST", "jobs", follower | {"dependencies": {"depends_on": [job]}})

    def use(self):
        job = import_line(self, self.namespace, "test -e /absent && /bin/true")
        self.add_follower(job)
        with worker(self, self.namespace):
            self.start(job)
            self.wait_for(lambda: [run for run in runs_of(self, job) if run["completed_at"]])
        assert [run["status"] for run in runs_of(self, job)] == ["failed"]


class LineWhoseGuardHoldsATrigger(LineWhoseGuardHoldsADependent):
    namespace = "chained"

    def add_follower(self, job):
        trigger = {"name": "next", "namespace": self.namespace, "job": job.partition("/")[2]}
        self.call("POST", "triggers", trigger | {"event_types": ["chronos.job.succeeded"]})


class LineThatGitHeals(Setup):
    """An imported job has moved to Git, and a script disables it."""

    since = "0.1.2"

    def use(self):
        path = f"jobs/{import_line(self, 'healed', '/bin/true')}"
        document = self.call("GET", path) | {
            "kind": "job",
            "name": "healed",
            "namespace": "default",
        }
        self.call("DELETE", path)
        with git_server(self.folder / os.urandom(4).hex()) as server:
            server.commit({"line.yaml": json.dumps(document)})
            login = {"url": server.url, "username": USER, "password": TOKEN}
            self.call("POST", "connections", {"name": "lines"} | login)
            repository = {"name": "lines", "url": "/jobs.git", "connection": "lines"}
            self.call("POST", "repositories", repository)
            self.wait_for(
                lambda: self.call("GET", "repositories/lines/-/status")["state"] == "synced"
            )
            self.call("POST", "jobs/default/healed/disable")
