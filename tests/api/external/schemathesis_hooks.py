"""Schemathesis hooks that put existing names into most valid test cases to avoid 404s. See tests.prove.api_fuzz."""

import json
import os
import random

import schemathesis

KNOWN = json.loads(os.environ["KNOWN_VALUES"])
SHARE = 0.85


def use_known_values(value, draw):
    if isinstance(value, list):
        for item in value:
            use_known_values(item, draw)
    elif isinstance(value, dict):
        for name, item in value.items():
            if name in KNOWN and item is not None and draw.random() < SHARE:
                value[name] = draw.choice(KNOWN[name])
            else:
                use_known_values(item, draw)


@schemathesis.hook
def before_call(context, case, kwargs):
    if case.meta is not None and case.meta.generation.mode.is_positive:
        draw = random.Random(repr((case.path_parameters, case.query, case.body)))
        use_known_values([case.path_parameters, case.query, case.body], draw)
        if case.query and "wait" in case.query:
            case.query["wait"] = 0  # a long poll would only wait


@schemathesis.hook
def after_call(context, case, response):
    with open(os.environ["STATUS_FILE"], "a") as file:
        print(case.operation.label, response.status_code, file=file)
