"""The table of autoscalers, which the Workers and Capacity pages share."""

from __future__ import annotations

from http import HTTPStatus
from operator import itemgetter
from typing import TYPE_CHECKING, Final

from app.client.errors import ApiError
from app.console.session import Console
from app.console.table import Column
from app.console.widgets.resource_form import in_chosen_namespace
from app.console.widgets.states import select_status

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

COLORS: Final = {"told": "green", "asked": "blue", "failing": "red", "off": "gray"}
LABELS: Final = {"told": "scaling workers", "asked": "reporting only", "off": "disabled"}


def list_autoscalers(console: Console) -> list[types.ScalerStatus]:
    """Return the autoscalers of the chosen namespace that the user may see."""
    if not console.may("scaler:read"):
        return []
    try:
        statuses = console.client.scalers.list_states()["scalers"]
    except ApiError as error:
        if error.status != HTTPStatus.NOT_FOUND:
            raise
        return []  # autoscaling is an optional feature
    return [status for status in statuses if in_chosen_namespace(console, status["scaler"])]


def select_autoscaler(console: Console, autoscalers: list[types.ScalerStatus]) -> str:
    """Show a table of autoscalers, and return the name of the selected one."""
    columns: list[Column[types.ScalerStatus]] = [
        Column("Strategy", lambda row: row["strategy"].replace("_", " "), is_minor=True),
        Column(
            "Workers requested", itemgetter("workers"), order=itemgetter("workers"), style="number"
        ),
        Column(
            "Planned",
            itemgetter("planned"),
            order=itemgetter("planned"),
            style="number",
            is_minor=True,
        ),
        Column(
            "Needed now",
            itemgetter("needed"),
            order=itemgetter("needed"),
            style="number",
            is_minor=True,
        ),
    ]
    return select_status(
        console,
        "scaler",
        autoscalers,
        columns,
        COLORS,
        labels=LABELS,
        noun="autoscaler",
        with_health=False,
    )["scaler"]
