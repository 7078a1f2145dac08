"""`make generate`: regenerate the committed files that are derived from the source."""

from __future__ import annotations

from app.api.openapi import CHECKED_IN_DOCUMENT
from app.cli.serve import openapi_text
from app.features.resources.cli import job_schema
from tests.generators import client_calls, command_tables, reference


def main() -> None:
    """Write the OpenAPI document first, because the SDK and the tables are derived from it."""
    CHECKED_IN_DOCUMENT.write_text(openapi_text(), encoding="utf-8")
    CHECKED_IN_DOCUMENT.with_name("job.schema.json").write_text(f"{job_schema()}\n")
    client_calls.write()
    command_tables.write_summaries()
    for name in reference.TABLES:
        reference.write(name)


if __name__ == "__main__":
    main()
