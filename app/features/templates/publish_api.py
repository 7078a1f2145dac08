"""REST routes to publish and withdraw custom templates."""

from __future__ import annotations

from typing import Annotated

from fastapi import Depends, Query
from starlette.requests import Request

from app.api.body import (
    DEFAULT_CLIENT_TYPES,
    YAML_TYPES,
    accepts,
    body_of,
    content_type,
    read_json,
    text_of,
    unsupported,
)
from app.api.deps import (
    Key,
    actor_of,
    confirm_read,
    services_of,
)
from app.api.envelope import Envelope, documents, errors, json_body
from app.api.problems import Refusal, Reply, answer, invalid
from app.api.routing import ApiRouter, needs
from app.features.templates.api_common import Namespace, catalogue_of
from app.features.templates.documents import template_detail
from app.features.templates.marketplace import (
    BUILT_IN,
    CatalogEntry,
    by_name,
    read_template,
)
from app.features.templates.schemas import TemplateDetail, TemplateWithdrawn
from app.features.templates.writes import TemplateWrites
from app.formats.definitions import read_yaml
from app.formats.document import with_quoted_text, write_yaml
from app.writes.command_passwords import check_template_passwords
from engine.core import limits
from engine.core.errors import InvalidDocument, Problem
from engine.model.templates.template_fields import TemplateDocument

router = ApiRouter(
    prefix="/api/v1/templates",
    needs="job:read",
    tags=["templates"],
    dependencies=[Depends(confirm_read)],
)


@router.post(
    "",
    status_code=201,
    responses=documents(
        201, Envelope[TemplateDetail], 400, 409, 503, dry_run=Envelope[TemplateDetail]
    ),
    openapi_extra=json_body(TemplateDocument),
)
@needs("template:create")
@accepts(limits.TEMPLATE_TEXT)
async def publish_template(
    request: Request, key: Key, namespace: Namespace = None, dry_run: bool = False
) -> Reply[TemplateDetail]:
    """Publish a custom template, or a new version of one, in a namespace.

    The body is YAML or JSON. With `dry_run`, the template is only validated and the status is 200.
    """
    services = services_of(request)
    text = await _text_of(request)
    loaded = read_yaml(text)
    if len(loaded) != 1:
        raise invalid(
            "template", f"contains {len(loaded)} documents", "send one template at a time"
        )
    fields = loaded[0]
    if isinstance(fields, dict) and fields.get("kind") == "template":  # as `apply` reads it
        fields = {name: value for name, value in fields.items() if name != "kind"}
        written = fields.pop("namespace", None)
        if written and namespace and written != namespace:
            raise invalid("namespace", f"{written!r:.60} differs from {namespace!r}", "remove one")
        namespace, text = namespace or written, write_yaml(fields)
    template = read_template(fields)
    check_template_passwords(template, text)
    text = with_quoted_text(text)  # the stored text is parsed again, by the oldest rules
    target_namespace = str(namespace or "default")
    writes, actor = services.gate.writer(TemplateWrites), actor_of(request)
    writes.check(template, namespace=target_namespace, actor=actor)
    if not dry_run:
        await writes.publish(
            template, text, namespace=target_namespace, actor=actor, request_id=key
        )
    detail = template_detail(CatalogEntry(target_namespace, (template,)), template)
    if dry_run:
        return answer(detail)
    location = f"/api/v1/templates/{template.ref}?namespace={target_namespace}"
    return answer(detail, 201, {"Location": location})


async def _text_of(request: Request) -> str:
    """Return the request body as YAML text, converting JSON so that it is easier to read."""
    kind, body = content_type(request), await body_of(request)
    if "json" in kind:
        return write_yaml(await read_json(request))
    if kind not in YAML_TYPES | DEFAULT_CLIENT_TYPES:
        raise unsupported(kind)
    try:
        return text_of(request, body)
    except InvalidDocument as error:
        problem = Problem("body", f"cannot be decoded as text: {error}", "YAML or JSON in UTF-8")
        raise Refusal("INVALID_JSON", str(problem), [problem]) from None


@router.delete("/{category}/{name}", responses=errors(404, 409, 503))
@needs("template:delete")
async def withdraw_template(
    request: Request,
    category: str,
    name: str,
    key: Key,
    namespace: str = "default",
    version: Annotated[
        str, Query(description="The version to withdraw. By default, all versions are withdrawn.")
    ] = "",
) -> Reply[TemplateWithdrawn]:
    """Withdraw a custom template, or one version of it.

    Jobs that were created from the template are not affected.
    """
    services = services_of(request)
    ref = f"{category}/{name}"
    index = by_name(catalogue_of(services))
    is_custom = (namespace, ref) in index
    if not is_custom and (BUILT_IN, ref) in index:
        reason = f"{ref} is a built-in template and cannot be withdrawn"
        raise Refusal(
            "CONFLICT", reason, [Problem("name", reason, "only custom templates can be withdrawn")]
        )
    await services.gate.writer(TemplateWrites).withdraw(
        ref, namespace=namespace, version=version, actor=actor_of(request), request_id=key
    )
    return answer({"template": ref, "namespace": namespace, "version": version})
