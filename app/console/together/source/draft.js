// A shared draft, based on one version of a document. The map `draft` records each text's base version. An
// unedited version has its own text, so that two users cannot initialize the same text twice.
import * as Y from "yjs"
import { change, digest, merged, seeded } from "./merging.js"

export class Draft {
  constructor(doc) {
    this.doc = doc
    this.map = doc.getMap("draft")
  }

  get base() {
    return this.map.get("base")
  }

  get text() {
    return this.doc.getText(this.base.root)
  }

  // Continue the existing draft, or start from the stored document.
  settle(stored) {
    const { base } = this
    const isPlain = base && this.text.toString() === base.begun
    if (!base || (base.version < stored.version && isPlain)) this.begin(stored)
    else if (base.version < stored.version && this.text.toString() === stored.text)
      this.map.set("base", { ...base, version: stored.version, begun: stored.text })
  }

  begin({ version, text }) {
    const root = `${version} ${digest(text)}`
    Y.applyUpdate(this.doc, Y.encodeStateAsUpdate(seeded(root, text)))
    this.map.set("base", { root, version, begun: text })
    change(this.text, text)
  }

  // A user saved an earlier state of the text, so later edits are still unsaved.
  saved({ version, text }) {
    if (this.base.version < version) this.map.set("base", { ...this.base, version, begun: text })
  }

  // Merge changes that were saved elsewhere into the draft.
  takeIn({ version, text }) {
    const { base } = this
    this.doc.transact(() => {
      change(this.text, merged(base.begun, this.text.toString(), text))
      this.map.set("base", { ...base, version, begun: text })
    }, "form")
  }
}
