"""Scripts that make up for failed and missed runs, or report on them."""

import json

from tests.kit.setups import Setup


class BackfillFromDate(Setup):
    """A bare date is read in the shell's time zone."""

    since = "0.1.3"
    documents = """
        {name: tokyo, schedule: 0 2 * * *, timezone: Asia/Tokyo, webhook: {url: TARGET}}
    """

    def use(self):
        period = "--from", "2025-12-10", "--until", "2025-12-12", "--which", "all"
        preview = self.chronosctl("backfill", "start", "tokyo", *period, "--dry-run", "-o", "json")
        return json.loads(preview)["first"]


class RunNowWithAnotherInput(Setup):
    """A job recovers if a manual run succeeds, whatever its values."""

    since = "0.1.3"
    documents = """
        name: mirrored
        schedule: "@every 2s"
        inputs: {mirror: broken}
        retry_policy: {max_attempts: 1}
        concurrency: queue
        webhook: {url: "TARGET/${{ inputs.mirror }}"}
    """

    def respond(self, request):
        return 404 if request.path == "/broken" else 200, {}, b"{}"

    def make_history(self):
        self.call("PATCH", "jobs/default/mirrored", {"schedule": "@every 2s"})  # for a copy
        self.fire("mirrored")
        self.stop_firing("mirrored")
        self.wait_for(self.is_idle)  # on a busy machine, more runs have queued up

    def is_idle(self):
        runs = self.call("GET", "jobs/default/mirrored/executions")["executions"]
        return all(run["completed_at"] for run in runs)

    def use(self):
        assert self.call("GET", "jobs/default/mirrored")["health"] == "failing"
        self.run("mirrored", inputs={"mirror": "spare"})
        assert self.call("GET", "jobs/default/mirrored")["health"] == "healthy"


class NewDependentWithAnotherInput(Setup):
    """A dependent that a script creates recovers in the same way."""

    since = "0.1.3"
    documents = """
        {name: source, schedule: "@manually", enabled: true, webhook: {url: TARGET}}
    """

    def use(self):
        self.create("""
            name: batched
            schedule: "@every 2s"
            dependencies: [source]
            inputs: {size: 100}
            concurrency: queue
            webhook: {url: "TARGET/${{ inputs.size }}"}
        """)
        self.fire("batched")
        self.stop_firing("batched")
        assert self.call("GET", "jobs/default/batched")["health"] == "missed"
        self.run("batched", inputs={"size": 10})
        assert self.call("GET", "jobs/default/batched")["health"] == "healthy"


class NewUpstreamWithAnotherInput(Setup):
    """A job on which another depends recovers with a manual run that writes to another path."""

    since = "0.1.3"
    documents = """
        {name: unrelated, schedule: "@manually", webhook: {url: TARGET}}
    """

    def respond(self, request):
        return 200 if request.path == "/spare" else 507, {}, b"{}"

    def use(self):
        self.create("""
            name: producer
            schedule: "@every 2s"
            inputs: {path: "out-${{ run.date }}"}
            retry_policy: {max_attempts: 1}
            concurrency: queue
            webhook: {url: "TARGET/${{ inputs.path }}"}
        """)
        self.create("""
            {name: consumer, schedule: "@yearly", dependencies: [producer], webhook: {url: TARGET}}
        """)
        self.fire("producer")
        self.stop_firing("producer")
        assert self.call("GET", "jobs/default/producer")["health"] == "failing"
        self.run("producer", inputs={"path": "spare"})
        del self.received[:-1]  # a busy node fires more often before it is stopped
        assert self.call("GET", "jobs/default/producer")["health"] == "healthy"


class DependencyOnSetUpJob(Setup):
    """One success of a job without a schedule lets a stored dependent run from then on."""

    since = "0.1.3"
    differs_on = ("0.1.3",)
    documents = """
        {name: set-up, schedule: "@manually", enabled: true, webhook: {url: TARGET}}
    """

    def store(self):
        super().store()
        self.run("set-up")
        self.create("""
            name: after-set-up
            schedule: "@every 2s"
            concurrency: allow
            dependencies: [set-up]
            dispatch: {type: command, command: {run: "true"}}
        """)

    def make_history(self):
        if not self.call("GET", "jobs/default/set-up/executions")["executions"]:
            self.run("set-up")

    def use(self):
        runs = [self.fire("after-set-up") for _ in range(2)]
        self.stop_firing("after-set-up")
        # The first fire time always gets the success, and a busy node may end its run last.
        return max(runs, key=lambda run: run["scheduled_time"])["status"]


class ReportOfMissedRuns(Setup):
    """A missed fire time is still listed after a rerun."""

    since = "0.1.3"
    documents = """
        {name: never, schedule: 0 0 29 2 *, webhook: {url: TARGET}}
        ---
        {name: after-never, schedule: "@every 2s", dependencies: [never], webhook: {url: TARGET}}
    """.replace("        ", "")

    def make_history(self):
        self.call("PATCH", "jobs/default/after-never", {"schedule": "@every 2s"})  # for a copy
        self.missed = self.fire("after-never")["id"]
        self.stop_firing("after-never")

    def use(self):
        rerun = self.call("POST", f"executions/{self.missed}/replay", {})
        self.wait_for_run(rerun["replay_execution_id"])
        missed = self.call("GET", "missed?job=default/after-never")["missed"]
        assert self.missed in [row["execution_id"] for row in missed]
