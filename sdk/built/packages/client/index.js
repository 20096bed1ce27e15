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
var isContainer = (v) => typeof v === "object" && v !== null;
var isObject = (v) => isContainer(v) && !Array.isArray(v);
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
  if (isContainer(value) && !Object.isFrozen(value)) {
    Object.values(Object.freeze(value)).forEach(freeze);
  }
  return value;
}
var kind = (v) => v === null ? "null" : Array.isArray(v) ? "array" : typeof v;
function reuse(old, next) {
  if (old === next || !isContainer(next) || kind(old) !== kind(next) || inexact.has(next) || inexact.has(old))
    return next;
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
  if (!isContainer(a) || !isContainer(b) || kind(a) !== kind(b)) return false;
  const keys = Object.keys(a);
  return keys.length === Object.keys(b).length && keys.every((k) => has(b, k) && equal(a[k], b[k]));
};
var inexact = /* @__PURE__ */ new WeakMap();
var marker = `inexact ${Math.random()}`;
var tokens = /"(?:[^"\\]|\\.)*"|-?\d+(?:\.\d+)?(?:[eE][+-]?\d+)?/g;
var isInexact = (o) => isContainer(o) && (inexact.has(o) || Object.values(o).some(isInexact));
var exactNumber = (holder, member) => inexact.get(holder)?.get(member);
var unround = (holder, member) => exactNumber(holder, member) ? marker + exactNumber(holder, member) : holder[member];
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
    if (!isContainer(v)) continue;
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
    return await core.n.request(body, { me: { signal: stop.signal, error } });
  } finally {
    clearTimeout(timer);
  }
}
async function askInOrder(core, body) {
  checkOptions(body);
  await core.r.call(() => void 0);
  return ask(core, body);
}
async function askAsWrite(core, body) {
  checkOptions(body);
  let response;
  const request = () => (response = ask(core, body)).catch(() => void 0);
  await core.r.call(() => void 0, {}, { request });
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
    this.Fe = watched;
    /** The servers send a frame at least so often. */
    this.Ot = 0;
    this.xt = 0;
    /** Finite from a ping until the next frame. */
    this.L = Infinity;
    this.X = Infinity;
    /** Without a connection, no time is early enough to set the timer. */
    this.ye = -Infinity;
    this.ds = 0;
    this.us = -Infinity;
  }
  /** Reports whether frames have kept arriving. */
  get Pt() {
    return now() - this.xt < 1.25 * this.Ot;
  }
  get fs() {
    return now() < this.us + movesForgotten ? this.ds : 0;
  }
  /** It doubles with each move, because a large frame on a slow link looks like silence on every socket. */
  get jt() {
    return Math.min(maxPatience, Math.max(minPatience, 4 * this.Fe.Y()) * 2 ** this.fs);
  }
  Tt(pingEvery) {
    this.Ot = pingEvery;
    this.ye = Infinity;
    this.ps();
  }
  Ct() {
    this.ms();
    this.ye = -Infinity;
    clearTimeout(this.p);
  }
  ms() {
    this.xt = now();
    this.L = this.X = Infinity;
    this.St?.();
    this.St = void 0;
  }
  /** A request has been sent. */
  ps() {
    this.Ne(now() + this.jt);
  }
  /** Sends a ping unless one is under way, and gives up if nothing arrives within the timeout. */
  ge(timeout2) {
    const leavesAt = now() + this.Fe.Et();
    if (this.L === Infinity) {
      this.X = leavesAt + this.jt;
      this.Fe.Sn();
    }
    this.L = Math.min(this.L, leavesAt + timeout2);
    this.Ne(Math.min(this.X, this.L));
  }
  Pn() {
    this.ds = this.fs + 1;
    this.us = now();
  }
  Ne(time) {
    if (time >= this.ye) return;
    clearTimeout(this.p);
    this.ye = time;
    this.p = setTimeout(() => this.O(), Math.ceil(time - now()));
  }
  O() {
    const { xt: heardAt, Fe: watched } = this;
    const time = now();
    this.ye = Infinity;
    if (time >= this.L) return watched.giveUp();
    if (time >= this.X) {
      this.X = Infinity;
      this.St = watched.jn();
    }
    if (this.L < Infinity) return this.Ne(Math.min(this.X, this.L));
    const pingAt = Math.min(Math.max(heardAt, watched._t()) + this.jt, heardAt + this.Ot + 1e3);
    if (time >= pingAt) this.ge(pingTimeout);
    else this.Ne(pingAt);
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
    return { Rt: answers, error: unreachable(servers, await isDenied()) };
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
  return { Rt: answer.status < 500, error };
}

// src/requests.ts
var slowest = 8;
var fastest = 512;
var Requests = class {
  constructor(line) {
    this.T = line;
    this.ys = 0;
    /** How fast the last transaction has reached the server. */
    this.De = slowest;
    this.x = /* @__PURE__ */ new Set();
  }
  Mt() {
    return ++this.ys;
  }
  /** Sends a request. If the connection breaks before the response, the next one repeats it under its id. */
  add(body, options = {}) {
    return new Promise((resolve, reject) => {
      const r = { ...options, z: body, $: 0, resolve, reject };
      const { me: stop } = options;
      this.x.add(r);
      if (this.T.ze()) this.ve(r);
      const abandon = () => {
        if (!this.x.delete(r)) return;
        reject(stop.error);
        if (r.f && body.do === "acquire")
          this.add({ do: "cancel", request: r.f.id }, { gs: true }).catch(() => void 0);
      };
      stop?.signal.addEventListener("abort", abandon, { once: true });
    });
  }
  /** Sends something that is lost if there is no connection. */
  $t(body) {
    if (this.T.ze()) this.C(stringify({ id: this.Mt(), ...body }), (e) => this.T.m(e));
  }
  /** Sends all open requests over a new socket. */
  Tn() {
    this.Ve = void 0;
    this.De = slowest;
    for (const r of [...this.x]) this.ve(r);
  }
  ve(r) {
    if (r.f) r.f.repeats++;
    else {
      const id = this.Mt();
      r.f = { id, text: stringify({ id, ...r.z }), repeats: 0 };
      r.Cn?.(id);
    }
    r.$ = now();
    this.C(r.f.text, (e) => this.x.delete(r) && r.reject(e));
  }
  /** Sends a frame, unless it is so large that the servers would end the connection. */
  C(text, refuse) {
    if (byteLength(text) > 2 << 20) refuse(new ConclaveError("limit_exceeded", "a request can have at most 2 MiB"));
    else this.T.send(text);
  }
  /** Takes a frame that has an id. */
  En(frame) {
    var _a;
    const r = [...this.x].find((r2) => r2.f?.id === frame.id);
    if (!r) {
      if (frame.error && /^(bad|limit|forb)/.test(frame.error.code)) this.T.m(fromWire(frame.error));
    } else if (frame.waiting) {
      r.$ = Infinity;
      r.waiting?.();
    } else if (frame.error) {
      const e = fromWire(frame.error);
      this.be(r, e);
      if (e.code !== "unavailable" || r.once || !this.T.ze()) return;
      this[_a = "Ve"] ?? (this[_a] = this.ys);
      if (frame.id > this.Ve) this.T.vs(e, 0);
    } else {
      if (!r.once) this.Ve = void 0;
      if (r.z.do === "txn")
        this.De = Math.min(fastest, Math.max(slowest, r.f.text.length / (now() - r.$ + 1)));
      this.x.delete(r);
      r.resolve(frame.ok);
    }
  }
  be(r, e) {
    const { repeats } = r.f;
    const wait = Number(e.details.retry_after_ms ?? 0);
    const undecided = e.retry === "safe" ? repeats > 0 : e.retry === "unknown" && e.code === "unknown_outcome";
    if (undecided && !r.once) return this.T.vs(e, wait + Math.random() * Math.min(2e3, 50 * 2 ** repeats));
    if (e.retry === "safe" && !r.once && r.z.do !== "txn") {
      r.f = void 0;
      r.$ = Infinity;
      const again = () => this.T.ze() && this.x.has(r) && !r.f && this.ve(r);
      return this.T.we(again, (50 + wait) * (1 + Math.random()));
    }
    this.x.delete(r);
    const isShutOut = e.code === "forbidden" && (e.details.action === "join" || e.details.reason === "barred");
    r.reject(repeats && r.z.do === "txn" && isShutOut ? mayBeApplied(e) : e);
  }
  /** Returns when the oldest request that should have a response was sent. */
  _t() {
    return [...this.x].reduce((oldest, r) => Math.min(oldest, r.$), Infinity);
  }
  /** Returns how long a transaction of several writes may be: what the link carries in two seconds. */
  qt() {
    return 2e3 * this.De;
  }
  /** Returns for how long a ping may have to wait behind the requests, even if the link has become half as fast. */
  Et() {
    const length = [...this.x].reduce((sum, r) => sum + (r.f && r.$ < Infinity ? r.f.text.length : 0), 0);
    return Math.min(3e4, Math.floor(length / Math.max(slowest, this.De / 2)));
  }
  y(which, e) {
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
    this.Be = source;
    /** A peer resumes by its key alone, but not in a page that was loaded again: another user may sit there now. */
    this.ke = true;
    /** The servers have refused a token of the app's function. It gets one more chance. */
    this.At = false;
    /** The function may never return anything: this is a mistake in the app, and no passing failure. */
    this.bs = false;
  }
  /** Returns the token for a `hello`. It rejects with the retry `safe` if the function should be called again. */
  async get(resumes) {
    var _a;
    const { Be: source } = this;
    let token = source;
    if (typeof source === "function") {
      if (resumes && !this.ke) return void 0;
      try {
        token = await (this.B = Promise.race(this.B ? [this.B, source()] : [source()]));
      } catch (e) {
        throw failed(e);
      } finally {
        this.B = void 0;
      }
      this[_a = "bs"] || (this[_a] = token != null);
      if (typeof token === "object" || typeof token === "string" && token.length > longest) return void 0;
    }
    if (token != null && typeof token !== "string") throw badRequest("token: must be a string");
    return token?.trim();
  }
  _n() {
    this.ke = this.At = false;
  }
  /** Returns what a refusal as `unauthenticated` means, or `undefined` if a fresh token should be tried at once. */
  be(e) {
    if (typeof this.Be !== "function") return e;
    if (this.ke && this.bs && /^(missing|malformed)$/.test(String(e.details.reason))) {
      return Object.assign(failed(`its result is not a token (${e.message})`), { details: e.details });
    }
    if (this.At) return e;
    this.At = this.ke;
    this.ke = true;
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
    this.W = handler;
    this.status = "connecting";
    this.client = randomId();
    /** When the last `hello` was sent. */
    this.xe = 0;
    /** How far the servers' clock is ahead of `now`. */
    this.Ue = Date.now() - now();
    /** The round trip of the sample that `ahead` comes from. It is wrong by up to half of that. */
    this.Y = Infinity;
    this.Se = 0;
    /** The attempts since a socket has last opened. */
    this.He = 0;
    /** False if ordinary requests are blocked here, so that their failure says nothing about sockets. */
    this.ws = true;
    this.ks = now();
    this.Kt = /* @__PURE__ */ new Set();
    this.Qe = false;
    /** The browser says that the network is gone. The socket would stay silent for a long time. */
    this.In = () => {
      if (this.status === "connected") this.Pe(1006, "the browser is offline");
    };
    /** Looks whether the connection still works, now: after a sleep, or when the network is back. */
    this.wake = () => {
      const { status } = this;
      if (status === "connected") this.I.ge(pingTimeout2);
      else if (status === "reconnecting" ? !this.U && !this.Je : status === "connecting" && this.Wn)
        this.It();
    };
    this.Oe = new Tokens(options.token);
    this.w = new Requests({
      ze: () => this.status === "connected",
      send: (text) => this.send(text),
      vs: (e, pause) => this.Qe || this.retry(e, pause),
      we: (f, ms) => this.we(f, ms),
      m: (e) => handler.m(e)
    });
    this.I = new Liveness({
      Y: () => this.Y,
      _t: () => this.w._t(),
      Et: () => this.w.Et(),
      Sn: () => this.xs(0),
      jn: () => this.race(this.Z + 1, (socket) => this.Rn(socket)),
      giveUp: () => this.Pe()
    });
    this.Z = Math.floor(Math.random() * options.servers.length);
    this.Os = setInterval(() => this.O(), 1e3);
    queueMicrotask(() => void this.Xe());
  }
  /** Sends a request. If the connection breaks before the answer, the next one sends it again under its id. */
  request(body, options = {}) {
    if (this.status === "closed" || options.once && this.status !== "connected")
      return Promise.reject(this.J ?? roomLeft);
    return this.w.add(body, options);
  }
  /** Sends something that is lost if there is no connection. */
  $t(body) {
    this.w.$t(body);
  }
  /** Reports whether frames have kept arriving. The servers send one at least once per ping interval. */
  get Pt() {
    return this.status === "connected" && this.I.Pt;
  }
  send(text) {
    const { U: socket } = this;
    this.I.ps();
    try {
      socket?.send(text);
    } catch {
      queueMicrotask(() => this.U === socket && this.Pe());
    }
  }
  Ss(server) {
    const { Mn: room, servers } = this.options;
    return `${servers[server % servers.length]}/v1/rooms/${encodeURIComponent(room)}/socket`;
  }
  /** Makes an attempt with the next server, or with a socket that is already open. */
  async Xe(opened) {
    if (this.status === "closed") return;
    const { options } = this;
    const { servers } = options;
    if (opened) this.Ps(opened);
    else this.Z++;
    const url = this.Ss(this.Z);
    this.o = new AbortController();
    const { signal } = this.o;
    let found = { Rt: true, error: unreachable(servers) };
    if (this.He >= 3) {
      const stop = new AbortController();
      signal.addEventListener("abort", () => stop.abort());
      this.after(helloTimeout, () => stop.abort());
      found = await probe(url, servers, stop.signal);
      if (signal.aborted) return;
      if (found.error.retry === "never" && this.status === "connecting") return this.close(found.error);
    }
    const tries = ++this.He;
    if (!found.Rt && this.ws && tries !== 7 && tries % 16) return this.retry(found.error);
    let token;
    const failed2 = (e) => {
      this.He--;
      return e.retry === "safe" ? this.retry(e) : this.close(e);
    };
    this.after(helloTimeout, () => failed2(unavailable("the app's token function has not returned")));
    try {
      token = await this.Oe.get(!!this.resume?.key);
    } catch (e) {
      return signal.aborted || failed2(e);
    }
    if (signal.aborted) return;
    this.resume ?? (this.resume = options.js?.(token));
    options.js = void 0;
    if (opened) return this.Ts(token);
    this.after(helloTimeout, () => this.retry(found.error));
    const endRace = this.race(
      this.Z,
      (socket) => {
        this.Ps(socket);
        this.Ts(token);
      },
      (e) => e ? this.close(badRequest(`cannot connect to ${url}: ${e}`)) : this.retry(found.error)
    );
    if (!signal.aborted) this.Je = endRace;
  }
  /** Opens a socket to this server or a later one, which becomes the present server. */
  race(first, won, failed2 = (_) => {
  }) {
    const { servers, WebSocket } = this.options;
    const open = (index) => new WebSocket(this.Ss(first + index).replace(/^http/, "ws"));
    const opened = (socket, index) => {
      this.Z = first + index;
      won(socket);
    };
    return race(servers.length, open, opened, failed2);
  }
  /** Goes on with a socket that has opened while the present one was silent. */
  Rn(socket) {
    if (this.Qe) return socket.close(givenUp);
    this.I.Pn();
    this.y();
    void this.Xe(socket);
    this.Cs(unavailable("the server has stopped responding"));
  }
  Ts(token) {
    const { options, client, resume } = this;
    this.after(this.Se ? helloTimeout : firstHelloTimeout, () => this.Pe());
    this.He = 0;
    this.hello ?? (this.hello = { id: this.w.Mt(), ...resume && { resume: { ...resume, rev: this.W.rev() } } });
    this.xe = now();
    this.send(JSON.stringify({ do: "hello", v: 1, agent, client, ...options.hello(), ...this.hello, token }));
  }
  Ps(socket) {
    this.U = socket;
    const isCurrent = () => this.U === socket;
    socket.onmessage = (e) => {
      if (!isCurrent()) return;
      this.W.Lt();
      this.I.ms();
      try {
        const frame = parse(String(e.data));
        if (frame.id === void 0) this.W.$n(frame);
        else if (frame.id === this.hello?.id) this.qn(frame);
        else this.w.En(frame);
      } catch (e2) {
        this.retry(unavailable(`the server has sent something that is not a frame of Conclave: ${e2}`));
      }
    };
    socket.onclose = (e) => isCurrent() && this.Pe(e.code, e.reason);
  }
  /** Sets the timer for the present step of connecting: its time limit, or the pause before the next attempt. */
  after(ms, f) {
    clearTimeout(this.Ge);
    this.Ge = setTimeout(f, ms);
  }
  qn(frame) {
    clearTimeout(this.Ge);
    if (frame.error) return this.An(fromWire(frame.error));
    this.hello = void 0;
    this.Oe._n();
    const ok = frame.ok;
    const anew = !ok.peer_resumed;
    if (anew && this.status !== "connecting") {
      this.w.y((r) => r.gs, new ConclaveError("lock_timeout", "this peer was away for too long"));
    }
    const asPeer = ok.peer && { peer: ok.peer, key: ok.resume_key ?? this.resume?.key };
    this.resume = ok.session ? { session: ok.session, ...asPeer } : void 0;
    this.I.Tt(ok.ping_ms ?? 2e4);
    this.Se = 0;
    this.J = void 0;
    this.status = "connected";
    this.w.Tn();
    this.Es(ok.now, this.xe, 5);
    this.W.Kn(ok, anew);
    this.W.status("connected");
  }
  /** Sets the clock by the fastest response. While all are slow, it asks up to `more` times again. */
  Es(time, sentAt, more) {
    if (!time) return;
    const took = now() - sentAt;
    const most = Date.parse(time) - sentAt;
    if (most - took > this.Ue || most < this.Ue || took < this.Y) {
      this.Y = took;
      this.Ue = most - took / 2;
    }
    if (more && this.Y > 250) this.xs(more - 1);
  }
  xs(more) {
    const sentAt = now();
    this.request({ do: "ping" }, { once: true }).then(
      (ok) => this.Es(ok.now, sentAt, more),
      () => void 0
    );
  }
  An(e) {
    const { resume } = this.hello;
    if (e.retry === "never" && e.code !== "unauthenticated") this.hello = void 0;
    if (resume && (e.code === "session_ended" || e.code === "forbidden" && e.details.reason !== "barred")) {
      this.resume = void 0;
      this.w.y(() => true, sessionEnded);
      this.W.Ln(sessionEnded);
      return this.It();
    }
    const error = e.code === "unauthenticated" ? this.Oe.be(e) : e;
    if (!error) return this.It();
    const mayBeBack = e.details.action === "call" && !resume && this.Se < 7;
    return error.retry === "never" && !mayBeBack ? this.close(error) : this.retry(error);
  }
  /** The connection is lost, or could not be made. Codes from 4100 on say that it would be again. */
  Pe(code = 1006, reason = "") {
    if (this.status === "closed" || this.Qe) return;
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
    this.y();
    if (this.status === "closed") return;
    const pause = this.Se++ ? Math.min(3300, 50 * 2 ** this.Se) * (0.5 + Math.random()) : Math.random() * 50;
    this.after(Math.max(pause, atLeast), () => void this.Xe());
    this.Cs(e);
  }
  /** Tells the room that the connection is lost, or a new reason why there has been none yet. */
  Cs(e) {
    const isNew = this.status === "connected" || this.status === "connecting" && e.message !== this.J?.message;
    this.J = e;
    if (this.status === "connected") this.status = "reconnecting";
    this.w.y((r) => r.once, unavailable(e.message));
    if (isNew) this.W.status(this.status, e);
  }
  y(code = givenUp) {
    const { U: socket } = this;
    this.U = void 0;
    this.I.Ct();
    this.Je?.();
    this.Je = void 0;
    this.o?.abort();
    clearTimeout(this.Ge);
    socket?.close(code);
  }
  It() {
    this.y();
    void this.Xe();
  }
  /** One attempt to connect has failed, and the next has not begun. */
  get Wn() {
    return !!this.o?.signal.aborted;
  }
  O() {
    const time = now();
    const slept2 = time > this.ks + sleepGap;
    this.ks = time;
    if (slept2 && this.status === "connected") this.wake();
  }
  /** Calls a function later, unless the connection is closed before. */
  we(f, ms) {
    const timer = setTimeout(() => {
      this.Kt.delete(timer);
      f();
    }, ms);
    this.Kt.add(timer);
  }
  /** Leaves the room. The servers remove the peer at once. */
  async leave() {
    this.Qe = true;
    if (this.status === "connected") {
      const left = this.request({ do: "leave" }).catch(() => void 0);
      await Promise.race([left, new Promise((done) => this.we(done, 1e3))]);
    }
    this.close();
  }
  /** Ends the connection for good. Without an error, the app has left. */
  close(error) {
    if (this.status === "closed") return;
    this.status = "closed";
    clearInterval(this.Os);
    this.Kt.forEach(clearTimeout);
    this.y(1e3);
    this.J = error;
    this.w.y(() => true, error ?? roomLeft);
    this.W.status("closed", error);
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
    this.je = /* @__PURE__ */ new Map();
  }
  s(topic, f) {
    const set = getOrMake(this.je, topic, () => /* @__PURE__ */ new Set());
    set.add(f);
    return () => {
      set.delete(f);
      if (!set.size && this.je.get(topic) === set) this.je.delete(topic);
    };
  }
  a(topic, ...args) {
    for (const f of [...this.je.get(topic) ?? []]) {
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
    this.n = connection;
    this.P = changed;
    this.Dn = isDetached;
    /** The lease has run out, and the listeners know. Others may have what this peer had. */
    this.ee = false;
    this.grace = 15e3;
    this.k = 0;
    this.Ye = -Infinity;
    this.Wt = -Infinity;
    this.Te = Infinity;
    this.te = /* @__PURE__ */ new Map();
    this.E = false;
  }
  /** Probes cannot keep up with a grace period below a second. Such a lease ends when the connection does. */
  get Ce() {
    return this.grace < 1e3 ? 3e3 : this.grace * 0.9;
  }
  /** Reports whether the peer must assume that it has lost its locks and claims. */
  get se() {
    return this.ee || now() >= this.k && !this.Fn;
  }
  /**
   * No probe has failed: none was sent, because nothing was held, or because a hidden tab's timers are throttled. The
   * page has kept receiving frames, so it was not frozen. It may ask the servers before it gives up.
   */
  get Fn() {
    return this.Wt <= this.Ye && this.n.Pt;
  }
  /** Reports whether a request that was sent at this time says enough about the present. */
  Nn(sentAt) {
    return now() - sentAt < this.Ce / 2;
  }
  /** How long after its `acquire` a grant needs no confirmation, even if it had to wait. */
  get _s() {
    return this.Ce / 3;
  }
  Ze(name, probe2) {
    this.te.set(name, probe2);
    this.O();
  }
  y(name) {
    if (this.te.delete(name)) this.O();
  }
  /** The servers have served a request of this peer, which was sent at this time or later. */
  et(sentAt) {
    if (this.E || sentAt <= this.Ye || this.Dn()) return;
    this.Ye = sentAt;
    this.k = Math.max(this.k, sentAt + this.Ce);
    this.Ft(this.ee && now() >= this.k);
    this.O();
  }
  /** The servers have welcomed this peer. What it holds may have been taken meanwhile, so it asks at once. */
  Tt(helloSentAt, grace = this.grace) {
    this.grace = grace;
    if (!this.ee || !this.te.size) this.et(helloSentAt);
    this.Rs();
    this.O();
  }
  Ct() {
    this.k = Math.min(this.k, now() + this.grace);
    this.O();
  }
  /** Ends the lease now, because this client is no longer the peer that had it. With `forGood` it is never renewed. */
  end(forGood = false) {
    var _a;
    this[_a = "E"] || (this[_a] = forGood);
    this.k = 0;
    this.Ft(true);
    this.O();
  }
  /** Frames arrive on time even where timers do not. */
  Lt() {
    if (now() >= this.Te) this.O();
  }
  O() {
    clearTimeout(this.p);
    this.Te = Infinity;
    if (this.E || !this.te.size) return;
    const time = now();
    if (this.se) this.Ft(true);
    else if (time >= this.k) this.k = time + Math.min(2e3, this.Ce);
    const askAt = () => Math.max(this.Wt, this.Ye) + this.Ce / 3;
    if (time >= askAt()) this.Rs();
    this.Te = Math.min(this.ee ? Infinity : this.k, askAt() > time ? askAt() : Infinity);
    clearTimeout(this.p);
    if (this.Te < Infinity && !this.E) this.p = setTimeout(() => this.O(), this.Te - time);
  }
  Rs() {
    if (this.n.status !== "connected" || !this.te.size) return;
    const sentAt = this.Wt = now();
    for (const probe2 of this.te.values()) {
      this.ge(probe2.z, { once: true }).then(
        (valid) => {
          if (!valid) probe2.Vn?.();
          this.et(sentAt);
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
  async ge(body, options, unreadable) {
    try {
      const ok = await this.n.request(body, options);
      return !("valid" in ok) || ok.valid;
    } catch (e) {
      if (e.code !== "forbidden" || body.do !== "validate") throw e;
    }
    unreadable?.();
    try {
      return !!await this.n.request({ ...body, do: "renew" }, options);
    } catch (e) {
      if (e.code !== "not_holder") throw e;
      return false;
    }
  }
  Ft(lapsed) {
    if (lapsed === this.ee) return;
    this.ee = lapsed;
    this.P();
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
    this.F = /* @__PURE__ */ new Map();
    /** The topics whose lists may lack older messages. */
    this.H = /* @__PURE__ */ new Map();
    /**
     * Orders places by the creation of their entries. A snapshot does not tell the order within one revision, so there
     * the name decides, for everybody. Places without an entry come last, and keep their order.
     */
    this.Ms = (a, b) => {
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
    for (const m of page.messages ?? []) getOrMake(this.F, m.topic, () => []).push(keptMessage(m));
    for (const l of page.locks) {
      this.locks.set(`${l.store}\0${l.key}`, {
        holders: l.holders,
        waiting: l.queue.length,
        next: l.queue.slice(0, 10).map((w) => w.owner)
      });
    }
  }
  /** Notes which topics of a complete snapshot the servers may have cut to their last messages. */
  zn(last2) {
    for (const [topic, list] of this.F) if (list.length === last2) this.H.set(topic, { before: list[0].id });
  }
  Nt(e) {
    const at = "key" in e ? `${e.store}\0${e.key}` : "";
    switch (e.type) {
      case "put":
        return this.Bn(at, e);
      case "message":
        return void (e.id && this.F.set(e.topic, [...this.tt(e.topic), keptMessage(e)]));
      case "message_deleted":
        this.H.get(e.topic)?.Dt?.add(e.id);
        return void this.F.set(e.topic, this.tt(e.topic).filter((m) => m.id !== e.id));
      case "delete":
        return void this.entries.delete(at);
      case "lock":
        return this.Un(at, e);
      case "session":
        this.F.clear();
        this.H.clear();
        return void (this.session = e.state === "started" ? e.session : null);
      case "peer":
        if (e.state === "left") this.peers.delete(e.peer.peer);
        else this.peers.set(e.peer.peer, e.peer);
    }
  }
  /** Listeners get the same event afterwards, so they always see the whole value. */
  Bn(at, e) {
    if (e.delta) {
      e.value = patched(this.entries.get(at).value, e.delta);
      delete e.delta;
    }
    this.entries.set(at, e);
  }
  tt(topic) {
    return this.F.get(topic) ?? none;
  }
  Un(at, e) {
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
    this.R = own;
    this.name = name;
    this.value = copy(own, name);
    this._ = copy(own, name);
  }
  /** The function is over: what it has changed counts, and what it still holds is cut off. */
  q() {
    const own = copy(this.R, this.name);
    const changed = !equal(own, this._);
    if (changed && !equal(this.value, this._)) {
      throw badRequest(`${this.name} was changed both in the draft and outside`);
    }
    this.value = changed ? own : copy(this.value, this.name);
    this.R = this._ = 0;
  }
};
var roundedReads = /* @__PURE__ */ new Set();
var inexactError = () => badRequest("a number with more digits than JavaScript can hold cannot be changed or copied; edit in place, or use set");
function checkRead(holder, member) {
  const value = holder[member];
  if (exactNumber(holder, member) || isInexact(value)) {
    if (Array.isArray(value) || Math.abs(value) >= 2 ** 53) throw inexactError();
    roundedReads.add(value);
  }
}
function refuseMoved(value, old) {
  if (value === old) return;
  if (roundedReads.has(value)) throw inexactError();
  if (isContainer(value)) for (const [k, v] of Object.entries(value)) refuseMoved(v, old?.[k]);
}
var Draft = class _Draft {
  constructor(base) {
    this.h = base;
    /** What was assigned; `undefined` if the member was deleted. */
    this.i = /* @__PURE__ */ new Map();
    this.read = /* @__PURE__ */ new Set();
    /** The members that the function has found absent. */
    this.st = /* @__PURE__ */ new Set();
    this.ne = /* @__PURE__ */ new Map();
    this.zt = /* @__PURE__ */ new Map();
    /** The function depends on every member, so the whole value is the condition. */
    this.$s = false;
    this.Vt = new Proxy(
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
    if (this.i.has(k)) return this.i.get(k)?.value;
    if (!has(this.h, k)) {
      if (!onlyOwn && k in Object.prototype) return Object.prototype[k];
      this.st.add(k);
      return void 0;
    }
    const v = this.h[k];
    if (isObject(v)) return getOrMake(this.ne, k, () => new _Draft(v)).Vt;
    checkRead(this.h, k);
    this.read.add(k);
    return Array.isArray(v) ? getOrMake(this.zt, k, () => new Assigned(v, k)).value : v;
  }
  set(k, v) {
    if (typeof k === "symbol") throw badRequest("a key cannot be a symbol");
    if (v === void 0) return this.delete(k);
    this.i.set(k, new Assigned(v, k));
    return true;
  }
  delete(k) {
    if (typeof k === "symbol") return true;
    if (has(this.h, k)) this.i.set(k, void 0);
    else {
      this.i.delete(k);
      this.st.add(k);
    }
    return true;
  }
  keys() {
    this.$s = true;
    const all = /* @__PURE__ */ new Set([...Object.keys(this.h), ...this.i.keys()]);
    return [...all].filter((k) => !this.i.has(k) || this.i.get(k));
  }
  /** Returns the members that were written, and those of arrays that were changed in place. */
  Bt() {
    const all = new Map([...this.i].map(([k, v]) => [k, v?.value]));
    for (const [k, { value }] of this.zt) if (!all.has(k) && !equal(value, this.h[k])) all.set(k, value);
    return all;
  }
  /** The function is over: see `Assigned`. */
  q() {
    for (const part of [this.ne, this.zt, this.i]) part.forEach((v) => v?.q());
  }
  get P() {
    return this.Bt().size > 0 || [...this.ne].some(([k, d]) => !this.i.has(k) && d.P);
  }
  /** Returns the value as it is with the changes. Parts without changes keep their reference. */
  value() {
    if (!this.P) return this.h;
    const result = { ...this.h };
    for (const [k, d] of this.ne) put(result, k, d.value());
    for (const [k, v] of this.Bt()) {
      if (v === void 0) delete result[k];
      else put(result, k, copy(v));
    }
    return result;
  }
  /**
   * Refuses a replacement for this object, or for one inside it, that repeats a rounded number which was read. Nobody
   * can tell whether `{ ...o, stock: 10 }` has copied a stock that reads as 10, or means exactly 10.
   */
  qs(value) {
    for (const k of this.read) if (exactNumber(this.h, k) && value?.[k] === this.h[k]) throw inexactError();
    for (const [k, d] of this.ne) d.qs(value?.[k] ?? this.i.get(k)?.value);
  }
  /** Adds the tests of what was read, and the writes. `path` is a JSON pointer to this object. */
  As(patch, path, tested = false) {
    const test = (path2, value) => {
      if (tested) return;
      if (isInexact(value))
        patch.re = true;
      else patch.tests.push({ op: "test", path: path2, value });
    };
    if (this.$s || this.st.size > patch.Ks) {
      if (path) test(path, this.h);
      else patch.re = true;
      tested = true;
    }
    for (const k of tested ? [] : this.st) {
      patch.Ks--;
      patch.tests.push({ op: "absent", path: pointer(path, k) });
    }
    for (const k of this.read) test(pointer(path, k), unround(this.h, k));
    for (const [k, d] of this.ne) {
      const { length } = patch.writes;
      const size = () => patch.tests.length + patch.writes.length + Number(patch.re);
      const before2 = size();
      d.As(patch, pointer(path, k), tested);
      if (size() === before2) test(pointer(path, k), this.h[k]);
      if (this.i.has(k)) patch.writes.length = length;
    }
    for (const [k, v] of this.Bt()) {
      const at = pointer(path, k);
      patch.writes.push({ op: v === void 0 ? "remove" : "add", path: at, value: v });
    }
  }
};
var pointer = (path, k) => `${path}/${k.replace(/~/g, "~0").replace(/\//g, "~1")}`;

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

// src/ttl.ts
var warned = false;
function warnOfShortTtl(ttl) {
  if (warned || !(ttl > 0 && ttl < 1e3)) return;
  warned = true;
  console.warn(`conclave: ttl counts milliseconds; for ${ttl} seconds write ${ttl * 1e3}`);
}

// src/key-draft.ts
var keyExists = (key) => new ConclaveError("conflict", `the key ${key} exists`, "never", { key, exists: true });
var testLength = 40;
var KeyDraft = class {
  constructor(place, entry, absent) {
    this.c = place;
    this.entry = entry;
    this.absent = absent;
    this.options = {};
    this.read = false;
    /** A function has read the key through the room, not through its draft. */
    this.Ee = false;
    /** A function depends on the entry being there, whatever its value. */
    this.nt = false;
    /** The atomic operations of the running function. They apply after all other writes of the transaction. */
    this.ie = [];
    /** A function has assumed the outcome of an earlier one. The result can be shown, but not sent. */
    this._e = false;
  }
  /** The value before the transaction. */
  get Ls() {
    return this.entry ? this.entry.value : this.absent;
  }
  /** Notes an atomic operation, and returns it as it is sent. */
  Is(own) {
    const op = { initial: initialFor(own, this.absent), ...own, ...this.c, fence: this.fence };
    this.ie.push(op);
    return op;
  }
  /** Call this before any use of the key that is not an atomic operation. */
  N() {
    if (this.ie.length) throw badRequest(`${this.c.key} cannot be used after an atomic operation on it`);
    if (!this.oe) return;
    const { value } = this.oe;
    this.oe = void 0;
    this._e = true;
    if (value !== void 0) this.assign(value);
  }
  get() {
    var _a;
    this.N();
    if (this.i === "deleted" && this.rt === "deleted" && this.absent !== void 0) {
      this.i = this.rt = this.entry = this.A = void 0;
      this._e = true;
    }
    const { entry, Ls: old } = this;
    if (!this.i) {
      if (entry && isObject(old)) return (this[_a = "A"] ?? (this[_a] = new Draft(old))).Vt;
      this.read = true;
      if (entry) checkRead(entry, "value");
      if (old !== void 0) this.value ?? (this.value = new Assigned(old, this.c.key));
    }
    return this.value?.value;
  }
  /** Reports whether the key exists. If so, the servers must confirm it, since the local copy may be behind. */
  Jn() {
    this.N();
    if (this.entry && !this.i) this.nt = true;
    return this.exists;
  }
  set(value, options) {
    this.N();
    if (options.absent) {
      if (this.exists) throw keyExists(this.c.key);
      this.read = true;
    }
    this.i = "set";
    this.value = new Assigned(value, this.c.key);
    this.options = options;
  }
  /** Writes another value. An entry that exists keeps its time to live and its binding. */
  assign(value, dependOnAll = false) {
    this.N();
    this.read || (this.read = dependOnAll);
    if (this.i !== "set") this.i = this.entry && this.i !== "deleted" ? "changed" : "set";
    this.value = new Assigned(value, this.c.key);
  }
  delete(dependOnAll = false) {
    this.N();
    this.read || (this.read = dependOnAll);
    this.i = "deleted";
    this.value = void 0;
  }
  /** The function is over: see `Assigned`. With `hasOperations`, it has also made operations that are never merged. */
  q(hasOperations, before2 = this.absent) {
    var _a;
    this[_a = "_e"] || (this[_a] = hasOperations && !this.entry && this.rt === "set");
    this.rt = this.i;
    this.A?.q();
    this.value?.q();
    if (roundedReads.size) {
      refuseMoved(this.Ws(), before2);
      if (!this._e) this.A?.qs(this.value?.value);
      for (const op of this.ie) refuseMoved([op.by, op.value, op.values]);
    }
    if (this.ie.length || roundedReads.size) this.oe = { value: this.K() };
    this.ie = [];
  }
  get exists() {
    return this.K() !== void 0;
  }
  /** Reports whether the entry is bound to a peer. The transaction depends on the answer. */
  Ut(peer, self = peer) {
    this.N();
    this.read = true;
    const bound = this.i === "set" ? this.options.bind : this.entry?.bound_to;
    return !!peer && this.exists && peer === (bound === true ? self : bound);
  }
  /** Reports whether a function has changed the value itself, and not written another. */
  get Fs() {
    if (this.i) return false;
    return this.A ? this.A.P : !!this.value && !equal(this.value.value, this.Ls);
  }
  /** A copy of the value as everybody will see it, or `undefined` if there is no entry. */
  K() {
    let value = this.oe ? this.oe.value : this.Ws();
    for (const op of this.ie) {
      const next = predict(op, value === void 0 ? op.initial : value);
      if (next !== void 0) value = next;
    }
    return value;
  }
  /** The value before the atomic operations. */
  Ws() {
    if (this.A && !this.i) return this.A.value();
    const value = this.i || this.Fs ? this.value?.value : this.entry?.value;
    return value && copy(value);
  }
  /** Adds the operation of this key to `then`, or to `ifs` if the functions have only read it. */
  Jt(ifs, then, peeks, absentLeft) {
    const { entry, A: draft, options, fence, i: written, Fs: changedInPlace } = this;
    const value = this.value?.value;
    const unchanged = !entry ? { absent: true } : entry.rev ? { rev: entry.rev } : { value: entry.value };
    const patch = { tests: [], writes: [], re: this.read || this.Ee, Ks: absentLeft };
    draft?.As(patch, "", patch.re);
    if (!written && !changedInPlace) {
      const { tests, re: dependsOnRevision } = patch;
      const fits = tests.length && JSON.stringify([ifs, tests]).length < testLength * absentLeft;
      if (fits && !dependsOnRevision) ifs.push({ ...this.c, tests });
      else if (this.read || draft) ifs.push({ ...this.c, ...unchanged });
      else if (this.nt && !this.Ee) ifs.push({ ...this.c, exists: true });
      else if (this.Ee) (this.nt ? ifs : peeks).push({ ...this.c, ...unchanged });
      return;
    }
    if (this.nt) ifs.push({ ...this.c, exists: true });
    const patches = !written && draft;
    const depends = patch.re || !patches && patch.tests.length;
    const rest = { ...this.c, if: depends ? unchanged : void 0, fence };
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
    this.h = base;
    this.keys = /* @__PURE__ */ new Map();
    /** The keys that were used by the last function. */
    this.D = /* @__PURE__ */ new Set();
    this.others = [];
    /** The prefixes that the functions have listed, each with the condition that nothing under it has changed. */
    this.it = /* @__PURE__ */ new Map();
    /** The prefixes that the functions have deleted, each with its operation. */
    this.ot = /* @__PURE__ */ new Map();
    /** The values that the touched keys had before the last function. */
    this._ = /* @__PURE__ */ new Map();
    /** The greatest key that this transaction creates, by store. */
    this.Hn = /* @__PURE__ */ new Map();
    /**
     * Lists would not show the keys in the order in which the functions have created them: entries of one revision are
     * ordered by name, and an entry that is deleted and set again in one revision keeps its place.
     */
    this.Ns = false;
    /** How many keys were read through the room, for which `encode` had no condition left. */
    this.Ds = 0;
  }
  key(at, fence) {
    const id = placeId(at);
    if (!this.D.has(id)) this._.set(id, this.ht(at));
    this.D.add(id);
    const k = getOrMake(this.keys, id, () => new KeyDraft(at, this.h.entry(at), this.h.absent(at)));
    k.fence = fence ?? k.fence;
    return k;
  }
  /** The value of a key without the writes of the running function, or `undefined` if there is no entry. */
  ht(at) {
    const id = placeId(at);
    return this.D.has(id) ? this._.get(id) : this.Vs(at);
  }
  /** The value of a key with all writes so far, or `undefined` if there is no entry. */
  Vs(at) {
    const key = this.keys.get(placeId(at));
    return key ? key.K() : this.h.entry(at)?.value;
  }
  /** Returns `valueBefore`, and makes the transaction depend on it. */
  zs(at) {
    const key = this.key(at);
    key.N();
    key.Ee = true;
    return freeze(this.ht(at));
  }
  /** Makes the transaction depend on all keys that begin with `at.key`, and on there being no others. */
  Gn(at) {
    for (const [id, k] of this.keys) if (id.startsWith(placeId(at))) k.N();
    const entries = this.h.ct(at);
    const max_rev = entries.reduce((max, e) => Math.max(max, e.rev), 0);
    this.it.set(placeId(at), { store: at.store, prefix: at.key, count: entries.length, max_rev });
  }
  /** Deletes all keys that begin with `at.key`. `held` has the fences of this peer's locks, by place. */
  clear(at, held) {
    const { store: store2, key: prefix } = at;
    const start = placeId(at);
    for (const { key } of this.h.ct(at)) this.key({ store: store2, key });
    for (const [id, k] of this.keys) if (id.startsWith(start)) this.key(k.c).delete();
    const fences = [...held].filter(([id]) => id.startsWith(start)).map(([id, n]) => [id.slice(store2.length + 1), n]);
    this.ot.set(start, { do: "delete", store: store2, prefix, fences: fences[0] && Object.fromEntries(fences) });
  }
  /** Runs a function of the app. What it still holds afterwards changes nothing any more. */
  ae(call) {
    this.D.clear();
    this._.clear();
    roundedReads.clear();
    _Transaction.S = true;
    try {
      const { length } = this.others;
      const result = call(this);
      for (const id of this.D) this.keys.get(id).q(this.others.length > length, this._.get(id));
      this.Qn();
      return result;
    } finally {
      _Transaction.S = false;
    }
  }
  Qn() {
    var _a;
    const { Hn: created } = this;
    const made = [...this.D].filter((id) => this._.get(id) === void 0).map((id) => this.keys.get(id));
    const keys = made.filter((k) => k.exists);
    this[_a = "Ns"] || (this[_a] = keys.some((k) => k.entry || k.c.key < (created.get(k.c.store) ?? "")));
    for (const { c: place } of keys) if (place.key > (created.get(place.store) ?? "")) created.set(place.store, place.key);
  }
  /** Adds an operation that follows the drafts' writes: an atomic one, a message, or the release of a lock. */
  add(op) {
    this.others.push(op);
  }
  /** A function needs the outcome of an earlier one, so they cannot be sent together. */
  get Bs() {
    return [...this.keys.values()].some((k) => k._e);
  }
  /** The state after this transaction, if it is applied. Its revision is not known, so values are the conditions. */
  Xn() {
    const { h: base, keys } = this;
    return {
      absent: (at) => base.absent(at),
      features: base.features,
      // What this transaction writes has no revision yet, so a condition on a prefix holds only if it is empty.
      ct: (at) => base.ct(at).map((e) => ({ ...e, rev: 0 })),
      entry: (at) => {
        const key = keys.get(placeId(at));
        if (!key) return base.entry(at);
        const value = key.K();
        return value === void 0 ? void 0 : { value };
      }
    };
  }
  get size() {
    return this.keys.size + this.others.length + this.it.size + this.ot.size;
  }
  Jt() {
    const ifs = [...this.it.values()];
    const then = [...this.ot.values()];
    const peeks = [];
    for (const [id, k] of this.keys) {
      const isUnder = (prefixes) => [...prefixes.keys()].some((start) => id.startsWith(start));
      const [ownIfs, ownPeeks] = isUnder(this.it) ? [[], []] : [ifs, peeks];
      const ops = [];
      k.Jt(ownIfs, ops, ownPeeks, this.h.features?.includes("absent_fields") ? maxAbsentTests : 0);
      for (const op of ops) {
        if (isUnder(this.ot)) {
          if (op.if) ownIfs.push({ ...k.c, ...op.if });
          op.if = void 0;
          if (op.do === "delete") continue;
        }
        then.push(op);
      }
    }
    ifs.push(...peeks.splice(0, maxConditions - ifs.length));
    this.Ds = peeks.length;
    then.push(...this.others);
    return ifs.length ? { if: ifs, then } : { then };
  }
};
/** A function of the app runs. It may run again, so it must not write in any other way. */
_Transaction.S = false;
var Transaction = _Transaction;

// src/answer.ts
var Answer = class _Answer extends Promise {
  constructor() {
    super(...arguments);
    this.Us = false;
  }
  static get [Symbol.species]() {
    return Promise;
  }
  // biome-ignore lint/suspicious/noThenProperty: this is a promise
  then(ok, failed2) {
    this.Us = true;
    return super.then(ok, failed2);
  }
  /** Makes a promise from a function, and reports its error if nobody waits for it. */
  static of(start, report) {
    const answer = new _Answer(start);
    Promise.prototype.then.call(answer, void 0, (e) => {
      setTimeout(() => answer.Us || report(e));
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
    this.h = base;
    this.M = link;
    this.l = [];
    /** They end together, when the last answer is there. */
    this.lt = [];
    this.Re = false;
    this.G = false;
    /** So many calls are sent one by one, because one of them was refused. */
    this.he = 0;
    this.Me = 0;
    this.ut = 0;
    this.Js = [];
    this.d = new Transaction(base);
  }
  /** Reports whether a transaction has been sent and has no answer yet. */
  get Hs() {
    return this.G;
  }
  /** Reports whether any write has no answer yet. */
  get B() {
    return this.G || this.l.length > 0;
  }
  get f() {
    return this.lt.flatMap((f) => f.$e);
  }
  /** Returns the key with the unanswered writes, if one of them concerns it. */
  Gs(place) {
    return this.d.keys.get(place);
  }
  call(run, { deadline = 1e4, optimistic = true } = {}, traits) {
    return Answer.of(
      (resolve, reject) => {
        const refused = Transaction.S ? badRequest("the function that changes the state must not be async, or write elsewhere") : this.E;
        if (refused) return reject(refused);
        const call = {
          ...traits,
          ae: run,
          Qs: 0,
          optimistic,
          Q: false,
          k: performance.now() + deadline,
          resolve,
          reject
        };
        if (deadline < 2 ** 31) call.p = setTimeout(() => this.Ht(), deadline);
        if (!this.B) this.ut = 0;
        this.l.push(call);
        if (optimistic) this.Gt(call);
        if (!call.Q) this.le();
      },
      (e) => this.M.m(e)
    );
  }
  ae(tx, call) {
    for (const { de: loss } of call.g ?? []) if (loss) throw loss;
    this.S = tx;
    try {
      return tx.ae(call.ae);
    } finally {
      this.S = void 0;
    }
  }
  /** Shows one more call. Only the keys that it uses can have changed. */
  Gt(call) {
    try {
      this.ae(this.d, call);
    } catch (e) {
      this.j([call], e);
      return this.ue();
    }
    this.M.P(this.d.D);
  }
  /** Runs the unanswered writes again, because the state below them has changed. */
  ue() {
    const before2 = this.d;
    this.d = this.Xs([...this.f, ...this.l].filter((c) => c.optimistic)).qe;
    this.M.P(/* @__PURE__ */ new Set([...before2.keys.keys(), ...this.d.keys.keys()]));
  }
  /**
   * Runs calls in order, until there are enough operations, and leaves these in the list. If one throws, the others run
   * again without it. It is rejected, unless it has been sent: then it may be applied.
   */
  Xs(calls, enough = Infinity, base = this.h) {
    for (; ; ) {
      const tx = new Transaction(base);
      const results = [];
      const uses = [];
      try {
        const splits = enough < Infinity && this.ut < maxSplits;
        const mustSplit = () => splits && tx.Ns || enough < Infinity && tx.Bs;
        while (results.length < calls.length && tx.size < enough && !mustSplit()) {
          const before2 = tx.others.length;
          results.push(this.ae(tx, calls[results.length]));
          uses.push([...tx.D, ...tx.others.slice(before2)]);
        }
        calls.length = results.length;
        if (!mustSplit() || calls.length < 2) return { qe: tx, results, Ys: uses };
        this.ut++;
        calls.pop();
      } catch (e) {
        if (enough < Infinity && tx.Bs) {
          calls.length = results.length;
          continue;
        }
        const [bad] = calls.splice(results.length, 1);
        if (!this.f.includes(bad)) this.j([bad], e);
      }
    }
  }
  /** Sends what waits, if nothing is under way. */
  le() {
    if (!this.M.Qt() || !this.l.length) return;
    if (this.Re) return queueMicrotask(() => this.Xt(this.Re));
    if (this.G || this.ce) return;
    this.G = true;
    queueMicrotask(() => this.lt.length || this.Zs());
  }
  /**
   * While the page goes, writes are sent at once, each on the state that those before it will leave. They are requests
   * like all others. So a page that comes back sends them again under their ids, and they are applied once.
   */
  Xt(on) {
    this.Re = on;
    while (on && this.M.Qt() && this.l.length) void this.Zs();
    this.ft();
    this.le();
  }
  async Zs() {
    const { lt: flights } = this;
    const base = flights[flights.length - 1]?.qe.Xn();
    let calls = this.l.slice(0, this.he > flights.length ? 1 : this.dt);
    const guards = calls[0]?.g;
    const otherAt = calls.findIndex((c) => c.g !== guards);
    if (otherAt > 0) calls.length = otherAt;
    const requestAt = calls.findIndex((c) => c.request);
    if (requestAt >= 0) calls.length = requestAt || 1;
    let body;
    let flight;
    for (; ; ) {
      flight = { $e: calls, ...this.Xs(calls, maxOperations, base) };
      body = flight.qe.Jt();
      const size = flight.qe.size + (guards?.length ?? 0);
      const isDivisible = !this.Re && 2 * body.then.length > calls.length;
      const fits = (isDivisible && this.M.qt?.() || maxBytes) / JSON.stringify(body).length;
      if (calls.length < 2 || size <= maxConditions && fits >= 1) break;
      calls = calls.slice(0, Math.max(1, calls.length * Math.min(fits, size > maxConditions ? 0.5 : 0.9)));
    }
    this.G = true;
    flight.en = body.then;
    flights.push(flight);
    const sent = new Set(calls);
    this.l = this.l.filter((c) => !sent.has(c));
    try {
      if (requestAt === 0) await calls[0].request();
      else if (body.then.length || body.if) {
        const hasRead = body.if;
        if (guards) body.if = [...guards.map(({ at, fence }) => ({ ...at, fence })), ...hasRead ?? []];
        const writesTooMuch = body.then.length > maxConditions;
        if (writesTooMuch || (body.if ?? []).length > maxConditions)
          throw badRequest(`a transaction can ${writesTooMuch ? "write" : "read"} at most ${maxConditions} keys`);
        const answer = await this.M.send({ do: "txn", ...body });
        if (answer.applied === false) {
          throw guards && !hasRead ? new ConclaveError("stale_fence", "the servers have refused the fence of the lock") : new ConclaveError("conflict", "others have changed what this write depends on");
        }
        for (const [i, c] of calls.entries())
          if (c.Ae)
            flight.results[i] = answer.results[body.then.indexOf(flight.Ys[i][1])]?.value;
        if (flight.qe.Ds)
          this.M.m(badRequest("a write was applied, but has read too many keys to check all: use tx.entries"));
      }
    } catch (e) {
      flight.error = e;
    }
    flight.Yt = true;
    if (flights.every((f) => f.Yt)) this.Yn();
  }
  /** Ends the transactions under way: what the servers have said before is applied first. */
  Yn() {
    const flights = this.lt.splice(0);
    if (flights.some((f) => !f.error)) this.dt = void 0;
    for (const { $e: calls, results } of flights.filter((f) => !f.error)) {
      this.Me = 0;
      this.he = Math.max(0, this.he - 1);
      for (const [i, c] of calls.entries()) this.q(c, () => c.resolve(results[i]));
    }
    let overtaken = false;
    for (const flight of flights.reverse()) {
      const { $e: calls, error } = flight;
      if (error && overtaken) this.j(calls, error);
      else if (error) this.be(flight, error);
      overtaken || (overtaken = !error || error.retry === "unknown" || error.code === "unknown_outcome");
    }
    this.G = false;
    this.M.Yt();
    if (this.l.some((c) => c.tn)) this.Ht();
    this.le();
    this.ft();
  }
  be(flight, e) {
    const open = flight.$e.filter((c) => !c.Q);
    const isFinal = isAtomicRefusal(flight, e);
    const isStale = e.code === "conflict" && !isHiddenConflict(e) && !isFinal;
    if (isStale || e.retry === "safe" || e.code === "wrong_type" && !isFinal && this.Me < 3) {
      this.l.unshift(...open);
      this.Me++;
      if (isStale) {
        for (const c of open) if (!c.sn && !c.Ae) c.Qs++;
        for (const c of this.l) c.tn = true;
        const atomics = open.findIndex((c) => !c.Ae);
        if (atomics > 0) this.dt = atomics;
      }
      const wait = e.retry === "safe" ? Number(e.details.retry_after_ms ?? 50) : 0;
      const more = this.Me > 3 || wait ? Math.random() * Math.min(1e3, 5 * 2 ** this.Me) : 0;
      if (!(wait + more)) return;
      clearTimeout(this.ce);
      this.ce = setTimeout(() => {
        this.ce = void 0;
        this.le();
      }, wait + more);
    } else if (open.length > 1 && e.retry === "never" && e.code !== "session_ended" && e.code !== "unknown_outcome") {
      this.l.unshift(...open);
      const bad = condemned(flight, e).filter((c) => !c.Q);
      if (bad.length) this.dt = Math.min(open.length - bad.length, waryCompany) || void 0;
      else this.he = open.length;
      this.ut = maxSplits;
      this.j(bad, e);
    } else {
      this.he = Math.max(0, this.he - 1);
      this.j(open, e);
    }
  }
  q(call, how) {
    if (call.Q) return;
    call.Q = true;
    clearTimeout(call.p);
    how();
  }
  j(calls, e) {
    for (const c of calls) this.q(c, () => c.reject(e));
    this.l = this.l.filter((c) => !c.Q);
    this.ft();
  }
  /** Rejects the calls whose time is over, all at once: without a connection, many can wait. */
  Ht() {
    const due = (c) => performance.now() + 5 >= c.k;
    const isHealthy = this.M.Qt();
    const isGivenUp = (c) => {
      const left = c.k + overtime - performance.now();
      if (c.Q || !c.tn || !isHealthy || left <= 5) return true;
      clearTimeout(c.p);
      c.p = setTimeout(() => this.Ht(), left);
      return false;
    };
    this.j(
      this.f.filter(due).filter(isGivenUp),
      new ConclaveError("unknown_outcome", "no server has responded in time; the write may be applied", "unknown")
    );
    const waiting = this.l.filter(due);
    if (!waiting.length) return;
    this.j(
      waiting.filter((c) => c.Qs > (isHealthy ? 0 : 3)),
      new ConclaveError(
        "conflict",
        "others keep changing what it reads; use an atomic operation such as add, or a lock, whose queue is fair",
        "safe"
      )
    );
    this.j(waiting, unavailable("no server has applied the write in time"));
    this.ue();
  }
  /** Rejects the writes that were not sent. */
  y(e) {
    this.j(this.l, e);
    this.ue();
  }
  /** Rejects everything that has no answer, also in the future. */
  end(e) {
    this.E = e;
    clearTimeout(this.ce);
    this.ce = void 0;
    this.j(this.f, e.code === "session_ended" ? e : mayBeApplied(e));
    this.j(this.l, e);
    this.ue();
  }
  /** Resolves when nothing waits for an answer any more, or, while the page goes, when everything is sent. */
  Zn() {
    return new Promise((done) => {
      this.Js.push(done);
      this.ft();
    });
  }
  ft() {
    if ((this.Re || !this.G) && !this.l.length) this.Js.splice(0).forEach((done) => done());
  }
};
var isAtomicRefusal = ({ en: operations }, { code, details }) => /^(conflict|wrong_type)$/.test(code) && /^(add|append|remove|update)$/.test(operations?.[details.index]?.do);
function condemned(flight, e) {
  const { $e: calls, Ys: uses, en: operations } = flight;
  const { code, details } = e;
  const op = operations?.[details.index];
  if (isAtomicRefusal(flight, e)) {
    const first = uses.findIndex((used) => used.includes(op));
    let end = first + 1;
    while (calls[first].Ae && calls[end]?.Ae && equal(uses[end], uses[first])) end++;
    return calls.slice(first, end);
  }
  const isOfOneWrite = code === "limit_exceeded" ? /^((value|message|session)_bytes|keys_per_store)$/.test(details.limit) : (
    // The servers may judge a policy's `while` and `exists` without the writes before it.
    /^(forbidden|locked|stale_fence|bad_request)$/.test(code) && !/^(condition|exists)$/.test(details.reason)
  );
  if (!op || !isOfOneWrite) return [];
  const place = placeId(op);
  const users = calls.filter((_, i) => uses[i].some((used) => used === op || used === place));
  return users.length < 2 ? users : users.filter((c) => code === "locked" && c.sn);
}

// src/core.ts
var Core = class extends Emitter {
  constructor(options, watch, absent) {
    super();
    this.watch = watch;
    this.absent = absent;
    this.t = new Replica();
    /** The fences of the locks that are held, by place. */
    this.fences = /* @__PURE__ */ new Map();
    /** Counts the changes of each store, so that lists of it can be kept until the next one. */
    this.pt = /* @__PURE__ */ new Map();
    /** The node that serves this client. */
    this.node = "";
    this.features = [];
    /** Counts the changes of the peers, like `versions`. */
    this.mt = 0;
    /** What the unanswered writes show. */
    this.d = /* @__PURE__ */ new Map();
    /** Places that have changed in this update, with the value and the entry that were published before. */
    this.Ke = /* @__PURE__ */ new Map();
    this.rn = 0;
    /** Frames that wait for the answer of the transaction under way. */
    this.Le = [];
    this.yt = false;
    /** Reports whether the last page of the snapshot has arrived. */
    this.V = false;
    this.detail = {};
    this.r = new Writer(this, {
      qt: () => this.n.w.qt(),
      send: async (body) => {
        try {
          const sentAt = now();
          const ok = await this.n.request(body);
          this.u.et(sentAt);
          return ok;
        } catch (e) {
          const lists = body.if?.some((condition) => "prefix" in condition);
          if (/\.(initial|path|min|max|max_length)$/.test(e.details?.field))
            throw this.gt(e, "bounds");
          throw lists ? this.gt(e, "prefix_conditions") : e;
        } finally {
          if (!this.V) {
            await new Promise((done) => {
              const stop = this.s("complete", () => done(stop()));
            });
          }
        }
      },
      Qt: () => this.n?.status === "connected" && this.V,
      m: (e) => this.m(e),
      P: (places) => this.update(() => {
        for (const p of places) this.Gt(p);
      }),
      Yt: () => this.update(() => {
        this.yt = false;
        this.on();
        this.r.ue();
      })
    });
    this.n = new Connection(options, this);
    this.u = new Lease(
      this.n,
      () => this.a("lease"),
      () => this.t.peers.get(this.self)?.state === "detached"
    );
  }
  // The state
  entry(at) {
    return this.t.entries.get(placeId(at));
  }
  ct({ store: store2, key }) {
    return [...this.t.entries.values()].filter((e) => e.store === store2 && e.key.startsWith(key));
  }
  /** The value that the app sees: the servers' state with the unanswered writes. */
  value(place) {
    return this.d.has(place) ? this.d.get(place) : this.t.entries.get(place)?.value;
  }
  /** Reports whether a peer is somebody else. The peer of a tab that this person has closed is not. */
  an(peer) {
    const self = this.t.peers.get(this.self);
    return peer?.peer !== this.self && !(peer?.state === "detached" && isSamePerson(self, peer));
  }
  Gt(place) {
    this.es(place);
    const written = this.r.Gs(place);
    if (written) this.d.set(place, written.K());
    else this.d.delete(place);
  }
  /** Notes the published value of a place, before it changes. */
  es(place) {
    if (!this.Ke.has(place)) this.Ke.set(place, [this.value(place), this.t.entries.get(place)]);
    this.hn(place);
  }
  hn(place) {
    const store2 = storeOf(place);
    this.pt.set(store2, (this.pt.get(store2) ?? 0) + 1);
  }
  /** Runs changes of the state, and tells the listeners once, when the outermost one is over. */
  update(change) {
    this.rn++;
    try {
      change();
    } finally {
      if (!--this.rn) this.er();
    }
  }
  er() {
    const changed = [];
    const rewritten = /* @__PURE__ */ new Set();
    for (const [place, [old, entry]] of this.Ke) {
      const fresh = this.value(place);
      const value = reuse(old, fresh);
      if (value !== fresh) {
        if (this.d.has(place)) this.d.set(place, value);
        else this.t.entries.get(place).value = value;
      }
      freeze(value);
      if (value !== old) changed.push(place);
      else if (entry?.rev !== this.t.entries.get(place)?.rev) rewritten.add(storeOf(place));
      this.hn(place);
    }
    const touched = [...this.Ke.keys()];
    this.Ke.clear();
    const stores = new Set(changed.map(storeOf));
    for (const p of changed) this.a(`key ${p}`);
    for (const p of touched) this.a(`entry ${p}`);
    for (const s of stores) this.a(`store ${s}`);
    for (const s of rewritten) if (!stores.has(s)) this.a(`metadata ${s}`);
  }
  /** Waits for something that only comes with a connection. */
  cn(what) {
    if (this.n.status !== "connected") return Promise.resolve();
    let stop;
    const disconnected = new Promise((done) => stop = this.s("status", done));
    return Promise.race([what, disconnected]).then(stop);
  }
  /** A node that lacks a feature refuses its requests as malformed. Returns an error that names the real cause. */
  gt(e, feature) {
    return e.code === "bad_request" && !this.features.includes(feature) ? this.vt(feature) : e;
  }
  /** The error for a feature that the node lacks. */
  vt(feature) {
    return badRequest(`node ${this.node} is too old for ${feature}; upgrade the cluster`);
  }
  m(e) {
    if (this.je.has("error")) this.a("error", e);
    else console.error(e);
  }
  // What the connection tells
  rev() {
    return this.V ? this.Zt : void 0;
  }
  Kn(ok, anew) {
    const before2 = this.self;
    this.self = ok.peer;
    this.node = ok.node;
    this.features = ok.features ?? [];
    this.nn = ok.ignored?.includes("kept_last") ? void 0 : this.watch.fe.messages;
    this.mt++;
    if (!ok.options?.includes("peer_count")) this.peerCount = void 0;
    if (ok.peer && ok.ignored?.includes("keep")) this.m(this.vt("kept_messages"));
    if (ok.peer && ok.ignored?.some((member) => /^(lasting|grace_ms|linger_ms)$/.test(member)))
      this.m(this.vt("lasting, grace and linger"));
    if (anew && before2) {
      this.detail.newPeer = true;
      this.a("locks lost");
    }
    if (!ok.stream_resumed) {
      this.V = false;
      this.Le.push({ reset: "reconnected" });
    }
    this.yt = this.r.Hs;
    this.u.Tt(this.n.xe, ok.grace_ms);
  }
  Lt() {
    this.u.Lt();
  }
  Ln(e) {
    this.detail.newSession = true;
    this.u.end();
    this.r.y(e);
    this.V = false;
    this.Le = [];
    this.yt = false;
  }
  status(status, error) {
    if (status === "closed" || !this.n.resume?.peer) this.u.end(status === "closed");
    else if (status === "reconnecting") this.u.Ct();
    if (status === "closed") this.r.end(error ?? roomLeft);
    const { detail } = this;
    if (status !== "connecting") this.detail = {};
    this.a("status", status, { ...detail, ...error && { error } });
    this.r.le();
  }
  $n(frame) {
    if (frame.tally) return this.a("tally", frame);
    if (frame.peer_count !== void 0) {
      if (frame.peer_count === null && this.peerCount !== null)
        this.m(new ConclaveError("forbidden", "peerCount needs the right peers"));
      this.peerCount = frame.peer_count;
      return this.a("peers");
    }
    for (const e of frame.events ?? []) if (e.type === "lock") this.a("lock received", e);
    this.Le.push(frame);
    if (frame.reset) this.V = false;
    if (typeof frame.rev === "number" && !frame.more) {
      this.Zt = frame.rev;
      if (frame.snapshot) this.V = true;
    }
    this.update(() => this.on());
    if (frame.snapshot && this.V) {
      this.a("complete");
      this.r.le();
    }
  }
  /** The event of a write arrives just before its answer, and both are applied together. */
  tr(frame) {
    if (!this.r.Hs) return false;
    return this.yt || this.watch.ln || // somebody else's later write may stand for this client's
    !!frame.events?.some((e) => (e.type === "put" || e.type === "delete") && e.by?.peer === this.self);
  }
  on() {
    let frame;
    let below = false;
    while ((frame = this.Le[0]) && !this.tr(frame)) {
      this.Le.shift();
      below = this.Nt(frame) || below;
    }
    if (below) this.r.ue();
  }
  /** Applies a frame, and reports whether it has changed something below an unanswered write. */
  Nt(frame) {
    if (frame.reset) {
      this.snapshot = void 0;
    } else if (frame.snapshot) {
      const next = this.snapshot ?? (this.snapshot = new Replica());
      next.add(frame.snapshot);
      if (frame.more) return false;
      this.snapshot = void 0;
      for (const at of [...this.t.entries.keys(), ...next.entries.keys()]) this.es(at);
      this.t = next;
      next.zn(this.nn);
      this.mt++;
      this.a("replaced", frame.rev);
      this.a("peers");
      this.a("locks");
      this.a("snapshot");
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
        before2 = this.t.entries.get(at);
        this.es(at);
        below || (below = !!this.r.Gs(at));
      }
      if (e.type === "peer") this.mt++;
      this.t.Nt(e);
      return before2;
    });
    for (const [i, e] of events.entries()) {
      if (e.type === "message" && (!e.id || e.echo || !this.self || e.from.peer !== this.self)) this.message(e);
      if ("topic" in e && e.id) this.a(`kept ${e.topic}`);
      if (e.type === "session") this.a("session");
      if (e.type === "peer") this.a("peers", e.state);
      if (e.type === "lock") this.a("locks", e);
      if (e.type !== "message_deleted") this.a("event", e, entriesBefore[i]);
    }
    return below;
  }
  message(m) {
    const peer = m.from.peer && this.t.peers.get(m.from.peer);
    this.a(`message ${m.topic}`, m.data, {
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
    this.e = core;
    this.Ie = /* @__PURE__ */ new Map();
    this.pe = /* @__PURE__ */ new Map();
    core.s("locks lost", () => this.dn(notInRoom));
    core.s("lease", () => {
      const { status } = core.n;
      if (core.u.se) this.dn(status === "closed" || core.r.E ? notInRoom : unconfirmed);
    });
    core.s("lock received", (e) => {
      const held = this.pe.get(placeId(e));
      if (endsGrant(e) && held?.fence === e.fence) held.lose(`the lock was ${e.state}`);
    });
    core.s("replaced", (rev) => {
      for (const [place, held] of this.pe) {
        if (held.sr && held.fence <= rev && !this.un(place, held.fence)) held.lose(gone);
      }
      for (const place of core.t.locks.keys()) this.ts(place);
    });
    core.s("locks", (e) => e && this.ts(placeId(e)));
  }
  un(place, fence) {
    return !!this.e.t.locks.get(place)?.holders.some((h) => h.fence === fence);
  }
  dn(why) {
    for (const h of this.pe.values()) h.lose(why);
  }
  /** Releases a grant that nobody waits for: the wait was abandoned, or the page was loaded again. */
  ts(place) {
    const { t: replica, self } = this.e;
    const stray = !this.Ie.has(place) && replica.locks.get(place)?.holders.find((h) => h.owner === self);
    if (stray) void this.fn(place, this.release(place, stray.fence));
  }
  async fn(place, turn) {
    this.Ie.set(place, turn);
    await turn;
    if (this.Ie.get(place) === turn) this.Ie.delete(place);
  }
  release(place, fence, wasLost) {
    const [store2, key] = place.split("\0");
    return this.e.r.call((tx) => tx.add({ do: "release", store: store2, key, fence }), { deadline: Infinity }).catch((e) => void (e.code === "not_holder" && wasLost?.()));
  }
  /** With `lends`, all writes of the key through the room carry the fence, and a loss does not fail the call. */
  async pn(at, work, { wait = Infinity, signal }, lends) {
    const place = placeId(at);
    const begun = now();
    const before2 = this.Ie.get(place);
    let release;
    const turn = new Promise((done) => release = done);
    const turnOver = this.fn(
      place,
      (before2 ?? Promise.resolve()).then(() => turn)
    );
    const stop = new AbortController();
    const abort = () => stop.abort();
    const abortIn = (ms) => wait < longest2 ? setTimeout(abort, ms) : void 0;
    signal?.addEventListener("abort", abort);
    let timer = abortIn(wait);
    const aborted = new Promise((done) => stop.signal.addEventListener("abort", () => done()));
    const { n: connection, r: writer } = this.e;
    let grant;
    try {
      if (before2 && !signal?.aborted) {
        let queued = wait >= longest2 && !signal && connection.status !== "closed";
        if (queued) connection.we(() => queued && this.nr(at), suspiciousWait);
        await Promise.race([before2, aborted]);
        queued = false;
      }
      clearTimeout(timer);
      if (writer.B && !signal?.aborted) {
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
      void turnOver.then(() => this.ts(place));
      throw e;
    } finally {
      clearTimeout(timer);
      signal?.removeEventListener("abort", abort);
    }
    return this.Ze(at, grant, stop, work, release, lends);
  }
  /** JavaScript cannot tell whether the function that holds a lock awaits another call for it, or only came first. */
  nr(at) {
    if (!this.pe.has(placeId(at))) return;
    console.warn(`conclave: this room waits for its own lock ${JSON.stringify(at.key)}; locks are not reentrant`);
  }
  /** Asks for a lock. Returns `undefined` if the grant had already ended when it arrived. */
  async acquire(at, wait_ms, signal) {
    const { n: connection, u: lease } = this.e;
    const options = { gs: true, me: { signal, error: timeout } };
    let sentAt = now();
    let visible = true;
    let endedFence = 0;
    let probes;
    let aliveAt = sentAt;
    const { xe: helloSentAt } = connection;
    const probe2 = () => {
      const askedAt = now();
      if (connection.status !== "connected") return;
      connection.request({ do: "validate", ...at, fence: 1 }, { once: true }).then(
        () => aliveAt = askedAt,
        () => void 0
      );
    };
    const waiting = () => probes ?? (probes = setInterval(probe2, lease._s * 0.75));
    const stop = this.e.s("lock received", (e) => {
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
    const isOldWait = !!probes && (helloSentAt !== connection.xe || now() - sentAt > lease._s);
    let unsure = isOldWait || endedFence >= fence || !this.un(placeId(at), fence);
    while (unsure || !lease.Nn(sentAt)) {
      if (signal.aborted) throw timeout;
      sentAt = now();
      if (!await lease.ge({ do: "validate", ...at, fence }, options, () => visible = false)) return void 0;
      unsure = false;
    }
    lease.et(sentAt);
    return { fence, sr: visible };
  }
  /** Runs the work under a grant, and releases the lock when the work ends or the lock is lost. */
  async Ze(at, grant, stop, work, endTurn, lends) {
    const { e: core } = this;
    const { fence } = grant;
    const place = placeId(at);
    const guard = { at, fence };
    let released;
    const release = () => {
      this.pe.delete(place);
      core.u.y(place);
      return released ?? (released = this.release(place, fence, () => {
        var _a;
        return guard[_a = "de"] ?? (guard[_a] = new ConclaveError("stale_fence", gone));
      }));
    };
    const lose = (why) => {
      if (released) return;
      const reason = new ConclaveError("stale_fence", why);
      guard.de = reason;
      if (!("reason" in stop.signal)) Object.assign(stop.signal, { reason });
      stop.abort(reason);
      void release();
    };
    this.pe.set(place, { ...grant, lose });
    if (lends) core.fences.set(place, fence);
    core.u.Ze(place, { z: { do: "validate", ...at, fence }, Vn: () => lose(gone) });
    if (core.u.se) lose(unconfirmed);
    let result;
    try {
      if (stop.signal.aborted) throw stop.signal.reason;
      result = await work({ fence, signal: stop.signal }, guard);
      if (!lends && core.u.se) lose(unconfirmed);
    } catch (e) {
      throw !lends && guard.de || e;
    } finally {
      guard.rr = true;
      core.fences.delete(place);
      await core.cn(release().then(endTurn));
    }
    if (!lends && guard.de) throw guard.de;
    return result;
  }
};
var timeout = new ConclaveError("lock_timeout", "the wait for the lock is over");

// src/older.ts
async function loadOlder(core, topic, limit = core.watch.fe.messages) {
  var _a;
  const older = core.t.H.get(topic);
  if (older) await (older[_a = "mn"] ?? (older[_a] = loadPage(core, topic, older, limit)));
}
async function loadPage(core, topic, older, limit = 50) {
  const deleted = older.Dt = /* @__PURE__ */ new Set();
  const request = { do: "messages", topic, before: older.before, limit: Math.min(limit, 1e3) };
  const { messages, next } = await ask(core, request).catch((e) => {
    older.mn = older.Dt = void 0;
    throw e;
  });
  older.mn = older.Dt = void 0;
  const { t: replica } = core;
  if (replica.H.get(topic) !== older) return loadOlder(core, topic, limit);
  const page = messages.map(keptMessage).filter((m) => !deleted.has(m.id));
  replica.F.set(topic, [...page, ...replica.tt(topic)]);
  if (next) older.before = next;
  else replica.H.delete(topic);
  core.a(`kept ${topic}`);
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
  const { n: connection, r: writer } = core;
  if (typeof globalThis.document === "undefined" || !globalThis.addEventListener) return () => void 0;
  const joinedAs = { ...self };
  const save = () => {
    const { resume } = connection;
    const user = core.t.peers.get(core.self)?.user;
    if (resume?.peer) store(room, { resume, self, joinedAs, user }, !writer.E);
  };
  const hide = () => {
    writer.Xt(true);
    save();
  };
  const back = () => {
    writer.Xt(false);
    takeStored(room);
    connection.wake();
  };
  const seen = () => document.visibilityState === "visible" && connection.wake();
  const blocked = (e) => {
    if (e.effectiveDirective === "connect-src") connection.ws = false;
  };
  const stop = new AbortController();
  const { signal } = stop;
  addEventListener("pagehide", hide, { signal });
  addEventListener("pageshow", back, { signal });
  addEventListener("online", connection.wake, { signal });
  addEventListener("offline", connection.In, { signal });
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
    this.e = core;
    this.values = /* @__PURE__ */ new Map();
    this.$ = -Infinity;
    /** Who needs the own value: everybody, or only these peers. */
    this.We = [];
    /** The servers have refused the last value. The app is told once, since cursors move all the time. */
    this.bt = false;
    core.s(`message ${presenceTopic}`, (data, { peer }) => {
      if (!peer || !core.t.peers.has(peer)) return;
      this.values.set(peer, reuse(this.values.get(peer), data));
      this.P();
    });
    core.s("peers", () => {
      for (const peer of this.values.keys()) if (!core.t.peers.has(peer)) this.values.delete(peer);
      const { list } = this;
      const shown = this.d();
      if (list ? list.size !== shown.size || [...shown.keys()].some((p) => !list.has(p)) : shown.size) this.P();
    });
    core.s("status", (status) => status === "connected" ? this.send("all") : status === "closed" && this.me());
    core.s("snapshot", () => this.retry());
    core.s("event", (e) => {
      if (e.type !== "peer") return;
      if (e.peer.peer === core.self) this.retry();
      else if (/^(joined|attached)$/.test(e.state) && !core.features.includes("presence")) {
        if (core.t.peers.size <= 100) this.send([e.peer.peer]);
      }
    });
  }
  /** The values of the others, by peer. It is the same map until something changes. */
  get others() {
    return this.list ?? (this.list = this.d());
  }
  d() {
    return new Map([...this.values].filter(([peer]) => this.e.an(this.e.t.peers.get(peer))));
  }
  P() {
    this.list = void 0;
    this.e.a("presence");
  }
  set(value) {
    const own = copy(value, "presence");
    if (equal(own, this.R)) return;
    this.R = own;
    this.send("all");
  }
  retry() {
    if (this.bt) this.send("all");
  }
  send(to, pause = this.$ + interval - now()) {
    var _a;
    if (this.R === void 0 || this.e.n.status !== "connected") return;
    this.We = to === "all" || this.We === "all" ? "all" : [...this.We, ...to];
    this[_a = "p"] ?? (this[_a] = setTimeout(() => this.ve(), Math.max(0, pause)));
  }
  ve() {
    const { We: audience, e: core } = this;
    this.me();
    this.$ = now();
    const to = audience === "all" ? void 0 : { peers: audience };
    const body = { do: "send", topic: presenceTopic, data: this.R, to, ephemeral: true };
    core.n.request(body, { once: true }).then(
      () => this.bt = false,
      (e) => {
        var _a;
        if (e.retry === "safe") return this.send(audience, Number(e.details.retry_after_ms ?? 10 * interval));
        if (core.n.status !== "connected") return;
        if (e.code !== "forbidden" || !this.bt) core.m(e);
        this[_a = "bt"] || (this[_a] = e.code === "forbidden");
      }
    );
  }
  me() {
    clearTimeout(this.p);
    this.p = void 0;
    this.We = [];
  }
};

// src/claim.ts
var free = { mine: false, holder: void 0 };
var isUnreadable = (e) => isHiddenConflict(e) || e.code === "forbidden" && e.details.action === "read";
var Claim = class {
  /** @internal Use `room.claim`. */
  constructor(core, at, attempt) {
    this.e = core;
    this.at = at;
    this.o = attempt;
    this.ss = free;
    this.yn = false;
    /** Returns `mine` and `holder`. It is the same object until one of them changes. */
    this.getState = () => {
      const holder = this.gn(this.e.entry(this.at));
      const mine = !!holder?.peer && holder.peer === this.e.self;
      const now2 = mine && this.e.u.se ? free : { mine, holder };
      if (!equal(now2, this.ss)) this.ss = now2;
      return this.ss;
    };
    /**
     * Takes the claim if it is free, or if the same person has it in another page. Resolves to who has it: a lost race is
     * no error. `value` is stored under the key. Default: the token's user, or `true`.
     */
    this.take = (value) => this.o(async () => {
      const isEvent = typeof value?.preventDefault === "function";
      const own = value === void 0 || isEvent ? void 0 : copy(value, this.at.key);
      const taken = await this.C((key) => {
        const { self } = this;
        if (!self) throw badRequest("an observer cannot take a claim");
        const mine = key.Ut(self.peer);
        const holder = this.gn(key.entry);
        if (key.exists && !mine && !isSamePerson(this.self, holder)) return { mine, holder };
        if (own !== void 0) key.set(own, { bind: true });
        else if (!mine) key.set(key.exists ? key.K() : self.user ?? true, { bind: true });
        return { mine: true, holder: self };
      }).catch((e) => {
        if (!isUnreadable(e)) throw e;
        return this.mine ? this.getState() : { mine: false, holder: {} };
      });
      const lost = taken.mine && (this.e.u.se || taken.holder?.peer !== this.e.self);
      return lost ? this.getState() : taken;
    });
    /** Gives the claim back. Does nothing if this client does not have it. */
    this.release = () => this.o(
      () => this.C((key) => {
        if (key.Ut(this.e.self)) key.delete();
      }).catch((e) => {
        if (!isUnreadable(e)) throw e;
      })
    );
    /** Calls the listener soon, and when `mine` or `holder` changes. Returns a function that ends this. */
    this.subscribe = (listener) => {
      let told;
      const tell = () => {
        if (!stops.length) return;
        this.ir();
        if (told === this.getState()) return;
        told = this.getState();
        listener(told);
      };
      const stops = [`entry ${placeId(this.at)}`, "peers", "status", "lease"].map((topic) => this.e.s(topic, tell));
      queueMicrotask(tell);
      return () => {
        for (const stop of stops.splice(0)) stop();
      };
    };
    const name = `claim ${placeId(at)}`;
    const follow = () => {
      if (core.self && core.entry(at)?.bound_to === core.self) core.u.Ze(name, { z: { do: "locks", ...at } });
      else core.u.y(name);
    };
    core.s(`entry ${placeId(at)}`, follow);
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
  ir() {
    if (this.yn || !this.self) return;
    this.yn = true;
    const { mine, holder } = this;
    if (mine || holder?.state !== "detached" || !isSamePerson(this.self, holder)) return;
    void this.C((key) => key.Ut(holder.peer, this.e.self) && key.set(key.K(), { bind: true }));
  }
  /** The write is not shown before its answer: both people in a race would see that they have won. */
  C(run) {
    const fence = this.e.fences.get(placeId(this.at));
    return this.e.r.call((tx) => run(tx.key(this.at, fence)), { optimistic: false });
  }
  get self() {
    return this.e.t.peers.get(this.e.self ?? "");
  }
  gn(entry) {
    if (!entry?.bound_to) return entry && {};
    const { kind: kind2, ...author } = entry.by;
    const peer = entry.bound_to;
    return this.e.t.peers.get(peer) ?? (author.peer === peer ? author : { peer });
  }
};

// src/tally.ts
function watchTally(core, scope, listener) {
  const { n: connection } = core;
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
    const options = { once: true, Cn: (given) => id = given };
    connection.request({ ...scope, do: "tally" }, options).catch((e) => {
      id = void 0;
      if (!stops.length || connection.status !== "connected") return;
      if (e.retry !== "never") return void (timer = setTimeout(start, Number(e.details.retry_after_ms ?? 1e3)));
      core.m(scope.by === "item" ? core.gt(e, "app_rules") : e);
      if (isShown && stops.length) show();
    });
  };
  const stops = [
    core.s("status", (_, { newSession }) => {
      id = void 0;
      start();
      if (newSession) show();
    }),
    core.s("snapshot", start),
    // new rights come with a snapshot
    core.s("tally", (frame) => {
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
    core.watch.ns(draft.c);
    return draft;
  };
  const under = (prefix) => {
    if (typeof prefix !== "string" || prefix.includes("*"))
      throw badRequest(`${JSON.stringify(prefix)} is not a prefix: it must be a string without *`);
    return { store: store2, key: prefix };
  };
  const entries = (prefix) => {
    tx.Gn(under(prefix));
    return freeze(list(prefix));
  };
  const atomic = (verb) => (key, operand, options) => tx.add(toWrite(placeOf(store2, key).key).Is(operation(verb, operand, options)));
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
        draft.Ee = true;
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
    this.e = core;
    this.locks = locks;
    this.b = storeName;
    this.defaults = defaults;
    this.g = guards;
    this.rs = /* @__PURE__ */ new Map();
    this.or = /* @__PURE__ */ new Map();
  }
  /** Returns the place of a key that the local copy knows about. */
  at(key) {
    return this.e.watch.ns(placeOf(this.b, key));
  }
  /** Returns a value of the local copy, or its default. An equal value always has the same reference. */
  get(key) {
    const { S: running } = this.e.r;
    const value = running ? running.zs(this.at(key)) : this.e.value(placeId(this.at(key)));
    return value === void 0 ? this.defaults?.[key] : value;
  }
  /**
   * Fetches the current value of a key from the servers, or returns its default if the key is absent. The result
   * includes every write that was acknowledged before the call. Unlike `get`, it also works for unwatched keys.
   */
  read(key) {
    return this.o(async () => {
      const at = placeOf(this.b, key);
      const found = await askInOrder(this.e, { do: "get", ...at }).catch((e) => {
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
    const { S: running } = this.e.r;
    const version = this.e.pt.get(this.b) ?? 0;
    if (!running && this.state?.version === version) return this.state.value;
    const state = { ...this.defaults };
    const items = this.list("");
    if (running) {
      for (const key of [...Object.keys(state), ...items.map((i) => i.key)]) this.vn(state, key, key);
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
    if (this.e.r.S) {
      return this.list(prefix).map((item2) => this.vn(item2, "value", item2.key));
    }
    const version = this.e.pt.get(this.b) ?? 0;
    const old = this.rs.get(prefix);
    if (old?.version === version) return old.items;
    const before2 = new Map(old?.items.map((i) => [i.key, i]));
    const items = this.list(prefix).map((item2) => {
      const i = before2.get(item2.key);
      return i && i.value === item2.value && equal(i, item2) ? i : item2;
    });
    const same = old && items.length === old.items.length && items.every((item2, i) => item2 === old.items[i]);
    this.rs.set(prefix, { version, items: same ? old.items : items });
    return same ? old.items : items;
  }
  /** Lists entries. A function of `change` or `transact` gets them without its own writes, unless it asks for those. */
  list(prefix, withOwnWrites = false) {
    const { e: core, b: store2 } = this;
    core.watch.ns({ store: store2, key: `${prefix}*` });
    const { entries, Ms: byAge } = core.t;
    const { S: running } = core.r;
    const start = placeId({ store: store2, key: prefix });
    return [.../* @__PURE__ */ new Set([...entries.keys(), ...running?.keys.keys() ?? [], ...core.d.keys()])].filter((place) => place.startsWith(start)).sort(byAge).map((place) => {
      const key = place.slice(store2.length + 1);
      const { by, at, expires_at } = entries.get(place) ?? { by: { kind: "peer", peer: core.self } };
      const pending = withOwnWrites ? running?.Vs({ store: store2, key }) : running?.ht({ store: store2, key });
      return { key, value: running ? pending : core.value(place), by, at, ...expires_at && { expires_at } };
    }).filter((item2) => item2.value !== void 0);
  }
  /** Gives an object a field with the value of a key. The running transaction depends on the key only if it is read. */
  vn(holder, field, key) {
    const { r: writer } = this.e;
    const tx = writer.S;
    const at = { store: this.b, key };
    const value = tx.ht(at);
    const get = () => {
      if (writer.S === tx) tx.zs(at);
      return value === void 0 ? this.defaults?.[key] : freeze(value);
    };
    return Object.defineProperty(holder, field, { get, enumerable: true, configurable: true });
  }
  /** Calls the listener soon, and after every change of the key. Returns a function that ends this. */
  subscribe(key, listener) {
    const place = placeId(this.at(key));
    return this.bn(`key ${place}`, () => listener(this.get(key)));
  }
  /**
   * Calls the listener soon, and after every change of the store. If the app uses `entries`, their `by` and `at`
   * count as well.
   */
  subscribeAll(listener) {
    const stops = [
      this.bn(`store ${this.b}`, listener),
      this.e.s(`metadata ${this.b}`, () => this.rs.size && listener())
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
    return watchTally(this.e, { store: this.b, prefix, by: options?.by }, listener);
  }
  bn(topic, listener) {
    let first = true;
    const call = () => {
      first = false;
      listener();
    };
    const stop = this.e.s(topic, call);
    queueMicrotask(() => first && call());
    return () => {
      first = false;
      stop();
    };
  }
  /** Writes a value, whatever is there. Use `change` if the new value depends on the old one. */
  set(key, value, options = {}) {
    return this.o(async () => {
      const own = copy(value, key);
      checkOptions(options);
      if (options.absent) this.at(key);
      const run = (tx) => options.absent && tx.Jn() || tx.set(own, options);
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
        const before2 = tx.K();
        const old = tx.get();
        const returned = refusePromise(change(old));
        if (returned === DELETE) return tx.delete(true);
        if (roundedReads.has(returned)) throw inexactError();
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
  /**
   * Adds to a number, starting from the key's default or 0. The servers compute it, so any number of people can add at
   * once without a conflict. Resolves to this call's own sum, or to `NaN` if the caller may not read the key.
   */
  add(key, by, options) {
    return this.wt("add", key, by, options);
  }
  /** Appends items to a list, starting from the key's default or `[]`. Like `add`, it is computed by the servers. */
  append(key, items, options) {
    return this.wt("append", key, items, options);
  }
  /** Removes all items from a list that equal one of these. Like `add`, it is computed by the servers. */
  remove(key, items, options) {
    return this.wt("remove", key, items, options);
  }
  /** Sets some fields of an object, and keeps the others. It appends a list to a list, and replaces anything else. */
  update(key, fields, options) {
    return this.wt("update", key, fields, options);
  }
  wt(verb, key, operand, options) {
    return this.o(async () => {
      const at = placeOf(this.b, key);
      const op = operation(verb, operand, options);
      const fence = this.is().get(placeId(at));
      const run = (tx) => tx.add(tx.key(at, fence).Is(op));
      const value = await this.e.r.call(run, options, { g: this.g, Ae: true });
      return verb === "add" ? value ?? Number.NaN : void 0;
    });
  }
  C(key, run, options, isBlind) {
    return this.o(() => {
      const at = placeOf(this.b, key);
      const place = placeId(at);
      const fence = this.is().get(place);
      const traits = { g: this.g, sn: isBlind ? place : void 0 };
      return this.e.r.call((tx) => run(tx.key(at, fence)), options, traits);
    });
  }
  /** Returns the fences that writes carry now, by place. It throws if this is the handle of a lock that has ended. */
  is() {
    const fences = new Map(this.e.fences);
    for (const { at, fence, de: loss, rr: hasEnded } of this.g ?? []) {
      if (hasEnded) throw loss ?? new ConclaveError("stale_fence", `the lock of ${at.key} is no longer held`);
      fences.set(placeId(at), fence);
    }
    return fences;
  }
  /** Every promise that the app gets is an Answer. What is thrown at once becomes its error. */
  o(make) {
    return Answer.of(
      (resolve, reject) => void make().then(resolve, reject),
      (e) => this.e.m(e)
    );
  }
  /**
   * Changes several keys together, or none. The function gets a draft of the store and runs again if somebody else has
   * changed what it has read. The promise has what it returned. `Object.keys(state)` makes the transaction depend on
   * the whole store. The second argument has the atomic operations, lists and deletes prefixes, and writes with `bind`
   * or `ttl`.
   */
  transact(change, options) {
    return this.o(() => {
      const fences = this.is();
      const run = (tx) => {
        const list = (prefix) => this.list(prefix, true);
        const [state, more] = txArguments(this.e, tx, this.b, this.defaults ?? {}, fences, list);
        const result = refusePromise(change(state, more));
        return isContainer(result) ? copy(result) : result;
      };
      return this.e.r.call(run, options, { g: this.g });
    });
  }
  /** The claim of a key: only one person has it at a time. This does not take it: `take` does. */
  claim(key) {
    if (this.g) throw badRequest("the handle of a lock has no claims; use the room");
    return getOrMake(this.or, key, () => new Claim(this.e, this.at(key), (make) => this.o(make)));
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
    const { e: core, locks, b: storeName, defaults } = this;
    const run = (lock, guard) => {
      const guards = [...this.g ?? [], guard];
      const store2 = new _Store(core, locks, storeName, defaults, guards);
      const storeNamed = (name) => name === storeName ? store2 : new _Store(core, locks, name, void 0, guards);
      return work({ ...lock, store: store2, storeNamed });
    };
    return this.o(() => locks.pn(this.wn(key), run, options, false));
  }
  /**
   * Like `fenced`, which you should prefer. Here, all writes of the locked key through this room carry the fence, even
   * those of unrelated code, and writes of other keys do not.
   */
  lock(key, work, options = {}) {
    return this.o(() => this.locks.pn(this.wn(key), (lock) => work(lock), options, true));
  }
  /** Takes a lock away from its holders, which needs the `break` permission. Reports whether anybody held it. */
  breakLock(key) {
    return this.o(async () => {
      if (this.g) throw badRequest("the handle of a lock cannot break locks; use the room");
      try {
        await askAsWrite(this.e, { do: "release", ...placeOf(this.b, key), break: true });
        return true;
      } catch (e) {
        if (e.code !== "not_holder") throw e;
        return false;
      }
    });
  }
  wn(key) {
    const at = this.at(key);
    const isHeld = this.g?.some((g) => placeId(g.at) === placeId(at));
    if (isHeld) throw badRequest(`the lock of ${key} is already held here`);
    return at;
  }
  /** Who holds the lock of a key, and how many wait. */
  lockOf(key) {
    return this.e.t.locks.get(placeId(this.at(key)));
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
    this.fe = copy(options, "watch");
    const { keys, stores, topics, messages, peers, locks, interval: interval2, ...unknown } = this.fe;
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
    this.os = patterns;
    this.ln = !!interval2;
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
  ns(at) {
    if (!this.os || matches(this.os[at.store], at.key)) return at;
    const option = at.store === "default" ? "keys" : `stores.${at.store}`;
    throw badRequest(`${JSON.stringify(at.key)} is not watched: add it to watch.${option}, or fetch a key with read`);
  }
  kt(topic) {
    if (!matches(this.fe.topics ?? ["*"], topic))
      throw badRequest(`${JSON.stringify(topic)} is not watched: add it to watch.topics`);
  }
  kn() {
    if (this.fe.peers) throw badRequest("the other peers are not watched: remove watch.peers, or use peerCount");
  }
  ar() {
    this.kn();
    this.kt(presenceTopic);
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
        Mn: name,
        servers,
        WebSocket,
        token: options.token,
        hello: () => ({ ...self, ...lifetime, ...watch.hello }),
        js: (token) => {
          const saved = savedFor(token);
          if (saved && !equal(saved.self, self)) core.a("self differs");
          return saved?.resume;
        }
      },
      watch,
      (at) => at.store === "default" ? defaults[at.key] : void 0
    );
    super(core, new Locks(core), "default", defaults);
    this.name = name;
    this.stores = /* @__PURE__ */ new Map();
    this.R = self;
    this.ls = copy({ name: options.name, ref, data });
    this.hs = new Presence(core);
    this.ready = new Promise((resolve, reject) => {
      core.s("complete", () => resolve(this));
      core.s("status", (s, { error }) => s === "closed" && reject(error ?? roomLeft));
    });
    this.ready.catch(() => void 0);
    this.cs = watchPage(name, core, self);
    core.s("self differs", () => this.On({ name: "", data: null, ...this.ls }).catch(() => void 0));
  }
  /** How the connection is. */
  get status() {
    return this.e.n.status;
  }
  /** Why there is no connection; `undefined` if there is one, during the first attempt, and after `leave`. */
  get error() {
    return this.e.n.J;
  }
  /** The node that this client is connected to, or was last. */
  get node() {
    return this.e.node;
  }
  /** The newest revision of the cluster that this client knows. */
  get rev() {
    return this.e.Zt ?? 0;
  }
  /** The servers' time in milliseconds: for a countdown that ends for all at once, whatever their clocks show. */
  get time() {
    return Math.round(now() + this.e.n.Ue);
  }
  /** Calls the listener when the status changes, and with each new reason why it is still `connecting`. */
  onStatus(listener) {
    return this.e.s("status", listener);
  }
  /** Gets the errors of writes that nobody waits for. Without a listener they go to `console.error`. */
  onError(listener) {
    return this.e.s("error", listener);
  }
  /** Looks at once whether the connection works. Call it when an app on a phone comes to the front. */
  wake() {
    this.e.n.wake();
  }
  /** Another store of the room. */
  store(name) {
    return getOrMake(this.stores, name, () => new Store(this.e, this.locks, name));
  }
  /** Everybody in the room, in the order in which they came. It is the same list until something changes. */
  get peers() {
    return this.xn().peers;
  }
  /** Everybody else in the room. A disconnected peer of this same person, such as a closed tab, is left out. */
  get others() {
    this.e.watch.kn();
    return this.xn().others;
  }
  /** The number of peers in the room, including this one. It is also available with `watch: { peers: 'count' }`. */
  get peerCount() {
    return this.e.peerCount ?? this.e.t.peers.size;
  }
  xn() {
    const { mt: version, t: replica } = this.e;
    if (this.as?.version !== version) {
      const peers = [...replica.peers.values()].sort((a, b) => a.joined_rev - b.joined_rev);
      this.as = { version, peers, others: peers.filter((p) => this.e.an(p)) };
    }
    return this.as;
  }
  /** This peer; `undefined` for an observer. */
  get self() {
    return this.e.t.peers.get(this.e.self);
  }
  /** Calls the listener when somebody joins, leaves or changes. */
  onPeers(listener) {
    return this.e.s("peers", listener);
  }
  /** Calls the listener when a lock is taken, released or waited for. */
  onLocks(listener) {
    return this.e.s("locks", listener);
  }
  /** The id of the room's session. An observer has `null` while the room has none. */
  get session() {
    return this.e.t.session;
  }
  /** The entries of all stores as the servers have them, with version and author, and without unanswered writes. */
  allEntries() {
    const { entries, Ms: byAge } = this.e.t;
    return [...entries.keys()].sort(byAge).map((place) => entries.get(place));
  }
  /** Calls the listener for each event, in the servers' order. A put or delete also has the entry `before` it. */
  onEvent(listener) {
    return this.e.s("event", listener);
  }
  /** Calls the listener when the room gets a whole new copy. The events that lead to it do not come. */
  onSnapshot(listener) {
    return this.e.s("snapshot", listener);
  }
  /** Changes what others see of this peer. */
  setSelf(self) {
    return this.o(() => this.On(self));
  }
  async On(self) {
    const own = copy(self, "self");
    Object.assign(this.ls, own);
    await ask(this.e, { ...own, do: "set_self" });
    Object.assign(this.R, own);
  }
  /**
   * Gives the servers a new token of the same user, for one whose rights have changed. This peer keeps its locks and
   * entries. Returns the role that it has now. Nobody needs a new token to stay.
   */
  auth(token) {
    return this.o(async () => {
      if (typeof token !== "string") throw badRequest("token: must be a string");
      const { role } = await ask(this.e, { do: "auth", token: token.trim() });
      const { Oe: tokens2 } = this.e.n;
      if (typeof tokens2.Be === "string") tokens2.Be = token;
      return role;
    });
  }
  /**
   * Ends the room's session for everybody, and deletes its data. Earlier writes of this client are applied first.
   * Afterwards the status of every peer is `closed`, with the error `session_ended`. It needs the `end` permission,
   * which hosts have.
   */
  end() {
    return this.o(async () => {
      await askAsWrite(this.e, { do: "end" }).catch((e) => {
        if (e.code !== "session_ended") throw e;
      });
      if (this.e.self) this.e.n.close(sessionEnded);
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
    return this.o(() => askAsWrite(this.e, { bar: true, ...options, do: "remove_peer", peer }));
  }
  /**
   * Gives a peer another role, which applies immediately. It needs the `set_role` permission, which hosts have.
   *
   * @param peer - The peer's id, such as `room.others[0].peer`.
   */
  setRole(peer, role) {
    return this.o(() => askAsWrite(this.e, { do: "set_role", peer, role }));
  }
  /** Sends a message to everybody in the room, or to some. Messages have one order with all writes. */
  send(topic, data, options = {}) {
    const { to, echo, ephemeral, ...rest } = options;
    return this.o(async () => {
      checkOptions({ topic, to, echo });
      const op = { do: "send", topic, data: copy(data, "data"), to, echo };
      if (ephemeral) this.e.n.$t({ ...op, ephemeral });
      else await this.e.r.call((tx) => tx.add(op), rest);
    });
  }
  onMessage(topic, listener) {
    this.e.watch.kt(topic);
    return this.e.s(`message ${topic}`, listener);
  }
  /**
   * Returns the kept messages of a topic, oldest first, including this client's own and those from before it joined.
   * The list is empty unless the policy or the option `keep` names the topic. It is the same list until it changes.
   */
  messages(topic) {
    this.e.watch.kt(topic);
    return this.e.t.tt(topic);
  }
  /** The topics for which `messages` has at least one message. */
  keptTopics() {
    return [...this.e.t.F].filter(([, list]) => list.length).map(([topic]) => topic);
  }
  /** Reports whether the servers may keep older messages than `messages(topic)` has, because of `watch.messages`. */
  hasOlder(topic) {
    return this.e.t.H.has(topic);
  }
  /**
   * Adds older messages to the start of `messages(topic)`, if there are any. After a long outage, the list has only the
   * last messages again.
   *
   * @param limit - How many to fetch, at most 1,000. Default: `watch.messages`.
   */
  loadOlder(topic, limit) {
    return this.o(() => loadOlder(this.e, topic, limit));
  }
  /** Calls the listener when the result of `messages(topic)` may have changed. Returns a function that ends this. */
  onMessages(topic, listener) {
    const { e: core } = this;
    core.watch.kt(topic);
    const stops = [`kept ${topic}`, "snapshot", "session"].map((event) => core.s(event, listener));
    const check = () => core.features.includes("kept_messages") || core.m(core.vt("kept_messages"));
    this.ready.then(check, () => void 0);
    return () => stops.forEach((stop) => stop());
  }
  /**
   * Deletes a kept message for everybody. It succeeds if the message is gone already. It needs the right
   * `delete_message` for the topic, which hosts have, and others may have for their own messages.
   */
  deleteMessage(topic, id, options) {
    return this.o(async () => {
      const op = copy({ do: "delete_message", topic, message: id });
      await this.e.r.call((tx) => tx.add(op), options).catch((e) => {
        throw this.e.gt(e, "kept_messages");
      });
    });
  }
  /** Shows others a value that changes often, like a cursor. It is not stored, and goes with this peer. */
  setPresence(value) {
    this.hs.set(value);
  }
  /** The presence of the others, by peer. It is the same map until something changes. */
  get presence() {
    this.e.watch.ar();
    return this.hs.others;
  }
  /** Calls the listener when somebody's presence changes. */
  onPresence(listener) {
    return this.e.s("presence", listener);
  }
  /** @internal Stops trying to join. */
  giveUp() {
    const { n: connection } = this.e;
    connection.close(connection.J ?? unreachable(connection.options.servers));
    this.cs();
  }
  /** Leaves the room, after the writes that are still pending. Nothing of this room runs afterwards. */
  async leave() {
    this.e.r.E = roomLeft;
    await this.e.cn(this.e.r.Zn());
    this.e.u.end(true);
    this.cs();
    await this.e.n.leave();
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
