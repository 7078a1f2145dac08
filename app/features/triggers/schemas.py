"""API models for events sent to Chronos, and for how triggers handled them."""

from __future__ import annotations

from typing import Any

from app.api.envelope import ApiModel, ResponseModel


class SentEvent(ApiModel):
    """An event in CloudEvents 1.0 format. All fields are optional, and others are allowed."""

    specversion: str = "1.0"
    id: str = ""
    """ID of the event. Events with the same source and ID are processed only once."""
    source: str = ""
    """The sender of the event, such as /shop."""
    type: str = ""
    """Type of the event, such as com.example.order.paid."""
    subject: str = ""
    """The object that the event is about."""
    time: str = ""
    """Time at which the event occurred (RFC 3339)."""
    data: Any = None


class Result(ResponseModel):
    """How one trigger that listens for an event's type handled the event."""

    trigger: str
    """The trigger, as namespace/name."""
    execution_id: str
    """The run that the event starts. Empty if it starts none."""
    repeated: bool
    """Whether the trigger had already accepted this event."""
    reason: str
    """Why the event did not start a run."""


class EventResults(ResponseModel):
    """An event and how triggers handled it.

    `results` is empty if no trigger listens for the event's type.
    """

    id: str
    source: str
    results: list[Result]


class ReceivedEvents(ResponseModel):
    """How each sent event was handled, in request order."""

    events: list[EventResults]


class TriggerEvent(ResponseModel):
    """An event that a trigger accepted or ignored."""

    at: str
    id: str
    source: str
    type: str
    key: str
    """The correlation key that groups this event with others."""
    execution_id: str
    """The run that the event started. Empty if the event was ignored."""
    state: str
    """The status of the event's run, `waiting` before the run exists, or `left` if the event was
    ignored.
    """
    reason: str
    """Why the trigger ignored the event."""
    event: dict[str, Any]
    """The event itself. Its data is omitted if it is large."""


class TriggerEvents(ResponseModel):
    """The latest events of a trigger, newest first."""

    events: list[TriggerEvent]
    total: int


class LoggedEvent(TriggerEvent):
    """An event, and the trigger that accepted or ignored it."""

    trigger: str
    """The trigger, as namespace/name."""


class EventLog(ResponseModel):
    """The latest events of all triggers, newest first."""

    events: list[LoggedEvent]
    total: int


class TriggerSource(ResponseModel):
    """The status of a trigger's event source."""

    trigger: str
    """The trigger, as namespace/name."""
    up: bool | None
    """Whether the trigger's server can be read. Null if the trigger reads from no server."""
    error: str
    """Why the trigger's server cannot be read."""
    lag: int | None
    """Number of messages waiting on the server, if the server reports it."""
    silent: str
    """The trigger's `silence` duration, if no event has arrived for that long."""


class TriggerSources(ResponseModel):
    """The status of triggers that read from a server or have stopped receiving events."""

    sources: list[TriggerSource]
    total: int
