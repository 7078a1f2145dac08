"""Reads the options of an import from its query parameters."""

from __future__ import annotations

from typing import Annotated

from fastapi import Query

from app.api.problems import invalid
from app.features.imports.importers.crontab.options import CrontabOptions, Kind
from app.features.imports.importers.placement import JobPlacement


def run_location(
    here: Annotated[bool, Query(description="Run imported commands on the leader node.")] = False,
    host: Annotated[
        str, Query(description="Run imported commands on the worker with the label `host=...`.")
    ] = "",
    connection: Annotated[
        str,
        Query(
            description=(
                "The connection that imported jobs use: to a cluster or cloud, or to an SSH host "
                "for commands."
            )
        ),
    ] = "",
    user: Annotated[
        str, Query(description="The user to run commands as, if the source does not specify one.")
    ] = "",
) -> JobPlacement:
    """Read from the query parameters where imported jobs should run."""
    chosen = [
        name
        for name, value in (("here", here), ("host", host), ("connection", connection))
        if value
    ]
    if len(chosen) > 1:
        raise invalid(chosen[0], f"cannot be combined with {chosen[1]}", "keep one of them")
    labels = {"host": host} if host else {}
    return JobPlacement(connection=connection, labels=labels, user=user, is_here=here)


def crontab_options(
    kind: Annotated[
        Kind | None,
        Query(
            description=(
                "For crontabs: `system` if each line has a user before its command, or else "
                "`user`. By default, a file's path determines it."
            )
        ),
    ] = None,
    direct: Annotated[
        bool,
        Query(
            description=(
                "For crontabs: turn single curl or wget commands into HTTP jobs. If it is left "
                "out, they are turned only if the caller or the node may not run commands."
            )
        ),
    ] = False,
    url_template: Annotated[
        str, Query(description="For crontabs: a URL that jobs call instead of running commands.")
    ] = "",
    method: Annotated[str, Query(description="For crontabs: the HTTP method of those calls.")] = "",
    timeout: Annotated[str, Query(description="For crontabs: the timeout of each job.")] = "",
    window: Annotated[
        str, Query(description="For crontabs: how long after its fire time each job may start.")
    ] = "",
    default_timezone: Annotated[
        str,
        Query(
            description=(
                "For crontabs: like `timezone`, but jobs from an earlier import keep their zone."
            )
        ),
    ] = "",
    cronie: Annotated[
        bool, Query(description="For crontabs: read folders as cronie does.")
    ] = False,
    upgrade: Annotated[
        bool,
        Query(
            description="For crontabs: give all jobs `as_cron`, `mail_output` and no `max_wait`."
        ),
    ] = False,
    path: Annotated[
        str,
        Query(
            description=(
                "For crontabs: the `PATH` that the machine's cron gives to lines without one. With "
                "`cronie`, they also get `USER`. If it is left out, existing jobs keep both."
            )
        ),
    ] = "",
) -> CrontabOptions:
    """Read the options that apply only to crontabs from the query parameters."""
    return CrontabOptions(
        kind=kind,
        direct=direct,
        url_template=url_template,
        method=method,
        timeout=timeout,
        window=window,
        default_timezone=default_timezone,
        cronie=cronie,
        upgrade=upgrade,
        path=path,
    )
