---
# `make site` builds the docs site into dist/site from the pages in docs/. tools/site_pages.py takes the navigation
# from docs/README.md, and adds the repository's README as index.md and the collection reference as reference/*.md.
site_name: Warren
repo_url: https://github.com/cuemby/warren-ansible
docs_dir: docs
site_dir: dist/site
use_directory_urls: false
strict: true
theme: {name: readthedocs, highlightjs: false}
plugins: [search]
hooks: [tools/site_pages.py]
markdown_extensions:
  - toc: {permalink: true}
validation:
  # Decision records and reference pages are reached through their indexes. tests/unit/test_docs_navigation.py
  # checks that every other page is in the navigation.
  nav: {omitted_files: ignore}
  links: {not_found: warn, anchors: warn, unrecognized_links: warn}
