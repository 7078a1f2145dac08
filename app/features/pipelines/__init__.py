"""Runs pipelines and commands on the user's own machine, to try them or to debug a failed run."""

from app.feature import Command, Feature, Heading

FEATURE = Feature(
    requires=("files", "templates"),
    commands=(Command("try", "cli:try_file", Heading.BUILD),),
)
