"""Says what has changed between a run and the last success before it.

The run's page, Replay, anomalies, alerts and `chronosctl run changes` all show this one answer. A
value counts as changed only if it differs from what the latest successes make usual.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import datetime
from pathlib import Path
from typing import Final, cast

from starlette.concurrency import run_in_threadpool

from app.api.problems import Refusal, invalid
from app.features.changes import circumstances, logs, results
from app.features.changes.code import compare_code
from app.features.changes.ranking import Change, Failure, Findings, Weight, ranked
from app.features.changes.records import (
    SUCCESSES_MAX,
    Definitions,
    RunRecord,
    read_definitions,
    read_records,
    started_us,
    successes_before,
)
from app.features.changes.schemas import RunChanges
from app.features.changes.step_values import value_changes
from app.features.changes.wording import named, quoted
from app.features.executions.queries import find_execution, load_execution
from app.features.executions.schemas import Execution
from app.features.files.stacks import read_stack
from app.features.files.transfers import fetch_content
from app.features.files.upstream import dependency_runs
from app.features.logs.new_lines import LogComparison
from app.node.services import Services
from engine.core.english import counted
from engine.core.errors import NotReady
from engine.files.store import Area, ContentId
from engine.history.queries.workflow_steps import run_of
from engine.model.jobs.coverage import dates_of_run
from engine.model.workflows.workflow import is_step
from engine.timing.periods import Dates

CHANGES_MAX: Final = 30
UPSTREAM_JOBS_MAX: Final = 5


async def find_changes(services: Services, execution_id: str, other_id: str = "") -> RunChanges:
    """Compare a run with the last success before it, or with another run of its job.

    Raises:
        Refusal: a run does not exist, or the other run is that of another job.
    """
    run = await _whole_run(services, execution_id)
    other = await _whole_run(services, other_id) if other_id else None
    if other and (other["job_id"] != run["job_id"] or other["id"] == run["id"]):
        raise invalid("other", "is not another run of the same job", "list the job's runs")
    earlier = [other] if other else await _successes(services, run)
    if earlier and earlier[0]["scheduled_time"] == run["scheduled_time"]:
        del earlier[1:]  # what is usual would hide how a day that was redone differs from before
    if not earlier:
        return {
            "compared_with": None,
            "changes": [],
            "omitted": 0,
            "unchanged": [],
            "not_compared": [],
        }
    comparison = await _Comparison.load(services, run, earlier)
    failure = await comparison.read_failure()
    await comparison.compare(failure)
    await comparison.compare_upstream(failure)
    findings = comparison.findings
    changes = ranked(findings.changes, failure)
    return {
        "compared_with": {
            "execution_id": earlier[0]["id"],
            "date": _date_of(services, comparison.earlier[0]),
            "is_last_success": other is None,
        },
        "changes": changes[:CHANGES_MAX],
        "omitted": len(changes[CHANGES_MAX:]),
        "unchanged": findings.unchanged,
        "not_compared": findings.not_compared,
    }


async def _whole_run(services: Services, execution_id: str) -> Execution:
    """Return a run, or for a step the run of its workflow, if that can be read."""
    run = await find_execution(services, execution_id)
    if not is_step(run["job_id"]):
        return run
    still_open = services.view.execution(execution_id)
    part = (
        still_open.part
        if still_open
        else await run_in_threadpool(run_of, services.history, execution_id)
    )
    return (part and await load_execution(services, part.run)) or run


async def _successes(services: Services, run: Execution) -> list[Execution]:
    """Return a run's earlier successes: by the latest version, and then by the nearest date.

    The latest of all can be the repair of a day that is long past.
    """
    found = await run_in_threadpool(successes_before, services, run, started_us(run) + 1)
    due = datetime.fromisoformat(run["scheduled_time"])
    found.sort(key=lambda each: abs(datetime.fromisoformat(each["scheduled_time"]) - due))
    found.sort(key=lambda each: each["job_version"], reverse=True)
    return found[:SUCCESSES_MAX]


def _date_of(services: Services, record: RunRecord) -> str:
    job, context = services.view.job(record.run["job_id"]), record.context
    zone = record.run.get("timezone") or "UTC"
    dates = dates_of_run(job, context) if job else Dates(context.covers, zone)
    return str(dates.date_of(context.fire_us or started_us(record.run), context.original_us))


class _Comparison:
    """Compares one run with earlier runs of its job, of which the first is the main one."""

    def __init__(
        self,
        services: Services,
        records: Sequence[RunRecord],
        definitions: Definitions | None,
        step_logs: list[logs.StepLog],
    ):
        self._services, self._definitions, self._logs = services, definitions, step_logs
        self.record, *self.earlier = records
        self.findings = Findings()

    @classmethod
    async def load(
        cls, services: Services, run: Execution, earlier: Sequence[Execution]
    ) -> _Comparison:
        records = await run_in_threadpool(read_records, services, [run, *earlier])
        definitions = await run_in_threadpool(read_definitions, services, earlier[0], run)
        if definitions and (renamed := definitions.renamed_step):
            records[1:] = (record.with_step_renamed(*renamed) for record in records[1:])
        runs = logs.comparable_logs(records[0], records[1])
        by_step = defaultdict[str, LogComparison](LogComparison)
        step_logs = [
            await logs.read_step_log(services, name, step_run, records[1:], by_step[name])
            for name, step_run in runs[: logs.LOGS_MAX]
        ]
        comparison = cls(services, records, definitions, step_logs)
        if left_out := len(runs[logs.LOGS_MAX :]):
            reason = f"{counted(left_out, 'log')}, because there are too many"
            comparison.findings.not_compared.append(reason)
        return comparison

    async def read_failure(self) -> Failure:
        """Return the error, the new lines and the stack of the step that failed first."""
        run = self.record.run
        failed = [step.main_run for step in self.record.steps.values() if not step.has_succeeded]
        if run["status"] == "success":
            return Failure()
        first = min(failed, key=lambda each: each["completed_at"] or "", default=run)
        stack = None
        with suppress(Refusal, NotReady):  # the log says most of it too
            stack = await read_stack(self._services, first["id"])
        lines = (line["text"] for log in self._logs if log.run is first for line in log.lines)
        return Failure(first.get("cause_line") or first["error"], lines, stack)

    async def compare(self, failure: Failure) -> None:
        """Compare all but the upstream jobs."""
        findings, record, earlier = self.findings, self.record, self.earlier
        await self._compare_versions(failure)
        has_inputs = record.context.inputs or earlier[0].context.inputs
        findings.add(
            circumstances.input_changes(record, earlier), otherwise="inputs" if has_inputs else ""
        )
        resources = circumstances.resource_changes(self._services, record, earlier[0])
        findings.add(await run_in_threadpool(list, resources))
        has_machines = any(map(circumstances.machines, record.steps.values()))
        findings.add(
            circumstances.machine_changes(record, earlier), otherwise="machine" * has_machines
        )
        await self._compare_results()
        has_new_lines = any(log.total for log in self._logs)
        is_whole = all(log.is_whole for log in self._logs)
        # The entries of a fan-out often have the same new line.
        by_text = {change.text: change for log in self._logs for change in logs.log_change(log)}
        findings.add(
            by_text.values(),
            otherwise="log" if self._logs and is_whole and not has_new_lines else "",
        )
        if not is_whole:
            findings.not_compared.append("parts of the logs, because they are too long or gone")

    async def _compare_versions(self, failure: Failure) -> None:
        """Compare the definitions, the code and the packages."""
        if self._definitions is None:
            self.findings.not_compared.append("the definition and code, which cannot be read")
            return
        before, after = self._definitions
        if before.get("code") or after.get("code"):
            try:
                paths = await self._code_of(before), await self._code_of(after)
            except Refusal, NotReady:
                self.findings.not_compared.append("the code and packages, which are not available")
            else:
                code = await run_in_threadpool(compare_code, *paths, failure)
                self.findings.changes += code.changes
                self.findings.unchanged += code.unchanged
        elif any(map(circumstances.machines, self.record.steps.values())):
            self.findings.not_compared.append("the program, because the job has no `code`")
        edits = [*circumstances.definition_changes(self._definitions), *await self._rerun_changes()]
        self.findings.add(edits, otherwise="definition")

    async def _rerun_changes(self) -> list[Change]:
        changes: list[Change] = []
        for subject, record in (("This run", self.record), ("The compared run", self.earlier[0])):
            original_id = record.run["replay_of"]
            if original_id and (original := await load_execution(self._services, original_id)):
                changes += circumstances.rerun_change(subject, record.run, original)
        return changes

    async def _code_of(self, config: dict[str, object]) -> Path | None:
        if not (code := cast("dict[str, str] | None", config.get("code"))):
            return None
        content = ContentId(Area.CODE, str(config["namespace"]), code["digest"])
        return await fetch_content(self._services.context, content, None, "the code")

    async def _compare_results(self) -> None:
        steps = [
            (name, step, usual)
            for name, step in self.record.steps.items()
            if (usual := [each.steps[name] for each in self.earlier if name in each.steps])
        ]
        if new := [*self.record.steps.keys() - {name for name, _, _ in steps}]:
            reason = f"the results of {named('step', sorted(new))}, which no success had"
            self.findings.not_compared.append(reason)
        # An early step's change comes first, because those of later steps follow from it.
        steps.sort(key=lambda each: each[1].main_run["completed_at"] or "")
        has_files = any(step.files for _, step, _ in steps)
        has_metrics = any(step.metrics for _, step, _ in steps) and not has_files
        data_changes: list[Change] = []
        for name, step, usual in steps:
            data_changes += results.data_changes(name, step, usual)
            values = await value_changes(self._services, name, step, usual)
            data_changes += values or ()
            if values is None:
                reason = f"the value of {quoted(name)}, because it is too large or gone"
                self.findings.not_compared.append(reason)
        # The values in tables and files are not compared.
        self.findings.add(data_changes, otherwise="the shape of the data" * has_files)
        self.findings.add(
            (change for each in steps for change in results.metric_changes(*each)),
            otherwise="metrics" * has_metrics,
        )
        for name, step, usual in steps:
            self.findings.add(circumstances.response_changes(name, step, usual[0]))

    async def compare_upstream(self, failure: Failure) -> None:
        """Compare the upstream runs on which this run and the last success were built."""
        used, used_before = await self._upstream(self.record), await self._upstream(self.earlier[0])
        names = [name for name in used if name in used_before]
        # Jobs that share a folder or a worker have the same changes, which are listed once.
        own_texts = {change.text for change in self.findings.changes}
        for name in names[:UPSTREAM_JOBS_MAX]:
            run, last, changes = used[name], used_before[name], []
            if run["id"] != last["id"]:
                older = await _successes(self._services, last)
                earlier = [last, *(each for each in older if each["id"] != run["id"])]
                upstream = await _Comparison.load(self._services, run, earlier)
                await upstream.compare(failure.without_locations())
                changes = [
                    each
                    for each in upstream.findings.changes
                    if each.weight > Weight.HARMLESS or each.new_columns
                ]
            if not changes:
                self.findings.unchanged.append(f"the upstream job {quoted(name)}")
            self.findings.add(
                replace(change, text=f"In {quoted(name)}: {change.text}")
                for change in changes
                if change.text not in own_texts
            )
        job = self._services.view.job(self.record.run["job_id"])
        if job and (left_out := len(job.spec.depends_on) - len(names[:UPSTREAM_JOBS_MAX])) > 0:
            reason = "in another namespace, without a run to compare, or beyond the limit"
            self.findings.not_compared.append(f"{counted(left_out, 'upstream job')} {reason}")

    async def _upstream(self, record: RunRecord) -> dict[str, Execution]:
        """Return, by name, the latest run that a run used of each job that it depends on."""
        services, run = self._services, record.run
        job = services.view.job(run["job_id"])
        if not (job and job.spec.depends_on):
            return {}
        found = {}
        for name, run_id in await run_in_threadpool(dependency_runs, services, job, record.context):
            result: Execution | None = await load_execution(services, run_id)
            if result and started_us(result) > started_us(run):  # it was replaced afterwards
                older = await run_in_threadpool(successes_before, services, result, started_us(run))
                time = result["scheduled_time"]
                result = next((each for each in older if each["scheduled_time"] == time), None)
            if result and result["namespace"] == run["namespace"]:
                found[name] = result
        return found
