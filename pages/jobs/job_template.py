"""The dialog that publishes a job as a template."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from contextlib import suppress
from typing import Any, Final

import streamlit as st

from app.console.session import Console
from app.console.widgets.format import plain
from app.features.templates.calls import publish_yaml
from app.formats.document import write_yaml
from engine.model.credentials.redaction import (
    HIDDEN,
    Change,
    is_secret_reference,
    map_url_secrets,
    redacted_body,
)
from engine.model.jobs.job import TEMPLATE_TAGS
from engine.model.templates.template import CATEGORIES
from engine.model.templates.template_rendering import PLACEHOLDER
from engine.model.validation.texts import map_texts
from pages.jobs.new_job import restored_document

_NAME_MAX: Final = 64
_VARIABLE_MAX: Final = 36
_ENVIRONMENT_MAX: Final = 30
_DEFAULT_MAX: Final = 1_000


@st.dialog("Save as template", width="medium")
def template_dialog(console: Console, job: Mapping[str, Any]) -> None:
    """Publish the job, as it was when the dialog opened, in its namespace."""
    st.caption(
        f"Publishes version {job['version']} of {plain(job['name'])} in the marketplace of the "
        f"namespace {plain(job['namespace'])}. The template brings the job's code, and asks for "
        "the schedule, a command's environment variables and the credentials of HTTP requests. "
        "Check the YAML for any other credentials."
    )
    title = st.text_input("Title", job["name"])
    left, right = st.columns(2)
    name = left.text_input("Name", _slug(job["name"], "-")[:_NAME_MAX])
    category = right.selectbox("Category", CATEGORIES, CATEGORIES.index("maintenance"))
    description = st.text_input("Description", job["description"])
    about = {"category": category, "name": name, "version": "1.0.0", "title": title}
    text = write_yaml(about | {"description": description} | template_body(job))
    with st.expander("YAML"):
        st.code(text, language="yaml", wrap_lines=True)
    if st.button("Publish template", type="primary"):
        published = console.carry_out(
            f"publish_{job['namespace']}_{hash(text)}",
            lambda key: publish_yaml(console.client, text, job["namespace"], idempotency_key=key),
            "Template published",
        )
        if published is not None:
            console.go("template", ref=f"{category}/{name}", namespace=job["namespace"])


def template_body(job: Mapping[str, Any]) -> dict[str, Any]:
    """Return the `variables`, `code` and `job` of a template that creates jobs like this one."""
    document = restored_document(job)
    for name in ("name", "namespace", "enabled", "tags"):
        document.pop(name, None)
    if tags := {key: value for key, value in job["tags"].items() if key not in TEMPLATE_TAGS}:
        document["tags"] = tags
    # The job's own text may contain {{name}}, which a new variable must not replace.
    taken = PLACEHOLDER.findall(str(document))
    variables: dict[str, Any] = {}

    def declare(name: str, variable: dict[str, Any]) -> str:
        while name in variables or name in taken:
            name += "_2"
        variables[name] = variable
        return f"{{{{{name}}}}}"

    def secret(path: str, value: str) -> str:
        if value != HIDDEN:
            return value
        label = path.rpartition(".")[2]
        name = f"secret_{_slug(label, '_')}"[:_VARIABLE_MAX]
        return declare(name, {"type": "secret", "title": label, "required": True})

    # A variable of the type cron can hold only a single expression in the usual dialect.
    if job["dialect"] == "debian" and "schedule_inputs" not in job:
        schedule = {"type": "cron", "title": "Schedule", "default": job["schedule"]}
        document["schedule"] = declare("schedule", schedule)
    steps = document.get("dispatch", {}).get("workflow", {}).get("nodes", {}).values()
    requests = [step.get("config") for step in steps if step.get("type") == "http"]
    # Each redacted value becomes a required secret, so that none is published with the template.
    for request in filter(None, (document.get("webhook"), *requests)):
        request["url"] = map_url_secrets(request["url"], secret)
        text = request.get("body", "")
        if isinstance(text, str) and (body := redacted_body(text)) != text:
            request["body"] = _body_with_variables(body, secret)
        request.update(map_texts(request, secret, "webhook"))
    command = document.get("dispatch", {}).get("command", {})
    for name, text in [*command.get("env", {}).items()][:_ENVIRONMENT_MAX]:
        if variable := _environment_variable(name, text):
            command["env"][name] = declare(_slug(name, "_")[:_VARIABLE_MAX], variable)
    code = {"code": document.pop("code")} if "code" in document else {}
    return {"variables": variables, **code, "job": document}


def _environment_variable(name: str, text: str) -> dict[str, Any] | None:
    """Return the variable that asks for an environment variable, or None if it stays as it is."""
    if is_secret_reference(text):  # another namespace has other secrets
        return {"type": "secret", "title": name, "required": True, "example": text}
    is_computed = "{" in text
    if name == "PATH" or is_computed or not name[:1].isalpha() or len(text) > _DEFAULT_MAX:
        return None
    return {"title": name, "default": text}


def _body_with_variables(body: str, secret: Change) -> Any:
    """Return a redacted body as an object if it is JSON, which a template encodes correctly."""
    with suppress(ValueError):
        return json.loads(body)
    return re.sub(re.escape(HIDDEN), lambda _: secret("body", HIDDEN), body)


def _slug(text: str, separator: str) -> str:
    return re.sub("[^a-z0-9]+", separator, text.lower()).strip(separator)
