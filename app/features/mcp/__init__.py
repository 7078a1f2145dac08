"""A Model Context Protocol server for AI assistants."""

from app.feature import Command, Feature, Heading

FEATURE = Feature(
    requires=("resources",),
    commands=(Command("mcp", "cli:mcp", Heading.BUILD),),
)
