"""Lists the resource kinds that users can define, with the schema of each."""

from __future__ import annotations

from collections import Counter
from functools import cache
from typing import Any

from fastapi import Depends
from pydantic import BaseModel
from starlette.requests import Request

from app.api.deps import confirm_read, services_of
from app.api.problems import Reply, fetched
from app.api.resource_schemas import KindOfThing, Kinds, UnknownKind
from app.api.routing import ApiRouter
from engine.model.kinds import KINDS

router = ApiRouter(prefix="/api/v1", needs="", tags=["kinds"], dependencies=[Depends(confirm_read)])


@cache  # the console lists the kinds whenever it opens a page with tabs
def _schema_of(spec: type[BaseModel]) -> dict[str, Any]:
    return spec.model_json_schema()


@router.get("/kinds")
async def list_kinds(request: Request) -> Reply[Kinds]:
    """List the resource kinds, each with the JSON Schema of its fields.

    Kinds that only newer nodes support are listed under `unknown`. Their resources are kept, and
    can be viewed on those nodes.
    """
    totals = Counter(resource.kind for resource in services_of(request).view.resources())
    kinds: list[KindOfThing] = [
        {
            "name": kind.name,
            "plural": kind.plural,
            "about": kind.description,
            "is_global": kind.is_global,
            "total": totals.pop(kind.name, 0),
            "schema": _schema_of(kind.spec),
        }
        for kind in sorted(KINDS.values(), key=lambda kind: kind.plural)
    ]
    unknown: list[UnknownKind] = [
        {"name": name, "total": total} for name, total in sorted(totals.items())
    ]
    return fetched(request, {"kinds": kinds, "unknown": unknown})
