"""The settings that nodes share, so that each behaves like the others when it leads."""

from __future__ import annotations

import json
import os
import re
from typing import Any, Final

from app.config.generated import COMMAND_MODES, PREVIOUS_SECRET, SECRET
from app.config.node import Config
from app.config.section import Section, setting_paths
from app.config.values import FOREVER
from engine.core.durations import format_duration

_PER_NODE: Final = re.compile(
    r"cluster\.(node_id|data_dir|standby)|.*\.(address|listen|peers|.*secret_file|.*memory.*)"
    r"|server\.http\.tls\.(cert|key)_file|logging\..*"
)
"""Settings that are expected to differ between nodes."""
_LOCAL: Final = re.compile(r".*(_file|_folders|\.files|\.socket|\.archive|_users|\.client_auth)")
"""Settings that should agree, but depend on the files or users of a machine."""
BACKUP_FOLDERS: Final = "cluster.backup_folders"
SHARED_ON_REQUEST: Final = (BACKUP_FOLDERS, "cluster.memory_limit")
"""Settings that an administrator can set for all nodes, but that no node copies from another."""
SENSITIVE: Final = (
    *("auth.keys", "auth.oidc.client_secret"),
    *("dispatcher.http.proxy", "notifications.watcher_url"),
)
"""The cluster-wide settings that can contain credentials."""


def cluster_wide_keys() -> list[str]:
    """Return the keys of the settings that an administrator can change for all nodes."""
    # Whether a node may run without logins depends on its own listeners.
    excluded = (COMMAND_MODES, "dispatcher.commands.users", "auth.type", SECRET, PREVIOUS_SECRET)
    return [
        key
        for key in map(".".join, setting_paths(Config))
        if key in SHARED_ON_REQUEST
        or not (_PER_NODE.fullmatch(key) or _LOCAL.fullmatch(key) or key in excluded)
    ]


def cluster_wide_values(config: Config) -> dict[str, Any]:
    """Return the cluster-wide settings that any of a node's sources sets, in their JSON form."""
    values: dict[str, Any] = {}
    for name, section in config.sections.items():
        values |= explicit_settings(section, f"{name}.")
    return {key: json_value(values[key]) for key in cluster_wide_keys() if key in values}


def json_value(value: Any) -> Any:
    """Convert a setting's value to plain types, because msgspec rejects sizes and paths."""
    return json.loads(json.dumps(value, default=os.fspath))


def inherited_settings(config: Config) -> tuple[dict[str, Any], list[str]]:
    """Return the settings to copy, and the keys of those that the operator must set instead.

    The sections of features are not copied, because they may need packages or local services.
    """
    inherited, local = {}, []
    for name, section in config.sections.items():
        for key, value in explicit_settings(section, f"{name}.").items():
            if _PER_NODE.fullmatch(key):
                continue
            if name in Config.model_fields and not _LOCAL.fullmatch(key):
                inherited[key] = json_value(value)
            elif value:
                local.append(key)
    return inherited, local


def explicit_settings(section: Section, prefix: str = "") -> dict[str, Any]:
    """Return the settings that were set in a section, as users write them, with dotted keys."""
    settings: dict[str, Any] = {}
    for name in sorted(section.model_fields_set):
        key = prefix + (type(section).model_fields[name].alias or name)
        value = getattr(section, name)
        if isinstance(value, Section):
            settings |= explicit_settings(value, f"{key}.")
        elif name.endswith("_us") and isinstance(value, int):
            settings[key] = format_duration(value)
        elif name.endswith("_days"):
            settings[key] = FOREVER if value is None else f"{value}d"
        elif isinstance(value, tuple):
            settings[key] = [
                explicit_settings(item) if isinstance(item, Section) else item for item in value
            ]
        elif key != "key_file":  # an entry of `auth.keys` has the file's content in `key`
            settings[key] = value
    return settings
