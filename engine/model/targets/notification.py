"""Notification: sends a message to people through a notification channel."""

from __future__ import annotations

from typing import Annotated, ClassVar

from pydantic import Field

from engine.model.targets import Options, protocol


@protocol("notification")
class Notification(Options):
    """Options for sending a notification: its channel and content."""

    METHOD: ClassVar[str] = "TELL"

    channel: Annotated[str, Field(pattern=r"^[A-Za-z0-9][A-Za-z0-9._-]{0,127}$")]
    """The channel to notify, looked up in the job's namespace and then in `default`."""
    title: Annotated[str, Field(min_length=1, max_length=200)]
    """The title of the message."""
    text: Annotated[str, Field(max_length=10_000)] = ""
    """The text of the message."""
    urgent: bool = False
    """Whether the notification may wake people, if the channel supports that."""

    @property
    def address(self) -> str:
        """The name of the notification channel, as `channel:NAME`."""
        return f"channel:{self.channel}"
