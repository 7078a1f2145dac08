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
    """

    page: str
    params: Mapping[str, str] = field(default_factory=dict)
    renamed: Mapping[str, str] = field(default_factory=dict)

    def open(self, console: Console) -> None:
        """Switch to the replacement."""
        given = {self.renamed.get(name, name): value for name, value in st.query_params.items()}
        console.go(self.page, **{**self.params, **given})


FORMER_PAGES: Final[dict[str, Replacement]] = {
    "catch_up": Replacement("work", renamed={"job": "work_q", "from": "since"}),
    "compliance": Replacement("policies", {"tab": "compliance"}),
    "conflicts": Replacement("regions", {"tab": "conflicts"}),
    "dead_letters": Replacement("work", {"work_view": "List"}, {"dead_target": "work_target"}),
    "depots": Replacement("backups", {"tab": "depots"}),
    "event_log": Replacement("triggers", {"view": "event_log"}),
    "import_crontab": Replacement("import_wizard", {"source": "crontab"}),
    "installed": Replacement("marketplace", {"market_view": "Installed"}),
    "job_text": Replacement("editor", {"view": "YAML"}),
    "live": Replacement("executions", {"executions_live": "true"}),
    "on_call": Replacement("channels", {"tab": "on_call"}),
    "pauses": Replacement("jobs", {"jobs_state": "paused"}),
    "plugins": Replacement("subscriptions", {"tab": "plugins"}),
    "rules": Replacement("channels", {"tab": "rules"}),
    "upcoming": Replacement("jobs", {"jobs_state": "enabled", "sort": "next_run"}),
    "upgrade": Replacement("template", {"version": "newest"}, {"id": "job"}),
    "webhooks": Replacement("subscriptions", {"tab": "webhooks"}),
    "workers": Replacement("cluster", {"tab": "workers"}),
}
