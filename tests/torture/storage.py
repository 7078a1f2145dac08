"""Stores the records of a torture test in a directory, so they can be checked again."""

from __future__ import annotations

import json
from collections.abc import Iterable
from dataclasses import asdict
from pathlib import Path
from typing import Any

from tests.torture.linear import Operation
from tests.torture.records import (
    Attempt,
    Change,
    Evidence,
    Finding,
    History,
    Run,
    Write,
    arrivals_of,
)
from tests.torture.registers import operation_from_json, operation_to_json

ARRIVALS = "arrivals.jsonl"
FAULTS = "faults.jsonl"
OPERATIONS = "operations.jsonl"


def save_history(folder: Path, node: str, history: History) -> None:
    """Save the three history tables of a node."""
    for table in ("runs", "attempts", "changes"):
        write_lines(folder / f"{table}-{node}.jsonl", map(asdict, getattr(history, table)))


def save_writes(folder: Path, writes: list[Write]) -> None:
    """Save the acknowledged writes."""
    write_lines(folder / "writes.jsonl", map(asdict, writes))


def save_operations(folder: Path, operations: list[Operation]) -> None:
    """Save the register clients' operations."""
    write_lines(folder / OPERATIONS, map(operation_to_json, operations))


def load_operations(folder: Path) -> list[Operation]:
    """Load the operations saved by `save_operations`."""
    return [operation_from_json(row) for row in read_lines(folder / OPERATIONS)]


def save_facts(folder: Path, facts: dict[str, Any]) -> None:
    """Save the test's metadata, such as its nodes, end time and findings."""
    (folder / "facts.json").write_text(json.dumps(facts, indent=1))


def load_facts(folder: Path) -> dict[str, Any]:
    """Load the metadata saved by `save_facts`."""
    facts: dict[str, Any] = json.loads((folder / "facts.json").read_text())
    return facts


def load_evidence(folder: Path) -> Evidence:
    """Load all records that the checker needs."""
    facts = load_facts(folder)
    return Evidence(
        arrivals=arrivals_of(read_lines(folder / ARRIVALS)),
        histories={
            node: History(
                runs=[Run(**row) for row in read_lines(folder / f"runs-{node}.jsonl")],
                attempts=[Attempt(**row) for row in read_lines(folder / f"attempts-{node}.jsonl")],
                changes=[Change(**row) for row in read_lines(folder / f"changes-{node}.jsonl")],
            )
            for node in facts["nodes"]
        },
        writes=[Write(**row) for row in read_lines(folder / "writes.jsonl")],
        end_us=facts["end_us"],
        end_index=facts["end_index"],
        skew_us=facts["skew_us"],
        pauses=set(facts["pauses"]),
    )


def load_faults(folder: Path) -> list[dict[str, Any]]:
    """Load the log of injected faults, in order."""
    return read_lines(folder / FAULTS)


def load_findings(folder: Path) -> list[Finding]:
    """Load the findings that were recorded while the test ran."""
    return [Finding(**row) for row in load_facts(folder)["findings"]]


def write_lines(file: Path, rows: Iterable[dict[str, Any]]) -> None:
    with file.open("w") as stream:
        stream.writelines(f"{json.dumps(row)}\n" for row in rows)


def read_lines(file: Path) -> list[dict[str, Any]]:
    with file.open() as stream:
        return [json.loads(line) for line in stream]
