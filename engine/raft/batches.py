"""Proposes a command that carries many items, so that one bad item does not block the others."""

from __future__ import annotations

from typing import Any, NamedTuple

from msgspec import structs

from engine.core.errors import ChronosError
from engine.raft.store import Store, accepted
from engine.state.messages import Command, Rejected, Result


class NotRecorded(Exception):
    """A command is too large for a log entry, or the state machine failed while applying it."""


class RejectedItem(NamedTuple):
    """An item of a batch that the log rejects even when it is proposed alone."""

    item: Any
    error: Exception


async def propose_batch(
    store: Store, command: Command, *, actor: str
) -> tuple[Result, list[RejectedItem]]:
    """Propose a command. If its content is the problem, bisect it and propose the parts in order.

    The items are the elements of the command's tuple fields. Applying an item twice must be
    harmless, because the state machine keeps what it applied before it failed.

    Returns:
        The result of the last proposal, and the items that the caller has to fail.

    Raises:
        ChronosError: the cluster did not respond.
    """
    outcome = await _propose(store, command, actor)
    if not isinstance(outcome, Exception):
        return outcome, []
    lists = {name: value for name, value in structs.asdict(command).items() if type(value) is tuple}
    # If the command also fails without any items, none of them is to blame.
    result = await store.propose(structs.replace(command, **dict.fromkeys(lists, ())), actor=actor)
    pending = [[(name, item) for name, items in lists.items() for item in items]]
    rejected = []
    while pending and accepted(result):
        part = pending.pop()
        fields = {name: tuple(item for field, item in part if field == name) for name in lists}
        outcome = await _propose(store, structs.replace(command, **fields), actor)
        if not isinstance(outcome, Exception):
            result = outcome
        elif len(part) > 1:
            pending += [part[len(part) // 2 :], part[: len(part) // 2]]
        else:
            rejected += [RejectedItem(item, outcome) for _, item in part]
    return result, rejected


async def _propose(store: Store, command: Command, actor: str) -> Result | Exception:
    """Propose a command and return the result, or the error that its content caused."""
    try:
        result = await store.propose(command, actor=actor)
    except ChronosError:
        raise
    except Exception as error:  # the command cannot be encoded
        return error
    if isinstance(result, Rejected) and result.code in ("STORE_ERROR", "VALIDATION_ERROR"):
        return NotRecorded(result.message)
    return result
