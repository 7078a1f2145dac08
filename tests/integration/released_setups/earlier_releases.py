"""Setups of the first releases that a later release broke."""

from contextlib import suppress

import yaml

from tests.integration.released_setups.targets import PASSWORD, database
from tests.kit.cluster import wait_for
from tests.kit.servers.postgres import USER
from tests.kit.setups import Setup


class AmountInYaml(Setup):
    since = "0.1.0-chronos-cron"
    broken_on = ("0.1.2", "0.1.3")
    workflow = """
        kind: workflow
        name: charge-fee
        schedule: "@yearly"
        inputs: {fee: 10.50}
        nodes:
          charge: {type: http, config: {url: TARGET, method: POST, body: "${{ inputs.fee }}"}}
    """

    def store(self):
        file = self.folder / "workflow.yaml"
        file.write_text(self.fill(self.workflow))
        self.chronosctl("apply", "-f", file)

    def use(self):
        self.run("charge-fee")
        assert self.received[0].body == "10.5"


class TeamRuleForTheCluster(Setup):
    """An administrator's rule without selectors pages one team for the jobs of all."""

    secrets = (("channel/sre/pager.address", "TARGET/pager"),)
    since = "0.1.0-chronos-cron"
    differs_on = ("0.1.0-chronos-cron", "0.1.2")
    documents = """
{kind: channel, name: pager, namespace: sre, address: TARGET/pager}
---
{kind: rule, name: everything, namespace: sre, channels: [pager]}
"""
    job = """
        name: sync-stock
        namespace: warehouse
        enabled: true
        schedule: "@yearly"
        retry_policy: {max_attempts: 1}
        webhook: {url: TARGET/stock}
    """

    def respond(self, request):
        return 200 if request.path == "/pager" else 404, {}, b"{}"

    def use(self):
        def is_paged():
            return any("warehouse/sync-stock" in request.body for request in self.received)

        self.create(self.job)
        self.run("warehouse/sync-stock", status="failed")
        with suppress(AssertionError):
            wait_for(is_paged, 20)
        result = is_paged()
        self.call("DELETE", "rules/sre/everything")
        self.received = []  # it also has the pages about other setups
        return result


class LeadingZeroInYaml(AmountInYaml):
    workflow = AmountInYaml.workflow.replace("charge-fee", "charge-flat").replace("10.50", "007")

    def use(self):
        self.run("charge-flat")
        assert self.received[0].body == "7"


class CacheBuster(Setup):
    broken_on = ("0.1.0-chronos-cron", "0.1.2", "0.1.3")

    def use(self):
        self.call("GET", "jobs?nocache=1798725600")


class LiteralExpression(Setup):
    """The body is a template of another system."""

    differs_on = ("0.1.0-chronos", "0.1.0-chronos-cron", "0.1.2")
    documents = """
        name: send-template
        schedule: "@yearly"
        enabled: true
        webhook: {url: TARGET, method: POST, body: "Started ${{ run }}"}
    """

    def use(self):
        self.run("send-template")
        return self.received.pop().body == "Started ${{ run }}"


class ShebangWithSeveralOptions(Setup):
    since = "0.1.0-chronos-cron"
    broken_on = ("0.1.2", "0.1.3")
    documents = r"""
        name: strict-script
        schedule: "@yearly"
        retry_policy: {max_attempts: 1}
        dispatch: {type: command, command: {run: "#!/bin/bash -euo pipefail\necho done"}}
    """

    def use(self):
        assert self.run("strict-script")["response"] == "done\n"


class ShebangAsAComment(Setup):
    """The script continues after a failed command only if its `-e` is ignored."""

    since = "0.1.0-chronos-cron"
    differs_on = ("0.1.0-chronos-cron",)
    documents = r"""
        name: tolerant-script
        schedule: "@yearly"
        dispatch:
          type: command
          command: {run: "#!/bin/sh -e\necho first; false; echo second", success_codes: [0, 1]}
    """

    def use(self):
        self.call("PATCH", "jobs/default/tolerant-script", {"schedule": "@monthly"})
        return self.run("tolerant-script")["response"]


class ResponsesAsStepOutputs(Setup):
    """A workflow passes on a table, a log and an amount. Its file is applied before each run."""

    secrets = (("connection/default/stock.password", PASSWORD),)
    since = "0.1.0-chronos-cron"
    differs_on = ("0.1.0-chronos-cron",)
    workflow = """
        name: post-stock
        schedule: "@yearly"
        nodes:
          table: {type: sql, config: {connection: stock, statement: SELECT 42 AS n}}
          log: {type: script, config: {run: echo checked >&2}}
          amount: {type: script, config: {run: echo 10.50}}
          post:
            type: http
            config:
              url: TARGET
              method: POST
              body: >-
                [${{ steps.table.output }}, ${{ steps.log.output }}, ${{ steps.amount.output }}]
        edges: [table -> post, log -> post, amount -> post]
    """

    def store(self):
        url = f"postgresql://127.0.0.1:{self.shared(database).port}/postgres?sslmode=disable"
        login = {"username": USER, "password": PASSWORD}
        self.call("POST", "connections", {"name": "stock", "url": url} | login)
        self.call("POST", "workflows", yaml.safe_load(self.fill(self.workflow)))

    def use(self):
        self.call("PUT", "workflows/default/post-stock", yaml.safe_load(self.fill(self.workflow)))
        self.run("post-stock")
        return self.received.pop().body


class EditedScript(ShebangAsAComment):
    """A new request gets today's behavior."""

    differs_on = ()
    broken_on = ("0.1.0-chronos-cron",)
    documents = ShebangAsAComment.documents.replace("tolerant-script", "edited-script")

    def use(self):
        command = {"run": "#!/bin/sh -e\necho new; false; echo second"}
        self.call("PATCH", "jobs/default/edited-script", {"dispatch": {"command": command}})
        assert self.run("edited-script")["response"] == "new\n"


class OutputBeyondTheResponse(Setup):
    """A stored workflow does not keep the truncated outputs of its release."""

    since = "0.1.0-chronos-cron"
    broken_on = ("0.1.0-chronos-cron",)
    documents = """
        kind: workflow
        name: post-numbers
        schedule: "@yearly"
        nodes:
          count: {type: script, config: {run: seq 100, output: 100}}
          post: {type: http, config: {url: TARGET, method: POST, body: "${{ steps.count.output }}"}}
        edges: [count -> post]
    """

    def use(self):
        self.run("post-numbers")
        assert len(self.received[0].body.split()) == 100
