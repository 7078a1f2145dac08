"""Looks up the programs of a machine's crontab lines, as each line's user and with its `PATH`."""

from __future__ import annotations

import os
import pwd
import subprocess
from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, Final, NamedTuple

from app.features.imports.cron_environment import CronEnvironment
from app.features.imports.importers.crontab.origins import JobLine
from app.features.imports.importers.crontab.programs import Program, programs_of
from app.features.imports.importers.importer import SourceJob, SourceLine
from engine.dispatch.commands.launch import PATH, Account, own_account, system_environment

TIMEOUT_S: Final = 20
_PRINT_PROGRAMS: Final = (
    'while IFS= read -r file; do [ -f ".$file" ] && [ -x ".$file" ] && printf "%s\\n" "$file"; done'
)


class Lookup(NamedTuple):
    """The result of looking up one program of a line.

    Attributes:
        file: the file that the line starts, or "" if there is none that its user may execute.
        doubtful_file: if there is none, one that cron may nevertheless find.
    """

    line: SourceLine
    user: str
    program: Program
    file: str
    doubtful_file: str

    @property
    def obstacle(self) -> str:
        """Why the line may work only under cron, or ""."""
        return self.doubtful_file and (
            f"{self.program.name} is not in the PATH, but cron may find {self.doubtful_file}; "
            "write that path, or set PATH in the crontab"
        )

    def __str__(self) -> str:
        if self.file:
            return f"finds {self.file}"
        effect = "the line tests for it" if self.program.is_tested else "it fails under cron too"
        missing = f"finds no {self.program.name} that {self.user} may execute"
        return missing if self.doubtful_file else f"{missing}; {effect}"


def look_up_programs(
    root: Path, source_jobs: Sequence[SourceJob], cron: CronEnvironment
) -> Iterator[Lookup]:
    """Yield a result for each program of the lines. No part of a line is run."""
    lines = defaultdict[str, list[tuple[SourceLine, JobLine]]](list)
    for job in source_jobs:
        if job.line and job.document and (parsed := JobLine.of(job.document)):
            lines[job.line.user.partition(":")[0] or job.line.origin.user].append(
                (job.line, parsed)
            )
    system = system_environment(root)
    # Whether a file is executable depends on the user, so each user's files are checked together.
    for user, own_lines in lines.items():
        account, wanted = _account(root, user), []
        usual = {**system, "PATH": PATH, **({"HOME": account.home} if account else {})}
        for line, parsed in own_lines:
            has_own_path = "PATH" in parsed.variables
            variables = usual | parsed.cron_variables | parsed.variables | {"LOGNAME": user}
            for program in programs_of(line.command, variables):
                # A program that is not found is also sought where cron's PATH may have led.
                folders = () if has_own_path or "/" in program.name else cron.doubtful_folders
                wanted.append((line, program, [f"{folder}/{program.name}" for folder in folders]))
        files = {file for _, program, others in wanted for file in (*program.files, *others)}
        found = _executable_files(root, account, files)
        for line, program, others in wanted:
            file = next(filter(found.__contains__, program.files), "")
            other = "" if file else next(filter(found.__contains__, others), "")
            yield Lookup(line, user, program, file, other)


def _account(root: Path, user: str) -> Account | None:
    with suppress(KeyError, OSError, ValueError):
        if root == Path("/"):  # the user may be in a directory service
            entry = pwd.getpwnam(user)
            return Account(user, entry.pw_uid, entry.pw_gid, entry.pw_dir)
        for line in (root / "etc/passwd").read_text(errors="replace").splitlines():
            if line.startswith(f"{user}:"):
                _, _, uid, gid, _, home, *_ = line.split(":")
                return Account(user, int(uid), int(gid), home)
    return None


def _executable_files(root: Path, account: Account | None, files: Collection[str]) -> set[str]:
    """Return the files that an account may execute. Only root can check for another account."""
    identity: dict[str, Any] = {}
    if account and account.is_other_user and own_account().uid == 0:
        groups = os.getgrouplist(account.name, account.gid)
        identity = {"user": account.uid, "group": account.gid, "extra_groups": groups}
    result = subprocess.run(  # a fixed script
        ["/bin/sh", "-c", _PRINT_PROGRAMS],
        input=os.fsencode("".join(f"{file}\n" for file in files)),
        capture_output=True,
        check=False,
        cwd=root,
        env={},
        timeout=TIMEOUT_S,
        **identity,
    )
    return set(os.fsdecode(result.stdout).splitlines())
