"""Commands and events of chaos experiments: progress, and start and halt requests."""

from __future__ import annotations

from collections.abc import Iterable

from engine.guard.need import Need, StateLookup
from engine.model.kinds.experiment import ExperimentSpec
from engine.model.resource import EXPERIMENT
from engine.model.trial import Trial
from engine.state.messages import Command, Event


class NoteTrial(Command, frozen=True, kw_only=True):
    """Record a chaos experiment's progress. Requests that users made meanwhile are preserved."""

    LEVEL = 3
    IS_AUTOMATIC = True

    epoch: int
    experiment: str
    trial: Trial


class AskTrial(Command, frozen=True, kw_only=True):
    """Start the chaos experiment called `namespace/name`, or stop it if `halts` is set.

    With `halts` and no name, stop all experiments.
    """

    ABOUT = "experiment"
    LEVEL = 3
    NEEDS = "experiment:run"

    experiment: str = ""
    halts: bool = False

    def required_permissions(self, known: StateLookup) -> Iterable[Need]:
        """Require permission in the experiment's namespace, and cluster-wide for a node fault."""
        yield Need(self.NEEDS, self.experiment.partition("/")[0])
        resource = known.resource(f"{EXPERIMENT}/{self.experiment}")
        if resource is not None and not self.halts:
            spec = ExperimentSpec.model_construct(None, **resource.body)
            yield from map(Need, spec.asks())


class TrialNoted(Event, frozen=True, kw_only=True):
    """The recorded status of a chaos experiment has changed."""

    experiment: str
    trial: Trial
