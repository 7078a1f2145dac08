"""The console's single sign-on flow: to the identity provider and back, in one tab.

The browser stores a verifier in a console cookie, so that no one else can use the code that it
returns with.
"""

from __future__ import annotations

from contextlib import closing
from typing import Any, Final
from urllib.parse import parse_qsl, quote, unquote, urlencode, urlsplit

import anyio
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response
from starlette.routing import Route

from app.auth.oidc_failures import LOGIN_FAILURES
from app.client.api import ApiClient
from app.client.errors import ApiError, Unreachable
from app.client.sso import question
from app.config.environment import client_environment
from app.console.cookie import is_https_request, set_session_cookie

BEGIN: Final = "/sso/begin"
END: Final = "/sso/end"
FAILURE: Final = "sso"
"""URL parameter that reports why a login failed, as one of the codes in `LOGIN_FAILURES`."""
_LOGIN_COOKIE: Final = "chronos_login"
"""Name of the cookie that holds the verifier and the page where the login started."""
_LOGIN_TIMEOUT_S: Final = 600
_HEADERS: Final = {"Cache-Control": "no-store", "Referrer-Policy": "no-referrer"}


async def begin(request: Request) -> Response:
    """Redirect the browser to the node, which redirects it to the identity provider."""
    try:
        provider = await anyio.to_thread.run_sync(_provider)
    except ApiError, Unreachable:
        provider = None
    if not provider:
        return _redirect(_referring_page(request), "away")
    login = question(provider["login_url"], _own_address(request, provider["console_url"]) + END)
    response = RedirectResponse(login.url, 303, _HEADERS)
    _set_login_cookie(
        request, response, f"{login.verifier}.{quote(_referring_page(request), safe='')}"
    )
    return response


async def end(request: Request) -> Response:
    """Complete a single sign-on login, and redirect the browser back to the console."""
    code = request.query_params.get("code")
    verifier, _, quoted_page = request.cookies.get(_LOGIN_COOKIE, "").partition(".")
    page = unquote(quoted_page)
    if not code or not verifier:
        error = request.query_params.get("error", "")
        return _redirect(page, error if error in LOGIN_FAILURES else "stale")
    try:
        session = await anyio.to_thread.run_sync(_session, code, verifier)
    except ApiError:
        return _redirect(page, "stale")
    except Unreachable:
        return _redirect(page, "away")
    response = _redirect(page)
    set_session_cookie(request, response, session["token"])
    _set_login_cookie(request, response, "")
    return response


ROUTES: Final = (Route(BEGIN, begin), Route(END, end))


def _provider() -> Any:
    with closing(ApiClient(client_environment()[0])) as client:
        return client.request("GET", "/auth/provider")


def _session(code: str, verifier: str) -> Any:
    with closing(ApiClient(client_environment()[0])) as client:
        return client.request(
            "POST", "/auth/session", document={"code": code, "verifier": verifier}
        )


def _own_address(request: Request, configured_url: str) -> str:
    """Return the console's URL as the browser sees it, preferring the configured URL.

    The configured URL is more accurate behind a proxy.
    """
    host = request.headers.get("host", "")
    if configured_url and urlsplit(configured_url).netloc == host:
        return configured_url.rstrip("/")
    return f"{'https' if is_https_request(request) else 'http'}://{host}"


def _referring_page(request: Request) -> str:
    """Return the console page on which the user started the login, or "" if unknown."""
    referer = urlsplit(request.headers.get("referer", ""))
    if referer.netloc != request.headers.get("host") or referer.path.startswith("//"):
        return ""
    parameters = parse_qsl(referer.query, keep_blank_values=True)
    query = urlencode([(name, value) for name, value in parameters if name != FAILURE])
    return f"{referer.path}?{query}" if query else referer.path


def _set_login_cookie(request: Request, response: Response, text: str) -> None:
    """Set the cookie for a single sign-on login in progress, or clear it if `text` is empty.

    The cookie is sent only to the two single sign-on routes.
    """
    response.set_cookie(
        _LOGIN_COOKIE,
        text,
        max_age=_LOGIN_TIMEOUT_S if text else 0,
        path=None,
        secure=is_https_request(request),
        httponly=True,
        samesite="lax",
    )


def _redirect(page: str, failure: str = "") -> Response:
    """Redirect to a page, or else home by a relative URL, which works behind any proxy."""
    url = page or "../"
    if failure:
        url += ("&" if "?" in url else "?") + urlencode({FAILURE: failure})
    return RedirectResponse(url, 303, _HEADERS)
