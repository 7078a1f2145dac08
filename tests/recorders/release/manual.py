"""Records the examples in a release's manual, and the documents that it ships for users to copy."""

import re
from textwrap import dedent

from tests.recorders.release.json_lines import to_lines

FENCE = re.compile(r"^ *```(\w*)\n(.*?)^ *```", re.DOTALL | re.MULTILINE)
LANGUAGES = {"": "bash", "sh": "bash", "bash": "bash", "yaml": "yaml"}


def code_blocks(page):
    blocks = FENCE.findall(page.read_text(encoding="utf-8"))
    return [(LANGUAGES[tag], dedent(body)) for tag, body in blocks if tag in LANGUAGES]


def record(checkout, folder):
    pages = {
        str(page.relative_to(checkout)): blocks
        for page in [checkout / "README.md", *sorted(checkout.glob("docs/*/*.md"))]
        if page.parent.name != "adr" and (blocks := code_blocks(page))
    }
    files = {
        str(file.relative_to(checkout / "data")): file.read_text(encoding="utf-8")
        for kind in ("policies", "queries", "templates")
        for file in sorted(checkout.glob(f"data/{kind}/**/*.yaml"))
    }
    folder.mkdir(exist_ok=True)
    for name, content in (("pages", pages), ("files", files)):
        (folder / f"{name}.json").write_text(to_lines(content, 1) + "\n", encoding="utf-8")
