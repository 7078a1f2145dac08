"""The records of a run: what the nodes, the targets and the commands saw.

Fields that end in `_us` are microseconds UTC. All other times are Unix time in seconds.
"""

from __future__ import annotations

import json
from collections import defaultdict
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import Any, NamedTuple

from tests.torture.gather import read_rows
from tests.torture.nodes import Node
from tests.torture.records import Evidence, Run
from tests.torture.storage import ARRIVALS, load_evidence, read_lines, write_lines

MESSAGES, COMMAND_LOG = "messages.jsonl", "commands.log"
ENTRIES = (0, 1, 2)
"""The list of every fan-out step."""
CLEANUP = "cleanup"
"""The name of the step that follows a `complete` edge, and so can run in every resumed run."""
BYSTANDER = "bystander"
"""The healthy job on the host whose circuit breaker opens."""
COMMAND_MUTEX = "disk"
TRIGGERS = ("invoice", "digest")
"""Both triggers match every event. Only the first one's requests include the event id."""

Row = dict[str, Any]

_TABLES = {
    "workflow_steps": ("run_id", "step", "item", "execution_id"),
    "executions": ("id", "namespace", "replay_of"),
    "events": ("trigger", "event_id", "execution_id"),
    "incidents": ("id", "kind", "change", "jobs", "happened_us", "raft_index"),
}
"""The columns that are read in addition to those of `tests.torture.gather`."""


class Delivery(NamedTuple):
    """An attempt as its target saw it: an HTTP request, or the life of a command's processes.

    `result` is `success`, `failure` (the target reports that it had no effect) or `unclear`.
    """

    run: str
    attempt: int
    start: float
    end: float
    result: str
    is_command: bool = False
    event: str = ""


class Message(NamedTuple):
    """A notification as a channel received it. `news` is `opened`, `reminder` and so on.

    It lists only its first few jobs. `is_abridged` is true if there are more.
    """

    at: float
    channel: str
    news: str
    incident: str
    jobs: tuple[str, ...]
    is_abridged: bool = False


@dataclass(frozen=True)
class Records:
    """Everything that the checks read. `tables` has the rows of `_TABLES` for each node."""

    evidence: Evidence
    tables: dict[str, dict[str, list[Row]]]
    deliveries: list[Delivery]
    messages: list[Message]

    def rows(self, table: str) -> list[Row]:
        """A table of the first node. A separate check compares the nodes."""
        return next(iter(self.tables.values()))[table]

    @property
    def runs(self) -> list[Run]:
        """The runs and skips in the order in which they ended."""
        return self.evidence.agreed.runs

    @cached_property
    def jobs(self) -> dict[str, Row]:
        """The latest document of each job by name."""
        return {change.job_name: change.config for change in self.evidence.agreed.changes}

    @cached_property
    def deliveries_by_run(self) -> dict[str, list[Delivery]]:
        by_run = defaultdict(list)
        for delivery in sorted(self.deliveries, key=lambda delivery: delivery.start):
            by_run[delivery.run].append(delivery)
        return dict(by_run)

    def steps_of(self, name: str) -> dict[str, Row]:
        """The steps of a workflow; empty for any other job."""
        return self._dispatch(name).get("workflow", {}).get("nodes", {})

    def steps_from(self, name: str, step: str) -> set[str]:
        """A step of a workflow, and all steps after it."""
        edges = self._dispatch(name)["workflow"].get("edges", ())
        later = (edge["target_node"] for edge in edges if edge["source_node"] == step)
        return {step}.union(*(self.steps_from(name, target) for target in later))

    def is_heartbeat(self, name: str) -> bool:
        return self._dispatch(name).get("type") == "heartbeat"

    def is_at_most_once(self, name: str) -> bool:
        """Whether a job, or a step named `WORKFLOW.STEP`, has that guarantee."""
        job, _, step = name.partition(".")
        document = self.steps_of(job)[step] if step else self.jobs[job]
        return document.get("guarantee") == "at_most_once"

    def _dispatch(self, name: str) -> Row:
        return self.jobs.get(name, {}).get("dispatch") or {}


def save_tables(folder: Path, node: Node, last_index: int) -> None:
    """Save a node's rows up to a log index, because open incidents keep adding rows."""
    for table, columns in _TABLES.items():
        quoted = ", ".join(f'"{column}"' for column in columns)
        select = quoted.replace('"happened_us"', "epoch_us(happened_at)")
        rows = read_rows(node, f"SELECT raft_index, raft_pos, {select} FROM {table}")
        documents = (
            dict(zip(columns, row[2:], strict=True)) for row in rows if row[0] <= last_index
        )
        write_lines(folder / f"{table}-{node.name}.jsonl", documents)


def load_records(folder: Path) -> Records:
    evidence = load_evidence(folder)
    tables = {
        node: {table: read_lines(folder / f"{table}-{node}.jsonl") for table in _TABLES}
        for node in evidence.histories
    }
    deliveries = [_request(line) for line in read_lines(folder / ARRIVALS)]
    deliveries += parse_command_log((folder / COMMAND_LOG).read_text())
    messages = [_message(line) for line in read_lines(folder / MESSAGES)]
    return Records(evidence, tables, deliveries, messages)


def job_names(references: list[str] | str) -> tuple[str, ...]:
    """The names in a list of `NAMESPACE/NAME`, which may be encoded as JSON."""
    decoded = json.loads(references) if isinstance(references, str) else references
    return tuple(reference.rpartition("/")[2] for reference in decoded)


def _request(line: Row) -> Delivery:
    result = {200: "success", 504: "unclear"}.get(line["status"], "failure")
    at = line["at"]
    return Delivery(line["key"], line["attempt"], at, at, result, event=line["event"])


def _message(line: Row) -> Message:
    document = line["document"]
    news = document["event"].removeprefix("incident.")
    jobs = job_names(document["jobs"])
    is_abridged = document["jobs_total"] > len(jobs)
    return Message(line["at"], line["channel"], news, document["id"], jobs, is_abridged)


def parse_command_log(text: str) -> list[Delivery]:
    """Return a delivery per `start` line of `command.sh`, lasting until its last line."""
    deliveries: list[Delivery] = []
    latest: dict[tuple[str, str], int] = {}
    for line in text.splitlines():
        fields = line.split()
        if len(fields) < 4:  # `date` was terminated, so the line has no time
            continue
        at, run, attempt, word = float(fields[0]), *fields[1:]
        if word == "start" or (run, attempt) not in latest:
            latest[run, attempt] = len(deliveries)
            deliveries.append(Delivery(run, int(attempt), at, at, "unclear", is_command=True))
        result = {"exit-0": "success", "exit-1": "failure"}.get(word, "unclear")
        index = latest[run, attempt]
        deliveries[index] = deliveries[index]._replace(end=at, result=result)
    return deliveries
