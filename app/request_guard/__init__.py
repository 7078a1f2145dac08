"""The request guard that protects the REST API, the console and the MCP server.

`rules` decides, and `middleware` applies the decision. The package imports nothing from the node,
because the console and `chronosctl` run without one.
"""
