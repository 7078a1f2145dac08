"""The `baseline` resource kind: configuration shared by the clusters of a fleet."""

from __future__ import annotations

from typing import Annotated, Any, Literal

from pydantic import Field, field_validator

from engine.core import limits
from engine.core.errors import InvalidDocument
from engine.model import document_keys
from engine.model.credentials.references import replace_spec_secrets
from engine.model.jobs.document import parse_job
from engine.model.jobs.job import Document
from engine.model.kinds import KINDS, Spec, kind
from engine.model.kinds.cluster import Labels
from engine.model.validation.checked import Description
from engine.model.workflows import workflow_document  # circular import


@kind("baseline", plural="baselines", is_global=True)
class BaselineSpec(Spec):
    """A set of documents, such as policies and jobs, applied to the clusters of a fleet."""

    documents: Annotated[
        tuple[dict[str, Any], ...],
        Field(min_length=1, max_length=limits.BASELINE_DOCUMENTS.maximum),
    ]
    """The documents to apply, in the format of chronosctl apply and each with its kind. Refer to
    secrets by name."""
    clusters: Labels = Field(default_factory=dict)
    """Apply the baseline only to clusters with these labels. If empty, apply it to all clusters."""
    drift: Literal["heal", "report"] = "heal"
    """What to do when a cluster's copy is changed. heal: revert the change. report: only show
    it."""
    description: Description = ""

    @field_validator("documents")
    @classmethod
    def _can_be_applied(cls, documents: tuple[Document, ...]) -> tuple[Document, ...]:
        seen = set()
        for index, document in enumerate(documents):
            try:
                key = validate_baseline_document(document)
            except InvalidDocument as error:
                raise ValueError(f"{index}: {error}") from None
            if key in seen:
                raise ValueError(f"{index}: {key} appears twice; remove one")
            seen.add(key)
        return documents


def validate_baseline_document(document: Document) -> str:
    """Validate a baseline's document as far as this cluster can, and return its key.

    Raises:
        InvalidDocument: lists every problem in the document.
        ValueError: the document contains a secret value.
    """
    key = document_keys.document_key(document)
    if key.startswith(f"{document_keys.JOB}/"):
        is_workflow = document["kind"] == workflow_document.KIND
        job_document = workflow_document.as_job(document) if is_workflow else {**document}
        job_document.pop("kind", None)
        spec, _ = parse_job(job_document)
        has_secrets = replace_spec_secrets(spec, lambda _name, _value: "") is not spec
    else:
        has_secrets = bool(KINDS[document["kind"]].read(document).secrets)
    if has_secrets:
        raise ValueError(f"{key} contains a secret value; refer to a stored secret by name instead")
    return key
