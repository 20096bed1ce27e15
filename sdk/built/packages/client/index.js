// src/errors.ts
var ConclaveError = class extends Error {
  constructor(code, message, retry = "never", details = {}) {
    super(message);
    this.code = code;
    this.retry = retry;
    this.details = details;
    this.name = "ConclaveError";
  }
};
function fromWire({ code, message = code, retry, details }) {
  if (code === "limit_exceeded" && details?.max) {
    message += ` (${details.actual ? `${details.actual}, ` : ""}at most ${details.max})`;
  }
  if (code === "forbidden" && details?.key) message += ` (key ${JSON.stringify(details.key)})`;
  if (message.startsWith("do: unknown verb")) message = `the node is too old; upgrade the cluster (${message})`;
  return new ConclaveError(code, message, retry, details);
}
var badRequest = (message) => new ConclaveError("bad_request", message);
var roomLeft = new ConclaveError("unavailable", "the room was left");
var sessionEnded = new ConclaveError("session_ended", "the session of the room has ended");
var isHiddenConflict = (e) => e.code === "conflict" && !!e.details.exists && e.details.rev === 0;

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

// src/ask.ts
async function ask(core, body) {
  const stop = new AbortController();
  const timer = setTimeout(() => stop.abort(), 1e4);
  const error = new ConclaveError("unavailable", "no server has responded in time", "unknown");
  try {
    return await core.c.request(body, { stop: { signal: stop.signal, error } });
  } finally {
    clearTimeout(timer);
  }
}
async function askInOrder(core, body) {
  checkOptions(body);
  await core.e.call(() => void 0);
  return ask(core, body);
}
async function askAsWrite(core, body) {
  checkOptions(body);
  let response;
  const request = () => (response = ask(core, body)).catch(() => void 0);
  await core.e.call(() => void 0, {}, { request });
  await response;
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

// src/liveness.ts
var minPatience = 400;
var maxPatience = 3e3;
var pingTimeout = 5e3;
var movesForgotten = 6e4;
var Liveness = class {
  constructor(watched) {
    this.Ca = watched;
    /** The servers send a frame at least so often. */
    this.gb = 0;
    this.hb = 0;
    /** Finite from a ping until the next frame. */
    this.G = Infinity;
    this.T = Infinity;
    /** Without a connection, no time is early enough to set the timer. */
    this.ga = -Infinity;
    this.Wb = 0;
    this.Xb = -Infinity;
  }
  /** Reports whether frames have kept arriving. */
  get jb() {
    return now() - this.hb < 1.25 * this.gb;
  }
  get Yb() {
    return now() < this.Xb + movesForgotten ? this.Wb : 0;
  }
  /** It doubles with each move, because a large frame on a slow link looks like silence on every socket. */
  get kb() {
    return Math.min(maxPatience, Math.max(minPatience, 4 * this.Ca.U()) * 2 ** this.Yb);
  }
  lb(pingEvery) {
    this.gb = pingEvery;
    this.ga = Infinity;
    this.Zb();
  }
  mb() {
    this._b();
    this.ga = -Infinity;
    clearTimeout(this.p);
  }
  _b() {
    this.hb = now();
    this.G = this.T = Infinity;
    this.ib?.();
    this.ib = void 0;
  }
  /** A request has been sent. */
  Zb() {
    this.Da(now() + this.kb);
  }
  /** Sends a ping unless one is under way, and gives up if nothing arrives within the timeout. */
  ha(timeout2) {
    const leavesAt = now() + this.Ca.nb();
    if (this.G === Infinity) {
      this.T = leavesAt + this.kb;
      this.Ca.Vc();
    }
    this.G = Math.min(this.G, leavesAt + timeout2);
    this.Da(Math.min(this.T, this.G));
  }
  Wc() {
    this.Wb = this.Yb + 1;
    this.Xb = now();
  }
  Da(time) {
    if (time >= this.ga) return;
    clearTimeout(this.p);
    this.ga = time;
    this.p = setTimeout(() => this.s(), Math.ceil(time - now()));
  }
  s() {
    const { hb: heardAt, Ca: watched } = this;
    const time = now();
    this.ga = Infinity;
    if (time >= this.G) return watched.giveUp();
    if (time >= this.T) {
      this.T = Infinity;
      this.ib = watched.Xc();
    }
    if (this.G < Infinity) return this.Da(Math.min(this.T, this.G));
    const pingAt = Math.min(Math.max(heardAt, watched.ob()) + this.kb, heardAt + this.gb + 1e3);
    if (time >= pingAt) this.ha(pingTimeout);
    else this.Da(pingAt);
  }
};

// src/race.ts
var givenUp = 4e3;
var headStart = 1e3;
function race(count, open, won, failed2) {
  const opening = /* @__PURE__ */ new Set();
  let tried = 0;
  let timer;
  const cancel = () => {
    clearTimeout(timer);
    for (const socket of opening) if (opening.delete(socket)) socket.close(givenUp);
  };
  const tryNext = () => {
    clearTimeout(timer);
    if (tried === count) return;
    const index = tried++;
    let socket;
    try {
      socket = open(index);
    } catch (e) {
      cancel();
      return failed2(e);
    }
    opening.add(socket);
    timer = setTimeout(tryNext, headStart);
    socket.onerror = () => void 0;
    socket.onopen = () => {
      if (!opening.delete(socket)) return socket.close(givenUp);
      cancel();
      won(socket, index);
    };
    socket.onclose = () => {
      if (!opening.delete(socket)) return;
      if (opening.size) return tryNext();
      cancel();
      failed2();
    };
  };
  tryNext();
  return cancel;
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
  let error = unavailable(`the server or its proxy responds: ${said}`);
  if (problem?.details?.field === "upgrade") {
    error = unavailable(
      `the server responds, but no WebSocket gets through. A proxy must pass on the headers Upgrade and Connection. Without them the server says: ${said}`
    );
  } else if (problem?.retry === "never" && problem.code !== "unauthenticated") {
    error = fromWire({ ...problem, message: problem.detail });
  }
  return { answers: answer.status < 500, error };
}

// src/requests.ts
var slowest = 8;
var fastest = 512;
var Requests = class {
  constructor(line) {
    this.z = line;
    this.$b = 0;
    /** How fast the last transaction has reached the server. */
    this.Ea = slowest;
    this.t = /* @__PURE__ */ new Set();
  }
  pb() {
    return ++this.$b;
  }
  /** Sends a request. If the connection breaks before the response, the next one repeats it under its id. */
  add(body, options = {}) {
    return new Promise((resolve, reject) => {
      const r = { ...options, body, D: 0, resolve, reject };
      const { stop } = options;
      this.t.add(r);
      if (this.z.Ga()) this.ia(r);
      const abandon = () => {
        if (!this.t.delete(r)) return;
        reject(stop.error);
        if (r.l && body.do === "acquire")
          this.add({ do: "cancel", request: r.l.id }, { ofPeer: true }).catch(() => void 0);
      };
      stop?.signal.addEventListener("abort", abandon, { once: true });
    });
  }
  /** Sends something that is lost if there is no connection. */
  qb(body) {
    if (this.z.Ga()) this.A(JSON.stringify({ id: this.pb(), ...body }), (e) => this.z.m(e));
  }
  /** Sends all open requests over a new socket. */
  Yc() {
    this.Fa = void 0;
    this.Ea = slowest;
    for (const r of [...this.t]) this.ia(r);
  }
  ia(r) {
    if (r.l) r.l.repeats++;
    else {
      const id = this.pb();
      r.l = { id, text: JSON.stringify({ id, ...r.body }), repeats: 0 };
      r.numbered?.(id);
    }
    r.D = now();
    this.A(r.l.text, (e) => this.t.delete(r) && r.reject(e));
  }
  /** Sends a frame, unless it is so large that the servers would end the connection. */
  A(text, refuse) {
    if (byteLength(text) > 2 << 20) refuse(new ConclaveError("limit_exceeded", "a request can have at most 2 MiB"));
    else this.z.send(text);
  }
  /** Takes a frame that has an id. */
  Zc(frame) {
    var _a;
    const r = [...this.t].find((r2) => r2.l?.id === frame.id);
    if (!r) {
      if (frame.error && /^(bad|limit|forb)/.test(frame.error.code)) this.z.m(fromWire(frame.error));
    } else if (frame.waiting) {
      r.D = Infinity;
      r.waiting?.();
    } else if (frame.error) {
      const e = fromWire(frame.error);
      this.ja(r, e);
      if (e.code !== "unavailable" || r.once || !this.z.Ga()) return;
      this[_a = "Fa"] ?? (this[_a] = this.$b);
      if (frame.id > this.Fa) this.z.ac(e, 0);
    } else {
      if (!r.once) this.Fa = void 0;
      if (r.body.do === "txn")
        this.Ea = Math.min(fastest, Math.max(slowest, r.l.text.length / (now() - r.D + 1)));
      this.t.delete(r);
      r.resolve(frame.ok);
    }
  }
  ja(r, e) {
    const { repeats } = r.l;
    const wait = Number(e.details.retry_after_ms ?? 0);
    const undecided = e.retry === "safe" ? repeats > 0 : e.retry === "unknown" && e.code === "unknown_outcome";
    if (undecided && !r.once) return this.z.ac(e, wait + Math.random() * Math.min(2e3, 50 * 2 ** repeats));
    if (e.retry === "safe" && !r.once && r.body.do !== "txn") {
      r.l = void 0;
      r.D = Infinity;
      const again = () => this.z.Ga() && this.t.has(r) && !r.l && this.ia(r);
      return this.z.ka(again, (50 + wait) * (1 + Math.random()));
    }
    this.t.delete(r);
    const isShutOut = e.code === "forbidden" && (e.details.action === "join" || e.details.reason === "barred");
    r.reject(repeats && r.body.do === "txn" && isShutOut ? mayBeApplied(e) : e);
  }
  /** Returns when the oldest request that should have a response was sent. */
  ob() {
    return [...this.t].reduce((oldest, r) => Math.min(oldest, r.D), Infinity);
  }
  /** Returns how long a transaction of several writes may be: what the link carries in two seconds. */
  rb() {
    return 2e3 * this.Ea;
  }
  /** Returns for how long a ping may have to wait behind the requests, even if the link has become half as fast. */
  nb() {
    const length = [...this.t].reduce((sum, r) => sum + (r.l && r.D < Infinity ? r.l.text.length : 0), 0);
    return Math.min(3e4, Math.floor(length / Math.max(slowest, this.Ea / 2)));
  }
  o(which, e) {
    for (const r of this.t) {
      if (which(r) && this.t.delete(r)) r.reject(e);
    }
  }
};
var mayBeApplied = (e) => new ConclaveError(e.code, e.message, "unknown", e.details);

// src/token.ts
var longest = 3e4;
var failed = (why) => new ConclaveError("unauthenticated", `the app's token function has failed: ${why}`, "safe");
var Tokens = class {
  constructor(source) {
    this.Ha = source;
    /** A peer resumes by its key alone, but not in a page that was loaded again: another user may sit there now. */
    this.la = true;
    /** The servers have refused a token of the app's function. It gets one more chance. */
    this.sb = false;
    /** The function may never return anything: this is a mistake in the app, and no passing failure. */
    this.bc = false;
  }
  /** Returns the token for a `hello`. It rejects with the retry `safe` if the function should be called again. */
  async get(resumes) {
    var _a;
    const { Ha: source } = this;
    let token = source;
    if (typeof source === "function") {
      if (resumes && !this.la) return void 0;
      try {
        token = await (this.N = Promise.race(this.N ? [this.N, source()] : [source()]));
      } catch (e) {
        throw failed(e);
      } finally {
        this.N = void 0;
      }
      this[_a = "bc"] || (this[_a] = token != null);
      if (typeof token === "object" || typeof token === "string" && token.length > longest) return void 0;
    }
    if (token != null && typeof token !== "string") throw badRequest("token: must be a string");
    return token?.trim();
  }
  _c() {
    this.la = this.sb = false;
  }
  /** Returns what a refusal as `unauthenticated` means, or `undefined` if a fresh token should be tried at once. */
  ja(e) {
    if (typeof this.Ha !== "function") return e;
    if (this.la && this.bc && /^(missing|malformed)$/.test(String(e.details.reason))) {
      return Object.assign(failed(`its result is not a token (${e.message})`), { details: e.details });
    }
    if (this.sb) return e;
    this.sb = this.la;
    this.la = true;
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
var agent = "js/0.6.0";
var sleepGap = 3e3;
var pingTimeout2 = 2e3;
var helloTimeout = 1e4;
var firstHelloTimeout = 5e3;
var Connection = class {
  constructor(options, handler) {
    this.options = options;
    this.I = handler;
    this.status = "connecting";
    this.client = randomId();
    /** When the last `hello` was sent. */
    this.tb = 0;
    /** How far the servers' clock is ahead of `now`. */
    this.Ia = Date.now() - now();
    /** The round trip of the sample that `ahead` comes from. It is wrong by up to half of that. */
    this.U = Infinity;
    this.na = 0;
    /** The attempts since a socket has last opened. */
    this.Ka = 0;
    /** False if ordinary requests are blocked here, so that their failure says nothing about sockets. */
    this.cc = true;
    this.dc = now();
    this.ub = /* @__PURE__ */ new Set();
    this.Ma = false;
    /** The browser says that the network is gone. The socket would stay silent for a long time. */
    this.fd = () => {
      if (this.status === "connected") this.oa(1006, "the browser is offline");
    };
    /** Looks whether the connection still works, now: after a sleep, or when the network is back. */
    this.wake = () => {
      const { status } = this;
      if (status === "connected") this.H.ha(pingTimeout2);
      else if (status === "reconnecting" ? !this.O && !this.Ja : status === "connecting" && this.gd)
        this.wb();
    };
    this.ma = new Tokens(options.token);
    this.q = new Requests({
      Ga: () => this.status === "connected",
      send: (text) => this.send(text),
      ac: (e, pause) => this.Ma || this.retry(e, pause),
      ka: (f, ms) => this.ka(f, ms),
      m: (e) => handler.m(e)
    });
    this.H = new Liveness({
      U: () => this.U,
      ob: () => this.q.ob(),
      nb: () => this.q.nb(),
      Vc: () => this.fc(0),
      Xc: () => this.race(this.V + 1, (socket) => this.$c(socket)),
      giveUp: () => this.oa()
    });
    this.V = Math.floor(Math.random() * options.servers.length);
    this.ec = setInterval(() => this.s(), 1e3);
    queueMicrotask(() => void this.Na());
  }
  /** Sends a request. If the connection breaks before the answer, the next one sends it again under its id. */
  request(body, options = {}) {
    if (this.status === "closed" || options.once && this.status !== "connected")
      return Promise.reject(this.P ?? roomLeft);
    return this.q.add(body, options);
  }
  /** Sends something that is lost if there is no connection. */
  qb(body) {
    this.q.qb(body);
  }
  /** Reports whether frames have kept arriving. The servers send one at least once per ping interval. */
  get jb() {
    return this.status === "connected" && this.H.jb;
  }
  send(text) {
    const { O: socket } = this;
    this.H.Zb();
    try {
      socket?.send(text);
    } catch {
      queueMicrotask(() => this.O === socket && this.oa());
    }
  }
  gc(server) {
    const { room, servers } = this.options;
    return `${servers[server % servers.length]}/v1/rooms/${encodeURIComponent(room)}/socket`;
  }
  /** Makes an attempt with the next server, or with a socket that is already open. */
  async Na(opened) {
    if (this.status === "closed") return;
    const { options } = this;
    const { servers } = options;
    if (opened) this.hc(opened);
    else this.V++;
    const url = this.gc(this.V);
    this.h = new AbortController();
    const { signal } = this.h;
    let found = { answers: true, error: unreachable(servers) };
    if (this.Ka >= 3) {
      const stop = new AbortController();
      signal.addEventListener("abort", () => stop.abort());
      this.after(helloTimeout, () => stop.abort());
      found = await probe(url, servers, stop.signal);
      if (signal.aborted) return;
      if (found.error.retry === "never" && this.status === "connecting") return this.close(found.error);
    }
    const tries = ++this.Ka;
    if (!found.answers && this.cc && tries !== 7 && tries % 16) return this.retry(found.error);
    let token;
    const failed2 = (e) => {
      this.Ka--;
      return e.retry === "safe" ? this.retry(e) : this.close(e);
    };
    this.after(helloTimeout, () => failed2(unavailable("the app's token function has not returned")));
    try {
      token = await this.ma.get(!!this.resume?.key);
    } catch (e) {
      return signal.aborted || failed2(e);
    }
    if (signal.aborted) return;
    this.resume ?? (this.resume = options.recall?.(token));
    options.recall = void 0;
    if (opened) return this.ic(token);
    this.after(helloTimeout, () => this.retry(found.error));
    const endRace = this.race(
      this.V,
      (socket) => {
        this.hc(socket);
        this.ic(token);
      },
      (e) => e ? this.close(badRequest(`cannot connect to ${url}: ${e}`)) : this.retry(found.error)
    );
    if (!signal.aborted) this.Ja = endRace;
  }
  /** Opens a socket to this server or a later one, which becomes the present server. */
  race(first, won, failed2 = (_) => {
  }) {
    const { servers, WebSocket } = this.options;
    const open = (index) => new WebSocket(this.gc(first + index).replace(/^http/, "ws"));
    const opened = (socket, index) => {
      this.V = first + index;
      won(socket);
    };
    return race(servers.length, open, opened, failed2);
  }
  /** Goes on with a socket that has opened while the present one was silent. */
  $c(socket) {
    if (this.Ma) return socket.close(givenUp);
    this.H.Wc();
    this.o();
    void this.Na(socket);
    this.jc(unavailable("the server has stopped responding"));
  }
  ic(token) {
    const { options, client, resume } = this;
    this.after(this.na ? helloTimeout : firstHelloTimeout, () => this.oa());
    this.Ka = 0;
    this.hello ?? (this.hello = { id: this.q.pb(), ...resume && { resume: { ...resume, rev: this.I.rev() } } });
    this.tb = now();
    this.send(JSON.stringify({ do: "hello", v: 1, agent, client, ...options.hello(), ...this.hello, token }));
  }
  hc(socket) {
    this.O = socket;
    const isCurrent = () => this.O === socket;
    socket.onmessage = (e) => {
      if (!isCurrent()) return;
      this.I.vb();
      this.H._b();
      try {
        const frame = parse(String(e.data));
        if (frame.id === void 0) this.I.ad(frame);
        else if (frame.id === this.hello?.id) this.bd(frame);
        else this.q.Zc(frame);
      } catch (e2) {
        this.retry(unavailable(`the server has sent something that is not a frame of Conclave: ${e2}`));
      }
    };
    socket.onclose = (e) => isCurrent() && this.oa(e.code, e.reason);
  }
  /** Sets the timer for the present step of connecting: its time limit, or the pause before the next attempt. */
  after(ms, f) {
    clearTimeout(this.La);
    this.La = setTimeout(f, ms);
  }
  bd(frame) {
    clearTimeout(this.La);
    if (frame.error) return this.cd(fromWire(frame.error));
    this.hello = void 0;
    this.ma._c();
    const ok = frame.ok;
    const anew = !ok.peer_resumed;
    if (anew && this.status !== "connecting") {
      this.q.o((r) => r.ofPeer, new ConclaveError("lock_timeout", "this peer was away for too long"));
    }
    const asPeer = ok.peer && { peer: ok.peer, key: ok.resume_key ?? this.resume?.key };
    this.resume = ok.session ? { session: ok.session, ...asPeer } : void 0;
    this.H.lb(ok.ping_ms ?? 2e4);
    this.na = 0;
    this.P = void 0;
    this.status = "connected";
    this.q.Yc();
    this.kc(ok.now, this.tb, 5);
    this.I.dd(ok, anew);
    this.I.status("connected");
  }
  /** Sets the clock by the fastest response. While all are slow, it asks up to `more` times again. */
  kc(time, sentAt, more) {
    if (!time) return;
    const took = now() - sentAt;
    const most = Date.parse(time) - sentAt;
    if (most - took > this.Ia || most < this.Ia || took < this.U) {
      this.U = took;
      this.Ia = most - took / 2;
    }
    if (more && this.U > 250) this.fc(more - 1);
  }
  fc(more) {
    const sentAt = now();
    this.request({ do: "ping" }, { once: true }).then(
      (ok) => this.kc(ok.now, sentAt, more),
      () => void 0
    );
  }
  cd(e) {
    const { resume } = this.hello;
    if (e.retry === "never" && e.code !== "unauthenticated") this.hello = void 0;
    if (resume && (e.code === "session_ended" || e.code === "forbidden" && e.details.reason !== "barred")) {
      this.resume = void 0;
      this.q.o(() => true, sessionEnded);
      this.I.ed(sessionEnded);
      return this.wb();
    }
    const error = e.code === "unauthenticated" ? this.ma.ja(e) : e;
    if (!error) return this.wb();
    const mayBeBack = e.details.action === "call" && !resume && this.na < 7;
    return error.retry === "never" && !mayBeBack ? this.close(error) : this.retry(error);
  }
  /** The connection is lost, or could not be made. Codes from 4100 on say that it would be again. */
  oa(code = 1006, reason = "") {
    if (this.status === "closed" || this.Ma) return;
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
    this.o();
    if (this.status === "closed") return;
    const pause = this.na++ ? Math.min(3300, 50 * 2 ** this.na) * (0.5 + Math.random()) : Math.random() * 50;
    this.after(Math.max(pause, atLeast), () => void this.Na());
    this.jc(e);
  }
  /** Tells the room that the connection is lost, or a new reason why there has been none yet. */
  jc(e) {
    const isNew = this.status === "connected" || this.status === "connecting" && e.message !== this.P?.message;
    this.P = e;
    if (this.status === "connected") this.status = "reconnecting";
    this.q.o((r) => r.once, unavailable(e.message));
    if (isNew) this.I.status(this.status, e);
  }
  o(code = givenUp) {
    const { O: socket } = this;
    this.O = void 0;
    this.H.mb();
    this.Ja?.();
    this.Ja = void 0;
    this.h?.abort();
    clearTimeout(this.La);
    socket?.close(code);
  }
  wb() {
    this.o();
    void this.Na();
  }
  /** One attempt to connect has failed, and the next has not begun. */
  get gd() {
    return !!this.h?.signal.aborted;
  }
  s() {
    const time = now();
    const slept2 = time > this.dc + sleepGap;
    this.dc = time;
    if (slept2 && this.status === "connected") this.wake();
  }
  /** Calls a function later, unless the connection is closed before. */
  ka(f, ms) {
    const timer = setTimeout(() => {
      this.ub.delete(timer);
      f();
    }, ms);
    this.ub.add(timer);
  }
  /** Leaves the room. The servers remove the peer at once. */
  async leave() {
    this.Ma = true;
    if (this.status === "connected") {
      const left = this.request({ do: "leave" }).catch(() => void 0);
      await Promise.race([left, new Promise((done) => this.ka(done, 1e3))]);
    }
    this.close();
  }
  /** Ends the connection for good. Without an error, the app has left. */
  close(error) {
    if (this.status === "closed") return;
    this.status = "closed";
    clearInterval(this.ec);
    this.ub.forEach(clearTimeout);
    this.o(1e3);
    this.P = error;
    this.q.o(() => true, error ?? roomLeft);
    this.I.status("closed", error);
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
    this.pa = /* @__PURE__ */ new Map();
  }
  d(topic, f) {
    const set = getOrMake(this.pa, topic, () => /* @__PURE__ */ new Set());
    set.add(f);
    return () => {
      set.delete(f);
      if (!set.size && this.pa.get(topic) === set) this.pa.delete(topic);
    };
  }
  g(topic, ...args) {
    for (const f of [...this.pa.get(topic) ?? []]) {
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
    this.c = connection;
    this.x = changed;
    this.kd = isDetached;
    /** The lease has run out, and the listeners know. Others may have what this peer had. */
    this.W = false;
    this.grace = 15e3;
    this.u = 0;
    this.Oa = -Infinity;
    this.xb = -Infinity;
    this.qa = Infinity;
    this.X = /* @__PURE__ */ new Map();
    this.B = false;
  }
  /** Probes cannot keep up with a grace period below a second. Such a lease ends when the connection does. */
  get Pa() {
    return this.grace < 1e3 ? 3e3 : this.grace * 0.9;
  }
  /** Reports whether the peer must assume that it has lost its locks and claims. */
  get Y() {
    return this.W || now() >= this.u && !this.hd;
  }
  /**
   * No probe has failed: none was sent, because nothing was held, or because a hidden tab's timers are throttled. The
   * page has kept receiving frames, so it was not frozen. It may ask the servers before it gives up.
   */
  get hd() {
    return this.xb <= this.Oa && this.c.jb;
  }
  /** Reports whether a request that was sent at this time says enough about the present. */
  jd(sentAt) {
    return now() - sentAt < this.Pa / 2;
  }
  Qa(name, probe2) {
    this.X.set(name, probe2);
    this.s();
  }
  o(name) {
    if (this.X.delete(name)) this.s();
  }
  /** The servers have served a request of this peer, which was sent at this time or later. */
  Ra(sentAt) {
    if (this.B || sentAt <= this.Oa || this.kd()) return;
    this.Oa = sentAt;
    this.u = Math.max(this.u, sentAt + this.Pa);
    this.yb(this.W && now() >= this.u);
    this.s();
  }
  /** The servers have welcomed this peer. What it holds may have been taken meanwhile, so it asks at once. */
  lb(helloSentAt, grace = this.grace) {
    this.grace = grace;
    if (!this.W || !this.X.size) this.Ra(helloSentAt);
    this.lc();
    this.s();
  }
  mb() {
    this.u = Math.min(this.u, now() + this.grace);
    this.s();
  }
  /** Ends the lease now, because this client is no longer the peer that had it. With `forGood` it is never renewed. */
  end(forGood = false) {
    var _a;
    this[_a = "B"] || (this[_a] = forGood);
    this.u = 0;
    this.yb(true);
    this.s();
  }
  /** Frames arrive on time even where timers do not. */
  vb() {
    if (now() >= this.qa) this.s();
  }
  s() {
    clearTimeout(this.p);
    this.qa = Infinity;
    if (this.B || !this.X.size) return;
    const time = now();
    if (this.Y) this.yb(true);
    else if (time >= this.u) this.u = time + Math.min(2e3, this.Pa);
    const askAt = () => Math.max(this.xb, this.Oa) + this.Pa / 3;
    if (time >= askAt()) this.lc();
    this.qa = Math.min(this.W ? Infinity : this.u, askAt() > time ? askAt() : Infinity);
    clearTimeout(this.p);
    if (this.qa < Infinity && !this.B) this.p = setTimeout(() => this.s(), this.qa - time);
  }
  lc() {
    if (this.c.status !== "connected" || !this.X.size) return;
    const sentAt = this.xb = now();
    for (const probe2 of this.X.values()) {
      this.ha(probe2.body, { once: true }).then(
        (valid) => {
          if (!valid) probe2.invalid?.();
          this.Ra(sentAt);
        },
        () => void 0
        // only a response confirms the lease
      );
    }
  }
  /**
   * Sends a probe, and resolves to false if its grant is over. Earlier servers validate a grant only for those who may
   * read its key. Then it calls `unreadable`, and asks with a renewal.
   */
  async ha(body, options, unreadable) {
    try {
      const ok = await this.c.request(body, options);
      return !("valid" in ok) || ok.valid;
    } catch (e) {
      if (e.code !== "forbidden" || body.do !== "validate") throw e;
    }
    unreadable?.();
    try {
      return !!await this.c.request({ ...body, do: "renew" }, options);
    } catch (e) {
      if (e.code !== "not_holder") throw e;
      return false;
    }
  }
  yb(lapsed) {
    if (lapsed === this.W) return;
    this.W = lapsed;
    this.x();
  }
};

// src/delta.ts
function patched(old, delta) {
  if (Array.isArray(delta)) {
    if (delta.length < 2) return delta[0];
    return delta.flatMap((items, i) => i % 3 === 2 ? [...old.slice(delta[i - 2], delta[i - 1]), ...items] : []);
  }
  const next = Array.isArray(old) ? [...old] : { ...old };
  for (const field of Object.keys(delta)) {
    const value = patched(next[field], delta[field]);
    if (value === void 0) delete next[field];
    else put(next, field, value);
  }
  return next;
}

// src/replica.ts
var isSamePerson = (a, b) => a?.user ? a.user === b?.user : !!a?.ref && a.ref === b?.ref;
var none = [];
var keptMessage = ({ id, data, from, name, at }) => freeze({ id, data, from: { ...from, name }, at });
var Replica = class {
  constructor() {
    this.session = null;
    this.entries = /* @__PURE__ */ new Map();
    this.peers = /* @__PURE__ */ new Map();
    this.locks = /* @__PURE__ */ new Map();
    /** The kept messages by topic, oldest first. An event replaces the list that it changes. */
    this.J = /* @__PURE__ */ new Map();
    /** The topics whose lists may lack older messages. */
    this.Q = /* @__PURE__ */ new Map();
    /**
     * Orders places by the creation of their entries. A snapshot does not tell the order within one revision, so there
     * the name decides, for everybody. Places without an entry come last, and keep their order.
     */
    this.mc = (a, b) => {
      const [x, y] = [this.entries.get(a), this.entries.get(b)];
      return x && y ? x.created_rev - y.created_rev || (a < b ? -1 : 1) : Number(!x) - Number(!y);
    };
  }
  /** Adds a page of a snapshot. */
  add(page) {
    this.session = page.session;
    for (const [store2, entries] of Object.entries(page.stores)) {
      for (const e of entries) this.entries.set(`${store2}\0${e.key}`, Object.assign(e, { type: "put", store: store2 }));
    }
    for (const p of page.peers) this.peers.set(p.peer, p);
    for (const m of page.messages ?? []) getOrMake(this.J, m.topic, () => []).push(keptMessage(m));
    for (const l of page.locks) {
      this.locks.set(`${l.store}\0${l.key}`, {
        holders: l.holders,
        waiting: l.queue.length,
        next: l.queue.slice(0, 10).map((w) => w.owner)
      });
    }
  }
  /** Notes which topics of a complete snapshot the servers may have cut to their last messages. */
  ld(last2) {
    for (const [topic, list] of this.J) if (list.length === last2) this.Q.set(topic, { before: list[0].id });
  }
  zb(e) {
    const at = "key" in e ? `${e.store}\0${e.key}` : "";
    switch (e.type) {
      case "put":
        return this.md(at, e);
      case "message":
        return void (e.id && this.J.set(e.topic, [...this.Sa(e.topic), keptMessage(e)]));
      case "message_deleted":
        this.Q.get(e.topic)?.deleted?.add(e.id);
        return void this.J.set(e.topic, this.Sa(e.topic).filter((m) => m.id !== e.id));
      case "delete":
        return void this.entries.delete(at);
      case "lock":
        return this.nd(at, e);
      case "session":
        this.J.clear();
        this.Q.clear();
        return void (this.session = e.state === "started" ? e.session : null);
      case "peer":
        if (e.state === "left") this.peers.delete(e.peer.peer);
        else this.peers.set(e.peer.peer, e.peer);
    }
  }
  /** Listeners get the same event afterwards, so they always see the whole value. */
  md(at, e) {
    if (e.delta) {
      e.value = patched(this.entries.get(at).value, e.delta);
      delete e.delta;
    }
    this.entries.set(at, e);
  }
  Sa(topic) {
    return this.J.get(topic) ?? none;
  }
  nd(at, e) {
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
    this.C = own;
    this.name = name;
    this.value = copy(own, name);
    this.before = copy(own, name);
  }
  /** The function is over: what it has changed counts, and what it still holds is cut off. */
  E() {
    const own = copy(this.C, this.name);
    const changed = !equal(own, this.before);
    if (changed && !equal(this.value, this.before)) {
      throw badRequest(`${this.name} was changed both in the draft and outside`);
    }
    this.value = changed ? own : copy(this.value, this.name);
    this.C = this.before = 0;
  }
};
function refuseInexact(o, member) {
  if (isInexact(o, member)) {
    throw badRequest("a number with more digits than JavaScript can hold cannot be changed");
  }
}
var Draft = class _Draft {
  constructor(base) {
    this.i = base;
    /** What was assigned; `undefined` if the member was deleted. */
    this.f = /* @__PURE__ */ new Map();
    this.read = /* @__PURE__ */ new Set();
    this.ra = /* @__PURE__ */ new Map();
    this.Bb = /* @__PURE__ */ new Map();
    /** The function depends on every member, so the whole value is the condition. */
    this.sa = false;
    this.Ab = new Proxy(
      {},
      {
        get: (_, k) => typeof k === "symbol" ? void 0 : this.get(k),
        set: (_, k, v) => this.set(k, v),
        has: (_, k) => typeof k === "string" && this.get(k) !== void 0,
        deleteProperty: (_, k) => this.delete(k),
        defineProperty: (_, k, d) => this.set(k, d.value),
        ownKeys: () => this.keys(),
        getOwnPropertyDescriptor: (_, k) => {
          const value = typeof k === "string" && (has(base, k) || this.f.has(k)) ? this.get(k) : void 0;
          return value === void 0 ? void 0 : { value, writable: true, enumerable: true, configurable: true };
        }
      }
    );
  }
  get(k) {
    if (this.f.has(k)) return this.f.get(k)?.value;
    if (!has(this.i, k)) {
      if (k in Object.prototype) return Object.prototype[k];
      this.sa = true;
      return void 0;
    }
    const v = this.i[k];
    if (isObject(v)) return getOrMake(this.ra, k, () => new _Draft(v)).Ab;
    refuseInexact(this.i, k);
    this.read.add(k);
    if (!Array.isArray(v)) return v;
    return getOrMake(this.Bb, k, () => {
      refuseInexact(v);
      return new Assigned(v, k);
    }).value;
  }
  set(k, v) {
    if (typeof k === "symbol") throw badRequest("a key cannot be a symbol");
    if (v === void 0) return this.delete(k);
    this.f.set(k, new Assigned(v, k));
    return true;
  }
  delete(k) {
    if (typeof k === "symbol") return true;
    if (has(this.i, k)) this.f.set(k, void 0);
    else {
      this.f.delete(k);
      this.sa = true;
    }
    return true;
  }
  keys() {
    refuseInexact(this.i);
    this.sa = true;
    const all = /* @__PURE__ */ new Set([...Object.keys(this.i), ...this.f.keys()]);
    return [...all].filter((k) => !this.f.has(k) || this.f.get(k));
  }
  /** Returns the members that were written, and those of arrays that were changed in place. */
  Cb() {
    const all = new Map([...this.f].map(([k, v]) => [k, v?.value]));
    for (const [k, { value }] of this.Bb) if (!all.has(k) && !equal(value, this.i[k])) all.set(k, value);
    return all;
  }
  /** The function is over: see `Assigned`. */
  E() {
    for (const part of [this.ra, this.Bb, this.f]) part.forEach((v) => v?.E());
  }
  get x() {
    return this.Cb().size > 0 || [...this.ra].some(([k, d]) => !this.f.has(k) && d.x);
  }
  /** Returns the value as it is with the changes. Parts without changes keep their reference. */
  value() {
    if (!this.x) return this.i;
    const result = { ...this.i };
    for (const [k, d] of this.ra) put(result, k, d.value());
    for (const [k, v] of this.Cb()) {
      if (v === void 0) delete result[k];
      else put(result, k, copy(v));
    }
    return result;
  }
  /** Adds the tests of what was read, and the writes. `path` is a JSON pointer to this object. */
  nc(patch, path, tested = false) {
    const test = (path2, value) => {
      if (tested) return;
      if (isInexact(value))
        patch.Ta = true;
      else patch.Ua.push({ op: "test", path: path2, value });
    };
    if (this.sa) {
      test(path, this.i);
      tested = true;
    }
    for (const k of this.read) test(pointer(path, k), this.i[k]);
    for (const [k, d] of this.ra) {
      const { length } = patch.writes;
      const size = () => patch.Ua.length + patch.writes.length + Number(patch.Ta);
      const before2 = size();
      d.nc(patch, pointer(path, k), tested);
      if (size() === before2) test(pointer(path, k), this.i[k]);
      if (this.f.has(k)) patch.writes.length = length;
    }
    for (const [k, v] of this.Cb()) {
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

// src/key-draft.ts
var keyExists = (key) => new ConclaveError("conflict", `the key ${key} exists`, "never", { key, exists: true });
var KeyDraft = class {
  constructor(place, entry, absent) {
    this.n = place;
    this.entry = entry;
    this.absent = absent;
    this.options = {};
    this.read = false;
    /** A function has read the key through the room, not through its draft. */
    this.ta = false;
    /** A function depends on the entry being there, whatever its value. */
    this.Va = false;
  }
  /** The value before the transaction. */
  get oc() {
    return this.entry ? this.entry.value : this.absent;
  }
  get() {
    var _a;
    const { entry, oc: old } = this;
    if (!this.f) {
      if (entry && isObject(old)) return (this[_a = "R"] ?? (this[_a] = new Draft(old))).Ab;
      this.read = true;
      refuseInexact(entry, "value");
      refuseInexact(old);
      if (old !== void 0) this.value ?? (this.value = new Assigned(old, this.n.key));
    }
    return this.value?.value;
  }
  /** Reports whether the key exists. If so, the servers must confirm it, since the local copy may be behind. */
  od() {
    if (this.entry && !this.f) this.Va = true;
    return this.exists;
  }
  set(value, options) {
    if (options.absent) {
      if (this.exists) throw keyExists(this.n.key);
      this.read = true;
    }
    this.f = "set";
    this.value = new Assigned(value, this.n.key);
    this.options = options;
  }
  /** Writes another value. An entry that exists keeps its time to live and its binding. */
  assign(value, dependOnAll = false) {
    this.read || (this.read = dependOnAll);
    if (this.f !== "set") this.f = this.entry && this.f !== "deleted" ? "changed" : "set";
    this.value = new Assigned(value, this.n.key);
  }
  delete(dependOnAll = false) {
    this.read || (this.read = dependOnAll);
    this.f = "deleted";
    this.value = void 0;
  }
  /** The function is over: see `Assigned`. */
  E() {
    this.R?.E();
    this.value?.E();
  }
  get exists() {
    return this.K() !== void 0;
  }
  /** Reports whether the entry is bound to a peer. The transaction depends on the answer. */
  Db(peer, self = peer) {
    this.read = true;
    const bound = this.f === "set" ? this.options.bind : this.entry?.bound_to;
    return !!peer && this.exists && peer === (bound === true ? self : bound);
  }
  /** Reports whether a function has changed the value itself, and not written another. */
  get pc() {
    if (this.f) return false;
    return this.R ? this.R.x : !!this.value && !equal(this.value.value, this.oc);
  }
  /** A copy of the value as everybody will see it, or `undefined` if there is no entry. */
  K() {
    if (this.R && !this.f) return this.R.value();
    const value = this.f || this.pc ? this.value?.value : this.entry?.value;
    return value && copy(value);
  }
  /** Adds the operation of this key to `then`, or to `ifs` if the functions have only read it. */
  Eb(ifs, then, peeks) {
    const { entry, R: draft, options, fence, f: written, pc: changedInPlace } = this;
    const value = this.value?.value;
    const unchanged = !entry ? { absent: true } : entry.rev ? { rev: entry.rev } : { value: entry.value };
    const patch = { Ua: [], writes: [], Ta: this.read || this.ta || !!draft?.sa };
    draft?.nc(patch, "", patch.Ta);
    if (!written && !changedInPlace) {
      if (this.read || draft) ifs.push({ ...this.n, ...unchanged });
      else if (this.Va && !this.ta) ifs.push({ ...this.n, exists: true });
      else if (this.ta) (this.Va ? ifs : peeks).push({ ...this.n, ...unchanged });
      return;
    }
    if (this.Va) ifs.push({ ...this.n, exists: true });
    const patches = !written && draft;
    const depends = patch.Ta || !patches && patch.Ua.length;
    const rest = { ...this.n, if: depends ? unchanged : void 0, fence };
    if (patches) {
      then.push({ do: "patch", ops: [...patch.Ua, ...patch.writes], ...rest });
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

// src/transaction.ts
var placeId = (p) => `${p.store}\0${p.key}`;
function placeOf(store2, key) {
  if (typeof key !== "string" || !key || key.includes("*"))
    throw badRequest(`${JSON.stringify(key)} is not the name of a key`);
  return { store: store2, key };
}
var maxConditions = 128;
var _Transaction = class _Transaction {
  constructor(base) {
    this.i = base;
    this.keys = /* @__PURE__ */ new Map();
    /** The keys that were used by the last function. */
    this.L = /* @__PURE__ */ new Set();
    this.others = [];
    /** The prefixes that the functions have listed, each with the condition that nothing under it has changed. */
    this.Wa = /* @__PURE__ */ new Map();
    /** The prefixes that the functions have deleted, each with its operation. */
    this.Xa = /* @__PURE__ */ new Map();
    /** The values that the touched keys had before the last function. */
    this.before = /* @__PURE__ */ new Map();
    /** The greatest key that this transaction creates, by store. */
    this.pd = /* @__PURE__ */ new Map();
    /**
     * Lists would not show the keys in the order in which the functions have created them: entries of one revision are
     * ordered by name, and an entry that is deleted and set again in one revision keeps its place.
     */
    this.Fb = false;
    /** How many keys were read through the room, for which `encode` had no condition left. */
    this.qc = 0;
  }
  key(at, fence) {
    const id = placeId(at);
    if (!this.L.has(id)) this.before.set(id, this.Ya(at));
    this.L.add(id);
    const k = getOrMake(this.keys, id, () => new KeyDraft(at, this.i.entry(at), this.i.absent(at)));
    k.fence = fence ?? k.fence;
    return k;
  }
  /** The value of a key without the writes of the running function, or `undefined` if there is no entry. */
  Ya(at) {
    const id = placeId(at);
    return this.L.has(id) ? this.before.get(id) : this.rc(at);
  }
  /** The value of a key with all writes so far, or `undefined` if there is no entry. */
  rc(at) {
    const key = this.keys.get(placeId(at));
    return key ? key.K() : this.i.entry(at)?.value;
  }
  /** Returns `valueBefore`, and makes the transaction depend on it. */
  sc(at) {
    this.key(at).ta = true;
    return freeze(this.Ya(at));
  }
  /** Makes the transaction depend on all keys that begin with `at.key`, and on there being no others. */
  qd(at) {
    const entries = this.i.entriesUnder(at);
    const max_rev = entries.reduce((max, e) => Math.max(max, e.rev), 0);
    this.Wa.set(placeId(at), { store: at.store, prefix: at.key, count: entries.length, max_rev });
  }
  /** Deletes all keys that begin with `at.key`. `held` has the fences of this peer's locks, by place. */
  clear(at, held) {
    const { store: store2, key: prefix } = at;
    const start = placeId(at);
    for (const { key } of this.i.entriesUnder(at)) this.key({ store: store2, key });
    for (const [id, k] of this.keys) if (id.startsWith(start)) this.key(k.n).delete();
    const fences = [...held].filter(([id]) => id.startsWith(start)).map(([id, n]) => [id.slice(store2.length + 1), n]);
    this.Xa.set(start, { do: "delete", store: store2, prefix, fences: fences[0] && Object.fromEntries(fences) });
  }
  /** Runs a function of the app. What it still holds afterwards changes nothing any more. */
  Z(call) {
    this.L.clear();
    this.before.clear();
    _Transaction.w = true;
    try {
      const result = call(this);
      for (const id of this.L) this.keys.get(id).E();
      this.rd();
      return result;
    } finally {
      _Transaction.w = false;
    }
  }
  rd() {
    var _a;
    const { pd: created } = this;
    const made = [...this.L].filter((id) => this.before.get(id) === void 0).map((id) => this.keys.get(id));
    const keys = made.filter((k) => k.exists);
    this[_a = "Fb"] || (this[_a] = keys.some((k) => k.entry || k.n.key < (created.get(k.n.store) ?? "")));
    for (const { n: place } of keys) if (place.key > (created.get(place.store) ?? "")) created.set(place.store, place.key);
  }
  /** Adds an operation that is not about an entry: a message, or the release of a lock. */
  add(op) {
    this.others.push(op);
  }
  /** The state after this transaction, if it is applied. Its revision is not known, so values are the conditions. */
  sd() {
    const { i: base, keys } = this;
    return {
      absent: (at) => base.absent(at),
      // What this transaction writes has no revision yet, so a condition on a prefix holds only if it is empty.
      entriesUnder: (at) => base.entriesUnder(at).map((e) => ({ ...e, rev: 0 })),
      entry: (at) => {
        const key = keys.get(placeId(at));
        if (!key) return base.entry(at);
        const value = key.K();
        return value === void 0 ? void 0 : { value };
      }
    };
  }
  get size() {
    return this.keys.size + this.others.length + this.Wa.size + this.Xa.size;
  }
  Eb() {
    const ifs = [...this.Wa.values()];
    const then = [...this.Xa.values()];
    const peeks = [];
    for (const [id, k] of this.keys) {
      const isUnder = (prefixes) => [...prefixes.keys()].some((start) => id.startsWith(start));
      const [ownIfs, ownPeeks] = isUnder(this.Wa) ? [[], []] : [ifs, peeks];
      const ops = [];
      k.Eb(ownIfs, ops, ownPeeks);
      for (const op of ops) {
        if (isUnder(this.Xa)) {
          if (op.if) ownIfs.push({ ...k.n, ...op.if });
          op.if = void 0;
          if (op.do === "delete") continue;
        }
        then.push(op);
      }
    }
    ifs.push(...peeks.splice(0, maxConditions - ifs.length));
    this.qc = peeks.length;
    then.push(...this.others);
    return ifs.length ? { if: ifs, then } : { then };
  }
};
/** A function of the app runs. It may run again, so it must not write in any other way. */
_Transaction.w = false;
var Transaction = _Transaction;

// src/answer.ts
var Answer = class _Answer extends Promise {
  constructor() {
    super(...arguments);
    this.tc = false;
  }
  static get [Symbol.species]() {
    return Promise;
  }
  // biome-ignore lint/suspicious/noThenProperty: this is a promise
  then(ok, failed2) {
    this.tc = true;
    return super.then(ok, failed2);
  }
  /** Makes a promise from a function, and reports its error if nobody waits for it. */
  static of(start, report) {
    const answer = new _Answer(start);
    Promise.prototype.then.call(answer, void 0, (e) => {
      setTimeout(() => answer.tc || report(e));
    });
    return answer;
  }
};

// src/writer.ts
var maxOperations = 100;
var maxBytes = 1 << 20;
var maxSplits = 10;
var waryCompany = 32;
var Writer = class {
  constructor(base, link) {
    this.i = base;
    this.F = link;
    this.waiting = [];
    /** They end together, when the last answer is there. */
    this.Za = [];
    this.ua = false;
    this.S = false;
    /** So many calls are sent one by one, because one of them was refused. */
    this._ = 0;
    this.va = 0;
    this._a = 0;
    this.uc = [];
    this.j = new Transaction(base);
  }
  /** Reports whether a transaction has been sent and has no answer yet. */
  get vc() {
    return this.S;
  }
  /** Reports whether any write has no answer yet. */
  get N() {
    return this.S || this.waiting.length > 0;
  }
  get l() {
    return this.Za.flatMap((f) => f.wa);
  }
  /** Returns the key with the unanswered writes, if one of them concerns it. */
  wc(place) {
    return this.j.keys.get(place);
  }
  call(run, { deadline = 1e4, optimistic = true } = {}, traits) {
    return Answer.of(
      (resolve, reject) => {
        const refused = Transaction.w ? badRequest("the function that changes the state must not be async, or write elsewhere") : this.B;
        if (refused) return reject(refused);
        const call = {
          ...traits,
          Z: run,
          xc: 0,
          optimistic,
          aa: false,
          u: performance.now() + deadline,
          resolve,
          reject
        };
        if (deadline < 2 ** 31) call.p = setTimeout(() => this.td(), deadline);
        if (!this.N) this._a = 0;
        this.waiting.push(call);
        if (optimistic) this.Hb(call);
        if (!call.aa) this.ba();
      },
      (e) => this.F.m(e)
    );
  }
  Z(tx, call) {
    for (const { ca: loss } of call.guards ?? []) if (loss) throw loss;
    this.w = tx;
    try {
      return tx.Z(call.Z);
    } finally {
      this.w = void 0;
    }
  }
  /** Shows one more call. Only the keys that it uses can have changed. */
  Hb(call) {
    try {
      this.Z(this.j, call);
    } catch (e) {
      this.y([call], e);
      return this.da();
    }
    this.F.x(this.j.L);
  }
  /** Runs the unanswered writes again, because the state below them has changed. */
  da() {
    const before2 = this.j;
    this.j = this.yc([...this.l, ...this.waiting].filter((c) => c.optimistic)).xa;
    this.F.x(/* @__PURE__ */ new Set([...before2.keys.keys(), ...this.j.keys.keys()]));
  }
  /**
   * Runs calls in order, until there are enough operations, and leaves these in the list. If one throws, the others run
   * again without it. It is rejected, unless it has been sent: then it may be applied.
   */
  yc(calls, enough = Infinity, base = this.i) {
    for (; ; ) {
      const tx = new Transaction(base);
      const results = [];
      const uses = [];
      try {
        const splits = enough < Infinity && this._a < maxSplits;
        while (results.length < calls.length && tx.size < enough && !(splits && tx.Fb)) {
          const before2 = tx.others.length;
          results.push(this.Z(tx, calls[results.length]));
          uses.push([...tx.L, ...tx.others.slice(before2)]);
        }
        calls.length = results.length;
        if (!splits || !tx.Fb || calls.length < 2) return { xa: tx, results, ud: uses };
        this._a++;
        calls.pop();
      } catch (e) {
        const [bad] = calls.splice(results.length, 1);
        if (!this.l.includes(bad)) this.y([bad], e);
      }
    }
  }
  /** Sends what waits, if nothing is under way. */
  ba() {
    if (!this.F.zc() || !this.waiting.length) return;
    if (this.ua) return queueMicrotask(() => this.Ib(this.ua));
    if (this.S || this.$) return;
    this.S = true;
    queueMicrotask(() => this.Za.length || this.Ac());
  }
  /**
   * While the page goes, writes are sent at once, each on the state that those before it will leave. They are requests
   * like all others. So a page that comes back sends them again under their ids, and they are applied once.
   */
  Ib(on) {
    this.ua = on;
    while (on && this.F.zc() && this.waiting.length) void this.Ac();
    this.$a();
    this.ba();
  }
  async Ac() {
    const { Za: flights } = this;
    const base = flights[flights.length - 1]?.xa.sd();
    let calls = this.waiting.slice(0, this._ > flights.length ? 1 : this.Gb);
    const guards = calls[0]?.guards;
    const otherAt = calls.findIndex((c) => c.guards !== guards);
    if (otherAt > 0) calls.length = otherAt;
    const requestAt = calls.findIndex((c) => c.request);
    if (requestAt >= 0) calls.length = requestAt || 1;
    let body;
    let flight;
    for (; ; ) {
      flight = { wa: calls, ...this.yc(calls, maxOperations, base) };
      body = flight.xa.Eb();
      const size = flight.xa.size + (guards?.length ?? 0);
      const isDivisible = !this.ua && 2 * body.then.length > calls.length;
      const fits = (isDivisible && this.F.rb?.() || maxBytes) / JSON.stringify(body).length;
      if (calls.length < 2 || size <= maxConditions && fits >= 1) break;
      calls = calls.slice(0, Math.max(1, calls.length * Math.min(fits, size > maxConditions ? 0.5 : 0.9)));
    }
    this.S = true;
    flight.vd = body.then;
    flights.push(flight);
    const sent = new Set(calls);
    this.waiting = this.waiting.filter((c) => !sent.has(c));
    try {
      if (requestAt === 0) await calls[0].request();
      else if (body.then.length || body.if) {
        const hasRead = body.if;
        if (guards) body.if = [...guards.map(({ at, fence }) => ({ ...at, fence })), ...hasRead ?? []];
        const writesTooMuch = body.then.length > maxConditions;
        if (writesTooMuch || (body.if ?? []).length > maxConditions)
          throw badRequest(`a transaction can ${writesTooMuch ? "write" : "read"} at most ${maxConditions} keys`);
        const answer = await this.F.send({ do: "txn", ...body });
        if (answer.applied === false) {
          throw guards && !hasRead ? new ConclaveError("stale_fence", "the servers have refused the fence of the lock") : new ConclaveError("conflict", "others have changed what this write depends on");
        }
        if (flight.xa.qc)
          this.F.m(badRequest("a write was applied, but has read too many keys to check all: use tx.entries"));
      }
    } catch (e) {
      flight.error = e;
    }
    flight.Jb = true;
    if (flights.every((f) => f.Jb)) this.wd();
  }
  /** Ends the transactions under way: what the servers have said before is applied first. */
  wd() {
    const flights = this.Za.splice(0);
    if (flights.some((f) => !f.error)) this.Gb = void 0;
    for (const { wa: calls, results } of flights.filter((f) => !f.error)) {
      this.va = 0;
      this._ = Math.max(0, this._ - 1);
      for (const [i, c] of calls.entries()) this.E(c, () => c.resolve(results[i]));
    }
    let overtaken = false;
    for (const flight of flights.reverse()) {
      const { wa: calls, error } = flight;
      if (error && overtaken) this.y(calls, error);
      else if (error) this.ja(flight, error);
      overtaken || (overtaken = !error || error.retry === "unknown" || error.code === "unknown_outcome");
    }
    this.S = false;
    this.F.Jb();
    this.ba();
    this.$a();
  }
  ja(flight, e) {
    const open = flight.wa.filter((c) => !c.aa);
    const isStale = e.code === "conflict" && !isHiddenConflict(e);
    if (isStale || e.retry === "safe" || e.code === "wrong_type" && this.va < 3) {
      this.waiting.unshift(...open);
      this.va++;
      if (e.code === "conflict") {
        for (const c of open) if (!c.overwrites) c.xc++;
      }
      const wait = e.retry === "safe" ? Number(e.details.retry_after_ms ?? 50) : 0;
      const more = this.va > 3 || wait ? Math.random() * Math.min(1e3, 5 * 2 ** this.va) : 0;
      if (!(wait + more)) return;
      clearTimeout(this.$);
      this.$ = setTimeout(() => {
        this.$ = void 0;
        this.ba();
      }, wait + more);
    } else if (open.length > 1 && e.retry === "never" && e.code !== "session_ended" && e.code !== "unknown_outcome") {
      this.waiting.unshift(...open);
      const bad = condemned(flight, e).filter((c) => !c.aa);
      if (bad.length) this.Gb = Math.min(open.length - bad.length, waryCompany) || void 0;
      else this._ = open.length;
      this._a = maxSplits;
      this.y(bad, e);
    } else {
      this._ = Math.max(0, this._ - 1);
      this.y(open, e);
    }
  }
  E(call, how) {
    if (call.aa) return;
    call.aa = true;
    clearTimeout(call.p);
    how();
  }
  y(calls, e) {
    for (const c of calls) this.E(c, () => c.reject(e));
    this.waiting = this.waiting.filter((c) => !c.aa);
    this.$a();
  }
  /** Rejects the calls whose time is over, all at once: without a connection, many can wait. */
  td() {
    const due = (c) => performance.now() + 5 >= c.u;
    this.y(
      this.l.filter(due),
      new ConclaveError("unknown_outcome", "no server has responded in time; the write may be applied", "unknown")
    );
    const waiting = this.waiting.filter(due);
    if (!waiting.length) return;
    this.y(
      waiting.filter((c) => c.xc > 3),
      new ConclaveError("conflict", "others have changed what this write depends on again and again", "safe")
    );
    this.y(waiting, new ConclaveError("unavailable", "no server has applied the write in time", "safe"));
    this.da();
  }
  /** Rejects the writes that were not sent. */
  o(e) {
    this.y(this.waiting, e);
    this.da();
  }
  /** Rejects everything that has no answer, also in the future. */
  end(e) {
    this.B = e;
    clearTimeout(this.$);
    this.$ = void 0;
    this.y(this.l, e.code === "session_ended" ? e : mayBeApplied(e));
    this.y(this.waiting, e);
    this.da();
  }
  /** Resolves when nothing waits for an answer any more, or, while the page goes, when everything is sent. */
  xd() {
    return new Promise((done) => {
      this.uc.push(done);
      this.$a();
    });
  }
  $a() {
    if ((this.ua || !this.S) && !this.waiting.length) this.uc.splice(0).forEach((done) => done());
  }
};
function condemned({ wa: calls, ud: uses, vd: operations }, { code, details }) {
  const op = operations?.[details.index];
  const isOfOneWrite = code === "limit_exceeded" ? /^((value|message|session)_bytes|keys_per_store)$/.test(details.limit) : (
    // The servers may judge a policy's `while` and `exists` without the writes before it.
    /^(forbidden|locked|stale_fence|bad_request)$/.test(code) && !/^(condition|exists)$/.test(details.reason)
  );
  if (!op || !isOfOneWrite) return [];
  const place = placeId(op);
  const users = calls.filter((_, i) => uses[i].some((used) => used === op || used === place));
  return users.length < 2 ? users : users.filter((c) => code === "locked" && c.overwrites);
}

// src/core.ts
var Core = class extends Emitter {
  constructor(options, watch, absent) {
    super();
    this.watch = watch;
    this.absent = absent;
    this.b = new Replica();
    /** The fences of the locks that are held, by place. */
    this.fences = /* @__PURE__ */ new Map();
    /** Counts the changes of each store, so that lists of it can be kept until the next one. */
    this.ab = /* @__PURE__ */ new Map();
    /** The node that serves this client. */
    this.node = "";
    this.features = [];
    /** Counts the changes of the peers, like `versions`. */
    this.bb = 0;
    /** What the unanswered writes show. */
    this.j = /* @__PURE__ */ new Map();
    /** Places that have changed in this update, with the value and the entry that were published before. */
    this.ya = /* @__PURE__ */ new Map();
    this.Cc = 0;
    /** Frames that wait for the answer of the transaction under way. */
    this.za = [];
    this.cb = false;
    /** Reports whether the last page of the snapshot has arrived. */
    this.M = false;
    this.detail = {};
    this.e = new Writer(this, {
      rb: () => this.c.q.rb(),
      send: async (body) => {
        try {
          const sentAt = now();
          const ok = await this.c.request(body);
          this.k.Ra(sentAt);
          return ok;
        } catch (e) {
          const lists = body.if?.some((condition) => "prefix" in condition);
          throw lists ? this.Lb(e, "prefix_conditions") : e;
        } finally {
          if (!this.M) {
            await new Promise((done) => {
              const stop = this.d("complete", () => done(stop()));
            });
          }
        }
      },
      zc: () => this.c?.status === "connected" && this.M,
      m: (e) => this.m(e),
      x: (places) => this.update(() => {
        for (const p of places) this.Hb(p);
      }),
      Jb: () => this.update(() => {
        this.cb = false;
        this.Dc();
        this.e.da();
      })
    });
    this.c = new Connection(options, this);
    this.k = new Lease(
      this.c,
      () => this.g("lease"),
      () => this.b.peers.get(this.self)?.state === "detached"
    );
  }
  // The state
  entry(at) {
    return this.b.entries.get(placeId(at));
  }
  entriesUnder({ store: store2, key }) {
    return [...this.b.entries.values()].filter((e) => e.store === store2 && e.key.startsWith(key));
  }
  /** The value that the app sees: the servers' state with the unanswered writes. */
  value(place) {
    return this.j.has(place) ? this.j.get(place) : this.b.entries.get(place)?.value;
  }
  /** Reports whether a peer is somebody else. The peer of a tab that this person has closed is not. */
  Ec(peer) {
    const self = this.b.peers.get(this.self);
    return peer?.peer !== this.self && !(peer?.state === "detached" && isSamePerson(self, peer));
  }
  Hb(place) {
    this.Mb(place);
    const written = this.e.wc(place);
    if (written) this.j.set(place, written.K());
    else this.j.delete(place);
  }
  /** Notes the published value of a place, before it changes. */
  Mb(place) {
    if (!this.ya.has(place)) this.ya.set(place, [this.value(place), this.b.entries.get(place)]);
    this.Fc(place);
  }
  Fc(place) {
    const store2 = storeOf(place);
    this.ab.set(store2, (this.ab.get(store2) ?? 0) + 1);
  }
  /** Runs changes of the state, and tells the listeners once, when the outermost one is over. */
  update(change) {
    this.Cc++;
    try {
      change();
    } finally {
      if (!--this.Cc) this.yd();
    }
  }
  yd() {
    const changed = [];
    const rewritten = /* @__PURE__ */ new Set();
    for (const [place, [old, entry]] of this.ya) {
      const fresh = this.value(place);
      const value = reuse(old, fresh);
      if (value !== fresh) {
        if (this.j.has(place)) this.j.set(place, value);
        else this.b.entries.get(place).value = value;
      }
      freeze(value);
      if (value !== old) changed.push(place);
      else if (entry?.rev !== this.b.entries.get(place)?.rev) rewritten.add(storeOf(place));
      this.Fc(place);
    }
    const touched = [...this.ya.keys()];
    this.ya.clear();
    const stores = new Set(changed.map(storeOf));
    for (const p of changed) this.g(`key ${p}`);
    for (const p of touched) this.g(`entry ${p}`);
    for (const s of stores) this.g(`store ${s}`);
    for (const s of rewritten) if (!stores.has(s)) this.g(`metadata ${s}`);
  }
  /** Waits for something that only comes with a connection. */
  Gc(what) {
    if (this.c.status !== "connected") return Promise.resolve();
    let stop;
    const disconnected = new Promise((done) => stop = this.d("status", done));
    return Promise.race([what, disconnected]).then(stop);
  }
  /** A node that lacks a feature refuses its requests as malformed. Returns an error that names the real cause. */
  Lb(e, feature) {
    return e.code === "bad_request" && !this.features.includes(feature) ? this.db(feature) : e;
  }
  /** The error for a feature that the node lacks. */
  db(feature) {
    return badRequest(`node ${this.node} is too old for ${feature}; upgrade the cluster`);
  }
  m(e) {
    if (this.pa.has("error")) this.g("error", e);
    else console.error(e);
  }
  // What the connection tells
  rev() {
    return this.M ? this.Kb : void 0;
  }
  dd(ok, anew) {
    const before2 = this.self;
    this.self = ok.peer;
    this.node = ok.node;
    this.features = ok.features ?? [];
    this.Bc = ok.ignored?.includes("kept_last") ? void 0 : this.watch.ea.messages;
    this.bb++;
    if (!ok.options?.includes("peer_count")) this.peerCount = void 0;
    if (ok.peer && ok.ignored?.includes("keep")) this.m(this.db("kept_messages"));
    if (ok.peer && ok.ignored?.some((member) => /^(lasting|grace_ms|linger_ms)$/.test(member)))
      this.m(this.db("lasting, grace and linger"));
    if (anew && before2) {
      this.detail.newPeer = true;
      this.g("locks lost");
    }
    if (!ok.stream_resumed) {
      this.M = false;
      this.za.push({ reset: "reconnected" });
    }
    this.cb = this.e.vc;
    this.k.lb(this.c.tb, ok.grace_ms);
  }
  vb() {
    this.k.vb();
  }
  ed(e) {
    this.detail.newSession = true;
    this.k.end();
    this.e.o(e);
    this.M = false;
    this.za = [];
    this.cb = false;
  }
  status(status, error) {
    if (status === "closed" || !this.c.resume?.peer) this.k.end(status === "closed");
    else if (status === "reconnecting") this.k.mb();
    if (status === "closed") this.e.end(error ?? roomLeft);
    const { detail } = this;
    if (status !== "connecting") this.detail = {};
    this.g("status", status, { ...detail, ...error && { error } });
    this.e.ba();
  }
  ad(frame) {
    if (frame.tally) return this.g("tally", frame);
    if (frame.peer_count !== void 0) {
      if (frame.peer_count === null && this.peerCount !== null)
        this.m(new ConclaveError("forbidden", "peerCount needs the right peers"));
      this.peerCount = frame.peer_count;
      return this.g("peers");
    }
    for (const e of frame.events ?? []) if (e.type === "lock") this.g("lock received", e);
    this.za.push(frame);
    if (frame.reset) this.M = false;
    if (typeof frame.rev === "number" && !frame.more) {
      this.Kb = frame.rev;
      if (frame.snapshot) this.M = true;
    }
    this.update(() => this.Dc());
    if (frame.snapshot && this.M) {
      this.g("complete");
      this.e.ba();
    }
  }
  /** The event of a write arrives just before its answer, and both are applied together. */
  zd(frame) {
    if (!this.e.vc) return false;
    return this.cb || this.watch.Hc || // somebody else's later write may stand for this client's
    !!frame.events?.some((e) => (e.type === "put" || e.type === "delete") && e.by?.peer === this.self);
  }
  Dc() {
    let frame;
    let below = false;
    while ((frame = this.za[0]) && !this.zd(frame)) {
      this.za.shift();
      below = this.zb(frame) || below;
    }
    if (below) this.e.da();
  }
  /** Applies a frame, and reports whether it has changed something below an unanswered write. */
  zb(frame) {
    if (frame.reset) {
      this.snapshot = void 0;
    } else if (frame.snapshot) {
      const next = this.snapshot ?? (this.snapshot = new Replica());
      next.add(frame.snapshot);
      if (frame.more) return false;
      this.snapshot = void 0;
      for (const at of [...this.b.entries.keys(), ...next.entries.keys()]) this.Mb(at);
      this.b = next;
      next.ld(this.Bc);
      this.bb++;
      this.g("replaced", frame.rev);
      this.g("peers");
      this.g("locks");
      this.g("snapshot");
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
        before2 = this.b.entries.get(at);
        this.Mb(at);
        below || (below = !!this.e.wc(at));
      }
      if (e.type === "peer") this.bb++;
      this.b.zb(e);
      return before2;
    });
    for (const [i, e] of events.entries()) {
      if (e.type === "message" && (!e.id || e.echo || !this.self || e.from.peer !== this.self)) this.message(e);
      if ("topic" in e && e.id) this.g(`kept ${e.topic}`);
      if (e.type === "session") this.g("session");
      if (e.type === "peer") this.g("peers", e.state);
      if (e.type === "lock") this.g("locks", e);
      if (e.type !== "message_deleted") this.g("event", e, entriesBefore[i]);
    }
    return below;
  }
  message(m) {
    const peer = m.from.peer && this.b.peers.get(m.from.peer);
    this.g(`message ${m.topic}`, m.data, {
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
var suspiciousWait = 5e3;
var Locks = class {
  constructor(core) {
    this.a = core;
    this.Aa = /* @__PURE__ */ new Map();
    this.fa = /* @__PURE__ */ new Map();
    core.d("locks lost", () => this.Ic(notInRoom));
    core.d("lease", () => {
      const { status } = core.c;
      if (core.k.Y) this.Ic(status === "closed" || core.e.B ? notInRoom : unconfirmed);
    });
    core.d("lock received", (e) => {
      const held = this.fa.get(placeId(e));
      if (e.state !== "acquired" && e.state !== "queue" && held?.fence === e.fence) held.lose(`the lock was ${e.state}`);
    });
    core.d("replaced", (rev) => {
      for (const [place, held] of this.fa) {
        if (held.visible && held.fence <= rev && !this.Jc(place, held.fence)) held.lose(gone);
      }
      for (const place of core.b.locks.keys()) this.Nb(place);
    });
    core.d("locks", (e) => e && this.Nb(placeId(e)));
  }
  Jc(place, fence) {
    return !!this.a.b.locks.get(place)?.holders.some((h) => h.fence === fence);
  }
  Ic(why) {
    for (const h of this.fa.values()) h.lose(why);
  }
  /** Releases a grant that nobody waits for: the wait was abandoned, or the page was loaded again. */
  Nb(place) {
    const { b: replica, self } = this.a;
    const stray = !this.Aa.has(place) && replica.locks.get(place)?.holders.find((h) => h.owner === self);
    if (stray) void this.Kc(place, this.release(place, stray.fence));
  }
  async Kc(place, turn) {
    this.Aa.set(place, turn);
    await turn;
    if (this.Aa.get(place) === turn) this.Aa.delete(place);
  }
  release(place, fence, wasLost) {
    const [store2, key] = place.split("\0");
    return this.a.e.call((tx) => tx.add({ do: "release", store: store2, key, fence }), { deadline: Infinity }).catch((e) => void (e.code === "not_holder" && wasLost?.()));
  }
  /** With `lends`, all writes of the key through the room carry the fence, and a loss does not fail the call. */
  async Lc(at, work, { wait = Infinity, signal }, lends) {
    const place = placeId(at);
    const begun = now();
    const before2 = this.Aa.get(place);
    let release;
    const turn = new Promise((done) => release = done);
    const turnOver = this.Kc(
      place,
      (before2 ?? Promise.resolve()).then(() => turn)
    );
    const stop = new AbortController();
    const abort = () => stop.abort();
    const abortIn = (ms) => wait < longest2 ? setTimeout(abort, ms) : void 0;
    signal?.addEventListener("abort", abort);
    let timer = abortIn(wait);
    const aborted = new Promise((done) => stop.signal.addEventListener("abort", () => done()));
    const { c: connection, e: writer } = this.a;
    let grant;
    try {
      if (before2 && !signal?.aborted) {
        let queued = wait >= longest2 && !signal && connection.status !== "closed";
        if (queued) connection.ka(() => queued && this.Ad(at), suspiciousWait);
        await Promise.race([before2, aborted]);
        queued = false;
      }
      clearTimeout(timer);
      if (writer.N && !signal?.aborted) {
        await Promise.race([writer.call(() => void 0, { deadline: wait + 1e3 }).catch(() => void 0), aborted]);
      }
      const left = () => Math.min(longest2, Math.max(0, Math.round(wait - now() + begun)));
      timer = abortIn(left() + 2e3);
      while (!grant) {
        if (signal?.aborted || stop.signal.aborted) throw timeout;
        const askedAt = now();
        grant = await this.acquire(at, left(), stop.signal).catch((e) => {
          if (e.code === "not_holder") return void 0;
          if (e.code === "lock_timeout" && now() - askedAt > longest2 - 6e4 && left()) return void 0;
          throw e;
        });
      }
    } catch (e) {
      release();
      void turnOver.then(() => this.Nb(place));
      throw e;
    } finally {
      clearTimeout(timer);
      signal?.removeEventListener("abort", abort);
    }
    return this.Qa(at, grant, stop, work, release, lends);
  }
  /** JavaScript cannot tell whether the function that holds a lock awaits another call for it, or only came first. */
  Ad(at) {
    if (!this.fa.has(placeId(at))) return;
    console.warn(`conclave: this room waits for its own lock ${JSON.stringify(at.key)}; locks are not reentrant`);
  }
  /** Asks for a lock. Returns `undefined` if the grant had already ended when it arrived. */
  async acquire(at, wait_ms, signal) {
    const { c: connection, k: lease } = this.a;
    const options = { ofPeer: true, stop: { signal, error: timeout } };
    let sentAt = now();
    let visible = true;
    let unsure = false;
    const waiting = () => unsure = true;
    const { fence } = await connection.request({ do: "acquire", ...at, wait_ms }, { ...options, waiting });
    unsure || (unsure = !this.Jc(placeId(at), fence));
    while (unsure || !lease.jd(sentAt)) {
      if (signal.aborted) throw timeout;
      sentAt = now();
      if (!await lease.ha({ do: "validate", ...at, fence }, options, () => visible = false)) return void 0;
      unsure = false;
    }
    lease.Ra(sentAt);
    return { fence, visible };
  }
  /** Runs the work under a grant, and releases the lock when the work ends or the lock is lost. */
  async Qa(at, grant, stop, work, endTurn, lends) {
    const { a: core } = this;
    const { fence } = grant;
    const place = placeId(at);
    const guard = { at, fence };
    let released;
    const release = () => {
      this.fa.delete(place);
      core.k.o(place);
      return released ?? (released = this.release(place, fence, () => {
        var _a;
        return guard[_a = "ca"] ?? (guard[_a] = new ConclaveError("stale_fence", gone));
      }));
    };
    const lose = (why) => {
      if (released) return;
      const reason = new ConclaveError("stale_fence", why);
      guard.ca = reason;
      if (!("reason" in stop.signal)) Object.assign(stop.signal, { reason });
      stop.abort(reason);
      void release();
    };
    this.fa.set(place, { ...grant, lose });
    if (lends) core.fences.set(place, fence);
    core.k.Qa(place, { body: { do: "validate", ...at, fence }, invalid: () => lose(gone) });
    if (core.k.Y) lose(unconfirmed);
    let result;
    try {
      if (stop.signal.aborted) throw stop.signal.reason;
      result = await work({ fence, signal: stop.signal }, guard);
      if (!lends && core.k.Y) lose(unconfirmed);
    } catch (e) {
      throw !lends && guard.ca || e;
    } finally {
      guard.Bd = true;
      core.fences.delete(place);
      await core.Gc(release().then(endTurn));
    }
    if (!lends && guard.ca) throw guard.ca;
    return result;
  }
};
var timeout = new ConclaveError("lock_timeout", "the wait for the lock is over");

// src/older.ts
async function loadOlder(core, topic, limit = core.watch.ea.messages) {
  const older = core.b.Q.get(topic);
  if (older) await (older.loading ?? (older.loading = loadPage(core, topic, older, limit)));
}
async function loadPage(core, topic, older, limit = 50) {
  const deleted = older.deleted = /* @__PURE__ */ new Set();
  const request = { do: "messages", topic, before: older.before, limit: Math.min(limit, 1e3) };
  const { messages, next } = await ask(core, request).catch((e) => {
    older.loading = older.deleted = void 0;
    throw e;
  });
  older.loading = older.deleted = void 0;
  const { b: replica } = core;
  if (replica.Q.get(topic) !== older) return loadOlder(core, topic, limit);
  const page = messages.map(keptMessage).filter((m) => !deleted.has(m.id));
  replica.J.set(topic, [...page, ...replica.Sa(topic)]);
  if (next) older.before = next;
  else replica.Q.delete(topic);
  core.g(`kept ${topic}`);
}

// src/options.ts
function warnOfUnknown(options) {
  const known = "servers, token, name, ref, data, observe, profile, lasting, grace, linger, keep, watch, timeout, defaults, WebSocket";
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
  const { c: connection, e: writer } = core;
  if (typeof globalThis.document === "undefined" || !globalThis.addEventListener) return () => void 0;
  const joinedAs = { ...self };
  const save = () => {
    const { resume } = connection;
    const user = core.b.peers.get(core.self)?.user;
    if (resume?.peer) store(room, { resume, self, joinedAs, user }, !writer.B);
  };
  const hide = () => {
    writer.Ib(true);
    save();
  };
  const back = () => {
    writer.Ib(false);
    takeStored(room);
    connection.wake();
  };
  const seen = () => document.visibilityState === "visible" && connection.wake();
  const blocked = (e) => {
    if (e.effectiveDirective === "connect-src") connection.cc = false;
  };
  const stop = new AbortController();
  const { signal } = stop;
  addEventListener("pagehide", hide, { signal });
  addEventListener("pageshow", back, { signal });
  addEventListener("online", connection.wake, { signal });
  addEventListener("offline", connection.fd, { signal });
  document.addEventListener("visibilitychange", seen, { signal });
  document.addEventListener("securitypolicyviolation", blocked, { signal });
  return () => {
    stop.abort();
    save();
  };
}

// src/presence.ts
var presenceTopic = "~presence";
var interval = 50;
var Presence = class {
  constructor(core) {
    this.a = core;
    this.values = /* @__PURE__ */ new Map();
    this.D = -Infinity;
    /** Who needs the own value: everybody, or only these peers. */
    this.Ba = [];
    /** The servers have refused the last value. The app is told once, since cursors move all the time. */
    this.eb = false;
    core.d(`message ${presenceTopic}`, (data, { peer }) => {
      if (!peer || !core.b.peers.has(peer)) return;
      this.values.set(peer, reuse(this.values.get(peer), data));
      this.x();
    });
    core.d("peers", () => {
      for (const peer of this.values.keys()) if (!core.b.peers.has(peer)) this.values.delete(peer);
      const { list } = this;
      const shown = this.j();
      if (list ? list.size !== shown.size || [...shown.keys()].some((p) => !list.has(p)) : shown.size) this.x();
    });
    core.d("status", (status) => status === "connected" ? this.send("all") : status === "closed" && this.stop());
    core.d("snapshot", () => this.retry());
    core.d("event", (e) => {
      if (e.type !== "peer") return;
      if (e.peer.peer === core.self) this.retry();
      else if (/^(joined|attached)$/.test(e.state) && !core.features.includes("presence")) {
        if (core.b.peers.size <= 100) this.send([e.peer.peer]);
      }
    });
  }
  /** The values of the others, by peer. It is the same map until something changes. */
  get others() {
    return this.list ?? (this.list = this.j());
  }
  j() {
    return new Map([...this.values].filter(([peer]) => this.a.Ec(this.a.b.peers.get(peer))));
  }
  x() {
    this.list = void 0;
    this.a.g("presence");
  }
  set(value) {
    const own = copy(value, "presence");
    if (equal(own, this.C)) return;
    this.C = own;
    this.send("all");
  }
  retry() {
    if (this.eb) this.send("all");
  }
  send(to, pause = this.D + interval - now()) {
    var _a;
    if (this.C === void 0 || this.a.c.status !== "connected") return;
    this.Ba = to === "all" || this.Ba === "all" ? "all" : [...this.Ba, ...to];
    this[_a = "p"] ?? (this[_a] = setTimeout(() => this.ia(), Math.max(0, pause)));
  }
  ia() {
    const { Ba: audience, a: core } = this;
    this.stop();
    this.D = now();
    const to = audience === "all" ? void 0 : { peers: audience };
    const body = { do: "send", topic: presenceTopic, data: this.C, to, ephemeral: true };
    core.c.request(body, { once: true }).then(
      () => this.eb = false,
      (e) => {
        var _a;
        if (e.retry === "safe") return this.send(audience, Number(e.details.retry_after_ms ?? 10 * interval));
        if (core.c.status !== "connected") return;
        if (e.code !== "forbidden" || !this.eb) core.m(e);
        this[_a = "eb"] || (this[_a] = e.code === "forbidden");
      }
    );
  }
  stop() {
    clearTimeout(this.p);
    this.p = void 0;
    this.Ba = [];
  }
};

// src/claim.ts
var free = { mine: false, holder: void 0 };
var isUnreadable = (e) => isHiddenConflict(e) || e.code === "forbidden" && e.details.action === "read";
var Claim = class {
  /** @internal Use `room.claim`. */
  constructor(core, at, attempt) {
    this.a = core;
    this.at = at;
    this.h = attempt;
    this.Ob = free;
    this.Mc = false;
    /** Returns `mine` and `holder`. It is the same object until one of them changes. */
    this.getState = () => {
      const holder = this.Nc(this.a.entry(this.at));
      const mine = !!holder?.peer && holder.peer === this.a.self;
      const now2 = mine && this.a.k.Y ? free : { mine, holder };
      if (!equal(now2, this.Ob)) this.Ob = now2;
      return this.Ob;
    };
    /**
     * Takes the claim if it is free, or if the same person has it in another page. Resolves to who has it: a lost race is
     * no error. `value` is stored under the key. Default: the token's user, or `true`.
     */
    this.take = (value) => this.h(async () => {
      const isEvent = typeof value?.preventDefault === "function";
      const own = value === void 0 || isEvent ? void 0 : copy(value, this.at.key);
      const taken = await this.A((key) => {
        const { self } = this;
        if (!self) throw badRequest("an observer cannot take a claim");
        const mine = key.Db(self.peer);
        const holder = this.Nc(key.entry);
        if (key.exists && !mine && !isSamePerson(this.self, holder)) return { mine, holder };
        if (own !== void 0) key.set(own, { bind: true });
        else if (!mine) key.set(key.exists ? key.K() : self.user ?? true, { bind: true });
        return { mine: true, holder: self };
      }).catch((e) => {
        if (!isUnreadable(e)) throw e;
        return this.mine ? this.getState() : { mine: false, holder: {} };
      });
      const lost = taken.mine && (this.a.k.Y || taken.holder?.peer !== this.a.self);
      return lost ? this.getState() : taken;
    });
    /** Gives the claim back. Does nothing if this client does not have it. */
    this.release = () => this.h(
      () => this.A((key) => {
        if (key.Db(this.a.self)) key.delete();
      }).catch((e) => {
        if (!isUnreadable(e)) throw e;
      })
    );
    /** Calls the listener soon, and when `mine` or `holder` changes. Returns a function that ends this. */
    this.subscribe = (listener) => {
      let told;
      const tell = () => {
        if (!stops.length) return;
        this.Cd();
        if (told === this.getState()) return;
        told = this.getState();
        listener(told);
      };
      const stops = [`entry ${placeId(this.at)}`, "peers", "status", "lease"].map((topic) => this.a.d(topic, tell));
      queueMicrotask(tell);
      return () => {
        for (const stop of stops.splice(0)) stop();
      };
    };
    const name = `claim ${placeId(at)}`;
    const follow = () => {
      if (core.self && core.entry(at)?.bound_to === core.self) core.k.Qa(name, { body: { do: "locks", ...at } });
      else core.k.o(name);
    };
    core.d(`entry ${placeId(at)}`, follow);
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
  Cd() {
    if (this.Mc || !this.self) return;
    this.Mc = true;
    const { mine, holder } = this;
    if (mine || holder?.state !== "detached" || !isSamePerson(this.self, holder)) return;
    void this.A((key) => key.Db(holder.peer, this.a.self) && key.set(key.K(), { bind: true }));
  }
  /** The write is not shown before its answer: both people in a race would see that they have won. */
  A(run) {
    const fence = this.a.fences.get(placeId(this.at));
    return this.a.e.call((tx) => run(tx.key(this.at, fence)), { optimistic: false });
  }
  get self() {
    return this.a.b.peers.get(this.a.self ?? "");
  }
  Nc(entry) {
    if (!entry?.bound_to) return entry && {};
    const { kind: kind2, ...author } = entry.by;
    const peer = entry.bound_to;
    return this.a.b.peers.get(peer) ?? (author.peer === peer ? author : { peer });
  }
};

// src/tally.ts
function watchTally(core, scope, listener) {
  const { c: connection } = core;
  let id;
  let timer;
  let isShown = false;
  const show = (tally) => {
    isShown = !!tally;
    listener(tally);
  };
  const start = () => {
    clearTimeout(timer);
    if (id || !stops.length || connection.status !== "connected") return;
    const options = { once: true, numbered: (given) => id = given };
    connection.request({ ...scope, do: "tally" }, options).catch((e) => {
      id = void 0;
      if (!stops.length || connection.status !== "connected") return;
      if (e.retry !== "never") return void (timer = setTimeout(start, Number(e.details.retry_after_ms ?? 1e3)));
      core.m(scope.by === "item" ? core.Lb(e, "app_rules") : e);
      if (isShown && stops.length) show();
    });
  };
  const stops = [
    core.d("status", (_, { newSession }) => {
      id = void 0;
      start();
      if (newSession) show();
    }),
    core.d("snapshot", start),
    // new rights come with a snapshot
    core.d("tally", (frame) => {
      const { counts, ...rest } = frame.tally;
      if (frame.for !== id) return;
      show(counts ? freeze({ ...rest, counts: { __proto__: null, ...counts } }) : void 0);
    })
  ];
  start();
  return () => {
    clearTimeout(timer);
    if (id && stops.length) connection.request({ do: "unwatch", watch: id }, { once: true }).catch(() => void 0);
    for (const stop of stops.splice(0)) stop();
  };
}

// src/tx.ts
function txArguments(core, tx, store2, defaults, fences, list) {
  const toWrite = (key) => {
    if (typeof key === "symbol") throw badRequest("a key cannot be a symbol");
    return tx.key({ store: store2, key }, fences.get(placeId({ store: store2, key })));
  };
  const toRead = (key) => {
    const draft = toWrite(key);
    core.watch.Pb(draft.n);
    return draft;
  };
  const under = (prefix) => {
    if (typeof prefix !== "string" || prefix.includes("*"))
      throw badRequest(`${JSON.stringify(prefix)} is not a prefix: it must be a string without *`);
    return { store: store2, key: prefix };
  };
  const entries = (prefix) => {
    tx.qd(under(prefix));
    return freeze(list(prefix));
  };
  const state = new Proxy(
    {},
    {
      get: (_, k) => typeof k === "symbol" || k === "toJSON" ? void 0 : toRead(k).get(),
      set: (_, k, v) => {
        if (v === void 0) toWrite(k).delete();
        else toWrite(k).assign(v);
        return true;
      },
      deleteProperty: (_, k) => {
        toWrite(k).delete();
        return true;
      },
      has: (_, k) => {
        const draft = toRead(k);
        draft.get();
        return draft.exists;
      },
      ownKeys: () => [.../* @__PURE__ */ new Set([...Object.keys(defaults), ...entries("").map((item2) => item2.key)])],
      getOwnPropertyDescriptor: (_, k) => {
        const draft = toRead(k);
        draft.ta = true;
        const field = { get: () => draft.get(), enumerable: true, configurable: true };
        return draft.exists || has(defaults, k) ? field : void 0;
      }
    }
  );
  return [
    state,
    {
      entries,
      set(key, value, how) {
        placeOf(store2, key);
        checkOptions(how);
        const draft = how?.absent ? toRead(key) : toWrite(key);
        draft.set(copy(value, key), { ...how });
      },
      deletePrefix: (prefix) => tx.clear(under(prefix), fences)
    }
  ];
}

// src/store.ts
var DELETE = Symbol.for("conclave.delete");
var Store = class _Store {
  /** @internal */
  constructor(core, locks, storeName, defaults, guards) {
    this.a = core;
    this.locks = locks;
    this.r = storeName;
    this.defaults = defaults;
    this.guards = guards;
    this.Qb = /* @__PURE__ */ new Map();
    this.Dd = /* @__PURE__ */ new Map();
  }
  /** Returns the place of a key that the local copy knows about. */
  at(key) {
    return this.a.watch.Pb(placeOf(this.r, key));
  }
  /** Returns a value of the local copy, or its default. An equal value always has the same reference. */
  get(key) {
    const { w: running } = this.a.e;
    const value = running ? running.sc(this.at(key)) : this.a.value(placeId(this.at(key)));
    return value === void 0 ? this.defaults?.[key] : value;
  }
  /**
   * Fetches the current value of a key from the servers, or returns its default if the key is absent. The result
   * includes every write that was acknowledged before the call. Unlike `get`, it also works for unwatched keys.
   */
  read(key) {
    return this.h(async () => {
      const at = placeOf(this.r, key);
      const found = await askInOrder(this.a, { do: "get", ...at }).catch((e) => {
        if (e.code !== "no_session") throw e;
      });
      return found?.entry ? found.entry.value : this.defaults?.[key];
    });
  }
  /**
   * Returns the whole store as an object, with the defaults. It is the same object until something changes. It throws
   * if the option `watch` selects only a part of the store.
   */
  getState() {
    const { w: running } = this.a.e;
    const version = this.a.ab.get(this.r) ?? 0;
    if (!running && this.state?.version === version) return this.state.value;
    const state = { ...this.defaults };
    const items = this.list("");
    if (running) {
      for (const key of [...Object.keys(state), ...items.map((i) => i.key)]) this.Oc(state, key, key);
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
    if (this.a.e.w) {
      return this.list(prefix).map((item2) => this.Oc(item2, "value", item2.key));
    }
    const version = this.a.ab.get(this.r) ?? 0;
    const old = this.Qb.get(prefix);
    if (old?.version === version) return old.items;
    const before2 = new Map(old?.items.map((i) => [i.key, i]));
    const items = this.list(prefix).map((item2) => {
      const i = before2.get(item2.key);
      return i && i.value === item2.value && i.at === item2.at && equal(i.by, item2.by) ? i : item2;
    });
    const same = old && items.length === old.items.length && items.every((item2, i) => item2 === old.items[i]);
    this.Qb.set(prefix, { version, items: same ? old.items : items });
    return same ? old.items : items;
  }
  /** Lists entries. A function of `change` or `transact` gets them without its own writes, unless it asks for those. */
  list(prefix, withOwnWrites = false) {
    const { a: core, r: store2 } = this;
    core.watch.Pb({ store: store2, key: `${prefix}*` });
    const { entries, mc: byAge } = core.b;
    const { w: running } = core.e;
    const start = placeId({ store: store2, key: prefix });
    return [.../* @__PURE__ */ new Set([...entries.keys(), ...running?.keys.keys() ?? [], ...core.j.keys()])].filter((place) => place.startsWith(start)).sort(byAge).map((place) => {
      const key = place.slice(store2.length + 1);
      const { by, at } = entries.get(place) ?? { by: { kind: "peer", peer: core.self } };
      const pending = withOwnWrites ? running?.rc({ store: store2, key }) : running?.Ya({ store: store2, key });
      return { key, value: running ? pending : core.value(place), by, at };
    }).filter((item2) => item2.value !== void 0);
  }
  /** Gives an object a field with the value of a key. The running transaction depends on the key only if it is read. */
  Oc(holder, field, key) {
    const { e: writer } = this.a;
    const tx = writer.w;
    const at = { store: this.r, key };
    const value = tx.Ya(at);
    const get = () => {
      if (writer.w === tx) tx.sc(at);
      return value === void 0 ? this.defaults?.[key] : freeze(value);
    };
    return Object.defineProperty(holder, field, { get, enumerable: true, configurable: true });
  }
  /** Calls the listener soon, and after every change of the key. Returns a function that ends this. */
  subscribe(key, listener) {
    const place = placeId(this.at(key));
    return this.Pc(`key ${place}`, () => listener(this.get(key)));
  }
  /**
   * Calls the listener soon, and after every change of the store. If the app uses `entries`, their `by` and `at`
   * count as well.
   */
  subscribeAll(listener) {
    const stops = [
      this.Pc(`store ${this.r}`, listener),
      this.a.d(`metadata ${this.r}`, () => this.Qb.size && listener())
    ];
    return () => stops.forEach((stop) => stop());
  }
  /**
   * Subscribes to the counts by value of the keys that begin with a prefix, such as `{ pizza: 6120, soup: 3880 }`. The
   * servers count, so the keys need not be watched. It needs the `read` permission for the whole prefix, or
   * `tally` for exactly this prefix. A refusal goes to `onError`.
   *
   * @param listener - Gets the first counts and then updates, at most a few per second. It gets `undefined` while the
   * policy hides the counts.
   * @param options - With `{ by: 'item' }`, keys such as `up/USER/ITEM` are counted by item instead.
   * @returns A function that ends the subscription.
   */
  onTally(prefix, listener, options) {
    return watchTally(this.a, { store: this.r, prefix, by: options?.by }, listener);
  }
  Pc(topic, listener) {
    let first = true;
    const call = () => {
      first = false;
      listener();
    };
    const stop = this.a.d(topic, call);
    queueMicrotask(() => first && call());
    return () => {
      first = false;
      stop();
    };
  }
  /** Writes a value, whatever is there. Use `change` if the new value depends on the old one. */
  set(key, value, options = {}) {
    return this.h(async () => {
      const own = copy(value, key);
      checkOptions(options);
      if (options.absent) this.at(key);
      const run = (tx) => options.absent && tx.od() || tx.set(own, options);
      const taken = await this.A(key, run, options, !options.absent);
      if (taken) throw keyExists(key);
    });
  }
  /** Deletes a key. */
  delete(key, options) {
    return this.A(key, (tx) => tx.delete(), options, true);
  }
  /**
   * Changes a value by a function, which changes the draft that it gets or returns another value. Nobody's update is
   * lost: if somebody else has changed what the function has read, it runs again. So it must not have other effects.
   * To delete the key, return `DELETE`.
   */
  change(key, change, options) {
    return this.A(
      key,
      (tx) => {
        this.at(key);
        const before2 = tx.K();
        const old = tx.get();
        const returned = refusePromise(change(old));
        if (returned === DELETE) return tx.delete(true);
        if (returned === void 0 || returned === old) return;
        if (!equal(before2, tx.K()))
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
  A(key, run, options, isBlind) {
    return this.h(() => {
      const at = placeOf(this.r, key);
      const place = placeId(at);
      const fence = this.Qc().get(place);
      const traits = { guards: this.guards, overwrites: isBlind ? place : void 0 };
      return this.a.e.call((tx) => run(tx.key(at, fence)), options, traits);
    });
  }
  /** Returns the fences that writes carry now, by place. It throws if this is the handle of a lock that has ended. */
  Qc() {
    const fences = new Map(this.a.fences);
    for (const { at, fence, ca: loss, Bd: hasEnded } of this.guards ?? []) {
      if (hasEnded) throw loss ?? new ConclaveError("stale_fence", `the lock of ${at.key} is no longer held`);
      fences.set(placeId(at), fence);
    }
    return fences;
  }
  /** Every promise that the app gets is an Answer. What is thrown at once becomes its error. */
  h(make) {
    return Answer.of(
      (resolve, reject) => void make().then(resolve, reject),
      (e) => this.a.m(e)
    );
  }
  /**
   * Changes several keys together, or none. The function gets a draft of the store and runs again if somebody else has
   * changed what it has read. The promise has what it returned. `Object.keys(state)` makes the transaction depend on
   * the whole store. The second argument lists and deletes prefixes, and writes with `bind` or `ttl`.
   */
  transact(change, options) {
    return this.h(() => {
      const fences = this.Qc();
      const run = (tx) => {
        const list = (prefix) => this.list(prefix, true);
        const [state, more] = txArguments(this.a, tx, this.r, this.defaults ?? {}, fences, list);
        const result = refusePromise(change(state, more));
        return typeof result === "object" && result !== null ? copy(result) : result;
      };
      return this.a.e.call(run, options, { guards: this.guards });
    });
  }
  /** The claim of a key: only one person has it at a time. This does not take it: `take` does. */
  claim(key) {
    if (this.guards) throw badRequest("the handle of a lock has no claims; use the room");
    return getOrMake(this.Dd, key, () => new Claim(this.a, this.at(key), (make) => this.h(make)));
  }
  /**
   * Waits for the lock of a key, runs the function, and releases the lock. The function gets a store whose writes to
   * any key are applied only while the lock is held. Nothing else can write the locked key, not even this room. If the
   * lock is lost, `signal` aborts and the call rejects with `stale_fence`.
   *
   * The servers keep the lock while this peer is in the room. Locks are not reentrant: take further ones through the
   * handle, which refuses a key that it already holds.
   */
  fenced(key, work, options = {}) {
    const { a: core, locks, r: storeName, defaults } = this;
    const run = (lock, guard) => {
      const guards = [...this.guards ?? [], guard];
      const store2 = new _Store(core, locks, storeName, defaults, guards);
      const storeNamed = (name) => name === storeName ? store2 : new _Store(core, locks, name, void 0, guards);
      return work({ ...lock, store: store2, storeNamed });
    };
    return this.h(() => locks.Lc(this.Rc(key), run, options, false));
  }
  /**
   * Like `fenced`, which you should prefer. Here, all writes of the locked key through this room carry the fence, even
   * those of unrelated code, and writes of other keys do not.
   */
  lock(key, work, options = {}) {
    return this.h(() => this.locks.Lc(this.Rc(key), (lock) => work(lock), options, true));
  }
  /** Takes a lock away from its holders, which needs the `break` permission. Reports whether anybody held it. */
  breakLock(key) {
    return this.h(async () => {
      if (this.guards) throw badRequest("the handle of a lock cannot break locks; use the room");
      try {
        await askAsWrite(this.a, { do: "release", ...placeOf(this.r, key), break: true });
        return true;
      } catch (e) {
        if (e.code !== "not_holder") throw e;
        return false;
      }
    });
  }
  Rc(key) {
    const at = this.at(key);
    const isHeld = this.guards?.some((g) => placeId(g.at) === placeId(at));
    if (isHeld) throw badRequest(`the lock of ${key} is already held here`);
    return at;
  }
  /** Who holds the lock of a key, and how many wait. */
  lockOf(key) {
    return this.a.b.locks.get(placeId(this.at(key)));
  }
};
function refusePromise(returned) {
  if (typeof returned?.then !== "function") return returned;
  void Promise.resolve(returned).catch(() => void 0);
  throw badRequest("the function that changes the state must not be async, or write elsewhere");
}

// src/watch.ts
var matches = (patterns, name) => patterns?.some((p) => p.endsWith("*") ? name.startsWith(p.slice(0, -1)) : p === name);
var Watch = class {
  constructor(options = {}) {
    this.ea = copy(options, "watch");
    const { keys, stores, topics, messages, peers, locks, interval: interval2, ...unknown } = this.ea;
    const lists = [keys ?? [], topics ?? [], ...Object.values(stores ?? {})];
    const valid = lists.every(Array.isArray) && (peers ?? "count") === "count" && (locks ?? "own") === "own";
    if (!valid || Object.keys(unknown).length) {
      const shape = "{ keys: [], stores: {}, topics: [], peers: 'count', locks: 'own', interval, messages }";
      throw badRequest(`watch: expected ${shape}`);
    }
    if (keys && stores?.default) throw badRequest("watch: use keys or stores.default, not both");
    const patterns = (keys || stores) && { __proto__: null, default: keys ?? ["*"], ...stores };
    const filters = [{ types: ["peer", "session"] }];
    if (!patterns) filters.push({ types: ["put", "delete", "lock"] });
    for (const [store2, keys2] of Object.entries(patterns ?? {})) if (keys2.length) filters.push({ store: store2, keys: keys2 });
    if (topics?.length !== 0) filters.push({ types: ["message"], topics });
    this.Rb = patterns;
    this.Hc = !!interval2;
    this.hello = {
      watch: patterns || topics ? filters : [{}],
      deltas: true,
      kept: true,
      kept_last: messages,
      interval_ms: interval2,
      peer_count: peers && true,
      own_locks: locks && true
    };
  }
  /** Throws unless a key is watched, or all keys of a pattern are. */
  Pb(at) {
    if (!this.Rb || matches(this.Rb[at.store], at.key)) return at;
    const option = at.store === "default" ? "keys" : `stores.${at.store}`;
    throw badRequest(`${JSON.stringify(at.key)} is not watched: add it to watch.${option}, or fetch a key with read`);
  }
  fb(topic) {
    if (!matches(this.ea.topics ?? ["*"], topic))
      throw badRequest(`${JSON.stringify(topic)} is not watched: add it to watch.topics`);
  }
  Sc() {
    if (this.ea.peers) throw badRequest("the other peers are not watched: remove watch.peers, or use peerCount");
  }
  Ed() {
    this.Sc();
    this.fb(presenceTopic);
  }
};

// src/room.ts
var Room = class extends Store {
  /** @internal Use `joinRoom` or `openRoom`. */
  constructor(name, options) {
    const servers = serverList(options.servers ?? globalThis.location?.origin);
    const WebSocket = options.WebSocket ?? globalThis.WebSocket;
    if (!WebSocket) throw badRequest("WebSocket: there is none here; pass the class of the package ws");
    checkName(name);
    warnOfUnknown(options);
    const { ref, data, observe, profile, lasting, grace, linger, keep } = options;
    const lifetime = copy({ lasting: lasting || void 0, grace_ms: grace, linger_ms: linger, keep }, "options");
    const watch = new Watch(options.watch ?? {});
    const self = copy({ name: options.name, ref, data, observe, profile }, "options");
    const defaults = freeze({ __proto__: null, ...copy(options.defaults ?? {}, "defaults") });
    const savedFor = recall(name, self);
    const core = new Core(
      {
        room: name,
        servers,
        WebSocket,
        token: options.token,
        hello: () => ({ ...self, ...lifetime, ...watch.hello }),
        recall: (token) => {
          const saved = savedFor(token);
          if (saved && !equal(saved.self, self)) core.g("self differs");
          return saved?.resume;
        }
      },
      watch,
      (at) => at.store === "default" ? defaults[at.key] : void 0
    );
    super(core, new Locks(core), "default", defaults);
    this.name = name;
    this.stores = /* @__PURE__ */ new Map();
    this.C = self;
    this.Vb = copy({ name: options.name, ref, data });
    this.Tb = new Presence(core);
    this.ready = new Promise((resolve, reject) => {
      core.d("complete", () => resolve(this));
      core.d("status", (s, { error }) => s === "closed" && reject(error ?? roomLeft));
    });
    this.ready.catch(() => void 0);
    this.Ub = watchPage(name, core, self);
    core.d("self differs", () => this.Tc({ name: "", data: null, ...this.Vb }).catch(() => void 0));
  }
  /** How the connection is. */
  get status() {
    return this.a.c.status;
  }
  /** Why there is no connection; `undefined` if there is one, during the first attempt, and after `leave`. */
  get error() {
    return this.a.c.P;
  }
  /** The node that this client is connected to, or was last. */
  get node() {
    return this.a.node;
  }
  /** The newest revision of the cluster that this client knows. */
  get rev() {
    return this.a.Kb ?? 0;
  }
  /** The servers' time in milliseconds: for a countdown that ends for all at once, whatever their clocks show. */
  get time() {
    return Math.round(now() + this.a.c.Ia);
  }
  /** Calls the listener when the status changes, and with each new reason why it is still `connecting`. */
  onStatus(listener) {
    return this.a.d("status", listener);
  }
  /** Gets the errors of writes that nobody waits for. Without a listener they go to `console.error`. */
  onError(listener) {
    return this.a.d("error", listener);
  }
  /** Looks at once whether the connection works. Call it when an app on a phone comes to the front. */
  wake() {
    this.a.c.wake();
  }
  /** Another store of the room. */
  store(name) {
    return getOrMake(this.stores, name, () => new Store(this.a, this.locks, name));
  }
  /** Everybody in the room, in the order in which they came. It is the same list until something changes. */
  get peers() {
    return this.Uc().peers;
  }
  /** Everybody else in the room. A disconnected peer of this same person, such as a closed tab, is left out. */
  get others() {
    this.a.watch.Sc();
    return this.Uc().others;
  }
  /** The number of peers in the room, including this one. It is also available with `watch: { peers: 'count' }`. */
  get peerCount() {
    return this.a.peerCount ?? this.a.b.peers.size;
  }
  Uc() {
    const { bb: version, b: replica } = this.a;
    if (this.Sb?.version !== version) {
      const peers = [...replica.peers.values()].sort((a, b) => a.joined_rev - b.joined_rev);
      this.Sb = { version, peers, others: peers.filter((p) => this.a.Ec(p)) };
    }
    return this.Sb;
  }
  /** This peer; `undefined` for an observer. */
  get self() {
    return this.a.b.peers.get(this.a.self);
  }
  /** Calls the listener when somebody joins, leaves or changes. */
  onPeers(listener) {
    return this.a.d("peers", listener);
  }
  /** Calls the listener when a lock is taken, released or waited for. */
  onLocks(listener) {
    return this.a.d("locks", listener);
  }
  /** The id of the room's session. An observer has `null` while the room has none. */
  get session() {
    return this.a.b.session;
  }
  /** The entries of all stores as the servers have them, with version and author, and without unanswered writes. */
  allEntries() {
    const { entries, mc: byAge } = this.a.b;
    return [...entries.keys()].sort(byAge).map((place) => entries.get(place));
  }
  /** Calls the listener for each event, in the servers' order. A put or delete also has the entry `before` it. */
  onEvent(listener) {
    return this.a.d("event", listener);
  }
  /** Calls the listener when the room gets a whole new copy. The events that lead to it do not come. */
  onSnapshot(listener) {
    return this.a.d("snapshot", listener);
  }
  /** Changes what others see of this peer. */
  setSelf(self) {
    return this.h(() => this.Tc(self));
  }
  async Tc(self) {
    const own = copy(self, "self");
    Object.assign(this.Vb, own);
    await ask(this.a, { ...own, do: "set_self" });
    Object.assign(this.C, own);
  }
  /**
   * Gives the servers a new token of the same user, for one whose rights have changed. This peer keeps its locks and
   * entries. Returns the role that it has now. Nobody needs a new token to stay.
   */
  auth(token) {
    return this.h(async () => {
      if (typeof token !== "string") throw badRequest("token: must be a string");
      const { role } = await ask(this.a, { do: "auth", token: token.trim() });
      const { ma: tokens2 } = this.a.c;
      if (typeof tokens2.Ha === "string") tokens2.Ha = token;
      return role;
    });
  }
  /**
   * Ends the room's session for everybody, and deletes its data. Earlier writes of this client are applied first.
   * Afterwards the status of every peer is `closed`, with the error `session_ended`. It needs the `end` permission,
   * which hosts have.
   */
  end() {
    return this.h(async () => {
      await askAsWrite(this.a, { do: "end" }).catch((e) => {
        if (e.code !== "session_ended") throw e;
      });
      if (this.a.self) this.a.c.close(sessionEnded);
    });
  }
  /**
   * Removes a peer from the room. It needs the `remove_peer` permission, which hosts have. If the servers check tokens,
   * the peer's user is banned until the session ends, and all of that user's peers are removed.
   *
   * @param peer - The peer's id, such as `room.others[0].peer`.
   * @param options - Pass `{ bar: false }` to disconnect only this peer, without a ban.
   */
  removePeer(peer, options = {}) {
    return this.h(() => askAsWrite(this.a, { bar: true, ...options, do: "remove_peer", peer }));
  }
  /**
   * Gives a peer another role, which applies immediately. It needs the `set_role` permission, which hosts have.
   *
   * @param peer - The peer's id, such as `room.others[0].peer`.
   */
  setRole(peer, role) {
    return this.h(() => askAsWrite(this.a, { do: "set_role", peer, role }));
  }
  /** Sends a message to everybody in the room, or to some. Messages have one order with all writes. */
  send(topic, data, options = {}) {
    const { to, echo, ephemeral, ...rest } = options;
    return this.h(async () => {
      checkOptions({ topic, to, echo });
      const op = { do: "send", topic, data: copy(data, "data"), to, echo };
      if (ephemeral) this.a.c.qb({ ...op, ephemeral });
      else await this.a.e.call((tx) => tx.add(op), rest);
    });
  }
  onMessage(topic, listener) {
    this.a.watch.fb(topic);
    return this.a.d(`message ${topic}`, listener);
  }
  /**
   * Returns the kept messages of a topic, oldest first, including this client's own and those from before it joined.
   * The list is empty unless the policy or the option `keep` names the topic. It is the same list until it changes.
   */
  messages(topic) {
    this.a.watch.fb(topic);
    return this.a.b.Sa(topic);
  }
  /** The topics for which `messages` has at least one message. */
  keptTopics() {
    return [...this.a.b.J].filter(([, list]) => list.length).map(([topic]) => topic);
  }
  /** Reports whether the servers may keep older messages than `messages(topic)` has, because of `watch.messages`. */
  hasOlder(topic) {
    return this.a.b.Q.has(topic);
  }
  /**
   * Adds older messages to the start of `messages(topic)`, if there are any. After a long outage, the list has only the
   * last messages again.
   *
   * @param limit - How many to fetch, at most 1,000. Default: `watch.messages`.
   */
  loadOlder(topic, limit) {
    return this.h(() => loadOlder(this.a, topic, limit));
  }
  /** Calls the listener when the result of `messages(topic)` may have changed. Returns a function that ends this. */
  onMessages(topic, listener) {
    const { a: core } = this;
    core.watch.fb(topic);
    const stops = [`kept ${topic}`, "snapshot", "session"].map((event) => core.d(event, listener));
    const check = () => core.features.includes("kept_messages") || core.m(core.db("kept_messages"));
    this.ready.then(check, () => void 0);
    return () => stops.forEach((stop) => stop());
  }
  /**
   * Deletes a kept message for everybody. It succeeds if the message is gone already. It needs the right
   * `delete_message` for the topic, which hosts have, and others may have for their own messages.
   */
  deleteMessage(topic, id, options) {
    return this.h(async () => {
      const op = copy({ do: "delete_message", topic, message: id });
      await this.a.e.call((tx) => tx.add(op), options).catch((e) => {
        throw this.a.Lb(e, "kept_messages");
      });
    });
  }
  /** Shows others a value that changes often, like a cursor. It is not stored, and goes with this peer. */
  setPresence(value) {
    this.Tb.set(value);
  }
  /** The presence of the others, by peer. It is the same map until something changes. */
  get presence() {
    this.a.watch.Ed();
    return this.Tb.others;
  }
  /** Calls the listener when somebody's presence changes. */
  onPresence(listener) {
    return this.a.d("presence", listener);
  }
  /** @internal Stops trying to join. */
  giveUp() {
    const { c: connection } = this.a;
    connection.close(connection.P ?? unreachable(connection.options.servers));
    this.Ub();
  }
  /** Leaves the room, after the writes that are still pending. Nothing of this room runs afterwards. */
  async leave() {
    this.a.e.B = roomLeft;
    await this.a.Gc(this.a.e.xd());
    this.a.k.end(true);
    this.Ub();
    await this.a.c.leave();
  }
};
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
