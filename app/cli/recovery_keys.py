"""Creates and shows the recovery key of a backup."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING

from app.cli.session import print_notice

if TYPE_CHECKING:
    from app.client.api import ApiClient
    from app.sdk.chronos_client import types


def describe_recovery_key(subject: str, key: str) -> str:
    return (
        f"recovery key of {subject}: {key}\n"
        "store it away from the cluster and its backups: it is shown only once, and a restore "
        "needs it for secrets and passwords"
    )


def show_keys_of_new_backups(client: ApiClient, results: Iterable[types.AppliedDocument]) -> None:
    """Give each backup that was just created its recovery key."""
    for result in results:
        if (result["kind"], result["result"]) == ("backup", "created"):
            key = client.backups.create_recovery_key(result["name"])["recovery_key"]
            print_notice(describe_recovery_key(f"the backup {result['name']}", key))
