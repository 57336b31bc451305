# The manual as a site: ./dev docs serves it, and ./dev check builds it.
# To add a page to the navigation, list it in docs/README.md, or in the README.md of its directory.
site_name: Steersman
site_dir: build/site
strict: true
use_directory_urls: false
hooks: [tools/manual/hooks.py]

theme:
  name: readthedocs
  custom_dir: tools/manual/theme
  # It would be loaded from another host.
  highlightjs: false
extra_css: [manual.css]
extra_javascript: [search/main.js, plain_search.js]

plugins:
  - search:
      # Find the parts of flags, paths and identifiers too.
      separator: '[^A-Za-z0-9]+'

markdown_extensions:
  - pymdownx.highlight: {use_pygments: false}
  - pymdownx.superfences
  - toc: {permalink: true}

not_in_nav: /repository/
validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn
