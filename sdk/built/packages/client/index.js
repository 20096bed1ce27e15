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
  return new ConclaveError(code, message, retry, details);
}
var badRequest = (message) => new ConclaveError("bad_request", message);
var roomLeft = new ConclaveError("unavailable", "the room was left");
var sessionEnded = new ConclaveError("session_ended", "the session of the room has ended");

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
    this.E = line;
    this.Zb = 0;
    this.m = /* @__PURE__ */ new Set();
  }
  Na() {
    return ++this.Zb;
  }
  /** Sends a request. If the connection breaks before the response, the next one repeats it under its id. */
  add(body, options = {}) {
    return new Promise((resolve, reject) => {
      const r = { ...options, body, I: 0, resolve, reject };
      const { stop } = options;
      this.m.add(r);
      if (this.E.Oa()) this._(r);
      const abandon = () => {
        if (!this.m.delete(r)) return;
        reject(stop.error);
        if (r.l && body.do === "acquire")
          this.add({ do: "cancel", request: r.l.id }, { ofPeer: true }).catch(() => void 0);
      };
      stop?.signal.addEventListener("abort", abandon, { once: true });
    });
  }
  /** Sends something that is lost if there is no connection. */
  ra(body) {
    if (this.E.Oa()) this.t(JSON.stringify({ id: this.Na(), ...body }), (e) => this.E.u(e));
  }
  /** Sends all open requests over a new socket. */
  _b() {
    for (const r of [...this.m]) this._(r);
  }
  _(r) {
    if (r.l) r.l.repeats++;
    else {
      const id = this.Na();
      r.l = { id, text: JSON.stringify({ id, ...r.body }), repeats: 0 };
    }
    r.I = now();
    this.t(r.l.text, (e) => this.m.delete(r) && r.reject(e));
  }
  /** Sends a frame, unless it is so large that the servers would end the connection. */
  t(text, refuse) {
    if (byteLength(text) > 2 << 20) refuse(new ConclaveError("limit_exceeded", "a request can have at most 2 MiB"));
    else this.E.send(text);
  }
  /** Takes a frame that has an id. */
  $b(frame) {
    const r = [...this.m].find((r2) => r2.l?.id === frame.id);
    if (!r) {
      if (frame.error && /^(bad|limit|forb)/.test(frame.error.code)) this.E.u(fromWire(frame.error));
    } else if (frame.waiting) {
      r.I = Infinity;
      r.waiting?.();
    } else if (frame.error) {
      this.$(r, fromWire(frame.error));
    } else {
      this.m.delete(r);
      r.resolve(frame.ok);
    }
  }
  $(r, e) {
    const { repeats } = r.l;
    const wait = Number(e.details.retry_after_ms ?? 0);
    const undecided = e.retry === "safe" ? repeats > 0 : e.retry === "unknown" && e.code === "unknown_outcome";
    if (undecided && !r.once) return this.E.ac(e, wait + Math.random() * Math.min(2e3, 50 * 2 ** repeats));
    if (e.retry === "safe" && !r.once && r.body.do !== "txn") {
      r.l = void 0;
      r.I = Infinity;
      const again = () => this.E.Oa() && this.m.has(r) && !r.l && this._(r);
      return this.E.aa(again, (50 + wait) * (1 + Math.random()));
    }
    this.m.delete(r);
    r.reject(repeats && r.body.do === "txn" && e.code === "forbidden" ? mayBeApplied(e) : e);
  }
  /** Reports whether a request that was sent before this time still waits for its response. */
  bc(time) {
    return [...this.m].some((r) => r.I < time);
  }
  n(which, e) {
    for (const r of this.m) {
      if (which(r) && this.m.delete(r)) r.reject(e);
    }
  }
};
var mayBeApplied = (e) => new ConclaveError(e.code, e.message, "unknown", e.details);

// src/token.ts
var longest = 3e4;
var failed = (why) => new ConclaveError("unauthenticated", `the app's token function has failed: ${why}`, "safe");
var Tokens = class {
  constructor(source) {
    this.sa = source;
    /** A peer resumes by its key alone, but not in a page that was loaded again: another user may sit there now. */
    this.ba = true;
    /** The servers have refused a token of the app's function. It gets one more chance. */
    this.Pa = false;
    /** The function may never return anything: this is a mistake in the app, and no passing failure. */
    this.rb = false;
  }
  /** Returns the token for a `hello`. It rejects with the retry `safe` if the function should be called again. */
  async get(resumes) {
    var _a;
    const { sa: source } = this;
    let token = source;
    if (typeof source === "function") {
      if (resumes && !this.ba) return void 0;
      try {
        token = await (this.J = Promise.race(this.J ? [this.J, source()] : [source()]));
      } catch (e) {
        throw failed(e);
      } finally {
        this.J = void 0;
      }
      this[_a = "rb"] || (this[_a] = token != null);
      if (typeof token === "object" || typeof token === "string" && token.length > longest) return void 0;
    }
    if (token != null && typeof token !== "string") throw badRequest("token: must be a string");
    return token?.trim();
  }
  cc() {
    this.ba = this.Pa = false;
  }
  /** Returns what a refusal as `unauthenticated` means, or `undefined` if a fresh token should be tried at once. */
  $(e) {
    if (typeof this.sa !== "function") return e;
    if (this.ba && this.rb && /^(missing|malformed)$/.test(String(e.details.reason))) {
      return Object.assign(failed(`its result is not a token (${e.message})`), { details: e.details });
    }
    if (this.Pa) return e;
    this.Pa = this.ba;
    this.ba = true;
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
    this.M = options;
    this.F = handler;
    this.status = "connecting";
    this.client = randomId();
    /** When the last `hello` was sent. */
    this.sb = 0;
    /** How far the servers' clock is ahead of `now`. */
    this.tb = Date.now() - now();
    this.ta = 0;
    /** The attempts since a socket has last opened. */
    this.da = 0;
    /** False if ordinary requests are blocked here, so that their failure says nothing about sockets. */
    this.vb = true;
    this.ua = 2e4;
    this.va = 0;
    this.wb = now();
    this.Qa = /* @__PURE__ */ new Set();
    this.Ra = false;
    /** The browser says that the network is gone. The socket would stay silent for a long time. */
    this.jc = () => {
      if (this.status === "connected") this.xa(1006, "the browser is offline");
    };
    /** Looks whether the connection still works, now: after a sleep, or when the network is back. */
    this.wake = () => {
      if (this.status === "connected" && !this.ping) {
        this.ping = { until: now() + pingTimeout };
        this.ra({ do: "ping" });
        this.aa(() => this.r(), pingTimeout + 50);
      } else if (this.status === "reconnecting" ? !this.K : this.status === "connecting" && this.lc) {
        this.Ua();
      }
    };
    this.ca = new Tokens(options.token);
    this.q = new Requests({
      Oa: () => this.status === "connected",
      send: (text) => this.send(text),
      ac: (e, pause) => this.Ra || this.retry(e, pause),
      aa: (f, ms) => this.aa(f, ms),
      u: (e) => handler.u(e)
    });
    this.ub = Math.floor(Math.random() * options.servers.length);
    this.xb = setInterval(() => this.r(), 1e3);
    queueMicrotask(() => void this.Sa());
  }
  /** Sends a request. If the connection breaks before the answer, the next one sends it again under its id. */
  request(body, options = {}) {
    if (this.status === "closed" || options.once && this.status !== "connected")
      return Promise.reject(this.L ?? roomLeft);
    return this.q.add(body, options);
  }
  /** Sends something that is lost if there is no connection. */
  ra(body) {
    this.q.ra(body);
  }
  /** Reports whether frames have kept arriving. The servers send one at least once per ping interval. */
  get dc() {
    return this.status === "connected" && now() - this.va < 1.25 * this.ua;
  }
  send(text) {
    const { K: socket } = this;
    try {
      socket?.send(text);
    } catch {
      queueMicrotask(() => this.K === socket && this.xa());
    }
  }
  async Sa() {
    if (this.status === "closed") return;
    const { M: options } = this;
    const { room, servers } = options;
    const url = `${servers[this.ub++ % servers.length]}/v1/rooms/${encodeURIComponent(room)}/socket`;
    this.i = new AbortController();
    const { signal } = this.i;
    let found = { answers: true, error: unreachable(servers) };
    if (this.da >= 3) {
      const stop = new AbortController();
      signal.addEventListener("abort", () => stop.abort());
      this.after(helloTimeout, () => stop.abort());
      found = await probe(url, servers, stop.signal);
      if (signal.aborted) return;
      if (found.error.retry === "never" && this.status === "connecting") return this.close(found.error);
    }
    const tries = ++this.da;
    if (!found.answers && this.vb && tries !== 7 && tries % 16) return this.retry(found.error);
    let token;
    const failed2 = (e) => {
      this.da--;
      return e.retry === "safe" ? this.retry(e) : this.close(e);
    };
    this.after(helloTimeout, () => failed2(unavailable("the app's token function has not answered")));
    try {
      token = await this.ca.get(!!this.resume?.key);
    } catch (e) {
      return signal.aborted || failed2(e);
    }
    if (signal.aborted) return;
    this.resume ?? (this.resume = options.recall?.(token));
    options.recall = void 0;
    this.m(url, token, found.error);
  }
  /** Opens a socket and says hello. `failure` is the error if it does not open. */
  m(url, token, failure) {
    const { M: options, client } = this;
    let socket;
    try {
      socket = new options.WebSocket(url.replace(/^http/, "ws"));
    } catch (e) {
      return this.close(badRequest(`cannot connect to ${url}: ${e}`));
    }
    this.K = socket;
    const isCurrent = () => this.K === socket;
    const end = (code, reason) => this.da ? this.retry(failure) : this.xa(code, reason);
    this.after(helloTimeout, () => end());
    socket.onopen = () => {
      if (!isCurrent()) return socket.close(givenUp);
      this.da = 0;
      const { resume } = this;
      this.hello ?? (this.hello = { id: this.q.Na(), ...resume && { resume: { ...resume, rev: this.F.rev() } } });
      this.sb = now();
      this.send(JSON.stringify({ do: "hello", v: 1, agent, client, ...options.hello(), ...this.hello, token }));
    };
    socket.onmessage = (e) => {
      if (!isCurrent()) return;
      this.F.Ta();
      this.va = now();
      this.ping = void 0;
      try {
        const frame = parse(String(e.data));
        if (frame.ok?.now) this.tb = Date.parse(String(frame.ok.now)) - now();
        if (frame.id === void 0) this.F.ec(frame);
        else if (frame.id === this.hello?.id) this.fc(frame);
        else this.q.$b(frame);
      } catch (e2) {
        this.retry(unavailable(`the server has sent something that is not a frame of Conclave: ${e2}`));
      }
    };
    socket.onerror = () => void 0;
    socket.onclose = (e) => isCurrent() && end(e.code, e.reason);
  }
  /** Sets the timer for the present step of connecting: its time limit, or the pause before the next attempt. */
  after(ms, f) {
    clearTimeout(this.wa);
    this.wa = setTimeout(f, ms);
  }
  fc(frame) {
    clearTimeout(this.wa);
    if (frame.error) return this.gc(fromWire(frame.error));
    this.hello = void 0;
    this.ca.cc();
    const ok = frame.ok;
    const anew = !ok.peer_resumed;
    if (anew && this.status !== "connecting") {
      this.q.n((r) => r.ofPeer, new ConclaveError("lock_timeout", "this peer was away for too long"));
    }
    const asPeer = ok.peer && { peer: ok.peer, key: ok.resume_key ?? this.resume?.key };
    this.resume = ok.session ? { session: ok.session, ...asPeer } : void 0;
    this.ua = ok.ping_ms ?? this.ua;
    this.ta = 0;
    this.L = void 0;
    this.status = "connected";
    this.q._b();
    this.F.hc(ok, anew);
    this.F.status("connected");
  }
  gc(e) {
    const { resume } = this.hello;
    if (e.retry === "never" && e.code !== "unauthenticated") this.hello = void 0;
    if (resume && (e.code === "session_ended" || e.code === "forbidden" && e.details.reason !== "barred")) {
      this.resume = void 0;
      this.q.n(() => true, sessionEnded);
      this.F.ic(sessionEnded);
      return this.Ua();
    }
    const error = e.code === "unauthenticated" ? this.ca.$(e) : e;
    if (!error) return this.Ua();
    const mayBeBack = e.details.action === "call" && !resume && this.ta < 7;
    return error.retry === "never" && !mayBeBack ? this.close(error) : this.retry(error);
  }
  /** The connection is lost, or could not be made. Codes from 4100 on say that it would be again. */
  xa(code = 1006, reason = "") {
    if (this.status === "closed" || this.Ra) return;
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
    this.n();
    if (this.status === "closed") return;
    const pause = this.ta++ ? Math.min(3300, 50 * 2 ** this.ta) * (0.5 + Math.random()) : Math.random() * 50;
    this.after(Math.max(pause, atLeast), () => void this.Sa());
    this.kc(e);
  }
  /** Tells the room that the connection is lost, or a new reason why there has been none yet. */
  kc(e) {
    const isNew = this.status === "connected" || this.status === "connecting" && e.message !== this.L?.message;
    this.L = e;
    if (this.status === "connected") this.status = "reconnecting";
    this.q.n((r) => r.once, unavailable(e.message));
    if (isNew) this.F.status(this.status, e);
  }
  n(code = givenUp) {
    const { K: socket } = this;
    this.K = void 0;
    this.ping = void 0;
    this.i?.abort();
    clearTimeout(this.wa);
    socket?.close(code);
  }
  Ua() {
    this.n();
    void this.Sa();
  }
  /** One attempt to connect has failed, and the next has not begun. */
  get lc() {
    return !!this.i?.signal.aborted;
  }
  r() {
    const time = now();
    const slept2 = time > this.wb + answerTimeout;
    this.wb = time;
    if (this.status !== "connected") return;
    if (this.ping && time > this.ping.until || time - this.va > 2 * this.ua + 1e3) return this.xa();
    const late = time - answerTimeout;
    if (slept2 || this.va < late && this.q.bc(late)) this.wake();
  }
  /** Calls a function later, unless the connection is closed before. */
  aa(f, ms) {
    const timer = setTimeout(() => {
      this.Qa.delete(timer);
      f();
    }, ms);
    this.Qa.add(timer);
  }
  /** Leaves the room. The servers remove the peer at once. */
  async leave() {
    this.Ra = true;
    if (this.status === "connected") {
      const left = this.request({ do: "leave" }).catch(() => void 0);
      await Promise.race([left, new Promise((done) => this.aa(done, 1e3))]);
    }
    this.close();
  }
  /** Ends the connection for good. Without an error, the app has left. */
  close(error) {
    if (this.status === "closed") return;
    this.status = "closed";
    clearInterval(this.xb);
    this.Qa.forEach(clearTimeout);
    this.n(1e3);
    this.L = error;
    this.q.n(() => true, error ?? roomLeft);
    this.F.status("closed", error);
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
    this.ea = /* @__PURE__ */ new Map();
  }
  c(topic2, f) {
    const set = getOrMake(this.ea, topic2, () => /* @__PURE__ */ new Set());
    set.add(f);
    return () => {
      set.delete(f);
      if (!set.size && this.ea.get(topic2) === set) this.ea.delete(topic2);
    };
  }
  g(topic2, ...args) {
    for (const f of [...this.ea.get(topic2) ?? []]) {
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
    this.s = changed;
    this.oc = isDetached;
    /** The lease has run out, and the listeners know. Others may have what this peer had. */
    this.R = false;
    this.grace = 15e3;
    this.until = 0;
    this.ya = -Infinity;
    this.Va = -Infinity;
    this.fa = Infinity;
    this.S = /* @__PURE__ */ new Map();
    this.w = false;
  }
  /** Probes cannot keep up with a grace period below a second. Such a lease ends when the connection does. */
  get za() {
    return this.grace < 1e3 ? 3e3 : this.grace * 0.9;
  }
  /** Reports whether the peer must assume that it has lost its locks and claims. */
  get ga() {
    return this.R || now() >= this.until && !this.mc;
  }
  /**
   * No probe has failed: none was sent, because nothing was held, or because a hidden tab's timers are throttled. The
   * page has kept receiving frames, so it was not frozen. It may ask the servers before it gives up.
   */
  get mc() {
    return this.Va <= this.ya && this.d.dc;
  }
  /** Reports whether a request that was sent at this time says enough about the present. */
  nc(sentAt) {
    return now() - sentAt < this.za / 2;
  }
  Aa(name, probe2) {
    this.S.set(name, probe2);
    this.r();
  }
  n(name) {
    if (this.S.delete(name)) this.r();
  }
  /** The servers have served a request of this peer, which was sent at this time or later. */
  ha(sentAt) {
    if (this.w || sentAt <= this.ya || this.oc()) return;
    this.ya = sentAt;
    this.until = Math.max(this.until, sentAt + this.za);
    this.Wa(this.R && now() >= this.until);
    this.r();
  }
  /** The servers have welcomed this peer. What it holds may have been taken meanwhile, so it asks at once. */
  pc(helloSentAt, grace = this.grace) {
    this.grace = grace;
    if (!this.R || !this.S.size) this.ha(helloSentAt);
    this.T();
    this.r();
  }
  qc() {
    this.until = Math.min(this.until, now() + this.grace);
    this.r();
  }
  /** Ends the lease now, because this client is no longer the peer that had it. With `forGood` it is never renewed. */
  end(forGood = false) {
    var _a;
    this[_a = "w"] || (this[_a] = forGood);
    this.until = 0;
    this.Wa(true);
    this.r();
  }
  /** Frames arrive on time even where timers do not. */
  Ta() {
    if (now() >= this.fa) this.r();
  }
  r() {
    clearTimeout(this.z);
    this.fa = Infinity;
    if (this.w || !this.S.size) return;
    const time = now();
    if (this.ga) this.Wa(true);
    else if (time >= this.until) this.until = time + Math.min(2e3, this.za);
    const askAt = () => Math.max(this.Va, this.ya) + this.za / 3;
    if (time >= askAt()) this.T();
    this.fa = Math.min(this.R ? Infinity : this.until, askAt() > time ? askAt() : Infinity);
    clearTimeout(this.z);
    if (this.fa < Infinity && !this.w) this.z = setTimeout(() => this.r(), this.fa - time);
  }
  T() {
    if (this.d.status !== "connected" || !this.S.size) return;
    const sentAt = this.Va = now();
    for (const probe2 of this.S.values()) {
      this.d.request(probe2.body, { once: true }).then(
        (ok) => {
          if ("valid" in ok && !ok.valid) probe2.invalid?.();
          this.ha(sentAt);
        },
        // A peer may hold a key that it may not read. The servers decide that on their present state, too.
        (e) => e.code === "forbidden" && this.ha(sentAt)
      );
    }
  }
  Wa(lapsed) {
    if (lapsed === this.R) return;
    this.R = lapsed;
    this.s();
  }
};

// src/replica.ts
var isSamePerson = (a, b) => a?.user ? a.user === b?.user : !!a?.ref && a.ref === b?.ref;
var Replica = class {
  constructor() {
    this.session = null;
    this.entries = /* @__PURE__ */ new Map();
    this.peers = /* @__PURE__ */ new Map();
    this.locks = /* @__PURE__ */ new Map();
    /**
     * Orders places by the creation of their entries. A snapshot does not tell the order within one revision, so there
     * the name decides, for everybody. Places without an entry come last, and keep their order.
     */
    this.yb = (a, b) => {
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
    for (const l of page.locks) {
      this.locks.set(`${l.store}\0${l.key}`, {
        holders: l.holders,
        waiting: l.queue.length,
        next: l.queue.slice(0, 10).map((w) => w.owner)
      });
    }
  }
  Xa(e) {
    const at = "key" in e ? `${e.store}\0${e.key}` : "";
    switch (e.type) {
      case "put":
        return void this.entries.set(at, e);
      case "delete":
        return void this.entries.delete(at);
      case "lock":
        return this.rc(at, e);
      case "session":
        return void (this.session = e.state === "started" ? e.session : null);
      case "peer":
        if (e.state === "left") this.peers.delete(e.peer.peer);
        else this.peers.set(e.peer.peer, e.peer);
    }
  }
  rc(at, e) {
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
    this.x = own;
    this.name = name;
    this.value = copy(own, name);
    this.A = copy(own, name);
  }
  /** The function is over: what it has changed counts, and what it still holds is cut off. */
  B() {
    const own = copy(this.x, this.name);
    const changed = !equal(own, this.A);
    if (changed && !equal(this.value, this.A)) {
      throw badRequest(`${this.name} was changed both in the draft and outside`);
    }
    this.value = changed ? own : copy(this.value, this.name);
    this.x = this.A = 0;
  }
};
function refuseInexact(o, member) {
  if (isInexact(o, member)) {
    throw badRequest("a number with more digits than JavaScript can hold cannot be changed");
  }
}
var Draft = class _Draft {
  constructor(base) {
    this.h = base;
    /** What was assigned; `undefined` if the member was deleted. */
    this.f = /* @__PURE__ */ new Map();
    this.y = /* @__PURE__ */ new Set();
    this.ia = /* @__PURE__ */ new Map();
    this.Za = /* @__PURE__ */ new Map();
    /** The function depends on every member, so the whole value is the condition. */
    this.ja = false;
    this.Ya = new Proxy(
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
    if (!has(this.h, k)) {
      if (k in Object.prototype) return Object.prototype[k];
      this.ja = true;
      return void 0;
    }
    const v = this.h[k];
    if (isObject(v)) return getOrMake(this.ia, k, () => new _Draft(v)).Ya;
    refuseInexact(this.h, k);
    this.y.add(k);
    if (!Array.isArray(v)) return v;
    return getOrMake(this.Za, k, () => {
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
    if (has(this.h, k)) this.f.set(k, void 0);
    else {
      this.f.delete(k);
      this.ja = true;
    }
    return true;
  }
  keys() {
    refuseInexact(this.h);
    this.ja = true;
    const all = /* @__PURE__ */ new Set([...Object.keys(this.h), ...this.f.keys()]);
    return [...all].filter((k) => !this.f.has(k) || this.f.get(k));
  }
  /** Returns the members that were written, and those of arrays that were changed in place. */
  _a() {
    const all = new Map([...this.f].map(([k, v]) => [k, v?.value]));
    for (const [k, { value }] of this.Za) if (!all.has(k) && !equal(value, this.h[k])) all.set(k, value);
    return all;
  }
  /** The function is over: see `Assigned`. */
  B() {
    for (const part of [this.ia, this.Za, this.f]) part.forEach((v) => v?.B());
  }
  get s() {
    return this._a().size > 0 || [...this.ia].some(([k, d]) => !this.f.has(k) && d.s);
  }
  /** Returns the value as it is with the changes. Parts without changes keep their reference. */
  value() {
    if (!this.s) return this.h;
    const result = { ...this.h };
    for (const [k, d] of this.ia) put(result, k, d.value());
    for (const [k, v] of this._a()) {
      if (v === void 0) delete result[k];
      else put(result, k, copy(v));
    }
    return result;
  }
  /** Adds the tests of what was read, and the writes. `path` is a JSON pointer to this object. */
  zb(patch, path, tested = false) {
    const test = (path2, value) => {
      if (tested) return;
      if (isInexact(value))
        patch.Ba = true;
      else patch.Ca.push({ op: "test", path: path2, value });
    };
    if (this.ja) {
      test(path, this.h);
      tested = true;
    }
    for (const k of this.y) test(pointer(path, k), this.h[k]);
    for (const [k, d] of this.ia) {
      const { length } = patch.ka;
      const size = () => patch.Ca.length + patch.ka.length + Number(patch.Ba);
      const before2 = size();
      d.zb(patch, pointer(path, k), tested);
      if (size() === before2) test(pointer(path, k), this.h[k]);
      if (this.f.has(k)) patch.ka.length = length;
    }
    for (const [k, v] of this._a()) {
      const at = pointer(path, k);
      patch.ka.push(v === void 0 ? { op: "remove", path: at } : { op: "add", path: at, value: v });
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
    this.o = place;
    this.entry = entry;
    this.absent = absent;
    this.M = {};
    this.y = false;
    /** A function has read the key through the room, not through its draft. */
    this.Da = false;
    /** A function depends on the entry being there, whatever its value. */
    this.Ea = false;
  }
  /** The value before the transaction. */
  get Ab() {
    return this.entry ? this.entry.value : this.absent;
  }
  get() {
    var _a;
    const { entry, Ab: old } = this;
    if (!this.f) {
      if (entry && isObject(old)) return (this[_a = "N"] ?? (this[_a] = new Draft(old))).Ya;
      this.y = true;
      refuseInexact(entry, "value");
      refuseInexact(old);
      if (old !== void 0) this.value ?? (this.value = new Assigned(old, this.o.key));
    }
    return this.value?.value;
  }
  /** Reports whether the key exists. If so, the servers must confirm it, since the local copy may be behind. */
  sc() {
    if (this.entry && !this.f) this.Ea = true;
    return this.exists;
  }
  set(value, options) {
    if (options.absent) {
      if (this.exists) throw keyExists(this.o.key);
      this.y = true;
    }
    this.f = "set";
    this.value = new Assigned(value, this.o.key);
    this.M = options;
  }
  /** Writes another value. An entry that exists keeps its time to live and its binding. */
  assign(value, dependOnAll = false) {
    var _a;
    this[_a = "y"] || (this[_a] = dependOnAll);
    if (this.f !== "set") this.f = this.entry && this.f !== "deleted" ? "changed" : "set";
    this.value = new Assigned(value, this.o.key);
  }
  delete(dependOnAll = false) {
    var _a;
    this[_a = "y"] || (this[_a] = dependOnAll);
    this.f = "deleted";
    this.value = void 0;
  }
  /** The function is over: see `Assigned`. */
  B() {
    this.N?.B();
    this.value?.B();
  }
  get exists() {
    return this.G() !== void 0;
  }
  /** Reports whether the entry is bound to a peer. The transaction depends on the answer. */
  $a(peer, self = peer) {
    this.y = true;
    const bound = this.f === "set" ? this.M.bind : this.entry?.bound_to;
    return !!peer && this.exists && peer === (bound === true ? self : bound);
  }
  /** Reports whether a function has changed the value itself, and not written another. */
  get Bb() {
    if (this.f) return false;
    return this.N ? this.N.s : !!this.value && !equal(this.value.value, this.Ab);
  }
  /** A copy of the value as everybody will see it, or `undefined` if there is no entry. */
  G() {
    if (this.N && !this.f) return this.N.value();
    const value = this.f || this.Bb ? this.value?.value : this.entry?.value;
    return value && copy(value);
  }
  /** Adds the operation of this key to `then`, or to `ifs` if the functions have only read it. */
  ab(ifs, then, peeks) {
    const { entry, N: draft, M: options, fence, f: written, Bb: changedInPlace } = this;
    const value = this.value?.value;
    const unchanged = !entry ? { absent: true } : entry.rev ? { rev: entry.rev } : { value: entry.value };
    const patch = { Ca: [], ka: [], Ba: this.y || this.Da || !!draft?.ja };
    draft?.zb(patch, "", patch.Ba);
    if (!written && !changedInPlace) {
      if (this.y || draft) ifs.push({ ...this.o, ...unchanged });
      else if (this.Ea && !this.Da) ifs.push({ ...this.o, exists: true });
      else if (this.Da) (this.Ea ? ifs : peeks).push({ ...this.o, ...unchanged });
      return;
    }
    if (this.Ea) ifs.push({ ...this.o, exists: true });
    const patches = !written && draft;
    const depends = patch.Ba || !patches && patch.Ca.length;
    const rest = { ...this.o, if: depends ? unchanged : void 0, fence };
    if (patches) {
      then.push({ do: "patch", ops: [...patch.Ca, ...patch.ka], ...rest });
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
    this.h = base;
    this.keys = /* @__PURE__ */ new Map();
    /** The keys that were used by the last function. */
    this.O = /* @__PURE__ */ new Set();
    this.others = [];
    /** The values that the touched keys had before the last function. */
    this.A = /* @__PURE__ */ new Map();
    /** The greatest key that this transaction creates, by store. */
    this.tc = /* @__PURE__ */ new Map();
    /**
     * Lists would not show the keys in the order in which the functions have created them: entries of one revision are
     * ordered by name, and an entry that is deleted and set again in one revision keeps its place.
     */
    this.bb = false;
  }
  key(at, fence) {
    const id = placeId(at);
    if (!this.O.has(id)) this.A.set(id, this.Fa(at));
    this.O.add(id);
    const k = getOrMake(this.keys, id, () => new KeyDraft(at, this.h.entry(at), this.h.absent(at)));
    k.fence = fence ?? k.fence;
    return k;
  }
  /** The value of a key without the writes of the running function, or `undefined` if there is no entry. */
  Fa(at) {
    const id = placeId(at);
    if (this.O.has(id)) return this.A.get(id);
    const key = this.keys.get(id);
    return key ? key.G() : this.h.entry(at)?.value;
  }
  /** Returns `valueBefore`, and makes the transaction depend on it. */
  Cb(at) {
    this.key(at).Da = true;
    return freeze(this.Fa(at));
  }
  /** Runs a function of the app. What it still holds afterwards changes nothing any more. */
  U(call) {
    this.O.clear();
    this.A.clear();
    _Transaction.p = true;
    try {
      const result = call(this);
      for (const id of this.O) this.keys.get(id).B();
      this.uc();
      return result;
    } finally {
      _Transaction.p = false;
    }
  }
  uc() {
    var _a;
    const { tc: created } = this;
    const made = [...this.O].filter((id) => this.A.get(id) === void 0).map((id) => this.keys.get(id));
    const keys = made.filter((k) => k.exists);
    this[_a = "bb"] || (this[_a] = keys.some((k) => k.entry || k.o.key < (created.get(k.o.store) ?? "")));
    for (const { o: place } of keys) if (place.key > (created.get(place.store) ?? "")) created.set(place.store, place.key);
  }
  /** Adds an operation that is not about an entry: a message, or the release of a lock. */
  add(op) {
    this.others.push(op);
  }
  /** The state after this transaction, if it is applied. Its revision is not known, so values are the conditions. */
  vc() {
    const { h: base, keys } = this;
    return {
      absent: (at) => base.absent(at),
      entry: (at) => {
        const key = keys.get(placeId(at));
        if (!key) return base.entry(at);
        const value = key.G();
        return value === void 0 ? void 0 : { value };
      }
    };
  }
  get size() {
    return this.keys.size + this.others.length;
  }
  ab() {
    const ifs = [];
    const then = [];
    const peeks = [];
    for (const k of this.keys.values()) k.ab(ifs, then, peeks);
    ifs.push(...peeks.slice(0, Math.max(0, maxConditions - ifs.length)));
    then.push(...this.others);
    return ifs.length ? { if: ifs, then } : { then };
  }
};
/** A function of the app runs. It may run again, so it must not write in any other way. */
_Transaction.p = false;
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
    this.Db = false;
  }
  static get [Symbol.species]() {
    return Promise;
  }
  // biome-ignore lint/suspicious/noThenProperty: this is a promise
  then(ok, failed2) {
    this.Db = true;
    return super.then(ok, failed2);
  }
  /** Makes a promise from a function, and reports its error if nobody waits for it. */
  static of(start, report) {
    const answer = new _Answer(start);
    Promise.prototype.then.call(answer, void 0, (e) => {
      setTimeout(() => answer.Db || report(e));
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
    this.h = base;
    this.Q = link;
    this.waiting = [];
    /** They end together, when the last answer is there. */
    this.Ga = [];
    this.Ha = false;
    this.P = false;
    /** So many calls are sent one by one, because one of them was refused. */
    this.V = 0;
    this.W = 0;
    this.cb = 0;
    this.Eb = [];
    this.j = new Transaction(base);
  }
  /** Reports whether a transaction has been sent and has no answer yet. */
  get Fb() {
    return this.P;
  }
  /** Reports whether any write has no answer yet. */
  get J() {
    return this.P || this.waiting.length > 0;
  }
  get l() {
    return this.Ga.flatMap((f) => f.db);
  }
  /** Returns the key with the unanswered writes, if one of them concerns it. */
  Gb(place) {
    return this.j.keys.get(place);
  }
  call(run, { deadline = 1e4, optimistic = true } = {}) {
    return Answer.of(
      (resolve, reject) => {
        const refused = Transaction.p ? badRequest("the function that changes the state must not be async, or write elsewhere") : this.w;
        if (refused) return reject(refused);
        const call = {
          U: run,
          optimistic,
          la: false,
          until: performance.now() + deadline,
          resolve,
          reject
        };
        if (deadline < 2 ** 31) call.z = setTimeout(() => this.wc(), deadline);
        if (!this.J) this.cb = 0;
        this.waiting.push(call);
        if (optimistic) this.eb(call);
        if (!call.la) this.Y();
      },
      (e) => this.Q.u(e)
    );
  }
  U(tx, call) {
    this.p = tx;
    try {
      return tx.U(call.U);
    } finally {
      this.p = void 0;
    }
  }
  /** Shows one more call. Only the keys that it uses can have changed. */
  eb(call) {
    try {
      this.U(this.j, call);
    } catch (e) {
      this.C([call], e);
      return this.Z();
    }
    this.Q.s(this.j.O);
  }
  /** Runs the unanswered writes again, because the state below them has changed. */
  Z() {
    const before2 = this.j;
    this.j = this.Hb([...this.l, ...this.waiting].filter((c) => c.optimistic)).tx;
    this.Q.s(/* @__PURE__ */ new Set([...before2.keys.keys(), ...this.j.keys.keys()]));
  }
  /**
   * Runs calls in order, until there are enough operations, and leaves these in the list. If one throws, the others run
   * again without it. It is rejected, unless it has been sent: then it may be applied.
   */
  Hb(calls, enough = Infinity, base = this.h) {
    for (; ; ) {
      const tx = new Transaction(base);
      const results = [];
      try {
        const splits = enough < Infinity && this.cb < maxSplits;
        while (results.length < calls.length && tx.size < enough && !(splits && tx.bb))
          results.push(this.U(tx, calls[results.length]));
        calls.length = results.length;
        if (!splits || !tx.bb || calls.length < 2) return { tx, results };
        this.cb++;
        calls.pop();
      } catch (e) {
        const [bad] = calls.splice(results.length, 1);
        if (!this.l.includes(bad)) this.C([bad], e);
      }
    }
  }
  /** Sends what waits, if nothing is under way. */
  Y() {
    if (!this.Q.Ib() || !this.waiting.length) return;
    if (this.Ha) return queueMicrotask(() => this.fb(this.Ha));
    if (this.P || this.X) return;
    this.P = true;
    queueMicrotask(() => this.Ga.length || this.Jb());
  }
  /**
   * While the page goes, writes are sent at once, each on the state that those before it will leave. They are requests
   * like all others. So a page that comes back sends them again under their ids, and they are applied once.
   */
  fb(on) {
    this.Ha = on;
    while (on && this.Q.Ib() && this.waiting.length) void this.Jb();
    this.Ia();
    this.Y();
  }
  async Jb() {
    const { Ga: flights } = this;
    const base = flights[flights.length - 1]?.tx.vc();
    let calls = this.waiting.slice(0, this.V > flights.length ? 1 : void 0);
    let body;
    let flight;
    for (; ; ) {
      flight = { db: calls, ...this.Hb(calls, maxOperations, base) };
      body = flight.tx.ab();
      if (calls.length < 2 || flight.tx.size <= maxConditions && JSON.stringify(body).length <= maxBytes) break;
      calls = calls.slice(0, calls.length >> 1);
    }
    this.P = true;
    flights.push(flight);
    const sent = new Set(calls);
    this.waiting = this.waiting.filter((c) => !sent.has(c));
    try {
      if (body.then.length || body.if) {
        const answer = await this.Q.send({ do: "txn", ...body });
        if (answer.applied === false)
          throw new ConclaveError("conflict", "others have changed what this write depends on");
      }
    } catch (e) {
      flight.error = e;
    }
    flight.gb = true;
    if (flights.every((f) => f.gb)) this.xc();
  }
  /** Ends the transactions under way: what the servers have said before is applied first. */
  xc() {
    const flights = this.Ga.splice(0);
    for (const { db: calls, results } of flights.filter((f) => !f.error)) {
      this.W = 0;
      this.V = Math.max(0, this.V - 1);
      for (const [i, c] of calls.entries()) this.B(c, () => c.resolve(results[i]));
    }
    let overtaken = false;
    for (const { db: calls, error } of flights.reverse()) {
      if (error && overtaken) this.C(calls, error);
      else if (error) this.$(calls, error);
      overtaken || (overtaken = !error || error.retry === "unknown" || error.code === "unknown_outcome");
    }
    this.P = false;
    this.Q.gb();
    this.Y();
    this.Ia();
  }
  $(calls, e) {
    const open = calls.filter((c) => !c.la);
    if (e.code === "conflict" || e.retry === "safe" || e.code === "wrong_type" && this.W < 3) {
      this.waiting.unshift(...open);
      this.W++;
      const wait = e.retry === "safe" ? Number(e.details.retry_after_ms ?? 50) : 0;
      const more = this.W > 3 || wait ? Math.random() * Math.min(1e3, 5 * 2 ** this.W) : 0;
      if (!(wait + more)) return;
      clearTimeout(this.X);
      this.X = setTimeout(() => {
        this.X = void 0;
        this.Y();
      }, wait + more);
    } else if (open.length > 1 && e.retry === "never" && e.code !== "session_ended" && e.code !== "unknown_outcome") {
      this.waiting.unshift(...open);
      this.V = open.length;
    } else {
      this.V = Math.max(0, this.V - 1);
      this.C(open, e);
    }
  }
  B(call, how) {
    if (call.la) return;
    call.la = true;
    clearTimeout(call.z);
    how();
  }
  C(calls, e) {
    for (const c of calls) this.B(c, () => c.reject(e));
    this.waiting = this.waiting.filter((c) => !c.la);
    this.Ia();
  }
  /** Rejects the calls whose time is over, all at once: without a connection, many can wait. */
  wc() {
    const due = (c) => performance.now() + 5 >= c.until;
    this.C(
      this.l.filter(due),
      new ConclaveError("unknown_outcome", "no server has answered in time; the write may be applied", "unknown")
    );
    const waiting = this.waiting.filter(due);
    if (!waiting.length) return;
    this.C(
      waiting,
      this.W > 3 ? new ConclaveError("conflict", "others have changed what this write depends on again and again", "safe") : new ConclaveError("unavailable", "no server has answered in time; the write was not sent", "safe")
    );
    this.Z();
  }
  /** Rejects the writes that were not sent. */
  n(e) {
    this.C(this.waiting, e);
    this.Z();
  }
  /** Rejects everything that has no answer, also in the future. */
  end(e) {
    this.w = e;
    clearTimeout(this.X);
    this.X = void 0;
    this.C(this.l, e.code === "session_ended" ? e : mayBeApplied(e));
    this.C(this.waiting, e);
    this.Z();
  }
  /** Resolves when nothing waits for an answer any more, or, while the page goes, when everything is sent. */
  yc() {
    return new Promise((done) => {
      this.Eb.push(done);
      this.Ia();
    });
  }
  Ia() {
    if ((this.Ha || !this.P) && !this.waiting.length) this.Eb.splice(0).forEach((done) => done());
  }
};

// src/core.ts
var Core = class extends Emitter {
  constructor(options, absent) {
    super();
    this.absent = absent;
    this.b = new Replica();
    /** The fences of the locks that are held, by place. */
    this.fences = /* @__PURE__ */ new Map();
    /** Counts the changes of each store, so that lists of it can be kept until the next one. */
    this.Ja = /* @__PURE__ */ new Map();
    /** The node that serves this client. */
    this.node = "";
    this.features = [];
    /** Counts the changes of the peers, like `versions`. */
    this.Ka = 0;
    /** What the unanswered writes show. */
    this.j = /* @__PURE__ */ new Map();
    /** Places that have changed in this update, with the value and the entry that were published before. */
    this.ma = /* @__PURE__ */ new Map();
    this.Kb = 0;
    /** Frames that wait for the answer of the transaction under way. */
    this.na = [];
    this.La = false;
    /** Reports whether the last page of the snapshot has arrived. */
    this.H = false;
    this.detail = {};
    this.e = new Writer(this, {
      send: async (body) => {
        try {
          const sentAt = now();
          const ok = await this.d.request(body);
          this.k.ha(sentAt);
          return ok;
        } finally {
          if (!this.H) {
            await new Promise((done) => {
              const stop = this.c("complete", () => done(stop()));
            });
          }
        }
      },
      Ib: () => this.d?.status === "connected" && this.H,
      u: (e) => this.u(e),
      s: (places) => this.update(() => {
        for (const p of places) this.eb(p);
      }),
      gb: () => this.update(() => {
        this.La = false;
        this.Lb();
        this.e.Z();
      })
    });
    this.d = new Connection(options, this);
    this.k = new Lease(
      this.d,
      () => this.g("lease"),
      () => this.b.peers.get(this.self)?.state === "detached"
    );
  }
  // The state
  entry(at) {
    return this.b.entries.get(placeId(at));
  }
  /** The value that the app sees: the servers' state with the unanswered writes. */
  value(place) {
    return this.j.has(place) ? this.j.get(place) : this.b.entries.get(place)?.value;
  }
  /** Reports whether a peer is somebody else. The peer of a tab that this person has closed is not. */
  Mb(peer) {
    const self = this.b.peers.get(this.self);
    return peer?.peer !== this.self && !(peer?.state === "detached" && isSamePerson(self, peer));
  }
  eb(place) {
    this.ib(place);
    const written = this.e.Gb(place);
    if (written) this.j.set(place, written.G());
    else this.j.delete(place);
  }
  /** Notes the published value of a place, before it changes. */
  ib(place) {
    if (!this.ma.has(place)) this.ma.set(place, [this.value(place), this.b.entries.get(place)]);
    this.Nb(place);
  }
  Nb(place) {
    const store2 = storeOf(place);
    this.Ja.set(store2, (this.Ja.get(store2) ?? 0) + 1);
  }
  /** Runs changes of the state, and tells the listeners once, when the outermost one is over. */
  update(change) {
    this.Kb++;
    try {
      change();
    } finally {
      if (!--this.Kb) this.zc();
    }
  }
  zc() {
    const changed = [];
    const rewritten = /* @__PURE__ */ new Set();
    for (const [place, [old, entry]] of this.ma) {
      const fresh = this.value(place);
      const value = reuse(old, fresh);
      if (value !== fresh) {
        if (this.j.has(place)) this.j.set(place, value);
        else this.b.entries.get(place).value = value;
      }
      freeze(value);
      if (value !== old) changed.push(place);
      else if (entry?.rev !== this.b.entries.get(place)?.rev) rewritten.add(storeOf(place));
      this.Nb(place);
    }
    const touched = [...this.ma.keys()];
    this.ma.clear();
    const stores = new Set(changed.map(storeOf));
    for (const p of changed) this.g(`key ${p}`);
    for (const p of touched) this.g(`entry ${p}`);
    for (const s of stores) this.g(`store ${s}`);
    for (const s of rewritten) if (!stores.has(s)) this.g(`metadata ${s}`);
  }
  /** Waits for something that only comes with a connection. */
  Ob(what) {
    if (this.d.status !== "connected") return Promise.resolve();
    let stop;
    const disconnected = new Promise((done) => stop = this.c("status", done));
    return Promise.race([what, disconnected]).then(stop);
  }
  /** The error for a feature that the node lacks. */
  Pb(feature) {
    return badRequest(`node ${this.node} is too old for ${feature}`);
  }
  u(e) {
    if (this.ea.has("error")) this.g("error", e);
    else console.error(e);
  }
  // What the connection tells
  rev() {
    return this.H ? this.hb : void 0;
  }
  hc(ok, anew) {
    const before2 = this.self;
    this.self = ok.peer;
    this.node = ok.node;
    this.features = ok.features ?? [];
    this.Ka++;
    if (ok.peer && ok.ignored?.some((member) => /^(lasting|grace_ms|linger_ms)$/.test(member)))
      this.u(this.Pb("lasting, grace and linger"));
    if (anew && before2) {
      this.detail.newPeer = true;
      this.g("locks lost");
    }
    if (!ok.stream_resumed) {
      this.H = false;
      this.na.push({ reset: "reconnected" });
    }
    this.La = this.e.Fb;
    this.k.pc(this.d.sb, ok.grace_ms);
  }
  Ta() {
    this.k.Ta();
  }
  ic(e) {
    this.detail.newSession = true;
    this.k.end();
    this.e.n(e);
    this.H = false;
    this.na = [];
    this.La = false;
  }
  status(status, error) {
    if (status === "closed" || !this.d.resume?.peer) this.k.end(status === "closed");
    else if (status === "reconnecting") this.k.qc();
    if (status === "closed") this.e.end(error ?? roomLeft);
    const { detail } = this;
    if (status !== "connecting") this.detail = {};
    this.g("status", status, { ...detail, ...error && { error } });
    this.e.Y();
  }
  ec(frame) {
    for (const e of frame.events ?? []) if (e.type === "lock") this.g("lock received", e);
    this.na.push(frame);
    if (frame.reset) this.H = false;
    if (typeof frame.rev === "number" && !frame.more) {
      this.hb = frame.rev;
      if (frame.snapshot) this.H = true;
    }
    this.update(() => this.Lb());
    if (frame.snapshot && this.H) {
      this.g("complete");
      this.e.Y();
    }
  }
  /** The event of a write arrives just before its answer, and both are applied together. */
  Ac(frame) {
    if (!this.e.Fb) return false;
    return this.La || !!frame.events?.some((e) => (e.type === "put" || e.type === "delete") && e.by?.peer === this.self);
  }
  Lb() {
    let frame;
    let below = false;
    while ((frame = this.na[0]) && !this.Ac(frame)) {
      this.na.shift();
      below = this.Xa(frame) || below;
    }
    if (below) this.e.Z();
  }
  /** Applies a frame, and reports whether it has changed something below an unanswered write. */
  Xa(frame) {
    if (frame.reset) {
      this.snapshot = void 0;
    } else if (frame.snapshot) {
      const next = this.snapshot ?? (this.snapshot = new Replica());
      next.add(frame.snapshot);
      if (frame.more) return false;
      this.snapshot = void 0;
      for (const at of [...this.b.entries.keys(), ...next.entries.keys()]) this.ib(at);
      this.b = next;
      this.Ka++;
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
        this.ib(at);
        below || (below = !!this.e.Gb(at));
      }
      if (e.type === "peer") this.Ka++;
      this.b.Xa(e);
      return before2;
    });
    for (const [i, e] of events.entries()) {
      if (e.type === "message") this.message(e);
      if (e.type === "peer") this.g("peers", e.state);
      if (e.type === "lock") this.g("locks", e);
      this.g("event", e, entriesBefore[i]);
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
var Locks = class {
  constructor(core) {
    this.a = core;
    this.oa = /* @__PURE__ */ new Map();
    this.pa = /* @__PURE__ */ new Map();
    core.c("locks lost", () => this.Qb(notInRoom));
    core.c("lease", () => {
      const { status } = core.d;
      if (core.k.ga) this.Qb(status === "closed" || core.e.w ? notInRoom : unconfirmed);
    });
    core.c("lock received", (e) => {
      const held = this.pa.get(placeId(e));
      if (e.state !== "acquired" && e.state !== "queue" && held?.fence === e.fence) held.lose(`the lock was ${e.state}`);
    });
    core.c("replaced", (rev) => {
      for (const [place, held] of this.pa) {
        if (held.visible && held.fence <= rev && !this.Rb(place, held.fence)) held.lose(gone);
      }
      for (const place of core.b.locks.keys()) this.jb(place);
    });
    core.c("locks", (e) => e && this.jb(placeId(e)));
  }
  Rb(place, fence) {
    return !!this.a.b.locks.get(place)?.holders.some((h) => h.fence === fence);
  }
  Qb(why) {
    for (const h of this.pa.values()) h.lose(why);
  }
  /** Releases a grant that nobody waits for: the wait was abandoned, or the page was loaded again. */
  jb(place) {
    const { b: replica, self } = this.a;
    const stray = !this.oa.has(place) && replica.locks.get(place)?.holders.find((h) => h.owner === self);
    if (stray) void this.Sb(place, this.release(place, stray.fence));
  }
  async Sb(place, turn) {
    this.oa.set(place, turn);
    await turn;
    if (this.oa.get(place) === turn) this.oa.delete(place);
  }
  release(place, fence) {
    const [store2, key] = place.split("\0");
    return this.a.e.call((tx) => tx.add({ do: "release", store: store2, key, fence }), { deadline: Infinity }).catch(() => void 0);
  }
  async Bc(at, work, { wait = longest2, signal }) {
    const place = placeId(at);
    const begun = now();
    const before2 = this.oa.get(place);
    let release;
    const turn = new Promise((done) => release = done);
    const turnOver = this.Sb(
      place,
      (before2 ?? Promise.resolve()).then(() => turn)
    );
    const stop = new AbortController();
    const abort = () => stop.abort();
    const abortIn = (ms) => wait < longest2 ? setTimeout(abort, ms) : void 0;
    signal?.addEventListener("abort", abort);
    let timer = abortIn(wait);
    const aborted = new Promise((done) => stop.signal.addEventListener("abort", () => done()));
    const { e: writer } = this.a;
    let grant;
    try {
      if (before2 && !signal?.aborted) await Promise.race([before2, aborted]);
      clearTimeout(timer);
      if (writer.J && !signal?.aborted) {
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
      void turnOver.then(() => this.jb(place));
      throw e;
    } finally {
      clearTimeout(timer);
      signal?.removeEventListener("abort", abort);
    }
    return this.Aa(at, grant, stop, work, release);
  }
  /** Asks for a lock. Returns `undefined` if the grant had already ended when it arrived. */
  async acquire(at, wait_ms, signal) {
    const { d: connection, k: lease } = this.a;
    const options = { ofPeer: true, stop: { signal, error: timeout } };
    let sentAt = now();
    let visible = true;
    let unsure = false;
    const waiting = () => unsure = true;
    const { fence } = await connection.request({ do: "acquire", ...at, wait_ms }, { ...options, waiting });
    unsure || (unsure = !this.Rb(placeId(at), fence));
    while (unsure || !lease.nc(sentAt)) {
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
    lease.ha(sentAt);
    return { fence, visible };
  }
  /** Runs the work under a grant, and releases the lock when the work ends or the lock is lost. */
  async Aa(at, grant, stop, work, endTurn) {
    const { a: core } = this;
    const { fence } = grant;
    const place = placeId(at);
    let released;
    const release = () => {
      this.pa.delete(place);
      core.k.n(place);
      return released ?? (released = this.release(place, fence));
    };
    const lose = (why) => {
      if (released) return;
      const reason = new ConclaveError("stale_fence", why);
      if (!("reason" in stop.signal)) Object.assign(stop.signal, { reason });
      stop.abort(reason);
      void release();
    };
    this.pa.set(place, { ...grant, lose });
    core.fences.set(place, fence);
    core.k.Aa(place, { body: { do: "validate", ...at, fence }, invalid: () => lose(gone) });
    if (core.k.ga) lose(unconfirmed);
    try {
      if (stop.signal.aborted) throw stop.signal.reason;
      return await work({ fence, signal: stop.signal });
    } finally {
      core.fences.delete(place);
      await core.Ob(release().then(endTurn));
    }
  }
};
var timeout = new ConclaveError("lock_timeout", "the wait for the lock is over");

// src/options.ts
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
    if (resume?.peer) store(room, { resume, self, joinedAs, user }, !writer.w);
  };
  const hide = () => {
    writer.fb(true);
    save();
  };
  const back = () => {
    writer.fb(false);
    takeStored(room);
    connection.wake();
  };
  const seen = () => document.visibilityState === "visible" && connection.wake();
  const blocked = (e) => {
    if (e.effectiveDirective === "connect-src") connection.vb = false;
  };
  const stop = new AbortController();
  const { signal } = stop;
  addEventListener("pagehide", hide, { signal });
  addEventListener("pageshow", back, { signal });
  addEventListener("online", connection.wake, { signal });
  addEventListener("offline", connection.jc, { signal });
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
    this.a = core;
    this.values = /* @__PURE__ */ new Map();
    this.I = -Infinity;
    /** Who needs the own value: everybody, or only these peers. */
    this.qa = [];
    /** The servers have refused the last value. The app is told once, since cursors move all the time. */
    this.Ma = false;
    core.c(`message ${topic}`, (data, { peer }) => {
      if (!peer || !core.b.peers.has(peer)) return;
      this.values.set(peer, reuse(this.values.get(peer), data));
      this.s();
    });
    core.c("peers", () => {
      for (const peer of this.values.keys()) if (!core.b.peers.has(peer)) this.values.delete(peer);
      const { list } = this;
      const shown = this.j();
      if (list ? list.size !== shown.size || [...shown.keys()].some((p) => !list.has(p)) : shown.size) this.s();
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
    return new Map([...this.values].filter(([peer]) => this.a.Mb(this.a.b.peers.get(peer))));
  }
  s() {
    this.list = void 0;
    this.a.g("presence");
  }
  set(value) {
    const own = copy(value, "presence");
    if (equal(own, this.x)) return;
    this.x = own;
    this.send("all");
  }
  retry() {
    if (this.Ma) this.send("all");
  }
  send(to, pause = this.I + interval - now()) {
    var _a;
    if (this.x === void 0 || this.a.d.status !== "connected") return;
    this.qa = to === "all" || this.qa === "all" ? "all" : [...this.qa, ...to];
    this[_a = "z"] ?? (this[_a] = setTimeout(() => this._(), Math.max(0, pause)));
  }
  _() {
    const { qa: audience, a: core } = this;
    this.stop();
    this.I = now();
    const to = audience === "all" ? void 0 : { peers: audience };
    core.d.request({ do: "send", topic, data: this.x, to, ephemeral: true }, { once: true }).then(
      () => this.Ma = false,
      (e) => {
        var _a;
        if (e.retry === "safe") return this.send(audience, Number(e.details.retry_after_ms ?? 10 * interval));
        if (core.d.status !== "connected") return;
        if (e.code !== "forbidden" || !this.Ma) core.u(e);
        this[_a = "Ma"] || (this[_a] = e.code === "forbidden");
      }
    );
  }
  stop() {
    clearTimeout(this.z);
    this.z = void 0;
    this.qa = [];
  }
};

// src/claim.ts
var free = { mine: false, holder: void 0 };
var Claim = class {
  /** @internal Use `room.claim`. */
  constructor(core, at, attempt) {
    this.a = core;
    this.at = at;
    this.i = attempt;
    this.kb = free;
    this.Tb = false;
    /** Returns `mine` and `holder`. It is the same object until one of them changes. */
    this.getState = () => {
      const holder = this.Ub(this.a.entry(this.at));
      const mine = !!holder?.peer && holder.peer === this.a.self;
      const now2 = mine && this.a.k.ga ? free : { mine, holder };
      if (!equal(now2, this.kb)) this.kb = now2;
      return this.kb;
    };
    /**
     * Takes the claim if it is free, or if the same person has it in another page. Resolves to who has it: a lost race is
     * no error. `value` is stored under the key. Default: the token's user, or `true`.
     */
    this.take = (value) => this.i(async () => {
      const isEvent = typeof value?.preventDefault === "function";
      const own = value === void 0 || isEvent ? void 0 : copy(value, this.at.key);
      const taken = await this.t((key) => {
        const { self } = this;
        if (!self) throw badRequest("an observer cannot take a claim");
        const mine = key.$a(self.peer);
        const holder = this.Ub(key.entry);
        if (key.exists && !mine && !isSamePerson(this.self, holder)) return { mine, holder };
        if (own !== void 0) key.set(own, { bind: true });
        else if (!mine) key.set(key.exists ? key.G() : self.user ?? true, { bind: true });
        return { mine: true, holder: self };
      });
      const lost = taken.mine && (this.a.k.ga || taken.holder?.peer !== this.a.self);
      return lost ? this.getState() : taken;
    });
    /** Gives the claim back. Does nothing if this client does not have it. */
    this.release = () => this.t((key) => {
      if (key.$a(this.a.self)) key.delete();
    });
    /** Calls the listener soon, and when `mine` or `holder` changes. Returns a function that ends this. */
    this.subscribe = (listener) => {
      let told;
      const tell = () => {
        if (!stops.length) return;
        this.Cc();
        if (told === this.getState()) return;
        told = this.getState();
        listener(told);
      };
      const stops = [`entry ${placeId(this.at)}`, "peers", "status", "lease"].map((topic2) => this.a.c(topic2, tell));
      queueMicrotask(tell);
      return () => {
        for (const stop of stops.splice(0)) stop();
      };
    };
    const name = `claim ${placeId(at)}`;
    const follow = () => {
      if (core.self && core.entry(at)?.bound_to === core.self) core.k.Aa(name, { body: { do: "locks", ...at } });
      else core.k.n(name);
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
  Cc() {
    if (this.Tb || !this.self) return;
    this.Tb = true;
    const { mine, holder } = this;
    if (mine || holder?.state !== "detached" || !isSamePerson(this.self, holder)) return;
    void this.t((key) => key.$a(holder.peer, this.a.self) && key.set(key.G(), { bind: true }));
  }
  /** The write is not shown before its answer: both people in a race would see that they have won. */
  t(run) {
    const fence = this.a.fences.get(placeId(this.at));
    return this.a.e.call((tx) => run(tx.key(this.at, fence)), { optimistic: false });
  }
  get self() {
    return this.a.b.peers.get(this.a.self ?? "");
  }
  Ub(entry) {
    if (!entry?.bound_to) return entry && {};
    const { kind: kind2, ...author } = entry.by;
    const peer = entry.bound_to;
    return this.a.b.peers.get(peer) ?? (author.peer === peer ? author : { peer });
  }
};

// src/store.ts
var DELETE = Symbol.for("conclave.delete");
var Store = class {
  /** @internal */
  constructor(core, locks, storeName, defaults) {
    this.a = core;
    this.locks = locks;
    this.D = storeName;
    this.defaults = defaults;
    this.lb = /* @__PURE__ */ new Map();
    this.Dc = /* @__PURE__ */ new Map();
  }
  at(key) {
    if (typeof key !== "string" || !key || key.includes("*"))
      throw badRequest(`${JSON.stringify(key)} is not the name of a key`);
    return { store: this.D, key };
  }
  /** Returns a value of the local copy, or its default. An equal value always has the same reference. */
  get(key) {
    const { p: running } = this.a.e;
    const value = running ? running.Cb(this.at(key)) : this.a.value(placeId(this.at(key)));
    return value === void 0 ? this.defaults?.[key] : value;
  }
  /** Returns the whole store as an object, with the defaults. It is the same object until something changes. */
  getState() {
    const { p: running } = this.a.e;
    const version = this.a.Ja.get(this.D) ?? 0;
    if (!running && this.state?.version === version) return this.state.value;
    const state = { ...this.defaults };
    const items = this.list("");
    if (running) {
      for (const key of [...Object.keys(state), ...items.map((i) => i.key)]) this.Vb(state, key, key);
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
    if (this.a.e.p) {
      return this.list(prefix).map((item2) => this.Vb(item2, "value", item2.key));
    }
    const version = this.a.Ja.get(this.D) ?? 0;
    const old = this.lb.get(prefix);
    if (old?.version === version) return old.items;
    const before2 = new Map(old?.items.map((i) => [i.key, i]));
    const items = this.list(prefix).map((item2) => {
      const i = before2.get(item2.key);
      return i && i.value === item2.value && i.at === item2.at && equal(i.by, item2.by) ? i : item2;
    });
    const same = old && items.length === old.items.length && items.every((item2, i) => item2 === old.items[i]);
    this.lb.set(prefix, { version, items: same ? old.items : items });
    return same ? old.items : items;
  }
  /** Lists entries. A function of `change` or `transact` gets them as they are before its own call. */
  list(prefix) {
    const { a: core, D: store2 } = this;
    const { entries, yb: byAge } = core.b;
    const { p: running } = core.e;
    const start = placeId({ store: store2, key: prefix });
    return [.../* @__PURE__ */ new Set([...entries.keys(), ...running?.keys.keys() ?? [], ...core.j.keys()])].filter((place) => place.startsWith(start)).sort(byAge).map((place) => {
      const key = place.slice(store2.length + 1);
      const { by, at } = entries.get(place) ?? { by: { kind: "peer", peer: core.self } };
      return { key, value: running ? running.Fa({ store: store2, key }) : core.value(place), by, at };
    }).filter((item2) => item2.value !== void 0);
  }
  /** Gives an object a field with the value of a key. The running transaction depends on the key only if it is read. */
  Vb(holder, field, key) {
    const { e: writer } = this.a;
    const tx = writer.p;
    const at = { store: this.D, key };
    const value = tx.Fa(at);
    const get = () => {
      if (writer.p === tx) tx.Cb(at);
      return value === void 0 ? this.defaults?.[key] : freeze(value);
    };
    return Object.defineProperty(holder, field, { get, enumerable: true, configurable: true });
  }
  /** Calls the listener soon, and after every change of the key. Returns a function that ends this. */
  subscribe(key, listener) {
    const place = placeId(this.at(key));
    return this.Wb(`key ${place}`, () => listener(this.get(key)));
  }
  /**
   * Calls the listener soon, and after every change of the store. If the app uses `entries`, their `by` and `at`
   * count as well.
   */
  subscribeAll(listener) {
    const stops = [
      this.Wb(`store ${this.D}`, listener),
      this.a.c(`metadata ${this.D}`, () => this.lb.size && listener())
    ];
    return () => stops.forEach((stop) => stop());
  }
  Wb(topic2, listener) {
    let first = true;
    const call = () => {
      first = false;
      listener();
    };
    const stop = this.a.c(topic2, call);
    queueMicrotask(() => first && call());
    return () => {
      first = false;
      stop();
    };
  }
  /** Writes a value, whatever is there. Use `change` if the new value depends on the old one. */
  set(key, value, options = {}) {
    return this.i(async () => {
      const own = copy(value, key);
      checkOptions(options);
      const taken = await this.t(key, (tx) => options.absent && tx.sc() || tx.set(own, options), options);
      if (taken) throw keyExists(key);
    });
  }
  /** Deletes a key. */
  delete(key, options) {
    return this.t(key, (tx) => tx.delete(), options);
  }
  /**
   * Changes a value by a function, which changes the draft that it gets or returns another value. Nobody's update is
   * lost: if somebody else has changed what the function has read, it runs again. So it must not have other effects.
   * To delete the key, return `DELETE`.
   */
  change(key, change, options) {
    return this.t(
      key,
      (tx) => {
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
  t(key, run, options) {
    return this.i(() => {
      const at = this.at(key);
      const fence = this.a.fences.get(placeId(at));
      return this.a.e.call((tx) => run(tx.key(at, fence)), options);
    });
  }
  /** Every promise that the app gets is an Answer. What is thrown at once becomes its error. */
  i(make) {
    return Answer.of(
      (resolve, reject) => void make().then(resolve, reject),
      (e) => this.a.u(e)
    );
  }
  /**
   * Changes several keys together, or none. The function gets a draft of the store and runs again if somebody else has
   * changed what it has read. The promise has what it returned. `tx.set` writes with `bind` or `ttl`.
   */
  transact(change, options) {
    const fences = new Map(this.a.fences);
    return this.i(
      () => this.a.e.call((tx) => {
        const draft = stateDraft(tx, this.D, (key) => fences.get(placeId({ store: this.D, key })));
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
    return getOrMake(this.Dc, key, () => new Claim(this.a, this.at(key), (make) => this.i(make)));
  }
  /**
   * Waits for the lock of a key, runs the function, and releases the lock. Nobody else can write the key meanwhile. The
   * servers keep the lock while this peer is in the room. Do not ask for it again inside of `work`: that would wait for
   * itself.
   */
  lock(key, work, options = {}) {
    return this.i(() => this.locks.Bc(this.at(key), work, options));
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
          if (saved && !equal(saved.self, self)) core.g("self differs");
          return saved?.resume;
        }
      },
      (at) => at.store === "default" ? defaults[at.key] : void 0
    );
    super(core, new Locks(core), "default", defaults);
    this.name = name;
    this.stores = /* @__PURE__ */ new Map();
    this.x = self;
    this.pb = copy({ name: options.name, ref, data });
    this.nb = new Presence(core);
    this.ready = new Promise((resolve, reject) => {
      core.c("complete", () => resolve(this));
      core.c("status", (s, { error }) => s === "closed" && reject(error ?? roomLeft));
    });
    this.ready.catch(() => void 0);
    this.ob = watchPage(name, core, self);
    core.c("self differs", () => this.Xb({ name: "", data: null, ...this.pb }).catch(() => void 0));
  }
  /** How the connection is. */
  get status() {
    return this.a.d.status;
  }
  /** Why there is no connection; `undefined` if there is one, during the first attempt, and after `leave`. */
  get error() {
    return this.a.d.L;
  }
  /** The node that this client is connected to, or was last. */
  get node() {
    return this.a.node;
  }
  /** The newest revision of the cluster that this client knows. */
  get rev() {
    return this.a.hb ?? 0;
  }
  /** The servers' time in milliseconds: for a countdown that ends for all at once, whatever their clocks show. */
  get time() {
    return Math.round(now() + this.a.d.tb);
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
    return this.Yb().peers;
  }
  /** Everybody else in the room. A disconnected peer of this same person, such as a closed tab, is left out. */
  get others() {
    return this.Yb().others;
  }
  Yb() {
    const { Ka: version, b: replica } = this.a;
    if (this.mb?.version !== version) {
      const peers = [...replica.peers.values()].sort((a, b) => a.joined_rev - b.joined_rev);
      this.mb = { version, peers, others: peers.filter((p) => this.a.Mb(p)) };
    }
    return this.mb;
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
    const { entries, yb: byAge } = this.a.b;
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
    return this.i(() => this.Xb(self));
  }
  async Xb(self) {
    const own = copy(self, "self");
    Object.assign(this.pb, own);
    await this.T({ ...own, do: "set_self" });
    Object.assign(this.x, own);
  }
  /**
   * Gives the servers a new token of the same user, for one whose rights have changed. This peer keeps its locks and
   * entries. Returns the role that it has now. Nobody needs a new token to stay.
   */
  auth(token) {
    return this.i(async () => {
      if (typeof token !== "string") throw badRequest("token: must be a string");
      const { role } = await this.T({ do: "auth", token: token.trim() });
      const { ca: tokens2 } = this.a.d;
      if (typeof tokens2.sa === "string") tokens2.sa = token;
      return role;
    });
  }
  /**
   * Ends the room's session for everybody, and deletes its data. Earlier writes of this client are applied first.
   * Afterwards the status of every peer is `closed`, with the error `session_ended`. It needs the right `end`, which
   * hosts have.
   */
  end() {
    return this.i(async () => {
      await this.qb({ do: "end" }).catch((e) => {
        if (e.code !== "session_ended") throw e;
      });
      if (this.a.self) this.a.d.close(sessionEnded);
    });
  }
  /**
   * Removes a peer from the room. It needs the right `remove_peer`, which hosts have. If the servers check tokens, the
   * peer's user is banned until the session ends, and all of that user's peers are removed.
   *
   * @param peer The peer's id, such as `room.others[0].peer`.
   * @param options Pass `{ bar: false }` to disconnect only this peer, without a ban.
   */
  removePeer(peer, options = {}) {
    return this.i(() => this.qb({ ...options, do: "remove_peer", peer }));
  }
  /**
   * Gives a peer another role, whose rights apply immediately. It needs the right `set_role`, which hosts have.
   *
   * @param peer The peer's id, such as `room.others[0].peer`.
   */
  setRole(peer, role) {
    return this.i(() => this.qb({ do: "set_role", peer, role }));
  }
  /** Sends a request of a host, which must not overtake the writes that were made before it. */
  async qb(body) {
    const { a: core } = this;
    checkOptions(body);
    await core.e.call(() => void 0);
    await this.T(body).catch((e) => {
      throw e.message.includes("unknown verb") ? core.Pb(body.do) : e;
    });
  }
  /** Sends a request that belongs to this peer, and waits for up to 10 s. */
  async T(body) {
    const stop = new AbortController();
    const timer = setTimeout(() => stop.abort(), 1e4);
    const error = new ConclaveError("unavailable", "no server has answered in time", "unknown");
    try {
      return await this.a.d.request(body, { stop: { signal: stop.signal, error } });
    } finally {
      clearTimeout(timer);
    }
  }
  /** Sends a message to everybody in the room, or to some. Messages have one order with all writes. */
  send(topic2, data, options = {}) {
    const { to, echo, ephemeral, ...rest } = options;
    return this.i(async () => {
      checkOptions({ topic: topic2, to, echo });
      const op = { do: "send", topic: topic2, data: copy(data, "data"), to, echo };
      if (ephemeral) this.a.d.ra({ ...op, ephemeral });
      else await this.a.e.call((tx) => tx.add(op), rest);
    });
  }
  onMessage(topic2, listener) {
    return this.a.c(`message ${topic2}`, listener);
  }
  /** Shows others a value that changes often, like a cursor. It is not stored, and goes with this peer. */
  setPresence(value) {
    this.nb.set(value);
  }
  /** The presence of the others, by peer. It is the same map until something changes. */
  get presence() {
    return this.nb.others;
  }
  /** Calls the listener when somebody's presence changes. */
  onPresence(listener) {
    return this.a.c("presence", listener);
  }
  /** @internal Stops trying to join. */
  giveUp() {
    const { d: connection } = this.a;
    connection.close(connection.L ?? unreachable(connection.M.servers));
    this.ob();
  }
  /** Leaves the room, after the writes that have no answer yet. Nothing of this room runs afterwards. */
  async leave() {
    this.a.e.w = roomLeft;
    await this.a.Ob(this.a.e.yc());
    this.a.k.end(true);
    this.ob();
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
