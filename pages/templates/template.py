"""Console page with a template's form, which installs a job, edits it or upgrades it."""

from __future__ import annotations

import json
from functools import partial
from typing import TYPE_CHECKING, Any

import streamlit as st

from app.client.errors import ApiError, Unreachable
from app.console.drafts import Draft, draft_of
from app.console.page import Page
from app.console.panel import element, panel, parts
from app.console.saving import format_detail
from app.console.session import Console
from app.console.widgets.button_keys import is_click_current
from app.console.widgets.format import clock, fire_times, plain
from app.console.widgets.layout import empty_state, header, section
from app.features.templates.calls import (
    CHECK_TIMEOUT,
    UNCONFIRMED,
    check_verdict,
    export_yaml,
    split_ref,
)
from app.formats.document import write_yaml
from engine.core.english import counted
from engine.model.credentials.redaction import is_secret_reference
from engine.model.jobs.job import VERSION_TAG
from engine.model.templates.template import SHARED
from pages.jobs.definition import open_editor
from pages.templates.changes import show_changes
from pages.templates.variables import Form

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


PAGE = Page("Template", ":material/extension:", 10, "Marketplace", hidden=True)
NEXT_RUNS_SHOWN = 3
TAG_NOTICES = {
    UNCONFIRMED: "The request could not be confirmed against the vendor's documentation.",
    "starts-only": "A successful run means only that the service accepted the request.",
    "untested": "Not tested against the real service. Check the result of the first run.",
}


def render(console: Console) -> None:
    if identity := st.query_params.get("job"):
        _edit_job(console, console.client.jobs.read(identity))
    else:
        _new_job(console)


def _new_job(console: Console) -> None:
    ref = st.query_params.get("ref", "")
    namespace = st.query_params.get("namespace") or None
    try:
        template = (
            console.client.templates.read(*split_ref(ref), namespace=namespace) if ref else None
        )
    except ApiError as error:
        if error.code != "NOT_FOUND":
            raise
        template = None
    if template is None:
        empty_state("No such template", "It may have been withdrawn.", key="template")
        console.link("All templates", "marketplace")
        return
    draft = draft_of(f"template_{namespace}_{ref}", template)
    origin = "built in" if template["built_in"] else f"published in {template['namespace']}"
    caption = f"{template['category']} · version {template['version']} · {origin}"
    marketplace = "Marketplace", partial(console.go, "marketplace")
    with header(template["title"], caption, parent=marketplace):
        install = console.may("job:create", _own_namespace(template) or "") and st.button(
            "Install",
            type="primary",
            shortcut="Ctrl+Enter",
            key=draft.button_key,
        )
    install = is_click_current(install, "install", ref, template["versions"])
    _introduction(template)
    left, right = st.columns(2, gap="large")
    # The cluster's time zone is the default, unless the template has chosen another than UTC.
    has_own_zone = template["variables"].get("timezone", {}).get("default") not in (None, "UTC")
    form = Form(console, draft, {} if has_own_zone else {"timezone": console.job_zone})
    with left:
        request = _job_identity(console, template, draft, form)
        with section("Values", "∗ required", key="values"):
            form.show_fields(template["variables"])
        _versions_and_export(console, template, ref, namespace)
    request["values"], request["version"] = form.values, template["version"]
    with right:
        _requirements(console, template, request)
        _with_own_code(template, ref, request, form)
        _preview(console, ref, request, form, pressed=install)
    draft.record_initial_values()
    if install:
        _install(console, ref, request, draft)


def _edit_job(console: Console, job: types.Job) -> None:
    """Show the form with a job's current values, for its template version or a chosen one."""
    installed, jobs = job["tags"].get(VERSION_TAG, ""), console.client.jobs
    # An upgrade must not ask for the installed version, which may no longer be stored.
    version = "" if st.query_params.get("version") == "newest" else installed
    request: types.UpgradeRequest = {"version": version, "adopt_edits": True}
    try:
        current = jobs.upgrade(job["id"], {**request, "dry_run": True})
    except ApiError as error:
        console.flash(
            plain(f"The template's form is not available: {error.message}"), ":material/warning:"
        )
        open_editor(console, job)
        return
    draft = draft_of(f"template_of_{job['id']}", {})
    with header(f"Edit {job['name']}", f"{current['template']} · version {installed}"):
        if st.button("Edit generated job", icon=":material/code:"):
            open_editor(console, job)
        button_slot = st.empty()
    template = _chosen_version(console, current, job["namespace"])
    _introduction(template)
    left, right = st.columns(2, gap="large")
    form = Form(console, draft, current["values"])
    with left, section("Values", "∗ required", key="values"):
        # The merge also needs a lost value whose variable the chosen version has removed.
        removed = {
            need["name"]: need
            for need in current["needs"]
            if need["name"] not in template["variables"]
        }
        form.show_fields({**template["variables"], **removed})
    request.update({"version": template["version"], "values": form.changed, "unset": form.cleared})
    with right:
        values = {name: value for name, value in form.values.items() if name not in removed}
        checked: types.TemplateRequest = {"name": job["name"], "namespace": job["namespace"]}
        if "code" in job and "code" not in template:
            checked["code"] = job["code"]
        _requirements(console, template, {**checked, "values": values})
        is_ready = _plan_changes(console, job, request, form)
    draft.record_initial_values()
    is_upgrade = template["version"] != installed
    is_clicked = button_slot.button(
        "Upgrade" if is_upgrade else "Save",
        type="primary",
        disabled=not is_ready,
        key=draft.button_key,
    )
    console.link(f"Job {plain(job['name'])}", "job", id=job["id"])
    if not is_click_current(is_clicked, "upgrade", job["id"], job["version"], template["version"]):
        return
    if console.carry_out(
        f"upgrade_{job['id']}_{job['version']}_{hash(str(request))}",
        lambda key: jobs.upgrade(job["id"], request, idempotency_key=key),
        f"Upgraded to {template['version']}" if is_upgrade else "Job saved",
    ):
        draft.discard()
        console.go("job", id=job["id"])


def _chosen_version(
    console: Console, current: types.TemplateUpgrade, namespace: str
) -> types.TemplateDetail:
    """Return the job's version of its template, or the newest if the user chooses to upgrade."""
    ref, installed = split_ref(current["template"]), current["from_version"]
    newest = console.client.templates.read(*ref, namespace=namespace)
    older = [each["version"] for each in newest["versions"][1:]]
    if installed not in older or st.toggle(
        f"Upgrade to version {newest['version']}", st.query_params.get("version") == "newest"
    ):
        return newest
    return console.client.templates.read(*ref, namespace=namespace, version=installed)


def _plan_changes(
    console: Console, job: types.Job, request: types.UpgradeRequest, form: Form
) -> bool:
    """Show what would change, add the user's choices to `request`, and return if it is complete."""
    with section("Changes", key="template_changes"):
        try:
            plan = console.client.jobs.upgrade(job["id"], {**request, "dry_run": True})
        except ApiError as error:
            _show_errors(error, form, pressed=True)
            return False
        request["resolve"] = show_changes(plan)
    return not plan["needs"] and request["resolve"].keys() >= set(plan["conflicts"])


def _introduction(template: types.TemplateDetail) -> None:
    notices = " ".join(notice for tag, notice in TAG_NOTICES.items() if tag in template["tags"])
    panel(element("p", template["description"], " ", parts.toned(notices, "warn")), key="about")


def _with_own_code(
    template: types.TemplateDetail, ref: str, request: types.TemplateRequest, form: Form
) -> None:
    """Show the document for a project that is not on the machine. A browser cannot pack it."""
    paths = {name: each for name, each in template["variables"].items() if each["type"] == "path"}
    has_absolute_path = any(str(form.values.get(name, "")).startswith("/") for name in paths)
    if not paths or has_absolute_path or "code" in template:
        return
    examples = {
        name: str(each.get("example") or name).rpartition("/")[2]
        for name, each in paths.items()
        if each.get("required")
    }
    # A secret that was typed stays out of the page.
    values = examples | {
        name: value
        for name, value in form.changed.items()
        if template["variables"][name]["type"] != "secret" or is_secret_reference(value)
    }
    document = {"name": request["name"], "namespace": request["namespace"], "template": ref}
    document |= {"version": template["version"], "code": "."}
    with section("With your project as the job's code", key="template_own_code"):
        st.markdown(
            "Save this in the project's folder, and run `chronosctl apply -f job.yaml` there. "
            "To install a project that is already on the machine, enter its absolute path instead."
        )
        st.code(write_yaml(document | ({"values": values} if values else {})), language="yaml")


def _requirements(
    console: Console, template: types.TemplateDetail, request: types.TemplateRequest
) -> None:
    """List a template's requirements, and offer to test them with the form's values."""
    with section("Requirements", key="requirements"):
        if requirements := template.get("requirements"):
            st.markdown("\n".join(f"- {plain(text)}" for text in requirements))
        if not template.get("check"):
            st.caption("This template has no check. To test it, run the job once.")
        elif console.may("job:create", request["namespace"]) and st.button(
            "Check",
            icon=":material/rule:",
            help="Test these values on the machine that runs the job.",
        ):
            request = {**request, "version": template["version"]}
            with st.spinner("Running the check"):
                result = console.attempt(
                    lambda: console.client.templates.check(
                        template["category"], template["name"], request, wait=CHECK_TIMEOUT
                    )
                )
            if result:
                (st.success if result["passed"] else st.error)(plain(check_verdict(result)))
                st.code(result["output"] or "(no output)", language=None, wrap_lines=True)


def _show_errors(error: ApiError, form: Form, *, pressed: bool) -> None:
    """Show each error below its field, and here those that have no field."""
    errors = {detail["field"]: format_detail(detail) for detail in error.details}
    other_errors = form.show_errors(errors, missing=pressed)
    if missing := len(errors) - len(other_errors):
        st.markdown(f":material/edit: **{counted(missing, 'value')} to fill in**")
        st.caption("A preview appears here once all values are valid.")
    for field, text in other_errors.items():
        st.error(plain(f"{field} {text}"), icon=":material/error:")
    if not error.details:
        st.error(plain(error.message), icon=":material/error:")


def _own_namespace(template: types.TemplateDetail) -> str | None:
    """Return the only namespace that can install a template, or None if all can."""
    return None if template["namespace"] == SHARED else template["namespace"]


def _job_identity(
    console: Console, template: types.TemplateDetail, draft: Draft, form: Form
) -> types.TemplateRequest:
    """Ask for the new job's name and namespace. A team's template fixes the namespace."""
    template_namespace = _own_namespace(template)
    default = console.default_namespace_for("job:create")
    with section("Job", key="place"):
        row = st.columns([2, 1])
        with row[0]:
            name = st.text_input(
                "Name", template["job"].get("name") or template["name"], **draft.field("name")
            )
            form.reserve_error_slot("job.name")
            form.reserve_error_slot("name")
        with row[1]:
            namespace = st.text_input(
                "Namespace",
                template_namespace or default,
                disabled=template_namespace is not None,
                **draft.field("namespace"),
            )
            form.reserve_error_slot("job.namespace")
        enabled = st.toggle(
            "Enabled",
            True,
            help="An enabled job starts running at its next scheduled time.",
            **draft.field("enabled"),
        )
    namespace = template_namespace or namespace.strip() or default
    return {"name": name.strip(), "enabled": enabled, "namespace": namespace}


def _preview(
    console: Console, ref: str, request: types.TemplateRequest, form: Form, *, pressed: bool
) -> None:
    """Preview the job that the values produce, or show what is wrong with them."""
    with section("Preview", key="template_preview"):
        try:
            preview = console.client.templates.preview(*split_ref(ref), request)
        except ApiError as error:
            _show_errors(error, form, pressed=pressed)
            return
        except Unreachable:
            st.caption("The node is not responding.")
            return
        job = preview["job"]
        if preview["name_taken"]:
            st.warning(
                "A job with this name already exists. Choose another name.", icon=":material/badge:"
            )
        st.markdown(f"**{plain(preview['words'])}**")
        _next_runs(fire_times(preview["next"][:NEXT_RUNS_SHOWN], job["timezone"], console.zone))
        if job.get("webhook") or not preview.get("document"):
            _request(job)
        if document := preview.get("document"):
            st.caption("The same job as a document, for chronosctl apply or Git sync:")
            st.code(write_yaml(document), language="yaml", wrap_lines=True)
    with st.expander("Full job definition"):
        st.code(json.dumps(job, indent=2), language="json")


def _next_runs(columns: dict[str, list[str]]) -> None:
    """Show a line for each fire time, which names its time zones."""
    lines = (
        element(
            "div.line",
            " · ".join(f"{cell} ({name})" for name, cell in zip(columns, row, strict=True) if cell),
        )
        for row in zip(*columns.values(), strict=True)
    )
    panel(element("div", *lines), key="template_next")


def _request(job: dict[str, Any]) -> None:
    """Show the request that the job would send, formatted as HTTP."""
    webhook = job.get("webhook")
    if not webhook:
        st.code(write_yaml(job["dispatch"]), language="yaml", wrap_lines=True, height=400)
        return
    lines = [f"{webhook['method']} {webhook['url']}"]
    lines += [f"{name}: {value}" for name, value in webhook["headers"].items()]
    if webhook["auth"]:
        lines.append(f"# authenticated with {webhook['auth']['type']} credentials")
    st.code("\n".join(lines), language="http", wrap_lines=True)
    if webhook["body"]:
        body, language = _pretty(webhook["body"])
        st.code(body, language=language, wrap_lines=True)


def _pretty(body: str) -> tuple[str, str | None]:
    try:
        return json.dumps(json.loads(body), indent=2, ensure_ascii=False), "json"
    except ValueError:
        return body, None


def _install(console: Console, ref: str, request: types.TemplateRequest, draft: Draft) -> None:
    job = console.carry_out(
        f"install_{ref}_{hash(str(request))}",
        lambda key: console.client.templates.install(*split_ref(ref), request, idempotency_key=key),
        "Job created",
    )
    if job is not None:
        draft.discard()
        console.go("job", id=job["id"])


def _versions_and_export(
    console: Console, template: types.TemplateDetail, ref: str, namespace: str | None
) -> None:
    """Show a template's version history, documentation link, export and withdrawal."""
    with st.expander("Versions, export and documentation"):
        for version in template["versions"]:
            published = ""
            if version["published_at"]:
                published_at = clock(version["published_at"], console.zone)
                published = f" :gray[{published_at} by {plain(version['published_by'])}]"
            st.markdown(f"**{version['version']}**{published}  \n{plain(version['changes'])}")
        with st.container(horizontal=True):
            if template["documentation"]:
                st.link_button(
                    "Documentation", template["documentation"], icon=":material/open_in_new:"
                )
            st.download_button(
                "Export",
                lambda: export_yaml(console.client, ref, namespace),
                f"{template['name']}.yaml",
                "application/yaml",
                icon=":material/ios_share:",
                key="template_export",
            )
            if "code" in template:
                path = f"/api/v1/templates/{ref}/code/download"
                st.download_button(
                    "Download code",
                    lambda: b"".join(console.client.download(path, {"namespace": namespace})),
                    f"{template['name']}.tar",
                    icon=":material/download:",
                    key="template_code",
                )
            if (
                not template["built_in"]
                and console.may("template:delete", template["namespace"] or "")
                and st.button("Withdraw", icon=":material/delete:")
            ):
                _confirm_withdraw(console, template)


@st.dialog("Withdraw this template?")
def _confirm_withdraw(console: Console, template: types.TemplateDetail) -> None:
    st.markdown(
        f"**{plain(template['title'])}** in the namespace {plain(template['namespace'] or '')}"
    )
    st.caption(
        "All versions of the template will be deleted. Jobs created from it remain, but can "
        "no longer be upgraded."
    )
    templates, namespace = console.client.templates, template["namespace"]
    ref = template["category"], template["name"]

    def withdraw(key: str) -> bool:
        if templates.read(*ref, namespace=namespace)["versions"] != template["versions"]:
            message = "The template was changed meanwhile. Close this dialog and check it first."
            raise ApiError("CONFLICT", message, [], 409)
        return bool(templates.withdraw(*ref, namespace=namespace, idempotency_key=key))

    is_clicked = st.button("Withdraw", type="primary", key="really_withdraw")
    if is_clicked and console.carry_out(
        f"withdraw_{namespace}_{ref}", withdraw, "Template withdrawn"
    ):
        console.go("marketplace")
