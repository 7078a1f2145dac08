"""Refuses a command whose meaning `pipefail` would change without any error."""

from __future__ import annotations

import re
from typing import Final

from engine.core.errors import InvalidDocument, Problem
from engine.model.jobs.job import Job, JobSpec

_QUOTED_OR_COMMENT: Final = re.compile(r"""\\.|'[^']*'|"(?:[^"\\]|\\.)*"|(?<!\S)#.*""")
_QUIET_GREP: Final = re.compile(
    r"(?<!\|)\|\s*(?:\S*/)?[ef]?grep(?: [^|;&\n]{0,200}?)? "
    r"(?:-[A-Za-z]*[qm]|--quiet|--silent|--max-count)"
)
_REASON: Final = (
    "pipes into grep -q or -m, which stops reading at a match; with pipefail, a match in a long "
    "input then counts as no match"
)
_HINT: Final = (
    "leave out -q and add >/dev/null, replace -m 1 with | sed -n 1p, or begin the command with: "
    "set +o pipefail;"
)


def check_early_readers(spec: JobSpec, stored: Job | None) -> None:
    """Refuse `| grep -q` and `| grep -m` in a new command that runs in the default shell."""
    known = {_strict_command(part) for part in stored.spec.parts} if stored else set()
    parts = spec.steps.items() if spec.is_workflow else [("", spec)]
    problems = []
    for step, part in parts:
        run = _strict_command(part)
        if (
            "grep" in run
            and run not in known
            and _QUIET_GREP.search(_QUOTED_OR_COMMENT.sub("_", run))
        ):
            field = f"nodes.{step}.config.run" if step else "run"
            problems.append(Problem(f"dispatch.{spec.protocol}.{field}", _REASON, _HINT))
    InvalidDocument.raise_if_any(problems)


def _strict_command(spec: JobSpec) -> str:
    """Return a job's command if it runs with pipefail, or else ""."""
    options = spec.target.options if spec.target else {}
    run = str(options.get("run", ""))
    has_own_shell = options.get("shell") or run.startswith("#!") or "+o pipefail" in run
    return "" if has_own_shell else run
