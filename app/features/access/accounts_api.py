"""Routes for logging in, logging out and setting passwords."""

from __future__ import annotations

from typing import Any, Final

from starlette.requests import Request

from app.api.body import read_object
from app.api.deps import Key, actor_of, node_services, services_of
from app.api.envelope import errors, json_body
from app.api.middleware.authenticate import presented_credential
from app.api.problems import Refusal, Reply, answer, invalid, not_found
from app.api.routing import ApiRouter
from app.auth.passwords import validate_new_password
from app.auth.sessions import SESSION_LIFETIME_US, all_sessions_key
from app.features.access.schemas import Credentials, LoggedIn, LoggedOut, NewPassword
from app.features.access.session_writes import SessionWrites
from app.node.services import Services
from engine.core import limits
from engine.core.clock import rfc3339
from engine.core.errors import InvalidDocument, Problem
from engine.guard.caller import access_of
from engine.model.jobs.job import Document
from engine.model.kinds import KINDS

router = ApiRouter(prefix="/api/v1", needs="", tags=["auth"])

TEXT_MAX: Final = limits.PASSWORD.maximum


@router.post(
    "/auth/login",
    responses=errors(400, 401, 409, 429, 503),
    openapi_extra=json_body(Credentials),
)
async def log_in(request: Request) -> Reply[LoggedIn]:
    """Log in with a local account. Send the returned `token` in the same way as an API key."""
    services = node_services(request)
    body = _required_strings(await read_object(request), "user", "password")
    if services.config.auth.type == "none":
        raise Refusal(
            "CONFLICT", "authentication is turned off on this node, so there is no need to log in"
        )
    user = body["user"]
    token = await services.accounts.log_in(user, body["password"], _address(request))
    if token is None:
        raise Refusal("UNAUTHENTICATED", "the name or the password is wrong")
    return session_response(services, user, token)


@router.post("/auth/logout", responses=errors(409, 503))
async def log_out(request: Request, key: Key, everywhere: bool = False) -> Reply[LoggedOut]:
    """End the current session, or all of the user's sessions if `everywhere` is set."""
    services = node_services(request)
    session = services.callers.sessions.read(presented_credential(request.headers))
    if session is None:
        problem = Problem(
            "Authorization",
            "is an API key, not a session",
            "to revoke an API key, disable or delete it",
        )
        raise Refusal(
            "CONFLICT", "cannot log out, because this request does not use a session", [problem]
        )
    name, ends_us = session.name, session.ends_us
    if everywhere:
        name, ends_us = (
            all_sessions_key(session.user),
            services.clock.now_us() + SESSION_LIFETIME_US,
        )
    await services.gate.writer(SessionWrites).end(
        name, ends_us, actor=actor_of(request), request_id=str(key)
    )
    return answer({"user": session.user, "everywhere": everywhere})


@router.put(
    "/users/{name}/-/password",
    responses=errors(400, 404, 409, 429, 503),
    openapi_extra=json_body(NewPassword),
)
async def set_password(request: Request, name: str, key: Key) -> Reply[LoggedIn]:
    """Set a user's password, which ends all of that user's sessions.

    Users who change their own password must send the old one, and receive a new session.
    """
    services, actor = node_services(request), actor_of(request)
    is_own = access_of(actor).person == name
    view = services.view if is_own else services_of(request).view
    stored = view.resource(KINDS["user"].key(name))
    if stored is None:
        raise not_found("user", name, "use your own name, or one listed by GET /api/v1/users")
    body = await read_object(request)
    old = body.pop("old_password", "")
    body = _required_strings(body, "password")
    new = validate_new_password(body["password"], name)
    if is_own and services.callers.password_of(name):
        is_text = isinstance(old, str) and len(old) <= TEXT_MAX
        if not is_text or not await services.accounts.verify_password(name, old, _address(request)):
            raise invalid(
                "old_password",
                "is not your password",
                "send the password that you currently log in with",
            )
    private_fields = stored.own | await services.accounts.password_fields(name, new)
    await services.gate.resources.save_internal_data(
        stored, private_fields, actor=actor, request_id=str(key), comment="another password"
    )
    token = ""
    if is_own:
        token = await services.callers.sessions.begin(
            name, secret=services.callers.password_of(name)
        )
    return session_response(services, name, token)


def session_response(services: Services, user: str, token: str) -> Reply[LoggedIn]:
    """Return the user, token and expiry of a new session. An empty token means no session."""
    ends = rfc3339(services.clock.now_us() + SESSION_LIFETIME_US) if token else None
    session: LoggedIn = {"user": user, "token": token or None, "expires_at": ends}
    return answer(session, headers={"Cache-Control": "no-store"})


def _address(request: Request) -> str:
    return request.client.host if request.client else ""


def _required_strings(body: Document, *names: str) -> dict[str, Any]:
    """Check that a body has exactly the given fields, each a short non-empty string."""
    problems = [
        Problem(name, "is missing, too long or not a string", f"use 1 to {TEXT_MAX:,} characters")
        for name in names
        if not isinstance(body.get(name), str) or not 0 < len(body[name]) <= TEXT_MAX
    ]
    allowed = ", ".join(names)
    problems += [
        Problem(unknown[:60], "is not a known field", allowed) for unknown in body.keys() - {*names}
    ]
    InvalidDocument.raise_if_any(problems)
    return dict(body)
