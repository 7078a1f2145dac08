"""Single sign-on login from a terminal.

The browser delivers the result to a port on this machine, as in RFC 8252. If there is no browser,
the user opens the URL elsewhere and types in the code that is shown there.
"""

from __future__ import annotations

import queue
import threading
import webbrowser
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any, Final
from urllib.parse import parse_qsl, urlsplit

import typer

from app.auth.oidc_failures import LOGIN_FAILURES
from app.cli.session import print_notice, refuse
from app.client.api import ApiClient
from app.client.sso import question

LOGIN_TIMEOUT_S: Final = 300
_RESULT_PAGE: Final = "<!doctype html><meta charset=utf-8><title>Chronos</title><p>{}</p>"
_HEADERS: Final = {
    "Content-Type": "text/html; charset=utf-8",
    "Cache-Control": "no-store",
    "Content-Security-Policy": "default-src 'none'",
    "Referrer-Policy": "no-referrer",
}


def log_in(client: ApiClient, *, by_browser: bool) -> dict[str, Any]:
    """Log in through the identity provider and return the session, or exit on failure."""
    provider = client.request("GET", "/auth/provider")
    if not provider:
        refuse("this node has no identity provider; set one in auth.oidc of its configuration")
    code, verifier = (_by_browser if by_browser else _by_hand)(provider["login_url"])
    proof = {"code": code, "verifier": verifier}
    session: dict[str, Any] = client.request("POST", "/auth/session", document=proof)
    return session


def _by_hand(login_url: str) -> tuple[str, str]:
    login = question(login_url)
    print_notice(f"open this address in any browser: {login.url}")
    return typer.prompt("Code", err=True).strip(), login.verifier


def _by_browser(login_url: str) -> tuple[str, str]:
    results: queue.Queue[dict[str, str]] = queue.Queue()

    class Handler(BaseHTTPRequestHandler):
        """Receives the result of one login, ignoring other browser requests such as for icons."""

        timeout = 10

        def do_GET(self) -> None:
            """Respond to the browser, and pass on the login code or error from the redirect."""
            query = dict(parse_qsl(urlsplit(self.path).query))
            is_answer = bool(query.keys() & {"code", "error"})
            text = LOGIN_FAILURES.get(
                query.get("error", ""), "You are logged in. You can close this page."
            )
            body = _RESULT_PAGE.format(text).encode()
            self.send_response(200 if is_answer else 404)
            for name, value in _HEADERS.items():
                self.send_header(name, value)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)
            if is_answer:
                results.put(query)

        def log_message(self, *_: object) -> None:
            """Log nothing, because the request URL contains the login code."""

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        login = question(login_url, f"http://127.0.0.1:{server.server_port}/")
        threading.Thread(target=server.serve_forever, args=(0.1,), daemon=True).start()
        try:
            webbrowser.open(login.url)
            print_notice(f"log in using your browser; if none opens, open {login.url}")
            result = results.get(timeout=LOGIN_TIMEOUT_S)
        except queue.Empty:
            refuse(f"the login was not completed within {LOGIN_TIMEOUT_S // 60} minutes")
        finally:
            server.shutdown()
    if "code" not in result:
        refuse(LOGIN_FAILURES.get(result["error"], LOGIN_FAILURES["refused"]))
    return result["code"], login.verifier
