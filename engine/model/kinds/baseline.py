"""Baselines: what clusters of the fleet have in common."""

from __future__ import annotations

from typing import Annotated, Any, Final, Literal

from pydantic import Field, field_validator

from engine.core.errors import InvalidDocument
from engine.model import things, workflow_document  # things imports this module in turn
from engine.model.document import parse_job
from engine.model.job import Document
from engine.model.kinds import KINDS, Spec, kind
from engine.model.kinds.cluster import Labels
from engine.model.references import with_names_in

DOCUMENTS_MAX: Final = 200


@kind("baseline", plural="baselines", is_global=True)
class BaselineSpec(Spec):
    """Documents that clusters of the fleet have in common, such as policies and jobs."""

    documents: Annotated[
        tuple[dict[str, Any], ...],
        Field(
            min_length=1,
            max_length=DOCUMENTS_MAX,
            description="As chronosctl apply takes them, each with its kind; secrets are named.",
        ),
    ]
    clusters: Annotated[
        Labels, Field(description="Only those with these labels; all, where none is named.")
    ] = Field(default_factory=dict)
    drift: Annotated[
        Literal["heal", "report"],
        Field(description="heal: what others change there is set back. report: it is shown."),
    ] = "heal"
    description: Annotated[str, Field(max_length=2_000)] = ""

    @field_validator("documents")
    @classmethod
    def _can_be_applied(cls, documents: tuple[Document, ...]) -> tuple[Document, ...]:
        seen = set()
        for place, one in enumerate(documents):
            try:
                key = checked(one)
            except InvalidDocument as error:
                raise ValueError(f"{place}: {error}") from None
            if key in seen:
                raise ValueError(f"{place}: {key} is there twice; keep one")
            seen.add(key)
        return documents


def checked(document: Document) -> str:
    """The key of a document that is without fault, as far as this cluster can tell.

    Raises:
        InvalidDocument: every fault of it.
        ValueError: a secret stands in it.
    """
    key = things.key_in(document)
    if key.startswith(f"{things.JOB}/"):
        is_workflow = document["kind"] == workflow_document.KIND
        own = workflow_document.as_job(document) if is_workflow else {**document}
        own.pop("kind", None)
        spec, _ = parse_job(own)
        has_secrets = with_names_in(spec, lambda _name, _value: "") is not spec
    else:
        has_secrets = bool(KINDS[document["kind"]].read(document).secrets)
    if has_secrets:
        raise ValueError(f"{key} has a secret in its text; name one that is there")
    return key
