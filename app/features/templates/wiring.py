"""Connects templates to the writes of jobs."""

from __future__ import annotations

from functools import partial

from app.node.context import NodeContext
from app.writes.jobs import JobWrite
from engine.model.jobs.job import SecretHolder


def setup(node: NodeContext) -> None:
    node.hooks.secret_holders = partial(_secret_holders, node)


def _secret_holders(node: NodeContext, write: JobWrite) -> tuple[SecretHolder, ...] | None:
    from app.features.templates.secret_holders import holders_after  # not at start-up

    return holders_after(node.view, write)
