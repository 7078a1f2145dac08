"""`chronosctl`: the command-line client of a cluster's REST API.

Exit codes: 0 success, 1 refused or failed, 2 incorrect usage, 3 cluster not reachable. With
`--detailed-exit-codes`, also 5 changes found and 6 timed out.
"""

from __future__ import annotations

import json
import os
import re
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from enum import StrEnum
from io import TextIOWrapper
from pathlib import Path
from typing import Annotated, Any, Final

import typer
from typer._click.exceptions import UsageError
from typer.core import TyperCommand, TyperGroup
from typer.main import get_command, get_group

from app.cli.completion import add_completion
from app.cli.conventions import (
    with_count_check,
    with_global_options,
    with_home_default,
    with_namespace_option,
    with_qualified_jobs,
)
from app.cli.files import Encoding, remember_encoding
from app.cli.guidance import GUIDANCE, add_hint, common_commands, examples_of, suggest_commands
from app.cli.parameter_marks import has_mark, takes_program
from app.cli.parameters import convert_simple_values, hide_types_of_flags
from app.cli.periods import with_period
from app.cli.session import (
    ApiKey,
    DetailedExitCodes,
    Linearizable,
    Url,
    refuse,
    store_client_options,
)
from app.cli.startup import import_help_formatter, import_http_libraries
from app.cli.version import VersionOption
from app.feature import Command, Feature, Heading, features

SUMMARIES_FILE: Final = Path(__file__).with_name("summaries.json")
"""The first paragraph of each built-in command's help, so that `--help` need not import them.

`make generate` generates it.
"""
SHARED_GROUPS: Final = {
    "config": (Heading.BUILD, "Manage secrets, connections, calendars and other configuration."),
    "insight": (Heading.UNDERSTAND, "Show recommendations, anomalies, forecasts and costs."),
    "insight recommend": (Heading.UNDERSTAND, "Recommend better schedules, and apply them."),
}
"""The heading and help of each group that several features add to, but none declares."""
COMPLETION_VARIABLE: Final = "_CHRONOSCTL_COMPLETE"
"""The environment variable with which a shell requests completions."""


class FeatureCommands(TyperGroup):
    """A group with its own commands, and those that features declare below it.

    Only the command that is run and the groups that contain it are imported.
    """

    prefix = ""
    """The start of the declared names in this group, such as `job `. It is empty at the top."""
    _summaries: dict[str, str] | None = None
    """The content of `SUMMARIES_FILE` while the commands are being listed for a user."""

    def resolve_command(self, ctx: Any, args: list[str]) -> Any:
        import_http_libraries()
        word = args[0]
        try:
            name, command, rest = self._click_resolve_command(ctx, args)
        except UsageError as error:
            error.message += suggest_commands(self.prefix, word, self.list_commands(ctx))
            raise
        if command is None:
            return name, command, rest
        command = with_global_options(command, ctx.find_root())
        has_program = any(has_mark(parameter, takes_program) for parameter in command.params)
        if has_program and not ctx.resilient_parsing:
            from app.cli.program_options import check_program_options  # one command needs it

            check_program_options(command, rest)
        return name, command, rest

    def invoke(self, ctx: Any) -> Any:
        try:
            return super().invoke(ctx)
        except UsageError as error:
            if not self.prefix:
                add_hint(error)
            raise

    def format_help(self, ctx: Any, formatter: Any) -> None:
        import_help_formatter()
        with self._summaries_only():
            super().format_help(ctx, formatter)

    def shell_complete(self, ctx: Any, incomplete: str) -> Any:
        with self._summaries_only():
            return super().shell_complete(ctx, incomplete)

    @contextmanager
    def _summaries_only(self) -> Iterator[None]:
        self._summaries = json.loads(SUMMARIES_FILE.read_bytes())
        try:
            yield
        finally:
            self._summaries = None

    def list_commands(self, ctx: Any) -> list[str]:
        declared = [command for feature in features() for command in feature.commands]
        names = [command.name for command in declared]
        below = (name.removeprefix(self.prefix) for name in names if name.startswith(self.prefix))
        words = sorted({name.partition(" ")[0] for name in below})
        if not self.prefix:
            headings = {name: heading for name, (heading, _) in SHARED_GROUPS.items()}
            headings |= {command.name: command.heading for command in declared}
            words.sort(key=lambda word: list(Heading).index(headings.get(word, Heading.OPERATE)))
        return list(dict.fromkeys([*self.commands, *words]))

    def get_command(self, ctx: Any, cmd_name: str) -> Any:
        if " " in cmd_name:
            return None
        for word in (cmd_name, *GUIDANCE["synonyms"].get(cmd_name, ())):
            if (command := self.commands.get(word) or self._find(word)) is not None:
                command.epilog = examples_of(self.prefix + word) or command.epilog
                add_completion(command)
                command = with_qualified_jobs(
                    with_home_default(with_period(command)), self.name or ""
                )
                return with_count_check(with_namespace_option(command, self.name or ""))
        singular = re.sub(r"ies$", "y", cmd_name).removesuffix("s")
        group = self._find(singular)
        return group if isinstance(group, TyperGroup) else None

    def _find(self, word: str) -> Any:
        """Return the command that features declare in this group under a name, or None."""
        name = self.prefix + word
        if name in SHARED_GROUPS:
            heading, summary = SHARED_GROUPS[name]
            return self._adopt(_empty_group(summary), word, heading)
        is_group = False
        for feature in features(first=word):
            for declared in feature.commands:
                if name == declared.name:
                    return self._adopt(self._load(feature, declared), word, declared.heading)
                is_group |= declared.name.startswith(f"{name} ")
        # Commands stay available if the feature that declared their group is removed.
        return self._adopt(_empty_group(""), word, Heading.OPERATE) if is_group else None

    def _load(self, feature: Feature, declared: Command) -> Any:
        if feature.is_builtin and self._summaries and declared.name in self._summaries:
            return TyperCommand(declared.name, help=self._summaries[declared.name])
        return _load_command(feature, declared)

    def _adopt(self, command: Any, word: str, heading: Heading) -> Any:
        """Make a command a member of this group."""
        command.name = word
        command.rich_help_panel = None if self.prefix else heading.value
        if isinstance(command, FeatureCommands):
            command.prefix = f"{self.prefix}{word} "
        return command


def _empty_group(summary: str) -> FeatureCommands:
    return FeatureCommands(help=summary, no_args_is_help=True)


def _load_command(feature: Feature, declared: Command) -> Any:
    try:
        target = feature.resolve(declared.ref)
        if feature.is_builtin and isinstance(target, typer.Typer):
            target.info.cls = FeatureCommands
        command: Any = get_group(target) if isinstance(target, typer.Typer) else _command_of(target)
    except (Exception, SystemExit) as error:
        if feature.is_builtin:
            raise
        # `--help` loads third-party commands, so the error must wait until this one is run.
        reason = f"{feature.package} cannot load this command: {type(error).__name__}: {error}"
        command = _command_of(
            lambda: refuse(reason),
            help="This command failed to load. Run it to see the error.",
            context_settings={"allow_extra_args": True, "ignore_unknown_options": True},
        )
    return command


def _command_of(function: Callable[..., Any], **options: Any) -> Any:
    wrapper = typer.Typer(add_completion=False)
    wrapper.command(**options)(function)
    return get_command(wrapper)


convert_simple_values()
hide_types_of_flags()
app = typer.Typer(
    cls=FeatureCommands,
    name="chronosctl",
    help=f"Manage a Chronos cluster from the command line.\n\n{common_commands()}",
    no_args_is_help=True,
    add_completion=False,
    context_settings={"help_option_names": ["--help", "-h"]},
    pretty_exceptions_enable=False,
)


@app.callback()
def root(
    context: typer.Context,
    url: Url = None,
    api_key: ApiKey = None,
    linearizable: Linearizable = False,
    encoding: Encoding = "",
    detailed_exit_codes: DetailedExitCodes = False,
    version: VersionOption = False,
) -> None:
    """Manage a Chronos cluster from the command line."""
    store_client_options(context, url, api_key, linearizable)
    remember_encoding(encoding)


class Shell(StrEnum):
    """The shells for which `chronosctl` has a completion script."""

    BASH = "bash"
    ZSH = "zsh"
    FISH = "fish"


@app.command(rich_help_panel=Heading.START.value)
def completion(shell: Annotated[Shell, typer.Argument(help="The shell that you use.")]) -> None:
    """Print a shell script that completes commands, options and names when you press Tab.

    bash, in ~/.bashrc: source <(chronosctl completion bash)

    zsh, in ~/.zshrc after compinit: source <(chronosctl completion zsh)

    fish, in ~/.config/fish/config.fish: chronosctl completion fish | source
    """
    from typer._completion_shared import get_completion_script

    typer.echo(
        get_completion_script(prog_name="chronosctl", complete_var=COMPLETION_VARIABLE, shell=shell)
    )


def main() -> None:
    """Entry point of `chronosctl`."""
    if isinstance(sys.stdout, TextIOWrapper) and sys.stdout.encoding == "ascii":
        # Escaping other characters instead would corrupt exported documents.
        sys.stdout.reconfigure(encoding="utf-8", errors="surrogateescape")
    if COMPLETION_VARIABLE in os.environ:
        from typer._completion_classes import completion_init

        completion_init()
    app()


if __name__ == "__main__":
    main()
