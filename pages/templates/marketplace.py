"""Console page for finding job templates, and the jobs that were installed from them."""

from __future__ import annotations

from itertools import groupby
from typing import TYPE_CHECKING

import streamlit as st

from app.client.errors import ApiError
from app.console.page import Page
from app.console.session import Console, show_error
from app.console.widgets.format import plain
from app.console.widgets.layout import empty_state, header
from app.console.widgets.upload import uploaded_text
from app.features.templates.calls import publish_yaml

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


PAGE = Page("Marketplace", ":material/storefront:", 0, "Marketplace")
VIEWS = ["Templates", "Installed"]
COLUMNS = 3
CATEGORY_LABELS = {
    "backup": "Backup",
    "monitoring": "Monitoring",
    "notification": "Notification",
    "data-pipeline": "Data pipelines",
    "maintenance": "Maintenance",
    "security": "Security",
    "integration": "Integration",
    "reporting": "Reporting",
}
STATES = {
    "upgradable": ":orange-badge[:material/upgrade: upgrade available]",
    "current": ":green-badge[current]",
    "version_unknown": ":gray-badge[version no longer available]",
    "gone": ":gray-badge[template withdrawn]",
}


def render(console: Console) -> None:
    installed = console.client.templates.list_instances()
    with header("Marketplace", "ready-made job templates for commonly scheduled services"):
        if installed["upgradable"]:
            st.markdown(f":orange-badge[:material/upgrade: {installed['upgradable']} to upgrade]")
        view = st.segmented_control(
            "View",
            VIEWS,
            default=VIEWS[0],
            key="market_view",
            bind="query-params",
            label_visibility="collapsed",
            required=True,
        )
        if st.button("Publish", icon=":material/publish:"):
            _publish(console)
    if view == "Installed":
        _installed(console, installed["instances"])
    else:
        _templates(console)


# ---- templates ----------------------------------------------------------------------------------


def _templates(console: Console) -> None:
    with st.container(horizontal=True, vertical_alignment="bottom", key="market_filters"):
        search = st.text_input(
            "Search",
            key="market_q",
            bind="query-params",
            placeholder="Slack, snapshot, certificate ...",
            width=240,
        )
        tag = st.text_input("Tag", key="market_tag", bind="query-params", width=120)
        category = st.pills(
            "Category", list(CATEGORY_LABELS), key="market_category", bind="query-params"
        )
    try:
        matches = console.client.templates.list(
            q=search or None, category=category or None, tag=tag.strip() or None
        )["templates"]
    except ApiError as error:
        show_error(error)
        return
    if not matches:
        empty_state(
            "No template matches",
            "Change your search, or publish your own template. Any job can become a template.",
            key="market",
        )
        return
    if search or tag:
        _cards(console, matches, "found")
        return
    for name, templates in groupby(matches, lambda template: template["category"]):
        of_one = list(templates)
        st.markdown(f"#### {CATEGORY_LABELS[name]} :gray[{len(of_one)}]")
        _cards(console, of_one, name)


def _cards(console: Console, templates: list[types.TemplateCard], key: str) -> None:
    for row in range(0, len(templates), COLUMNS):
        row_templates = templates[row : row + COLUMNS]
        for position, (column, template) in enumerate(
            zip(st.columns(COLUMNS), row_templates, strict=False)
        ):
            with (
                column,
                st.container(
                    border=True, height="stretch", gap="xsmall", key=f"card_{key}_{row}_{position}"
                ),
            ):
                _card(console, template)


def _card(console: Console, template: types.TemplateCard) -> None:
    namespace = template["namespace"]
    namespace_param = {"namespace": namespace} if namespace else {}
    console.link(
        f":material/{template['icon']}: &nbsp;**{plain(template['title'])}**",
        "template",
        ref=f"{template['category']}/{template['name']}",
        **namespace_param,
    )
    st.caption(plain(template["description"]))
    st.space("stretch")
    tags = [f":gray-badge[{plain(tag)}]" for tag in template["tags"]]
    if namespace:
        tags.insert(0, f":violet-badge[:material/group: {plain(namespace)}]")
    st.markdown(" ".join([*tags, f":small[:gray[&nbsp;{template['version']}]]"]))


# ---- installed ----------------------------------------------------------------------------------


def _installed(console: Console, instances: list[types.TemplateInstance]) -> None:
    if not instances:
        empty_state(
            "Nothing installed yet",
            "Open a template, fill in its variables and install it. The job is then "
            "listed here, with a notice when a newer version of the template is "
            "available.",
            key="installed",
        )
        return
    order = list(STATES)
    for job in sorted(
        instances, key=lambda instance: (order.index(instance["state"]), instance["job_name"])
    ):
        with st.container(
            border=True, horizontal=True, vertical_alignment="center", key=f"made_{job['job_id']}"
        ):
            version = job["version"] or "no version"
            if job["state"] == "upgradable":
                version += f" → {job['latest_version']}"
            off = "" if job["enabled"] else " :gray-badge[disabled]"
            st.markdown(
                f"**{plain(job['job_name'])}** &nbsp;{STATES[job['state']]}{off}  \n"
                f":gray[{plain(job['namespace'])} · {plain(job['template'])} · {plain(version)}]",
                width="stretch",
            )
            console.link(f"Job {plain(job['job_name'])}", "job", id=job["job_id"])
            if job["state"] == "upgradable" and st.button(
                "Upgrade", key=f"upgrade_{job['job_id']}", icon=":material/upgrade:"
            ):
                console.go("upgrade", id=job["job_id"])


# ---- publish ------------------------------------------------------------------------------------


@st.dialog("Publish a template", width="large")
def _publish(console: Console) -> None:
    st.caption(
        "Provide the template as YAML, in the format of an exported template. It belongs "
        "to a namespace, and jobs created from it can be upgraded to later versions."
    )
    namespace = st.text_input("Namespace", "default", key="publish_namespace")
    file = st.file_uploader("A file", type=["yaml", "yml"], key="publish_file")
    if (
        file is not None
        and file.file_id != st.session_state.get("publish_taken")
        and (uploaded := uploaded_text(file)) is not None
    ):
        # load it once, so that edits are not overwritten
        st.session_state["publish_taken"] = file.file_id
        st.session_state["publish_text"] = uploaded
    text = st.text_area("Template", key="publish_text", height=320, placeholder="category: ...")
    check, publish = st.columns(2)
    if check.button("Check", icon=":material/rule:", key="publish_check", width="stretch"):
        checked = console.attempt(
            lambda: publish_yaml(console.client, text, namespace, dry_run=True)
        )
        if checked is not None:
            st.success(f"{checked['category']}/{checked['name']} {checked['version']} is valid.")
    if publish.button("Publish", type="primary", key="really_publish", width="stretch"):
        published = console.carry_out(
            f"publish_{namespace}_{hash(text)}",
            lambda key: publish_yaml(console.client, text, namespace, idempotency_key=key),
            "Template published",
        )
        if published is not None:
            ref = f"{published['category']}/{published['name']}"
            console.go("template", ref=ref, namespace=namespace or "default")
