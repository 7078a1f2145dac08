"""Imports the routes of all features, so that forked test nodes do not each import them again."""

from app.api.main import describe_app

describe_app()
