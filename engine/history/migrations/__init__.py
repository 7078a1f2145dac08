"""The history's schema migrations, and the readers of rows that earlier releases wrote.

Each `NNNN_name.sql` file is applied once, in order, by `schema.py`.
"""
