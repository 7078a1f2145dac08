"""Records what Debian's cron or cronie does with the cases in `tests/kit/cron_cases.py`.

Run `python -m tests.recorders.cron_rules` as root, for Debian's cron. Debian 12 has no package of
cronie, so build it outside the repository, with autoconf, automake and libpam0g-dev:

    git clone --branch cronie-1.7.2 https://github.com/cronie-crond/cronie && cd cronie
    ./autogen.sh
    ./configure --sysconfdir=/etc --localstatedir=/var --runstatedir=/run --with-pam --with-inotify
    make

Do not install it. Pass its folder `src` with `--cronie`. Either cron runs in an isolated root.
"""

from __future__ import annotations

import argparse
import json
import subprocess
import tempfile
import time
from datetime import timedelta
from pathlib import Path

from tests.kit.cron_cases import EVENTS, FILES, LINES, PERMISSIONS, CaseWriter, call, recording_file
from tests.kit.crontabs import MINUTE
from tests.kit.servers.cron import Machine, archives


def record(folder: Path, cronie: Path | None = None) -> dict[str, dict]:
    """Run all cases on machines in `folder`."""

    def machine(name: str) -> Machine:
        (folder / name).mkdir(mode=0o755)
        return Machine(folder / name, cronie)

    return {
        **_record_cases(machine("cases")),
        "events": _record_events(machine("events")),
        "crontab installs a file": _record_permissions(machine("permissions")),
    }


def results_of_cases(machine: Machine) -> dict[str, dict]:
    """Return which `FILES` have run on a machine, and what the `LINES` observed and mailed."""
    runs, mails = machine.take_observations(), machine.mails()
    assert all(len(each) == 1 for each in runs.values()), "a command ran twice"

    def result(label: str) -> dict[str, object] | None:
        if label not in runs:
            return None
        (run,) = runs[label]
        return {
            "uid": int(run["user"][0]),
            **{name: run[name] for name in ("directory", "shell", "command", "input")},
            "variables": {name[1:]: run[name] for name in sorted(run) if name.startswith("$")},
            "mails": [mail for mail in mails if call(label) in mail["subject"]],
        }

    return {
        "files": {label: label in runs for label in FILES},
        "lines": {label: result(label) for label in LINES},
    }


def _record_cases(machine: Machine) -> dict[str, dict]:
    CaseWriter(machine.root, is_cronie=machine.is_cronie).write_all()
    machine.run_cron(MINUTE)
    files = {f"/run/{file.name}": file.read_text() for file in machine.path("run").glob("cron*")}
    return {**results_of_cases(machine), "files of the daemon": dict(sorted(files.items()))}


def _record_events(machine: Machine) -> dict[str, list[str]]:
    writer, labels = CaseWriter(machine.root, is_cronie=machine.is_cronie), {}
    EVENTS["start"](writer)
    with machine.cron(MINUTE) as process:
        for number, (name, event) in enumerate(EVENTS.items()):
            if number:
                time.sleep(1.1)  # cron compares the times of files in whole seconds
                event(writer)
                machine.begin_minute(process, MINUTE + timedelta(minutes=number))
            machine.wait_for_commands(process)
            labels[name] = sorted(machine.take_observations())
    return labels


def _record_permissions(machine: Machine) -> dict[str, dict[str, bool]]:
    writer, results = CaseWriter(machine.root, is_cronie=machine.is_cronie), {}
    for name in PERMISSIONS:
        writer.set_permissions(name)
        results[name] = {
            "run by the user": machine.install_crontab("alice", by_root=False),
            "run by root": machine.install_crontab("alice", by_root=True),
        }
    return results


def _version(cronie: Path | None) -> str:
    if cronie:
        return subprocess.check_output([cronie / "crond", "-V"], text=True).strip()
    return next(archives().glob("cron_*.deb")).name.split("_")[1]


def _formatted(sections: dict[str, dict]) -> str:
    """Return JSON with one case on each line."""
    blocks = (
        f'  "{name}": {{\n'
        + ",\n".join(f'    "{case}": {json.dumps(result)}' for case, result in cases.items())
        + "\n  }"
        for name, cases in sections.items()
    )
    return "{\n" + ",\n".join(blocks) + "\n}\n"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--cronie", type=Path, help="the folder with cronie's crond and crontab")
    cronie = parser.parse_args().cronie
    with tempfile.TemporaryDirectory() as folder:
        sections = {"cron": {"version": _version(cronie)}, **record(Path(folder), cronie)}
    recording_file("cronie" if cronie else "debian").write_text(_formatted(sections))


if __name__ == "__main__":
    main()
