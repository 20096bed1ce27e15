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
    return await core.d.request(body, { stop: { signal: stop.signal, error } });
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
    this.Ja = watched;
    /** The servers send a frame at least so often. */
    this.qb = 0;
    this.rb = 0;
    /** Finite from a ping until the next frame. */
    this.H = Infinity;
    this.V = Infinity;
    /** Without a connection, no time is early enough to set the timer. */
    this.ia = -Infinity;
    this.dc = 0;
    this.ec = -Infinity;
  }
  /** Reports whether frames have kept arriving. */
  get tb() {
    return now() - this.rb < 1.25 * this.qb;
  }
  get fc() {
    return now() < this.ec + movesForgotten ? this.dc : 0;
  }
  /** It doubles with each move, because a large frame on a slow link looks like silence on every socket. */
  get ub() {
    return Math.min(maxPatience, Math.max(minPatience, 4 * this.Ja.W()) * 2 ** this.fc);
  }
  vb(pingEvery) {
    this.qb = pingEvery;
    this.ia = Infinity;
    this.gc();
  }
  wb() {
    this.hc();
    this.ia = -Infinity;
    clearTimeout(this.n);
  }
  hc() {
    this.rb = now();
    this.H = this.V = Infinity;
    this.sb?.();
    this.sb = void 0;
  }
  /** A request has been sent. */
  gc() {
    this.Ka(now() + this.ub);
  }
  /** Sends a ping unless one is under way, and gives up if nothing arrives within the timeout. */
  ja(timeout2) {
    const leavesAt = now() + this.Ja.xb();
    if (this.H === Infinity) {
      this.V = leavesAt + this.ub;
      this.Ja.kd();
    }
    this.H = Math.min(this.H, leavesAt + timeout2);
    this.Ka(Math.min(this.V, this.H));
  }
  ld() {
    this.dc = this.fc + 1;
    this.ec = now();
  }
  Ka(time) {
    if (time >= this.ia) return;
    clearTimeout(this.n);
    this.ia = time;
    this.n = setTimeout(() => this.t(), Math.ceil(time - now()));
  }
  t() {
    const { rb: heardAt, Ja: watched } = this;
    const time = now();
    this.ia = Infinity;
    if (time >= this.H) return watched.giveUp();
    if (time >= this.V) {
      this.V = Infinity;
      this.sb = watched.md();
    }
    if (this.H < Infinity) return this.Ka(Math.min(this.V, this.H));
    const pingAt = Math.min(Math.max(heardAt, watched.yb()) + this.ub, heardAt + this.qb + 1e3);
    if (time >= pingAt) this.ja(pingTimeout);
    else this.Ka(pingAt);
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
    this.ic = 0;
    /** How fast the last transaction has reached the server. */
    this.La = slowest;
    this.u = /* @__PURE__ */ new Set();
  }
  zb() {
    return ++this.ic;
  }
  /** Sends a request. If the connection breaks before the response, the next one repeats it under its id. */
  add(body, options = {}) {
    return new Promise((resolve, reject) => {
      const r = { ...options, body, E: 0, resolve, reject };
      const { stop } = options;
      this.u.add(r);
      if (this.z.Na()) this.ka(r);
      const abandon = () => {
        if (!this.u.delete(r)) return;
        reject(stop.error);
        if (r.l && body.do === "acquire")
          this.add({ do: "cancel", request: r.l.id }, { ofPeer: true }).catch(() => void 0);
      };
      stop?.signal.addEventListener("abort", abandon, { once: true });
    });
  }
  /** Sends something that is lost if there is no connection. */
  Ab(body) {
    if (this.z.Na()) this.A(JSON.stringify({ id: this.zb(), ...body }), (e) => this.z.o(e));
  }
  /** Sends all open requests over a new socket. */
  nd() {
    this.Ma = void 0;
    this.La = slowest;
    for (const r of [...this.u]) this.ka(r);
  }
  ka(r) {
    if (r.l) r.l.repeats++;
    else {
      const id = this.zb();
      r.l = { id, text: JSON.stringify({ id, ...r.body }), repeats: 0 };
      r.numbered?.(id);
    }
    r.E = now();
    this.A(r.l.text, (e) => this.u.delete(r) && r.reject(e));
  }
  /** Sends a frame, unless it is so large that the servers would end the connection. */
  A(text, refuse) {
    if (byteLength(text) > 2 << 20) refuse(new ConclaveError("limit_exceeded", "a request can have at most 2 MiB"));
    else this.z.send(text);
  }
  /** Takes a frame that has an id. */
  od(frame) {
    var _a;
    const r = [...this.u].find((r2) => r2.l?.id === frame.id);
    if (!r) {
      if (frame.error && /^(bad|limit|forb)/.test(frame.error.code)) this.z.o(fromWire(frame.error));
    } else if (frame.waiting) {
      r.E = Infinity;
      r.waiting?.();
    } else if (frame.error) {
      const e = fromWire(frame.error);
      this.la(r, e);
      if (e.code !== "unavailable" || r.once || !this.z.Na()) return;
      this[_a = "Ma"] ?? (this[_a] = this.ic);
      if (frame.id > this.Ma) this.z.jc(e, 0);
    } else {
      if (!r.once) this.Ma = void 0;
      if (r.body.do === "txn")
        this.La = Math.min(fastest, Math.max(slowest, r.l.text.length / (now() - r.E + 1)));
      this.u.delete(r);
      r.resolve(frame.ok);
    }
  }
  la(r, e) {
    const { repeats } = r.l;
    const wait = Number(e.details.retry_after_ms ?? 0);
    const undecided = e.retry === "safe" ? repeats > 0 : e.retry === "unknown" && e.code === "unknown_outcome";
    if (undecided && !r.once) return this.z.jc(e, wait + Math.random() * Math.min(2e3, 50 * 2 ** repeats));
    if (e.retry === "safe" && !r.once && r.body.do !== "txn") {
      r.l = void 0;
      r.E = Infinity;
      const again = () => this.z.Na() && this.u.has(r) && !r.l && this.ka(r);
      return this.z.ma(again, (50 + wait) * (1 + Math.random()));
    }
    this.u.delete(r);
    const isShutOut = e.code === "forbidden" && (e.details.action === "join" || e.details.reason === "barred");
    r.reject(repeats && r.body.do === "txn" && isShutOut ? mayBeApplied(e) : e);
  }
  /** Returns when the oldest request that should have a response was sent. */
  yb() {
    return [...this.u].reduce((oldest, r) => Math.min(oldest, r.E), Infinity);
  }
  /** Returns how long a transaction of several writes may be: what the link carries in two seconds. */
  Bb() {
    return 2e3 * this.La;
  }
  /** Returns for how long a ping may have to wait behind the requests, even if the link has become half as fast. */
  xb() {
    const length = [...this.u].reduce((sum, r) => sum + (r.l && r.E < Infinity ? r.l.text.length : 0), 0);
    return Math.min(3e4, Math.floor(length / Math.max(slowest, this.La / 2)));
  }
  p(which, e) {
    for (const r of this.u) {
      if (which(r) && this.u.delete(r)) r.reject(e);
    }
  }
};
var mayBeApplied = (e) => new ConclaveError(e.code, e.message, "unknown", e.details);

// src/token.ts
var longest = 3e4;
var failed = (why) => new ConclaveError("unauthenticated", `the app's token function has failed: ${why}`, "safe");
var Tokens = class {
  constructor(source) {
    this.Oa = source;
    /** A peer resumes by its key alone, but not in a page that was loaded again: another user may sit there now. */
    this.na = true;
    /** The servers have refused a token of the app's function. It gets one more chance. */
    this.Cb = false;
    /** The function may never return anything: this is a mistake in the app, and no passing failure. */
    this.kc = false;
  }
  /** Returns the token for a `hello`. It rejects with the retry `safe` if the function should be called again. */
  async get(resumes) {
    var _a;
    const { Oa: source } = this;
    let token = source;
    if (typeof source === "function") {
      if (resumes && !this.na) return void 0;
      try {
        token = await (this.P = Promise.race(this.P ? [this.P, source()] : [source()]));
      } catch (e) {
        throw failed(e);
      } finally {
        this.P = void 0;
      }
      this[_a = "kc"] || (this[_a] = token != null);
      if (typeof token === "object" || typeof token === "string" && token.length > longest) return void 0;
    }
    if (token != null && typeof token !== "string") throw badRequest("token: must be a string");
    return token?.trim();
  }
  pd() {
    this.na = this.Cb = false;
  }
  /** Returns what a refusal as `unauthenticated` means, or `undefined` if a fresh token should be tried at once. */
  la(e) {
    if (typeof this.Oa !== "function") return e;
    if (this.na && this.kc && /^(missing|malformed)$/.test(String(e.details.reason))) {
      return Object.assign(failed(`its result is not a token (${e.message})`), { details: e.details });
    }
    if (this.Cb) return e;
    this.Cb = this.na;
    this.na = true;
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
    this.J = handler;
    this.status = "connecting";
    this.client = randomId();
    /** When the last `hello` was sent. */
    this.pa = 0;
    /** How far the servers' clock is ahead of `now`. */
    this.Pa = Date.now() - now();
    /** The round trip of the sample that `ahead` comes from. It is wrong by up to half of that. */
    this.W = Infinity;
    this.qa = 0;
    /** The attempts since a socket has last opened. */
    this.Ra = 0;
    /** False if ordinary requests are blocked here, so that their failure says nothing about sockets. */
    this.lc = true;
    this.mc = now();
    this.Db = /* @__PURE__ */ new Set();
    this.Ta = false;
    /** The browser says that the network is gone. The socket would stay silent for a long time. */
    this.wd = () => {
      if (this.status === "connected") this.ra(1006, "the browser is offline");
    };
    /** Looks whether the connection still works, now: after a sleep, or when the network is back. */
    this.wake = () => {
      const { status } = this;
      if (status === "connected") this.I.ja(pingTimeout2);
      else if (status === "reconnecting" ? !this.Q && !this.Qa : status === "connecting" && this.xd)
        this.Fb();
    };
    this.oa = new Tokens(options.token);
    this.r = new Requests({
      Na: () => this.status === "connected",
      send: (text) => this.send(text),
      jc: (e, pause) => this.Ta || this.retry(e, pause),
      ma: (f, ms) => this.ma(f, ms),
      o: (e) => handler.o(e)
    });
    this.I = new Liveness({
      W: () => this.W,
      yb: () => this.r.yb(),
      xb: () => this.r.xb(),
      kd: () => this.oc(0),
      md: () => this.race(this.X + 1, (socket) => this.qd(socket)),
      giveUp: () => this.ra()
    });
    this.X = Math.floor(Math.random() * options.servers.length);
    this.nc = setInterval(() => this.t(), 1e3);
    queueMicrotask(() => void this.Ua());
  }
  /** Sends a request. If the connection breaks before the answer, the next one sends it again under its id. */
  request(body, options = {}) {
    if (this.status === "closed" || options.once && this.status !== "connected")
      return Promise.reject(this.R ?? roomLeft);
    return this.r.add(body, options);
  }
  /** Sends something that is lost if there is no connection. */
  Ab(body) {
    this.r.Ab(body);
  }
  /** Reports whether frames have kept arriving. The servers send one at least once per ping interval. */
  get tb() {
    return this.status === "connected" && this.I.tb;
  }
  send(text) {
    const { Q: socket } = this;
    this.I.gc();
    try {
      socket?.send(text);
    } catch {
      queueMicrotask(() => this.Q === socket && this.ra());
    }
  }
  pc(server) {
    const { room, servers } = this.options;
    return `${servers[server % servers.length]}/v1/rooms/${encodeURIComponent(room)}/socket`;
  }
  /** Makes an attempt with the next server, or with a socket that is already open. */
  async Ua(opened) {
    if (this.status === "closed") return;
    const { options } = this;
    const { servers } = options;
    if (opened) this.qc(opened);
    else this.X++;
    const url = this.pc(this.X);
    this.g = new AbortController();
    const { signal } = this.g;
    let found = { answers: true, error: unreachable(servers) };
    if (this.Ra >= 3) {
      const stop = new AbortController();
      signal.addEventListener("abort", () => stop.abort());
      this.after(helloTimeout, () => stop.abort());
      found = await probe(url, servers, stop.signal);
      if (signal.aborted) return;
      if (found.error.retry === "never" && this.status === "connecting") return this.close(found.error);
    }
    const tries = ++this.Ra;
    if (!found.answers && this.lc && tries !== 7 && tries % 16) return this.retry(found.error);
    let token;
    const failed2 = (e) => {
      this.Ra--;
      return e.retry === "safe" ? this.retry(e) : this.close(e);
    };
    this.after(helloTimeout, () => failed2(unavailable("the app's token function has not returned")));
    try {
      token = await this.oa.get(!!this.resume?.key);
    } catch (e) {
      return signal.aborted || failed2(e);
    }
    if (signal.aborted) return;
    this.resume ?? (this.resume = options.recall?.(token));
    options.recall = void 0;
    if (opened) return this.rc(token);
    this.after(helloTimeout, () => this.retry(found.error));
    const endRace = this.race(
      this.X,
      (socket) => {
        this.qc(socket);
        this.rc(token);
      },
      (e) => e ? this.close(badRequest(`cannot connect to ${url}: ${e}`)) : this.retry(found.error)
    );
    if (!signal.aborted) this.Qa = endRace;
  }
  /** Opens a socket to this server or a later one, which becomes the present server. */
  race(first, won, failed2 = (_) => {
  }) {
    const { servers, WebSocket } = this.options;
    const open = (index) => new WebSocket(this.pc(first + index).replace(/^http/, "ws"));
    const opened = (socket, index) => {
      this.X = first + index;
      won(socket);
    };
    return race(servers.length, open, opened, failed2);
  }
  /** Goes on with a socket that has opened while the present one was silent. */
  qd(socket) {
    if (this.Ta) return socket.close(givenUp);
    this.I.ld();
    this.p();
    void this.Ua(socket);
    this.sc(unavailable("the server has stopped responding"));
  }
  rc(token) {
    const { options, client, resume } = this;
    this.after(this.qa ? helloTimeout : firstHelloTimeout, () => this.ra());
    this.Ra = 0;
    this.hello ?? (this.hello = { id: this.r.zb(), ...resume && { resume: { ...resume, rev: this.J.rev() } } });
    this.pa = now();
    this.send(JSON.stringify({ do: "hello", v: 1, agent, client, ...options.hello(), ...this.hello, token }));
  }
  qc(socket) {
    this.Q = socket;
    const isCurrent = () => this.Q === socket;
    socket.onmessage = (e) => {
      if (!isCurrent()) return;
      this.J.Eb();
      this.I.hc();
      try {
        const frame = parse(String(e.data));
        if (frame.id === void 0) this.J.rd(frame);
        else if (frame.id === this.hello?.id) this.sd(frame);
        else this.r.od(frame);
      } catch (e2) {
        this.retry(unavailable(`the server has sent something that is not a frame of Conclave: ${e2}`));
      }
    };
    socket.onclose = (e) => isCurrent() && this.ra(e.code, e.reason);
  }
  /** Sets the timer for the present step of connecting: its time limit, or the pause before the next attempt. */
  after(ms, f) {
    clearTimeout(this.Sa);
    this.Sa = setTimeout(f, ms);
  }
  sd(frame) {
    clearTimeout(this.Sa);
    if (frame.error) return this.td(fromWire(frame.error));
    this.hello = void 0;
    this.oa.pd();
    const ok = frame.ok;
    const anew = !ok.peer_resumed;
    if (anew && this.status !== "connecting") {
      this.r.p((r) => r.ofPeer, new ConclaveError("lock_timeout", "this peer was away for too long"));
    }
    const asPeer = ok.peer && { peer: ok.peer, key: ok.resume_key ?? this.resume?.key };
    this.resume = ok.session ? { session: ok.session, ...asPeer } : void 0;
    this.I.vb(ok.ping_ms ?? 2e4);
    this.qa = 0;
    this.R = void 0;
    this.status = "connected";
    this.r.nd();
    this.tc(ok.now, this.pa, 5);
    this.J.ud(ok, anew);
    this.J.status("connected");
  }
  /** Sets the clock by the fastest response. While all are slow, it asks up to `more` times again. */
  tc(time, sentAt, more) {
    if (!time) return;
    const took = now() - sentAt;
    const most = Date.parse(time) - sentAt;
    if (most - took > this.Pa || most < this.Pa || took < this.W) {
      this.W = took;
      this.Pa = most - took / 2;
    }
    if (more && this.W > 250) this.oc(more - 1);
  }
  oc(more) {
    const sentAt = now();
    this.request({ do: "ping" }, { once: true }).then(
      (ok) => this.tc(ok.now, sentAt, more),
      () => void 0
    );
  }
  td(e) {
    const { resume } = this.hello;
    if (e.retry === "never" && e.code !== "unauthenticated") this.hello = void 0;
    if (resume && (e.code === "session_ended" || e.code === "forbidden" && e.details.reason !== "barred")) {
      this.resume = void 0;
      this.r.p(() => true, sessionEnded);
      this.J.vd(sessionEnded);
      return this.Fb();
    }
    const error = e.code === "unauthenticated" ? this.oa.la(e) : e;
    if (!error) return this.Fb();
    const mayBeBack = e.details.action === "call" && !resume && this.qa < 7;
    return error.retry === "never" && !mayBeBack ? this.close(error) : this.retry(error);
  }
  /** The connection is lost, or could not be made. Codes from 4100 on say that it would be again. */
  ra(code = 1006, reason = "") {
    if (this.status === "closed" || this.Ta) return;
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
    this.p();
    if (this.status === "closed") return;
    const pause = this.qa++ ? Math.min(3300, 50 * 2 ** this.qa) * (0.5 + Math.random()) : Math.random() * 50;
    this.after(Math.max(pause, atLeast), () => void this.Ua());
    this.sc(e);
  }
  /** Tells the room that the connection is lost, or a new reason why there has been none yet. */
  sc(e) {
    const isNew = this.status === "connected" || this.status === "connecting" && e.message !== this.R?.message;
    this.R = e;
    if (this.status === "connected") this.status = "reconnecting";
    this.r.p((r) => r.once, unavailable(e.message));
    if (isNew) this.J.status(this.status, e);
  }
  p(code = givenUp) {
    const { Q: socket } = this;
    this.Q = void 0;
    this.I.wb();
    this.Qa?.();
    this.Qa = void 0;
    this.g?.abort();
    clearTimeout(this.Sa);
    socket?.close(code);
  }
  Fb() {
    this.p();
    void this.Ua();
  }
  /** One attempt to connect has failed, and the next has not begun. */
  get xd() {
    return !!this.g?.signal.aborted;
  }
  t() {
    const time = now();
    const slept2 = time > this.mc + sleepGap;
    this.mc = time;
    if (slept2 && this.status === "connected") this.wake();
  }
  /** Calls a function later, unless the connection is closed before. */
  ma(f, ms) {
    const timer = setTimeout(() => {
      this.Db.delete(timer);
      f();
    }, ms);
    this.Db.add(timer);
  }
  /** Leaves the room. The servers remove the peer at once. */
  async leave() {
    this.Ta = true;
    if (this.status === "connected") {
      const left = this.request({ do: "leave" }).catch(() => void 0);
      await Promise.race([left, new Promise((done) => this.ma(done, 1e3))]);
    }
    this.close();
  }
  /** Ends the connection for good. Without an error, the app has left. */
  close(error) {
    if (this.status === "closed") return;
    this.status = "closed";
    clearInterval(this.nc);
    this.Db.forEach(clearTimeout);
    this.p(1e3);
    this.R = error;
    this.r.p(() => true, error ?? roomLeft);
    this.J.status("closed", error);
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
    this.sa = /* @__PURE__ */ new Map();
  }
  c(topic, f) {
    const set = getOrMake(this.sa, topic, () => /* @__PURE__ */ new Set());
    set.add(f);
    return () => {
      set.delete(f);
      if (!set.size && this.sa.get(topic) === set) this.sa.delete(topic);
    };
  }
  h(topic, ...args) {
    for (const f of [...this.sa.get(topic) ?? []]) {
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
    this.d = connection;
    this.x = changed;
    this.Ad = isDetached;
    /** The lease has run out, and the listeners know. Others may have what this peer had. */
    this.Y = false;
    this.grace = 15e3;
    this.s = 0;
    this.Va = -Infinity;
    this.Gb = -Infinity;
    this.ta = Infinity;
    this.Z = /* @__PURE__ */ new Map();
    this.B = false;
  }
  /** Probes cannot keep up with a grace period below a second. Such a lease ends when the connection does. */
  get ua() {
    return this.grace < 1e3 ? 3e3 : this.grace * 0.9;
  }
  /** Reports whether the peer must assume that it has lost its locks and claims. */
  get _() {
    return this.Y || now() >= this.s && !this.yd;
  }
  /**
   * No probe has failed: none was sent, because nothing was held, or because a hidden tab's timers are throttled. The
   * page has kept receiving frames, so it was not frozen. It may ask the servers before it gives up.
   */
  get yd() {
    return this.Gb <= this.Va && this.d.tb;
  }
  /** Reports whether a request that was sent at this time says enough about the present. */
  zd(sentAt) {
    return now() - sentAt < this.ua / 2;
  }
  /** How long after its `acquire` a grant needs no confirmation, even if it had to wait. */
  get uc() {
    return this.ua / 3;
  }
  Wa(name, probe2) {
    this.Z.set(name, probe2);
    this.t();
  }
  p(name) {
    if (this.Z.delete(name)) this.t();
  }
  /** The servers have served a request of this peer, which was sent at this time or later. */
  Xa(sentAt) {
    if (this.B || sentAt <= this.Va || this.Ad()) return;
    this.Va = sentAt;
    this.s = Math.max(this.s, sentAt + this.ua);
    this.Hb(this.Y && now() >= this.s);
    this.t();
  }
  /** The servers have welcomed this peer. What it holds may have been taken meanwhile, so it asks at once. */
  vb(helloSentAt, grace = this.grace) {
    this.grace = grace;
    if (!this.Y || !this.Z.size) this.Xa(helloSentAt);
    this.vc();
    this.t();
  }
  wb() {
    this.s = Math.min(this.s, now() + this.grace);
    this.t();
  }
  /** Ends the lease now, because this client is no longer the peer that had it. With `forGood` it is never renewed. */
  end(forGood = false) {
    var _a;
    this[_a = "B"] || (this[_a] = forGood);
    this.s = 0;
    this.Hb(true);
    this.t();
  }
  /** Frames arrive on time even where timers do not. */
  Eb() {
    if (now() >= this.ta) this.t();
  }
  t() {
    clearTimeout(this.n);
    this.ta = Infinity;
    if (this.B || !this.Z.size) return;
    const time = now();
    if (this._) this.Hb(true);
    else if (time >= this.s) this.s = time + Math.min(2e3, this.ua);
    const askAt = () => Math.max(this.Gb, this.Va) + this.ua / 3;
    if (time >= askAt()) this.vc();
    this.ta = Math.min(this.Y ? Infinity : this.s, askAt() > time ? askAt() : Infinity);
    clearTimeout(this.n);
    if (this.ta < Infinity && !this.B) this.n = setTimeout(() => this.t(), this.ta - time);
  }
  vc() {
    if (this.d.status !== "connected" || !this.Z.size) return;
    const sentAt = this.Gb = now();
    for (const probe2 of this.Z.values()) {
      this.ja(probe2.body, { once: true }).then(
        (valid) => {
          if (!valid) probe2.invalid?.();
          this.Xa(sentAt);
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
  async ja(body, options, unreadable) {
    try {
      const ok = await this.d.request(body, options);
      return !("valid" in ok) || ok.valid;
    } catch (e) {
      if (e.code !== "forbidden" || body.do !== "validate") throw e;
    }
    unreadable?.();
    try {
      return !!await this.d.request({ ...body, do: "renew" }, options);
    } catch (e) {
      if (e.code !== "not_holder") throw e;
      return false;
    }
  }
  Hb(lapsed) {
    if (lapsed === this.Y) return;
    this.Y = lapsed;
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
    this.K = /* @__PURE__ */ new Map();
    /** The topics whose lists may lack older messages. */
    this.S = /* @__PURE__ */ new Map();
    /**
     * Orders places by the creation of their entries. A snapshot does not tell the order within one revision, so there
     * the name decides, for everybody. Places without an entry come last, and keep their order.
     */
    this.wc = (a, b) => {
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
    for (const m of page.messages ?? []) getOrMake(this.K, m.topic, () => []).push(keptMessage(m));
    for (const l of page.locks) {
      this.locks.set(`${l.store}\0${l.key}`, {
        holders: l.holders,
        waiting: l.queue.length,
        next: l.queue.slice(0, 10).map((w) => w.owner)
      });
    }
  }
  /** Notes which topics of a complete snapshot the servers may have cut to their last messages. */
  Bd(last2) {
    for (const [topic, list] of this.K) if (list.length === last2) this.S.set(topic, { before: list[0].id });
  }
  Ib(e) {
    const at = "key" in e ? `${e.store}\0${e.key}` : "";
    switch (e.type) {
      case "put":
        return this.Cd(at, e);
      case "message":
        return void (e.id && this.K.set(e.topic, [...this.Ya(e.topic), keptMessage(e)]));
      case "message_deleted":
        this.S.get(e.topic)?.deleted?.add(e.id);
        return void this.K.set(e.topic, this.Ya(e.topic).filter((m) => m.id !== e.id));
      case "delete":
        return void this.entries.delete(at);
      case "lock":
        return this.Dd(at, e);
      case "session":
        this.K.clear();
        this.S.clear();
        return void (this.session = e.state === "started" ? e.session : null);
      case "peer":
        if (e.state === "left") this.peers.delete(e.peer.peer);
        else this.peers.set(e.peer.peer, e.peer);
    }
  }
  /** Listeners get the same event afterwards, so they always see the whole value. */
  Cd(at, e) {
    if (e.delta) {
      e.value = patched(this.entries.get(at).value, e.delta);
      delete e.delta;
    }
    this.entries.set(at, e);
  }
  Ya(topic) {
    return this.K.get(topic) ?? none;
  }
  Dd(at, e) {
    const old = this.locks.get(at);
    const lock = { holders: old?.holders ?? [], waiting: e.waiting ?? 0, next: "next" in e && e.next || [] };
    if (e.state !== "queue") lock.holders = lock.holders.filter((h) => h.fence !== e.fence);
    if (e.state === "acquired") lock.holders = [...lock.holders, { owner: e.owner, fence: e.fence }];
    if (lock.holders.length || lock.waiting) this.locks.set(at, lock);
    else this.locks.delete(at);
  }
};

// src/atomic.ts
function operation(verb, operand, options = {}) {
  const { deadline, optimistic, maxLength, ...rest } = options;
  const field = verb === "add" ? "by" : verb === "update" ? "value" : "values";
  if (verb === "add" ? typeof operand !== "number" : verb !== "update" && !Array.isArray(operand))
    throw badRequest(`${verb} needs ${verb === "add" ? "a number" : "an array of items"}`);
  if (!Array.isArray(rest.path ?? [])) throw badRequest("path must be an array of field names");
  return { ...copy({ max_length: maxLength, ...rest }, "options"), do: verb, [field]: copy(operand) };
}
function initialFor(op, fallback) {
  return equal(fallback, op.path || op.do === "update" ? {} : op.do === "add" ? 0 : []) ? void 0 : fallback;
}
function predict(op, old, path = op.path ?? []) {
  const [name, ...rest] = path;
  if (name !== void 0) {
    if (old !== void 0 && !isObject(old)) return void 0;
    const field = predict(op, old && has(old, name) ? old[name] : void 0, rest);
    return field === void 0 ? field : { ...old, [name]: field };
  }
  if (op.do === "update") {
    if (Array.isArray(old) && Array.isArray(op.value)) return [...old, ...op.value];
    return isObject(old) && isObject(op.value) ? { ...old, ...op.value } : op.value;
  }
  if (op.do === "add") {
    const sum = (old ?? 0) + op.by;
    return Number.isFinite(sum) && !(sum < op.min || sum > op.max) ? sum : void 0;
  }
  if (old !== void 0 && !Array.isArray(old)) return void 0;
  const isIn = (list2, item2) => list2.some((other) => equal(other, item2));
  if (op.do === "remove") return old?.filter((item2) => !isIn(op.values, item2));
  const list = [...old ?? []];
  for (const item2 of op.values) if (!op.unique || !isIn(list, item2)) list.push(item2);
  return list.length > op.max_length ? void 0 : list;
}

// src/draft.ts
var Assigned = class {
  constructor(own, name) {
    this.C = own;
    this.name = name;
    this.value = copy(own, name);
    this.before = copy(own, name);
  }
  /** The function is over: what it has changed counts, and what it still holds is cut off. */
  F() {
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
    /** The members that the function has found absent. */
    this.Za = /* @__PURE__ */ new Set();
    this.va = /* @__PURE__ */ new Map();
    this.Kb = /* @__PURE__ */ new Map();
    /** The function depends on every member, so the whole value is the condition. */
    this.xc = false;
    this.Jb = new Proxy(
      {},
      {
        get: (_, k) => typeof k === "symbol" ? void 0 : this.get(k),
        set: (_, k, v) => this.set(k, v),
        has: (_, k) => typeof k === "string" && this.get(k) !== void 0,
        deleteProperty: (_, k) => this.delete(k),
        defineProperty: (_, k, d) => this.set(k, d.value),
        ownKeys: () => this.keys(),
        getOwnPropertyDescriptor: (_, k) => {
          const value = typeof k === "string" ? this.get(k, true) : void 0;
          return value === void 0 ? void 0 : { value, writable: true, enumerable: true, configurable: true };
        }
      }
    );
  }
  get(k, onlyOwn) {
    if (this.f.has(k)) return this.f.get(k)?.value;
    if (!has(this.i, k)) {
      if (!onlyOwn && k in Object.prototype) return Object.prototype[k];
      this.Za.add(k);
      return void 0;
    }
    const v = this.i[k];
    if (isObject(v)) return getOrMake(this.va, k, () => new _Draft(v)).Jb;
    refuseInexact(this.i, k);
    this.read.add(k);
    if (!Array.isArray(v)) return v;
    return getOrMake(this.Kb, k, () => {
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
      this.Za.add(k);
    }
    return true;
  }
  keys() {
    refuseInexact(this.i);
    this.xc = true;
    const all = /* @__PURE__ */ new Set([...Object.keys(this.i), ...this.f.keys()]);
    return [...all].filter((k) => !this.f.has(k) || this.f.get(k));
  }
  /** Returns the members that were written, and those of arrays that were changed in place. */
  Lb() {
    const all = new Map([...this.f].map(([k, v]) => [k, v?.value]));
    for (const [k, { value }] of this.Kb) if (!all.has(k) && !equal(value, this.i[k])) all.set(k, value);
    return all;
  }
  /** The function is over: see `Assigned`. */
  F() {
    for (const part of [this.va, this.Kb, this.f]) part.forEach((v) => v?.F());
  }
  get x() {
    return this.Lb().size > 0 || [...this.va].some(([k, d]) => !this.f.has(k) && d.x);
  }
  /** Returns the value as it is with the changes. Parts without changes keep their reference. */
  value() {
    if (!this.x) return this.i;
    const result = { ...this.i };
    for (const [k, d] of this.va) put(result, k, d.value());
    for (const [k, v] of this.Lb()) {
      if (v === void 0) delete result[k];
      else put(result, k, copy(v));
    }
    return result;
  }
  /** Adds the tests of what was read, and the writes. `path` is a JSON pointer to this object. */
  yc(patch, path, tested = false) {
    const test = (path2, value) => {
      if (tested) return;
      if (isInexact(value))
        patch.wa = true;
      else patch.xa.push({ op: "test", path: path2, value });
    };
    if (this.xc || this.Za.size > patch.zc) {
      if (path) test(path, this.i);
      else patch.wa = true;
      tested = true;
    }
    for (const k of tested ? [] : this.Za) {
      patch.zc--;
      patch.xa.push({ op: "absent", path: pointer(path, k) });
    }
    for (const k of this.read) test(pointer(path, k), this.i[k]);
    for (const [k, d] of this.va) {
      const { length } = patch.writes;
      const size = () => patch.xa.length + patch.writes.length + Number(patch.wa);
      const before2 = size();
      d.yc(patch, pointer(path, k), tested);
      if (size() === before2) test(pointer(path, k), this.i[k]);
      if (this.f.has(k)) patch.writes.length = length;
    }
    for (const [k, v] of this.Lb()) {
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
    this.m = place;
    this.entry = entry;
    this.absent = absent;
    this.options = {};
    this.read = false;
    /** A function has read the key through the room, not through its draft. */
    this.ya = false;
    /** A function depends on the entry being there, whatever its value. */
    this._a = false;
    /** The atomic operations of the running function. They apply after all other writes of the transaction. */
    this.za = [];
    /** A function has assumed the outcome of an earlier one. The result can be shown, but not sent. */
    this.ab = false;
  }
  /** The value before the transaction. */
  get Ac() {
    return this.entry ? this.entry.value : this.absent;
  }
  /** Notes an atomic operation, and returns it as it is sent. */
  Bc(own) {
    const op = { initial: initialFor(own, this.absent), ...own, ...this.m, fence: this.fence };
    this.za.push(op);
    return op;
  }
  /** Call this before any use of the key that is not an atomic operation. */
  M() {
    if (this.za.length) throw badRequest(`${this.m.key} cannot be used after an atomic operation on it`);
    if (!this.$) return;
    const { value } = this.$;
    this.$ = void 0;
    this.ab = true;
    if (value !== void 0) this.assign(value);
  }
  get() {
    var _a;
    this.M();
    if (this.f === "deleted" && this.$a === "deleted" && this.absent !== void 0) {
      this.f = this.$a = this.entry = this.L = void 0;
      this.ab = true;
    }
    const { entry, Ac: old } = this;
    if (!this.f) {
      if (entry && isObject(old)) return (this[_a = "L"] ?? (this[_a] = new Draft(old))).Jb;
      this.read = true;
      refuseInexact(entry, "value");
      refuseInexact(old);
      if (old !== void 0) this.value ?? (this.value = new Assigned(old, this.m.key));
    }
    return this.value?.value;
  }
  /** Reports whether the key exists. If so, the servers must confirm it, since the local copy may be behind. */
  Ed() {
    this.M();
    if (this.entry && !this.f) this._a = true;
    return this.exists;
  }
  set(value, options) {
    this.M();
    if (options.absent) {
      if (this.exists) throw keyExists(this.m.key);
      this.read = true;
    }
    this.f = "set";
    this.value = new Assigned(value, this.m.key);
    this.options = options;
  }
  /** Writes another value. An entry that exists keeps its time to live and its binding. */
  assign(value, dependOnAll = false) {
    this.M();
    this.read || (this.read = dependOnAll);
    if (this.f !== "set") this.f = this.entry && this.f !== "deleted" ? "changed" : "set";
    this.value = new Assigned(value, this.m.key);
  }
  delete(dependOnAll = false) {
    this.M();
    this.read || (this.read = dependOnAll);
    this.f = "deleted";
    this.value = void 0;
  }
  /** The function is over: see `Assigned`. With `hasOperations`, it has also made operations that are never merged. */
  F(hasOperations) {
    var _a;
    this[_a = "ab"] || (this[_a] = hasOperations && !this.entry && this.$a === "set");
    this.$a = this.f;
    this.L?.F();
    this.value?.F();
    if (this.za.length) this.$ = { value: this.G() };
    this.za = [];
  }
  get exists() {
    return this.G() !== void 0;
  }
  /** Reports whether the entry is bound to a peer. The transaction depends on the answer. */
  Mb(peer, self = peer) {
    this.M();
    this.read = true;
    const bound = this.f === "set" ? this.options.bind : this.entry?.bound_to;
    return !!peer && this.exists && peer === (bound === true ? self : bound);
  }
  /** Reports whether a function has changed the value itself, and not written another. */
  get Cc() {
    if (this.f) return false;
    return this.L ? this.L.x : !!this.value && !equal(this.value.value, this.Ac);
  }
  /** A copy of the value as everybody will see it, or `undefined` if there is no entry. */
  G() {
    let value = this.$ ? this.$.value : this.Fd();
    for (const op of this.za) {
      const next = predict(op, value === void 0 ? op.initial : value);
      if (next !== void 0) value = next;
    }
    return value;
  }
  /** The value before the atomic operations. */
  Fd() {
    if (this.L && !this.f) return this.L.value();
    const value = this.f || this.Cc ? this.value?.value : this.entry?.value;
    return value && copy(value);
  }
  /** Adds the operation of this key to `then`, or to `ifs` if the functions have only read it. */
  Nb(ifs, then, peeks, absentLeft) {
    const { entry, L: draft, options, fence, f: written, Cc: changedInPlace } = this;
    const value = this.value?.value;
    const unchanged = !entry ? { absent: true } : entry.rev ? { rev: entry.rev } : { value: entry.value };
    const patch = { xa: [], writes: [], wa: this.read || this.ya, zc: absentLeft };
    draft?.yc(patch, "", patch.wa);
    if (!written && !changedInPlace) {
      if (this.read || draft) ifs.push({ ...this.m, ...unchanged });
      else if (this._a && !this.ya) ifs.push({ ...this.m, exists: true });
      else if (this.ya) (this._a ? ifs : peeks).push({ ...this.m, ...unchanged });
      return;
    }
    if (this._a) ifs.push({ ...this.m, exists: true });
    const patches = !written && draft;
    const depends = patch.wa || !patches && patch.xa.length;
    const rest = { ...this.m, if: depends ? unchanged : void 0, fence };
    if (patches) {
      then.push({ do: "patch", ops: [...patch.xa, ...patch.writes], ...rest });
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
var maxAbsentTests = 100;
var _Transaction = class _Transaction {
  constructor(base) {
    this.i = base;
    this.keys = /* @__PURE__ */ new Map();
    /** The keys that were used by the last function. */
    this.N = /* @__PURE__ */ new Set();
    this.others = [];
    /** The prefixes that the functions have listed, each with the condition that nothing under it has changed. */
    this.bb = /* @__PURE__ */ new Map();
    /** The prefixes that the functions have deleted, each with its operation. */
    this.cb = /* @__PURE__ */ new Map();
    /** The values that the touched keys had before the last function. */
    this.before = /* @__PURE__ */ new Map();
    /** The greatest key that this transaction creates, by store. */
    this.Gd = /* @__PURE__ */ new Map();
    /**
     * Lists would not show the keys in the order in which the functions have created them: entries of one revision are
     * ordered by name, and an entry that is deleted and set again in one revision keeps its place.
     */
    this.Dc = false;
    /** How many keys were read through the room, for which `encode` had no condition left. */
    this.Ec = 0;
  }
  key(at, fence) {
    const id = placeId(at);
    if (!this.N.has(id)) this.before.set(id, this.db(at));
    this.N.add(id);
    const k = getOrMake(this.keys, id, () => new KeyDraft(at, this.i.entry(at), this.i.absent(at)));
    k.fence = fence ?? k.fence;
    return k;
  }
  /** The value of a key without the writes of the running function, or `undefined` if there is no entry. */
  db(at) {
    const id = placeId(at);
    return this.N.has(id) ? this.before.get(id) : this.Fc(at);
  }
  /** The value of a key with all writes so far, or `undefined` if there is no entry. */
  Fc(at) {
    const key = this.keys.get(placeId(at));
    return key ? key.G() : this.i.entry(at)?.value;
  }
  /** Returns `valueBefore`, and makes the transaction depend on it. */
  Gc(at) {
    const key = this.key(at);
    key.M();
    key.ya = true;
    return freeze(this.db(at));
  }
  /** Makes the transaction depend on all keys that begin with `at.key`, and on there being no others. */
  Hd(at) {
    for (const [id, k] of this.keys) if (id.startsWith(placeId(at))) k.M();
    const entries = this.i.entriesUnder(at);
    const max_rev = entries.reduce((max, e) => Math.max(max, e.rev), 0);
    this.bb.set(placeId(at), { store: at.store, prefix: at.key, count: entries.length, max_rev });
  }
  /** Deletes all keys that begin with `at.key`. `held` has the fences of this peer's locks, by place. */
  clear(at, held) {
    const { store: store2, key: prefix } = at;
    const start = placeId(at);
    for (const { key } of this.i.entriesUnder(at)) this.key({ store: store2, key });
    for (const [id, k] of this.keys) if (id.startsWith(start)) this.key(k.m).delete();
    const fences = [...held].filter(([id]) => id.startsWith(start)).map(([id, n]) => [id.slice(store2.length + 1), n]);
    this.cb.set(start, { do: "delete", store: store2, prefix, fences: fences[0] && Object.fromEntries(fences) });
  }
  /** Runs a function of the app. What it still holds afterwards changes nothing any more. */
  aa(call) {
    this.N.clear();
    this.before.clear();
    _Transaction.w = true;
    try {
      const { length } = this.others;
      const result = call(this);
      for (const id of this.N) this.keys.get(id).F(this.others.length > length);
      this.Id();
      return result;
    } finally {
      _Transaction.w = false;
    }
  }
  Id() {
    var _a;
    const { Gd: created } = this;
    const made = [...this.N].filter((id) => this.before.get(id) === void 0).map((id) => this.keys.get(id));
    const keys = made.filter((k) => k.exists);
    this[_a = "Dc"] || (this[_a] = keys.some((k) => k.entry || k.m.key < (created.get(k.m.store) ?? "")));
    for (const { m: place } of keys) if (place.key > (created.get(place.store) ?? "")) created.set(place.store, place.key);
  }
  /** Adds an operation that follows the drafts' writes: an atomic one, a message, or the release of a lock. */
  add(op) {
    this.others.push(op);
  }
  /** A function needs the outcome of an earlier one, so they cannot be sent together. */
  get Hc() {
    return [...this.keys.values()].some((k) => k.ab);
  }
  /** The state after this transaction, if it is applied. Its revision is not known, so values are the conditions. */
  Jd() {
    const { i: base, keys } = this;
    return {
      absent: (at) => base.absent(at),
      features: base.features,
      // What this transaction writes has no revision yet, so a condition on a prefix holds only if it is empty.
      entriesUnder: (at) => base.entriesUnder(at).map((e) => ({ ...e, rev: 0 })),
      entry: (at) => {
        const key = keys.get(placeId(at));
        if (!key) return base.entry(at);
        const value = key.G();
        return value === void 0 ? void 0 : { value };
      }
    };
  }
  get size() {
    return this.keys.size + this.others.length + this.bb.size + this.cb.size;
  }
  Nb() {
    const ifs = [...this.bb.values()];
    const then = [...this.cb.values()];
    const peeks = [];
    for (const [id, k] of this.keys) {
      const isUnder = (prefixes) => [...prefixes.keys()].some((start) => id.startsWith(start));
      const [ownIfs, ownPeeks] = isUnder(this.bb) ? [[], []] : [ifs, peeks];
      const ops = [];
      k.Nb(ownIfs, ops, ownPeeks, this.i.features?.includes("absent_fields") ? maxAbsentTests : 0);
      for (const op of ops) {
        if (isUnder(this.cb)) {
          if (op.if) ownIfs.push({ ...k.m, ...op.if });
          op.if = void 0;
          if (op.do === "delete") continue;
        }
        then.push(op);
      }
    }
    ifs.push(...peeks.splice(0, maxConditions - ifs.length));
    this.Ec = peeks.length;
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
    this.Ic = false;
  }
  static get [Symbol.species]() {
    return Promise;
  }
  // biome-ignore lint/suspicious/noThenProperty: this is a promise
  then(ok, failed2) {
    this.Ic = true;
    return super.then(ok, failed2);
  }
  /** Makes a promise from a function, and reports its error if nobody waits for it. */
  static of(start, report) {
    const answer = new _Answer(start);
    Promise.prototype.then.call(answer, void 0, (e) => {
      setTimeout(() => answer.Ic || report(e));
    });
    return answer;
  }
};

// src/writer.ts
var maxOperations = 100;
var maxBytes = 1 << 20;
var maxSplits = 10;
var waryCompany = 32;
var overtime = 2e3;
var Writer = class {
  constructor(base, link) {
    this.i = base;
    this.D = link;
    this.waiting = [];
    /** They end together, when the last answer is there. */
    this.eb = [];
    this.Aa = false;
    this.T = false;
    /** So many calls are sent one by one, because one of them was refused. */
    this.ba = 0;
    this.Ba = 0;
    this.gb = 0;
    this.Jc = [];
    this.j = new Transaction(base);
  }
  /** Reports whether a transaction has been sent and has no answer yet. */
  get Kc() {
    return this.T;
  }
  /** Reports whether any write has no answer yet. */
  get P() {
    return this.T || this.waiting.length > 0;
  }
  get l() {
    return this.eb.flatMap((f) => f.Ca);
  }
  /** Returns the key with the unanswered writes, if one of them concerns it. */
  Lc(place) {
    return this.j.keys.get(place);
  }
  call(run, { deadline = 1e4, optimistic = true } = {}, traits) {
    return Answer.of(
      (resolve, reject) => {
        const refused = Transaction.w ? badRequest("the function that changes the state must not be async, or write elsewhere") : this.B;
        if (refused) return reject(refused);
        const call = {
          ...traits,
          aa: run,
          Mc: 0,
          optimistic,
          U: false,
          s: performance.now() + deadline,
          resolve,
          reject
        };
        if (deadline < 2 ** 31) call.n = setTimeout(() => this.Ob(), deadline);
        if (!this.P) this.gb = 0;
        this.waiting.push(call);
        if (optimistic) this.Pb(call);
        if (!call.U) this.da();
      },
      (e) => this.D.o(e)
    );
  }
  aa(tx, call) {
    for (const { ea: loss } of call.guards ?? []) if (loss) throw loss;
    this.w = tx;
    try {
      return tx.aa(call.aa);
    } finally {
      this.w = void 0;
    }
  }
  /** Shows one more call. Only the keys that it uses can have changed. */
  Pb(call) {
    try {
      this.aa(this.j, call);
    } catch (e) {
      this.y([call], e);
      return this.fa();
    }
    this.D.x(this.j.N);
  }
  /** Runs the unanswered writes again, because the state below them has changed. */
  fa() {
    const before2 = this.j;
    this.j = this.Nc([...this.l, ...this.waiting].filter((c) => c.optimistic)).Da;
    this.D.x(/* @__PURE__ */ new Set([...before2.keys.keys(), ...this.j.keys.keys()]));
  }
  /**
   * Runs calls in order, until there are enough operations, and leaves these in the list. If one throws, the others run
   * again without it. It is rejected, unless it has been sent: then it may be applied.
   */
  Nc(calls, enough = Infinity, base = this.i) {
    for (; ; ) {
      const tx = new Transaction(base);
      const results = [];
      const uses = [];
      try {
        const splits = enough < Infinity && this.gb < maxSplits;
        const mustSplit = () => splits && tx.Dc || enough < Infinity && tx.Hc;
        while (results.length < calls.length && tx.size < enough && !mustSplit()) {
          const before2 = tx.others.length;
          results.push(this.aa(tx, calls[results.length]));
          uses.push([...tx.N, ...tx.others.slice(before2)]);
        }
        calls.length = results.length;
        if (!mustSplit() || calls.length < 2) return { Da: tx, results, Oc: uses };
        this.gb++;
        calls.pop();
      } catch (e) {
        if (enough < Infinity && tx.Hc) {
          calls.length = results.length;
          continue;
        }
        const [bad] = calls.splice(results.length, 1);
        if (!this.l.includes(bad)) this.y([bad], e);
      }
    }
  }
  /** Sends what waits, if nothing is under way. */
  da() {
    if (!this.D.Qb() || !this.waiting.length) return;
    if (this.Aa) return queueMicrotask(() => this.Rb(this.Aa));
    if (this.T || this.ca) return;
    this.T = true;
    queueMicrotask(() => this.eb.length || this.Pc());
  }
  /**
   * While the page goes, writes are sent at once, each on the state that those before it will leave. They are requests
   * like all others. So a page that comes back sends them again under their ids, and they are applied once.
   */
  Rb(on) {
    this.Aa = on;
    while (on && this.D.Qb() && this.waiting.length) void this.Pc();
    this.hb();
    this.da();
  }
  async Pc() {
    const { eb: flights } = this;
    const base = flights[flights.length - 1]?.Da.Jd();
    let calls = this.waiting.slice(0, this.ba > flights.length ? 1 : this.fb);
    const guards = calls[0]?.guards;
    const otherAt = calls.findIndex((c) => c.guards !== guards);
    if (otherAt > 0) calls.length = otherAt;
    const requestAt = calls.findIndex((c) => c.request);
    if (requestAt >= 0) calls.length = requestAt || 1;
    let body;
    let flight;
    for (; ; ) {
      flight = { Ca: calls, ...this.Nc(calls, maxOperations, base) };
      body = flight.Da.Nb();
      const size = flight.Da.size + (guards?.length ?? 0);
      const isDivisible = !this.Aa && 2 * body.then.length > calls.length;
      const fits = (isDivisible && this.D.Bb?.() || maxBytes) / JSON.stringify(body).length;
      if (calls.length < 2 || size <= maxConditions && fits >= 1) break;
      calls = calls.slice(0, Math.max(1, calls.length * Math.min(fits, size > maxConditions ? 0.5 : 0.9)));
    }
    this.T = true;
    flight.Qc = body.then;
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
        const answer = await this.D.send({ do: "txn", ...body });
        if (answer.applied === false) {
          throw guards && !hasRead ? new ConclaveError("stale_fence", "the servers have refused the fence of the lock") : new ConclaveError("conflict", "others have changed what this write depends on");
        }
        for (const [i, c] of calls.entries())
          if (c.Ea)
            flight.results[i] = answer.results[body.then.indexOf(flight.Oc[i][1])]?.value;
        if (flight.Da.Ec)
          this.D.o(badRequest("a write was applied, but has read too many keys to check all: use tx.entries"));
      }
    } catch (e) {
      flight.error = e;
    }
    flight.Sb = true;
    if (flights.every((f) => f.Sb)) this.Kd();
  }
  /** Ends the transactions under way: what the servers have said before is applied first. */
  Kd() {
    const flights = this.eb.splice(0);
    if (flights.some((f) => !f.error)) this.fb = void 0;
    for (const { Ca: calls, results } of flights.filter((f) => !f.error)) {
      this.Ba = 0;
      this.ba = Math.max(0, this.ba - 1);
      for (const [i, c] of calls.entries()) this.F(c, () => c.resolve(results[i]));
    }
    let overtaken = false;
    for (const flight of flights.reverse()) {
      const { Ca: calls, error } = flight;
      if (error && overtaken) this.y(calls, error);
      else if (error) this.la(flight, error);
      overtaken || (overtaken = !error || error.retry === "unknown" || error.code === "unknown_outcome");
    }
    this.T = false;
    this.D.Sb();
    if (this.waiting.some((c) => c.Rc)) this.Ob();
    this.da();
    this.hb();
  }
  la(flight, e) {
    const open = flight.Ca.filter((c) => !c.U);
    const isFinal = isAtomicRefusal(flight, e);
    const isStale = e.code === "conflict" && !isHiddenConflict(e) && !isFinal;
    if (isStale || e.retry === "safe" || e.code === "wrong_type" && !isFinal && this.Ba < 3) {
      this.waiting.unshift(...open);
      this.Ba++;
      if (isStale) {
        for (const c of open) if (!c.overwrites && !c.Ea) c.Mc++;
        for (const c of this.waiting) c.Rc = true;
        const atomics = open.findIndex((c) => !c.Ea);
        if (atomics > 0) this.fb = atomics;
      }
      const wait = e.retry === "safe" ? Number(e.details.retry_after_ms ?? 50) : 0;
      const more = this.Ba > 3 || wait ? Math.random() * Math.min(1e3, 5 * 2 ** this.Ba) : 0;
      if (!(wait + more)) return;
      clearTimeout(this.ca);
      this.ca = setTimeout(() => {
        this.ca = void 0;
        this.da();
      }, wait + more);
    } else if (open.length > 1 && e.retry === "never" && e.code !== "session_ended" && e.code !== "unknown_outcome") {
      this.waiting.unshift(...open);
      const bad = condemned(flight, e).filter((c) => !c.U);
      if (bad.length) this.fb = Math.min(open.length - bad.length, waryCompany) || void 0;
      else this.ba = open.length;
      this.gb = maxSplits;
      this.y(bad, e);
    } else {
      this.ba = Math.max(0, this.ba - 1);
      this.y(open, e);
    }
  }
  F(call, how) {
    if (call.U) return;
    call.U = true;
    clearTimeout(call.n);
    how();
  }
  y(calls, e) {
    for (const c of calls) this.F(c, () => c.reject(e));
    this.waiting = this.waiting.filter((c) => !c.U);
    this.hb();
  }
  /** Rejects the calls whose time is over, all at once: without a connection, many can wait. */
  Ob() {
    const due = (c) => performance.now() + 5 >= c.s;
    const isHealthy = this.D.Qb();
    const isGivenUp = (c) => {
      const left = c.s + overtime - performance.now();
      if (c.U || !c.Rc || !isHealthy || left <= 5) return true;
      clearTimeout(c.n);
      c.n = setTimeout(() => this.Ob(), left);
      return false;
    };
    this.y(
      this.l.filter(due).filter(isGivenUp),
      new ConclaveError("unknown_outcome", "no server has responded in time; the write may be applied", "unknown")
    );
    const waiting = this.waiting.filter(due);
    if (!waiting.length) return;
    this.y(
      waiting.filter((c) => c.Mc > (isHealthy ? 0 : 3)),
      new ConclaveError(
        "conflict",
        "others keep changing what it reads; use an atomic operation such as add, or a lock, whose queue is fair",
        "safe"
      )
    );
    this.y(waiting, new ConclaveError("unavailable", "no server has applied the write in time", "safe"));
    this.fa();
  }
  /** Rejects the writes that were not sent. */
  p(e) {
    this.y(this.waiting, e);
    this.fa();
  }
  /** Rejects everything that has no answer, also in the future. */
  end(e) {
    this.B = e;
    clearTimeout(this.ca);
    this.ca = void 0;
    this.y(this.l, e.code === "session_ended" ? e : mayBeApplied(e));
    this.y(this.waiting, e);
    this.fa();
  }
  /** Resolves when nothing waits for an answer any more, or, while the page goes, when everything is sent. */
  Ld() {
    return new Promise((done) => {
      this.Jc.push(done);
      this.hb();
    });
  }
  hb() {
    if ((this.Aa || !this.T) && !this.waiting.length) this.Jc.splice(0).forEach((done) => done());
  }
};
var isAtomicRefusal = ({ Qc: operations }, { code, details }) => /^(conflict|wrong_type)$/.test(code) && /^(add|append|remove|update)$/.test(operations?.[details.index]?.do);
function condemned(flight, e) {
  const { Ca: calls, Oc: uses, Qc: operations } = flight;
  const { code, details } = e;
  const op = operations?.[details.index];
  if (isAtomicRefusal(flight, e)) {
    const first = uses.findIndex((used) => used.includes(op));
    let end = first + 1;
    while (calls[first].Ea && calls[end]?.Ea && equal(uses[end], uses[first])) end++;
    return calls.slice(first, end);
  }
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
    this.ib = /* @__PURE__ */ new Map();
    /** The node that serves this client. */
    this.node = "";
    this.features = [];
    /** Counts the changes of the peers, like `versions`. */
    this.jb = 0;
    /** What the unanswered writes show. */
    this.j = /* @__PURE__ */ new Map();
    /** Places that have changed in this update, with the value and the entry that were published before. */
    this.Fa = /* @__PURE__ */ new Map();
    this.Tc = 0;
    /** Frames that wait for the answer of the transaction under way. */
    this.Ga = [];
    this.kb = false;
    /** Reports whether the last page of the snapshot has arrived. */
    this.O = false;
    this.detail = {};
    this.e = new Writer(this, {
      Bb: () => this.d.r.Bb(),
      send: async (body) => {
        try {
          const sentAt = now();
          const ok = await this.d.request(body);
          this.k.Xa(sentAt);
          return ok;
        } catch (e) {
          const lists = body.if?.some((condition) => "prefix" in condition);
          if (/\.(initial|path|min|max|max_length)$/.test(e.details?.field))
            throw this.lb(e, "bounds");
          throw lists ? this.lb(e, "prefix_conditions") : e;
        } finally {
          if (!this.O) {
            await new Promise((done) => {
              const stop = this.c("complete", () => done(stop()));
            });
          }
        }
      },
      Qb: () => this.d?.status === "connected" && this.O,
      o: (e) => this.o(e),
      x: (places) => this.update(() => {
        for (const p of places) this.Pb(p);
      }),
      Sb: () => this.update(() => {
        this.kb = false;
        this.Uc();
        this.e.fa();
      })
    });
    this.d = new Connection(options, this);
    this.k = new Lease(
      this.d,
      () => this.h("lease"),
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
  Vc(peer) {
    const self = this.b.peers.get(this.self);
    return peer?.peer !== this.self && !(peer?.state === "detached" && isSamePerson(self, peer));
  }
  Pb(place) {
    this.Ub(place);
    const written = this.e.Lc(place);
    if (written) this.j.set(place, written.G());
    else this.j.delete(place);
  }
  /** Notes the published value of a place, before it changes. */
  Ub(place) {
    if (!this.Fa.has(place)) this.Fa.set(place, [this.value(place), this.b.entries.get(place)]);
    this.Wc(place);
  }
  Wc(place) {
    const store2 = storeOf(place);
    this.ib.set(store2, (this.ib.get(store2) ?? 0) + 1);
  }
  /** Runs changes of the state, and tells the listeners once, when the outermost one is over. */
  update(change) {
    this.Tc++;
    try {
      change();
    } finally {
      if (!--this.Tc) this.Md();
    }
  }
  Md() {
    const changed = [];
    const rewritten = /* @__PURE__ */ new Set();
    for (const [place, [old, entry]] of this.Fa) {
      const fresh = this.value(place);
      const value = reuse(old, fresh);
      if (value !== fresh) {
        if (this.j.has(place)) this.j.set(place, value);
        else this.b.entries.get(place).value = value;
      }
      freeze(value);
      if (value !== old) changed.push(place);
      else if (entry?.rev !== this.b.entries.get(place)?.rev) rewritten.add(storeOf(place));
      this.Wc(place);
    }
    const touched = [...this.Fa.keys()];
    this.Fa.clear();
    const stores = new Set(changed.map(storeOf));
    for (const p of changed) this.h(`key ${p}`);
    for (const p of touched) this.h(`entry ${p}`);
    for (const s of stores) this.h(`store ${s}`);
    for (const s of rewritten) if (!stores.has(s)) this.h(`metadata ${s}`);
  }
  /** Waits for something that only comes with a connection. */
  Xc(what) {
    if (this.d.status !== "connected") return Promise.resolve();
    let stop;
    const disconnected = new Promise((done) => stop = this.c("status", done));
    return Promise.race([what, disconnected]).then(stop);
  }
  /** A node that lacks a feature refuses its requests as malformed. Returns an error that names the real cause. */
  lb(e, feature) {
    return e.code === "bad_request" && !this.features.includes(feature) ? this.mb(feature) : e;
  }
  /** The error for a feature that the node lacks. */
  mb(feature) {
    return badRequest(`node ${this.node} is too old for ${feature}; upgrade the cluster`);
  }
  o(e) {
    if (this.sa.has("error")) this.h("error", e);
    else console.error(e);
  }
  // What the connection tells
  rev() {
    return this.O ? this.Tb : void 0;
  }
  ud(ok, anew) {
    const before2 = this.self;
    this.self = ok.peer;
    this.node = ok.node;
    this.features = ok.features ?? [];
    this.Sc = ok.ignored?.includes("kept_last") ? void 0 : this.watch.ga.messages;
    this.jb++;
    if (!ok.options?.includes("peer_count")) this.peerCount = void 0;
    if (ok.peer && ok.ignored?.includes("keep")) this.o(this.mb("kept_messages"));
    if (ok.peer && ok.ignored?.some((member) => /^(lasting|grace_ms|linger_ms)$/.test(member)))
      this.o(this.mb("lasting, grace and linger"));
    if (anew && before2) {
      this.detail.newPeer = true;
      this.h("locks lost");
    }
    if (!ok.stream_resumed) {
      this.O = false;
      this.Ga.push({ reset: "reconnected" });
    }
    this.kb = this.e.Kc;
    this.k.vb(this.d.pa, ok.grace_ms);
  }
  Eb() {
    this.k.Eb();
  }
  vd(e) {
    this.detail.newSession = true;
    this.k.end();
    this.e.p(e);
    this.O = false;
    this.Ga = [];
    this.kb = false;
  }
  status(status, error) {
    if (status === "closed" || !this.d.resume?.peer) this.k.end(status === "closed");
    else if (status === "reconnecting") this.k.wb();
    if (status === "closed") this.e.end(error ?? roomLeft);
    const { detail } = this;
    if (status !== "connecting") this.detail = {};
    this.h("status", status, { ...detail, ...error && { error } });
    this.e.da();
  }
  rd(frame) {
    if (frame.tally) return this.h("tally", frame);
    if (frame.peer_count !== void 0) {
      if (frame.peer_count === null && this.peerCount !== null)
        this.o(new ConclaveError("forbidden", "peerCount needs the right peers"));
      this.peerCount = frame.peer_count;
      return this.h("peers");
    }
    for (const e of frame.events ?? []) if (e.type === "lock") this.h("lock received", e);
    this.Ga.push(frame);
    if (frame.reset) this.O = false;
    if (typeof frame.rev === "number" && !frame.more) {
      this.Tb = frame.rev;
      if (frame.snapshot) this.O = true;
    }
    this.update(() => this.Uc());
    if (frame.snapshot && this.O) {
      this.h("complete");
      this.e.da();
    }
  }
  /** The event of a write arrives just before its answer, and both are applied together. */
  Nd(frame) {
    if (!this.e.Kc) return false;
    return this.kb || this.watch.Yc || // somebody else's later write may stand for this client's
    !!frame.events?.some((e) => (e.type === "put" || e.type === "delete") && e.by?.peer === this.self);
  }
  Uc() {
    let frame;
    let below = false;
    while ((frame = this.Ga[0]) && !this.Nd(frame)) {
      this.Ga.shift();
      below = this.Ib(frame) || below;
    }
    if (below) this.e.fa();
  }
  /** Applies a frame, and reports whether it has changed something below an unanswered write. */
  Ib(frame) {
    if (frame.reset) {
      this.snapshot = void 0;
    } else if (frame.snapshot) {
      const next = this.snapshot ?? (this.snapshot = new Replica());
      next.add(frame.snapshot);
      if (frame.more) return false;
      this.snapshot = void 0;
      for (const at of [...this.b.entries.keys(), ...next.entries.keys()]) this.Ub(at);
      this.b = next;
      next.Bd(this.Sc);
      this.jb++;
      this.h("replaced", frame.rev);
      this.h("peers");
      this.h("locks");
      this.h("snapshot");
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
        this.Ub(at);
        below || (below = !!this.e.Lc(at));
      }
      if (e.type === "peer") this.jb++;
      this.b.Ib(e);
      return before2;
    });
    for (const [i, e] of events.entries()) {
      if (e.type === "message" && (!e.id || e.echo || !this.self || e.from.peer !== this.self)) this.message(e);
      if ("topic" in e && e.id) this.h(`kept ${e.topic}`);
      if (e.type === "session") this.h("session");
      if (e.type === "peer") this.h("peers", e.state);
      if (e.type === "lock") this.h("locks", e);
      if (e.type !== "message_deleted") this.h("event", e, entriesBefore[i]);
    }
    return below;
  }
  message(m) {
    const peer = m.from.peer && this.b.peers.get(m.from.peer);
    this.h(`message ${m.topic}`, m.data, {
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
var endsGrant = (e) => e.state !== "acquired" && e.state !== "queue";
var longest2 = 24 * 60 * 60 * 1e3;
var suspiciousWait = 5e3;
var Locks = class {
  constructor(core) {
    this.a = core;
    this.Ha = /* @__PURE__ */ new Map();
    this.ha = /* @__PURE__ */ new Map();
    core.c("locks lost", () => this.Zc(notInRoom));
    core.c("lease", () => {
      const { status } = core.d;
      if (core.k._) this.Zc(status === "closed" || core.e.B ? notInRoom : unconfirmed);
    });
    core.c("lock received", (e) => {
      const held = this.ha.get(placeId(e));
      if (endsGrant(e) && held?.fence === e.fence) held.lose(`the lock was ${e.state}`);
    });
    core.c("replaced", (rev) => {
      for (const [place, held] of this.ha) {
        if (held.visible && held.fence <= rev && !this._c(place, held.fence)) held.lose(gone);
      }
      for (const place of core.b.locks.keys()) this.Vb(place);
    });
    core.c("locks", (e) => e && this.Vb(placeId(e)));
  }
  _c(place, fence) {
    return !!this.a.b.locks.get(place)?.holders.some((h) => h.fence === fence);
  }
  Zc(why) {
    for (const h of this.ha.values()) h.lose(why);
  }
  /** Releases a grant that nobody waits for: the wait was abandoned, or the page was loaded again. */
  Vb(place) {
    const { b: replica, self } = this.a;
    const stray = !this.Ha.has(place) && replica.locks.get(place)?.holders.find((h) => h.owner === self);
    if (stray) void this.$c(place, this.release(place, stray.fence));
  }
  async $c(place, turn) {
    this.Ha.set(place, turn);
    await turn;
    if (this.Ha.get(place) === turn) this.Ha.delete(place);
  }
  release(place, fence, wasLost) {
    const [store2, key] = place.split("\0");
    return this.a.e.call((tx) => tx.add({ do: "release", store: store2, key, fence }), { deadline: Infinity }).catch((e) => void (e.code === "not_holder" && wasLost?.()));
  }
  /** With `lends`, all writes of the key through the room carry the fence, and a loss does not fail the call. */
  async ad(at, work, { wait = Infinity, signal }, lends) {
    const place = placeId(at);
    const begun = now();
    const before2 = this.Ha.get(place);
    let release;
    const turn = new Promise((done) => release = done);
    const turnOver = this.$c(
      place,
      (before2 ?? Promise.resolve()).then(() => turn)
    );
    const stop = new AbortController();
    const abort = () => stop.abort();
    const abortIn = (ms) => wait < longest2 ? setTimeout(abort, ms) : void 0;
    signal?.addEventListener("abort", abort);
    let timer = abortIn(wait);
    const aborted = new Promise((done) => stop.signal.addEventListener("abort", () => done()));
    const { d: connection, e: writer } = this.a;
    let grant;
    try {
      if (before2 && !signal?.aborted) {
        let queued = wait >= longest2 && !signal && connection.status !== "closed";
        if (queued) connection.ma(() => queued && this.Od(at), suspiciousWait);
        await Promise.race([before2, aborted]);
        queued = false;
      }
      clearTimeout(timer);
      if (writer.P && !signal?.aborted) {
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
      void turnOver.then(() => this.Vb(place));
      throw e;
    } finally {
      clearTimeout(timer);
      signal?.removeEventListener("abort", abort);
    }
    return this.Wa(at, grant, stop, work, release, lends);
  }
  /** JavaScript cannot tell whether the function that holds a lock awaits another call for it, or only came first. */
  Od(at) {
    if (!this.ha.has(placeId(at))) return;
    console.warn(`conclave: this room waits for its own lock ${JSON.stringify(at.key)}; locks are not reentrant`);
  }
  /** Asks for a lock. Returns `undefined` if the grant had already ended when it arrived. */
  async acquire(at, wait_ms, signal) {
    const { d: connection, k: lease } = this.a;
    const options = { ofPeer: true, stop: { signal, error: timeout } };
    let sentAt = now();
    let visible = true;
    let endedFence = 0;
    let probes;
    let aliveAt = sentAt;
    const { pa: helloSentAt } = connection;
    const probe2 = () => {
      const askedAt = now();
      if (connection.status !== "connected") return;
      connection.request({ do: "validate", ...at, fence: 1 }, { once: true }).then(
        () => aliveAt = askedAt,
        () => void 0
      );
    };
    const waiting = () => probes ?? (probes = setInterval(probe2, lease.uc * 0.75));
    const stop = this.a.c("lock received", (e) => {
      if (endsGrant(e) && placeId(e) === placeId(at)) endedFence = Math.max(endedFence, e.fence);
    });
    let fence;
    try {
      fence = (await connection.request({ do: "acquire", ...at, wait_ms }, { ...options, waiting })).fence;
    } finally {
      clearInterval(probes);
      stop();
    }
    sentAt = aliveAt;
    const isOldWait = !!probes && (helloSentAt !== connection.pa || now() - sentAt > lease.uc);
    let unsure = isOldWait || endedFence >= fence || !this._c(placeId(at), fence);
    while (unsure || !lease.zd(sentAt)) {
      if (signal.aborted) throw timeout;
      sentAt = now();
      if (!await lease.ja({ do: "validate", ...at, fence }, options, () => visible = false)) return void 0;
      unsure = false;
    }
    lease.Xa(sentAt);
    return { fence, visible };
  }
  /** Runs the work under a grant, and releases the lock when the work ends or the lock is lost. */
  async Wa(at, grant, stop, work, endTurn, lends) {
    const { a: core } = this;
    const { fence } = grant;
    const place = placeId(at);
    const guard = { at, fence };
    let released;
    const release = () => {
      this.ha.delete(place);
      core.k.p(place);
      return released ?? (released = this.release(place, fence, () => {
        var _a;
        return guard[_a = "ea"] ?? (guard[_a] = new ConclaveError("stale_fence", gone));
      }));
    };
    const lose = (why) => {
      if (released) return;
      const reason = new ConclaveError("stale_fence", why);
      guard.ea = reason;
      if (!("reason" in stop.signal)) Object.assign(stop.signal, { reason });
      stop.abort(reason);
      void release();
    };
    this.ha.set(place, { ...grant, lose });
    if (lends) core.fences.set(place, fence);
    core.k.Wa(place, { body: { do: "validate", ...at, fence }, invalid: () => lose(gone) });
    if (core.k._) lose(unconfirmed);
    let result;
    try {
      if (stop.signal.aborted) throw stop.signal.reason;
      result = await work({ fence, signal: stop.signal }, guard);
      if (!lends && core.k._) lose(unconfirmed);
    } catch (e) {
      throw !lends && guard.ea || e;
    } finally {
      guard.Pd = true;
      core.fences.delete(place);
      await core.Xc(release().then(endTurn));
    }
    if (!lends && guard.ea) throw guard.ea;
    return result;
  }
};
var timeout = new ConclaveError("lock_timeout", "the wait for the lock is over");

// src/older.ts
async function loadOlder(core, topic, limit = core.watch.ga.messages) {
  const older = core.b.S.get(topic);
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
  if (replica.S.get(topic) !== older) return loadOlder(core, topic, limit);
  const page = messages.map(keptMessage).filter((m) => !deleted.has(m.id));
  replica.K.set(topic, [...page, ...replica.Ya(topic)]);
  if (next) older.before = next;
  else replica.S.delete(topic);
  core.h(`kept ${topic}`);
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
  const { d: connection, e: writer } = core;
  if (typeof globalThis.document === "undefined" || !globalThis.addEventListener) return () => void 0;
  const joinedAs = { ...self };
  const save = () => {
    const { resume } = connection;
    const user = core.b.peers.get(core.self)?.user;
    if (resume?.peer) store(room, { resume, self, joinedAs, user }, !writer.B);
  };
  const hide = () => {
    writer.Rb(true);
    save();
  };
  const back = () => {
    writer.Rb(false);
    takeStored(room);
    connection.wake();
  };
  const seen = () => document.visibilityState === "visible" && connection.wake();
  const blocked = (e) => {
    if (e.effectiveDirective === "connect-src") connection.lc = false;
  };
  const stop = new AbortController();
  const { signal } = stop;
  addEventListener("pagehide", hide, { signal });
  addEventListener("pageshow", back, { signal });
  addEventListener("online", connection.wake, { signal });
  addEventListener("offline", connection.wd, { signal });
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
    this.E = -Infinity;
    /** Who needs the own value: everybody, or only these peers. */
    this.Ia = [];
    /** The servers have refused the last value. The app is told once, since cursors move all the time. */
    this.nb = false;
    core.c(`message ${presenceTopic}`, (data, { peer }) => {
      if (!peer || !core.b.peers.has(peer)) return;
      this.values.set(peer, reuse(this.values.get(peer), data));
      this.x();
    });
    core.c("peers", () => {
      for (const peer of this.values.keys()) if (!core.b.peers.has(peer)) this.values.delete(peer);
      const { list } = this;
      const shown = this.j();
      if (list ? list.size !== shown.size || [...shown.keys()].some((p) => !list.has(p)) : shown.size) this.x();
    });
    core.c("status", (status) => status === "connected" ? this.send("all") : status === "closed" && this.stop());
    core.c("snapshot", () => this.retry());
    core.c("event", (e) => {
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
    return new Map([...this.values].filter(([peer]) => this.a.Vc(this.a.b.peers.get(peer))));
  }
  x() {
    this.list = void 0;
    this.a.h("presence");
  }
  set(value) {
    const own = copy(value, "presence");
    if (equal(own, this.C)) return;
    this.C = own;
    this.send("all");
  }
  retry() {
    if (this.nb) this.send("all");
  }
  send(to, pause = this.E + interval - now()) {
    var _a;
    if (this.C === void 0 || this.a.d.status !== "connected") return;
    this.Ia = to === "all" || this.Ia === "all" ? "all" : [...this.Ia, ...to];
    this[_a = "n"] ?? (this[_a] = setTimeout(() => this.ka(), Math.max(0, pause)));
  }
  ka() {
    const { Ia: audience, a: core } = this;
    this.stop();
    this.E = now();
    const to = audience === "all" ? void 0 : { peers: audience };
    const body = { do: "send", topic: presenceTopic, data: this.C, to, ephemeral: true };
    core.d.request(body, { once: true }).then(
      () => this.nb = false,
      (e) => {
        var _a;
        if (e.retry === "safe") return this.send(audience, Number(e.details.retry_after_ms ?? 10 * interval));
        if (core.d.status !== "connected") return;
        if (e.code !== "forbidden" || !this.nb) core.o(e);
        this[_a = "nb"] || (this[_a] = e.code === "forbidden");
      }
    );
  }
  stop() {
    clearTimeout(this.n);
    this.n = void 0;
    this.Ia = [];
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
    this.g = attempt;
    this.Wb = free;
    this.bd = false;
    /** Returns `mine` and `holder`. It is the same object until one of them changes. */
    this.getState = () => {
      const holder = this.cd(this.a.entry(this.at));
      const mine = !!holder?.peer && holder.peer === this.a.self;
      const now2 = mine && this.a.k._ ? free : { mine, holder };
      if (!equal(now2, this.Wb)) this.Wb = now2;
      return this.Wb;
    };
    /**
     * Takes the claim if it is free, or if the same person has it in another page. Resolves to who has it: a lost race is
     * no error. `value` is stored under the key. Default: the token's user, or `true`.
     */
    this.take = (value) => this.g(async () => {
      const isEvent = typeof value?.preventDefault === "function";
      const own = value === void 0 || isEvent ? void 0 : copy(value, this.at.key);
      const taken = await this.A((key) => {
        const { self } = this;
        if (!self) throw badRequest("an observer cannot take a claim");
        const mine = key.Mb(self.peer);
        const holder = this.cd(key.entry);
        if (key.exists && !mine && !isSamePerson(this.self, holder)) return { mine, holder };
        if (own !== void 0) key.set(own, { bind: true });
        else if (!mine) key.set(key.exists ? key.G() : self.user ?? true, { bind: true });
        return { mine: true, holder: self };
      }).catch((e) => {
        if (!isUnreadable(e)) throw e;
        return this.mine ? this.getState() : { mine: false, holder: {} };
      });
      const lost = taken.mine && (this.a.k._ || taken.holder?.peer !== this.a.self);
      return lost ? this.getState() : taken;
    });
    /** Gives the claim back. Does nothing if this client does not have it. */
    this.release = () => this.g(
      () => this.A((key) => {
        if (key.Mb(this.a.self)) key.delete();
      }).catch((e) => {
        if (!isUnreadable(e)) throw e;
      })
    );
    /** Calls the listener soon, and when `mine` or `holder` changes. Returns a function that ends this. */
    this.subscribe = (listener) => {
      let told;
      const tell = () => {
        if (!stops.length) return;
        this.Qd();
        if (told === this.getState()) return;
        told = this.getState();
        listener(told);
      };
      const stops = [`entry ${placeId(this.at)}`, "peers", "status", "lease"].map((topic) => this.a.c(topic, tell));
      queueMicrotask(tell);
      return () => {
        for (const stop of stops.splice(0)) stop();
      };
    };
    const name = `claim ${placeId(at)}`;
    const follow = () => {
      if (core.self && core.entry(at)?.bound_to === core.self) core.k.Wa(name, { body: { do: "locks", ...at } });
      else core.k.p(name);
    };
    core.c(`entry ${placeId(at)}`, follow);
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
  Qd() {
    if (this.bd || !this.self) return;
    this.bd = true;
    const { mine, holder } = this;
    if (mine || holder?.state !== "detached" || !isSamePerson(this.self, holder)) return;
    void this.A((key) => key.Mb(holder.peer, this.a.self) && key.set(key.G(), { bind: true }));
  }
  /** The write is not shown before its answer: both people in a race would see that they have won. */
  A(run) {
    const fence = this.a.fences.get(placeId(this.at));
    return this.a.e.call((tx) => run(tx.key(this.at, fence)), { optimistic: false });
  }
  get self() {
    return this.a.b.peers.get(this.a.self ?? "");
  }
  cd(entry) {
    if (!entry?.bound_to) return entry && {};
    const { kind: kind2, ...author } = entry.by;
    const peer = entry.bound_to;
    return this.a.b.peers.get(peer) ?? (author.peer === peer ? author : { peer });
  }
};

// src/tally.ts
function watchTally(core, scope, listener) {
  const { d: connection } = core;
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
      core.o(scope.by === "item" ? core.lb(e, "app_rules") : e);
      if (isShown && stops.length) show();
    });
  };
  const stops = [
    core.c("status", (_, { newSession }) => {
      id = void 0;
      start();
      if (newSession) show();
    }),
    core.c("snapshot", start),
    // new rights come with a snapshot
    core.c("tally", (frame) => {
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
    core.watch.Xb(draft.m);
    return draft;
  };
  const under = (prefix) => {
    if (typeof prefix !== "string" || prefix.includes("*"))
      throw badRequest(`${JSON.stringify(prefix)} is not a prefix: it must be a string without *`);
    return { store: store2, key: prefix };
  };
  const entries = (prefix) => {
    tx.Hd(under(prefix));
    return freeze(list(prefix));
  };
  const atomic = (verb) => (key, operand, options) => tx.add(toWrite(placeOf(store2, key).key).Bc(operation(verb, operand, options)));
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
        draft.ya = true;
        const field = { get: () => draft.get(), enumerable: true, configurable: true };
        return draft.exists || has(defaults, k) ? field : void 0;
      }
    }
  );
  return [
    state,
    {
      add: atomic("add"),
      append: atomic("append"),
      remove: atomic("remove"),
      update: atomic("update"),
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
    this.q = storeName;
    this.defaults = defaults;
    this.guards = guards;
    this.Yb = /* @__PURE__ */ new Map();
    this.Rd = /* @__PURE__ */ new Map();
  }
  /** Returns the place of a key that the local copy knows about. */
  at(key) {
    return this.a.watch.Xb(placeOf(this.q, key));
  }
  /** Returns a value of the local copy, or its default. An equal value always has the same reference. */
  get(key) {
    const { w: running } = this.a.e;
    const value = running ? running.Gc(this.at(key)) : this.a.value(placeId(this.at(key)));
    return value === void 0 ? this.defaults?.[key] : value;
  }
  /**
   * Fetches the current value of a key from the servers, or returns its default if the key is absent. The result
   * includes every write that was acknowledged before the call. Unlike `get`, it also works for unwatched keys.
   */
  read(key) {
    return this.g(async () => {
      const at = placeOf(this.q, key);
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
    const version = this.a.ib.get(this.q) ?? 0;
    if (!running && this.state?.version === version) return this.state.value;
    const state = { ...this.defaults };
    const items = this.list("");
    if (running) {
      for (const key of [...Object.keys(state), ...items.map((i) => i.key)]) this.dd(state, key, key);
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
      return this.list(prefix).map((item2) => this.dd(item2, "value", item2.key));
    }
    const version = this.a.ib.get(this.q) ?? 0;
    const old = this.Yb.get(prefix);
    if (old?.version === version) return old.items;
    const before2 = new Map(old?.items.map((i) => [i.key, i]));
    const items = this.list(prefix).map((item2) => {
      const i = before2.get(item2.key);
      return i && i.value === item2.value && equal(i, item2) ? i : item2;
    });
    const same = old && items.length === old.items.length && items.every((item2, i) => item2 === old.items[i]);
    this.Yb.set(prefix, { version, items: same ? old.items : items });
    return same ? old.items : items;
  }
  /** Lists entries. A function of `change` or `transact` gets them without its own writes, unless it asks for those. */
  list(prefix, withOwnWrites = false) {
    const { a: core, q: store2 } = this;
    core.watch.Xb({ store: store2, key: `${prefix}*` });
    const { entries, wc: byAge } = core.b;
    const { w: running } = core.e;
    const start = placeId({ store: store2, key: prefix });
    return [.../* @__PURE__ */ new Set([...entries.keys(), ...running?.keys.keys() ?? [], ...core.j.keys()])].filter((place) => place.startsWith(start)).sort(byAge).map((place) => {
      const key = place.slice(store2.length + 1);
      const { by, at, expires_at } = entries.get(place) ?? { by: { kind: "peer", peer: core.self } };
      const pending = withOwnWrites ? running?.Fc({ store: store2, key }) : running?.db({ store: store2, key });
      return { key, value: running ? pending : core.value(place), by, at, ...expires_at && { expires_at } };
    }).filter((item2) => item2.value !== void 0);
  }
  /** Gives an object a field with the value of a key. The running transaction depends on the key only if it is read. */
  dd(holder, field, key) {
    const { e: writer } = this.a;
    const tx = writer.w;
    const at = { store: this.q, key };
    const value = tx.db(at);
    const get = () => {
      if (writer.w === tx) tx.Gc(at);
      return value === void 0 ? this.defaults?.[key] : freeze(value);
    };
    return Object.defineProperty(holder, field, { get, enumerable: true, configurable: true });
  }
  /** Calls the listener soon, and after every change of the key. Returns a function that ends this. */
  subscribe(key, listener) {
    const place = placeId(this.at(key));
    return this.ed(`key ${place}`, () => listener(this.get(key)));
  }
  /**
   * Calls the listener soon, and after every change of the store. If the app uses `entries`, their `by` and `at`
   * count as well.
   */
  subscribeAll(listener) {
    const stops = [
      this.ed(`store ${this.q}`, listener),
      this.a.c(`metadata ${this.q}`, () => this.Yb.size && listener())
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
    return watchTally(this.a, { store: this.q, prefix, by: options?.by }, listener);
  }
  ed(topic, listener) {
    let first = true;
    const call = () => {
      first = false;
      listener();
    };
    const stop = this.a.c(topic, call);
    queueMicrotask(() => first && call());
    return () => {
      first = false;
      stop();
    };
  }
  /** Writes a value, whatever is there. Use `change` if the new value depends on the old one. */
  set(key, value, options = {}) {
    return this.g(async () => {
      const own = copy(value, key);
      checkOptions(options);
      if (options.absent) this.at(key);
      const run = (tx) => options.absent && tx.Ed() || tx.set(own, options);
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
   * To delete the key, return `DELETE`. If many people change one value at once, use `add` or `append` instead.
   */
  change(key, change, options) {
    return this.A(
      key,
      (tx) => {
        this.at(key);
        const before2 = tx.G();
        const old = tx.get();
        const returned = refusePromise(change(old));
        if (returned === DELETE) return tx.delete(true);
        if (returned === void 0 || returned === old) return;
        if (!equal(before2, tx.G()))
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
  /**
   * Adds to a number, starting from the key's default or 0. The servers compute it, so any number of people can add at
   * once without a conflict. Resolves to this call's own sum, or to `NaN` if the caller may not read the key.
   */
  add(key, by, options) {
    return this.ob("add", key, by, options);
  }
  /** Appends items to a list, starting from the key's default or `[]`. Like `add`, it is computed by the servers. */
  append(key, items, options) {
    return this.ob("append", key, items, options);
  }
  /** Removes all items from a list that equal one of these. Like `add`, it is computed by the servers. */
  remove(key, items, options) {
    return this.ob("remove", key, items, options);
  }
  /** Sets some fields of an object, and keeps the others. It appends a list to a list, and replaces anything else. */
  update(key, fields, options) {
    return this.ob("update", key, fields, options);
  }
  ob(verb, key, operand, options) {
    return this.g(async () => {
      const at = placeOf(this.q, key);
      const op = operation(verb, operand, options);
      const fence = this.Zb().get(placeId(at));
      const run = (tx) => tx.add(tx.key(at, fence).Bc(op));
      const value = await this.a.e.call(run, options, { guards: this.guards, Ea: true });
      return verb === "add" ? value ?? Number.NaN : void 0;
    });
  }
  A(key, run, options, isBlind) {
    return this.g(() => {
      const at = placeOf(this.q, key);
      const place = placeId(at);
      const fence = this.Zb().get(place);
      const traits = { guards: this.guards, overwrites: isBlind ? place : void 0 };
      return this.a.e.call((tx) => run(tx.key(at, fence)), options, traits);
    });
  }
  /** Returns the fences that writes carry now, by place. It throws if this is the handle of a lock that has ended. */
  Zb() {
    const fences = new Map(this.a.fences);
    for (const { at, fence, ea: loss, Pd: hasEnded } of this.guards ?? []) {
      if (hasEnded) throw loss ?? new ConclaveError("stale_fence", `the lock of ${at.key} is no longer held`);
      fences.set(placeId(at), fence);
    }
    return fences;
  }
  /** Every promise that the app gets is an Answer. What is thrown at once becomes its error. */
  g(make) {
    return Answer.of(
      (resolve, reject) => void make().then(resolve, reject),
      (e) => this.a.o(e)
    );
  }
  /**
   * Changes several keys together, or none. The function gets a draft of the store and runs again if somebody else has
   * changed what it has read. The promise has what it returned. `Object.keys(state)` makes the transaction depend on
   * the whole store. The second argument has the atomic operations, lists and deletes prefixes, and writes with `bind`
   * or `ttl`.
   */
  transact(change, options) {
    return this.g(() => {
      const fences = this.Zb();
      const run = (tx) => {
        const list = (prefix) => this.list(prefix, true);
        const [state, more] = txArguments(this.a, tx, this.q, this.defaults ?? {}, fences, list);
        const result = refusePromise(change(state, more));
        return typeof result === "object" && result !== null ? copy(result) : result;
      };
      return this.a.e.call(run, options, { guards: this.guards });
    });
  }
  /** The claim of a key: only one person has it at a time. This does not take it: `take` does. */
  claim(key) {
    if (this.guards) throw badRequest("the handle of a lock has no claims; use the room");
    return getOrMake(this.Rd, key, () => new Claim(this.a, this.at(key), (make) => this.g(make)));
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
    const { a: core, locks, q: storeName, defaults } = this;
    const run = (lock, guard) => {
      const guards = [...this.guards ?? [], guard];
      const store2 = new _Store(core, locks, storeName, defaults, guards);
      const storeNamed = (name) => name === storeName ? store2 : new _Store(core, locks, name, void 0, guards);
      return work({ ...lock, store: store2, storeNamed });
    };
    return this.g(() => locks.ad(this.fd(key), run, options, false));
  }
  /**
   * Like `fenced`, which you should prefer. Here, all writes of the locked key through this room carry the fence, even
   * those of unrelated code, and writes of other keys do not.
   */
  lock(key, work, options = {}) {
    return this.g(() => this.locks.ad(this.fd(key), (lock) => work(lock), options, true));
  }
  /** Takes a lock away from its holders, which needs the `break` permission. Reports whether anybody held it. */
  breakLock(key) {
    return this.g(async () => {
      if (this.guards) throw badRequest("the handle of a lock cannot break locks; use the room");
      try {
        await askAsWrite(this.a, { do: "release", ...placeOf(this.q, key), break: true });
        return true;
      } catch (e) {
        if (e.code !== "not_holder") throw e;
        return false;
      }
    });
  }
  fd(key) {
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
    this.ga = copy(options, "watch");
    const { keys, stores, topics, messages, peers, locks, interval: interval2, ...unknown } = this.ga;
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
    this._b = patterns;
    this.Yc = !!interval2;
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
  Xb(at) {
    if (!this._b || matches(this._b[at.store], at.key)) return at;
    const option = at.store === "default" ? "keys" : `stores.${at.store}`;
    throw badRequest(`${JSON.stringify(at.key)} is not watched: add it to watch.${option}, or fetch a key with read`);
  }
  pb(topic) {
    if (!matches(this.ga.topics ?? ["*"], topic))
      throw badRequest(`${JSON.stringify(topic)} is not watched: add it to watch.topics`);
  }
  gd() {
    if (this.ga.peers) throw badRequest("the other peers are not watched: remove watch.peers, or use peerCount");
  }
  Sd() {
    this.gd();
    this.pb(presenceTopic);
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
          if (saved && !equal(saved.self, self)) core.h("self differs");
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
    this.cc = copy({ name: options.name, ref, data });
    this.ac = new Presence(core);
    this.ready = new Promise((resolve, reject) => {
      core.c("complete", () => resolve(this));
      core.c("status", (s, { error }) => s === "closed" && reject(error ?? roomLeft));
    });
    this.ready.catch(() => void 0);
    this.bc = watchPage(name, core, self);
    core.c("self differs", () => this.hd({ name: "", data: null, ...this.cc }).catch(() => void 0));
  }
  /** How the connection is. */
  get status() {
    return this.a.d.status;
  }
  /** Why there is no connection; `undefined` if there is one, during the first attempt, and after `leave`. */
  get error() {
    return this.a.d.R;
  }
  /** The node that this client is connected to, or was last. */
  get node() {
    return this.a.node;
  }
  /** The newest revision of the cluster that this client knows. */
  get rev() {
    return this.a.Tb ?? 0;
  }
  /** The servers' time in milliseconds: for a countdown that ends for all at once, whatever their clocks show. */
  get time() {
    return Math.round(now() + this.a.d.Pa);
  }
  /** Calls the listener when the status changes, and with each new reason why it is still `connecting`. */
  onStatus(listener) {
    return this.a.c("status", listener);
  }
  /** Gets the errors of writes that nobody waits for. Without a listener they go to `console.error`. */
  onError(listener) {
    return this.a.c("error", listener);
  }
  /** Looks at once whether the connection works. Call it when an app on a phone comes to the front. */
  wake() {
    this.a.d.wake();
  }
  /** Another store of the room. */
  store(name) {
    return getOrMake(this.stores, name, () => new Store(this.a, this.locks, name));
  }
  /** Everybody in the room, in the order in which they came. It is the same list until something changes. */
  get peers() {
    return this.jd().peers;
  }
  /** Everybody else in the room. A disconnected peer of this same person, such as a closed tab, is left out. */
  get others() {
    this.a.watch.gd();
    return this.jd().others;
  }
  /** The number of peers in the room, including this one. It is also available with `watch: { peers: 'count' }`. */
  get peerCount() {
    return this.a.peerCount ?? this.a.b.peers.size;
  }
  jd() {
    const { jb: version, b: replica } = this.a;
    if (this.$b?.version !== version) {
      const peers = [...replica.peers.values()].sort((a, b) => a.joined_rev - b.joined_rev);
      this.$b = { version, peers, others: peers.filter((p) => this.a.Vc(p)) };
    }
    return this.$b;
  }
  /** This peer; `undefined` for an observer. */
  get self() {
    return this.a.b.peers.get(this.a.self);
  }
  /** Calls the listener when somebody joins, leaves or changes. */
  onPeers(listener) {
    return this.a.c("peers", listener);
  }
  /** Calls the listener when a lock is taken, released or waited for. */
  onLocks(listener) {
    return this.a.c("locks", listener);
  }
  /** The id of the room's session. An observer has `null` while the room has none. */
  get session() {
    return this.a.b.session;
  }
  /** The entries of all stores as the servers have them, with version and author, and without unanswered writes. */
  allEntries() {
    const { entries, wc: byAge } = this.a.b;
    return [...entries.keys()].sort(byAge).map((place) => entries.get(place));
  }
  /** Calls the listener for each event, in the servers' order. A put or delete also has the entry `before` it. */
  onEvent(listener) {
    return this.a.c("event", listener);
  }
  /** Calls the listener when the room gets a whole new copy. The events that lead to it do not come. */
  onSnapshot(listener) {
    return this.a.c("snapshot", listener);
  }
  /** Changes what others see of this peer. */
  setSelf(self) {
    return this.g(() => this.hd(self));
  }
  async hd(self) {
    const own = copy(self, "self");
    Object.assign(this.cc, own);
    await ask(this.a, { ...own, do: "set_self" });
    Object.assign(this.C, own);
  }
  /**
   * Gives the servers a new token of the same user, for one whose rights have changed. This peer keeps its locks and
   * entries. Returns the role that it has now. Nobody needs a new token to stay.
   */
  auth(token) {
    return this.g(async () => {
      if (typeof token !== "string") throw badRequest("token: must be a string");
      const { role } = await ask(this.a, { do: "auth", token: token.trim() });
      const { oa: tokens2 } = this.a.d;
      if (typeof tokens2.Oa === "string") tokens2.Oa = token;
      return role;
    });
  }
  /**
   * Ends the room's session for everybody, and deletes its data. Earlier writes of this client are applied first.
   * Afterwards the status of every peer is `closed`, with the error `session_ended`. It needs the `end` permission,
   * which hosts have.
   */
  end() {
    return this.g(async () => {
      await askAsWrite(this.a, { do: "end" }).catch((e) => {
        if (e.code !== "session_ended") throw e;
      });
      if (this.a.self) this.a.d.close(sessionEnded);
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
    return this.g(() => askAsWrite(this.a, { bar: true, ...options, do: "remove_peer", peer }));
  }
  /**
   * Gives a peer another role, which applies immediately. It needs the `set_role` permission, which hosts have.
   *
   * @param peer - The peer's id, such as `room.others[0].peer`.
   */
  setRole(peer, role) {
    return this.g(() => askAsWrite(this.a, { do: "set_role", peer, role }));
  }
  /** Sends a message to everybody in the room, or to some. Messages have one order with all writes. */
  send(topic, data, options = {}) {
    const { to, echo, ephemeral, ...rest } = options;
    return this.g(async () => {
      checkOptions({ topic, to, echo });
      const op = { do: "send", topic, data: copy(data, "data"), to, echo };
      if (ephemeral) this.a.d.Ab({ ...op, ephemeral });
      else await this.a.e.call((tx) => tx.add(op), rest);
    });
  }
  onMessage(topic, listener) {
    this.a.watch.pb(topic);
    return this.a.c(`message ${topic}`, listener);
  }
  /**
   * Returns the kept messages of a topic, oldest first, including this client's own and those from before it joined.
   * The list is empty unless the policy or the option `keep` names the topic. It is the same list until it changes.
   */
  messages(topic) {
    this.a.watch.pb(topic);
    return this.a.b.Ya(topic);
  }
  /** The topics for which `messages` has at least one message. */
  keptTopics() {
    return [...this.a.b.K].filter(([, list]) => list.length).map(([topic]) => topic);
  }
  /** Reports whether the servers may keep older messages than `messages(topic)` has, because of `watch.messages`. */
  hasOlder(topic) {
    return this.a.b.S.has(topic);
  }
  /**
   * Adds older messages to the start of `messages(topic)`, if there are any. After a long outage, the list has only the
   * last messages again.
   *
   * @param limit - How many to fetch, at most 1,000. Default: `watch.messages`.
   */
  loadOlder(topic, limit) {
    return this.g(() => loadOlder(this.a, topic, limit));
  }
  /** Calls the listener when the result of `messages(topic)` may have changed. Returns a function that ends this. */
  onMessages(topic, listener) {
    const { a: core } = this;
    core.watch.pb(topic);
    const stops = [`kept ${topic}`, "snapshot", "session"].map((event) => core.c(event, listener));
    const check = () => core.features.includes("kept_messages") || core.o(core.mb("kept_messages"));
    this.ready.then(check, () => void 0);
    return () => stops.forEach((stop) => stop());
  }
  /**
   * Deletes a kept message for everybody. It succeeds if the message is gone already. It needs the right
   * `delete_message` for the topic, which hosts have, and others may have for their own messages.
   */
  deleteMessage(topic, id, options) {
    return this.g(async () => {
      const op = copy({ do: "delete_message", topic, message: id });
      await this.a.e.call((tx) => tx.add(op), options).catch((e) => {
        throw this.a.lb(e, "kept_messages");
      });
    });
  }
  /** Shows others a value that changes often, like a cursor. It is not stored, and goes with this peer. */
  setPresence(value) {
    this.ac.set(value);
  }
  /** The presence of the others, by peer. It is the same map until something changes. */
  get presence() {
    this.a.watch.Sd();
    return this.ac.others;
  }
  /** Calls the listener when somebody's presence changes. */
  onPresence(listener) {
    return this.a.c("presence", listener);
  }
  /** @internal Stops trying to join. */
  giveUp() {
    const { d: connection } = this.a;
    connection.close(connection.R ?? unreachable(connection.options.servers));
    this.bc();
  }
  /** Leaves the room, after the writes that are still pending. Nothing of this room runs afterwards. */
  async leave() {
    this.a.e.B = roomLeft;
    await this.a.Xc(this.a.e.Ld());
    this.a.k.end(true);
    this.bc();
    await this.a.d.leave();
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
