"""Docstrings below the fields of a model become their descriptions."""

from pydantic import Field, create_model

from engine.model.validation.checked import Checked


class Parent(Checked):
    inherited: int = 0
    """On two
    lines."""
    replaced: int = 0
    """Only true of the parent."""


class Child(Parent):
    replaced: int = 1
    from_: int = Field(0, alias="from")
    """Has an alias."""
    explicit: int = Field(0, description="For users.")
    """For developers."""


def descriptions(model):
    fields = model.model_json_schema()["properties"]
    return {name: field.get("description") for name, field in fields.items()}


def test_own_and_inherited_fields_are_described():
    assert descriptions(Child) == {
        "inherited": "On two lines.",
        "replaced": None,
        "from": "Has an alias.",
        "explicit": "For users.",
    }


def test_a_model_without_source_has_the_descriptions_of_its_base():
    model = create_model("Compiled", __base__=Parent, __module__="sys")
    assert descriptions(model) == descriptions(Parent)
