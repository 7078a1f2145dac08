// The service worker, which shows notifications and handles their actions even if the page is closed.

addEventListener("install", () => skipWaiting());
addEventListener("activate", (event) => event.waitUntil(clients.claim()));
addEventListener("push", (event) => event.waitUntil(show(event.data.json())));

/** Shows one notification per incident. Its resolution replaces it silently. */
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

/** Uses the message's signed link, which needs no API key. */
async function acknowledge(message) {
  const answer = await fetch(`..${message.answer}`, { method: "POST" }).catch(() => null);
  if (!answer || answer.status >= 500) {
    await show({ ...message, text: "Chronos could not be reached, so nothing was recorded. Try again." });
  }
}

async function openPage() {
  const [page] = await clients.matchAll({ type: "window" });
  return page ? page.focus() : clients.openWindow("../phone");
}
