// The collaborative text editor. Python receives a copy of the text for its forms and diagrams. When a form
// changes it, Python returns the new text, which is merged.
import { defaultKeymap } from "@codemirror/commands"
import { yaml } from "@codemirror/lang-yaml"
import { HighlightStyle, indentUnit, syntaxHighlighting } from "@codemirror/language"
import { Compartment, EditorState } from "@codemirror/state"
import { EditorView, drawSelection, keymap, lineNumbers } from "@codemirror/view"
import { tags } from "@lezer/highlight"
import { yCollab, yUndoManagerKeymap } from "y-codemirror.next"
import * as Y from "yjs"
import { Draft } from "./draft.js"
import { change, merged } from "./merging.js"
import { enter, leave } from "./rooms.js"

const OWN_MS = 700
const THEIRS_MS = 1200
const colors = HighlightStyle.define([
  { tag: [tags.propertyName, tags.definition(tags.propertyName)], color: "var(--key)" },
  { tag: [tags.string, tags.content], color: "var(--string)" },
  { tag: [tags.number, tags.bool, tags.null], color: "var(--number)" },
  { tag: tags.comment, color: "var(--comment)", fontStyle: "italic" },
])
const done = new Set()

export class TextEditor {
  constructor(place, data, say) {
    this.room = enter(data.room, data.path)
    this.draft = new Draft(this.room.doc)
    this.place = place
    this.data = data
    this.send = say
    this.reading = new Compartment()
    this.note = Object.assign(document.createElement("div"), { className: "note", role: "status" })
    this.ready = this.open()
  }

  async open() {
    await this.room.keep()
    if (this.isClosed) return
    const { data, draft } = this
    draft.settle(data.stored)
    this.isOpen = true
    this.draw()
    this.hear(data)
    this.observed = () => {
      if (this.shown !== this.draft.base.root) this.draw()
      this.tell()
      this.later(this.view.hasFocus ? OWN_MS : THEIRS_MS)
    }
    this.room.doc.on("update", this.observed)
    this.told = () => this.tell()
    this.room.provider.on("status", this.told)
    this.room.provider.on("connection-close", this.told)
    this.tell()
    this.say()
  }

  // The editor for the current text, which is replaced when the draft restarts.
  draw() {
    const hadFocus = this.view?.hasFocus
    this.view?.destroy()
    this.shown = this.draft.base.root
    const { text } = this.draft
    const undoManager = new Y.UndoManager(text, { trackedOrigins: new Set(["form"]) })
    this.view = new EditorView({
      parent: this.place,
      root: this.place.getRootNode(),
      state: EditorState.create({
        doc: text.toString(),
        extensions: [
          this.reading.of(EditorState.readOnly.of(this.data.read_only)),
          EditorView.contentAttributes.of({
            "aria-label": this.data.label,
            spellcheck: "false",
            tabindex: "0",
          }),
          keymap.of([{ key: "Mod-Enter", run: () => this.say() || true }]),
          keymap.of([...yUndoManagerKeymap, ...defaultKeymap]),
          EditorView.domEventHandlers({ blur: () => this.say() }),
          lineNumbers(),
          drawSelection(),
          indentUnit.of("  "),
          yaml(),
          syntaxHighlighting(colors),
          yCollab(text, this.room.awareness, { undoManager }),
        ],
      }),
    })
    this.place.append(this.note)
    if (hadFocus) this.view.focus()
  }

  // The latest data from Python.
  hear(data) {
    this.data = data
    if (!this.isOpen) return
    const { draft, last } = this
    if (data.saved) draft.saved(data.saved)
    draft.settle(data.stored)
    if (data.anew && !done.has(data.anew)) {
      done.add(data.anew)
      draft.begin(data.stored)
    }
    // A form can have changed the text since the reset, while no editor was shown.
    if (data.heard !== null) {
      const base = last?.heard === data.heard ? last.text : data.heard
      this.last = { heard: data.heard, text: data.text }
      if (data.text !== base) {
        change(draft.text, merged(base, draft.text.toString(), data.text))
        this.say()
      }
    }
    this.view.dispatch({
      effects: this.reading.reconfigure(EditorState.readOnly.of(data.read_only)),
    })
    this.tell()
  }

  later(ms) {
    clearTimeout(this.waiting)
    this.waiting = setTimeout(() => this.say(), ms)
  }

  // Send the text to Python, unless the user is typing in a field that a rerun would reset, or no node is
  // reachable to render the page.
  say() {
    clearTimeout(this.waiting)
    if (!this.isOpen || this.isClosed) return
    const field = document.activeElement
    const isTyping = field?.matches("input,textarea") && !field.matches("[type=checkbox],[type=radio]")
    if (isTyping || this.isCut) {
      this.later(THEIRS_MS)
      return
    }
    const { version, begun } = this.draft.base
    const text = this.draft.text.toString()
    const said = JSON.stringify([text, version, begun])
    if (said !== this.said) {
      this.said = said
      this.send({ text, version, begun })
    }
  }

  get isCut() {
    const { shouldConnect, wsconnected } = this.room.provider
    return shouldConnect && !wsconnected
  }

  // A status line that shows when the editor is offline, or the document has changed elsewhere.
  tell() {
    const { stored } = this.data
    const isBehind = this.draft.base.version < stored.version && !this.data.read_only
    const { refusal } = this.room
    this.note.textContent = this.isCut ? "Not connected: what you type is kept in this browser. " : ""
    if (refusal) this.note.textContent = `${refusal} `
    if (!isBehind) return
    const button = document.createElement("button")
    button.textContent = `Bring in version ${stored.version}`
    button.onclick = () => this.draft.takeIn(this.data.stored)
    this.note.append(button)
  }

  close() {
    this.say()
    this.isClosed = true
    clearTimeout(this.waiting)
    if (this.observed) this.room.doc.off("update", this.observed)
    this.room.provider.off("status", this.told)
    this.room.provider.off("connection-close", this.told)
    this.view?.destroy()
    leave(this.room)
  }
}
