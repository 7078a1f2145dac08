"""Experiments: how each goes, and what people ask of them."""

from __future__ import annotations

from collections.abc import Iterable

from engine.guard.need import Known, Need
from engine.model.kinds.experiment import ExperimentSpec
from engine.model.resource import EXPERIMENT
from engine.model.trial import UNKNOWN_LEVEL, Trial, for_older_nodes
from engine.state.messages import Command, Event

FEATURE = "experiments"


class NoteTrial(Command, frozen=True, kw_only=True):
    """An experiment goes so; what somebody asked for meanwhile, the log knows better."""

    LEVEL = 3
    FEATURE = FEATURE
    IS_AUTOMATIC = True

    epoch: int
    experiment: str
    trial: Trial

    def needed(self) -> tuple[int, str]:
        """As in `Command`."""
        is_released = self.trial == for_older_nodes(self.trial)
        return self.LEVEL if is_released else UNKNOWN_LEVEL, self.FEATURE


class AskTrial(Command, frozen=True, kw_only=True):
    """Begin an experiment, by its `namespace/name`; or with `halts` end it, and without one all."""

    ABOUT = "experiment"
    LEVEL = 3
    FEATURE = FEATURE
    NEEDS = "experiment:run"

    experiment: str = ""
    halts: bool = False

    def needs(self, known: Known) -> Iterable[Need]:
        """As in `Command`: in its namespace, and for the fault of a node in the whole cluster."""
        yield Need(self.NEEDS, self.experiment.partition("/")[0])
        one = known.resource(f"{EXPERIMENT}/{self.experiment}")
        if one is not None and not self.halts:
            spec = ExperimentSpec.model_construct(None, **one.body)
            yield from map(Need, spec.asks())


class TrialNoted(Event, frozen=True, kw_only=True):
    """An experiment is known otherwise."""

    experiment: str
    trial: Trial
