"""Raises an alarm for each trigger that has had to leave out an event on this node."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, Final, NamedTuple

from engine.core.alarms import Alarm, AlarmCode
from engine.core.clock import DAY_US
from engine.core.ids import Instant
from engine.model.resource import Resource

if TYPE_CHECKING:
    from app.writes.gate import Gate

ALARM_US: Final = DAY_US


class _Loss(NamedTuple):
    trigger: Resource
    at_us: Instant


class LostEvents:
    """The latest loss of each trigger. It can be used from any thread."""

    def __init__(self, gate: Gate):
        self._view, self._clock = gate.view, gate.clock
        self._losses: dict[str, _Loss] = {}

    def note(self, name: str) -> None:
        """Note a loss of the trigger `namespace/name`."""
        if trigger := self._view.resource(f"trigger/{name}"):
            self._losses[name] = _Loss(trigger, self._clock.now_us())

    def alarms(self) -> Iterator[Alarm]:
        """Yield an alarm for each recent loss, unless its trigger has been edited since."""
        for name, (trigger, at_us) in sorted(self._losses.copy().items()):
            is_unchanged = self._view.resource(trigger.key) == trigger
            if is_unchanged and self._clock.now_us() - at_us < ALARM_US:
                # The reason may quote the event, which not every reader of alarms may see.
                message = (
                    f"the trigger {name} could not process an event; "
                    f"chronosctl event list {name} says why"
                )
                yield Alarm(AlarmCode.TRIGGER_LOST_EVENT, message, trigger.name, trigger.namespace)
