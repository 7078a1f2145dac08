"""State machine rules for the progress of chaos experiments."""

from __future__ import annotations

from msgspec import structs

from engine.model.resource import EXPERIMENT
from engine.model.trial import Trial
from engine.state.messages import Accepted, Rejected
from engine.state.messages.experiments import AskTrial, NoteTrial, TrialNoted
from engine.state.rules.cluster import reject_stale_epoch
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.state import State


@decides(NoteTrial)
def note(state: State, command: NoteTrial, context: Context) -> Decision:
    """Record a chaos experiment's progress, unless the experiment has been deleted."""
    if refusal := reject_stale_epoch(state, command.epoch):
        return refusal
    if f"{EXPERIMENT}/{command.experiment}" in state.resources:
        previous = state.trials.get(command.experiment, Trial())
        now = structs.replace(
            command.trial, asked_us=previous.asked_us, halted_us=previous.halted_us
        )
        yield TrialNoted(experiment=command.experiment, trial=now)
    return Accepted()


@decides(AskTrial)
def ask(state: State, command: AskTrial, context: Context) -> Decision:
    """Record a request for the leader to start or halt chaos experiments."""
    names = [command.experiment] if command.experiment else list(state.trials)
    for name in names:
        if f"{EXPERIMENT}/{name}" not in state.resources:
            message = f"there is no experiment {name}"
            return Rejected(code="NOT_FOUND", message=message, field="name")
        previous = state.trials.get(name, Trial())
        change = {"halted_us" if command.halts else "asked_us": context.at}
        yield TrialNoted(experiment=name, trial=structs.replace(previous, **change))
    return Accepted()


@evolves(TrialNoted)
def noted(state: State, event: TrialNoted) -> None:
    """Store a chaos experiment's new status."""
    state.trials[event.experiment] = event.trial
