"""The `help` chat command."""

from __future__ import annotations

from app.features.chatops.registry import COMMANDS, ChatContext, command
from app.features.chatops.replies import ChatReply, chat_reply


@command("help")
async def tell(_asked: ChatContext, *_about: str) -> ChatReply:
    """List the available commands."""
    commands = map(COMMANDS.get, COMMANDS.names())
    return chat_reply(*(f"{entry.usage}: {entry.about}" for entry in commands))
