"""Checks the records of a run, and reports what was exercised and what was found."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from pathlib import Path

from tests.torture.checker import decided_once
from tests.torture.features.alert_checks import check_alerts, failures
from tests.torture.features.records import Records, load_records
from tests.torture.features.run_checks import check_runs
from tests.torture.records import Finding
from tests.torture.storage import load_facts, load_faults, load_findings
from tests.torture.torture import EventLog
from tests.torture.verdict import SHOWN_MAX

_KINDS = ("lost", "duplicated", "stuck", "unreported", "resolved while failing")
_WAITS = ("semaphore", "namespace", "earlier run", "worker", "to recover")


def judge(folder: Path) -> list[Finding]:
    """Print the report, save it as `verdict.md`, and return the findings."""
    records, facts = load_records(folder), load_facts(folder)
    findings = sorted(load_findings(folder) + check_runs(records) + check_alerts(records))
    faults = [entry["kind"] for entry in load_faults(folder) if entry["event"] == "begins"]
    rows = {"seconds": f"{facts['seconds']:.0f}", "faults": _counts(faults), **_coverage(records)}
    rows["rejected requests"] = _counts(Counter(facts["rejections"]).elements())
    kinds = dict.fromkeys(_KINDS, 0) | Counter(finding.kind for finding in findings)
    rows |= {f"**{kind}**": str(count) for kind, count in kinds.items()}
    lines = ["| what | figure |", "| --- | --- |"]
    lines += [f"| {name} | {figure} |" for name, figure in rows.items()]
    details = [f"{finding.kind}: {finding.text}" for finding in findings]
    (folder / "verdict.md").write_text("\n".join([*lines, "", *details]))
    footer = [f"repeat: {facts['repeat']}", f"records: {folder}"]
    EventLog.say("\n".join(["", *lines, "", *details[:SHOWN_MAX], *footer]))
    return findings


def _coverage(records: Records) -> dict[str, str]:
    """Counts that show which features and outcomes the run reached."""
    fires = decided_once(records.evidence)
    runs = [run for run in records.runs if run.status != "skipped"]
    commands = [delivery for delivery in records.deliveries if delivery.is_command]
    return {
        "fire times": f"{fires.decided:,}",
        "skipped fire times": _counts(fires.skipped.elements()),
        "runs by status": _counts(run.status for run in runs),
        "runs by trigger": _counts(run.trigger for run in runs),
        "workflow runs": _counts(run.status for run in runs if records.steps_of(run.job_name)),
        "runs that waited for": _counts(w for run in runs for w in _WAITS if w in run.reason),
        "attempts": _counts(attempt.outcome for attempt in records.evidence.agreed.attempts),
        "commands": _counts(command.result for command in commands),
        "acknowledged requests": _counts(write.kind for write in records.evidence.writes),
        "failures to report": f"{len(failures(records)):,}",
        "notifications": _counts(message.news for message in records.messages),
    }


def _counts(names: Iterable[str]) -> str:
    counts = Counter(names)
    parts = ", ".join(f"{name} {count:,}" for name, count in sorted(counts.items()))
    return f"{counts.total():,}: {parts}" if counts else "0"
