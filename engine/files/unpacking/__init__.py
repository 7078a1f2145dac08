"""Reads what compression, archives and encodings hide in a file, so that it can be searched.

Withholding and redaction both use `unpacker.Unpacker`. Only its subprocess imports the parsers.
"""
