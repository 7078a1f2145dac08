"""Completes kinds, and the names of jobs and resources, in the shell.

A parameter is completed if its placeholder is `JOB` or `KIND`, or if it is marked with `names_job`.
"""

from __future__ import annotations

import re
from contextlib import closing, suppress
from typing import Any, Final

from app.cli.parameter_marks import has_mark, names_job
from app.cli.session import store_client_options

TIMEOUT_S: Final = 2
_PLACEHOLDER: Final = re.compile(r"\[?(JOB|KIND)\b")
_PLURALS: Final = {"query": "queries"} | {
    kind: f"{kind}s" for kind in ("job", "workflow", "calendar", "template")
}
"""The kinds of documents that are not resources."""


def add_completion(command: Any) -> None:
    for parameter in command.params:
        if _PLACEHOLDER.match(parameter.metavar or "") or has_mark(parameter, names_job):
            parameter._custom_shell_complete = _complete


def _complete(context: Any, parameter: Any, incomplete: str) -> list[str]:
    with suppress(Exception):  # any message would garble the line that the user is typing
        is_kind = "KIND" in (parameter.metavar or "")
        names = _plurals() if is_kind else _names(context, incomplete)
        return sorted(name for name in names if name.startswith(incomplete))
    return []


def _plurals() -> dict[str, str]:
    from engine.model.kinds import KINDS  # slow to import

    return _PLURALS | {name: kind.plural for name, kind in KINDS.items()}


def _names(context: Any, incomplete: str) -> list[str]:
    """Return names as `namespace/name`, or alone if they are in the command's namespace."""
    from app.client.api import ApiClient

    root, values = context.find_root(), context.params
    url, key = (values.get(f"global_{name}") or root.params[name] for name in ("url", "api_key"))
    store_client_options(root, url, key, confirmed=False)
    kind = values.get("kind") or "job"
    plural = _PLURALS.get(kind) or _plurals().get(kind, kind)
    namespace = incomplete.rpartition("/")[0] or values.get("namespace")
    query = {"namespace": namespace, "limit": 1000 if plural == "jobs" else None}
    with closing(ApiClient(*root.obj[:2], timeout_s=TIMEOUT_S)) as client:
        items = client.request("GET", f"/api/v1/{plural}", query)[plural]
    implied = "" if "/" in incomplete else f"{namespace or 'default'}/"
    return [
        f"{item.get('namespace') or 'default'}/{item['name']}".removeprefix(implied)
        for item in items
    ]
