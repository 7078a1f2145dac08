"""Setups of the first releases that a later release broke."""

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
