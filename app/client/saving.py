"""Writes that choose between creating and updating, for `chronosctl` and the console."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from app.client.client import Client
from app.client.errors import ApiError

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


def create_or_replace(
    client: Client, plural: str, document: Mapping[str, Any], *, idempotency_key: str | None = None
) -> Any:
    """Create a resource of any kind, or replace it if it exists, and return it."""
    name = str(document.get("id") or document.get("name"))
    ref = "/".join(filter(None, (document.get("namespace"), name)))
    path = f"/api/v1/{plural}"
    try:
        return client.api.request("PUT", f"{path}/{ref}", document=document, key=idempotency_key)
    except ApiError as error:
        if error.code != "NOT_FOUND":
            raise
        return client.api.request("POST", path, document=document, key=idempotency_key)


def apply_plan(
    client: Client, plan: Mapping[str, Any], *, idempotency_key: str | None = None
) -> types.Job | types.EditedJob:
    """Create or change a job as planned. Fails if the job has changed since it was planned."""
    if plan["action"] == "create":
        return client.api.jobs.create(plan["document"], idempotency_key=idempotency_key)
    return client.api.jobs.patch(
        plan["job_id"], plan["document"], if_match=plan["version"], idempotency_key=idempotency_key
    )
