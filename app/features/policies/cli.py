"""The `chronosctl access policy` and `exception` commands, for policies and their exceptions."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Final, cast

import typer

from app.cli.documents import read_documents
from app.cli.listing import Listing, list_command
from app.cli.output import Output, OutputOption, rows, show, write
from app.cli.parameter_marks import names_resource
from app.cli.resources import commands_of
from app.cli.session import REFUSED, WRONG_USAGE, connected, print_notice, refuse
from app.cli.times import local_time
from app.client.saving import create_or_replace
from app.features.policies.builtin_policies import load_builtin_policies
from engine.core.english import counted
from engine.core.errors import InvalidDocument
from engine.guard.policy.samples import failed_policy_tests
from engine.model.kinds import KINDS
from engine.model.kinds.policy import PolicySpec

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

app = commands_of(
    "policy",
    "policies",
    ("id", "type", "action", "enabled", "updated_by"),
    "Manage policies: rules that jobs, resources and runs must satisfy.",
)
exceptions = commands_of(
    "exception",
    "exceptions",
    ("policy", "about", "until", "owner", "approved_by"),
    "Manage policy exceptions, which temporarily exempt something from a policy.",
)
_ADVICE: Final = {
    "never": "rule {rule} can never be satisfied",
    "always": "rule {rule} is always satisfied",
    "contradicts": "rule {rule} contradicts {other}",
}
Policy = Annotated[
    str, typer.Argument(metavar="FILE|NAME", help="A file of policies, or the ID of a policy.")
]


@app.command()
def preview(context: typer.Context, policy: Policy, output: OutputOption = Output.TABLE) -> None:
    """Preview a policy's effect on existing jobs and resources, without saving it."""
    with connected(context) as client:
        for document in _documents(context, policy):
            result = client.policies.preview(cast("types.PolicyRequest", document))
            broken = [
                {
                    "name": offender["name"],
                    "excepted_until": offender["excepted_until"],
                    **violation,
                }
                for offender in result["first"]
                for violation in offender["violations"]
            ]
            table = [f"{result['policy']} {result['summary']}", *_warning_lines(result)]
            if broken:
                table += rows(broken, ("name", "rule_name", "message", "excepted_until"))
            show(result, output, table)


def _warning_lines(result: types.PolicyPreview) -> Iterator[str]:
    for advice in result["advice"]:
        yield _ADVICE[advice["says"]].format(**advice)
    for unknown in result["unknown_fields"]:
        yield f"no object has the field {unknown['field']}: {unknown['hint']}"
    for failure in result["tests"]:
        yield f"{failure['field']} {failure['reason']}"


@app.command("test")
def run_tests(context: typer.Context, policy: Policy) -> None:
    """Run the tests included in policies. Testing a file does not need a node."""
    failed = False
    for document in _documents(context, policy):
        try:
            written = KINDS["policy"].read(document)
            spec = PolicySpec.model_validate(written.body)
        except InvalidDocument as error:
            for problem in error.problems:
                print_notice(str(problem))
            raise typer.Exit(WRONG_USAGE) from None
        failures = failed_policy_tests(written.name, spec)
        for problem in failures:
            write(f"{written.name}: {problem}")
        failed = failed or bool(failures)
        if not failures:
            count = len(spec.tests)
            write(f"{written.name}: {counted(count, 'test')} passed")
    if failed:
        raise typer.Exit(REFUSED)


@app.command()
@list_command(name="id")
def library(listing: Listing) -> None:
    """List the policies that come with Chronos."""
    listing.show([*load_builtin_policies()], "policies", ("id", "name", "type", "action"))


@app.command()
def install(
    context: typer.Context,
    names: Annotated[
        list[str],
        typer.Argument(metavar="ID...", help="IDs of the policies, as listed by `policy library`."),
    ],
) -> None:
    """Install policies from the built-in library.

    Run `chronosctl access policy preview ID` first to see what they would do.
    """
    by_id = {policy["id"]: policy for policy in load_builtin_policies()}
    if unknown := [name for name in names if name not in by_id]:
        refuse(f"the library has no {unknown[0]}: one of {', '.join(by_id)}", WRONG_USAGE)
    with connected(context) as client:
        for name in names:
            saved = create_or_replace(client, "policies", by_id[name])
            write(f"{name} is at version {saved['version']}")


@exceptions.command()
def approve(
    context: typer.Context,
    ref: Annotated[
        str,
        typer.Argument(
            metavar="EXCEPTION",
            help="The policy exception, by name or as namespace/name.",
            callback=names_resource,
        ),
    ],
) -> None:
    """Approve a policy exception. Its requester or owner cannot approve it."""
    with connected(context) as client:
        approved = client.exceptions.approve(ref)
    until = local_time(approved["until"])
    write(f"{ref} is valid until {until}, approved by {approved['approved_by']}")


def _documents(context: typer.Context, source: str) -> list[dict[str, Any]]:
    """Return the policies in a file, or a policy by ID from the cluster or else the library."""
    path = Path(source)
    # A name with a suffix is a file even if it is missing, so that the error says so.
    is_file = source == "-" or path.suffix or path.exists()
    if is_file:
        try:
            documents = read_documents(path, "policy", "kind: policy")
        except InvalidDocument as error:
            refuse(str(error), WRONG_USAGE)
        return [document for document in documents if document.get("kind", "policy") == "policy"]
    library = [dict(policy) for policy in load_builtin_policies() if policy["id"] == source]
    with connected(context) as client:
        stored = [dict(policy) for policy in client.policies.list() if policy["id"] == source]
    if not stored and not library:
        refuse(f"there is no policy or file named {source}")
    return stored or library
