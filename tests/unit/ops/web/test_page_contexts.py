"""A rendered page's values are freed without a garbage collection."""

import gc
import weakref

from jinja2 import DictLoader, Environment

from ops.web.page_contexts import PageContext, render_and_free

TEMPLATES = {
    "macros": "{% macro greet() %}Hello{% endmacro %}{% macro name() %}{{ names | first }}{% endmacro %}",
    "page": '{% import "macros" as cached %}{% from "macros" import name with context %}'
    "{{ cached.greet() }} {{ name() }}",
}


def test_values_are_freed_and_cached_modules_keep_working():
    environment = Environment(loader=DictLoader(TEMPLATES), autoescape=True)
    environment.context_class = PageContext
    template = environment.get_template("page")
    gc.disable()
    try:
        for name in ("Ana", "Luis"):
            names = {name}
            reference = weakref.ref(names)
            assert render_and_free(template, {"names": names}) == f"Hello {name}"
            del names
            assert reference() is None
    finally:
        gc.enable()
