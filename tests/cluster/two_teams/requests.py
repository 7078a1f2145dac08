"""The requests by which an outsider could read or change a team's data."""

from __future__ import annotations

import itertools
import re
from collections.abc import Iterator
from typing import Any, NamedTuple

from starlette.routing import Route

from app.api.main import describe_app
from app.api.routing import ApiRoute
from engine.model.kinds import KINDS
from tests.cluster.two_teams.setup import FILE, Document, Team

ROUTES = [route for route in describe_app().routes if isinstance(route, Route)]
STREAM = "/api/v1/events"
SEPARATE = (STREAM, "/api/v1/reports/{kind}")
"""Routes tested separately: the stream never ends, and each report starts a process."""
_PARAMETER = re.compile(r"\{(\w+)\}")
_KINDS = {kind.plural: kind for kind in KINDS.values()}


class Request(NamedTuple):
    method: str
    path: str
    body: Any = None


def reads(team: Team) -> Iterator[tuple[Route, list[Request]]]:
    """All other GET routes, without filters and with those that select the team."""
    filters = {
        "namespace": team.name,
        "job": team.ids["job"],
        "job_id": team.ids["job"],
        "q": "canary",
        "pattern": "canary",
        "about": f"job/{team.ids['job']}",
        "target": team.server.url.removeprefix("http://"),
        "other": team.ids["capture"],
    }
    for route in ROUTES:
        if "GET" in (route.methods or ()) and route.path_format not in SEPARATE:
            parameters = route.parameters if isinstance(route, ApiRoute) else ()
            queries = ["", *(f"?{name}={filters[name]}" for name in filters if name in parameters)]
            if route.path_format.endswith(("/files/download", "/files/table", "/folder/download")):
                queries.append(f"?name={FILE}")
            if route.path_format.endswith("/code/changes"):
                queries.append("?from_version=1")
            paths = itertools.product(_paths(route, team), queries)
            yield route, [Request("GET", path + query) for path, query in paths]


def writes_by_path(team: Team) -> Iterator[tuple[Route, list[Request]]]:
    """Every other route whose path names a job, run or resource of the team."""
    for route in ROUTES:
        for method in (route.methods or set()) - {"GET", "HEAD"}:
            if _PARAMETER.search(route.path_format) and "/workers/" not in route.path_format:
                body = {} if getattr(route, "takes_body", False) else None
                yield route, [Request(method, path, body) for path in _paths(route, team)]


def _paths(route: Route, team: Team) -> Iterator[str]:
    """The route's path with each of the team's names and IDs that fit its parameters."""
    ids, path = team.ids, route.path_format
    collection = path.removeprefix("/api/v1/").partition("/")[0]
    by_name = f"{team.name}/known"
    values = {
        "ref": [ids["job"], by_name],
        "execution_id": [ids["job_run"], ids["command_run"], ids["waiting_run"]],
        "other": [ids["failing_run"]],
        "run": [ids["workflow_run"]],
        "node": ["sign"],
        "incident_id": [ids["incident"]],
        "comment_id": [ids["comment"]],
        "identity": [ids["pause"]],
        "capture": [ids["capture"]],
        "code": [ids["ping"]],
        "namespace": [team.name],
        "name": [f"{team.name}-known"],
        "category": ["reporting"],
        "action": ["acknowledge"],
        "extension": ["json"],
        "framework": ["soc2"],
        "form": ["crontab", "kubernetes"] if collection == "exports" else ["curl"],
    }
    if collection == "workflows":
        values["ref"] = [ids["workflow"]]
    elif collection == "jobs" and (
        "/code" in path or "/folder" in path or path.endswith("/results")
    ):
        values["ref"] = [ids["command"]]
    elif collection == "jobs" and "/template" in path:
        values["ref"].append(ids["installed"])
    elif collection == "templates":
        values["name"].append(f"{team.name}-code")
    elif collection in ("teams", "namespaces"):
        values["ref"] = [team.name]
    elif collection in ("users", "keys"):
        values["ref"] = values["name"] = [f"{team.name}-operator"]
    elif collection == "queries":
        values["ref"] = [f"{team.name}/{team.name}-known"]
        values["name"] += values["ref"]
    elif kind := _KINDS.get(collection):
        values["ref"] = values["name"] if kind.is_global else [by_name]
    names = _PARAMETER.findall(path)
    for chosen in itertools.product(*(values.get(name, ["1"]) for name in names)):
        yield path.format(**dict(zip(names, chosen, strict=True)))


def writes_by_body(team: Team, own: Team) -> list[Request]:
    """Requests of a member of `own` whose body or query names the data of `team`."""
    ids, namespace = team.ids, {"namespace": team.name}
    job = {"job": ids["job"]}
    return [
        Request("POST", "jobs?dry_run=true", team.job("new")),
        Request("POST", "jobs/batch?dry_run=true", {"jobs": [team.job("new")]}),
        Request("POST", "jobs/apply?dry_run=true&detail=true", {"jobs": [team.job("known")]}),
        Request("PATCH", f"jobs/{own.name}/known?dry_run=true", namespace),
        Request("POST", "pauses", {"scope": f"job:{ids['failing']}", "for": "1s"}),
        Request("POST", "redrives?dry_run=true", {"executions": [ids["failing_run"]]}),
        Request("POST", "repairs?dry_run=true", {"jobs": [ids["failing"]]}),
        Request("POST", "replay/evaluate", {"execution_id": ids["job_run"]}),
        Request("POST", "assistant/troubleshoot", {"job_id": ids["failing"]}),
        Request("POST", "assistant/plan", {"document": own.job("new"), "job": ids["job"]}),
        Request("POST", "comments", {"about": f"job/{ids['job']}", "text": "Hello"}),
        Request("POST", "secrets/-/move?dry_run=true", {"jobs": [ids["job"]]}),
        Request("POST", f"bins/{own.name}/known/-/captures", job),
        Request("POST", "webhooks/test", namespace | {"url": f"{own.server.url}/test"}),
    ]


def skipping_writes(team: Team) -> list[Request]:
    """Requests that succeed, but leave out what the caller may not use."""
    return [
        Request("POST", "bulk", {"do": "disable", "jobs": [team.ids["job"]]}),
        Request("POST", f"events?namespace={team.name}&type=order.paid", {}),
        Request("POST", "events?type=order.paid", {}),
    ]


def documents(team: Team, own: Team) -> dict[str, Document]:
    """Documents in the namespace of `own` that start, read or use something of `team`."""
    known_job, url = f"{team.name}/known", f"{own.server.url}/crossing"
    identity = {"name": "crossing", "namespace": own.name}

    def job(**fields: Any) -> Document:
        return own.job("crossing", kind="job", **fields)

    def sending(secret: str) -> Document:
        return job(webhook={"url": url, "method": "POST", "body": f"${{secret:{secret}}}"})

    step = {"type": "job", "config": {"job": known_job}}
    report = {"kind": "weekly", "namespace": team.name}
    subscription = identity | {"kind": "subscription", "event_types": ["chronos.*"]}
    return {
        "job": team.job("crossing", kind="job"),
        "secret": sending(known_job),
        "vault": sending(f"{team.name}-known/{team.name}/db#password"),
        "semaphore": job(semaphores=[known_job]),
        "dependency": job(
            schedule="@daily", enabled=False, dependencies={"depends_on": [known_job]}
        ),
        "report": job(dispatch={"type": "report", "report": report}),
        "workflow": identity | {"kind": "workflow", "nodes": {"step": step}},
        "trigger": identity | {"kind": "trigger", "job": known_job, "event_types": ["crossing"]},
        "subscription": subscription | {"namespaces": [team.name], "url": url},
        "connection": subscription | {"connection": known_job, "topic": "/crossing"},
        "rule": identity | {"kind": "rule", "jobs": [f"{team.name}/*"], "channels": ["known"]},
        "scaler": identity | {"kind": "scaler", "namespaces": [team.name]},
    }


def cluster_documents(team: Team, own: Team) -> dict[str, Document]:
    """Documents outside of namespaces by which `own` would gain access to `team`."""
    selection = {"name": "crossing", "namespaces": [team.name]}
    url = f"{own.server.url}/crossing"
    return {
        "plugin": selection | {"kind": "plugin", "module": own.ids["module"]},
        "placement": selection | {"kind": "placement"},
        "repository": selection | {"kind": "repository", "url": url},
        "team": selection | {"kind": "team", "members": {f"{own.name}-viewer": "admin"}},
        "region": {"kind": "region", "name": "crossing", "connection": f"{own.name}/known"},
        "cluster": {"kind": "cluster", "name": "crossing", "connection": f"{own.name}/known"},
        "baseline": {
            "kind": "baseline",
            "name": "crossing",
            "documents": [team.job("crossing", kind="job")],
        },
        "key": selection | {"kind": "key", "roles": ["viewer"]},
        "channel": {"kind": "channel", "name": "crossing", "namespace": "default", "address": url},
    }
