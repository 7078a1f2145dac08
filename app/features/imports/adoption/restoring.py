"""`cron restore`: finds the jobs that must stop before cron runs a machine's crontabs again."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from pathlib import Path
from typing import Any

from app.cli.files import encoding
from app.client.api import ApiClient
from app.client.policy_warnings import collect_warnings
from app.features.imports.adoption.calls import (
    AdoptionOptions,
    adopt_machine,
    imported_jobs,
    release_machine,
)
from app.features.imports.adoption.copying import import_options
from app.features.imports.adoption.machine import read_crontabs
from app.features.imports.adoption.switch import Step
from app.features.imports.crontab_files import read_crontabs as read_upload
from app.features.imports.crontab_upload import send_crontabs
from app.features.imports.importers.crontab.file_kinds import read_path
from app.features.imports.importers.crontab.origins import recorded_line


def jobs_to_disable(
    client: ApiClient, host: str, root: Path, adoption: Any, *, keeps_removed: bool
) -> list[str]:
    """Return the enabled jobs that an adoption has made, or whose lines cron would run.

    A job that was imported by hand, and whose line was then removed, belongs to Chronos.
    """
    enabled = imported_jobs(client, host, enabled=True)
    if adoption:
        adopted = {*adoption["jobs"], *(() if keeps_removed else adoption["removed_jobs"])}
        # Users may have changed the tags of a copied line.
        jobs = client.jobs.list(namespace=adoption["namespace"], enabled=True)
        found = adopted & {f"{job['namespace']}/{job['name']}" for job in jobs}
    elif keeps_removed:
        found = set()
    else:  # the machine was adopted without being watched
        origins = {name: job["tags"].get("origin", "") for name, job in enabled.items()}
        found = {name for name, origin in origins.items() if read_path(origin).kind}
    others = enabled.keys() - found
    return sorted(found | (others & _jobs_with_lines(client, host, root, others)))


def _jobs_with_lines(client: ApiClient, host: str, root: Path, jobs: set[str]) -> set[str]:
    """Return those of some jobs that an import would match with a line, or all if unsure."""
    matched = set[str]()
    for namespace in {name.partition("/")[0] for name in jobs}:
        upload = read_upload(root, "", is_machine=True)
        if upload.unreadable:
            return jobs
        options = import_options(AdoptionOptions(host, root, namespace, encoding=encoding()))
        with collect_warnings():  # they are about running the jobs in Chronos
            result = send_crontabs(client, upload, options, dry_run=True)
        matched |= {row["job"] for row in result.rows}
    return matched


def lines_that_start(client: ApiClient, adoption: Any) -> Iterator[str]:
    """Yield a warning for each line that is off in Chronos, because cron knows nothing of that."""
    states = adoption["switched_off"]
    for job in client.jobs.list(namespace=adoption["namespace"]) if states else ():
        name = f"{job['namespace']}/{job['name']}"
        if not (state := states.get(name)):
            continue
        line = f"{job['tags'].get('origin', 'its crontab')}: {recorded_line(job['description'])}"
        yield f"{name} is {state}, but cron will run its line unless you comment it out: {line}"


def releasing(client: ApiClient, adoption: Any, enabled: list[str]) -> Step:
    """Return the step that stops the watching of a machine, and notes which jobs were off."""
    options = AdoptionOptions(**{name: adoption[name] for name in AdoptionOptions._fields})
    options = options._replace(root=Path(adoption["root"]))

    def undo() -> None:
        for name in enabled:  # the release disables followed jobs
            client.jobs.enable(name)
        adopt_machine(client, options, read_crontabs(options.root))

    return Step(partial(release_machine, client, options.host), undo)
