"""API models for loading and removing the demo."""

from typing import Literal, NotRequired

from app.api.envelope import ResponseModel


class DemoHistory(ResponseModel):
    """The synthetic demo history stored under `label`, and how much this request added."""

    label: str
    days: int
    executions: int
    imported: int


class DemoLoaded(ResponseModel):
    """The number of demo jobs created, and the demo history if it was requested.

    The demo company has several `namespaces`, of which `namespace` is the first.
    """

    created: int
    namespace: str
    namespaces: NotRequired[list[str]]
    history: DemoHistory | None


class DemoCleared(ResponseModel):
    """The number of demo jobs deleted.

    Their runs are deleted too, unless the caller lacks `admin:cluster`.

    If the demo company was loaded, `resources` counts its other resources that were deleted, and
    `in_use` lists those that remain because a job or resource of a user refers to them.
    """

    deleted: int
    history: Literal["stays", "deleted"]
    resources: NotRequired[int]
    in_use: NotRequired[list[str]]
