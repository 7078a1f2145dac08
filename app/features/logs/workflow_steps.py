"""Lists the steps of a workflow run in the order in which `chronosctl logs` prints them."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, Any, NamedTuple

from app.sdk.chronos_client.errors import NotFound
from app.sdk.chronos_client.waiting import OPEN, wait_until

if TYPE_CHECKING:
    from app.client.api import ApiClient


class StepLog(NamedTuple):
    """A step or an entry of a fan-out. Without a run, it has no log, and only a `note`."""

    step: str
    entry: int | None = None
    run: str = ""
    note: str = ""

    @property
    def name(self) -> str:
        return self.step if self.entry is None else f"{self.step}[{self.entry}]"


class WorkflowSteps:
    """Reads the steps of the runs of one workflow."""

    def __init__(self, client: ApiClient, workflow_id: str):
        self._client = client
        self._path = f"/api/v1/workflows/{workflow_id}/runs"
        self._earlier_runs: dict[str, Any] = {}
        """The finished runs from which steps were reused, oldest first."""

    def so_far(self, run_id: str) -> list[StepLog]:
        """Return the reused steps, those that have started, and at the end all others."""
        return self._in_order(self._read(run_id))

    def follow(self, run_id: str, outage_s: float) -> Iterator[StepLog]:
        """Yield each step once it has started, until the run has ended."""
        seen: set[StepLog] = set()

        def read() -> tuple[list[StepLog], bool]:
            run = self._read(run_id)
            new = [step for step in self._in_order(run) if step not in seen]
            return new, run["status"] not in OPEN

        has_ended = False
        while not has_ended:
            new, has_ended = wait_until(read, any, outage_s=outage_s)
            seen.update(new)
            yield from new

    def _read(self, run_id: str) -> Any:
        return self._client.request("GET", f"{self._path}/{run_id}", params={"step_runs": True})

    def _in_order(self, run: Any) -> list[StepLog]:
        started = _started(run)
        with_runs = {log.step for log in started}
        reused, others = [], []
        for step, state in run["node_states"].items():
            if state["status"] == "reused":
                reused += self._reused(run, step)
            elif run["status"] in OPEN:
                continue
            elif count := (state.get("items") or {}).get("reused"):
                note = f"{count} more reused from {run['replay_of'] or 'an earlier run'}"
                others.append(StepLog(step, note=note))
            elif step not in with_runs:
                error = state.get("error") if state["status"] == "failed" else ""
                note = f"failed: {error}" if error else state["status"]
                others.append(StepLog(step, note=note))
        # Reused steps keep the order in which they ran.
        order = [log for earlier in self._earlier_runs.values() for log in _started(earlier)]
        position = {log.run: index for index, log in enumerate(order)}
        return [*sorted(reused, key=lambda log: position.get(log.run, 0)), *started, *others]

    def _reused(self, run: Any, step: str) -> list[StepLog]:
        """Return the runs that did the work of a reused step, however often it was reused."""
        while run["replay_of"] and run["node_states"].get(step, {}).get("status") == "reused":
            earlier_id = run["replay_of"]
            if earlier_id not in self._earlier_runs:
                try:
                    self._earlier_runs = {earlier_id: self._read(earlier_id)} | self._earlier_runs
                except NotFound:  # retention has deleted it
                    break
            run = self._earlier_runs[earlier_id]
        latest = {log.entry: log for log in _started(run) if log.step == step}
        logs = [log._replace(note=f"reused from {log.run}") for log in latest.values()]
        return logs or [StepLog(step, note="reused")]


def _started(run: Any) -> list[StepLog]:
    return [StepLog(row["step"], row["entry"], row["execution_id"]) for row in run["step_runs"]]
