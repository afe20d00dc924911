"""Request handlers, one module per page, grouped by subject.

To add a page:

1. Write a module with a `build_routes` function in `ops/web/rooms/pages`, such as `today.py`, and a template in
   `ops/web/rooms/templates`. Decorate an endpoint that writes a file with `download`, and one that lists a whole term
   with `render_page_in_worker`. Both run in a forked child, so they must not change anything. Live elements are shared
   between viewers, so they must not show the person's name.
2. Add its texts to `ops/data/web.en.toml` and `ops/data/web.es.toml`.
3. Add the routes to `ops/web/rooms/app.py`, with a `NavigationEntry` if the page belongs in the menu.
   Each is a `PageRoute`, which declares who may use it. A page changes things through a `PageAction`.
4. Test it in `tests/web`, add it to `SCREENS` in `tests/web/test_screens.py`, and describe it in docs/use/registrar.md.
"""
