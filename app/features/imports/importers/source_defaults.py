"""States what every source system does where Chronos has another default."""

from __future__ import annotations

from engine.model.jobs.job import COMMAND, EVERY_STATUS, WORKFLOW, Document


def with_source_defaults(job: Document) -> Document:
    """Return an imported job that does not depend on the defaults of its cluster."""
    stated = {"timezone": "UTC", **job}
    dispatch = job.get("dispatch") or {}
    if "webhook" in job:
        stated["webhook"] = _with_retry_codes(job["webhook"], job)
    elif dispatch.get("type") == COMMAND:
        stated.setdefault("as_cron", False)
    elif dispatch.get("type") == WORKFLOW:
        nodes = {name: _stated_step(node) for name, node in dispatch[WORKFLOW]["nodes"].items()}
        stated["dispatch"] = dispatch | {WORKFLOW: dispatch[WORKFLOW] | {"nodes": nodes}}
    return stated


def _stated_step(node: Document) -> Document:
    if node["type"] != "http":
        return node
    return node | {"config": _with_retry_codes(node["config"], node)}


def _with_retry_codes(webhook: Document, owner: Document) -> Document:
    """Return a request that is retried after any status, if its source retries at all."""
    if owner.get("retry_policy", {}).get("max_attempts", 1) == 1:
        return webhook
    return {**webhook, "retry_codes": webhook.get("retry_codes") or [EVERY_STATUS]}
