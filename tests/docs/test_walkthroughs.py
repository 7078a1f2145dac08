"""Follows the tutorial and the how-to guides with a real node, command by command."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest
import yaml

from tests.docs.walkthrough import Walkthrough, steps
from tests.kit.certificates import Authority
from tests.kit.cluster import PATIENCE_S, Cluster, Node, free_ports, wait_for
from tests.kit.servers.moto import running_moto

pytestmark = pytest.mark.analytics  # turned on per page, in its settings

DOCS = Path(__file__).parents[2] / "docs"
INSTALLED = Path(sys.executable).parent
PAGES = {
    str(page.relative_to(DOCS).with_suffix("")): page
    for page in sorted(DOCS.glob("*/*.md"))
    if page.parent.name not in ("adr", "reference") and any(step.command for step in steps(page))
}
WALKTHROUGHS = {
    name: Walkthrough(**fields)
    for name, fields in yaml.safe_load(
        Path(__file__).with_name("walkthroughs.yaml").read_text(encoding="utf-8")
    ).items()
}
NODE_ADDRESSES = ("127.0.0.1:8080", "10.0.0.1:8080", "chronos:8080")
S3_ADDRESS = "https://s3.eu-central-1.amazonaws.com"


def test_walkthroughs_refer_to_what_the_pages_say() -> None:
    unmatched = {name: each.unmatched(PAGES[name]) for name, each in WALKTHROUGHS.items()}
    assert {name: entries for name, entries in unmatched.items() if entries} == {}


@contextmanager
def running_node(folder: Path, settings: dict[str, object], proxy: str) -> Iterator[Node]:
    cluster = Cluster(folder, 1)
    [node] = cluster.nodes
    folder.mkdir(exist_ok=True)
    config = folder / "config.json"
    http = {"proxy": proxy, "no_proxy": "localhost"}
    settings = {"analytics": {"enabled": False}} | settings
    settings["dispatcher"] = {"http": http} | settings.get("dispatcher", {})
    config.write_text(json.dumps(settings).replace("$PWD", str(folder)))
    node.flags = ("--config", str(config))
    node.start()
    try:
        wait_for(node.healthy)
        yield node
    finally:
        node.stop()


@pytest.mark.slow
@pytest.mark.parametrize(
    "name", [name for name in PAGES if "" not in WALKTHROUGHS.get(name, Walkthrough()).skip]
)
def test_commands_and_documents_of_a_page_work(
    name: str, tmp_path: Path, forked_programs: Path
) -> None:
    follow_page(PAGES[name], WALKTHROUGHS.get(name, Walkthrough()), tmp_path, forked_programs)


def follow_page(page: Path, walkthrough: Walkthrough, tmp_path: Path, programs: Path) -> None:
    # Nothing listens at this proxy, so no request to an address in the manual leaves the machine.
    proxy = f"http://127.0.0.1:{free_ports(1)[0]}"
    transcript = tmp_path / "transcript"
    with ExitStack() as stack:
        node = stack.enter_context(running_node(tmp_path, walkthrough.settings, proxy))
        addresses = dict.fromkeys(NODE_ADDRESSES, node.http)
        for region in walkthrough.clusters:
            other = stack.enter_context(running_node(tmp_path / region, {}, proxy))
            addresses[f"https://chronos.{region}.example.com"] = other.url
        if "$S3" in walkthrough.setup:
            addresses[S3_ADDRESS] = f"http://127.0.0.1:{stack.enter_context(running_moto())}"
        (tmp_path / "script").write_text(walkthrough.script(page, addresses))
        authority = Authority(tmp_path)
        environment = {
            "PATH": os.pathsep.join([str(programs), str(INSTALLED), os.environ["PATH"]]),
            "HOME": str(tmp_path),
            "LANG": "C.UTF-8",
            "COLUMNS": "200",
            "ALL_PROXY": proxy,
            "NO_PROXY": "127.0.0.1",
            "CHRONOS_URL": node.url,
            "S3": addresses.get(S3_ADDRESS, ""),
            "CERTIFICATE": str(authority.file),
            "TEST_DATA": str(DOCS.parent / "tests" / "data"),
        }
        output = stack.enter_context(transcript.open("a"))
        command = ["timeout", str(PATIENCE_S), "bash", "script"]
        result = subprocess.run(
            command,
            cwd=tmp_path,
            env=environment,
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=output,
            check=False,
        )
    text = transcript.read_text(encoding="utf-8")
    assert result.returncode == 0, text[-2000:]
    assert [expected for expected in walkthrough.prints if expected not in text] == []
