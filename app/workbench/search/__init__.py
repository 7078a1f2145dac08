"""Search: query parsing, and ranking of results by keywords and semantic similarity."""
