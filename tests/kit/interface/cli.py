"""The commands, settings and MCP tools of the two programs."""

from enum import Enum, EnumType
from typing import Literal, get_args, get_origin

import typer
from pydantic import BaseModel

from app.cli.main import app as chronosctl
from app.cli.serve import app as chronos
from app.cli.serve import displayable_settings
from app.config.load import PREFIX, load_config
from app.features.mcp.server import describe_tool
from app.features.mcp.tool import TOOLS
from tests.kit.compatibility import ACCEPTS, RETURNS


def commands():
    """Each command's arguments in order, and its options under every spelling."""
    return dict(
        entry
        for name, app in (("chronos", chronos), ("chronosctl", chronosctl))
        for entry in _commands(typer.main.get_command(app), name)
    )


def _commands(command, path):
    arguments = [param for param in command.params if param.param_type_name == "argument"]
    options = [param for param in command.params if param.param_type_name == "option"]
    yield (
        path,
        {
            "arguments": [{"many": arg.nargs != 1, **_parameter(arg)} for arg in arguments],
            "options": {
                spelling: {
                    "takes_value": not option.is_flag,
                    "many": option.multiple,
                    **_parameter(option),
                }
                for option in options
                for spelling in (*option.opts, *option.secondary_opts)
                if spelling != "--help"
            },
        },
    )
    for name in command.list_commands(None) if hasattr(command, "list_commands") else ():
        yield from _commands(command.get_command(None, name), f"{path} {name}")


def _parameter(parameter):
    result = {"required": parameter.required}
    if not parameter.required:
        result["default"] = _json_value(parameter.default)
    if parameter.envvar:
        result["environment"] = parameter.envvar
    if choices := _choices(parameter.type_descriptor.annotation):
        result["choices"] = {choice: {} for choice in choices}
    return result


def _choices(annotation):
    if isinstance(annotation, EnumType):
        return [member.value for member in annotation]
    if get_origin(annotation) is Literal:
        return get_args(annotation)
    return [choice for part in get_args(annotation) for choice in _choices(part)]


def _json_value(value):
    if isinstance(value, Enum):
        return value.value
    return value if isinstance(value, int | float | None) else str(value)


def settings():
    """Each setting's type, default and environment variable, by its dotted key."""
    model = type(load_config())
    return dict(_settings(model, displayable_settings(model().model_dump(mode="json")), ()))


def _settings(section, defaults, path):
    schema = section.model_json_schema()
    for name, field in section.model_fields.items():
        key = field.alias or name
        if isinstance(field.annotation, type) and issubclass(field.annotation, BaseModel):
            yield from _settings(field.annotation, defaults[key], (*path, key))
            continue
        own_schema = schema["properties"][key]
        setting = {
            "type": "duration" if name.endswith("_us") else own_schema.get("type", "any"),
            "default": defaults[key],
            "environment": PREFIX + "__".join((*path, key)).upper(),
        }
        # Choices, limits, and the fields of list items such as those of `auth.keys`.
        has_references = "$ref" in str(own_schema)
        setting[ACCEPTS] = own_schema | ({"$defs": schema["$defs"]} if has_references else {})
        yield ".".join((*path, key)), setting
        for former, current in getattr(section, "renamed", {}).items():
            if current == key:
                variable = PREFIX + "__".join((*path, former)).upper()
                yield ".".join((*path, former)), setting | {"environment": variable}


def mcp_tools():
    return {
        tool.name: {ACCEPTS: tool.input_schema, RETURNS: tool.output_schema}
        for tool in map(describe_tool, TOOLS.values())
    }
