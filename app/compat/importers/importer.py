"""The released import path `app.importers.importer`."""

from app.features.imports.importers.importer import Importer, importers
from app.features.imports.importers.importer import ImportOptions as Options
from app.features.imports.importers.importer import SourceJob as Found

__all__ = ["Found", "Importer", "Options", "importers"]
