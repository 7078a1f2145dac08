"""Converts a job's HTTP request to a `curl` command line."""

from __future__ import annotations

from app.features.imports.exporters.exporter import Servers, UnsupportedByFormat
from engine.model.credentials.redaction import HIDDEN
from engine.model.jobs.job import Job
from engine.model.jobs.target_document import webhook_document


def curl_arguments(job: Job, servers: Servers) -> tuple[list[str], tuple[str, ...]]:
    """Return the `curl` arguments for a job, and notes on what the user must still add.

    Raises:
        UnsupportedByFormat: the job does not call a URL.
    """
    spec = job.spec
    if not spec.calls_a_url:
        raise UnsupportedByFormat(
            f"the {spec.protocol} protocol is not supported by the export format"
        )
    webhook = webhook_document(spec.webhook, spec.namespace)
    url, notes = webhook["url"], []
    if spec.webhook.connection:
        server = servers(spec.webhook.connection)
        url = server.at(url)
        if server.username or server.auth not in ("", "password"):
            notes.append(f"add the credentials of the connection {spec.webhook.connection}")
    seconds = max(1, spec.timeout_us // 1_000_000)
    arguments = ["-fsS", "-m", str(seconds)]
    if spec.webhook.follow_redirects:
        arguments += _redirect_arguments(webhook["method"], has_body=bool(webhook["body"]))
    else:
        arguments += ["-X", webhook["method"]]
    for name, value in webhook["headers"].items():
        arguments += ["-H", f"{name}: {value}"]
    if webhook["body"]:
        arguments += ["--data-raw", webhook["body"]]
    if (auth := webhook["auth"]) and auth["type"] == "basic":
        arguments += ["-u", f"{auth['username']}:{auth['password']}"]
    elif auth and auth["type"] == "bearer":
        arguments += ["-H", f"Authorization: Bearer {auth['token']}"]
    elif auth:
        arguments += ["-H", f"{auth['header']}: {auth['api_key']}"]
    has_own_headers = webhook["headers"] or (auth and auth["type"] not in ("basic", "bearer"))
    if spec.webhook.follow_redirects and has_own_headers:
        notes.append("after a redirect, curl also sends custom headers and API keys to other hosts")
    arguments.append(url)
    if any(HIDDEN in argument or "${secret:" in argument for argument in arguments):
        notes.append("replace the secret placeholders with their values")
    return arguments, tuple(notes)


def _redirect_arguments(method: str, *, has_body: bool) -> list[str]:
    """Return the arguments that set the method and follow redirects."""
    if method == "POST":  # with `-X`, curl would not change to GET after a 301, 302 or 303
        return ["-L"] if has_body else ["-L", "--data-raw", ""]
    keep_body = ["--post301", "--post302"] if has_body else []
    return ["-L", *keep_body, "-X", method]
