# Settings of the site. build.py adds the navigation, which it takes from docs/index.md.
site_name: FusionCompute emulator
use_directory_urls: false  # so the site also opens from the disk
theme:
  font: false  # fonts would come from Google
  features: [navigation.tabs, navigation.sections, navigation.footer, content.code.copy]
  icon:
    logo: lucide/server
  palette:
    - {media: "(prefers-color-scheme: light)", scheme: default}
    - {media: "(prefers-color-scheme: dark)", scheme: slate}
extra:
  generator: false
plugins:
  search: {enabled: false}  # the site has the search of 'fusion docs' in its place
extra_css: [assets/site.css]
extra_javascript: [assets/ranking.js, assets/search.js]
# Only what GitHub and a terminal show as well. Some of the default extensions load scripts.
markdown_extensions:
  - tables
  - pymdownx.highlight
  - pymdownx.superfences
  - toc:
      permalink: true
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}}
