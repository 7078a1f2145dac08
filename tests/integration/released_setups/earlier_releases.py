"""Setups of the first releases that a later release broke."""

from contextlib import suppress

from tests.kit.cluster import wait_for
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
