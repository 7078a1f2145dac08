"""Commands and events of user-defined job templates."""

from __future__ import annotations

from collections.abc import Iterable

from msgspec import UNSET, UnsetType

from engine.guard.need import Need, StateLookup
from engine.model.jobs.job import Document
from engine.model.templates.template import PublishedTemplate
from engine.state.event_documents import EventContext
from engine.state.messages import Command, Event


class PublishTemplate(Command, frozen=True, kw_only=True):
    """Publish a version of a user-defined template.

    `id` is `namespace/category/name`, and `text` is the template's YAML. `code` is the hash of its
    code. `in_use` lists the old versions that must not be dropped. `is_earlier` allows a version
    below the newest one.
    """

    ABOUT = "id"

    id: str
    version: str
    text: str
    is_demo: bool | UnsetType = UNSET
    code: str | UnsetType = UNSET
    in_use: tuple[str, ...] = ()
    is_earlier: bool | UnsetType = UNSET

    def required_permissions(self, known: StateLookup) -> Iterable[Need]:
        """Require `template:create` in the template's namespace, and `command:run` for code."""
        namespace = self.id.partition("/")[0]
        yield Need("template:create", namespace)
        if self.code:
            yield Need("command:run", namespace)


class WithdrawTemplate(Command, frozen=True, kw_only=True):
    """Delete one version of a user-defined template, or all versions if `version` is empty."""

    ABOUT = "id"

    id: str
    version: str = ""

    def required_permissions(self, known: StateLookup) -> Iterable[Need]:
        """Require `template:delete` in the template's namespace."""
        yield Need("template:delete", self.id.partition("/")[0])


class TemplatePublished(Event, frozen=True, kw_only=True):
    """A new version of a user-defined template was published."""

    KINDS = ("template",)

    template: PublishedTemplate
    in_use: tuple[str, ...] = ()

    def to_document(self, reading: EventContext) -> Document:
        template = self.template
        description = f"{template.category}/{template.name} {template.version} published"
        return reading.with_actor("template", description) | {"namespace": template.namespace}


class TemplateWithdrawn(Event, frozen=True, kw_only=True):
    """A version of a user-defined template was deleted, or all if `version` is empty."""

    KINDS = ("template",)

    id: str
    version: str

    def to_document(self, reading: EventContext) -> Document:
        description = f"{self.id} {self.version or 'as a whole'} withdrawn"
        return reading.with_actor("template", description)
