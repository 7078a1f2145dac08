"""The engine's modules have no import cycles, even in functions or under `TYPE_CHECKING`."""

from graphlib import TopologicalSorter

import grimp

KNOWN_CYCLES = [
    ("engine.history.export.exporter", "engine.history.store"),
    ("engine.history.retention.policy", "engine.history.store"),
]
"""Imports that close a cycle, as (importer, imported). They are only used in type annotations."""


def test_engine_has_no_new_import_cycles() -> None:
    graph = grimp.build_graph("engine", cache_dir=None)
    imports = {module: graph.find_modules_directly_imported_by(module) for module in graph.modules}
    for importer, imported in KNOWN_CYCLES:
        imports[importer].remove(imported)
    TopologicalSorter(imports).prepare()  # raises CycleError, which lists the modules

    # `State` imports this package, which imports all of its modules dynamically, unseen by grimp.
    assert not graph.chain_exists("engine.state.messages", "engine.state.state", as_packages=True)
