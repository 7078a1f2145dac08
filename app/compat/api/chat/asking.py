"""The released import path `app.api.chat.asking`."""

from app.features.chatops.registry import ChatContext as Asked
from app.features.chatops.registry import Command, command

__all__ = ["Asked", "Command", "command"]
