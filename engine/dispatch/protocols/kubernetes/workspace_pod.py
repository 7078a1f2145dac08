"""The parts of a pod that hold a workspace, and the scripts that copy it in and out.

Both containers have the job's image and share a volume. The first waits for the workspace, and runs
the command. The second outlives it, because files can only be copied from a running container.
"""

from __future__ import annotations

from typing import Final

from engine.dispatch.remote.start_script import PID_FILE, RESULTS, ROOT, START
from engine.model.expressions.dollar_expansion import escape_dollars
from engine.model.targets.kubernetes import HOLDER, Json, containers_of
from engine.model.targets.shell_command import WORKSPACE_MOUNT

HOLD_S: Final = 900
"""How long after its timeout and grace period a Job is kept running for its files to be fetched."""
DEFAULT_GRACE_S: Final = 30
_RECEIPT: Final = f"{WORKSPACE_MOUNT}/receipt"
_HOLDER_RESOURCES: Final = {
    "requests": {"cpu": "10m", "memory": "32Mi"},
    "limits": {"cpu": "1", "memory": "256Mi"},
}
_SHARED_FIELDS: Final = ("image", "imagePullPolicy", "securityContext")

HAS_WORKSPACE: Final = f"if [ -e {ROOT} ]; then echo yes; fi"
TERMINATE: Final = (
    f'if [ -s {PID_FILE} ]; then read pid <{PID_FILE}; kill -TERM "$pid"; echo yes; fi'
)


def add_workspace(job: Json) -> None:
    """Change the manifest of a Job, so that its first container runs the command of a workspace."""
    spec, main = job["spec"], next(containers_of(job))
    pod, mount = spec["template"]["spec"], {"name": HOLDER, "mountPath": WORKSPACE_MOUNT}
    holder: Json = {name: main[name] for name in _SHARED_FIELDS if name in main}
    holder |= {"name": HOLDER, "resources": _HOLDER_RESOURCES, "volumeMounts": [mount]}
    holder["command"] = _once_there_is(_RECEIPT, f"cat {_RECEIPT}")
    main["command"] = _once_there_is(ROOT, f"exec /bin/sh {ROOT}/{START}")
    main.pop("args", None)
    main["volumeMounts"] = [*(main.get("volumeMounts") or ()), mount]
    pod["containers"].append(holder)
    pod["volumes"] = [*(pod.get("volumes") or ()), {"name": HOLDER, "emptyDir": {}}]
    pod["restartPolicy"] = "Never"
    spec["activeDeadlineSeconds"] += HOLD_S + (
        pod.get("terminationGracePeriodSeconds") or DEFAULT_GRACE_S
    )


def _once_there_is(path: str, then: str) -> list[str]:
    wait = f"until [ -e {path} ]; do sleep 0.2 2>/dev/null || sleep 1 || exit; done"
    return ["/bin/sh", "-c", escape_dollars(f"trap 'exit 143' TERM; {wait}; {then}")]


def unpack_script(size: int, name: str) -> str:
    """Return the script that unpacks the folder `name`, and then makes it the workspace.

    The command never sees a part of a workspace, and a second upload does not replace the first.
    """
    unpack = f"cd {WORKSPACE_MOUNT} && head -c {size} | tar -xf -"
    return f"{unpack} && [ -s {name}/{START} ] && {{ [ -e {ROOT} ] || mv {name} {ROOT}; }}"


def pack_script(*, may_change: bool) -> str:
    """Return the script that prints the results. tar exits with 1 if a file has changed."""
    return f"cd {ROOT} && tar -cf - {RESULTS}" + (" || [ $? = 1 ]" if may_change else "")


def release_script(size: int) -> str:
    """Return the script that stores a receipt, which the second container then prints and ends."""
    new = f"{_RECEIPT}.$$"
    return f'head -c {size} >{new} && [ "$(wc -c <{new})" -eq {size} ] && mv {new} {_RECEIPT}'
