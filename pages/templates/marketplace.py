"""Console page for finding job templates and publishing new ones."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

import streamlit as st

from app.console.page import Page
from app.console.panel import Content, Element, element, panel, parts
from app.console.session import Console
from app.console.table import Link
from app.console.widgets.format import plain
from app.console.widgets.layout import header
from app.console.widgets.resource_form import OPEN_PARAM, open_resource_form
from app.console.widgets.upload import uploaded_text
from app.features.templates.calls import UNCONFIRMED, publish_yaml
from app.features.templates.everyday_words import everyday_words
from engine.model.templates.template import FEATURED, SHARED
from pages.templates.icons import template_icon
from pages.templates.installed import installed_jobs

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


PAGE = Page(
    "Marketplace", ":material/storefront:", 0, "Marketplace", keywords="templates installed upgrade"
)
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
SEARCH, CATEGORY, TAG, VIEW = "market_q", "market_category", "market_tag", "market_view"
INSTALLED = "Installed"
OWN = "published"


def render(console: Console) -> None:
    with header("Marketplace", "Create jobs from ready-made templates."):
        if console.may("template:create") and st.button("Publish template"):
            _publish(console)
        if console.may("admin:cluster") and st.button("Add catalogue"):
            open_resource_form("repository")
            console.go("repositories", **{OPEN_PARAM: "repository", "catalogue": "true"})
    _failing_catalogues(console)
    is_installed = st.query_params.get(VIEW) == INSTALLED
    category, tag = (st.query_params.get(name, "").strip() for name in (CATEGORY, TAG))
    category = category if category in CATEGORY_LABELS else ""
    content = installed_jobs(console) if is_installed else _templates(console, category, tag)
    panel(_filters(INSTALLED if is_installed else category, tag), *content, key="marketplace")


def _failing_catalogues(console: Console) -> None:
    """Warn administrators, who alone can read repositories, that the list may be incomplete."""
    if not console.may("admin:cluster"):
        return
    for repository in console.client.repositories.list():
        if repository.get("catalogue") and repository.get("enabled"):
            name = repository["name"]
            if error := console.client.repositories.status(name)["error"]:
                st.warning(
                    plain(f"The catalogue {name} has a problem: {error}"), icon=":material/warning:"
                )


def _filters(selected: str, tag: str) -> Element:
    """Return the search field, and a link for each category and for the installed jobs."""
    chips = [
        parts.chip(label, Link("", {CATEGORY: name, VIEW: ""}), is_selected=name == selected)
        for name, label in {"": "All", **CATEGORY_LABELS}.items()
    ]
    installed = Link("", {VIEW: INSTALLED, CATEGORY: "", TAG: ""})
    return parts.row(
        parts.search_field(
            "Search: website, backup, Slack", st.query_params.get(SEARCH, ""), SEARCH
        ),
        *chips,
        parts.chip(f"Remove the tag {tag}", Link("", {TAG: ""}), is_selected=True) if tag else None,
        element("span.grow"),
        parts.chip(INSTALLED, installed, is_selected=selected == INSTALLED),
    )


def _templates(console: Console, category: str, tag: str) -> list[Content]:
    """Return the cards in sections: published ones first, and unconfirmed ones last."""
    listed = console.client.templates.list(category=category or None, tag=tag or None)["templates"]
    titles = {
        OWN: "From your teams and catalogues",
        FEATURED: "Common cron jobs",
        **CATEGORY_LABELS,
        UNCONFIRMED: "Unconfirmed",
    }
    sections: dict[str, list[Element]] = {name: [] for name in titles}
    for template in listed:
        if not console.namespace or template["namespace"] in (None, SHARED, console.namespace):
            special = (name for name in (UNCONFIRMED, FEATURED) if name in template["tags"])
            name = next(special, template["category"])
            if template["namespace"] and name != UNCONFIRMED:
                name = OWN
            sections[name].append(_card(template))
    captions = {UNCONFIRMED: "These could not be confirmed against their vendors' documentation."}
    return [
        *(
            parts.section(titles[name], captions.get(name, ""), parts.cards(*cards))
            for name, cards in sections.items()
            if cards
        ),
        parts.no_match("No template matches. Try other words, or publish a template of your own."),
    ]


def _first_sentence(text: str) -> str:
    """Return the part of a description that fits on a card.

    >>> _first_sentence("Dumps a database. Old dumps are deleted.")
    'Dumps a database.'
    """
    return re.split(r"(?<=\.) (?=[A-Z])", text, maxsplit=1)[0]


def _card(template: types.TemplateCard) -> Element:
    category, namespace, tags = template["category"], template["namespace"], template["tags"]
    params = {"ref": f"{category}/{template['name']}"} | (
        {"namespace": namespace} if namespace else {}
    )
    card = parts.card(
        parts.link(Link("template", params), template["title"], look="whole"),
        _first_sentence(template["description"]),
        template_icon(template),
        parts.toned(f"{namespace} · {template['version']}" if namespace else ""),
    )
    texts = template["name"], template["title"], template["description"], category, *tags
    return parts.searchable(card, *texts, everyday_words(category, tags))


@st.dialog("Publish a template", width="large")
def _publish(console: Console) -> None:
    st.caption(
        "Provide the template as YAML, in the format of an exported template. It belongs "
        "to a namespace, and jobs created from it can be upgraded to later versions."
    )
    namespace = st.text_input(
        "Namespace", console.default_namespace_for("template:create"), key="publish_namespace"
    )
    file = st.file_uploader("Template file", type=["yaml", "yml"], key="publish_file")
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
    if check.button("Validate", icon=":material/rule:", key="publish_check", width="stretch"):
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
