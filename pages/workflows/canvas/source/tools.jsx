// The toolbar, which makes every mouse action on the graph available from the keyboard.
import { useState } from "react"
import { closed, free, freshId, whenAfter } from "./edits.js"

const WHENS = ["success", "failure", "complete"]

export function Tools({ data, graph, chosen, edit, add, remove, connect }) {
  const [type, setType] = useState("http")
  const one = chosen.nodes.length === 1 && !chosen.edges.length ? chosen.nodes[0] : null
  const edge = chosen.edges.length === 1 && !chosen.nodes.length ? chosen.edges[0] : null
  const addOne = () => {
    const after = one ? { after: one, when: whenAfter(graph, one) } : {}
    const at = data.by_hand ? { at: free(graph, one) } : {}
    add({ id: freshId(graph, type), type, ...after, ...at })
  }
  return (
    <div className="tools" role="toolbar" aria-label="Edit the graph">
      <select name="type" aria-label="Type of the new step" value={type} title="A"
        onChange={(event) => setType(event.target.value)}>
        {data.types.map((name) => <option key={name}>{name}</option>)}
      </select>
      <button onClick={addOne}>{one ? "Add next step" : "Add step"}</button>
      <button onClick={() => edit({ do: "undo" })} disabled={!data.can_undo} title="Ctrl+Z">Undo</button>
      <button onClick={() => edit({ do: "redo" })} disabled={!data.can_redo} title="Ctrl+Shift+Z">Redo</button>
      <button onClick={() => edit({ do: "arrange" })} disabled={!data.by_hand}>Arrange</button>
      {one && <Chosen key={one} {...{ graph, one, edit, connect }} />}
      {edge && <Followed {...{ graph, edge, edit }} />}
      {(chosen.nodes.length > 0 || chosen.edges.length > 0) && (
        <button onClick={remove} title="Delete">Delete</button>
      )}
    </div>
  )
}

function Chosen({ graph, one, edit, connect }) {
  const title = graph.nodes.find((node) => node.id === one)?.title ?? ""
  const [target, setTarget] = useState("")
  const not = closed(graph.edges, one)
  const others = graph.nodes.filter((node) => !not.has(node.id))
  const take = (event) => {
    const typed = event.target.value.trim()
    if (typed && typed !== title) edit({ do: "rename", id: one, title: typed })
  }
  return (
    <>
      <input key={title} aria-label="Title" defaultValue={title} onBlur={take}
        onKeyDown={(event) => event.key === "Enter" && take(event)} />
      <select name="target" aria-label="Connect to" value={target} title="C"
        onChange={(event) => setTarget(event.target.value)}>
        <option value="">Connect to …</option>
        {others.map((node) => <option key={node.id} value={node.id}>{node.title}</option>)}
      </select>
      <button disabled={!target} onClick={() => {
        connect({ source: one, target })
        setTarget("")
      }}>Connect</button>
    </>
  )
}

function Followed({ graph, edge, edit }) {
  const isAnswer = graph.nodes.find((node) => node.id === edge.source)?.type === "condition"
  const whens = new Set([...(isAnswer ? ["true", "false"] : []), ...WHENS, edge.when])
  return (
    <select aria-label="Follow when" value={edge.when}
      onChange={(event) => edit({ do: "when", ...edge, when: event.target.value })}>
      {[...whens].map((name) => <option key={name}>{name}</option>)}
    </select>
  )
}
