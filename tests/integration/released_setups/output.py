"""Commands whose output must stay in its order, or out of Chronos."""

from tests.kit.setups import Setup


class CommandWithoutOutput(Setup):
    """It prints personal data."""

    since = "0.1.3"
    broken_on = ("0.1.4",)
    documents = """
        name: list-patients
        schedule: "@yearly"
        retry_policy: {max_attempts: 1}
        dispatch:
          type: command
          command: {run: "echo error: Ann $((6 * 7)) is ill; exit 1", output: 0}
    """

    def use(self):
        run = self.run("list-patients", "failed")
        assert "Ann 42" not in str(run)
        assert "Ann 42" not in self.request("GET", f"executions/{run['id']}/logs").text


class OrderAfterAnEdit(Setup):
    """The jobs that release 0.1.4 stored keep their two streams, and all others their order."""

    since = "0.1.3"
    differs_on = ("0.1.4",)
    documents = """
        name: mix
        schedule: "@yearly"
        dispatch:
          type: command
          command: {run: "for n in 1 2 3 4 5; do echo row $n; echo warning $n >&2; done"}
    """

    def use(self):
        self.call("PATCH", "jobs/default/mix", {"description": "Edited"})
        run = self.run("mix")
        if "stderr" in self.request("GET", f"executions/{run['id']}/logs").text:
            return "two streams"
        return run["response"]


class StoredLogs(Setup):
    """A short and a long log are read after the upgrade."""

    since = "0.1.4"
    documents = """
{name: count-few, schedule: "@yearly", command: {run: seq 100, output: 10}}
---
{name: count-many, schedule: "@yearly", command: {run: seq 300000, output: 10}}
"""

    def make_history(self):
        self.runs = {100: self.run("count-few"), 300_000: self.run("count-many")}

    def use(self):
        for count, run in self.runs.items():
            text = self.request("GET", f"executions/{run['id']}/logs/download").text
            assert text == "".join(f"{number}\n" for number in range(1, count + 1))
