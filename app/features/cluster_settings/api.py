"""Routes for the cluster-wide settings and the Raft secret."""

from __future__ import annotations

from difflib import get_close_matches
from typing import Any

from pydantic import Field
from starlette.requests import Request

from app.api.body import read_model
from app.api.deps import Key, actor_of, node_of
from app.api.envelope import ApiModel, ResponseModel, errors, json_body
from app.api.problems import Reply, answer, fetched, invalid
from app.api.routing import ApiRouter
from app.auth.audit_events import AccessEvent
from app.config.inheritance import cluster_wide_keys
from app.features.cluster_settings.preflight import PATH, Change, check_on_all_nodes
from app.features.cluster_settings.record import (
    changed_record,
    settings_reports,
    stored_record,
)
from app.features.cluster_settings.rotation import SecretRotation
from app.node.context import NodeContext
from app.node.node_settings import secret_hash
from app.writes.refused import Refused, forbidden
from engine.guard.caller import access_of, address_of
from engine.guard.need import Need
from engine.model.credentials.redaction import HIDDEN
from engine.state.messages.resources import ApplyResources

router = ApiRouter(prefix="/api/v1/cluster", needs="admin:cluster", tags=["cluster"])


class ClusterSettingsChange(ApiModel):
    """Changes to the cluster-wide settings, which are applied together."""

    settings: dict[str, Any] = Field(min_length=1)
    """The new values by dotted key. Null unsets a setting."""


class ClusterSetting(ResponseModel):
    """A cluster-wide setting."""

    key: str
    value: Any
    """The cluster's value, or null if it has none. Secrets are redacted."""
    nodes: dict[str, Any]
    """The value that each responding node runs with: null for the default, a hash for a secret."""


class ClusterSettingList(ResponseModel):
    """The cluster-wide settings that the cluster or any node sets."""

    settings: list[ClusterSetting]


class RaftSecretRotation(ResponseModel):
    """The progress of a rotation of the Raft secret."""

    step: str
    """`accept`, `use` or `forget`. It is empty if no rotation is in progress."""
    waiting_for: list[str]
    """The nodes that have not taken this step yet."""


@router.get("/settings")
async def list_cluster_settings(request: Request) -> Reply[ClusterSettingList]:
    """List the cluster-wide settings, and the values that the nodes run with."""
    return fetched(request, _settings(node_of(request)))


@router.patch(
    "/settings", responses=errors(400, 409, 503), openapi_extra=json_body(ClusterSettingsChange)
)
async def change_cluster_settings(request: Request, key: Key) -> Reply[ClusterSettingList]:
    """Set or unset cluster-wide settings. They include logins, so this requires every permission.

    Each node applies them at its next start, unless its own configuration overrides them.
    """
    node, actor = node_of(request), actor_of(request)
    changes = (await read_model(request, ClusterSettingsChange)).settings
    if not access_of(actor).is_full:
        raise forbidden(actor, Need("*"), "change the cluster's settings")
    for name, value in changes.items():
        _check_setting(name, value)
    await node.gate.proposer.barrier()
    if node.gate.proposer.earlier_result(key) is None:
        record = await changed_record(node, changes)
        await check_on_all_nodes(node, Change(record))
        await node.gate.proposer.propose(ApplyResources(save=(record,)), actor, key)
    return answer(_settings(node))


@router.get("/secret/rotation")
async def get_secret_rotation(request: Request) -> Reply[RaftSecretRotation]:
    """Return the progress of the rotation of the Raft secret."""
    return fetched(request, _rotation(node_of(request)))


@router.post("/secret/rotation", status_code=202, responses=errors(409, 503))
async def rotate_cluster_secret(request: Request) -> Reply[RaftSecretRotation]:
    """Begin to replace the Raft secret, unless that is in progress. All nodes must be up."""
    node, actor = node_of(request), actor_of(request)
    await node.gate.proposer.barrier()
    if not node.replication.raft.membership.rotation:
        change = Change(secret_hash=secret_hash(node.replication.settings.secrets[0]))
        if absent := await check_on_all_nodes(node, change):
            raise Refused(
                "CONFLICT", f"these nodes are down: {', '.join(absent)}; start or remove them first"
            )
        await (
            node.get(SecretRotation).start()
            if node.leader.is_here
            else node.leader.request("PUT", PATH)
        )
        node.replication.attempts.note(
            AccessEvent("rotate_raft_secret", str(actor), address_of(actor))
        )
        await node.gate.proposer.barrier()
    return answer(_rotation(node), 202)


def _check_setting(key: str, value: Any) -> None:
    if key not in (keys := cluster_wide_keys()):
        guess = "".join(f"did you mean {near}? " for near in get_close_matches(key, keys, 1, 0.85))
        hint = f"{guess}set addresses, most paths, commands, auth.type and features on each node"
        raise invalid(key, "is not a cluster-wide setting", hint)
    if value == HIDDEN:
        raise invalid(key, "is redacted", "provide the actual value")
    entries = value if key == "auth.keys" and isinstance(value, list) else ()
    if any(isinstance(entry, dict) and "key_file" in entry for entry in entries):
        raise invalid(key, "names a file, which other machines may lack", "use key instead")


def _settings(node: NodeContext) -> ClusterSettingList:
    record, reports = stored_record(node), settings_reports(node)
    values = record.body | dict.fromkeys(record.sealed, HIDDEN)
    return {
        "settings": [
            {
                "key": key,
                "value": values.get(key),
                "nodes": {name: report.values.get(key) for name, report in reports.items()},
            }
            for key in cluster_wide_keys()
            if values.get(key) is not None
            or any(key in report.values for report in reports.values())
        ]
    }


def _rotation(node: NodeContext) -> RaftSecretRotation:
    membership = node.replication.raft.membership
    return {
        "step": membership.rotation,
        "waiting_for": node.get(SecretRotation).waiting_for(membership),
    }
