"""Builds the OpenAPI document from FastAPI's routes and the conventions they share."""

from __future__ import annotations

import subprocess
from collections.abc import Iterator
from functools import cache
from typing import Final

from fastapi import FastAPI
from fastapi.openapi.utils import get_openapi
from pydantic import TypeAdapter

from app.api.envelope import PATCH, REQUEST_MODELS, STATUS_DESCRIPTIONS
from app.api.middleware.authenticate import is_open
from app.api.routing import TypedRoute
from engine.core.program import ROOT, program
from engine.model.jobs.job import Document

CHECKED_IN_DOCUMENT: Final = ROOT / "docs" / "reference" / "openapi.json"
"""Path of the checked-in OpenAPI document. It is too large to include in installed packages."""
SCHEMAS: Final = "#/components/schemas/"
SCHEMES: Final = {
    "bearer": {
        "type": "http",
        "scheme": "bearer",
        "description": (
            "An API key or a session token. Not required if the node only listens on loopback."
        ),
    },
    "key": {
        "type": "apiKey",
        "in": "header",
        "name": "X-API-Key",
        "description": "An API key or a session token, sent in the X-API-Key header.",
    },
}


@cache
def served_document() -> bytes:
    """Return the checked-in OpenAPI document, or generate it in a subprocess.

    Generating it takes seconds, which must not delay any run.
    """
    if CHECKED_IN_DOCUMENT.exists():
        return CHECKED_IN_DOCUMENT.read_bytes()
    command = program("app.cli.serve", "openapi")
    return subprocess.run(command, stdout=subprocess.PIPE, check=True).stdout


def openapi_document(app: FastAPI) -> Document:
    """Return the application's OpenAPI 3.1 document, generating it on first use."""
    if app.openapi_schema is None:
        document = get_openapi(
            title=app.title,
            version=app.version,
            description=app.description,
            routes=[
                route.with_response_models() if isinstance(route, TypedRoute) else route
                for route in app.routes
            ],
        )
        components = document["components"]
        components["securitySchemes"] = SCHEMES
        document["security"] = [{name: []} for name in SCHEMES]
        _add_bodies(components["schemas"])
        components["responses"] = {}
        for path, method, operation in _operations(document):
            _add_common_errors(path, operation)
            _share_errors(components["responses"], operation)
            if method == "patch":
                _add_patches(components["schemas"], operation)
        for name in ("HTTPValidationError", "ValidationError"):
            components["schemas"].pop(name, None)
        app.openapi_schema = document
    return app.openapi_schema


def _operations(document: Document) -> Iterator[tuple[str, str, Document]]:
    for path, operations in document["paths"].items():
        for method, operation in operations.items():
            yield path, method, operation


def _add_bodies(schemas: Document) -> None:
    """Add schemas for the bodies that routes parse themselves, disallowing unknown fields."""
    _, definitions = TypeAdapter.json_schemas(
        [(name, "validation", TypeAdapter(model)) for name, model in REQUEST_MODELS.items()],
        ref_template=SCHEMAS + "{model}",
    )
    models = definitions["$defs"]
    for name, schema in models.items():
        if name not in schemas:
            schemas[name] = schema | {"additionalProperties": False}


def _add_patches(schemas: Document, operation: Document) -> None:
    """Add the schema of the merge patch that an operation accepts."""
    for content in operation.get("requestBody", {}).get("content", {}).values():
        _patch_of(schemas, content["schema"]["$ref"].removeprefix(SCHEMAS).removesuffix(PATCH))


def _patch_of(schemas: Document, name: str) -> Document:
    """Return a reference to a model's patch schema, whose fields are optional and nullable."""
    if name + PATCH not in schemas:
        model_schema = schemas[name]
        schemas[name + PATCH] = {
            "type": "object",
            "title": name + PATCH,
            "description": (
                "The fields to change. A null value resets a field to its default (RFC 7396)."
            ),
            "properties": {
                key: {"anyOf": [*_patch_alternatives(schemas, field_schema), {"type": "null"}]}
                for key, field_schema in model_schema["properties"].items()
            },
            "additionalProperties": False,
        }
    return {"$ref": f"{SCHEMAS}{name}{PATCH}"}


def _patch_alternatives(schemas: Document, schema: Document) -> list[Document]:
    """Return a field's non-null schemas for a patch: no defaults, and objects as patches."""
    if "anyOf" in schema:
        return [part for option in schema["anyOf"] for part in _patch_alternatives(schemas, option)]
    if "$ref" in schema:
        name = schema["$ref"].removeprefix(SCHEMAS)
        has_parts = "properties" in schemas[name]  # an enum has none
        return [_patch_of(schemas, name) if has_parts else {"$ref": schema["$ref"]}]
    plain = {key: value for key, value in schema.items() if key != "default"}
    if isinstance(values := plain.get("additionalProperties"), dict):
        plain["additionalProperties"] = {"anyOf": [values, {"type": "null"}]}
    return [] if plain.get("type") == "null" else [plain]


def _add_common_errors(path: str, operation: Document) -> None:
    """Add the error responses that any route can return, and remove FastAPI's own 422."""
    responses = operation["responses"]
    responses.pop("422", None)
    if "requestBody" in operation:
        responses.setdefault("413", _error_response(413))
    if is_open(path):
        operation["security"] = []
        return
    general = [400, 401, 403, 429]
    if "requestBody" in operation:
        general.append(415)
    if any(parameter["name"] == "idempotency-key" for parameter in operation.get("parameters", [])):
        general.append(422)
    for status in general:
        responses.setdefault(str(status), _error_response(status))
    operation["responses"] = dict(sorted(responses.items()))


def _share_errors(shared: Document, operation: Document) -> None:
    """Move an operation's standard error responses to `shared`, and refer to them there."""
    responses = operation["responses"]
    for status in STATUS_DESCRIPTIONS:
        if responses.get(str(status)) == _error_response(status):
            shared[f"Error{status}"] = responses[str(status)]
            responses[str(status)] = {"$ref": f"#/components/responses/Error{status}"}


def _error_response(status: int) -> Document:
    """Return the OpenAPI response object for an error status."""
    meaning = STATUS_DESCRIPTIONS[status]
    schema = {"$ref": f"{SCHEMAS}Failure"}
    return {"description": meaning, "content": {"application/json": {"schema": schema}}}
