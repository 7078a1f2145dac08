// Applies plain-text changes to a shared text, preserving other users' edits.
import { diff } from "@codemirror/merge"
import * as Y from "yjs"

// Replaces the content of a shared text, using the smallest edits.
export function change(text, wanted) {
  const was = text.toString()
  if (was === wanted) return
  const edits = () => {
    for (const { fromA, toA, fromB, toB } of [...diff(was, wanted)].reverse()) {
      if (toA > fromA) text.delete(fromA, toA - fromA)
      if (toB > fromB) text.insert(fromA, wanted.slice(fromB, toB))
    }
  }
  text.doc ? text.doc.transact(edits, "form") : edits()
}

// A three-way merge of two texts with a common base.
export function merged(base, mine, theirs) {
  if (mine === base || mine === theirs) return theirs
  if (theirs === base) return mine
  const begun = Y.encodeStateAsUpdate(seeded("text", base))
  const docs = [mine, theirs].map((text, number) => {
    const doc = new Y.Doc()
    doc.clientID = number + 1
    Y.applyUpdate(doc, begun)
    change(doc.getText("text"), text)
    return doc
  })
  Y.applyUpdate(docs[0], Y.encodeStateAsUpdate(docs[1]))
  return docs[0].getText("text").toString()
}

// The initial text. Every client generates identical edits, so that it is inserted only once.
export function seeded(root, text) {
  const doc = new Y.Doc()
  doc.clientID = Number.parseInt(digest(root + text), 16) + 16
  doc.getText(root).insert(0, text)
  return doc
}

// FNV-1a; browsers have no other digest on a page without TLS.
export function digest(text) {
  let sum = 0x811c9dc5
  for (let at = 0; at < text.length; at++) sum = Math.imul(sum ^ text.charCodeAt(at), 0x01000193)
  return (sum >>> 0).toString(16)
}
