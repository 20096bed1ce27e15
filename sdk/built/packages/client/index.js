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
      Oe: {
        signal: stop.signal,
        error
      }
    });
  } finally {
    clearTimeout(timer);
  }
}

async function askInOrder(core, body) {
  return checkOptions(body), await core.n.call(() => {}), ask(core, body);
}

async function askAsWrite(core, body) {
  let response;
  checkOptions(body), await core.n.call(() => {}, {}, {
    Rs: () => (response = ask(core, body)).catch(() => {})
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
    this.Ue = watched, this.Rt = 0, this.Mt = 0, this.K = 1 / 0, this.ne = 1 / 0, this.xe = -1 / 0, 
    this.Ms = 0, this.$s = -1 / 0;
  }
  get At() {
    return now() - this.Mt < 1.25 * this.Rt;
  }
  get As() {
    return now() < this.$s + 6e4 ? this.Ms : 0;
  }
  get qt() {
    return Math.min(3e3, Math.max(400, 4 * this.Ue.I()) * 2 ** this.As);
  }
  Kt(pingEvery) {
    this.Rt = pingEvery, this.xe = 1 / 0, this.qs();
  }
  It() {
    this.Ks(), this.xe = -1 / 0, clearTimeout(this.p);
  }
  Ks() {
    this.Mt = now(), this.K = this.ne = 1 / 0, this.$t?.(), this.$t = void 0;
  }
  qs() {
    this.He(now() + this.qt);
  }
  Se(timeout2) {
    const leavesAt = now() + this.Ue.Lt();
    this.K === 1 / 0 && (this.ne = leavesAt + this.qt, this.Ue.Vn()), this.K = Math.min(this.K, leavesAt + timeout2), 
    this.He(Math.min(this.ne, this.K));
  }
  Bn() {
    this.Ms = this.As + 1, this.$s = now();
  }
  He(time) {
    time >= this.xe || (clearTimeout(this.p), this.xe = time, this.p = setTimeout(() => this.S(), Math.ceil(time - now())));
  }
  S() {
    const {Mt: heardAt, Ue: watched} = this;
    const time = now();
    if (this.xe = 1 / 0, time >= this.K) return watched.zn();
    if (time >= this.ne && (this.ne = 1 / 0, this.$t = watched.Jn()), this.K < 1 / 0) return this.He(Math.min(this.ne, this.K));
    const pingAt = Math.min(Math.max(heardAt, watched.Wt()) + this.qt, heardAt + this.Rt + 1e3);
    time >= pingAt ? this.Se(5e3) : this.He(pingAt);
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
      Ft: answers,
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
    Ft: answer.status < 500,
    error
  };
}

var Requests = class {
  constructor(line) {
    this.T = line, this.Nt = 0, this.Ge = 8, this.P = /* @__PURE__ */ new Set;
  }
  Dt() {
    return ++this.Nt;
  }
  add(body, options = {}) {
    return new Promise((resolve, reject) => {
      const r = {
        ...options,
        U: body,
        w: 0,
        resolve,
        reject
      };
      const {Oe: stop} = options;
      this.P.add(r), this.T.Xe() && this.Pe(r), stop?.signal.addEventListener("abort", () => {
        this.P.delete(r) && (reject(stop.error), r.o && "acquire" === body.do && this.add({
          do: "cancel",
          request: r.o.id
        }, {
          Is: !0
        }).catch(() => {}));
      }, {
        once: !0
      });
    });
  }
  Vt(body) {
    this.T.Xe() && this.C(stringify({
      id: this.Dt(),
      ...body
    }), e => this.T.m(e));
  }
  Un() {
    this.Qe = void 0, this.Ge = 8;
    const order = r => r.o?.id ?? this.Nt + 1;
    for (const r of [ ...this.P ].sort((a, b) => order(a) - order(b))) this.Pe(r);
  }
  Pe(r) {
    if (r.o) r.o.repeats++; else {
      const id = this.Dt();
      r.o = {
        id,
        text: stringify({
          id,
          ...r.U
        }),
        repeats: 0
      }, r.Hn?.(id);
    }
    r.w = now(), this.C(r.o.text, e => this.P.delete(r) && r.reject(e));
  }
  C(text, refuse) {
    byteLength(text) > 2 << 20 ? refuse(new ConclaveError("limit_exceeded", "a request can have at most 2 MiB")) : this.T.send(text);
  }
  Gn(frame) {
    const r = [ ...this.P ].find(r2 => r2.o?.id === frame.id);
    if (r) if (frame.waiting) r.w = 1 / 0, r.waiting?.(); else if (frame.error) {
      const e = fromWire(frame.error);
      if (this.je(r, e), "unavailable" !== e.code || r.once || !this.T.Xe()) return;
      this.Qe ?? (this.Qe = this.Nt), frame.id > this.Qe && this.T.Ls(e, 0);
    } else r.once || (this.Qe = void 0), "txn" === r.U.do && (this.Ge = Math.min(512, Math.max(8, r.o.text.length / (now() - r.w + 1)))), 
    this.P.delete(r), r.resolve(frame.ok); else frame.error && /^(bad|limit|forb)/.test(frame.error.code) && this.T.m(fromWire(frame.error));
  }
  je(r, e) {
    const {repeats} = r.o;
    const wait = Number(e.details.retry_after_ms ?? 0);
    const undecided = "safe" === e.retry ? repeats > 0 : "unknown" === e.retry && "unknown_outcome" === e.code;
    if (undecided && !r.once) return this.T.Ls(e, wait + Math.random() * Math.min(2e3, 50 * 2 ** repeats));
    if ("safe" === e.retry && !r.once && "txn" !== r.U.do) {
      r.o = void 0, r.w = 1 / 0;
      const again = () => this.T.Xe() && this.P.has(r) && !r.o && this.Pe(r);
      return this.T.Te(again, (50 + wait) * (1 + Math.random()));
    }
    this.P.delete(r);
    const isShutOut = "forbidden" === e.code && ("join" === e.details.action || "barred" === e.details.reason);
    repeats && "txn" === r.U.do ? "bad_request" === e.code ? r.reject(new ConclaveError("unknown_outcome", e.message, "unknown", e.details)) : r.reject(isShutOut ? mayBeApplied(e) : e) : r.reject(e);
  }
  Wt() {
    return [ ...this.P ].reduce((oldest, r) => Math.min(oldest, r.w), 1 / 0);
  }
  Bt() {
    return 2e3 * this.Ge;
  }
  Lt() {
    const length = [ ...this.P ].reduce((sum, r) => sum + (r.o && r.w < 1 / 0 ? r.o.text.length : 0), 0);
    return Math.min(3e4, Math.floor(length / Math.max(8, this.Ge / 2)));
  }
  y(which, e) {
    for (const r of this.P) which(r) && this.P.delete(r) && r.reject(e);
  }
};

var mayBeApplied = e => new ConclaveError(e.code, e.message, "unknown", e.details);

var failed = why => new ConclaveError("unauthenticated", `the app's token function has failed: ${why}`, "safe");

var Tokens = class {
  constructor(source) {
    this.Ye = source, this.Ce = !0, this.zt = !1, this.Ws = !1;
  }
  async get(resumes) {
    const {Ye: source} = this;
    let token = source;
    if ("function" == typeof source) {
      if (resumes && !this.Ce) return;
      try {
        token = await (this.H = Promise.race(this.H ? [ this.H, source() ] : [ source() ]));
      } catch (e) {
        throw failed(e);
      } finally {
        this.H = void 0;
      }
      if (this.Ws || (this.Ws = null != token), "object" == typeof token || "string" == typeof token && token.length > 3e4) return;
    }
    if (null != token && "string" != typeof token) throw badRequest("token: must be a string");
    return token?.trim();
  }
  Qn() {
    this.Ce = this.zt = !1;
  }
  je(e) {
    return "function" != typeof this.Ye ? e : this.Ce && this.Ws && /^(missing|malformed)$/.test(String(e.details.reason)) ? Object.assign(failed(`its result is not a token (${e.message})`), {
      details: e.details
    }) : this.zt ? e : (this.zt = this.Ce, void (this.Ce = !0));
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
    this.options = options, this.W = handler, this.status = "connecting", this.client = randomId(), 
    this._e = 0, this.re = Date.now() - now(), this.I = 1 / 0, this.oe = 0, this.et = 0, 
    this.Fs = !0, this.Ns = now(), this.Jt = /* @__PURE__ */ new Set, this.st = !1, 
    this.rr = () => {
      "connected" === this.status && this.Re(1006, "the browser is offline");
    }, this.wake = () => {
      const {status} = this;
      "connected" === status ? this.L.Se(2e3) : ("reconnecting" === status ? this.G || this.Ze : "connecting" !== status || !this.ir) || this.Ht();
    }, this.Ee = new Tokens(options.token), this.k = new Requests({
      Xe: () => "connected" === this.status,
      send: text => this.send(text),
      Ls: (e, pause) => this.st || this.retry(e, pause),
      Te: (f, ms) => this.Te(f, ms),
      m: e => handler.m(e)
    }), this.L = new Liveness({
      I: () => this.I,
      Wt: () => this.k.Wt(),
      Lt: () => this.k.Lt(),
      Vn: () => this.Vs(0),
      Jn: () => this.race(this.ie + 1, socket => this.Xn(socket)),
      zn: () => this.Re()
    }), this.ie = Math.floor(Math.random() * options.servers.length), this.Ds = setInterval(() => this.S(), 1e3), 
    queueMicrotask(() => {
      this.nt();
    });
  }
  request(body, options = {}) {
    return "closed" === this.status || options.once && "connected" !== this.status ? Promise.reject(this.Q ?? roomLeft) : this.k.add(body, options);
  }
  Vt(body) {
    this.k.Vt(body);
  }
  get At() {
    return "connected" === this.status && this.L.At;
  }
  send(text) {
    const {G: socket} = this;
    this.L.qs();
    try {
      socket?.send(text);
    } catch {
      queueMicrotask(() => this.G === socket && this.Re());
    }
  }
  Bs(server) {
    const {Yn: room, servers} = this.options;
    return `${servers[server % servers.length]}/v1/rooms/${encodeURIComponent(room)}/socket`;
  }
  async nt(opened) {
    if ("closed" === this.status) return;
    const {options} = this;
    const {servers} = options;
    opened ? this.zs(opened) : this.ie++;
    const url = this.Bs(this.ie);
    this.a = new AbortController;
    const {signal} = this.a;
    let found = {
      Ft: !0,
      error: unreachable(servers)
    };
    if (this.et >= 3) {
      const stop = new AbortController;
      if (signal.addEventListener("abort", () => stop.abort()), this.after(1e4, () => stop.abort()), 
      found = await probe(url, servers, stop.signal), signal.aborted) return;
      if ("never" === found.error.retry && "connecting" === this.status) return this.close(found.error);
    }
    const tries = ++this.et;
    if (!found.Ft && this.Fs && 7 !== tries && tries % 16) return this.retry(found.error);
    let token;
    const failed2 = e => (this.et--, "safe" === e.retry ? this.retry(e) : this.close(e));
    this.after(1e4, () => failed2(unavailable("the app's token function has not returned")));
    try {
      token = await this.Ee.get(!!this.resume?.key);
    } catch (e) {
      return signal.aborted || failed2(e);
    }
    if (signal.aborted) return;
    if (this.resume ?? (this.resume = options.Js?.(token)), options.Js = void 0, opened) return this.Us(token);
    this.after(1e4, () => this.retry(found.error));
    const endRace = this.race(this.ie, socket => {
      this.zs(socket), this.Us(token);
    }, e => e ? this.close(badRequest(`cannot connect to ${url}: ${e}`)) : this.retry(found.error));
    signal.aborted || (this.Ze = endRace);
  }
  race(first, won, failed2 = _ => {}) {
    const {servers, WebSocket} = this.options;
    return race(servers.length, index => new WebSocket(this.Bs(first + index).replace(/^http/, "ws")), (socket, index) => {
      this.ie = first + index, won(socket);
    }, failed2, globalThis.location && this.oe % 2 == 0 ? (index, signal) => fetch(`${servers[(first + index) % servers.length]}/v1`, {
      signal,
      cache: "no-store"
    }) : void 0);
  }
  Xn(socket) {
    if (this.st) return socket.close(4e3);
    this.L.Bn(), this.y(), this.nt(socket), this.Hs(unavailable("the server has stopped responding"));
  }
  Us(token) {
    const {options, client, resume} = this;
    this.after(this.oe ? 1e4 : 5e3, () => this.Re()), this.et = 0, this.hello ?? (this.hello = {
      id: this.k.Dt(),
      ...resume && {
        resume: {
          ...resume,
          rev: this.W.rev()
        }
      }
    }), this._e = now(), this.send(JSON.stringify({
      do: "hello",
      v: 1,
      agent: "js/0.8.0",
      client,
      ...options.hello(),
      ...this.hello,
      token
    }));
  }
  zs(socket) {
    this.G = socket;
    const isCurrent = () => this.G === socket;
    socket.onmessage = e => {
      if (isCurrent()) {
        this.W.Ut(), this.L.Ks();
        try {
          const frame = parse(String(e.data));
          void 0 === frame.id ? this.W.Zn(frame) : frame.id === this.hello?.id ? this.er(frame) : this.k.Gn(frame);
        } catch (e2) {
          this.retry(unavailable(`the server has sent something that is not a frame of Conclave: ${e2}`));
        }
      }
    }, socket.onclose = e => isCurrent() && this.Re(e.code, e.reason);
  }
  after(ms, f) {
    clearTimeout(this.tt), this.tt = setTimeout(f, ms);
  }
  er(frame) {
    if (clearTimeout(this.tt), frame.error) return this.tr(fromWire(frame.error));
    this.hello = void 0, this.Ee.Qn();
    const ok = frame.ok;
    const anew = !ok.peer_resumed;
    anew && "connecting" !== this.status && this.k.y(r => r.Is, new ConclaveError("lock_timeout", "this peer was away for too long"));
    const asPeer = ok.peer && {
      peer: ok.peer,
      key: ok.resume_key ?? this.resume?.key
    };
    this.resume = ok.session ? {
      session: ok.session,
      ...asPeer
    } : void 0, this.L.Kt(ok.ping_ms ?? 2e4), this.oe = 0, this.Q = void 0, this.status = "connected", 
    this.k.Un(), this.Gs(ok.now, this._e, 5), this.W.sr(ok, anew), this.W.status("connected");
  }
  Gs(time, sentAt, more) {
    if (!time) return;
    const took = now() - sentAt;
    const most = Date.parse(time) - sentAt;
    (most - took > this.re || most < this.re || took < this.I) && (this.I = took, this.re = most - took / 2), 
    more && this.I > 250 && this.Vs(more - 1);
  }
  Vs(more) {
    const sentAt = now();
    this.request({
      do: "ping"
    }, {
      once: !0
    }).then(ok => this.Gs(ok.now, sentAt, more), () => {});
  }
  tr(e) {
    const {resume} = this.hello;
    if ("never" === e.retry && "unauthenticated" !== e.code && (this.hello = void 0), 
    resume && ("session_ended" === e.code || "forbidden" === e.code && "barred" !== e.details.reason)) return this.resume = void 0, 
    this.k.y(() => !0, sessionEnded), this.W.nr(sessionEnded), this.Ht();
    const error = "unauthenticated" === e.code ? this.Ee.je(e) : e;
    if (!error) return this.Ht();
    const mayBeBack = "call" === e.details.action && !resume && this.oe < 7;
    return "never" !== error.retry || mayBeBack ? this.retry(error) : this.close(error);
  }
  Re(code = 1006, reason = "") {
    if ("closed" !== this.status && !this.st) return 4105 === code && this.resume ? (this.resume = {
      session: this.resume.session
    }, this.retry(new ConclaveError("conflict", "another page has gone on as this peer"))) : code >= 4100 && code < 4200 ? this.close(new ConclaveError(closeCodes[code] ?? "unavailable", reason || `the server closed the connection with ${code}`)) : void this.retry(unavailable(reason || "the servers could not be reached"));
  }
  retry(e, atLeast = 0) {
    if (this.y(), "closed" === this.status) return;
    const pause = this.oe++ ? Math.min(3300, 50 * 2 ** this.oe) * (.5 + Math.random()) : 50 * Math.random();
    this.after(Math.max(pause, atLeast), () => {
      this.nt();
    }), this.Hs(e);
  }
  Hs(e) {
    const isNew = "connected" === this.status || "connecting" === this.status && e.message !== this.Q?.message;
    this.Q = e, "connected" === this.status && (this.status = "reconnecting"), this.k.y(r => r.once, unavailable(e.message)), 
    isNew && this.W.status(this.status, e);
  }
  y(code = 4e3) {
    const {G: socket} = this;
    this.G = void 0, this.L.It(), this.Ze?.(), this.Ze = void 0, this.a?.abort(), clearTimeout(this.tt), 
    socket?.close(code);
  }
  Ht() {
    this.y(), this.nt();
  }
  get ir() {
    return !!this.a?.signal.aborted;
  }
  S() {
    const time = now();
    const slept2 = time > this.Ns + 3e3;
    this.Ns = time, slept2 && "connected" === this.status && this.wake();
  }
  Te(f, ms) {
    const timer = setTimeout(() => {
      this.Jt.delete(timer), f();
    }, ms);
    this.Jt.add(timer);
  }
  async leave() {
    if (this.st = !0, "connected" === this.status) {
      const left = this.request({
        do: "leave"
      }).catch(() => {});
      await Promise.race([ left, new Promise(done => this.Te(done, 1e3)) ]);
    }
    this.close();
  }
  close(error) {
    "closed" !== this.status && (this.status = "closed", clearInterval(this.Ds), this.Jt.forEach(clearTimeout), 
    this.y(1e3), this.Q = error, this.k.y(() => !0, error ?? roomLeft), this.W.status("closed", error));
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
    this.Me = /* @__PURE__ */ new Map;
  }
  r(topic, f) {
    const set = getOrMake(this.Me, topic, () => /* @__PURE__ */ new Set);
    return set.add(f), () => {
      set.delete(f), set.size || this.Me.get(topic) !== set || this.Me.delete(topic);
    };
  }
  h(topic, ...args) {
    for (const f of [ ...this.Me.get(topic) ?? [] ]) try {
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
    this.s = connection, this.j = changed, this.hr = isDetached, this.ae = !1, this.grace = 15e3, 
    this.until = 0, this.rt = -1 / 0, this.$e = -1 / 0, this.X = 1 / 0, this.F = /* @__PURE__ */ new Map, 
    this.E = !1;
  }
  get it() {
    return this.grace < 1e3 ? 3e3 : .9 * this.grace;
  }
  get Ae() {
    return this.ae || now() >= this.until && !this.or;
  }
  get or() {
    return this.$e <= this.rt && this.s.At;
  }
  ar(sentAt) {
    return now() - sentAt < this.it / 2;
  }
  get Gt() {
    return this.it / 3;
  }
  ot(name, probe2) {
    this.F.size || (this.$e = Math.max(this.$e, this.rt)), this.F.set(name, probe2), 
    this.S();
  }
  y(name) {
    this.F.delete(name) && this.S();
  }
  ht(sentAt) {
    this.E || sentAt <= this.rt || this.hr() || (this.rt = sentAt, this.until = Math.max(this.until, sentAt + this.it), 
    this.Qt(this.ae && now() >= this.until), this.S());
  }
  Kt(helloSentAt, grace = this.grace) {
    this.grace = grace, this.ae && this.F.size || this.ht(helloSentAt), this.Qs(), this.S();
  }
  It() {
    this.until = Math.min(this.until, now() + this.grace), this.S();
  }
  end(forGood = !1) {
    this.E || (this.E = forGood), this.until = 0, this.Qt(!0), this.S();
  }
  Ut() {
    now() >= this.X && this.S();
  }
  S() {
    if (clearTimeout(this.p), this.X = 1 / 0, this.E || !this.F.size) return;
    const time = now();
    this.Ae ? this.Qt(!0) : time >= this.until && (this.until = time + Math.min(2e3, this.it));
    const askAt = () => this.$e + this.Gt;
    time >= askAt() && this.Qs(), this.X = Math.min(this.ae ? 1 / 0 : this.until, askAt() > time ? askAt() : 1 / 0);
    for (const probe2 of [ ...this.F.values() ]) {
      const left = probe2.qe?.() ?? 1 / 0;
      left > 0 ? this.X = Math.min(this.X, time + left) : (probe2.qe = void 0, this.j());
    }
    clearTimeout(this.p), this.X < 1 / 0 && !this.E && (this.p = setTimeout(() => this.S(), this.X - time));
  }
  Qs() {
    if ("connected" !== this.s.status || !this.F.size) return;
    const sentAt = this.$e = now();
    for (const probe2 of this.F.values()) this.Se(probe2.U, {
      once: !0
    }).then(valid => {
      valid || probe2.cr?.(), this.ht(sentAt);
    }, () => {});
  }
  async Se(body, options, unreadable) {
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
  Qt(lapsed) {
    lapsed !== this.ae && (this.ae = lapsed, this.j());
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
    this.locks = /* @__PURE__ */ new Map, this.N = /* @__PURE__ */ new Map, this.Y = /* @__PURE__ */ new Map, 
    this.Xs = (a, b) => {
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
    for (const m of page.messages ?? []) getOrMake(this.N, m.topic, () => []).push(keptMessage(m));
    for (const l of page.locks) this.locks.set(`${l.store}\0${l.key}`, {
      holders: l.holders,
      waiting: l.queue.length,
      next: l.queue.slice(0, 10).map(w => w.owner)
    });
  }
  lr(last2) {
    for (const [topic, list] of this.N) list.length === last2 && this.Y.set(topic, {
      before: list[0].id
    });
  }
  Xt(e) {
    const at = "key" in e ? `${e.store}\0${e.key}` : "";
    switch (e.type) {
     case "put":
      return this.dr(at, e);

     case "message":
      return void (e.id && this.N.set(e.topic, [ ...this.ct(e.topic), keptMessage(e) ]));

     case "message_deleted":
      return this.Y.get(e.topic)?.Yt?.add(e.id), void this.N.set(e.topic, this.ct(e.topic).filter(m => m.id !== e.id));

     case "delete":
      return void this.entries.delete(at);

     case "lock":
      return this.ur(at, e);

     case "session":
      return this.N.clear(), this.Y.clear(), void (this.session = "started" === e.state ? e.session : null);

     case "peer":
      "left" === e.state ? this.peers.delete(e.peer.peer) : this.peers.set(e.peer.peer, e.peer);
    }
  }
  dr(at, e) {
    e.delta && (e.value = patched(this.entries.get(at).value, e.delta), delete e.delta), 
    this.entries.set(at, e);
  }
  ct(topic) {
    return this.N.get(topic) ?? none;
  }
  ur(at, e) {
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
    this._ = own, this.name = name, this.value = copy(own, name), this.A = copy(own, name);
  }
  q() {
    const own = copy(this._, this.name);
    const changed = !equal(own, this.A);
    if (changed && !equal(this.value, this.A)) throw badRequest(`${this.name} was changed both in the draft and outside`);
    this.value = changed ? own : copy(this.value, this.name), this._ = this.A = 0;
  }
};

var inexactError = () => badRequest("a number with more digits than JavaScript can hold cannot be changed or copied");

function checkRead(holder, member) {
  if (isRounded(holder, member, unsafe)) throw inexactError();
}

var Draft = class _Draft {
  constructor(base, beforeWrite) {
    this.c = base, this.ts = beforeWrite, this.i = /* @__PURE__ */ new Map, this.read = /* @__PURE__ */ new Set, 
    this.Zt = /* @__PURE__ */ new Set, this.ce = /* @__PURE__ */ new Map, this.es = /* @__PURE__ */ new Map, 
    this.Ys = !1;
  }
  get proxy() {
    if (this.he) return this.he.proxy;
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
    return this.he = lent, proxy;
  }
  get(k, onlyOwn) {
    if (this.i.has(k)) return this.i.get(k)?.value;
    if (!has(this.c, k)) return this.Zt.add(k), onlyOwn ? void 0 : Object.prototype[k];
    const v = this.c[k];
    return isObject(v) ? getOrMake(this.ce, k, () => new _Draft(v, this.ts)).proxy : (checkRead(this.c, k), 
    this.read.add(k), Array.isArray(v) ? getOrMake(this.es, k, () => new Assigned(v, k)).value : v);
  }
  set(k, v) {
    if ("symbol" == typeof k) throw badRequest("a key cannot be a symbol");
    return void 0 === v ? this.delete(k) : (this.ts?.(), this.i.set(k, new Assigned(v, k)), 
    !0);
  }
  delete(k) {
    return "symbol" == typeof k || (this.ts?.(), has(this.c, k) ? this.i.set(k, void 0) : (this.i.delete(k), 
    this.Zt.add(k))), !0;
  }
  keys() {
    this.Ys = !0;
    const all = /* @__PURE__ */ new Set([ ...Object.keys(this.c), ...this.i.keys() ]);
    return [ ...all ].filter(k => !this.i.has(k) || this.i.get(k));
  }
  ss() {
    const all = new Map([ ...this.i ].map(([k, v]) => [ k, v?.value ]));
    for (const [k, {value}] of this.es) all.has(k) || equal(value, this.c[k]) || all.set(k, value);
    return all;
  }
  q() {
    for (const part of [ this.ce, this.es, this.i ]) part.forEach(v => v?.q());
    this.he && (this.he.draft = new _Draft(this.value())), this.he = void 0;
  }
  get j() {
    return this.ss().size > 0 || [ ...this.ce ].some(([k, d]) => !this.i.has(k) && d.j);
  }
  value() {
    if (!this.j) return this.c;
    const result = {
      ...this.c
    };
    for (const [k, d] of this.ce) put(result, k, d.value());
    for (const [k, v] of this.ss()) void 0 === v ? delete result[k] : put(result, k, copy(v));
    return result;
  }
  Zs(patch, path, tested = !1, isReplaced = !1) {
    const test = (path2, value) => {
      tested || (isInexact(value) ? patch.Ke = !0 : patch.tests.push({
        op: "test",
        path: path2,
        value
      }));
    };
    const changes = isReplaced ? [] : [ ...this.ss() ];
    const used = [ ...this.read, ...this.ce.keys(), ...changes.map(([k]) => k) ];
    const missing = [ ...this.Zt ];
    !missing.length && used.every(k => /^(\d+|-)$/.test(k)) && missing.push(""), (this.Ys || missing.length > patch.en || missing.some(k => has(this.c, k))) && (path ? test(path, this.c) : patch.Ke = !0, 
    tested = !0);
    for (const k of tested ? [] : missing) patch.en--, patch.tests.push({
      op: "absent",
      path: pointer(path, k)
    });
    for (const k of this.read) test(pointer(path, k), unround(this.c, k));
    for (const [k, d] of this.ce) d.Zs(patch, pointer(path, k), tested, isReplaced || this.i.has(k));
    for (const [k, value] of changes) patch.tn.push({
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
    this.d = place, this.entry = entry, this.pt = fallback, this.options = {}, this.read = !1, 
    this.Ie = !1, this.lt = !1, this.le = [], this.ns = 0, this.dt = !1, this.ft = !1;
  }
  get rs() {
    return this.entry ? this.entry.value : this.pt;
  }
  nn(own) {
    const op = {
      initial: initialFor(own, this.pt),
      ...own,
      ...this.d,
      fence: this.fence
    };
    return "remove" === own.do && checkRemoval(own, this.rs), 1 === this.le.push(op) && (this.sn = this.is()), 
    this.ns++, op;
  }
  get fr() {
    return this.ns && this.ns * byteLength(JSON.stringify([ this.R() ]));
  }
  os() {
    if (this.le.length) throw badRequest(`${this.d.key} cannot be used after an atomic operation on it`);
  }
  D() {
    if (this.os(), !this.de) return;
    const {value} = this.de;
    this.de = void 0, this.ft = !0, void 0 !== value && this.assign(value);
  }
  get() {
    this.D(), "deleted" === this.i && "deleted" === this.ut && void 0 !== this.pt && (this.i = this.ut = this.entry = this.draft = void 0, 
    this.ft = !0);
    const {entry, rs: old} = this;
    if (this.read || (this.read = "deleted" === this.i && void 0 !== this.pt), !this.i) {
      const beforeWrite = () => {
        refuseLate(), this.os();
      };
      if (entry && isObject(old)) return (this.draft ?? (this.draft = new Draft(old, beforeWrite))).proxy;
      this.read = !0, entry && checkRead(entry, "value"), void 0 !== old && (this.value ?? (this.value = new Assigned(old, this.d.key)));
    }
    return this.value?.value;
  }
  pr() {
    return this.D(), this.entry && !this.i && (this.lt = !0), this.exists;
  }
  set(value, options) {
    if (this.D(), options.absent) {
      if (this.exists) throw keyExists(this.d.key);
      this.read = !0;
    }
    this.i = "set", this.value = new Assigned(value, this.d.key), this.options = options;
  }
  assign(value, dependOnAll = !1) {
    this.D(), this.read || (this.read = dependOnAll), "set" !== this.i && (this.i = this.entry && "deleted" !== this.i ? "changed" : "set"), 
    this.value = new Assigned(value, this.d.key);
  }
  delete(dependOnAll = !1) {
    this.D(), this.read || (this.read = dependOnAll), this.i = "deleted", this.value = void 0, 
    this.options = {};
  }
  q(hasOperations) {
    this.ft || (this.ft = hasOperations && !this.entry && "set" === this.ut), this.ut = this.i, 
    this.le.length && !equal(this.sn, this.is()) && this.os(), this.draft?.q(), this.value?.q(), 
    this.le.length && (this.de = {
      value: this.R()
    }), this.le = [];
  }
  get exists() {
    return void 0 !== this.R();
  }
  expiry(time) {
    const {ttl} = this.options;
    return "set" !== this.i ? this.entry?.expires_at : ttl ? new Date(time + ttl).toJSON() : void 0;
  }
  get mr() {
    if ("set" === this.i) return this.options.ttl ?? this.options.ttl_ms ?? 1 / 0;
  }
  as(peer, self = peer) {
    this.D(), this.read = !0;
    const bound = "set" === this.i ? this.options.bind : this.entry?.bound_to;
    return !!peer && this.exists && peer === (!0 === bound ? self : bound);
  }
  get rn() {
    return !this.i && (this.draft ? this.draft.j : !!this.value && !equal(this.value.value, this.rs));
  }
  R() {
    let value = this.de ? this.de.value : this.is();
    for (const op of this.le) {
      const next = predict(op, void 0 === value ? op.initial : value);
      void 0 !== next ? value = next : this.dt || (this.dt = "remove" !== op.do);
    }
    return value;
  }
  is() {
    if (this.draft && !this.i) return this.draft.value();
    const value = this.i || this.rn ? this.value?.value : this.entry?.value;
    return value && copy(value);
  }
  hs(ifs, then, peeks, absentLeft) {
    const {entry, draft, options, fence, i: written, rn: changedInPlace} = this;
    const value = this.value?.value;
    const unchanged = entry ? entry.rev ? {
      rev: entry.rev
    } : {
      value: entry.value
    } : {
      absent: !0
    };
    const dependsOnRevision = this.read || this.Ie || !(!written || !draft);
    const patch = {
      tests: [],
      tn: [],
      Ke: dependsOnRevision,
      en: absentLeft
    };
    if (draft?.Zs(patch, "", patch.Ke), !written && !changedInPlace) {
      const {tests} = patch;
      const fits = tests.length && JSON.stringify([ ifs, tests ]).length < 40 * absentLeft;
      return void (fits && !patch.Ke ? ifs.push({
        ...this.d,
        tests
      }) : this.read || draft ? ifs.push({
        ...this.d,
        ...unchanged
      }) : this.lt && !this.Ie ? ifs.push({
        ...this.d,
        exists: !0
      }) : this.Ie && (this.lt ? ifs : peeks).push({
        ...this.d,
        ...unchanged
      }));
    }
    this.lt && ifs.push({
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
      ops: [ ...patch.tests, ...patch.tn ],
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
    this.c = base, this.keys = /* @__PURE__ */ new Map, this.V = /* @__PURE__ */ new Set, 
    this.Z = [], this.mt = /* @__PURE__ */ new Map, this.yt = /* @__PURE__ */ new Map, 
    this.A = /* @__PURE__ */ new Map, this.yr = /* @__PURE__ */ new Map, this.on = !1, 
    this.an = 0;
  }
  key(at, fence) {
    const id = placeId(at);
    this.V.has(id) || this.A.set(id, this.gt(at)), this.V.add(id);
    const k = getOrMake(this.keys, id, () => new KeyDraft(at, this.c.M(at), this.c.cs(at)));
    return k.fence = fence ?? k.fence, k;
  }
  gt(at) {
    const id = placeId(at);
    return this.V.has(id) ? this.A.get(id) : this.hn(at);
  }
  hn(at) {
    const key = this.keys.get(placeId(at));
    return key ? key.R() : this.c.M(at)?.value;
  }
  cn(at) {
    const key = this.key(at);
    return key.D(), key.Ie = !0, freeze(this.gt(at));
  }
  gr(at) {
    for (const [id, k] of this.keys) id.startsWith(placeId(at)) && k.D();
    const entries = this.c.vt(at);
    const max_rev = entries.reduce((max, e) => Math.max(max, e.rev), 0);
    this.mt.set(placeId(at), {
      store: at.store,
      prefix: at.key,
      count: entries.length,
      max_rev
    });
  }
  clear(at, held) {
    const {store: store2, key: prefix} = at;
    const start = placeId(at);
    for (const {key} of this.c.vt(at)) this.key({
      store: store2,
      key
    });
    for (const [id, k] of this.keys) id.startsWith(start) && this.key(k.d).delete();
    const fences = [ ...held ].filter(([id]) => id.startsWith(start)).map(([id, n]) => [ id.slice(store2.length + 1), n ]);
    this.yt.set(start, {
      do: "delete",
      store: store2,
      prefix,
      fences: fences[0] && Object.fromEntries(fences)
    });
  }
  ee(call) {
    this.V.clear(), this.A.clear(), _Transaction.O = !0;
    try {
      const {length} = this.Z;
      const result = call(this);
      for (const id of this.V) this.keys.get(id).q(this.Z.length > length);
      return this.vr(), result;
    } finally {
      _Transaction.O = !1;
    }
  }
  vr() {
    const {yr: created} = this;
    const made = [ ...this.V ].filter(id => void 0 === this.A.get(id)).map(id => this.keys.get(id));
    const keys = made.filter(k => k.exists);
    this.on || (this.on = keys.some(k => k.entry || k.d.key < (created.get(k.d.store) ?? "")));
    for (const {d: place} of keys) place.key > (created.get(place.store) ?? "") && created.set(place.store, place.key);
  }
  add(op) {
    this.Z.push(op);
  }
  get ln() {
    return [ ...this.keys.values() ].some(k => k.ft);
  }
  br() {
    const {c: base, keys} = this;
    return {
      cs: at => base.cs(at),
      B: base.B,
      vt: at => base.vt(at).map(e => ({
        ...e,
        rev: 0
      })),
      M: at => {
        const key = keys.get(placeId(at));
        if (!key) return base.M(at);
        const value = key.R();
        return void 0 === value ? void 0 : {
          value
        };
      }
    };
  }
  get size() {
    return this.keys.size + this.Z.length + this.mt.size + this.yt.size;
  }
  get dn() {
    return this.c.B?.includes("sums_only");
  }
  get wr() {
    return (this.dn ? 4 << 20 : 1 << 20) / [ ...this.keys.values() ].reduce((sum, k) => sum + k.fr, 0);
  }
  hs() {
    const ifs = [ ...this.mt.values() ];
    const then = [ ...this.yt.values() ];
    const peeks = [];
    for (const [id, k] of this.keys) {
      const isUnder = prefixes => [ ...prefixes.keys() ].some(start => id.startsWith(start));
      const [ownIfs, ownPeeks] = isUnder(this.mt) ? [ [], [] ] : [ ifs, peeks ];
      const ops = [];
      k.hs(ownIfs, ops, ownPeeks, this.c.B?.includes("absent_fields") ? 100 : 0);
      for (const op of ops) isUnder(this.yt) && (op.if && ownIfs.push({
        ...k.d,
        ...op.if
      }), op.if = void 0, "delete" === op.do) || then.push(op);
    }
    return ifs.push(...peeks.splice(0, 128 - ifs.length)), this.an = peeks.length, then.push(...this.Z), 
    {
      ...ifs.length && {
        if: ifs
      },
      then,
      ...this.dn && {
        sums_only: !0
      }
    };
  }
};

_Transaction.O = !1;

var Transaction = _Transaction;

var WeakCache = class {
  constructor() {
    this.refs = /* @__PURE__ */ new Map, this.un = 0;
  }
  get(name) {
    return this.refs.get(name)?.deref();
  }
  set(name, value) {
    const {refs} = this;
    if (refs.size > this.un) {
      for (const [name2, ref] of refs) ref.deref() || refs.delete(name2);
      this.un = 2 * refs.size;
    }
    return refs.set(name, globalThis.WeakRef ? new WeakRef(value) : {
      deref: () => value
    }), value;
  }
};

var Answer = class _Answer extends Promise {
  constructor() {
    super(...arguments), this.fn = !1;
  }
  static get [Symbol.species]() {
    return Promise;
  }
  then(ok, failed2) {
    return this.fn = !0, super.then(ok, failed2);
  }
  static of(start, report) {
    const answer = new _Answer(start);
    return Promise.prototype.then.call(answer, void 0, e => {
      setTimeout(() => answer.fn || report(e));
    }), answer;
  }
};

var Writer = class {
  constructor(base, link) {
    this.c = base, this.$ = link, this.l = [], this.Le = [], this.We = !1, this.te = !1, 
    this.ue = 0, this.Fe = 0, this.bt = 0, this.pn = [], this.u = new Transaction(base);
  }
  get mn() {
    return this.te;
  }
  get H() {
    return this.te || this.l.length > 0;
  }
  get o() {
    return this.Le.flatMap(f => f.Ne);
  }
  ls(place) {
    return this.u.keys.get(place);
  }
  call(run, {deadline = 1e4, optimistic = !0} = {}, traits) {
    return Answer.of((resolve, reject) => {
      const refused = Transaction.O ? badRequest("the function that changes the state must not be async, or write elsewhere") : this.E;
      if (refused) return reject(refused);
      const call = {
        ...traits,
        ee: run,
        yn: 0,
        optimistic,
        me: !1,
        until: performance.now() + deadline,
        resolve,
        reject
      };
      deadline < 2 ** 31 && (call.p = setTimeout(() => this.ds(), deadline)), this.H || (this.bt = 0), 
      this.l.push(call), optimistic && this.us(call), call.me || this.ye();
    }, e => this.$.m(e));
  }
  ee(tx, call) {
    for (const {ge: loss} of call.g ?? []) if (loss) throw loss;
    this.O = tx;
    try {
      return tx.ee(call.ee);
    } finally {
      this.O = void 0;
    }
  }
  us(call) {
    try {
      this.ee(this.u, call);
    } catch (e) {
      return this.x([ call ], e), this.ve();
    }
    this.$.j(this.u.V);
  }
  ve() {
    const before2 = this.u;
    this.u = this.gn([ ...this.o, ...this.l ].filter(c => c.optimistic)).be, this.$.j(/* @__PURE__ */ new Set([ ...before2.keys.keys(), ...this.u.keys.keys() ]));
  }
  gn(calls, enough = 1 / 0, base = this.c) {
    for (;;) {
      const tx = new Transaction(base);
      const results = [];
      const uses = [];
      try {
        const splits = enough < 1 / 0 && this.bt < 10;
        const mustSplit = () => splits && tx.on || enough < 1 / 0 && tx.ln;
        for (;results.length < calls.length && tx.size < enough && !mustSplit(); ) {
          const before2 = tx.Z.length;
          results.push(this.ee(tx, calls[results.length])), uses.push([ ...tx.V, ...tx.Z.slice(before2) ]);
        }
        if (calls.length = results.length, !mustSplit() || calls.length < 2) return {
          be: tx,
          results,
          vn: uses
        };
        this.bt++, calls.pop();
      } catch (e) {
        if (enough < 1 / 0 && tx.ln) {
          calls.length = results.length;
          continue;
        }
        const [bad] = calls.splice(results.length, 1);
        this.o.includes(bad) || this.x([ bad ], e);
      }
    }
  }
  ye() {
    if (this.$.fs() && this.l.length) return this.We ? queueMicrotask(() => this.ps(this.We)) : void (this.te || this.pe || (this.te = !0, 
    queueMicrotask(() => {
      const isWary = call => call?.kr || this.fe && this.dt(call);
      for (;this.Le.length < 32 && isWary(this.l[0]); ) this.ms(!0);
      this.Le.length || this.ms();
    })));
  }
  dt(call) {
    const tx = new Transaction(this.c);
    try {
      call && this.ee(tx, call);
    } catch {
      return !1;
    }
    return [ ...tx.keys.values() ].some(k => k.dt);
  }
  ps(on) {
    for (this.We = on; on && this.$.fs() && this.l.length; ) this.ms();
    this.wt(), this.ye();
  }
  async ms(expectsRefusal) {
    const {Le: flights} = this;
    const base = expectsRefusal ? void 0 : flights[flights.length - 1]?.be.br();
    let calls = this.l.slice(0, expectsRefusal || this.ue > flights.length ? 1 : this.fe);
    const guards = calls[0]?.g;
    const otherAt = calls.findIndex(c => c.g !== guards);
    otherAt > 0 && (calls.length = otherAt);
    const requestAt = calls.findIndex(c => c.Rs);
    let body;
    let flight;
    for (requestAt >= 0 && (calls.length = requestAt || 1); ;) {
      flight = {
        Ne: calls,
        ...this.gn(calls, 100, base)
      }, body = flight.be.hs();
      const size = flight.be.size + (guards?.length ?? 0);
      const isDivisible = !this.We && 2 * body.then.length > calls.length;
      const length = isDivisible && this.$.Bt?.() || 1048576;
      const fits = Math.min(length / JSON.stringify(body).length, flight.be.wr);
      if (calls.length < 2 || size <= 128 && fits >= 1) break;
      calls = calls.slice(0, Math.max(1, calls.length * Math.min(fits, size > 128 ? .5 : .9)));
    }
    this.te = !0, flight.bn = body.then, flights.push(flight);
    const sent = new Set(calls);
    this.l = this.l.filter(c => !sent.has(c));
    try {
      if (0 === requestAt) await calls[0].Rs(); else if (body.then.length || body.if) {
        const hasRead = body.if;
        guards && (body.if = [ ...guards.map(({at, fence}) => ({
          ...at,
          fence
        })), ...hasRead ?? [] ]);
        const writesTooMuch = body.then.length > 128;
        if (writesTooMuch || (body.if ?? []).length > 128) throw badRequest(`a transaction can ${writesTooMuch ? "write" : "read"} at most 128 keys`);
        const answer = await this.$.send({
          do: "txn",
          ...body
        });
        if (!1 === answer.applied) throw guards && !hasRead ? new ConclaveError("stale_fence", "the servers have refused the fence of the lock") : new ConclaveError("conflict", "others have changed what this write depends on");
        for (const [i, c] of calls.entries()) {
          const result = c.se && answer.results[body.then.indexOf(flight.vn[i][1])];
          result && !isRounded(result, "value", unsafe) && (flight.results[i] = result.value);
        }
        flight.be.an && this.$.m(badRequest("a write was applied, but has read too many keys to check all: use tx.entries"));
      }
    } catch (e) {
      flight.error = e;
    }
    flight.ys = !0, flights.every(f => f.ys) && this.Or();
  }
  Or() {
    const flights = this.Le.splice(0);
    flights.some(f => !f.error) && (this.fe = void 0);
    for (const {Ne: calls, results} of flights.filter(f => !f.error)) {
      this.Fe = 0, this.ue = Math.max(0, this.ue - 1);
      for (const [i, c] of calls.entries()) this.q(c, () => c.resolve(results[i]));
    }
    let overtaken = !1;
    for (const flight of flights.reverse()) {
      const {Ne: calls, error} = flight;
      if (error && overtaken) {
        const {code, message, details} = error;
        isAtomicRefusal(flight, error) ? this.x(condemned(flight, error), error) : this.x(calls, isOutdated(error) ? new ConclaveError(code, message, "safe", details) : error), 
        this.x(calls, notApplied());
      } else error && this.je(flight, error);
      overtaken || (overtaken = !error || "unknown" === error.retry || "unknown_outcome" === error.code);
    }
    this.te = !1, this.$.ys(), this.l.some(c => c.gs) && this.ds(), this.ye(), this.wt();
  }
  je(flight, e) {
    const {Ne: calls} = flight;
    const open = calls.filter(c => !c.me);
    const isFinal = isAtomicRefusal(flight, e);
    const isStale = isOutdated(e) && !isFinal;
    if (isStale || "safe" === e.retry || "wrong_type" === e.code && !isFinal && this.Fe < 3) {
      if (this.l.unshift(...open), this.Fe++, isStale) {
        for (const c of open) c.wn || c.se || c.yn++;
        for (const c of this.l) c.gs = !0;
        const atomics = open.findIndex(c => !c.se);
        atomics > 0 && (this.fe = atomics);
      }
      const wait = "safe" === e.retry ? Number(e.details.retry_after_ms ?? 50) : 0;
      const more = this.Fe > 3 || wait ? Math.random() * Math.min(1e3, 5 * 2 ** this.Fe) : 0;
      if (!(wait + more)) return;
      clearTimeout(this.pe), this.pe = setTimeout(() => {
        this.pe = void 0, this.ye();
      }, wait + more);
    } else if (calls.length > 1 && "never" === e.retry && "session_ended" !== e.code && "unknown_outcome" !== e.code) {
      this.l.unshift(...open);
      for (const c of this.l) c.gs = !0;
      const bad = condemned(flight, e);
      const passed = isFinal && calls.indexOf(bad[0]);
      if (bad.length ? this.fe = passed || Math.min(calls.length - bad.length, 32) || void 0 : /^(result|work)_bytes$/.test(e.details.limit) ? this.fe = calls.length >> 1 : this.ue = open.length, 
      "step" === e.details.reason) for (const c of open) c.kr = c.se;
      this.bt = 10, this.x(bad, e);
    } else this.ue = Math.max(0, this.ue - 1), this.x(open, e);
  }
  q(call, how) {
    call.me || (call.me = !0, clearTimeout(call.p), how());
  }
  x(calls, e) {
    for (const c of calls) this.q(c, () => c.reject(e));
    this.l = this.l.filter(c => !c.me), this.wt();
  }
  ds() {
    const due = c => performance.now() + 5 >= c.until;
    const isHealthy = this.$.fs();
    this.x(this.o.filter(due).filter(c => {
      const left = c.until + 2e3 - performance.now();
      return !(!c.me && c.gs && isHealthy && !(left <= 5) && (clearTimeout(c.p), c.p = setTimeout(() => this.ds(), left), 
      1));
    }), new ConclaveError("unknown_outcome", "no server has responded in time; the write may be applied", "unknown"));
    const waiting = this.l.filter(due);
    waiting.length && (this.x(waiting.filter(c => c.yn > (isHealthy ? 0 : 3)), new ConclaveError("conflict", "others keep changing what it reads; use an atomic operation such as add, or a lock, whose queue is fair", "safe")), 
    this.x(waiting, notApplied()), this.ve());
  }
  y(e) {
    this.x(this.l, e), this.ve();
  }
  end(e) {
    this.E = e, clearTimeout(this.pe), this.pe = void 0, this.x(this.o, "session_ended" === e.code ? e : mayBeApplied(e)), 
    this.x(this.l, e), this.ve();
  }
  xr() {
    return new Promise(done => {
      this.pn.push(done), this.wt();
    });
  }
  wt() {
    !this.We && this.te || this.l.length || this.pn.splice(0).forEach(done => done());
  }
};

var notApplied = () => unavailable("no server has applied the write in time");

var isOutdated = e => "conflict" === e.code && !isHiddenConflict(e);

var isAtomicRefusal = ({bn: operations}, {code, details}) => /^(conflict|wrong_type)$/.test(code) && /^(add|append|remove|update)$/.test(operations?.[details.index]?.do);

function condemned(flight, e) {
  const {Ne: calls, vn: uses, bn: operations} = flight;
  const {code, details} = e;
  const op = operations?.[details.index];
  if (isAtomicRefusal(flight, e)) {
    const first = uses.findIndex(used => used.includes(op));
    let end = first + 1;
    for (;calls[first].se && calls[end]?.se && equal(uses[end], uses[first]); ) end++;
    return calls.slice(first, end);
  }
  const isOfOneWrite = "limit_exceeded" === code ? /^((value|message|session)_bytes|keys_per_store)$/.test(details.limit) : /^(forbidden|locked|stale_fence|bad_request)$/.test(code) && !/^(condition|exists|step)$/.test(details.reason);
  if (!op || !isOfOneWrite) return [];
  const place = placeId(op);
  const users = calls.filter((_, i) => uses[i].some(used => used === op || used === place));
  return users.length < 2 ? users : !/^(locked|stale_fence)$/.test(code) || operations.some(other => "release" === other.do) ? [] : users.filter(c => c.se ? uses[calls.indexOf(c)][1].fence === op.fence : "locked" === code && c.wn);
}

var Core = class extends Emitter {
  constructor(options, watch, defaultAt) {
    super(), this.watch = watch, this.cs = defaultAt, this.t = new Replica, this.z = /* @__PURE__ */ new Map, 
    this.vs = new WeakCache, this.kt = /* @__PURE__ */ new Map, this.node = "", this.B = [], 
    this.Ot = 0, this.u = /* @__PURE__ */ new Map, this.De = /* @__PURE__ */ new Map, 
    this.On = 0, this.Ve = [], this.xt = !1, this.J = !1, this.St = {}, this.n = new Writer(this, {
      Bt: () => this.s.k.Bt(),
      send: async body => {
        try {
          const sentAt = now();
          const ok = await this.s.request(body);
          return this.f.ht(sentAt), ok;
        } catch (e) {
          const lists = body.if?.some(condition => "prefix" in condition);
          if (/\.(initial|path|min|max|max_length)$/.test(e.details?.field)) throw this.Pt(e, "bounds");
          throw lists ? this.Pt(e, "prefix_conditions") : e;
        } finally {
          this.J || await new Promise(done => {
            const stop = this.r("complete", () => done(stop()));
          });
        }
      },
      fs: () => "connected" === this.s?.status && this.J,
      m: e => this.m(e),
      j: places => this.update(() => {
        for (const p of places) this.us(p);
      }),
      ys: () => this.update(() => {
        this.xt = !1, this.xn(), this.n.ve();
      })
    }), this.s = new Connection(options, this), this.f = new Lease(this.s, () => this.h("lease"), () => "detached" === this.t.peers.get(this.self)?.state);
  }
  M(at) {
    return this.t.entries.get(placeId(at));
  }
  vt({store: store2, key}) {
    return [ ...this.t.entries.values() ].filter(e => e.store === store2 && e.key.startsWith(key));
  }
  value(place) {
    return this.u.has(place) ? this.u.get(place) : this.t.entries.get(place)?.value;
  }
  Sn(peer) {
    const self = this.t.peers.get(this.self);
    return peer?.peer !== this.self && !("detached" === peer?.state && isSamePerson(self, peer));
  }
  us(place) {
    this.ws(place);
    const written = this.n.ls(place);
    written ? this.u.set(place, written.R()) : this.u.delete(place);
  }
  ws(place) {
    this.De.has(place) || this.De.set(place, [ this.value(place), this.t.entries.get(place) ]), 
    this.Pn(place);
  }
  Pn(place) {
    const store2 = storeOf(place);
    this.kt.set(store2, (this.kt.get(store2) ?? 0) + 1);
  }
  update(change) {
    this.On++;
    try {
      change();
    } finally {
      --this.On || this.Sr();
    }
  }
  Sr() {
    const changed = [];
    const rewritten = /* @__PURE__ */ new Set;
    for (const [place, [old, entry]] of this.De) {
      const fresh = this.value(place);
      const value = reuse(old, fresh);
      value !== fresh && (this.u.has(place) ? this.u.set(place, value) : this.t.entries.get(place).value = value), 
      freeze(value), value !== old ? changed.push(place) : entry?.rev !== this.t.entries.get(place)?.rev && rewritten.add(storeOf(place)), 
      this.Pn(place);
    }
    const touched = [ ...this.De.keys() ];
    this.De.clear();
    const stores = new Set(changed.map(storeOf));
    for (const p of touched) this.vs.get(p)?.follow();
    for (const p of changed) this.h(`key ${p}`);
    for (const p of touched) this.h(`entry ${p}`);
    for (const s of stores) this.h(`store ${s}`);
    for (const s of rewritten) stores.has(s) || this.h(`metadata ${s}`);
  }
  jn(what) {
    if ("connected" !== this.s.status) return Promise.resolve();
    let stop;
    const disconnected = new Promise(done => stop = this.r("status", done));
    return Promise.race([ what, disconnected ]).then(stop);
  }
  Pt(e, feature) {
    return "bad_request" !== e.code || this.B.includes(feature) ? e : this.jt(feature);
  }
  jt(feature) {
    return badRequest(`node ${this.node} is too old for ${feature}; upgrade the cluster`);
  }
  m(e) {
    this.Me.has("error") ? this.h("error", e) : console.error(e);
  }
  rev() {
    return this.J ? this.bs : void 0;
  }
  sr(ok, anew) {
    const before2 = this.self;
    this.self = ok.peer, this.node = ok.node, this.B = ok.features ?? [], this.kn = ok.ignored?.includes("kept_last") ? void 0 : this.watch.we.messages, 
    this.Ot++, ok.options?.includes("peer_count") || (this.peerCount = void 0), ok.peer && ok.ignored?.includes("keep") && this.m(this.jt("kept_messages")), 
    ok.peer && ok.ignored?.some(member => /^(lasting|grace_ms|linger_ms)$/.test(member)) && this.m(this.jt("lasting, grace and linger")), 
    anew && before2 && (this.St.newPeer = !0, this.h("locks lost")), ok.stream_resumed || (this.J = !1, 
    this.Ve.push({
      reset: "reconnected"
    })), this.xt = this.n.mn, this.f.Kt(this.s._e, ok.grace_ms);
  }
  Ut() {
    this.f.Ut();
  }
  nr(e) {
    this.St.newSession = !0, this.f.end(), this.n.y(e), this.J = !1, this.Ve = [], this.xt = !1;
  }
  status(status, error) {
    "closed" !== status && this.s.resume?.peer ? "reconnecting" === status && this.f.It() : this.f.end("closed" === status), 
    "closed" === status && this.n.end(error ?? roomLeft);
    const detail = this.St;
    "connecting" !== status && (this.St = {}), this.h("status", status, {
      ...detail,
      ...error && {
        error
      }
    }), this.n.ye();
  }
  Zn(frame) {
    if (frame.tally) return this.h("tally", frame);
    if (void 0 !== frame.peer_count) return null === frame.peer_count && null !== this.peerCount && this.m(new ConclaveError("forbidden", "peerCount needs the right peers")), 
    this.peerCount = frame.peer_count, this.h("peers");
    for (const e of frame.events ?? []) "lock" === e.type && this.h("lock received", e);
    this.Ve.push(frame), frame.reset && (this.J = !1), "number" != typeof frame.rev || frame.more || (this.bs = frame.rev, 
    frame.snapshot && (this.J = !0)), this.update(() => this.xn()), frame.snapshot && this.J && (this.h("complete"), 
    this.n.ye());
  }
  Pr(frame) {
    return !!this.n.mn && (this.xt || this.watch.Tn || !!frame.events?.some(e => ("put" === e.type || "delete" === e.type) && e.by?.peer === this.self));
  }
  xn() {
    let frame;
    let below = !1;
    for (;(frame = this.Ve[0]) && !this.Pr(frame); ) this.Ve.shift(), below = this.Xt(frame) || below;
    below && this.n.ve();
  }
  Xt(frame) {
    if (frame.reset) this.snapshot = void 0; else {
      if (frame.snapshot) {
        const next = this.snapshot ?? (this.snapshot = new Replica);
        if (next.add(frame.snapshot), frame.more) return !1;
        this.snapshot = void 0;
        for (const at of [ ...this.t.entries.keys(), ...next.entries.keys() ]) this.ws(at);
        return this.t = next, next.lr(this.kn), this.Ot++, this.h("replaced", frame.rev), 
        this.h("peers"), this.h("locks"), this.h("snapshot"), !0;
      }
      if (frame.ephemeral) for (const m of frame.ephemeral) this.message(m);
    }
    let below = !1;
    const events = frame.events ?? [];
    const entriesBefore = events.map(e => {
      let before2;
      if ("put" === e.type || "delete" === e.type) {
        const at = placeId(e);
        before2 = this.t.entries.get(at), this.ws(at), below || (below = !!this.n.ls(at));
      }
      return "peer" === e.type && this.Ot++, this.t.Xt(e), before2;
    });
    for (const [i, e] of events.entries()) "message" !== e.type || e.id && !e.echo && this.self && e.from.peer === this.self || this.message(e), 
    "topic" in e && e.id && this.h(`kept ${e.topic}`), "session" === e.type && this.h("session"), 
    "peer" === e.type && this.h("peers", e.state), "lock" === e.type && this.h("locks", e), 
    "message_deleted" !== e.type && this.h("event", e, entriesBefore[i]);
    return below;
  }
  message(m) {
    const peer = m.from.peer && this.t.peers.get(m.from.peer);
    this.h(`message ${m.topic}`, m.data, {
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
    this.e = core, this.Be = /* @__PURE__ */ new Map, this.ke = /* @__PURE__ */ new Map, 
    this.Cn = 0, core.r("locks lost", () => this.En(notInRoom)), core.r("lease", () => {
      const {status} = core.s;
      core.f.Ae && this.En("closed" === status || core.n.E ? notInRoom : unconfirmed);
    }), core.r("lock received", e => {
      const held = this.ke.get(placeId(e));
      endsGrant(e) && held?.fence === e.fence && held.lose(`the lock was ${e.state}`);
    }), core.r("replaced", rev => {
      this.Cn = rev;
      for (const [place, held] of this.ke) this._n(place, held) && held.lose(gone);
      for (const place of core.t.locks.keys()) this.ks(place);
    }), core.r("locks", e => e && this.ks(placeId(e)));
  }
  Rn(place, fence) {
    return !!this.e.t.locks.get(place)?.holders.some(h => h.fence === fence);
  }
  _n(place, grant) {
    return grant.jr && grant.fence <= this.Cn && !this.Rn(place, grant.fence);
  }
  En(why) {
    for (const h of this.ke.values()) h.lose(why);
  }
  ks(place) {
    const {t: replica, self} = this.e;
    const stray = !this.Be.has(place) && replica.locks.get(place)?.holders.find(h => h.owner === self);
    stray && this.Mn(place, this.release(place, stray.fence));
  }
  async Mn(place, turn) {
    this.Be.set(place, turn), await turn, this.Be.get(place) === turn && this.Be.delete(place);
  }
  release(place, fence, wasLost) {
    const [store2, key] = place.split("\0");
    return this.e.n.call(tx => tx.add({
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
  async $n(at, work, {wait = 1 / 0, signal}, lends) {
    const place = placeId(at);
    const begun = now();
    const before2 = this.Be.get(place);
    let release;
    const turn = new Promise(done => release = done);
    const turnOver = this.Mn(place, (before2 ?? Promise.resolve()).then(() => turn));
    const stop = new AbortController;
    const abort = () => stop.abort();
    const abortIn = ms => wait < 864e5 ? setTimeout(abort, ms) : void 0;
    signal?.addEventListener("abort", abort);
    let timer = abortIn(wait);
    const aborted = new Promise(done => stop.signal.addEventListener("abort", () => done()));
    const {s: connection, n: writer} = this.e;
    let grant;
    let endedFence = 0;
    const stopListening = this.e.r("lock received", e => {
      endsGrant(e) && placeId(e) === place && (endedFence = Math.max(endedFence, e.fence));
    });
    try {
      if (before2 && !signal?.aborted) {
        let queued = wait >= 864e5 && !signal && "closed" !== connection.status;
        queued && connection.Te(() => queued && this.Tr(at), 5e3), await Promise.race([ before2, aborted ]), 
        queued = !1;
      }
      clearTimeout(timer), writer.H && !signal?.aborted && await Promise.race([ writer.call(() => {}, {
        deadline: wait + 1e3
      }).catch(() => {}), aborted ]);
      const left = () => Math.min(864e5, Math.max(0, Math.round(wait - now() + begun)));
      let replica;
      for (timer = abortIn(left() + 2e3); !grant || endedFence >= grant.fence || replica !== this.e.t && this._n(place, grant); ) {
        if (signal?.aborted || stop.signal.aborted) throw timeout;
        endedFence = 0, replica = this.e.t;
        const askedAt = now();
        grant = await this.acquire(at, left(), stop.signal).catch(e => {
          if ("not_holder" !== e.code && !("lock_timeout" === e.code && now() - askedAt > 8634e4 && left())) throw e;
        });
      }
    } catch (e) {
      throw release(), turnOver.then(() => this.ks(place)), e;
    } finally {
      clearTimeout(timer), stopListening(), signal?.removeEventListener("abort", abort);
    }
    return this.ot(at, grant, stop, work, release, lends);
  }
  Tr(at) {
    this.ke.has(placeId(at)) && console.warn(`conclave: this room waits for its own lock ${JSON.stringify(at.key)}; locks are not reentrant`);
  }
  async acquire(at, wait_ms, signal) {
    const {s: connection, f: lease} = this.e;
    const options = {
      Is: !0,
      Oe: {
        signal,
        error: timeout
      }
    };
    let sentAt = now();
    let visible = !0;
    let probes;
    let aliveAt = sentAt;
    const {_e: helloSentAt} = connection;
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
    const waiting = () => probes ?? (probes = setInterval(probe2, .75 * lease.Gt));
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
    const isOldWait = !!probes && (helloSentAt !== connection._e || now() - sentAt > lease.Gt);
    let unsure = isOldWait || !this.Rn(placeId(at), fence);
    for (;unsure || !lease.ar(sentAt); ) {
      if (signal.aborted) throw timeout;
      if (sentAt = now(), !await lease.Se({
        do: "validate",
        ...at,
        fence
      }, options, () => visible = !1)) return;
      unsure = !1;
    }
    return lease.ht(sentAt), {
      fence,
      jr: visible
    };
  }
  async ot(at, grant, stop, work, endTurn, lends) {
    const {e: core} = this;
    const {fence} = grant;
    const place = placeId(at);
    const guard = {
      at,
      fence
    };
    let released;
    const release = () => (this.ke.delete(place), core.f.y(place), released ?? (released = this.release(place, fence, () => guard.ge ?? (guard.ge = new ConclaveError("stale_fence", gone)))));
    const lose = why => {
      if (released) return;
      const reason = new ConclaveError("stale_fence", why);
      guard.ge = reason, "reason" in stop.signal || Object.assign(stop.signal, {
        reason
      }), stop.abort(reason), release();
    };
    let result;
    this.ke.set(place, {
      ...grant,
      lose
    }), lends && core.z.set(place, fence), core.f.ot(place, {
      U: {
        do: "validate",
        ...at,
        fence
      },
      cr: () => lose(gone)
    }), core.f.Ae && lose(unconfirmed);
    try {
      if (stop.signal.aborted) throw stop.signal.reason;
      result = await work({
        fence,
        signal: stop.signal
      }, guard), !lends && core.f.Ae && lose(unconfirmed);
    } catch (e) {
      throw !lends && guard.ge || e;
    } finally {
      guard.Cr = !0, core.z.delete(place), await core.jn(release().then(endTurn));
    }
    if (!lends && guard.ge) throw guard.ge;
    return result;
  }
};

var timeout = new ConclaveError("lock_timeout", "the wait for the lock is over");

async function loadOlder(core, topic, limit = core.watch.we.messages) {
  const older = core.t.Y.get(topic);
  older && await (older.An ?? (older.An = loadPage(core, topic, older, limit)));
}

async function loadPage(core, topic, older, limit = 50) {
  const deleted = older.Yt = /* @__PURE__ */ new Set;
  const request = {
    do: "messages",
    topic,
    before: older.before,
    limit: Math.min(limit, 1e3)
  };
  const {messages, next} = await ask(core, request).catch(e => {
    throw older.An = older.Yt = void 0, e;
  });
  older.An = older.Yt = void 0;
  const {t: replica} = core;
  if (replica.Y.get(topic) !== older) return loadOlder(core, topic, limit);
  const page = messages.map(keptMessage).filter(m => !deleted.has(m.id));
  replica.N.set(topic, [ ...page, ...replica.ct(topic) ]), next ? older.before = next : replica.Y.delete(topic), 
  core.h(`kept ${topic}`);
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
  const {s: connection, n: writer} = core;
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
    writer.ps(!0), save();
  }, {
    signal
  }), addEventListener("pageshow", () => {
    writer.ps(!1), takeStored(room), connection.wake();
  }, {
    signal
  }), addEventListener("online", connection.wake, {
    signal
  }), addEventListener("offline", connection.rr, {
    signal
  }), document.addEventListener("visibilitychange", () => "visible" === document.visibilityState && connection.wake(), {
    signal
  }), document.addEventListener("securitypolicyviolation", e => {
    "connect-src" === e.effectiveDirective && (connection.Fs = !1);
  }, {
    signal
  }), () => {
    stop.abort(), save();
  };
}

var Presence = class {
  constructor(core) {
    this.e = core, this.values = /* @__PURE__ */ new Map, this.w = -1 / 0, this.ze = [], 
    this.Tt = !1, core.r("message ~presence", (data, {peer}) => {
      peer && core.t.peers.has(peer) && (this.values.set(peer, reuse(this.values.get(peer), data)), 
      this.j());
    }), core.r("peers", () => {
      for (const peer of this.values.keys()) core.t.peers.has(peer) || this.values.delete(peer);
      const {list} = this;
      const shown = this.u();
      (list ? list.size !== shown.size || [ ...shown.keys() ].some(p => !list.has(p)) : shown.size) && this.j();
    }), core.r("status", status => "connected" === status ? this.send("all") : "closed" === status && this.Oe()), 
    core.r("snapshot", () => this.retry()), core.r("event", e => {
      "peer" === e.type && (e.peer.peer === core.self ? this.retry() : /^(joined|attached)$/.test(e.state) && !core.B.includes("presence") && core.t.peers.size <= 100 && this.send([ e.peer.peer ]));
    });
  }
  get others() {
    return this.list ?? (this.list = this.u());
  }
  u() {
    return new Map([ ...this.values ].filter(([peer]) => this.e.Sn(this.e.t.peers.get(peer))));
  }
  j() {
    this.list = void 0, this.e.h("presence");
  }
  set(value) {
    const own = copy(value, "presence");
    equal(own, this._) || (this._ = own, this.send("all"));
  }
  retry() {
    this.Tt && this.send("all");
  }
  send(to, pause = this.w + 50 - now()) {
    void 0 !== this._ && "connected" === this.e.s.status && (this.ze = "all" === to || "all" === this.ze ? "all" : [ ...this.ze, ...to ], 
    this.p ?? (this.p = setTimeout(() => this.Pe(), Math.max(0, pause))));
  }
  Pe() {
    const {ze: audience, e: core} = this;
    this.Oe(), this.w = now();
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
    }).then(() => this.Tt = !1, e => {
      if ("safe" === e.retry) return this.send(audience, Number(e.details.retry_after_ms ?? 500));
      "connected" === core.s.status && ("forbidden" === e.code && this.Tt || core.m(e), 
      this.Tt || (this.Tt = "forbidden" === e.code));
    });
  }
  Oe() {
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
    this.e = core, this.at = at, this.a = attempt, this.Os = free, this.qn = !1, this.follow = () => {
      const {e: core, at} = this;
      this.count();
      const name = `claim ${placeId(at)}`;
      core.self && core.M(at)?.bound_to === core.self ? core.f.ot(name, {
        U: {
          do: "locks",
          ...at
        },
        qe: () => this.qe,
        $r: this
      }) : core.f.y(name);
    }, this.getState = () => {
      const holder = this.Kn(this.e.M(this.at));
      const mine = !!holder?.peer && holder.peer === this.e.self;
      const now2 = mine && (this.e.f.Ae || this.qe <= 0) ? free : {
        mine,
        holder
      };
      return equal(now2, this.Os) || (this.Os = now2), this.Os;
    }, this.take = (value, options) => this.a(async () => {
      const isEvent = "function" == typeof value?.preventDefault;
      const own = void 0 === value || isEvent ? void 0 : copy(value, this.at.key);
      const ttl = options?.ttl;
      if (void 0 !== ttl && !(Number.isInteger(ttl) && ttl > 0)) throw badRequest("ttl must be a positive whole number of milliseconds");
      warnOfShortTtl(ttl);
      const taken = await this.C((key, sending) => {
        const {self} = this;
        if (!self) throw badRequest("an observer cannot take a claim");
        const mine = key.as(self.peer);
        const holder = this.Kn(key.entry);
        return !key.exists || mine || isSamePerson(this.self, holder) ? (void 0 !== own ? sending(this.bind(key, own, ttl)) : (!mine || ttl || this.o || this.Ss) && sending(this.bind(key, key.exists ? key.R() : self.user ?? !0, ttl)), 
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
    }), this.release = () => this.a(() => this.C((key, sending) => {
      key.as(this.e.self) && (key.delete(), sending(0));
    }).catch(e => {
      if (!isUnreadable(e)) throw e;
    })), this.subscribe = listener => {
      let told;
      const tell = () => {
        stops.length && (this.Rr(), told !== this.getState() && (told = this.getState(), 
        listener(told)));
      };
      const stops = [ `entry ${placeId(this.at)}`, "peers", "status", "lease" ].map(topic => this.e.r(topic, tell));
      return queueMicrotask(tell), () => {
        for (const stop of stops.splice(0)) stop();
      };
    }, queueMicrotask(this.follow);
  }
  get qe() {
    const {o: sent} = this;
    const unanswered = sent ? sent.w + .999 * (sent.endsAt - sent.w) - now() : 1 / 0;
    return Math.min(this.xs, unanswered);
  }
  get xs() {
    const expiry = this.e.M(this.at)?.expires_at;
    if (!expiry) return 1 / 0;
    const {re: ahead, I: roundTrip} = this.e.s;
    const counted = this.Je?.expiry === expiry ? this.Je.until : 1 / 0;
    return Math.min(counted, Date.parse(expiry) - ahead - roundTrip / 2) - now();
  }
  count() {
    const {e: core, o: sent} = this;
    const {at, by, rev, expires_at: expiry} = core.M(this.at) ?? {};
    sent && sent.Er !== rev && (this.o = void 0, expiry && expiry !== this.Je?.expiry && by?.peer === core.self && (this.Je = {
      expiry,
      until: sent.w + .999 * (Date.parse(expiry) - Date.parse(at)),
      endsAt: sent.endsAt
    }));
  }
  get Ss() {
    return this.xs < this.e.s.I + 250;
  }
  get _r() {
    const {Je: counted} = this;
    const isCurrent = counted && counted.expiry === this.e.M(this.at)?.expires_at;
    return isCurrent ? counted.endsAt - now() : this.xs;
  }
  bind(key, value, ttl = 1 / 0) {
    const kept = key.mr ?? (key.exists && !this.Ss ? this._r : 1 / 0);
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
  Rr() {
    if (this.qn || !this.self) return;
    this.qn = !0;
    const {mine, holder} = this;
    !mine && "detached" === holder?.state && isSamePerson(this.self, holder) && this.C(key => key.as(holder.peer, this.e.self) && !this.Ss && this.bind(key, key.R()));
  }
  C(run) {
    const {e: core, at} = this;
    const fence = core.z.get(placeId(at));
    let sent;
    const attempt = key => run(key, ttl => {
      key.entry === core.M(at) && (this.o = sent = {
        Er: key.entry?.rev,
        w: now(),
        endsAt: now() + ttl
      }, queueMicrotask(this.follow));
    });
    return this.a(() => core.n.call(tx => attempt(tx.key(at, fence)), {
      optimistic: !1
    }).catch(e => {
      throw this.o === sent && "unknown" !== e.retry && "unknown_outcome" !== e.code && (this.o = void 0, 
      this.follow(), core.h("lease")), e;
    }));
  }
  get self() {
    return this.e.t.peers.get(this.e.self ?? "");
  }
  Kn(entry) {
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
      Hn: given => id = given
    };
    connection.request({
      ...scope,
      do: "tally"
    }, options).catch(e => {
      id = void 0, stops.length && "connected" === connection.status && ("never" === e.retry ? (core.m("item" === scope.by ? core.Pt(e, "app_rules") : e), 
      isShown && stops.length && show()) : timer = setTimeout(start, Number(e.details.retry_after_ms ?? 1e3)));
    });
  };
  const stops = [ core.r("status", (_, {newSession}) => {
    id = void 0, start(), newSession && show();
  }), core.r("snapshot", start), core.r("tally", frame => {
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
    return core.watch.Ps(draft.d), draft;
  };
  const under = prefix => {
    if ("string" != typeof prefix || prefix.includes("*")) throw badRequest(`${JSON.stringify(prefix)} is not a prefix: it must be a string without *`);
    return {
      store: store2,
      key: prefix
    };
  };
  const entries = prefix => (tx.gr(under(prefix)), freeze(list(prefix)));
  const atomic = verb => (key, operand, options) => tx.add(toWrite(placeOf(store2, key).key).nn(operation(verb, operand, options)));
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
      draft.Ie = !0;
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

var listVersions = /* @__PURE__ */ new WeakMap;

var Store = class _Store {
  constructor(core, locks, storeName, defaults, guards) {
    this.e = core, this.locks = locks, this.b = storeName, this.defaults = defaults, 
    this.g = guards;
  }
  at(key) {
    return this.e.watch.Ps(placeOf(this.b, key));
  }
  get(key) {
    const {O: running} = this.e.n;
    const value = running ? running.cn(this.at(key)) : this.e.value(placeId(this.at(key)));
    return void 0 === value ? this.defaults?.[key] : value;
  }
  read(key) {
    return this.a(async () => {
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
    const {O: running} = this.e.n;
    const version = this.e.kt.get(this.b) ?? 0;
    if (!running && this.state?.version === version) return this.state.value;
    const state = {
      ...this.defaults
    };
    const items = this.list("");
    if (running) {
      for (const key of [ ...Object.keys(state), ...items.map(i => i.key) ]) this.In(state, key, key);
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
    if (this.e.n.O) return this.list(prefix).map(item2 => this.In(item2, "value", item2.key));
    const version = this.e.kt.get(this.b) ?? 0;
    this.Ct ?? (this.Ct = new WeakCache);
    const old = this.Ct.get(prefix);
    if (old && listVersions.get(old) === version) return old;
    const before2 = new Map(old?.map(i => [ i.key, i ]));
    const items = this.list(prefix).map(item2 => {
      const i = before2.get(item2.key);
      return i && i.value === item2.value && equal(i, item2) ? i : item2;
    });
    const same = old && items.length === old.length && items.every((item2, i) => item2 === old[i]);
    const list = same ? old : this.Ct.set(prefix, items);
    return listVersions.set(list, version), list;
  }
  list(prefix, withOwnWrites = !1) {
    const {e: core, b: store2} = this;
    core.watch.Ps({
      store: store2,
      key: `${prefix}*`
    });
    const {entries, Xs: byAge} = core.t;
    const {O: running} = core.n;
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
      const draft = running ? running.keys.get(place) : core.n.ls(place);
      const expires_at = draft ? draft.expiry(now() + core.s.re) : entry?.expires_at;
      const pending = withOwnWrites ? running?.hn({
        store: store2,
        key
      }) : running?.gt({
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
  In(holder, field, key) {
    const {n: writer} = this.e;
    const tx = writer.O;
    const at = {
      store: this.b,
      key
    };
    const value = tx.gt(at);
    return Object.defineProperty(holder, field, {
      get: () => (writer.O === tx && tx.cn(at), void 0 === value ? this.defaults?.[key] : freeze(value)),
      enumerable: !0,
      configurable: !0
    });
  }
  subscribe(key, listener) {
    const place = placeId(this.at(key));
    return this.Ln(`key ${place}`, () => listener(this.get(key)));
  }
  subscribeAll(listener) {
    const stops = [ this.Ln(`store ${this.b}`, listener), this.e.r(`metadata ${this.b}`, () => this.Ct && listener()) ];
    return () => stops.forEach(stop => stop());
  }
  onTally(prefix, listener, options) {
    return watchTally(this.e, {
      store: this.b,
      prefix,
      by: options?.by
    }, listener);
  }
  Ln(topic, listener) {
    let first = !0;
    const call = () => {
      first = !1, listener();
    };
    const stop = this.e.r(topic, call);
    return queueMicrotask(() => first && call()), () => {
      first = !1, stop();
    };
  }
  set(key, value, options = {}) {
    return this.a(async () => {
      const own = copy(value, key);
      checkOptions(options), options.absent && this.at(key);
      const taken = await this.C(key, tx => options.absent && tx.pr() || tx.set(own, options), options, !options.absent);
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
    return this.Et("add", key, by, options);
  }
  append(key, items, options) {
    return this.Et("append", key, items, options);
  }
  remove(key, items, options) {
    return this.Et("remove", key, items, options);
  }
  update(key, fields, options) {
    return this.Et("update", key, fields, options);
  }
  Et(verb, key, operand, options) {
    return this.a(async () => {
      const at = placeOf(this.b, key);
      const op = operation(verb, operand, options);
      const fence = this.z().get(placeId(at));
      const value = await this.e.n.call(tx => tx.add(tx.key(at, fence).nn(op)), options, {
        g: this.g,
        se: !0
      });
      return "add" === verb ? value ?? Number.NaN : void 0;
    });
  }
  C(key, run, options, isBlind) {
    return this.a(() => {
      const at = placeOf(this.b, key);
      const place = placeId(at);
      const fence = this.z().get(place);
      const traits = {
        g: this.g,
        wn: isBlind ? place : void 0
      };
      return this.e.n.call(tx => run(tx.key(at, fence)), options, traits);
    });
  }
  z() {
    const fences = new Map(this.e.z);
    for (const {at, fence, ge: loss, Cr: hasEnded} of this.g ?? []) {
      if (hasEnded) throw loss ?? new ConclaveError("stale_fence", `the lock of ${at.key} is no longer held`);
      fences.set(placeId(at), fence);
    }
    return fences;
  }
  a(make) {
    return Answer.of((resolve, reject) => {
      make().then(resolve, reject);
    }, e => this.e.m(e));
  }
  transact(change, options) {
    return this.a(() => {
      const fences = this.z();
      return this.e.n.call(tx => {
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
    const {e: core} = this;
    const at = this.at(key);
    return core.vs.get(placeId(at)) ?? core.vs.set(placeId(at), new Claim(core, at, make => this.a(make)));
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
    return this.a(() => locks.$n(this.Wn(key), run, options, !1));
  }
  lock(key, work, options = {}) {
    return this.a(() => this.locks.$n(this.Wn(key), lock => work(lock), options, !0));
  }
  breakLock(key) {
    return this.a(async () => {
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
  Wn(key) {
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
    this.we = copy(options, "watch");
    const {keys, stores, topics, messages, peers, locks, interval: interval2, ...unknown} = this.we;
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
    }), this.js = patterns, this.Tn = !!interval2, this.hello = {
      watch: patterns || topics ? filters : [ {} ],
      deltas: !0,
      kept: !0,
      kept_last: messages,
      interval_ms: interval2,
      peer_count: peers && !0,
      own_locks: locks && !0
    };
  }
  Ps(at) {
    if (!this.js || matches(this.js[at.store], at.key)) return at;
    const option = "default" === at.store ? "keys" : `stores.${at.store}`;
    throw badRequest(`${JSON.stringify(at.key)} is not watched: add it to watch.${option}, or fetch a key with read`);
  }
  _t(topic) {
    if (!matches(this.we.topics ?? [ "*" ], topic)) throw badRequest(`${JSON.stringify(topic)} is not watched: add it to watch.topics`);
  }
  Fn() {
    if (this.we.peers) throw badRequest("the other peers are not watched: remove watch.peers, or use peerCount");
  }
  Mr() {
    this.Fn(), this._t("~presence");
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
      Yn: name,
      servers,
      WebSocket,
      token: options.token,
      hello: () => ({
        ...self,
        ...lifetime,
        ...watch.hello
      }),
      Js: token => {
        const saved = savedFor(token);
        return saved && !equal(saved.self, self) && core.h("self differs"), saved?.resume;
      }
    }, watch, at => "default" === at.store ? defaults[at.key] : void 0);
    super(core, new Locks(core), "default", defaults), this.name = name, this.stores = /* @__PURE__ */ new Map, 
    this._ = self, this._s = copy({
      name: options.name,
      ref,
      data
    }), this.Cs = new Presence(core), this.ready = new Promise((resolve, reject) => {
      core.r("complete", () => resolve(this)), core.r("status", (s, {error}) => "closed" === s && reject(error ?? roomLeft));
    }), this.ready.catch(() => {}), this.Es = watchPage(name, core, self), core.r("self differs", () => this.Nn({
      name: "",
      data: null,
      ...this._s
    }).catch(() => {}));
  }
  get status() {
    return this.e.s.status;
  }
  get error() {
    return this.e.s.Q;
  }
  get node() {
    return this.e.node;
  }
  get rev() {
    return this.e.bs ?? 0;
  }
  get time() {
    return Math.round(now() + this.e.s.re);
  }
  onStatus(listener) {
    return this.e.r("status", listener);
  }
  onError(listener) {
    return this.e.r("error", listener);
  }
  wake() {
    this.e.s.wake();
  }
  store(name) {
    return getOrMake(this.stores, name, () => new Store(this.e, this.locks, name));
  }
  get peers() {
    return this.Dn().peers;
  }
  get others() {
    return this.e.watch.Fn(), this.Dn().others;
  }
  get peerCount() {
    return this.e.peerCount ?? this.e.t.peers.size;
  }
  Dn() {
    const {Ot: version, t: replica} = this.e;
    if (this.Ts?.version !== version) {
      const peers = [ ...replica.peers.values() ].sort((a, b) => a.joined_rev - b.joined_rev);
      this.Ts = {
        version,
        peers,
        others: peers.filter(p => this.e.Sn(p))
      };
    }
    return this.Ts;
  }
  get self() {
    return this.e.t.peers.get(this.e.self);
  }
  onPeers(listener) {
    return this.e.r("peers", listener);
  }
  onLocks(listener) {
    return this.e.r("locks", listener);
  }
  get session() {
    return this.e.t.session;
  }
  allEntries() {
    const {entries, Xs: byAge} = this.e.t;
    return [ ...entries.keys() ].sort(byAge).map(place => entries.get(place));
  }
  onEvent(listener) {
    return this.e.r("event", listener);
  }
  onSnapshot(listener) {
    return this.e.r("snapshot", listener);
  }
  setSelf(self) {
    return this.a(() => this.Nn(self));
  }
  async Nn(self) {
    const own = copy(self, "self");
    Object.assign(this._s, own), await ask(this.e, {
      ...own,
      do: "set_self"
    }), Object.assign(this._, own);
  }
  auth(token) {
    return this.a(async () => {
      if ("string" != typeof token) throw badRequest("token: must be a string");
      const {role} = await ask(this.e, {
        do: "auth",
        token: token.trim()
      });
      const {Ee: tokens2} = this.e.s;
      return "string" == typeof tokens2.Ye && (tokens2.Ye = token), role;
    });
  }
  end() {
    return this.a(async () => {
      await askAsWrite(this.e, {
        do: "end"
      }).catch(e => {
        if ("session_ended" !== e.code) throw e;
      }), this.e.self && this.e.s.close(sessionEnded);
    });
  }
  removePeer(peer, options = {}) {
    return this.a(() => askAsWrite(this.e, {
      bar: !0,
      ...options,
      do: "remove_peer",
      peer
    }));
  }
  setRole(peer, role) {
    return this.a(() => askAsWrite(this.e, {
      do: "set_role",
      peer,
      role
    }));
  }
  send(topic, data, options = {}) {
    const {to, echo, ephemeral, ...rest} = options;
    return this.a(async () => {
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
      ephemeral ? this.e.s.Vt({
        ...op,
        ephemeral
      }) : await this.e.n.call(tx => tx.add(op), rest);
    });
  }
  onMessage(topic, listener) {
    return this.e.watch._t(topic), this.e.r(`message ${topic}`, listener);
  }
  messages(topic) {
    return this.e.watch._t(topic), this.e.t.ct(topic);
  }
  keptTopics() {
    return [ ...this.e.t.N ].filter(([, list]) => list.length).map(([topic]) => topic);
  }
  hasOlder(topic) {
    return this.e.t.Y.has(topic);
  }
  loadOlder(topic, limit) {
    return this.a(() => loadOlder(this.e, topic, limit));
  }
  onMessages(topic, listener) {
    const {e: core} = this;
    core.watch._t(topic);
    const stops = [ `kept ${topic}`, "snapshot", "session" ].map(event => core.r(event, listener));
    return this.ready.then(() => core.B.includes("kept_messages") || core.m(core.jt("kept_messages")), () => {}), 
    () => stops.forEach(stop => stop());
  }
  deleteMessage(topic, id, options) {
    return this.a(async () => {
      const op = copy({
        do: "delete_message",
        topic,
        message: id
      });
      await this.e.n.call(tx => tx.add(op), options).catch(e => {
        throw this.e.Pt(e, "kept_messages");
      });
    });
  }
  setPresence(value) {
    this.Cs.set(value);
  }
  get presence() {
    return this.e.watch.Mr(), this.Cs.others;
  }
  onPresence(listener) {
    return this.e.r("presence", listener);
  }
  giveUp() {
    const {s: connection} = this.e;
    connection.close(connection.Q ?? unreachable(connection.options.servers)), this.Es();
  }
  async leave() {
    this.e.n.E = roomLeft, await this.e.jn(this.e.n.xr()), this.e.f.end(!0), this.Es(), 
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
