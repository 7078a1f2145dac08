"""The released import path `app.exporters.exporter`."""

from app.features.imports.exporters.exporter import Exporter, exporters

__all__ = ["Exporter", "exporters"]
