"""The lines in which `status` and `cluster status` report missing backups and notifications."""

from __future__ import annotations

from typing import TYPE_CHECKING

from app.cli.session import manual_hint
from app.client.errors import ApiError

if TYPE_CHECKING:
    from app.client.api import ApiClient


def safeguard_lines(client: ApiClient) -> list[str]:
    try:
        missing = client.list_missing_safeguards()["missing"]
    except ApiError:  # the caller may not read jobs, or the node is not upgraded yet
        return []
    return [f"{each['message']}; {manual_hint(each['manual'])}" for each in missing]
