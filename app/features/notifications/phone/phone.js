// The mobile page, which lists open incidents and acts on them through the REST API.

const PACE_MS = 10_000;
const JOBS_SHOWN = 10;
const $ = (selector, from = document) => from.querySelector(selector);
const say = (text) => { $("#said").textContent = text; };
const clock = (time) =>
  new Date(time).toLocaleString([], { weekday: "short", hour: "2-digit", minute: "2-digit" });

/** Returns the `data` of a response, or throws an Error with its error message. */
async function call(method, path, document) {
  const headers = { "X-API-Key": localStorage.getItem("key") ?? "" };
  if (document) headers["Content-Type"] = "application/json";
  const how = { method, headers, body: document && JSON.stringify(document) };
  const answer = await fetch(`api/v1/${path}`, how).catch(() => {
    throw new Error("Chronos is not responding.");
  });
  const { data, error } = await answer.json().catch(() => ({}));
  if (answer.status === 401) askForKey();
  if (!answer.ok) throw new Error(error?.message ?? `Chronos returned HTTP ${answer.status}.`);
  return data;
}

/** Runs a button's action once, and shows the result. */
async function act(button, what) {
  button.disabled = true;
  say("");
  try {
    say((await what()) ?? "");
  } catch (error) {
    say(error.message);
  }
  button.disabled = false;
  await refresh();
}

// ---- the key ---------------------------------------------------------------------------------

function askForKey() {
  $("#enter").hidden = false;
  $("#notify").hidden = true;
  $("#incidents").replaceChildren();
  $("#state").textContent = "";
  drawn = "";
}

$("#enter").addEventListener("submit", (event) => {
  event.preventDefault();
  localStorage.setItem("key", $("#key").value);
  act(event.submitter, async () => {
    await call("GET", "incidents?limit=1");
    $("#enter").reset();
    $("#enter").hidden = true;
    await showNotify();
  });
});

// ---- incidents -------------------------------------------------------------------------------

let drawn = "";

async function refresh() {
  if (!$("#enter").hidden) return;
  try {
    const [{ incidents }, { pauses }] = await Promise.all([
      call("GET", "incidents?state=open,acknowledged"),
      call("GET", "pauses"),
    ]);
    const news = JSON.stringify([incidents, pauses]);
    if (news !== drawn) draw(incidents, pauses);
    drawn = news;
  } catch (error) {
    $("#state").textContent = $("#enter").hidden ? error.message : "";
    $("#state").classList.add("wrong");
    drawn = "";
  }
}

function draw(incidents, pauses) {
  const open = incidents.filter((one) => one.state === "open").length;
  incidents.sort((one, other) => (other.state === "open") - (one.state === "open"));
  $("#state").textContent = open ? `${open} open` : incidents.length ? "looked after" : "all is well";
  $("#state").classList.toggle("wrong", open > 0);
  $("#incidents").replaceChildren(...incidents.map((one) => incidentCard(one, pauses)));
}

function incidentCard(incident, pauses) {
  const card = $("#incident").content.firstElementChild.cloneNode(true);
  const { id, state, title, cause, by, opened_at: since, jobs, jobs_total: total } = incident;
  card.classList.add(state);
  $("h2", card).textContent = title;
  $(".cause", card).textContent = cause;
  const more = total > JOBS_SHOWN ? `, ${total} jobs` : "";
  $(".since", card).textContent = `since ${clock(since)}${more}${by && `, ${by} looks after it`}`;
  for (const action of ["acknowledge", "snooze", "resolve"]) {
    const button = $(`[name=${action}]`, card);
    button.addEventListener("click", () => act(button, async () => {
      await call("POST", `incidents/${id}/${action}`);
    }));
  }
  const repair = $("[name=repair]", card);
  repair.addEventListener("click", () => act(repair, () => startRepair(id)));
  repair.hidden = !incident.is_repairable;
  $("[name=snooze]", card).hidden = Boolean(incident.snoozed_until);
  if (incident.snoozed_until) $(".since", card).append(`, snoozed until ${clock(incident.snoozed_until)}`);
  $("[name=acknowledge]", card).hidden = state !== "open";
  $("ul", card).replaceChildren(...jobs.slice(0, JOBS_SHOWN).map((job) => jobRow(job, pauses)));
  return card;
}

async function startRepair(incident) {
  const request = { incidents: [incident], downstream: true };
  const { items, left_out: leftOut, plan } = await call("POST", "repairs?dry_run=true", request);
  const omitted = leftOut.length ? ` Left out: ${leftOut.length} (${leftOut[0].reason}).` : "";
  if (!items.length) return `Nothing can be repaired.${omitted}`;
  const first = items.slice(0, JOBS_SHOWN).map(({ job, date }) => `${job} for ${date}`).join("\n");
  if (!confirm(`Runs to start: ${items.length}.${omitted}\n${first}`)) return "";
  await call("POST", "repairs", { ...request, plan });
  return "The repair has started.";
}

function jobRow(job, pauses) {
  const row = $("#job").content.firstElementChild.cloneNode(true);
  const [run, pause] = [$("[name=run]", row), $("[name=pause]", row)];
  const held = pauses.find((one) => one.job_name === job && one.state === "active");
  const until = held?.until ? ` until ${clock(held.until)}` : "";
  $("span", row).textContent = held ? `${job}, paused${until}` : job;
  run.addEventListener("click", () => act(run, async () => {
    await call("POST", `jobs/${job}/trigger`);
    return `${job} runs.`;
  }));
  if (held) pause.textContent = "Resume";
  pause.addEventListener("click", () => act(pause, async () => {
    if (held) await call("DELETE", `pauses/${held.id}`);
    else await call("POST", "pauses", { scope: `job:${job}`, for: "8h" });
  }));
  return row;
}

// ---- notifications on this device ------------------------------------------------------------

const worker = navigator.serviceWorker?.register("phone/worker.js", { scope: "phone" });
worker?.catch((error) => say(error.message));

/** This device's channel. `isOn` is true while the browser still has its push subscription. */
let here = { name: "", namespace: "", isKnown: false, isOn: false };

/** The user's home namespace, or another one if they may create channels only there. */
async function namespaceForChannel() {
  const { home_namespace: home = "default", permissions } = await call("GET", "auth/whoami");
  const allowed = permissions["channel:create"]?.namespaces ?? [home];
  return allowed.includes(home) ? home : allowed[0];
}

async function lookHere() {
  const name = localStorage.getItem("channel") ?? "";
  const { channels } = await call("GET", "channels");
  const stored = localStorage.getItem("namespace") ?? "default";
  const isKnown = channels.some((one) => one.name === name && one.namespace === stored);
  const namespace = isKnown ? stored : await namespaceForChannel();
  const subscription = await (await worker).pushManager.getSubscription();
  here = { name, namespace, isKnown, isOn: isKnown && subscription !== null };
}

async function showNotify() {
  const [form, about, button] = [$("#notify"), $("#about"), $("#notify button")];
  form.hidden = false;
  $("#channel").disabled = button.disabled = true;
  if (!isSecureContext) {
    about.textContent = "Notifications need HTTPS. Open this page with https://, or on the node as localhost.";
  } else if (!("PushManager" in window)) {
    about.textContent =
      "This browser does not support notifications. On an iPhone, add this page to the home screen and open it there.";
  } else {
    await lookHere();
    $("#channel").value ||= here.name || `phone-${Math.random().toString(36).slice(2, 6)}`;
    $("#channel").readOnly = here.isOn;
    about.textContent = here.isOn
      ? "This device receives incident notifications."
      : "Get notified of incidents, even while this page is closed.";
    button.textContent = here.isOn ? "Turn off notifications" : "Notify me here";
    $("#channel").disabled = button.disabled = false;
  }
}

$("#notify").addEventListener("submit", (event) => {
  event.preventDefault();
  act(event.submitter, async () => {
    try {
      return await (here.isOn ? stop() : start($("#channel").value));
    } finally {
      await showNotify();
    }
  });
});

async function start(name) {
  // This must come first: browsers allow the permission prompt only directly after a tap.
  if ((await Notification.requestPermission()) !== "granted") {
    throw new Error("The browser's settings block notifications from this page.");
  }
  const { pushManager } = await navigator.serviceWorker.ready;
  await (await pushManager.getSubscription())?.unsubscribe(); // it has another key
  const algorithm = { name: "ECDSA", namedCurve: "P-256" };
  const pair = await crypto.subtle.generateKey(algorithm, true, ["sign"]);
  const applicationServerKey = await crypto.subtle.exportKey("raw", pair.publicKey);
  const { d: key } = await crypto.subtle.exportKey("jwk", pair.privateKey);
  const subscription = await pushManager.subscribe({ userVisibleOnly: true, applicationServerKey });
  const { endpoint, keys } = subscription.toJSON();
  const secrets = new URLSearchParams({ ...keys, key, from: `https://${location.host}` });
  const channel = { name, namespace: here.namespace, address: `webpush+${endpoint}#${secrets}` };
  const isOurs = here.isKnown && here.name === name;
  await call(isOurs ? "PUT" : "POST", isOurs ? `channels/${here.namespace}/${name}` : "channels", channel);
  localStorage.setItem("channel", name);
  localStorage.setItem("namespace", here.namespace);
  await call("POST", `channels/${here.namespace}/${name}/-/test`);
  return "A first notification is on its way.";
}

async function stop() {
  await call("DELETE", `channels/${here.namespace}/${here.name}`);
  await (await (await worker).pushManager.getSubscription())?.unsubscribe();
}

// ---- always ----------------------------------------------------------------------------------

const look = () => document.visibilityState === "visible" && refresh();
document.addEventListener("visibilitychange", look);
setInterval(look, PACE_MS);
await refresh();
if ($("#enter").hidden) await showNotify().catch((error) => say(error.message));
