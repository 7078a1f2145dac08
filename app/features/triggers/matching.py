"""Decides which triggers accept an event, without any I/O."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from fnmatch import fnmatchcase
from functools import lru_cache, partial
from typing import Any, Final, NamedTuple

from engine.core.containment import contained
from engine.core.ids import (
    Instant,
    event_mark,
    started_execution_id,
)
from engine.model.events.event import CLUSTER_EVENT_PREFIX, Event, identity_of
from engine.model.events.event_batch import Intake
from engine.model.expressions.errors import ExpressionError, MissingValue
from engine.model.expressions.expression import as_text, evaluate
from engine.model.kinds.trigger import KEY_MAX, TriggerSpec
from engine.model.resource import Resource
from engine.state.messages.events import EventProblem, TakenEvent
from engine.state.view import View

CACHED_TYPES_MAX: Final = 10_000


class Listener(NamedTuple):
    """A trigger with its parsed settings, computed once."""

    resource: Resource
    spec: TriggerSpec
    name: str
    job: str
    intake: Intake


class Listeners:
    """The enabled triggers at one revision of the resources. Safe to use from any thread."""

    def __init__(self, view: View, edition: int):
        self.edition = edition
        self.noted: dict[tuple[str, EventProblem | None], Instant] = {}
        """When an ignored event was last recorded, by trigger and by problem."""
        self.for_type = lru_cache(CACHED_TYPES_MAX)(partial(_listening_to, [*_listeners(view)]))


def _listening_to(listeners: Sequence[Listener], type_: str) -> list[Listener]:
    """Return the triggers that listen to an event type."""
    return [listener for listener in listeners if _listens(listener.spec, type_)]


def _listeners(view: View) -> Iterator[Listener]:
    for resource in view.resources("trigger"):
        with contained("trigger", f"{resource.namespace}/{resource.name}"):
            if (listener := listener_of(resource)).spec.enabled:
                yield listener


def listener_of(trigger: Resource) -> Listener:
    # Skip validation: the secret is sealed, and the trigger was validated when it was saved.
    spec = TriggerSpec.model_construct(None, **trigger.body)
    name = f"{trigger.namespace}/{trigger.name}"
    return Listener(trigger, spec, name, spec.job_in(trigger.namespace), spec.intake(trigger.key))


class MatchedEvent(NamedTuple):
    """An event that matched a trigger, in Raft log form.

    The index of its trigger within the log command is not set yet.
    """

    intake: Intake
    event: TakenEvent
    sender: str


class Mismatch(NamedTuple):
    """Why a trigger ignores an event. With a `problem`, it may have been meant to accept it."""

    reason: str
    problem: EventProblem | None = None


def match_trigger(
    listener: Listener, intake: Intake, event: Event, text: str, sender: str
) -> MatchedEvent | Mismatch:
    """Return the event in the form in which a trigger accepts it, or why it does not."""
    spec, context = listener.spec, {"event": event}
    try:
        if spec.filter and evaluate(spec.filter, context) is not True:
            return Mismatch("the filter is not true for it")
        fits = _matching_steps(spec, context)
    except MissingValue as error:  # an event of another shape, or a misspelled name
        return Mismatch(str(error), EventProblem.MISSING_FIELD)
    except ExpressionError as error:
        return Mismatch(str(error), EventProblem.ERROR)
    if spec.sequence and not fits:
        return Mismatch("it is no step of the sequence")
    try:
        key = as_text(evaluate(spec.key, context))[:KEY_MAX] if spec.key else ""
    except ExpressionError as error:
        return Mismatch(str(error), EventProblem.ERROR)
    if not intake.job_id:
        return Mismatch(f"there is no job {listener.job}", EventProblem.ERROR)
    resource = listener.resource
    mark = event_mark(resource.key, resource.created_us, *identity_of(event))
    run = started_execution_id(intake.job_id, mark)
    return MatchedEvent(intake, TakenEvent(0, mark, run, key, text, fits), sender)


def _matching_steps(spec: TriggerSpec, context: Mapping[str, Any]) -> int:
    """Return a bit mask of the steps in a trigger's event sequence that an event matches.

    The mask is stored as `TakenEvent.fits`.
    """
    if not spec.sequence:
        return 0
    bits = [evaluate(step, context) is True for step in (*spec.sequence, spec.without or "false")]
    return sum(1 << index for index, is_true in enumerate(bits) if is_true)


def _listens(spec: TriggerSpec, type_: str) -> bool:
    patterns = spec.event_types
    if type_.startswith(CLUSTER_EVENT_PREFIX) and not spec.has_own_source:
        # Otherwise a trigger for all events would be triggered by the runs that it starts.
        patterns = tuple(
            pattern for pattern in patterns if pattern.startswith(CLUSTER_EVENT_PREFIX)
        )
    elif not patterns:
        return True
    return any(fnmatchcase(type_, pattern) for pattern in patterns)
