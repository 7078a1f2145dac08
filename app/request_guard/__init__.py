"""The request guard that protects the REST API, the console and the MCP server.

`rules` decides, `middleware` applies the decision, and `socket_owner` identifies local users. The
package imports nothing from the node, because the console and `chronosctl` run without one.
"""
