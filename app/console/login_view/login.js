// Stores or clears the session in the browser, because Streamlit pages cannot set cookies.
export default function ({ data }) {
  if (!data) return
  fetch("/session", {
    method: data.token ? "POST" : "DELETE",
    headers: { "X-Chronos-Console": "1" },
    body: data.token || undefined,
  })
}
