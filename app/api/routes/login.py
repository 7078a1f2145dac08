"""Login by the identity provider: where it begins and ends, and where its code becomes a session.

Who asks for a session, the console or `chronosctl`, keeps a verifier and gives its digest, the
challenge. So a code in an address, a log or a browser's history is of no use to others.
"""

from __future__ import annotations

import re
from typing import Final
from urllib.parse import urlencode, urlsplit

import structlog
from fastapi import APIRouter
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from app.api.body import read_json
from app.api.deps import node_services
from app.api.page import page
from app.api.problems import fetched, invalid
from app.api.routes.accounts import logged_in
from app.auth.oidc_failures import WHY
from app.auth.oidc_login import COOKIE, LENGTH_US, Asker, Failed, Login
from app.config import Config
from engine.core.clock import SECOND_US
from engine.core.hosts import is_this_machine

log = structlog.get_logger(__name__)
router = APIRouter(include_in_schema=False)

PROVIDER: Final = "/auth/provider"
LOGIN: Final = "/auth/login"
CALLBACK: Final = "/auth/callback"
SESSION: Final = "/auth/session"
_CHALLENGE: Final = re.compile(r"[A-Za-z0-9_-]{43}")
"""What a digest looks like, and a state."""
_ADDRESS: Final = re.compile(r"https?://[!$-;=?A-Z\[\]_a-z~]+")
"""Without what browsers read in another way than we do, such as a backslash."""
_UNSEEN: Final = {"Cache-Control": "no-store", "Referrer-Policy": "no-referrer"}
_NONE: Final = "This node knows no identity provider; auth.oidc in its configuration names one."
_TYPED: Final = (
    "Copy this code into the terminal in which you began. It is good for a minute. Give it to "
    "nobody else: who asks you for it wants to act in your name."
)


@router.get(PROVIDER)
async def show_provider(request: Request) -> Response:
    """Tell how people can log in by an identity provider; nothing where they cannot."""
    services = node_services(request)
    oidc, config = services.callers.oidc, services.config
    if oidc.login is None:
        return fetched(request, None)
    url = _own_address(request, config) + LOGIN
    console = config.notifications.console_url
    return fetched(request, {"title": oidc.title, "login_url": url, "console_url": console})


@router.get(LOGIN)
async def begin(request: Request, challenge: str = "", return_to: str = "") -> Response:
    """Send a person to the identity provider."""
    services = node_services(request)
    login, config = services.callers.oidc.login, services.config
    if login is None:
        return page("No login here", _NONE, status=404)
    if not _CHALLENGE.fullmatch(challenge):
        text = "A login begins in the console, or with: chronosctl login --sso"
        return page("Begin elsewhere", text, status=400)
    if return_to and not is_allowed(return_to, config):
        log.warning("a login was to end elsewhere", return_to=return_to[:200])
        text = f"{return_to[:200]} may not be told who you are; auth.oidc.return_to names who may."
        return page("Not there", text, status=400)
    callback = _own_address(request, config) + CALLBACK
    try:
        begun = await login.begin(Asker(challenge, return_to), callback)
    except Failed as failed:
        return _failed(failed)
    response = RedirectResponse(begun.url, 303, _UNSEEN)
    response.set_cookie(
        begun.cookie,
        begun.value,
        max_age=LENGTH_US // SECOND_US,
        path=urlsplit(callback).path,
        secure=callback.startswith("https:"),
        httponly=True,
        samesite="lax",
    )
    return response


@router.get(CALLBACK)
async def end(request: Request) -> Response:
    """Take a person back from the identity provider, and tell whoever asked."""
    services = node_services(request)
    login = services.callers.oidc.login
    if login is None:
        return page("No login here", _NONE, status=404)
    try:
        response = await _ended(request, login)
    except Failed as failed:
        response = _failed(failed)
    state = request.query_params.get("state", "")
    if _CHALLENGE.fullmatch(state):
        path = urlsplit(_own_address(request, services.config) + CALLBACK).path
        response.delete_cookie(COOKIE + state[:8], path)
    return response


async def _ended(request: Request, login: Login) -> Response:
    callers = node_services(request).callers
    person, asker = await login.end(request.query_params, request.cookies)
    user = await callers.bindings.admit(person)
    if user.refusal:
        raise Failed(user.refusal, asker.return_to, f"for {user.name}")
    code = await callers.oidc.code_for(user.name, user.groups, asker.challenge)
    log.info("a person came from the identity provider", user=user.name, groups=user.groups)
    if asker.return_to:
        return _sent_back(asker.return_to, code=code)
    return page(f"You are {user.name}", _TYPED, f"<code>{code}</code>")


@router.post(SESSION)
async def exchange(request: Request) -> Response:
    """Give the session for a code, to who has the verifier of its challenge."""
    services, body = node_services(request), await read_json(request)
    code, verifier = (body.get("code"), body.get("verifier")) if isinstance(body, dict) else (0, 0)
    if not isinstance(code, str) or not isinstance(verifier, str):
        raise invalid("body", "has no code and verifier", '{"code": "...", "verifier": "..."}')
    callers = services.callers
    person = callers.oidc.person_of(code.strip(), verifier)
    if person is None or callers.refusal_of(person.name):
        raise invalid("code", "is not good, or not any more", "begin again")
    token = await callers.sessions.begin(person.name, person.groups)
    return logged_in(services, person.name, token)


def is_allowed(return_to: str, config: Config) -> bool:
    """Whether an address may get the code of a login: here, or below one of the settings."""
    if not _ADDRESS.fullmatch(return_to):
        return False
    try:
        asked = urlsplit(return_to)
        if asked.scheme == "http" and is_this_machine(return_to):
            return True
        known = (config.notifications.console_url, *config.auth.oidc.return_to)
        return any(_is_below(asked.geturl(), one) for one in filter(None, known))
    except ValueError:
        return False


def _is_below(url: str, known: str) -> bool:
    asked, base = urlsplit(url), urlsplit(known)
    path = base.path.rstrip("/") + "/"
    return (
        (asked.scheme, asked.netloc.lower()) == (base.scheme, base.netloc.lower())
        and (asked.path or "/").startswith(path)
        and not re.search(r"\.\.|%2e", asked.path, re.IGNORECASE)
    )


def _own_address(request: Request, config: Config) -> str:
    """Where browsers reach this API."""
    return (config.notifications.api_url or str(request.base_url)).rstrip("/")


def _failed(failed: Failed) -> Response:
    log.warning("a login by the identity provider failed", code=failed.code, reason=str(failed))
    if failed.return_to:
        return _sent_back(failed.return_to, error=failed.code)
    return page("You are not logged in", WHY[failed.code], status=403)


def _sent_back(return_to: str, **said: str) -> Response:
    url = f"{return_to}{'&' if '?' in return_to else '?'}{urlencode(said)}"
    return RedirectResponse(url, 303, _UNSEEN)
