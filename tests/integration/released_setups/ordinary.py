"""The setups that most users have."""

import json

from tests.kit.setups import Setup


class RetriedRequest(Setup):
    secrets = (("job/default/close-orders.webhook.auth.password", "open-sesame"),)
    documents = """
        name: close-orders
        schedule: "@yearly"
        enabled: true
        retry_policy: {max_attempts: 3, initial_interval: 1s}
        webhook:
          url: TARGET/orders/close?region=eu
          method: PUT
          headers: {X-Team: shop}
          body: '{"of": "yesterday"}'
          auth: {type: basic, username: shop, password: open-sesame}
    """

    def respond(self, request):
        return 503 if len(self.received) < 3 else 200, {}, b"{}"

    def use(self):
        self.run("close-orders")
        assert [request.headers["x-chronos-attempt"] for request in self.received] == list("123")


class RequestWithSecrets(Setup):
    secrets = (
        ("secret/default/report-token.value", "a-secret-value"),
        ("connection/default/reports.password", "a-bearer-token"),
    )
    since = "0.1.0-chronos-cron"
    documents = """
{kind: secret, name: report-token, value: a-secret-value}
---
{kind: connection, name: reports, url: TARGET/api, auth: bearer, password: a-bearer-token}
---
name: send-report
schedule: "@yearly"
enabled: true
webhook:
  connection: reports
  url: /reports?token=${secret:report-token}
  method: POST
  headers: {X-Token: "${secret:report-token}"}
  body: '{"token": "${secret:report-token}"}'
"""

    def use(self):
        self.run("send-report")
        assert self.received[0].path == "/api/reports?token=a-secret-value"


class RefusedRequest(Setup):
    """Without a retry policy, a response that will not change is not retried."""

    since = "0.1.2"
    documents = '{name: ask-once, schedule: "@yearly", enabled: true, webhook: {url: TARGET}}'

    def respond(self, request):
        return 404, {}, b"{}"

    def use(self):
        self.run("ask-once", "failed")
        assert len(self.received) == 1


class Command(Setup):
    since = "0.1.0-chronos-cron"
    documents = """
        name: write-file
        schedule: "@yearly"
        enabled: true
        dispatch:
          type: command
          command:
            run: echo "$GREETING, attempt $CHRONOS_ATTEMPT" | tee FOLDER/output
            env: {GREETING: good morning}
    """

    def use(self):
        (self.folder / "output").unlink(missing_ok=True)
        run = self.run("write-file")
        assert (self.folder / "output").read_text() == "good morning, attempt 1\n"
        return run["response"]


class Workflow(Setup):
    since = "0.1.0-chronos-cron"
    documents = """
        kind: workflow
        name: publish
        schedule: "@yearly"
        enabled: true
        inputs: {channel: stable}
        nodes:
          build: {type: http, config: {url: "TARGET/build/${{ inputs.channel }}", method: POST}}
          upload:
            type: http
            config: {url: TARGET/upload, method: POST, body: "${{ steps.build.output.file }}"}
        edges: ["build -> upload"]
    """

    def respond(self, request):
        return 200, {"Content-Type": "application/json"}, b'{"file": "site.tar"}'

    def use(self):
        self.run("publish")
        sent = [(request.path, request.body) for request in self.received]
        assert sent == [("/build/stable", ""), ("/upload", "site.tar")]


class EventTrigger(Setup):
    since = "0.1.0-chronos-cron"
    documents = """
name: ship-order
schedule: "@yearly"
enabled: true
webhook: {url: "TARGET/ship/${{ event.data.order }}", method: POST}
---
{kind: trigger, name: paid-orders, job: ship-order, event_types: [com.example.paid]}
"""

    def use(self):
        event = {"specversion": "1.0", "id": "1", "source": "/shop", "type": "com.example.paid"}
        headers = {"Content-Type": "application/cloudevents+json"}
        self.call("POST", "events", event | {"data": {"order": "a7"}}, headers=headers)
        assert self.wait_for(lambda: self.received)[0].path == "/ship/a7"


class Script(Setup):
    """A deployment script applies a file, runs the job and reads the result."""

    def store(self):
        file = self.folder / "job.yaml"
        job = '{name: warm-cache, schedule: "@yearly", enabled: true, webhook: {url: TARGET/warm}}'
        file.write_text(self.fill(job))
        self.chronosctl("job", "apply", "-f", file)

    def use(self):
        output = self.chronosctl(
            "job", "trigger", "default/warm-cache", "--wait", "60s", "-o", "json"
        )
        assert json.loads(output)["status"] == "success"
        assert [request.path for request in self.received] == ["/warm"]


class TemplateMovedAfterAnotherEdit(Setup):
    """The operator who replaced a token moves the job, which a colleague has edited since."""

    since = "0.1.3"
    job = "jobs/default/annotate-deploys"
    secrets = (("job/default/annotate-deploys.webhook.auth.token", "first"),)

    def store(self):
        values = {"grafana_url": self.url, "token": "first", "text": "deployed"}
        install = {"name": "annotate-deploys", "values": values, "enabled": False}
        self.call("POST", "templates/monitoring/grafana-annotation/install", install)

    def make_history(self):
        self.key = self.call("POST", "keys", {"name": "mover", "roles": ["operator"]})["secret"]
        self.change(token="second")
        self.call("PATCH", self.job, {"description": "Marks each deployment"})

    def respond(self, request):
        return 200, {"Content-Type": "application/json"}, b'{"id": 1}'

    def change(self, **values):
        self.call("POST", f"{self.job}/template/upgrade", {"values": values}, self.key)

    def use(self):
        self.change(grafana_url=self.other_url)
        self.run("annotate-deploys")
        assert self.received.pop().headers["authorization"] == "Bearer second"
