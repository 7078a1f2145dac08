"""Gives the same crontabs to Debian's cron and to Chronos, and compares what commands observe.

Both run on one isolated machine. Cron runs one minute; Chronos imports the whole machine and runs
the jobs that are due in that minute. A difference passes only if the import report states it.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from dataclasses import dataclass

import pytest

from engine.timing.parse import parse_schedule
from tests.kit.cluster import Node
from tests.kit.command_jobs import ended
from tests.kit.crontabs import MINUTE, CrontabGenerator, Source
from tests.kit.servers.cron import Machine

pytestmark = pytest.mark.external

SEEDS = (1,)
ONLY_CRON = "only cron runs it"
ONLY_CHRONOS = "only Chronos runs it"
WORDS = {
    ONLY_CRON: r"CRON_TZ|random time",
    ONLY_CHRONOS: r"\bcron\b.*\b(ignore|reject|skip|never|not run|read)",
    "$PWD": "directory",
}
"""How a report states a difference, if not by the name of the variable or observation."""


def general_notice(name: str, cron: dict[str, object], chronos: dict[str, object]) -> str:
    """Return the words for a difference that the import may state once for all lines, or ""."""
    if name not in cron and (added := re.match(r"\$(CHRONOS_|TRACEPARENT|PYTHONUNBUFFERED)", name)):
        return added[1]
    if name in ("directory", "$PWD") and (cron[name], chronos[name]) == ("/var/spool/cron", "/"):
        return "start in /"
    return "groups" if name == "groups" and cron["$LOGNAME"] == "root" else ""


@dataclass(frozen=True)
class Comparison:
    """One command's runs under cron and under Chronos, and the report's entries about it."""

    source: Source
    cron: list[dict[str, object]]
    chronos: list[dict[str, object]]
    entries: list[dict]
    notices: str

    def differences(self) -> Iterator[tuple[str, object, object]]:
        """Yield each difference that the notices leave out: its name, cron's value and ours."""
        if len(self.cron) != len(self.chronos):
            name = "count" if self.cron and self.chronos else ONLY_CRON
            yield name if self.cron else ONLY_CHRONOS, len(self.cron), len(self.chronos)
        for cron, chronos in zip(self.cron, self.chronos, strict=False):
            for name in sorted({*cron, *chronos}):
                notice = general_notice(name, cron, chronos)
                if cron.get(name) != chronos.get(name) and not (notice and notice in self.notices):
                    yield name, cron.get(name), chronos.get(name)

    @property
    def is_refused(self) -> bool:
        return any(entry["outcome"] == "refused" and entry["reason"] for entry in self.entries)

    def is_reported(self, difference: str) -> bool:
        if difference == ONLY_CRON and self.is_refused:
            return True
        words = WORDS.get(difference, rf"\b{re.escape(difference.removeprefix('$'))}\b")
        return any(
            re.search(words, str([entry["differs"], entry["notes"]]))
            for entry in self.entries
            if entry["differs"]
        )


@dataclass(frozen=True)
class Results:
    report: list[dict]
    comparisons: list[Comparison]


def run_due_jobs(node: Node) -> None:
    instant = int(MINUTE.timestamp()) * 1_000_000
    runs = [
        node.request("POST", f"/api/v1/jobs/{job['id']}/trigger")["id"]
        for job in node.request("GET", "/api/v1/jobs?limit=1000")["jobs"]
        if parse_schedule(job["schedule"], job["timezone"], job["id"]).count(instant - 1, instant)
    ]
    for run in runs:
        ended(node, run)


def entries_about(source: Source, report: list[dict]) -> list[dict]:
    """Return the entries for a command's line, or for its file as a whole."""
    return [
        entry
        for entry in report
        if entry["file"] == f"/{source.file}"
        and (not source.line or not entry["line"] or entry["line"] == source.line)
    ]


@pytest.fixture(scope="module", params=SEEDS)
def results(request, tmp_path_factory) -> Results:
    machine = Machine(tmp_path_factory.mktemp("machine"))
    machine.root.chmod(0o755)
    generator = CrontabGenerator(machine, request.param)
    generator.write_all()
    machine.run_cron(MINUTE)
    cron = machine.take_observations()
    with machine.node() as node:
        arguments = ("import", "crontab", "--machine", "/", "--here", "-o", "json")
        imported = machine.chronosctl(node, *arguments)
        assert imported.stdout, imported.stderr
        run_due_jobs(node)
    chronos, report = machine.take_observations(), json.loads(imported.stdout)
    comparisons = [
        Comparison(
            source,
            cron.get(label, []),
            chronos.get(label, []),
            entries_about(source, report),
            imported.stderr,
        )
        for label, source in generator.sources.items()
    ]
    return Results(report, comparisons)


def describe(source: Source, name: str, cron: object, chronos: object) -> str:
    return (
        f"{source.file}:{source.line}: {source.text[:80]!r}: {name}: "
        f"cron {cron!r:.100}, Chronos {chronos!r:.100}"
    )


def test_every_difference_is_reported(results):
    unreported = [
        describe(each.source, name, cron, chronos)
        for each in results.comparisons
        for name, cron, chronos in each.differences()
        if not each.is_reported(name)
    ]
    assert not unreported, "\n".join(unreported)


def test_ordinary_lines_run_exactly_as_under_cron(results):
    """Refusing every line, or reporting a difference for each, must not be a way to pass."""
    ordinary = [each for each in results.comparisons if each.source.is_ordinary]
    assert sum(len(each.cron) for each in ordinary) > len(ordinary) / 2
    differences = [describe(each.source, *d) for each in ordinary for d in each.differences()]
    assert not differences, "\n".join(differences)


def test_periodic_scripts_run_once(results):
    scripts = [each for each in results.comparisons if not each.source.line]
    assert sum(len(each.cron) for each in scripts) == 3
    assert [len(each.chronos) for each in scripts] == [len(each.cron) for each in scripts]


def test_the_report_names_every_file(results):
    """A file in a folder that cron does not enter may be reported by the folder's name."""
    named = {entry["file"].lstrip("/") for entry in results.report}
    files = {each.source.file for each in results.comparisons}
    assert {file for file in files if not named & {file, file.rpartition("/")[0]}} == set()
