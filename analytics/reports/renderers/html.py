"""Renders a report as one HTML file that works offline, in dark mode and in print."""

from __future__ import annotations

from html import escape
from typing import Final

from analytics.charts.units import format_cell
from analytics.reports.document import Figure, Report, Section, Table
from analytics.reports.renderers.drawing import ChartAssets, chart_assets, chart_html
from analytics.reports.wording import empty_table_text, scope_text

POLICY: Final = "default-src 'none'; style-src 'unsafe-inline'; img-src data: blob:"
"""Content-Security-Policy that blocks all loading, because reports contain untrusted text.

The report's own scripts are allowed by hash. Data and blob images are needed to save a chart.
"""
UNWRAPPED_CHARS_MAX: Final = 40
STYLE: Final = """
:root{color-scheme:light dark;--bg:#fff;--soft:#f4f6fa;--text:#111827;--grey:#5b6678;
--line:#e2e6ee}
@media(prefers-color-scheme:dark){:root{--bg:#0b0e14;--soft:#141924;--text:#e6e9ef;--grey:#8b95a5;
--line:#232a38}}
*{box-sizing:border-box}body{margin:0;background:var(--bg);color:var(--text);
font:15px/1.5 system-ui,-apple-system,"Segoe UI",sans-serif}
main{max-width:1040px;margin:0 auto;padding:40px 24px 64px}h1{font-size:28px;margin:0 0 4px}
h2{font-size:19px;margin:40px 0 8px}h3,figcaption{font-size:14px;margin:20px 0 8px;
color:var(--grey);font-weight:600}p{margin:0 0 8px}.meta{color:var(--grey);margin-bottom:16px}
.lead{font-size:17px}.figures{display:grid;grid-template-columns:repeat(auto-fit,minmax(170px,1fr));gap:12px;
margin:24px 0}.figure{background:var(--soft);border:1px solid var(--line);border-radius:10px;
padding:14px 16px}.figure b{display:block;font-size:24px;font-variant-numeric:tabular-nums}
.figure span{color:var(--grey);font-size:13px}.wide{overflow-x:auto}
table{border-collapse:collapse;width:100%;font-size:13px}th{text-align:left;color:var(--grey);
font-weight:600;border-bottom:1px solid var(--line);padding:6px 12px 6px 0;vertical-align:bottom}
td{border-bottom:1px solid var(--line);padding:6px 12px 6px 0;white-space:nowrap}
td.long{white-space:normal;overflow-wrap:anywhere;min-width:16em}
.n{text-align:right;font-variant-numeric:tabular-nums;white-space:nowrap}
.grid{display:grid;grid-template-columns:repeat(12,minmax(0,1fr));gap:0 16px}
section{grid-column:span var(--width,12)}.tile{border:1px solid var(--line);border-radius:10px;
padding:14px 16px;margin-top:16px;overflow-wrap:anywhere}.tile h2{font-size:16px;margin:0}
.tile figcaption{margin-top:0;font-weight:400}.wide{overflow-wrap:normal}
@media screen{.tile .wide{max-height:var(--height)}}
pre{white-space:pre-wrap}img{max-width:100%;background:#fff}
figure{margin:0}.chart text{fill:var(--grey)!important;font-family:inherit!important}
.main-svg{background:none!important}.chart .bg{fill:none!important}
.hoverlayer text{fill:var(--text)!important}
.chart .hoverlayer .bg{fill:var(--soft)!important;stroke:var(--line)!important}
@media(max-width:700px){.figures{grid-template-columns:1fr 1fr}.grid{display:block}}
@media print{:root{--bg:#fff;--soft:#fff;--text:#000;--grey:#444;--line:#ccc}
main{max-width:none;padding:0}h2,h3,figcaption{break-after:avoid}tr,figure,.figure{break-inside:avoid}
thead{display:table-header-group}.modebar{display:none}}
"""


def html(report: Report) -> bytes:
    """Render a report as UTF-8 HTML, escaping all text that came from users or targets."""
    meta = scope_text(report)
    charts = any(chart.labels for section in report.sections for chart in section.charts)
    drawn = chart_assets() if charts else ChartAssets()
    parts = [
        '<!doctype html><html lang="en"><head><meta charset="utf-8">',
        f'<meta http-equiv="Content-Security-Policy" content="{POLICY}{drawn.sources}">',
        '<meta name="viewport" content="width=device-width, initial-scale=1">',
        f"<title>{escape(report.title)}</title><style>{STYLE}</style></head><body><main>",
        f'<h1>{escape(report.title)}</h1><p class="meta">{escape(meta)}</p>',
        f'<p class="lead">{escape(report.summary)}</p>',
        drawn.without,
        f'<div class="figures">{"".join(map(_figure, report.figures))}</div>',
        '<div class="grid">',
        *(_section(section, empty_table_text(report)) for section in report.sections),
        f"</div></main>{drawn.scripts}</body></html>",
    ]
    return "".join(parts).encode(errors="replace")


def _figure(figure: Figure) -> str:
    value = escape(format_cell(figure.value, figure.unit))
    return (
        f'<div class="figure"><span>{escape(figure.title)}</span><b>{value}</b>'
        f"<span>{escape(figure.note)}</span></div>"
    )


def _section(section: Section, empty_text: str) -> str:
    prose = "".join(f"<p>{escape(text)}</p>" for text in section.prose)
    charts = "".join(
        chart_html(chart, section.layout.height) for chart in section.charts if chart.labels
    )
    tables = "".join(_table(table, empty_text) for table in section.tables)
    code = _image_or_text(section)
    size = f"--width:{section.layout.width};--height:{section.layout.height}px"
    tile = f' class="tile" style="{size}"' if section.tile else ""
    return f"<section{tile}><h2>{escape(section.title)}</h2>{prose}{charts}{tables}{code}</section>"


def _image_or_text(section: Section) -> str:
    file = section.file
    if file and file.image:  # as an image, an SVG file runs no script
        return f'<img src="{escape(file.image_url)}" alt="{escape(file.name)}">'
    if file and file.kind == "markdown":
        from markdown_it import MarkdownIt  # few reports need it

        parser = MarkdownIt("js-default").disable("image")  # this preset escapes all HTML
        return f'<div class="wide">{parser.render(section.code)}</div>'
    return f"<pre>{escape(section.code)}</pre>" if section.code else ""


def _table(table: Table, empty_text: str) -> str:
    title = f"<h3>{escape(table.title)}</h3>"
    if not table.rows:
        return f'{title}<p class="meta">{empty_text}</p>'
    looks = ["" if column.unit == "text" else ' class="n"' for column in table.columns]
    head = "".join(
        f'<th scope="col"{css_class}>{escape(column.title)}</th>'
        for css_class, column in zip(looks, table.columns, strict=True)
    )
    body = "".join(
        "<tr>"
        + "".join(
            _cell(format_cell(cell, column.unit), css_class)
            for css_class, column, cell in zip(looks, table.columns, row, strict=True)
        )
        + "</tr>"
        for row in table.rows
    )
    frame = f"<table><thead><tr>{head}</tr></thead><tbody>{body}</tbody></table>"
    region = f'tabindex="0" role="region" aria-label="{escape(table.title)}"'
    return f'{title}<div class="wide" {region}>{frame}</div>'


def _cell(text: str, css_class: str) -> str:
    """Only long texts wrap, so that names stay whole."""
    css_class = ' class="long"' if len(text) > UNWRAPPED_CHARS_MAX else css_class
    return f"<td{css_class}>{escape(text)}</td>"
