"""Reads each node's history through the public SQL API."""

from __future__ import annotations

import json
from collections.abc import Iterator
from typing import Any

from tests.kit.cluster import wait_for
from tests.torture.nodes import Node
from tests.torture.records import Attempt, Change, History, Run

PAGE = 50_000
EXECUTIONS = """
    SELECT raft_index, raft_pos, epoch_us(recorded_at), id, job_id, job_name, status, reason,
        "trigger", epoch_us(scheduled_time), epoch_us(scheduled_until), epoch_us(started_at),
        epoch_us(completed_at), fires
    FROM executions"""
ATTEMPTS = "SELECT raft_index, raft_pos, execution_id, attempt, outcome FROM attempts"
CHANGES = """
    SELECT raft_index, raft_pos, epoch_us(recorded_at), job_id, job_name, version, change, config
    FROM job_versions"""


def history_of(node: Node) -> History:
    """Return the full history of a node that has stored all entries that it applied.

    SQL queries read the latest export, so this waits for two more exports.
    """
    _wait_for_an_export(node)
    _wait_for_an_export(node)
    return History(
        runs=[Run(*row) for row in read_rows(node, EXECUTIONS)],
        attempts=[Attempt(*row) for row in read_rows(node, ATTEMPTS)],
        changes=[Change(*[*row[:-1], _config(row[-1])]) for row in read_rows(node, CHANGES)],
    )


def _wait_for_an_export(node: Node) -> None:
    before = _as_of(node)
    wait_for(lambda: _as_of(node) != before, what=f"{node.name} exports")


def _as_of(node: Node) -> str:
    return str(node.ask("POST", "/api/v1/sql", json={"sql": "SELECT 1"}, seconds=60)["as_of"])


def read_rows(node: Node, select: str) -> Iterator[list[Any]]:
    """Yield a query's rows in log order. It must select `raft_index`, `raft_pos` first."""
    cursor = (-1, -1)
    while True:
        clause = f"WHERE (raft_index, raft_pos) > {cursor} ORDER BY raft_index, raft_pos"
        question = {"sql": f"{select} {clause}", "limit": PAGE}
        page = node.ask("POST", "/api/v1/sql", json=question, seconds=120)["rows"]
        yield from page
        if len(page) < PAGE:
            return
        cursor = (page[-1][0], page[-1][1])


def _config(value: Any) -> dict[str, Any]:
    config: dict[str, Any] = json.loads(value) if isinstance(value, str) else value
    return config
