"""Who is told when a job fails, as a part of its editor: a rule of its own behind it."""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial
from typing import Any, Final

import streamlit as st

from app.client.errors import ApiError
from app.console.drafts import Draft
from app.console.session import Console
from app.console.widgets.layout import card

ON: Final = ["failed", "missed"]
NAME_MAX: Final = 128


def telling(console: Console, draft: Draft) -> list[str] | None:
    """The card; returns the channels that were chosen, None where nothing can be."""
    try:
        channels, rules, rotas = map(console.client.resources, ("channels", "rules", "rotas"))
    except ApiError:  # an older node
        return None
    with card("When it fails", "or does not run", key="telling"):
        if not channels:
            st.caption("Nobody is told yet: Notifications, under Operate, has the channels.")
            return None
        known = _rule_of(rules, draft.base)
        names = ["/".join((one["namespace"], one["name"])) for one in (*channels, *rotas)]
        names[len(channels) :] = [f"@{name}" for name in names[len(channels) :]]
        chosen: list[str] = st.multiselect(
            "Tell",
            list(dict.fromkeys([*names, *(known or {}).get("channels", [])])),
            (known or {}).get("channels", []),
            **draft.field("tell"),
        )
        if all((one["namespace"], one["name"]) != ("default", "default") for one in rules):
            st.caption("Channels hear of all jobs, as no rule named default says otherwise.")
        elif chosen:
            st.caption("These channels replace those of the rule named default for this job.")
    return chosen


def keep_telling(
    console: Console, before: Mapping[str, Any], job: Mapping[str, Any], chosen: list[str] | None
) -> None:
    """Have the job's rule say what was chosen; `before` is the job as it was."""
    if chosen is None:
        return
    known = _rule_of(console.client.resources("rules"), before)
    is_moved = known is not None and _place(before) != _place(job)
    if known is not None and (is_moved or not chosen):
        console.attempt(partial(console.client.delete_resource, "rules", "/".join(_place(before))))
    if chosen and (known is None or is_moved or known["channels"] != chosen):
        namespace, name = _place(job)
        about = {"jobs": [f"{job['namespace']}/{job['name']}"], "on": ON, "channels": chosen}
        if known and known.get("remind_every"):
            about["remind_every"] = known["remind_every"]
        rule = {"namespace": namespace, "name": name, **about}
        console.attempt(partial(console.client.save_resource, "rules", rule))


def _place(job: Mapping[str, Any]) -> tuple[str, str]:
    """Namespace and name of the rule that a job has of its own."""
    return job["namespace"], f"job.{job['name']}"[:NAME_MAX]


def _rule_of(rules: list[dict[str, Any]], job: Mapping[str, Any]) -> dict[str, Any] | None:
    return next((one for one in rules if (one["namespace"], one["name"]) == _place(job)), None)
