"""The chat command registry. A function decorated with `@command` becomes a command.

Each command runs with the permissions of the user who typed it, which its services enforce.
"""

from __future__ import annotations

import inspect
from collections.abc import Awaitable, Callable
from typing import Final, NamedTuple

from starlette.concurrency import run_in_threadpool

from app.api.problems import Refusal, not_found
from app.features.chatops.replies import ChatReply, Link, chat_reply
from app.features.notifications.alerts import name_of
from app.features.notifications.sending import console_page_url
from app.node.services import Services
from app.writes.job_refs import similar_jobs
from engine.core.errors import Problem
from engine.core.ids import RequestId
from engine.core.registry import Registry, UnknownName
from engine.guard.caller import Caller
from engine.model.jobs.job import Job

SHOWN_MAX: Final = 5
ID_SHOWN: Final = 10
"""Length of the ID prefix that chat replies show and users can type."""


class ChatContext(NamedTuple):
    """The context of a chat command: the caller, and services limited to their permissions."""

    services: Services
    caller: Caller
    request_id: RequestId

    async def job(self, ref: str) -> Job:
        """Look up a job by ID, by `namespace/name`, or by a name that is unique.

        Raises:
            Refusal: no job or more than one matches. The hint lists likely candidates.
        """
        matches = await run_in_threadpool(self._named, ref)
        if not matches:
            # catch up, in case another node just created it
            await self.services.gate.proposer.barrier()
            matches = await run_in_threadpool(self._named, ref)
        if len(matches) == 1:
            return matches[0]
        near = await run_in_threadpool(lambda: similar_jobs(self.services.view.jobs(), ref))
        hint = f"perhaps {' or '.join(near)}" if near else ""
        if not matches:
            raise not_found("job", ref, hint)
        reason = f"several jobs are called {ref}"
        raise Refusal("CONFLICT", reason, [Problem("job", reason, hint)])

    def _named(self, ref: str) -> list[Job]:
        view = self.services.view
        if (job := view.job(ref)) is not None:
            return [job]
        return (
            [] if "/" in ref else [candidate for candidate in view.jobs() if candidate.name == ref]
        )

    def link(self, job: Job) -> Link:
        """Return a job's name as a link to its console page."""
        return Link(name_of(job), self.page("job", id=job.id))

    def page(self, name: str, **asked: str) -> str:
        """Return the URL of a console page, or "" if no console URL is configured."""
        return console_page_url(self.services.config.notifications.console_url, name, **asked)


class Command(NamedTuple):
    """A chat command.

    `arguments` is the syntax shown in help. The parameters of `run` after the context are the
    arguments that the user must type.
    """

    name: str
    arguments: str
    run: Callable[..., Awaitable[ChatReply]]

    @property
    def usage(self) -> str:
        """The command's name and arguments, as shown in help."""
        return f"{self.name} {self.arguments}".rstrip()

    @property
    def about(self) -> str:
        """One-sentence description of the command."""
        return str(self.run.__doc__).partition("\n")[0]


COMMANDS: Final[Registry[Command]] = Registry(
    "command", package="app.features.chatops.commands", group="chronos.chat", has=Command._fields
)


def command(
    name: str, arguments: str = ""
) -> Callable[[Callable[..., Awaitable[ChatReply]]], Callable[..., Awaitable[ChatReply]]]:
    """Return a decorator that registers a chat command. Its docstring is the help text."""

    def keep(run: Callable[..., Awaitable[ChatReply]]) -> Callable[..., Awaitable[ChatReply]]:
        COMMANDS.register(name)(Command(name, arguments, run))
        return run

    return keep


async def run_chat_command(context: ChatContext, typed: str) -> ChatReply:
    """Parse and run a chat command.

    Raises:
        ChronosError: the command failed, or the user lacks permission.
    """
    name, *arguments = typed.split() or ["help"]
    try:
        chat_command = COMMANDS.get(name.lower())
    except UnknownName as error:
        return chat_reply(str(error))
    try:
        inspect.signature(chat_command.run).bind(context, *arguments)
    except TypeError:
        return chat_reply(f"{chat_command.usage}: {chat_command.about}")
    return await chat_command.run(context, *arguments)
