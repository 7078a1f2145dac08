"""The order in which the runs of a job with `concurrency: queue` start.

The queue is the job's list of open runs, so it needs no state of its own. A queued run is due; the
leader proposes it again whenever a run of its job ends, and the state machine checks its turn.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from engine.core.ids import ExecutionId
from engine.model.jobs.job import Concurrency
from engine.model.runs.execution import Execution
from engine.state.step_overlap import starts_after

if TYPE_CHECKING:
    from engine.state.state import State


def runs_ahead(state: State, execution: Execution) -> list[ExecutionId]:
    """Return the open runs of the same job that must end before `execution` starts.

    A workflow step overtakes runs that cannot start before its own workflow has ended.
    """
    if execution.started_us or state.job_of(execution).spec.concurrency is Concurrency.ALLOW:
        return []
    workflows = [run.id for run in state.lineage(execution)] if execution.part else []
    ahead, is_earlier = [], True
    for key in state.open_by_job[execution.job_id]:
        other = state.executions[key]
        if key == execution.id or (workflows and starts_after(state, other, workflows)):
            is_earlier = False
        elif is_earlier or other.started_us or other.wants:
            ahead.append(key)
    return ahead
