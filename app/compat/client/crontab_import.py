"""The released import path `app.client.crontab_import`, whose functions take the legacy client."""

from collections.abc import Iterator, Sequence
from typing import Final

from app.features.imports import crontab_jobs
from app.features.imports.importers.crontab.commands import CommandRunner
from app.features.imports.importers.crontab.rows import Row

from .client import Client

BATCH: Final = crontab_jobs.BATCH


def present_jobs(client: Client, namespace: str) -> dict[str, str]:
    return crontab_jobs.present_jobs(client._api, namespace)


def over_ssh(client: Client) -> dict[str, CommandRunner]:
    return crontab_jobs.over_ssh(client._api)


def create_jobs(client: Client, rows: Sequence[Row]) -> Iterator[list[tuple[Row, str]]]:
    return crontab_jobs.create_jobs(client._api, rows)
