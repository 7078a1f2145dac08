"""The commands and documents in the manual of every release still work."""

import re
from contextlib import closing
from pathlib import Path

import pytest
import yaml

from app.client.client import Client
from app.client.errors import ApiError
from app.config.load import config_model
from app.formats.document import parse
from engine.model.jobs.document import parse_job
from engine.model.kinds import KINDS
from tests.docs.walkthrough import Walkthrough
from tests.kit.fixtures.cli import server
from tests.kit.manual import KIND_OF, calls, check, follow_page
from tests.kit.releases import FOLDER, recorded

pytestmark = pytest.mark.slow

MULTILINE_COMMAND = re.compile(r"^(chronosctl|curl) .*(\n +.*)+", re.MULTILINE)
RELEASES = sorted(path.parent.name for path in FOLDER.glob("*/manual"))
WALKTHROUGHS = yaml.safe_load(Path(__file__).with_name("released_walkthroughs.yaml").read_text())


def one_command_per_line(script):
    """Join continued lines, including the indented rest of a quoted argument."""
    script = script.replace("\\\n", " ").replace(".venv/bin/", "")
    return MULTILINE_COMMAND.sub(lambda command: command[0].replace("\n", " "), script)


def code_blocks(release, language):
    for page, blocks in recorded(release, "manual/pages").items():
        yield from ((page, body) for tag, body in blocks if tag == language)


@pytest.fixture
def client(tmp_path):
    with server(tmp_path / "node") as node, closing(Client(node.url)) as client:
        yield client


def test_every_release_has_a_walkthrough():
    assert sorted(WALKTHROUGHS) == RELEASES


@pytest.mark.parametrize(
    ("release", "name"),
    [(release, name) for release in WALKTHROUGHS for name in WALKTHROUGHS[release]],
)
def test_the_readme_and_the_tutorial_work(release, name, tmp_path, forked_programs):
    text = "".join(
        f"```{tag}\n{one_command_per_line(body) if tag == 'bash' else body}```\n"
        for tag, body in recorded(release, "manual/pages")[name]
    )
    page = tmp_path / "page.md"
    page.write_text(text.replace("@every 10s", "@every 2s"), encoding="utf-8")  # less waiting
    walkthrough = Walkthrough(**WALKTHROUGHS[release][name])
    assert walkthrough.unmatched(page) == []
    follow_page(page, walkthrough, tmp_path, forked_programs)


@pytest.mark.parametrize("release", RELEASES)
def test_the_commands_of_all_pages_parse(release):
    failures = []
    for page, script in code_blocks(release, "bash"):
        for line in re.findall(r".*\bchronos(?:ctl)? .*", one_command_per_line(script)):
            try:
                for arguments in calls(line):
                    check(arguments)
            except Exception as error:
                failures.append(f"{page}: {line}: {error!r}")
    assert not failures, "\n".join(failures)


def validate(document, client, secret_file):
    """Validate a resource, workflow, job or configuration. Fragments are ignored."""
    if document.get("kind") in KINDS:
        KINDS[document["kind"]].read(document)
    elif document.keys() >= {"name", "nodes"}:
        client.create_workflow(document, dry_run=True)
    elif document.keys() <= config_model().model_fields.keys():
        text = re.sub(r"/run/secrets/\w+", str(secret_file), yaml.safe_dump(document))
        config_model()(**yaml.safe_load(text))
    elif "schedule" in document and document.keys() & {"webhook", "dispatch"}:
        parse_job(document)


@pytest.mark.parametrize("release", RELEASES)
def test_the_documents_of_all_pages_are_valid(release, client, tmp_path):
    secret_file = tmp_path / "secret"
    secret_file.write_text("sixteen characters or more")
    failures = []
    for page, text in code_blocks(release, "yaml"):
        command = re.match(r"# chronosctl (?:\w+ )?([\w-]+) apply", text)
        kind = {"kind": KIND_OF.get(command[1], command[1])} if command else {}
        try:
            for document in [] if "..." in text else parse(text, page):
                if isinstance(document, dict):
                    validate(kind | document, client, secret_file)
        except Exception as error:
            failures.append(f"{page}: {error}")
    assert not failures, "\n".join(failures)


@pytest.mark.parametrize("release", RELEASES)
def test_a_node_accepts_copies_of_the_shipped_documents(release, client):
    failures = []
    for name, text in recorded(release, "manual/files").items():
        try:
            for document in parse(text, name):
                if name.startswith("policies/"):
                    client.preview_policy(document)
                elif name.startswith("queries/"):
                    client.create_query(document | {"name": f"my-{Path(name).stem}"})
                else:
                    client.publish_template(
                        yaml.safe_dump(document | {"name": f"my-{document['name']}"}), dry_run=True
                    )
        except ApiError as error:
            failures.append(f"{name}: {error} {error.details}")
    assert not failures, "\n".join(failures)
