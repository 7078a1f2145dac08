"""The routes that erase a person and redact a text."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from fastapi import Depends
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.body import read_model
from app.api.deps import (
    Key,
    actor_of,
    confirm_read,
    node_of,
    node_services,
)
from app.api.envelope import errors, json_body
from app.api.problems import Refusal, Reply, answer, invalid
from app.api.routing import ApiRouter, needs
from app.features.audit.api import note_conflict, wait_for_history
from app.features.audit.schemas import (
    ErasePerson,
    PersonErased,
    RedactText,
    TextRedacted,
)
from app.features.audit.wiring import legal_holds
from engine.core import limits
from engine.core.errors import Problem
from engine.core.ids import sub_request_id
from engine.guard.caller import KEY_NAME_PREFIX
from engine.model.kinds import KINDS
from engine.model.runs.redaction import ErasureScope
from engine.proof.record import ERASURE
from engine.state.messages import audit as commands

if TYPE_CHECKING:
    from app.node.services import Services

router = ApiRouter(
    prefix="/api/v1/audit",
    needs="admin:audit",
    tags=["audit"],
    dependencies=[Depends(confirm_read)],
)
ERASURES_MAX: Final = 20
"""Maximum number of erasure commands that one request proposes for one name."""


@router.post(
    "/redact",
    responses=errors(400, 403, 404, 409, 503),
    openapi_extra=json_body(RedactText),
)
@needs("admin:users")
async def redact_text(request: Request) -> Reply[TextRedacted]:
    """Replace a text with *** in the logs and other output of chosen runs, except held ones."""
    from app.features.audit.redaction_writes import redact_secret  # rarely used
    from engine.dispatch.secrets.secret_matcher import SECRET_MIN  # rarely used

    body = await read_model(request, RedactText)
    limits.REDACTED_TEXT.check(len(body.text), "text")
    if len(body.text.strip()) < SECRET_MIN:
        raise invalid("text", "is too short", f"give at least {SECRET_MIN} characters")
    return answer(await redact_secret(node_services(request), actor_of(request), body))


@router.post(
    "/erase",
    responses=errors(400, 403, 404, 409, 503),
    openapi_extra=json_body(ErasePerson),
)
@needs("admin:users")
async def erase_person(request: Request, key: Key) -> Reply[PersonErased]:
    """Erase a former user's name and addresses, and those of their API keys, from the audit.

    The name is also replaced in logs and other output, except those of held runs. Unless runs are
    chosen, that covers the namespaces in which the person acted or had a role, or all namespaces
    for an email address or the name of a key.
    """
    from app.features.audit.output_erasure import OutputErasure  # rarely used
    from engine.history.audit.erasure import count_mentions, keys_of  # rarely used
    from engine.model.erasure import NOT_ERASED  # rarely used

    body = await read_model(request, ErasePerson)
    name = body.person
    if not 1 <= len(name) <= 320:
        raise invalid(
            "person", "is not a valid name", "use the name as it appears in the audit log"
        )
    services, actor = node_services(request), actor_of(request)
    await services.attempts.flush(whole=True)
    await wait_for_history(services)
    keys = await run_in_threadpool(keys_of, services.history, name)
    deleted_keys = [
        KEY_NAME_PREFIX + key_name
        for key_name in keys
        if services.view.resource(KINDS["key"].key(key_name)) is None
    ]
    holds = node_of(request).get(legal_holds)
    if hold := await run_in_threadpool(holds.hold_blocking_erasure, [name, *deleted_keys]):
        message = f"the legal hold {hold.name} protects records that mention {name}"
        # With the account as its target, a later erasure covers this record too.
        kind = "key" if name.startswith(KEY_NAME_PREFIX) else "user"
        note_conflict(services, actor, ERASURE, f"{kind}//{name.removeprefix(KEY_NAME_PREFIX)}")
        raise Refusal("CONFLICT", message, [Problem("person", message, "lift the hold first")])
    matched = await run_in_threadpool(count_mentions, services.history, [name, *deleted_keys])
    erasure, person = OutputErasure(services, actor, body), commands.PSEUDONYM
    output = await erasure.plan(deleted_keys)
    if not body.dry_run:
        person = await _erase(services, name, erasure.scope, actor, key)
        for key_name in deleted_keys:  # keys that still exist have a new owner
            part = sub_request_id(key, key_name.removeprefix(KEY_NAME_PREFIX))
            await _erase(services, key_name, erasure.scope and ErasureScope(), actor, part)
        await erasure.carry_out(person)
    return answer(
        {
            "person": person,
            "matched_records": matched,
            "matched_keys": deleted_keys,
            "remains": list(NOT_ERASED),
            "output": output,
        }
    )


async def _erase(
    services: Services, name: str, scope: ErasureScope | None, actor: str, request_id: str
) -> str:
    """Repeat an erasure until no audit record has the name, and return the first pseudonym.

    An erasure changes only the records that it lists, and more may be written while it is proposed.
    """
    from engine.history.audit.erasure import ErasurePlan, plan_erasure  # rarely used

    person = ""
    for number in range(ERASURES_MAX):
        previous = next(reversed([*services.view.erased_names()]), "")
        await wait_for_history(services)
        remaining = await run_in_threadpool(plan_erasure, services.history, name)
        if person and remaining == ErasurePlan():
            return person
        part = sub_request_id(request_id, f"again {number}") if number else request_id
        command = commands.ErasePerson(
            name=name, previous=previous, scope=scope, **remaining._asdict()
        )
        pseudonym = await services.gate.proposer.propose(command, actor, part)
        person = person or pseudonym
    raise Refusal("CONFLICT", "some audit records still contain the name; repeat the erasure")
