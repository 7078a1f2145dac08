"""Runs of jobs from built-in templates, whose work a real engine such as Ray or Slurm does."""

from __future__ import annotations

from itertools import count
from shlex import quote

from tests.kit.cluster import wait_for
from tests.kit.command_jobs import ended

_NUMBERS = count()


def install(node, template, **values):
    """Create a job from a built-in template, and return its name."""
    name = f"job-{next(_NUMBERS)}"
    body = {"name": name, "enabled": False, "values": {k: str(v) for k, v in values.items()}}
    node.request("POST", f"/api/v1/templates/{template}/install", json=body)
    return name


def waiting_command(flag):
    """Return a command that prints `begun`, waits until a file exists, and prints `finished`."""
    return f"echo begun; until [ -e {quote(str(flag))} ]; do sleep 0.2; done; echo finished"


class RemoteRun:
    """A manual run of a job, as the cluster's current leader shows it."""

    def __init__(self, nodes, job):
        self._nodes = nodes
        self.id = nodes.leader().request("POST", f"/api/v1/jobs/default/{job}/trigger")["id"]

    def lines(self, node=None):
        log = (node or self._nodes.leader()).request("GET", f"/api/v1/executions/{self.id}/logs")
        return [line["text"] for line in log["lines"]]

    def wait_for_line(self, text):
        wait_for(lambda: any(line.startswith(text) for line in self.lines()), what=repr(text))

    def cancel(self):
        self._nodes.leader().request("POST", f"/api/v1/executions/{self.id}/cancel")

    def result(self):
        return ended(self._nodes.leader(), self.id)

    def last_attempt(self):
        return self.result()["attempts_detail"][-1]

    def outputs(self):
        return self.last_attempt()["outputs"]
