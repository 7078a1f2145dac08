"""The `help` chat command."""

from __future__ import annotations

from app.api.chat.answers import ChatReply, chat_reply
from app.api.chat.asking import COMMANDS, Asked, command


@command("help")
async def tell(_asked: Asked, *_about: str) -> ChatReply:
    """List the available commands."""
    commands = map(COMMANDS.get, COMMANDS.names())
    return chat_reply(*(f"{entry.usage}: {entry.about}" for entry in commands))
