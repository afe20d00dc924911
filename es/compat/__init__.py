"""What exists only so that programs written against earlier releases keep working. Other code never imports it.

Each layer has a `compat` package with two modules of tables, which `es.compat.import_hooks` applies.

`moved_modules.MOVED` maps an old module path directly to the current one; entries do not chain. A module that is not
listed moved with its package. Targets below `tests` or `grafana` exist only in a checkout. If a module was split,
`SPLIT` lists the other modules that now hold its definitions.

`old_names.RENAMED` has these kinds of entries for a module:

    "OldClass": "NewClass"                a class, function or constant
    "old_name": "other.module:name"       the same, now defined in another module
    "NewClass.old_method": "new_method"   a method or property, under the class that first defines it
    "old_function(old_argument)": "new"   an argument of a function that has an entry itself

Old names are bound once, when the module is loaded, so the current names cost nothing extra. That is why an argument
can be renamed only together with its function: only the old function name gets a wrapper.

A subclass may override a method under either name. A class that implements a `Protocol` need not inherit from it, so
the methods of a released protocol cannot be renamed.
"""
