"""The URLs of pages that were merged into others. Each still leads to its replacement."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Final

import streamlit as st

from app.console.session import Console


@dataclass(frozen=True, slots=True)
class Replacement:
    """The page that replaces a former one. It receives the former URL's parameters.

    Attributes:
        page: the URL path of the replacement.
        params: further parameters, which select the tab or filter that was the former page.
        renamed: the new name of each parameter that has one.
        details: the path of another page, for a URL with one of the parameters `of_details`.
    """

    page: str
    params: Mapping[str, str] = field(default_factory=dict)
    renamed: Mapping[str, str] = field(default_factory=dict)
    details: str = ""
    of_details: tuple[str, ...] = ()

    def open(self, console: Console) -> None:
        """Switch to the replacement."""
        given = {self.renamed.get(name, name): value for name, value in st.query_params.items()}
        if given.keys().isdisjoint(self.of_details):
            console.go(self.page, **{**self.params, **given})
        else:
            console.go(self.details, **given)


FORMER_PAGES: Final[dict[str, Replacement]] = {
    "capacity": Replacement(
        "reports", {"report": "capacity"}, details="capacity_plan", of_details=("new", "scaler")
    ),
    "catch_up": Replacement("work", renamed={"job": "work_q", "from": "since"}),
    "channels": Replacement("alerts", {"tab": "channels"}),
    "compliance": Replacement("policies", {"tab": "compliance"}),
    "conflicts": Replacement("regions", {"tab": "conflicts"}),
    "costs": Replacement(
        "reports",
        {"report": "costs"},
        details="cost_details",
        of_details=("new", "cost_why", "cost_group", "cost_savings"),
    ),
    "dead_letters": Replacement("work", {"work_view": "List"}, {"dead_target": "work_target"}),
    "depots": Replacement("backups", {"tab": "depots"}),
    "event_log": Replacement("triggers", {"view": "event_log"}),
    "import_crontab": Replacement("import_wizard", {"source": "crontab"}),
    "installed": Replacement("marketplace", {"market_view": "Installed"}),
    "job_text": Replacement("editor", {"view": "YAML"}),
    "live": Replacement("executions", {"executions_live": "true"}),
    "on_call": Replacement("alerts", {"tab": "on_call"}),
    "pauses": Replacement("jobs", {"jobs_state": "paused"}),
    "plugins": Replacement("integrations", {"tab": "plugins"}),
    "rules": Replacement("alerts", {"tab": "rules"}),
    "subscriptions": Replacement("integrations", {"tab": "subscriptions"}),
    "targets": Replacement(
        "reports", {"report": "endpoints"}, details="circuit_breakers", of_details=("new", "target")
    ),
    "upcoming": Replacement("jobs", {"jobs_state": "enabled", "sort": "next_run"}),
    "upgrade": Replacement("template", {"version": "newest"}, {"id": "job"}),
    "webhooks": Replacement("integrations", {"tab": "webhooks"}),
    "workers": Replacement("cluster", {"tab": "workers"}),
}
