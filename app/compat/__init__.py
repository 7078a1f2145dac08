"""Modules at the import paths that extensions and scripts written for release 0.1.0 use.

The packages `app`, `app.api` and `app.client` add this folder to their search paths, so
`app/compat/notify` is imported as `app.notify`. New extensions import from `chronos_cron.plugin`,
and new scripts from `chronos_client`.
"""
