"""The write behind the `set` commands, which update a resource or create it."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from app.client.client import Client
from app.client.errors import ApiError


def set_resource(client: Client, plural: str, ref: str, fields: Mapping[str, Any]) -> Any:
    """Set the given fields of a resource, creating it if it does not exist, and return it."""
    try:
        return client.api.request("PATCH", f"/api/v1/{plural}/{ref}", document=fields)
    except ApiError as error:
        if error.code != "NOT_FOUND":
            raise
    namespace, _, name = ref.rpartition("/")
    document = {"name": name, "namespace": namespace or "default", **fields}
    return client.api.request("POST", f"/api/v1/{plural}", document=document)
