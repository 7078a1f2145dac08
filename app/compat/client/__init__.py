"""The legacy REST client, which scripts import from `app.client`.

These modules import each other relatively, so that each class exists once, under its released path.
"""
