"""Workflow runs that failed on a release and are resumed later."""

from tests.kit.setups import Setup


class ResumeAfterCorrection(Setup):
    """Correcting the failed step does not repeat a step that read defaults and variables."""

    since = "0.1.0-chronos-cron"
    documents = """
        kind: workflow
        name: corrected
        inputs: {shop: berlin, day: "${{ run.scheduled_time }}"}
        variables: {folder: "raw-${{ inputs.shop }}"}
        nodes:
          extract:
            type: http
            config: {url: "TARGET/${{ variables.folder }}?day=${{ inputs.day }}"}
          load: {type: http, config: {url: TARGET/wrong}, retry_policy: {max_attempts: 1}}
        edges: [extract -> load]
    """

    def respond(self, request):
        return 404 if request.path == "/wrong" else 200, {}, b"{}"

    def make_history(self):
        self.failed = self.run("corrected", "failed")["id"]

    def use(self):
        path = "workflows/default/corrected"
        self.call("PATCH", path, {"nodes": {"load": {"config": {"url": f"{self.url}/load"}}}})
        self.wait_for_run(self.call("POST", f"{path}/runs/{self.failed}/restart", {})["id"])
        assert [request.path for request in self.received] == ["/load"]


class RestartWithRenewedInput(Setup):
    """A step that succeeded with the earlier input, and logs `run.id`, is not sent again."""

    since = "0.1.2"
    documents = """
        kind: workflow
        name: renewed
        inputs: {ticket: old}
        nodes:
          pay:
            type: http
            config: {url: "TARGET/pay?${{ inputs.ticket }}", body: "${{ size(run.id) > 0 }}"}
          mail:
            type: http
            config: {url: "TARGET/mail?${{ inputs.ticket }}", body: "${{ size(run.id) > 0 }}"}
            retry_policy: {max_attempts: 1}
        edges: [pay -> mail]
    """

    def respond(self, request):
        return 401 if request.path == "/mail?old" else 200, {}, b"{}"

    def make_history(self):
        self.failed = self.run("renewed", "failed")["id"]

    def use(self):
        restart = "workflow", "restart", "default/renewed", self.failed
        self.wait_for_run(self.chronosctl(*restart, "--input", "ticket=new").split()[0])
        assert [request.path for request in self.received] == ["/mail?new"]
