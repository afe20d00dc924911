# The manual as a site, built by `make docs`. Its pages also link to the README, the changelog and source files.
site_name: Aulario
docs_dir: .
site_dir: build/site
use_directory_urls: false  # so that the pages, unlike the search, also work without a web server

# List what is published. A checkout may also contain cluster directories, with their secret keys.
exclude_docs: |
  /*
  !/README.md
  !/CHANGELOG.md
  !/SECURITY.md
  !/docs/
  !/es/
  !/tests/
  __pycache__/

theme:
  font: false

markdown_extensions:
  toc:
    permalink: true
    slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}}  # keeps accents
  pymdownx.superfences:
    custom_fences: [{name: mermaid, class: mermaid}]
