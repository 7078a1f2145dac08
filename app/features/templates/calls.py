"""Requests to the template API that the command line and the console share."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from app.client.api import ApiClient
from app.sdk.chronos_client.course import data_of

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

CHECK_TIMEOUT: Final = "30s"
UNCONFIRMED: Final = "unconfirmed"
"""The tag of the templates that could not be confirmed against their vendor's documentation."""


def check_verdict(result: types.TemplateCheck) -> str:
    """Describe the result of a template's check in one line."""
    where = f" on {result['machine']}" if result["machine"] else ""
    return (
        f"The check passed{where}."
        if result["passed"]
        else f"The check failed{where}: {result['error']}"
    )


def split_ref(ref: str) -> tuple[str, str]:
    """Split a template's `category/name` into its category and its name."""
    category, _, name = ref.partition("/")
    return category, name


def export_yaml(
    client: ApiClient, ref: str, namespace: str | None, version: str | None = None
) -> str:
    """Export a template as YAML that can be published."""
    params = {"namespace": namespace, "version": version}
    return client.send("GET", f"/api/v1/templates/{ref}/export", params).text


def publish_yaml(
    client: ApiClient,
    text: str,
    namespace: str | None,
    *,
    dry_run: bool = False,
    idempotency_key: str | None = None,
) -> types.TemplateDetail:
    """Publish a template as YAML text, which the node stores with its comments and layout."""
    response = client.send(
        "POST",
        "/api/v1/templates",
        {"namespace": namespace or None, "dry_run": dry_run},
        key=idempotency_key,
        headers={"Content-Type": "application/yaml"},
        content=text.encode(),
    )
    template: types.TemplateDetail = data_of(response)
    return template
