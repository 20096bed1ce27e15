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
      ke: {
        signal: stop.signal,
        error
      }
    });
  } finally {
    clearTimeout(timer);
  }
}

async function askInOrder(core, body) {
  return checkOptions(body), await core.r.call(() => {}), ask(core, body);
}

async function askAsWrite(core, body) {
  let response;
  checkOptions(body), await core.r.call(() => {}, {}, {
    Cs: () => (response = ask(core, body)).catch(() => {})
  }), await response;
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
    this.Je = watched, this.Et = 0, this._t = 0, this.K = 1 / 0, this.te = 1 / 0, this.Oe = -1 / 0, 
    this.Es = 0, this._s = -1 / 0;
  }
  get Mt() {
    return now() - this._t < 1.25 * this.Et;
  }
  get Rs() {
    return now() < this._s + 6e4 ? this.Es : 0;
  }
  get $t() {
    return Math.min(3e3, Math.max(400, 4 * this.Je.se()) * 2 ** this.Rs);
  }
  qt(pingEvery) {
    this.Et = pingEvery, this.Oe = 1 / 0, this.Ms();
  }
  At() {
    this.$s(), this.Oe = -1 / 0, clearTimeout(this.p);
  }
  $s() {
    this._t = now(), this.K = this.te = 1 / 0, this.Rt?.(), this.Rt = void 0;
  }
  Ms() {
    this.Ue(now() + this.$t);
  }
  xe(timeout2) {
    const leavesAt = now() + this.Je.Kt();
    this.K === 1 / 0 && (this.te = leavesAt + this.$t, this.Je.Wn()), this.K = Math.min(this.K, leavesAt + timeout2), 
    this.Ue(Math.min(this.te, this.K));
  }
  Fn() {
    this.Es = this.Rs + 1, this._s = now();
  }
  Ue(time) {
    time >= this.Oe || (clearTimeout(this.p), this.Oe = time, this.p = setTimeout(() => this.x(), Math.ceil(time - now())));
  }
  x() {
    const {_t: heardAt, Je: watched} = this;
    const time = now();
    if (this.Oe = 1 / 0, time >= this.K) return watched.Nn();
    if (time >= this.te && (this.te = 1 / 0, this.Rt = watched.Dn()), this.K < 1 / 0) return this.Ue(Math.min(this.te, this.K));
    const pingAt = Math.min(Math.max(heardAt, watched.Lt()) + this.$t, heardAt + this.Et + 1e3);
    time >= pingAt ? this.xe(5e3) : this.Ue(pingAt);
  }
};

function race(count, open, won, failed2) {
  const opening = /* @__PURE__ */ new Set;
  let tried = 0;
  let timer;
  const cancel = () => {
    clearTimeout(timer);
    for (const socket of opening) opening.delete(socket) && socket.close(4e3);
  };
  const tryNext = () => {
    if (clearTimeout(timer), tried === count) return;
    const index = tried++;
    let socket;
    try {
      socket = open(index);
    } catch (e) {
      return cancel(), failed2(e);
    }
    opening.add(socket), timer = setTimeout(tryNext, 1e3), socket.onopen = () => {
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
      It: answers,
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
    It: answer.status < 500,
    error
  };
}

var Requests = class {
  constructor(line) {
    this.T = line, this.Wt = 0, this.He = 8, this.S = /* @__PURE__ */ new Set;
  }
  Ft() {
    return ++this.Wt;
  }
  add(body, options = {}) {
    return new Promise((resolve, reject) => {
      const r = {
        ...options,
        J: body,
        $: 0,
        resolve,
        reject
      };
      const {ke: stop} = options;
      this.S.add(r), this.T.Qe() && this.Se(r), stop?.signal.addEventListener("abort", () => {
        this.S.delete(r) && (reject(stop.error), r.l && "acquire" === body.do && this.add({
          do: "cancel",
          request: r.l.id
        }, {
          qs: !0
        }).catch(() => {}));
      }, {
        once: !0
      });
    });
  }
  Nt(body) {
    this.T.Qe() && this.C(stringify({
      id: this.Ft(),
      ...body
    }), e => this.T.m(e));
  }
  Vn() {
    this.Ge = void 0, this.He = 8;
    const order = r => r.l?.id ?? this.Wt + 1;
    for (const r of [ ...this.S ].sort((a, b) => order(a) - order(b))) this.Se(r);
  }
  Se(r) {
    if (r.l) r.l.repeats++; else {
      const id = this.Ft();
      r.l = {
        id,
        text: stringify({
          id,
          ...r.J
        }),
        repeats: 0
      }, r.Bn?.(id);
    }
    r.$ = now(), this.C(r.l.text, e => this.S.delete(r) && r.reject(e));
  }
  C(text, refuse) {
    byteLength(text) > 2 << 20 ? refuse(new ConclaveError("limit_exceeded", "a request can have at most 2 MiB")) : this.T.send(text);
  }
  zn(frame) {
    const r = [ ...this.S ].find(r2 => r2.l?.id === frame.id);
    if (r) if (frame.waiting) r.$ = 1 / 0, r.waiting?.(); else if (frame.error) {
      const e = fromWire(frame.error);
      if (this.Pe(r, e), "unavailable" !== e.code || r.once || !this.T.Qe()) return;
      this.Ge ?? (this.Ge = this.Wt), frame.id > this.Ge && this.T.As(e, 0);
    } else r.once || (this.Ge = void 0), "txn" === r.J.do && (this.He = Math.min(512, Math.max(8, r.l.text.length / (now() - r.$ + 1)))), 
    this.S.delete(r), r.resolve(frame.ok); else frame.error && /^(bad|limit|forb)/.test(frame.error.code) && this.T.m(fromWire(frame.error));
  }
  Pe(r, e) {
    const {repeats} = r.l;
    const wait = Number(e.details.retry_after_ms ?? 0);
    const undecided = "safe" === e.retry ? repeats > 0 : "unknown" === e.retry && "unknown_outcome" === e.code;
    if (undecided && !r.once) return this.T.As(e, wait + Math.random() * Math.min(2e3, 50 * 2 ** repeats));
    if ("safe" === e.retry && !r.once && "txn" !== r.J.do) {
      r.l = void 0, r.$ = 1 / 0;
      const again = () => this.T.Qe() && this.S.has(r) && !r.l && this.Se(r);
      return this.T.je(again, (50 + wait) * (1 + Math.random()));
    }
    this.S.delete(r);
    const isShutOut = "forbidden" === e.code && ("join" === e.details.action || "barred" === e.details.reason);
    repeats && "txn" === r.J.do ? "bad_request" === e.code ? r.reject(new ConclaveError("unknown_outcome", e.message, "unknown", e.details)) : r.reject(isShutOut ? mayBeApplied(e) : e) : r.reject(e);
  }
  Lt() {
    return [ ...this.S ].reduce((oldest, r) => Math.min(oldest, r.$), 1 / 0);
  }
  Dt() {
    return 2e3 * this.He;
  }
  Kt() {
    const length = [ ...this.S ].reduce((sum, r) => sum + (r.l && r.$ < 1 / 0 ? r.l.text.length : 0), 0);
    return Math.min(3e4, Math.floor(length / Math.max(8, this.He / 2)));
  }
  y(which, e) {
    for (const r of this.S) which(r) && this.S.delete(r) && r.reject(e);
  }
};

var mayBeApplied = e => new ConclaveError(e.code, e.message, "unknown", e.details);

var failed = why => new ConclaveError("unauthenticated", `the app's token function has failed: ${why}`, "safe");

var Tokens = class {
  constructor(source) {
    this.Xe = source, this.Te = !0, this.Vt = !1, this.Ks = !1;
  }
  async get(resumes) {
    const {Xe: source} = this;
    let token = source;
    if ("function" == typeof source) {
      if (resumes && !this.Te) return;
      try {
        token = await (this.U = Promise.race(this.U ? [ this.U, source() ] : [ source() ]));
      } catch (e) {
        throw failed(e);
      } finally {
        this.U = void 0;
      }
      if (this.Ks || (this.Ks = null != token), "object" == typeof token || "string" == typeof token && token.length > 3e4) return;
    }
    if (null != token && "string" != typeof token) throw badRequest("token: must be a string");
    return token?.trim();
  }
  Jn() {
    this.Te = this.Vt = !1;
  }
  Pe(e) {
    return "function" != typeof this.Xe ? e : this.Te && this.Ks && /^(missing|malformed)$/.test(String(e.details.reason)) ? Object.assign(failed(`its result is not a token (${e.message})`), {
      details: e.details
    }) : this.Vt ? e : (this.Vt = this.Te, void (this.Te = !0));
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
    this.options = options, this.I = handler, this.status = "connecting", this.client = randomId(), 
    this.Ee = 0, this._e = Date.now() - now(), this.se = 1 / 0, this.Re = 0, this.Ze = 0, 
    this.Ls = !0, this.Is = now(), this.Bt = /* @__PURE__ */ new Set, this.tt = !1, 
    this.er = () => {
      "connected" === this.status && this.Me(1006, "the browser is offline");
    }, this.wake = () => {
      const {status} = this;
      "connected" === status ? this.L.xe(2e3) : ("reconnecting" === status ? this.H || this.Ye : "connecting" !== status || !this.tr) || this.Jt();
    }, this.Ce = new Tokens(options.token), this.w = new Requests({
      Qe: () => "connected" === this.status,
      send: text => this.send(text),
      As: (e, pause) => this.tt || this.retry(e, pause),
      je: (f, ms) => this.je(f, ms),
      m: e => handler.m(e)
    }), this.L = new Liveness({
      se: () => this.se,
      Lt: () => this.w.Lt(),
      Kt: () => this.w.Kt(),
      Wn: () => this.Fs(0),
      Dn: () => this.race(this.ne + 1, socket => this.Un(socket)),
      Nn: () => this.Me()
    }), this.ne = Math.floor(Math.random() * options.servers.length), this.Ws = setInterval(() => this.x(), 1e3), 
    queueMicrotask(() => {
      this.st();
    });
  }
  request(body, options = {}) {
    return "closed" === this.status || options.once && "connected" !== this.status ? Promise.reject(this.G ?? roomLeft) : this.w.add(body, options);
  }
  Nt(body) {
    this.w.Nt(body);
  }
  get Mt() {
    return "connected" === this.status && this.L.Mt;
  }
  send(text) {
    const {H: socket} = this;
    this.L.Ms();
    try {
      socket?.send(text);
    } catch {
      queueMicrotask(() => this.H === socket && this.Me());
    }
  }
  Ns(server) {
    const {Hn: room, servers} = this.options;
    return `${servers[server % servers.length]}/v1/rooms/${encodeURIComponent(room)}/socket`;
  }
  async st(opened) {
    if ("closed" === this.status) return;
    const {options} = this;
    const {servers} = options;
    opened ? this.Ds(opened) : this.ne++;
    const url = this.Ns(this.ne);
    this.o = new AbortController;
    const {signal} = this.o;
    let found = {
      It: !0,
      error: unreachable(servers)
    };
    if (this.Ze >= 3) {
      const stop = new AbortController;
      if (signal.addEventListener("abort", () => stop.abort()), this.after(1e4, () => stop.abort()), 
      found = await probe(url, servers, stop.signal), signal.aborted) return;
      if ("never" === found.error.retry && "connecting" === this.status) return this.close(found.error);
    }
    const tries = ++this.Ze;
    if (!found.It && this.Ls && 7 !== tries && tries % 16) return this.retry(found.error);
    let token;
    const failed2 = e => (this.Ze--, "safe" === e.retry ? this.retry(e) : this.close(e));
    this.after(1e4, () => failed2(unavailable("the app's token function has not returned")));
    try {
      token = await this.Ce.get(!!this.resume?.key);
    } catch (e) {
      return signal.aborted || failed2(e);
    }
    if (signal.aborted) return;
    if (this.resume ?? (this.resume = options.Vs?.(token)), options.Vs = void 0, opened) return this.Bs(token);
    this.after(1e4, () => this.retry(found.error));
    const endRace = this.race(this.ne, socket => {
      this.Ds(socket), this.Bs(token);
    }, e => e ? this.close(badRequest(`cannot connect to ${url}: ${e}`)) : this.retry(found.error));
    signal.aborted || (this.Ye = endRace);
  }
  race(first, won, failed2 = _ => {}) {
    const {servers, WebSocket} = this.options;
    return race(servers.length, index => new WebSocket(this.Ns(first + index).replace(/^http/, "ws")), (socket, index) => {
      this.ne = first + index, won(socket);
    }, failed2);
  }
  Un(socket) {
    if (this.tt) return socket.close(4e3);
    this.L.Fn(), this.y(), this.st(socket), this.zs(unavailable("the server has stopped responding"));
  }
  Bs(token) {
    const {options, client, resume} = this;
    this.after(this.Re ? 1e4 : 5e3, () => this.Me()), this.Ze = 0, this.hello ?? (this.hello = {
      id: this.w.Ft(),
      ...resume && {
        resume: {
          ...resume,
          rev: this.I.rev()
        }
      }
    }), this.Ee = now(), this.send(JSON.stringify({
      do: "hello",
      v: 1,
      agent: "js/0.7.0",
      client,
      ...options.hello(),
      ...this.hello,
      token
    }));
  }
  Ds(socket) {
    this.H = socket;
    const isCurrent = () => this.H === socket;
    socket.onmessage = e => {
      if (isCurrent()) {
        this.I.zt(), this.L.$s();
        try {
          const frame = parse(String(e.data));
          void 0 === frame.id ? this.I.Gn(frame) : frame.id === this.hello?.id ? this.Qn(frame) : this.w.zn(frame);
        } catch (e2) {
          this.retry(unavailable(`the server has sent something that is not a frame of Conclave: ${e2}`));
        }
      }
    }, socket.onclose = e => isCurrent() && this.Me(e.code, e.reason);
  }
  after(ms, f) {
    clearTimeout(this.et), this.et = setTimeout(f, ms);
  }
  Qn(frame) {
    if (clearTimeout(this.et), frame.error) return this.Xn(fromWire(frame.error));
    this.hello = void 0, this.Ce.Jn();
    const ok = frame.ok;
    const anew = !ok.peer_resumed;
    anew && "connecting" !== this.status && this.w.y(r => r.qs, new ConclaveError("lock_timeout", "this peer was away for too long"));
    const asPeer = ok.peer && {
      peer: ok.peer,
      key: ok.resume_key ?? this.resume?.key
    };
    this.resume = ok.session ? {
      session: ok.session,
      ...asPeer
    } : void 0, this.L.qt(ok.ping_ms ?? 2e4), this.Re = 0, this.G = void 0, this.status = "connected", 
    this.w.Vn(), this.Js(ok.now, this.Ee, 5), this.I.Yn(ok, anew), this.I.status("connected");
  }
  Js(time, sentAt, more) {
    if (!time) return;
    const took = now() - sentAt;
    const most = Date.parse(time) - sentAt;
    (most - took > this._e || most < this._e || took < this.se) && (this.se = took, 
    this._e = most - took / 2), more && this.se > 250 && this.Fs(more - 1);
  }
  Fs(more) {
    const sentAt = now();
    this.request({
      do: "ping"
    }, {
      once: !0
    }).then(ok => this.Js(ok.now, sentAt, more), () => {});
  }
  Xn(e) {
    const {resume} = this.hello;
    if ("never" === e.retry && "unauthenticated" !== e.code && (this.hello = void 0), 
    resume && ("session_ended" === e.code || "forbidden" === e.code && "barred" !== e.details.reason)) return this.resume = void 0, 
    this.w.y(() => !0, sessionEnded), this.I.Zn(sessionEnded), this.Jt();
    const error = "unauthenticated" === e.code ? this.Ce.Pe(e) : e;
    if (!error) return this.Jt();
    const mayBeBack = "call" === e.details.action && !resume && this.Re < 7;
    return "never" !== error.retry || mayBeBack ? this.retry(error) : this.close(error);
  }
  Me(code = 1006, reason = "") {
    if ("closed" !== this.status && !this.tt) return 4105 === code && this.resume ? (this.resume = {
      session: this.resume.session
    }, this.retry(new ConclaveError("conflict", "another page has gone on as this peer"))) : code >= 4100 && code < 4200 ? this.close(new ConclaveError(closeCodes[code] ?? "unavailable", reason || `the server closed the connection with ${code}`)) : void this.retry(unavailable(reason || "the servers could not be reached"));
  }
  retry(e, atLeast = 0) {
    if (this.y(), "closed" === this.status) return;
    const pause = this.Re++ ? Math.min(3300, 50 * 2 ** this.Re) * (.5 + Math.random()) : 50 * Math.random();
    this.after(Math.max(pause, atLeast), () => {
      this.st();
    }), this.zs(e);
  }
  zs(e) {
    const isNew = "connected" === this.status || "connecting" === this.status && e.message !== this.G?.message;
    this.G = e, "connected" === this.status && (this.status = "reconnecting"), this.w.y(r => r.once, unavailable(e.message)), 
    isNew && this.I.status(this.status, e);
  }
  y(code = 4e3) {
    const {H: socket} = this;
    this.H = void 0, this.L.At(), this.Ye?.(), this.Ye = void 0, this.o?.abort(), clearTimeout(this.et), 
    socket?.close(code);
  }
  Jt() {
    this.y(), this.st();
  }
  get tr() {
    return !!this.o?.signal.aborted;
  }
  x() {
    const time = now();
    const slept2 = time > this.Is + 3e3;
    this.Is = time, slept2 && "connected" === this.status && this.wake();
  }
  je(f, ms) {
    const timer = setTimeout(() => {
      this.Bt.delete(timer), f();
    }, ms);
    this.Bt.add(timer);
  }
  async leave() {
    if (this.tt = !0, "connected" === this.status) {
      const left = this.request({
        do: "leave"
      }).catch(() => {});
      await Promise.race([ left, new Promise(done => this.je(done, 1e3)) ]);
    }
    this.close();
  }
  close(error) {
    "closed" !== this.status && (this.status = "closed", clearInterval(this.Ws), this.Bt.forEach(clearTimeout), 
    this.y(1e3), this.G = error, this.w.y(() => !0, error ?? roomLeft), this.I.status("closed", error));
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
    this.$e = /* @__PURE__ */ new Map;
  }
  n(topic, f) {
    const set = getOrMake(this.$e, topic, () => /* @__PURE__ */ new Set);
    return set.add(f), () => {
      set.delete(f), set.size || this.$e.get(topic) !== set || this.$e.delete(topic);
    };
  }
  a(topic, ...args) {
    for (const f of [ ...this.$e.get(topic) ?? [] ]) try {
      f(...args);
    } catch (e) {
      setTimeout(() => {
        throw e;
      });
    }
  }
};

var Lease = class {
  constructor(connection, changed, isDetached) {
    this.s = connection, this.j = changed, this.rr = isDetached, this.re = !1, this.grace = 15e3, 
    this.k = 0, this.nt = -1 / 0, this.qe = -1 / 0, this.Ae = 1 / 0, this.Q = /* @__PURE__ */ new Map, 
    this.E = !1;
  }
  get rt() {
    return this.grace < 1e3 ? 3e3 : .9 * this.grace;
  }
  get ie() {
    return this.re || now() >= this.k && !this.sr;
  }
  get sr() {
    return this.qe <= this.nt && this.s.Mt;
  }
  nr(sentAt) {
    return now() - sentAt < this.rt / 2;
  }
  get Ut() {
    return this.rt / 3;
  }
  it(name, probe2) {
    this.Q.size || (this.qe = Math.max(this.qe, this.nt)), this.Q.set(name, probe2), 
    this.x();
  }
  y(name) {
    this.Q.delete(name) && this.x();
  }
  ot(sentAt) {
    this.E || sentAt <= this.nt || this.rr() || (this.nt = sentAt, this.k = Math.max(this.k, sentAt + this.rt), 
    this.Ht(this.re && now() >= this.k), this.x());
  }
  qt(helloSentAt, grace = this.grace) {
    this.grace = grace, this.re && this.Q.size || this.ot(helloSentAt), this.Us(), this.x();
  }
  At() {
    this.k = Math.min(this.k, now() + this.grace), this.x();
  }
  end(forGood = !1) {
    this.E || (this.E = forGood), this.k = 0, this.Ht(!0), this.x();
  }
  zt() {
    now() >= this.Ae && this.x();
  }
  x() {
    if (clearTimeout(this.p), this.Ae = 1 / 0, this.E || !this.Q.size) return;
    const time = now();
    this.ie ? this.Ht(!0) : time >= this.k && (this.k = time + Math.min(2e3, this.rt));
    const askAt = () => this.qe + this.Ut;
    time >= askAt() && this.Us(), this.Ae = Math.min(this.re ? 1 / 0 : this.k, askAt() > time ? askAt() : 1 / 0), 
    clearTimeout(this.p), this.Ae < 1 / 0 && !this.E && (this.p = setTimeout(() => this.x(), this.Ae - time));
  }
  Us() {
    if ("connected" !== this.s.status || !this.Q.size) return;
    const sentAt = this.qe = now();
    for (const probe2 of this.Q.values()) this.xe(probe2.J, {
      once: !0
    }).then(valid => {
      valid || probe2.ir?.(), this.ot(sentAt);
    }, () => {});
  }
  async xe(body, options, unreadable) {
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
  Ht(lapsed) {
    lapsed !== this.re && (this.re = lapsed, this.j());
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
    this.locks = /* @__PURE__ */ new Map, this.W = /* @__PURE__ */ new Map, this.X = /* @__PURE__ */ new Map, 
    this.Hs = (a, b) => {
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
    for (const m of page.messages ?? []) getOrMake(this.W, m.topic, () => []).push(keptMessage(m));
    for (const l of page.locks) this.locks.set(`${l.store}\0${l.key}`, {
      holders: l.holders,
      waiting: l.queue.length,
      next: l.queue.slice(0, 10).map(w => w.owner)
    });
  }
  or(last2) {
    for (const [topic, list] of this.W) list.length === last2 && this.X.set(topic, {
      before: list[0].id
    });
  }
  Gt(e) {
    const at = "key" in e ? `${e.store}\0${e.key}` : "";
    switch (e.type) {
     case "put":
      return this.ar(at, e);

     case "message":
      return void (e.id && this.W.set(e.topic, [ ...this.ht(e.topic), keptMessage(e) ]));

     case "message_deleted":
      return this.X.get(e.topic)?.Qt?.add(e.id), void this.W.set(e.topic, this.ht(e.topic).filter(m => m.id !== e.id));

     case "delete":
      return void this.entries.delete(at);

     case "lock":
      return this.hr(at, e);

     case "session":
      return this.W.clear(), this.X.clear(), void (this.session = "started" === e.state ? e.session : null);

     case "peer":
      "left" === e.state ? this.peers.delete(e.peer.peer) : this.peers.set(e.peer.peer, e.peer);
    }
  }
  ar(at, e) {
    e.delta && (e.value = patched(this.entries.get(at).value, e.delta), delete e.delta), 
    this.entries.set(at, e);
  }
  ht(topic) {
    return this.W.get(topic) ?? none;
  }
  hr(at, e) {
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
    this._ = own, this.name = name, this.value = copy(own, name), this.q = copy(own, name);
  }
  A() {
    const own = copy(this._, this.name);
    const changed = !equal(own, this.q);
    if (changed && !equal(this.value, this.q)) throw badRequest(`${this.name} was changed both in the draft and outside`);
    this.value = changed ? own : copy(this.value, this.name), this._ = this.q = 0;
  }
};

var inexactError = () => badRequest("a number with more digits than JavaScript can hold cannot be changed or copied");

function checkRead(holder, member) {
  if (isRounded(holder, member, unsafe)) throw inexactError();
}

var Draft = class _Draft {
  constructor(base, beforeWrite) {
    this.h = base, this.es = beforeWrite, this.i = /* @__PURE__ */ new Map, this.read = /* @__PURE__ */ new Set, 
    this.Yt = /* @__PURE__ */ new Set, this.oe = /* @__PURE__ */ new Map, this.Zt = /* @__PURE__ */ new Map, 
    this.Gs = !1, this.Xt = new Proxy({}, {
      get: (_, k) => "symbol" == typeof k ? void 0 : this.get(k),
      set: (_, k, v) => this.set(k, v),
      has: (_, k) => "string" == typeof k && void 0 !== this.get(k),
      deleteProperty: (_, k) => this.delete(k),
      defineProperty: (_, k, d) => this.set(k, d.value),
      ownKeys: () => this.keys(),
      getOwnPropertyDescriptor: (_, k) => {
        const value = "string" == typeof k ? this.get(k, !0) : void 0;
        return void 0 === value ? void 0 : {
          value,
          writable: !0,
          enumerable: !0,
          configurable: !0
        };
      }
    });
  }
  get(k, onlyOwn) {
    if (this.i.has(k)) return this.i.get(k)?.value;
    if (!has(this.h, k)) return this.Yt.add(k), onlyOwn ? void 0 : Object.prototype[k];
    const v = this.h[k];
    return isObject(v) ? getOrMake(this.oe, k, () => new _Draft(v, this.es)).Xt : (checkRead(this.h, k), 
    this.read.add(k), Array.isArray(v) ? getOrMake(this.Zt, k, () => new Assigned(v, k)).value : v);
  }
  set(k, v) {
    if ("symbol" == typeof k) throw badRequest("a key cannot be a symbol");
    return void 0 === v ? this.delete(k) : (this.es?.(), this.i.set(k, new Assigned(v, k)), 
    !0);
  }
  delete(k) {
    return "symbol" == typeof k || (this.es?.(), has(this.h, k) ? this.i.set(k, void 0) : (this.i.delete(k), 
    this.Yt.add(k))), !0;
  }
  keys() {
    this.Gs = !0;
    const all = /* @__PURE__ */ new Set([ ...Object.keys(this.h), ...this.i.keys() ]);
    return [ ...all ].filter(k => !this.i.has(k) || this.i.get(k));
  }
  ts() {
    const all = new Map([ ...this.i ].map(([k, v]) => [ k, v?.value ]));
    for (const [k, {value}] of this.Zt) all.has(k) || equal(value, this.h[k]) || all.set(k, value);
    return all;
  }
  A() {
    for (const part of [ this.oe, this.Zt, this.i ]) part.forEach(v => v?.A());
  }
  get j() {
    return this.ts().size > 0 || [ ...this.oe ].some(([k, d]) => !this.i.has(k) && d.j);
  }
  value() {
    if (!this.j) return this.h;
    const result = {
      ...this.h
    };
    for (const [k, d] of this.oe) put(result, k, d.value());
    for (const [k, v] of this.ts()) void 0 === v ? delete result[k] : put(result, k, copy(v));
    return result;
  }
  Qs(patch, path, tested = !1, isReplaced = !1) {
    const test = (path2, value) => {
      tested || (isInexact(value) ? patch.Ke = !0 : patch.tests.push({
        op: "test",
        path: path2,
        value
      }));
    };
    const changes = isReplaced ? [] : [ ...this.ts() ];
    const used = [ ...this.read, ...this.oe.keys(), ...changes.map(([k]) => k) ];
    const missing = [ ...this.Yt ];
    !missing.length && used.every(k => /^(\d+|-)$/.test(k)) && missing.push(""), (this.Gs || missing.length > patch.Xs || missing.some(k => has(this.h, k))) && (path ? test(path, this.h) : patch.Ke = !0, 
    tested = !0);
    for (const k of tested ? [] : missing) patch.Xs--, patch.tests.push({
      op: "absent",
      path: pointer(path, k)
    });
    for (const k of this.read) test(pointer(path, k), unround(this.h, k));
    for (const [k, d] of this.oe) d.Qs(patch, pointer(path, k), tested, isReplaced || this.i.has(k));
    for (const [k, value] of changes) patch.Ys.push({
      op: void 0 === value ? "remove" : "add",
      path: pointer(path, k),
      value
    });
  }
};

var pointer = (path, k) => `${path}/${k.replace(/~/g, "~0").replace(/\//g, "~1")}`;

function operation(verb, operand, options = {}) {
  const {deadline, optimistic, maxLength, ...rest} = options;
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
  constructor(place, entry, fallback) {
    this.d = place, this.entry = entry, this.ft = fallback, this.options = {}, this.read = !1, 
    this.Le = !1, this.ct = !1, this.ae = [], this.ss = 0, this.lt = !1, this.ut = !1;
  }
  get ns() {
    return this.entry ? this.entry.value : this.ft;
  }
  en(own) {
    const op = {
      initial: initialFor(own, this.ft),
      ...own,
      ...this.d,
      fence: this.fence
    };
    return "remove" === own.do && checkRemoval(own, this.ns), 1 === this.ae.push(op) && (this.Zs = this.rs()), 
    this.ss++, op;
  }
  get cr() {
    return this.ss && this.ss * byteLength(JSON.stringify([ this.R() ]));
  }
  is() {
    if (this.ae.length) throw badRequest(`${this.d.key} cannot be used after an atomic operation on it`);
  }
  N() {
    if (this.is(), !this.he) return;
    const {value} = this.he;
    this.he = void 0, this.ut = !0, void 0 !== value && this.assign(value);
  }
  get() {
    this.N(), "deleted" === this.i && "deleted" === this.dt && void 0 !== this.ft && (this.i = this.dt = this.entry = this.F = void 0, 
    this.ut = !0);
    const {entry, ns: old} = this;
    if (this.read || (this.read = "deleted" === this.i && void 0 !== this.ft), !this.i) {
      const beforeWrite = () => {
        refuseLate(), this.is();
      };
      if (entry && isObject(old)) return (this.F ?? (this.F = new Draft(old, beforeWrite))).Xt;
      this.read = !0, entry && checkRead(entry, "value"), void 0 !== old && (this.value ?? (this.value = new Assigned(old, this.d.key)));
    }
    return this.value?.value;
  }
  lr() {
    return this.N(), this.entry && !this.i && (this.ct = !0), this.exists;
  }
  set(value, options) {
    if (this.N(), options.absent) {
      if (this.exists) throw keyExists(this.d.key);
      this.read = !0;
    }
    this.i = "set", this.value = new Assigned(value, this.d.key), this.options = options;
  }
  assign(value, dependOnAll = !1) {
    this.N(), this.read || (this.read = dependOnAll), "set" !== this.i && (this.i = this.entry && "deleted" !== this.i ? "changed" : "set"), 
    this.value = new Assigned(value, this.d.key);
  }
  delete(dependOnAll = !1) {
    this.N(), this.read || (this.read = dependOnAll), this.i = "deleted", this.value = void 0, 
    this.options = {};
  }
  A(hasOperations) {
    this.ut || (this.ut = hasOperations && !this.entry && "set" === this.dt), this.dt = this.i, 
    this.ae.length && !equal(this.Zs, this.rs()) && this.is(), this.F?.A(), this.value?.A(), 
    this.ae.length && (this.he = {
      value: this.R()
    }), this.ae = [];
  }
  get exists() {
    return void 0 !== this.R();
  }
  dr(time) {
    const {ttl} = this.options;
    return "set" !== this.i ? this.entry?.expires_at : ttl ? new Date(time + ttl).toJSON() : void 0;
  }
  os(peer, self = peer) {
    this.N(), this.read = !0;
    const bound = "set" === this.i ? this.options.bind : this.entry?.bound_to;
    return !!peer && this.exists && peer === (!0 === bound ? self : bound);
  }
  get tn() {
    return !this.i && (this.F ? this.F.j : !!this.value && !equal(this.value.value, this.ns));
  }
  R() {
    let value = this.he ? this.he.value : this.rs();
    for (const op of this.ae) {
      const next = predict(op, void 0 === value ? op.initial : value);
      void 0 !== next ? value = next : this.lt || (this.lt = "remove" !== op.do);
    }
    return value;
  }
  rs() {
    if (this.F && !this.i) return this.F.value();
    const value = this.i || this.tn ? this.value?.value : this.entry?.value;
    return value && copy(value);
  }
  as(ifs, then, peeks, absentLeft) {
    const {entry, F: draft, options, fence, i: written, tn: changedInPlace} = this;
    const value = this.value?.value;
    const unchanged = entry ? entry.rev ? {
      rev: entry.rev
    } : {
      value: entry.value
    } : {
      absent: !0
    };
    const dependsOnRevision = this.read || this.Le || !(!written || !draft);
    const patch = {
      tests: [],
      Ys: [],
      Ke: dependsOnRevision,
      Xs: absentLeft
    };
    if (draft?.Qs(patch, "", patch.Ke), !written && !changedInPlace) {
      const {tests} = patch;
      const fits = tests.length && JSON.stringify([ ifs, tests ]).length < 40 * absentLeft;
      return void (fits && !patch.Ke ? ifs.push({
        ...this.d,
        tests
      }) : this.read || draft ? ifs.push({
        ...this.d,
        ...unchanged
      }) : this.ct && !this.Le ? ifs.push({
        ...this.d,
        exists: !0
      }) : this.Le && (this.ct ? ifs : peeks).push({
        ...this.d,
        ...unchanged
      }));
    }
    this.ct && ifs.push({
      ...this.d,
      exists: !0
    });
    const rest = {
      ...this.d,
      if: patch.Ke ? unchanged : void 0,
      fence
    };
    if (!written && draft) then.push({
      do: "patch",
      ops: [ ...patch.tests, ...patch.Ys ],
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
      const {ttl, absent, deadline, optimistic, ...others} = options;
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
  if (!Transaction.O) throw badRequest("the transaction is over; use it only inside its function");
}

var _Transaction = class _Transaction {
  constructor(base) {
    this.h = base, this.keys = /* @__PURE__ */ new Map, this.D = /* @__PURE__ */ new Set, 
    this.Y = [], this.pt = /* @__PURE__ */ new Map, this.mt = /* @__PURE__ */ new Map, 
    this.q = /* @__PURE__ */ new Map, this.ur = /* @__PURE__ */ new Map, this.sn = !1, 
    this.nn = 0;
  }
  key(at, fence) {
    const id = placeId(at);
    this.D.has(id) || this.q.set(id, this.yt(at)), this.D.add(id);
    const k = getOrMake(this.keys, id, () => new KeyDraft(at, this.h.ce(at), this.h.hs(at)));
    return k.fence = fence ?? k.fence, k;
  }
  yt(at) {
    const id = placeId(at);
    return this.D.has(id) ? this.q.get(id) : this.rn(at);
  }
  rn(at) {
    const key = this.keys.get(placeId(at));
    return key ? key.R() : this.h.ce(at)?.value;
  }
  on(at) {
    const key = this.key(at);
    return key.N(), key.Le = !0, freeze(this.yt(at));
  }
  fr(at) {
    for (const [id, k] of this.keys) id.startsWith(placeId(at)) && k.N();
    const entries = this.h.gt(at);
    const max_rev = entries.reduce((max, e) => Math.max(max, e.rev), 0);
    this.pt.set(placeId(at), {
      store: at.store,
      prefix: at.key,
      count: entries.length,
      max_rev
    });
  }
  clear(at, held) {
    const {store: store2, key: prefix} = at;
    const start = placeId(at);
    for (const {key} of this.h.gt(at)) this.key({
      store: store2,
      key
    });
    for (const [id, k] of this.keys) id.startsWith(start) && this.key(k.d).delete();
    const fences = [ ...held ].filter(([id]) => id.startsWith(start)).map(([id, n]) => [ id.slice(store2.length + 1), n ]);
    this.mt.set(start, {
      do: "delete",
      store: store2,
      prefix,
      fences: fences[0] && Object.fromEntries(fences)
    });
  }
  Z(call) {
    this.D.clear(), this.q.clear(), _Transaction.O = !0;
    try {
      const {length} = this.Y;
      const result = call(this);
      for (const id of this.D) this.keys.get(id).A(this.Y.length > length);
      return this.pr(), result;
    } finally {
      _Transaction.O = !1;
    }
  }
  pr() {
    const {ur: created} = this;
    const made = [ ...this.D ].filter(id => void 0 === this.q.get(id)).map(id => this.keys.get(id));
    const keys = made.filter(k => k.exists);
    this.sn || (this.sn = keys.some(k => k.entry || k.d.key < (created.get(k.d.store) ?? "")));
    for (const {d: place} of keys) place.key > (created.get(place.store) ?? "") && created.set(place.store, place.key);
  }
  add(op) {
    this.Y.push(op);
  }
  get an() {
    return [ ...this.keys.values() ].some(k => k.ut);
  }
  mr() {
    const {h: base, keys} = this;
    return {
      hs: at => base.hs(at),
      V: base.V,
      gt: at => base.gt(at).map(e => ({
        ...e,
        rev: 0
      })),
      ce: at => {
        const key = keys.get(placeId(at));
        if (!key) return base.ce(at);
        const value = key.R();
        return void 0 === value ? void 0 : {
          value
        };
      }
    };
  }
  get size() {
    return this.keys.size + this.Y.length + this.pt.size + this.mt.size;
  }
  get hn() {
    return this.h.V?.includes("sums_only");
  }
  get yr() {
    return (this.hn ? 4 << 20 : 1 << 20) / [ ...this.keys.values() ].reduce((sum, k) => sum + k.cr, 0);
  }
  as() {
    const ifs = [ ...this.pt.values() ];
    const then = [ ...this.mt.values() ];
    const peeks = [];
    for (const [id, k] of this.keys) {
      const isUnder = prefixes => [ ...prefixes.keys() ].some(start => id.startsWith(start));
      const [ownIfs, ownPeeks] = isUnder(this.pt) ? [ [], [] ] : [ ifs, peeks ];
      const ops = [];
      k.as(ownIfs, ops, ownPeeks, this.h.V?.includes("absent_fields") ? 100 : 0);
      for (const op of ops) isUnder(this.mt) && (op.if && ownIfs.push({
        ...k.d,
        ...op.if
      }), op.if = void 0, "delete" === op.do) || then.push(op);
    }
    return ifs.push(...peeks.splice(0, 128 - ifs.length)), this.nn = peeks.length, then.push(...this.Y), 
    {
      ...ifs.length && {
        if: ifs
      },
      then,
      ...this.hn && {
        sums_only: !0
      }
    };
  }
};

_Transaction.O = !1;

var Transaction = _Transaction;

var Answer = class _Answer extends Promise {
  constructor() {
    super(...arguments), this.cn = !1;
  }
  static get [Symbol.species]() {
    return Promise;
  }
  then(ok, failed2) {
    return this.cn = !0, super.then(ok, failed2);
  }
  static of(start, report) {
    const answer = new _Answer(start);
    return Promise.prototype.then.call(answer, void 0, e => {
      setTimeout(() => answer.cn || report(e));
    }), answer;
  }
};

var Writer = class {
  constructor(base, link) {
    this.h = base, this.M = link, this.c = [], this.Ie = [], this.We = !1, this.ee = !1, 
    this.le = 0, this.Fe = 0, this.vt = 0, this.ln = [], this.u = new Transaction(base);
  }
  get dn() {
    return this.ee;
  }
  get U() {
    return this.ee || this.c.length > 0;
  }
  get l() {
    return this.Ie.flatMap(f => f.Ne);
  }
  cs(place) {
    return this.u.keys.get(place);
  }
  call(run, {deadline = 1e4, optimistic = !0} = {}, traits) {
    return Answer.of((resolve, reject) => {
      const refused = Transaction.O ? badRequest("the function that changes the state must not be async, or write elsewhere") : this.E;
      if (refused) return reject(refused);
      const call = {
        ...traits,
        Z: run,
        un: 0,
        optimistic,
        fe: !1,
        k: performance.now() + deadline,
        resolve,
        reject
      };
      deadline < 2 ** 31 && (call.p = setTimeout(() => this.ls(), deadline)), this.U || (this.vt = 0), 
      this.c.push(call), optimistic && this.ds(call), call.fe || this.pe();
    }, e => this.M.m(e));
  }
  Z(tx, call) {
    for (const {me: loss} of call.g ?? []) if (loss) throw loss;
    this.O = tx;
    try {
      return tx.Z(call.Z);
    } finally {
      this.O = void 0;
    }
  }
  ds(call) {
    try {
      this.Z(this.u, call);
    } catch (e) {
      return this.P([ call ], e), this.ye();
    }
    this.M.j(this.u.D);
  }
  ye() {
    const before2 = this.u;
    this.u = this.fn([ ...this.l, ...this.c ].filter(c => c.optimistic)).ge, this.M.j(/* @__PURE__ */ new Set([ ...before2.keys.keys(), ...this.u.keys.keys() ]));
  }
  fn(calls, enough = 1 / 0, base = this.h) {
    for (;;) {
      const tx = new Transaction(base);
      const results = [];
      const uses = [];
      try {
        const splits = enough < 1 / 0 && this.vt < 10;
        const mustSplit = () => splits && tx.sn || enough < 1 / 0 && tx.an;
        for (;results.length < calls.length && tx.size < enough && !mustSplit(); ) {
          const before2 = tx.Y.length;
          results.push(this.Z(tx, calls[results.length])), uses.push([ ...tx.D, ...tx.Y.slice(before2) ]);
        }
        if (calls.length = results.length, !mustSplit() || calls.length < 2) return {
          ge: tx,
          results,
          pn: uses
        };
        this.vt++, calls.pop();
      } catch (e) {
        if (enough < 1 / 0 && tx.an) {
          calls.length = results.length;
          continue;
        }
        const [bad] = calls.splice(results.length, 1);
        this.l.includes(bad) || this.P([ bad ], e);
      }
    }
  }
  pe() {
    if (this.M.us() && this.c.length) return this.We ? queueMicrotask(() => this.fs(this.We)) : void (this.ee || this.ue || (this.ee = !0, 
    queueMicrotask(() => {
      for (;this.de && this.Ie.length < 32 && this.lt(this.c[0]); ) this.ps(!0);
      this.Ie.length || this.ps();
    })));
  }
  lt(call) {
    const tx = new Transaction(this.h);
    try {
      call && this.Z(tx, call);
    } catch {
      return !1;
    }
    return [ ...tx.keys.values() ].some(k => k.lt);
  }
  fs(on) {
    for (this.We = on; on && this.M.us() && this.c.length; ) this.ps();
    this.bt(), this.pe();
  }
  async ps(expectsRefusal) {
    const {Ie: flights} = this;
    const base = expectsRefusal ? void 0 : flights[flights.length - 1]?.ge.mr();
    let calls = this.c.slice(0, expectsRefusal || this.le > flights.length ? 1 : this.de);
    const guards = calls[0]?.g;
    const otherAt = calls.findIndex(c => c.g !== guards);
    otherAt > 0 && (calls.length = otherAt);
    const requestAt = calls.findIndex(c => c.Cs);
    let body;
    let flight;
    for (requestAt >= 0 && (calls.length = requestAt || 1); ;) {
      flight = {
        Ne: calls,
        ...this.fn(calls, 100, base)
      }, body = flight.ge.as();
      const size = flight.ge.size + (guards?.length ?? 0);
      const isDivisible = !this.We && 2 * body.then.length > calls.length;
      const length = isDivisible && this.M.Dt?.() || 1048576;
      const fits = Math.min(length / JSON.stringify(body).length, flight.ge.yr);
      if (calls.length < 2 || size <= 128 && fits >= 1) break;
      calls = calls.slice(0, Math.max(1, calls.length * Math.min(fits, size > 128 ? .5 : .9)));
    }
    this.ee = !0, flight.mn = body.then, flights.push(flight);
    const sent = new Set(calls);
    this.c = this.c.filter(c => !sent.has(c));
    try {
      if (0 === requestAt) await calls[0].Cs(); else if (body.then.length || body.if) {
        const hasRead = body.if;
        guards && (body.if = [ ...guards.map(({at, fence}) => ({
          ...at,
          fence
        })), ...hasRead ?? [] ]);
        const writesTooMuch = body.then.length > 128;
        if (writesTooMuch || (body.if ?? []).length > 128) throw badRequest(`a transaction can ${writesTooMuch ? "write" : "read"} at most 128 keys`);
        const answer = await this.M.send({
          do: "txn",
          ...body
        });
        if (!1 === answer.applied) throw guards && !hasRead ? new ConclaveError("stale_fence", "the servers have refused the fence of the lock") : new ConclaveError("conflict", "others have changed what this write depends on");
        for (const [i, c] of calls.entries()) {
          const result = c.ve && answer.results[body.then.indexOf(flight.pn[i][1])];
          result && !isRounded(result, "value", unsafe) && (flight.results[i] = result.value);
        }
        flight.ge.nn && this.M.m(badRequest("a write was applied, but has read too many keys to check all: use tx.entries"));
      }
    } catch (e) {
      flight.error = e;
    }
    flight.ms = !0, flights.every(f => f.ms) && this.gr();
  }
  gr() {
    const flights = this.Ie.splice(0);
    flights.some(f => !f.error) && (this.de = void 0);
    for (const {Ne: calls, results} of flights.filter(f => !f.error)) {
      this.Fe = 0, this.le = Math.max(0, this.le - 1);
      for (const [i, c] of calls.entries()) this.A(c, () => c.resolve(results[i]));
    }
    let overtaken = !1;
    for (const flight of flights.reverse()) {
      const {Ne: calls, error} = flight;
      error && overtaken ? (this.P(isAtomicRefusal(flight, error) ? condemned(flight, error) : calls, error), 
      this.P(calls, notApplied())) : error && this.Pe(flight, error), overtaken || (overtaken = !error || "unknown" === error.retry || "unknown_outcome" === error.code);
    }
    this.ee = !1, this.M.ms(), this.c.some(c => c.ys) && this.ls(), this.pe(), this.bt();
  }
  Pe(flight, e) {
    const {Ne: calls} = flight;
    const open = calls.filter(c => !c.fe);
    const isFinal = isAtomicRefusal(flight, e);
    const isStale = "conflict" === e.code && !isHiddenConflict(e) && !isFinal;
    if (isStale || "safe" === e.retry || "wrong_type" === e.code && !isFinal && this.Fe < 3) {
      if (this.c.unshift(...open), this.Fe++, isStale) {
        for (const c of open) c.yn || c.ve || c.un++;
        for (const c of this.c) c.ys = !0;
        const atomics = open.findIndex(c => !c.ve);
        atomics > 0 && (this.de = atomics);
      }
      const wait = "safe" === e.retry ? Number(e.details.retry_after_ms ?? 50) : 0;
      const more = this.Fe > 3 || wait ? Math.random() * Math.min(1e3, 5 * 2 ** this.Fe) : 0;
      if (!(wait + more)) return;
      clearTimeout(this.ue), this.ue = setTimeout(() => {
        this.ue = void 0, this.pe();
      }, wait + more);
    } else if (calls.length > 1 && "never" === e.retry && "session_ended" !== e.code && "unknown_outcome" !== e.code) {
      this.c.unshift(...open);
      for (const c of this.c) c.ys = !0;
      const bad = condemned(flight, e);
      const passed = isFinal && calls.indexOf(bad[0]);
      bad.length ? this.de = passed || Math.min(calls.length - bad.length, 32) || void 0 : /^(result|work)_bytes$/.test(e.details.limit) ? this.de = calls.length >> 1 : this.le = open.length, 
      this.vt = 10, this.P(bad, e);
    } else this.le = Math.max(0, this.le - 1), this.P(open, e);
  }
  A(call, how) {
    call.fe || (call.fe = !0, clearTimeout(call.p), how());
  }
  P(calls, e) {
    for (const c of calls) this.A(c, () => c.reject(e));
    this.c = this.c.filter(c => !c.fe), this.bt();
  }
  ls() {
    const due = c => performance.now() + 5 >= c.k;
    const isHealthy = this.M.us();
    this.P(this.l.filter(due).filter(c => {
      const left = c.k + 2e3 - performance.now();
      return !(!c.fe && c.ys && isHealthy && !(left <= 5) && (clearTimeout(c.p), c.p = setTimeout(() => this.ls(), left), 
      1));
    }), new ConclaveError("unknown_outcome", "no server has responded in time; the write may be applied", "unknown"));
    const waiting = this.c.filter(due);
    waiting.length && (this.P(waiting.filter(c => c.un > (isHealthy ? 0 : 3)), new ConclaveError("conflict", "others keep changing what it reads; use an atomic operation such as add, or a lock, whose queue is fair", "safe")), 
    this.P(waiting, notApplied()), this.ye());
  }
  y(e) {
    this.P(this.c, e), this.ye();
  }
  end(e) {
    this.E = e, clearTimeout(this.ue), this.ue = void 0, this.P(this.l, "session_ended" === e.code ? e : mayBeApplied(e)), 
    this.P(this.c, e), this.ye();
  }
  vr() {
    return new Promise(done => {
      this.ln.push(done), this.bt();
    });
  }
  bt() {
    !this.We && this.ee || this.c.length || this.ln.splice(0).forEach(done => done());
  }
};

var notApplied = () => unavailable("no server has applied the write in time");

var isAtomicRefusal = ({mn: operations}, {code, details}) => /^(conflict|wrong_type)$/.test(code) && /^(add|append|remove|update)$/.test(operations?.[details.index]?.do);

function condemned(flight, e) {
  const {Ne: calls, pn: uses, mn: operations} = flight;
  const {code, details} = e;
  const op = operations?.[details.index];
  if (isAtomicRefusal(flight, e)) {
    const first = uses.findIndex(used => used.includes(op));
    let end = first + 1;
    for (;calls[first].ve && calls[end]?.ve && equal(uses[end], uses[first]); ) end++;
    return calls.slice(first, end);
  }
  const isOfOneWrite = "limit_exceeded" === code ? /^((value|message|session)_bytes|keys_per_store)$/.test(details.limit) : /^(forbidden|locked|stale_fence|bad_request)$/.test(code) && !/^(condition|exists)$/.test(details.reason);
  if (!op || !isOfOneWrite) return [];
  const place = placeId(op);
  const users = calls.filter((_, i) => uses[i].some(used => used === op || used === place));
  return users.length < 2 ? users : !/^(locked|stale_fence)$/.test(code) || operations.some(other => "release" === other.do) ? [] : users.filter(c => c.ve ? uses[calls.indexOf(c)][1].fence === op.fence : "locked" === code && c.yn);
}

var Core = class extends Emitter {
  constructor(options, watch, defaultAt) {
    super(), this.watch = watch, this.hs = defaultAt, this.t = new Replica, this.B = /* @__PURE__ */ new Map, 
    this.wt = /* @__PURE__ */ new Map, this.node = "", this.V = [], this.kt = 0, this.u = /* @__PURE__ */ new Map, 
    this.De = /* @__PURE__ */ new Map, this.vn = 0, this.Ve = [], this.Ot = !1, this.z = !1, 
    this.xt = {}, this.r = new Writer(this, {
      Dt: () => this.s.w.Dt(),
      send: async body => {
        try {
          const sentAt = now();
          const ok = await this.s.request(body);
          return this.f.ot(sentAt), ok;
        } catch (e) {
          const lists = body.if?.some(condition => "prefix" in condition);
          if (/\.(initial|path|min|max|max_length)$/.test(e.details?.field)) throw this.St(e, "bounds");
          throw lists ? this.St(e, "prefix_conditions") : e;
        } finally {
          this.z || await new Promise(done => {
            const stop = this.n("complete", () => done(stop()));
          });
        }
      },
      us: () => "connected" === this.s?.status && this.z,
      m: e => this.m(e),
      j: places => this.update(() => {
        for (const p of places) this.ds(p);
      }),
      ms: () => this.update(() => {
        this.Ot = !1, this.bn(), this.r.ye();
      })
    }), this.s = new Connection(options, this), this.f = new Lease(this.s, () => this.a("lease"), () => "detached" === this.t.peers.get(this.self)?.state);
  }
  ce(at) {
    return this.t.entries.get(placeId(at));
  }
  gt({store: store2, key}) {
    return [ ...this.t.entries.values() ].filter(e => e.store === store2 && e.key.startsWith(key));
  }
  value(place) {
    return this.u.has(place) ? this.u.get(place) : this.t.entries.get(place)?.value;
  }
  wn(peer) {
    const self = this.t.peers.get(this.self);
    return peer?.peer !== this.self && !("detached" === peer?.state && isSamePerson(self, peer));
  }
  ds(place) {
    this.vs(place);
    const written = this.r.cs(place);
    written ? this.u.set(place, written.R()) : this.u.delete(place);
  }
  vs(place) {
    this.De.has(place) || this.De.set(place, [ this.value(place), this.t.entries.get(place) ]), 
    this.kn(place);
  }
  kn(place) {
    const store2 = storeOf(place);
    this.wt.set(store2, (this.wt.get(store2) ?? 0) + 1);
  }
  update(change) {
    this.vn++;
    try {
      change();
    } finally {
      --this.vn || this.br();
    }
  }
  br() {
    const changed = [];
    const rewritten = /* @__PURE__ */ new Set;
    for (const [place, [old, entry]] of this.De) {
      const fresh = this.value(place);
      const value = reuse(old, fresh);
      value !== fresh && (this.u.has(place) ? this.u.set(place, value) : this.t.entries.get(place).value = value), 
      freeze(value), value !== old ? changed.push(place) : entry?.rev !== this.t.entries.get(place)?.rev && rewritten.add(storeOf(place)), 
      this.kn(place);
    }
    const touched = [ ...this.De.keys() ];
    this.De.clear();
    const stores = new Set(changed.map(storeOf));
    for (const p of changed) this.a(`key ${p}`);
    for (const p of touched) this.a(`entry ${p}`);
    for (const s of stores) this.a(`store ${s}`);
    for (const s of rewritten) stores.has(s) || this.a(`metadata ${s}`);
  }
  On(what) {
    if ("connected" !== this.s.status) return Promise.resolve();
    let stop;
    const disconnected = new Promise(done => stop = this.n("status", done));
    return Promise.race([ what, disconnected ]).then(stop);
  }
  St(e, feature) {
    return "bad_request" !== e.code || this.V.includes(feature) ? e : this.Pt(feature);
  }
  Pt(feature) {
    return badRequest(`node ${this.node} is too old for ${feature}; upgrade the cluster`);
  }
  m(e) {
    this.$e.has("error") ? this.a("error", e) : console.error(e);
  }
  rev() {
    return this.z ? this.gs : void 0;
  }
  Yn(ok, anew) {
    const before2 = this.self;
    this.self = ok.peer, this.node = ok.node, this.V = ok.features ?? [], this.gn = ok.ignored?.includes("kept_last") ? void 0 : this.watch.be.messages, 
    this.kt++, ok.options?.includes("peer_count") || (this.peerCount = void 0), ok.peer && ok.ignored?.includes("keep") && this.m(this.Pt("kept_messages")), 
    ok.peer && ok.ignored?.some(member => /^(lasting|grace_ms|linger_ms)$/.test(member)) && this.m(this.Pt("lasting, grace and linger")), 
    anew && before2 && (this.xt.newPeer = !0, this.a("locks lost")), ok.stream_resumed || (this.z = !1, 
    this.Ve.push({
      reset: "reconnected"
    })), this.Ot = this.r.dn, this.f.qt(this.s.Ee, ok.grace_ms);
  }
  zt() {
    this.f.zt();
  }
  Zn(e) {
    this.xt.newSession = !0, this.f.end(), this.r.y(e), this.z = !1, this.Ve = [], this.Ot = !1;
  }
  status(status, error) {
    "closed" !== status && this.s.resume?.peer ? "reconnecting" === status && this.f.At() : this.f.end("closed" === status), 
    "closed" === status && this.r.end(error ?? roomLeft);
    const detail = this.xt;
    "connecting" !== status && (this.xt = {}), this.a("status", status, {
      ...detail,
      ...error && {
        error
      }
    }), this.r.pe();
  }
  Gn(frame) {
    if (frame.tally) return this.a("tally", frame);
    if (void 0 !== frame.peer_count) return null === frame.peer_count && null !== this.peerCount && this.m(new ConclaveError("forbidden", "peerCount needs the right peers")), 
    this.peerCount = frame.peer_count, this.a("peers");
    for (const e of frame.events ?? []) "lock" === e.type && this.a("lock received", e);
    this.Ve.push(frame), frame.reset && (this.z = !1), "number" != typeof frame.rev || frame.more || (this.gs = frame.rev, 
    frame.snapshot && (this.z = !0)), this.update(() => this.bn()), frame.snapshot && this.z && (this.a("complete"), 
    this.r.pe());
  }
  wr(frame) {
    return !!this.r.dn && (this.Ot || this.watch.xn || !!frame.events?.some(e => ("put" === e.type || "delete" === e.type) && e.by?.peer === this.self));
  }
  bn() {
    let frame;
    let below = !1;
    for (;(frame = this.Ve[0]) && !this.wr(frame); ) this.Ve.shift(), below = this.Gt(frame) || below;
    below && this.r.ye();
  }
  Gt(frame) {
    if (frame.reset) this.snapshot = void 0; else {
      if (frame.snapshot) {
        const next = this.snapshot ?? (this.snapshot = new Replica);
        if (next.add(frame.snapshot), frame.more) return !1;
        this.snapshot = void 0;
        for (const at of [ ...this.t.entries.keys(), ...next.entries.keys() ]) this.vs(at);
        return this.t = next, next.or(this.gn), this.kt++, this.a("replaced", frame.rev), 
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
        before2 = this.t.entries.get(at), this.vs(at), below || (below = !!this.r.cs(at));
      }
      return "peer" === e.type && this.kt++, this.t.Gt(e), before2;
    });
    for (const [i, e] of events.entries()) "message" !== e.type || e.id && !e.echo && this.self && e.from.peer === this.self || this.message(e), 
    "topic" in e && e.id && this.a(`kept ${e.topic}`), "session" === e.type && this.a("session"), 
    "peer" === e.type && this.a("peers", e.state), "lock" === e.type && this.a("locks", e), 
    "message_deleted" !== e.type && this.a("event", e, entriesBefore[i]);
    return below;
  }
  message(m) {
    const peer = m.from.peer && this.t.peers.get(m.from.peer);
    this.a(`message ${m.topic}`, m.data, {
      ...m.from,
      ...peer && {
        name: peer.name,
        data: peer.data
      }
    });
  }
};

var storeOf = place => place.slice(0, place.indexOf("\0"));

var notInRoom = "this peer is not in the room any more";

var unconfirmed = "the connection was lost for too long";

var gone = "the servers no longer have this grant of the lock";

var endsGrant = e => "acquired" !== e.state && "queue" !== e.state;

var Locks = class {
  constructor(core) {
    this.e = core, this.Be = /* @__PURE__ */ new Map, this.we = /* @__PURE__ */ new Map, 
    this.Sn = 0, core.n("locks lost", () => this.Pn(notInRoom)), core.n("lease", () => {
      const {status} = core.s;
      core.f.ie && this.Pn("closed" === status || core.r.E ? notInRoom : unconfirmed);
    }), core.n("lock received", e => {
      const held = this.we.get(placeId(e));
      endsGrant(e) && held?.fence === e.fence && held.lose(`the lock was ${e.state}`);
    }), core.n("replaced", rev => {
      this.Sn = rev;
      for (const [place, held] of this.we) this.jn(place, held) && held.lose(gone);
      for (const place of core.t.locks.keys()) this.bs(place);
    }), core.n("locks", e => e && this.bs(placeId(e)));
  }
  Tn(place, fence) {
    return !!this.e.t.locks.get(place)?.holders.some(h => h.fence === fence);
  }
  jn(place, grant) {
    return grant.kr && grant.fence <= this.Sn && !this.Tn(place, grant.fence);
  }
  Pn(why) {
    for (const h of this.we.values()) h.lose(why);
  }
  bs(place) {
    const {t: replica, self} = this.e;
    const stray = !this.Be.has(place) && replica.locks.get(place)?.holders.find(h => h.owner === self);
    stray && this.Cn(place, this.release(place, stray.fence));
  }
  async Cn(place, turn) {
    this.Be.set(place, turn), await turn, this.Be.get(place) === turn && this.Be.delete(place);
  }
  release(place, fence, wasLost) {
    const [store2, key] = place.split("\0");
    return this.e.r.call(tx => tx.add({
      do: "release",
      store: store2,
      key,
      fence
    }), {
      deadline: 1 / 0
    }).catch(e => {
      "not_holder" === e.code && wasLost?.();
    });
  }
  async En(at, work, {wait = 1 / 0, signal}, lends) {
    const place = placeId(at);
    const begun = now();
    const before2 = this.Be.get(place);
    let release;
    const turn = new Promise(done => release = done);
    const turnOver = this.Cn(place, (before2 ?? Promise.resolve()).then(() => turn));
    const stop = new AbortController;
    const abort = () => stop.abort();
    const abortIn = ms => wait < 864e5 ? setTimeout(abort, ms) : void 0;
    signal?.addEventListener("abort", abort);
    let timer = abortIn(wait);
    const aborted = new Promise(done => stop.signal.addEventListener("abort", () => done()));
    const {s: connection, r: writer} = this.e;
    let grant;
    let endedFence = 0;
    const stopListening = this.e.n("lock received", e => {
      endsGrant(e) && placeId(e) === place && (endedFence = Math.max(endedFence, e.fence));
    });
    try {
      if (before2 && !signal?.aborted) {
        let queued = wait >= 864e5 && !signal && "closed" !== connection.status;
        queued && connection.je(() => queued && this.Or(at), 5e3), await Promise.race([ before2, aborted ]), 
        queued = !1;
      }
      clearTimeout(timer), writer.U && !signal?.aborted && await Promise.race([ writer.call(() => {}, {
        deadline: wait + 1e3
      }).catch(() => {}), aborted ]);
      const left = () => Math.min(864e5, Math.max(0, Math.round(wait - now() + begun)));
      let replica;
      for (timer = abortIn(left() + 2e3); !grant || endedFence >= grant.fence || replica !== this.e.t && this.jn(place, grant); ) {
        if (signal?.aborted || stop.signal.aborted) throw timeout;
        endedFence = 0, replica = this.e.t;
        const askedAt = now();
        grant = await this.acquire(at, left(), stop.signal).catch(e => {
          if ("not_holder" !== e.code && !("lock_timeout" === e.code && now() - askedAt > 8634e4 && left())) throw e;
        });
      }
    } catch (e) {
      throw release(), turnOver.then(() => this.bs(place)), e;
    } finally {
      clearTimeout(timer), stopListening(), signal?.removeEventListener("abort", abort);
    }
    return this.it(at, grant, stop, work, release, lends);
  }
  Or(at) {
    this.we.has(placeId(at)) && console.warn(`conclave: this room waits for its own lock ${JSON.stringify(at.key)}; locks are not reentrant`);
  }
  async acquire(at, wait_ms, signal) {
    const {s: connection, f: lease} = this.e;
    const options = {
      qs: !0,
      ke: {
        signal,
        error: timeout
      }
    };
    let sentAt = now();
    let visible = !0;
    let probes;
    let aliveAt = sentAt;
    const {Ee: helloSentAt} = connection;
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
    const waiting = () => probes ?? (probes = setInterval(probe2, .75 * lease.Ut));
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
    const isOldWait = !!probes && (helloSentAt !== connection.Ee || now() - sentAt > lease.Ut);
    let unsure = isOldWait || !this.Tn(placeId(at), fence);
    for (;unsure || !lease.nr(sentAt); ) {
      if (signal.aborted) throw timeout;
      if (sentAt = now(), !await lease.xe({
        do: "validate",
        ...at,
        fence
      }, options, () => visible = !1)) return;
      unsure = !1;
    }
    return lease.ot(sentAt), {
      fence,
      kr: visible
    };
  }
  async it(at, grant, stop, work, endTurn, lends) {
    const {e: core} = this;
    const {fence} = grant;
    const place = placeId(at);
    const guard = {
      at,
      fence
    };
    let released;
    const release = () => (this.we.delete(place), core.f.y(place), released ?? (released = this.release(place, fence, () => guard.me ?? (guard.me = new ConclaveError("stale_fence", gone)))));
    const lose = why => {
      if (released) return;
      const reason = new ConclaveError("stale_fence", why);
      guard.me = reason, "reason" in stop.signal || Object.assign(stop.signal, {
        reason
      }), stop.abort(reason), release();
    };
    let result;
    this.we.set(place, {
      ...grant,
      lose
    }), lends && core.B.set(place, fence), core.f.it(place, {
      J: {
        do: "validate",
        ...at,
        fence
      },
      ir: () => lose(gone)
    }), core.f.ie && lose(unconfirmed);
    try {
      if (stop.signal.aborted) throw stop.signal.reason;
      result = await work({
        fence,
        signal: stop.signal
      }, guard), !lends && core.f.ie && lose(unconfirmed);
    } catch (e) {
      throw !lends && guard.me || e;
    } finally {
      guard.xr = !0, core.B.delete(place), await core.On(release().then(endTurn));
    }
    if (!lends && guard.me) throw guard.me;
    return result;
  }
};

var timeout = new ConclaveError("lock_timeout", "the wait for the lock is over");

async function loadOlder(core, topic, limit = core.watch.be.messages) {
  const older = core.t.X.get(topic);
  older && await (older._n ?? (older._n = loadPage(core, topic, older, limit)));
}

async function loadPage(core, topic, older, limit = 50) {
  const deleted = older.Qt = /* @__PURE__ */ new Set;
  const request = {
    do: "messages",
    topic,
    before: older.before,
    limit: Math.min(limit, 1e3)
  };
  const {messages, next} = await ask(core, request).catch(e => {
    throw older._n = older.Qt = void 0, e;
  });
  older._n = older.Qt = void 0;
  const {t: replica} = core;
  if (replica.X.get(topic) !== older) return loadOlder(core, topic, limit);
  const page = messages.map(keptMessage).filter(m => !deleted.has(m.id));
  replica.W.set(topic, [ ...page, ...replica.ht(topic) ]), next ? older.before = next : replica.X.delete(topic), 
  core.a(`kept ${topic}`);
}

function warnOfUnknown(options) {
  const known = "servers, token, name, ref, data, observe, profile, lasting, grace, linger, keep, watch, timeout, defaults, WebSocket";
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
  const {s: connection, r: writer} = core;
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
    }, !writer.E);
  };
  const stop = new AbortController;
  const {signal} = stop;
  return addEventListener("pagehide", () => {
    writer.fs(!0), save();
  }, {
    signal
  }), addEventListener("pageshow", () => {
    writer.fs(!1), takeStored(room), connection.wake();
  }, {
    signal
  }), addEventListener("online", connection.wake, {
    signal
  }), addEventListener("offline", connection.er, {
    signal
  }), document.addEventListener("visibilitychange", () => "visible" === document.visibilityState && connection.wake(), {
    signal
  }), document.addEventListener("securitypolicyviolation", e => {
    "connect-src" === e.effectiveDirective && (connection.Ls = !1);
  }, {
    signal
  }), () => {
    stop.abort(), save();
  };
}

var Presence = class {
  constructor(core) {
    this.e = core, this.values = /* @__PURE__ */ new Map, this.$ = -1 / 0, this.ze = [], 
    this.jt = !1, core.n("message ~presence", (data, {peer}) => {
      peer && core.t.peers.has(peer) && (this.values.set(peer, reuse(this.values.get(peer), data)), 
      this.j());
    }), core.n("peers", () => {
      for (const peer of this.values.keys()) core.t.peers.has(peer) || this.values.delete(peer);
      const {list} = this;
      const shown = this.u();
      (list ? list.size !== shown.size || [ ...shown.keys() ].some(p => !list.has(p)) : shown.size) && this.j();
    }), core.n("status", status => "connected" === status ? this.send("all") : "closed" === status && this.ke()), 
    core.n("snapshot", () => this.retry()), core.n("event", e => {
      "peer" === e.type && (e.peer.peer === core.self ? this.retry() : /^(joined|attached)$/.test(e.state) && !core.V.includes("presence") && core.t.peers.size <= 100 && this.send([ e.peer.peer ]));
    });
  }
  get others() {
    return this.list ?? (this.list = this.u());
  }
  u() {
    return new Map([ ...this.values ].filter(([peer]) => this.e.wn(this.e.t.peers.get(peer))));
  }
  j() {
    this.list = void 0, this.e.a("presence");
  }
  set(value) {
    const own = copy(value, "presence");
    equal(own, this._) || (this._ = own, this.send("all"));
  }
  retry() {
    this.jt && this.send("all");
  }
  send(to, pause = this.$ + 50 - now()) {
    void 0 !== this._ && "connected" === this.e.s.status && (this.ze = "all" === to || "all" === this.ze ? "all" : [ ...this.ze, ...to ], 
    this.p ?? (this.p = setTimeout(() => this.Se(), Math.max(0, pause))));
  }
  Se() {
    const {ze: audience, e: core} = this;
    this.ke(), this.$ = now();
    const to = "all" === audience ? void 0 : {
      peers: audience
    };
    const body = {
      do: "send",
      topic: "~presence",
      data: this._,
      to,
      ephemeral: !0
    };
    core.s.request(body, {
      once: !0
    }).then(() => this.jt = !1, e => {
      if ("safe" === e.retry) return this.send(audience, Number(e.details.retry_after_ms ?? 500));
      "connected" === core.s.status && ("forbidden" === e.code && this.jt || core.m(e), 
      this.jt || (this.jt = "forbidden" === e.code));
    });
  }
  ke() {
    clearTimeout(this.p), this.p = void 0, this.ze = [];
  }
};

var free = {
  mine: !1,
  holder: void 0
};

var isUnreadable = e => isHiddenConflict(e) || "forbidden" === e.code && "read" === e.details.action;

var Claim = class {
  constructor(core, at, attempt) {
    this.e = core, this.at = at, this.o = attempt, this.ws = free, this.Rn = !1, this.getState = () => {
      const holder = this.Mn(this.e.ce(this.at));
      const mine = !!holder?.peer && holder.peer === this.e.self;
      const now2 = mine && this.e.f.ie ? free : {
        mine,
        holder
      };
      return equal(now2, this.ws) || (this.ws = now2), this.ws;
    }, this.take = value => this.o(async () => {
      const isEvent = "function" == typeof value?.preventDefault;
      const own = void 0 === value || isEvent ? void 0 : copy(value, this.at.key);
      const taken = await this.C(key => {
        const {self} = this;
        if (!self) throw badRequest("an observer cannot take a claim");
        const mine = key.os(self.peer);
        const holder = this.Mn(key.entry);
        return !key.exists || mine || isSamePerson(this.self, holder) ? (void 0 !== own ? key.set(own, {
          bind: !0
        }) : mine || key.set(key.exists ? key.R() : self.user ?? !0, {
          bind: !0
        }), {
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
      const lost = taken.mine && (this.e.f.ie || taken.holder?.peer !== this.e.self);
      return lost ? this.getState() : taken;
    }), this.release = () => this.o(() => this.C(key => {
      key.os(this.e.self) && key.delete();
    }).catch(e => {
      if (!isUnreadable(e)) throw e;
    })), this.subscribe = listener => {
      let told;
      const tell = () => {
        stops.length && (this.Sr(), told !== this.getState() && (told = this.getState(), 
        listener(told)));
      };
      const stops = [ `entry ${placeId(this.at)}`, "peers", "status", "lease" ].map(topic => this.e.n(topic, tell));
      return queueMicrotask(tell), () => {
        for (const stop of stops.splice(0)) stop();
      };
    };
    const name = `claim ${placeId(at)}`;
    const follow = () => {
      core.self && core.ce(at)?.bound_to === core.self ? core.f.it(name, {
        J: {
          do: "locks",
          ...at
        }
      }) : core.f.y(name);
    };
    core.n(`entry ${placeId(at)}`, follow), queueMicrotask(follow);
  }
  get mine() {
    return this.getState().mine;
  }
  get holder() {
    return this.getState().holder;
  }
  Sr() {
    if (this.Rn || !this.self) return;
    this.Rn = !0;
    const {mine, holder} = this;
    !mine && "detached" === holder?.state && isSamePerson(this.self, holder) && this.C(key => key.os(holder.peer, this.e.self) && key.set(key.R(), {
      bind: !0
    }));
  }
  C(run) {
    const fence = this.e.B.get(placeId(this.at));
    return this.e.r.call(tx => run(tx.key(this.at, fence)), {
      optimistic: !1
    });
  }
  get self() {
    return this.e.t.peers.get(this.e.self ?? "");
  }
  Mn(entry) {
    if (!entry?.bound_to) return entry && {};
    const {kind: kind2, ...author} = entry.by;
    const peer = entry.bound_to;
    return this.e.t.peers.get(peer) ?? (author.peer === peer ? author : {
      peer
    });
  }
};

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
      Bn: given => id = given
    };
    connection.request({
      ...scope,
      do: "tally"
    }, options).catch(e => {
      id = void 0, stops.length && "connected" === connection.status && ("never" === e.retry ? (core.m("item" === scope.by ? core.St(e, "app_rules") : e), 
      isShown && stops.length && show()) : timer = setTimeout(start, Number(e.details.retry_after_ms ?? 1e3)));
    });
  };
  const stops = [ core.n("status", (_, {newSession}) => {
    id = void 0, start(), newSession && show();
  }), core.n("snapshot", start), core.n("tally", frame => {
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
    return core.watch.ks(draft.d), draft;
  };
  const under = prefix => {
    if ("string" != typeof prefix || prefix.includes("*")) throw badRequest(`${JSON.stringify(prefix)} is not a prefix: it must be a string without *`);
    return {
      store: store2,
      key: prefix
    };
  };
  const entries = prefix => (tx.fr(under(prefix)), freeze(list(prefix)));
  const atomic = verb => (key, operand, options) => tx.add(toWrite(placeOf(store2, key).key).en(operation(verb, operand, options)));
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
      draft.Le = !0;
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
    this.e = core, this.locks = locks, this.b = storeName, this.defaults = defaults, 
    this.g = guards, this.Os = /* @__PURE__ */ new Map, this.Pr = /* @__PURE__ */ new Map;
  }
  at(key) {
    return this.e.watch.ks(placeOf(this.b, key));
  }
  get(key) {
    const {O: running} = this.e.r;
    const value = running ? running.on(this.at(key)) : this.e.value(placeId(this.at(key)));
    return void 0 === value ? this.defaults?.[key] : value;
  }
  read(key) {
    return this.o(async () => {
      const at = placeOf(this.b, key);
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
    const {O: running} = this.e.r;
    const version = this.e.wt.get(this.b) ?? 0;
    if (!running && this.state?.version === version) return this.state.value;
    const state = {
      ...this.defaults
    };
    const items = this.list("");
    if (running) {
      for (const key of [ ...Object.keys(state), ...items.map(i => i.key) ]) this.$n(state, key, key);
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
    if (this.e.r.O) return this.list(prefix).map(item2 => this.$n(item2, "value", item2.key));
    const version = this.e.wt.get(this.b) ?? 0;
    const old = this.Os.get(prefix);
    if (old?.version === version) return old.items;
    const before2 = new Map(old?.items.map(i => [ i.key, i ]));
    const items = this.list(prefix).map(item2 => {
      const i = before2.get(item2.key);
      return i && i.value === item2.value && equal(i, item2) ? i : item2;
    });
    const same = old && items.length === old.items.length && items.every((item2, i) => item2 === old.items[i]);
    return this.Os.set(prefix, {
      version,
      items: same ? old.items : items
    }), same ? old.items : items;
  }
  list(prefix, withOwnWrites = !1) {
    const {e: core, b: store2} = this;
    core.watch.ks({
      store: store2,
      key: `${prefix}*`
    });
    const {entries, Hs: byAge} = core.t;
    const {O: running} = core.r;
    const start = placeId({
      store: store2,
      key: prefix
    });
    return [ .../* @__PURE__ */ new Set([ ...entries.keys(), ...running?.keys.keys() ?? [], ...core.u.keys() ]) ].filter(place => place.startsWith(start)).sort(byAge).map(place => {
      const key = place.slice(store2.length + 1);
      const entry = entries.get(place);
      const {by, at} = entry ?? {
        by: {
          kind: "peer",
          peer: core.self
        }
      };
      const draft = running ? running.keys.get(place) : core.r.cs(place);
      const expires_at = draft ? draft.dr(now() + core.s._e) : entry?.expires_at;
      const pending = withOwnWrites ? running?.rn({
        store: store2,
        key
      }) : running?.yt({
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
  $n(holder, field, key) {
    const {r: writer} = this.e;
    const tx = writer.O;
    const at = {
      store: this.b,
      key
    };
    const value = tx.yt(at);
    return Object.defineProperty(holder, field, {
      get: () => (writer.O === tx && tx.on(at), void 0 === value ? this.defaults?.[key] : freeze(value)),
      enumerable: !0,
      configurable: !0
    });
  }
  subscribe(key, listener) {
    const place = placeId(this.at(key));
    return this.qn(`key ${place}`, () => listener(this.get(key)));
  }
  subscribeAll(listener) {
    const stops = [ this.qn(`store ${this.b}`, listener), this.e.n(`metadata ${this.b}`, () => this.Os.size && listener()) ];
    return () => stops.forEach(stop => stop());
  }
  onTally(prefix, listener, options) {
    return watchTally(this.e, {
      store: this.b,
      prefix,
      by: options?.by
    }, listener);
  }
  qn(topic, listener) {
    let first = !0;
    const call = () => {
      first = !1, listener();
    };
    const stop = this.e.n(topic, call);
    return queueMicrotask(() => first && call()), () => {
      first = !1, stop();
    };
  }
  set(key, value, options = {}) {
    return this.o(async () => {
      const own = copy(value, key);
      checkOptions(options), options.absent && this.at(key);
      const taken = await this.C(key, tx => options.absent && tx.lr() || tx.set(own, options), options, !options.absent);
      if (taken) throw keyExists(key);
    });
  }
  delete(key, options) {
    return this.C(key, tx => tx.delete(), options, !0);
  }
  change(key, change, options) {
    return this.C(key, tx => {
      this.at(key);
      const before2 = tx.R();
      const old = tx.get();
      const returned = refusePromise(change(old));
      if (returned === DELETE) return tx.delete(!0);
      if (void 0 !== returned && (returned !== old || exactNumber(tx.entry, "value"))) {
        if (!equal(before2, tx.R())) throw badRequest(`the function has changed ${key} and returned another value; do one of them`);
        if (null != old && null !== returned && kind(old) !== kind(returned)) throw badRequest(`the function has returned a value of type ${kind(returned)} for ${key}, which is of type ${kind(old)}; use set`);
        tx.assign(returned, !0);
      }
    }, options);
  }
  add(key, by, options) {
    return this.Tt("add", key, by, options);
  }
  append(key, items, options) {
    return this.Tt("append", key, items, options);
  }
  remove(key, items, options) {
    return this.Tt("remove", key, items, options);
  }
  update(key, fields, options) {
    return this.Tt("update", key, fields, options);
  }
  Tt(verb, key, operand, options) {
    return this.o(async () => {
      const at = placeOf(this.b, key);
      const op = operation(verb, operand, options);
      const fence = this.B().get(placeId(at));
      const value = await this.e.r.call(tx => tx.add(tx.key(at, fence).en(op)), options, {
        g: this.g,
        ve: !0
      });
      return "add" === verb ? value ?? Number.NaN : void 0;
    });
  }
  C(key, run, options, isBlind) {
    return this.o(() => {
      const at = placeOf(this.b, key);
      const place = placeId(at);
      const fence = this.B().get(place);
      const traits = {
        g: this.g,
        yn: isBlind ? place : void 0
      };
      return this.e.r.call(tx => run(tx.key(at, fence)), options, traits);
    });
  }
  B() {
    const fences = new Map(this.e.B);
    for (const {at, fence, me: loss, xr: hasEnded} of this.g ?? []) {
      if (hasEnded) throw loss ?? new ConclaveError("stale_fence", `the lock of ${at.key} is no longer held`);
      fences.set(placeId(at), fence);
    }
    return fences;
  }
  o(make) {
    return Answer.of((resolve, reject) => {
      make().then(resolve, reject);
    }, e => this.e.m(e));
  }
  transact(change, options) {
    return this.o(() => {
      const fences = this.B();
      return this.e.r.call(tx => {
        const [state, more] = txArguments(this.e, tx, this.b, this.defaults ?? {}, fences, prefix => this.list(prefix, !0));
        const result = refusePromise(change(state, more));
        return isContainer(result) ? copy(result) : result;
      }, options, {
        g: this.g
      });
    });
  }
  claim(key) {
    if (this.g) throw badRequest("the handle of a lock has no claims; use the room");
    return getOrMake(this.Pr, key, () => new Claim(this.e, this.at(key), make => this.o(make)));
  }
  fenced(key, work, options = {}) {
    const {e: core, locks, b: storeName, defaults} = this;
    const run = (lock, guard) => {
      const guards = [ ...this.g ?? [], guard ];
      const store2 = new _Store(core, locks, storeName, defaults, guards);
      return work({
        ...lock,
        store: store2,
        storeNamed: name => name === storeName ? store2 : new _Store(core, locks, name, void 0, guards)
      });
    };
    return this.o(() => locks.En(this.An(key), run, options, !1));
  }
  lock(key, work, options = {}) {
    return this.o(() => this.locks.En(this.An(key), lock => work(lock), options, !0));
  }
  breakLock(key) {
    return this.o(async () => {
      if (this.g) throw badRequest("the handle of a lock cannot break locks; use the room");
      try {
        return await askAsWrite(this.e, {
          do: "release",
          ...placeOf(this.b, key),
          break: !0
        }), !0;
      } catch (e) {
        if ("not_holder" !== e.code) throw e;
        return !1;
      }
    });
  }
  An(key) {
    const at = this.at(key);
    const isHeld = this.g?.some(g => placeId(g.at) === placeId(at));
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

var matches = (patterns, name) => patterns?.some(p => p.endsWith("*") ? name.startsWith(p.slice(0, -1)) : p === name);

var Watch = class {
  constructor(options = {}) {
    this.be = copy(options, "watch");
    const {keys, stores, topics, messages, peers, locks, interval: interval2, ...unknown} = this.be;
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
    }), this.xs = patterns, this.xn = !!interval2, this.hello = {
      watch: patterns || topics ? filters : [ {} ],
      deltas: !0,
      kept: !0,
      kept_last: messages,
      interval_ms: interval2,
      peer_count: peers && !0,
      own_locks: locks && !0
    };
  }
  ks(at) {
    if (!this.xs || matches(this.xs[at.store], at.key)) return at;
    const option = "default" === at.store ? "keys" : `stores.${at.store}`;
    throw badRequest(`${JSON.stringify(at.key)} is not watched: add it to watch.${option}, or fetch a key with read`);
  }
  Ct(topic) {
    if (!matches(this.be.topics ?? [ "*" ], topic)) throw badRequest(`${JSON.stringify(topic)} is not watched: add it to watch.topics`);
  }
  Kn() {
    if (this.be.peers) throw badRequest("the other peers are not watched: remove watch.peers, or use peerCount");
  }
  jr() {
    this.Kn(), this.Ct("~presence");
  }
};

var Room = class extends Store {
  constructor(name, options) {
    const servers = serverList(options.servers ?? globalThis.location?.origin);
    const WebSocket = options.WebSocket ?? globalThis.WebSocket;
    if (!WebSocket) throw badRequest("WebSocket: there is none here; pass the class of the package ws");
    checkName(name), warnOfUnknown(options);
    const {ref, data, observe, profile, lasting, grace, linger, keep} = options;
    const lifetime = copy({
      lasting: lasting || void 0,
      grace_ms: grace,
      linger_ms: linger,
      keep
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
      Hn: name,
      servers,
      WebSocket,
      token: options.token,
      hello: () => ({
        ...self,
        ...lifetime,
        ...watch.hello
      }),
      Vs: token => {
        const saved = savedFor(token);
        return saved && !equal(saved.self, self) && core.a("self differs"), saved?.resume;
      }
    }, watch, at => "default" === at.store ? defaults[at.key] : void 0);
    super(core, new Locks(core), "default", defaults), this.name = name, this.stores = /* @__PURE__ */ new Map, 
    this._ = self, this.Ts = copy({
      name: options.name,
      ref,
      data
    }), this.Ps = new Presence(core), this.ready = new Promise((resolve, reject) => {
      core.n("complete", () => resolve(this)), core.n("status", (s, {error}) => "closed" === s && reject(error ?? roomLeft));
    }), this.ready.catch(() => {}), this.js = watchPage(name, core, self), core.n("self differs", () => this.Ln({
      name: "",
      data: null,
      ...this.Ts
    }).catch(() => {}));
  }
  get status() {
    return this.e.s.status;
  }
  get error() {
    return this.e.s.G;
  }
  get node() {
    return this.e.node;
  }
  get rev() {
    return this.e.gs ?? 0;
  }
  get time() {
    return Math.round(now() + this.e.s._e);
  }
  onStatus(listener) {
    return this.e.n("status", listener);
  }
  onError(listener) {
    return this.e.n("error", listener);
  }
  wake() {
    this.e.s.wake();
  }
  store(name) {
    return getOrMake(this.stores, name, () => new Store(this.e, this.locks, name));
  }
  get peers() {
    return this.In().peers;
  }
  get others() {
    return this.e.watch.Kn(), this.In().others;
  }
  get peerCount() {
    return this.e.peerCount ?? this.e.t.peers.size;
  }
  In() {
    const {kt: version, t: replica} = this.e;
    if (this.Ss?.version !== version) {
      const peers = [ ...replica.peers.values() ].sort((a, b) => a.joined_rev - b.joined_rev);
      this.Ss = {
        version,
        peers,
        others: peers.filter(p => this.e.wn(p))
      };
    }
    return this.Ss;
  }
  get self() {
    return this.e.t.peers.get(this.e.self);
  }
  onPeers(listener) {
    return this.e.n("peers", listener);
  }
  onLocks(listener) {
    return this.e.n("locks", listener);
  }
  get session() {
    return this.e.t.session;
  }
  allEntries() {
    const {entries, Hs: byAge} = this.e.t;
    return [ ...entries.keys() ].sort(byAge).map(place => entries.get(place));
  }
  onEvent(listener) {
    return this.e.n("event", listener);
  }
  onSnapshot(listener) {
    return this.e.n("snapshot", listener);
  }
  setSelf(self) {
    return this.o(() => this.Ln(self));
  }
  async Ln(self) {
    const own = copy(self, "self");
    Object.assign(this.Ts, own), await ask(this.e, {
      ...own,
      do: "set_self"
    }), Object.assign(this._, own);
  }
  auth(token) {
    return this.o(async () => {
      if ("string" != typeof token) throw badRequest("token: must be a string");
      const {role} = await ask(this.e, {
        do: "auth",
        token: token.trim()
      });
      const {Ce: tokens2} = this.e.s;
      return "string" == typeof tokens2.Xe && (tokens2.Xe = token), role;
    });
  }
  end() {
    return this.o(async () => {
      await askAsWrite(this.e, {
        do: "end"
      }).catch(e => {
        if ("session_ended" !== e.code) throw e;
      }), this.e.self && this.e.s.close(sessionEnded);
    });
  }
  removePeer(peer, options = {}) {
    return this.o(() => askAsWrite(this.e, {
      bar: !0,
      ...options,
      do: "remove_peer",
      peer
    }));
  }
  setRole(peer, role) {
    return this.o(() => askAsWrite(this.e, {
      do: "set_role",
      peer,
      role
    }));
  }
  send(topic, data, options = {}) {
    const {to, echo, ephemeral, ...rest} = options;
    return this.o(async () => {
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
      ephemeral ? this.e.s.Nt({
        ...op,
        ephemeral
      }) : await this.e.r.call(tx => tx.add(op), rest);
    });
  }
  onMessage(topic, listener) {
    return this.e.watch.Ct(topic), this.e.n(`message ${topic}`, listener);
  }
  messages(topic) {
    return this.e.watch.Ct(topic), this.e.t.ht(topic);
  }
  keptTopics() {
    return [ ...this.e.t.W ].filter(([, list]) => list.length).map(([topic]) => topic);
  }
  hasOlder(topic) {
    return this.e.t.X.has(topic);
  }
  loadOlder(topic, limit) {
    return this.o(() => loadOlder(this.e, topic, limit));
  }
  onMessages(topic, listener) {
    const {e: core} = this;
    core.watch.Ct(topic);
    const stops = [ `kept ${topic}`, "snapshot", "session" ].map(event => core.n(event, listener));
    return this.ready.then(() => core.V.includes("kept_messages") || core.m(core.Pt("kept_messages")), () => {}), 
    () => stops.forEach(stop => stop());
  }
  deleteMessage(topic, id, options) {
    return this.o(async () => {
      const op = copy({
        do: "delete_message",
        topic,
        message: id
      });
      await this.e.r.call(tx => tx.add(op), options).catch(e => {
        throw this.e.St(e, "kept_messages");
      });
    });
  }
  setPresence(value) {
    this.Ps.set(value);
  }
  get presence() {
    return this.e.watch.jr(), this.Ps.others;
  }
  onPresence(listener) {
    return this.e.n("presence", listener);
  }
  giveUp() {
    const {s: connection} = this.e;
    connection.close(connection.G ?? unreachable(connection.options.servers)), this.js();
  }
  async leave() {
    this.e.r.E = roomLeft, await this.e.On(this.e.r.vr()), this.e.f.end(!0), this.js(), 
    await this.e.s.leave();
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
