"""Uploads and downloads of job files, for the command line and the console."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING

from app.client.api import ApiClient
from app.sdk.chronos_client.course import data_of

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


def import_jobs(
    client: ApiClient,
    system: str,
    data: bytes,
    options: Mapping[str, object],
    idempotency_key: str | None = None,
) -> types.ImportReport:
    """Create jobs from another scheduler's export.

    Args:
        client: sends the request.
        system: the name of the source system, such as `kubernetes`.
        data: the exported file, or a tar archive of a directory.
        options: the API's query parameters, such as `namespace` and `dry_run`. Empty values are
            left out, so that the node's defaults apply.
        idempotency_key: identifies the request, so that a retry is not applied twice.
    """
    params = {name: value for name, value in options.items() if value}
    if system == "crontab" and "direct" in options:  # leaving it out would let the node choose
        params["direct"] = options["direct"]
    response = client.send(
        "POST",
        f"/api/v1/imports/{system}",
        params,
        key=idempotency_key,
        headers={"Content-Type": "application/octet-stream"},
        content=data,
    )
    report: types.ImportReport = data_of(response)
    return report


def ssh_users(client: ApiClient) -> dict[str, str]:
    """Return the login user of each SSH connection, by `namespace/name`."""
    return {
        f"{connection['namespace']}/{connection['name']}": connection["username"]
        for connection in client.connections.list()
        if connection["url"].startswith("ssh:")
    }


def export_jobs(client: ApiClient, form: str, namespace: str | None) -> bytes:
    """Export jobs as a crontab (`crontab`) or as Kubernetes CronJobs (`kubernetes`)."""
    return client.send("GET", f"/api/v1/exports/{form}", {"namespace": namespace}).content
