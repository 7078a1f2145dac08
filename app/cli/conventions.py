"""Adds the options that commands share without declaring them: global options, and `-n`."""

from __future__ import annotations

import re
from collections.abc import Callable
from copy import copy
from functools import cache, wraps
from typing import Annotated, Any, Final

import typer
from typer._click.core import ParameterSource
from typer._click.globals import get_current_context
from typer.core import TyperGroup
from typer.main import get_command

from app.cli.home import home_namespace
from app.cli.parameter_marks import has_mark, names_job, names_resource
from app.cli.session import WRONG_USAGE, connected, print_notice, refuse
from app.client.errors import ApiError

JOB: Final = "JOB"
"""The placeholder of an argument or option that names a job, in the namespace of `-n` if alone."""
_ID: Final = re.compile(r"(?:job|exe|fin)_[0-9a-f]{20}(?:\..+)?")
_NOT_ONLY_NAMES: Final = ("report", "address")
"""Arguments in which a word alone is a kind of report or a ping key, which has no namespace."""
_GLOBAL: Final = "global_"
"""The prefix that keeps the name of a global option apart from a command's own parameters."""


def with_global_options(command: Any, root: Any) -> Any:
    """Return a command that also accepts the global options, unless it has one of that name."""
    taken = {"--version", *_spellings(command)}
    options = [copy(option) for option in root.command.params if taken.isdisjoint(option.opts)]
    for option in options:
        option.name, option.hidden = _GLOBAL + option.name, True
    command, callback = copy(command), command.callback

    def run(**values: Any) -> Any:
        given = {option.name.removeprefix(_GLOBAL): values.pop(option.name) for option in options}
        if given := {name: value for name, value in given.items() if value}:
            root.params |= given
            root.invoke(root.command.callback, **root.params)
        return callback(**values) if callback else None

    command.params, command.callback = [*command.params, *options], run
    return command


def with_namespace_option(command: Any, group: str) -> Any:
    """Return a command with `-n`, if it takes a job or another `namespace/name` and has no `-n`."""
    names = [
        parameter.name
        for parameter in command.params
        if parameter.metavar == JOB or has_mark(parameter, names_job, names_resource)
    ]
    if not names or isinstance(command, TyperGroup) or {"-n", "--namespace"} & _spellings(command):
        return command
    command, callback = copy(command), command.callback

    @wraps(callback)
    def run(namespace: str | None, **values: Any) -> Any:
        if namespace and not any(values[name] for name in names):
            raise typer.BadParameter("it applies to a name, and none is given", param_hint="-n")
        for name in (name for name in names if namespace or name not in _NOT_ONLY_NAMES):
            values[name] = _map_refs(
                lambda ref: qualified(ref, namespace, values.get("kind") or group), values[name]
            )
        return callback(**values)

    command.params, command.callback = [*command.params, _namespace_option()], run
    return command


def with_qualified_jobs(command: Any, group: str) -> Any:
    """Return a command in which a job that is named alone is in the namespace of `-n`."""
    names = [parameter.name for parameter in command.params if parameter.metavar == JOB]
    option = next((parameter for parameter in command.params if "-n" in parameter.opts), None)
    if not names or option is None:
        return command
    command, callback = copy(command), command.callback

    @wraps(callback)
    def run(**values: Any) -> Any:
        def qualify(ref: str) -> str:
            return ref if "/" in ref else qualified(ref, values[option.name], group)

        return callback(**values | {name: _map_refs(qualify, values[name]) for name in names})

    command.callback = run
    return command


def with_home_default(command: Any) -> Any:
    """Return a command whose `-n` defaults to the home namespace instead of `default`."""
    if not any(
        option.name == "namespace" and option.default == "default" for option in command.params
    ):
        return command
    command, callback = copy(command), command.callback

    @wraps(callback)
    def run(**values: Any) -> Any:
        if get_current_context().get_parameter_source("namespace") is ParameterSource.DEFAULT:
            values["namespace"] = home_namespace() or "default"
        return callback(**values)

    command.callback = run
    return command


def with_count_check(command: Any) -> Any:
    """Return a command that explains `-n 5`, which is a count in other programs."""
    spellings = _spellings(command)
    count = next((name for name in ("--tail", "--count", "--limit") if name in spellings), None)
    option = next((parameter for parameter in command.params if "-n" in parameter.opts), None)
    if count is None or option is None:
        return command
    command, callback = copy(command), command.callback

    @wraps(callback)
    def run(**values: Any) -> Any:
        namespace = values[option.name]
        if isinstance(namespace, str) and namespace.isdigit():
            is_known = _may_have_jobs(namespace)
            advice = f"-n names a namespace, and {namespace} has no jobs; try {count} {namespace}"
            if not is_known and count == "--limit":  # an empty list is a correct result
                print_notice(advice)
            elif not is_known:
                refuse(advice, WRONG_USAGE)
        return callback(**values)

    command.callback = run
    return command


def _may_have_jobs(namespace: str) -> bool:
    context: Any = get_current_context()
    with connected(context) as client:
        try:
            return bool(client.jobs.list(namespace=namespace, limit=1).first()["jobs"])
        except ApiError:  # the command reports its own error, if it has one
            return True


def _map_refs(convert: Callable[[str], str], value: Any) -> Any:
    """Convert the value of a parameter that takes one reference or several."""
    if isinstance(value, list | tuple):
        return [convert(ref) for ref in value]
    return value and convert(value)


def is_id(ref: str) -> bool:
    """Return whether an argument is the ID of a job, run or anomaly, and not a name."""
    return bool(_ID.fullmatch(ref))


def qualified(ref: str, namespace: str | None, kind: str = "") -> str:
    """Return a name as `namespace/name`. An ID or a URL stays as it is.

    The default is the home namespace, except for a query, which the node finds by its name alone.

    Raises:
        typer.BadParameter: the name is in another namespace.
    """
    if not (
        namespace
        or "/" in ref
        or is_id(ref)
        or ref.startswith(("exe_", "fin_"))
        or kind in ("query", "queries")
    ):
        namespace = home_namespace(kind)
    if not namespace or is_id(ref) or ref.startswith(f"{namespace}/") or "://" in ref:
        return ref
    if "/" in ref:
        raise typer.BadParameter(f"{ref} is not in the namespace {namespace}", param_hint="-n")
    return f"{namespace}/{ref}"


def _spellings(command: Any) -> set[str]:
    return {spelling for parameter in command.params for spelling in parameter.opts}


@cache
def _namespace_option() -> Any:
    holder = typer.Typer(add_completion=False)

    @holder.command()
    def declare(
        namespace: Annotated[
            str | None,
            typer.Option("--namespace", "-n", help="Namespace of a name that is given alone."),
        ] = None,
    ) -> None:
        """Typer builds options only from the signature of a function."""

    return get_command(holder).params[0]
