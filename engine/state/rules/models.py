"""State machine rules for a bounded number of ML model cards, and for training requests."""

from __future__ import annotations

from dataclasses import replace
from typing import Final

import msgspec

from engine.core import limits
from engine.model.model_card import CARD_BYTES_MAX, ModelCard
from engine.state.messages import Accepted, Rejected
from engine.state.messages.models import ModelsTrained, RecordModels, TrainingRequested, TrainModels
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.state import State

VERSIONS_MAX: Final = 3
"""Number of model versions stored per kind and job.

Only the latest has its parameters; all of them have their metrics.
"""
MODELS_MAX: Final = 1_000
_encoder = msgspec.json.Encoder()


@decides(RecordModels)
def record(state: State, command: RecordModels, context: Context) -> Decision:
    """Record new model cards, ignoring those that are too large, too many or for a deleted job."""
    accepted: list[ModelCard] = []
    news: set[str] = set()
    for card in command.models:
        versions = state.models.get(card.key, [])
        # A new version of a known model needs no room. Each key gets one version for each command.
        is_room = bool(versions) or len(state.models) + len(news) < MODELS_MAX
        fits = len(_encoder.encode(card)) <= CARD_BYTES_MAX
        is_alive = not card.job_id or card.job_id in state.jobs
        if not (is_room and fits and is_alive) or card.key in news:
            continue
        news.add(card.key)
        accepted.append(replace(card, version=versions[0].version + 1 if versions else 1))
    if accepted or command.answers:
        yield ModelsTrained(models=tuple(accepted), answers=command.answers, at=context.at)
    return Accepted(value=len(accepted))


@evolves(ModelsTrained)
def trained(state: State, event: ModelsTrained) -> None:
    """Store newly trained model versions at the front of their version lists.

    Older versions keep only their metrics, not parameters.
    """
    for card in event.models:
        older = [replace(version, numbers={}) for version in state.models.get(card.key, ())]
        state.models[card.key] = [card, *older][:VERSIONS_MAX]
    for scope in event.answers:
        state.trainings.pop(scope, None)


@decides(TrainModels)
def request(state: State, command: TrainModels, context: Context) -> Decision:
    """Request model training from the leader. Repeated requests are merged until it trains."""
    if command.job_id and command.job_id not in state.jobs:
        message = f"there is no job {command.job_id!r}"
        return Rejected(code="NOT_FOUND", message=message, field="job")
    if command.job_id not in state.trainings and len(state.trainings) >= limits.TRAININGS.maximum:
        message = f"{limits.TRAININGS.maximum} trainings are waiting, which is the most"
        return Rejected(
            code="CONFLICT",
            message=message,
            field="job",
            hint="wait for some of the trainings to finish",
        )
    yield TrainingRequested(job_id=command.job_id, at=context.at)
    return Accepted(value=context.at)


@evolves(TrainingRequested)
def requested(state: State, event: TrainingRequested) -> None:
    """Store a training request until the leader records the resulting model cards."""
    state.trainings.setdefault(event.job_id, event.at)
