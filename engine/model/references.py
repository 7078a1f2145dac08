"""The table of references: how each kind of resource, and a job, names other jobs and resources.

Documents store names. The state machine reads this table to keep a name pointing at the same job or
resource when that is renamed, moved or deleted, so changing a row needs a new log level. For the
same reason, third-party kinds are not listed: they store their references through `Spec.named`.

A key is that of `key_of`; a job's is `job/NAMESPACE/NAME`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from enum import Enum, auto
from operator import attrgetter
from typing import Any, Final, NamedTuple

from engine.model.credentials.references import parse_vault_reference
from engine.model.jobs.job import Job, JobSpec
from engine.model.resource import CONNECTION, SECRET, SEMAPHORE, VAULT, Resource, key_of

JOB: Final = "job"
CHANNEL: Final = "channel"
ROLE: Final = "role"
USER: Final = "user"
DELETED_PREFIX: Final = "deleted:"
"""Marks the name of a deleted resource. No resource can have such a name."""
_GLOBAL_KINDS: Final = ("policy", ROLE, "team", USER)
_VALUES: Final = "*"


class Effect(Enum):
    """The effect on a reference when its target is renamed, moved or deleted."""

    REQUIRE = auto()
    """Refuses the change. The target must also exist when the reference is saved."""
    PROTECT = auto()
    """Refuses the change, but may be saved before its target."""
    REMOVE = auto()
    """Is removed together with its target."""
    MARK = auto()
    """Gets `DELETED_PREFIX`. Removing a role could grant more: a key would have all its owner's."""
    BELONG = auto()
    """The whole resource is moved and deleted together with its target."""
    FOLLOW = auto()
    """Gets the new name. As a selector, it outlasts a job and selects the next of that name."""
    EXTEND = auto()
    """Like `FOLLOW`, but also keeps the old name, which the job's earlier runs still have."""


class Reference(NamedTuple):
    """A field that names jobs or resources of one kind.

    The field holds a name, a list of names, or a map whose keys are names. Otherwise `part` is the
    field of each list item that holds the name, or `*` for the values of a map.
    """

    field: str
    kind: str
    effect: Effect
    part: str = ""

    def names(self, body: Mapping[str, Any]) -> list[str]:
        """Return the names in a resource's body, as they are written."""
        value = body.get(self.field) or ()
        if isinstance(value, str):
            return [value]
        if isinstance(value, dict):
            return list(value.values() if self.part else value)
        return [name for item in value if (name := item.get(self.part) if self.part else item)]

    def keys(self, namespace: str, body: Mapping[str, Any]) -> list[str]:
        """Return the keys of what a resource in a namespace names in this field."""
        return [key_named(self.kind, name, namespace) for name in self.names(body)]

    def once_deleted(self, name: str) -> dict[str, list[str]]:
        """Return the argument of `rewrite` that removes or marks the name of a deleted target."""
        return {name: [DELETED_PREFIX + name] if self.effect is Effect.MARK else []}

    def rewrite(self, body: Mapping[str, Any], names: Mapping[str, Sequence[str]]) -> Any:
        """Return the list or map in this field, with each key of `names` replaced by its values."""

        def replace(name: str) -> Sequence[str]:
            return names.get(name, (name,))

        value, part = body[self.field], self.part
        if part == _VALUES:
            return {key: new for key, old in value.items() for new in replace(old)}
        if isinstance(value, dict):
            return {new: item for old, item in value.items() for new in replace(old)}
        if not part:
            return [*dict.fromkeys(new for old in value for new in replace(old))]
        items = [
            item | {part: new} if new else item
            for item in value
            for new in replace(item.get(part, ""))
        ]
        return [item for index, item in enumerate(items) if item not in items[:index]]


_CONNECTION: Final = Reference("connection", CONNECTION, Effect.REQUIRE)
_CHANNELS: Final = Reference("channels", CHANNEL, Effect.REQUIRE)
_ROLES: Final = Reference("roles", ROLE, Effect.MARK)
REFERENCES: Final[Mapping[str, tuple[Reference, ...]]] = {
    "backup": (_CONNECTION,),
    "budget": (Reference("teams", "team", Effect.REQUIRE), Reference("jobs", JOB, Effect.EXTEND)),
    "cluster": (_CONNECTION,),
    "depot": (_CONNECTION,),
    "discussion": (Reference("job", JOB, Effect.BELONG),),  # holds the job's ID
    "exception": (Reference("policy", "policy", Effect.REQUIRE),),
    "experiment": (Reference("jobs", JOB, Effect.FOLLOW),),
    "key": (Reference("owner", USER, Effect.BELONG), _ROLES),
    "namespace": (Reference("owner", "team", Effect.REQUIRE),),
    "plugin": (Reference("jobs", JOB, Effect.FOLLOW),),
    "rate": (Reference("jobs", JOB, Effect.EXTEND),),
    "region": (_CONNECTION,),
    "report": (Reference("queries", "query", Effect.PROTECT, "query"),),
    "repository": (_CONNECTION, Reference("forge_connection", CONNECTION, Effect.REQUIRE)),
    "retention": (Reference("rules", JOB, Effect.EXTEND, "job"),),
    "rota": (_CHANNELS, Reference("instead", CHANNEL, Effect.REQUIRE, _VALUES)),
    "rule": (
        _CHANNELS,
        Reference("escalate_to", CHANNEL, Effect.REQUIRE),
        Reference("jobs", JOB, Effect.FOLLOW),
    ),
    "scaler": (_CONNECTION,),
    "subscription": (_CONNECTION,),
    "team": (
        Reference("members", USER, Effect.REMOVE),
        Reference("members", ROLE, Effect.MARK, _VALUES),
        Reference("groups", ROLE, Effect.MARK, _VALUES),
    ),
    "trigger": (_CONNECTION, Reference("job", JOB, Effect.PROTECT)),
    "user": (_ROLES,),
}
"""The references of each built-in kind."""


def key_named(kind: str, name: str, namespace: str) -> str:
    """Return the key of what a name means in a namespace. `@NAME` is an on-call schedule.

    >>> key_named("channel", "@nights", "etl"), key_named("channel", "web/pager", "etl")
    ('rota/etl/nights', 'channel/web/pager')
    """
    if kind in _GLOBAL_KINDS:
        return key_of(kind, "", name)
    if kind == CHANNEL and name.startswith("@"):
        kind, name = "rota", name[1:]
    prefix, _, name = name.rpartition("/")
    return key_of(kind, prefix or namespace, name)


def keys_with_effect(
    effect: Effect, kind: str, namespace: str, body: Mapping[str, Any]
) -> tuple[str, ...]:
    """Return the keys that a resource names in its references with this effect."""
    references = (item for item in REFERENCES.get(kind, ()) if item.effect is effect)
    return tuple(dict.fromkeys(key for item in references for key in item.keys(namespace, body)))


def protected_keys(resource: Resource) -> tuple[str, ...]:
    """Return the keys of what cannot be deleted or renamed while a resource refers to it."""
    protected = keys_with_effect(Effect.PROTECT, resource.kind, resource.namespace, resource.body)
    return resource.refs + protected


def references_to(kind: str, resources: Iterable[Resource]) -> list[tuple[Resource, Reference]]:
    """Return the resources that can name a kind, each with the field that does."""
    return [
        (resource, reference)
        for resource in resources
        for reference in REFERENCES.get(resource.kind, ())
        if reference.kind == kind
    ]


# ---- references of jobs --------------------------------------------------------------------------

JOB_REFERENCES: Final[Mapping[str, Callable[[JobSpec], Iterable[str]]]] = {
    SECRET: attrgetter("secrets"),
    SEMAPHORE: lambda spec: (
        name for part in (spec, *spec.steps.values()) for name in part.semaphores
    ),
    CONNECTION: lambda spec: filter(None, (spec.connection,)),
    VAULT: lambda spec: {
        f"/{reference.vault}" for reference in map(parse_vault_reference, spec.secrets) if reference
    },
}
"""For each kind, the resources that a job requires, as `namespace/name`."""
KINDS_USED_BY_JOBS: Final = (*JOB_REFERENCES, CHANNEL, "query", "report")


def keys_used_by(spec: JobSpec, kind: str, exists: Callable[[str], object]) -> Iterator[str]:
    """Yield the keys of the resources of a kind that a job requires or protects."""
    if kind in JOB_REFERENCES:
        for part in (spec, *spec.steps.values()) if kind == CONNECTION else (spec,):
            yield from (f"{kind}/{name}" for name in JOB_REFERENCES[kind](part))
    elif spec.report is not None:
        for candidates in (
            (f"report/{spec.report.kind}", f"query/{spec.report.kind}"),
            report_channel_keys(spec),
        ):
            key = next(filter(exists, candidates), candidates[-1])
            if key.startswith(f"{kind}/"):
                yield key


def report_channel_keys(spec: JobSpec) -> tuple[str, ...]:
    """Return the keys of the channels that a report job can mean. The first that exists applies.

    A team's channel only receives reports that are limited to that team's runs.
    """
    assert spec.report is not None
    own = (spec.namespace,) if spec.namespace == spec.report.scope else ()
    namespaces = dict.fromkeys((*own, "default"))
    return tuple(key_of(CHANNEL, namespace, spec.report.channel) for namespace in namespaces)


def approvers_of(spec: JobSpec) -> set[str]:
    """Return the users, teams and API keys that a workflow's approval steps name."""
    options = spec.target.options if spec.target and spec.is_workflow else {}
    return {name for step in approval_steps(options) for name in step["approvers"]}


def approval_steps(options: Mapping[str, Any]) -> list[dict[str, Any]]:
    """Return the `config` of each approval step that names approvers, from a workflow's options."""
    nodes = options.get("nodes", {}).values()
    steps = (node.get("config", {}) for node in nodes if node["type"] == "approval")
    return [step for step in steps if step.get("approvers")]


def approver_keys(name: str) -> tuple[str, ...]:
    """Return the keys of what an approver's name can mean.

    >>> approver_keys("ann"), approver_keys("key:ci")
    (('user//ann', 'team//ann'), ('key//ci',))
    """
    if name.startswith("key:"):
        return (key_of("key", "", name.removeprefix("key:")),)
    return key_of(USER, "", name), key_of("team", "", name)


def approver_keys_of(*versions: Job) -> set[str]:
    """Return the keys of all that the approvers in these versions of a workflow can mean."""
    names = (name for version in versions for name in approvers_of(version.spec))
    return {key for name in names for key in approver_keys(name)}
