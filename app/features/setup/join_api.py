"""The routes that a machine calls before it has credentials. See `protocol.py`."""

from __future__ import annotations

from typing import Final

import msgspec
from fastapi import APIRouter
from starlette.requests import Request
from starlette.responses import Response

from app.api.body import accepts, body_of
from app.api.deps import actor_of, node_of
from app.api.problems import invalid
from app.api.routing import TypedRoute
from app.auth.audit_events import AccessEvent
from app.auth.keys import HASHES
from app.config.certificates import generated_ca
from app.config.generated import CA_KEY, with_changes
from app.config.inheritance import inherited_settings
from app.features.cluster.members import MemberChanges
from app.features.cluster_settings.record import read_values, stored_record
from app.features.cluster_settings.rotation import secret_settings
from app.features.setup.protocol import PATH, SIGNATURE, JoinRequest, JoinResponse, Token
from app.features.setup.tokens import node_urls, open_token, valid_tokens
from app.node.context import NodeContext
from app.node.datadir import KEYS
from app.writes.refused import Refused
from engine.core import limits
from engine.core.clock import SECOND_US
from engine.core.ids import new_request_id
from engine.guard.caller import KEY_NAME_PREFIX, Caller, address_of
from engine.model.kinds import KINDS

router = APIRouter(route_class=TypedRoute, include_in_schema=False)

CLOCK_SKEW_MAX_US: Final = 300 * SECOND_US


@router.get("/ca.crt")
async def read_ca_certificate(request: Request) -> Response:
    """Return the certificate of the generated CA."""
    certificate = generated_ca(node_of(request).config)
    if not certificate:
        raise Refused("NOT_FOUND", "this node does not use a generated certificate")
    return Response(certificate, media_type="application/x-pem-file")


@router.post(PATH)
@accepts(limits.ANONYMOUS_BODY)
async def join_cluster(request: Request) -> Response:
    """Add a node or create a worker's API key, and return what the newcomer needs to start."""
    node, body = node_of(request), await body_of(request)
    signature = request.headers.get(SIGNATURE, "")
    try:
        join = msgspec.json.decode(body, type=JoinRequest)
    except (msgspec.DecodeError, UnicodeDecodeError) as error:
        raise invalid("body", f"cannot be parsed: {error}", "use chronos join") from error
    token = await _authenticate(node, join, body, signature)
    actor = Caller(KEY_NAME_PREFIX + token.name, address=address_of(actor_of(request)))
    if token.role == "node":
        content = token.encrypt(msgspec.json.encode(await _admit_node(node, join, actor)))
    else:
        if join.key_hash:
            await _admit_worker(node, join, actor)
        content = msgspec.json.encode(_public_response(node))
    return Response(content, headers={SIGNATURE: token.sign(content, signature)})


async def _authenticate(node: NodeContext, join: JoinRequest, body: bytes, signature: str) -> Token:
    if not node.control.is_serving() and (problem := node.control.health_problem()):
        raise Refused(problem.code, problem.reason)
    await node.gate.proposer.barrier()  # the token may just have been created or revoked
    stored = valid_tokens(node).get(join.token_name)
    token = await open_token(node, stored) if stored else None
    if join.cluster_id != node.replication.raft.membership.cluster_id:
        reason = "is for another cluster, or is older than a restore or recovery"
    elif token is None:
        reason = "has expired or was revoked"
    elif not token.verify(signature, body) or join.role != token.role:
        reason = "is wrong"
    elif abs(join.sent_us - node.clock.now_us()) > CLOCK_SKEW_MAX_US:
        raise Refused("FORBIDDEN", "the clocks differ by more than 5 minutes; synchronize them")
    else:
        return token
    hint = "create a new one with chronosctl cluster token create"
    raise Refused("FORBIDDEN", f"the token {reason}; {hint}")


async def _admit_node(node: NodeContext, join: JoinRequest, actor: Caller) -> JoinResponse:
    membership = node.replication.raft.membership
    if join.raft_address:
        changes = node.get(MemberChanges)
        membership = await changes.add(
            join.name, join.raft_address, replace=join.replace, awaits_third=join.awaits_third
        )
    elif join.promotes:
        await node.get(MemberChanges).promote(membership.find(join.name))
    action = "add_node" if join.raft_address else "use_join_token"
    node.replication.attempts.note(AccessEvent(action, str(actor), actor.address, join.name))
    response = _public_response(node)
    settings, local_settings = inherited_settings(node.config)
    changes_since_start = await read_values(node, stored_record(node)) | secret_settings(
        *node.replication.settings.secrets
    )
    return msgspec.structs.replace(
        response,
        caller_host=actor.address,
        ca_key=(node.data_dir / CA_KEY).read_text("ascii") if response.ca_certificate else "",
        keyring=(node.data_dir / KEYS).read_text("ascii"),
        membership=membership,
        settings=with_changes(settings, changes_since_start),
        local_settings=local_settings,
    )


async def _admit_worker(node: NodeContext, join: JoinRequest, actor: Caller) -> None:
    names = {worker.name for worker in node.view.workers() if not worker.is_lost}
    if join.name in names and not join.replace:
        hint = "choose another name with --name, or use --replace if that machine is gone"
        raise Refused("CONFLICT", f"there is already a worker named {join.name}; {hint}")
    for key in node.view.resources("key") if join.replace else ():
        if key.own.get("worker") == join.name:
            await node.gate.resources.delete(key, actor=actor, request_id=new_request_id())
    await node.gate.resources.save(
        KINDS["key"],
        {
            "name": f"worker-{join.name[:40].lower()}-{join.key_hash[:8]}",
            "description": f"Worker {join.name}, which joined with {join.token_name}",
            "roles": ["worker"],
        },
        if_version=0,
        actor=actor,
        request_id=new_request_id(),
        own={HASHES: {join.key_hash: ""}, "worker": join.name},
    )


def _public_response(node: NodeContext) -> JoinResponse:
    authority, urls = generated_ca(node.config), node_urls(node)
    has_tls = any(url.startswith("https:") for url in urls)
    return JoinResponse(
        urls=urls, ca_certificate=authority, uses_own_certificates=has_tls and not authority
    )
