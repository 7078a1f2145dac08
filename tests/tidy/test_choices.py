"""A choice in the console cannot be cleared by accident."""

import ast

from tests.kit.cluster import ROOT


def test_a_preselected_single_choice_is_required():
    """Otherwise, a click on the selected option clears it, although it still looks selected."""
    clearable = []
    for path in [*ROOT.glob("pages/**/*.py"), *ROOT.glob("app/console/**/*.py")]:
        for call in ast.walk(ast.parse(path.read_text(encoding="utf-8"))):
            if getattr(getattr(call, "func", None), "attr", "") in ("pills", "segmented_control"):
                options = {keyword.arg: ast.unparse(keyword.value) for keyword in call.keywords}
                is_single = options.get("selection_mode") != "'multi'"
                if is_single and "default" in options and options.get("required") != "True":
                    clearable.append(f"{path.relative_to(ROOT)}:{call.lineno}")
    assert clearable == []
