var ConclaveError = class extends Error {
  constructor(code, message, retry = "never", details = {}) {
    super(message), this.code = code, this.retry = retry, this.details = details, this.name = "ConclaveError";
  }
};

function fromWire({code, message = code, retry, details}) {
  return "limit_exceeded" === code && details?.max && (message += ` (${details.actual ? `${details.actual}, ` : ""}at most ${details.max})`), 
  "forbidden" === code && details?.key && (message += ` (key ${JSON.stringify(details.key)})`), 
  message.startsWith("do: unknown verb") && (message = `the node is too old; upgrade the cluster (${message})`), 
  new ConclaveError(code, message, retry, details);
}

var badRequest = message => new ConclaveError("bad_request", message);

var roomLeft = new ConclaveError("unavailable", "the room was left");

var sessionEnded = new ConclaveError("session_ended", "the session of the room has ended");

var isHiddenConflict = e => "conflict" === e.code && !!e.details.exists && 0 === e.details.rev;

var isContainer = v => "object" == typeof v && null !== v;

var isObject = v => isContainer(v) && !Array.isArray(v);

var has = (o, k) => Object.prototype.hasOwnProperty.call(o, k);

function byteLength(text) {
  let bytes = text.length;
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    unit > 127 && (bytes += unit < 2048 || unit >= 55296 && unit < 57344 ? 1 : 2);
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
  "__proto__" === k ? Object.defineProperty(o, k, {
    value: v,
    writable: !0,
    enumerable: !0,
    configurable: !0
  }) : o[k] = v;
}

function getOrMake(map, k, make) {
  let v = map.get(k);
  return void 0 === v && map.set(k, v = make()), v;
}

function copy(value, at = "the value", read = (o, k) => o[k], depth = 0) {
  if (depth > 128) throw badRequest(`${at.slice(0, 80)}… is nested too deeply, or contains itself`);
  switch (typeof value) {
   case "string":
   case "boolean":
    return value;

   case "number":
    if (Number.isFinite(value)) return value;
    break;

   case "object":
    {
      if (null === value) return value;
      if (Array.isArray(value)) return Array.from(value, (_, i) => copy(read(value, `${i}`), `${at}[${i}]`, read, depth + 1));
      const json = value.toJSON;
      if ("function" == typeof json) return copy(json.call(value), at, read, depth + 1);
      const prototype = Object.getPrototypeOf(value);
      if (prototype && Object.getPrototypeOf(prototype)) break;
      const result = {};
      for (const k of Object.keys(value)) {
        const v = read(value, k);
        void 0 !== v && put(result, k, copy(v, `${at}.${k}`, read, depth + 1));
      }
      return result;
    }
  }
  const name = "number" == typeof value ? value : "object" == typeof value ? value.constructor?.name : typeof value;
  throw badRequest(`${at} is ${name}, which JSON does not have`);
}

function freeze(value) {
  return isContainer(value) && !Object.isFrozen(value) && Object.values(Object.freeze(value)).forEach(freeze), 
  value;
}

var kind = v => null === v ? "null" : Array.isArray(v) ? "array" : typeof v;

function reuse(old, next) {
  if (old === next || !isContainer(next) || kind(old) !== kind(next) || inexact.has(next) || inexact.has(old)) return next;
  const a = old;
  const b = next;
  const keys = Object.keys(b);
  const before2 = Object.keys(a);
  let equal2 = keys.length === before2.length && keys.every((k, i) => k === before2[i]);
  for (const k of keys) {
    const v = has(a, k) ? reuse(a[k], b[k]) : b[k];
    has(a, k) && v === a[k] || (equal2 = !1), v === b[k] || Object.isFrozen(b) || put(b, k, v);
  }
  return equal2 ? old : next;
}

var equal = (a, b) => {
  if (a === b) return !0;
  if (!isContainer(a) || !isContainer(b) || kind(a) !== kind(b)) return !1;
  const keys = Object.keys(a);
  return keys.length === Object.keys(b).length && keys.every(k => has(b, k) && equal(a[k], b[k]));
};

var inexact = /* @__PURE__ */ new WeakMap;

var marker = `inexact ${Math.random()}`;

var tokens = /"(?:[^"\\]|\\.)*"|-?\d+(?:\.\d+)?(?:[eE][+-]?\d+)?/g;

function isRounded(holder, member, least = 0) {
  const value = holder[member];
  return isContainer(value) ? Object.keys(value).some(k => isRounded(value, k, least)) : !!exactNumber(holder, `${member}`) && Math.abs(value) >= least;
}

var unsafe = 2 ** 53;

var isInexact = o => isRounded([ o ], 0);

var exactNumber = (holder, member) => inexact.get(holder)?.get(member);

var unround = (holder, member) => exactNumber(holder, member) ? marker + exactNumber(holder, member) : holder[member];

var stringify = value => JSON.stringify(value).replace(RegExp(`"${marker}([-+.\\w]+)"`, "g"), "$1");

function parse(text) {
  if (!/[\d.]{16}|\d[eE][+-]?\d/.test(text)) return JSON.parse(text);
  let found = !1;
  const marked = text.replace(tokens, token => '"' === token[0] || decimal(token) === decimal(String(Number(token))) ? token : (found = !0, 
  `{"${marker}":"${token}"}`));
  const frame = JSON.parse(marked);
  return found && unmark(frame), frame;
}

function unmark(o) {
  for (const [k, v] of Object.entries(o)) if (isContainer(v)) if (has(v, marker)) {
    const digits = v[marker];
    put(o, k, Number(digits)), inexact.set(o, (inexact.get(o) ?? /* @__PURE__ */ new Map).set(k, digits));
  } else unmark(v);
}

function decimal(token) {
  const [, sign, whole, part = "", exponent = "0"] = /^(-?)(\d+)(?:\.(\d+))?(?:[eE]([+-]?\d+))?$/.exec(token) ?? [];
  if (void 0 === whole) return token;
  const digits = (whole + part).replace(/^0+/, "");
  const short = digits.replace(/0+$/, "");
  return short && `${sign}${short}e${Number(exponent) - part.length + digits.length - short.length}`;
}

async function ask(core, body) {
  const stop = new AbortController;
  const timer = setTimeout(() => stop.abort(), 1e4);
  const error = new ConclaveError("unavailable", "no server has responded in time", "unknown");
  try {
    return await core.s.request(body, {
      Ae: {
        signal: stop.signal,
        error
      }
    });
  } finally {
    clearTimeout(timer);
  }
}

async function askInOrder(core, body) {
  return checkOptions(body), await core.o.call(() => {}, {}, {
    $e: !0
  }), ask(core, body);
}

async function askAsWrite(core, body) {
  let response;
  checkOptions(body), await core.o.call(() => {}, {}, {
    Xt: () => (response = ask(core, body)).catch(() => {})
  }), await response;
}

var isBlind = call => !(!call.dn && !call.de || call.Yt);

function checkDeadline(deadline) {
  if (null != deadline && !("number" == typeof deadline && deadline >= 0)) throw badRequest("deadline: must be a number of milliseconds");
}

var slept = 0;

var last;

function now() {
  const wall = Date.now();
  const steady = performance.now();
  const gap = last ? wall - last.wall - (steady - last.steady) : 0;
  return gap > 1e3 && (slept += gap), last = {
    wall,
    steady
  }, steady + slept;
}

var Liveness = class {
  constructor(watched) {
    this.lt = watched, this.Zt = 0, this.es = 0, this.J = 1 / 0, this.ue = 1 / 0, this.qe = -1 / 0, 
    this.un = 0, this.fn = -1 / 0;
  }
  get ss() {
    return now() - this.es < 1.25 * this.Zt;
  }
  get pn() {
    return now() < this.fn + 6e4 ? this.un : 0;
  }
  get ns() {
    return Math.min(3e3, Math.max(400, 4 * this.lt.U()) * 2 ** this.pn);
  }
  rs(pingEvery) {
    this.Zt = pingEvery, this.qe = 1 / 0, this.mn();
  }
  is() {
    this.yn(), this.qe = -1 / 0, clearTimeout(this.g);
  }
  yn() {
    this.es = now(), this.J = this.ue = 1 / 0, this.ts?.(), this.ts = void 0;
  }
  mn() {
    this.dt(now() + this.ns);
  }
  Le(timeout2) {
    const leavesAt = now() + this.lt.os();
    this.J === 1 / 0 && (this.ue = leavesAt + this.ns, this.lt.Er()), this.J = Math.min(this.J, leavesAt + timeout2), 
    this.dt(Math.min(this.ue, this.J));
  }
  _r() {
    this.un = this.pn + 1, this.fn = now();
  }
  dt(time) {
    time >= this.qe || (clearTimeout(this.g), this.qe = time, this.g = setTimeout(() => this.P(), Math.ceil(time - now())));
  }
  P() {
    const {es: heardAt, lt: watched} = this;
    const time = now();
    if (this.qe = 1 / 0, time >= this.J) return watched.Rr();
    if (time >= this.ue && (this.ue = 1 / 0, this.ts = watched.Mr()), this.J < 1 / 0) return this.dt(Math.min(this.ue, this.J));
    const pingAt = Math.min(Math.max(heardAt, watched.as()) + this.ns, heardAt + this.Zt + 1e3);
    time >= pingAt ? this.Le(5e3) : this.dt(pingAt);
  }
};

function race(count, open, won, failed2, ask2) {
  const opening = /* @__PURE__ */ new Set;
  let tried = 0;
  let timer;
  let dropTimer;
  const asking = new AbortController;
  const dropOldest = (handshake, slack) => {
    dropTimer = setTimeout(() => {
      const [oldest, next] = opening;
      next && opening.delete(oldest) && oldest.close(4e3), dropOldest(handshake, 1.3 * slack || 1200);
    }, handshake + slack);
  };
  const measure = async index => {
    const begun = now();
    await ask2(index, asking.signal), asking.signal.aborted || dropOldest(4 * (now() - begun), 0), 
    asking.abort();
  };
  const cancel = () => {
    asking.abort(), clearTimeout(dropTimer), clearTimeout(timer);
    for (const socket of opening) opening.delete(socket) && socket.close(4e3);
  };
  const tryNext = () => {
    if (clearTimeout(timer), tried === Math.max(count, 6)) return;
    const index = tried++;
    let socket;
    try {
      socket = open(index);
    } catch (e) {
      return cancel(), failed2(e);
    }
    opening.add(socket), ask2 && index >= count && measure(index).catch(() => {}), timer = setTimeout(tryNext, 1e3), 
    socket.onopen = () => {
      if (!opening.delete(socket)) return socket.close(4e3);
      cancel(), won(socket, index);
    }, socket.onerror = socket.onclose = () => {
      if (opening.delete(socket)) {
        if (opening.size) return tryNext();
        cancel(), failed2();
      }
    };
  };
  return tryNext(), cancel;
}

function serverList(given) {
  const servers = String(given).split(/,(?=\s*(?:https?:|,|$))/).map(s => s.trim().replace(/\/+$/, "")).filter(Boolean);
  if (!servers.length || servers.some(s => !/^https?:\/\/[^/\s,]+(\/|$)/.test(s))) throw badRequest(`servers: each address of "${given}" must begin with http:// or https://, with commas in between`);
  return servers;
}

var unavailable = message => new ConclaveError("unavailable", message, "safe");

var isLocal = host => /(^|\.)localhost$|^127\.|^\[::1]$/.test(host);

function unreachable(servers, denied = !1) {
  const page = globalThis.location;
  const mayNeedPermission = denied || page?.hostname && !isLocal(page.hostname) && !servers.includes(page.origin);
  const names = servers.map(s => s.replace(/\/\/[^/]*@/, "//")).join(", ");
  return unavailable(`the servers could not be reached: ${names}${mayNeedPermission ? ". If they have a private address, the user must give this page the permission for local network access" : ""}`);
}

async function isDenied() {
  for (const name of [ "local-network", "loopback-network", "local-network-access" ]) try {
    if ("denied" === (await navigator.permissions.query({
      name
    })).state) return !0;
  } catch {}
  return !1;
}

async function probe(url, servers, signal) {
  let answer;
  try {
    answer = await fetch(url, {
      signal
    });
  } catch (e) {
    const code = e?.cause?.code;
    const answers = url.includes("@") || !!code && !/CONN|SOCKET|TIME|UNREACH/.test(code);
    return {
      hs: answers,
      error: unreachable(servers, await isDenied())
    };
  }
  const problem = await answer.json().catch(() => {});
  const said = `${answer.status} ${problem?.detail ?? answer.statusText}`;
  let error = unavailable(`the server or its proxy responds: ${said}`);
  return "upgrade" === problem?.details?.field ? error = unavailable(`the server responds, but no WebSocket gets through. A proxy must pass on the headers Upgrade and Connection. Without them the server says: ${said}`) : "never" === problem?.retry && "unauthenticated" !== problem.code && (error = fromWire({
    ...problem,
    message: problem.detail
  })), {
    hs: answer.status < 500,
    error
  };
}

var Requests = class {
  constructor(line) {
    this.$ = line, this.cs = 0, this.ut = 8, this.k = /* @__PURE__ */ new Set;
  }
  ls() {
    return ++this.cs;
  }
  add(body, options = {}) {
    return new Promise((resolve, reject) => {
      const r = {
        ...options,
        H: body,
        O: 0,
        resolve,
        reject
      };
      const {Ae: stop} = options;
      this.k.add(r), this.$.pt() && this.Ke(r), stop?.signal.addEventListener("abort", () => {
        this.k.delete(r) && (reject(stop.error), r.c && "acquire" === body.do && this.add({
          do: "cancel",
          request: r.c.id
        }, {
          gn: !0
        }).catch(() => {}));
      }, {
        once: !0
      });
    });
  }
  Ar() {
    for (const r of this.k) r.c && "acquire" === r.H.do && this.mt({
      do: "cancel",
      request: r.c.id
    });
  }
  mt(body) {
    this.$.pt() && this.q(stringify({
      id: this.ls(),
      ...body
    }), e => this.$.b(e));
  }
  $r() {
    this.ft = void 0, this.ut = 8;
    const order = r => r.c?.id ?? this.cs + 1;
    for (const r of [ ...this.k ].sort((a, b) => order(a) - order(b))) this.Ke(r);
  }
  Ke(r) {
    if (r.c) r.c.repeats++; else {
      const id = this.ls();
      r.c = {
        id,
        text: stringify({
          id,
          ...r.H
        }),
        repeats: 0
      }, r.qr?.(id);
    }
    r.O = now(), this.q(r.c.text, e => this.k.delete(r) && r.reject(e));
  }
  q(text, refuse) {
    byteLength(text) > 2 << 20 ? refuse(new ConclaveError("limit_exceeded", "a request can have at most 2 MiB")) : this.$.send(text);
  }
  Lr(frame) {
    const r = [ ...this.k ].find(r2 => r2.c?.id === frame.id);
    if (r) if (frame.waiting) r.O = 1 / 0, r.waiting?.(); else if (frame.error) {
      const e = fromWire(frame.error);
      if (this.We(r, e), "unavailable" !== e.code || r.once || !this.$.pt()) return;
      this.ft ?? (this.ft = this.cs), frame.id > this.ft && this.$.vn(e, 0);
    } else r.once || (this.ft = void 0), "txn" === r.H.do && (this.ut = Math.min(512, Math.max(8, r.c.text.length / (now() - r.O + 1)))), 
    this.k.delete(r), r.resolve(frame.ok); else frame.error && /^(bad|limit|forb)/.test(frame.error.code) && this.$.b(fromWire(frame.error));
  }
  We(r, e) {
    const {repeats} = r.c;
    const wait = Number(e.details.retry_after_ms ?? 0);
    const undecided = "safe" === e.retry ? repeats > 0 : "unknown" === e.retry && "unknown_outcome" === e.code;
    if (undecided && !r.once) return this.$.vn(e, wait + Math.random() * Math.min(2e3, 50 * 2 ** repeats));
    if ("safe" === e.retry && !r.once && "txn" !== r.H.do) {
      r.c = void 0, r.O = 1 / 0;
      const again = () => this.$.pt() && this.k.has(r) && !r.c && this.Ke(r);
      return this.$.Ie(again, (50 + wait) * (1 + Math.random()));
    }
    this.k.delete(r);
    const isShutOut = "forbidden" === e.code && ("join" === e.details.action || "barred" === e.details.reason);
    repeats && "txn" === r.H.do ? "bad_request" === e.code ? r.reject(new ConclaveError("unknown_outcome", e.message, "unknown", e.details)) : r.reject(isShutOut ? mayBeApplied(e) : e) : r.reject(e);
  }
  as() {
    return [ ...this.k ].reduce((oldest, r) => Math.min(oldest, r.O), 1 / 0);
  }
  Fe() {
    return 2e3 * this.ut;
  }
  os() {
    const length = [ ...this.k ].reduce((sum, r) => sum + (r.c && r.O < 1 / 0 ? r.c.text.length : 0), 0);
    return Math.min(3e4, Math.floor(length / Math.max(8, this.ut / 2)));
  }
  u(which, e) {
    for (const r of this.k) which(r) && this.k.delete(r) && r.reject(e);
  }
};

var mayBeApplied = e => new ConclaveError(e.code, e.message, "unknown", e.details);

var failed = why => new ConclaveError("unauthenticated", `the app's token function has failed: ${why}`, "safe");

var Tokens = class {
  constructor(source) {
    this.re = source, this.De = !0, this.ds = !1, this.bn = !1;
  }
  async get(resumes) {
    const {re: source} = this;
    let token = source;
    if ("function" == typeof source) {
      if (resumes && !this.De) return;
      try {
        token = await (this.ne = Promise.race(this.ne ? [ this.ne, source() ] : [ source() ]));
      } catch (e) {
        throw failed(e);
      } finally {
        this.ne = void 0;
      }
      if (this.bn || (this.bn = null != token), "object" == typeof token || "string" == typeof token && token.length > 3e4) return;
    }
    if (null != token && "string" != typeof token) throw badRequest("token: must be a string");
    return this.Ne = tokenUser(token) ?? this.Ne, this.us ?? (this.us = this.Ne), token?.trim();
  }
  Kr() {
    const isOtherUser = this.us !== this.Ne;
    return this.us = this.Ne, this.De = this.ds = !1, isOtherUser;
  }
  We(e) {
    return "function" != typeof this.re ? e : this.De && this.bn && /^(missing|malformed)$/.test(String(e.details.reason)) ? Object.assign(failed(`its result is not a token (${e.message})`), {
      details: e.details
    }) : this.ds ? e : (this.ds = this.De, void (this.De = !0));
  }
};

function tokenUser(token = "") {
  try {
    const bytes = atob(token.split(".")[1].replace(/-/g, "+").replace(/_/g, "/"));
    const claims = JSON.parse(decodeURIComponent(bytes.replace(/[^ -$&-~]/g, percentEncoded)));
    return claims.user_id ?? claims.sub;
  } catch {
    return;
  }
}

var percentEncoded = byte => `%${byte.charCodeAt(0).toString(16).padStart(2, "0")}`;

var Connection = class {
  constructor(options, handler) {
    this.options = options, this.N = handler, this.status = "connecting", this.client = randomId(), 
    this.Be = 0, this.fe = Date.now() - now(), this.U = 1 / 0, this.E = 0, this.fs = 0, 
    this.gt = 0, this.wn = !0, this.On = now(), this.ps = /* @__PURE__ */ new Set, this.bt = !1, 
    this.Jr = () => {
      "connected" === this.status && this.me(1006, "the browser is offline");
    }, this.wake = () => {
      const {status} = this;
      "connected" === status ? this.G.Le(2e3) : ("reconnecting" === status ? this.ie || this.yt : "connecting" !== status || !this.Ur) || this.gs();
    }, this.Ve = new Tokens(options.token), this.w = new Requests({
      pt: () => "connected" === this.status,
      send: text => this.send(text),
      vn: (e, pause) => this.bt || this.retry(e, pause),
      Ie: (f, ms) => this.Ie(f, ms),
      b: e => handler.b(e)
    }), this.G = new Liveness({
      U: () => this.U,
      as: () => this.w.as(),
      os: () => this.w.os(),
      Er: () => this.Sn(0),
      Mr: () => this.race(this.pe + 1, socket => this.Wr(socket)),
      Rr: () => this.me()
    }), this.pe = Math.floor(Math.random() * options.servers.length), this.xn = setInterval(() => this.P(), 1e3), 
    queueMicrotask(() => {
      this.wt();
    });
  }
  request(body, options = {}) {
    return "closed" === this.status || options.once && "connected" !== this.status ? Promise.reject(this.oe ?? roomLeft) : this.w.add(body, options);
  }
  mt(body) {
    this.w.mt(body);
  }
  get ss() {
    return "connected" === this.status && this.G.ss;
  }
  send(text) {
    const {ie: socket} = this;
    this.G.mn();
    try {
      socket?.send(text);
    } catch {
      queueMicrotask(() => this.ie === socket && this.me());
    }
  }
  Pn(server) {
    const {Ir: room, servers} = this.options;
    return `${servers[server % servers.length]}/v1/rooms/${encodeURIComponent(room)}/socket`;
  }
  async wt(opened) {
    if ("closed" === this.status) return;
    const {options} = this;
    const {servers} = options;
    opened ? this.jn(opened) : this.pe++;
    const url = this.Pn(this.pe);
    this.n = new AbortController;
    const {signal} = this.n;
    let found = {
      hs: !0,
      error: unreachable(servers)
    };
    if (this.gt >= 3) {
      const stop = new AbortController;
      if (signal.addEventListener("abort", () => stop.abort()), this.after(1e4, () => stop.abort()), 
      found = await probe(url, servers, stop.signal), signal.aborted) return;
      if ("never" === found.error.retry && "connecting" === this.status) return this.close(found.error);
    }
    const tries = ++this.gt;
    if (!found.hs && this.wn && 7 !== tries && tries % 16) return this.retry(found.error);
    let token;
    const failed2 = e => (this.gt--, "safe" === e.retry ? this.retry(e) : this.close(e));
    this.after(1e4, () => failed2(unavailable("the app's token function has not returned")));
    try {
      token = await this.Ve.get(!!this.resume?.key);
    } catch (e) {
      return signal.aborted || failed2(e);
    }
    if (signal.aborted) return;
    if (this.resume ?? (this.resume = options.Cn?.(token)), options.Cn = void 0, opened) return this.Tn(token);
    this.after(1e4, () => this.retry(found.error));
    const endRace = this.race(this.pe, socket => {
      this.jn(socket), this.Tn(token);
    }, e => e ? this.close(badRequest(`cannot connect to ${url}: ${e}`)) : this.retry(found.error));
    signal.aborted || (this.yt = endRace);
  }
  race(first, won, failed2 = _ => {}) {
    const {servers, WebSocket} = this.options;
    return race(servers.length, index => new WebSocket(this.Pn(first + index).replace(/^http/, "ws")), (socket, index) => {
      this.pe = first + index, won(socket);
    }, failed2, globalThis.location && this.E % 2 == 0 ? (index, signal) => fetch(`${servers[(first + index) % servers.length]}/v1`, {
      signal,
      cache: "no-store"
    }) : void 0);
  }
  Wr(socket) {
    if (this.bt) return socket.close(4e3);
    this.G._r(), this.u(), this.wt(socket), this.En(unavailable("the server has stopped responding"));
  }
  Tn(token) {
    const {options, client, resume} = this;
    this.after(this.E ? 1e4 : 5e3, () => this.me()), this.gt = 0;
    const reason = this.kn?.();
    if (reason) return this.retry(reason);
    const rev = this.fs < 2 ? this.N.rev() : void 0;
    this.hello ?? (this.hello = {
      id: this.w.ls(),
      ...resume && {
        resume: {
          ...resume,
          rev
        }
      }
    }), this.Be = now(), this.send(JSON.stringify({
      do: "hello",
      v: 1,
      agent: "js/0.11.0",
      client,
      ...options.hello(),
      ...this.hello,
      token
    }));
  }
  jn(socket) {
    this.ie = socket;
    const isCurrent = () => this.ie === socket;
    socket.onmessage = e => {
      if (isCurrent()) {
        this.N.ms(), this.G.yn();
        try {
          const frame = parse(String(e.data));
          void 0 === frame.id ? this.N.Fr(frame) : frame.id === this.hello?.id ? this.Dr(frame) : this.w.Lr(frame), 
          frame.rev && (this.fs = 0);
        } catch (e2) {
          this.ys(e2);
        }
      }
    }, socket.onerror = e => isCurrent() && e?.error instanceof RangeError && this.ys(e.error), 
    socket.onclose = e => isCurrent() && (1009 === e.code ? this.ys(e.reason) : this.me(e.code, e.reason));
  }
  ys(cause) {
    const message = `the server has sent something that is not a frame of Conclave: ${cause}`;
    "connected" === this.status && ++this.fs > 4 ? this.close(new ConclaveError("internal", message)) : this.retry(unavailable(message));
  }
  after(ms, f) {
    clearTimeout(this.vt), this.vt = setTimeout(f, ms);
  }
  Dr(frame) {
    if (clearTimeout(this.vt), frame.error) return this.Nr(fromWire(frame.error));
    if (this.hello = void 0, this.Ve.Kr()) {
      const e = new ConclaveError("unauthenticated", "the user has changed");
      this.N.Vr(e), this.w.u(() => !0, mayBeApplied(e));
    }
    const ok = frame.ok;
    const anew = !ok.peer_resumed;
    anew && "connecting" !== this.status && this.w.u(r => r.gn, new ConclaveError("lock_timeout", "this peer was away for too long"));
    const asPeer = ok.peer && {
      peer: ok.peer,
      key: ok.resume_key ?? this.resume?.key
    };
    this.resume = ok.session ? {
      session: ok.session,
      ...asPeer
    } : void 0, this.G.rs(ok.ping_ms ?? 2e4), this.E = 0, this.oe = void 0, this.status = "connected", 
    this.w.$r(), this._n(ok.now, this.Be, 5), this.N.Br(ok, anew), this.N.status("connected");
  }
  _n(time, sentAt, more) {
    if (!time) return;
    const took = now() - sentAt;
    const most = Date.parse(time) - sentAt;
    (most - took > this.fe || most < this.fe || took < this.U) && (this.U = took, this.fe = most - took / 2), 
    more && this.U > 250 && this.Sn(more - 1);
  }
  Sn(more) {
    const sentAt = now();
    this.request({
      do: "ping"
    }, {
      once: !0
    }).then(ok => this._n(ok.now, sentAt, more), () => {});
  }
  Nr(e) {
    const {resume} = this.hello;
    if ("never" === e.retry && "unauthenticated" !== e.code && (this.hello = void 0), 
    resume && ("session_ended" === e.code || "forbidden" === e.code && "barred" !== e.details.reason)) return this.resume = void 0, 
    this.w.u(() => !0, sessionEnded), this.N.zr(sessionEnded), this.gs();
    const error = "unauthenticated" === e.code ? this.Ve.We(e) : e;
    if (!error) return this.gs();
    const mayBeBack = "call" === e.details.action && !resume && this.E < 7;
    return "never" !== error.retry || mayBeBack ? this.retry(error) : this.close(error);
  }
  me(code = 1006, reason = "") {
    if ("closed" !== this.status && !this.bt) return 4105 === code && this.resume ? (this.resume = {
      session: this.resume.session
    }, this.retry(new ConclaveError("conflict", "another page has gone on as this peer"))) : code >= 4100 && code < 4200 ? this.close(new ConclaveError(closeCodes[code] ?? "unavailable", reason || `the server closed the connection with ${code}`)) : void this.retry(unavailable(reason || "the servers could not be reached"));
  }
  retry(e, atLeast = 0) {
    if (this.u(), "closed" === this.status) return;
    const pause = this.E++ ? Math.min(3300, 50 * 2 ** this.E) * (.5 + Math.random()) : 50 * Math.random();
    this.after(Math.max(pause, atLeast), () => {
      this.wt();
    }), this.En(e);
  }
  En(e) {
    const isNew = "connected" === this.status || "connecting" === this.status && e.message !== this.oe?.message;
    this.oe = e, "connected" === this.status && (this.status = "reconnecting"), this.w.u(r => r.once, unavailable(e.message)), 
    isNew && this.N.status(this.status, e);
  }
  u(code = 4e3) {
    const {ie: socket} = this;
    this.ie = void 0, this.G.is(), this.yt?.(), this.yt = void 0, this.n?.abort(), clearTimeout(this.vt), 
    socket?.close(code);
  }
  gs() {
    this.u(), this.wt();
  }
  get Ur() {
    return !!this.n?.signal.aborted;
  }
  P() {
    const time = now();
    const slept2 = time > this.On + 3e3;
    this.On = time, slept2 && "connected" === this.status && this.wake();
  }
  Ie(f, ms) {
    const timer = setTimeout(() => {
      this.ps.delete(timer), f();
    }, ms);
    this.ps.add(timer);
  }
  async leave() {
    if (this.bt = !0, "connected" === this.status) {
      const left = this.request({
        do: "leave"
      }).catch(() => {});
      await Promise.race([ left, new Promise(done => this.Ie(done, 1e3)) ]);
    }
    this.close();
  }
  close(error) {
    "closed" !== this.status && (this.status = "closed", clearInterval(this.xn), this.ps.forEach(clearTimeout), 
    this.u(1e3), this.oe = error, this.w.u(() => !0, error ?? roomLeft), this.N.status("closed", error));
  }
};

var closeCodes = {
  4100: "unauthenticated",
  4101: "forbidden",
  4102: "forbidden",
  4103: "session_ended",
  4104: "bad_request"
};

var randomId = () => [ Date.now(), Math.random(), Math.random() ].join("-");

var Emitter = class {
  constructor() {
    this.ye = /* @__PURE__ */ new Map;
  }
  i(topic, f) {
    const set = getOrMake(this.ye, topic, () => /* @__PURE__ */ new Set);
    return set.add(f), () => {
      set.delete(f), set.size || this.ye.get(topic) !== set || this.ye.delete(topic);
    };
  }
  a(topic, ...args) {
    for (const f of [ ...this.ye.get(topic) ?? [] ]) callListener(f, args);
  }
};

function callListener(f, args) {
  try {
    f(...args);
  } catch (e) {
    setTimeout(() => {
      throw e;
    });
  }
}

var Lease = class {
  constructor(connection, changed, isDetached) {
    this.s = connection, this.C = changed, this.Qr = isDetached, this.ge = !1, this.grace = 15e3, 
    this.until = 0, this.kt = -1 / 0, this.ze = -1 / 0, this.ae = 1 / 0, this.Q = /* @__PURE__ */ new Map, 
    this.j = !1;
  }
  get Ot() {
    return this.grace < 1e3 ? 3e3 : .9 * this.grace;
  }
  get Je() {
    return this.ge || now() >= this.until && !this.Hr;
  }
  get Hr() {
    return this.ze <= this.kt && this.s.ss;
  }
  Gr(sentAt) {
    return now() - sentAt < this.Ot / 2;
  }
  get vs() {
    return this.Ot / 3;
  }
  xt(name, probe2) {
    this.Q.size || (this.ze = Math.max(this.ze, this.kt)), this.Q.set(name, probe2), 
    this.P();
  }
  u(name) {
    this.Q.delete(name) && this.P();
  }
  St(sentAt) {
    this.j || sentAt <= this.kt || this.Qr() || (this.kt = sentAt, this.until = Math.max(this.until, sentAt + this.Ot), 
    this.bs(this.ge && now() >= this.until), this.P());
  }
  rs(helloSentAt, grace = this.grace) {
    this.grace = grace, this.ge && this.Q.size || this.St(helloSentAt), this.Rn(), this.P();
  }
  is() {
    this.until = Math.min(this.until, now() + this.grace), this.P();
  }
  end(forGood = !1) {
    this.j || (this.j = forGood), this.until = 0, this.bs(!0), this.P();
  }
  ms() {
    now() >= this.ae && this.P();
  }
  P() {
    if (clearTimeout(this.g), this.ae = 1 / 0, this.j || !this.Q.size) return;
    const time = now();
    this.Je ? this.bs(!0) : time >= this.until && (this.until = time + Math.min(2e3, this.Ot));
    const askAt = () => this.ze + this.vs;
    time >= askAt() && this.Rn(), this.ae = Math.min(this.ge ? 1 / 0 : this.until, askAt() > time ? askAt() : 1 / 0);
    for (const probe2 of [ ...this.Q.values() ]) {
      const left = probe2.Ue?.() ?? 1 / 0;
      left > 0 ? this.ae = Math.min(this.ae, time + left) : (probe2.Ue = void 0, this.C());
    }
    clearTimeout(this.g), this.ae < 1 / 0 && !this.j && (this.g = setTimeout(() => this.P(), this.ae - time));
  }
  Rn() {
    if ("connected" !== this.s.status || !this.Q.size) return;
    const sentAt = this.ze = now();
    for (const probe2 of this.Q.values()) this.Le(probe2.H, {
      once: !0
    }).then(valid => {
      valid || probe2.Xr?.(), this.St(sentAt);
    }, () => {});
  }
  async Le(body, options, unreadable) {
    try {
      const ok = await this.s.request(body, options);
      return !("valid" in ok) || ok.valid;
    } catch (e) {
      if ("forbidden" !== e.code || "validate" !== body.do) throw e;
    }
    unreadable?.();
    try {
      return !!await this.s.request({
        ...body,
        do: "renew"
      }, options);
    } catch (e) {
      if ("not_holder" !== e.code) throw e;
      return !1;
    }
  }
  bs(lapsed) {
    lapsed !== this.ge && (this.ge = lapsed, this.C());
  }
};

function patched(old, delta) {
  if (Array.isArray(delta)) return delta.length < 2 ? delta[0] : delta.flatMap((items, i) => i % 3 == 2 ? [ ...old.slice(delta[i - 2], delta[i - 1]), ...items ] : []);
  const next = Array.isArray(old) ? [ ...old ] : {
    ...old
  };
  for (const field of Object.keys(delta)) {
    const value = patched(next[field], delta[field]);
    void 0 === value ? delete next[field] : put(next, field, value);
  }
  return next;
}

var isSamePerson = (a, b) => a?.user ? a.user === b?.user : !!a?.ref && a.ref === b?.ref;

var none = [];

var keptMessage = ({id, data, from, name, at}) => freeze({
  id,
  data,
  from: {
    ...from,
    name
  },
  at
});

var Replica = class {
  constructor() {
    this.session = null, this.entries = /* @__PURE__ */ new Map, this.peers = /* @__PURE__ */ new Map, 
    this.locks = /* @__PURE__ */ new Map, this.X = /* @__PURE__ */ new Map, this.he = /* @__PURE__ */ new Map, 
    this.Mn = (a, b) => {
      const [x, y] = [ this.entries.get(a), this.entries.get(b) ];
      return x && y ? x.created_rev - y.created_rev || (a < b ? -1 : 1) : Number(!x) - Number(!y);
    };
  }
  add(page) {
    this.session = page.session;
    for (const [store2, entries] of Object.entries(page.stores)) for (const e of entries) this.entries.set(`${store2}\0${e.key}`, Object.assign(e, {
      type: "put",
      store: store2
    }));
    for (const p of page.peers) this.peers.set(p.peer, p);
    for (const m of page.messages ?? []) getOrMake(this.X, m.topic, () => []).push(keptMessage(m));
    for (const l of page.locks) this.locks.set(`${l.store}\0${l.key}`, {
      holders: l.holders,
      waiting: l.queue.length,
      next: l.queue.slice(0, 10).map(w => w.owner)
    });
  }
  Yr(last2) {
    for (const [topic, list] of this.X) list.length === last2 && this.he.set(topic, {
      before: list[0].id
    });
  }
  ws(e) {
    const at = "key" in e ? `${e.store}\0${e.key}` : "";
    switch (e.type) {
     case "put":
      return this.Zr(at, e);

     case "message":
      return void (e.id && this.X.set(e.topic, [ ...this.Pt(e.topic), keptMessage(e) ]));

     case "message_deleted":
      return this.he.get(e.topic)?.ks?.add(e.id), void this.X.set(e.topic, this.Pt(e.topic).filter(m => m.id !== e.id));

     case "delete":
      return void this.entries.delete(at);

     case "lock":
      return this.ei(at, e);

     case "session":
      return this.X.clear(), this.he.clear(), void (this.session = "started" === e.state ? e.session : null);

     case "peer":
      "left" === e.state ? this.peers.delete(e.peer.peer) : this.peers.set(e.peer.peer, e.peer);
    }
  }
  Zr(at, e) {
    e.delta && (e.value = patched(this.entries.get(at).value, e.delta), delete e.delta), 
    this.entries.set(at, e);
  }
  Pt(topic) {
    return this.X.get(topic) ?? none;
  }
  ei(at, e) {
    const old = this.locks.get(at);
    const lock = {
      holders: old?.holders ?? [],
      waiting: e.waiting ?? 0,
      next: "next" in e && e.next || []
    };
    "queue" !== e.state && (lock.holders = lock.holders.filter(h => h.fence !== e.fence)), 
    "acquired" === e.state && (lock.holders = [ ...lock.holders, {
      owner: e.owner,
      fence: e.fence
    } ]), lock.holders.length || lock.waiting ? this.locks.set(at, lock) : this.locks.delete(at);
  }
};

var Assigned = class {
  constructor(own, name) {
    this.R = own, this.name = name, this.value = copy(own, name), this.Os = this._ = copy(own, name);
  }
  jt() {
    this.Os = copy(this.value);
  }
  Ct() {
    this.value = copy(this.Os), this.R = this._ = 0;
  }
  L() {
    const own = copy(this.R, this.name);
    const changed = !equal(own, this._);
    if (changed && !equal(this.value, this._)) throw badRequest(`${this.name} was changed both in the draft and outside`);
    this.value = changed ? own : copy(this.value, this.name), this.R = this._ = 0;
  }
};

var inexactError = () => badRequest("a number with more digits than JavaScript can hold cannot be changed or copied");

function checkRead(holder, member) {
  if (isRounded(holder, member, unsafe)) throw inexactError();
}

var Draft = class _Draft {
  constructor(base, beforeWrite) {
    this.h = base, this.Ps = beforeWrite, this.r = /* @__PURE__ */ new Map, this.read = /* @__PURE__ */ new Set, 
    this.xs = /* @__PURE__ */ new Set, this.be = /* @__PURE__ */ new Map, this.Ss = /* @__PURE__ */ new Map, 
    this.$n = !1;
  }
  get proxy() {
    if (this.ve) return this.ve.proxy;
    const proxy = new Proxy({}, {
      get: (_, k) => "symbol" == typeof k ? void 0 : lent.draft.get(k),
      set: (_, k, v) => lent.draft.set(k, v),
      has: (_, k) => "string" == typeof k && void 0 !== lent.draft.get(k),
      deleteProperty: (_, k) => lent.draft.delete(k),
      defineProperty: (_, k, d) => lent.draft.set(k, d.value),
      ownKeys: () => lent.draft.keys(),
      getOwnPropertyDescriptor: (_, k) => {
        const value = "string" == typeof k ? lent.draft.get(k, !0) : void 0;
        return void 0 === value ? void 0 : {
          value,
          writable: !0,
          enumerable: !0,
          configurable: !0
        };
      }
    });
    const lent = {
      proxy,
      draft: this
    };
    return this.ve = lent, proxy;
  }
  get(k, onlyOwn) {
    if (this.r.has(k)) return this.r.get(k)?.value;
    if (!has(this.h, k)) return this.xs.add(k), onlyOwn ? void 0 : Object.prototype[k];
    const v = this.h[k];
    return isObject(v) ? getOrMake(this.be, k, () => new _Draft(v, this.Ps)).proxy : (checkRead(this.h, k), 
    this.read.add(k), Array.isArray(v) ? getOrMake(this.Ss, k, () => new Assigned(v, k)).value : v);
  }
  set(k, v) {
    if ("symbol" == typeof k) throw badRequest("a key cannot be a symbol");
    return void 0 === v ? this.delete(k) : (this.Ps?.(), this.r.set(k, new Assigned(v, k)), 
    !0);
  }
  delete(k) {
    return "symbol" == typeof k || (this.Ps?.(), has(this.h, k) ? this.r.set(k, void 0) : (this.r.delete(k), 
    this.xs.add(k))), !0;
  }
  keys() {
    this.$n = !0;
    const all = /* @__PURE__ */ new Set([ ...Object.keys(this.h), ...this.r.keys() ]);
    return [ ...all ].filter(k => !this.r.has(k) || this.r.get(k));
  }
  js() {
    const all = new Map([ ...this.r ].map(([k, v]) => [ k, v?.value ]));
    for (const [k, {value}] of this.Ss) all.has(k) || equal(value, this.h[k]) || all.set(k, value);
    return all;
  }
  get Cs() {
    return [ ...this.be.values(), ...this.Ss.values(), ...this.r.values() ];
  }
  jt() {
    this.An = new Map(this.r);
    for (const part of this.Cs) part?.jt();
  }
  Ct() {
    this.r = new Map(this.An);
    for (const part of this.Cs) part?.Ct();
  }
  L() {
    for (const part of this.Cs) part?.L();
    this.ve && (this.ve.draft = new _Draft(this.value())), this.ve = void 0;
  }
  get C() {
    return this.js().size > 0 || [ ...this.be ].some(([k, d]) => !this.r.has(k) && d.C);
  }
  value() {
    if (!this.C) return this.h;
    const result = {
      ...this.h
    };
    for (const [k, d] of this.be) put(result, k, d.value());
    for (const [k, v] of this.js()) void 0 === v ? delete result[k] : put(result, k, copy(v));
    return result;
  }
  qn(patch, path, tested = !1, isReplaced = !1) {
    const test = (path2, value) => {
      tested || (isInexact(value) ? patch.He = !0 : patch.tests.push({
        op: "test",
        path: path2,
        value
      }));
    };
    const changes = isReplaced ? [] : [ ...this.js() ];
    const used = [ ...this.read, ...this.be.keys(), ...changes.map(([k]) => k) ];
    const missing = [ ...this.xs ];
    !missing.length && used.every(k => /^(\d+|-)$/.test(k)) && missing.push(""), (this.$n || missing.length > patch.Ln || missing.some(k => has(this.h, k))) && (path ? test(path, this.h) : patch.He = !0, 
    tested = !0);
    for (const k of tested ? [] : missing) patch.Ln--, patch.tests.push({
      op: "absent",
      path: pointer(path, k)
    });
    for (const k of this.read) test(pointer(path, k), unround(this.h, k));
    for (const [k, d] of this.be) d.qn(patch, pointer(path, k), tested, isReplaced || this.r.has(k));
    for (const [k, value] of changes) patch.Kn.push({
      op: void 0 === value ? "remove" : "add",
      path: pointer(path, k),
      value
    });
  }
};

var pointer = (path, k) => `${path}/${k.replace(/~/g, "~0").replace(/\//g, "~1")}`;

function operation(verb, operand, options = {}) {
  const {deadline, defaultDeadline, optimistic, maxLength, ...rest} = options;
  const field = "add" === verb ? "by" : "update" === verb ? "value" : "values";
  if ("add" === verb ? "number" != typeof operand : "update" !== verb && !Array.isArray(operand)) throw badRequest(`${verb} needs ${"add" === verb ? "a number" : "an array of items"}`);
  if (!Array.isArray(rest.path ?? [])) throw badRequest("path must be an array of field names");
  const own = copy(operand, void 0, "remove" === verb ? unround : void 0);
  return {
    ...copy({
      max_length: maxLength,
      ...rest
    }, "options"),
    do: verb,
    [field]: own
  };
}

function checkRemoval(op, list) {
  for (const name of op.path ?? []) list = list?.[name];
  if (Array.isArray(list) && list.some((item2, i) => isRounded(list, i) && isIn(op.values, item2))) throw inexactError();
}

var isIn = (list, item2) => list.some(other => equal(other, item2));

function initialFor(op, fallback) {
  return equal(fallback, op.path || "update" === op.do ? {} : "add" === op.do ? 0 : []) ? void 0 : fallback ?? void 0;
}

function predict(op, old, path = op.path ?? []) {
  const [name, ...rest] = path;
  if (void 0 !== name) {
    if (void 0 !== old && !isObject(old)) return;
    const field = predict(op, old && has(old, name) ? old[name] : void 0, rest);
    return void 0 === field ? field : {
      ...old,
      [name]: field
    };
  }
  if ("update" === op.do) return Array.isArray(old) && Array.isArray(op.value) ? [ ...old, ...op.value ] : isObject(old) && isObject(op.value) ? {
    ...old,
    ...op.value
  } : op.value;
  if ("add" === op.do) {
    const sum = (old ?? 0) + op.by;
    return Number.isFinite(sum) && !(sum < op.min || sum > op.max) ? sum : void 0;
  }
  if (void 0 !== old && !Array.isArray(old)) return;
  if ("remove" === op.do) return old?.filter(item2 => !isIn(op.values, item2));
  const list = [ ...old ?? [] ];
  for (const item2 of op.values) op.unique && isIn(list, item2) || list.push(item2);
  return list.length > op.max_length ? void 0 : list;
}

var warned = !1;

function warnOfShortTtl(ttl) {
  !warned && ttl > 0 && ttl < 1e3 && (warned = !0, console.warn(`conclave: ttl counts milliseconds; for ${ttl} seconds write ${1e3 * ttl}`));
}

var keyExists = key => new ConclaveError("conflict", `the key ${key} exists`, "never", {
  key,
  exists: !0
});

var KeyDraft = class {
  constructor(place, entry, fallback, tx) {
    this.d = place, this.entry = entry, this.Rt = fallback, this.V = tx, this.options = {}, 
    this.read = !1, this.Tt = !1, this.Ge = !1, this.Et = !1, this.Wn = !1, this.ce = [], 
    this.Qe = 0, this.we = !1, this._t = !1;
  }
  ti() {
    const {entry, draft, value, r: written, ke: writtenBefore, options, fence} = this;
    const {Y: predicted, Qe: computations, we: expectsRefusal} = this;
    return draft?.jt(), value?.jt(), () => {
      this.entry = entry, this.draft ?? (this.draft = draft), this.value = value, this.r = written, 
      this.ke = writtenBefore, this.options = options, this.Y = predicted, this.Qe = computations, 
      this.we = expectsRefusal, this.fence = fence, this.ce = [], value?.Ct(), this.draft?.Ct(), 
      this.draft?.L();
    };
  }
  get Ts() {
    return this.entry ? this.entry.value : this.Rt;
  }
  Fn(own) {
    const op = {
      initial: initialFor(own, this.Rt),
      ...own,
      ...this.d,
      fence: this.fence
    };
    return "remove" === own.do && checkRemoval(own, this.Ts), 1 === this.ce.push(op) && (this.In = this.Es()), 
    this.Qe++, op;
  }
  get si() {
    return this.Qe && this.Qe * byteLength(JSON.stringify([ this.x() ]));
  }
  _s() {
    if (this.ce.length) throw badRequest(`${this.d.key} cannot be used after an atomic operation on it`);
  }
  Z() {
    if (this._s(), !this.Y) return;
    const {value} = this.Y;
    this.Y = void 0, this._t = !0, void 0 !== value && this.assign(value);
  }
  get() {
    this.V.Oe = !0, this.Z(), "deleted" === this.r && "deleted" === this.ke && void 0 !== this.Rt && (this.r = this.ke = this.entry = this.draft = void 0, 
    this._t = !0);
    const {entry, Ts: old} = this;
    if (this.read || (this.read = "deleted" === this.r && void 0 !== this.Rt), !this.r) {
      const beforeWrite = () => {
        refuseLate(), this._s();
      };
      if (entry && isObject(old)) return (this.draft ?? (this.draft = new Draft(old, beforeWrite))).proxy;
      this.read = !0, entry && checkRead(entry, "value"), void 0 !== old && (this.value ?? (this.value = new Assigned(old, this.d.key)));
    }
    return this.value?.value;
  }
  ni() {
    return this.Z(), this.entry && !this.r && (this.Et = !0), this.exists;
  }
  set(value, options) {
    if (this.Z(), options.absent) {
      if (this.exists) throw keyExists(this.d.key);
      this.read = !0;
    }
    this.r = "set", this.value = new Assigned(value, this.d.key), this.options = options;
  }
  assign(value, dependOnAll = !1) {
    this.Z(), this.read || (this.read = dependOnAll), "set" !== this.r && (this.r = this.entry && "deleted" !== this.r ? "changed" : "set"), 
    this.value = new Assigned(value, this.d.key);
  }
  delete(dependOnAll = !1) {
    this.Z(), this.read || (this.read = dependOnAll), this.r = "deleted", this.value = void 0, 
    this.options = {};
  }
  L(hasOperations) {
    this._t || (this._t = hasOperations && !this.entry && "set" === this.ke), this.ke = this.r, 
    this.ce.length && !equal(this.In, this.Es()) && this._s(), this.draft?.L(), this.value?.L(), 
    this.ce.length && (this.Y = {
      value: this.x()
    }), this.ce = [];
  }
  get exists() {
    return void 0 !== this.x();
  }
  expiry(time) {
    const {ttl} = this.options;
    return "set" !== this.r ? this.entry?.expires_at : ttl ? new Date(time + ttl).toJSON() : void 0;
  }
  get ri() {
    if ("set" === this.r) return this.options.ttl ?? this.options.ttl_ms ?? 1 / 0;
  }
  Rs(peer, self = peer) {
    this.Z(), this.read = this.Wn = !0;
    const bound = "set" === this.r ? this.options.bind : this.entry?.bound_to;
    return !!peer && this.exists && peer === (!0 === bound ? self : bound);
  }
  get Dn() {
    return !this.r && (this.draft ? this.draft.C : !!this.value && !equal(this.value.value, this.Ts));
  }
  x() {
    let value = this.Y ? this.Y.value : this.Es();
    for (const op of this.ce) {
      const next = predict(op, void 0 === value ? op.initial : value);
      void 0 !== next ? value = next : this.we || (this.we = "remove" !== op.do);
    }
    return value;
  }
  Es() {
    if (this.draft && !this.r) return this.draft.value();
    const value = this.r || this.Dn ? this.value?.value : this.entry?.value;
    return value && copy(value);
  }
  ii(ifs) {
    const entry = this.entry;
    return !entry.rev || !(!this.Tt || this.Wn || isRounded(entry, "value")) && JSON.stringify([ ifs, entry.value ]).length < 262144;
  }
  xe(ifs, then, peeks, absentLeft) {
    const {entry, draft, options, fence, r: written, Dn: changedInPlace} = this;
    const value = this.value?.value;
    const unchanged = entry ? this.ii(ifs) ? {
      value: entry.value
    } : {
      rev: entry.rev
    } : {
      absent: !0
    };
    const dependsOnRevision = this.read || this.Ge || !(!written || !draft);
    const patch = {
      tests: [],
      Kn: [],
      He: dependsOnRevision,
      Ln: absentLeft
    };
    if (draft?.qn(patch, "", patch.He), this.Tt && ifs.push({
      ...this.d,
      ...unchanged
    }), !written && !changedInPlace) {
      if (this.Tt) return;
      const {tests} = patch;
      const fits = tests.length && JSON.stringify([ ifs, tests ]).length < 40 * absentLeft;
      return void (fits && !patch.He ? ifs.push({
        ...this.d,
        tests
      }) : this.read || draft ? ifs.push({
        ...this.d,
        ...unchanged
      }) : this.Et && !this.Ge ? ifs.push({
        ...this.d,
        exists: !0
      }) : this.Ge && (this.Et ? ifs : peeks).push({
        ...this.d,
        ...unchanged
      }));
    }
    this.Et && ifs.push({
      ...this.d,
      exists: !0
    });
    const rest = {
      ...this.d,
      if: patch.He ? unchanged : void 0,
      fence
    };
    if (!written && draft) then.push({
      do: "patch",
      ops: [ ...patch.tests, ...patch.Kn ],
      ...rest
    }); else if ("deleted" === written) then.push({
      do: "delete",
      ...rest
    }); else if (entry && "set" !== written) then.push({
      do: "patch",
      ops: [ {
        op: "replace",
        path: "",
        value
      } ],
      ...rest
    }); else {
      const {ttl, absent, deadline, defaultDeadline, optimistic, ...others} = options;
      warnOfShortTtl(ttl), then.push({
        do: "put",
        value,
        ttl_ms: ttl,
        ...others,
        ...rest
      });
    }
  }
};

var placeId = p => `${p.store}\0${p.key}`;

function placeOf(store2, key) {
  if ("string" != typeof key || !key || key.includes("*")) throw badRequest(`${JSON.stringify(key)} is not the name of a key`);
  return {
    store: store2,
    key
  };
}

function refuseLate() {
  if (!Transaction.S) throw badRequest("the transaction is over; use it only inside its function");
}

var _Transaction = class _Transaction {
  constructor(base) {
    this.h = base, this.Oe = !1, this.keys = /* @__PURE__ */ new Map, this.K = /* @__PURE__ */ new Set, 
    this.W = [], this.Mt = /* @__PURE__ */ new Map, this.Se = /* @__PURE__ */ new Map, 
    this._ = /* @__PURE__ */ new Map, this.Ms = [], this.Nn = 0, this.oi = /* @__PURE__ */ new Map, 
    this.Vn = !1, this.As = 0;
  }
  key(at, fence) {
    const id = placeId(at);
    const isNew = !this.K.has(id);
    isNew && this._.set(id, this.At(at)), this.K.add(id);
    const k = getOrMake(this.keys, id, () => new KeyDraft(at, this.h.I(at), this.h.$t(at), this));
    return isNew && this.Ms.push(k.ti()), k.fence = fence ?? k.fence, k;
  }
  At(at) {
    const id = placeId(at);
    return this.K.has(id) ? this._.get(id) : this.Bn(at);
  }
  Bn(at) {
    const key = this.keys.get(placeId(at));
    return key ? key.x() : this.h.I(at)?.value;
  }
  $s(at) {
    const key = this.key(at);
    return key.Z(), key.Ge = this.Oe = !0, freeze(this.At(at));
  }
  ai(at) {
    this.Oe = !0;
    for (const [id, k] of this.keys) id.startsWith(placeId(at)) && k.Z();
    const entries = this.h.qt(at);
    const max_rev = entries.reduce((max, e) => Math.max(max, e.rev), 0);
    this.Mt.set(placeId(at), {
      store: at.store,
      prefix: at.key,
      count: entries.length,
      max_rev
    });
  }
  clear(at, held) {
    const {store: store2, key: prefix} = at;
    const start = placeId(at);
    for (const {key} of this.h.qt(at)) this.key({
      store: store2,
      key
    });
    for (const [id, k] of this.keys) id.startsWith(start) && this.key(k.d).delete();
    const fences = [ ...held ].filter(([id]) => id.startsWith(start)).map(([id, n]) => [ id.slice(store2.length + 1), n ]);
    this.Se.set(start, {
      do: "delete",
      store: store2,
      prefix,
      fences: fences[0] && Object.fromEntries(fences)
    });
  }
  qs(call) {
    this.K.clear(), this._.clear(), this.Ms = [], this.Oe = !1;
    const cleared = new Map(this.Se);
    const length = this.Nn = this.W.length;
    _Transaction.S = !0;
    try {
      const result = call(this);
      for (const id of this.K) this.keys.get(id).L(this.W.length > length);
      return this.hi(), result;
    } catch (e) {
      for (const undo of this.Ms) undo();
      throw this.W.length = length, this.Se = cleared, e;
    } finally {
      _Transaction.S = !1;
    }
  }
  hi() {
    const {oi: created} = this;
    const made = [ ...this.K ].filter(id => void 0 === this._.get(id)).map(id => this.keys.get(id));
    const keys = made.filter(k => k.exists);
    this.Vn || (this.Vn = keys.some(k => k.entry || k.d.key < (created.get(k.d.store) ?? "")));
    for (const {d: place} of keys) place.key > (created.get(place.store) ?? "") && created.set(place.store, place.key);
  }
  add(op) {
    this.W.push(op);
  }
  get Ls() {
    return this.Mt.size + this.Se.size;
  }
  get ci() {
    return [ ...this.keys.values() ].some(k => k._t);
  }
  get li() {
    return this.W.length === this.Nn && [ ...this.K ].every(id => equal(this._.get(id), this.keys.get(id).x()));
  }
  di() {
    const {h: base, keys} = this;
    return {
      $t: at => base.$t(at),
      B: base.B,
      qt: at => base.qt(at).map(e => ({
        ...e,
        rev: 0
      })),
      I: at => {
        const key = keys.get(placeId(at));
        if (!key) return base.I(at);
        const value = key.x();
        return void 0 === value ? void 0 : {
          value
        };
      }
    };
  }
  get size() {
    return this.keys.size + this.W.length + this.Ls;
  }
  get zn() {
    return this.h.B?.includes("sums_only");
  }
  get ui() {
    return (this.zn ? 4 << 20 : 1 << 20) / [ ...this.keys.values() ].reduce((sum, k) => sum + k.si, 0);
  }
  xe() {
    const ifs = [ ...this.Mt.values() ];
    const then = [ ...this.Se.values() ];
    const peeks = [];
    for (const [id, k] of this.keys) {
      const isUnder = prefixes => [ ...prefixes.keys() ].some(start => id.startsWith(start));
      const [ownIfs, ownPeeks] = isUnder(this.Mt) ? [ [], [] ] : [ ifs, peeks ];
      const ops = [];
      k.xe(ownIfs, ops, ownPeeks, this.h.B?.includes("absent_fields") ? 100 : 0);
      for (const op of ops) isUnder(this.Se) && (op.if && ownIfs.push({
        ...k.d,
        ...op.if
      }), op.if = void 0, "delete" === op.do) || then.push(op);
    }
    return ifs.push(...peeks.splice(0, 128 - ifs.length)), this.As = peeks.length, then.push(...this.W), 
    {
      ...ifs.length && {
        if: ifs
      },
      then,
      ...this.zn && {
        sums_only: !0
      }
    };
  }
};

_Transaction.S = !1;

var Transaction = _Transaction;

var WeakCache = class {
  constructor() {
    this.refs = /* @__PURE__ */ new Map, this.Jn = 0;
  }
  get(name) {
    return this.refs.get(name)?.deref();
  }
  set(name, value) {
    const {refs} = this;
    if (refs.size > this.Jn) {
      for (const [name2, ref] of refs) ref.deref() || refs.delete(name2);
      this.Jn = 2 * refs.size;
    }
    return refs.set(name, globalThis.WeakRef ? new WeakRef(value) : {
      deref: () => value
    }), value;
  }
};

var Answer = class _Answer extends Promise {
  constructor() {
    super(...arguments), this.Un = !1;
  }
  static get [Symbol.species]() {
    return Promise;
  }
  then(ok, failed2) {
    return this.Un = !0, super.then(ok, failed2);
  }
  static of(start, report) {
    const answer = new _Answer(start);
    return Promise.prototype.then.call(answer, void 0, e => {
      setTimeout(() => answer.Un || report(e));
    }), answer;
  }
};

var mustPrecede = (earlier, {V: tx, m: calls}) => earlier.W.length + earlier.Ls + tx.Ls > 0 || [ ...earlier.K ].some(id => tx.keys.has(id)) || calls.some(c => c.Xt || c.$e);

function pack(waiting, packing) {
  const first = waiting[0];
  const staysApart = call => call.Xt || call.fi;
  const end = waiting.findIndex((c, i) => i > 0 && (c.T !== first.T || staysApart(c) || staysApart(first)));
  let calls = end < 0 ? waiting : waiting.slice(0, end);
  for (;;) {
    const flight = runAll(calls, packing);
    const {V: tx} = flight;
    const body = tx.xe();
    calls = flight.m;
    const size = Math.max(tx.size, body.if?.length ?? 0) + tx.As + (first?.T?.length ?? 0);
    const length = 2 * body.then.length > calls.length && packing.Fe || 1048576;
    const fits = Math.min(length / JSON.stringify(body).length, tx.ui);
    if (calls.length < 2 || size <= 128 && fits >= 1) return flight;
    calls = calls.slice(0, Math.max(1, calls.length * Math.min(fits, size > 128 ? .5 : .9)));
  }
}

function runAll(calls, packing) {
  const flight = {
    m: [],
    V: new Transaction(packing.h),
    results: [],
    Lt: []
  };
  for (const call of calls) {
    const {length} = flight.m;
    const mayBeFinal = packing.pi && call.Xe > 0 && (!length || flight.Kt);
    if (flight.V.size >= 100 || flight.Kt && !mayBeFinal) break;
    const tx = flight.Kt ? new Transaction(packing.h) : flight.V;
    const before2 = tx.W.length;
    const run = call.z ? {} : packing.n(tx, call);
    const isFinal = mayBeFinal && !tx.xe().then.length;
    if (flight.Kt && !isFinal) break;
    const mustSplit = tx.ci || tx.Vn && packing.Ks();
    const mustWait = !isFinal && call.Xe > (packing.mi ? 0 : 1) && tx.li;
    if (length && (mustSplit || mustWait)) return mustSplit && packing.yi(), runAll(flight.m, packing);
    if (packing.Ye(tx, call, run), flight.m.push(call), flight.results.push(run.x), 
    flight.Lt.push(call.z ? [] : [ ...tx.K, ...tx.W.slice(before2) ]), isFinal && (flight.Kt = !0, 
    flight.V = new Transaction(packing.h)), mustSplit) break;
  }
  return flight;
}

var notApplied = () => unavailable("no server has applied the write in time");

var contentionError = () => new ConclaveError("conflict", "others keep changing what it reads; use an atomic operation such as add, or a lock, whose queue is fair", "safe");

function judge(flight, e, pace, contention = 0) {
  const open = flight.m.filter(c => !c.z);
  const isFinal = isAtomicRefusal(flight, e);
  if (isOutdated(e) && !isFinal) return afterConflict(flight, open, pace, contention);
  if ("safe" === e.retry || "wrong_type" === e.code && !isFinal && pace.F < 3) return {
    E: [],
    Wt: open,
    cause: "retry",
    M: {
      ...pace,
      F: pace.F + 1
    }
  };
  const isOfAll = "never" !== e.retry || "session_ended" === e.code || "unknown_outcome" === e.code;
  return isOfAll || flight.m.length < 2 ? {
    E: [ [ open, e ] ],
    Wt: [],
    M: pace
  } : afterRefusalOfOne(flight, open, e, pace);
}

function afterConflict(flight, open, pace, contention) {
  const {m: calls, Lt: uses} = flight;
  const spent = open.filter(c => c.Xe > 1 && c.Hn <= contention);
  const bad = spent.length && new Set(calls.flatMap((c, i) => isBlind(c) ? [] : JSON.stringify([ uses[i], flight.Ws(c) ]))).size < 2 ? spent : [];
  const repeated = without(open, bad);
  const blind = repeated.findIndex(c => !isBlind(c));
  return {
    E: bad.length ? [ [ bad, contentionError() ] ] : [],
    Wt: repeated,
    cause: "conflict",
    Gn: without(spent, bad),
    M: {
      F: bad.length ? 0 : pace.F + 1,
      Ze: blind > 0 ? blind : pace.Ze
    }
  };
}

function afterRefusalOfOne(flight, open, e, {F: retries, Ze: company}) {
  const {m: calls} = flight;
  const bad = condemned(flight, e);
  const isTooLarge = /^(result|work)_bytes$/.test(e.details.limit);
  const passed = isAtomicRefusal(flight, e) && calls.indexOf(bad[0]);
  bad.length ? company = passed || Math.min(calls.length - bad.length, 32) || void 0 : isTooLarge && (company = calls.length >> 1);
  const repeated = without(open, bad);
  return {
    E: bad.length ? [ [ bad, e ] ] : [],
    Wt: repeated,
    cause: "neighbour",
    Gn: bad.length || isTooLarge ? [] : repeated,
    gi: repeated.filter(c => c.de && "step" === e.details.reason),
    M: {
      F: retries,
      Ze: company
    }
  };
}

function without(calls, others) {
  const gone2 = new Set(others);
  return calls.filter(c => !gone2.has(c));
}

var isOutdated = e => "conflict" === e.code && !isHiddenConflict(e);

var isAtomicRefusal = ({Qn: operations}, {code, details}) => /^(conflict|wrong_type)$/.test(code) && /^(add|append|remove|update)$/.test(operations?.[details.index]?.do);

function condemned(flight, e) {
  const {m: calls, Lt: uses, Qn: operations} = flight;
  const {code, details} = e;
  const op = operations?.[details.index];
  if (isAtomicRefusal(flight, e)) {
    const first = uses.findIndex(used => used.includes(op));
    let end = first + 1;
    for (;calls[first].de && calls[end]?.de && equal(uses[end], uses[first]); ) end++;
    return calls.slice(first, end);
  }
  const isOfOneWrite = "limit_exceeded" === code ? /^((value|message|session)_bytes|keys_per_store)$/.test(details.limit) : /^(forbidden|locked|stale_fence|bad_request)$/.test(code) && !/^(condition|exists|step)$/.test(details.reason);
  if (!op || !isOfOneWrite) return [];
  const place = placeId(op);
  const users = calls.filter((_, i) => uses[i].some(used => used === op || used === place));
  return users.length < 2 ? users : !/^(locked|stale_fence)$/.test(code) || operations.some(other => "release" === other.do) ? [] : users.filter(c => c.de ? uses[calls.indexOf(c)][1].fence === op.fence : "locked" === code && c.dn);
}

var changedByOthers = "others have changed what this write depends on";

var Writer = class {
  constructor(base, link) {
    this.h = base, this.A = link, this.l = [], this.Pe = [], this.je = !1, this.le = !1, 
    this.M = {
      F: 0
    }, this.Is = 0, this.tt = 0, this.Xn = [], this.It = 0, this.Ws = call => {
      const tx = new Transaction(this.h);
      this.n(tx, call);
      const body = tx.xe();
      const isTest = step => /^(test|absent)$/.test(step.op);
      return [ body.if, body.then.map(op => [ op.if, op.ops?.filter(isTest) ]) ];
    }, this.f = new Transaction(base);
  }
  get Yn() {
    return this.le;
  }
  get ne() {
    return this.le || this.l.length > 0;
  }
  get c() {
    return this.Pe.flatMap(f => f.m);
  }
  Fs(place) {
    return this.f.keys.get(place);
  }
  call(run, options = {}, traits) {
    const {defaultDeadline, deadline = defaultDeadline ?? 1e4, optimistic = !0} = options;
    const hasDefault = void 0 !== defaultDeadline && void 0 === options.deadline;
    return Answer.of((resolve, reject) => {
      if (Transaction.S) throw badRequest("the function that changes the state must not be async, or write elsewhere");
      if (this.j) throw this.j;
      if (checkDeadline(defaultDeadline), hasDefault && this.It >= 1e4) {
        const details = {
          limit: "waiting_writes",
          max: 1e4
        };
        throw new ConclaveError("limit_exceeded", "too many writes are waiting", "safe", details);
      }
      const call = {
        ...traits,
        qs: run,
        Xe: 0,
        Hn: hasDefault ? this.Is + 1e4 : void 0,
        optimistic,
        z: !1,
        until: performance.now() + deadline,
        resolve,
        reject
      };
      deadline < 2 ** 31 && (call.g = setTimeout(() => this.Ds(), deadline)), this.ne || (this.tt = 0, 
      this.et = void 0), this.l.push(call), call.$e || this.Ns(1), optimistic && this.Vs(call), 
      call.z || this.Te();
    }, e => this.A.b(e));
  }
  Ns(change) {
    this.It += change, this.A.vi?.();
  }
  n(tx, call) {
    this.S = tx;
    const run = part => tx.qs(() => {
      const result = part(tx);
      if (call.Zn?.some(later => mustPrecede(tx, later))) throw new ConclaveError("conflict", changedByOthers, "safe");
      return result;
    });
    try {
      return run(() => {
        for (const {Ee: loss} of call.T ?? []) if (loss) throw loss;
        call.Yt?.(tx);
      }), {
        x: run(call.qs)
      };
    } catch (e) {
      return {
        ee: [ e ]
      };
    } finally {
      this.S = void 0;
    }
  }
  Ye(tx, call, {ee: thrown}) {
    if (call.ee = thrown, !thrown) return;
    const [e] = thrown;
    call.optimistic = !1, (!tx.Oe || e instanceof ConclaveError && "bad_request" === e.code) && this.D([ call ], e);
  }
  Vs(call) {
    this.Ye(this.f, call, this.n(this.f, call)), call.ee || this.A.C(this.f.K);
  }
  Ft() {
    const before2 = this.f;
    const tx = new Transaction(this.h);
    for (const call of this.c) call.optimistic && this.n(tx, call);
    for (const call of this.l) call.optimistic && this.Ye(tx, call, this.n(tx, call));
    this.f = tx, this.A.C(/* @__PURE__ */ new Set([ ...before2.keys.keys(), ...tx.keys.keys() ]));
  }
  Te() {
    const isReady = this.A.Bs();
    if (isReady || (this.et = void 0), isReady && this.l.length) return this.je ? queueMicrotask(() => this.st(this.je)) : void (this.le || this.Ce || (this.le = !0, 
    queueMicrotask(() => {
      const isWary = call => call?.bi || this.M.Ze && this.we(call);
      for (;this.Pe.length < 32 && isWary(this.l[0]); ) this.zs(!0);
      this.Pe.length || this.zs();
    })));
  }
  we(call) {
    const tx = new Transaction(this.h);
    return !(!call || this.n(tx, call).ee) && [ ...tx.keys.values() ].some(k => k.we);
  }
  st(on) {
    for (this.je = on; on && this.A.Bs() && this.l.length; ) this.zs();
    this.Dt(), this.Te();
  }
  async zs(expectsRefusal) {
    const {Pe: flights, M: pace} = this;
    const flight = pack(this.l.slice(0, expectsRefusal ? 1 : pace.Ze), {
      h: !expectsRefusal && flights[flights.length - 1]?.V.di() || this.h,
      pi: !flights.length,
      mi: pace.F > 0,
      Fe: this.je ? void 0 : this.A.Fe?.(),
      n: (tx, call) => this.n(tx, call),
      Ye: (tx, call, run) => this.Ye(tx, call, run),
      Ks: () => this.Ks(),
      yi: () => {
        this.tt++;
      }
    });
    this.le = !0, this.et ?? (this.et = performance.now()), flights.push(flight), this.l = without(this.l, flight.m);
    try {
      const response = flight.m[0]?.Xt?.() ?? this.send(flight);
      response && await response;
    } catch (e) {
      flight.error = e;
    }
    flight.Js = !0, flights.every(f => f.Js) && this.wi();
  }
  Ks() {
    const {tt: splits, l: unsent} = this;
    const isEndless = !unsent[0].g && !this.je;
    return splits < 10 || isEndless && splits < 200 && unsent.every(call => call.until > performance.now() + 5e3);
  }
  send(flight) {
    const {m: calls, V: tx, Lt: uses, results} = flight;
    const body = tx.xe();
    const guards = calls[0]?.T;
    const hasRead = body.if;
    if (flight.Qn = body.then, calls.every(c => c.z) || !(body.then.length || hasRead || guards)) return;
    guards && (body.if = [ ...guards.map(({at, fence}) => ({
      ...at,
      fence
    })), ...hasRead ?? [] ]);
    const writesTooMuch = body.then.length > 128;
    if (writesTooMuch || (body.if ?? []).length > 128) throw badRequest(`a transaction can ${writesTooMuch ? "write" : "read"} at most 128 keys`);
    return this.A.send({
      do: "txn",
      ...body
    }).then(answer => {
      if (!1 === answer.applied) throw guards && !hasRead ? new ConclaveError("stale_fence", "the servers have refused the fence of the lock") : new ConclaveError("conflict", changedByOthers);
      for (const [i, c] of calls.entries()) {
        const result = c.de && answer.results[body.then.indexOf(uses[i][1])];
        result && !isRounded(result, "value", unsafe) && (results[i] = result.value);
      }
      tx.As && !calls[0].ee && this.A.b(badRequest("a write was applied, but has read too many keys to check all: use tx.entries"));
    });
  }
  wi() {
    const flights = this.Pe.splice(0);
    const time = performance.now();
    const isContended = flights.some(f => f.error && isOutdated(f.error));
    isContended && (this.Is += time - (this.et ?? time)), this.et = isContended ? time : void 0;
    for (const {m: calls, results} of flights.filter(f => !f.error)) {
      this.M = {
        F: 0
      };
      for (const [i, c] of calls.entries()) this.L(c, () => c.resolve(results[i]));
    }
    const maybeApplied = [];
    for (const flight of flights.reverse()) {
      const {error} = flight;
      error && this.We(flight, error, maybeApplied), error && "unknown" !== error.retry && "unknown_outcome" !== error.code || maybeApplied.push(flight);
    }
    this.le = !1;
    const wentAsShown = flights.every(f => !f.error && f.m.every(c => c.optimistic));
    this.A.Js(wentAsShown && this.l.length > 1e3), this.l.some(c => c.er) && this.Ds(), 
    this.Te(), this.Dt();
  }
  We(flight, e, later) {
    if (later.length && "safe" === e.retry) return this.D(flight.m, e);
    const verdict = judge({
      ...flight,
      Ws: this.Ws
    }, e, this.M, this.Is);
    const {Wt: repeated, cause} = verdict;
    this.M = verdict.M, this.l = [ ...repeated, ...this.l ];
    for (const c of repeated) c.Zn = later.concat(c.Zn ?? []);
    for (const [calls, error] of verdict.E) this.D(calls, error);
    flight.tr && this.D(repeated, flight.tr);
    for (const c of verdict.Gn ?? []) c.fi = !0;
    for (const c of verdict.gi ?? []) c.bi = !0;
    if ("conflict" === cause) for (const c of repeated) isBlind(c) || c.Xe++;
    if (cause && "retry" !== cause) for (const c of this.l) c.er = !0;
    "neighbour" === cause ? this.tt = Math.max(this.tt, 10) : cause && this.ki("safe" === e.retry ? Number(e.details.retry_after_ms ?? 50) : 0);
  }
  ki(wait) {
    const {F: retries} = this.M;
    !wait && retries <= 3 || (clearTimeout(this.Ce), this.Ce = setTimeout(() => {
      this.Ce = void 0, this.Te();
    }, wait + Math.random() * Math.min(1e3, 5 * 2 ** retries)));
  }
  L(call, how) {
    call.z || (call.z = !0, clearTimeout(call.g), call.$e || this.Ns(-1), call.ee ? call.reject(call.ee[0]) : how());
  }
  D(calls, e) {
    for (const c of calls) c.Yt && "forbidden" === e?.code && (c.ee = void 0), this.L(c, () => c.reject(e));
    this.l = this.l.filter(c => !c.z), this.Dt();
  }
  Ds() {
    const due = c => performance.now() + 5 >= c.until;
    const isHealthy = this.A.Bs();
    this.D(this.c.filter(due).filter(c => {
      const left = c.until + 2e3 - performance.now();
      return !(!c.z && c.er && isHealthy && !(left <= 5) && (clearTimeout(c.g), c.g = setTimeout(() => this.Ds(), left), 
      1));
    }), new ConclaveError("unknown_outcome", "no server has responded in time; the write may be applied", "unknown"));
    const waiting = this.l.filter(due);
    waiting.length && (this.D(waiting.filter(c => c.Xe > (isHealthy ? 0 : 3)), contentionError()), 
    this.D(waiting, notApplied()), this.Ft());
  }
  u(e, onlyWithDefault) {
    for (const flight of this.Pe) flight.tr = e;
    this.D(this.l.filter(c => !onlyWithDefault || c.Hn), e), this.Ft();
  }
  end(e) {
    this.j = e, clearTimeout(this.Ce), this.Ce = void 0, this.D(this.c, "session_ended" === e.code ? e : mayBeApplied(e)), 
    this.D(this.l, e), this.Ft();
  }
  Oi() {
    return new Promise(done => {
      this.Xn.push(done), this.Dt();
    });
  }
  Dt() {
    !this.je && this.le || this.l.length || this.Xn.splice(0).forEach(done => done());
  }
};

var Core = class extends Emitter {
  constructor(options, watch, defaultAt, defaultDeadline) {
    super(), this.watch = watch, this.$t = defaultAt, this.defaultDeadline = defaultDeadline, 
    this.t = new Replica, this.te = /* @__PURE__ */ new Map, this.Hs = new WeakCache, 
    this.Gs = /* @__PURE__ */ new Map, this.sr = new WeakCache, this.nr = /* @__PURE__ */ new WeakSet, 
    this.rr = /* @__PURE__ */ new Set, this.Nt = /* @__PURE__ */ new Set, this.Vt = !1, 
    this.node = "", this.B = [], this.xi = /* @__PURE__ */ new Set, this.Bt = 0, this.f = /* @__PURE__ */ new Map, 
    this.nt = /* @__PURE__ */ new Map, this.or = 0, this.rt = [], this.zt = !1, this.se = !1, 
    this.it = {}, this.o = new Writer(this, {
      Fe: () => this.s.w.Fe(),
      send: async body => {
        try {
          const sentAt = now();
          const {session} = this.t;
          const conditions = body.if ?? [];
          session && !this.self && (conditions.length < 128 ? body.if = [ ...conditions, {
            session
          } ] : this.B.includes("write_session") && (body.session = session));
          const ok = await this.s.request(body);
          return this.y.St(sentAt), ok;
        } catch (e) {
          const lists = body.if?.some(condition => "prefix" in condition);
          if (/\.(initial|path|min|max|max_length)$/.test(e.details?.field)) throw this.Jt(e, "bounds");
          throw lists ? this.Jt(e, "prefix_conditions") : e;
        } finally {
          this.se || await new Promise(done => {
            const stop = this.i("complete", () => done(stop()));
          });
        }
      },
      Bs: () => "connected" === this.s?.status && this.se,
      b: e => this.b(e),
      vi: () => queueMicrotask(() => {
        this.Vt !== this.o.It > 0 && (this.Vt = !this.Vt, this.a("saving", this.Vt));
      }),
      C: places => this.update(() => {
        for (const p of places) this.Vs(p);
      }),
      Js: keepsShown => this.update(() => {
        this.zt = !1;
        const ignoresOwn = keepsShown && !!this.self && !this.watch.Xs;
        this.ar(!ignoresOwn, ignoresOwn);
      })
    }), this.s = new Connection(options, this), this.y = new Lease(this.s, () => this.a("lease"), () => "detached" === this.t.peers.get(this.self)?.state);
  }
  I(at) {
    return this.t.entries.get(placeId(at));
  }
  qt({store: store2, key}) {
    return [ ...this.t.entries.values() ].filter(e => e.store === store2 && e.key.startsWith(key));
  }
  value(place) {
    return this.f.has(place) ? this.f.get(place) : this.t.entries.get(place)?.value;
  }
  hr(peer) {
    const self = this.t.peers.get(this.self);
    return peer?.peer !== this.self && !("detached" === peer?.state && isSamePerson(self, peer));
  }
  Vs(place) {
    this.Ys(place);
    const written = this.o.Fs(place);
    written ? this.f.set(place, written.x()) : this.f.delete(place);
  }
  Ys(place) {
    this.nt.has(place) || this.nt.set(place, [ this.value(place), this.t.entries.get(place) ]), 
    this.cr(place);
  }
  cr(place) {
    const store2 = storeOf(place);
    this.Gs.set(store2, (this.Gs.get(store2) ?? 0) + 1);
    for (const length of this.rr) this.nr.delete(this.sr.get(place.slice(0, length)));
  }
  update(change) {
    this.or++;
    try {
      change();
    } finally {
      --this.or || this.Si();
    }
  }
  Si() {
    const changed = [];
    const rewritten = /* @__PURE__ */ new Set;
    for (const [place, [old, entry]] of this.nt) {
      const fresh = this.value(place);
      const value = reuse(old, fresh);
      value !== fresh && (this.f.has(place) ? this.f.set(place, value) : this.t.entries.get(place).value = value), 
      freeze(value), value !== old ? changed.push(place) : entry?.rev !== this.t.entries.get(place)?.rev && rewritten.add(storeOf(place)), 
      this.cr(place);
    }
    const touched = [ ...this.nt.keys() ];
    this.nt.clear();
    const stores = new Set(changed.map(storeOf));
    for (const p of touched) this.Hs.get(p)?.follow();
    for (const p of changed) this.a(`key ${p}`);
    for (const p of touched) this.a(`entry ${p}`);
    for (const s of stores) this.a(`store ${s}`);
    for (const s of rewritten) stores.has(s) || this.a(`metadata ${s}`);
  }
  lr(what) {
    if ("connected" !== this.s.status) return Promise.resolve();
    let stop;
    const disconnected = new Promise(done => stop = this.i("status", done));
    return Promise.race([ what, disconnected ]).then(stop);
  }
  Jt(e, feature) {
    return "bad_request" !== e.code || this.B.includes(feature) ? e : this.Ut(feature);
  }
  Ut(feature) {
    return badRequest(`node ${this.node} is too old for ${feature}; upgrade the cluster`);
  }
  b(e) {
    this.ye.has("error") ? this.a("error", e) : console.error(e);
  }
  rev() {
    return !this.se || this.self && !this.s.resume?.peer ? void 0 : this.Qs;
  }
  Br(ok, anew) {
    const before2 = this.self;
    this.self = ok.peer, this.node = ok.node, this.B = ok.features ?? [], this.ir = ok.ignored?.includes("kept_last") ? void 0 : this.watch._e.messages, 
    this.Bt++, ok.options?.includes("peer_count") || (this.peerCount = void 0), ok.peer && ok.ignored?.includes("keep") && this.b(this.Ut("kept_messages")), 
    ok.peer && ok.ignored?.some(member => /^(lasting|grace_ms|linger_ms)$/.test(member)) && this.b(this.Ut("lasting, grace and linger")), 
    anew && before2 && (this.it.newPeer = !0, this.Pi(before2), this.a("locks lost")), 
    !before2 && ok.peer || !this.it.newSession || this.o.u(sessionEnded, !0), ok.stream_resumed || (this.se = !1, 
    this.rt.push({
      reset: "reconnected"
    })), this.zt = this.o.Yn, this.y.rs(this.s.Be, ok.grace_ms), this.dr(ok.rights);
  }
  Pi(before2) {
    const {peers} = this.t;
    const old = peers.get(before2);
    old && this.self && (this.Us = before2, peers.delete(before2), peers.set(this.self, {
      ...old,
      peer: this.self,
      state: "attached"
    }), this.a("peers"));
  }
  dr(rights) {
    this.rights = rights, this.a("rights");
  }
  ms() {
    this.y.ms();
  }
  zr(e) {
    this.it.newSession = !0, this.y.end(), this.o.u(e), this.se = !1, this.rt = [], 
    this.zt = !1;
  }
  Vr(e) {
    this.o.u(e);
  }
  ur() {
    if (this.self) return;
    const {session} = this.t;
    const before2 = this.s.resume?.session;
    this.s.resume = session ? {
      session
    } : void 0, before2 && before2 !== session && this.o.u(sessionEnded);
  }
  status(status, error) {
    "closed" !== status && this.s.resume?.peer ? "reconnecting" === status && this.y.is() : this.y.end("closed" === status), 
    "closed" === status && this.o.end(error ?? roomLeft);
    const detail = this.it;
    "connecting" !== status && (this.it = {}), this.a("status", status, {
      ...detail,
      ...error && {
        error
      }
    }), this.o.Te();
  }
  Fr(frame) {
    if (frame.rights) return this.dr(frame.rights);
    if (frame.tally) return this.a("tally", frame);
    if (void 0 !== frame.peer_count) return null === frame.peer_count && null !== this.peerCount && this.b(new ConclaveError("forbidden", "peerCount needs the right peers")), 
    this.peerCount = frame.peer_count, this.a("peers");
    for (const e of frame.events ?? []) "lock" === e.type && this.a("lock received", e);
    this.rt.push(frame), frame.reset && (this.se = !1), "number" != typeof frame.rev || frame.more || (this.Qs = frame.rev, 
    frame.snapshot && (this.se = !0)), this.update(() => this.ar()), frame.snapshot && this.se && (this.a("complete"), 
    this.o.Te());
  }
  ji(frame) {
    return !!this.o.Yn && (this.zt || this.watch.Xs || !!frame.events?.some(e => ("put" === e.type || "delete" === e.type) && e.by?.peer === this.self));
  }
  ar(below, ignoresOwn) {
    let frame;
    for (;(frame = this.rt[0]) && !this.ji(frame); ) this.rt.shift(), below = this.ws(frame, ignoresOwn) || below;
    below && this.o.Ft();
  }
  ws(frame, ignoresOwn) {
    if (frame.reset) this.snapshot = void 0; else {
      if (frame.snapshot) {
        const next = this.snapshot ?? (this.snapshot = new Replica);
        if (next.add(frame.snapshot), frame.more) return !1;
        this.snapshot = void 0;
        for (const at of [ ...this.t.entries.keys(), ...next.entries.keys() ]) this.Ys(at);
        const own = this.t.peers.get(this.self);
        return own && !next.peers.has(own.peer) && next.peers.set(own.peer, own), this.t = next, 
        this.Us = void 0, next.Yr(this.ir), this.Bt++, this.ur(), this.a("replaced", frame.rev), 
        this.a("peers"), this.a("locks"), this.a("snapshot"), !0;
      }
      if (frame.ephemeral) for (const m of frame.ephemeral) this.message(m);
    }
    let below = !1;
    const events = frame.events ?? [];
    const entriesBefore = events.map(e => {
      let before2;
      if ("put" === e.type || "delete" === e.type) {
        const at = placeId(e);
        before2 = this.t.entries.get(at), this.Ys(at), below || (below = !(!this.o.Fs(at) || ignoresOwn && e.by?.peer === this.self));
      }
      "peer" === e.type && this.Bt++;
      const isOwn = "peer" === e.type && (e.peer.peer === this.Us || "left" === e.state && e.peer.peer === this.self);
      return isOwn || this.t.ws(e), before2;
    });
    for (const [i, e] of events.entries()) "message" !== e.type || e.id && !e.echo && this.self && e.from.peer === this.self || this.message(e), 
    "topic" in e && e.id && this.a(`kept ${e.topic}`), "session" === e.type && (this.ur(), 
    this.a("session")), "peer" === e.type && this.a("peers", e.state), "lock" === e.type && this.a("locks", e), 
    "message_deleted" !== e.type && this.a("event", e, entriesBefore[i]);
    return below;
  }
  message(m) {
    const peer = m.from.peer && this.t.peers.get(m.from.peer);
    const from = {
      ...m.from,
      ...peer && {
        name: peer.name,
        data: peer.data
      }
    };
    const early = this.Nt;
    if (early && !m.id && !this.ye.has(`message ${m.topic}`)) {
      const [oldest] = early.add([ m.topic, m.data, from ]);
      early.size > 1e3 && early.delete(oldest);
    }
    this.a(`message ${m.topic}`, m.data, from);
  }
};

var storeOf = place => place.slice(0, place.indexOf("\0"));

var notInRoom = "this peer is not in the room any more";

var unconfirmed = "the connection was lost for too long";

var gone = "the servers no longer have this grant of the lock";

var endsGrant = e => "acquired" !== e.state && "queue" !== e.state;

var Locks = class {
  constructor(core) {
    this.e = core, this.Re = /* @__PURE__ */ new Map, this.Me = /* @__PURE__ */ new Map, 
    this.fr = 0, this.Zs = 0, core.i("locks lost", () => this.pr(notInRoom)), core.i("freeze", () => {
      this.Re.size && (this.Zs++, core.s.w.Ar(), core.s.me());
    }), core.i("lease", () => {
      const {status} = core.s;
      core.y.Je && this.pr("closed" === status || core.o.j ? notInRoom : unconfirmed);
    }), core.i("lock received", e => {
      const held = this.Me.get(placeId(e));
      endsGrant(e) && held?.fence === e.fence && held.lose(`the lock was ${e.state}`);
    }), core.i("replaced", rev => {
      this.fr = rev;
      for (const [place, held] of this.Me) this.mr(place, held) && held.lose(gone);
      for (const place of core.t.locks.keys()) this.en(place);
    }), core.i("locks", e => e && this.en(placeId(e)));
  }
  yr(place, fence) {
    return !!this.e.t.locks.get(place)?.holders.some(h => h.fence === fence);
  }
  mr(place, grant) {
    return grant.Ci && grant.fence <= this.fr && !this.yr(place, grant.fence);
  }
  pr(why) {
    for (const h of this.Me.values()) h.lose(why);
  }
  en(place) {
    const {t: replica, self} = this.e;
    const stray = !this.Re.has(place) && replica.locks.get(place)?.holders.find(h => h.owner === self);
    stray && this.gr(place, this.release(place, stray.fence));
  }
  async gr(place, turn) {
    this.Re.set(place, turn), await turn, this.Re.get(place) === turn && this.Re.delete(place);
  }
  release(place, fence, wasLost) {
    const [store2, key] = place.split("\0");
    const {o: writer} = this.e;
    return writer.call(tx => tx.add({
      do: "release",
      store: store2,
      key,
      fence
    }), {
      deadline: 1 / 0
    }, {
      $e: !0
    }).catch(e => {
      ("not_holder" === e.code || writer.j && e !== roomLeft) && wasLost?.();
    });
  }
  async vr(at, work, {wait = 1 / 0, signal}, lends) {
    const place = placeId(at);
    const begun = now();
    const before2 = this.Re.get(place);
    let release;
    const turn = new Promise(done => release = done);
    const turnOver = this.gr(place, (before2 ?? Promise.resolve()).then(() => turn));
    const stop = new AbortController;
    const abort = () => stop.abort();
    const abortIn = ms => wait < 864e5 ? setTimeout(abort, ms) : void 0;
    signal?.addEventListener("abort", abort);
    let timer = abortIn(wait);
    const aborted = new Promise(done => stop.signal.addEventListener("abort", () => done()));
    const {s: connection, o: writer} = this.e;
    let grant;
    let endedFence = 0;
    const stopListening = this.e.i("lock received", e => {
      endsGrant(e) && placeId(e) === place && (endedFence = Math.max(endedFence, e.fence));
    });
    try {
      if (before2 && !signal?.aborted) {
        let queued = wait >= 864e5 && !signal && "closed" !== connection.status;
        queued && connection.Ie(() => queued && this.Ti(at), 5e3), await Promise.race([ before2, aborted ]), 
        queued = !1;
      }
      if (clearTimeout(timer), writer.ne && !signal?.aborted) {
        const written = writer.call(() => {}, {
          deadline: wait + 1e3
        }, {
          $e: !0
        });
        await Promise.race([ written.catch(() => {}), aborted ]);
      }
      const left = () => Math.min(864e5, Math.max(0, Math.round(wait - now() + begun)));
      let replica;
      for (timer = abortIn(left() + 2e3); !grant || endedFence >= grant.fence || replica !== this.e.t && this.mr(place, grant); ) {
        if (signal?.aborted || stop.signal.aborted) throw timeout;
        endedFence = 0, replica = this.e.t;
        const askedAt = now();
        const {Zs: freezes} = this;
        grant = await this.acquire(at, left(), stop.signal).catch(e => {
          if ("not_holder" === e.code) return;
          const wasCutShort = freezes < this.Zs || now() - askedAt > 8634e4;
          if ("lock_timeout" !== e.code || !wasCutShort || !left()) throw e;
        });
      }
    } catch (e) {
      throw release(), turnOver.then(() => this.en(place)), e;
    } finally {
      clearTimeout(timer), stopListening(), signal?.removeEventListener("abort", abort);
    }
    return this.xt(at, grant, stop, work, release, lends);
  }
  Ti(at) {
    this.Me.has(placeId(at)) && console.warn(`conclave: this room waits for its own lock ${JSON.stringify(at.key)}; locks are not reentrant`);
  }
  async acquire(at, wait_ms, signal) {
    const {s: connection, y: lease} = this.e;
    const options = {
      gn: !0,
      Ae: {
        signal,
        error: timeout
      }
    };
    let sentAt = now();
    let visible = !0;
    let probes;
    let aliveAt = sentAt;
    const {Be: helloSentAt} = connection;
    const probe2 = () => {
      const askedAt = now();
      "connected" === connection.status && connection.request({
        do: "validate",
        ...at,
        fence: 1
      }, {
        once: !0
      }).then(() => aliveAt = askedAt, () => {});
    };
    const waiting = () => probes ?? (probes = setInterval(probe2, .75 * lease.vs));
    let fence;
    try {
      fence = (await connection.request({
        do: "acquire",
        ...at,
        wait_ms
      }, {
        ...options,
        waiting
      })).fence;
    } finally {
      clearInterval(probes);
    }
    sentAt = aliveAt;
    const isOldWait = !!probes && (helloSentAt !== connection.Be || now() - sentAt > lease.vs);
    let unsure = isOldWait || !this.yr(placeId(at), fence);
    for (;unsure || !lease.Gr(sentAt); ) {
      if (signal.aborted) throw timeout;
      if (sentAt = now(), !await lease.Le({
        do: "validate",
        ...at,
        fence
      }, options, () => visible = !1)) return;
      unsure = !1;
    }
    return lease.St(sentAt), {
      fence,
      Ci: visible
    };
  }
  async xt(at, grant, stop, work, endTurn, lends) {
    const {e: core} = this;
    const {fence} = grant;
    const place = placeId(at);
    const guard = {
      at,
      fence
    };
    let released;
    const release = () => (this.Me.delete(place), core.y.u(place), released ?? (released = this.release(place, fence, () => guard.Ee ?? (guard.Ee = new ConclaveError("stale_fence", gone)))));
    const lose = why => {
      if (released) return;
      const reason = new ConclaveError("stale_fence", why);
      guard.Ee = reason, "reason" in stop.signal || Object.assign(stop.signal, {
        reason
      }), stop.abort(reason), release();
    };
    let result;
    this.Me.set(place, {
      ...grant,
      lose
    }), lends && core.te.set(place, fence), core.y.xt(place, {
      H: {
        do: "validate",
        ...at,
        fence
      },
      Xr: () => lose(gone)
    }), core.y.Je && lose(unconfirmed);
    try {
      if (stop.signal.aborted) throw stop.signal.reason;
      result = await work({
        fence,
        signal: stop.signal
      }, guard), !lends && core.y.Je && lose(unconfirmed);
    } catch (e) {
      throw !lends && guard.Ee || e;
    } finally {
      guard.Ei = !0, core.te.delete(place), await core.lr(release().then(endTurn));
    }
    if (!lends && guard.Ee) throw guard.Ee;
    return result;
  }
};

var timeout = new ConclaveError("lock_timeout", "the wait for the lock is over");

async function loadOlder(core, topic, limit = core.watch._e.messages) {
  const older = core.t.he.get(topic);
  older && await (older.br ?? (older.br = loadPage(core, topic, older, limit)));
}

async function loadPage(core, topic, older, limit = 50) {
  const deleted = older.ks = /* @__PURE__ */ new Set;
  const request = {
    do: "messages",
    topic,
    before: older.before,
    limit: Math.min(limit, 1e3)
  };
  const {messages, next} = await ask(core, request).catch(e => {
    throw older.br = older.ks = void 0, e;
  });
  older.br = older.ks = void 0;
  const {t: replica} = core;
  if (replica.he.get(topic) !== older) return loadOlder(core, topic, limit);
  const page = messages.map(keptMessage).filter(m => !deleted.has(m.id));
  replica.X.set(topic, [ ...page, ...replica.Pt(topic) ]), next ? older.before = next : replica.he.delete(topic), 
  core.a(`kept ${topic}`);
}

function warnOfUnknown(options) {
  const known = "servers, token, name, ref, data, observe, profile, lasting, grace, linger, keep, watch, timeout, defaults, deadline, heartbeatTimeout, WebSocket";
  for (const option of Object.keys(options)) known.split(", ").includes(option) || console.warn(`Conclave ignores the option ${JSON.stringify(option)}. A room has: ${known}`);
}

function checkName(name) {
  const refuse = why => badRequest(`${JSON.stringify(name)} is not the name of a room: ${why}`);
  if ("string" != typeof name || /^\.{0,2}$|\*|[^ -~\u00a0-\uffff]/.test(name) || byteLength(name) > 256) throw refuse("1 to 256 bytes without control characters and *, and not . or ..");
  try {
    encodeURIComponent(name);
  } catch {
    throw refuse("it has half of a character, as when a text is cut inside an emoji");
  }
}

var item = room => `conclave ${room}`;

var before = /* @__PURE__ */ new Map;

function takeStored(room) {
  try {
    const {others = [], ...first} = JSON.parse(sessionStorage.getItem(item(room)));
    return sessionStorage.removeItem(item(room)), [ first, ...others ].filter(s => s.self);
  } catch {
    return [];
  }
}

function store(room, saved, stays) {
  const all = takeStored(room).filter(s => s.resume?.peer !== saved.resume?.peer);
  const [first, ...others] = stays ? [ ...all, saved ] : all;
  try {
    first && sessionStorage.setItem(item(room), JSON.stringify({
      ...first,
      others
    }));
  } catch {}
}

function recall(room, self) {
  const stored = takeStored(room);
  stored.length && before.set(room, {
    count: stored.length,
    free: stored
  });
  const {count, free: free2} = before.get(room) ?? {
    count: 0,
    free: []
  };
  const take = user => {
    const fit = free2.filter(s => !(self.observe || s.self.ref !== self.ref || user && s.user !== user));
    const found2 = fit.find(s => equal(s.joinedAs, self)) ?? fit.find(s => [ s.self, s.joinedAs ?? s.self ].some(was => was.name === self.name)) ?? (self.ref || user || 1 === count ? fit[0] : void 0);
    return found2 && free2.splice(free2.indexOf(found2), 1), found2;
  };
  if (free2.some(s => s.user !== free2[0].user)) return token => take(tokenUser(token));
  const found = take();
  return () => found;
}

function watchPage(room, core, self) {
  const {s: connection, o: writer} = core;
  if (void 0 === globalThis.document || !globalThis.addEventListener) return () => {};
  const joinedAs = {
    ...self
  };
  const save = () => {
    const {resume} = connection;
    const user = core.t.peers.get(core.self)?.user;
    resume?.peer && store(room, {
      resume,
      self,
      joinedAs,
      user
    }, !writer.j);
  };
  const stop = new AbortController;
  const {signal} = stop;
  return /Gecko\//.test(globalThis.navigator?.userAgent) && addEventListener("beforeunload", () => {
    writer.st(!0), setTimeout(() => writer.st(!1));
  }, {
    signal
  }), addEventListener("pagehide", () => {
    writer.st(!0), save();
  }, {
    signal
  }), addEventListener("pageshow", () => {
    writer.st(!1), takeStored(room), connection.wake();
  }, {
    signal
  }), addEventListener("online", connection.wake, {
    signal
  }), addEventListener("offline", connection.Jr, {
    signal
  }), document.addEventListener("visibilitychange", () => "visible" === document.visibilityState && connection.wake(), {
    signal
  }), document.addEventListener("freeze", () => core.a("freeze"), {
    signal
  }), document.addEventListener("securitypolicyviolation", e => {
    "connect-src" === e.effectiveDirective && (connection.wn = !1);
  }, {
    signal
  }), () => {
    stop.abort(), save();
  };
}

var Presence = class {
  constructor(core) {
    this.e = core, this.values = /* @__PURE__ */ new Map, this.O = -1 / 0, this.ot = [], 
    this.Ht = !1, core.i("message ~presence", (data, {peer}) => {
      peer && core.t.peers.has(peer) && (this.values.set(peer, reuse(this.values.get(peer), data)), 
      this.C());
    }), core.i("peers", () => {
      for (const peer of this.values.keys()) core.t.peers.has(peer) || this.values.delete(peer);
      const {list} = this;
      const shown = this.f();
      (list ? list.size !== shown.size || [ ...shown.keys() ].some(p => !list.has(p)) : shown.size) && this.C();
    }), core.i("status", status => "connected" === status ? this.send("all") : "closed" === status && this.Ae()), 
    core.i("snapshot", () => this.retry()), core.i("event", e => {
      "peer" === e.type && (e.peer.peer === core.self ? this.retry() : /^(joined|attached)$/.test(e.state) && !core.B.includes("presence") && core.t.peers.size <= 100 && this.send([ e.peer.peer ]));
    });
  }
  get others() {
    return this.list ?? (this.list = this.f());
  }
  f() {
    return new Map([ ...this.values ].filter(([peer]) => this.e.hr(this.e.t.peers.get(peer))));
  }
  C() {
    this.list = void 0, this.e.a("presence");
  }
  set(value) {
    const own = copy(value, "presence");
    equal(own, this.R) || (this.R = own, this.send("all"));
  }
  retry() {
    this.Ht && this.send("all");
  }
  send(to, pause = this.O + 50 - now()) {
    void 0 !== this.R && "connected" === this.e.s.status && (this.ot = "all" === to || "all" === this.ot ? "all" : [ ...this.ot, ...to ], 
    this.g ?? (this.g = setTimeout(() => this.Ke(), Math.max(0, pause))));
  }
  Ke() {
    const {ot: audience, e: core} = this;
    this.Ae(), this.O = now();
    const to = "all" === audience ? void 0 : {
      peers: audience
    };
    const body = {
      do: "send",
      topic: "~presence",
      data: this.R,
      to,
      ephemeral: !0
    };
    core.s.request(body, {
      once: !0
    }).then(() => this.Ht = !1, e => {
      if ("safe" === e.retry) return this.send(audience, Number(e.details.retry_after_ms ?? 500));
      "connected" === core.s.status && ("forbidden" === e.code && this.Ht || core.b(e), 
      this.Ht || (this.Ht = "forbidden" === e.code));
    });
  }
  Ae() {
    clearTimeout(this.g), this.g = void 0, this.ot = [];
  }
};

function precondition(values, placeOf2, base) {
  if (void 0 === values) return;
  if (!isObject(copy(values, "while"))) throw badRequest("while: must be an object");
  const wanted = Object.entries(values).map(([key, value]) => [ placeOf2(key), copy(value ?? null) ]);
  return tx => {
    for (const [at, value] of wanted) {
      const {key} = at;
      const found = tx.$s(at);
      if (tx.key(at).Tt = !0, !(equal(value, found ?? null) || void 0 === found && equal(value, base.$t(at)))) throw new ConclaveError("conflict", `the key ${key} has another value`, "never", {
        key,
        reason: "while"
      });
    }
  };
}

function refuseWhile(options) {
  if (options?.while) throw badRequest("while: a claim or an ephemeral message cannot have it");
}

var free = {
  mine: !1,
  holder: void 0
};

var isUnreadable = e => isHiddenConflict(e) || "forbidden" === e.code && "read" === e.details.action;

var Claim = class {
  constructor(core, at, attempt) {
    this.e = core, this.at = at, this.n = attempt, this.tn = free, this.wr = !1, this.follow = () => {
      const {e: core, at} = this;
      this.count();
      const name = `claim ${placeId(at)}`;
      core.self && core.I(at)?.bound_to === core.self ? core.y.xt(name, {
        H: {
          do: "locks",
          ...at
        },
        Ue: () => this.Ue,
        $i: this
      }) : core.y.u(name);
    }, this.getState = () => {
      const holder = this.kr(this.e.I(this.at));
      const mine = !!holder?.peer && holder.peer === this.e.self;
      const now2 = mine && (this.e.y.Je || this.Ue <= 0) ? free : {
        mine,
        holder
      };
      return equal(now2, this.tn) || (this.tn = now2), this.tn;
    }, this.take = (value, options) => this.n(async () => {
      const isEvent = "function" == typeof value?.preventDefault;
      const own = void 0 === value || isEvent ? void 0 : copy(value, this.at.key);
      refuseWhile(options);
      const ttl = options?.ttl;
      if (void 0 !== ttl && !(Number.isInteger(ttl) && ttl > 0)) throw badRequest("ttl must be a positive whole number of milliseconds");
      warnOfShortTtl(ttl);
      const taken = await this.q((key, sending) => {
        const {self} = this;
        if (!self) throw badRequest("an observer cannot take a claim");
        const mine = key.Rs(self.peer);
        const holder = this.kr(key.entry);
        return !key.exists || mine || isSamePerson(this.self, holder) ? (void 0 !== own ? sending(this.bind(key, own, ttl)) : (!mine || ttl || this.c || this.nn) && sending(this.bind(key, key.exists ? key.x() : self.user ?? !0, ttl)), 
        {
          mine: !0,
          holder: self
        }) : {
          mine,
          holder
        };
      }).catch(e => {
        if (!isUnreadable(e)) throw e;
        return this.mine ? this.getState() : {
          mine: !1,
          holder: {}
        };
      });
      return taken.mine && !this.mine ? this.getState() : taken;
    }), this.release = () => this.n(() => this.q((key, sending) => {
      key.Rs(this.e.self) && (key.delete(), sending(0));
    }).catch(e => {
      if (!isUnreadable(e)) throw e;
    })), this.subscribe = listener => {
      let told;
      const tell = () => {
        stops.length && (this.Mi(), told !== this.getState() && (told = this.getState(), 
        listener(told)));
      };
      const stops = [ `entry ${placeId(this.at)}`, "peers", "status", "lease" ].map(topic => this.e.i(topic, tell));
      return queueMicrotask(tell), () => {
        for (const stop of stops.splice(0)) stop();
      };
    }, queueMicrotask(this.follow);
  }
  get Ue() {
    const {c: sent} = this;
    const unanswered = sent ? sent.O + .999 * (sent.endsAt - sent.O) - now() : 1 / 0;
    return Math.min(this.sn, unanswered);
  }
  get sn() {
    const expiry = this.e.I(this.at)?.expires_at;
    if (!expiry) return 1 / 0;
    const {fe: ahead, U: roundTrip} = this.e.s;
    const counted = this.ht?.expiry === expiry ? this.ht.until : 1 / 0;
    return Math.min(counted, Date.parse(expiry) - ahead - roundTrip / 2) - now();
  }
  count() {
    const {e: core, c: sent} = this;
    const {at, by, rev, expires_at: expiry} = core.I(this.at) ?? {};
    sent && sent._i !== rev && (this.c = void 0, expiry && expiry !== this.ht?.expiry && by?.peer === core.self && (this.ht = {
      expiry,
      until: sent.O + .999 * (Date.parse(expiry) - Date.parse(at)),
      endsAt: sent.endsAt
    }));
  }
  get nn() {
    return this.sn < this.e.s.U + 250;
  }
  get Ri() {
    const {ht: counted} = this;
    const isCurrent = counted && counted.expiry === this.e.I(this.at)?.expires_at;
    return isCurrent ? counted.endsAt - now() : this.sn;
  }
  bind(key, value, ttl = 1 / 0) {
    const kept = key.ri ?? (key.exists && !this.nn ? this.Ri : 1 / 0);
    const ttl_ms = Math.min(ttl, Math.max(1, Math.round(kept)));
    return key.set(value, {
      bind: !0,
      ...ttl_ms !== 1 / 0 && {
        ttl_ms
      }
    }), ttl_ms;
  }
  get mine() {
    return this.getState().mine;
  }
  get holder() {
    return this.getState().holder;
  }
  Mi() {
    if (this.wr || !this.self) return;
    this.wr = !0;
    const {mine, holder} = this;
    !mine && "detached" === holder?.state && isSamePerson(this.self, holder) && this.q(key => key.Rs(holder.peer, this.e.self) && !this.nn && this.bind(key, key.x()));
  }
  q(run) {
    const {e: core, at} = this;
    const fence = core.te.get(placeId(at));
    let sent;
    const attempt = key => run(key, ttl => {
      key.entry === core.I(at) && (this.c = sent = {
        _i: key.entry?.rev,
        O: now(),
        endsAt: now() + ttl
      }, queueMicrotask(this.follow));
    });
    return this.n(() => core.o.call(tx => attempt(tx.key(at, fence)), {
      optimistic: !1
    }).catch(e => {
      throw this.c === sent && "unknown" !== e.retry && "unknown_outcome" !== e.code && (this.c = void 0, 
      this.follow(), core.a("lease")), e;
    }));
  }
  get self() {
    return this.e.t.peers.get(this.e.self ?? "");
  }
  kr(entry) {
    if (!entry?.bound_to) return entry && {};
    const {kind: kind2, ...author} = entry.by;
    const peer = entry.bound_to;
    return this.e.t.peers.get(peer) ?? (author.peer === peer ? author : {
      peer
    });
  }
};

var matches = (patterns, name) => patterns?.some(p => p.endsWith("*") ? name.startsWith(p.slice(0, -1)) : p === name);

var Watch = class {
  constructor(options = {}) {
    this._e = copy(options, "watch");
    const {keys, stores, topics, messages, peers, locks, interval: interval2, ...unknown} = this._e;
    const lists = [ keys ?? [], topics ?? [], ...Object.values(stores ?? {}) ];
    const valid = lists.every(Array.isArray) && "count" === (peers ?? "count") && "own" === (locks ?? "own");
    if (!valid || Object.keys(unknown).length) {
      const shape = "{ keys: [], stores: {}, topics: [], peers: 'count', locks: 'own', interval, messages }";
      throw badRequest(`watch: expected ${shape}`);
    }
    if (keys && stores?.default) throw badRequest("watch: use keys or stores.default, not both");
    const patterns = (keys || stores) && {
      __proto__: null,
      default: keys ?? [ "*" ],
      ...stores
    };
    const filters = [ {
      types: [ "peer", "session" ]
    } ];
    patterns || filters.push({
      types: [ "put", "delete", "lock" ]
    });
    for (const [store2, keys2] of Object.entries(patterns ?? {})) keys2.length && filters.push({
      store: store2,
      keys: keys2
    });
    0 !== topics?.length && filters.push({
      types: [ "message" ],
      topics
    }), this.rn = patterns, this.Xs = !!interval2, this.hello = {
      watch: patterns || topics ? filters : [ {} ],
      deltas: !0,
      rights: !0,
      kept: !0,
      kept_last: messages,
      interval_ms: interval2,
      peer_count: peers && !0,
      own_locks: locks && !0
    };
  }
  has(at) {
    return !this.rn || !!matches(this.rn[at.store], at.key);
  }
  on(at) {
    if (this.has(at)) return at;
    const option = "default" === at.store ? "keys" : `stores.${at.store}`;
    throw badRequest(`${JSON.stringify(at.key)} is not watched: add it to watch.${option}, or fetch a key with read`);
  }
  Gt(topic) {
    if (!matches(this._e.topics ?? [ "*" ], topic)) throw badRequest(`${JSON.stringify(topic)} is not watched: add it to watch.topics`);
  }
  Or() {
    if (this._e.peers) throw badRequest("the other peers are not watched: remove watch.peers, or use peerCount");
  }
  Ai() {
    this.Or(), this.Gt("~presence");
  }
};

function can(core, store2, action, name, isPrefix) {
  const {rights, watch} = core;
  if (!rights) return !0;
  /^(read|create|change|write|delete|claim|lock|break|tally)$/.test(action) || (store2 = "default");
  const valueAt = key => core.value(placeId({
    store: store2,
    key
  }));
  const holds = ([key, value]) => !watch.has({
    store: store2,
    key
  }) || (valueAt(key) ?? null) === value;
  const may = (what, ignoresWhile = !1) => !!rights.allow[what]?.some(rule => matches([ rule.store ?? "default" ], store2) && (void 0 === name || matches([ rule.name ?? "*" ], name) || isPrefix && rule.name.startsWith(name)) && (ignoresWhile || Object.entries(rule.while ?? {}).every(holds)));
  return may(action) || "write" === action && (() => name && may("read") && watch.has({
    store: store2,
    key: name
  }) ? may(void 0 === valueAt(name) ? "create" : "change") : may("create") || may("change"))() || "claim" === action && may("delete") && (may("create") || may("change")) || "delete" === action && may("claim", !0) || "read" === action && !!name && core.t.entries.has(placeId({
    store: store2,
    key: name
  })) || "tally" === action && may("read");
}

function warnIfHidden(core, store2, key, isPrefix) {
  const {xi: warned2} = core;
  const place = placeId({
    store: store2,
    key: isPrefix ? `${key}*` : key
  });
  if (warned2.size >= 20 || warned2.has(place) || can(core, store2, "read", key, isPrefix)) return;
  warned2.add(place);
  const what = `${isPrefix ? "prefix" : "key"} ${JSON.stringify(key)}`;
  console.warn(`conclave: the policy hides the ${what} from the role ${core.rights.role}`);
}

function watchTally(core, scope, listener) {
  const {s: connection} = core;
  let id;
  let timer;
  let isShown = !1;
  const show = tally => {
    isShown = !!tally, listener(tally);
  };
  const start = () => {
    if (clearTimeout(timer), id || !stops.length || "connected" !== connection.status) return;
    const options = {
      once: !0,
      qr: given => id = given
    };
    connection.request({
      ...scope,
      do: "tally"
    }, options).catch(e => {
      id = void 0, stops.length && "connected" === connection.status && ("never" === e.retry ? (core.b("item" === scope.by ? core.Jt(e, "app_rules") : e), 
      isShown && stops.length && show()) : timer = setTimeout(start, Number(e.details.retry_after_ms ?? 1e3)));
    });
  };
  const stops = [ core.i("status", (_, {newSession}) => {
    id = void 0, start(), newSession && show();
  }), core.i("snapshot", start), core.i("tally", frame => {
    const {counts, ...rest} = frame.tally;
    frame.for === id && show(counts ? freeze({
      ...rest,
      counts: {
        __proto__: null,
        ...counts
      }
    }) : void 0);
  }) ];
  return start(), () => {
    clearTimeout(timer), id && stops.length && connection.request({
      do: "unwatch",
      watch: id
    }, {
      once: !0
    }).catch(() => {});
    for (const stop of stops.splice(0)) stop();
  };
}

function txArguments(core, tx, store2, defaults, fences, list) {
  const draftOf = key => {
    if ("symbol" == typeof key) throw badRequest("a key cannot be a symbol");
    return tx.key({
      store: store2,
      key
    }, fences.get(placeId({
      store: store2,
      key
    })));
  };
  const toWrite = key => (refuseLate(), draftOf(key));
  const toRead = key => {
    const draft = draftOf(key);
    return core.watch.on(draft.d), draft;
  };
  const under = prefix => {
    if ("string" != typeof prefix || prefix.includes("*")) throw badRequest(`${JSON.stringify(prefix)} is not a prefix: it must be a string without *`);
    return {
      store: store2,
      key: prefix
    };
  };
  const entries = prefix => (tx.ai(under(prefix)), freeze(list(prefix)));
  const atomic = verb => (key, operand, options) => tx.add(toWrite(placeOf(store2, key).key).Fn(operation(verb, operand, options)));
  const state = new Proxy({}, {
    get: (_, k) => "symbol" == typeof k || "toJSON" === k ? void 0 : toRead(k).get(),
    set: (_, k, v) => (void 0 === v ? toWrite(k).delete() : toWrite(k).assign(v), !0),
    deleteProperty: (_, k) => (toWrite(k).delete(), !0),
    has: (_, k) => {
      const draft = toRead(k);
      return draft.get(), draft.exists;
    },
    ownKeys: () => [ .../* @__PURE__ */ new Set([ ...Object.keys(defaults), ...entries("").map(item2 => item2.key) ]) ],
    getOwnPropertyDescriptor: (_, k) => {
      const draft = toRead(k);
      draft.Ge = tx.Oe = !0;
      const field = {
        get: () => draft.get(),
        enumerable: !0,
        configurable: !0
      };
      return draft.exists || has(defaults, k) ? field : void 0;
    }
  });
  return [ state, {
    add: atomic("add"),
    append: atomic("append"),
    remove: atomic("remove"),
    update: atomic("update"),
    entries,
    set(key, value, how) {
      placeOf(store2, key), checkOptions(how), how?.absent && toRead(key), toWrite(key).set(copy(value, key), {
        ...how
      });
    },
    deletePrefix(prefix) {
      refuseLate(), tx.clear(under(prefix), fences);
    }
  } ];
}

var DELETE = Symbol.for("conclave.delete");

var Store = class _Store {
  constructor(core, locks, storeName, defaults, guards) {
    this.e = core, this.locks = locks, this.p = storeName, this.defaults = defaults, 
    this.T = guards;
  }
  at(key) {
    return this.e.watch.on(placeOf(this.p, key));
  }
  get(key) {
    const {S: running} = this.e.o;
    const value = running ? running.$s(this.at(key)) : this.e.value(placeId(this.at(key)));
    return void 0 === value && warnIfHidden(this.e, this.p, key), void 0 === value ? this.defaults?.[key] : value;
  }
  can(action, name) {
    return can(this.e, this.p, action, name);
  }
  onRights(listener) {
    const stops = [ .../* @__PURE__ */ new Set([ "rights", "store default", `store ${this.p}` ]) ].map(e => this.e.i(e, listener));
    return () => stops.forEach(stop => stop());
  }
  read(key) {
    return this.n(async () => {
      const at = placeOf(this.p, key);
      const found = await askInOrder(this.e, {
        do: "get",
        ...at
      }).catch(e => {
        if ("no_session" !== e.code) throw e;
      });
      return found?.entry ? found.entry.value : this.defaults?.[key];
    });
  }
  getState() {
    const {S: running} = this.e.o;
    const version = this.e.Gs.get(this.p) ?? 0;
    if (!running && this.state?.version === version) return this.state.value;
    const state = {
      ...this.defaults
    };
    const items = this.list("");
    if (running) {
      for (const key of [ ...Object.keys(state), ...items.map(i => i.key) ]) this.Sr(state, key, key);
      return state;
    }
    for (const {key, value} of items) put(state, key, value);
    const old = this.state?.value;
    const [keys, before2] = [ Object.keys(state), Object.keys(old ?? {}) ];
    const same = old && keys.length === before2.length && keys.every((k, i) => k === before2[i] && state[k] === old[k]);
    return this.state = {
      version,
      value: same ? old : state
    }, this.state.value;
  }
  toJSON() {
    return this.getState();
  }
  entries(prefix) {
    if (this.e.o.S) return this.list(prefix).map(item2 => this.Sr(item2, "value", item2.key));
    const {sr: lists, nr: freshLists, rr: prefixLengths} = this.e;
    const start = placeId({
      store: this.p,
      key: prefix
    });
    const old = lists.get(start);
    if (this.xr = !0, freshLists.has(old)) return old;
    const before2 = new Map(old?.map(i => [ i.key, i ]));
    const items = this.list(prefix).map(item2 => {
      const i = before2.get(item2.key);
      return i && i.value === item2.value && equal(i, item2) ? i : item2;
    });
    items.length || warnIfHidden(this.e, this.p, prefix, !0);
    const same = old && items.length === old.length && items.every((item2, i) => item2 === old[i]);
    const list = same ? old : lists.set(start, items);
    return freshLists.add(list), prefixLengths.add(start.length), list;
  }
  list(prefix, withOwnWrites = !1) {
    const {e: core, p: store2} = this;
    core.watch.on({
      store: store2,
      key: `${prefix}*`
    });
    const {entries, Mn: byAge} = core.t;
    const {S: running} = core.o;
    const start = placeId({
      store: store2,
      key: prefix
    });
    const places = [ ...entries.keys(), ...running?.keys.keys() ?? [], ...core.f.keys() ];
    return [ ...new Set(places.filter(place => place.startsWith(start))) ].sort(byAge).map(place => {
      const key = place.slice(store2.length + 1);
      const entry = entries.get(place);
      const {by, at} = entry ?? {
        by: {
          kind: "peer",
          peer: core.self
        }
      };
      const draft = running ? running.keys.get(place) : core.o.Fs(place);
      const expires_at = draft ? draft.expiry(now() + core.s.fe) : entry?.expires_at;
      const pending = withOwnWrites ? running?.Bn({
        store: store2,
        key
      }) : running?.At({
        store: store2,
        key
      });
      return {
        key,
        value: running ? pending : core.value(place),
        by,
        at,
        ...expires_at && {
          expires_at
        }
      };
    }).filter(item2 => void 0 !== item2.value);
  }
  Sr(holder, field, key) {
    const {o: writer} = this.e;
    const tx = writer.S;
    const at = {
      store: this.p,
      key
    };
    const value = tx.At(at);
    return Object.defineProperty(holder, field, {
      get: () => (writer.S === tx && tx.$s(at), void 0 === value ? this.defaults?.[key] : freeze(value)),
      enumerable: !0,
      configurable: !0
    });
  }
  subscribe(key, listener) {
    const place = placeId(this.at(key));
    return this.Pr(`key ${place}`, () => listener(this.get(key)));
  }
  subscribeAll(listener) {
    const stops = [ this.Pr(`store ${this.p}`, listener), this.e.i(`metadata ${this.p}`, () => this.xr && listener()) ];
    return () => stops.forEach(stop => stop());
  }
  onTally(prefix, listener, options) {
    return watchTally(this.e, {
      store: this.p,
      prefix,
      by: options?.by
    }, listener);
  }
  Pr(topic, listener) {
    let first = !0;
    const call = () => {
      first = !1, listener();
    };
    const stop = this.e.i(topic, call);
    return queueMicrotask(() => first && call()), () => {
      first = !1, stop();
    };
  }
  set(key, value, options = {}) {
    return this.n(async () => {
      const own = copy(value, key);
      checkOptions(options), options.absent && this.at(key);
      const how = {
        ...options,
        while: void 0
      };
      const taken = await this.q(key, tx => options.absent && tx.ni() || tx.set(own, how), options, !options.absent);
      if (taken) throw keyExists(key);
    });
  }
  delete(key, options) {
    return this.q(key, tx => tx.delete(), options, !0);
  }
  change(key, change, options) {
    return this.q(key, tx => {
      this.at(key);
      const before2 = tx.x();
      const old = tx.get();
      const returned = refusePromise(change(old));
      if (returned === DELETE) return tx.delete(!0);
      if (void 0 !== returned && (returned !== old || exactNumber(tx.entry, "value"))) {
        if (!equal(before2, tx.x())) throw badRequest(`the function has changed ${key} and returned another value; do one of them`);
        if (null != old && null !== returned && kind(old) !== kind(returned)) throw badRequest(`the function has returned a value of type ${kind(returned)} for ${key}, which is of type ${kind(old)}; use set`);
        tx.assign(returned, !0);
      }
    }, options);
  }
  add(key, by, options) {
    return this.Qt("add", key, by, options);
  }
  append(key, items, options) {
    return this.Qt("append", key, items, options);
  }
  remove(key, items, options) {
    return this.Qt("remove", key, items, options);
  }
  update(key, fields, options) {
    return this.Qt("update", key, fields, options);
  }
  Qt(verb, key, operand, options) {
    return this.n(async () => {
      const at = placeOf(this.p, key);
      const op = operation(verb, operand, {
        ...options,
        while: void 0
      });
      const fence = this.te().get(placeId(at));
      const value = await this.ct(tx => tx.add(tx.key(at, fence).Fn(op)), options, {
        de: !0
      });
      return "add" === verb ? value ?? Number.NaN : void 0;
    });
  }
  q(key, run, options, isBlind2) {
    return this.n(() => {
      const at = placeOf(this.p, key);
      const place = placeId(at);
      const fence = this.te().get(place);
      return this.ct(tx => run(tx.key(at, fence)), options, {
        dn: isBlind2 ? place : void 0
      });
    });
  }
  ct(run, options, traits) {
    const how = {
      ...options,
      defaultDeadline: options?.defaultDeadline ?? this.e.defaultDeadline
    };
    return this.e.o.call(run, how, {
      ...traits,
      T: this.T,
      Yt: precondition(options?.while, key => this.at(key), this.e)
    });
  }
  te() {
    const fences = new Map(this.e.te);
    for (const {at, fence, Ee: loss, Ei: hasEnded} of this.T ?? []) {
      if (hasEnded) throw loss ?? new ConclaveError("stale_fence", `the lock of ${at.key} is no longer held`);
      fences.set(placeId(at), fence);
    }
    return fences;
  }
  n(make) {
    return Answer.of((resolve, reject) => {
      make().then(resolve, reject);
    }, e => this.e.b(e));
  }
  transact(change, options) {
    return this.n(() => {
      const fences = this.te();
      return this.ct(tx => {
        const [state, more] = txArguments(this.e, tx, this.p, this.defaults ?? {}, fences, prefix => this.list(prefix, !0));
        const result = refusePromise(change(state, more));
        return isContainer(result) ? copy(result) : result;
      }, options);
    });
  }
  claim(key) {
    if (this.T) throw badRequest("the handle of a lock has no claims; use the room");
    const {e: core} = this;
    const at = this.at(key);
    return core.Hs.get(placeId(at)) ?? core.Hs.set(placeId(at), new Claim(core, at, make => this.n(make)));
  }
  fenced(key, work, options = {}) {
    const {e: core, locks, p: storeName, defaults} = this;
    const run = (lock, guard) => {
      const guards = [ ...this.T ?? [], guard ];
      const store2 = new _Store(core, locks, storeName, defaults, guards);
      return work({
        ...lock,
        store: store2,
        storeNamed: name => name === storeName ? store2 : new _Store(core, locks, name, void 0, guards)
      });
    };
    return this.n(() => locks.vr(this.jr(key), run, options, !1));
  }
  lock(key, work, options = {}) {
    return this.n(() => this.locks.vr(this.jr(key), lock => work(lock), options, !0));
  }
  breakLock(key, options) {
    return this.n(async () => {
      if (this.T) throw badRequest("the handle of a lock cannot break locks; use the room");
      try {
        const at = placeOf(this.p, key);
        return await askAsWrite(this.e, {
          do: "release",
          ...at,
          break: !0,
          fence: options?.fence
        }), !0;
      } catch (e) {
        if ("not_holder" !== e.code) throw e;
        return !1;
      }
    });
  }
  jr(key) {
    const at = this.at(key);
    const isHeld = this.T?.some(g => placeId(g.at) === placeId(at));
    if (isHeld) throw badRequest(`the lock of ${key} is already held here`);
    return at;
  }
  lockOf(key) {
    return this.e.t.locks.get(placeId(this.at(key)));
  }
};

function refusePromise(returned) {
  if ("function" != typeof returned?.then) return returned;
  throw Promise.resolve(returned).catch(() => {}), badRequest("the function that changes the state must not be async, or write elsewhere");
}

var Room = class extends Store {
  constructor(name, options) {
    const servers = serverList(options.servers ?? globalThis.location?.origin);
    const WebSocket = options.WebSocket ?? globalThis.WebSocket;
    if (!WebSocket) throw badRequest("WebSocket: there is none here; pass the class of the package ws");
    checkName(name), checkDeadline(options.deadline), warnOfUnknown(options);
    const {ref, data, observe, profile, lasting, grace, linger, keep} = options;
    const lifetime = copy({
      lasting: lasting || void 0,
      grace_ms: grace,
      linger_ms: linger,
      keep,
      heartbeat_timeout_ms: options.heartbeatTimeout
    }, "options");
    const watch = new Watch(options.watch ?? {});
    const self = copy({
      name: options.name,
      ref,
      data,
      observe,
      profile
    }, "options");
    const defaults = freeze({
      __proto__: null,
      ...copy(options.defaults ?? {}, "defaults")
    });
    const savedFor = recall(name, self);
    const core = new Core({
      Ir: name,
      servers,
      WebSocket,
      token: options.token,
      hello: () => ({
        ...self,
        ...lifetime,
        ...watch.hello
      }),
      Cn: token => {
        const saved = savedFor(token);
        return saved && !equal(saved.self, self) && core.a("self differs"), saved?.resume;
      }
    }, watch, at => "default" === at.store ? defaults[at.key] : void 0, options.deadline ?? void 0);
    super(core, new Locks(core), "default", defaults), this.name = name, this.stores = /* @__PURE__ */ new Map, 
    this.R = self, this.ln = copy({
      name: options.name,
      ref,
      data
    }), this.hn = new Presence(core), this.ready = new Promise((resolve, reject) => {
      core.i("complete", () => resolve(this)), core.i("status", (s, {error}) => "closed" === s && reject(error ?? roomLeft));
    }), this.ready.catch(() => {}).then(() => this.rendered).then(() => setTimeout(() => core.Nt = void 0)), 
    this.cn = watchPage(name, core, self), core.i("self differs", () => this.Cr({
      name: "",
      data: null,
      ...this.ln
    }).catch(() => {}));
  }
  get status() {
    return this.e.s.status;
  }
  get error() {
    return this.e.s.oe;
  }
  get saving() {
    return this.e.o.It > 0;
  }
  countDraft(change) {
    this.e.o.Ns(change);
  }
  setGate(check) {
    this.e.s.kn = check;
  }
  endWrites() {
    this.e.o.j = roomLeft;
  }
  onSaving(listener) {
    return this.e.i("saving", listener);
  }
  get node() {
    return this.e.node;
  }
  get rev() {
    return this.e.Qs ?? 0;
  }
  get time() {
    return Math.round(now() + this.e.s.fe);
  }
  onStatus(listener) {
    return this.e.i("status", listener);
  }
  onError(listener) {
    return this.e.i("error", listener);
  }
  wake() {
    this.e.s.wake();
  }
  store(name) {
    return getOrMake(this.stores, name, () => new Store(this.e, this.locks, name));
  }
  get peers() {
    return this.Tr().peers;
  }
  get others() {
    return this.e.watch.Or(), this.Tr().others;
  }
  get peerCount() {
    return this.e.peerCount ?? this.e.t.peers.size;
  }
  Tr() {
    const {Bt: version, t: replica} = this.e;
    if (this.an?.version !== version) {
      const peers = [ ...replica.peers.values() ].sort((a, b) => a.joined_rev - b.joined_rev);
      this.an = {
        version,
        peers,
        others: peers.filter(p => this.e.hr(p))
      };
    }
    return this.an;
  }
  get self() {
    return this.e.t.peers.get(this.e.self);
  }
  onPeers(listener) {
    return this.e.i("peers", listener);
  }
  onLocks(listener) {
    return this.e.i("locks", listener);
  }
  get session() {
    return this.e.t.session;
  }
  allEntries() {
    const {entries, Mn: byAge} = this.e.t;
    return [ ...entries.keys() ].sort(byAge).map(place => entries.get(place));
  }
  onEvent(listener) {
    return this.e.i("event", listener);
  }
  onSnapshot(listener) {
    return this.e.i("snapshot", listener);
  }
  setSelf(self) {
    return this.n(() => this.Cr(self));
  }
  async Cr(self) {
    const own = copy(self, "self");
    Object.assign(this.ln, own), await ask(this.e, {
      ...own,
      do: "set_self"
    }), Object.assign(this.R, own);
  }
  auth(token) {
    return this.n(async () => {
      if ("string" != typeof token) throw badRequest("token: must be a string");
      const {Ve: tokens2} = this.e.s;
      const before2 = tokens2.re;
      const user = tokenUser(token);
      "string" == typeof before2 && user && user === tokenUser(before2) && (tokens2.re = token);
      const {role} = await ask(this.e, {
        do: "auth",
        token: token.trim()
      }).catch(e => {
        throw "never" === e.retry && tokens2.re === token && (tokens2.re = before2), e;
      });
      return "string" == typeof before2 && (tokens2.re = token), role;
    });
  }
  end() {
    return this.n(async () => {
      await askAsWrite(this.e, {
        do: "end"
      }).catch(e => {
        if ("session_ended" !== e.code) throw e;
      }), this.e.self && this.e.s.close(sessionEnded);
    });
  }
  removePeer(peer, options = {}) {
    return this.n(() => askAsWrite(this.e, {
      bar: !0,
      ...options,
      do: "remove_peer",
      peer
    }));
  }
  setRole(peer, role) {
    return this.n(() => askAsWrite(this.e, {
      do: "set_role",
      peer,
      role
    }));
  }
  send(topic, data, options = {}) {
    const {to, echo, ephemeral, ...rest} = options;
    return this.n(async () => {
      checkOptions({
        topic,
        to,
        echo
      });
      const op = {
        do: "send",
        topic,
        data: copy(data, "data"),
        to,
        echo
      };
      if (!ephemeral) return this.ct(tx => tx.add(op), rest);
      refuseWhile(rest), this.e.s.mt({
        ...op,
        ephemeral
      });
    });
  }
  onMessage(topic, listener) {
    const {e: core} = this;
    core.watch.Gt(topic);
    const missed = [ ...core.Nt ?? [] ].filter(m => m[0] === topic);
    const catchUp = () => {
      for (;missed.length; ) core.Nt?.delete(missed[0]), callListener(listener, missed.shift().slice(1));
    };
    queueMicrotask(catchUp);
    const stops = [ catchUp, listener ].map(f => core.i(`message ${topic}`, f));
    return () => {
      missed.length = 0, stops.forEach(stop => stop());
    };
  }
  messages(topic) {
    return this.e.watch.Gt(topic), this.e.t.Pt(topic);
  }
  keptTopics() {
    return [ ...this.e.t.X ].filter(([, list]) => list.length).map(([topic]) => topic);
  }
  hasOlder(topic) {
    return this.e.t.he.has(topic);
  }
  loadOlder(topic, limit) {
    return this.n(() => loadOlder(this.e, topic, limit));
  }
  onMessages(topic, listener) {
    const {e: core} = this;
    core.watch.Gt(topic);
    const stops = [ `kept ${topic}`, "snapshot", "session" ].map(event => core.i(event, listener));
    return this.ready.then(() => core.B.includes("kept_messages") || core.b(core.Ut("kept_messages")), () => {}), 
    () => stops.forEach(stop => stop());
  }
  deleteMessage(topic, id, options) {
    return this.n(async () => {
      const op = copy({
        do: "delete_message",
        topic,
        message: id
      });
      await this.ct(tx => tx.add(op), options).catch(e => {
        throw this.e.Jt(e, "kept_messages");
      });
    });
  }
  setPresence(value) {
    this.hn.set(value);
  }
  get presence() {
    return this.e.watch.Ai(), this.hn.others;
  }
  onPresence(listener) {
    return this.e.i("presence", listener);
  }
  giveUp() {
    const {s: connection} = this.e;
    connection.close("connected" === this.status ? unavailable("the room has not loaded in time; use watch to load a part of it, or a longer timeout") : connection.oe ?? unreachable(connection.options.servers)), 
    this.cn();
  }
  async leave() {
    this.endWrites(), await this.e.lr(this.e.o.Oi()), this.e.y.end(!0), this.cn(), await this.e.s.leave();
  }
};

async function joinRoom(name, options) {
  const room = new Room(name, options);
  const {timeout: timeout2 = 1e4} = options;
  const timer = timeout2 < 2 ** 31 && setTimeout(() => room.giveUp(), timeout2);
  try {
    return await room.ready;
  } finally {
    timer && clearTimeout(timer);
  }
}

var openRoom = (name, options) => new Room(name, options);

export { ConclaveError, DELETE, exactNumber, joinRoom, openRoom, parse as parseJSON, tokenUser };
