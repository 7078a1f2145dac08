// One connection per collaboration room, shared by all components of a page.
import { IndexeddbPersistence } from "y-indexeddb"
import { WebsocketProvider } from "y-websocket"
import * as Y from "yjs"

// Starting before the shared draft has arrived could create a second draft.
const MET_MS = 20000
const KEPT_MS = 3000
const LINGER_MS = 3000
// Why the node refused the connection, by the close code that the console relays.
const REFUSALS = {
  4401: "Your session has ended. Log in again to share your edits.",
  4403: "You do not have permission to share this draft.",
  4404: "This document was deleted, or you no longer have access to it.",
}
const COLORS = ["#4f46e5", "#b45309", "#15803d", "#0369a1", "#be123c", "#7e22ce", "#0f766e", "#854d0e"]
const rooms = new Map()

class Room {
  constructor(name, path) {
    this.name = name
    this.users = 0
    this.doc = new Y.Doc()
    const url = new URL(path, location.origin)
    url.protocol = url.protocol.replace("http", "ws")
    const at = name.split("/").map(encodeURIComponent).join("/")
    this.provider = new WebsocketProvider(url.href, at, this.doc, { disableBc: true })
    this.awareness = this.provider.awareness
    // The node adds the name.
    this.awareness.setLocalStateField("user", { color: COLORS[this.doc.clientID % COLORS.length] })
    // Do not reconnect after access was denied.
    this.provider.on("connection-close", (event) => {
      if (!REFUSALS[event?.code]) return
      this.refusal = REFUSALS[event.code]
      this.provider.disconnect()
    })
    this.met = new Promise((done) => {
      this.provider.once("sync", done)
      this.provider.on("connection-close", done)
      setTimeout(done, MET_MS)
    })
  }

  // Local edits are stored in the browser until a node has received them.
  async keep() {
    this.kept ??= new IndexeddbPersistence(`chronos ${this.name}`, this.doc)
    await Promise.race([this.kept.whenSynced, new Promise((done) => setTimeout(done, KEPT_MS))])
    await this.met
  }

  // A few seconds after the last edit, a connected node has received all edits.
  close() {
    const { synced, ws } = this.provider
    const isSafe = synced && ws?.bufferedAmount === 0
    this.provider.destroy()
    if (isSafe) this.kept?.clearData()
    else this.kept?.destroy()
    this.doc.destroy()
  }
}

export function enter(name, path) {
  if (!rooms.has(name)) rooms.set(name, new Room(name, path))
  const room = rooms.get(name)
  room.users++
  return room
}

// A page that is rerendered rejoins immediately.
export function leave(room) {
  setTimeout(() => {
    if (--room.users) return
    rooms.delete(room.name)
    room.close()
  }, LINGER_MS)
}
