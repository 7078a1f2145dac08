"""Sample exports and their expected outcomes, in one module per importer."""
