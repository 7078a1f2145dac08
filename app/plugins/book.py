"""Which plugins are about which jobs, read once for each change of one."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Final, NamedTuple

from app.plugins.terms import Terms
from engine.core.durations import parse_duration
from engine.core.ids import JobId
from engine.guard.policy.book import readable
from engine.model.job import Job, JobSpec
from engine.model.kinds.plugin import PluginSpec
from engine.model.resource import PLUGIN, Resource

JOBS_KEPT: Final = 50_000


class Plugin(NamedTuple):
    """A plugin that is switched on."""

    name: str
    version: int
    spec: PluginSpec
    terms: Terms


class Edition(NamedTuple):
    """The plugins as they were after so many changes, and those of jobs that were asked about.

    Threads that read it while there is a newer one note nothing in that.
    """

    changes: int
    versions: tuple[object, ...]
    plugins: tuple[Plugin, ...]
    of: dict[tuple[str, int], tuple[Plugin, ...]]


class Book:
    """See the module; read by many threads.

    Args:
        resources: those of a kind, by its name.
        changes: how often resources changed.
    """

    def __init__(self, resources: Callable[[str], Iterable[Resource]], changes: Callable[[], int]):
        self._resources = resources
        self._changes = changes
        self._edition = Edition(-1, (), (), {})

    @property
    def plugins(self) -> tuple[Plugin, ...]:
        """Those that are switched on, by name."""
        return self._latest().plugins

    def of(self, job: Job) -> tuple[Plugin, ...]:
        """Those that are about a job, in the order in which they are called."""
        edition = self._latest()
        if not edition.plugins:
            return ()
        key = job.id, job.version
        found = edition.of.get(key)
        if found is None:
            if len(edition.of) >= JOBS_KEPT:
                edition.of.clear()
            found = edition.of[key] = _about(edition.plugins, job.spec, job.id)
        return found

    def about(self, spec: JobSpec) -> tuple[Plugin, ...]:
        """Those that are about a job as it may be."""
        return _about(self.plugins, spec)

    def _latest(self) -> Edition:
        edition, changes = self._edition, self._changes()
        if changes == edition.changes:
            return edition
        found = sorted(self._resources(PLUGIN), key=lambda one: one.name)
        # Another thing may have changed, and plugins are many.
        versions = tuple((one.name, one.version, one.updated_us) for one in found)
        if versions == edition.versions:
            edition = edition._replace(changes=changes)
        else:
            plugins = tuple(
                Plugin(one.name, one.version, spec, terms_of(spec))
                for one, spec in readable(PluginSpec, found)
                if spec.enabled
            )
            edition = Edition(changes, versions, plugins, {})
        self._edition = edition
        return edition


def _about(plugins: Iterable[Plugin], spec: JobSpec, job_id: JobId = "") -> tuple[Plugin, ...]:
    name = job_id, spec.namespace, spec.name, spec.tags
    return tuple(one for one in plugins if one.spec.covers(*name))


def modules_of(plugins: Iterable[Resource]) -> set[str]:
    """The modules that plugins name, also those that are switched off."""
    return {one.body["module"] for one in plugins}


def terms_of(spec: PluginSpec) -> Terms:
    """What a plugin's calls may use."""
    return Terms(
        timeout_ms=parse_duration(spec.timeout) // 1_000,
        memory_mib=spec.memory,
        grants=tuple(sorted(spec.grants)),
    )
