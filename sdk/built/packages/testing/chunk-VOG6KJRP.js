import {
  __publicField
} from "./chunk-V6TY7KAL.js";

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
function describe({ state = {}, self = { user: "me" }, others = [], claims = {}, messages = {} }) {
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
  const entries = Object.entries(values).filter(([, value]) => value !== void 0).map(([key, value], i) => {
    const holder = Object.hasOwn(claims, key) ? claims[key] : void 0;
    const by = holder ? author(holder) : { kind: "server", role: "server" };
    return { key, value, version: 1, rev: i + 1, created_rev: i + 1, by, at, bound_to: holder };
  });
  const kept = Object.entries(messages).flatMap(([topic, list = []]) => list.map(({ from, data }) => ({ topic, data, from: author(from) }))).map((message, i) => ({ type: "message", ...message, name: message.from.name, id: `m${i + 1}`, rev: i + 1, at }));
  const presence = others.filter((p) => p.presence !== void 0).map((p) => ({ topic: "~presence", data: p.presence, from: author(p.user) }));
  return { peers, entries, kept, presence, rev: peers.length + entries.length + kept.length };
}
function respond(request, room, onWrite) {
  const { id, ...operation } = request;
  const { rev, peers, entries, kept, presence } = room;
  const now = (/* @__PURE__ */ new Date()).toISOString();
  switch (request.do) {
    case "hello": {
      const self = request.observe ? {} : { peer: peers[0].peer, resume_key: session, grace_ms: pingInterval };
      const features = ["presence", "prefix_conditions", "kept_messages"];
      const snapshot = { session, stores: { default: entries }, peers, locks: [], messages: kept };
      return [
        { id, ok: { v: 1, session, ...self, rev, now, node: session, features, ping_ms: pingInterval } },
        { snapshot, for: id, rev, more: false },
        { ephemeral: presence }
      ];
    }
    case "get":
      return [{ id, ok: { entry: entries.find((e) => e.key === request.key) ?? null, rev } }];
    case "ping":
    case "renew":
    case "validate":
    case "tally":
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
  return { servers: `http://fixed-${++rooms}.invalid`, WebSocket: socketClass(fixture) };
}

export {
  fixedRoom
};
