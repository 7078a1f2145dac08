"""The table of autoscalers, which the Workers and Capacity pages share."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

from app.console.session import Console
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
    statuses = console.client.scalers.list_states()["scalers"]
    return [status for status in statuses if in_chosen_namespace(console, status["scaler"])]


def select_autoscaler(autoscalers: list[types.ScalerStatus]) -> str:
    """Show a table of autoscalers, and return the name of the selected one."""
    columns: dict[str, list[Any]] = {
        "strategy": [status["strategy"].replace("_", " ") for status in autoscalers],
        "workers requested": [status["workers"] for status in autoscalers],
        "workers planned": [status["planned"] for status in autoscalers],
        "workers needed now": [status["needed"] for status in autoscalers],
    }
    about = "autoscalers with the worker counts that they request"
    return select_status("scaler", autoscalers, columns, COLORS, about, labels=LABELS)["scaler"]
