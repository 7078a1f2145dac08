"""The plan of a job as a person reads it before they say yes; and carried out."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final

import typer
import yaml

from app.cli.changes import difference_lines
from app.cli.output import write
from app.cli.session import refuse, say
from app.client.client import Client
from engine.core.ids import new_request_id

Json = dict[str, Any]
_VERBS: Final = {"create": ("Create it?", "is created"), "update": ("Change it?", "is changed")}


def decide(client: Client, plan: Json, *, yes: bool) -> None:
    """Show a plan and, once a person agrees, write exactly that; ends where it is refused."""
    for line in plan_lines(plan):
        write(line)
    if not plan["allowed"]:
        for one in plan["against"]:
            say(f"{one['field']}: {one['reason']}" if one["field"] else one["reason"])
        refuse("nothing is written")
    if plan["action"] == "none":
        write(f"{plan['job']} is so already")
        return
    question, done = _VERBS[plan["action"]]
    if not yes:
        typer.confirm(question, abort=True)
    made = client.carry_out_plan(plan, idempotency_key=new_request_id())
    write(f"{made['namespace']}/{made['name']} {done}")


def plan_lines(plan: Json) -> Iterator[str]:
    """What would be written, what would differ, when it would run, and what policies say."""
    if plan["action"] == "create":
        yield yaml.safe_dump(plan["document"], sort_keys=False, allow_unicode=True).rstrip()
    else:
        yield plan["job"]
        if plan["differences"]:
            yield from difference_lines(plan["differences"])
    if preview := plan["preview"]:
        yield f"\n{preview['words']}"
        for fire in preview["next"]:
            yield f"  {fire['local']}" + (f"  {fire['held']}" if fire["held"] else "")
        if preview["clock_change"]:
            yield preview["clock_change"]["words"]
    yield from (one["words"] for one in (plan["effect"], plan["cost"]) if one)
    for one in plan["warnings"]:
        policy = f" (policy {one['policy_id']})" if one["policy_id"] else ""
        yield f"warning: {one['message']}{policy}"
