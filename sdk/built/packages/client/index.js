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
function unround(value, holder, member) {
  const old = holder?.[member];
  if (value === old && isInexact(holder, member)) return marker + exactNumber(holder, member);
  if (!isObject(value) || !isInexact(old)) return value;
  return Object.fromEntries(Object.entries(value).map(([k, v]) => [k, unround(v, old, k)]));
}
var stringify = (value) => JSON.stringify(value).replace(RegExp(`"${marker}([-+.\\w]+)"`, "g"), "$1");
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
    return await core.d.request(body, { ma: { signal: stop.signal, error } });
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
    this.Oa = watched;
    /** The servers send a frame at least so often. */
    this.wb = 0;
    this.xb = 0;
    /** Finite from a ping until the next frame. */
    this.K = Infinity;
    this.Z = Infinity;
    /** Without a connection, no time is early enough to set the timer. */
    this.na = -Infinity;
    this.lc = 0;
    this.mc = -Infinity;
  }
  /** Reports whether frames have kept arriving. */
  get zb() {
    return now() - this.xb < 1.25 * this.wb;
  }
  get nc() {
    return now() < this.mc + movesForgotten ? this.lc : 0;
  }
  /** It doubles with each move, because a large frame on a slow link looks like silence on every socket. */
  get Ab() {
    return Math.min(maxPatience, Math.max(minPatience, 4 * this.Oa._()) * 2 ** this.nc);
  }
  Bb(pingEvery) {
    this.wb = pingEvery;
    this.na = Infinity;
    this.oc();
  }
  Cb() {
    this.pc();
    this.na = -Infinity;
    clearTimeout(this.o);
  }
  pc() {
    this.xb = now();
    this.K = this.Z = Infinity;
    this.yb?.();
    this.yb = void 0;
  }
  /** A request has been sent. */
  oc() {
    this.Pa(now() + this.Ab);
  }
  /** Sends a ping unless one is under way, and gives up if nothing arrives within the timeout. */
  oa(timeout2) {
    const leavesAt = now() + this.Oa.Db();
    if (this.K === Infinity) {
      this.Z = leavesAt + this.Ab;
      this.Oa.wd();
    }
    this.K = Math.min(this.K, leavesAt + timeout2);
    this.Pa(Math.min(this.Z, this.K));
  }
  xd() {
    this.lc = this.nc + 1;
    this.mc = now();
  }
  Pa(time) {
    if (time >= this.na) return;
    clearTimeout(this.o);
    this.na = time;
    this.o = setTimeout(() => this.w(), Math.ceil(time - now()));
  }
  w() {
    const { xb: heardAt, Oa: watched } = this;
    const time = now();
    this.na = Infinity;
    if (time >= this.K) return watched.giveUp();
    if (time >= this.Z) {
      this.Z = Infinity;
      this.yb = watched.yd();
    }
    if (this.K < Infinity) return this.Pa(Math.min(this.Z, this.K));
    const pingAt = Math.min(Math.max(heardAt, watched.Eb()) + this.Ab, heardAt + this.wb + 1e3);
    if (time >= pingAt) this.oa(pingTimeout);
    else this.Pa(pingAt);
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
    return { Fb: answers, error: unreachable(servers, await isDenied()) };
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
  return { Fb: answer.status < 500, error };
}

// src/requests.ts
var slowest = 8;
var fastest = 512;
var Requests = class {
  constructor(line) {
    this.B = line;
    this.qc = 0;
    /** How fast the last transaction has reached the server. */
    this.Qa = slowest;
    this.x = /* @__PURE__ */ new Set();
  }
  Gb() {
    return ++this.qc;
  }
  /** Sends a request. If the connection breaks before the response, the next one repeats it under its id. */
  add(body, options = {}) {
    return new Promise((resolve, reject) => {
      const r = { ...options, S: body, G: 0, resolve, reject };
      const { ma: stop } = options;
      this.x.add(r);
      if (this.B.Sa()) this.pa(r);
      const abandon = () => {
        if (!this.x.delete(r)) return;
        reject(stop.error);
        if (r.m && body.do === "acquire")
          this.add({ do: "cancel", request: r.m.id }, { rc: true }).catch(() => void 0);
      };
      stop?.signal.addEventListener("abort", abandon, { once: true });
    });
  }
  /** Sends something that is lost if there is no connection. */
  Hb(body) {
    if (this.B.Sa()) this.C(stringify({ id: this.Gb(), ...body }), (e) => this.B.p(e));
  }
  /** Sends all open requests over a new socket. */
  zd() {
    this.Ra = void 0;
    this.Qa = slowest;
    for (const r of [...this.x]) this.pa(r);
  }
  pa(r) {
    if (r.m) r.m.repeats++;
    else {
      const id = this.Gb();
      r.m = { id, text: stringify({ id, ...r.S }), repeats: 0 };
      r.Ad?.(id);
    }
    r.G = now();
    this.C(r.m.text, (e) => this.x.delete(r) && r.reject(e));
  }
  /** Sends a frame, unless it is so large that the servers would end the connection. */
  C(text, refuse) {
    if (byteLength(text) > 2 << 20) refuse(new ConclaveError("limit_exceeded", "a request can have at most 2 MiB"));
    else this.B.send(text);
  }
  /** Takes a frame that has an id. */
  Bd(frame) {
    var _a;
    const r = [...this.x].find((r2) => r2.m?.id === frame.id);
    if (!r) {
      if (frame.error && /^(bad|limit|forb)/.test(frame.error.code)) this.B.p(fromWire(frame.error));
    } else if (frame.waiting) {
      r.G = Infinity;
      r.waiting?.();
    } else if (frame.error) {
      const e = fromWire(frame.error);
      this.qa(r, e);
      if (e.code !== "unavailable" || r.once || !this.B.Sa()) return;
      this[_a = "Ra"] ?? (this[_a] = this.qc);
      if (frame.id > this.Ra) this.B.sc(e, 0);
    } else {
      if (!r.once) this.Ra = void 0;
      if (r.S.do === "txn")
        this.Qa = Math.min(fastest, Math.max(slowest, r.m.text.length / (now() - r.G + 1)));
      this.x.delete(r);
      r.resolve(frame.ok);
    }
  }
  qa(r, e) {
    const { repeats } = r.m;
    const wait = Number(e.details.retry_after_ms ?? 0);
    const undecided = e.retry === "safe" ? repeats > 0 : e.retry === "unknown" && e.code === "unknown_outcome";
    if (undecided && !r.once) return this.B.sc(e, wait + Math.random() * Math.min(2e3, 50 * 2 ** repeats));
    if (e.retry === "safe" && !r.once && r.S.do !== "txn") {
      r.m = void 0;
      r.G = Infinity;
      const again = () => this.B.Sa() && this.x.has(r) && !r.m && this.pa(r);
      return this.B.ra(again, (50 + wait) * (1 + Math.random()));
    }
    this.x.delete(r);
    const isShutOut = e.code === "forbidden" && (e.details.action === "join" || e.details.reason === "barred");
    r.reject(repeats && r.S.do === "txn" && isShutOut ? mayBeApplied(e) : e);
  }
  /** Returns when the oldest request that should have a response was sent. */
  Eb() {
    return [...this.x].reduce((oldest, r) => Math.min(oldest, r.G), Infinity);
  }
  /** Returns how long a transaction of several writes may be: what the link carries in two seconds. */
  Ib() {
    return 2e3 * this.Qa;
  }
  /** Returns for how long a ping may have to wait behind the requests, even if the link has become half as fast. */
  Db() {
    const length = [...this.x].reduce((sum, r) => sum + (r.m && r.G < Infinity ? r.m.text.length : 0), 0);
    return Math.min(3e4, Math.floor(length / Math.max(slowest, this.Qa / 2)));
  }
  q(which, e) {
    for (const r of this.x) {
      if (which(r) && this.x.delete(r)) r.reject(e);
    }
  }
};
var mayBeApplied = (e) => new ConclaveError(e.code, e.message, "unknown", e.details);

// src/token.ts
var longest = 3e4;
var failed = (why) => new ConclaveError("unauthenticated", `the app's token function has failed: ${why}`, "safe");
var Tokens = class {
  constructor(source) {
    this.Ta = source;
    /** A peer resumes by its key alone, but not in a page that was loaded again: another user may sit there now. */
    this.sa = true;
    /** The servers have refused a token of the app's function. It gets one more chance. */
    this.Jb = false;
    /** The function may never return anything: this is a mistake in the app, and no passing failure. */
    this.tc = false;
  }
  /** Returns the token for a `hello`. It rejects with the retry `safe` if the function should be called again. */
  async get(resumes) {
    var _a;
    const { Ta: source } = this;
    let token = source;
    if (typeof source === "function") {
      if (resumes && !this.sa) return void 0;
      try {
        token = await (this.T = Promise.race(this.T ? [this.T, source()] : [source()]));
      } catch (e) {
        throw failed(e);
      } finally {
        this.T = void 0;
      }
      this[_a = "tc"] || (this[_a] = token != null);
      if (typeof token === "object" || typeof token === "string" && token.length > longest) return void 0;
    }
    if (token != null && typeof token !== "string") throw badRequest("token: must be a string");
    return token?.trim();
  }
  Cd() {
    this.sa = this.Jb = false;
  }
  /** Returns what a refusal as `unauthenticated` means, or `undefined` if a fresh token should be tried at once. */
  qa(e) {
    if (typeof this.Ta !== "function") return e;
    if (this.sa && this.tc && /^(missing|malformed)$/.test(String(e.details.reason))) {
      return Object.assign(failed(`its result is not a token (${e.message})`), { details: e.details });
    }
    if (this.Jb) return e;
    this.Jb = this.sa;
    this.sa = true;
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
    this.M = handler;
    this.status = "connecting";
    this.client = randomId();
    /** When the last `hello` was sent. */
    this.ua = 0;
    /** How far the servers' clock is ahead of `now`. */
    this.Ua = Date.now() - now();
    /** The round trip of the sample that `ahead` comes from. It is wrong by up to half of that. */
    this._ = Infinity;
    this.va = 0;
    /** The attempts since a socket has last opened. */
    this.Wa = 0;
    /** False if ordinary requests are blocked here, so that their failure says nothing about sockets. */
    this.uc = true;
    this.vc = now();
    this.Kb = /* @__PURE__ */ new Set();
    this.Ya = false;
    /** The browser says that the network is gone. The socket would stay silent for a long time. */
    this.Kd = () => {
      if (this.status === "connected") this.wa(1006, "the browser is offline");
    };
    /** Looks whether the connection still works, now: after a sleep, or when the network is back. */
    this.wake = () => {
      const { status } = this;
      if (status === "connected") this.L.oa(pingTimeout2);
      else if (status === "reconnecting" ? !this.U && !this.Va : status === "connecting" && this.Ld)
        this.Mb();
    };
    this.ta = new Tokens(options.token);
    this.t = new Requests({
      Sa: () => this.status === "connected",
      send: (text) => this.send(text),
      sc: (e, pause) => this.Ya || this.retry(e, pause),
      ra: (f, ms) => this.ra(f, ms),
      p: (e) => handler.p(e)
    });
    this.L = new Liveness({
      _: () => this._,
      Eb: () => this.t.Eb(),
      Db: () => this.t.Db(),
      wd: () => this.xc(0),
      yd: () => this.race(this.$ + 1, (socket) => this.Dd(socket)),
      giveUp: () => this.wa()
    });
    this.$ = Math.floor(Math.random() * options.servers.length);
    this.wc = setInterval(() => this.w(), 1e3);
    queueMicrotask(() => void this.Za());
  }
  /** Sends a request. If the connection breaks before the answer, the next one sends it again under its id. */
  request(body, options = {}) {
    if (this.status === "closed" || options.once && this.status !== "connected")
      return Promise.reject(this.V ?? roomLeft);
    return this.t.add(body, options);
  }
  /** Sends something that is lost if there is no connection. */
  Hb(body) {
    this.t.Hb(body);
  }
  /** Reports whether frames have kept arriving. The servers send one at least once per ping interval. */
  get zb() {
    return this.status === "connected" && this.L.zb;
  }
  send(text) {
    const { U: socket } = this;
    this.L.oc();
    try {
      socket?.send(text);
    } catch {
      queueMicrotask(() => this.U === socket && this.wa());
    }
  }
  yc(server) {
    const { Ed: room, servers } = this.options;
    return `${servers[server % servers.length]}/v1/rooms/${encodeURIComponent(room)}/socket`;
  }
  /** Makes an attempt with the next server, or with a socket that is already open. */
  async Za(opened) {
    if (this.status === "closed") return;
    const { options } = this;
    const { servers } = options;
    if (opened) this.zc(opened);
    else this.$++;
    const url = this.yc(this.$);
    this.g = new AbortController();
    const { signal } = this.g;
    let found = { Fb: true, error: unreachable(servers) };
    if (this.Wa >= 3) {
      const stop = new AbortController();
      signal.addEventListener("abort", () => stop.abort());
      this.after(helloTimeout, () => stop.abort());
      found = await probe(url, servers, stop.signal);
      if (signal.aborted) return;
      if (found.error.retry === "never" && this.status === "connecting") return this.close(found.error);
    }
    const tries = ++this.Wa;
    if (!found.Fb && this.uc && tries !== 7 && tries % 16) return this.retry(found.error);
    let token;
    const failed2 = (e) => {
      this.Wa--;
      return e.retry === "safe" ? this.retry(e) : this.close(e);
    };
    this.after(helloTimeout, () => failed2(unavailable("the app's token function has not returned")));
    try {
      token = await this.ta.get(!!this.resume?.key);
    } catch (e) {
      return signal.aborted || failed2(e);
    }
    if (signal.aborted) return;
    this.resume ?? (this.resume = options.Ac?.(token));
    options.Ac = void 0;
    if (opened) return this.Bc(token);
    this.after(helloTimeout, () => this.retry(found.error));
    const endRace = this.race(
      this.$,
      (socket) => {
        this.zc(socket);
        this.Bc(token);
      },
      (e) => e ? this.close(badRequest(`cannot connect to ${url}: ${e}`)) : this.retry(found.error)
    );
    if (!signal.aborted) this.Va = endRace;
  }
  /** Opens a socket to this server or a later one, which becomes the present server. */
  race(first, won, failed2 = (_) => {
  }) {
    const { servers, WebSocket } = this.options;
    const open = (index) => new WebSocket(this.yc(first + index).replace(/^http/, "ws"));
    const opened = (socket, index) => {
      this.$ = first + index;
      won(socket);
    };
    return race(servers.length, open, opened, failed2);
  }
  /** Goes on with a socket that has opened while the present one was silent. */
  Dd(socket) {
    if (this.Ya) return socket.close(givenUp);
    this.L.xd();
    this.q();
    void this.Za(socket);
    this.Cc(unavailable("the server has stopped responding"));
  }
  Bc(token) {
    const { options, client, resume } = this;
    this.after(this.va ? helloTimeout : firstHelloTimeout, () => this.wa());
    this.Wa = 0;
    this.hello ?? (this.hello = { id: this.t.Gb(), ...resume && { resume: { ...resume, rev: this.M.rev() } } });
    this.ua = now();
    this.send(JSON.stringify({ do: "hello", v: 1, agent, client, ...options.hello(), ...this.hello, token }));
  }
  zc(socket) {
    this.U = socket;
    const isCurrent = () => this.U === socket;
    socket.onmessage = (e) => {
      if (!isCurrent()) return;
      this.M.Lb();
      this.L.pc();
      try {
        const frame = parse(String(e.data));
        if (frame.id === void 0) this.M.Fd(frame);
        else if (frame.id === this.hello?.id) this.Gd(frame);
        else this.t.Bd(frame);
      } catch (e2) {
        this.retry(unavailable(`the server has sent something that is not a frame of Conclave: ${e2}`));
      }
    };
    socket.onclose = (e) => isCurrent() && this.wa(e.code, e.reason);
  }
  /** Sets the timer for the present step of connecting: its time limit, or the pause before the next attempt. */
  after(ms, f) {
    clearTimeout(this.Xa);
    this.Xa = setTimeout(f, ms);
  }
  Gd(frame) {
    clearTimeout(this.Xa);
    if (frame.error) return this.Hd(fromWire(frame.error));
    this.hello = void 0;
    this.ta.Cd();
    const ok = frame.ok;
    const anew = !ok.peer_resumed;
    if (anew && this.status !== "connecting") {
      this.t.q((r) => r.rc, new ConclaveError("lock_timeout", "this peer was away for too long"));
    }
    const asPeer = ok.peer && { peer: ok.peer, key: ok.resume_key ?? this.resume?.key };
    this.resume = ok.session ? { session: ok.session, ...asPeer } : void 0;
    this.L.Bb(ok.ping_ms ?? 2e4);
    this.va = 0;
    this.V = void 0;
    this.status = "connected";
    this.t.zd();
    this.Dc(ok.now, this.ua, 5);
    this.M.Id(ok, anew);
    this.M.status("connected");
  }
  /** Sets the clock by the fastest response. While all are slow, it asks up to `more` times again. */
  Dc(time, sentAt, more) {
    if (!time) return;
    const took = now() - sentAt;
    const most = Date.parse(time) - sentAt;
    if (most - took > this.Ua || most < this.Ua || took < this._) {
      this._ = took;
      this.Ua = most - took / 2;
    }
    if (more && this._ > 250) this.xc(more - 1);
  }
  xc(more) {
    const sentAt = now();
    this.request({ do: "ping" }, { once: true }).then(
      (ok) => this.Dc(ok.now, sentAt, more),
      () => void 0
    );
  }
  Hd(e) {
    const { resume } = this.hello;
    if (e.retry === "never" && e.code !== "unauthenticated") this.hello = void 0;
    if (resume && (e.code === "session_ended" || e.code === "forbidden" && e.details.reason !== "barred")) {
      this.resume = void 0;
      this.t.q(() => true, sessionEnded);
      this.M.Jd(sessionEnded);
      return this.Mb();
    }
    const error = e.code === "unauthenticated" ? this.ta.qa(e) : e;
    if (!error) return this.Mb();
    const mayBeBack = e.details.action === "call" && !resume && this.va < 7;
    return error.retry === "never" && !mayBeBack ? this.close(error) : this.retry(error);
  }
  /** The connection is lost, or could not be made. Codes from 4100 on say that it would be again. */
  wa(code = 1006, reason = "") {
    if (this.status === "closed" || this.Ya) return;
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
    this.q();
    if (this.status === "closed") return;
    const pause = this.va++ ? Math.min(3300, 50 * 2 ** this.va) * (0.5 + Math.random()) : Math.random() * 50;
    this.after(Math.max(pause, atLeast), () => void this.Za());
    this.Cc(e);
  }
  /** Tells the room that the connection is lost, or a new reason why there has been none yet. */
  Cc(e) {
    const isNew = this.status === "connected" || this.status === "connecting" && e.message !== this.V?.message;
    this.V = e;
    if (this.status === "connected") this.status = "reconnecting";
    this.t.q((r) => r.once, unavailable(e.message));
    if (isNew) this.M.status(this.status, e);
  }
  q(code = givenUp) {
    const { U: socket } = this;
    this.U = void 0;
    this.L.Cb();
    this.Va?.();
    this.Va = void 0;
    this.g?.abort();
    clearTimeout(this.Xa);
    socket?.close(code);
  }
  Mb() {
    this.q();
    void this.Za();
  }
  /** One attempt to connect has failed, and the next has not begun. */
  get Ld() {
    return !!this.g?.signal.aborted;
  }
  w() {
    const time = now();
    const slept2 = time > this.vc + sleepGap;
    this.vc = time;
    if (slept2 && this.status === "connected") this.wake();
  }
  /** Calls a function later, unless the connection is closed before. */
  ra(f, ms) {
    const timer = setTimeout(() => {
      this.Kb.delete(timer);
      f();
    }, ms);
    this.Kb.add(timer);
  }
  /** Leaves the room. The servers remove the peer at once. */
  async leave() {
    this.Ya = true;
    if (this.status === "connected") {
      const left = this.request({ do: "leave" }).catch(() => void 0);
      await Promise.race([left, new Promise((done) => this.ra(done, 1e3))]);
    }
    this.close();
  }
  /** Ends the connection for good. Without an error, the app has left. */
  close(error) {
    if (this.status === "closed") return;
    this.status = "closed";
    clearInterval(this.wc);
    this.Kb.forEach(clearTimeout);
    this.q(1e3);
    this.V = error;
    this.t.q(() => true, error ?? roomLeft);
    this.M.status("closed", error);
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
    this.xa = /* @__PURE__ */ new Map();
  }
  c(topic, f) {
    const set = getOrMake(this.xa, topic, () => /* @__PURE__ */ new Set());
    set.add(f);
    return () => {
      set.delete(f);
      if (!set.size && this.xa.get(topic) === set) this.xa.delete(topic);
    };
  }
  h(topic, ...args) {
    for (const f of [...this.xa.get(topic) ?? []]) {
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
    this.z = changed;
    this.Od = isDetached;
    /** The lease has run out, and the listeners know. Others may have what this peer had. */
    this.aa = false;
    this.grace = 15e3;
    this.u = 0;
    this._a = -Infinity;
    this.Nb = -Infinity;
    this.ya = Infinity;
    this.ba = /* @__PURE__ */ new Map();
    this.D = false;
  }
  /** Probes cannot keep up with a grace period below a second. Such a lease ends when the connection does. */
  get za() {
    return this.grace < 1e3 ? 3e3 : this.grace * 0.9;
  }
  /** Reports whether the peer must assume that it has lost its locks and claims. */
  get ca() {
    return this.aa || now() >= this.u && !this.Md;
  }
  /**
   * No probe has failed: none was sent, because nothing was held, or because a hidden tab's timers are throttled. The
   * page has kept receiving frames, so it was not frozen. It may ask the servers before it gives up.
   */
  get Md() {
    return this.Nb <= this._a && this.d.zb;
  }
  /** Reports whether a request that was sent at this time says enough about the present. */
  Nd(sentAt) {
    return now() - sentAt < this.za / 2;
  }
  /** How long after its `acquire` a grant needs no confirmation, even if it had to wait. */
  get Ec() {
    return this.za / 3;
  }
  $a(name, probe2) {
    this.ba.set(name, probe2);
    this.w();
  }
  q(name) {
    if (this.ba.delete(name)) this.w();
  }
  /** The servers have served a request of this peer, which was sent at this time or later. */
  ab(sentAt) {
    if (this.D || sentAt <= this._a || this.Od()) return;
    this._a = sentAt;
    this.u = Math.max(this.u, sentAt + this.za);
    this.Ob(this.aa && now() >= this.u);
    this.w();
  }
  /** The servers have welcomed this peer. What it holds may have been taken meanwhile, so it asks at once. */
  Bb(helloSentAt, grace = this.grace) {
    this.grace = grace;
    if (!this.aa || !this.ba.size) this.ab(helloSentAt);
    this.Fc();
    this.w();
  }
  Cb() {
    this.u = Math.min(this.u, now() + this.grace);
    this.w();
  }
  /** Ends the lease now, because this client is no longer the peer that had it. With `forGood` it is never renewed. */
  end(forGood = false) {
    var _a;
    this[_a = "D"] || (this[_a] = forGood);
    this.u = 0;
    this.Ob(true);
    this.w();
  }
  /** Frames arrive on time even where timers do not. */
  Lb() {
    if (now() >= this.ya) this.w();
  }
  w() {
    clearTimeout(this.o);
    this.ya = Infinity;
    if (this.D || !this.ba.size) return;
    const time = now();
    if (this.ca) this.Ob(true);
    else if (time >= this.u) this.u = time + Math.min(2e3, this.za);
    const askAt = () => Math.max(this.Nb, this._a) + this.za / 3;
    if (time >= askAt()) this.Fc();
    this.ya = Math.min(this.aa ? Infinity : this.u, askAt() > time ? askAt() : Infinity);
    clearTimeout(this.o);
    if (this.ya < Infinity && !this.D) this.o = setTimeout(() => this.w(), this.ya - time);
  }
  Fc() {
    if (this.d.status !== "connected" || !this.ba.size) return;
    const sentAt = this.Nb = now();
    for (const probe2 of this.ba.values()) {
      this.oa(probe2.S, { once: true }).then(
        (valid) => {
          if (!valid) probe2.Pd?.();
          this.ab(sentAt);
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
  async oa(body, options, unreadable) {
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
  Ob(lapsed) {
    if (lapsed === this.aa) return;
    this.aa = lapsed;
    this.z();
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
    this.N = /* @__PURE__ */ new Map();
    /** The topics whose lists may lack older messages. */
    this.W = /* @__PURE__ */ new Map();
    /**
     * Orders places by the creation of their entries. A snapshot does not tell the order within one revision, so there
     * the name decides, for everybody. Places without an entry come last, and keep their order.
     */
    this.Gc = (a, b) => {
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
    for (const m of page.messages ?? []) getOrMake(this.N, m.topic, () => []).push(keptMessage(m));
    for (const l of page.locks) {
      this.locks.set(`${l.store}\0${l.key}`, {
        holders: l.holders,
        waiting: l.queue.length,
        next: l.queue.slice(0, 10).map((w) => w.owner)
      });
    }
  }
  /** Notes which topics of a complete snapshot the servers may have cut to their last messages. */
  Qd(last2) {
    for (const [topic, list] of this.N) if (list.length === last2) this.W.set(topic, { before: list[0].id });
  }
  Pb(e) {
    const at = "key" in e ? `${e.store}\0${e.key}` : "";
    switch (e.type) {
      case "put":
        return this.Rd(at, e);
      case "message":
        return void (e.id && this.N.set(e.topic, [...this.bb(e.topic), keptMessage(e)]));
      case "message_deleted":
        this.W.get(e.topic)?.Qb?.add(e.id);
        return void this.N.set(e.topic, this.bb(e.topic).filter((m) => m.id !== e.id));
      case "delete":
        return void this.entries.delete(at);
      case "lock":
        return this.Sd(at, e);
      case "session":
        this.N.clear();
        this.W.clear();
        return void (this.session = e.state === "started" ? e.session : null);
      case "peer":
        if (e.state === "left") this.peers.delete(e.peer.peer);
        else this.peers.set(e.peer.peer, e.peer);
    }
  }
  /** Listeners get the same event afterwards, so they always see the whole value. */
  Rd(at, e) {
    if (e.delta) {
      e.value = patched(this.entries.get(at).value, e.delta);
      delete e.delta;
    }
    this.entries.set(at, e);
  }
  bb(topic) {
    return this.N.get(topic) ?? none;
  }
  Sd(at, e) {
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
    this.E = own;
    this.name = name;
    this.value = copy(own, name);
    this.H = copy(own, name);
  }
  /** The function is over: what it has changed counts, and what it still holds is cut off. */
  I() {
    const own = copy(this.E, this.name);
    const changed = !equal(own, this.H);
    if (changed && !equal(this.value, this.H)) {
      throw badRequest(`${this.name} was changed both in the draft and outside`);
    }
    this.value = changed ? own : copy(this.value, this.name);
    this.E = this.H = 0;
  }
};
function refuseInexact(o, member) {
  if (isInexact(o, member) && !(Math.abs(o[member]) < 2 ** 53)) {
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
    this.cb = /* @__PURE__ */ new Set();
    this.Aa = /* @__PURE__ */ new Map();
    this.Sb = /* @__PURE__ */ new Map();
    /** The function depends on every member, so the whole value is the condition. */
    this.Hc = false;
    this.Rb = new Proxy(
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
      this.cb.add(k);
      return void 0;
    }
    const v = this.i[k];
    if (isObject(v)) return getOrMake(this.Aa, k, () => new _Draft(v)).Rb;
    refuseInexact(this.i, k);
    this.read.add(k);
    if (!Array.isArray(v)) return v;
    return getOrMake(this.Sb, k, () => {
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
      this.cb.add(k);
    }
    return true;
  }
  keys() {
    this.Hc = true;
    const all = /* @__PURE__ */ new Set([...Object.keys(this.i), ...this.f.keys()]);
    return [...all].filter((k) => !this.f.has(k) || this.f.get(k));
  }
  /** Returns the members that were written, and those of arrays that were changed in place. */
  Tb() {
    const all = new Map([...this.f].map(([k, v]) => [k, v?.value]));
    for (const [k, { value }] of this.Sb) if (!all.has(k) && !equal(value, this.i[k])) all.set(k, value);
    return all;
  }
  /** The function is over: see `Assigned`. */
  I() {
    for (const part of [this.Aa, this.Sb, this.f]) part.forEach((v) => v?.I());
  }
  get z() {
    return this.Tb().size > 0 || [...this.Aa].some(([k, d]) => !this.f.has(k) && d.z);
  }
  /** Returns the value as it is with the changes. Parts without changes keep their reference. */
  value() {
    if (!this.z) return this.i;
    const result = { ...this.i };
    for (const [k, d] of this.Aa) put(result, k, d.value());
    for (const [k, v] of this.Tb()) {
      if (v === void 0) delete result[k];
      else put(result, k, copy(v));
    }
    return result;
  }
  /** Adds the tests of what was read, and the writes. `path` is a JSON pointer to this object. */
  Ic(patch, path, tested = false) {
    const test = (path2, value) => {
      if (tested) return;
      if (isInexact(value))
        patch.Ba = true;
      else patch.Ca.push({ op: "test", path: path2, value });
    };
    if (this.Hc || this.cb.size > patch.Jc) {
      if (path) test(path, this.i);
      else patch.Ba = true;
      tested = true;
    }
    for (const k of tested ? [] : this.cb) {
      patch.Jc--;
      patch.Ca.push({ op: "absent", path: pointer(path, k) });
    }
    for (const k of this.read) test(pointer(path, k), unround(this.i[k], this.i, k));
    for (const [k, d] of this.Aa) {
      const { length } = patch.writes;
      const size = () => patch.Ca.length + patch.writes.length + Number(patch.Ba);
      const before2 = size();
      d.Ic(patch, pointer(path, k), tested);
      if (size() === before2) test(pointer(path, k), this.i[k]);
      if (this.f.has(k)) patch.writes.length = length;
    }
    for (const [k, v] of this.Tb()) {
      const at = pointer(path, k);
      patch.writes.push({ op: v === void 0 ? "remove" : "add", path: at, value: unround(v, this.i, k) });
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
    this.Da = false;
    /** A function depends on the entry being there, whatever its value. */
    this.db = false;
    /** The atomic operations of the running function. They apply after all other writes of the transaction. */
    this.Ea = [];
    /** A function has assumed the outcome of an earlier one. The result can be shown, but not sent. */
    this.fb = false;
  }
  /** The value before the transaction. */
  get Kc() {
    return this.entry ? this.entry.value : this.absent;
  }
  /** Notes an atomic operation, and returns it as it is sent. */
  Lc(own) {
    const op = { initial: initialFor(own, this.absent), ...own, ...this.n, fence: this.fence };
    this.Ea.push(op);
    return op;
  }
  /** Call this before any use of the key that is not an atomic operation. */
  P() {
    if (this.Ea.length) throw badRequest(`${this.n.key} cannot be used after an atomic operation on it`);
    if (!this.da) return;
    const { value } = this.da;
    this.da = void 0;
    this.fb = true;
    if (value !== void 0) this.assign(value);
  }
  get() {
    var _a;
    this.P();
    if (this.f === "deleted" && this.eb === "deleted" && this.absent !== void 0) {
      this.f = this.eb = this.entry = this.O = void 0;
      this.fb = true;
    }
    const { entry, Kc: old } = this;
    if (!this.f) {
      if (entry && isObject(old)) return (this[_a = "O"] ?? (this[_a] = new Draft(old))).Rb;
      this.read = true;
      refuseInexact(entry, "value");
      refuseInexact(old);
      if (old !== void 0) this.value ?? (this.value = new Assigned(old, this.n.key));
    }
    return this.value?.value;
  }
  /** Reports whether the key exists. If so, the servers must confirm it, since the local copy may be behind. */
  Td() {
    this.P();
    if (this.entry && !this.f) this.db = true;
    return this.exists;
  }
  set(value, options) {
    this.P();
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
    this.P();
    this.read || (this.read = dependOnAll);
    if (this.f !== "set") this.f = this.entry && this.f !== "deleted" ? "changed" : "set";
    this.value = new Assigned(value, this.n.key);
  }
  delete(dependOnAll = false) {
    this.P();
    this.read || (this.read = dependOnAll);
    this.f = "deleted";
    this.value = void 0;
  }
  /** The function is over: see `Assigned`. With `hasOperations`, it has also made operations that are never merged. */
  I(hasOperations) {
    var _a;
    this[_a = "fb"] || (this[_a] = hasOperations && !this.entry && this.eb === "set");
    this.eb = this.f;
    this.O?.I();
    this.value?.I();
    if (this.Ea.length) this.da = { value: this.J() };
    this.Ea = [];
  }
  get exists() {
    return this.J() !== void 0;
  }
  /** Reports whether the entry is bound to a peer. The transaction depends on the answer. */
  Ub(peer, self = peer) {
    this.P();
    this.read = true;
    const bound = this.f === "set" ? this.options.bind : this.entry?.bound_to;
    return !!peer && this.exists && peer === (bound === true ? self : bound);
  }
  /** Reports whether a function has changed the value itself, and not written another. */
  get Mc() {
    if (this.f) return false;
    return this.O ? this.O.z : !!this.value && !equal(this.value.value, this.Kc);
  }
  /** A copy of the value as everybody will see it, or `undefined` if there is no entry. */
  J() {
    let value = this.da ? this.da.value : this.Ud();
    for (const op of this.Ea) {
      const next = predict(op, value === void 0 ? op.initial : value);
      if (next !== void 0) value = next;
    }
    return value;
  }
  /** The value before the atomic operations. */
  Ud() {
    if (this.O && !this.f) return this.O.value();
    const value = this.f || this.Mc ? this.value?.value : this.entry?.value;
    return value && copy(value);
  }
  /** Adds the operation of this key to `then`, or to `ifs` if the functions have only read it. */
  Vb(ifs, then, peeks, absentLeft) {
    const { entry, O: draft, options, fence, f: written, Mc: changedInPlace } = this;
    const value = unround(this.value?.value, (this.read || draft) && entry, "value");
    const unchanged = !entry ? { absent: true } : entry.rev ? { rev: entry.rev } : { value: entry.value };
    const patch = { Ca: [], writes: [], Ba: this.read || this.Da, Jc: absentLeft };
    draft?.Ic(patch, "", patch.Ba);
    if (!written && !changedInPlace) {
      if (this.read || draft) ifs.push({ ...this.n, ...unchanged });
      else if (this.db && !this.Da) ifs.push({ ...this.n, exists: true });
      else if (this.Da) (this.db ? ifs : peeks).push({ ...this.n, ...unchanged });
      return;
    }
    if (this.db) ifs.push({ ...this.n, exists: true });
    const patches = !written && draft;
    const depends = patch.Ba || !patches && patch.Ca.length;
    const rest = { ...this.n, if: depends ? unchanged : void 0, fence };
    if (patches) {
      then.push({ do: "patch", ops: [...patch.Ca, ...patch.writes], ...rest });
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
    this.Q = /* @__PURE__ */ new Set();
    this.others = [];
    /** The prefixes that the functions have listed, each with the condition that nothing under it has changed. */
    this.gb = /* @__PURE__ */ new Map();
    /** The prefixes that the functions have deleted, each with its operation. */
    this.hb = /* @__PURE__ */ new Map();
    /** The values that the touched keys had before the last function. */
    this.H = /* @__PURE__ */ new Map();
    /** The greatest key that this transaction creates, by store. */
    this.Vd = /* @__PURE__ */ new Map();
    /**
     * Lists would not show the keys in the order in which the functions have created them: entries of one revision are
     * ordered by name, and an entry that is deleted and set again in one revision keeps its place.
     */
    this.Nc = false;
    /** How many keys were read through the room, for which `encode` had no condition left. */
    this.Oc = 0;
  }
  key(at, fence) {
    const id = placeId(at);
    if (!this.Q.has(id)) this.H.set(id, this.ib(at));
    this.Q.add(id);
    const k = getOrMake(this.keys, id, () => new KeyDraft(at, this.i.entry(at), this.i.absent(at)));
    k.fence = fence ?? k.fence;
    return k;
  }
  /** The value of a key without the writes of the running function, or `undefined` if there is no entry. */
  ib(at) {
    const id = placeId(at);
    return this.Q.has(id) ? this.H.get(id) : this.Pc(at);
  }
  /** The value of a key with all writes so far, or `undefined` if there is no entry. */
  Pc(at) {
    const key = this.keys.get(placeId(at));
    return key ? key.J() : this.i.entry(at)?.value;
  }
  /** Returns `valueBefore`, and makes the transaction depend on it. */
  Qc(at) {
    const key = this.key(at);
    key.P();
    key.Da = true;
    return freeze(this.ib(at));
  }
  /** Makes the transaction depend on all keys that begin with `at.key`, and on there being no others. */
  Wd(at) {
    for (const [id, k] of this.keys) if (id.startsWith(placeId(at))) k.P();
    const entries = this.i.jb(at);
    const max_rev = entries.reduce((max, e) => Math.max(max, e.rev), 0);
    this.gb.set(placeId(at), { store: at.store, prefix: at.key, count: entries.length, max_rev });
  }
  /** Deletes all keys that begin with `at.key`. `held` has the fences of this peer's locks, by place. */
  clear(at, held) {
    const { store: store2, key: prefix } = at;
    const start = placeId(at);
    for (const { key } of this.i.jb(at)) this.key({ store: store2, key });
    for (const [id, k] of this.keys) if (id.startsWith(start)) this.key(k.n).delete();
    const fences = [...held].filter(([id]) => id.startsWith(start)).map(([id, n]) => [id.slice(store2.length + 1), n]);
    this.hb.set(start, { do: "delete", store: store2, prefix, fences: fences[0] && Object.fromEntries(fences) });
  }
  /** Runs a function of the app. What it still holds afterwards changes nothing any more. */
  ea(call) {
    this.Q.clear();
    this.H.clear();
    _Transaction.y = true;
    try {
      const { length } = this.others;
      const result = call(this);
      for (const id of this.Q) this.keys.get(id).I(this.others.length > length);
      this.Xd();
      return result;
    } finally {
      _Transaction.y = false;
    }
  }
  Xd() {
    var _a;
    const { Vd: created } = this;
    const made = [...this.Q].filter((id) => this.H.get(id) === void 0).map((id) => this.keys.get(id));
    const keys = made.filter((k) => k.exists);
    this[_a = "Nc"] || (this[_a] = keys.some((k) => k.entry || k.n.key < (created.get(k.n.store) ?? "")));
    for (const { n: place } of keys) if (place.key > (created.get(place.store) ?? "")) created.set(place.store, place.key);
  }
  /** Adds an operation that follows the drafts' writes: an atomic one, a message, or the release of a lock. */
  add(op) {
    this.others.push(op);
  }
  /** A function needs the outcome of an earlier one, so they cannot be sent together. */
  get Rc() {
    return [...this.keys.values()].some((k) => k.fb);
  }
  /** The state after this transaction, if it is applied. Its revision is not known, so values are the conditions. */
  Yd() {
    const { i: base, keys } = this;
    return {
      absent: (at) => base.absent(at),
      features: base.features,
      // What this transaction writes has no revision yet, so a condition on a prefix holds only if it is empty.
      jb: (at) => base.jb(at).map((e) => ({ ...e, rev: 0 })),
      entry: (at) => {
        const key = keys.get(placeId(at));
        if (!key) return base.entry(at);
        const value = key.J();
        return value === void 0 ? void 0 : { value };
      }
    };
  }
  get size() {
    return this.keys.size + this.others.length + this.gb.size + this.hb.size;
  }
  Vb() {
    const ifs = [...this.gb.values()];
    const then = [...this.hb.values()];
    const peeks = [];
    for (const [id, k] of this.keys) {
      const isUnder = (prefixes) => [...prefixes.keys()].some((start) => id.startsWith(start));
      const [ownIfs, ownPeeks] = isUnder(this.gb) ? [[], []] : [ifs, peeks];
      const ops = [];
      k.Vb(ownIfs, ops, ownPeeks, this.i.features?.includes("absent_fields") ? maxAbsentTests : 0);
      for (const op of ops) {
        if (isUnder(this.hb)) {
          if (op.if) ownIfs.push({ ...k.n, ...op.if });
          op.if = void 0;
          if (op.do === "delete") continue;
        }
        then.push(op);
      }
    }
    ifs.push(...peeks.splice(0, maxConditions - ifs.length));
    this.Oc = peeks.length;
    then.push(...this.others);
    return ifs.length ? { if: ifs, then } : { then };
  }
};
/** A function of the app runs. It may run again, so it must not write in any other way. */
_Transaction.y = false;
var Transaction = _Transaction;

// src/answer.ts
var Answer = class _Answer extends Promise {
  constructor() {
    super(...arguments);
    this.Sc = false;
  }
  static get [Symbol.species]() {
    return Promise;
  }
  // biome-ignore lint/suspicious/noThenProperty: this is a promise
  then(ok, failed2) {
    this.Sc = true;
    return super.then(ok, failed2);
  }
  /** Makes a promise from a function, and reports its error if nobody waits for it. */
  static of(start, report) {
    const answer = new _Answer(start);
    Promise.prototype.then.call(answer, void 0, (e) => {
      setTimeout(() => answer.Sc || report(e));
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
    this.F = link;
    this.j = [];
    /** They end together, when the last answer is there. */
    this.kb = [];
    this.Fa = false;
    this.X = false;
    /** So many calls are sent one by one, because one of them was refused. */
    this.fa = 0;
    this.Ga = 0;
    this.mb = 0;
    this.Tc = [];
    this.k = new Transaction(base);
  }
  /** Reports whether a transaction has been sent and has no answer yet. */
  get Uc() {
    return this.X;
  }
  /** Reports whether any write has no answer yet. */
  get T() {
    return this.X || this.j.length > 0;
  }
  get m() {
    return this.kb.flatMap((f) => f.Ha);
  }
  /** Returns the key with the unanswered writes, if one of them concerns it. */
  Vc(place) {
    return this.k.keys.get(place);
  }
  call(run, { deadline = 1e4, optimistic = true } = {}, traits) {
    return Answer.of(
      (resolve, reject) => {
        const refused = Transaction.y ? badRequest("the function that changes the state must not be async, or write elsewhere") : this.D;
        if (refused) return reject(refused);
        const call = {
          ...traits,
          ea: run,
          Wc: 0,
          optimistic,
          Y: false,
          u: performance.now() + deadline,
          resolve,
          reject
        };
        if (deadline < 2 ** 31) call.o = setTimeout(() => this.Wb(), deadline);
        if (!this.T) this.mb = 0;
        this.j.push(call);
        if (optimistic) this.Xb(call);
        if (!call.Y) this.ha();
      },
      (e) => this.F.p(e)
    );
  }
  ea(tx, call) {
    for (const { ia: loss } of call.r ?? []) if (loss) throw loss;
    this.y = tx;
    try {
      return tx.ea(call.ea);
    } finally {
      this.y = void 0;
    }
  }
  /** Shows one more call. Only the keys that it uses can have changed. */
  Xb(call) {
    try {
      this.ea(this.k, call);
    } catch (e) {
      this.A([call], e);
      return this.ja();
    }
    this.F.z(this.k.Q);
  }
  /** Runs the unanswered writes again, because the state below them has changed. */
  ja() {
    const before2 = this.k;
    this.k = this.Xc([...this.m, ...this.j].filter((c) => c.optimistic)).Ia;
    this.F.z(/* @__PURE__ */ new Set([...before2.keys.keys(), ...this.k.keys.keys()]));
  }
  /**
   * Runs calls in order, until there are enough operations, and leaves these in the list. If one throws, the others run
   * again without it. It is rejected, unless it has been sent: then it may be applied.
   */
  Xc(calls, enough = Infinity, base = this.i) {
    for (; ; ) {
      const tx = new Transaction(base);
      const results = [];
      const uses = [];
      try {
        const splits = enough < Infinity && this.mb < maxSplits;
        const mustSplit = () => splits && tx.Nc || enough < Infinity && tx.Rc;
        while (results.length < calls.length && tx.size < enough && !mustSplit()) {
          const before2 = tx.others.length;
          results.push(this.ea(tx, calls[results.length]));
          uses.push([...tx.Q, ...tx.others.slice(before2)]);
        }
        calls.length = results.length;
        if (!mustSplit() || calls.length < 2) return { Ia: tx, results, Yc: uses };
        this.mb++;
        calls.pop();
      } catch (e) {
        if (enough < Infinity && tx.Rc) {
          calls.length = results.length;
          continue;
        }
        const [bad] = calls.splice(results.length, 1);
        if (!this.m.includes(bad)) this.A([bad], e);
      }
    }
  }
  /** Sends what waits, if nothing is under way. */
  ha() {
    if (!this.F.Yb() || !this.j.length) return;
    if (this.Fa) return queueMicrotask(() => this.Zb(this.Fa));
    if (this.X || this.ga) return;
    this.X = true;
    queueMicrotask(() => this.kb.length || this.Zc());
  }
  /**
   * While the page goes, writes are sent at once, each on the state that those before it will leave. They are requests
   * like all others. So a page that comes back sends them again under their ids, and they are applied once.
   */
  Zb(on) {
    this.Fa = on;
    while (on && this.F.Yb() && this.j.length) void this.Zc();
    this.nb();
    this.ha();
  }
  async Zc() {
    const { kb: flights } = this;
    const base = flights[flights.length - 1]?.Ia.Yd();
    let calls = this.j.slice(0, this.fa > flights.length ? 1 : this.lb);
    const guards = calls[0]?.r;
    const otherAt = calls.findIndex((c) => c.r !== guards);
    if (otherAt > 0) calls.length = otherAt;
    const requestAt = calls.findIndex((c) => c.request);
    if (requestAt >= 0) calls.length = requestAt || 1;
    let body;
    let flight;
    for (; ; ) {
      flight = { Ha: calls, ...this.Xc(calls, maxOperations, base) };
      body = flight.Ia.Vb();
      const size = flight.Ia.size + (guards?.length ?? 0);
      const isDivisible = !this.Fa && 2 * body.then.length > calls.length;
      const fits = (isDivisible && this.F.Ib?.() || maxBytes) / JSON.stringify(body).length;
      if (calls.length < 2 || size <= maxConditions && fits >= 1) break;
      calls = calls.slice(0, Math.max(1, calls.length * Math.min(fits, size > maxConditions ? 0.5 : 0.9)));
    }
    this.X = true;
    flight._c = body.then;
    flights.push(flight);
    const sent = new Set(calls);
    this.j = this.j.filter((c) => !sent.has(c));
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
        for (const [i, c] of calls.entries())
          if (c.Ja)
            flight.results[i] = answer.results[body.then.indexOf(flight.Yc[i][1])]?.value;
        if (flight.Ia.Oc)
          this.F.p(badRequest("a write was applied, but has read too many keys to check all: use tx.entries"));
      }
    } catch (e) {
      flight.error = e;
    }
    flight._b = true;
    if (flights.every((f) => f._b)) this.Zd();
  }
  /** Ends the transactions under way: what the servers have said before is applied first. */
  Zd() {
    const flights = this.kb.splice(0);
    if (flights.some((f) => !f.error)) this.lb = void 0;
    for (const { Ha: calls, results } of flights.filter((f) => !f.error)) {
      this.Ga = 0;
      this.fa = Math.max(0, this.fa - 1);
      for (const [i, c] of calls.entries()) this.I(c, () => c.resolve(results[i]));
    }
    let overtaken = false;
    for (const flight of flights.reverse()) {
      const { Ha: calls, error } = flight;
      if (error && overtaken) this.A(calls, error);
      else if (error) this.qa(flight, error);
      overtaken || (overtaken = !error || error.retry === "unknown" || error.code === "unknown_outcome");
    }
    this.X = false;
    this.F._b();
    if (this.j.some((c) => c.$c)) this.Wb();
    this.ha();
    this.nb();
  }
  qa(flight, e) {
    const open = flight.Ha.filter((c) => !c.Y);
    const isFinal = isAtomicRefusal(flight, e);
    const isStale = e.code === "conflict" && !isHiddenConflict(e) && !isFinal;
    if (isStale || e.retry === "safe" || e.code === "wrong_type" && !isFinal && this.Ga < 3) {
      this.j.unshift(...open);
      this.Ga++;
      if (isStale) {
        for (const c of open) if (!c.ad && !c.Ja) c.Wc++;
        for (const c of this.j) c.$c = true;
        const atomics = open.findIndex((c) => !c.Ja);
        if (atomics > 0) this.lb = atomics;
      }
      const wait = e.retry === "safe" ? Number(e.details.retry_after_ms ?? 50) : 0;
      const more = this.Ga > 3 || wait ? Math.random() * Math.min(1e3, 5 * 2 ** this.Ga) : 0;
      if (!(wait + more)) return;
      clearTimeout(this.ga);
      this.ga = setTimeout(() => {
        this.ga = void 0;
        this.ha();
      }, wait + more);
    } else if (open.length > 1 && e.retry === "never" && e.code !== "session_ended" && e.code !== "unknown_outcome") {
      this.j.unshift(...open);
      const bad = condemned(flight, e).filter((c) => !c.Y);
      if (bad.length) this.lb = Math.min(open.length - bad.length, waryCompany) || void 0;
      else this.fa = open.length;
      this.mb = maxSplits;
      this.A(bad, e);
    } else {
      this.fa = Math.max(0, this.fa - 1);
      this.A(open, e);
    }
  }
  I(call, how) {
    if (call.Y) return;
    call.Y = true;
    clearTimeout(call.o);
    how();
  }
  A(calls, e) {
    for (const c of calls) this.I(c, () => c.reject(e));
    this.j = this.j.filter((c) => !c.Y);
    this.nb();
  }
  /** Rejects the calls whose time is over, all at once: without a connection, many can wait. */
  Wb() {
    const due = (c) => performance.now() + 5 >= c.u;
    const isHealthy = this.F.Yb();
    const isGivenUp = (c) => {
      const left = c.u + overtime - performance.now();
      if (c.Y || !c.$c || !isHealthy || left <= 5) return true;
      clearTimeout(c.o);
      c.o = setTimeout(() => this.Wb(), left);
      return false;
    };
    this.A(
      this.m.filter(due).filter(isGivenUp),
      new ConclaveError("unknown_outcome", "no server has responded in time; the write may be applied", "unknown")
    );
    const waiting = this.j.filter(due);
    if (!waiting.length) return;
    this.A(
      waiting.filter((c) => c.Wc > (isHealthy ? 0 : 3)),
      new ConclaveError(
        "conflict",
        "others keep changing what it reads; use an atomic operation such as add, or a lock, whose queue is fair",
        "safe"
      )
    );
    this.A(waiting, new ConclaveError("unavailable", "no server has applied the write in time", "safe"));
    this.ja();
  }
  /** Rejects the writes that were not sent. */
  q(e) {
    this.A(this.j, e);
    this.ja();
  }
  /** Rejects everything that has no answer, also in the future. */
  end(e) {
    this.D = e;
    clearTimeout(this.ga);
    this.ga = void 0;
    this.A(this.m, e.code === "session_ended" ? e : mayBeApplied(e));
    this.A(this.j, e);
    this.ja();
  }
  /** Resolves when nothing waits for an answer any more, or, while the page goes, when everything is sent. */
  _d() {
    return new Promise((done) => {
      this.Tc.push(done);
      this.nb();
    });
  }
  nb() {
    if ((this.Fa || !this.X) && !this.j.length) this.Tc.splice(0).forEach((done) => done());
  }
};
var isAtomicRefusal = ({ _c: operations }, { code, details }) => /^(conflict|wrong_type)$/.test(code) && /^(add|append|remove|update)$/.test(operations?.[details.index]?.do);
function condemned(flight, e) {
  const { Ha: calls, Yc: uses, _c: operations } = flight;
  const { code, details } = e;
  const op = operations?.[details.index];
  if (isAtomicRefusal(flight, e)) {
    const first = uses.findIndex((used) => used.includes(op));
    let end = first + 1;
    while (calls[first].Ja && calls[end]?.Ja && equal(uses[end], uses[first])) end++;
    return calls.slice(first, end);
  }
  const isOfOneWrite = code === "limit_exceeded" ? /^((value|message|session)_bytes|keys_per_store)$/.test(details.limit) : (
    // The servers may judge a policy's `while` and `exists` without the writes before it.
    /^(forbidden|locked|stale_fence|bad_request)$/.test(code) && !/^(condition|exists)$/.test(details.reason)
  );
  if (!op || !isOfOneWrite) return [];
  const place = placeId(op);
  const users = calls.filter((_, i) => uses[i].some((used) => used === op || used === place));
  return users.length < 2 ? users : users.filter((c) => code === "locked" && c.ad);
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
    this.ob = /* @__PURE__ */ new Map();
    /** The node that serves this client. */
    this.node = "";
    this.features = [];
    /** Counts the changes of the peers, like `versions`. */
    this.pb = 0;
    /** What the unanswered writes show. */
    this.k = /* @__PURE__ */ new Map();
    /** Places that have changed in this update, with the value and the entry that were published before. */
    this.Ka = /* @__PURE__ */ new Map();
    this.cd = 0;
    /** Frames that wait for the answer of the transaction under way. */
    this.La = [];
    this.qb = false;
    /** Reports whether the last page of the snapshot has arrived. */
    this.R = false;
    this.detail = {};
    this.e = new Writer(this, {
      Ib: () => this.d.t.Ib(),
      send: async (body) => {
        try {
          const sentAt = now();
          const ok = await this.d.request(body);
          this.l.ab(sentAt);
          return ok;
        } catch (e) {
          const lists = body.if?.some((condition) => "prefix" in condition);
          if (/\.(initial|path|min|max|max_length)$/.test(e.details?.field))
            throw this.rb(e, "bounds");
          throw lists ? this.rb(e, "prefix_conditions") : e;
        } finally {
          if (!this.R) {
            await new Promise((done) => {
              const stop = this.c("complete", () => done(stop()));
            });
          }
        }
      },
      Yb: () => this.d?.status === "connected" && this.R,
      p: (e) => this.p(e),
      z: (places) => this.update(() => {
        for (const p of places) this.Xb(p);
      }),
      _b: () => this.update(() => {
        this.qb = false;
        this.dd();
        this.e.ja();
      })
    });
    this.d = new Connection(options, this);
    this.l = new Lease(
      this.d,
      () => this.h("lease"),
      () => this.b.peers.get(this.self)?.state === "detached"
    );
  }
  // The state
  entry(at) {
    return this.b.entries.get(placeId(at));
  }
  jb({ store: store2, key }) {
    return [...this.b.entries.values()].filter((e) => e.store === store2 && e.key.startsWith(key));
  }
  /** The value that the app sees: the servers' state with the unanswered writes. */
  value(place) {
    return this.k.has(place) ? this.k.get(place) : this.b.entries.get(place)?.value;
  }
  /** Reports whether a peer is somebody else. The peer of a tab that this person has closed is not. */
  ed(peer) {
    const self = this.b.peers.get(this.self);
    return peer?.peer !== this.self && !(peer?.state === "detached" && isSamePerson(self, peer));
  }
  Xb(place) {
    this.ac(place);
    const written = this.e.Vc(place);
    if (written) this.k.set(place, written.J());
    else this.k.delete(place);
  }
  /** Notes the published value of a place, before it changes. */
  ac(place) {
    if (!this.Ka.has(place)) this.Ka.set(place, [this.value(place), this.b.entries.get(place)]);
    this.fd(place);
  }
  fd(place) {
    const store2 = storeOf(place);
    this.ob.set(store2, (this.ob.get(store2) ?? 0) + 1);
  }
  /** Runs changes of the state, and tells the listeners once, when the outermost one is over. */
  update(change) {
    this.cd++;
    try {
      change();
    } finally {
      if (!--this.cd) this.$d();
    }
  }
  $d() {
    const changed = [];
    const rewritten = /* @__PURE__ */ new Set();
    for (const [place, [old, entry]] of this.Ka) {
      const fresh = this.value(place);
      const value = reuse(old, fresh);
      if (value !== fresh) {
        if (this.k.has(place)) this.k.set(place, value);
        else this.b.entries.get(place).value = value;
      }
      freeze(value);
      if (value !== old) changed.push(place);
      else if (entry?.rev !== this.b.entries.get(place)?.rev) rewritten.add(storeOf(place));
      this.fd(place);
    }
    const touched = [...this.Ka.keys()];
    this.Ka.clear();
    const stores = new Set(changed.map(storeOf));
    for (const p of changed) this.h(`key ${p}`);
    for (const p of touched) this.h(`entry ${p}`);
    for (const s of stores) this.h(`store ${s}`);
    for (const s of rewritten) if (!stores.has(s)) this.h(`metadata ${s}`);
  }
  /** Waits for something that only comes with a connection. */
  gd(what) {
    if (this.d.status !== "connected") return Promise.resolve();
    let stop;
    const disconnected = new Promise((done) => stop = this.c("status", done));
    return Promise.race([what, disconnected]).then(stop);
  }
  /** A node that lacks a feature refuses its requests as malformed. Returns an error that names the real cause. */
  rb(e, feature) {
    return e.code === "bad_request" && !this.features.includes(feature) ? this.sb(feature) : e;
  }
  /** The error for a feature that the node lacks. */
  sb(feature) {
    return badRequest(`node ${this.node} is too old for ${feature}; upgrade the cluster`);
  }
  p(e) {
    if (this.xa.has("error")) this.h("error", e);
    else console.error(e);
  }
  // What the connection tells
  rev() {
    return this.R ? this.$b : void 0;
  }
  Id(ok, anew) {
    const before2 = this.self;
    this.self = ok.peer;
    this.node = ok.node;
    this.features = ok.features ?? [];
    this.bd = ok.ignored?.includes("kept_last") ? void 0 : this.watch.ka.messages;
    this.pb++;
    if (!ok.options?.includes("peer_count")) this.peerCount = void 0;
    if (ok.peer && ok.ignored?.includes("keep")) this.p(this.sb("kept_messages"));
    if (ok.peer && ok.ignored?.some((member) => /^(lasting|grace_ms|linger_ms)$/.test(member)))
      this.p(this.sb("lasting, grace and linger"));
    if (anew && before2) {
      this.detail.newPeer = true;
      this.h("locks lost");
    }
    if (!ok.stream_resumed) {
      this.R = false;
      this.La.push({ reset: "reconnected" });
    }
    this.qb = this.e.Uc;
    this.l.Bb(this.d.ua, ok.grace_ms);
  }
  Lb() {
    this.l.Lb();
  }
  Jd(e) {
    this.detail.newSession = true;
    this.l.end();
    this.e.q(e);
    this.R = false;
    this.La = [];
    this.qb = false;
  }
  status(status, error) {
    if (status === "closed" || !this.d.resume?.peer) this.l.end(status === "closed");
    else if (status === "reconnecting") this.l.Cb();
    if (status === "closed") this.e.end(error ?? roomLeft);
    const { detail } = this;
    if (status !== "connecting") this.detail = {};
    this.h("status", status, { ...detail, ...error && { error } });
    this.e.ha();
  }
  Fd(frame) {
    if (frame.tally) return this.h("tally", frame);
    if (frame.peer_count !== void 0) {
      if (frame.peer_count === null && this.peerCount !== null)
        this.p(new ConclaveError("forbidden", "peerCount needs the right peers"));
      this.peerCount = frame.peer_count;
      return this.h("peers");
    }
    for (const e of frame.events ?? []) if (e.type === "lock") this.h("lock received", e);
    this.La.push(frame);
    if (frame.reset) this.R = false;
    if (typeof frame.rev === "number" && !frame.more) {
      this.$b = frame.rev;
      if (frame.snapshot) this.R = true;
    }
    this.update(() => this.dd());
    if (frame.snapshot && this.R) {
      this.h("complete");
      this.e.ha();
    }
  }
  /** The event of a write arrives just before its answer, and both are applied together. */
  ae(frame) {
    if (!this.e.Uc) return false;
    return this.qb || this.watch.hd || // somebody else's later write may stand for this client's
    !!frame.events?.some((e) => (e.type === "put" || e.type === "delete") && e.by?.peer === this.self);
  }
  dd() {
    let frame;
    let below = false;
    while ((frame = this.La[0]) && !this.ae(frame)) {
      this.La.shift();
      below = this.Pb(frame) || below;
    }
    if (below) this.e.ja();
  }
  /** Applies a frame, and reports whether it has changed something below an unanswered write. */
  Pb(frame) {
    if (frame.reset) {
      this.snapshot = void 0;
    } else if (frame.snapshot) {
      const next = this.snapshot ?? (this.snapshot = new Replica());
      next.add(frame.snapshot);
      if (frame.more) return false;
      this.snapshot = void 0;
      for (const at of [...this.b.entries.keys(), ...next.entries.keys()]) this.ac(at);
      this.b = next;
      next.Qd(this.bd);
      this.pb++;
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
        this.ac(at);
        below || (below = !!this.e.Vc(at));
      }
      if (e.type === "peer") this.pb++;
      this.b.Pb(e);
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
    this.Ma = /* @__PURE__ */ new Map();
    this.la = /* @__PURE__ */ new Map();
    core.c("locks lost", () => this.jd(notInRoom));
    core.c("lease", () => {
      const { status } = core.d;
      if (core.l.ca) this.jd(status === "closed" || core.e.D ? notInRoom : unconfirmed);
    });
    core.c("lock received", (e) => {
      const held = this.la.get(placeId(e));
      if (endsGrant(e) && held?.fence === e.fence) held.lose(`the lock was ${e.state}`);
    });
    core.c("replaced", (rev) => {
      for (const [place, held] of this.la) {
        if (held.be && held.fence <= rev && !this.kd(place, held.fence)) held.lose(gone);
      }
      for (const place of core.b.locks.keys()) this.bc(place);
    });
    core.c("locks", (e) => e && this.bc(placeId(e)));
  }
  kd(place, fence) {
    return !!this.a.b.locks.get(place)?.holders.some((h) => h.fence === fence);
  }
  jd(why) {
    for (const h of this.la.values()) h.lose(why);
  }
  /** Releases a grant that nobody waits for: the wait was abandoned, or the page was loaded again. */
  bc(place) {
    const { b: replica, self } = this.a;
    const stray = !this.Ma.has(place) && replica.locks.get(place)?.holders.find((h) => h.owner === self);
    if (stray) void this.ld(place, this.release(place, stray.fence));
  }
  async ld(place, turn) {
    this.Ma.set(place, turn);
    await turn;
    if (this.Ma.get(place) === turn) this.Ma.delete(place);
  }
  release(place, fence, wasLost) {
    const [store2, key] = place.split("\0");
    return this.a.e.call((tx) => tx.add({ do: "release", store: store2, key, fence }), { deadline: Infinity }).catch((e) => void (e.code === "not_holder" && wasLost?.()));
  }
  /** With `lends`, all writes of the key through the room carry the fence, and a loss does not fail the call. */
  async md(at, work, { wait = Infinity, signal }, lends) {
    const place = placeId(at);
    const begun = now();
    const before2 = this.Ma.get(place);
    let release;
    const turn = new Promise((done) => release = done);
    const turnOver = this.ld(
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
        if (queued) connection.ra(() => queued && this.ce(at), suspiciousWait);
        await Promise.race([before2, aborted]);
        queued = false;
      }
      clearTimeout(timer);
      if (writer.T && !signal?.aborted) {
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
      void turnOver.then(() => this.bc(place));
      throw e;
    } finally {
      clearTimeout(timer);
      signal?.removeEventListener("abort", abort);
    }
    return this.$a(at, grant, stop, work, release, lends);
  }
  /** JavaScript cannot tell whether the function that holds a lock awaits another call for it, or only came first. */
  ce(at) {
    if (!this.la.has(placeId(at))) return;
    console.warn(`conclave: this room waits for its own lock ${JSON.stringify(at.key)}; locks are not reentrant`);
  }
  /** Asks for a lock. Returns `undefined` if the grant had already ended when it arrived. */
  async acquire(at, wait_ms, signal) {
    const { d: connection, l: lease } = this.a;
    const options = { rc: true, ma: { signal, error: timeout } };
    let sentAt = now();
    let visible = true;
    let endedFence = 0;
    let probes;
    let aliveAt = sentAt;
    const { ua: helloSentAt } = connection;
    const probe2 = () => {
      const askedAt = now();
      if (connection.status !== "connected") return;
      connection.request({ do: "validate", ...at, fence: 1 }, { once: true }).then(
        () => aliveAt = askedAt,
        () => void 0
      );
    };
    const waiting = () => probes ?? (probes = setInterval(probe2, lease.Ec * 0.75));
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
    const isOldWait = !!probes && (helloSentAt !== connection.ua || now() - sentAt > lease.Ec);
    let unsure = isOldWait || endedFence >= fence || !this.kd(placeId(at), fence);
    while (unsure || !lease.Nd(sentAt)) {
      if (signal.aborted) throw timeout;
      sentAt = now();
      if (!await lease.oa({ do: "validate", ...at, fence }, options, () => visible = false)) return void 0;
      unsure = false;
    }
    lease.ab(sentAt);
    return { fence, be: visible };
  }
  /** Runs the work under a grant, and releases the lock when the work ends or the lock is lost. */
  async $a(at, grant, stop, work, endTurn, lends) {
    const { a: core } = this;
    const { fence } = grant;
    const place = placeId(at);
    const guard = { at, fence };
    let released;
    const release = () => {
      this.la.delete(place);
      core.l.q(place);
      return released ?? (released = this.release(place, fence, () => {
        var _a;
        return guard[_a = "ia"] ?? (guard[_a] = new ConclaveError("stale_fence", gone));
      }));
    };
    const lose = (why) => {
      if (released) return;
      const reason = new ConclaveError("stale_fence", why);
      guard.ia = reason;
      if (!("reason" in stop.signal)) Object.assign(stop.signal, { reason });
      stop.abort(reason);
      void release();
    };
    this.la.set(place, { ...grant, lose });
    if (lends) core.fences.set(place, fence);
    core.l.$a(place, { S: { do: "validate", ...at, fence }, Pd: () => lose(gone) });
    if (core.l.ca) lose(unconfirmed);
    let result;
    try {
      if (stop.signal.aborted) throw stop.signal.reason;
      result = await work({ fence, signal: stop.signal }, guard);
      if (!lends && core.l.ca) lose(unconfirmed);
    } catch (e) {
      throw !lends && guard.ia || e;
    } finally {
      guard.de = true;
      core.fences.delete(place);
      await core.gd(release().then(endTurn));
    }
    if (!lends && guard.ia) throw guard.ia;
    return result;
  }
};
var timeout = new ConclaveError("lock_timeout", "the wait for the lock is over");

// src/older.ts
async function loadOlder(core, topic, limit = core.watch.ka.messages) {
  var _a;
  const older = core.b.W.get(topic);
  if (older) await (older[_a = "nd"] ?? (older[_a] = loadPage(core, topic, older, limit)));
}
async function loadPage(core, topic, older, limit = 50) {
  const deleted = older.Qb = /* @__PURE__ */ new Set();
  const request = { do: "messages", topic, before: older.before, limit: Math.min(limit, 1e3) };
  const { messages, next } = await ask(core, request).catch((e) => {
    older.nd = older.Qb = void 0;
    throw e;
  });
  older.nd = older.Qb = void 0;
  const { b: replica } = core;
  if (replica.W.get(topic) !== older) return loadOlder(core, topic, limit);
  const page = messages.map(keptMessage).filter((m) => !deleted.has(m.id));
  replica.N.set(topic, [...page, ...replica.bb(topic)]);
  if (next) older.before = next;
  else replica.W.delete(topic);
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
    if (resume?.peer) store(room, { resume, self, joinedAs, user }, !writer.D);
  };
  const hide = () => {
    writer.Zb(true);
    save();
  };
  const back = () => {
    writer.Zb(false);
    takeStored(room);
    connection.wake();
  };
  const seen = () => document.visibilityState === "visible" && connection.wake();
  const blocked = (e) => {
    if (e.effectiveDirective === "connect-src") connection.uc = false;
  };
  const stop = new AbortController();
  const { signal } = stop;
  addEventListener("pagehide", hide, { signal });
  addEventListener("pageshow", back, { signal });
  addEventListener("online", connection.wake, { signal });
  addEventListener("offline", connection.Kd, { signal });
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
    this.G = -Infinity;
    /** Who needs the own value: everybody, or only these peers. */
    this.Na = [];
    /** The servers have refused the last value. The app is told once, since cursors move all the time. */
    this.tb = false;
    core.c(`message ${presenceTopic}`, (data, { peer }) => {
      if (!peer || !core.b.peers.has(peer)) return;
      this.values.set(peer, reuse(this.values.get(peer), data));
      this.z();
    });
    core.c("peers", () => {
      for (const peer of this.values.keys()) if (!core.b.peers.has(peer)) this.values.delete(peer);
      const { list } = this;
      const shown = this.k();
      if (list ? list.size !== shown.size || [...shown.keys()].some((p) => !list.has(p)) : shown.size) this.z();
    });
    core.c("status", (status) => status === "connected" ? this.send("all") : status === "closed" && this.ma());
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
    return this.list ?? (this.list = this.k());
  }
  k() {
    return new Map([...this.values].filter(([peer]) => this.a.ed(this.a.b.peers.get(peer))));
  }
  z() {
    this.list = void 0;
    this.a.h("presence");
  }
  set(value) {
    const own = copy(value, "presence");
    if (equal(own, this.E)) return;
    this.E = own;
    this.send("all");
  }
  retry() {
    if (this.tb) this.send("all");
  }
  send(to, pause = this.G + interval - now()) {
    var _a;
    if (this.E === void 0 || this.a.d.status !== "connected") return;
    this.Na = to === "all" || this.Na === "all" ? "all" : [...this.Na, ...to];
    this[_a = "o"] ?? (this[_a] = setTimeout(() => this.pa(), Math.max(0, pause)));
  }
  pa() {
    const { Na: audience, a: core } = this;
    this.ma();
    this.G = now();
    const to = audience === "all" ? void 0 : { peers: audience };
    const body = { do: "send", topic: presenceTopic, data: this.E, to, ephemeral: true };
    core.d.request(body, { once: true }).then(
      () => this.tb = false,
      (e) => {
        var _a;
        if (e.retry === "safe") return this.send(audience, Number(e.details.retry_after_ms ?? 10 * interval));
        if (core.d.status !== "connected") return;
        if (e.code !== "forbidden" || !this.tb) core.p(e);
        this[_a = "tb"] || (this[_a] = e.code === "forbidden");
      }
    );
  }
  ma() {
    clearTimeout(this.o);
    this.o = void 0;
    this.Na = [];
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
    this.cc = free;
    this.od = false;
    /** Returns `mine` and `holder`. It is the same object until one of them changes. */
    this.getState = () => {
      const holder = this.pd(this.a.entry(this.at));
      const mine = !!holder?.peer && holder.peer === this.a.self;
      const now2 = mine && this.a.l.ca ? free : { mine, holder };
      if (!equal(now2, this.cc)) this.cc = now2;
      return this.cc;
    };
    /**
     * Takes the claim if it is free, or if the same person has it in another page. Resolves to who has it: a lost race is
     * no error. `value` is stored under the key. Default: the token's user, or `true`.
     */
    this.take = (value) => this.g(async () => {
      const isEvent = typeof value?.preventDefault === "function";
      const own = value === void 0 || isEvent ? void 0 : copy(value, this.at.key);
      const taken = await this.C((key) => {
        const { self } = this;
        if (!self) throw badRequest("an observer cannot take a claim");
        const mine = key.Ub(self.peer);
        const holder = this.pd(key.entry);
        if (key.exists && !mine && !isSamePerson(this.self, holder)) return { mine, holder };
        if (own !== void 0) key.set(own, { bind: true });
        else if (!mine) key.set(key.exists ? key.J() : self.user ?? true, { bind: true });
        return { mine: true, holder: self };
      }).catch((e) => {
        if (!isUnreadable(e)) throw e;
        return this.mine ? this.getState() : { mine: false, holder: {} };
      });
      const lost = taken.mine && (this.a.l.ca || taken.holder?.peer !== this.a.self);
      return lost ? this.getState() : taken;
    });
    /** Gives the claim back. Does nothing if this client does not have it. */
    this.release = () => this.g(
      () => this.C((key) => {
        if (key.Ub(this.a.self)) key.delete();
      }).catch((e) => {
        if (!isUnreadable(e)) throw e;
      })
    );
    /** Calls the listener soon, and when `mine` or `holder` changes. Returns a function that ends this. */
    this.subscribe = (listener) => {
      let told;
      const tell = () => {
        if (!stops.length) return;
        this.ee();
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
      if (core.self && core.entry(at)?.bound_to === core.self) core.l.$a(name, { S: { do: "locks", ...at } });
      else core.l.q(name);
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
  ee() {
    if (this.od || !this.self) return;
    this.od = true;
    const { mine, holder } = this;
    if (mine || holder?.state !== "detached" || !isSamePerson(this.self, holder)) return;
    void this.C((key) => key.Ub(holder.peer, this.a.self) && key.set(key.J(), { bind: true }));
  }
  /** The write is not shown before its answer: both people in a race would see that they have won. */
  C(run) {
    const fence = this.a.fences.get(placeId(this.at));
    return this.a.e.call((tx) => run(tx.key(this.at, fence)), { optimistic: false });
  }
  get self() {
    return this.a.b.peers.get(this.a.self ?? "");
  }
  pd(entry) {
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
    const options = { once: true, Ad: (given) => id = given };
    connection.request({ ...scope, do: "tally" }, options).catch((e) => {
      id = void 0;
      if (!stops.length || connection.status !== "connected") return;
      if (e.retry !== "never") return void (timer = setTimeout(start, Number(e.details.retry_after_ms ?? 1e3)));
      core.p(scope.by === "item" ? core.rb(e, "app_rules") : e);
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
    core.watch.dc(draft.n);
    return draft;
  };
  const under = (prefix) => {
    if (typeof prefix !== "string" || prefix.includes("*"))
      throw badRequest(`${JSON.stringify(prefix)} is not a prefix: it must be a string without *`);
    return { store: store2, key: prefix };
  };
  const entries = (prefix) => {
    tx.Wd(under(prefix));
    return freeze(list(prefix));
  };
  const atomic = (verb) => (key, operand, options) => tx.add(toWrite(placeOf(store2, key).key).Lc(operation(verb, operand, options)));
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
        draft.Da = true;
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
    this.s = storeName;
    this.defaults = defaults;
    this.r = guards;
    this.ec = /* @__PURE__ */ new Map();
    this.fe = /* @__PURE__ */ new Map();
  }
  /** Returns the place of a key that the local copy knows about. */
  at(key) {
    return this.a.watch.dc(placeOf(this.s, key));
  }
  /** Returns a value of the local copy, or its default. An equal value always has the same reference. */
  get(key) {
    const { y: running } = this.a.e;
    const value = running ? running.Qc(this.at(key)) : this.a.value(placeId(this.at(key)));
    return value === void 0 ? this.defaults?.[key] : value;
  }
  /**
   * Fetches the current value of a key from the servers, or returns its default if the key is absent. The result
   * includes every write that was acknowledged before the call. Unlike `get`, it also works for unwatched keys.
   */
  read(key) {
    return this.g(async () => {
      const at = placeOf(this.s, key);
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
    const { y: running } = this.a.e;
    const version = this.a.ob.get(this.s) ?? 0;
    if (!running && this.state?.version === version) return this.state.value;
    const state = { ...this.defaults };
    const items = this.list("");
    if (running) {
      for (const key of [...Object.keys(state), ...items.map((i) => i.key)]) this.qd(state, key, key);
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
    if (this.a.e.y) {
      return this.list(prefix).map((item2) => this.qd(item2, "value", item2.key));
    }
    const version = this.a.ob.get(this.s) ?? 0;
    const old = this.ec.get(prefix);
    if (old?.version === version) return old.items;
    const before2 = new Map(old?.items.map((i) => [i.key, i]));
    const items = this.list(prefix).map((item2) => {
      const i = before2.get(item2.key);
      return i && i.value === item2.value && equal(i, item2) ? i : item2;
    });
    const same = old && items.length === old.items.length && items.every((item2, i) => item2 === old.items[i]);
    this.ec.set(prefix, { version, items: same ? old.items : items });
    return same ? old.items : items;
  }
  /** Lists entries. A function of `change` or `transact` gets them without its own writes, unless it asks for those. */
  list(prefix, withOwnWrites = false) {
    const { a: core, s: store2 } = this;
    core.watch.dc({ store: store2, key: `${prefix}*` });
    const { entries, Gc: byAge } = core.b;
    const { y: running } = core.e;
    const start = placeId({ store: store2, key: prefix });
    return [.../* @__PURE__ */ new Set([...entries.keys(), ...running?.keys.keys() ?? [], ...core.k.keys()])].filter((place) => place.startsWith(start)).sort(byAge).map((place) => {
      const key = place.slice(store2.length + 1);
      const { by, at, expires_at } = entries.get(place) ?? { by: { kind: "peer", peer: core.self } };
      const pending = withOwnWrites ? running?.Pc({ store: store2, key }) : running?.ib({ store: store2, key });
      return { key, value: running ? pending : core.value(place), by, at, ...expires_at && { expires_at } };
    }).filter((item2) => item2.value !== void 0);
  }
  /** Gives an object a field with the value of a key. The running transaction depends on the key only if it is read. */
  qd(holder, field, key) {
    const { e: writer } = this.a;
    const tx = writer.y;
    const at = { store: this.s, key };
    const value = tx.ib(at);
    const get = () => {
      if (writer.y === tx) tx.Qc(at);
      return value === void 0 ? this.defaults?.[key] : freeze(value);
    };
    return Object.defineProperty(holder, field, { get, enumerable: true, configurable: true });
  }
  /** Calls the listener soon, and after every change of the key. Returns a function that ends this. */
  subscribe(key, listener) {
    const place = placeId(this.at(key));
    return this.rd(`key ${place}`, () => listener(this.get(key)));
  }
  /**
   * Calls the listener soon, and after every change of the store. If the app uses `entries`, their `by` and `at`
   * count as well.
   */
  subscribeAll(listener) {
    const stops = [
      this.rd(`store ${this.s}`, listener),
      this.a.c(`metadata ${this.s}`, () => this.ec.size && listener())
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
    return watchTally(this.a, { store: this.s, prefix, by: options?.by }, listener);
  }
  rd(topic, listener) {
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
      const run = (tx) => options.absent && tx.Td() || tx.set(own, options);
      const taken = await this.C(key, run, options, !options.absent);
      if (taken) throw keyExists(key);
    });
  }
  /** Deletes a key. */
  delete(key, options) {
    return this.C(key, (tx) => tx.delete(), options, true);
  }
  /**
   * Changes a value by a function, which changes the draft that it gets or returns another value. Nobody's update is
   * lost: if somebody else has changed what the function has read, it runs again. So it must not have other effects.
   * To delete the key, return `DELETE`. If many people change one value at once, use `add` or `append` instead.
   */
  change(key, change, options) {
    return this.C(
      key,
      (tx) => {
        this.at(key);
        const before2 = tx.J();
        const old = tx.get();
        const returned = refusePromise(change(old));
        if (returned === DELETE) return tx.delete(true);
        if (returned === void 0 || returned === old) return;
        if (!equal(before2, tx.J()))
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
    return this.ub("add", key, by, options);
  }
  /** Appends items to a list, starting from the key's default or `[]`. Like `add`, it is computed by the servers. */
  append(key, items, options) {
    return this.ub("append", key, items, options);
  }
  /** Removes all items from a list that equal one of these. Like `add`, it is computed by the servers. */
  remove(key, items, options) {
    return this.ub("remove", key, items, options);
  }
  /** Sets some fields of an object, and keeps the others. It appends a list to a list, and replaces anything else. */
  update(key, fields, options) {
    return this.ub("update", key, fields, options);
  }
  ub(verb, key, operand, options) {
    return this.g(async () => {
      const at = placeOf(this.s, key);
      const op = operation(verb, operand, options);
      const fence = this.fc().get(placeId(at));
      const run = (tx) => tx.add(tx.key(at, fence).Lc(op));
      const value = await this.a.e.call(run, options, { r: this.r, Ja: true });
      return verb === "add" ? value ?? Number.NaN : void 0;
    });
  }
  C(key, run, options, isBlind) {
    return this.g(() => {
      const at = placeOf(this.s, key);
      const place = placeId(at);
      const fence = this.fc().get(place);
      const traits = { r: this.r, ad: isBlind ? place : void 0 };
      return this.a.e.call((tx) => run(tx.key(at, fence)), options, traits);
    });
  }
  /** Returns the fences that writes carry now, by place. It throws if this is the handle of a lock that has ended. */
  fc() {
    const fences = new Map(this.a.fences);
    for (const { at, fence, ia: loss, de: hasEnded } of this.r ?? []) {
      if (hasEnded) throw loss ?? new ConclaveError("stale_fence", `the lock of ${at.key} is no longer held`);
      fences.set(placeId(at), fence);
    }
    return fences;
  }
  /** Every promise that the app gets is an Answer. What is thrown at once becomes its error. */
  g(make) {
    return Answer.of(
      (resolve, reject) => void make().then(resolve, reject),
      (e) => this.a.p(e)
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
      const fences = this.fc();
      const run = (tx) => {
        const list = (prefix) => this.list(prefix, true);
        const [state, more] = txArguments(this.a, tx, this.s, this.defaults ?? {}, fences, list);
        const result = refusePromise(change(state, more));
        return typeof result === "object" && result !== null ? copy(result) : result;
      };
      return this.a.e.call(run, options, { r: this.r });
    });
  }
  /** The claim of a key: only one person has it at a time. This does not take it: `take` does. */
  claim(key) {
    if (this.r) throw badRequest("the handle of a lock has no claims; use the room");
    return getOrMake(this.fe, key, () => new Claim(this.a, this.at(key), (make) => this.g(make)));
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
    const { a: core, locks, s: storeName, defaults } = this;
    const run = (lock, guard) => {
      const guards = [...this.r ?? [], guard];
      const store2 = new _Store(core, locks, storeName, defaults, guards);
      const storeNamed = (name) => name === storeName ? store2 : new _Store(core, locks, name, void 0, guards);
      return work({ ...lock, store: store2, storeNamed });
    };
    return this.g(() => locks.md(this.sd(key), run, options, false));
  }
  /**
   * Like `fenced`, which you should prefer. Here, all writes of the locked key through this room carry the fence, even
   * those of unrelated code, and writes of other keys do not.
   */
  lock(key, work, options = {}) {
    return this.g(() => this.locks.md(this.sd(key), (lock) => work(lock), options, true));
  }
  /** Takes a lock away from its holders, which needs the `break` permission. Reports whether anybody held it. */
  breakLock(key) {
    return this.g(async () => {
      if (this.r) throw badRequest("the handle of a lock cannot break locks; use the room");
      try {
        await askAsWrite(this.a, { do: "release", ...placeOf(this.s, key), break: true });
        return true;
      } catch (e) {
        if (e.code !== "not_holder") throw e;
        return false;
      }
    });
  }
  sd(key) {
    const at = this.at(key);
    const isHeld = this.r?.some((g) => placeId(g.at) === placeId(at));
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
    this.ka = copy(options, "watch");
    const { keys, stores, topics, messages, peers, locks, interval: interval2, ...unknown } = this.ka;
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
    this.gc = patterns;
    this.hd = !!interval2;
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
  dc(at) {
    if (!this.gc || matches(this.gc[at.store], at.key)) return at;
    const option = at.store === "default" ? "keys" : `stores.${at.store}`;
    throw badRequest(`${JSON.stringify(at.key)} is not watched: add it to watch.${option}, or fetch a key with read`);
  }
  vb(topic) {
    if (!matches(this.ka.topics ?? ["*"], topic))
      throw badRequest(`${JSON.stringify(topic)} is not watched: add it to watch.topics`);
  }
  td() {
    if (this.ka.peers) throw badRequest("the other peers are not watched: remove watch.peers, or use peerCount");
  }
  ge() {
    this.td();
    this.vb(presenceTopic);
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
        Ed: name,
        servers,
        WebSocket,
        token: options.token,
        hello: () => ({ ...self, ...lifetime, ...watch.hello }),
        Ac: (token) => {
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
    this.E = self;
    this.kc = copy({ name: options.name, ref, data });
    this.ic = new Presence(core);
    this.ready = new Promise((resolve, reject) => {
      core.c("complete", () => resolve(this));
      core.c("status", (s, { error }) => s === "closed" && reject(error ?? roomLeft));
    });
    this.ready.catch(() => void 0);
    this.jc = watchPage(name, core, self);
    core.c("self differs", () => this.ud({ name: "", data: null, ...this.kc }).catch(() => void 0));
  }
  /** How the connection is. */
  get status() {
    return this.a.d.status;
  }
  /** Why there is no connection; `undefined` if there is one, during the first attempt, and after `leave`. */
  get error() {
    return this.a.d.V;
  }
  /** The node that this client is connected to, or was last. */
  get node() {
    return this.a.node;
  }
  /** The newest revision of the cluster that this client knows. */
  get rev() {
    return this.a.$b ?? 0;
  }
  /** The servers' time in milliseconds: for a countdown that ends for all at once, whatever their clocks show. */
  get time() {
    return Math.round(now() + this.a.d.Ua);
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
    return this.vd().peers;
  }
  /** Everybody else in the room. A disconnected peer of this same person, such as a closed tab, is left out. */
  get others() {
    this.a.watch.td();
    return this.vd().others;
  }
  /** The number of peers in the room, including this one. It is also available with `watch: { peers: 'count' }`. */
  get peerCount() {
    return this.a.peerCount ?? this.a.b.peers.size;
  }
  vd() {
    const { pb: version, b: replica } = this.a;
    if (this.hc?.version !== version) {
      const peers = [...replica.peers.values()].sort((a, b) => a.joined_rev - b.joined_rev);
      this.hc = { version, peers, others: peers.filter((p) => this.a.ed(p)) };
    }
    return this.hc;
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
    const { entries, Gc: byAge } = this.a.b;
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
    return this.g(() => this.ud(self));
  }
  async ud(self) {
    const own = copy(self, "self");
    Object.assign(this.kc, own);
    await ask(this.a, { ...own, do: "set_self" });
    Object.assign(this.E, own);
  }
  /**
   * Gives the servers a new token of the same user, for one whose rights have changed. This peer keeps its locks and
   * entries. Returns the role that it has now. Nobody needs a new token to stay.
   */
  auth(token) {
    return this.g(async () => {
      if (typeof token !== "string") throw badRequest("token: must be a string");
      const { role } = await ask(this.a, { do: "auth", token: token.trim() });
      const { ta: tokens2 } = this.a.d;
      if (typeof tokens2.Ta === "string") tokens2.Ta = token;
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
      if (ephemeral) this.a.d.Hb({ ...op, ephemeral });
      else await this.a.e.call((tx) => tx.add(op), rest);
    });
  }
  onMessage(topic, listener) {
    this.a.watch.vb(topic);
    return this.a.c(`message ${topic}`, listener);
  }
  /**
   * Returns the kept messages of a topic, oldest first, including this client's own and those from before it joined.
   * The list is empty unless the policy or the option `keep` names the topic. It is the same list until it changes.
   */
  messages(topic) {
    this.a.watch.vb(topic);
    return this.a.b.bb(topic);
  }
  /** The topics for which `messages` has at least one message. */
  keptTopics() {
    return [...this.a.b.N].filter(([, list]) => list.length).map(([topic]) => topic);
  }
  /** Reports whether the servers may keep older messages than `messages(topic)` has, because of `watch.messages`. */
  hasOlder(topic) {
    return this.a.b.W.has(topic);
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
    core.watch.vb(topic);
    const stops = [`kept ${topic}`, "snapshot", "session"].map((event) => core.c(event, listener));
    const check = () => core.features.includes("kept_messages") || core.p(core.sb("kept_messages"));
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
        throw this.a.rb(e, "kept_messages");
      });
    });
  }
  /** Shows others a value that changes often, like a cursor. It is not stored, and goes with this peer. */
  setPresence(value) {
    this.ic.set(value);
  }
  /** The presence of the others, by peer. It is the same map until something changes. */
  get presence() {
    this.a.watch.ge();
    return this.ic.others;
  }
  /** Calls the listener when somebody's presence changes. */
  onPresence(listener) {
    return this.a.c("presence", listener);
  }
  /** @internal Stops trying to join. */
  giveUp() {
    const { d: connection } = this.a;
    connection.close(connection.V ?? unreachable(connection.options.servers));
    this.jc();
  }
  /** Leaves the room, after the writes that are still pending. Nothing of this room runs afterwards. */
  async leave() {
    this.a.e.D = roomLeft;
    await this.a.gd(this.a.e._d());
    this.a.l.end(true);
    this.jc();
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
