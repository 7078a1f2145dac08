"""Runs the past dates of jobs on a `PageNode`, which has no scheduler."""

from engine.model.runs.execution import AttemptOutcome
from engine.state.messages.repairs import AdvanceRepair


def finish_repairs(node, outcome=AttemptOutcome.SUCCESS):
    """Do what the leader and the targets would for the running repairs. Return the runs' IDs."""
    store, finished = node.api_node.store, []
    while ready := [
        key for key in store.view.running_repairs() if store.view.can_advance(key, store.now_us())
    ]:
        store.apply(AdvanceRepair(epoch=store.view.epoch, id=ready[0]))
        node.api_node.prepare()
        for run in [run.id for run in store.view.open_executions() if run.trigger != "manual"]:
            node.api_node.begin(run)
            node.api_node.finish(run, outcome)
            finished.append(run)
    node.wait_for_history()
    return finished


def run_date(node, job, day, outcome=AttemptOutcome.SUCCESS):
    """Run a job for a date, and return the ID of the run."""
    node.client.repairs.start({"selection": [{"job": job["id"], "at": str(day)}], "which": "all"})
    (run,) = finish_repairs(node, outcome)
    return run
