"""Completes the docs site: its navigation, home page, collection reference and redirects.

MkDocs calls the `on_*` hooks (see mkdocs.yml). antsibull-docs generates the reference from the
`ansible-doc` output for roles, modules and plugins.
"""

import os
import posixpath
import re
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

import yaml
from docutils.core import publish_parts
from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files
from mkdocs.structure.pages import Page

ROOT = Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT))

from tools import links, navigation  # noqa: E402

REFERENCE = "reference"
BUILTIN = "https://docs.ansible.com/ansible/latest/collections/ansible/builtin/"


def on_config(config: MkDocsConfig) -> None:
    sections = navigation.sections()
    sections["Reference"]["Collection reference"] = f"{REFERENCE}/index.md"
    config.nav = [{"Overview": "index.md"}, {"All pages": "README.md"}]
    for title, pages in sections.items():
        config.nav.append({title: [{name: page} for name, page in pages.items()]})


def on_files(files: Files, config: MkDocsConfig) -> Files:
    # MkDocs would write docs/README.md to index.html, which is reserved for the home page. The page
    # keeps its source name, so that MkDocs still resolves links to it.
    files.remove(files.src_uris["README.md"])
    files.append(
        File(
            "README.md",
            config.docs_dir,
            config.site_dir,
            config.use_directory_urls,
            dest_uri="contents.html",
        )
    )
    readme = (ROOT / "README.md").read_text()
    files.append(File.generated(config, "index.md", content=readme))
    for name, content in reference():
        files.append(File.generated(config, f"{REFERENCE}/{name}.md", content=content))
    for old, new in navigation.redirects().items():
        content = _redirect(posixpath.relpath(_url(new), posixpath.dirname(old) or "."))
        files.append(File.generated(config, _url(old), content=content))
    return files


def on_page_markdown(markdown: str, page: Page, config: MkDocsConfig, files: Files) -> str:
    """Points links to files that are not pages of the site at the repository."""
    name = page.file.src_uri
    version = yaml.safe_load((ROOT / "galaxy.yml").read_text())["version"]

    def is_page(target: str) -> bool:
        return target.startswith("docs/") and bool(files.get_file_from_path(target[5:]))

    repository = f"{config.repo_url}/blob/v{version}"
    if name == "index.md":
        return links.absolute(markdown, "README.md", repository, is_page).replace("](docs/", "](")
    return links.absolute(markdown, f"docs/{name}", repository, is_page)


def reference() -> Iterator[tuple[str, str]]:
    """Yields the name and content of each reference page, as HTML embedded in Markdown."""
    with tempfile.TemporaryDirectory() as work:
        command = ["antsibull-docs", "collection", "--use-current", "--squash-hierarchy"]
        command += ["--output-format", "simplified-rst", "--fail-on-error", "--dest-dir", work]
        paths = {"ANSIBLE_COLLECTIONS_PATH": str(ROOT / "collections")}
        subprocess.run([*command, "warren.core"], check=True, env={**os.environ, **paths})
        for source in sorted(Path(work).glob("*.rst")):
            settings = {"report_level": 4, "syntax_highlight": "none", "initial_header_level": 2}
            parts = publish_parts(
                source.read_text(), writer_name="html5", settings_overrides=settings
            )
            yield source.stem, f"# {parts['title']}\n\n<div>\n{_linked(parts['body'])}\n</div>\n"


def _url(page: str) -> str:
    return page.replace("README.md", "index.md").removesuffix(".md") + ".html"


def _redirect(url: str) -> str:
    """Returns a page that forwards to `url`. Only the script can keep the fragment."""
    return (
        f'<!doctype html><title>Moved</title><link rel="canonical" href="{url}">'
        f'<script>location.replace("{url}" + location.hash)</script>'
        f'<meta http-equiv="refresh" content="0; url={url}"><a href="{url}">Moved</a>'
    )


def _linked(body: str) -> str:
    """Fixes antsibull-docs links, which assume a site that hosts all collections."""
    body = body.replace("../../warren/core/", "").replace('.rst"', '.html"')
    body = body.replace(".rst#", ".html#")
    builtin = r'href="(?!warren_|http|#)((?:[a-z_]+_module|sudo_become)\.html)'
    return re.sub(builtin, rf'href="{BUILTIN}\1', body)
