import {
  __publicField,
  checkOptions
} from "./chunk-ESZ4NR74.js";

// src/fixed-tally.ts
var bytes = (text) => new TextEncoder().encode(text).length;
function countTally(entries, prefix, byItem, rev) {
  const counted = entries.filter((e) => e.key.startsWith(prefix));
  const all = /* @__PURE__ */ new Map();
  const users = /* @__PURE__ */ new Set();
  for (const { key, value, by } of counted) {
    const [user, ...item] = key.slice(prefix.length).split("/");
    users.add(by.user ?? user);
    const name = byItem ? item.join("/") || void 0 : nameOf(value);
    if (name !== void 0) all.set(name, (all.get(name) ?? 0) + 1);
  }
  let space = byItem ? 16 * 1024 + 1 : 64;
  const listed = [...all].sort(([a, m], [b, n]) => n - m || (a < b ? -1 : 1)).filter(([name, n]) => {
    space -= byItem ? bytes(`${JSON.stringify(name)}:${n},`) : 1;
    return space >= 0;
  });
  const other = listed.reduce((rest, [, n]) => rest - n, counted.length);
  return { counts: Object.fromEntries(listed), other, total: counted.length, ...byItem && { users: users.size }, rev };
}
function nameOf(value) {
  if (typeof value === "object" && value !== null) return void 0;
  return bytes(String(value)) > 256 ? void 0 : String(value);
}

// src/fixed-socket.ts
var session = "fixed";
var at = "2026-01-01T12:00:00.000Z";
var pingInterval = 36e5;
function socketClass(fixture) {
  const room = describe(fixture);
  return class {
    constructor() {
      __publicField(this, "onopen", null);
      __publicField(this, "onmessage", null);
      __publicField(this, "onclose", null);
      __publicField(this, "onerror", null);
      void Promise.resolve().then(() => this.onopen?.({}));
    }
    send(text) {
      const request = JSON.parse(text);
      void Promise.resolve().then(() => {
        for (const frame of respond(request, room, fixture.onWrite)) this.onmessage?.({ data: JSON.stringify(frame) });
      });
    }
    close() {
      this.onmessage = null;
    }
  };
}
function describe(fixture) {
  const { state = {}, self = { user: "me" }, others = [], claims = {}, messages = {} } = fixture;
  const people = [self, ...others];
  const peers = people.map(({ user, name = user, role = "guest", data }, i) => {
    return { peer: user, user, name, role, data, state: "attached", joined_at: at, joined_rev: i + 1 };
  });
  const author = (user) => {
    const peer = peers.find((p) => p.user === user);
    return { kind: "peer", peer: user, user, role: peer?.role, name: peer?.name ?? user };
  };
  for (const [key, user] of Object.entries(claims)) {
    if (!peers.some((p) => p.user === user)) throw new Error(`claims: ${user} holds ${key}, but is not self or in others`);
  }
  const values = { ...Object.fromEntries(Object.keys(claims).map((key) => [key, true])), ...state };
  const entries = Object.entries({ ...fixture.stores, default: values }).flatMap(([store, content]) => Object.entries(content).map(([key, value]) => ({ store, key, value }))).filter(({ value }) => value !== void 0).map(({ store, key, value }, i) => {
    const holder = store === "default" && Object.hasOwn(claims, key) ? claims[key] : void 0;
    const by = holder ? author(holder) : { kind: "server", role: "server", user: void 0 };
    return { store, key, value, version: 1, rev: i + 1, created_rev: i + 1, by, at, bound_to: holder };
  });
  const kept = Object.entries(messages).flatMap(([topic, list = []]) => list.map(({ from, data }) => ({ topic, data, from: author(from) }))).map((message, i) => ({ type: "message", ...message, name: message.from.name, id: `m${i + 1}`, rev: i + 1, at }));
  const presence = others.filter((p) => p.presence !== void 0).map((p) => ({ topic: "~presence", data: p.presence, from: author(p.user) }));
  return { peers, entries, kept, presence, rev: peers.length + entries.length + kept.length };
}
function respond(request, room, onWrite) {
  const { id, floor, wait_floor, ...operation } = request;
  const { rev, peers, entries, kept, presence } = room;
  const now = (/* @__PURE__ */ new Date()).toISOString();
  const inStore = (store = "default") => entries.filter((e) => e.store === store);
  const inTopic = (topic) => kept.filter((m) => m.topic === topic);
  switch (request.do) {
    case "hello": {
      const self = request.observe ? {} : { peer: peers[0].peer, resume_key: session, grace_ms: pingInterval };
      const stores = Object.fromEntries([...new Set(entries.map((e) => e.store))].map((store) => [store, inStore(store)]));
      const messages = [...new Set(kept.map((m) => m.topic))].flatMap((t) => inTopic(t).slice(-(request.kept_last ?? 0)));
      const snapshot = { session, stores, peers, locks: [], messages };
      return [
        { id, ok: { v: 1, session, ...self, rev, now, node: session, ping_ms: pingInterval } },
        { snapshot, for: id, rev, more: false },
        { ephemeral: presence }
      ];
    }
    case "get":
      return [{ id, ok: { entry: inStore(request.store).find((e) => e.key === request.key) ?? null, rev } }];
    case "tally": {
      const tally = countTally(inStore(request.store), request.prefix, request.by === "item", rev);
      return [
        { tally, for: id },
        { id, ok: {} }
      ];
    }
    case "messages": {
      const all = inTopic(request.topic);
      const end = all.findIndex((m) => m.id === request.before);
      const start = Math.max(0, end - request.limit);
      return [{ id, ok: { messages: all.slice(start, end), next: start ? all[start].id : void 0, rev } }];
    }
    case "ping":
    case "renew":
    case "validate":
    case "unwatch":
    case "leave":
      return [{ id, ok: { rev, now, valid: true } }];
    case "txn":
      for (const write of request.then) onWrite?.(write);
      return [{ id, ok: { applied: true, rev, results: request.then.map(() => ({})) } }];
    default:
      onWrite?.(operation);
      return [{ id, ok: { rev, fence: rev } }];
  }
}

// src/fixed.ts
var rooms = 0;
function fixedRoom(fixture = {}) {
  checkOptions("fixedRoom", fixture, ["state", "stores", "self", "others", "claims", "messages", "onWrite"]);
  return { servers: `http://fixed-${++rooms}.invalid`, WebSocket: socketClass(fixture) };
}

export {
  fixedRoom
};
