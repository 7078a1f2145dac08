"""The replicated record of the cluster-wide settings, which have dotted keys.

A setting that was unset stays in the record as None. That also removes it from a node that is down,
or that copied it when it joined.
"""

from __future__ import annotations

import json
import os
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from msgspec.structs import replace

from app.config.generated import generated_settings
from app.config.inheritance import (
    BACKUP_FOLDERS,
    SENSITIVE,
    cluster_wide_keys,
    explicit_settings,
    inherited_settings,
    json_value,
)
from app.config.load import Config, load_config, parse_sections
from app.features.cluster_settings import RECORD
from app.node.context import NodeContext
from app.node.node_settings import SettingsReport
from engine.core.errors import InvalidDocument, Problem
from engine.model.resource import CLUSTER_SETTINGS, Resource
from engine.state.messages.resources import Draft


def stored_record(node: NodeContext) -> Resource:
    empty = Resource(kind=CLUSTER_SETTINGS, namespace="", name="default", body={}, version=0)
    return node.view.resource(RECORD) or empty


async def read_values(node: NodeContext, record: Resource | Draft) -> dict[str, Any]:
    """Return a record's settings, except those that this node does not know or cannot decrypt."""
    if node.keyring.is_missing_key(record.sealed.values()):
        await node.keyring.fetch()
    values = record.body | {
        key: json.loads(node.keyring.decrypt(text, f"{RECORD}.{key}"))
        for key, text in record.sealed.items()
        if not node.keyring.is_missing_key([text])  # which has its own alarm
    }
    return {key: values[key] for key in cluster_wide_keys() if key in values}


async def changed_record(node: NodeContext, changes: Mapping[str, Any]) -> Draft:
    """Return the next version of the record, with its secrets encrypted.

    Raises:
        InvalidDocument: a value is invalid, even if every present node overrides it.
    """
    record = stored_record(node)
    body = {**record.body, **changes}
    sealed = {key: text for key, text in record.sealed.items() if key not in changes}
    values = await read_values(node, replace(record, body=body, sealed=sealed))
    for name, section in parse_sections(inherited_settings(node.config)[0] | values):
        parsed = explicit_settings(section, f"{name}.")
        body |= {key: json_value(parsed[key]) for key in changes if key in parsed}
    for key in SENSITIVE:
        if body.get(key) is not None:
            await node.keyring.ready()
            sealed[key] = node.keyring.seal(json.dumps(body.pop(key)), f"{RECORD}.{key}")
    return Draft(
        kind=record.kind,
        namespace="",
        name=record.name,
        body=body,
        sealed=sealed,
        if_version=record.version,
    )


def config_after_restart(node: NodeContext, changes: Mapping[str, Any]) -> Config:
    """Return the settings that a node would start with, after changes to its generated ones.

    Raises:
        InvalidDocument: it would not start.
    """
    for folder in changes.get(BACKUP_FOLDERS) or ():
        _check_backup_folder(node, folder)
    generated = {**generated_settings(node.data_dir), **changes}
    return load_config(node.config.file, node.config.flags, generated=generated)


def _check_backup_folder(node: NodeContext, folder: str) -> None:
    """Refuse a folder through which a backup could change the node's own log and keys."""
    path, data_dir = Path(os.path.realpath(folder)), node.data_dir.resolve()
    if not os.path.isabs(folder):
        reason = f"{folder} is not an absolute path"
    elif path.is_relative_to(data_dir) or data_dir.is_relative_to(path):
        reason = f"{folder} overlaps the data directory {data_dir}"
    else:
        return
    raise InvalidDocument([Problem(BACKUP_FOLDERS, reason, "use a folder such as /mnt/backups")])


def settings_reports(node: NodeContext) -> dict[str, SettingsReport]:
    """Return the reports of this node and of the peers that respond, by node ID."""
    reports = {name: report.settings for name, report in node.tasks.reports.items()}
    reports[node.id] = node.replication.settings.report()
    return {name: report for name, report in sorted(reports.items()) if report}
