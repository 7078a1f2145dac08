"""Shows a planned job change to the user, and applies it after confirmation."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final

import typer
import yaml

from app.cli.changes import difference_lines
from app.cli.output import write
from app.cli.session import print_notice, refuse
from app.cli.times import local_time
from app.client.api import ApiClient
from app.client.saving import apply_plan
from engine.core.ids import new_request_id

_VERBS: Final = {"create": ("Create it?", "is created"), "update": ("Change it?", "is changed")}


def confirm_and_apply(client: ApiClient, plan: Mapping[str, Any], *, yes: bool) -> None:
    """Show a plan and apply exactly that plan once the user confirms. Exit if it is refused."""
    for line in plan_lines(plan):
        write(line)
    if not plan["allowed"]:
        for problem in plan["against"]:
            print_notice(
                f"{problem['field']}: {problem['reason']}"
                if problem["field"]
                else problem["reason"]
            )
        refuse("nothing was saved")
    if plan["action"] == "none":
        write(f"{plan['job']} is already up to date")
        return
    question, done = _VERBS[plan["action"]]
    if not yes:
        typer.confirm(question, abort=True)
    job = apply_plan(client, plan, idempotency_key=new_request_id())
    write(f"{job['namespace']}/{job['name']} {done}")


def plan_lines(plan: Mapping[str, Any]) -> Iterator[str]:
    """Yield a plan's document or differences, its fire times, and any policy warnings."""
    if plan["action"] == "create":
        yield yaml.safe_dump(plan["document"], sort_keys=False, allow_unicode=True).rstrip()
    else:
        yield plan["job"]
        if plan["differences"]:
            yield from difference_lines(plan["differences"])
    if preview := plan["preview"]:
        yield f"\n{preview['words']}"
        for fire in preview["next"]:
            yield f"  {local_time(fire['local'])}" + (f"  {fire['held']}" if fire["held"] else "")
        if preview["clock_change"]:
            yield preview["clock_change"]["words"]
    yield from (impact["words"] for impact in (plan["effect"], plan["cost"]) if impact)
    for warning in plan["warnings"]:
        policy = f" (policy {warning['policy_id']})" if warning["policy_id"] else ""
        yield f"warning: {warning['message']}{policy}"
