"""The shell script with which a container installs a job's packages and runs its command.

It needs only a POSIX shell, and works for any user, because all its folders are writable.
"""

from __future__ import annotations

import shlex
import tomllib
from collections.abc import Mapping
from contextlib import suppress
from importlib.metadata import PackageNotFoundError, version
from typing import Final

from engine.dispatch.commands.outages import WAIT_S_MAX
from engine.dispatch.commands.shells import interpreter_of, remote_shell
from engine.dispatch.commands.workspace import CODE_VARIABLE, notebook_command
from engine.files.code_archive import LOCK, import_folders
from engine.files.uv import OUTAGE_PHRASES
from engine.model.jobs.code import notebook_of
from engine.model.jobs.job import UPSTREAM_VARIABLE
from engine.model.runs.report import FILES_VARIABLE, OUTPUT_VARIABLE
from engine.model.runs.stack import STACK_VARIABLE
from engine.model.targets.shell_command import WORKSPACE_MOUNT, Line

ROOT: Final = f"{WORKSPACE_MOUNT}/run"
START, COMMAND = "start.sh", "command"
CODE, UPSTREAM, TOOLS, SCRATCH, RESULTS = "code", "upstream", "tools", "scratch", "results"
"""The folders in `ROOT`. Only `RESULTS` is fetched."""
LASTING_CODE: Final = f"{RESULTS}/{CODE}"
"""Takes the place of `CODE` if the working folder's changes are kept."""
FILES, OUTPUT, STDOUT, PROBLEM = "files", "output", "stdout", "problem"
"""The entries of `RESULTS`. `PROBLEM` exists if the command could not be started."""
PID_FILE: Final = f"{ROOT}/{SCRATCH}/pid"
OWN_FAILURE: Final = 125
"""The exit status of an attempt that fails before or after its command, as with `docker run`."""
_INDEX_DELAY_S: Final = 15

_HEAD: Final = f"""
scratch={ROOT}/{SCRATCH} results={ROOT}/{RESULTS}
has() {{ command -v "$1" >/dev/null 2>&1; }}
fail() {{ echo "$1" >&2; echo "$1" >"$results/{PROBLEM}"; exit {OWN_FAILURE}; }}
if ! [ -w "${{HOME:-/nonexistent}}" ]; then export HOME="$scratch"; fi
"""

# An image with another language may share a folder, and so a lock, with steps in Python.
_INSTALL: Final = """
install_packages() {{
    if ! has uv && ! has python3; then
        echo "[the image has neither Python nor uv, so no packages are installed]"
        return
    fi
    echo "[installing the job's packages]"
    cd "$scratch"
    if ! has uv; then
        PIP_ROOT_USER_ACTION=ignore python3 -m pip install --quiet --disable-pip-version-check \\
            --no-cache-dir --target uv {uv} ||
            fail "its packages could not be installed, because pip could not install uv; use an \\
image with uv, or one with pip that can reach a package index"
        export PATH="$PATH:$scratch/uv/bin"
    fi
    waits=0
    until message=$({{ rm -rf venv; uv venv --quiet --no-project {python} venv &&
        uv pip sync --quiet --allow-empty-requirements --python venv {lock}; }} 2>&1); do
        case $waits:$message in
            {waits_max}:* | *certificate*) ;;
            {outage})
                [ $waits = 0 ] && echo "[waiting for the package index]" && echo "$message"
                waits=$((waits + 1)) && sleep {delay_s} && continue ;;
        esac
        echo "$message"
        fail "its packages could not be installed; the log has the message of uv"
    done
    export VIRTUAL_ENV="$scratch/venv" UV_PROJECT_ENVIRONMENT="$scratch/venv" UV_NO_SYNC=1
    export PATH="$scratch/venv/bin:$PATH"
}}
install_packages </dev/null >&2
"""

_NAME_PYTHON: Final = """
if ! has python && has python3; then
    ln -s "$(command -v python3)" "$scratch/python" && export PATH="$PATH:$scratch"
fi
"""

# A pod's log mixes both streams, and a log may be rotated, so standard output is copied.
_CAPTURE: Final = f"""
mkfifo "$scratch/pipe" || fail "the image needs mkfifo and tee, because its output is read"
(trap '' TERM; exec tee "$results/{STDOUT}") <"$scratch/pipe" &
copier=$!
exec >"$scratch/pipe"
"""
_FINISH_CAPTURE: Final = """
exec >&2
(sleep 2; kill -KILL $copier) >/dev/null 2>&1 &  # a process that was left behind holds the pipe
wait $copier
"""

# The engine signals only this process. It passes the signal on, and never reports a success then.
_SUPERVISE: Final = f"""
terminate() {{
    trap '' TERM
    kill -TERM -$$ 2>/dev/null
    wait $child
    while [ $$ = 1 ] && kill -0 -1 2>/dev/null; do sleep 1; done
    exit 143
}}
trap terminate TERM
echo $$ >{PID_FILE}
exec 3<&0
main <&3 3<&- &
child=$!
wait $child
status=$?
"""


def start_script(
    command: Line,
    *,
    code: str,
    lock: bytes,
    has_upstream: bool,
    captures_output: bool,
    stores_log: bool,
) -> str:
    """Return the script for a command. It sets no variable that the command's `env` has.

    `code` is the folder in `ROOT` that has the job's code, or "" if it has none.
    """
    variables = {FILES_VARIABLE: f"{ROOT}/{RESULTS}/{FILES}"}
    variables |= {OUTPUT_VARIABLE: f"{ROOT}/{RESULTS}/{OUTPUT}"}
    variables |= {UPSTREAM_VARIABLE: f"{ROOT}/{UPSTREAM}"} if has_upstream else {}
    variables |= {CODE_VARIABLE: f"{ROOT}/{code}"} if code else {}
    variables |= {STACK_VARIABLE: "off"} if code and not stores_log else {}
    exports = [
        f"export {name}={path}\n" for name, path in variables.items() if name not in command.env
    ]
    main = [_packages(lock, code)] if lock else []
    if code:
        # The job's own modules come before any that the image has on its path.
        folders = [*import_folders(f"{ROOT}/{code}", lock), *([f"{ROOT}/{TOOLS}"] if lock else [])]
        main.append(f'export PYTHONPATH="{":".join(folders)}${{PYTHONPATH:+:$PYTHONPATH}}"\n')
    # Without a directory or code, the command starts in the image's working directory.
    if directory := command.directory or (f"{ROOT}/{code}" if code else ""):
        problem = shlex.quote(f"the image has no directory {directory}")
        main.append(f"cd {shlex.quote(directory)} || fail {problem}\n")
    main.append(
        f"exec {shlex.join(interpreter_of(command) or remote_shell(command))} {ROOT}/{COMMAND}\n"
    )
    return "".join(
        [
            *(_HEAD, *exports, "main() {\n", *main, "}\n"),
            *((_CAPTURE, _SUPERVISE, _FINISH_CAPTURE) if captures_output else (_SUPERVISE,)),
            "exit $status\n",
        ]
    )


def command_file(command: Line, *, has_code: bool) -> str:
    """Return the content of the file that the script runs."""
    notebook = notebook_of(command.run) if has_code else ""
    return notebook_command(notebook) if notebook else command.script


def _packages(lock: bytes, code: str) -> str:
    settings: Mapping[str, str] = tomllib.loads(lock.decode()).get("tool", {}).get("chronos", {})
    if not settings.get("declared"):  # the job relies on what the image has
        return _NAME_PYTHON
    python = ["--python", str(settings["python"])] if settings.get("python") else []
    return _INSTALL.format(
        uv=shlex.quote(_uv_requirement()),
        python=shlex.join(python),
        lock=f"{ROOT}/{code}/{LOCK}",
        outage=" | ".join(f"*{shlex.quote(phrase)}*" for phrase in OUTAGE_PHRASES),
        delay_s=_INDEX_DELAY_S,
        waits_max=round(WAIT_S_MAX / _INDEX_DELAY_S),
    )


def _uv_requirement() -> str:
    """Return the uv for an image without one. The node's own program may not run in the image."""
    with suppress(PackageNotFoundError):
        return f"uv=={version('uv')}"
    return "uv"
