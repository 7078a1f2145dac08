// Graph edits as plain data. Python applies them to the text, and returns the authoritative graph. Until
// then, the canvas shows their expected result.
import { useReducer, useRef } from "react"

export const WIDTH = 200
export const HEIGHT = 60
const GAP = 50

const same = (one) => (other) => one.source === other.source && one.target === other.target

export function applied(graph, edit) {
  const { nodes, edges } = graph
  switch (edit.do) {
    case "add": {
      const { id, type, after, when } = edit
      const at = edit.at ?? free(graph, after)
      const added = after ? [{ source: after, target: id, when }] : []
      const node = { id, type, title: id, x: at[0], y: at[1] }
      return { ...graph, nodes: [...nodes, node], edges: [...edges, ...added] }
    }
    case "connect":
      return { ...graph, edges: [...edges, edit] }
    case "when":
      return {
        ...graph,
        edges: edges.map((one) => (same(edit)(one) ? { ...one, when: edit.when } : one)),
      }
    case "remove": {
      const gone = new Set(edit.nodes)
      return {
        ...graph,
        nodes: nodes.filter((one) => !gone.has(one.id)),
        edges: edges.filter(
          (one) => !gone.has(one.source) && !gone.has(one.target) && !edit.edges.some(same(one)),
        ),
      }
    }
    case "move":
      return {
        ...graph,
        nodes: nodes.map((one) => {
          const to = edit.to[one.id]
          return to ? { ...one, x: to[0], y: to[1] } : one
        }),
      }
    case "rename":
      return {
        ...graph,
        nodes: nodes.map((one) => (one.id === edit.id ? { ...one, title: edit.title } : one)),
      }
    default: // undo, redo and arrange depend on the text
      return graph
  }
}

// The position of a new step: to the right of its predecessor, or below all steps.
export function free({ nodes }, after) {
  const before = nodes.find((one) => one.id === after)
  const x = before ? before.x + WIDTH + GAP : Math.min(0, ...nodes.map((one) => one.x))
  let y = before ? before.y : nodes.length ? Math.max(...nodes.map((one) => one.y)) + 90 : 0
  const hits = (one) => Math.abs(one.x - x) < WIDTH && Math.abs(one.y - y) < HEIGHT
  while (nodes.some(hits)) y += 90
  return [x, y]
}

// The steps that a step cannot connect to: itself, its ancestors and its existing successors.
export function closed(edges, id) {
  const into = Map.groupBy(edges, (one) => one.target)
  const found = new Set([id])
  for (const one of found) for (const edge of into.get(one) ?? []) found.add(edge.source)
  for (const edge of edges) if (edge.source === id) found.add(edge.target)
  return found
}

// After a condition, its branches come first.
export function whenAfter({ nodes, edges }, source) {
  if (nodes.find((one) => one.id === source)?.type !== "condition") return "success"
  const taken = edges.filter((one) => one.source === source).map((one) => one.when)
  return ["true", "false"].find((one) => !taken.includes(one)) ?? "success"
}

export function freshId({ nodes }, type) {
  const taken = new Set(nodes.map((one) => one.id))
  let count = 1
  let id = type
  while (taken.has(id)) id = `${type}-${++count}`
  return id
}

// The graph with pending edits applied, and a function to edit it. Edits are numbered and resent until Python
// acknowledges them, because the browser keeps only the last of several calls.
export function useEdits(data, send) {
  const [, redraw] = useReducer((count) => count + 1, 0)
  const kept = useRef({ waiting: [] })
  if (kept.current.of !== data.of) kept.current = { of: data.of, next: data.taken, waiting: [] }
  const now = kept.current
  if (now.waiting[0]?.number < data.taken)
    now.waiting = now.waiting.filter((one) => one.number >= data.taken)
  const say = () => send({ of: data.of, edits: now.waiting })
  const edit = (one) => {
    now.waiting = [...now.waiting, { number: now.next++, ...one }]
    say()
    redraw()
  }
  if (now.from !== data || now.drawn !== now.waiting) {
    now.graph = now.waiting.reduce(applied, data)
    now.from = data
    now.drawn = now.waiting
  }
  return [now.graph, edit, say, now.waiting.length > 0]
}
