"""Console tab for on-call schedules."""

from __future__ import annotations

from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any, Final

from app.console.page import Tab
from app.console.session import Console
from app.console.widgets.layout import empty_state, header
from app.console.widgets.resource_form import ResourceForm, new_resource_button
from engine.core.clock import from_datetime
from engine.model.kinds.rota import RotaSpec
from pages.notifications.resource_list import resource_list, show_and_save

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

TAB = Tab(
    "On-call",
    needs="rota:read",
    keywords="on call schedule rotation rota shift pager",
    kinds=("rota",),
)
_FIELDS: Final[dict[str, dict[str, Any]]] = {
    "channels": {"x-label": "Channels, in the order of their shifts"},
    "since": {"x-label": "Start of the first shift", "x-placeholder": "2026-12-21 09:00"},
    "timezone": {"x-label": "Time zone"},
    "turn": {"x-label": "Shift length"},
    "instead": {"x-label": "Overrides"},
}


def render(console: Console) -> None:
    with header("Alerts", "an alert rule notifies a schedule by naming it as @NAME"):
        new_resource_button(console, "rota", "New schedule", _schedule_form, is_primary=True)
    schedules = console.client.rotas.list(namespace=console.namespace or None)
    if not schedules:
        text = "A schedule rotates through channels, so that only the one on call is notified."
        empty_state("No on-call schedules yet", text, key="rotas")
    resource_list(console, "rota", schedules, _summary, _schedule_form)


def _schedule_form(form: ResourceForm) -> None:
    show_and_save(form, _FIELDS)


def _summary(schedule: types.Rota) -> str:
    fields = {name: value for name, value in schedule.items() if name in RotaSpec.model_fields}
    now = from_datetime(datetime.now(UTC))  # noqa: TID251  # only used for display
    return (
        f"On call now: {RotaSpec.model_validate(fields).on_call(now)} · "
        f"{' → '.join(schedule['channels'])}, in shifts of {schedule['turn']}"
    )
