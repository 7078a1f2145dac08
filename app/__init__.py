"""The node, the REST API, the command line and the shell of the console."""
