// The SQL editor: CodeMirror with highlighting and completion. See ../__init__.py for its protocol.
import { autocompletion, ifNotIn } from "@codemirror/autocomplete"
import { defaultKeymap, history, historyKeymap } from "@codemirror/commands"
import { SQLDialect, sql } from "@codemirror/lang-sql"
import { HighlightStyle, bracketMatching, syntaxHighlighting } from "@codemirror/language"
import { EditorView, keymap, lineNumbers, placeholder } from "@codemirror/view"
import { tags } from "@lezer/highlight"

const PAUSE_MS = 700
const DUCKDB = SQLDialect.define({
  keywords: `all and anti as asc asof between by case cast cross cube desc distinct else end except
    exclude exists filter first following from full group grouping having ilike in inner intersect
    interval is join last lateral left like limit not nulls offset on or order outer over partition
    pivot preceding qualify range recursive replace right rollup rows select semi then unbounded
    union unpivot using values when where window with current_date current_timestamp`
    .split(/\s+/)
    .join(" "),
  types: "bigint boolean date decimal double integer json timestamp varchar",
  builtin: `any_value arg_max arg_min avg coalesce count count_if date_diff date_part date_trunc
    dayname greatest lag lead least length lower max median min now nullif quantile_cont rank
    regexp_matches round row_number stddev strftime string_agg sum time_bucket unnest upper`
    .split(/\s+/)
    .join(" "),
  specialVar: "$",
  operatorChars: "+-*/<>=~!%^&|:",
})
const COLORS = HighlightStyle.define([
  { tag: [tags.keyword, tags.typeName], color: "var(--keyword)" },
  { tag: [tags.standard(tags.name), tags.special(tags.name)], color: "var(--function)" },
  { tag: tags.string, color: "var(--string)" },
  { tag: [tags.number, tags.bool, tags.null], color: "var(--number)" },
  { tag: tags.comment, color: "var(--muted)", fontStyle: "italic" },
])
const editors = new WeakMap()

const columnOptions = (columns) =>
  Object.entries(columns).map(([label, detail]) => ({ label, detail, type: "property", boost: 1 }))

// Completes the columns of the tables that the query names, or of all tables if it names none.
// CodeMirror itself completes columns only after "table.".
function unqualifiedColumns(tables) {
  return ifNotIn(["String", "LineComment", "BlockComment"], (context) => {
    const word = context.matchBefore(/[\w.$]*/)
    if (/[.$]|^\d/.test(word.text) || (!word.text && !context.explicit)) return null
    if (context.matchBefore(/\b(from|join)\s+\w*/i)) return null
    const words = new Set(context.state.doc.toString().toLowerCase().split(/\W+/))
    const named = Object.keys(tables).filter((name) => words.has(name))
    const sources = (named.length ? named : Object.keys(tables)).map((name) => tables[name])
    return { from: word.from, options: columnOptions(Object.assign({}, ...sources)), validFor: /^\w*$/ }
  })
}

class SqlEditor {
  constructor(component) {
    const { data, parentElement } = component
    this.component = component
    this.revision = data.revision
    this.sent = data.text
    const style = Object.assign(document.createElement("style"), { textContent: STYLE })
    const frame = Object.assign(document.createElement("div"), { className: "sql" })
    parentElement.append(style, frame)
    this.elements = [style, frame]
    // Streamlit cannot see that the focus is in a text field, and would treat letters as shortcuts.
    frame.addEventListener("keydown", (event) => {
      if (event.defaultPrevented || !(event.ctrlKey || event.metaKey)) event.stopPropagation()
    })
    const schema = Object.fromEntries(
      Object.entries(data.tables).map(([name, columns]) => [name, columnOptions(columns)]),
    )
    const run = () => this.run()
    this.view = new EditorView({
      parent: frame,
      root: frame.getRootNode(),
      doc: data.text,
      extensions: [
        EditorView.contentAttributes.of({ "aria-label": data.label, tabindex: "0" }),
        // Tab has no binding, so it moves the focus.
        keymap.of([{ key: "Ctrl-Enter", run }, { key: "Mod-Enter", run }]),
        keymap.of([...historyKeymap, ...defaultKeymap]),
        EditorView.domEventHandlers({ blur: () => this.send() }),
        EditorView.updateListener.of((update) => update.docChanged && this.sendAfterPause()),
        EditorView.lineWrapping,
        history(),
        lineNumbers(),
        bracketMatching(),
        placeholder(data.placeholder),
        autocompletion({ icons: false }),
        sql({ dialect: DUCKDB, schema, upperCaseKeywords: true }),
        DUCKDB.language.data.of({ autocomplete: unqualifiedColumns(data.tables) }),
        syntaxHighlighting(COLORS),
      ],
    })
  }

  // Replaces the text only if the page set a new one, so that a rerun never undoes typing.
  update(component) {
    this.component = component
    const { text, revision } = component.data
    if (revision === this.revision) return
    this.revision = revision
    this.view.dispatch({ changes: { from: 0, to: this.view.state.doc.length, insert: text } })
    this.sent = this.view.state.doc.toString()
  }

  sendAfterPause() {
    clearTimeout(this.timer)
    this.timer = setTimeout(() => this.send(), PAUSE_MS)
  }

  // A click on a button first blurs the editor, so the text reaches the page before the click.
  send() {
    clearTimeout(this.timer)
    const text = this.view.state.doc.toString()
    if (text === this.sent) return
    this.sent = text
    this.component.setStateValue("typed", { text, revision: this.revision })
  }

  run() {
    this.send()
    this.component.setTriggerValue("run", true)
    return true
  }

  close() {
    clearTimeout(this.timer)
    this.view.destroy()
    for (const element of this.elements) element.remove()
  }
}

export function show(component) {
  const editor = editors.get(component.parentElement)
  if (editor) editor.update(component)
  else editors.set(component.parentElement, new SqlEditor(component))
}

export function hide(parentElement) {
  editors.get(parentElement)?.close()
  editors.delete(parentElement)
}
