"""The actions that a table offers for the selected rows, and their results."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import KW_ONLY, dataclass
from http import HTTPStatus
from typing import Any, Final, NamedTuple

import streamlit as st

from app.client.errors import ApiError
from app.console.session import Console
from app.console.widgets.format import plain
from engine.core.english import counted
from engine.core.ids import sub_request_id

NAMED_MAX: Final = 12


class Item(NamedTuple):
    """A row as the user saw it: the ID on which an action is performed, and its name.

    `version` and `seen` are the resource's version, and whatever else an action depends on, when
    the row was selected.
    """

    id: str
    label: str
    version: int = 0
    seen: Any = None


@dataclass(frozen=True)
class Result:
    """The result of an action: a summary, the skipped rows with reasons, and how to undo it."""

    summary: str
    skipped: Sequence[tuple[str, str]] = ()
    undo: Callable[[], Result | None] | None = None


@dataclass(frozen=True)
class Action[R]:
    """A button in a table's toolbar.

    Attributes:
        run: draws the action's dialog for the selected rows, and returns a result once it is done.
        applies: whether the action applies to a row. Other selected rows are left out.
        is_immediate: whether it has no dialog and no button, because a cell starts it.
    """

    label: str
    run: Callable[[list[Item]], Result | None]
    _: KW_ONLY
    applies: Callable[[R], bool] = lambda _: True
    is_immediate: bool = False


def name_items(items: Sequence[Item], noun: str) -> None:
    """Show which rows an action is about to change."""
    st.markdown(f"**{counted(len(items), noun)}**")
    with st.container(height=160 if len(items) > NAMED_MAX else "content", border=False):
        st.markdown(" · ".join(plain(item.label) for item in items))


def confirm_each(
    console: Console,
    items: Sequence[Item],
    request: Callable[..., object],
    *,
    noun: str,
    verb: str,
    past: str,
) -> Result | None:
    """Show the button that sends one request per row. A rejected row does not stop the others.

    Args:
        console: the context of the current page run.
        items: the selected rows.
        request: performs the action, given a row's ID and an `idempotency_key`.
        noun: what a row is, such as "run".
        verb: the action, as in "Cancel 3 runs".
        past: its result, as in "3 runs cancelled".
    """
    if not st.button(f"{verb} {counted(len(items), noun)}", type="primary", key="table_confirm"):
        return None
    return send_each(console, items, request, noun=noun, past=past)


def send_each(
    console: Console, items: Sequence[Item], request: Callable[..., object], *, noun: str, past: str
) -> Result | None:
    """Send one request per row at once. The arguments are those of `confirm_each`."""

    def send_all(key: str) -> Result:
        skipped = []
        for item in items:
            try:
                request(item.id, idempotency_key=sub_request_id(key, item.id))
            except ApiError as error:
                if error.status >= HTTPStatus.INTERNAL_SERVER_ERROR:
                    # The outcome is unknown, so the click is repeated.
                    raise
                skipped.append((item.label, error.message))
        return Result(f"{counted(len(items) - len(skipped), noun)} {past}", skipped)

    return console.carry_out(f"{past}_{hash(tuple(item.id for item in items))}", send_all)
