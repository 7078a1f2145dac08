"""What legal holds keep, as the retention asks it."""

from __future__ import annotations

from engine.guard.caller import OF_KEYS
from engine.history.retention import Held
from engine.state.rules.audit import HOLD
from engine.state.view import View


def held(view: View) -> Held:
    """All holds together; what people did by keys of their own is theirs."""
    bodies = [one.body for one in view.resources(HOLD)]

    def named(field: str) -> tuple[str, ...]:
        return tuple(sorted({name for body in bodies for name in body.get(field, ())}))

    people = named("people")
    keys = [one.name for one in view.resources("key") if one.body.get("owner") in people]
    return Held(
        namespaces=named("namespaces"),
        jobs=named("jobs"),
        people=tuple(dict.fromkeys((*people, *(f"{OF_KEYS}{one}" for one in keys)))),
        open_runs=tuple(view.flows()),
    )
