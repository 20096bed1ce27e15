import {
  __publicField,
  clone,
  enterLater,
  exit,
  findRoom,
  left,
  needOptions
} from "./chunk-YC2FQ2EH.js";

// src/daily-data.ts
var maxData = 102400;
var maxSmall = 4096;
var strategies = ["replace", "shallow-merge"];
function checkUpdate(data, mergeStrategy) {
  if (!strategies.includes(mergeStrategy)) {
    throw new Error(`Unrecognized mergeStrategy provided. Options are: [${strategies}]`);
  }
  const prototype = typeof data === "object" && data !== null ? Object.getPrototypeOf(data) : void 0;
  if (prototype !== null && prototype !== Object.prototype) {
    throw new Error("Meeting session data must be a plain (map-like) object");
  }
  const json = serialise(data, "Meeting session data");
  checkSize(json, maxData, "Meeting session data");
  for (const key of Object.keys(data)) {
    if (!key || key.includes("*")) throw new Error(`Meeting session data cannot have a member ${JSON.stringify(key)}`);
  }
  return { set: JSON.parse(json), merged: mergeStrategy === "replace" ? void 0 : Object.keys(data) };
}
async function applyUpdate(room, { set, merged }, unseen = {}) {
  const old = room.getState();
  const kept = new Set(Object.keys(set));
  const gone = (merged ?? Object.keys(old)).filter((key) => !kept.has(key));
  const changed = [...kept].filter((key) => JSON.stringify(set[key]) !== JSON.stringify(old[key]));
  const written = /* @__PURE__ */ new Set([...gone, ...changed]);
  if (Object.keys(unseen).some((key) => written.has(key))) {
    throw new Error("The session data was read before it was loaded. This update would overwrite it, and is not made.");
  }
  await room.transact((state) => {
    for (const key of gone) delete state[key];
    for (const key of changed) state[key] = set[key];
  });
}
function checkUserData(data) {
  if (data === void 0) return data;
  const json = serialise(data, "userData");
  checkSize(typeof data === "string" ? data : json, maxSmall, "userData");
  return JSON.parse(json);
}
function checkMessage(data, max = maxSmall) {
  const json = serialise(data, "Message data");
  if (json.length > max) throw new Error(`Message data too large. Max size is ${max}`);
  return JSON.parse(json);
}
function serialise(data, what) {
  let json;
  try {
    json = JSON.stringify(data);
  } catch (e) {
    throw new Error(`${what} must be serializable to JSON: ${e}`);
  }
  if (json === void 0) throw new Error(`${what} must be serializable to JSON`);
  return json;
}
function checkSize(text, max, what) {
  if (text.length > max) throw new Error(`${what} is too large (${text.length} characters). Maximum size is ${max}.`);
}

// src/daily-gate.ts
var patience = 5e3;
var Gate = class {
  /** `late` is called if the gate has to open without the data. */
  constructor(late) {
    /** Resolves when no events are held any more. */
    __publicField(this, "opened");
    __publicField(this, "held", []);
    __publicField(this, "resolve");
    __publicField(this, "timer");
    this.opened = new Promise((done) => this.resolve = done);
    this.timer = setTimeout(() => {
      late();
      this.open();
    }, patience);
  }
  /** Emits an event now, or when the gate opens. */
  pass(emit) {
    return this.held ? this.held.push(emit) > 0 : emit();
  }
  open() {
    for (let i = 0; this.held && i < this.held.length; i++) {
      try {
        this.held[i]();
      } catch (e) {
        console.error(e);
      }
    }
    this.discard();
  }
  /** Opens without the held events, because their call is over. */
  discard() {
    this.held = void 0;
    clearTimeout(this.timer);
    this.resolve();
  }
};

// src/daily-messages.ts
var topic = "app-message";
var patience2 = 15e3;
var maxRecipients = 100;
var Messages = class {
  constructor(room, inCall, fail) {
    __publicField(this, "room", room);
    __publicField(this, "inCall", inCall);
    __publicField(this, "fail", fail);
    __publicField(this, "waiting", /* @__PURE__ */ new Map());
    /** Participants who did not come in time, like phone callers. Messages to everybody do not wait for them again. */
    __publicField(this, "absent", /* @__PURE__ */ new Set());
    room.onPeers(() => {
      if (!this.waiting.size) return;
      for (const { ref = "", peer } of room.others) for (const m of this.take(ref)) this.deliver(m, [peer]);
    });
    room.onStatus((status) => {
      if (status === "closed") for (const id of this.waiting.keys()) this.take(id);
    });
  }
  /** Sends to the participants with these ids. With `everybody`, also to all others in the room. */
  send(message, ids, everybody) {
    const { peers, others, status } = this.room;
    const present = new Set(peers.map((p) => p.ref));
    const wanted = new Set(ids);
    const missing = [...wanted].filter((id) => !present.has(id) && !(everybody && this.absent.has(id)));
    if (status === "closed" || everybody && !missing.length) return this.deliver(message);
    const to = others.filter((p) => everybody || wanted.has(p.ref)).map((p) => p.peer);
    for (let i = 0; i < to.length; i += maxRecipients) this.deliver(message, to.slice(i, i + maxRecipients));
    for (const id of missing) {
      const queue = this.waiting.get(id) ?? { messages: [], timer: setTimeout(() => this.giveUp(id), patience2) };
      this.waiting.set(id, queue);
      queue.messages.push(message);
    }
  }
  deliver(message, peers) {
    this.room.send(topic, message, peers && { to: { peers } }).catch(this.fail);
  }
  take(id) {
    const queue = this.waiting.get(id);
    clearTimeout(queue?.timer);
    this.waiting.delete(id);
    return queue?.messages ?? [];
  }
  giveUp(id) {
    this.take(id);
    if (!this.inCall().includes(id)) return;
    this.absent.add(id);
    this.fail(new Error(`App messages do not reach the participant ${id}, who has not joined the room of Conclave.`));
  }
};

// src/daily-routes.ts
function sessionDataRoutes({ servers, token }) {
  const addresses = String(servers).match(/[^\s,]*[^\s,/]/g) ?? [];
  const store = async (room, method, query = "", body) => {
    let failed;
    for (const server of addresses) {
      try {
        return await fetch(`${server}/v1/rooms/${room}/stores/default${query}`, {
          method,
          headers: { "content-type": "application/json", ...token && { authorization: `Bearer ${token.trim()}` } },
          body: body === void 0 ? void 0 : JSON.stringify(body)
        });
      } catch (e) {
        failed = e;
      }
    }
    return answer(503, { code: "unavailable", detail: `no server could be reached: ${failed}` });
  };
  return async (request) => {
    const [, room, verb] = /\/rooms\/([^/]+)\/(get|set)-session-data$/.exec(new URL(request.url).pathname) ?? [];
    if (!room || request.method !== (verb === "get" ? "GET" : "POST")) {
      return answer(404, { error: "not-found", info: `there is no route ${request.method} ${request.url}` });
    }
    if (verb === "get") {
      const data2 = {};
      let after;
      do {
        const page = await store(room, "GET", after === void 0 ? "" : `?after=${encodeURIComponent(after)}`);
        if (!page.ok) return refusal(page, room);
        const { entries, next } = await page.json();
        for (const { key, value } of entries) data2[key] = value;
        after = next;
      } while (after !== void 0);
      return answer(200, { data: data2 });
    }
    const body = await request.json().catch(() => void 0);
    const wrong = problem(body);
    if (wrong) return answer(400, { error: "invalid-request-error", info: wrong });
    const { data = {}, mergeStrategy = "replace", keysToDelete = [] } = body;
    const done = mergeStrategy === "replace" ? await store(room, "PUT", "", data) : await store(room, "PATCH", "", { set: data, delete: keysToDelete.filter((key) => !(key in data)) });
    return done.ok ? answer(200, { sent: "true" }) : refusal(done, room);
  };
}
var isObject = (v) => typeof v === "object" && v !== null && !Array.isArray(v);
function problem(body) {
  if (!isObject(body)) return "the body must be a JSON object";
  const { data, mergeStrategy, keysToDelete } = body;
  if (data !== void 0 && !isObject(data)) return "data must be an object";
  if (JSON.stringify(data ?? {}).length > maxData) return `data must have at most ${maxData} characters`;
  if (![void 0, "replace", "shallow-merge"].includes(mergeStrategy)) {
    return "mergeStrategy must be replace or shallow-merge";
  }
  const keys = keysToDelete;
  if (keys !== void 0 && !(Array.isArray(keys) && keys.every((k) => typeof k === "string"))) {
    return "keysToDelete must be an array of strings";
  }
  return void 0;
}
var answer = (status, body) => new Response(JSON.stringify(body), { status, headers: { "content-type": "application/json" } });
var errorNames = {
  400: "invalid-request-error",
  401: "authentication-error",
  403: "forbidden-error",
  404: "not-found",
  429: "rate-limit-error"
};
async function refusal(r, room) {
  const { code, detail = r.statusText } = await r.json().catch(() => ({}));
  const status = r.status in errorNames || r.status >= 500 ? r.status : 400;
  const info = code === "no_session" ? `room ${room} does not seem to be hosting a call currently` : detail;
  return answer(status, { error: errorNames[status] ?? "server-error", info, code });
}

// src/daily.ts
function withSessionData(call) {
  needOptions();
  const daily = call;
  if (wrapped.has(daily)) return call;
  wrapped.add(daily);
  const { emit, join, leave, meetingSessionState, participants, setUserData } = daily;
  let loaded;
  let gate;
  let phase = "loading";
  let own;
  let shown = { data: {} };
  const emitOwn = (action, e) => daily.emit(action, { action, callClientId: daily.callClientId, ...e });
  const fail = (e) => e !== left && emitOwn("nonfatal-error", { type: "meeting-session-data-error", errorMsg: e.message });
  const state = () => {
    if (phase === "loading") phase = "misled";
    const of = findRoom(daily)?.getState();
    if (shown.of !== of) shown = { of, data: clone(of ?? {}) };
    return { ...meetingSessionState.call(daily), data: shown.data };
  };
  const present = () => Object.values(participants.call(daily));
  const others = () => present().flatMap((p) => p.local ? [] : p.session_id);
  const withUserData = (p) => {
    const peer = findRoom(daily)?.peers.find((peer2) => peer2.ref === p.session_id);
    if (p.local ? !own : peer?.data === void 0) return p;
    const { userData, ...rest } = p;
    const data = p.local ? own.userData : peer.data ?? (userData === null ? null : void 0);
    return data === void 0 ? rest : { ...rest, userData: clone(data) };
  };
  const allWithUserData = (all) => Object.fromEntries(Object.entries(all).map(([id, p]) => [id, withUserData(p)]));
  const load = async () => {
    const tell = (from, action, e) => findRoom(daily) === from && emitOwn(action, e);
    const room = await enterLater(
      daily,
      async () => {
        const { session_id, user_name } = participants.call(daily).local;
        const id = (await daily.room())?.name;
        return { profile: "daily", id, name: user_name, ref: session_id, data: own && (own.userData ?? null) };
      },
      (r) => r.onMessage(topic, (data, from) => tell(r, "app-message", { data, fromId: from.ref }))
    );
    phase = "loaded";
    room.subscribeAll(() => tell(room, "meeting-session-state-updated", {}));
    const seen = /* @__PURE__ */ new Map();
    const tellUserData = () => {
      const byId = new Map(present().map((p) => [p.session_id, p]));
      for (const { ref = "", data } of room.peers) {
        if (!byId.has(ref) || seen.get(ref) === data) continue;
        seen.set(ref, data);
        tell(room, "participant-updated", { participant: byId.get(ref) });
      }
    };
    tellUserData();
    room.onPeers(tellUserData);
    return { room, messages: new Messages(room, others, fail), first: room.getState() };
  };
  const needJoined = (what) => {
    if (daily.meetingState() !== "joined-meeting" || !loaded) throw new Error(`${what} only supported after join.`);
    return loaded;
  };
  const follow = (event) => {
    if (event === "joined-meeting") {
      gate?.discard();
      const why = () => findRoom(daily)?.error?.message ?? "no server has responded";
      const mine = gate = new Gate(() => fail(new Error(`The session data is not loaded yet: ${why()}`)));
      phase = "loading";
      loaded = load();
      void loaded.catch(fail).then(() => mine.open());
    } else if (event === "left-meeting" || event === "error" || event === "call-instance-destroyed") {
      gate?.discard();
      loaded = void 0;
      exit(daily);
    }
  };
  Object.assign(daily, {
    emit(event, e) {
      follow(event);
      const deliver = () => {
        if (event === "meeting-session-state-updated") e = { ...e, meetingSessionState: state() };
        if (e?.participant) e = { ...e, participant: withUserData(e.participant) };
        if (e?.participants) e = { ...e, participants: allWithUserData(e.participants) };
        return emit.call(daily, event, e);
      };
      return gate ? gate.pass(deliver) : deliver();
    },
    async join(properties) {
      if (!loaded && properties && "userData" in properties) own = void 0;
      const all = await join.call(daily, properties);
      await gate?.opened;
      return all && allWithUserData(all);
    },
    leave() {
      loaded?.then(({ room }) => room.leave()).catch(() => void 0);
      return leave.call(daily);
    },
    meetingSessionState: state,
    participants: () => allWithUserData(participants.call(daily)),
    setMeetingSessionData(data, mergeStrategy = "replace") {
      const joined = needJoined("setMeetingSessionData");
      const update = checkUpdate(data, mergeStrategy);
      const misled = phase === "misled";
      joined.then(({ room, first }) => applyUpdate(room, update, misled ? first : {})).catch(fail);
    },
    async setUserData(data) {
      const userData = checkUserData(data);
      own = { userData };
      if (userData == null) setUserData?.call(daily, userData).catch(fail);
      await gate?.opened;
      await findRoom(daily)?.setSelf({ data: userData ?? null });
      return { userData };
    },
    sendAppMessage(data, to = "*") {
      const joined = needJoined("sendAppMessage()");
      const message = checkMessage(data, daily._maxAppMessageSize);
      const ids = to === "*" ? others() : [to].flat();
      joined.then(({ messages }) => messages.send(message, ids, to === "*")).catch(fail);
      return call;
    }
  });
  if (daily.meetingState() === "joined-meeting") follow("joined-meeting");
  return call;
}
var wrapped = /* @__PURE__ */ new WeakSet();

export {
  sessionDataRoutes,
  withSessionData
};
