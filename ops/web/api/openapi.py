"""Generate the OpenAPI 3.1 document from the route table."""

import inspect
from collections.abc import Mapping, Sequence
from typing import Any, Final

import msgspec

from ops.web.api import problems
from ops.web.api.endpoints import FILE_MEDIA_TYPES, Endpoint
from ops.web.request_limits import PARAMETER_CHARS_MAX
from ops.web.security_middleware import API_PATH, BODY_BYTES_MAX

Schema = dict[str, Any]

_VERSION: Final = "1"
_JSON: Final = "application/json"
_ERRORS: Final = {
    401: "No valid token.",
    403: "The token lacks the required principal.",
    404: "Unknown term, faculty, room, building, program or request.",
    409: "The call conflicts with the current state; see `code` and `detail`.",
    413: f"The body is larger than {BODY_BYTES_MAX:,} bytes.",
    414: f"The address is too long, or a parameter has more than {PARAMETER_CHARS_MAX:,} characters.",
    422: "Invalid input; `field` names it.",
    431: f"A header has more than {PARAMETER_CHARS_MAX:,} characters.",
    500: "The operation failed, and retrying does not help.",
    503: "The outcome is not known yet, or the cluster is busy. Send the same request again.",
}


def openapi_document(endpoints: Sequence[Endpoint]) -> Schema:
    types = [kind for endpoint in endpoints for kind in (endpoint.parameters, endpoint.body, endpoint.response) if kind]
    types.append(problems.Problem)
    references, components = msgspec.json.schema_components(types, ref_template="#/components/schemas/{name}")
    schemas = dict(zip(types, references, strict=True))
    # OpenAPI lists parameters one by one, so their Structs are not components.
    parameter_types = {endpoint.parameters for endpoint in endpoints}
    parameters = {kind: components.pop(schemas[kind]["$ref"].rpartition("/")[2]) for kind in parameter_types if kind}
    paths: dict[str, Schema] = {}
    for endpoint in endpoints:
        operation = _build_operation(endpoint, schemas)
        if endpoint.parameters:
            operation["parameters"] = _parameter_schemas(endpoint, parameters[endpoint.parameters])
        paths.setdefault(API_PATH + endpoint.path, {})[endpoint.method.lower()] = operation
    return {
        "openapi": "3.1.0",
        "info": {"title": "Aulario", "version": _VERSION, "description": "Room allocation."},
        "security": [{"token": []}],
        "paths": paths,
        "components": {"schemas": components, "securitySchemes": {"token": {"type": "http", "scheme": "bearer"}}},
    }


def _build_operation(endpoint: Endpoint, schemas: Mapping[Any, Schema]) -> Schema:
    summary, _, description = (inspect.getdoc(endpoint.handler) or "").partition("\n\n")
    operation: Schema = {
        "operationId": endpoint.handler.__name__,
        "summary": summary,
        "responses": _response_schemas(endpoint, schemas),
    }
    if description:
        operation["description"] = description
    if endpoint.body:
        operation["requestBody"] = {"required": True, "content": {_JSON: {"schema": schemas[endpoint.body]}}}
    for media_type in FILE_MEDIA_TYPES if endpoint.accepts_file else ():
        operation["requestBody"]["content"][media_type] = {"schema": {"type": "string", "format": "binary"}}
    if endpoint.is_public:
        operation["security"] = []
    return operation


def _parameter_schemas(endpoint: Endpoint, struct: Schema) -> list[Schema]:
    parameters = []
    for name, field in struct["properties"].items():
        schema = _schema_without_null(field)
        description = {"description": schema.pop("description")} if "description" in schema else {}
        location = "path" if f"{{{name}}}" in endpoint.path else "query"
        is_required = endpoint.fields[name].required
        parameters.append({"name": name, "in": location, "required": is_required, "schema": schema, **description})
    return parameters


def _schema_without_null(schema: Schema) -> Schema:
    """Remove null from a parameter's schema. A parameter can be omitted, but a URL cannot express null."""
    keywords = {key: value for key, value in schema.items() if key != "anyOf" and value is not None}
    options = [option for option in schema.get("anyOf", ()) if option != {"type": "null"}]
    if len(options) > 1:
        return keywords | {"anyOf": options}
    return keywords | (options[0] if options else {})


def _response_schemas(endpoint: Endpoint, schemas: Mapping[Any, Schema]) -> Schema:
    content = {_JSON: {"schema": schemas[endpoint.response]}} if endpoint.response else {}
    for media_type in endpoint.media_types:
        content[media_type] = {"schema": {"type": "object" if media_type == _JSON else "string"}}
    responses: Schema = {"200": {"description": "Success.", "content": content}}
    if endpoint.method == "GET":
        responses["304"] = {"description": "The response still has the ETag given in If-None-Match."}
    statuses = {413, 414, 422, 431, *endpoint.errors, *(() if endpoint.is_public else (401, 403, 500, 503))}
    problem = {problems.MEDIA_TYPE: {"schema": schemas[problems.Problem]}}
    for status in sorted(statuses):
        responses[str(status)] = {"description": _ERRORS[status], "content": problem}
    if 503 in statuses:
        responses["503"]["headers"] = {"Retry-After": {"required": True, "schema": {"type": "integer"}}}
    return responses
