"""Every function of DuckDB has been reviewed, and is either allowed or listed here."""

import re
from fnmatch import fnmatchcase

import duckdb
import pytest

from engine.history.sandbox.validation import TABLE_FUNCTIONS, allowed_functions

EXCLUDED = {
    "statistics and storage": "stats vector_type get_block_size index_key",
    "settings, the catalog and plans": """
        current_setting getvariable in_search_path json_serialize_plan json_serialize_sql
        json_deserialize_sql parse_duckdb_log_message""",
    "activity of other callers": """
        current_connection_id current_query current_query_id current_transaction_id txid_current""",
    "side effects": "currval nextval setval sleep_ms write_log",
    "PostgreSQL's catalog": """
        pg_* has_*_privilege inet_client_* inet_server_* *_description format_type format_pg_type
        map_*_pg_oid""",
    "internal": """
        __* collate_* IS?*DISTINCT?FROM combine combine_aggr finalize to_aggregate_state
        constant_or_null json_copy_* sum_no_overflow unpivot_list variant_bytes_to_variant
        variant_to_parquet_variant""",
}
EXCLUDED_TABLE_FUNCTIONS = {
    "files": "read_* parquet_* glob sniff_csv",
    "the catalog": "duckdb_* pragma_* icu_calendar_names pg_timezone_names which_secret",
    "SQL or tables given as text": """
        query query_table json_execute_serialized_sql histogram histogram_values""",
    "side effects": """
        *checkpoint *_logging *_profiling *_external_resource *_external_resource_type
        *_grammar_extension truncate_duckdb_logs""",
    "internal": """
        arrow_scan* pandas_scan python_* seq_scan summary repeat repeat_row test_*""",
}
SYNTAX = {"date", "unlist"}
"""DuckDB accepts these as functions, but has no catalog entries for them."""


@pytest.fixture(scope="module")
def catalog():
    with duckdb.connect() as db:
        db.execute("LOAD parquet; LOAD json; LOAD icu")
        return db.execute(
            "SELECT DISTINCT function_name, starts_with(function_type, 'table'), macro_definition "
            "FROM duckdb_functions() WHERE function_type <> 'pragma'"
        ).fetchall()


def unreviewed(names, allowed, excluded):
    patterns = " ".join(excluded.values()).split()
    disallowed = {name for name in names if name.lower() not in allowed}
    return {name for name in disallowed if not any(fnmatchcase(name, item) for item in patterns)}


def test_every_function_is_allowed_or_excluded(catalog):
    names = {name for name, is_table, _ in catalog if not is_table}
    assert unreviewed(names, allowed_functions(), EXCLUDED) == set()
    assert allowed_functions() - {name.lower() for name in names} == SYNTAX


def test_every_table_function_is_allowed_or_excluded(catalog):
    names = {name for name, is_table, _ in catalog if is_table}
    assert unreviewed(names, TABLE_FUNCTIONS, EXCLUDED_TABLE_FUNCTIONS) == set()


def test_allowed_macros_call_only_allowed_functions(catalog):
    all_functions = {name.lower() for name, _, _ in catalog}
    excluded = all_functions - allowed_functions() - TABLE_FUNCTIONS
    for name, is_table, definition in catalog:
        if definition and not is_table and name in allowed_functions():
            assert not excluded & set(re.findall(r'(\w+)"?\(', definition.lower())), name
