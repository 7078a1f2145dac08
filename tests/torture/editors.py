"""Ten users edit one text on three nodes while connections break and a node is killed."""

from __future__ import annotations

import argparse
import asyncio
import sys
import tempfile
import time
from pathlib import Path

from tests.kit.cluster import Cluster, cluster, job
from tests.kit.editors import Editor, edit_together


async def edited(nodes: Cluster, room: str, edits: int, seed: int) -> str:
    """Return the text on which all editors converge, with a node killed halfway."""
    editors = [Editor(nodes.nodes[number % 3].url, room) for number in range(10)]

    async def kill_one() -> None:
        nodes.nodes[2].kill()
        nodes.nodes[2].start()

    try:
        return await edit_together(editors, edits, seed, halfway=kill_one)
    finally:
        for editor in editors:
            await editor.close()


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m tests.torture.editors", description=__doc__)
    parser.add_argument("--edits", type=int, default=10_000)
    parser.add_argument("--seed", type=int, default=1)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder, cluster(Path(folder), 3) as nodes:
        document = job("nightly", "http://127.0.0.1:9/") | {"enabled": False}
        created = nodes.leader().request("POST", "/api/v1/jobs", json=document)
        for node in nodes.nodes:
            node.request("GET", f"/api/v1/jobs/{created['id']}")
        began = time.monotonic()
        text = asyncio.run(edited(nodes, f"job/{created['id']}", options.edits, options.seed))
        took = time.monotonic() - began
        drafts = [[*(node.data_dir / "drafts").iterdir()] for node in nodes.nodes]
        sizes = [sum(file.stat().st_size for file in files) for files in drafts]
    sys.stdout.write(
        f"{options.edits:,} edits in {took:.1f} s, equal for all: {len(text):,} characters\n"
    )
    sys.stdout.write(f"kept on the nodes: {', '.join(f'{size:,}' for size in sizes)} bytes\n")


if __name__ == "__main__":
    main()
