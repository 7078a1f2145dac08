// The graph of steps, which can be viewed, or edited with the mouse and keyboard.
import { memo, useCallback, useEffect, useRef } from "react"
import {
  Background,
  Controls,
  Handle,
  MiniMap,
  Position,
  ReactFlow,
  useEdgesState,
  useNodesState,
  useReactFlow,
} from "@xyflow/react"
import { closed, useEdits, whenAfter } from "./edits.js"
import { Tools } from "./tools.jsx"

const MANY = 40 // the number of steps from which the minimap is shown

const Step = memo(({ data }) => (
  <div className={`step ${data.critical ? "critical" : ""}`} style={{ "--state": data.color }}>
    <Handle type="target" position={Position.Top} />
    <strong>{data.title}</strong>
    <span>{[data.type, data.state, data.note].filter(Boolean).join(" · ")}</span>
    {data.detail && <code title={data.detail}>{data.detail.replace(/^https?:\/\//, "")}</code>}
    {data.error && <span className="error" title={data.error}>{data.error}</span>}
    <Handle type="source" position={Position.Bottom} />
  </div>
))
const KINDS = { step: Step }

const spoken = (one) =>
  [one.title, one.type, one.state, one.note, one.critical && "on the critical path", one.detail, one.error]
    .filter(Boolean)
    .join(", ")

const nodeOf = (one) => ({
  id: one.id,
  type: "step",
  position: { x: one.x, y: one.y },
  data: one,
  ariaLabel: spoken(one),
})

const edgeOf = (one) => ({
  id: `${one.source} ${one.target}`,
  source: one.source,
  target: one.target,
  data: { source: one.source, target: one.target, when: one.when },
  label: one.when === "success" ? undefined : one.when,
  className: one.critical ? "critical" : "",
  markerEnd: { type: "arrowclosed" },
  ariaLabel: `from ${one.source} to ${one.target}, when ${one.when}`,
})

// Merge the new data with the component's own state: the selection and the measured size.
const renewed = (old, fresh) => {
  const known = new Map(old.map((one) => [one.id, one]))
  return fresh.map((one) => {
    const was = known.get(one.id)
    return was?.dragging ? { ...was, data: one.data } : { ...was, ...one }
  })
}

export function Canvas({ data, send, choose }) {
  const picked = useRef("") // the selected step
  const told = useRef("") // the selection last sent to Python
  const [graph, edit, say, isWaiting] = useEdits(data, (edits) => {
    told.current = picked.current
    send({ ...edits, chosen: told.current })
  })
  const [nodes, setNodes, onNodesChange] = useNodesState(
    graph.nodes.map((step) => ({ ...nodeOf(step), selected: step.id === data.selected })),
  )
  const [edges, setEdges, onEdgesChange] = useEdgesState(graph.edges.map(edgeOf))
  const flow = useReactFlow()
  const frame = useRef(null)
  const count = useRef(graph.nodes.length)
  const added = useRef("")
  const isOpen = !data.read_only
  const tell = useRef()
  // Wait while an edit is pending, or Streamlit would treat the old text as user input.
  tell.current = () => {
    if (picked.current === told.current || (isOpen && isWaiting)) return
    if (isOpen) say()
    else choose((told.current = picked.current))
  }
  useEffect(() => tell.current())

  useEffect(() => {
    const fresh = added.current // select it, so that the next step follows it
    added.current = ""
    setNodes((old) => {
      const all = renewed(old, graph.nodes.map(nodeOf))
      return fresh ? all.map((one) => ({ ...one, selected: one.id === fresh })) : all
    })
    setEdges((old) => renewed(old, graph.edges.map(edgeOf)))
    if (graph.nodes.length > count.current) {
      const last = graph.nodes.at(-1)
      const all = graph.nodes.length <= MANY ? graph.nodes : [last]
      requestAnimationFrame(() => flow.fitView({ nodes: all.map(({ id }) => ({ id })), maxZoom: 1 }))
    }
    count.current = graph.nodes.length
  }, [graph])

  const chosen = {
    nodes: nodes.filter((one) => one.selected).map((one) => one.id),
    edges: edges.filter((one) => one.selected).map((one) => one.data),
  }
  const add = (step) => {
    added.current = picked.current = step.id
    edit({ do: "add", ...step })
  }
  const remove = () => {
    if (chosen.nodes.length + chosen.edges.length) edit({ do: "remove", ...chosen })
  }
  const connect = ({ source, target }) =>
    edit({ do: "connect", source, target, when: whenAfter(graph, source) })
  const settle = (now) => {
    const were = new Map(graph.nodes.map((one) => [one.id, one]))
    const isElsewhere = ({ id, position: { x, y } }) =>
      were.has(id) && (were.get(id).x !== x || were.get(id).y !== y)
    const to = now
      .filter(isElsewhere)
      .map(({ id, position }) => [id, [Math.round(position.x), Math.round(position.y)]])
    if (to.length) edit({ do: "move", to: Object.fromEntries(to) })
  }
  const onSelectionChange = useCallback(({ nodes: now }) => {
    picked.current = now.length === 1 ? now[0].id : ""
    tell.current()
  }, [])

  const onKeyDown = (event) => {
    const from = event.nativeEvent.composedPath()[0]
    if (["INPUT", "SELECT"].includes(from.nodeName) || event.altKey) return
    const key = event.key.toLowerCase()
    const held = event.ctrlKey || event.metaKey
    const tool = (name) => frame.current.querySelector(`[name=${name}]`)?.focus()
    const does = held
      ? { z: () => edit({ do: event.shiftKey ? "redo" : "undo" }), y: () => edit({ do: "redo" }) }
      : { delete: remove, backspace: remove, a: () => tool("type"), c: () => tool("target") }
    const sees = held ? {} : { "+": flow.zoomIn, "-": flow.zoomOut, 0: flow.fitView }
    const act = sees[key] ?? (isOpen ? does[key] : undefined)
    if (!act) return
    event.preventDefault()
    event.stopPropagation() // the page has its own shortcuts
    act()
  }
  const onKeyUp = (event) => isOpen && event.key.startsWith("Arrow") && settle(flow.getNodes())

  return (
    <div className="canvas" ref={frame} onKeyDown={onKeyDown} onKeyUp={onKeyUp}>
      {isOpen && <Tools {...{ data, graph, chosen, edit, add, remove, connect }} />}
      <div className="graph">
        <ReactFlow
          aria-label={data.label}
          nodes={nodes}
          edges={edges}
          nodeTypes={KINDS}
          onNodesChange={onNodesChange}
          onEdgesChange={onEdgesChange}
          onConnect={connect}
          onNodeDragStop={(_event, _node, moved) => settle(moved)}
          onSelectionDragStop={(_event, moved) => settle(moved)}
          onSelectionChange={onSelectionChange}
          isValidConnection={({ source, target }) => !closed(graph.edges, source).has(target)}
          nodesDraggable={isOpen}
          nodesConnectable={isOpen}
          deleteKeyCode={null}
          panActivationKeyCode={null}
          defaultMarkerColor={null}
          onlyRenderVisibleElements={nodes.length > 4 * MANY}
          minZoom={0.05}
          fitView
          fitViewOptions={{ maxZoom: 1 }}
        >
          <Background />
          <Controls showInteractive={false} />
          {nodes.length > MANY && <MiniMap pannable zoomable nodeColor={(one) => one.data.color} />}
        </ReactFlow>
      </div>
    </div>
  )
}
