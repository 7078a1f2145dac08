"""The `chronosctl template` commands, which install, upgrade and publish job templates."""

from __future__ import annotations

import sys
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Final, cast

import typer

from app.cli.apply import APPLY_TIMEOUT_S, pack_code
from app.cli.documents import FileDocument, reference
from app.cli.files import read_objects, read_text
from app.cli.home import home_namespace
from app.cli.listing import Listing, list_command
from app.cli.options import DryRun, JobArgument
from app.cli.output import (
    Output,
    OutputOption,
    cell,
    fields,
    rows,
    show,
    table_of,
    write,
)
from app.cli.session import REFUSED, connected, print_notice, print_warning, refuse
from app.cli.times import local_time
from app.client.api import ApiClient
from app.features.templates.calls import (
    CHECK_TIMEOUT,
    UNCONFIRMED,
    check_verdict,
    export_yaml,
    publish_yaml,
    split_ref,
)
from app.formats.definitions import read_yaml
from app.formats.document import write_yaml
from engine.core.errors import InvalidDocument, Problem

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


app = typer.Typer(
    help="Manage job templates: job definitions with variables to fill in.", no_args_is_help=True
)

COLUMNS: Final = ("category", "name", "version", "title", "namespace", "tags")
INSTANCE_COLUMNS: Final = (
    *("namespace", "job_name", "template", "version", "latest_version", "state"),
)
CHANGE_COLUMNS: Final = ("kind", "field", "mine", "theirs", "result")

Template = Annotated[
    str, typer.Argument(help="The template, as category/name. See `template list`.")
]
Namespace = Annotated[
    str | None,
    typer.Option("--namespace", "-n", help="Namespace of the job or of a custom template."),
]
Version = Annotated[
    str | None, typer.Option("--version", help="Version of the template. Defaults to the newest.")
]
Set = Annotated[
    list[str] | None,
    typer.Option("--set", help="Set a template variable, as variable=value. Can be repeated."),
]
SetFile = Annotated[
    list[str] | None,
    typer.Option(
        "--set-file",
        help=(
            "Read a variable from a file, as variable=FILE. Useful for secrets. Use - for "
            "standard input."
        ),
    ),
]
Values = Annotated[
    Path | None,
    typer.Option("--values", help="YAML or JSON file of variable values. --set overrides them."),
]
CodeFolder = Annotated[
    Path | None, typer.Option("--code", help="Folder to pack as the job's code, such as a project.")
]
Name = Annotated[str | None, typer.Option("--name", help="Name of the job to create.")]


@app.command("list")
@list_command(name="{category}/{name}")
def list_templates(
    listing: Listing,
    q: Annotated[
        str | None, typer.Option("-q", help="Only templates that match these words.")
    ] = None,
    category: Annotated[str | None, typer.Option(help="Only templates in this category.")] = None,
    tag: Annotated[str | None, typer.Option(help="Only templates with this tag.")] = None,
    namespace: Namespace = None,
) -> None:
    """List job templates, best match first."""
    page = listing.client.templates.list(q=q, category=category, tag=tag, namespace=namespace)
    listing.show(page, "templates", _template_rows)


def _template_rows(templates: list[types.TemplateCard]) -> Iterable[str]:
    """Yield one table with the unconfirmed templates last, and note them on standard error."""
    yield from rows(sorted(templates, key=lambda card: UNCONFIRMED in card["tags"]), COLUMNS)
    if count := sum(UNCONFIRMED in card["tags"] for card in templates):
        print_notice(f"the last {count} could not be confirmed against the vendor's documentation")


@app.command()
def get(
    context: typer.Context,
    template: Template,
    namespace: Namespace = None,
    version: Version = None,
    output: OutputOption = Output.TABLE,
) -> None:
    """Show a template's description and its variables."""
    with connected(context) as client:
        data = client.templates.read(*split_ref(template), namespace=namespace, version=version)
    head = {key: data.get(key) for key in ("title", "version", "description", "documentation")}
    head["versions"] = ", ".join(entry["version"] for entry in data["versions"])
    head["tags"] = ", ".join(data["tags"])
    requirements = [f"requires: {text}" for text in data.get("requirements", [])]
    show(data, output, [*fields(head), *requirements, "", *_variables(data["variables"])])


def _variables(variables: dict[str, types.TemplateVariable]) -> list[str]:
    table = [
        {
            "variable": name + ("*" if variable.get("required") else ""),
            "type": variable["type"],
            "default": variable.get("default"),
            "title": variable["title"],
            "example": "" if variable["type"] == "secret" else variable.get("example"),
        }
        for name, variable in variables.items()
    ]
    return [*rows(table, ("variable", "type", "default", "title", "example")), "* must be given"]


@app.command()
def export(
    context: typer.Context,
    template: Template,
    namespace: Namespace = None,
    version: Version = None,
    code: Annotated[
        Path | None, typer.Option(help="Save the template's code in this folder, and refer to it.")
    ] = None,
) -> None:
    """Print a template as YAML that you can edit and publish."""
    with connected(context) as client:
        text = export_yaml(client, template, namespace, version)
        if code and "code" in (document := read_yaml(text, is_kept=True)[0]):
            from app.cli.code import save_folders  # slow to import

            located = document | {"kind": "template", "namespace": namespace}
            save_folders(client, [located], code)
            text = write_yaml(document | {"code": located["code"]})
    sys.stdout.write(text)


@app.command()
def preview(
    context: typer.Context,
    template: Template,
    set_values: Set = None,
    set_files: SetFile = None,
    values: Values = None,
    name: Name = None,
    namespace: Namespace = None,
    version: Version = None,
    code: CodeFolder = None,
    output: OutputOption = Output.TABLE,
) -> None:
    """Preview the job that a template would create, and its next fire times."""
    with connected(context) as client:
        request = _request(_collect_values(values, set_values, set_files), name, namespace, version)
        _add_code(client, request, template, code, dry_run=True)
        data = client.templates.preview(*split_ref(template), request)
    job = write_yaml(data["job"]).splitlines()
    show(data, output, [*job, "", data["words"], *rows(data["next"], ("utc", "local"))])


@app.command()
def check(
    context: typer.Context,
    template: Template,
    set_values: Set = None,
    set_files: SetFile = None,
    values: Values = None,
    name: Name = None,
    namespace: Namespace = None,
    version: Version = None,
    code: CodeFolder = None,
    timeout: Annotated[str, typer.Option(help="How long the check may take.")] = CHECK_TIMEOUT,
    output: OutputOption = Output.TABLE,
) -> None:
    """Test a template's requirements on the machine that would run its job.

    Exits with code 1 if the check fails or cannot run.
    """
    with connected(context) as client:
        request = _request(_collect_values(values, set_values, set_files), name, namespace, version)
        _add_code(client, request, template, code, dry_run=False)
        result = client.templates.check(*split_ref(template), request, wait=timeout)
    show(result, output, [*result["output"].splitlines(), check_verdict(result)])
    if not result["passed"]:
        raise typer.Exit(REFUSED)


@app.command()
def install(
    context: typer.Context,
    template: Template,
    set_values: Set = None,
    set_files: SetFile = None,
    values: Values = None,
    name: Name = None,
    namespace: Namespace = None,
    version: Version = None,
    code: CodeFolder = None,
    enable: Annotated[
        bool, typer.Option("--enable/--no-enable", help="Whether the new job runs on its schedule.")
    ] = True,
    output: OutputOption = Output.TABLE,
) -> None:
    """Create a job from a template."""
    with connected(context) as client:
        request = _request(_collect_values(values, set_values, set_files), name, namespace, version)
        _add_code(client, request, template, code, dry_run=False)
        job = client.templates.install(*split_ref(template), {**request, "enabled": enable})
    state = f"next run {local_time(job['next_run'])}" if job["enabled"] else "disabled"
    show(job, output, [f"{reference(job)} created from {template} ({job['id']}), {state}"])


@app.command()
@list_command(name="{namespace}/{job_name}")
def instances(
    listing: Listing,
    template: Annotated[
        str | None, typer.Argument(help="Only jobs from this template, given as category/name.")
    ] = None,
    namespace: Namespace = None,
) -> None:
    """List the jobs created from templates, and whether each can be upgraded."""
    page = listing.client.templates.list_instances(template=template, namespace=namespace)
    listing.show(page, "instances", INSTANCE_COLUMNS)


@app.command()
def upgrade(
    context: typer.Context,
    ref: JobArgument,
    set_values: Set = None,
    set_files: SetFile = None,
    values: Values = None,
    version: Version = None,
    take: Annotated[
        str | None,
        typer.Option(
            help="Resolve all conflicts in favor of the job (mine) or the template (theirs)."
        ),
    ] = None,
    resolve: Annotated[
        list[str] | None,
        typer.Option(help="Resolve one conflict, as field=mine or field=theirs."),
    ] = None,
    unset: Annotated[
        list[str] | None,
        typer.Option(help="Clear a variable, or return it to its default. Can be repeated."),
    ] = None,
    dry_run: DryRun = False,
    output: OutputOption = Output.TABLE,
) -> None:
    """Upgrade a job to a later version of its template, preserving local edits.

    With --dry-run, exits with code 1 if a value is missing or a conflict is unresolved.
    """
    with connected(context) as client:
        variables = _collect_values(values, set_values, set_files)
        decided = _pairs(resolve, "--resolve") | ({"*": take} if take else {})
        request = {
            "values": variables,
            "version": version or "",
            "resolve": decided,
            "dry_run": dry_run,
            "unset": unset or [],
        }
        # The node validates the sides in `resolve`.
        data = client.jobs.upgrade(ref, cast("types.UpgradeRequest", request))
    show(data, output, _upgrade_lines(data, dry_run))
    if dry_run and (data["conflicts"] or data["needs"]):
        refuse(_unresolved_message(data), REFUSED)


def _upgrade_lines(data: types.TemplateUpgrade, dry_run: bool) -> Iterable[str]:
    verb = "would be" if dry_run else "was"
    old, new = data["from_version"], data["to_version"]
    change = f"edited with {new}" if old == new else f"upgraded from {old} to {new}"
    yield f"{reference(data['job'])} {verb} {change} of {data['template']}"
    for news in data["news"]:
        if news["changes"]:
            yield f"  {news['version']}: {news['changes']}"
    yield ""
    table = [[cell(change.get(name)) for name in CHANGE_COLUMNS] for change in data["changes"]]
    yield from table_of([[name.upper() for name in CHANGE_COLUMNS], *table])


def _unresolved_message(data: types.TemplateUpgrade) -> str:
    asks = [f"--set {variable['name']}=... ({variable['reason']})" for variable in data["needs"]]
    asks += [f"--resolve {name}=mine or theirs" for name in data["conflicts"]]
    return "still needed: " + ", ".join(asks)


@app.command()
def publish(
    context: typer.Context,
    file: Annotated[
        Path,
        typer.Option("-f", "--file", help="YAML file with the template. Use - for standard input."),
    ],
    namespace: Namespace = None,
    dry_run: Annotated[
        bool, typer.Option("--dry-run", help="Validate the template without publishing it.")
    ] = False,
) -> None:
    """Publish a custom template, or a new version of one, in a namespace."""
    with connected(context) as client:
        text = read_text(file)
        documents = read_yaml(text, str(file))
        written = documents[0] if len(documents) == 1 and isinstance(documents[0], dict) else {}
        namespace = namespace or written.get("namespace") or home_namespace() or None
        if isinstance(written.get("code"), str):
            located = written | {"kind": "template", "namespace": namespace}
            pack_code(client, [FileDocument(located, str(file), file)], dry_run=dry_run)
            text = write_yaml(written | {"code": located["code"]})
        data = publish_yaml(client, text, namespace, dry_run=dry_run)
    done = "would be published" if dry_run else "published"
    write(f"{data['category']}/{data['name']} {data['version']} {done} in {data['namespace']}")


@app.command()
def withdraw(
    context: typer.Context,
    template: Template,
    namespace: Namespace = None,
    version: Annotated[
        str | None, typer.Option("--version", help="Withdraw only this version of the template.")
    ] = None,
) -> None:
    """Withdraw a custom template. Jobs created from it are not affected."""
    with connected(context) as client:
        data = client.templates.withdraw(
            *split_ref(template),
            namespace=namespace or home_namespace() or "default",
            version=version,
        )
    write(f"{data['template']} {data['version'] or '(all versions)'} withdrawn")


@app.command("add-catalogue")
def add_catalogue(
    context: typer.Context,
    url: Annotated[str, typer.Argument(help="The clone URL, or with --connection its path.")],
    name: Annotated[
        str | None, typer.Option(help="Name of the repository. Defaults to the end of the URL.")
    ] = None,
    branch: Annotated[str, typer.Option(help="The branch to follow.")] = "main",
    path: Annotated[str, typer.Option(help="Read only this folder of the repository.")] = "",
    connection: Annotated[
        str, typer.Option(help="The connection with a private repository's credentials.")
    ] = "",
    namespace: Annotated[
        str, typer.Option("--namespace", "-n", help="Namespace in which to publish its templates.")
    ] = "default",
) -> None:
    """Follow the templates of a Git repository. Its jobs and other documents are ignored."""
    name = name or url.rstrip("/").rpartition("/")[2].removesuffix(".git")
    repository = {"name": name, "url": url, "branch": branch, "path": path}
    repository |= {"connection": connection} if connection else {}
    document = {**repository, "catalogue": True, "namespaces": [namespace]}
    with connected(context, patience_s=APPLY_TIMEOUT_S) as client:
        plan = client.repositories.preview({"repository": document})  # fails if it is unreachable
        client.request("POST", "/api/v1/repositories", document=document)
    for change in plan["changes"]:
        write(f"{change['resource'].partition('/')[2]} will be published")
    for text in (*plan["errors"], *plan["warnings"]):
        print_warning(text)
    write(f"catalogue {name} added; for its state, run: chronosctl config repository status {name}")


# ---- helpers ------------------------------------------------------------------------------------


def _collect_values(
    file: Path | None, pairs: Sequence[str] | None, files: Sequence[str] | None
) -> dict[str, Any]:
    """Merge values from a file, `--set` and `--set-file`. Later sources take precedence."""
    values: dict[str, Any] = {}
    if file is not None:
        for document in read_objects(file, "variable: value", field="values"):
            values |= document
    values |= _pairs(pairs, "--set")
    for name, path in _pairs(files, "--set-file").items():
        values[name] = read_text(Path(path)).rstrip("\r\n")
    return values


def _pairs(pairs: Sequence[str] | None, option: str) -> dict[str, str]:
    parsed = {}
    for pair in pairs or ():
        name, mark, value = pair.partition("=")
        if not mark or not name:
            raise InvalidDocument(
                [Problem(option, "must have the form name=value", f"{option} name=value")]
            )
        parsed[name] = value
    return parsed


def _request(
    values: dict[str, Any], name: str | None, namespace: str | None, version: str | None
) -> types.TemplateRequest:
    return {
        "values": values,
        "name": name or "",
        "namespace": namespace or home_namespace(),
        "version": version or "",
    }


def _add_code(
    client: ApiClient,
    request: types.TemplateRequest,
    template: str,
    folder: Path | None,
    *,
    dry_run: bool,
) -> None:
    """Pack a folder, and make it the code of the requested job."""
    if folder is None:
        return
    document: dict[str, Any] = {**request, "template": template, "code": str(folder)}
    document["name"] = request.get("name") or split_ref(template)[1]
    pack_code(client, [FileDocument(document, "--code")], dry_run=dry_run)
    request["code"] = document["code"]
