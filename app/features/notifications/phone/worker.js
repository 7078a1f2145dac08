// Shows what the cluster says, and answers it: also while the page is closed.

addEventListener("install", () => skipWaiting());
addEventListener("activate", (event) => event.waitUntil(clients.claim()));
addEventListener("push", (event) => event.waitUntil(show(event.data.json())));

/** One notification for an incident; its end takes its place without a sound. */
function show(message) {
  const { id, title, text, answer, is_over: isOver } = message;
  const actions = [{ action: "open", title: "Open" }];
  if (answer) actions.unshift({ action: "acknowledge", title: "Acknowledge" });
  const how = { body: text, tag: id, renotify: !isOver, icon: "icon.png", actions, data: message };
  return registration.showNotification(title, how);
}

addEventListener("notificationclick", (event) => {
  const { action, notification } = event;
  notification.close();
  event.waitUntil(action === "acknowledge" ? acknowledge(notification.data) : openPage());
});

/** By the signed link of the message, which needs no key. */
async function acknowledge(message) {
  const answer = await fetch(`..${message.answer}`, { method: "POST" }).catch(() => null);
  if (!answer || answer.status >= 500) {
    await show({ ...message, text: "Chronos was not reached, and nobody is noted. Try again." });
  }
}

async function openPage() {
  const [page] = await clients.matchAll({ type: "window" });
  return page ? page.focus() : clients.openWindow("../phone");
}
