"""A valid request for every route that needs a caller, collected from the features.

`tests/features/NAME/cases.py` may define:

* `CASES`: a `Case` for each route, by the name of the route.
* `WITHOUT_INPUT`: the names of routes that are called without parameters and without a body.
* `RESOURCES`: a valid document of each kind that the feature adds.
* `PAGES`: console pages with their URL parameters, which `test_all_pages.py` opens.

Words that begin with `$` are placeholders, which `data.py` replaces.
"""

from __future__ import annotations

from importlib import import_module
from typing import Any

from engine.model.kinds import KINDS, Kind
from tests.kit.cluster import ROOT
from tests.kit.routes.requests import POLICY, Case

MODULES = [
    import_module(f"tests.features.{path.parent.name}.cases")
    for path in sorted(ROOT.glob("tests/features/*/cases.py"))
]

RESOURCES: dict[str, dict[str, Any]] = {
    "attestation": {"deed": "restore", "done_on": "2026-01-01", "evidence": "A ticket."},
    "backup": {"place": "$folder/$new_name"},
    "baseline": {"documents": [{"kind": "semaphore", "name": "database"}]},
    "bin": {},
    "budget": {"amount": 10},
    "channel": {"address": "$url"},
    "chat": {"service": "slack", "secret": "signing-secret"},
    "cluster": {"connection": "default/$resource:connection"},
    "connection": {"url": "$url"},
    "depot": {"place": "$folder/$new_name"},
    "discussion": {"about": "job/$job"},
    "exception": {
        "policy": "$resource:policy",
        "about": ["report-*"],
        "reason": "A migration.",
        "owner": "ann",
        "until": "2200-01-01T00:00:00Z",
    },
    "experiment": {"fault": "fails", "jobs": ["none-*"]},
    "hold": {"reason": "A lawsuit.", "namespaces": ["default"]},
    "key": {"roles": ["viewer"]},
    "namespace": {},
    "placement": {"namespaces": ["nowhere"]},
    "plugin": {"module": "$module", "enabled": False},
    "policy": POLICY,
    "query": {"sql": "SELECT 1"},
    "rate": {"call": 0.01},
    "region": {"connection": "default/$resource:connection"},
    "report": {"queries": ["runs-by-day"]},
    "repository": {"url": "$url/jobs.git"},
    "retention": {},
    "role": {"permissions": ["job:read"]},
    "rota": {"channels": ["$resource:channel"], "since": "2026-01-01"},
    "rule": {"jobs": ["default/*"]},
    "scaler": {},
    "schema": {"event_types": ["invoice.*"], "definition": {"type": "object"}},
    "secret": {"value": "hunter2-hunter2"},
    "semaphore": {},
    "subscription": {"event_types": ["chronos.job.failed"], "url": "$url"},
    "target": {"address": "$new_name.test:443"},
    "team": {"namespaces": ["nowhere"]},
    "trigger": {"job": "$job", "event_types": ["order.*"]},
    "user": {},
    "vault": {"provider": "vault", "url": "$url", "password": "token", "namespaces": ["nowhere"]},
}
"""A valid document of each kind, without its name. These kinds remain if a feature is deleted."""


def _cases_of(kind: Kind) -> dict[str, Case]:
    """The routes that every kind has."""
    name, document = kind.name, RESOURCES[kind.name]
    shared, new = (
        f"{kind.plural}/${placeholder}:{name}" for placeholder in ("resource", "new_resource")
    )
    shared = new if name == "retention" else shared  # a new one replaces it
    options: dict[str, Any] = {"is_global": kind.is_global, "also_needs": kind.guard}
    # A channel in `default` can receive the alerts of all namespaces.
    saving: dict[str, Any] = options | {"is_global": kind.is_global or name == "channel"}
    return {
        f"list_{kind.plural}": Case(kind.plural),
        f"create_{name}": Case(
            kind.plural, {kind.identity: f"$new_name:{name}"} | document, **saving
        ),
        f"read_{name}": Case(shared, **options),
        f"update_{name}": Case(shared, document, **saving),
        f"patch_{name}": Case(shared, {}, **saving),
        f"delete_{name}": Case(new, **options),
        f"list_{name}_versions": Case(f"{shared}/-/versions", **options),
        f"read_{name}_version": Case(f"{shared}/-/versions/1", **options),
        f"roll_back_{name}": Case(f"{shared}/-/rollback/1", **saving),
    }


def _merged(attribute: str) -> dict[str, Any]:
    tables = (getattr(module, attribute, {}) for module in MODULES)
    return {name: value for table in tables for name, value in table.items()}


RESOURCES |= _merged("RESOURCES")
CASES: dict[str, Case] = {
    name: case for kind in KINDS.values() for name, case in _cases_of(kind).items()
} | _merged("CASES")
WITHOUT_INPUT = tuple(name for module in MODULES for name in getattr(module, "WITHOUT_INPUT", ()))
