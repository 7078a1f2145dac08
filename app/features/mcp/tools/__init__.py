"""The tools that `chronosctl mcp` offers to AI assistants, grouped by topic."""
