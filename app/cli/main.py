"""`chronosctl`: the client of a cluster's REST API.

Exit codes: 0 done, 1 refused or failed, 2 wrong usage, 3 not reachable.
"""

from __future__ import annotations

from importlib import import_module
from typing import Any, Final

import typer
from typer.core import TyperGroup
from typer.main import get_command, get_group

from app.cli.files import Encoding, remember_encoding
from app.cli.session import ApiKey, Confirmed, Url, store_client_options
from app.cli.version import VersionOption

GROUPS: Final = {
    "Start": {
        "job": "jobs.app",
        "login": "login.login",
        "logout": "login.logout",
        "search": "search.search",
        "manual": "search.manual",
        "demo": "demo.demo",
        "import": "imports.app",
    },
    "Jobs and resources": {
        "apply": "kinds.apply",
        "diff": "kinds.diff",
        "get": "kinds.get",
        "edit": "editing.edit",
        "history": "kind_versions.history",
        "rollback": "kind_versions.rollback",
        "canary": "canaries.app",
        "delete": "kinds.delete",
        "explain": "kinds.explain",
    },
    "Operate": {
        "bulk": "bulk.app",
        "execution": "executions.app",
        "workflow": "workflows.app",
        "dead-letter": "dead_letters.app",
        "events": "events.events",
        "trigger": "sent_events.triggers",
        "event": "sent_events.app",
        "subscription": "subscriptions.app",
        "timeline": "views.timeline",
        "calendar": "views.calendar",
        "why": "pauses.why",
        "missed": "backfills.missed",
        "backfill": "backfills.app",
        "pause": "pauses.pause",
        "resume": "pauses.resume",
        "pauses": "pauses.pauses",
        "replay": "replay.app",
        "debug": "debug.debug",
        "watch": "pings.watch",
        "exec": "pings.execute",
        "channel": "incidents.channels",
        "rule": "incidents.rules",
        "rota": "incidents.rotas",
        "incident": "incidents.app",
        "comment": "comments.app",
        "target": "targets.app",
        "cluster": "cluster.app",
        "fleet": "fleet.app",
        "baseline": "baselines.app",
        "region": "regions.app",
        "placement": "regions.placements",
        "worker": "workers.app",
    },
    "Build": {
        "ask": "assistant.ask",
        "suggest": "assistant.suggest",
        "mcp": "mcp.mcp",
        "template": "templates.app",
        "secret": "secrets.app",
        "connection": "connections.app",
        "vault": "vaults.app",
        "calendars": "calendars.app",
        "repository": "repositories.app",
        "backup": "backups.app",
        "depot": "depots.app",
        "experiment": "experiments.app",
        "scaler": "capacity.scalers",
        "studio": "studio.app",
        "plugin": "plugins.app",
    },
    "Understand": {
        "finding": "findings.app",
        "forecast": "forecasts.forecast",
        "risk": "forecasts.risk",
        "batch": "forecasts.batch",
        "capacity": "capacity.app",
        "model": "forecasts.models",
        "troubleshoot": "assistant.troubleshoot",
        "advice": "advice.advice",
        "balance": "advice.balance",
        "sql": "sql.sql",
        "query": "sql.app",
        "cost": "costs.app",
        "report": "reports.app",
        "export": "reports.export",
    },
    "Govern": {
        "auth": "access.app",
        "key": "keys.app",
        "owner": "owners.app",
        "quota": "shares.quotas",
        "semaphore": "shares.semaphores",
        "policy": "policies.app",
        "exception": "policies.exceptions",
        "audit": "audit.app",
        "hold": "holds.app",
        "compliance": "compliance.compliance",
    },
}
"""By heading of the help: a command's group or function, by its place under `app.cli.commands`.

Most headings are those of the console's menu.
"""
COMMANDS: Final = {name: place for group in GROUPS.values() for name, place in group.items()}
_HEADINGS: Final = {name: heading for heading, group in GROUPS.items() for name in group}


class Commands(TyperGroup):
    """Imports a command when it is asked for, so that the program starts without the others."""

    def list_commands(self, ctx: Any) -> list[str]:
        """The names, in the order of the help."""
        return list(COMMANDS)

    def get_command(self, ctx: Any, cmd_name: str) -> Any:
        """The command of that name; None if there is none."""
        if cmd_name not in COMMANDS:
            return None
        module, _, attribute = COMMANDS[cmd_name].partition(".")
        found = getattr(import_module(f"app.cli.commands.{module}"), attribute)
        if isinstance(found, typer.Typer):
            command: Any = get_group(found)
        else:
            alone = typer.Typer(add_completion=False)
            alone.command()(found)
            command = get_command(alone)
        command.name = cmd_name
        command.rich_help_panel = _HEADINGS[cmd_name]
        return command


app = typer.Typer(
    cls=Commands,
    name="chronosctl",
    help="Talk to a Chronos cluster.",
    no_args_is_help=True,
    add_completion=False,
    pretty_exceptions_enable=False,
)


@app.callback()
def root(
    context: typer.Context,
    url: Url = None,
    api_key: ApiKey = None,
    confirmed: Confirmed = False,
    encoding: Encoding = "",
    version: VersionOption = False,
) -> None:
    """Talk to a Chronos cluster."""
    store_client_options(context, url, api_key, confirmed)
    remember_encoding(encoding)


def main() -> None:
    """The program `chronosctl`."""
    app()


if __name__ == "__main__":
    main()
