"""Prints how to log in and how to add machines, once the node of `chronos init` is up."""

from __future__ import annotations

import asyncio
import shlex
import sys
from typing import ClassVar, Final

from app.config.certificates import generated_ca
from app.config.generated import FOLDER, read_generated, write_generated
from app.config.load import Config
from app.features.setup.protocol import fingerprint
from app.features.setup.tokens import DEFAULT_TTL, create_token
from app.node.context import NodeContext
from app.node.datadir import ADMIN_PASSWORD
from engine.core.durations import parse_duration
from engine.guard.directory import PASSWORD
from engine.model.jobs.job import Job
from engine.state.node_leases import is_command

PRINTED: Final = f"{FOLDER}/welcome.json"
"""Names the cluster whose first tokens were printed, so that restarts do not create more."""
REQUEST: Final = f"{FOLDER}/service-request.json"
RESPONSE: Final = f"{FOLDER}/service-response.json"
"""`--service` gets the instructions through these files, which keeps tokens out of the journal."""
POLL_INTERVAL_S: Final = 0.2


class Welcome:
    """Prints the instructions if `is_requested` is set, or responds to `REQUEST`."""

    is_requested: ClassVar[bool] = False

    def __init__(self, node: NodeContext):
        self._node = node

    async def run(self) -> None:
        node = self._node
        # In a terminal, the text is printed. As a service, it is the reply to the installer's
        # request.
        request = read_generated(node.data_dir / REQUEST)
        if not (self.is_requested or request):
            return
        is_init = self.is_requested or request["init"]
        while (is_init and not self._can_log_in()) or (request and node.control.health_problem()):  # noqa: ASYNC110  # the state has no event for this
            await asyncio.sleep(POLL_INTERVAL_S)
        text, token = login_text(node.config), ""
        if request.get("worker"):
            _, token = await create_token(node, "worker", parse_duration("10m"), "first start")
        if is_init:
            text += self._warnings() + await self._join_text()
        if self.is_requested:
            sys.stderr.write(text + "\n")
        else:
            write_generated(node.data_dir / RESPONSE, {"text": text, "token": token})

    def _can_log_in(self) -> bool:
        node = self._node
        has_user = any(user.own.get(PASSWORD) for user in node.view.resources("user"))
        return bool(node.control.leader() and (has_user or node.config.auth.keys))

    def _warnings(self) -> str:
        config, text = self._node.config, ""
        jobs = self._node.view.jobs()
        if not config.dispatcher.commands.modes and any(map(_runs_on_node, jobs)):
            text += "\nSome jobs run commands on the nodes, and fail unless you set --commands.\n"
        if not config.cluster.raft.exposed_address:
            text += "\nOther machines cannot reach this node unless you set --address HOST.\n"
        return text

    async def _join_text(self) -> str:
        node = self._node
        cluster = {"cluster_id": node.replication.raft.membership.cluster_id}
        if read_generated(node.data_dir / PRINTED) == cluster:
            return "\nTo add a machine, get a token with: chronosctl cluster token create\n"
        text, flag = "", "" if self.is_requested else " --service"
        for role in ("node", "worker"):
            _, token = await create_token(node, role, parse_duration(DEFAULT_TTL), "first start")
            waits = " --wait-for-third" if role == "node" else ""
            text += (
                f"\nTo add {role}s within {DEFAULT_TTL}, run on each:\n"
                f"  chronos join {token}{waits}{flag}\n"
            )
        write_generated(node.data_dir / PRINTED, cluster)
        return text


def login_text(config: Config) -> str:
    url, password = config.server.http.url(), config.cluster.data_dir.absolute() / ADMIN_PASSWORD
    user = f" --user admin < {shlex.quote(str(password))}" if password.exists() else ""
    command = f"chronosctl login {url} --default{user}"
    return f"\nChronos is running at {url}\n\nTo log in:\n  {command}\n{trust_text(config)}"


def trust_text(config: Config) -> str:
    """Return how clients come to trust the generated CA, or "" if there is none."""
    if not (authority := generated_ca(config)):
        return ""
    return (
        "To connect as another user or from another machine, first run:\n"
        f"  chronosctl cluster trust {config.server.http.url()} {fingerprint(authority)}\n"
    )


def _runs_on_node(job: Job) -> bool:
    return is_command(job) and not job.spec.labels
