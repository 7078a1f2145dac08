"""Setups with unusual targets, responses, inputs and events."""

import json
import time
from contextlib import closing, contextmanager

from tests.kit.certificates import Authority
from tests.kit.loop import Loop
from tests.kit.modules import plugin
from tests.kit.relay import Relay
from tests.kit.servers.postgres import USER, postgres
from tests.kit.setups import Setup

MIB = 1 << 20
PASSWORD = "ledger-password"


@contextmanager
def database(folder):
    with postgres(PASSWORD, Authority(folder, "database").issue("127.0.0.1")) as server:
        yield server


class StatementInAnOutage(Setup):
    """The database stops responding when the statement arrives, and is back for the retry."""

    secrets = (("connection/default/ledger.password", PASSWORD),)
    since = "0.1.0-chronos-cron"
    broken_on = ("0.1.3",)

    def store(self):
        loop = self.stack.enter_context(closing(Loop()))
        self.relay = Relay(loop, self.shared(database).port)
        self.stack.callback(self.relay.cut)
        url = f"postgresql://127.0.0.1:{self.relay.port}/postgres?sslmode=disable"
        self.create(f"""
{{kind: connection, name: ledger, url: "{url}", username: {USER}, password: {PASSWORD}}}
---
name: note-the-day
schedule: "@yearly"
enabled: true
timeout: 2s
retry_policy: {{max_attempts: 50, initial_interval: 1s, max_interval: 1s}}
dispatch:
  type: sql
  sql: {{connection: ledger, statement: "SELECT 'noted' AS day"}}
""")

    def use(self):
        self.end_outage()  # a release on which this fails may have left one
        self.relay.stall_at = b"noted"
        run_id = self.start("note-the-day")
        self.wait_for(lambda: not self.relay.stall_at)
        attempt = self.wait_for(lambda: self.find_run(run_id))["attempts"]
        self.wait_for(lambda: self.has_ended(run_id, attempt))
        self.end_outage()
        assert "noted" in self.wait_for_run(run_id)["response"]

    def end_outage(self):
        self.relay.drop()
        self.relay.resume()

    def has_ended(self, run_id, attempt):
        run = self.find_run(run_id)
        return run["completed_at"] or run["attempts"] > attempt


class RedirectToADownload(Setup):
    """The location on another host repeats the account name, which is a secret."""

    secrets = (("secret/default/account.value", "acme-gmbh"),)
    since = "0.1.0-chronos-cron"
    broken_on = ("0.1.3",)
    documents = """
{kind: secret, name: account, value: acme-gmbh}
---
name: fetch-export
schedule: "@yearly"
enabled: true
webhook: {url: "TARGET/export/${secret:account}/daily.csv", method: GET, follow_redirects: true}
"""

    def respond(self, request):
        if request.path.startswith("/export/"):
            return 302, {"Location": f"{self.other_url}/files/acme-gmbh/daily.csv"}, b""
        return 200, {}, b"day,total"

    def use(self):
        assert self.run("fetch-export")["response"] == "day,total"


class RedirectToASecondHostName(Setup):
    """The server has moved, and the secret lists both of its names."""

    secrets = (("secret/default/license.value", "the-license-key"),)
    since = "0.1.2"
    broken_on = ("0.1.3",)
    documents = """
{kind: secret, name: license, value: the-license-key, hosts: [127.0.0.1, localhost]}
---
name: renew-license
schedule: "@yearly"
enabled: true
webhook:
  url: TARGET/renew?token=${secret:license}
  method: POST
  headers: {X-License: "${secret:license}"}
  body: '{"license": "${secret:license}"}'
  follow_redirects: true
"""

    def respond(self, request):
        if request.headers["host"].startswith("127."):
            return 308, {"Location": self.other_url + request.path}, b""
        return 200, {}, b""

    def use(self):
        self.run("renew-license")
        assert self.received[1].headers["x-license"] == "the-license-key"


class ProbeOfAStream(Setup):
    broken_on = ("0.1.3",)
    documents = """
        name: probe-stream
        schedule: "@yearly"
        enabled: true
        timeout: 3s
        retry_policy: {max_attempts: 50, initial_interval: 1s, max_interval: 1s}
        webhook: {url: TARGET/live.mp3, method: GET}
    """

    def respond(self, request):
        def audio():
            yield b"x" * 2 * MIB
            while True:
                time.sleep(0.5)
                yield b"x"

        return 200, {}, audio()

    def use(self):
        self.run("probe-stream")
        del self.received[1:]  # a busy machine may need several attempts


class StreamThatAPostStarts(ProbeOfAStream):
    broken_on = ()
    differs_on = ("0.1.0-chronos", "0.1.0-chronos-cron", "0.1.2")
    documents = """
        name: start-stream
        schedule: "@yearly"
        enabled: true
        timeout: 10s
        retry_policy: {max_attempts: 1}
        webhook: {url: TARGET/convert, method: POST}
    """

    def use(self):
        run_id = self.start("start-stream")
        self.wait_for(lambda: (self.find_run(run_id) or {}).get("completed_at"))
        return self.find_run(run_id)["status"]


class PluginOnALargeResponse(Setup):
    since = "0.1.0-chronos-cron"
    broken_on = ("0.1.3",)
    documents = """
        name: checked-download
        schedule: "@yearly"
        enabled: true
        retry_policy: {max_attempts: 1}
        webhook: {url: TARGET/dump, method: GET}
    """

    def upload_files(self):
        content = plugin(hook="answer", memory="2")
        self.module = self.call("POST", "plugins/-/modules", content=content)["module"]

    def store(self):
        settings = {"jobs": ["checked-download"], "on_error": "fail", "timeout": "1s"}
        self.call("POST", "plugins", {"name": "check", "module": self.module} | settings)
        super().store()

    def respond(self, request):
        return 200, {}, b"x" * 6 * MIB

    def use(self):
        self.wait_for(lambda: self.call("GET", "plugins/-/status")["plugins"][0]["state"] == "on")
        self.run("checked-download")


class LargeInput(Setup):
    since = "0.1.0-chronos-cron"
    broken_on = ("0.1.3",)
    documents = """
        kind: workflow
        name: measure
        schedule: "@yearly"
        enabled: true
        inputs: {text: ""}
        nodes:
          report: {type: http, config: {url: "TARGET/size/${{ size(inputs.text) }}"}}
    """

    def use(self):
        run = self.call(
            "POST", "workflows/default/measure/trigger", {"inputs": {"text": "x" * 5 * MIB}}
        )
        self.wait_for_run(run["id"])
        assert [request.path for request in self.received] == [f"/size/{5 * MIB}"]


class LargeInputInABody(Setup):
    """The input and the request are each more than half of a log entry."""

    since = "0.1.2"
    broken_on = ("0.1.3",)
    documents = """
        name: upload
        schedule: "@yearly"
        enabled: true
        webhook: {url: TARGET/upload, method: POST, body: "${{ inputs.text }}"}
    """

    def use(self):
        self.run("upload", inputs={"text": "x" * 9 * MIB})
        assert len(self.received.pop().body) == 9 * MIB


class EventsOutsideTheRateLimit(Setup):
    """A sender's events do not use up the allowance for its other requests."""

    since = "0.1.0-chronos-cron"
    broken_on = ("0.1.3",)

    def use(self):
        response = self.request("POST", "events?type=com.example.counted", {"number": 1})
        assert response.is_success
        assert "RateLimit" not in response.headers


class EventWithALongInteger(Setup):
    """The job does not use the field whose digits are lost."""

    since = "0.1.0-chronos-cron"
    broken_on = ("0.1.3",)
    documents = """
name: book-transfer
schedule: "@yearly"
enabled: true
webhook: {url: "TARGET/book/${{ event.data.account }}", method: POST}
---
{kind: trigger, name: transfers, job: book-transfer, event_types: [com.example.transfer]}
"""

    def use(self):
        data = json.dumps({"account": "a7", "wei": 7**30})
        self.call("POST", "events?type=com.example.transfer", content=data)
        assert self.wait_for(lambda: self.received)[0].path == "/book/a7"


class ResentEvent(Setup):
    """A resent event keeps its key, as the manual of every release says."""

    since = "0.1.0-chronos-cron"
    broken_on = ("0.1.0-chronos-cron", "0.1.2")
    documents = "{kind: subscription, name: crm, event_types: [com.example.lead], url: TARGET/crm}"

    def use(self):
        self.call(
            "POST",
            "events?type=com.example.lead",
            {"name": "Ann"},
            headers={"Idempotency-Key": "lead-1"},
        )
        self.wait_for(lambda: self.received)
        self.wait_for(
            lambda: self.call("GET", "subscriptions/crm/-/status")["state"] == "delivered"
        )
        self.call("POST", "subscriptions/crm/-/resend", {"since": "2020-01-01T00:00:00Z"})
        self.wait_for(lambda: len(self.received) > 1)
        assert len({request.headers["idempotency-key"] for request in self.received}) == 1
