"""Writes that choose between creating and updating, for `chronosctl` and the console."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from app.client.api import ApiClient
from app.client.errors import ApiError

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


def create_or_replace(
    client: ApiClient,
    plural: str,
    document: Mapping[str, Any],
    *,
    idempotency_key: str | None = None,
) -> Any:
    """Create a resource of any kind, or replace it if it exists, and return it."""
    name = str(document.get("id") or document.get("name"))
    ref = "/".join(filter(None, (document.get("namespace"), name)))
    path = f"/api/v1/{plural}"
    try:
        return client.request("PUT", f"{path}/{ref}", document=document, key=idempotency_key)
    except ApiError as error:
        if error.code != "NOT_FOUND":
            raise
        return client.request("POST", path, document=document, key=idempotency_key)


def set_resource(client: ApiClient, plural: str, ref: str, fields: Mapping[str, Any]) -> Any:
    """Set the given fields of a resource, creating it if it does not exist, and return it."""
    try:
        return client.request("PATCH", f"/api/v1/{plural}/{ref}", document=fields)
    except ApiError as error:
        if error.code != "NOT_FOUND":
            raise
    namespace, _, name = ref.rpartition("/")
    document = {"name": name, "namespace": namespace or "default", **fields}
    return client.request("POST", f"/api/v1/{plural}", document=document)


def apply_plan(
    client: ApiClient, plan: Mapping[str, Any], *, idempotency_key: str | None = None
) -> types.Job | types.EditedJob:
    """Create or change a job as planned. Fails if the job has changed since it was planned."""
    if plan["action"] == "create":
        return client.jobs.create(plan["document"], idempotency_key=idempotency_key)
    return client.jobs.patch(
        plan["job_id"], plan["document"], if_match=plan["version"], idempotency_key=idempotency_key
    )
