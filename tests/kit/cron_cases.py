"""Crontabs whose files or lines are unusual, and what Debian's cron and cronie did with them.

Each case has one command, which calls `OBSERVE` with the case's name as its label.
`tests/recorders/cron_rules.py` records the results.
"""

from __future__ import annotations

import json
import os
from collections.abc import Callable
from pathlib import Path
from typing import Any, Literal, NamedTuple

from tests.kit.cluster import ROOT
from tests.kit.servers.cron import OBSERVE, spool

SYSTEM_LINE = "* * * * * alice CALL\n"
USER_LINE = "* * * * * CALL\n"
UIDS = {"root": 0, "alice": 4001}


class Case(NamedTuple):
    """A file in `/etc/cron.d`, or in the spool. There, it is the crontab of a user of its own.

    Attributes:
        text: the content, in which `CALL` stands for the command.
        name: the file's name, if that is not the name of the case.
        owner: a user's name. By default, it is root, or the crontab's user in the spool.
        link: the kind of link that the file is. The mode and the owner are those of its target.
        account: the state of the user whose crontab it is.
    """

    text: str = SYSTEM_LINE
    name: str = ""
    mode: int = 0o644
    owner: str = ""
    link: Literal["", "symbolic", "hard", "dangling"] = ""
    link_owner: str = "root"
    account: Literal["", "valid", "unknown", "expired", "locked", "not allowed"] = ""


def in_spool(text=USER_LINE, mode=0o600, account="valid", **fields) -> Case:
    return Case(text, mode=mode, account=account, **fields)


_NAMES = {
    "capitals": "A_b-1",
    "dot": "a.b",
    "tilde": "a~",
    "hidden": ".a",
    "hash": "#a#",
    "space": "a b",
    "plus": "a+b",
    "comma": "a,v",
    "tmp": "tmp.a1",
    **{end: f"a.{end}" for end in ("dpkg-old", "dpkg-new", "rpmsave", "rpmnew", "rpmorig", "swp")},
}
FILES = {
    **{f"name-{case}": Case(name=name) for case, name in _NAMES.items()},
    **{
        f"mode-{mode:o}": Case(mode=mode)
        for mode in (0o644, 0o600, 0o444, 0o400, 0o755, 0o744, 0o664, 0o646, 0o4644)
    },
    "other-owner": Case(owner="alice"),
    "hard-link": Case(link="hard"),
    "link": Case(link="symbolic"),
    "link-dangling": Case(link="dangling"),
    "link-of-other-owner": Case(link="symbolic", link_owner="alice"),
    "link-to-other-owner": Case(link="symbolic", owner="alice"),
    "link-to-writable": Case(link="symbolic", mode=0o666),
    "no-last-newline": Case(SYSTEM_LINE.rstrip()),
    "before-no-last-newline": Case(f"{SYSTEM_LINE}* * * * * alice true"),
    "before-comment-without-newline": Case(f"{SYSTEM_LINE}# end"),
    "before-typo": Case(f"{SYSTEM_LINE}61 * * * * alice true\n"),
    "before-unknown-user": Case(f"{SYSTEM_LINE}* * * * * ghost true\n"),
    "line-of-unknown-user": Case("* * * * * ghost CALL\n"),
    "line-of-expired-user": Case("* * * * * user-expired CALL\n"),
    "line-of-user-not-allowed": Case("* * * * * user-not-allowed CALL\n"),
    **{
        f"user-{mode:o}": in_spool(mode=mode) for mode in (0o600, 0o400, 0o640, 0o644, 0o660, 0o700)
    },
    "user-owned-by-root": in_spool(owner="root"),
    "user-owned-by-other": in_spool(owner="alice"),
    "user-link": in_spool(link="symbolic"),
    "user-hard-link": in_spool(link="hard"),
    "user-with-dot": in_spool(name="first.second"),
    "user-unknown": in_spool(account="unknown", owner="root"),
    "user-expired": in_spool(account="expired"),
    "user-locked": in_spool(account="locked"),
    "user-not-allowed": in_spool(account="not allowed"),
    "user-no-last-newline": in_spool(USER_LINE.rstrip()),
}
"""The cases that show whether a file is read."""

_OUTPUT = "* * * * * alice CALL echo output\n"
LINES = {
    "plain": Case(_OUTPUT),
    "plain-root": Case("* * * * * root CALL\n"),
    "plain-user": in_spool("* * * * * CALL echo output\n"),
    "mail-on-failure-succeeds": Case("* * * * * alice -n CALL echo output\n"),
    "mail-on-failure-fails": Case("* * * * * alice -n CALL echo output; false\n"),
    "unlogged": Case(f"-{SYSTEM_LINE}"),
    "unlogged-user": in_spool(f"-{USER_LINE}"),
    "unlogged-root": in_spool(f"-{USER_LINE}", name="root"),
    "backslashes": Case(r"* * * * * alice CALL # a\b c\\d e\\\\f" + "\n"),
    "percent-escaped": Case(r"* * * * * alice CALL # 50\% a\\\%b" + "\n"),
    "percent-after-backslashes": Case(r"* * * * * alice CALL # a\\%input" + "\n"),
    "input": Case(r"* * * * * alice CALL %first%50\% a\b c\\d%" + "\n"),
    "input-without-newline": Case("* * * * * alice CALL %first%second\n"),
    "input-backslashes": Case(r"* * * * * alice CALL %a\\%b%" + "\n"),
    "own-path": Case(f"PATH=/opt:/bin\n{SYSTEM_LINE}"),
    "own-user": Case(f"USER=shop\nLOGNAME=shop\n{SYSTEM_LINE}"),
    "own-home": Case(f"HOME=/tmp\n{SYSTEM_LINE}"),
    "own-shell": Case(f"SHELL=/bin/dash\n{SYSTEM_LINE}"),
    "missing-home": Case(f"HOME=/missing\n{SYSTEM_LINE}"),
    "quotes": Case(f"""A=" a "\nB="'b'"\nC = c d \n{SYSTEM_LINE}"""),
    "empty-value": Case(f"A=\n{SYSTEM_LINE}"),
    "mailto": Case(f"MAILTO=ops@example.org,bob\n{_OUTPUT}"),
    "mailto-empty": Case(f'MAILTO=""\n{_OUTPUT}'),
    "mailto-option": Case(f"MAILTO=-oi\n{_OUTPUT}"),
    "mailfrom": Case(f"MAILFROM=cron@example.org\n{_OUTPUT}"),
}
"""The cases that show what a command observes, and which mail is sent."""

PERMISSIONS = {
    "in cron.allow": {"allow": "alice\n"},
    "not in cron.allow": {"allow": "backup\n"},
    "in cron.deny": {"deny": "alice\n"},
    "not in cron.deny": {"deny": ""},
    "in both files": {"allow": "alice\n", "deny": "alice\n"},
    "without either file": {},
}
"""The contents of `cron.allow` and `cron.deny` with which a crontab is installed for alice."""


def call(label: str) -> str:
    """Return a command. Without the second part, the shell would replace itself."""
    return f"{OBSERVE} {label}; true;"


class CaseWriter:
    """Writes cases to a root directory. `chown` is replaceable for tests that are not root."""

    def __init__(self, root: Path, *, is_cronie: bool, chown: Callable[..., None] = os.lchown):
        self.root, self.spool = root, root / spool(is_cronie=is_cronie)
        self._chown, self._uids = chown, dict(UIDS)
        for folder in (self.spool, root / "etc/cron.d", root / "opt"):
            folder.mkdir(parents=True, exist_ok=True)
        self.append("etc/os-release", "ID=fedora" if is_cronie else "ID=debian")
        self.append("etc/environment", "SITE=berlin\nPATH=/from/environment")

    def append(self, path: str, line: str) -> None:
        with (self.root / path).open("a") as file:
            file.write(f"{line}\n")

    def set_permissions(self, case: str) -> None:
        for suffix in ("allow", "deny"):
            (self.root / f"etc/cron.{suffix}").unlink(missing_ok=True)
        for suffix, text in PERMISSIONS[case].items():
            (self.root / f"etc/cron.{suffix}").write_text(text)

    def write_all(self) -> None:
        for label, case in (FILES | LINES).items():
            self.write(label, case)

    def write(self, label: str, case: Case) -> None:
        """Write or replace a case's file in one step, as `dpkg` and `crontab` do."""
        name = case.name or label
        if case.account not in ("", "unknown") and name not in self._uids:
            self._add_user(name, case.account)
        file = (self.spool if case.account else self.root / "etc/cron.d") / name
        target = self.root / "opt" / f"{label}.tab"
        target.write_text(case.text.replace("CALL", call(label)))
        self._chown(target, self._uids[case.owner or (name if case.account else "root")], 0)
        target.chmod(case.mode)
        if case.link == "hard":
            file.hardlink_to(target)
        elif case.link:
            file.symlink_to(os.path.relpath(target, file.parent))
            self._chown(file, self._uids[case.link_owner], 0)
            if case.link == "dangling":
                target.unlink()
        else:
            target.replace(file)

    def _add_user(self, name: str, account: str) -> None:
        self._uids[name] = uid = 5000 + len(self._uids)
        password, expiry = "!" if account == "locked" else "*", "1" if account == "expired" else ""
        self.append("etc/passwd", f"{name}:x:{uid}:{uid}::/tmp:/bin/sh")
        self.append("etc/shadow", f"{name}:{password}:19000:0:99999:7::{expiry}:")
        if account != "not allowed":
            self.append("etc/cron.allow", name)


def _install(writer: CaseWriter) -> None:
    writer.write("shop-1", Case(name="shop"))
    writer.write("sync", in_spool(name="carol"))
    writer.write("mode", Case(mode=0o664))


def _upgrade_and_comment_out(writer: CaseWriter) -> None:
    writer.write("shop-2", Case(name="shop"))
    writer.write("sync", in_spool(f"#{USER_LINE}", name="carol"))
    writer.write("name", Case(name="name~"))


def _restore_and_correct(writer: CaseWriter) -> None:
    writer.write("sync", in_spool(name="carol"))
    (writer.root / "etc/cron.d/mode").chmod(0o644)
    (writer.root / "etc/cron.d/name~").rename(writer.root / "etc/cron.d/name")


def _deny_the_user(writer: CaseWriter) -> None:
    (writer.root / "etc/cron.allow").unlink()
    writer.append("etc/cron.deny", "carol")
    writer.write("sync", in_spool(name="carol"))


def _purge_and_delete(writer: CaseWriter) -> None:
    (writer.root / "etc/cron.d/shop").unlink()
    (writer.spool / "carol").unlink()


EVENTS: dict[str, Callable[[CaseWriter], None]] = {
    "start": lambda writer: writer.write("always", Case()),
    "install": _install,
    "upgrade and comment out": _upgrade_and_comment_out,
    "restore and correct": _restore_and_correct,
    "deny the user": _deny_the_user,
    "purge and delete": _purge_and_delete,
}
"""Changes to the files of a running cron, one in each minute."""


def recording_file(cron: Literal["debian", "cronie"]) -> Path:
    return ROOT / f"tests/data/cron/{cron}_rules.json"


def recording(cron: Literal["debian", "cronie"]) -> dict[str, Any]:
    return json.loads(recording_file(cron).read_text())


def without_added_variables(values: dict[str, Any]) -> dict[str, Any]:
    """Leave out the variables that only Chronos sets. Their names may begin with `$`."""
    added = ("CHRONOS_", "TRACEPARENT", "PYTHONUNBUFFERED")
    return {name: values[name] for name in values if not name.lstrip("$").startswith(added)}


def expected_files(cron: Literal["debian", "cronie"]) -> dict[str, bool]:
    """Return which `FILES` Chronos runs on a machine that has one of the crons."""
    files = recording(cron)["files"]
    # Difference: an error in one line affects no other. Debian's cron ignores the whole file.
    return files | dict.fromkeys(
        ("before-typo", "before-unknown-user", "before-no-last-newline"), True
    )


def expected_lines(cron: Literal["debian", "cronie"]) -> dict[str, dict[str, Any] | None]:
    """Return what the `LINES` observe and mail under Chronos. Each change is a known difference."""
    lines = recording(cron)["lines"]

    def running(label: str, directory: str = "/home/alice", **variables: str) -> dict[str, Any]:
        variables = lines["plain"]["variables"] | variables | {"PWD": directory}
        observed = {"command": call(label), "directory": directory, "variables": variables}
        return lines["plain"] | observed | {"mails": []}

    # Without a home directory, Debian's cron starts in /var/spool/cron, and cronie runs nothing.
    lines["missing-home"] = running("missing-home", "/", HOME="/missing")
    # Debian's cron ignores a whole file that has a variable without a value.
    lines["empty-value"] = running("empty-value", A="")
    if cron == "cronie":
        # cronie does not read /etc/environment for root's lines in a system crontab.
        lines["plain-root"]["variables"]["SITE"] = "berlin"
        # A mail has the sender that Debian's cron gives it.
        for line in filter(None, lines.values()):
            author = line["variables"].get("MAILFROM", "root (Cron Daemon)")
            line["mails"] = [mail | {"sender": None, "from": author} for mail in line["mails"]]
    return lines
