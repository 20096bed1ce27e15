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
  return checkOptions(body), await core.i.call(() => {}), ask(core, body);
}

async function askAsWrite(core, body) {
  let response;
  checkOptions(body), await core.i.call(() => {}, {}, {
    _s: () => (response = ask(core, body)).catch(() => {})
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
    this.Je = watched, this._t = 0, this.Rt = 0, this.A = 1 / 0, this.ie = 1 / 0, this.xe = -1 / 0, 
    this.Rs = 0, this.Ms = -1 / 0;
  }
  get $t() {
    return now() - this.Rt < 1.25 * this._t;
  }
  get $s() {
    return now() < this.Ms + 6e4 ? this.Rs : 0;
  }
  get qt() {
    return Math.min(3e3, Math.max(400, 4 * this.Je.U()) * 2 ** this.$s);
  }
  At(pingEvery) {
    this._t = pingEvery, this.xe = 1 / 0, this.qs();
  }
  Kt() {
    this.As(), this.xe = -1 / 0, clearTimeout(this.p);
  }
  As() {
    this.Rt = now(), this.A = this.ie = 1 / 0, this.Mt?.(), this.Mt = void 0;
  }
  qs() {
    this.Ue(now() + this.qt);
  }
  Se(timeout2) {
    const leavesAt = now() + this.Je.Lt();
    this.A === 1 / 0 && (this.ie = leavesAt + this.qt, this.Je.Nn()), this.A = Math.min(this.A, leavesAt + timeout2), 
    this.Ue(Math.min(this.ie, this.A));
  }
  Dn() {
    this.Rs = this.$s + 1, this.Ms = now();
  }
  Ue(time) {
    time >= this.xe || (clearTimeout(this.p), this.xe = time, this.p = setTimeout(() => this.O(), Math.ceil(time - now())));
  }
  O() {
    const {Rt: heardAt, Je: watched} = this;
    const time = now();
    if (this.xe = 1 / 0, time >= this.A) return watched.Vn();
    if (time >= this.ie && (this.ie = 1 / 0, this.Mt = watched.Bn()), this.A < 1 / 0) return this.Ue(Math.min(this.ie, this.A));
    const pingAt = Math.min(Math.max(heardAt, watched.It()) + this.qt, heardAt + this._t + 1e3);
    time >= pingAt ? this.Se(5e3) : this.Ue(pingAt);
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
      Wt: answers,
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
    Wt: answer.status < 500,
    error
  };
}

var Requests = class {
  constructor(line) {
    this.j = line, this.Ft = 0, this.He = 8, this.x = /* @__PURE__ */ new Set;
  }
  Nt() {
    return ++this.Ft;
  }
  add(body, options = {}) {
    return new Promise((resolve, reject) => {
      const r = {
        ...options,
        H: body,
        M: 0,
        resolve,
        reject
      };
      const {Oe: stop} = options;
      this.x.add(r), this.j.Qe() && this.Pe(r), stop?.signal.addEventListener("abort", () => {
        this.x.delete(r) && (reject(stop.error), r.l && "acquire" === body.do && this.add({
          do: "cancel",
          request: r.l.id
        }, {
          Ks: !0
        }).catch(() => {}));
      }, {
        once: !0
      });
    });
  }
  Dt(body) {
    this.j.Qe() && this.T(stringify({
      id: this.Nt(),
      ...body
    }), e => this.j.m(e));
  }
  zn() {
    this.Ge = void 0, this.He = 8;
    const order = r => r.l?.id ?? this.Ft + 1;
    for (const r of [ ...this.x ].sort((a, b) => order(a) - order(b))) this.Pe(r);
  }
  Pe(r) {
    if (r.l) r.l.repeats++; else {
      const id = this.Nt();
      r.l = {
        id,
        text: stringify({
          id,
          ...r.H
        }),
        repeats: 0
      }, r.Jn?.(id);
    }
    r.M = now(), this.T(r.l.text, e => this.x.delete(r) && r.reject(e));
  }
  T(text, refuse) {
    byteLength(text) > 2 << 20 ? refuse(new ConclaveError("limit_exceeded", "a request can have at most 2 MiB")) : this.j.send(text);
  }
  Un(frame) {
    const r = [ ...this.x ].find(r2 => r2.l?.id === frame.id);
    if (r) if (frame.waiting) r.M = 1 / 0, r.waiting?.(); else if (frame.error) {
      const e = fromWire(frame.error);
      if (this.je(r, e), "unavailable" !== e.code || r.once || !this.j.Qe()) return;
      this.Ge ?? (this.Ge = this.Ft), frame.id > this.Ge && this.j.Ls(e, 0);
    } else r.once || (this.Ge = void 0), "txn" === r.H.do && (this.He = Math.min(512, Math.max(8, r.l.text.length / (now() - r.M + 1)))), 
    this.x.delete(r), r.resolve(frame.ok); else frame.error && /^(bad|limit|forb)/.test(frame.error.code) && this.j.m(fromWire(frame.error));
  }
  je(r, e) {
    const {repeats} = r.l;
    const wait = Number(e.details.retry_after_ms ?? 0);
    const undecided = "safe" === e.retry ? repeats > 0 : "unknown" === e.retry && "unknown_outcome" === e.code;
    if (undecided && !r.once) return this.j.Ls(e, wait + Math.random() * Math.min(2e3, 50 * 2 ** repeats));
    if ("safe" === e.retry && !r.once && "txn" !== r.H.do) {
      r.l = void 0, r.M = 1 / 0;
      const again = () => this.j.Qe() && this.x.has(r) && !r.l && this.Pe(r);
      return this.j.Te(again, (50 + wait) * (1 + Math.random()));
    }
    this.x.delete(r);
    const isShutOut = "forbidden" === e.code && ("join" === e.details.action || "barred" === e.details.reason);
    repeats && "txn" === r.H.do ? "bad_request" === e.code ? r.reject(new ConclaveError("unknown_outcome", e.message, "unknown", e.details)) : r.reject(isShutOut ? mayBeApplied(e) : e) : r.reject(e);
  }
  It() {
    return [ ...this.x ].reduce((oldest, r) => Math.min(oldest, r.M), 1 / 0);
  }
  Vt() {
    return 2e3 * this.He;
  }
  Lt() {
    const length = [ ...this.x ].reduce((sum, r) => sum + (r.l && r.M < 1 / 0 ? r.l.text.length : 0), 0);
    return Math.min(3e4, Math.floor(length / Math.max(8, this.He / 2)));
  }
  y(which, e) {
    for (const r of this.x) which(r) && this.x.delete(r) && r.reject(e);
  }
};

var mayBeApplied = e => new ConclaveError(e.code, e.message, "unknown", e.details);

var failed = why => new ConclaveError("unauthenticated", `the app's token function has failed: ${why}`, "safe");

var Tokens = class {
  constructor(source) {
    this.Xe = source, this.Ce = !0, this.Bt = !1, this.Is = !1;
  }
  async get(resumes) {
    const {Xe: source} = this;
    let token = source;
    if ("function" == typeof source) {
      if (resumes && !this.Ce) return;
      try {
        token = await (this.G = Promise.race(this.G ? [ this.G, source() ] : [ source() ]));
      } catch (e) {
        throw failed(e);
      } finally {
        this.G = void 0;
      }
      if (this.Is || (this.Is = null != token), "object" == typeof token || "string" == typeof token && token.length > 3e4) return;
    }
    if (null != token && "string" != typeof token) throw badRequest("token: must be a string");
    return token?.trim();
  }
  Hn() {
    this.Ce = this.Bt = !1;
  }
  je(e) {
    return "function" != typeof this.Xe ? e : this.Ce && this.Is && /^(missing|malformed)$/.test(String(e.details.reason)) ? Object.assign(failed(`its result is not a token (${e.message})`), {
      details: e.details
    }) : this.Bt ? e : (this.Bt = this.Ce, void (this.Ce = !0));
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
    this.options = options, this.L = handler, this.status = "connecting", this.client = randomId(), 
    this._e = 0, this.re = Date.now() - now(), this.U = 1 / 0, this.Re = 0, this.Ze = 0, 
    this.Ws = !0, this.Fs = now(), this.zt = /* @__PURE__ */ new Set, this.tt = !1, 
    this.si = () => {
      "connected" === this.status && this.Me(1006, "the browser is offline");
    }, this.wake = () => {
      const {status} = this;
      "connected" === status ? this.K.Se(2e3) : ("reconnecting" === status ? this.Q || this.Ye : "connecting" !== status || !this.ni) || this.Ut();
    }, this.Ee = new Tokens(options.token), this.w = new Requests({
      Qe: () => "connected" === this.status,
      send: text => this.send(text),
      Ls: (e, pause) => this.tt || this.retry(e, pause),
      Te: (f, ms) => this.Te(f, ms),
      m: e => handler.m(e)
    }), this.K = new Liveness({
      U: () => this.U,
      It: () => this.w.It(),
      Lt: () => this.w.Lt(),
      Nn: () => this.Ds(0),
      Bn: () => this.race(this.oe + 1, socket => this.Gn(socket)),
      Vn: () => this.Me()
    }), this.oe = Math.floor(Math.random() * options.servers.length), this.Ns = setInterval(() => this.O(), 1e3), 
    queueMicrotask(() => {
      this.st();
    });
  }
  request(body, options = {}) {
    return "closed" === this.status || options.once && "connected" !== this.status ? Promise.reject(this.X ?? roomLeft) : this.w.add(body, options);
  }
  Dt(body) {
    this.w.Dt(body);
  }
  get $t() {
    return "connected" === this.status && this.K.$t;
  }
  send(text) {
    const {Q: socket} = this;
    this.K.qs();
    try {
      socket?.send(text);
    } catch {
      queueMicrotask(() => this.Q === socket && this.Me());
    }
  }
  Vs(server) {
    const {Qn: room, servers} = this.options;
    return `${servers[server % servers.length]}/v1/rooms/${encodeURIComponent(room)}/socket`;
  }
  async st(opened) {
    if ("closed" === this.status) return;
    const {options} = this;
    const {servers} = options;
    opened ? this.Bs(opened) : this.oe++;
    const url = this.Vs(this.oe);
    this.o = new AbortController;
    const {signal} = this.o;
    let found = {
      Wt: !0,
      error: unreachable(servers)
    };
    if (this.Ze >= 3) {
      const stop = new AbortController;
      if (signal.addEventListener("abort", () => stop.abort()), this.after(1e4, () => stop.abort()), 
      found = await probe(url, servers, stop.signal), signal.aborted) return;
      if ("never" === found.error.retry && "connecting" === this.status) return this.close(found.error);
    }
    const tries = ++this.Ze;
    if (!found.Wt && this.Ws && 7 !== tries && tries % 16) return this.retry(found.error);
    let token;
    const failed2 = e => (this.Ze--, "safe" === e.retry ? this.retry(e) : this.close(e));
    this.after(1e4, () => failed2(unavailable("the app's token function has not returned")));
    try {
      token = await this.Ee.get(!!this.resume?.key);
    } catch (e) {
      return signal.aborted || failed2(e);
    }
    if (signal.aborted) return;
    if (this.resume ?? (this.resume = options.zs?.(token)), options.zs = void 0, opened) return this.Js(token);
    this.after(1e4, () => this.retry(found.error));
    const endRace = this.race(this.oe, socket => {
      this.Bs(socket), this.Js(token);
    }, e => e ? this.close(badRequest(`cannot connect to ${url}: ${e}`)) : this.retry(found.error));
    signal.aborted || (this.Ye = endRace);
  }
  race(first, won, failed2 = _ => {}) {
    const {servers, WebSocket} = this.options;
    return race(servers.length, index => new WebSocket(this.Vs(first + index).replace(/^http/, "ws")), (socket, index) => {
      this.oe = first + index, won(socket);
    }, failed2);
  }
  Gn(socket) {
    if (this.tt) return socket.close(4e3);
    this.K.Dn(), this.y(), this.st(socket), this.Us(unavailable("the server has stopped responding"));
  }
  Js(token) {
    const {options, client, resume} = this;
    this.after(this.Re ? 1e4 : 5e3, () => this.Me()), this.Ze = 0, this.hello ?? (this.hello = {
      id: this.w.Nt(),
      ...resume && {
        resume: {
          ...resume,
          rev: this.L.rev()
        }
      }
    }), this._e = now(), this.send(JSON.stringify({
      do: "hello",
      v: 1,
      agent: "js/0.7.0",
      client,
      ...options.hello(),
      ...this.hello,
      token
    }));
  }
  Bs(socket) {
    this.Q = socket;
    const isCurrent = () => this.Q === socket;
    socket.onmessage = e => {
      if (isCurrent()) {
        this.L.Jt(), this.K.As();
        try {
          const frame = parse(String(e.data));
          void 0 === frame.id ? this.L.Xn(frame) : frame.id === this.hello?.id ? this.Yn(frame) : this.w.Un(frame);
        } catch (e2) {
          this.retry(unavailable(`the server has sent something that is not a frame of Conclave: ${e2}`));
        }
      }
    }, socket.onclose = e => isCurrent() && this.Me(e.code, e.reason);
  }
  after(ms, f) {
    clearTimeout(this.et), this.et = setTimeout(f, ms);
  }
  Yn(frame) {
    if (clearTimeout(this.et), frame.error) return this.Zn(fromWire(frame.error));
    this.hello = void 0, this.Ee.Hn();
    const ok = frame.ok;
    const anew = !ok.peer_resumed;
    anew && "connecting" !== this.status && this.w.y(r => r.Ks, new ConclaveError("lock_timeout", "this peer was away for too long"));
    const asPeer = ok.peer && {
      peer: ok.peer,
      key: ok.resume_key ?? this.resume?.key
    };
    this.resume = ok.session ? {
      session: ok.session,
      ...asPeer
    } : void 0, this.K.At(ok.ping_ms ?? 2e4), this.Re = 0, this.X = void 0, this.status = "connected", 
    this.w.zn(), this.Hs(ok.now, this._e, 5), this.L.ei(ok, anew), this.L.status("connected");
  }
  Hs(time, sentAt, more) {
    if (!time) return;
    const took = now() - sentAt;
    const most = Date.parse(time) - sentAt;
    (most - took > this.re || most < this.re || took < this.U) && (this.U = took, this.re = most - took / 2), 
    more && this.U > 250 && this.Ds(more - 1);
  }
  Ds(more) {
    const sentAt = now();
    this.request({
      do: "ping"
    }, {
      once: !0
    }).then(ok => this.Hs(ok.now, sentAt, more), () => {});
  }
  Zn(e) {
    const {resume} = this.hello;
    if ("never" === e.retry && "unauthenticated" !== e.code && (this.hello = void 0), 
    resume && ("session_ended" === e.code || "forbidden" === e.code && "barred" !== e.details.reason)) return this.resume = void 0, 
    this.w.y(() => !0, sessionEnded), this.L.ti(sessionEnded), this.Ut();
    const error = "unauthenticated" === e.code ? this.Ee.je(e) : e;
    if (!error) return this.Ut();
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
    }), this.Us(e);
  }
  Us(e) {
    const isNew = "connected" === this.status || "connecting" === this.status && e.message !== this.X?.message;
    this.X = e, "connected" === this.status && (this.status = "reconnecting"), this.w.y(r => r.once, unavailable(e.message)), 
    isNew && this.L.status(this.status, e);
  }
  y(code = 4e3) {
    const {Q: socket} = this;
    this.Q = void 0, this.K.Kt(), this.Ye?.(), this.Ye = void 0, this.o?.abort(), clearTimeout(this.et), 
    socket?.close(code);
  }
  Ut() {
    this.y(), this.st();
  }
  get ni() {
    return !!this.o?.signal.aborted;
  }
  O() {
    const time = now();
    const slept2 = time > this.Fs + 3e3;
    this.Fs = time, slept2 && "connected" === this.status && this.wake();
  }
  Te(f, ms) {
    const timer = setTimeout(() => {
      this.zt.delete(timer), f();
    }, ms);
    this.zt.add(timer);
  }
  async leave() {
    if (this.tt = !0, "connected" === this.status) {
      const left = this.request({
        do: "leave"
      }).catch(() => {});
      await Promise.race([ left, new Promise(done => this.Te(done, 1e3)) ]);
    }
    this.close();
  }
  close(error) {
    "closed" !== this.status && (this.status = "closed", clearInterval(this.Ns), this.zt.forEach(clearTimeout), 
    this.y(1e3), this.X = error, this.w.y(() => !0, error ?? roomLeft), this.L.status("closed", error));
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
    this.s = connection, this.S = changed, this.oi = isDetached, this.ae = !1, this.grace = 15e3, 
    this.until = 0, this.nt = -1 / 0, this.qe = -1 / 0, this.Y = 1 / 0, this.I = /* @__PURE__ */ new Map, 
    this.C = !1;
  }
  get it() {
    return this.grace < 1e3 ? 3e3 : .9 * this.grace;
  }
  get Ae() {
    return this.ae || now() >= this.until && !this.ii;
  }
  get ii() {
    return this.qe <= this.nt && this.s.$t;
  }
  ri(sentAt) {
    return now() - sentAt < this.it / 2;
  }
  get Ht() {
    return this.it / 3;
  }
  rt(name, probe2) {
    this.I.size || (this.qe = Math.max(this.qe, this.nt)), this.I.set(name, probe2), 
    this.O();
  }
  y(name) {
    this.I.delete(name) && this.O();
  }
  ot(sentAt) {
    this.C || sentAt <= this.nt || this.oi() || (this.nt = sentAt, this.until = Math.max(this.until, sentAt + this.it), 
    this.Gt(this.ae && now() >= this.until), this.O());
  }
  At(helloSentAt, grace = this.grace) {
    this.grace = grace, this.ae && this.I.size || this.ot(helloSentAt), this.Gs(), this.O();
  }
  Kt() {
    this.until = Math.min(this.until, now() + this.grace), this.O();
  }
  end(forGood = !1) {
    this.C || (this.C = forGood), this.until = 0, this.Gt(!0), this.O();
  }
  Jt() {
    now() >= this.Y && this.O();
  }
  O() {
    if (clearTimeout(this.p), this.Y = 1 / 0, this.C || !this.I.size) return;
    const time = now();
    this.Ae ? this.Gt(!0) : time >= this.until && (this.until = time + Math.min(2e3, this.it));
    const askAt = () => this.qe + this.Ht;
    time >= askAt() && this.Gs(), this.Y = Math.min(this.ae ? 1 / 0 : this.until, askAt() > time ? askAt() : 1 / 0);
    for (const probe2 of [ ...this.I.values() ]) {
      const left = probe2.he?.() ?? 1 / 0;
      left > 0 ? this.Y = Math.min(this.Y, time + left) : (probe2.he = void 0, this.S());
    }
    clearTimeout(this.p), this.Y < 1 / 0 && !this.C && (this.p = setTimeout(() => this.O(), this.Y - time));
  }
  Gs() {
    if ("connected" !== this.s.status || !this.I.size) return;
    const sentAt = this.qe = now();
    for (const probe2 of this.I.values()) this.Se(probe2.H, {
      once: !0
    }).then(valid => {
      valid || probe2.ai?.(), this.ot(sentAt);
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
  Gt(lapsed) {
    lapsed !== this.ae && (this.ae = lapsed, this.S());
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
    this.locks = /* @__PURE__ */ new Map, this.W = /* @__PURE__ */ new Map, this.Z = /* @__PURE__ */ new Map, 
    this.Qs = (a, b) => {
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
  hi(last2) {
    for (const [topic, list] of this.W) list.length === last2 && this.Z.set(topic, {
      before: list[0].id
    });
  }
  Qt(e) {
    const at = "key" in e ? `${e.store}\0${e.key}` : "";
    switch (e.type) {
     case "put":
      return this.ci(at, e);

     case "message":
      return void (e.id && this.W.set(e.topic, [ ...this.ht(e.topic), keptMessage(e) ]));

     case "message_deleted":
      return this.Z.get(e.topic)?.Xt?.add(e.id), void this.W.set(e.topic, this.ht(e.topic).filter(m => m.id !== e.id));

     case "delete":
      return void this.entries.delete(at);

     case "lock":
      return this.li(at, e);

     case "session":
      return this.W.clear(), this.Z.clear(), void (this.session = "started" === e.state ? e.session : null);

     case "peer":
      "left" === e.state ? this.peers.delete(e.peer.peer) : this.peers.set(e.peer.peer, e.peer);
    }
  }
  ci(at, e) {
    e.delta && (e.value = patched(this.entries.get(at).value, e.delta), delete e.delta), 
    this.entries.set(at, e);
  }
  ht(topic) {
    return this.W.get(topic) ?? none;
  }
  li(at, e) {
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
    this.E = own, this.name = name, this.value = copy(own, name), this.$ = copy(own, name);
  }
  q() {
    const own = copy(this.E, this.name);
    const changed = !equal(own, this.$);
    if (changed && !equal(this.value, this.$)) throw badRequest(`${this.name} was changed both in the draft and outside`);
    this.value = changed ? own : copy(this.value, this.name), this.E = this.$ = 0;
  }
};

var inexactError = () => badRequest("a number with more digits than JavaScript can hold cannot be changed or copied");

function checkRead(holder, member) {
  if (isRounded(holder, member, unsafe)) throw inexactError();
}

var Draft = class _Draft {
  constructor(base, beforeWrite) {
    this.h = base, this.ts = beforeWrite, this.r = /* @__PURE__ */ new Map, this.read = /* @__PURE__ */ new Set, 
    this.Zt = /* @__PURE__ */ new Set, this.ce = /* @__PURE__ */ new Map, this.es = /* @__PURE__ */ new Map, 
    this.Xs = !1, this.Yt = new Proxy({}, {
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
    if (this.r.has(k)) return this.r.get(k)?.value;
    if (!has(this.h, k)) return this.Zt.add(k), onlyOwn ? void 0 : Object.prototype[k];
    const v = this.h[k];
    return isObject(v) ? getOrMake(this.ce, k, () => new _Draft(v, this.ts)).Yt : (checkRead(this.h, k), 
    this.read.add(k), Array.isArray(v) ? getOrMake(this.es, k, () => new Assigned(v, k)).value : v);
  }
  set(k, v) {
    if ("symbol" == typeof k) throw badRequest("a key cannot be a symbol");
    return void 0 === v ? this.delete(k) : (this.ts?.(), this.r.set(k, new Assigned(v, k)), 
    !0);
  }
  delete(k) {
    return "symbol" == typeof k || (this.ts?.(), has(this.h, k) ? this.r.set(k, void 0) : (this.r.delete(k), 
    this.Zt.add(k))), !0;
  }
  keys() {
    this.Xs = !0;
    const all = /* @__PURE__ */ new Set([ ...Object.keys(this.h), ...this.r.keys() ]);
    return [ ...all ].filter(k => !this.r.has(k) || this.r.get(k));
  }
  ss() {
    const all = new Map([ ...this.r ].map(([k, v]) => [ k, v?.value ]));
    for (const [k, {value}] of this.es) all.has(k) || equal(value, this.h[k]) || all.set(k, value);
    return all;
  }
  q() {
    for (const part of [ this.ce, this.es, this.r ]) part.forEach(v => v?.q());
  }
  get S() {
    return this.ss().size > 0 || [ ...this.ce ].some(([k, d]) => !this.r.has(k) && d.S);
  }
  value() {
    if (!this.S) return this.h;
    const result = {
      ...this.h
    };
    for (const [k, d] of this.ce) put(result, k, d.value());
    for (const [k, v] of this.ss()) void 0 === v ? delete result[k] : put(result, k, copy(v));
    return result;
  }
  Ys(patch, path, tested = !1, isReplaced = !1) {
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
    !missing.length && used.every(k => /^(\d+|-)$/.test(k)) && missing.push(""), (this.Xs || missing.length > patch.Zs || missing.some(k => has(this.h, k))) && (path ? test(path, this.h) : patch.Ke = !0, 
    tested = !0);
    for (const k of tested ? [] : missing) patch.Zs--, patch.tests.push({
      op: "absent",
      path: pointer(path, k)
    });
    for (const k of this.read) test(pointer(path, k), unround(this.h, k));
    for (const [k, d] of this.ce) d.Ys(patch, pointer(path, k), tested, isReplaced || this.r.has(k));
    for (const [k, value] of changes) patch.en.push({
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
    this.Le = !1, this.ct = !1, this.le = [], this.ns = 0, this.lt = !1, this.ut = !1;
  }
  get is() {
    return this.entry ? this.entry.value : this.ft;
  }
  sn(own) {
    const op = {
      initial: initialFor(own, this.ft),
      ...own,
      ...this.d,
      fence: this.fence
    };
    return "remove" === own.do && checkRemoval(own, this.is), 1 === this.le.push(op) && (this.tn = this.rs()), 
    this.ns++, op;
  }
  get di() {
    return this.ns && this.ns * byteLength(JSON.stringify([ this._() ]));
  }
  os() {
    if (this.le.length) throw badRequest(`${this.d.key} cannot be used after an atomic operation on it`);
  }
  N() {
    if (this.os(), !this.de) return;
    const {value} = this.de;
    this.de = void 0, this.ut = !0, void 0 !== value && this.assign(value);
  }
  get() {
    this.N(), "deleted" === this.r && "deleted" === this.dt && void 0 !== this.ft && (this.r = this.dt = this.entry = this.F = void 0, 
    this.ut = !0);
    const {entry, is: old} = this;
    if (this.read || (this.read = "deleted" === this.r && void 0 !== this.ft), !this.r) {
      const beforeWrite = () => {
        refuseLate(), this.os();
      };
      if (entry && isObject(old)) return (this.F ?? (this.F = new Draft(old, beforeWrite))).Yt;
      this.read = !0, entry && checkRead(entry, "value"), void 0 !== old && (this.value ?? (this.value = new Assigned(old, this.d.key)));
    }
    return this.value?.value;
  }
  ui() {
    return this.N(), this.entry && !this.r && (this.ct = !0), this.exists;
  }
  set(value, options) {
    if (this.N(), options.absent) {
      if (this.exists) throw keyExists(this.d.key);
      this.read = !0;
    }
    this.r = "set", this.value = new Assigned(value, this.d.key), this.options = options;
  }
  assign(value, dependOnAll = !1) {
    this.N(), this.read || (this.read = dependOnAll), "set" !== this.r && (this.r = this.entry && "deleted" !== this.r ? "changed" : "set"), 
    this.value = new Assigned(value, this.d.key);
  }
  delete(dependOnAll = !1) {
    this.N(), this.read || (this.read = dependOnAll), this.r = "deleted", this.value = void 0, 
    this.options = {};
  }
  q(hasOperations) {
    this.ut || (this.ut = hasOperations && !this.entry && "set" === this.dt), this.dt = this.r, 
    this.le.length && !equal(this.tn, this.rs()) && this.os(), this.F?.q(), this.value?.q(), 
    this.le.length && (this.de = {
      value: this._()
    }), this.le = [];
  }
  get exists() {
    return void 0 !== this._();
  }
  expiry(time) {
    const {ttl} = this.options;
    return "set" !== this.r ? this.entry?.expires_at : ttl ? new Date(time + ttl).toJSON() : void 0;
  }
  as(peer, self = peer) {
    this.N(), this.read = !0;
    const bound = "set" === this.r ? this.options.bind : this.entry?.bound_to;
    return !!peer && this.exists && peer === (!0 === bound ? self : bound);
  }
  get nn() {
    return !this.r && (this.F ? this.F.S : !!this.value && !equal(this.value.value, this.is));
  }
  _() {
    let value = this.de ? this.de.value : this.rs();
    for (const op of this.le) {
      const next = predict(op, void 0 === value ? op.initial : value);
      void 0 !== next ? value = next : this.lt || (this.lt = "remove" !== op.do);
    }
    return value;
  }
  rs() {
    if (this.F && !this.r) return this.F.value();
    const value = this.r || this.nn ? this.value?.value : this.entry?.value;
    return value && copy(value);
  }
  hs(ifs, then, peeks, absentLeft) {
    const {entry, F: draft, options, fence, r: written, nn: changedInPlace} = this;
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
      en: [],
      Ke: dependsOnRevision,
      Zs: absentLeft
    };
    if (draft?.Ys(patch, "", patch.Ke), !written && !changedInPlace) {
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
      ops: [ ...patch.tests, ...patch.en ],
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
  if (!Transaction.k) throw badRequest("the transaction is over; use it only inside its function");
}

var _Transaction = class _Transaction {
  constructor(base) {
    this.h = base, this.keys = /* @__PURE__ */ new Map, this.D = /* @__PURE__ */ new Set, 
    this.ee = [], this.pt = /* @__PURE__ */ new Map, this.mt = /* @__PURE__ */ new Map, 
    this.$ = /* @__PURE__ */ new Map, this.fi = /* @__PURE__ */ new Map, this.rn = !1, 
    this.on = 0;
  }
  key(at, fence) {
    const id = placeId(at);
    this.D.has(id) || this.$.set(id, this.yt(at)), this.D.add(id);
    const k = getOrMake(this.keys, id, () => new KeyDraft(at, this.h.V(at), this.h.cs(at)));
    return k.fence = fence ?? k.fence, k;
  }
  yt(at) {
    const id = placeId(at);
    return this.D.has(id) ? this.$.get(id) : this.an(at);
  }
  an(at) {
    const key = this.keys.get(placeId(at));
    return key ? key._() : this.h.V(at)?.value;
  }
  hn(at) {
    const key = this.key(at);
    return key.N(), key.Le = !0, freeze(this.yt(at));
  }
  pi(at) {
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
  te(call) {
    this.D.clear(), this.$.clear(), _Transaction.k = !0;
    try {
      const {length} = this.ee;
      const result = call(this);
      for (const id of this.D) this.keys.get(id).q(this.ee.length > length);
      return this.mi(), result;
    } finally {
      _Transaction.k = !1;
    }
  }
  mi() {
    const {fi: created} = this;
    const made = [ ...this.D ].filter(id => void 0 === this.$.get(id)).map(id => this.keys.get(id));
    const keys = made.filter(k => k.exists);
    this.rn || (this.rn = keys.some(k => k.entry || k.d.key < (created.get(k.d.store) ?? "")));
    for (const {d: place} of keys) place.key > (created.get(place.store) ?? "") && created.set(place.store, place.key);
  }
  add(op) {
    this.ee.push(op);
  }
  get cn() {
    return [ ...this.keys.values() ].some(k => k.ut);
  }
  yi() {
    const {h: base, keys} = this;
    return {
      cs: at => base.cs(at),
      B: base.B,
      gt: at => base.gt(at).map(e => ({
        ...e,
        rev: 0
      })),
      V: at => {
        const key = keys.get(placeId(at));
        if (!key) return base.V(at);
        const value = key._();
        return void 0 === value ? void 0 : {
          value
        };
      }
    };
  }
  get size() {
    return this.keys.size + this.ee.length + this.pt.size + this.mt.size;
  }
  get ln() {
    return this.h.B?.includes("sums_only");
  }
  get gi() {
    return (this.ln ? 4 << 20 : 1 << 20) / [ ...this.keys.values() ].reduce((sum, k) => sum + k.di, 0);
  }
  hs() {
    const ifs = [ ...this.pt.values() ];
    const then = [ ...this.mt.values() ];
    const peeks = [];
    for (const [id, k] of this.keys) {
      const isUnder = prefixes => [ ...prefixes.keys() ].some(start => id.startsWith(start));
      const [ownIfs, ownPeeks] = isUnder(this.pt) ? [ [], [] ] : [ ifs, peeks ];
      const ops = [];
      k.hs(ownIfs, ops, ownPeeks, this.h.B?.includes("absent_fields") ? 100 : 0);
      for (const op of ops) isUnder(this.mt) && (op.if && ownIfs.push({
        ...k.d,
        ...op.if
      }), op.if = void 0, "delete" === op.do) || then.push(op);
    }
    return ifs.push(...peeks.splice(0, 128 - ifs.length)), this.on = peeks.length, then.push(...this.ee), 
    {
      ...ifs.length && {
        if: ifs
      },
      then,
      ...this.ln && {
        sums_only: !0
      }
    };
  }
};

_Transaction.k = !1;

var Transaction = _Transaction;

var Answer = class _Answer extends Promise {
  constructor() {
    super(...arguments), this.dn = !1;
  }
  static get [Symbol.species]() {
    return Promise;
  }
  then(ok, failed2) {
    return this.dn = !0, super.then(ok, failed2);
  }
  static of(start, report) {
    const answer = new _Answer(start);
    return Promise.prototype.then.call(answer, void 0, e => {
      setTimeout(() => answer.dn || report(e));
    }), answer;
  }
};

var Writer = class {
  constructor(base, link) {
    this.h = base, this.R = link, this.c = [], this.Ie = [], this.We = !1, this.se = !1, 
    this.ue = 0, this.Fe = 0, this.vt = 0, this.un = [], this.u = new Transaction(base);
  }
  get fn() {
    return this.se;
  }
  get G() {
    return this.se || this.c.length > 0;
  }
  get l() {
    return this.Ie.flatMap(f => f.Ne);
  }
  ls(place) {
    return this.u.keys.get(place);
  }
  call(run, {deadline = 1e4, optimistic = !0} = {}, traits) {
    return Answer.of((resolve, reject) => {
      const refused = Transaction.k ? badRequest("the function that changes the state must not be async, or write elsewhere") : this.C;
      if (refused) return reject(refused);
      const call = {
        ...traits,
        te: run,
        pn: 0,
        optimistic,
        me: !1,
        until: performance.now() + deadline,
        resolve,
        reject
      };
      deadline < 2 ** 31 && (call.p = setTimeout(() => this.ds(), deadline)), this.G || (this.vt = 0), 
      this.c.push(call), optimistic && this.us(call), call.me || this.ye();
    }, e => this.R.m(e));
  }
  te(tx, call) {
    for (const {ge: loss} of call.g ?? []) if (loss) throw loss;
    this.k = tx;
    try {
      return tx.te(call.te);
    } finally {
      this.k = void 0;
    }
  }
  us(call) {
    try {
      this.te(this.u, call);
    } catch (e) {
      return this.P([ call ], e), this.ve();
    }
    this.R.S(this.u.D);
  }
  ve() {
    const before2 = this.u;
    this.u = this.mn([ ...this.l, ...this.c ].filter(c => c.optimistic)).be, this.R.S(/* @__PURE__ */ new Set([ ...before2.keys.keys(), ...this.u.keys.keys() ]));
  }
  mn(calls, enough = 1 / 0, base = this.h) {
    for (;;) {
      const tx = new Transaction(base);
      const results = [];
      const uses = [];
      try {
        const splits = enough < 1 / 0 && this.vt < 10;
        const mustSplit = () => splits && tx.rn || enough < 1 / 0 && tx.cn;
        for (;results.length < calls.length && tx.size < enough && !mustSplit(); ) {
          const before2 = tx.ee.length;
          results.push(this.te(tx, calls[results.length])), uses.push([ ...tx.D, ...tx.ee.slice(before2) ]);
        }
        if (calls.length = results.length, !mustSplit() || calls.length < 2) return {
          be: tx,
          results,
          yn: uses
        };
        this.vt++, calls.pop();
      } catch (e) {
        if (enough < 1 / 0 && tx.cn) {
          calls.length = results.length;
          continue;
        }
        const [bad] = calls.splice(results.length, 1);
        this.l.includes(bad) || this.P([ bad ], e);
      }
    }
  }
  ye() {
    if (this.R.fs() && this.c.length) return this.We ? queueMicrotask(() => this.ps(this.We)) : void (this.se || this.pe || (this.se = !0, 
    queueMicrotask(() => {
      const isWary = call => call?.vi || this.fe && this.lt(call);
      for (;this.Ie.length < 32 && isWary(this.c[0]); ) this.ms(!0);
      this.Ie.length || this.ms();
    })));
  }
  lt(call) {
    const tx = new Transaction(this.h);
    try {
      call && this.te(tx, call);
    } catch {
      return !1;
    }
    return [ ...tx.keys.values() ].some(k => k.lt);
  }
  ps(on) {
    for (this.We = on; on && this.R.fs() && this.c.length; ) this.ms();
    this.bt(), this.ye();
  }
  async ms(expectsRefusal) {
    const {Ie: flights} = this;
    const base = expectsRefusal ? void 0 : flights[flights.length - 1]?.be.yi();
    let calls = this.c.slice(0, expectsRefusal || this.ue > flights.length ? 1 : this.fe);
    const guards = calls[0]?.g;
    const otherAt = calls.findIndex(c => c.g !== guards);
    otherAt > 0 && (calls.length = otherAt);
    const requestAt = calls.findIndex(c => c._s);
    let body;
    let flight;
    for (requestAt >= 0 && (calls.length = requestAt || 1); ;) {
      flight = {
        Ne: calls,
        ...this.mn(calls, 100, base)
      }, body = flight.be.hs();
      const size = flight.be.size + (guards?.length ?? 0);
      const isDivisible = !this.We && 2 * body.then.length > calls.length;
      const length = isDivisible && this.R.Vt?.() || 1048576;
      const fits = Math.min(length / JSON.stringify(body).length, flight.be.gi);
      if (calls.length < 2 || size <= 128 && fits >= 1) break;
      calls = calls.slice(0, Math.max(1, calls.length * Math.min(fits, size > 128 ? .5 : .9)));
    }
    this.se = !0, flight.gn = body.then, flights.push(flight);
    const sent = new Set(calls);
    this.c = this.c.filter(c => !sent.has(c));
    try {
      if (0 === requestAt) await calls[0]._s(); else if (body.then.length || body.if) {
        const hasRead = body.if;
        guards && (body.if = [ ...guards.map(({at, fence}) => ({
          ...at,
          fence
        })), ...hasRead ?? [] ]);
        const writesTooMuch = body.then.length > 128;
        if (writesTooMuch || (body.if ?? []).length > 128) throw badRequest(`a transaction can ${writesTooMuch ? "write" : "read"} at most 128 keys`);
        const answer = await this.R.send({
          do: "txn",
          ...body
        });
        if (!1 === answer.applied) throw guards && !hasRead ? new ConclaveError("stale_fence", "the servers have refused the fence of the lock") : new ConclaveError("conflict", "others have changed what this write depends on");
        for (const [i, c] of calls.entries()) {
          const result = c.ne && answer.results[body.then.indexOf(flight.yn[i][1])];
          result && !isRounded(result, "value", unsafe) && (flight.results[i] = result.value);
        }
        flight.be.on && this.R.m(badRequest("a write was applied, but has read too many keys to check all: use tx.entries"));
      }
    } catch (e) {
      flight.error = e;
    }
    flight.ys = !0, flights.every(f => f.ys) && this.bi();
  }
  bi() {
    const flights = this.Ie.splice(0);
    flights.some(f => !f.error) && (this.fe = void 0);
    for (const {Ne: calls, results} of flights.filter(f => !f.error)) {
      this.Fe = 0, this.ue = Math.max(0, this.ue - 1);
      for (const [i, c] of calls.entries()) this.q(c, () => c.resolve(results[i]));
    }
    let overtaken = !1;
    for (const flight of flights.reverse()) {
      const {Ne: calls, error} = flight;
      error && overtaken ? (this.P(isAtomicRefusal(flight, error) ? condemned(flight, error) : calls, error), 
      this.P(calls, notApplied())) : error && this.je(flight, error), overtaken || (overtaken = !error || "unknown" === error.retry || "unknown_outcome" === error.code);
    }
    this.se = !1, this.R.ys(), this.c.some(c => c.gs) && this.ds(), this.ye(), this.bt();
  }
  je(flight, e) {
    const {Ne: calls} = flight;
    const open = calls.filter(c => !c.me);
    const isFinal = isAtomicRefusal(flight, e);
    const isStale = "conflict" === e.code && !isHiddenConflict(e) && !isFinal;
    if (isStale || "safe" === e.retry || "wrong_type" === e.code && !isFinal && this.Fe < 3) {
      if (this.c.unshift(...open), this.Fe++, isStale) {
        for (const c of open) c.vn || c.ne || c.pn++;
        for (const c of this.c) c.gs = !0;
        const atomics = open.findIndex(c => !c.ne);
        atomics > 0 && (this.fe = atomics);
      }
      const wait = "safe" === e.retry ? Number(e.details.retry_after_ms ?? 50) : 0;
      const more = this.Fe > 3 || wait ? Math.random() * Math.min(1e3, 5 * 2 ** this.Fe) : 0;
      if (!(wait + more)) return;
      clearTimeout(this.pe), this.pe = setTimeout(() => {
        this.pe = void 0, this.ye();
      }, wait + more);
    } else if (calls.length > 1 && "never" === e.retry && "session_ended" !== e.code && "unknown_outcome" !== e.code) {
      this.c.unshift(...open);
      for (const c of this.c) c.gs = !0;
      const bad = condemned(flight, e);
      const passed = isFinal && calls.indexOf(bad[0]);
      if (bad.length ? this.fe = passed || Math.min(calls.length - bad.length, 32) || void 0 : /^(result|work)_bytes$/.test(e.details.limit) ? this.fe = calls.length >> 1 : this.ue = open.length, 
      "step" === e.details.reason) for (const c of open) c.vi = c.ne;
      this.vt = 10, this.P(bad, e);
    } else this.ue = Math.max(0, this.ue - 1), this.P(open, e);
  }
  q(call, how) {
    call.me || (call.me = !0, clearTimeout(call.p), how());
  }
  P(calls, e) {
    for (const c of calls) this.q(c, () => c.reject(e));
    this.c = this.c.filter(c => !c.me), this.bt();
  }
  ds() {
    const due = c => performance.now() + 5 >= c.until;
    const isHealthy = this.R.fs();
    this.P(this.l.filter(due).filter(c => {
      const left = c.until + 2e3 - performance.now();
      return !(!c.me && c.gs && isHealthy && !(left <= 5) && (clearTimeout(c.p), c.p = setTimeout(() => this.ds(), left), 
      1));
    }), new ConclaveError("unknown_outcome", "no server has responded in time; the write may be applied", "unknown"));
    const waiting = this.c.filter(due);
    waiting.length && (this.P(waiting.filter(c => c.pn > (isHealthy ? 0 : 3)), new ConclaveError("conflict", "others keep changing what it reads; use an atomic operation such as add, or a lock, whose queue is fair", "safe")), 
    this.P(waiting, notApplied()), this.ve());
  }
  y(e) {
    this.P(this.c, e), this.ve();
  }
  end(e) {
    this.C = e, clearTimeout(this.pe), this.pe = void 0, this.P(this.l, "session_ended" === e.code ? e : mayBeApplied(e)), 
    this.P(this.c, e), this.ve();
  }
  wi() {
    return new Promise(done => {
      this.un.push(done), this.bt();
    });
  }
  bt() {
    !this.We && this.se || this.c.length || this.un.splice(0).forEach(done => done());
  }
};

var notApplied = () => unavailable("no server has applied the write in time");

var isAtomicRefusal = ({gn: operations}, {code, details}) => /^(conflict|wrong_type)$/.test(code) && /^(add|append|remove|update)$/.test(operations?.[details.index]?.do);

function condemned(flight, e) {
  const {Ne: calls, yn: uses, gn: operations} = flight;
  const {code, details} = e;
  const op = operations?.[details.index];
  if (isAtomicRefusal(flight, e)) {
    const first = uses.findIndex(used => used.includes(op));
    let end = first + 1;
    for (;calls[first].ne && calls[end]?.ne && equal(uses[end], uses[first]); ) end++;
    return calls.slice(first, end);
  }
  const isOfOneWrite = "limit_exceeded" === code ? /^((value|message|session)_bytes|keys_per_store)$/.test(details.limit) : /^(forbidden|locked|stale_fence|bad_request)$/.test(code) && !/^(condition|exists|step)$/.test(details.reason);
  if (!op || !isOfOneWrite) return [];
  const place = placeId(op);
  const users = calls.filter((_, i) => uses[i].some(used => used === op || used === place));
  return users.length < 2 ? users : !/^(locked|stale_fence)$/.test(code) || operations.some(other => "release" === other.do) ? [] : users.filter(c => c.ne ? uses[calls.indexOf(c)][1].fence === op.fence : "locked" === code && c.vn);
}

var Core = class extends Emitter {
  constructor(options, watch, defaultAt) {
    super(), this.watch = watch, this.cs = defaultAt, this.t = new Replica, this.z = /* @__PURE__ */ new Map, 
    this.wt = /* @__PURE__ */ new Map, this.node = "", this.B = [], this.kt = 0, this.u = /* @__PURE__ */ new Map, 
    this.De = /* @__PURE__ */ new Map, this.wn = 0, this.Ve = [], this.Ot = !1, this.J = !1, 
    this.xt = {}, this.i = new Writer(this, {
      Vt: () => this.s.w.Vt(),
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
          this.J || await new Promise(done => {
            const stop = this.n("complete", () => done(stop()));
          });
        }
      },
      fs: () => "connected" === this.s?.status && this.J,
      m: e => this.m(e),
      S: places => this.update(() => {
        for (const p of places) this.us(p);
      }),
      ys: () => this.update(() => {
        this.Ot = !1, this.kn(), this.i.ve();
      })
    }), this.s = new Connection(options, this), this.f = new Lease(this.s, () => this.a("lease"), () => "detached" === this.t.peers.get(this.self)?.state);
  }
  V(at) {
    return this.t.entries.get(placeId(at));
  }
  gt({store: store2, key}) {
    return [ ...this.t.entries.values() ].filter(e => e.store === store2 && e.key.startsWith(key));
  }
  value(place) {
    return this.u.has(place) ? this.u.get(place) : this.t.entries.get(place)?.value;
  }
  On(peer) {
    const self = this.t.peers.get(this.self);
    return peer?.peer !== this.self && !("detached" === peer?.state && isSamePerson(self, peer));
  }
  us(place) {
    this.bs(place);
    const written = this.i.ls(place);
    written ? this.u.set(place, written._()) : this.u.delete(place);
  }
  bs(place) {
    this.De.has(place) || this.De.set(place, [ this.value(place), this.t.entries.get(place) ]), 
    this.xn(place);
  }
  xn(place) {
    const store2 = storeOf(place);
    this.wt.set(store2, (this.wt.get(store2) ?? 0) + 1);
  }
  update(change) {
    this.wn++;
    try {
      change();
    } finally {
      --this.wn || this.ki();
    }
  }
  ki() {
    const changed = [];
    const rewritten = /* @__PURE__ */ new Set;
    for (const [place, [old, entry]] of this.De) {
      const fresh = this.value(place);
      const value = reuse(old, fresh);
      value !== fresh && (this.u.has(place) ? this.u.set(place, value) : this.t.entries.get(place).value = value), 
      freeze(value), value !== old ? changed.push(place) : entry?.rev !== this.t.entries.get(place)?.rev && rewritten.add(storeOf(place)), 
      this.xn(place);
    }
    const touched = [ ...this.De.keys() ];
    this.De.clear();
    const stores = new Set(changed.map(storeOf));
    for (const p of changed) this.a(`key ${p}`);
    for (const p of touched) this.a(`entry ${p}`);
    for (const s of stores) this.a(`store ${s}`);
    for (const s of rewritten) stores.has(s) || this.a(`metadata ${s}`);
  }
  Sn(what) {
    if ("connected" !== this.s.status) return Promise.resolve();
    let stop;
    const disconnected = new Promise(done => stop = this.n("status", done));
    return Promise.race([ what, disconnected ]).then(stop);
  }
  St(e, feature) {
    return "bad_request" !== e.code || this.B.includes(feature) ? e : this.Pt(feature);
  }
  Pt(feature) {
    return badRequest(`node ${this.node} is too old for ${feature}; upgrade the cluster`);
  }
  m(e) {
    this.$e.has("error") ? this.a("error", e) : console.error(e);
  }
  rev() {
    return this.J ? this.vs : void 0;
  }
  ei(ok, anew) {
    const before2 = this.self;
    this.self = ok.peer, this.node = ok.node, this.B = ok.features ?? [], this.bn = ok.ignored?.includes("kept_last") ? void 0 : this.watch.we.messages, 
    this.kt++, ok.options?.includes("peer_count") || (this.peerCount = void 0), ok.peer && ok.ignored?.includes("keep") && this.m(this.Pt("kept_messages")), 
    ok.peer && ok.ignored?.some(member => /^(lasting|grace_ms|linger_ms)$/.test(member)) && this.m(this.Pt("lasting, grace and linger")), 
    anew && before2 && (this.xt.newPeer = !0, this.a("locks lost")), ok.stream_resumed || (this.J = !1, 
    this.Ve.push({
      reset: "reconnected"
    })), this.Ot = this.i.fn, this.f.At(this.s._e, ok.grace_ms);
  }
  Jt() {
    this.f.Jt();
  }
  ti(e) {
    this.xt.newSession = !0, this.f.end(), this.i.y(e), this.J = !1, this.Ve = [], this.Ot = !1;
  }
  status(status, error) {
    "closed" !== status && this.s.resume?.peer ? "reconnecting" === status && this.f.Kt() : this.f.end("closed" === status), 
    "closed" === status && this.i.end(error ?? roomLeft);
    const detail = this.xt;
    "connecting" !== status && (this.xt = {}), this.a("status", status, {
      ...detail,
      ...error && {
        error
      }
    }), this.i.ye();
  }
  Xn(frame) {
    if (frame.tally) return this.a("tally", frame);
    if (void 0 !== frame.peer_count) return null === frame.peer_count && null !== this.peerCount && this.m(new ConclaveError("forbidden", "peerCount needs the right peers")), 
    this.peerCount = frame.peer_count, this.a("peers");
    for (const e of frame.events ?? []) "lock" === e.type && this.a("lock received", e);
    this.Ve.push(frame), frame.reset && (this.J = !1), "number" != typeof frame.rev || frame.more || (this.vs = frame.rev, 
    frame.snapshot && (this.J = !0)), this.update(() => this.kn()), frame.snapshot && this.J && (this.a("complete"), 
    this.i.ye());
  }
  Oi(frame) {
    return !!this.i.fn && (this.Ot || this.watch.Pn || !!frame.events?.some(e => ("put" === e.type || "delete" === e.type) && e.by?.peer === this.self));
  }
  kn() {
    let frame;
    let below = !1;
    for (;(frame = this.Ve[0]) && !this.Oi(frame); ) this.Ve.shift(), below = this.Qt(frame) || below;
    below && this.i.ve();
  }
  Qt(frame) {
    if (frame.reset) this.snapshot = void 0; else {
      if (frame.snapshot) {
        const next = this.snapshot ?? (this.snapshot = new Replica);
        if (next.add(frame.snapshot), frame.more) return !1;
        this.snapshot = void 0;
        for (const at of [ ...this.t.entries.keys(), ...next.entries.keys() ]) this.bs(at);
        return this.t = next, next.hi(this.bn), this.kt++, this.a("replaced", frame.rev), 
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
        before2 = this.t.entries.get(at), this.bs(at), below || (below = !!this.i.ls(at));
      }
      return "peer" === e.type && this.kt++, this.t.Qt(e), before2;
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
    this.e = core, this.Be = /* @__PURE__ */ new Map, this.ke = /* @__PURE__ */ new Map, 
    this.jn = 0, core.n("locks lost", () => this.Tn(notInRoom)), core.n("lease", () => {
      const {status} = core.s;
      core.f.Ae && this.Tn("closed" === status || core.i.C ? notInRoom : unconfirmed);
    }), core.n("lock received", e => {
      const held = this.ke.get(placeId(e));
      endsGrant(e) && held?.fence === e.fence && held.lose(`the lock was ${e.state}`);
    }), core.n("replaced", rev => {
      this.jn = rev;
      for (const [place, held] of this.ke) this.Cn(place, held) && held.lose(gone);
      for (const place of core.t.locks.keys()) this.ws(place);
    }), core.n("locks", e => e && this.ws(placeId(e)));
  }
  En(place, fence) {
    return !!this.e.t.locks.get(place)?.holders.some(h => h.fence === fence);
  }
  Cn(place, grant) {
    return grant.xi && grant.fence <= this.jn && !this.En(place, grant.fence);
  }
  Tn(why) {
    for (const h of this.ke.values()) h.lose(why);
  }
  ws(place) {
    const {t: replica, self} = this.e;
    const stray = !this.Be.has(place) && replica.locks.get(place)?.holders.find(h => h.owner === self);
    stray && this._n(place, this.release(place, stray.fence));
  }
  async _n(place, turn) {
    this.Be.set(place, turn), await turn, this.Be.get(place) === turn && this.Be.delete(place);
  }
  release(place, fence, wasLost) {
    const [store2, key] = place.split("\0");
    return this.e.i.call(tx => tx.add({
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
  async Rn(at, work, {wait = 1 / 0, signal}, lends) {
    const place = placeId(at);
    const begun = now();
    const before2 = this.Be.get(place);
    let release;
    const turn = new Promise(done => release = done);
    const turnOver = this._n(place, (before2 ?? Promise.resolve()).then(() => turn));
    const stop = new AbortController;
    const abort = () => stop.abort();
    const abortIn = ms => wait < 864e5 ? setTimeout(abort, ms) : void 0;
    signal?.addEventListener("abort", abort);
    let timer = abortIn(wait);
    const aborted = new Promise(done => stop.signal.addEventListener("abort", () => done()));
    const {s: connection, i: writer} = this.e;
    let grant;
    let endedFence = 0;
    const stopListening = this.e.n("lock received", e => {
      endsGrant(e) && placeId(e) === place && (endedFence = Math.max(endedFence, e.fence));
    });
    try {
      if (before2 && !signal?.aborted) {
        let queued = wait >= 864e5 && !signal && "closed" !== connection.status;
        queued && connection.Te(() => queued && this.Si(at), 5e3), await Promise.race([ before2, aborted ]), 
        queued = !1;
      }
      clearTimeout(timer), writer.G && !signal?.aborted && await Promise.race([ writer.call(() => {}, {
        deadline: wait + 1e3
      }).catch(() => {}), aborted ]);
      const left = () => Math.min(864e5, Math.max(0, Math.round(wait - now() + begun)));
      let replica;
      for (timer = abortIn(left() + 2e3); !grant || endedFence >= grant.fence || replica !== this.e.t && this.Cn(place, grant); ) {
        if (signal?.aborted || stop.signal.aborted) throw timeout;
        endedFence = 0, replica = this.e.t;
        const askedAt = now();
        grant = await this.acquire(at, left(), stop.signal).catch(e => {
          if ("not_holder" !== e.code && !("lock_timeout" === e.code && now() - askedAt > 8634e4 && left())) throw e;
        });
      }
    } catch (e) {
      throw release(), turnOver.then(() => this.ws(place)), e;
    } finally {
      clearTimeout(timer), stopListening(), signal?.removeEventListener("abort", abort);
    }
    return this.rt(at, grant, stop, work, release, lends);
  }
  Si(at) {
    this.ke.has(placeId(at)) && console.warn(`conclave: this room waits for its own lock ${JSON.stringify(at.key)}; locks are not reentrant`);
  }
  async acquire(at, wait_ms, signal) {
    const {s: connection, f: lease} = this.e;
    const options = {
      Ks: !0,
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
    const waiting = () => probes ?? (probes = setInterval(probe2, .75 * lease.Ht));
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
    const isOldWait = !!probes && (helloSentAt !== connection._e || now() - sentAt > lease.Ht);
    let unsure = isOldWait || !this.En(placeId(at), fence);
    for (;unsure || !lease.ri(sentAt); ) {
      if (signal.aborted) throw timeout;
      if (sentAt = now(), !await lease.Se({
        do: "validate",
        ...at,
        fence
      }, options, () => visible = !1)) return;
      unsure = !1;
    }
    return lease.ot(sentAt), {
      fence,
      xi: visible
    };
  }
  async rt(at, grant, stop, work, endTurn, lends) {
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
    }), lends && core.z.set(place, fence), core.f.rt(place, {
      H: {
        do: "validate",
        ...at,
        fence
      },
      ai: () => lose(gone)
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
      guard.Pi = !0, core.z.delete(place), await core.Sn(release().then(endTurn));
    }
    if (!lends && guard.ge) throw guard.ge;
    return result;
  }
};

var timeout = new ConclaveError("lock_timeout", "the wait for the lock is over");

async function loadOlder(core, topic, limit = core.watch.we.messages) {
  const older = core.t.Z.get(topic);
  older && await (older.Mn ?? (older.Mn = loadPage(core, topic, older, limit)));
}

async function loadPage(core, topic, older, limit = 50) {
  const deleted = older.Xt = /* @__PURE__ */ new Set;
  const request = {
    do: "messages",
    topic,
    before: older.before,
    limit: Math.min(limit, 1e3)
  };
  const {messages, next} = await ask(core, request).catch(e => {
    throw older.Mn = older.Xt = void 0, e;
  });
  older.Mn = older.Xt = void 0;
  const {t: replica} = core;
  if (replica.Z.get(topic) !== older) return loadOlder(core, topic, limit);
  const page = messages.map(keptMessage).filter(m => !deleted.has(m.id));
  replica.W.set(topic, [ ...page, ...replica.ht(topic) ]), next ? older.before = next : replica.Z.delete(topic), 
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
  const {s: connection, i: writer} = core;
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
    }, !writer.C);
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
  }), addEventListener("offline", connection.si, {
    signal
  }), document.addEventListener("visibilitychange", () => "visible" === document.visibilityState && connection.wake(), {
    signal
  }), document.addEventListener("securitypolicyviolation", e => {
    "connect-src" === e.effectiveDirective && (connection.Ws = !1);
  }, {
    signal
  }), () => {
    stop.abort(), save();
  };
}

var Presence = class {
  constructor(core) {
    this.e = core, this.values = /* @__PURE__ */ new Map, this.M = -1 / 0, this.ze = [], 
    this.jt = !1, core.n("message ~presence", (data, {peer}) => {
      peer && core.t.peers.has(peer) && (this.values.set(peer, reuse(this.values.get(peer), data)), 
      this.S());
    }), core.n("peers", () => {
      for (const peer of this.values.keys()) core.t.peers.has(peer) || this.values.delete(peer);
      const {list} = this;
      const shown = this.u();
      (list ? list.size !== shown.size || [ ...shown.keys() ].some(p => !list.has(p)) : shown.size) && this.S();
    }), core.n("status", status => "connected" === status ? this.send("all") : "closed" === status && this.Oe()), 
    core.n("snapshot", () => this.retry()), core.n("event", e => {
      "peer" === e.type && (e.peer.peer === core.self ? this.retry() : /^(joined|attached)$/.test(e.state) && !core.B.includes("presence") && core.t.peers.size <= 100 && this.send([ e.peer.peer ]));
    });
  }
  get others() {
    return this.list ?? (this.list = this.u());
  }
  u() {
    return new Map([ ...this.values ].filter(([peer]) => this.e.On(this.e.t.peers.get(peer))));
  }
  S() {
    this.list = void 0, this.e.a("presence");
  }
  set(value) {
    const own = copy(value, "presence");
    equal(own, this.E) || (this.E = own, this.send("all"));
  }
  retry() {
    this.jt && this.send("all");
  }
  send(to, pause = this.M + 50 - now()) {
    void 0 !== this.E && "connected" === this.e.s.status && (this.ze = "all" === to || "all" === this.ze ? "all" : [ ...this.ze, ...to ], 
    this.p ?? (this.p = setTimeout(() => this.Pe(), Math.max(0, pause))));
  }
  Pe() {
    const {ze: audience, e: core} = this;
    this.Oe(), this.M = now();
    const to = "all" === audience ? void 0 : {
      peers: audience
    };
    const body = {
      do: "send",
      topic: "~presence",
      data: this.E,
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
    this.e = core, this.at = at, this.o = attempt, this.ks = free, this.$n = !1, this.Os = () => {
      const {e: core, at} = this;
      const name = `claim ${placeId(at)}`;
      core.self && core.V(at)?.bound_to === core.self ? core.f.rt(name, {
        H: {
          do: "locks",
          ...at
        },
        he: () => this.he
      }) : core.f.y(name);
    }, this.getState = () => {
      const holder = this.qn(this.e.V(this.at));
      const mine = !!holder?.peer && holder.peer === this.e.self;
      const now2 = mine && (this.e.f.Ae || this.he <= 0) ? free : {
        mine,
        holder
      };
      return equal(now2, this.ks) || (this.ks = now2), this.ks;
    }, this.take = (value, options) => this.o(async () => {
      const isEvent = "function" == typeof value?.preventDefault;
      const own = void 0 === value || isEvent ? void 0 : copy(value, this.at.key);
      const ttl = options?.ttl;
      if (void 0 !== ttl && !(Number.isInteger(ttl) && ttl > 0)) throw badRequest("ttl must be a positive whole number of milliseconds");
      warnOfShortTtl(ttl);
      const sentAt = now();
      const taken = await this.T(key => {
        const {self} = this;
        if (!self) throw badRequest("an observer cannot take a claim");
        const mine = key.as(self.peer);
        const holder = this.qn(key.entry);
        return !key.exists || mine || isSamePerson(this.self, holder) ? (void 0 !== own ? this.bind(key, own, ttl) : mine && !ttl || this.bind(key, key.exists ? key._() : self.user ?? !0, ttl), 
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
      return this.count(sentAt), taken.mine && !this.mine ? this.getState() : taken;
    }), this.release = () => this.o(() => this.T(key => {
      key.as(this.e.self) && key.delete();
    }).catch(e => {
      if (!isUnreadable(e)) throw e;
    })), this.subscribe = listener => {
      let told;
      const tell = () => {
        stops.length && (this.ji(), told !== this.getState() && (told = this.getState(), 
        listener(told)));
      };
      const stops = [ `entry ${placeId(this.at)}`, "peers", "status", "lease" ].map(topic => this.e.n(topic, tell));
      return queueMicrotask(tell), () => {
        for (const stop of stops.splice(0)) stop();
      };
    }, core.n(`entry ${placeId(at)}`, this.Os), queueMicrotask(this.Os);
  }
  get he() {
    const expiry = this.e.V(this.at)?.expires_at;
    if (!expiry) return 1 / 0;
    const {re: ahead, U: roundTrip} = this.e.s;
    const counted = this.Tt?.expiry === expiry ? this.Tt.until : 1 / 0;
    return Math.min(counted, Date.parse(expiry) - ahead - roundTrip / 2) - now();
  }
  count(sentAt) {
    const {at, expires_at: expiry} = this.e.V(this.at) ?? {};
    expiry && expiry !== this.Tt?.expiry && (this.Tt = {
      expiry,
      until: sentAt + .999 * (Date.parse(expiry) - Date.parse(at))
    }), this.Os();
  }
  bind(key, value, ttl = 1 / 0) {
    const ttl_ms = Math.min(ttl, Math.max(1, Math.floor(key.exists ? this.he : 1 / 0)));
    key.set(value, {
      bind: !0,
      ...ttl_ms !== 1 / 0 && {
        ttl_ms
      }
    });
  }
  get mine() {
    return this.getState().mine;
  }
  get holder() {
    return this.getState().holder;
  }
  ji() {
    if (this.$n || !this.self) return;
    this.$n = !0;
    const {mine, holder} = this;
    !mine && "detached" === holder?.state && isSamePerson(this.self, holder) && this.T(key => key.as(holder.peer, this.e.self) && this.bind(key, key._()));
  }
  T(run) {
    const fence = this.e.z.get(placeId(this.at));
    return this.e.i.call(tx => run(tx.key(this.at, fence)), {
      optimistic: !1
    });
  }
  get self() {
    return this.e.t.peers.get(this.e.self ?? "");
  }
  qn(entry) {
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
      Jn: given => id = given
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
    return core.watch.xs(draft.d), draft;
  };
  const under = prefix => {
    if ("string" != typeof prefix || prefix.includes("*")) throw badRequest(`${JSON.stringify(prefix)} is not a prefix: it must be a string without *`);
    return {
      store: store2,
      key: prefix
    };
  };
  const entries = prefix => (tx.pi(under(prefix)), freeze(list(prefix)));
  const atomic = verb => (key, operand, options) => tx.add(toWrite(placeOf(store2, key).key).sn(operation(verb, operand, options)));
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
    this.g = guards, this.Ss = /* @__PURE__ */ new Map, this.Ti = /* @__PURE__ */ new Map;
  }
  at(key) {
    return this.e.watch.xs(placeOf(this.b, key));
  }
  get(key) {
    const {k: running} = this.e.i;
    const value = running ? running.hn(this.at(key)) : this.e.value(placeId(this.at(key)));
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
    const {k: running} = this.e.i;
    const version = this.e.wt.get(this.b) ?? 0;
    if (!running && this.state?.version === version) return this.state.value;
    const state = {
      ...this.defaults
    };
    const items = this.list("");
    if (running) {
      for (const key of [ ...Object.keys(state), ...items.map(i => i.key) ]) this.An(state, key, key);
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
    if (this.e.i.k) return this.list(prefix).map(item2 => this.An(item2, "value", item2.key));
    const version = this.e.wt.get(this.b) ?? 0;
    const old = this.Ss.get(prefix);
    if (old?.version === version) return old.items;
    const before2 = new Map(old?.items.map(i => [ i.key, i ]));
    const items = this.list(prefix).map(item2 => {
      const i = before2.get(item2.key);
      return i && i.value === item2.value && equal(i, item2) ? i : item2;
    });
    const same = old && items.length === old.items.length && items.every((item2, i) => item2 === old.items[i]);
    return this.Ss.set(prefix, {
      version,
      items: same ? old.items : items
    }), same ? old.items : items;
  }
  list(prefix, withOwnWrites = !1) {
    const {e: core, b: store2} = this;
    core.watch.xs({
      store: store2,
      key: `${prefix}*`
    });
    const {entries, Qs: byAge} = core.t;
    const {k: running} = core.i;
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
      const draft = running ? running.keys.get(place) : core.i.ls(place);
      const expires_at = draft ? draft.expiry(now() + core.s.re) : entry?.expires_at;
      const pending = withOwnWrites ? running?.an({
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
  An(holder, field, key) {
    const {i: writer} = this.e;
    const tx = writer.k;
    const at = {
      store: this.b,
      key
    };
    const value = tx.yt(at);
    return Object.defineProperty(holder, field, {
      get: () => (writer.k === tx && tx.hn(at), void 0 === value ? this.defaults?.[key] : freeze(value)),
      enumerable: !0,
      configurable: !0
    });
  }
  subscribe(key, listener) {
    const place = placeId(this.at(key));
    return this.Kn(`key ${place}`, () => listener(this.get(key)));
  }
  subscribeAll(listener) {
    const stops = [ this.Kn(`store ${this.b}`, listener), this.e.n(`metadata ${this.b}`, () => this.Ss.size && listener()) ];
    return () => stops.forEach(stop => stop());
  }
  onTally(prefix, listener, options) {
    return watchTally(this.e, {
      store: this.b,
      prefix,
      by: options?.by
    }, listener);
  }
  Kn(topic, listener) {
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
      const taken = await this.T(key, tx => options.absent && tx.ui() || tx.set(own, options), options, !options.absent);
      if (taken) throw keyExists(key);
    });
  }
  delete(key, options) {
    return this.T(key, tx => tx.delete(), options, !0);
  }
  change(key, change, options) {
    return this.T(key, tx => {
      this.at(key);
      const before2 = tx._();
      const old = tx.get();
      const returned = refusePromise(change(old));
      if (returned === DELETE) return tx.delete(!0);
      if (void 0 !== returned && (returned !== old || exactNumber(tx.entry, "value"))) {
        if (!equal(before2, tx._())) throw badRequest(`the function has changed ${key} and returned another value; do one of them`);
        if (null != old && null !== returned && kind(old) !== kind(returned)) throw badRequest(`the function has returned a value of type ${kind(returned)} for ${key}, which is of type ${kind(old)}; use set`);
        tx.assign(returned, !0);
      }
    }, options);
  }
  add(key, by, options) {
    return this.Ct("add", key, by, options);
  }
  append(key, items, options) {
    return this.Ct("append", key, items, options);
  }
  remove(key, items, options) {
    return this.Ct("remove", key, items, options);
  }
  update(key, fields, options) {
    return this.Ct("update", key, fields, options);
  }
  Ct(verb, key, operand, options) {
    return this.o(async () => {
      const at = placeOf(this.b, key);
      const op = operation(verb, operand, options);
      const fence = this.z().get(placeId(at));
      const value = await this.e.i.call(tx => tx.add(tx.key(at, fence).sn(op)), options, {
        g: this.g,
        ne: !0
      });
      return "add" === verb ? value ?? Number.NaN : void 0;
    });
  }
  T(key, run, options, isBlind) {
    return this.o(() => {
      const at = placeOf(this.b, key);
      const place = placeId(at);
      const fence = this.z().get(place);
      const traits = {
        g: this.g,
        vn: isBlind ? place : void 0
      };
      return this.e.i.call(tx => run(tx.key(at, fence)), options, traits);
    });
  }
  z() {
    const fences = new Map(this.e.z);
    for (const {at, fence, ge: loss, Pi: hasEnded} of this.g ?? []) {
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
      const fences = this.z();
      return this.e.i.call(tx => {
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
    return getOrMake(this.Ti, key, () => new Claim(this.e, this.at(key), make => this.o(make)));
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
    return this.o(() => locks.Rn(this.Ln(key), run, options, !1));
  }
  lock(key, work, options = {}) {
    return this.o(() => this.locks.Rn(this.Ln(key), lock => work(lock), options, !0));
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
  Ln(key) {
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
    }), this.Ps = patterns, this.Pn = !!interval2, this.hello = {
      watch: patterns || topics ? filters : [ {} ],
      deltas: !0,
      kept: !0,
      kept_last: messages,
      interval_ms: interval2,
      peer_count: peers && !0,
      own_locks: locks && !0
    };
  }
  xs(at) {
    if (!this.Ps || matches(this.Ps[at.store], at.key)) return at;
    const option = "default" === at.store ? "keys" : `stores.${at.store}`;
    throw badRequest(`${JSON.stringify(at.key)} is not watched: add it to watch.${option}, or fetch a key with read`);
  }
  Et(topic) {
    if (!matches(this.we.topics ?? [ "*" ], topic)) throw badRequest(`${JSON.stringify(topic)} is not watched: add it to watch.topics`);
  }
  In() {
    if (this.we.peers) throw badRequest("the other peers are not watched: remove watch.peers, or use peerCount");
  }
  Ci() {
    this.In(), this.Et("~presence");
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
      Qn: name,
      servers,
      WebSocket,
      token: options.token,
      hello: () => ({
        ...self,
        ...lifetime,
        ...watch.hello
      }),
      zs: token => {
        const saved = savedFor(token);
        return saved && !equal(saved.self, self) && core.a("self differs"), saved?.resume;
      }
    }, watch, at => "default" === at.store ? defaults[at.key] : void 0);
    super(core, new Locks(core), "default", defaults), this.name = name, this.stores = /* @__PURE__ */ new Map, 
    this.E = self, this.Es = copy({
      name: options.name,
      ref,
      data
    }), this.Ts = new Presence(core), this.ready = new Promise((resolve, reject) => {
      core.n("complete", () => resolve(this)), core.n("status", (s, {error}) => "closed" === s && reject(error ?? roomLeft));
    }), this.ready.catch(() => {}), this.Cs = watchPage(name, core, self), core.n("self differs", () => this.Wn({
      name: "",
      data: null,
      ...this.Es
    }).catch(() => {}));
  }
  get status() {
    return this.e.s.status;
  }
  get error() {
    return this.e.s.X;
  }
  get node() {
    return this.e.node;
  }
  get rev() {
    return this.e.vs ?? 0;
  }
  get time() {
    return Math.round(now() + this.e.s.re);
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
    return this.Fn().peers;
  }
  get others() {
    return this.e.watch.In(), this.Fn().others;
  }
  get peerCount() {
    return this.e.peerCount ?? this.e.t.peers.size;
  }
  Fn() {
    const {kt: version, t: replica} = this.e;
    if (this.js?.version !== version) {
      const peers = [ ...replica.peers.values() ].sort((a, b) => a.joined_rev - b.joined_rev);
      this.js = {
        version,
        peers,
        others: peers.filter(p => this.e.On(p))
      };
    }
    return this.js;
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
    const {entries, Qs: byAge} = this.e.t;
    return [ ...entries.keys() ].sort(byAge).map(place => entries.get(place));
  }
  onEvent(listener) {
    return this.e.n("event", listener);
  }
  onSnapshot(listener) {
    return this.e.n("snapshot", listener);
  }
  setSelf(self) {
    return this.o(() => this.Wn(self));
  }
  async Wn(self) {
    const own = copy(self, "self");
    Object.assign(this.Es, own), await ask(this.e, {
      ...own,
      do: "set_self"
    }), Object.assign(this.E, own);
  }
  auth(token) {
    return this.o(async () => {
      if ("string" != typeof token) throw badRequest("token: must be a string");
      const {role} = await ask(this.e, {
        do: "auth",
        token: token.trim()
      });
      const {Ee: tokens2} = this.e.s;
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
      ephemeral ? this.e.s.Dt({
        ...op,
        ephemeral
      }) : await this.e.i.call(tx => tx.add(op), rest);
    });
  }
  onMessage(topic, listener) {
    return this.e.watch.Et(topic), this.e.n(`message ${topic}`, listener);
  }
  messages(topic) {
    return this.e.watch.Et(topic), this.e.t.ht(topic);
  }
  keptTopics() {
    return [ ...this.e.t.W ].filter(([, list]) => list.length).map(([topic]) => topic);
  }
  hasOlder(topic) {
    return this.e.t.Z.has(topic);
  }
  loadOlder(topic, limit) {
    return this.o(() => loadOlder(this.e, topic, limit));
  }
  onMessages(topic, listener) {
    const {e: core} = this;
    core.watch.Et(topic);
    const stops = [ `kept ${topic}`, "snapshot", "session" ].map(event => core.n(event, listener));
    return this.ready.then(() => core.B.includes("kept_messages") || core.m(core.Pt("kept_messages")), () => {}), 
    () => stops.forEach(stop => stop());
  }
  deleteMessage(topic, id, options) {
    return this.o(async () => {
      const op = copy({
        do: "delete_message",
        topic,
        message: id
      });
      await this.e.i.call(tx => tx.add(op), options).catch(e => {
        throw this.e.St(e, "kept_messages");
      });
    });
  }
  setPresence(value) {
    this.Ts.set(value);
  }
  get presence() {
    return this.e.watch.Ci(), this.Ts.others;
  }
  onPresence(listener) {
    return this.e.n("presence", listener);
  }
  giveUp() {
    const {s: connection} = this.e;
    connection.close(connection.X ?? unreachable(connection.options.servers)), this.Cs();
  }
  async leave() {
    this.e.i.C = roomLeft, await this.e.Sn(this.e.i.wi()), this.e.f.end(!0), this.Cs(), 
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
