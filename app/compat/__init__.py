"""Modules at the import paths that extensions written for release 0.1.0 use.

The packages `app` and `app.api` add this folder to their search paths, so `app/compat/notify` is
imported as `app.notify`. New extensions import from `chronos_cron.plugin`.
"""
