var __defProp = Object.defineProperty;
var __defNormalProp = (obj, key, value) => key in obj ? __defProp(obj, key, { enumerable: true, configurable: true, writable: true, value }) : obj[key] = value;
var __publicField = (obj, key, value) => __defNormalProp(obj, typeof key !== "symbol" ? key + "" : key, value);

// src/errors.ts
var ConclaveError = class extends Error {
  constructor(code, message, retry = "never", details = {}) {
    super(message);
    this.code = code;
    this.retry = retry;
    this.details = details;
    __publicField(this, "name", "ConclaveError");
  }
};
function fromWire({ code, message = code, retry, details }) {
  if (code === "limit_exceeded" && details?.max) {
    message += ` (${details.actual ? `${details.actual}, ` : ""}at most ${details.max})`;
  }
  if (code === "forbidden" && details?.key) message += ` (key ${JSON.stringify(details.key)})`;
  return new ConclaveError(code, message, retry, details);
}
var badRequest = (message) => new ConclaveError("bad_request", message);
var roomLeft = new ConclaveError("unavailable", "the room was left");

// src/json.ts
var isObject = (v) => typeof v === "object" && v !== null && !Array.isArray(v);
var has = (o, k) => Object.prototype.hasOwnProperty.call(o, k);
function byteLength(text) {
  let bytes = text.length;
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    if (unit > 127) bytes += unit < 2048 || unit >= 55296 && unit < 57344 ? 1 : 2;
  }
  return bytes;
}
function checkOptions(options) {
  try {
    JSON.stringify(options);
  } catch (e) {
    throw badRequest(`an option is not JSON: ${e}`);
  }
}
function put(o, k, v) {
  if (k === "__proto__") Object.defineProperty(o, k, { value: v, writable: true, enumerable: true, configurable: true });
  else o[k] = v;
}
function getOrMake(map, k, make) {
  let v = map.get(k);
  if (v === void 0) map.set(k, v = make());
  return v;
}
function copy(value, at = "the value", depth = 0) {
  if (depth > 128) throw badRequest(`${at.slice(0, 80)}\u2026 is nested too deeply, or contains itself`);
  switch (typeof value) {
    case "string":
    case "boolean":
      return value;
    case "number":
      if (Number.isFinite(value)) return value;
      break;
    case "object": {
      if (value === null) return value;
      if (Array.isArray(value)) return Array.from(value, (v, i) => copy(v, `${at}[${i}]`, depth + 1));
      const json = value.toJSON;
      if (typeof json === "function") return copy(json.call(value), at, depth + 1);
      const prototype = Object.getPrototypeOf(value);
      if (prototype && Object.getPrototypeOf(prototype)) break;
      const result = {};
      for (const k of Object.keys(value)) {
        const v = value[k];
        if (v !== void 0) put(result, k, copy(v, `${at}.${k}`, depth + 1));
      }
      return result;
    }
  }
  const name = typeof value === "number" ? value : typeof value === "object" ? value.constructor?.name : typeof value;
  throw badRequest(`${at} is ${name}, which JSON does not have`);
}
function freeze(value) {
  if (typeof value === "object" && value !== null && !Object.isFrozen(value)) {
    Object.freeze(value);
    for (const v of Object.values(value)) freeze(v);
  }
  return value;
}
var kind = (v) => v === null ? "null" : Array.isArray(v) ? "array" : typeof v;
function reuse(old, next) {
  if (old === next || typeof next !== "object" || next === null || typeof old !== "object" || old === null) return next;
  if (Array.isArray(old) !== Array.isArray(next) || inexact.has(next) || inexact.has(old)) return next;
  const a = old;
  const b = next;
  const keys = Object.keys(b);
  const before2 = Object.keys(a);
  let equal2 = keys.length === before2.length && keys.every((k, i) => k === before2[i]);
  for (const k of keys) {
    const v = has(a, k) ? reuse(a[k], b[k]) : b[k];
    if (!has(a, k) || v !== a[k]) equal2 = false;
    if (v !== b[k] && !Object.isFrozen(b)) put(b, k, v);
  }
  return equal2 ? old : next;
}
var equal = (a, b) => {
  if (a === b) return true;
  if (typeof a !== "object" || typeof b !== "object" || !a || !b || Array.isArray(a) !== Array.isArray(b)) return false;
  const keys = Object.keys(a);
  return keys.length === Object.keys(b).length && keys.every((k) => has(b, k) && equal(a[k], b[k]));
};
var inexact = /* @__PURE__ */ new WeakMap();
var marker = `inexact ${Math.random()}`;
var tokens = /"(?:[^"\\]|\\.)*"|-?\d+(?:\.\d+)?(?:[eE][+-]?\d+)?/g;
function isInexact(o, member) {
  if (typeof o !== "object" || o === null) return false;
  const members = inexact.get(o);
  if (member !== void 0) return !!members?.has(member);
  return !!members || Object.values(o).some((v) => isInexact(v));
}
var exactNumber = (holder, member) => inexact.get(holder)?.get(member);
function parse(text) {
  if (!/[\d.]{16}|\d[eE][+-]?\d/.test(text)) return JSON.parse(text);
  let found = false;
  const marked = text.replace(tokens, (token) => {
    if (token[0] === '"' || decimal(token) === decimal(String(Number(token)))) return token;
    found = true;
    return `{"${marker}":"${token}"}`;
  });
  const frame = JSON.parse(marked);
  if (found) unmark(frame);
  return frame;
}
function unmark(o) {
  for (const [k, v] of Object.entries(o)) {
    if (typeof v !== "object" || v === null) continue;
    if (has(v, marker)) {
      const digits = v[marker];
      put(o, k, Number(digits));
      inexact.set(o, (inexact.get(o) ?? /* @__PURE__ */ new Map()).set(k, digits));
    } else unmark(v);
  }
}
function decimal(token) {
  const [, sign, whole, part = "", exponent = "0"] = /^(-?)(\d+)(?:\.(\d+))?(?:[eE]([+-]?\d+))?$/.exec(token) ?? [];
  if (whole === void 0) return token;
  const digits = (whole + part).replace(/^0+/, "");
  const short = digits.replace(/0+$/, "");
  return short && `${sign}${short}e${Number(exponent) - part.length + digits.length - short.length}`;
}

// src/clock.ts
var slept = 0;
var last;
function now() {
  const wall = Date.now();
  const steady = performance.now();
  const gap = last ? wall - last.wall - (steady - last.steady) : 0;
  if (gap > 1e3) slept += gap;
  last = { wall, steady };
  return steady + slept;
}

// src/reach.ts
function serverList(given) {
  const servers = String(given).split(/,(?=\s*(?:https?:|,|$))/).map((s) => s.trim().replace(/\/+$/, "")).filter(Boolean);
  if (!servers.length || servers.some((s) => !/^https?:\/\/[^/\s,]+(\/|$)/.test(s))) {
    throw badRequest(`servers: each address of "${given}" must begin with http:// or https://, with commas in between`);
  }
  return servers;
}
var unavailable = (message) => new ConclaveError("unavailable", message, "safe");
var isLocal = (host) => /(^|\.)localhost$|^127\.|^\[::1]$/.test(host);
function unreachable(servers, denied = false) {
  const page = globalThis.location;
  const mayNeedPermission = denied || page?.hostname && !isLocal(page.hostname) && !servers.includes(page.origin);
  const hint = ". If they have a private address, the user must give this page the permission for local network access";
  const names = servers.map((s) => s.replace(/\/\/[^/]*@/, "//")).join(", ");
  return unavailable(`the servers could not be reached: ${names}${mayNeedPermission ? hint : ""}`);
}
async function isDenied() {
  for (const name of ["local-network", "loopback-network", "local-network-access"]) {
    try {
      if ((await navigator.permissions.query({ name })).state === "denied") return true;
    } catch {
    }
  }
  return false;
}
async function probe(url, servers, signal) {
  let answer;
  try {
    answer = await fetch(url, { signal });
  } catch (e) {
    const code = e?.cause?.code;
    const answers = url.includes("@") || !!code && !/CONN|SOCKET|TIME|UNREACH/.test(code);
    return { answers, error: unreachable(servers, await isDenied()) };
  }
  const problem = await answer.json().catch(() => void 0);
  const said = `${answer.status} ${problem?.detail ?? answer.statusText}`;
  let error = unavailable(`the server or its proxy answers: ${said}`);
  if (problem?.details?.field === "upgrade") {
    error = unavailable(
      `the server answers, but no WebSocket gets through. A proxy must pass on the headers Upgrade and Connection. Without them the server says: ${said}`
    );
  } else if (problem?.retry === "never" && problem.code !== "unauthenticated") {
    error = fromWire({ ...problem, message: problem.detail });
  }
  return { answers: answer.status < 500, error };
}

// src/requests.ts
var Requests = class {
  constructor(line) {
    this.line = line;
    __publicField(this, "lastId", 0);
    __publicField(this, "open", /* @__PURE__ */ new Set());
  }
  nextId() {
    return ++this.lastId;
  }
  /** Sends a request. If the connection breaks before the response, the next one repeats it under its id. */
  add(body, options = {}) {
    return new Promise((resolve, reject) => {
      const r = { ...options, body, sentAt: 0, resolve, reject };
      const { stop } = options;
      this.open.add(r);
      if (this.line.isConnected()) this.transmit(r);
      const abandon = () => {
        if (!this.open.delete(r)) return;
        reject(stop.error);
        if (r.sent && body.do === "acquire")
          this.add({ do: "cancel", request: r.sent.id }, { ofPeer: true }).catch(() => void 0);
      };
      stop?.signal.addEventListener("abort", abandon, { once: true });
    });
  }
  /** Sends something that is lost if there is no connection. */
  cast(body) {
    if (this.line.isConnected()) this.write(JSON.stringify({ id: this.nextId(), ...body }), (e) => this.line.report(e));
  }
  /** Sends all open requests over a new socket. */
  resend() {
    for (const r of [...this.open]) this.transmit(r);
  }
  transmit(r) {
    if (r.sent) r.sent.repeats++;
    else {
      const id = this.nextId();
      r.sent = { id, text: JSON.stringify({ id, ...r.body }), repeats: 0 };
    }
    r.sentAt = now();
    this.write(r.sent.text, (e) => this.open.delete(r) && r.reject(e));
  }
  /** Sends a frame, unless it is so large that the servers would end the connection. */
  write(text, refuse) {
    if (byteLength(text) > 2 << 20) refuse(new ConclaveError("limit_exceeded", "a request can have at most 2 MiB"));
    else this.line.send(text);
  }
  /** Takes a frame that has an id. */
  answer(frame) {
    const r = [...this.open].find((r2) => r2.sent?.id === frame.id);
    if (!r) {
      if (frame.error && /^(bad|limit|forb)/.test(frame.error.code)) this.line.report(fromWire(frame.error));
    } else if (frame.waiting) {
      r.sentAt = Infinity;
      r.waiting?.();
    } else if (frame.error) {
      this.refused(r, fromWire(frame.error));
    } else {
      this.open.delete(r);
      r.resolve(frame.ok);
    }
  }
  refused(r, e) {
    const { repeats } = r.sent;
    const wait = Number(e.details.retry_after_ms ?? 0);
    const undecided = e.retry === "safe" ? repeats > 0 : e.retry === "unknown" && e.code === "unknown_outcome";
    if (undecided && !r.once) return this.line.redial(e, wait + Math.random() * Math.min(2e3, 50 * 2 ** repeats));
    if (e.retry === "safe" && !r.once && r.body.do !== "txn") {
      r.sent = void 0;
      r.sentAt = Infinity;
      const again = () => this.line.isConnected() && this.open.has(r) && !r.sent && this.transmit(r);
      return this.line.later(again, (50 + wait) * (1 + Math.random()));
    }
    this.open.delete(r);
    r.reject(repeats && r.body.do === "txn" && e.code === "forbidden" ? mayBeApplied(e) : e);
  }
  /** Reports whether a request that was sent before this time still waits for its response. */
  waitsSince(time) {
    return [...this.open].some((r) => r.sentAt < time);
  }
  drop(which, e) {
    for (const r of this.open) {
      if (which(r) && this.open.delete(r)) r.reject(e);
    }
  }
};
var mayBeApplied = (e) => new ConclaveError(e.code, e.message, "unknown", e.details);

// src/token.ts
var longest = 3e4;
var failed = (why) => new ConclaveError("unauthenticated", `the app's token function has failed: ${why}`, "safe");
var Tokens = class {
  constructor(source) {
    this.source = source;
    /** A peer resumes by its key alone, but not in a page that was loaded again: another user may sit there now. */
    __publicField(this, "needed", true);
    /** The servers have refused a token of the app's function. It gets one more chance. */
    __publicField(this, "refusedOnce", false);
    /** The function may never return anything: this is a mistake in the app, and no passing failure. */
    __publicField(this, "returned", false);
    /** The calls that have not finished. The result of a slow one still serves a later attempt. */
    __publicField(this, "pending");
  }
  /** Returns the token for a `hello`. It rejects with the retry `safe` if the function should be called again. */
  async get(resumes) {
    const { source } = this;
    let token = source;
    if (typeof source === "function") {
      if (resumes && !this.needed) return void 0;
      try {
        token = await (this.pending = Promise.race(this.pending ? [this.pending, source()] : [source()]));
      } catch (e) {
        throw failed(e);
      } finally {
        this.pending = void 0;
      }
      this.returned || (this.returned = token != null);
      if (typeof token === "object" || typeof token === "string" && token.length > longest) return void 0;
    }
    if (token != null && typeof token !== "string") throw badRequest("token: must be a string");
    return token?.trim();
  }
  accepted() {
    this.needed = this.refusedOnce = false;
  }
  /** Returns what a refusal as `unauthenticated` means, or `undefined` if a fresh token should be tried at once. */
  refused(e) {
    if (typeof this.source !== "function") return e;
    if (this.needed && this.returned && /^(missing|malformed)$/.test(String(e.details.reason))) {
      return Object.assign(failed(`its result is not a token (${e.message})`), { details: e.details });
    }
    if (this.refusedOnce) return e;
    this.refusedOnce = this.needed;
    this.needed = true;
  }
};
function tokenUser(token = "") {
  try {
    const bytes = atob(token.split(".")[1].replace(/-/g, "+").replace(/_/g, "/"));
    const claims = JSON.parse(decodeURIComponent(bytes.replace(/[^ -$&-~]/g, percentEncoded)));
    return claims.user_id ?? claims.sub;
  } catch {
    return void 0;
  }
}
var percentEncoded = (byte) => `%${byte.charCodeAt(0).toString(16).padStart(2, "0")}`;

// src/connection.ts
var agent = "js/0.4.0";
var givenUp = 4e3;
var answerTimeout = 3e3;
var pingTimeout = 2e3;
var helloTimeout = 1e4;
var Connection = class {
  constructor(options, handler) {
    this.options = options;
    this.handler = handler;
    __publicField(this, "status", "connecting");
    __publicField(this, "resume");
    __publicField(this, "client", randomId());
    __publicField(this, "tokens");
    __publicField(this, "requests");
    /** When the last `hello` was sent. */
    __publicField(this, "helloSentAt", 0);
    /** How far the servers' clock is ahead of `now`. */
    __publicField(this, "ahead", Date.now() - now());
    __publicField(this, "socket");
    /** The `hello` without an answer. It is sent again under its id, so that it joins only once. */
    __publicField(this, "hello");
    __publicField(this, "server");
    __publicField(this, "failures", 0);
    /** The attempts since a socket has last opened. */
    __publicField(this, "unopened", 0);
    /** Aborts when the present attempt to connect is given up. */
    __publicField(this, "attempt");
    /** False if ordinary requests are blocked here, so that their failure says nothing about sockets. */
    __publicField(this, "trustsProbe", true);
    __publicField(this, "pingEvery", 2e4);
    __publicField(this, "heardAt", 0);
    __publicField(this, "checkedAt", now());
    __publicField(this, "ping");
    __publicField(this, "timers", /* @__PURE__ */ new Set());
    __publicField(this, "stepTimer");
    __publicField(this, "leaving", false);
    /** Why there is no connection. */
    __publicField(this, "lastError");
    __publicField(this, "ticker");
    /** The browser says that the network is gone. The socket would stay silent for a long time. */
    __publicField(this, "offline", () => {
      if (this.status === "connected") this.lost(1006, "the browser is offline");
    });
    /** Looks whether the connection still works, now: after a sleep, or when the network is back. */
    __publicField(this, "wake", () => {
      if (this.status === "connected" && !this.ping) {
        this.ping = { until: now() + pingTimeout };
        this.cast({ do: "ping" });
        this.later(() => this.check(), pingTimeout + 50);
      } else if (this.status === "reconnecting" ? !this.socket : this.status === "connecting" && this.isPausing) {
        this.reconnect();
      }
    });
    this.tokens = new Tokens(options.token);
    this.requests = new Requests({
      isConnected: () => this.status === "connected",
      send: (text) => this.send(text),
      redial: (e, pause) => this.leaving || this.retry(e, pause),
      later: (f, ms) => this.later(f, ms),
      report: (e) => handler.report(e)
    });
    this.server = Math.floor(Math.random() * options.servers.length);
    this.ticker = setInterval(() => this.check(), 1e3);
    queueMicrotask(() => void this.connect());
  }
  /** Sends a request. If the connection breaks before the answer, the next one sends it again under its id. */
  request(body, options = {}) {
    if (this.status === "closed" || options.once && this.status !== "connected")
      return Promise.reject(this.lastError ?? roomLeft);
    return this.requests.add(body, options);
  }
  /** Sends something that is lost if there is no connection. */
  cast(body) {
    this.requests.cast(body);
  }
  /** Reports whether frames have kept arriving. The servers send one at least once per ping interval. */
  get isLively() {
    return this.status === "connected" && now() - this.heardAt < 1.25 * this.pingEvery;
  }
  send(text) {
    const { socket } = this;
    try {
      socket?.send(text);
    } catch {
      queueMicrotask(() => this.socket === socket && this.lost());
    }
  }
  async connect() {
    if (this.status === "closed") return;
    const { options } = this;
    const { room, servers } = options;
    const url = `${servers[this.server++ % servers.length]}/v1/rooms/${encodeURIComponent(room)}/socket`;
    this.attempt = new AbortController();
    const { signal } = this.attempt;
    let found = { answers: true, error: unreachable(servers) };
    if (this.unopened >= 3) {
      const stop = new AbortController();
      signal.addEventListener("abort", () => stop.abort());
      this.after(helloTimeout, () => stop.abort());
      found = await probe(url, servers, stop.signal);
      if (signal.aborted) return;
      if (found.error.retry === "never" && this.status === "connecting") return this.close(found.error);
    }
    const tries = ++this.unopened;
    if (!found.answers && this.trustsProbe && tries !== 7 && tries % 16) return this.retry(found.error);
    let token;
    const failed2 = (e) => {
      this.unopened--;
      return e.retry === "safe" ? this.retry(e) : this.close(e);
    };
    this.after(helloTimeout, () => failed2(unavailable("the app's token function has not answered")));
    try {
      token = await this.tokens.get(!!this.resume?.key);
    } catch (e) {
      return signal.aborted || failed2(e);
    }
    if (signal.aborted) return;
    this.resume ?? (this.resume = options.recall?.(token));
    options.recall = void 0;
    this.open(url, token, found.error);
  }
  /** Opens a socket and says hello. `failure` is the error if it does not open. */
  open(url, token, failure) {
    const { options, client } = this;
    let socket;
    try {
      socket = new options.WebSocket(url.replace(/^http/, "ws"));
    } catch (e) {
      return this.close(badRequest(`cannot connect to ${url}: ${e}`));
    }
    this.socket = socket;
    const isCurrent = () => this.socket === socket;
    const end = (code, reason) => this.unopened ? this.retry(failure) : this.lost(code, reason);
    this.after(helloTimeout, () => end());
    socket.onopen = () => {
      if (!isCurrent()) return socket.close(givenUp);
      this.unopened = 0;
      const { resume } = this;
      this.hello ?? (this.hello = { id: this.requests.nextId(), ...resume && { resume: { ...resume, rev: this.handler.rev() } } });
      this.helloSentAt = now();
      this.send(JSON.stringify({ do: "hello", v: 1, agent, client, ...options.hello(), ...this.hello, token }));
    };
    socket.onmessage = (e) => {
      if (!isCurrent()) return;
      this.handler.tick();
      this.heardAt = now();
      this.ping = void 0;
      try {
        const frame = parse(String(e.data));
        if (frame.ok?.now) this.ahead = Date.parse(String(frame.ok.now)) - now();
        if (frame.id === void 0) this.handler.frame(frame);
        else if (frame.id === this.hello?.id) this.greeted(frame);
        else this.requests.answer(frame);
      } catch (e2) {
        this.retry(unavailable(`the server has sent something that is not a frame of Conclave: ${e2}`));
      }
    };
    socket.onerror = () => void 0;
    socket.onclose = (e) => isCurrent() && end(e.code, e.reason);
  }
  /** Sets the timer for the present step of connecting: its time limit, or the pause before the next attempt. */
  after(ms, f) {
    clearTimeout(this.stepTimer);
    this.stepTimer = setTimeout(f, ms);
  }
  greeted(frame) {
    clearTimeout(this.stepTimer);
    if (frame.error) return this.turnedAway(fromWire(frame.error));
    this.hello = void 0;
    this.tokens.accepted();
    const ok = frame.ok;
    const anew = !ok.peer_resumed;
    if (anew && this.status !== "connecting") {
      this.requests.drop((r) => r.ofPeer, new ConclaveError("lock_timeout", "this peer was away for too long"));
    }
    const asPeer = ok.peer && { peer: ok.peer, key: ok.resume_key ?? this.resume?.key };
    this.resume = ok.session ? { session: ok.session, ...asPeer } : void 0;
    this.pingEvery = ok.ping_ms ?? this.pingEvery;
    this.failures = 0;
    this.lastError = void 0;
    this.status = "connected";
    this.requests.resend();
    this.handler.welcome(ok, anew);
    this.handler.status("connected");
  }
  turnedAway(e) {
    const { resume } = this.hello;
    if (e.retry === "never" && e.code !== "unauthenticated") this.hello = void 0;
    if (resume && (e.code === "session_ended" || e.code === "forbidden" && e.details.reason !== "barred")) {
      this.resume = void 0;
      const ended = new ConclaveError("session_ended", "the session of the room has ended");
      this.requests.drop(() => true, ended);
      this.handler.sessionLost(ended);
      return this.reconnect();
    }
    const error = e.code === "unauthenticated" ? this.tokens.refused(e) : e;
    if (!error) return this.reconnect();
    const mayBeBack = e.details.action === "call" && !resume && this.failures < 7;
    return error.retry === "never" && !mayBeBack ? this.close(error) : this.retry(error);
  }
  /** The connection is lost, or could not be made. Codes from 4100 on say that it would be again. */
  lost(code = 1006, reason = "") {
    if (this.status === "closed" || this.leaving) return;
    if (code === 4105 && this.resume) {
      this.resume = { session: this.resume.session };
      return this.retry(new ConclaveError("conflict", "another page has gone on as this peer"));
    }
    if (code >= 4100 && code < 4200) {
      return this.close(
        new ConclaveError(closeCodes[code] ?? "unavailable", reason || `the server closed the connection with ${code}`)
      );
    }
    this.retry(unavailable(reason || "the servers could not be reached"));
  }
  retry(e, atLeast = 0) {
    this.drop();
    if (this.status === "closed") return;
    const pause = this.failures++ ? Math.min(3300, 50 * 2 ** this.failures) * (0.5 + Math.random()) : Math.random() * 50;
    this.after(Math.max(pause, atLeast), () => void this.connect());
    this.tell(e);
  }
  /** Tells the room that the connection is lost, or a new reason why there has been none yet. */
  tell(e) {
    const isNew = this.status === "connected" || this.status === "connecting" && e.message !== this.lastError?.message;
    this.lastError = e;
    if (this.status === "connected") this.status = "reconnecting";
    this.requests.drop((r) => r.once, unavailable(e.message));
    if (isNew) this.handler.status(this.status, e);
  }
  drop(code = givenUp) {
    const { socket } = this;
    this.socket = void 0;
    this.ping = void 0;
    this.attempt?.abort();
    clearTimeout(this.stepTimer);
    socket?.close(code);
  }
  reconnect() {
    this.drop();
    void this.connect();
  }
  /** One attempt to connect has failed, and the next has not begun. */
  get isPausing() {
    return !!this.attempt?.signal.aborted;
  }
  check() {
    const time = now();
    const slept2 = time > this.checkedAt + answerTimeout;
    this.checkedAt = time;
    if (this.status !== "connected") return;
    if (this.ping && time > this.ping.until || time - this.heardAt > 2 * this.pingEvery + 1e3) return this.lost();
    const late = time - answerTimeout;
    if (slept2 || this.heardAt < late && this.requests.waitsSince(late)) this.wake();
  }
  /** Calls a function later, unless the connection is closed before. */
  later(f, ms) {
    const timer = setTimeout(() => {
      this.timers.delete(timer);
      f();
    }, ms);
    this.timers.add(timer);
  }
  /** Leaves the room. The servers remove the peer at once. */
  async leave() {
    this.leaving = true;
    if (this.status === "connected") {
      const left = this.request({ do: "leave" }).catch(() => void 0);
      await Promise.race([left, new Promise((done) => this.later(done, 1e3))]);
    }
    this.close();
  }
  /** Ends the connection for good. Without an error, the app has left. */
  close(error) {
    if (this.status === "closed") return;
    this.status = "closed";
    clearInterval(this.ticker);
    this.timers.forEach(clearTimeout);
    this.drop(1e3);
    this.lastError = error;
    this.requests.drop(() => true, error ?? roomLeft);
    this.handler.status("closed", error);
  }
};
var closeCodes = {
  4100: "unauthenticated",
  4101: "forbidden",
  4102: "forbidden",
  4103: "session_ended",
  4104: "bad_request"
};
var randomId = () => [Date.now(), Math.random(), Math.random()].join("-");

// src/emitter.ts
var Emitter = class {
  constructor() {
    __publicField(this, "listeners", /* @__PURE__ */ new Map());
  }
  on(topic2, f) {
    const set = getOrMake(this.listeners, topic2, () => /* @__PURE__ */ new Set());
    set.add(f);
    return () => {
      set.delete(f);
      if (!set.size && this.listeners.get(topic2) === set) this.listeners.delete(topic2);
    };
  }
  emit(topic2, ...args) {
    for (const f of [...this.listeners.get(topic2) ?? []]) {
      try {
        f(...args);
      } catch (e) {
        setTimeout(() => {
          throw e;
        });
      }
    }
  }
};

// src/lease.ts
var Lease = class {
  constructor(connection, changed, isDetached) {
    this.connection = connection;
    this.changed = changed;
    this.isDetached = isDetached;
    /** The lease has run out, and the listeners know. Others may have what this peer had. */
    __publicField(this, "lapsed", false);
    __publicField(this, "grace", 15e3);
    __publicField(this, "until", 0);
    __publicField(this, "confirmedAt", -Infinity);
    __publicField(this, "askedAt", -Infinity);
    __publicField(this, "dueAt", Infinity);
    __publicField(this, "timer");
    __publicField(this, "probes", /* @__PURE__ */ new Map());
    __publicField(this, "ended", false);
  }
  /** Probes cannot keep up with a grace period below a second. Such a lease ends when the connection does. */
  get term() {
    return this.grace < 1e3 ? 3e3 : this.grace * 0.9;
  }
  /** Reports whether the peer must assume that it has lost its locks and claims. */
  get over() {
    return this.lapsed || now() >= this.until && !this.excused;
  }
  /**
   * No probe has failed: none was sent, because nothing was held, or because a hidden tab's timers are throttled. The
   * page has kept receiving frames, so it was not frozen. It may ask the servers before it gives up.
   */
  get excused() {
    return this.askedAt <= this.confirmedAt && this.connection.isLively;
  }
  /** Reports whether a request that was sent at this time says enough about the present. */
  covers(sentAt) {
    return now() - sentAt < this.term / 2;
  }
  hold(name, probe2) {
    this.probes.set(name, probe2);
    this.check();
  }
  drop(name) {
    if (this.probes.delete(name)) this.check();
  }
  /** The servers have served a request of this peer, which was sent at this time or later. */
  confirm(sentAt) {
    if (this.ended || sentAt <= this.confirmedAt || this.isDetached()) return;
    this.confirmedAt = sentAt;
    this.until = Math.max(this.until, sentAt + this.term);
    this.setLapsed(this.lapsed && now() >= this.until);
    this.check();
  }
  /** The servers have welcomed this peer. What it holds may have been taken meanwhile, so it asks at once. */
  connected(helloSentAt, grace = this.grace) {
    this.grace = grace;
    if (!this.lapsed || !this.probes.size) this.confirm(helloSentAt);
    this.ask();
    this.check();
  }
  disconnected() {
    this.until = Math.min(this.until, now() + this.grace);
    this.check();
  }
  /** Ends the lease now, because this client is no longer the peer that had it. With `forGood` it is never renewed. */
  end(forGood = false) {
    this.ended || (this.ended = forGood);
    this.until = 0;
    this.setLapsed(true);
    this.check();
  }
  /** Frames arrive on time even where timers do not. */
  tick() {
    if (now() >= this.dueAt) this.check();
  }
  check() {
    clearTimeout(this.timer);
    this.dueAt = Infinity;
    if (this.ended || !this.probes.size) return;
    const time = now();
    if (this.over) this.setLapsed(true);
    else if (time >= this.until) this.until = time + Math.min(2e3, this.term);
    const askAt = () => Math.max(this.askedAt, this.confirmedAt) + this.term / 3;
    if (time >= askAt()) this.ask();
    this.dueAt = Math.min(this.lapsed ? Infinity : this.until, askAt() > time ? askAt() : Infinity);
    clearTimeout(this.timer);
    if (this.dueAt < Infinity && !this.ended) this.timer = setTimeout(() => this.check(), this.dueAt - time);
  }
  ask() {
    if (this.connection.status !== "connected" || !this.probes.size) return;
    const sentAt = this.askedAt = now();
    for (const probe2 of this.probes.values()) {
      this.connection.request(probe2.body, { once: true }).then(
        (ok) => {
          if ("valid" in ok && !ok.valid) probe2.invalid?.();
          this.confirm(sentAt);
        },
        // A peer may hold a key that it may not read. The servers decide that on their present state, too.
        (e) => e.code === "forbidden" && this.confirm(sentAt)
      );
    }
  }
  setLapsed(lapsed) {
    if (lapsed === this.lapsed) return;
    this.lapsed = lapsed;
    this.changed();
  }
};

// src/replica.ts
var isSamePerson = (a, b) => a?.user ? a.user === b?.user : !!a?.ref && a.ref === b?.ref;
var Replica = class {
  constructor() {
    __publicField(this, "session", null);
    __publicField(this, "entries", /* @__PURE__ */ new Map());
    __publicField(this, "peers", /* @__PURE__ */ new Map());
    __publicField(this, "locks", /* @__PURE__ */ new Map());
    /**
     * Orders places by the creation of their entries. A snapshot does not tell the order within one revision, so there
     * the name decides, for everybody. Places without an entry come last, and keep their order.
     */
    __publicField(this, "byAge", (a, b) => {
      const [x, y] = [this.entries.get(a), this.entries.get(b)];
      return x && y ? x.created_rev - y.created_rev || (a < b ? -1 : 1) : Number(!x) - Number(!y);
    });
  }
  /** Adds a page of a snapshot. */
  add(page) {
    this.session = page.session;
    for (const [store2, entries] of Object.entries(page.stores)) {
      for (const e of entries) this.entries.set(`${store2}\0${e.key}`, Object.assign(e, { type: "put", store: store2 }));
    }
    for (const p of page.peers) this.peers.set(p.peer, p);
    for (const l of page.locks) {
      this.locks.set(`${l.store}\0${l.key}`, {
        holders: l.holders,
        waiting: l.queue.length,
        next: l.queue.slice(0, 10).map((w) => w.owner)
      });
    }
  }
  apply(e) {
    const at = "key" in e ? `${e.store}\0${e.key}` : "";
    switch (e.type) {
      case "put":
        return void this.entries.set(at, e);
      case "delete":
        return void this.entries.delete(at);
      case "lock":
        return this.applyLock(at, e);
      case "session":
        return void (this.session = e.state === "started" ? e.session : null);
      case "peer":
        if (e.state === "left") this.peers.delete(e.peer.peer);
        else this.peers.set(e.peer.peer, e.peer);
    }
  }
  applyLock(at, e) {
    const old = this.locks.get(at);
    const lock = { holders: old?.holders ?? [], waiting: e.waiting ?? 0, next: "next" in e && e.next || [] };
    if (e.state !== "queue") lock.holders = lock.holders.filter((h) => h.fence !== e.fence);
    if (e.state === "acquired") lock.holders = [...lock.holders, { owner: e.owner, fence: e.fence }];
    if (lock.holders.length || lock.waiting) this.locks.set(at, lock);
    else this.locks.delete(at);
  }
};

// src/draft.ts
var Assigned = class {
  constructor(own, name) {
    this.own = own;
    this.name = name;
    __publicField(this, "value");
    __publicField(this, "before");
    this.value = copy(own, name);
    this.before = copy(own, name);
  }
  /** The function is over: what it has changed counts, and what it still holds is cut off. */
  settle() {
    const own = copy(this.own, this.name);
    const changed = !equal(own, this.before);
    if (changed && !equal(this.value, this.before)) {
      throw badRequest(`${this.name} was changed both in the draft and outside`);
    }
    this.value = changed ? own : copy(this.value, this.name);
    this.own = this.before = 0;
  }
};
function refuseInexact(o, member) {
  if (isInexact(o, member)) {
    throw badRequest("a number with more digits than JavaScript can hold cannot be changed");
  }
}
var Draft = class _Draft {
  constructor(base) {
    this.base = base;
    __publicField(this, "proxy");
    /** What was assigned; `undefined` if the member was deleted. */
    __publicField(this, "written", /* @__PURE__ */ new Map());
    __publicField(this, "read", /* @__PURE__ */ new Set());
    __publicField(this, "drafts", /* @__PURE__ */ new Map());
    __publicField(this, "arrays", /* @__PURE__ */ new Map());
    /** The function depends on every member, so the whole value is the condition. */
    __publicField(this, "dependsOnAll", false);
    this.proxy = new Proxy(
      {},
      {
        get: (_, k) => typeof k === "symbol" ? void 0 : this.get(k),
        set: (_, k, v) => this.set(k, v),
        has: (_, k) => typeof k === "string" && this.get(k) !== void 0,
        deleteProperty: (_, k) => this.delete(k),
        defineProperty: (_, k, d) => this.set(k, d.value),
        ownKeys: () => this.keys(),
        getOwnPropertyDescriptor: (_, k) => {
          const value = typeof k === "string" && (has(base, k) || this.written.has(k)) ? this.get(k) : void 0;
          return value === void 0 ? void 0 : { value, writable: true, enumerable: true, configurable: true };
        }
      }
    );
  }
  get(k) {
    if (this.written.has(k)) return this.written.get(k)?.value;
    if (!has(this.base, k)) {
      if (k in Object.prototype) return Object.prototype[k];
      this.dependsOnAll = true;
      return void 0;
    }
    const v = this.base[k];
    if (isObject(v)) return getOrMake(this.drafts, k, () => new _Draft(v)).proxy;
    refuseInexact(this.base, k);
    this.read.add(k);
    if (!Array.isArray(v)) return v;
    return getOrMake(this.arrays, k, () => {
      refuseInexact(v);
      return new Assigned(v, k);
    }).value;
  }
  set(k, v) {
    if (typeof k === "symbol") throw badRequest("a key cannot be a symbol");
    if (v === void 0) return this.delete(k);
    this.written.set(k, new Assigned(v, k));
    return true;
  }
  delete(k) {
    if (typeof k === "symbol") return true;
    if (has(this.base, k)) this.written.set(k, void 0);
    else {
      this.written.delete(k);
      this.dependsOnAll = true;
    }
    return true;
  }
  keys() {
    refuseInexact(this.base);
    this.dependsOnAll = true;
    const all = /* @__PURE__ */ new Set([...Object.keys(this.base), ...this.written.keys()]);
    return [...all].filter((k) => !this.written.has(k) || this.written.get(k));
  }
  /** Returns the members that were written, and those of arrays that were changed in place. */
  changes() {
    const all = new Map([...this.written].map(([k, v]) => [k, v?.value]));
    for (const [k, { value }] of this.arrays) if (!all.has(k) && !equal(value, this.base[k])) all.set(k, value);
    return all;
  }
  /** The function is over: see `Assigned`. */
  settle() {
    for (const part of [this.drafts, this.arrays, this.written]) part.forEach((v) => v?.settle());
  }
  get changed() {
    return this.changes().size > 0 || [...this.drafts].some(([k, d]) => !this.written.has(k) && d.changed);
  }
  /** Returns the value as it is with the changes. Parts without changes keep their reference. */
  value() {
    if (!this.changed) return this.base;
    const result = { ...this.base };
    for (const [k, d] of this.drafts) put(result, k, d.value());
    for (const [k, v] of this.changes()) {
      if (v === void 0) delete result[k];
      else put(result, k, copy(v));
    }
    return result;
  }
  /** Adds the tests of what was read, and the writes. `path` is a JSON pointer to this object. */
  addTo(patch, path, tested = false) {
    const test = (path2, value) => {
      if (tested) return;
      if (isInexact(value))
        patch.dependsOnRevision = true;
      else patch.tests.push({ op: "test", path: path2, value });
    };
    if (this.dependsOnAll) {
      test(path, this.base);
      tested = true;
    }
    for (const k of this.read) test(pointer(path, k), this.base[k]);
    for (const [k, d] of this.drafts) {
      const { length } = patch.writes;
      const size = () => patch.tests.length + patch.writes.length + Number(patch.dependsOnRevision);
      const before2 = size();
      d.addTo(patch, pointer(path, k), tested);
      if (size() === before2) test(pointer(path, k), this.base[k]);
      if (this.written.has(k)) patch.writes.length = length;
    }
    for (const [k, v] of this.changes()) {
      const at = pointer(path, k);
      patch.writes.push(v === void 0 ? { op: "remove", path: at } : { op: "add", path: at, value: v });
    }
  }
};
var pointer = (path, k) => `${path}/${k.replace(/~/g, "~0").replace(/\//g, "~1")}`;

// src/ttl.ts
var warned = false;
function warnOfShortTtl(ttl) {
  if (warned || !(ttl > 0 && ttl < 1e3)) return;
  warned = true;
  console.warn(`conclave: ttl counts milliseconds; for ${ttl} seconds write ${ttl * 1e3}`);
}

// src/transaction.ts
var placeId = (p) => `${p.store}\0${p.key}`;
var keyExists = (key) => new ConclaveError("conflict", `the key ${key} exists`, "never", { key, exists: true });
var KeyDraft = class {
  constructor(place, entry, absent) {
    this.place = place;
    this.entry = entry;
    this.absent = absent;
    /** The fence of the lock under which the key is written. */
    __publicField(this, "fence");
    __publicField(this, "written");
    __publicField(this, "options", {});
    __publicField(this, "read", false);
    /** A function has read the key through the room, not through its draft. */
    __publicField(this, "peeked", false);
    /** A function depends on the entry being there, whatever its value. */
    __publicField(this, "foundTaken", false);
    __publicField(this, "draft");
    /** What was written, or read of a value that is not an object. */
    __publicField(this, "value");
  }
  /** The value before the transaction. */
  get old() {
    return this.entry ? this.entry.value : this.absent;
  }
  get() {
    const { entry, old } = this;
    if (!this.written) {
      if (entry && isObject(old)) return (this.draft ?? (this.draft = new Draft(old))).proxy;
      this.read = true;
      refuseInexact(entry, "value");
      refuseInexact(old);
      if (old !== void 0) this.value ?? (this.value = new Assigned(old, this.place.key));
    }
    return this.value?.value;
  }
  /** Reports whether the key exists. If so, the servers must confirm it, since the local copy may be behind. */
  isTaken() {
    if (this.entry && !this.written) this.foundTaken = true;
    return this.exists;
  }
  set(value, options) {
    if (options.absent) {
      if (this.exists) throw keyExists(this.place.key);
      this.read = true;
    }
    this.written = "set";
    this.value = new Assigned(value, this.place.key);
    this.options = options;
  }
  /** Writes another value. An entry that exists keeps its time to live and its binding. */
  assign(value, dependOnAll = false) {
    this.read || (this.read = dependOnAll);
    if (this.written !== "set") this.written = this.entry && this.written !== "deleted" ? "changed" : "set";
    this.value = new Assigned(value, this.place.key);
  }
  delete(dependOnAll = false) {
    this.read || (this.read = dependOnAll);
    this.written = "deleted";
    this.value = void 0;
  }
  /** The function is over: see `Assigned`. */
  settle() {
    this.draft?.settle();
    this.value?.settle();
  }
  get exists() {
    return this.result() !== void 0;
  }
  /** Reports whether the entry is bound to a peer. The transaction depends on the answer. */
  isBoundTo(peer, self = peer) {
    this.read = true;
    const bound = this.written === "set" ? this.options.bind : this.entry?.bound_to;
    return !!peer && this.exists && peer === (bound === true ? self : bound);
  }
  /** Reports whether a function has changed the value itself, and not written another. */
  get changedInPlace() {
    if (this.written) return false;
    return this.draft ? this.draft.changed : !!this.value && !equal(this.value.value, this.old);
  }
  /** A copy of the value as everybody will see it, or `undefined` if there is no entry. */
  result() {
    if (this.draft && !this.written) return this.draft.value();
    const value = this.written || this.changedInPlace ? this.value?.value : this.entry?.value;
    return value && copy(value);
  }
  /** Adds the operation of this key to `then`, or to `ifs` if the functions have only read it. */
  encode(ifs, then, peeks) {
    const { entry, draft, options, fence, written, changedInPlace } = this;
    const value = this.value?.value;
    const unchanged = !entry ? { absent: true } : entry.rev ? { rev: entry.rev } : { value: entry.value };
    const patch = { tests: [], writes: [], dependsOnRevision: this.read || this.peeked || !!draft?.dependsOnAll };
    draft?.addTo(patch, "", patch.dependsOnRevision);
    if (!written && !changedInPlace) {
      if (this.read || draft) ifs.push({ ...this.place, ...unchanged });
      else if (this.foundTaken && !this.peeked) ifs.push({ ...this.place, exists: true });
      else if (this.peeked) (this.foundTaken ? ifs : peeks).push({ ...this.place, ...unchanged });
      return;
    }
    if (this.foundTaken) ifs.push({ ...this.place, exists: true });
    const patches = !written && draft;
    const depends = patch.dependsOnRevision || !patches && patch.tests.length;
    const rest = { ...this.place, if: depends ? unchanged : void 0, fence };
    if (patches) {
      then.push({ do: "patch", ops: [...patch.tests, ...patch.writes], ...rest });
    } else if (written === "deleted") {
      then.push({ do: "delete", ...rest });
    } else if (entry && written !== "set") {
      then.push({ do: "patch", ops: [{ op: "replace", path: "", value }], ...rest });
    } else {
      const { ttl, absent, deadline, optimistic, ...others } = options;
      warnOfShortTtl(ttl);
      then.push({ do: "put", value, ttl_ms: ttl, ...others, ...rest });
    }
  }
};
var maxConditions = 128;
var _Transaction = class _Transaction {
  constructor(base) {
    this.base = base;
    __publicField(this, "keys", /* @__PURE__ */ new Map());
    /** The keys that were used by the last function. */
    __publicField(this, "touched", /* @__PURE__ */ new Set());
    __publicField(this, "others", []);
    /** The values that the touched keys had before the last function. */
    __publicField(this, "before", /* @__PURE__ */ new Map());
    /** The greatest key that this transaction creates, by store. */
    __publicField(this, "created", /* @__PURE__ */ new Map());
    /**
     * Lists would not show the keys in the order in which the functions have created them: entries of one revision are
     * ordered by name, and an entry that is deleted and set again in one revision keeps its place.
     */
    __publicField(this, "reorders", false);
  }
  key(at, fence) {
    const id = placeId(at);
    if (!this.touched.has(id)) this.before.set(id, this.valueBefore(at));
    this.touched.add(id);
    const k = getOrMake(this.keys, id, () => new KeyDraft(at, this.base.entry(at), this.base.absent(at)));
    k.fence = fence ?? k.fence;
    return k;
  }
  /** The value of a key without the writes of the running function, or `undefined` if there is no entry. */
  valueBefore(at) {
    const id = placeId(at);
    if (this.touched.has(id)) return this.before.get(id);
    const key = this.keys.get(id);
    return key ? key.result() : this.base.entry(at)?.value;
  }
  /** Returns `valueBefore`, and makes the transaction depend on it. */
  peek(at) {
    this.key(at).peeked = true;
    return freeze(this.valueBefore(at));
  }
  /** Runs a function of the app. What it still holds afterwards changes nothing any more. */
  run(call) {
    this.touched.clear();
    this.before.clear();
    _Transaction.running = true;
    try {
      const result = call(this);
      for (const id of this.touched) this.keys.get(id).settle();
      this.noteCreated();
      return result;
    } finally {
      _Transaction.running = false;
    }
  }
  noteCreated() {
    const { created } = this;
    const made = [...this.touched].filter((id) => this.before.get(id) === void 0).map((id) => this.keys.get(id));
    const keys = made.filter((k) => k.exists);
    this.reorders || (this.reorders = keys.some((k) => k.entry || k.place.key < (created.get(k.place.store) ?? "")));
    for (const { place } of keys) if (place.key > (created.get(place.store) ?? "")) created.set(place.store, place.key);
  }
  /** Adds an operation that is not about an entry: a message, or the release of a lock. */
  add(op) {
    this.others.push(op);
  }
  /** The state after this transaction, if it is applied. Its revision is not known, so values are the conditions. */
  expected() {
    const { base, keys } = this;
    return {
      absent: (at) => base.absent(at),
      entry: (at) => {
        const key = keys.get(placeId(at));
        if (!key) return base.entry(at);
        const value = key.result();
        return value === void 0 ? void 0 : { value };
      }
    };
  }
  get size() {
    return this.keys.size + this.others.length;
  }
  encode() {
    const ifs = [];
    const then = [];
    const peeks = [];
    for (const k of this.keys.values()) k.encode(ifs, then, peeks);
    ifs.push(...peeks.slice(0, Math.max(0, maxConditions - ifs.length)));
    then.push(...this.others);
    return ifs.length ? { if: ifs, then } : { then };
  }
};
/** A function of the app runs. It may run again, so it must not write in any other way. */
__publicField(_Transaction, "running", false);
var Transaction = _Transaction;
function stateDraft(tx, store2, fence) {
  const at = (key) => {
    if (typeof key === "symbol") throw badRequest("a key cannot be a symbol");
    return tx.key({ store: store2, key }, fence(key));
  };
  const refuse = () => {
    throw badRequest("the keys cannot be listed inside of a transaction");
  };
  return new Proxy(
    {},
    {
      get: (_, k) => typeof k === "symbol" || k === "toJSON" ? void 0 : at(k).get(),
      set: (_, k, v) => {
        if (v === void 0) at(k).delete();
        else at(k).assign(v);
        return true;
      },
      deleteProperty: (_, k) => {
        at(k).delete();
        return true;
      },
      has: (_, k) => {
        const draft = at(k);
        draft.get();
        return draft.exists;
      },
      ownKeys: refuse
    }
  );
}

// src/answer.ts
var Answer = class _Answer extends Promise {
  constructor() {
    super(...arguments);
    __publicField(this, "awaited", false);
  }
  static get [Symbol.species]() {
    return Promise;
  }
  // biome-ignore lint/suspicious/noThenProperty: this is a promise
  then(ok, failed2) {
    this.awaited = true;
    return super.then(ok, failed2);
  }
  /** Makes a promise from a function, and reports its error if nobody waits for it. */
  static of(start, report) {
    const answer = new _Answer(start);
    Promise.prototype.then.call(answer, void 0, (e) => {
      setTimeout(() => answer.awaited || report(e));
    });
    return answer;
  }
};

// src/writer.ts
var maxOperations = 100;
var maxBytes = 1 << 20;
var maxSplits = 10;
var Writer = class {
  constructor(base, link) {
    this.base = base;
    this.link = link;
    __publicField(this, "waiting", []);
    /** They end together, when the last answer is there. */
    __publicField(this, "flights", []);
    __publicField(this, "hurried", false);
    /** The unanswered writes, run on the newest state of the servers: what the local copy shows above it. */
    __publicField(this, "shown");
    __publicField(this, "busy", false);
    /** So many calls are sent one by one, because one of them was refused. */
    __publicField(this, "alone", 0);
    __publicField(this, "attempts", 0);
    __publicField(this, "splits", 0);
    /** The transaction in which a function of the app runs at this moment. */
    __publicField(this, "running");
    __publicField(this, "pause");
    __publicField(this, "idlers", []);
    /** Why no more writes are accepted. */
    __publicField(this, "ended");
    this.shown = new Transaction(base);
  }
  /** Reports whether a transaction has been sent and has no answer yet. */
  get underWay() {
    return this.busy;
  }
  /** Reports whether any write has no answer yet. */
  get pending() {
    return this.busy || this.waiting.length > 0;
  }
  get sent() {
    return this.flights.flatMap((f) => f.calls);
  }
  /** Returns the key with the unanswered writes, if one of them concerns it. */
  overlay(place) {
    return this.shown.keys.get(place);
  }
  call(run, { deadline = 1e4, optimistic = true } = {}) {
    return Answer.of(
      (resolve, reject) => {
        const refused = Transaction.running ? badRequest("the function that changes the state must not be async, or write elsewhere") : this.ended;
        if (refused) return reject(refused);
        const call = {
          run,
          optimistic,
          settled: false,
          until: performance.now() + deadline,
          resolve,
          reject
        };
        if (deadline < 2 ** 31) call.timer = setTimeout(() => this.expire(), deadline);
        if (!this.pending) this.splits = 0;
        this.waiting.push(call);
        if (optimistic) this.show(call);
        if (!call.settled) this.flush();
      },
      (e) => this.link.report(e)
    );
  }
  run(tx, call) {
    this.running = tx;
    try {
      return tx.run(call.run);
    } finally {
      this.running = void 0;
    }
  }
  /** Shows one more call. Only the keys that it uses can have changed. */
  show(call) {
    try {
      this.run(this.shown, call);
    } catch (e) {
      this.fail([call], e);
      return this.refresh();
    }
    this.link.changed(this.shown.touched);
  }
  /** Runs the unanswered writes again, because the state below them has changed. */
  refresh() {
    const before2 = this.shown;
    this.shown = this.runAll([...this.sent, ...this.waiting].filter((c) => c.optimistic)).tx;
    this.link.changed(/* @__PURE__ */ new Set([...before2.keys.keys(), ...this.shown.keys.keys()]));
  }
  /**
   * Runs calls in order, until there are enough operations, and leaves these in the list. If one throws, the others run
   * again without it. It is rejected, unless it has been sent: then it may be applied.
   */
  runAll(calls, enough = Infinity, base = this.base) {
    for (; ; ) {
      const tx = new Transaction(base);
      const results = [];
      try {
        const splits = enough < Infinity && this.splits < maxSplits;
        while (results.length < calls.length && tx.size < enough && !(splits && tx.reorders))
          results.push(this.run(tx, calls[results.length]));
        calls.length = results.length;
        if (!splits || !tx.reorders || calls.length < 2) return { tx, results };
        this.splits++;
        calls.pop();
      } catch (e) {
        const [bad] = calls.splice(results.length, 1);
        if (!this.sent.includes(bad)) this.fail([bad], e);
      }
    }
  }
  /** Sends what waits, if nothing is under way. */
  flush() {
    if (!this.link.isReady() || !this.waiting.length) return;
    if (this.hurried) return queueMicrotask(() => this.hurry(this.hurried));
    if (this.busy || this.pause) return;
    this.busy = true;
    queueMicrotask(() => this.flights.length || this.sendNext());
  }
  /**
   * While the page goes, writes are sent at once, each on the state that those before it will leave. They are requests
   * like all others. So a page that comes back sends them again under their ids, and they are applied once.
   */
  hurry(on) {
    this.hurried = on;
    while (on && this.link.isReady() && this.waiting.length) void this.sendNext();
    this.checkIdle();
    this.flush();
  }
  async sendNext() {
    const { flights } = this;
    const base = flights[flights.length - 1]?.tx.expected();
    let calls = this.waiting.slice(0, this.alone > flights.length ? 1 : void 0);
    let body;
    let flight;
    for (; ; ) {
      flight = { calls, ...this.runAll(calls, maxOperations, base) };
      body = flight.tx.encode();
      if (calls.length < 2 || flight.tx.size <= maxConditions && JSON.stringify(body).length <= maxBytes) break;
      calls = calls.slice(0, calls.length >> 1);
    }
    this.busy = true;
    flights.push(flight);
    const sent = new Set(calls);
    this.waiting = this.waiting.filter((c) => !sent.has(c));
    try {
      if (body.then.length || body.if) {
        const answer = await this.link.send({ do: "txn", ...body });
        if (answer.applied === false)
          throw new ConclaveError("conflict", "others have changed what this write depends on");
      }
    } catch (e) {
      flight.error = e;
    }
    flight.answered = true;
    if (flights.every((f) => f.answered)) this.done();
  }
  /** Ends the transactions under way: what the servers have said before is applied first. */
  done() {
    const flights = this.flights.splice(0);
    for (const { calls, results } of flights.filter((f) => !f.error)) {
      this.attempts = 0;
      this.alone = Math.max(0, this.alone - 1);
      for (const [i, c] of calls.entries()) this.settle(c, () => c.resolve(results[i]));
    }
    let overtaken = false;
    for (const { calls, error } of flights.reverse()) {
      if (error && overtaken) this.fail(calls, error);
      else if (error) this.refused(calls, error);
      overtaken || (overtaken = !error || error.retry === "unknown" || error.code === "unknown_outcome");
    }
    this.busy = false;
    this.link.answered();
    this.flush();
    this.checkIdle();
  }
  refused(calls, e) {
    const open = calls.filter((c) => !c.settled);
    if (e.code === "conflict" || e.retry === "safe" || e.code === "wrong_type" && this.attempts < 3) {
      this.waiting.unshift(...open);
      this.attempts++;
      const wait = e.retry === "safe" ? Number(e.details.retry_after_ms ?? 50) : 0;
      const more = this.attempts > 3 || wait ? Math.random() * Math.min(1e3, 5 * 2 ** this.attempts) : 0;
      if (!(wait + more)) return;
      clearTimeout(this.pause);
      this.pause = setTimeout(() => {
        this.pause = void 0;
        this.flush();
      }, wait + more);
    } else if (open.length > 1 && e.retry === "never" && e.code !== "session_ended" && e.code !== "unknown_outcome") {
      this.waiting.unshift(...open);
      this.alone = open.length;
    } else {
      this.alone = Math.max(0, this.alone - 1);
      this.fail(open, e);
    }
  }
  settle(call, how) {
    if (call.settled) return;
    call.settled = true;
    clearTimeout(call.timer);
    how();
  }
  fail(calls, e) {
    for (const c of calls) this.settle(c, () => c.reject(e));
    this.waiting = this.waiting.filter((c) => !c.settled);
    this.checkIdle();
  }
  /** Rejects the calls whose time is over, all at once: without a connection, many can wait. */
  expire() {
    const due = (c) => performance.now() + 5 >= c.until;
    this.fail(
      this.sent.filter(due),
      new ConclaveError("unknown_outcome", "no server has answered in time; the write may be applied", "unknown")
    );
    const waiting = this.waiting.filter(due);
    if (!waiting.length) return;
    this.fail(
      waiting,
      this.attempts > 3 ? new ConclaveError("conflict", "others have changed what this write depends on again and again", "safe") : new ConclaveError("unavailable", "no server has answered in time; the write was not sent", "safe")
    );
    this.refresh();
  }
  /** Rejects the writes that were not sent. */
  drop(e) {
    this.fail(this.waiting, e);
    this.refresh();
  }
  /** Rejects everything that has no answer, also in the future. */
  end(e) {
    this.ended = e;
    clearTimeout(this.pause);
    this.pause = void 0;
    this.fail(this.sent, e.code === "session_ended" ? e : mayBeApplied(e));
    this.fail(this.waiting, e);
    this.refresh();
  }
  /** Resolves when nothing waits for an answer any more, or, while the page goes, when everything is sent. */
  idle() {
    return new Promise((done) => {
      this.idlers.push(done);
      this.checkIdle();
    });
  }
  checkIdle() {
    if ((this.hurried || !this.busy) && !this.waiting.length) this.idlers.splice(0).forEach((done) => done());
  }
};

// src/core.ts
var Core = class extends Emitter {
  constructor(options, absent) {
    super();
    this.absent = absent;
    __publicField(this, "connection");
    __publicField(this, "writer");
    __publicField(this, "lease");
    __publicField(this, "replica", new Replica());
    __publicField(this, "self");
    /** The fences of the locks that are held, by place. */
    __publicField(this, "fences", /* @__PURE__ */ new Map());
    /** Counts the changes of each store, so that lists of it can be kept until the next one. */
    __publicField(this, "versions", /* @__PURE__ */ new Map());
    /** The node that serves this client. */
    __publicField(this, "node", "");
    __publicField(this, "features", []);
    /** Counts the changes of the peers, like `versions`. */
    __publicField(this, "peersVersion", 0);
    /** What the unanswered writes show. */
    __publicField(this, "shown", /* @__PURE__ */ new Map());
    /** Places that have changed in this update, with the value and the entry that were published before. */
    __publicField(this, "dirty", /* @__PURE__ */ new Map());
    __publicField(this, "updating", 0);
    /** Frames that wait for the answer of the transaction under way. */
    __publicField(this, "inbox", []);
    __publicField(this, "holdAll", false);
    __publicField(this, "snapshot");
    __publicField(this, "receivedRev");
    /** Reports whether the last page of the snapshot has arrived. */
    __publicField(this, "complete", false);
    __publicField(this, "detail", {});
    this.writer = new Writer(this, {
      send: async (body) => {
        try {
          const sentAt = now();
          const ok = await this.connection.request(body);
          this.lease.confirm(sentAt);
          return ok;
        } finally {
          if (!this.complete) {
            await new Promise((done) => {
              const stop = this.on("complete", () => done(stop()));
            });
          }
        }
      },
      isReady: () => this.connection?.status === "connected" && this.complete,
      report: (e) => this.report(e),
      changed: (places) => this.update(() => {
        for (const p of places) this.show(p);
      }),
      answered: () => this.update(() => {
        this.holdAll = false;
        this.applyFrames();
        this.writer.refresh();
      })
    });
    this.connection = new Connection(options, this);
    this.lease = new Lease(
      this.connection,
      () => this.emit("lease"),
      () => this.replica.peers.get(this.self)?.state === "detached"
    );
  }
  // The state
  entry(at) {
    return this.replica.entries.get(placeId(at));
  }
  /** The value that the app sees: the servers' state with the unanswered writes. */
  value(place) {
    return this.shown.has(place) ? this.shown.get(place) : this.replica.entries.get(place)?.value;
  }
  /** Reports whether a peer is somebody else. The peer of a tab that this person has closed is not. */
  isOther(peer) {
    const self = this.replica.peers.get(this.self);
    return peer?.peer !== this.self && !(peer?.state === "detached" && isSamePerson(self, peer));
  }
  show(place) {
    this.touch(place);
    const written = this.writer.overlay(place);
    if (written) this.shown.set(place, written.result());
    else this.shown.delete(place);
  }
  /** Notes the published value of a place, before it changes. */
  touch(place) {
    if (!this.dirty.has(place)) this.dirty.set(place, [this.value(place), this.replica.entries.get(place)]);
    this.outdate(place);
  }
  outdate(place) {
    const store2 = storeOf(place);
    this.versions.set(store2, (this.versions.get(store2) ?? 0) + 1);
  }
  /** Runs changes of the state, and tells the listeners once, when the outermost one is over. */
  update(change) {
    this.updating++;
    try {
      change();
    } finally {
      if (!--this.updating) this.publish();
    }
  }
  publish() {
    const changed = [];
    const rewritten = /* @__PURE__ */ new Set();
    for (const [place, [old, entry]] of this.dirty) {
      const fresh = this.value(place);
      const value = reuse(old, fresh);
      if (value !== fresh) {
        if (this.shown.has(place)) this.shown.set(place, value);
        else this.replica.entries.get(place).value = value;
      }
      freeze(value);
      if (value !== old) changed.push(place);
      else if (entry?.rev !== this.replica.entries.get(place)?.rev) rewritten.add(storeOf(place));
      this.outdate(place);
    }
    const touched = [...this.dirty.keys()];
    this.dirty.clear();
    const stores = new Set(changed.map(storeOf));
    for (const p of changed) this.emit(`key ${p}`);
    for (const p of touched) this.emit(`entry ${p}`);
    for (const s of stores) this.emit(`store ${s}`);
    for (const s of rewritten) if (!stores.has(s)) this.emit(`metadata ${s}`);
  }
  /** Waits for something that only comes with a connection. */
  whileConnected(what) {
    if (this.connection.status !== "connected") return Promise.resolve();
    let stop;
    const disconnected = new Promise((done) => stop = this.on("status", done));
    return Promise.race([what, disconnected]).then(stop);
  }
  report(e) {
    if (this.listeners.has("error")) this.emit("error", e);
    else console.error(e);
  }
  // What the connection tells
  rev() {
    return this.complete ? this.receivedRev : void 0;
  }
  welcome(ok, anew) {
    const before2 = this.self;
    this.self = ok.peer;
    this.node = ok.node;
    this.features = ok.features ?? [];
    this.peersVersion++;
    if (ok.peer && ok.ignored?.some((member) => /^(lasting|grace_ms|linger_ms)$/.test(member)))
      this.report(badRequest(`node ${ok.node} is too old for lasting, grace and linger`));
    if (anew && before2) {
      this.detail.newPeer = true;
      this.emit("locks lost");
    }
    if (!ok.stream_resumed) {
      this.complete = false;
      this.inbox.push({ reset: "reconnected" });
    }
    this.holdAll = this.writer.underWay;
    this.lease.connected(this.connection.helloSentAt, ok.grace_ms);
  }
  tick() {
    this.lease.tick();
  }
  sessionLost(e) {
    this.detail.newSession = true;
    this.lease.end();
    this.writer.drop(e);
    this.complete = false;
    this.inbox = [];
    this.holdAll = false;
  }
  status(status, error) {
    if (status === "closed" || !this.connection.resume?.peer) this.lease.end(status === "closed");
    else if (status === "reconnecting") this.lease.disconnected();
    if (status === "closed") this.writer.end(error ?? roomLeft);
    const { detail } = this;
    if (status !== "connecting") this.detail = {};
    this.emit("status", status, { ...detail, ...error && { error } });
    this.writer.flush();
  }
  frame(frame) {
    for (const e of frame.events ?? []) if (e.type === "lock") this.emit("lock received", e);
    this.inbox.push(frame);
    if (frame.reset) this.complete = false;
    if (typeof frame.rev === "number" && !frame.more) {
      this.receivedRev = frame.rev;
      if (frame.snapshot) this.complete = true;
    }
    this.update(() => this.applyFrames());
    if (frame.snapshot && this.complete) {
      this.emit("complete");
      this.writer.flush();
    }
  }
  /** The event of a write arrives just before its answer, and both are applied together. */
  mustWait(frame) {
    if (!this.writer.underWay) return false;
    return this.holdAll || !!frame.events?.some((e) => (e.type === "put" || e.type === "delete") && e.by?.peer === this.self);
  }
  applyFrames() {
    let frame;
    let below = false;
    while ((frame = this.inbox[0]) && !this.mustWait(frame)) {
      this.inbox.shift();
      below = this.apply(frame) || below;
    }
    if (below) this.writer.refresh();
  }
  /** Applies a frame, and reports whether it has changed something below an unanswered write. */
  apply(frame) {
    if (frame.reset) {
      this.snapshot = void 0;
    } else if (frame.snapshot) {
      const next = this.snapshot ?? (this.snapshot = new Replica());
      next.add(frame.snapshot);
      if (frame.more) return false;
      this.snapshot = void 0;
      for (const at of [...this.replica.entries.keys(), ...next.entries.keys()]) this.touch(at);
      this.replica = next;
      this.peersVersion++;
      this.emit("replaced", frame.rev);
      this.emit("peers");
      this.emit("locks");
      this.emit("snapshot");
      return true;
    } else if (frame.ephemeral) {
      for (const m of frame.ephemeral) this.message(m);
    }
    let below = false;
    const events = frame.events ?? [];
    const entriesBefore = events.map((e) => {
      let before2;
      if (e.type === "put" || e.type === "delete") {
        const at = placeId(e);
        before2 = this.replica.entries.get(at);
        this.touch(at);
        below || (below = !!this.writer.overlay(at));
      }
      if (e.type === "peer") this.peersVersion++;
      this.replica.apply(e);
      return before2;
    });
    for (const [i, e] of events.entries()) {
      if (e.type === "message") this.message(e);
      if (e.type === "peer") this.emit("peers", e.state);
      if (e.type === "lock") this.emit("locks", e);
      this.emit("event", e, entriesBefore[i]);
    }
    return below;
  }
  message(m) {
    const peer = m.from.peer && this.replica.peers.get(m.from.peer);
    this.emit(`message ${m.topic}`, m.data, {
      ...m.from,
      ...peer && { name: peer.name, data: peer.data }
    });
  }
};
var storeOf = (place) => place.slice(0, place.indexOf("\0"));

// src/lock.ts
var notInRoom = "this peer is not in the room any more";
var unconfirmed = "the connection was lost for too long";
var gone = "the servers no longer have this grant of the lock";
var longest2 = 24 * 60 * 60 * 1e3;
var Locks = class {
  constructor(core) {
    this.core = core;
    __publicField(this, "turns", /* @__PURE__ */ new Map());
    __publicField(this, "held", /* @__PURE__ */ new Map());
    core.on("locks lost", () => this.loseAll(notInRoom));
    core.on("lease", () => {
      const { status } = core.connection;
      if (core.lease.over) this.loseAll(status === "closed" || core.writer.ended ? notInRoom : unconfirmed);
    });
    core.on("lock received", (e) => {
      const held = this.held.get(placeId(e));
      if (e.state !== "acquired" && e.state !== "queue" && held?.fence === e.fence) held.lose(`the lock was ${e.state}`);
    });
    core.on("replaced", (rev) => {
      for (const [place, held] of this.held) {
        if (held.visible && held.fence <= rev && !this.shows(place, held.fence)) held.lose(gone);
      }
      for (const place of core.replica.locks.keys()) this.releaseStray(place);
    });
    core.on("locks", (e) => e && this.releaseStray(placeId(e)));
  }
  shows(place, fence) {
    return !!this.core.replica.locks.get(place)?.holders.some((h) => h.fence === fence);
  }
  loseAll(why) {
    for (const h of this.held.values()) h.lose(why);
  }
  /** Releases a grant that nobody waits for: the wait was abandoned, or the page was loaded again. */
  releaseStray(place) {
    const { replica, self } = this.core;
    const stray = !this.turns.has(place) && replica.locks.get(place)?.holders.find((h) => h.owner === self);
    if (stray) void this.keepTurn(place, this.release(place, stray.fence));
  }
  async keepTurn(place, turn) {
    this.turns.set(place, turn);
    await turn;
    if (this.turns.get(place) === turn) this.turns.delete(place);
  }
  release(place, fence) {
    const [store2, key] = place.split("\0");
    return this.core.writer.call((tx) => tx.add({ do: "release", store: store2, key, fence }), { deadline: Infinity }).catch(() => void 0);
  }
  async use(at, work, { wait = longest2, signal }) {
    const place = placeId(at);
    const begun = now();
    const before2 = this.turns.get(place);
    let release;
    const turn = new Promise((done) => release = done);
    const turnOver = this.keepTurn(
      place,
      (before2 ?? Promise.resolve()).then(() => turn)
    );
    const stop = new AbortController();
    const abort = () => stop.abort();
    const abortIn = (ms) => wait < longest2 ? setTimeout(abort, ms) : void 0;
    signal?.addEventListener("abort", abort);
    let timer = abortIn(wait);
    const aborted = new Promise((done) => stop.signal.addEventListener("abort", () => done()));
    const { writer } = this.core;
    let grant;
    try {
      if (before2 && !signal?.aborted) await Promise.race([before2, aborted]);
      clearTimeout(timer);
      if (writer.pending && !signal?.aborted) {
        await Promise.race([writer.call(() => void 0, { deadline: wait + 1e3 }).catch(() => void 0), aborted]);
      }
      const left = () => Math.min(longest2, Math.max(0, Math.round(wait - now() + begun)));
      timer = abortIn(left() + 2e3);
      while (!grant) {
        if (signal?.aborted || stop.signal.aborted) throw timeout;
        grant = await this.acquire(at, left(), stop.signal);
      }
    } catch (e) {
      release();
      void turnOver.then(() => this.releaseStray(place));
      throw e;
    } finally {
      clearTimeout(timer);
      signal?.removeEventListener("abort", abort);
    }
    return this.hold(at, grant, stop, work, release);
  }
  /** Asks for a lock. Returns `undefined` if the grant had already ended when it arrived. */
  async acquire(at, wait_ms, signal) {
    const { connection, lease } = this.core;
    const options = { ofPeer: true, stop: { signal, error: timeout } };
    let sentAt = now();
    let visible = true;
    let unsure = false;
    const waiting = () => unsure = true;
    const { fence } = await connection.request({ do: "acquire", ...at, wait_ms }, { ...options, waiting });
    unsure || (unsure = !this.shows(placeId(at), fence));
    while (unsure || !lease.covers(sentAt)) {
      if (signal.aborted) throw timeout;
      sentAt = now();
      try {
        if (!(await connection.request({ do: "validate", ...at, fence }, options)).valid) return void 0;
      } catch (e) {
        if (e.code !== "forbidden") throw e;
        visible = false;
      }
      unsure = false;
    }
    lease.confirm(sentAt);
    return { fence, visible };
  }
  /** Runs the work under a grant, and releases the lock when the work ends or the lock is lost. */
  async hold(at, grant, stop, work, endTurn) {
    const { core } = this;
    const { fence } = grant;
    const place = placeId(at);
    let released;
    const release = () => {
      this.held.delete(place);
      core.lease.drop(place);
      return released ?? (released = this.release(place, fence));
    };
    const lose = (why) => {
      if (released) return;
      const reason = new ConclaveError("stale_fence", why);
      if (!("reason" in stop.signal)) Object.assign(stop.signal, { reason });
      stop.abort(reason);
      void release();
    };
    this.held.set(place, { ...grant, lose });
    core.fences.set(place, fence);
    core.lease.hold(place, { body: { do: "validate", ...at, fence }, invalid: () => lose(gone) });
    if (core.lease.over) lose(unconfirmed);
    try {
      if (stop.signal.aborted) throw stop.signal.reason;
      return await work({ fence, signal: stop.signal });
    } finally {
      core.fences.delete(place);
      await core.whileConnected(release().then(endTurn));
    }
  }
};
var timeout = new ConclaveError("lock_timeout", "the wait for the lock is over");

// src/saved.ts
var item = (room) => `conclave ${room}`;
var before = /* @__PURE__ */ new Map();
function takeStored(room) {
  try {
    const { others = [], ...first } = JSON.parse(sessionStorage.getItem(item(room)));
    sessionStorage.removeItem(item(room));
    return [first, ...others].filter((s) => s.self);
  } catch {
    return [];
  }
}
function store(room, saved, stays) {
  const all = takeStored(room).filter((s) => s.resume?.peer !== saved.resume?.peer);
  const [first, ...others] = stays ? [...all, saved] : all;
  try {
    if (first) sessionStorage.setItem(item(room), JSON.stringify({ ...first, others }));
  } catch {
  }
}
function recall(room, self) {
  const stored = takeStored(room);
  if (stored.length) before.set(room, { count: stored.length, free: stored });
  const { count, free: free2 } = before.get(room) ?? { count: 0, free: [] };
  const take = (user) => {
    const fit = free2.filter((s) => !self.observe && s.self.ref === self.ref && (!user || s.user === user));
    const found2 = fit.find((s) => equal(s.joinedAs, self)) ?? fit.find((s) => [s.self, s.joinedAs ?? s.self].some((was) => was.name === self.name)) ?? // Another name is the same person if an id says so, or if the page had nobody else.
    (self.ref || user || count === 1 ? fit[0] : void 0);
    if (found2) free2.splice(free2.indexOf(found2), 1);
    return found2;
  };
  if (free2.some((s) => s.user !== free2[0].user)) return (token) => take(tokenUser(token));
  const found = take();
  return () => found;
}

// src/page.ts
function watchPage(room, core, self) {
  const { connection, writer } = core;
  if (typeof globalThis.document === "undefined" || !globalThis.addEventListener) return () => void 0;
  const joinedAs = { ...self };
  const save = () => {
    const { resume } = connection;
    const user = core.replica.peers.get(core.self)?.user;
    if (resume?.peer) store(room, { resume, self, joinedAs, user }, !writer.ended);
  };
  const hide = () => {
    writer.hurry(true);
    save();
  };
  const back = () => {
    writer.hurry(false);
    takeStored(room);
    connection.wake();
  };
  const seen = () => document.visibilityState === "visible" && connection.wake();
  const blocked = (e) => {
    if (e.effectiveDirective === "connect-src") connection.trustsProbe = false;
  };
  const stop = new AbortController();
  const { signal } = stop;
  addEventListener("pagehide", hide, { signal });
  addEventListener("pageshow", back, { signal });
  addEventListener("online", connection.wake, { signal });
  addEventListener("offline", connection.offline, { signal });
  document.addEventListener("visibilitychange", seen, { signal });
  document.addEventListener("securitypolicyviolation", blocked, { signal });
  return () => {
    stop.abort();
    save();
  };
}

// src/presence.ts
var topic = "~presence";
var interval = 50;
var Presence = class {
  constructor(core) {
    this.core = core;
    __publicField(this, "values", /* @__PURE__ */ new Map());
    __publicField(this, "list");
    __publicField(this, "own");
    __publicField(this, "timer");
    __publicField(this, "sentAt", -Infinity);
    /** Who needs the own value: everybody, or only these peers. */
    __publicField(this, "audience", []);
    /** The servers have refused the last value. The app is told once, since cursors move all the time. */
    __publicField(this, "forbidden", false);
    core.on(`message ${topic}`, (data, { peer }) => {
      if (!peer || !core.replica.peers.has(peer)) return;
      this.values.set(peer, reuse(this.values.get(peer), data));
      this.changed();
    });
    core.on("peers", () => {
      for (const peer of this.values.keys()) if (!core.replica.peers.has(peer)) this.values.delete(peer);
      const { list } = this;
      const shown = this.shown();
      if (list ? list.size !== shown.size || [...shown.keys()].some((p) => !list.has(p)) : shown.size) this.changed();
    });
    core.on("status", (status) => status === "connected" ? this.send("all") : status === "closed" && this.stop());
    core.on("snapshot", () => this.retry());
    core.on("event", (e) => {
      if (e.type !== "peer") return;
      if (e.peer.peer === core.self) this.retry();
      else if (/^(joined|attached)$/.test(e.state) && !core.features.includes("presence")) {
        if (core.replica.peers.size <= 100) this.send([e.peer.peer]);
      }
    });
  }
  /** The values of the others, by peer. It is the same map until something changes. */
  get others() {
    return this.list ?? (this.list = this.shown());
  }
  shown() {
    return new Map([...this.values].filter(([peer]) => this.core.isOther(this.core.replica.peers.get(peer))));
  }
  changed() {
    this.list = void 0;
    this.core.emit("presence");
  }
  set(value) {
    const own = copy(value, "presence");
    if (equal(own, this.own)) return;
    this.own = own;
    this.send("all");
  }
  retry() {
    if (this.forbidden) this.send("all");
  }
  send(to, pause = this.sentAt + interval - now()) {
    if (this.own === void 0 || this.core.connection.status !== "connected") return;
    this.audience = to === "all" || this.audience === "all" ? "all" : [...this.audience, ...to];
    this.timer ?? (this.timer = setTimeout(() => this.transmit(), Math.max(0, pause)));
  }
  transmit() {
    const { audience, core } = this;
    this.stop();
    this.sentAt = now();
    const to = audience === "all" ? void 0 : { peers: audience };
    core.connection.request({ do: "send", topic, data: this.own, to, ephemeral: true }, { once: true }).then(
      () => this.forbidden = false,
      (e) => {
        if (e.retry === "safe") return this.send(audience, Number(e.details.retry_after_ms ?? 10 * interval));
        if (core.connection.status !== "connected") return;
        if (e.code !== "forbidden" || !this.forbidden) core.report(e);
        this.forbidden || (this.forbidden = e.code === "forbidden");
      }
    );
  }
  stop() {
    clearTimeout(this.timer);
    this.timer = void 0;
    this.audience = [];
  }
};

// src/claim.ts
var free = { mine: false, holder: void 0 };
var Claim = class {
  /** @internal Use `room.claim`. */
  constructor(core, at, attempt) {
    this.core = core;
    this.at = at;
    this.attempt = attempt;
    __publicField(this, "last", free);
    __publicField(this, "recovered", false);
    /** Returns `mine` and `holder`. It is the same object until one of them changes. */
    __publicField(this, "getState", () => {
      const holder = this.holderOf(this.core.entry(this.at));
      const mine = !!holder?.peer && holder.peer === this.core.self;
      const now2 = mine && this.core.lease.over ? free : { mine, holder };
      if (!equal(now2, this.last)) this.last = now2;
      return this.last;
    });
    /**
     * Takes the claim if it is free, or if the same person has it in another page. Resolves to who has it: a lost race is
     * no error. `value` is stored under the key. Default: the token's user, or `true`.
     */
    __publicField(this, "take", (value) => this.attempt(async () => {
      const isEvent = typeof value?.preventDefault === "function";
      const own = value === void 0 || isEvent ? void 0 : copy(value, this.at.key);
      const taken = await this.write((key) => {
        const { self } = this;
        if (!self) throw badRequest("an observer cannot take a claim");
        const mine = key.isBoundTo(self.peer);
        const holder = this.holderOf(key.entry);
        if (key.exists && !mine && !isSamePerson(this.self, holder)) return { mine, holder };
        if (own !== void 0) key.set(own, { bind: true });
        else if (!mine) key.set(key.exists ? key.result() : self.user ?? true, { bind: true });
        return { mine: true, holder: self };
      });
      return taken.mine && (this.core.lease.over || taken.holder?.peer !== this.core.self) ? this.getState() : taken;
    }));
    /** Gives the claim back. Does nothing if this client does not have it. */
    __publicField(this, "release", () => this.write((key) => {
      if (key.isBoundTo(this.core.self)) key.delete();
    }));
    /** Calls the listener soon, and when `mine` or `holder` changes. Returns a function that ends this. */
    __publicField(this, "subscribe", (listener) => {
      let told;
      const tell = () => {
        if (!stops.length) return;
        this.recover();
        if (told === this.getState()) return;
        told = this.last;
        listener(told);
      };
      const stops = [`entry ${placeId(this.at)}`, "peers", "status", "lease"].map((topic2) => this.core.on(topic2, tell));
      queueMicrotask(tell);
      return () => {
        for (const stop of stops.splice(0)) stop();
      };
    });
    const name = `claim ${placeId(at)}`;
    const follow = () => {
      if (core.self && core.entry(at)?.bound_to === core.self) core.lease.hold(name, { body: { do: "locks", ...at } });
      else core.lease.drop(name);
    };
    core.on(`entry ${placeId(at)}`, follow);
    queueMicrotask(follow);
  }
  get mine() {
    return this.getState().mine;
  }
  get holder() {
    return this.getState().holder;
  }
  /**
   * Takes over what this person had in a page that has crashed. It looks only once: later, a holder without a
   * connection may be another tab that is being loaded again.
   */
  recover() {
    if (this.recovered || !this.self) return;
    this.recovered = true;
    const { mine, holder } = this;
    if (mine || holder?.state !== "detached" || !isSamePerson(this.self, holder)) return;
    void this.write((key) => key.isBoundTo(holder.peer, this.core.self) && key.set(key.result(), { bind: true }));
  }
  /** The write is not shown before its answer: both people in a race would see that they have won. */
  write(run) {
    const fence = this.core.fences.get(placeId(this.at));
    return this.core.writer.call((tx) => run(tx.key(this.at, fence)), { optimistic: false });
  }
  get self() {
    return this.core.replica.peers.get(this.core.self ?? "");
  }
  holderOf(entry) {
    if (!entry?.bound_to) return entry && {};
    const { kind: kind2, ...author } = entry.by;
    const peer = entry.bound_to;
    return this.core.replica.peers.get(peer) ?? (author.peer === peer ? author : { peer });
  }
};

// src/store.ts
var DELETE = Symbol.for("conclave.delete");
var Store = class {
  /** @internal */
  constructor(core, locks, storeName, defaults) {
    this.core = core;
    this.locks = locks;
    this.storeName = storeName;
    this.defaults = defaults;
    __publicField(this, "state");
    __publicField(this, "lists", /* @__PURE__ */ new Map());
    __publicField(this, "claims", /* @__PURE__ */ new Map());
  }
  at(key) {
    if (typeof key !== "string" || !key || key.includes("*"))
      throw badRequest(`${JSON.stringify(key)} is not the name of a key`);
    return { store: this.storeName, key };
  }
  /** Returns a value of the local copy, or its default. An equal value always has the same reference. */
  get(key) {
    const { running } = this.core.writer;
    const value = running ? running.peek(this.at(key)) : this.core.value(placeId(this.at(key)));
    return value === void 0 ? this.defaults?.[key] : value;
  }
  /** Returns the whole store as an object, with the defaults. It is the same object until something changes. */
  getState() {
    const { running } = this.core.writer;
    const version = this.core.versions.get(this.storeName) ?? 0;
    if (!running && this.state?.version === version) return this.state.value;
    const state = { ...this.defaults };
    const items = this.list("");
    if (running) {
      for (const key of [...Object.keys(state), ...items.map((i) => i.key)]) this.lazily(state, key, key);
      return state;
    }
    for (const { key, value } of items) put(state, key, value);
    const old = this.state?.value;
    const [keys, before2] = [Object.keys(state), Object.keys(old ?? {})];
    const same = old && keys.length === before2.length && keys.every((k, i) => k === before2[i] && state[k] === old[k]);
    this.state = { version, value: same ? old : state };
    return this.state.value;
  }
  /** `JSON.stringify` writes the state, for example when an app keeps this object in Redux. */
  toJSON() {
    return this.getState();
  }
  /** Returns the entries whose keys begin with a prefix, the oldest first. It is the same list until it changes. */
  entries(prefix) {
    if (this.core.writer.running) {
      return this.list(prefix).map((item2) => this.lazily(item2, "value", item2.key));
    }
    const version = this.core.versions.get(this.storeName) ?? 0;
    const old = this.lists.get(prefix);
    if (old?.version === version) return old.items;
    const before2 = new Map(old?.items.map((i) => [i.key, i]));
    const items = this.list(prefix).map((item2) => {
      const i = before2.get(item2.key);
      return i && i.value === item2.value && i.at === item2.at && equal(i.by, item2.by) ? i : item2;
    });
    const same = old && items.length === old.items.length && items.every((item2, i) => item2 === old.items[i]);
    this.lists.set(prefix, { version, items: same ? old.items : items });
    return same ? old.items : items;
  }
  /** Lists entries. A function of `change` or `transact` gets them as they are before its own call. */
  list(prefix) {
    const { core, storeName: store2 } = this;
    const { entries, byAge } = core.replica;
    const { running } = core.writer;
    const start = placeId({ store: store2, key: prefix });
    return [.../* @__PURE__ */ new Set([...entries.keys(), ...running?.keys.keys() ?? [], ...core.shown.keys()])].filter((place) => place.startsWith(start)).sort(byAge).map((place) => {
      const key = place.slice(store2.length + 1);
      const { by, at } = entries.get(place) ?? { by: { kind: "peer", peer: core.self } };
      return { key, value: running ? running.valueBefore({ store: store2, key }) : core.value(place), by, at };
    }).filter((item2) => item2.value !== void 0);
  }
  /** Gives an object a field with the value of a key. The running transaction depends on the key only if it is read. */
  lazily(holder, field, key) {
    const { writer } = this.core;
    const tx = writer.running;
    const at = { store: this.storeName, key };
    const value = tx.valueBefore(at);
    const get = () => {
      if (writer.running === tx) tx.peek(at);
      return value === void 0 ? this.defaults?.[key] : freeze(value);
    };
    return Object.defineProperty(holder, field, { get, enumerable: true, configurable: true });
  }
  /** Calls the listener soon, and after every change of the key. Returns a function that ends this. */
  subscribe(key, listener) {
    const place = placeId(this.at(key));
    return this.listen(`key ${place}`, () => listener(this.get(key)));
  }
  /**
   * Calls the listener soon, and after every change of the store. If the app uses `entries`, their `by` and `at`
   * count as well.
   */
  subscribeAll(listener) {
    const stops = [
      this.listen(`store ${this.storeName}`, listener),
      this.core.on(`metadata ${this.storeName}`, () => this.lists.size && listener())
    ];
    return () => stops.forEach((stop) => stop());
  }
  listen(topic2, listener) {
    let first = true;
    const call = () => {
      first = false;
      listener();
    };
    const stop = this.core.on(topic2, call);
    queueMicrotask(() => first && call());
    return () => {
      first = false;
      stop();
    };
  }
  /** Writes a value, whatever is there. Use `change` if the new value depends on the old one. */
  set(key, value, options = {}) {
    return this.attempt(async () => {
      const own = copy(value, key);
      checkOptions(options);
      const taken = await this.write(key, (tx) => options.absent && tx.isTaken() || tx.set(own, options), options);
      if (taken) throw keyExists(key);
    });
  }
  /** Deletes a key. */
  delete(key, options) {
    return this.write(key, (tx) => tx.delete(), options);
  }
  /**
   * Changes a value by a function, which changes the draft that it gets or returns another value. Nobody's update is
   * lost: if somebody else has changed what the function has read, it runs again. So it must not have other effects.
   * To delete the key, return `DELETE`.
   */
  change(key, change, options) {
    return this.write(
      key,
      (tx) => {
        const before2 = tx.result();
        const old = tx.get();
        const returned = refusePromise(change(old));
        if (returned === DELETE) return tx.delete(true);
        if (returned === void 0 || returned === old) return;
        if (!equal(before2, tx.result()))
          throw badRequest(`the function has changed ${key} and returned another value; do one of them`);
        if (old != null && returned !== null && kind(old) !== kind(returned)) {
          throw badRequest(
            `the function has returned a value of type ${kind(returned)} for ${key}, which is of type ${kind(old)}; use set`
          );
        }
        tx.assign(returned, true);
      },
      options
    );
  }
  write(key, run, options) {
    return this.attempt(() => {
      const at = this.at(key);
      const fence = this.core.fences.get(placeId(at));
      return this.core.writer.call((tx) => run(tx.key(at, fence)), options);
    });
  }
  /** Every promise that the app gets is an Answer. What is thrown at once becomes its error. */
  attempt(make) {
    return Answer.of(
      (resolve, reject) => void make().then(resolve, reject),
      (e) => this.core.report(e)
    );
  }
  /**
   * Changes several keys together, or none. The function gets a draft of the store and runs again if somebody else has
   * changed what it has read. The promise has what it returned. `tx.set` writes with `bind` or `ttl`.
   */
  transact(change, options) {
    const fences = new Map(this.core.fences);
    return this.attempt(
      () => this.core.writer.call((tx) => {
        const draft = stateDraft(tx, this.storeName, (key) => fences.get(placeId({ store: this.storeName, key })));
        const set = (key, value, how) => {
          const at = this.at(key);
          checkOptions(how);
          tx.key(at, fences.get(placeId(at))).set(copy(value, key), { ...how });
        };
        const result = refusePromise(change(draft, { set }));
        return typeof result === "object" && result !== null ? copy(result) : result;
      }, options)
    );
  }
  /** The claim of a key: only one person has it at a time. This does not take it: `take` does. */
  claim(key) {
    return getOrMake(this.claims, key, () => new Claim(this.core, this.at(key), (make) => this.attempt(make)));
  }
  /**
   * Waits for the lock of a key, runs the function, and releases the lock. Nobody else can write the key meanwhile. The
   * servers keep the lock while this peer is in the room. Do not ask for it again inside of `work`: that would wait for
   * itself.
   */
  lock(key, work, options = {}) {
    return this.attempt(() => this.locks.use(this.at(key), work, options));
  }
  /** Who holds the lock of a key, and how many wait. */
  lockOf(key) {
    return this.core.replica.locks.get(placeId(this.at(key)));
  }
};
function refusePromise(returned) {
  if (typeof returned?.then !== "function") return returned;
  void Promise.resolve(returned).catch(() => void 0);
  throw badRequest("the function that changes the state must not be async, or write elsewhere");
}

// src/room.ts
var Room = class extends Store {
  /** @internal Use `joinRoom` or `openRoom`. */
  constructor(name, options) {
    const servers = serverList(options.servers ?? globalThis.location?.origin);
    const WebSocket = options.WebSocket ?? globalThis.WebSocket;
    if (!WebSocket) throw badRequest("WebSocket: there is none here; pass the class of the package ws");
    checkName(name);
    warnOfUnknown(options);
    const { ref, data, observe, profile, lasting, grace, linger } = options;
    const lifetime = copy({ lasting: lasting || void 0, grace_ms: grace, linger_ms: linger }, "options");
    const self = copy({ name: options.name, ref, data, observe, profile }, "options");
    const defaults = freeze({ __proto__: null, ...copy(options.defaults ?? {}, "defaults") });
    const savedFor = recall(name, self);
    const core = new Core(
      {
        room: name,
        servers,
        WebSocket,
        token: options.token,
        hello: () => ({ ...self, ...lifetime, watch: [{}] }),
        recall: (token) => {
          const saved = savedFor(token);
          if (saved && !equal(saved.self, self)) core.emit("self differs");
          return saved?.resume;
        }
      },
      (at) => at.store === "default" ? defaults[at.key] : void 0
    );
    super(core, new Locks(core), "default", defaults);
    this.name = name;
    __publicField(this, "stores", /* @__PURE__ */ new Map());
    __publicField(this, "people");
    __publicField(this, "presences");
    __publicField(this, "stopPage");
    /** What `hello` says of this peer. */
    __publicField(this, "own");
    /** What the app wants others to see, with the changes that have no answer yet. */
    __publicField(this, "wanted");
    /** Resolves when the first copy of the room is there, and rejects if the servers refuse this client. */
    __publicField(this, "ready");
    this.own = self;
    this.wanted = copy({ name: options.name, ref, data });
    this.presences = new Presence(core);
    this.ready = new Promise((resolve, reject) => {
      core.on("complete", () => resolve(this));
      core.on("status", (s, { error }) => s === "closed" && reject(error ?? roomLeft));
    });
    this.ready.catch(() => void 0);
    this.stopPage = watchPage(name, core, self);
    core.on("self differs", () => this.setSelf({ name: "", data: null, ...this.wanted }).catch(() => void 0));
  }
  /** How the connection is. */
  get status() {
    return this.core.connection.status;
  }
  /** Why there is no connection; `undefined` if there is one, during the first attempt, and after `leave`. */
  get error() {
    return this.core.connection.lastError;
  }
  /** The node that this client is connected to, or was last. */
  get node() {
    return this.core.node;
  }
  /** The newest revision of the cluster that this client knows. */
  get rev() {
    return this.core.receivedRev ?? 0;
  }
  /** The servers' time in milliseconds: for a countdown that ends for all at once, whatever their clocks show. */
  get time() {
    return Math.round(now() + this.core.connection.ahead);
  }
  /** Calls the listener when the status changes, and with each new reason why it is still `connecting`. */
  onStatus(listener) {
    return this.core.on("status", listener);
  }
  /** Gets the errors of writes that nobody waits for. Without a listener they go to `console.error`. */
  onError(listener) {
    return this.core.on("error", listener);
  }
  /** Looks at once whether the connection works. Call it when an app on a phone comes to the front. */
  wake() {
    this.core.connection.wake();
  }
  /** Another store of the room. */
  store(name) {
    return getOrMake(this.stores, name, () => new Store(this.core, this.locks, name));
  }
  /** Everybody in the room, in the order in which they came. It is the same list until something changes. */
  get peers() {
    return this.listPeers().peers;
  }
  /** Everybody else in the room. A disconnected peer of this same person, such as a closed tab, is left out. */
  get others() {
    return this.listPeers().others;
  }
  listPeers() {
    const { peersVersion: version, replica } = this.core;
    if (this.people?.version !== version) {
      const peers = [...replica.peers.values()].sort((a, b) => a.joined_rev - b.joined_rev);
      this.people = { version, peers, others: peers.filter((p) => this.core.isOther(p)) };
    }
    return this.people;
  }
  /** This peer; `undefined` for an observer. */
  get self() {
    return this.core.self === void 0 ? void 0 : this.core.replica.peers.get(this.core.self);
  }
  /** Calls the listener when somebody joins, leaves or changes. */
  onPeers(listener) {
    return this.core.on("peers", listener);
  }
  /** Calls the listener when a lock is taken, released or waited for. */
  onLocks(listener) {
    return this.core.on("locks", listener);
  }
  /** The id of the room's session. An observer has `null` while the room has none. */
  get session() {
    return this.core.replica.session;
  }
  /** The entries of all stores as the servers have them, with version and author, and without unanswered writes. */
  allEntries() {
    const { entries, byAge } = this.core.replica;
    return [...entries.keys()].sort(byAge).map((place) => entries.get(place));
  }
  /** Calls the listener for each event, in the servers' order. A put or delete also has the entry `before` it. */
  onEvent(listener) {
    return this.core.on("event", listener);
  }
  /** Calls the listener when the room gets a whole new copy. The events that lead to it do not come. */
  onSnapshot(listener) {
    return this.core.on("snapshot", listener);
  }
  /** Changes what others see of this peer. */
  setSelf(self) {
    return this.attempt(() => this.changeSelf(self));
  }
  async changeSelf(self) {
    const own = copy(self, "self");
    Object.assign(this.wanted, own);
    await this.ask({ ...own, do: "set_self" });
    Object.assign(this.own, own);
  }
  /**
   * Gives the servers a new token of the same user, for one whose rights have changed. This peer keeps its locks and
   * entries. Returns the role that it has now. Nobody needs a new token to stay.
   */
  auth(token) {
    return this.attempt(async () => {
      if (typeof token !== "string") throw badRequest("token: must be a string");
      const { role } = await this.ask({ do: "auth", token: token.trim() });
      const { tokens: tokens2 } = this.core.connection;
      if (typeof tokens2.source === "string") tokens2.source = token;
      return role;
    });
  }
  /** Sends a request that belongs to this peer, and waits for up to 10 s. */
  async ask(body) {
    const stop = new AbortController();
    const timer = setTimeout(() => stop.abort(), 1e4);
    const error = new ConclaveError("unavailable", "no server has answered in time", "unknown");
    try {
      return await this.core.connection.request(body, { stop: { signal: stop.signal, error } });
    } finally {
      clearTimeout(timer);
    }
  }
  /** Sends a message to everybody in the room, or to some. Messages have one order with all writes. */
  send(topic2, data, { to, echo, ephemeral, ...options } = {}) {
    return this.attempt(async () => {
      checkOptions({ topic: topic2, to, echo });
      const op = { do: "send", topic: topic2, data: copy(data, "data"), to, echo };
      if (ephemeral) this.core.connection.cast({ ...op, ephemeral });
      else await this.core.writer.call((tx) => tx.add(op), options);
    });
  }
  /** Calls the listener for each message with this topic. */
  onMessage(topic2, listener) {
    return this.core.on(`message ${topic2}`, listener);
  }
  /** Shows others a value that changes often, like a cursor. It is not stored, and goes with this peer. */
  setPresence(value) {
    this.presences.set(value);
  }
  /** The presence of the others, by peer. It is the same map until something changes. */
  get presence() {
    return this.presences.others;
  }
  /** Calls the listener when somebody's presence changes. */
  onPresence(listener) {
    return this.core.on("presence", listener);
  }
  /** @internal Stops trying to join. */
  giveUp() {
    const { connection } = this.core;
    connection.close(connection.lastError ?? unreachable(connection.options.servers));
    this.stopPage();
  }
  /** Leaves the room, after the writes that have no answer yet. Nothing of this room runs afterwards. */
  async leave() {
    this.core.writer.ended = roomLeft;
    await this.core.whileConnected(this.core.writer.idle());
    this.core.lease.end(true);
    this.stopPage();
    await this.core.connection.leave();
  }
};
function warnOfUnknown(options) {
  const known = "servers, token, name, ref, data, observe, profile, lasting, grace, linger, timeout, defaults, WebSocket";
  for (const option of Object.keys(options)) {
    if (!known.split(", ").includes(option))
      console.warn(`Conclave ignores the option ${JSON.stringify(option)}. A room has: ${known}`);
  }
}
function checkName(name) {
  const refuse = (why) => badRequest(`${JSON.stringify(name)} is not the name of a room: ${why}`);
  if (typeof name !== "string" || /^\.{0,2}$|\*|[^ -~\u00a0-\uffff]/.test(name) || byteLength(name) > 256) {
    throw refuse("1 to 256 bytes without control characters and *, and not . or ..");
  }
  try {
    encodeURIComponent(name);
  } catch {
    throw refuse("it has half of a character, as when a text is cut inside an emoji");
  }
}
async function joinRoom(name, options) {
  const room = new Room(name, options);
  const { timeout: timeout2 = 1e4 } = options;
  const timer = timeout2 < 2 ** 31 && setTimeout(() => room.giveUp(), timeout2);
  try {
    return await room.ready;
  } finally {
    if (timer) clearTimeout(timer);
  }
}
var openRoom = (name, options) => new Room(name, options);
export {
  ConclaveError,
  DELETE,
  exactNumber,
  joinRoom,
  openRoom,
  parse as parseJSON,
  tokenUser
};
