"""Reads and deletes what a cluster stores, for a document kind of any sort."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from typing import Any, Final

from app.cli.field_help import UnknownKindOrField
from app.cli.listing import PAGE_SIZE, pages_by_offset
from app.cli.session import WRONG_USAGE, refuse
from app.client.api import ApiClient
from app.features.templates.calls import export_yaml
from app.formats.definitions import read_yaml
from app.sdk.chronos_client.values import job_ref
from engine.model.kinds import KINDS
from engine.model.validation.hints import one_of

Document = dict[str, Any]
JOB: Final = ("job", "jobs")
WORKFLOW: Final = ("workflow", "workflows")
PLURALS: Final = {name: kind.plural for name, kind in KINDS.items()} | {
    name: f"{name}s" for name in ("calendar", "template", "job", "workflow")
}
"""The plural of every kind of document, by its singular."""


def plural_of(kind: str) -> str:
    """Return the plural of a kind given in singular or plural, exiting if it is unknown."""
    try:
        return find_plural(kind)
    except UnknownKindOrField as error:
        refuse(str(error), WRONG_USAGE)


def versioned_plural_of(kind: str) -> str:
    """Return the plural of a kind that can be edited and rolled back, or exit."""
    if (plural := plural_of(kind)) in ("calendars", "queries", "templates"):
        hint = f"to change one, use: chronosctl get {kind} NAME, and then: chronosctl apply"
        refuse(f"this command does not support {plural}; {hint}", WRONG_USAGE)
    return plural


def find_plural(kind: str) -> str:
    """Return the plural of a kind given in singular or plural.

    Raises:
        UnknownKindOrField: there is no such kind.
    """
    if kind not in (*PLURALS, *PLURALS.values()):
        raise UnknownKindOrField(f"{kind} is not a kind of resource: {one_of(kind, PLURALS)}")
    return PLURALS.get(kind, kind)


def is_global(plural: str) -> bool:
    """Return whether the documents of a kind belong to no namespace."""
    return plural in ("calendars", *(kind.plural for kind in KINDS.values() if kind.is_global))


def list_documents(client: ApiClient, plural: str, namespace: str | None) -> Iterator[Any]:
    """Yield the stored documents of a kind. Built-in queries and templates are not stored."""
    if plural in JOB:
        yield from client.jobs.list(namespace=namespace, limit=PAGE_SIZE)
    elif plural in WORKFLOW:
        for page in pages_by_offset(partial(client.workflows.list, namespace=namespace), PAGE_SIZE):
            yield from page["workflows"]
    elif plural == "calendars":
        for calendar in client.calendars.list()["calendars"]:
            yield read_document(client, plural, calendar["name"])
    elif plural == "templates":
        for card in client.templates.list(namespace=namespace)["templates"]:
            # The list also has the built-in templates and the shared ones.
            if card["namespace"] and namespace in (None, card["namespace"]):
                yield from _template_versions(client, template_ref(card))
    else:
        filters = {} if is_global(plural) else {"namespace": namespace}
        listed = client.request("GET", f"/api/v1/{plural}", filters)[plural]
        yield from (document for document in listed if not document.get("built_in"))


def read_document(client: ApiClient, plural: str, ref: str) -> Document:
    """Fetch a document, given the plural of its kind."""
    if plural == "templates":
        return _template(client, ref)
    document: Document = client.request("GET", _path(plural, ref))
    return {"kind": "calendar", **document} if plural == "calendars" else document


def delete_document(client: ApiClient, plural: str, ref: str, version: str | None = None) -> str:
    """Delete a document, and return the line that reports it. Only templates have a `version`."""
    if plural == "templates":
        namespace, name = _split_template_ref(ref)
        client.request("DELETE", _path(plural, name), {"namespace": namespace, "version": version})
    else:
        client.request("DELETE", _path("jobs" if plural in WORKFLOW else plural, ref))
    return f"{ref} deleted"


def template_ref(template: Any) -> str:
    """Return the `namespace/category/name` of a template."""
    namespace = template.get("namespace") or "default"
    return f"{namespace}/{template.get('category')}/{template.get('name')}"


def _path(plural: str, ref: str) -> str:
    return f"/api/v1/{plural}/{job_ref(ref) if plural in (*JOB, *WORKFLOW) else ref}"


def _split_template_ref(ref: str) -> tuple[str, str]:
    namespace, _, name = ref.partition("/")
    return (namespace, name) if "/" in name else ("default", ref)


def _template(client: ApiClient, ref: str, version: str | None = None) -> Document:
    namespace, name = _split_template_ref(ref)
    (fields,) = read_yaml(export_yaml(client, name, namespace, version), is_kept=True)
    return {"kind": "template", "namespace": namespace, **fields}


def _template_versions(client: ApiClient, ref: str) -> Iterator[Document]:
    """Yield all versions of a template, oldest first."""
    namespace, name = _split_template_ref(ref)
    detail = client.request("GET", _path("templates", name), {"namespace": namespace})
    for published in reversed(detail["versions"]):
        yield _template(client, ref, published["version"])
