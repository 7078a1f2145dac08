"""The parts of the Rundeck importer."""
