// Shows the initials of the other users on this page in the console's header.
import { enter, leave } from "./rooms.js"

const SHOWN = 5

const initials = (name) => {
  const words = name.replace(/@.*/, "").split(/[^\p{L}\p{N}]+/u).filter(Boolean)
  const first = words.length > 1 ? [words[0], words.at(-1)] : [...(words[0] ?? "?")].slice(0, 2)
  return first.map((one) => [...one][0]).join("").toUpperCase()
}

export class People {
  constructor(place, { room, path }) {
    this.place = place
    this.name = room
    this.room = enter(room, path)
    this.drawn = () => this.draw()
    this.room.awareness.on("change", this.drawn)
    this.draw()
  }

  draw() {
    const { awareness } = this.room
    const colors = new Map()
    for (const [client, { user }] of awareness.getStates())
      if (client !== awareness.clientID && user?.name) colors.set(user.name, user.color)
    const people = [...colors.keys()].sort()
    const marks = people.slice(0, SHOWN).map((name) => {
      const mark = document.createElement("li")
      mark.textContent = initials(name)
      mark.title = name
      mark.setAttribute("aria-label", name)
      mark.style.setProperty("--color", colors.get(name))
      return mark
    })
    const rest = people.slice(SHOWN)
    if (rest.length) {
      const mark = document.createElement("li")
      mark.textContent = `+${rest.length}`
      mark.title = rest.join(", ")
      marks.push(mark)
    }
    this.place.replaceChildren(...marks)
    this.place.hidden = !marks.length
  }

  close() {
    this.room.awareness.off("change", this.drawn)
    leave(this.room)
  }
}
