"""Repairs the scripts of the Slurm template in stored jobs, at the first entry of level 8.

Up to release 0.2.0, the script ran a job in a copy of its code, and deleted that copy with all that
the job had written into it. The repaired script is the one that the template renders now, so
applying the job's document again changes nothing.
"""

from __future__ import annotations

from typing import Any, Final

from msgspec import structs

from engine.model.jobs.job import Job, JobSpec
from engine.state.state import State

EDITED_SLURM_SCRIPT: Final = "edited_slurm_script"
"""The notice for a job whose script cannot be repaired."""

_DELETION: Final = '  rm -rf "$folder/code" "$folder/upstream"\n'
_SUBMIT: Final = "# Prints the ID of a new job."
_CHANGE_FOLDER: Final = (
    """  cd "${CHRONOS_CODE:-$SHARED_DIRECTORY}" || exit # this becomes the job's"""
    " SLURM_SUBMIT_DIR\n"
)
_FUNCTIONS: Final = r"""# Prints each path below the current folder, after what a change would alter.
list_paths() {
  find . -mindepth 1 -type d -printf 'folder %p\0' -o -printf '%m:%s:%T@ %p\0' | LC_ALL=C sort -z
}

# Repeats in the attempt's working folder what the job has done to its copy. The other files stay,
# because they may have been edited since the job was submitted.
return_changes() (
  [ -d "${CHRONOS_CODE:-}" ] && [ -e "$folder/paths-before" ] || exit 0
  cd "$folder/code" && list_paths >"$folder/paths-after" || exit
  compare() { LC_ALL=C comm -z "$1" "$folder/paths-before" "$folder/paths-after" | cut -zd' ' -f2-; }
  compare -23 | (cd "$CHRONOS_CODE" && xargs -0r rm -rf --) &&
    compare -13 | tar --null --no-recursion -cf - -T - | tar -xpf - --no-same-owner -C "$CHRONOS_CODE"
)

"""  # noqa: E501  # the script's own lines
_LIST_PATHS: Final = (
    '  if [ -d "${CHRONOS_CODE:-}" ]; then list_paths >"$folder/paths-before" || exit; fi\n'
)
_RETURN_CHANGES: Final = (
    "  # The copy of the code stays, in case this attempt is lost and the next one must return its"
    " files.\n"
    '  return_changes || fail "the working folder of Slurm job $job_id cannot be copied"\n'
    '  rm -rf "$folder/upstream"\n'
)
_REPLACEMENTS: Final = {
    'cp -R "$original"': 'cp -R --preserve=mode,timestamps "$original"',
    _SUBMIT: _FUNCTIONS + _SUBMIT,
    _CHANGE_FOLDER: _CHANGE_FOLDER + _LIST_PATHS,
    _DELETION: _RETURN_CHANGES,
}


def repair_slurm_scripts(state: State) -> None:
    """Repair all jobs, also in the versions that open runs still use. This makes no version."""
    for key, stored in state.jobs.items():
        job = state.jobs[key] = _repaired_job(stored)
        if any(_DELETION in _script_of(part) for part in job.spec.parts):
            state.add_upgrade_notice(job, EDITED_SLURM_SCRIPT)
    for key, versions in state.former.items():
        state.former[key] = tuple(map(_repaired_job, versions))


def _repaired_job(job: Job) -> Job:
    spec = job.spec
    if not any(_is_repairable(_script_of(part)) for part in spec.parts):
        return job
    if spec.is_workflow:
        return structs.replace(job, spec=_with_repaired_steps(spec))
    return structs.replace(job, spec=_with_options(spec, run=_repaired(_script_of(spec))))


def _with_repaired_steps(workflow: JobSpec) -> JobSpec:
    """Repair each inline step, both as its user wrote it and as it is sent."""
    assert workflow.target is not None
    steps, nodes = dict(workflow.steps), dict(workflow.target.options["nodes"])
    for name, step in workflow.steps.items():
        if _is_repairable(_script_of(step)):
            script = _repaired(_script_of(step))
            steps[name] = _with_options(step, run=script)
            nodes[name] = nodes[name] | {"config": nodes[name]["config"] | {"run": script}}
    return structs.replace(_with_options(workflow, nodes=nodes), steps=steps)


def _script_of(spec: JobSpec) -> str:
    return str(spec.target.options.get("run", "")) if spec.target else ""


def _is_repairable(script: str) -> bool:
    return all(script.count(old) == 1 for old in _REPLACEMENTS)


def _repaired(script: str) -> str:
    for old, new in _REPLACEMENTS.items():
        script = script.replace(old, new)
    return script


def _with_options(spec: JobSpec, **options: Any) -> JobSpec:
    assert spec.target is not None
    target = structs.replace(spec.target, options=spec.target.options | options)
    return structs.replace(spec, target=target)
