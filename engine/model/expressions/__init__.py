"""The expressions, placeholders and patterns that definitions can contain."""
