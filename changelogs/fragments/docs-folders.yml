---
minor_changes:
  - Documentation - the pages are in one folder for each section of the navigation. The docs site redirects their former
    URLs.
