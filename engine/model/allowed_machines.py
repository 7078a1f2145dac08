"""A namespace's `allowed_machines`: where, as whom and in which mode its commands may run."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping
from typing import Annotated, Any, Final, Literal, NamedTuple, Self

from pydantic import Field, model_validator

from engine.core import limits
from engine.model.jobs.job import COMMAND, JobSpec
from engine.model.resource import NAMESPACE, Resource, key_of
from engine.model.validation.checked import Checked

FIELD: Final = "allowed_machines"
MachineType = Literal["own_workers", "shared_workers", "nodes"]
type FindResource = Callable[[str], Resource | None]
_User = Annotated[str, Field(pattern=r"^[A-Za-z_][A-Za-z0-9_.-]{0,63}\$?$")]
_TYPE_NAMES: Final = {
    "own_workers": "its own workers",
    "shared_workers": "shared workers",
    "nodes": "the nodes",
}


class AllowedMachine(Checked):
    """Machines on which a namespace's commands may run."""

    type: MachineType
    """The type of machine. own_workers: workers whose API key is limited to the namespace, so that
    its team can add them. shared_workers: workers whose key a cluster administrator issued for
    several namespaces. nodes: the cluster's nodes."""
    labels: Annotated[dict[str, str], Field(max_length=limits.LIST_ITEMS.maximum)] = Field(
        default_factory=dict
    )
    """The labels that a worker must have, such as host: db1."""
    users: Annotated[tuple[_User, ...], Field(max_length=limits.LIST_ITEMS.maximum)] = ()
    """The users that a command may run as. It must name one of them. If empty, any user."""
    modes: Annotated[tuple[Literal["host", "sandbox"], ...], Field(max_length=2)] = ()
    """The modes that a command may use. If empty, both."""

    @model_validator(mode="after")
    def _check_labels(self) -> Self:
        if self.labels and self.type == "nodes":
            raise ValueError("nodes have no labels; remove them, or use a type of worker")
        return self

    @property
    def worker_labels(self) -> frozenset[str]:
        """The labels in the form `name=value`."""
        return frozenset(f"{name}={value}" for name, value in self.labels.items())

    @property
    def description(self) -> str:
        """The entry in words, for messages."""
        labels = f" with {', '.join(sorted(self.worker_labels))}" if self.labels else ""
        users = f", as {' or '.join(self.users)}" if self.users else ""
        modes = f", in the mode {' or '.join(self.modes)}" if self.modes else ""
        return f"{_TYPE_NAMES[self.type]}{labels}{users}{modes}"

    def allows_user_and_mode(self, spec: JobSpec) -> bool:
        """Return whether a command's user and mode are listed."""
        user, mode = _user_and_mode(spec)
        return (not self.users or user in self.users) and (not self.modes or mode in self.modes)


class AllowedMachines(NamedTuple):
    """The list of one namespace. Each `refusal` method returns "" if the command is allowed."""

    namespace: str
    entries: tuple[AllowedMachine, ...]

    def refusal_on_nodes(self, spec: JobSpec) -> str:
        """Return why a command may not run on a node."""
        return self._refusal(spec, "the nodes", self._of_type("nodes"))

    def refusal_on_worker(
        self, spec: JobSpec, name: str, type_: MachineType, labels: Collection[str]
    ) -> str:
        """Return why a command may not run on a worker, judging by the worker's own labels."""
        entries = (entry for entry in self._of_type(type_) if entry.worker_labels.issubset(labels))
        kind = "shared" if type_ == "shared_workers" else "not shared"
        return self._refusal(spec, f"the worker {name} ({kind})", entries)

    def refusal_by_labels(self, spec: JobSpec) -> str:
        """Return why a command could not run on any worker that has the labels which it selects."""
        selected = spec.target.options["labels"] if spec.target else {}
        entries = (
            entry
            for entry in self._of_type("own_workers", "shared_workers")
            if all(selected.get(name, value) == value for name, value in entry.labels.items())
        )
        return self._refusal(spec, f"a worker with {', '.join(spec.labels)}", entries)

    def _of_type(self, *types: MachineType) -> Iterable[AllowedMachine]:
        return (entry for entry in self.entries if entry.type in types)

    def _refusal(self, spec: JobSpec, machine: str, entries: Iterable[AllowedMachine]) -> str:
        if any(entry.allows_user_and_mode(spec) for entry in entries):
            return ""
        user, mode = _user_and_mode(spec)
        allowed = "; or ".join(entry.description for entry in self.entries)
        return (
            f"the namespace {self.namespace} does not allow commands on {machine}, as "
            f"{user or 'the default user'}, in the mode {mode}. It allows only {allowed}"
        )


def allowed_machines_in(namespace: str, body: Mapping[str, Any]) -> AllowedMachines | None:
    """Return the list in a namespace's document, or None if its commands may run anywhere."""
    entries = tuple(map(AllowedMachine.model_validate, body.get(FIELD, ())))
    return AllowedMachines(namespace, entries) if entries else None


def allowed_machines_for(spec: JobSpec, find_resource: FindResource) -> AllowedMachines | None:
    """Return the list that applies to a job or step, or None if none does."""
    if not uses_cluster_machine(spec):
        return None
    namespace = find_resource(key_of(NAMESPACE, "", spec.namespace))
    return allowed_machines_in(spec.namespace, namespace.body) if namespace else None


def uses_cluster_machine(spec: JobSpec) -> bool:
    """Return whether a job or step starts a process on a node or worker.

    SSH and other container engines are servers, which `allowed_hosts` limits.
    """
    if spec.target is None:
        return False
    if spec.target.protocol == "container":
        return not (spec.target.options.get("connection") or spec.target.options.get("url"))
    return spec.target.protocol == COMMAND


def node_refusal(spec: JobSpec, find_resource: FindResource) -> str:
    """Return why a node must not run a job's command or container itself, or ""."""
    machines = allowed_machines_for(spec, find_resource)
    return machines.refusal_on_nodes(spec) if machines else ""


def _user_and_mode(spec: JobSpec) -> tuple[str, str]:
    """Return how a command runs. A container can mount any folder, so its user limits nothing."""
    if spec.target is None or spec.target.protocol != COMMAND:
        return "", "host"
    return spec.target.options.get("user", ""), spec.target.options.get("mode", "host")
