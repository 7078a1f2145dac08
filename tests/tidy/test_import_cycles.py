"""The source has no import cycles, even in functions or under `TYPE_CHECKING`."""

from graphlib import TopologicalSorter

import grimp


def test_source_has_no_import_cycles() -> None:
    graph = grimp.build_graph("engine", "analytics", "app", "pages", cache_dir=None)
    imports = {module: graph.find_modules_directly_imported_by(module) for module in graph.modules}
    TopologicalSorter(imports).prepare()  # raises CycleError, which lists the modules

    # `State` imports this package, which imports all of its modules dynamically, unseen by grimp.
    assert not graph.chain_exists("engine.state.messages", "engine.state.state", as_packages=True)
