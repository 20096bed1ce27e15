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

function copy(value, at = "the value", depth = 0) {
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
      if (Array.isArray(value)) return Array.from(value, (v, i) => copy(v, `${at}[${i}]`, depth + 1));
      const json = value.toJSON;
      if ("function" == typeof json) return copy(json.call(value), at, depth + 1);
      const prototype = Object.getPrototypeOf(value);
      if (prototype && Object.getPrototypeOf(prototype)) break;
      const result = {};
      for (const k of Object.keys(value)) {
        const v = value[k];
        void 0 !== v && put(result, k, copy(v, `${at}.${k}`, depth + 1));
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

var isInexact = o => isContainer(o) && (inexact.has(o) || Object.values(o).some(isInexact));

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
      we: {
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
    Ts: () => (response = ask(core, body)).catch(() => {})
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
    this.Ge = watched, this.Mt = 0, this.$t = 0, this.L = 1 / 0, this.ie = 1 / 0, this.ke = -1 / 0, 
    this.Cs = 0, this.Es = -1 / 0;
  }
  get At() {
    return now() - this.$t < 1.25 * this.Mt;
  }
  get _s() {
    return now() < this.Es + 6e4 ? this.Cs : 0;
  }
  get Kt() {
    return Math.min(3e3, Math.max(400, 4 * this.Ge.oe()) * 2 ** this._s);
  }
  Lt(pingEvery) {
    this.Mt = pingEvery, this.ke = 1 / 0, this.Rs();
  }
  It() {
    this.Ms(), this.ke = -1 / 0, clearTimeout(this.p);
  }
  Ms() {
    this.$t = now(), this.L = this.ie = 1 / 0, this.qt?.(), this.qt = void 0;
  }
  Rs() {
    this.Qe(now() + this.Kt);
  }
  Oe(timeout2) {
    const leavesAt = now() + this.Ge.Wt();
    this.L === 1 / 0 && (this.ie = leavesAt + this.Kt, this.Ge.In()), this.L = Math.min(this.L, leavesAt + timeout2), 
    this.Qe(Math.min(this.ie, this.L));
  }
  Wn() {
    this.Cs = this._s + 1, this.Es = now();
  }
  Qe(time) {
    time >= this.ke || (clearTimeout(this.p), this.ke = time, this.p = setTimeout(() => this.O(), Math.ceil(time - now())));
  }
  O() {
    const {$t: heardAt, Ge: watched} = this;
    const time = now();
    if (this.ke = 1 / 0, time >= this.L) return watched.Fn();
    if (time >= this.ie && (this.ie = 1 / 0, this.qt = watched.Nn()), this.L < 1 / 0) return this.Qe(Math.min(this.ie, this.L));
    const pingAt = Math.min(Math.max(heardAt, watched.Ft()) + this.Kt, heardAt + this.Mt + 1e3);
    time >= pingAt ? this.Oe(5e3) : this.Qe(pingAt);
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
    opening.add(socket), timer = setTimeout(tryNext, 1e3), socket.onerror = () => {}, 
    socket.onopen = () => {
      if (!opening.delete(socket)) return socket.close(4e3);
      cancel(), won(socket, index);
    }, socket.onclose = () => {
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
      Nt: answers,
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
    Nt: answer.status < 500,
    error
  };
}

var Requests = class {
  constructor(line) {
    this.T = line, this.$s = 0, this.Xe = 8, this.x = /* @__PURE__ */ new Set;
  }
  Dt() {
    return ++this.$s;
  }
  add(body, options = {}) {
    return new Promise((resolve, reject) => {
      const r = {
        ...options,
        B: body,
        $: 0,
        resolve,
        reject
      };
      const {we: stop} = options;
      this.x.add(r), this.T.Ze() && this.xe(r), stop?.signal.addEventListener("abort", () => {
        this.x.delete(r) && (reject(stop.error), r.f && "acquire" === body.do && this.add({
          do: "cancel",
          request: r.f.id
        }, {
          qs: !0
        }).catch(() => {}));
      }, {
        once: !0
      });
    });
  }
  Vt(body) {
    this.T.Ze() && this.C(stringify({
      id: this.Dt(),
      ...body
    }), e => this.T.m(e));
  }
  Dn() {
    this.Ye = void 0, this.Xe = 8;
    for (const r of [ ...this.x ]) this.xe(r);
  }
  xe(r) {
    if (r.f) r.f.repeats++; else {
      const id = this.Dt();
      r.f = {
        id,
        text: stringify({
          id,
          ...r.B
        }),
        repeats: 0
      }, r.Vn?.(id);
    }
    r.$ = now(), this.C(r.f.text, e => this.x.delete(r) && r.reject(e));
  }
  C(text, refuse) {
    byteLength(text) > 2 << 20 ? refuse(new ConclaveError("limit_exceeded", "a request can have at most 2 MiB")) : this.T.send(text);
  }
  zn(frame) {
    const r = [ ...this.x ].find(r2 => r2.f?.id === frame.id);
    if (r) if (frame.waiting) r.$ = 1 / 0, r.waiting?.(); else if (frame.error) {
      const e = fromWire(frame.error);
      if (this.Se(r, e), "unavailable" !== e.code || r.once || !this.T.Ze()) return;
      this.Ye ?? (this.Ye = this.$s), frame.id > this.Ye && this.T.As(e, 0);
    } else r.once || (this.Ye = void 0), "txn" === r.B.do && (this.Xe = Math.min(512, Math.max(8, r.f.text.length / (now() - r.$ + 1)))), 
    this.x.delete(r), r.resolve(frame.ok); else frame.error && /^(bad|limit|forb)/.test(frame.error.code) && this.T.m(fromWire(frame.error));
  }
  Se(r, e) {
    const {repeats} = r.f;
    const wait = Number(e.details.retry_after_ms ?? 0);
    const undecided = "safe" === e.retry ? repeats > 0 : "unknown" === e.retry && "unknown_outcome" === e.code;
    if (undecided && !r.once) return this.T.As(e, wait + Math.random() * Math.min(2e3, 50 * 2 ** repeats));
    if ("safe" === e.retry && !r.once && "txn" !== r.B.do) {
      r.f = void 0, r.$ = 1 / 0;
      const again = () => this.T.Ze() && this.x.has(r) && !r.f && this.xe(r);
      return this.T.Pe(again, (50 + wait) * (1 + Math.random()));
    }
    this.x.delete(r);
    const isShutOut = "forbidden" === e.code && ("join" === e.details.action || "barred" === e.details.reason);
    r.reject(repeats && "txn" === r.B.do && isShutOut ? mayBeApplied(e) : e);
  }
  Ft() {
    return [ ...this.x ].reduce((oldest, r) => Math.min(oldest, r.$), 1 / 0);
  }
  zt() {
    return 2e3 * this.Xe;
  }
  Wt() {
    const length = [ ...this.x ].reduce((sum, r) => sum + (r.f && r.$ < 1 / 0 ? r.f.text.length : 0), 0);
    return Math.min(3e4, Math.floor(length / Math.max(8, this.Xe / 2)));
  }
  y(which, e) {
    for (const r of this.x) which(r) && this.x.delete(r) && r.reject(e);
  }
};

var mayBeApplied = e => new ConclaveError(e.code, e.message, "unknown", e.details);

var failed = why => new ConclaveError("unauthenticated", `the app's token function has failed: ${why}`, "safe");

var Tokens = class {
  constructor(source) {
    this.et = source, this.je = !0, this.Bt = !1, this.Ks = !1;
  }
  async get(resumes) {
    const {et: source} = this;
    let token = source;
    if ("function" == typeof source) {
      if (resumes && !this.je) return;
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
  Bn() {
    this.je = this.Bt = !1;
  }
  Se(e) {
    return "function" != typeof this.et ? e : this.je && this.Ks && /^(missing|malformed)$/.test(String(e.details.reason)) ? Object.assign(failed(`its result is not a token (${e.message})`), {
      details: e.details
    }) : this.Bt ? e : (this.Bt = this.je, void (this.je = !0));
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
    this.Ce = 0, this.Ee = Date.now() - now(), this.oe = 1 / 0, this._e = 0, this.st = 0, 
    this.Ls = !0, this.Is = now(), this.Ut = /* @__PURE__ */ new Set, this.rt = !1, 
    this.Zn = () => {
      "connected" === this.status && this.Re(1006, "the browser is offline");
    }, this.wake = () => {
      const {status} = this;
      "connected" === status ? this.I.Oe(2e3) : ("reconnecting" === status ? this.J || this.tt : "connecting" !== status || !this.er) || this.Ht();
    }, this.Te = new Tokens(options.token), this.w = new Requests({
      Ze: () => "connected" === this.status,
      send: text => this.send(text),
      As: (e, pause) => this.rt || this.retry(e, pause),
      Pe: (f, ms) => this.Pe(f, ms),
      m: e => handler.m(e)
    }), this.I = new Liveness({
      oe: () => this.oe,
      Ft: () => this.w.Ft(),
      Wt: () => this.w.Wt(),
      In: () => this.Fs(0),
      Nn: () => this.race(this.ae + 1, socket => this.Un(socket)),
      Fn: () => this.Re()
    }), this.ae = Math.floor(Math.random() * options.servers.length), this.Ws = setInterval(() => this.O(), 1e3), 
    queueMicrotask(() => {
      this.it();
    });
  }
  request(body, options = {}) {
    return "closed" === this.status || options.once && "connected" !== this.status ? Promise.reject(this.H ?? roomLeft) : this.w.add(body, options);
  }
  Vt(body) {
    this.w.Vt(body);
  }
  get At() {
    return "connected" === this.status && this.I.At;
  }
  send(text) {
    const {J: socket} = this;
    this.I.Rs();
    try {
      socket?.send(text);
    } catch {
      queueMicrotask(() => this.J === socket && this.Re());
    }
  }
  Ns(server) {
    const {Jn: room, servers} = this.options;
    return `${servers[server % servers.length]}/v1/rooms/${encodeURIComponent(room)}/socket`;
  }
  async it(opened) {
    if ("closed" === this.status) return;
    const {options} = this;
    const {servers} = options;
    opened ? this.Ds(opened) : this.ae++;
    const url = this.Ns(this.ae);
    this.o = new AbortController;
    const {signal} = this.o;
    let found = {
      Nt: !0,
      error: unreachable(servers)
    };
    if (this.st >= 3) {
      const stop = new AbortController;
      if (signal.addEventListener("abort", () => stop.abort()), this.after(1e4, () => stop.abort()), 
      found = await probe(url, servers, stop.signal), signal.aborted) return;
      if ("never" === found.error.retry && "connecting" === this.status) return this.close(found.error);
    }
    const tries = ++this.st;
    if (!found.Nt && this.Ls && 7 !== tries && tries % 16) return this.retry(found.error);
    let token;
    const failed2 = e => (this.st--, "safe" === e.retry ? this.retry(e) : this.close(e));
    this.after(1e4, () => failed2(unavailable("the app's token function has not returned")));
    try {
      token = await this.Te.get(!!this.resume?.key);
    } catch (e) {
      return signal.aborted || failed2(e);
    }
    if (signal.aborted) return;
    if (this.resume ?? (this.resume = options.Vs?.(token)), options.Vs = void 0, opened) return this.zs(token);
    this.after(1e4, () => this.retry(found.error));
    const endRace = this.race(this.ae, socket => {
      this.Ds(socket), this.zs(token);
    }, e => e ? this.close(badRequest(`cannot connect to ${url}: ${e}`)) : this.retry(found.error));
    signal.aborted || (this.tt = endRace);
  }
  race(first, won, failed2 = _ => {}) {
    const {servers, WebSocket} = this.options;
    return race(servers.length, index => new WebSocket(this.Ns(first + index).replace(/^http/, "ws")), (socket, index) => {
      this.ae = first + index, won(socket);
    }, failed2);
  }
  Un(socket) {
    if (this.rt) return socket.close(4e3);
    this.I.Wn(), this.y(), this.it(socket), this.Bs(unavailable("the server has stopped responding"));
  }
  zs(token) {
    const {options, client, resume} = this;
    this.after(this._e ? 1e4 : 5e3, () => this.Re()), this.st = 0, this.hello ?? (this.hello = {
      id: this.w.Dt(),
      ...resume && {
        resume: {
          ...resume,
          rev: this.W.rev()
        }
      }
    }), this.Ce = now(), this.send(JSON.stringify({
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
    this.J = socket;
    const isCurrent = () => this.J === socket;
    socket.onmessage = e => {
      if (isCurrent()) {
        this.W.Jt(), this.I.Ms();
        try {
          const frame = parse(String(e.data));
          void 0 === frame.id ? this.W.Hn(frame) : frame.id === this.hello?.id ? this.Gn(frame) : this.w.zn(frame);
        } catch (e2) {
          this.retry(unavailable(`the server has sent something that is not a frame of Conclave: ${e2}`));
        }
      }
    }, socket.onclose = e => isCurrent() && this.Re(e.code, e.reason);
  }
  after(ms, f) {
    clearTimeout(this.nt), this.nt = setTimeout(f, ms);
  }
  Gn(frame) {
    if (clearTimeout(this.nt), frame.error) return this.Qn(fromWire(frame.error));
    this.hello = void 0, this.Te.Bn();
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
    } : void 0, this.I.Lt(ok.ping_ms ?? 2e4), this._e = 0, this.H = void 0, this.status = "connected", 
    this.w.Dn(), this.Us(ok.now, this.Ce, 5), this.W.Xn(ok, anew), this.W.status("connected");
  }
  Us(time, sentAt, more) {
    if (!time) return;
    const took = now() - sentAt;
    const most = Date.parse(time) - sentAt;
    (most - took > this.Ee || most < this.Ee || took < this.oe) && (this.oe = took, 
    this.Ee = most - took / 2), more && this.oe > 250 && this.Fs(more - 1);
  }
  Fs(more) {
    const sentAt = now();
    this.request({
      do: "ping"
    }, {
      once: !0
    }).then(ok => this.Us(ok.now, sentAt, more), () => {});
  }
  Qn(e) {
    const {resume} = this.hello;
    if ("never" === e.retry && "unauthenticated" !== e.code && (this.hello = void 0), 
    resume && ("session_ended" === e.code || "forbidden" === e.code && "barred" !== e.details.reason)) return this.resume = void 0, 
    this.w.y(() => !0, sessionEnded), this.W.Yn(sessionEnded), this.Ht();
    const error = "unauthenticated" === e.code ? this.Te.Se(e) : e;
    if (!error) return this.Ht();
    const mayBeBack = "call" === e.details.action && !resume && this._e < 7;
    return "never" !== error.retry || mayBeBack ? this.retry(error) : this.close(error);
  }
  Re(code = 1006, reason = "") {
    if ("closed" !== this.status && !this.rt) return 4105 === code && this.resume ? (this.resume = {
      session: this.resume.session
    }, this.retry(new ConclaveError("conflict", "another page has gone on as this peer"))) : code >= 4100 && code < 4200 ? this.close(new ConclaveError(closeCodes[code] ?? "unavailable", reason || `the server closed the connection with ${code}`)) : void this.retry(unavailable(reason || "the servers could not be reached"));
  }
  retry(e, atLeast = 0) {
    if (this.y(), "closed" === this.status) return;
    const pause = this._e++ ? Math.min(3300, 50 * 2 ** this._e) * (.5 + Math.random()) : 50 * Math.random();
    this.after(Math.max(pause, atLeast), () => {
      this.it();
    }), this.Bs(e);
  }
  Bs(e) {
    const isNew = "connected" === this.status || "connecting" === this.status && e.message !== this.H?.message;
    this.H = e, "connected" === this.status && (this.status = "reconnecting"), this.w.y(r => r.once, unavailable(e.message)), 
    isNew && this.W.status(this.status, e);
  }
  y(code = 4e3) {
    const {J: socket} = this;
    this.J = void 0, this.I.It(), this.tt?.(), this.tt = void 0, this.o?.abort(), clearTimeout(this.nt), 
    socket?.close(code);
  }
  Ht() {
    this.y(), this.it();
  }
  get er() {
    return !!this.o?.signal.aborted;
  }
  O() {
    const time = now();
    const slept2 = time > this.Is + 3e3;
    this.Is = time, slept2 && "connected" === this.status && this.wake();
  }
  Pe(f, ms) {
    const timer = setTimeout(() => {
      this.Ut.delete(timer), f();
    }, ms);
    this.Ut.add(timer);
  }
  async leave() {
    if (this.rt = !0, "connected" === this.status) {
      const left = this.request({
        do: "leave"
      }).catch(() => {});
      await Promise.race([ left, new Promise(done => this.Pe(done, 1e3)) ]);
    }
    this.close();
  }
  close(error) {
    "closed" !== this.status && (this.status = "closed", clearInterval(this.Ws), this.Ut.forEach(clearTimeout), 
    this.y(1e3), this.H = error, this.w.y(() => !0, error ?? roomLeft), this.W.status("closed", error));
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
  n(topic, f) {
    const set = getOrMake(this.Me, topic, () => /* @__PURE__ */ new Set);
    return set.add(f), () => {
      set.delete(f), set.size || this.Me.get(topic) !== set || this.Me.delete(topic);
    };
  }
  a(topic, ...args) {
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
    this.s = connection, this.P = changed, this.nr = isDetached, this.he = !1, this.grace = 15e3, 
    this.k = 0, this.ot = -1 / 0, this.$e = -1 / 0, this.qe = 1 / 0, this.G = /* @__PURE__ */ new Map, 
    this.E = !1;
  }
  get ht() {
    return this.grace < 1e3 ? 3e3 : .9 * this.grace;
  }
  get ce() {
    return this.he || now() >= this.k && !this.tr;
  }
  get tr() {
    return this.$e <= this.ot && this.s.At;
  }
  sr(sentAt) {
    return now() - sentAt < this.ht / 2;
  }
  get Gt() {
    return this.ht / 3;
  }
  ct(name, probe2) {
    this.G.size || (this.$e = Math.max(this.$e, this.ot)), this.G.set(name, probe2), 
    this.O();
  }
  y(name) {
    this.G.delete(name) && this.O();
  }
  lt(sentAt) {
    this.E || sentAt <= this.ot || this.nr() || (this.ot = sentAt, this.k = Math.max(this.k, sentAt + this.ht), 
    this.Qt(this.he && now() >= this.k), this.O());
  }
  Lt(helloSentAt, grace = this.grace) {
    this.grace = grace, this.he && this.G.size || this.lt(helloSentAt), this.Js(), this.O();
  }
  It() {
    this.k = Math.min(this.k, now() + this.grace), this.O();
  }
  end(forGood = !1) {
    this.E || (this.E = forGood), this.k = 0, this.Qt(!0), this.O();
  }
  Jt() {
    now() >= this.qe && this.O();
  }
  O() {
    if (clearTimeout(this.p), this.qe = 1 / 0, this.E || !this.G.size) return;
    const time = now();
    this.ce ? this.Qt(!0) : time >= this.k && (this.k = time + Math.min(2e3, this.ht));
    const askAt = () => this.$e + this.Gt;
    time >= askAt() && this.Js(), this.qe = Math.min(this.he ? 1 / 0 : this.k, askAt() > time ? askAt() : 1 / 0), 
    clearTimeout(this.p), this.qe < 1 / 0 && !this.E && (this.p = setTimeout(() => this.O(), this.qe - time));
  }
  Js() {
    if ("connected" !== this.s.status || !this.G.size) return;
    const sentAt = this.$e = now();
    for (const probe2 of this.G.values()) this.Oe(probe2.B, {
      once: !0
    }).then(valid => {
      valid || probe2.rr?.(), this.lt(sentAt);
    }, () => {});
  }
  async Oe(body, options, unreadable) {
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
    lapsed !== this.he && (this.he = lapsed, this.P());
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
    this.locks = /* @__PURE__ */ new Map, this.F = /* @__PURE__ */ new Map, this.Q = /* @__PURE__ */ new Map, 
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
    for (const m of page.messages ?? []) getOrMake(this.F, m.topic, () => []).push(keptMessage(m));
    for (const l of page.locks) this.locks.set(`${l.store}\0${l.key}`, {
      holders: l.holders,
      waiting: l.queue.length,
      next: l.queue.slice(0, 10).map(w => w.owner)
    });
  }
  ir(last2) {
    for (const [topic, list] of this.F) list.length === last2 && this.Q.set(topic, {
      before: list[0].id
    });
  }
  Xt(e) {
    const at = "key" in e ? `${e.store}\0${e.key}` : "";
    switch (e.type) {
     case "put":
      return this.or(at, e);

     case "message":
      return void (e.id && this.F.set(e.topic, [ ...this.dt(e.topic), keptMessage(e) ]));

     case "message_deleted":
      return this.Q.get(e.topic)?.Yt?.add(e.id), void this.F.set(e.topic, this.dt(e.topic).filter(m => m.id !== e.id));

     case "delete":
      return void this.entries.delete(at);

     case "lock":
      return this.ar(at, e);

     case "session":
      return this.F.clear(), this.Q.clear(), void (this.session = "started" === e.state ? e.session : null);

     case "peer":
      "left" === e.state ? this.peers.delete(e.peer.peer) : this.peers.set(e.peer.peer, e.peer);
    }
  }
  or(at, e) {
    e.delta && (e.value = patched(this.entries.get(at).value, e.delta), delete e.delta), 
    this.entries.set(at, e);
  }
  dt(topic) {
    return this.F.get(topic) ?? none;
  }
  ar(at, e) {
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
    this.R = own, this.name = name, this.value = copy(own, name), this._ = copy(own, name);
  }
  q() {
    const own = copy(this.R, this.name);
    const changed = !equal(own, this._);
    if (changed && !equal(this.value, this._)) throw badRequest(`${this.name} was changed both in the draft and outside`);
    this.value = changed ? own : copy(this.value, this.name), this.R = this._ = 0;
  }
};

var roundedReads = /* @__PURE__ */ new Set;

var inexactError = () => badRequest("a number with more digits than JavaScript can hold cannot be changed or copied");

function checkRead(holder, member) {
  const value = holder[member];
  if (exactNumber(holder, member) || isInexact(value)) {
    if (Array.isArray(value) || Math.abs(value) >= 2 ** 53) throw inexactError();
    roundedReads.add(value);
  }
}

function refuseMoved(value, old) {
  if (value !== old) {
    if (roundedReads.has(value)) throw inexactError();
    if (isContainer(value)) for (const [k, v] of Object.entries(value)) refuseMoved(v, old?.[k]);
  }
}

var Draft = class _Draft {
  constructor(base, beforeWrite) {
    this.h = base, this.ts = beforeWrite, this.r = /* @__PURE__ */ new Map, this.read = /* @__PURE__ */ new Set, 
    this.X = /* @__PURE__ */ new Set, this.Y = /* @__PURE__ */ new Map, this.es = /* @__PURE__ */ new Map, 
    this.Gs = !1, this.Zt = new Proxy({}, {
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
    if (!has(this.h, k)) return !onlyOwn && k in Object.prototype ? Object.prototype[k] : void this.X.add(k);
    const v = this.h[k];
    return isObject(v) ? getOrMake(this.Y, k, () => new _Draft(v, this.ts)).Zt : (checkRead(this.h, k), 
    this.read.add(k), Array.isArray(v) ? getOrMake(this.es, k, () => new Assigned(v, k)).value : v);
  }
  set(k, v) {
    if ("symbol" == typeof k) throw badRequest("a key cannot be a symbol");
    return void 0 === v ? this.delete(k) : (this.ts?.(), this.r.set(k, new Assigned(v, k)), 
    !0);
  }
  delete(k) {
    return "symbol" == typeof k || (this.ts?.(), has(this.h, k) ? this.r.set(k, void 0) : (this.r.delete(k), 
    this.X.add(k))), !0;
  }
  keys() {
    this.Gs = !0;
    const all = /* @__PURE__ */ new Set([ ...Object.keys(this.h), ...this.r.keys() ]);
    return [ ...all ].filter(k => !this.r.has(k) || this.r.get(k));
  }
  ss() {
    const all = new Map([ ...this.r ].map(([k, v]) => [ k, v?.value ]));
    for (const [k, {value}] of this.es) all.has(k) || equal(value, this.h[k]) || all.set(k, value);
    return all;
  }
  q() {
    for (const part of [ this.Y, this.es, this.r ]) part.forEach(v => v?.q());
  }
  get P() {
    return this.ss().size > 0 || [ ...this.Y ].some(([k, d]) => !this.r.has(k) && d.P);
  }
  value() {
    if (!this.P) return this.h;
    const result = {
      ...this.h
    };
    for (const [k, d] of this.Y) put(result, k, d.value());
    for (const [k, v] of this.ss()) void 0 === v ? delete result[k] : put(result, k, copy(v));
    return result;
  }
  Qs(value) {
    for (const k of this.read) if (exactNumber(this.h, k) && value?.[k] === this.h[k]) throw inexactError();
    for (const [k, d] of this.Y) d.Qs(value?.[k] ?? this.r.get(k)?.value);
  }
  Xs(patch, path, tested = !1) {
    const test = (path2, value) => {
      tested || (isInexact(value) ? patch.le = !0 : patch.tests.push({
        op: "test",
        path: path2,
        value
      }));
    };
    const isUnused = !(this.read.size + this.X.size + this.Y.size + this.r.size);
    const needsType = isUnused || [ ...this.r.keys() ].some(k => +k >= 0);
    needsType && patch.ns > this.X.size && !has(this.h, "") && this.X.add(""), (this.Gs || this.X.size > patch.ns) && (path ? test(path, this.h) : patch.le = !0, 
    tested = !0);
    for (const k of tested ? [] : this.X) patch.ns--, patch.tests.push({
      op: "absent",
      path: pointer(path, k)
    });
    for (const k of this.read) test(pointer(path, k), unround(this.h, k));
    for (const [k, d] of this.Y) {
      const {length} = patch.Ae;
      const size = () => patch.tests.length + patch.Ae.length + Number(patch.le);
      const before2 = size();
      d.Xs(patch, pointer(path, k), tested), size() === before2 && test(pointer(path, k), this.h[k]), 
      this.r.has(k) && (patch.Ae.length = length);
    }
    for (const [k, v] of this.ss()) {
      const at = pointer(path, k);
      patch.Ae.push({
        op: void 0 === v ? "remove" : "add",
        path: at,
        value: v
      });
    }
  }
};

var pointer = (path, k) => `${path}/${k.replace(/~/g, "~0").replace(/\//g, "~1")}`;

function operation(verb, operand, options = {}) {
  const {deadline, optimistic, maxLength, ...rest} = options;
  const field = "add" === verb ? "by" : "update" === verb ? "value" : "values";
  if ("add" === verb ? "number" != typeof operand : "update" !== verb && !Array.isArray(operand)) throw badRequest(`${verb} needs ${"add" === verb ? "a number" : "an array of items"}`);
  if (!Array.isArray(rest.path ?? [])) throw badRequest("path must be an array of field names");
  return {
    ...copy({
      max_length: maxLength,
      ...rest
    }, "options"),
    do: verb,
    [field]: copy(operand)
  };
}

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
  const isIn = (list2, item2) => list2.some(other => equal(other, item2));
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
    this.l = place, this.entry = entry, this.mt = fallback, this.options = {}, this.read = !1, 
    this.Ke = !1, this.ut = !1, this.Z = [], this.ft = !1, this.Le = !1;
  }
  get Zs() {
    return this.entry ? this.entry.value : this.mt;
  }
  en(own) {
    const op = {
      initial: initialFor(own, this.mt),
      ...own,
      ...this.l,
      fence: this.fence
    };
    return 1 === this.Z.push(op) && (this.Ys = this.yt()), op;
  }
  rs() {
    if (this.Z.length) throw badRequest(`${this.l.key} cannot be used after an atomic operation on it`);
  }
  N() {
    if (this.rs(), !this.de) return;
    const {value} = this.de;
    this.de = void 0, this.Le = !0, void 0 !== value && this.assign(value);
  }
  get() {
    this.N(), "deleted" === this.r && "deleted" === this.pt && void 0 !== this.mt && (this.r = this.pt = this.entry = this.A = void 0, 
    this.Le = !0);
    const {entry, Zs: old} = this;
    if (!this.r) {
      if (entry && isObject(old)) return (this.A ?? (this.A = new Draft(old, () => this.rs()))).Zt;
      this.read = !0, entry && checkRead(entry, "value"), void 0 !== old && (this.value ?? (this.value = new Assigned(old, this.l.key)));
    }
    return this.value?.value;
  }
  hr() {
    return this.N(), this.entry && !this.r && (this.ut = !0), this.exists;
  }
  set(value, options) {
    if (this.N(), options.absent) {
      if (this.exists) throw keyExists(this.l.key);
      this.read = !0;
    }
    this.r = "set", this.value = new Assigned(value, this.l.key), this.options = options;
  }
  assign(value, dependOnAll = !1) {
    this.N(), this.read || (this.read = dependOnAll), "set" !== this.r && (this.r = this.entry && "deleted" !== this.r ? "changed" : "set"), 
    this.value = new Assigned(value, this.l.key);
  }
  delete(dependOnAll = !1) {
    this.N(), this.read || (this.read = dependOnAll), this.r = "deleted", this.value = void 0, 
    this.options = {};
  }
  q(hasOperations, before2 = this.mt) {
    if (this.Le || (this.Le = hasOperations && !this.entry && "set" === this.pt), this.pt = this.r, 
    this.Z.length && !equal(this.Ys, this.yt()) && this.rs(), this.A?.q(), this.value?.q(), 
    roundedReads.size) {
      refuseMoved(this.yt(), before2), this.Le || this.A?.Qs(this.value?.value);
      for (const op of this.Z) refuseMoved([ op.by, op.value, op.values ]);
    }
    (this.Z.length || roundedReads.size) && (this.de = {
      value: this.K()
    }), this.Z = [];
  }
  get exists() {
    return void 0 !== this.K();
  }
  cr(time) {
    const {ttl} = this.options;
    return "set" !== this.r ? this.entry?.expires_at : ttl ? new Date(time + ttl).toJSON() : void 0;
  }
  is(peer, self = peer) {
    this.N(), this.read = !0;
    const bound = "set" === this.r ? this.options.bind : this.entry?.bound_to;
    return !!peer && this.exists && peer === (!0 === bound ? self : bound);
  }
  get tn() {
    return !this.r && (this.A ? this.A.P : !!this.value && !equal(this.value.value, this.Zs));
  }
  K() {
    let value = this.de ? this.de.value : this.yt();
    for (const op of this.Z) {
      const next = predict(op, void 0 === value ? op.initial : value);
      void 0 !== next ? value = next : this.ft || (this.ft = "remove" !== op.do);
    }
    return value;
  }
  yt() {
    if (this.A && !this.r) return this.A.value();
    const value = this.r || this.tn ? this.value?.value : this.entry?.value;
    return value && copy(value);
  }
  os(ifs, then, peeks, absentLeft) {
    const {entry, A: draft, options, fence, r: written, tn: changedInPlace} = this;
    const value = this.value?.value;
    const unchanged = entry ? entry.rev ? {
      rev: entry.rev
    } : {
      value: entry.value
    } : {
      absent: !0
    };
    written && (absentLeft = 0);
    const patch = {
      tests: [],
      Ae: [],
      le: this.read || this.Ke,
      ns: absentLeft
    };
    if (draft?.Xs(patch, "", patch.le), !written && !changedInPlace) {
      const {tests, le: dependsOnRevision} = patch;
      const fits = tests.length && JSON.stringify([ ifs, tests ]).length < 40 * absentLeft;
      return void (fits && !dependsOnRevision ? ifs.push({
        ...this.l,
        tests
      }) : this.read || draft ? ifs.push({
        ...this.l,
        ...unchanged
      }) : this.ut && !this.Ke ? ifs.push({
        ...this.l,
        exists: !0
      }) : this.Ke && (this.ut ? ifs : peeks).push({
        ...this.l,
        ...unchanged
      }));
    }
    this.ut && ifs.push({
      ...this.l,
      exists: !0
    });
    const patches = !written && draft;
    const depends = patch.le || !patches && patch.tests.length;
    const rest = {
      ...this.l,
      if: depends ? unchanged : void 0,
      fence
    };
    if (patches) then.push({
      do: "patch",
      ops: [ ...patch.tests, ...patch.Ae ],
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

var _Transaction = class _Transaction {
  constructor(base) {
    this.h = base, this.keys = /* @__PURE__ */ new Map, this.D = /* @__PURE__ */ new Set, 
    this.ee = [], this.gt = /* @__PURE__ */ new Map, this.vt = /* @__PURE__ */ new Map, 
    this._ = /* @__PURE__ */ new Map, this.lr = /* @__PURE__ */ new Map, this.sn = !1, 
    this.nn = 0;
  }
  key(at, fence) {
    const id = placeId(at);
    this.D.has(id) || this._.set(id, this.bt(at)), this.D.add(id);
    const k = getOrMake(this.keys, id, () => new KeyDraft(at, this.h.ue(at), this.h.as(at)));
    return k.fence = fence ?? k.fence, k;
  }
  bt(at) {
    const id = placeId(at);
    return this.D.has(id) ? this._.get(id) : this.rn(at);
  }
  rn(at) {
    const key = this.keys.get(placeId(at));
    return key ? key.K() : this.h.ue(at)?.value;
  }
  on(at) {
    const key = this.key(at);
    return key.N(), key.Ke = !0, freeze(this.bt(at));
  }
  dr(at) {
    for (const [id, k] of this.keys) id.startsWith(placeId(at)) && k.N();
    const entries = this.h.wt(at);
    const max_rev = entries.reduce((max, e) => Math.max(max, e.rev), 0);
    this.gt.set(placeId(at), {
      store: at.store,
      prefix: at.key,
      count: entries.length,
      max_rev
    });
  }
  clear(at, held) {
    const {store: store2, key: prefix} = at;
    const start = placeId(at);
    for (const {key} of this.h.wt(at)) this.key({
      store: store2,
      key
    });
    for (const [id, k] of this.keys) id.startsWith(start) && this.key(k.l).delete();
    const fences = [ ...held ].filter(([id]) => id.startsWith(start)).map(([id, n]) => [ id.slice(store2.length + 1), n ]);
    this.vt.set(start, {
      do: "delete",
      store: store2,
      prefix,
      fences: fences[0] && Object.fromEntries(fences)
    });
  }
  te(call) {
    this.D.clear(), this._.clear(), roundedReads.clear(), _Transaction.S = !0;
    try {
      const {length} = this.ee;
      const result = call(this);
      for (const id of this.D) this.keys.get(id).q(this.ee.length > length, this._.get(id));
      return this.ur(), result;
    } finally {
      _Transaction.S = !1;
    }
  }
  ur() {
    const {lr: created} = this;
    const made = [ ...this.D ].filter(id => void 0 === this._.get(id)).map(id => this.keys.get(id));
    const keys = made.filter(k => k.exists);
    this.sn || (this.sn = keys.some(k => k.entry || k.l.key < (created.get(k.l.store) ?? "")));
    for (const {l: place} of keys) place.key > (created.get(place.store) ?? "") && created.set(place.store, place.key);
  }
  add(op) {
    this.ee.push(op);
  }
  get an() {
    return [ ...this.keys.values() ].some(k => k.Le);
  }
  fr() {
    const {h: base, keys} = this;
    return {
      as: at => base.as(at),
      se: base.se,
      wt: at => base.wt(at).map(e => ({
        ...e,
        rev: 0
      })),
      ue: at => {
        const key = keys.get(placeId(at));
        if (!key) return base.ue(at);
        const value = key.K();
        return void 0 === value ? void 0 : {
          value
        };
      }
    };
  }
  get size() {
    return this.keys.size + this.ee.length + this.gt.size + this.vt.size;
  }
  os() {
    const ifs = [ ...this.gt.values() ];
    const then = [ ...this.vt.values() ];
    const peeks = [];
    for (const [id, k] of this.keys) {
      const isUnder = prefixes => [ ...prefixes.keys() ].some(start => id.startsWith(start));
      const [ownIfs, ownPeeks] = isUnder(this.gt) ? [ [], [] ] : [ ifs, peeks ];
      const ops = [];
      k.os(ownIfs, ops, ownPeeks, this.h.se?.includes("absent_fields") ? 100 : 0);
      for (const op of ops) isUnder(this.vt) && (op.if && ownIfs.push({
        ...k.l,
        ...op.if
      }), op.if = void 0, "delete" === op.do) || then.push(op);
    }
    return ifs.push(...peeks.splice(0, 128 - ifs.length)), this.nn = peeks.length, then.push(...this.ee), 
    ifs.length ? {
      if: ifs,
      then
    } : {
      then
    };
  }
};

_Transaction.S = !1;

var Transaction = _Transaction;

var Answer = class _Answer extends Promise {
  constructor() {
    super(...arguments), this.hn = !1;
  }
  static get [Symbol.species]() {
    return Promise;
  }
  then(ok, failed2) {
    return this.hn = !0, super.then(ok, failed2);
  }
  static of(start, report) {
    const answer = new _Answer(start);
    return Promise.prototype.then.call(answer, void 0, e => {
      setTimeout(() => answer.hn || report(e));
    }), answer;
  }
};

var Writer = class {
  constructor(base, link) {
    this.h = base, this.M = link, this.c = [], this.Ie = [], this.We = !1, this.ne = !1, 
    this.fe = 0, this.Ne = 0, this.kt = 0, this.cn = [], this.d = new Transaction(base);
  }
  get ln() {
    return this.ne;
  }
  get U() {
    return this.ne || this.c.length > 0;
  }
  get f() {
    return this.Ie.flatMap(f => f.De);
  }
  hs(place) {
    return this.d.keys.get(place);
  }
  call(run, {deadline = 1e4, optimistic = !0} = {}, traits) {
    return Answer.of((resolve, reject) => {
      const refused = Transaction.S ? badRequest("the function that changes the state must not be async, or write elsewhere") : this.E;
      if (refused) return reject(refused);
      const call = {
        ...traits,
        te: run,
        dn: 0,
        optimistic,
        re: !1,
        k: performance.now() + deadline,
        resolve,
        reject
      };
      deadline < 2 ** 31 && (call.p = setTimeout(() => this.cs(), deadline)), this.U || (this.kt = 0), 
      this.c.push(call), optimistic && this.ls(call), call.re || this.me();
    }, e => this.M.m(e));
  }
  te(tx, call) {
    for (const {ye: loss} of call.g ?? []) if (loss) throw loss;
    this.S = tx;
    try {
      return tx.te(call.te);
    } finally {
      this.S = void 0;
    }
  }
  ls(call) {
    try {
      this.te(this.d, call);
    } catch (e) {
      return this.j([ call ], e), this.ge();
    }
    this.M.P(this.d.D);
  }
  ge() {
    const before2 = this.d;
    this.d = this.un([ ...this.f, ...this.c ].filter(c => c.optimistic)).Ve, this.M.P(/* @__PURE__ */ new Set([ ...before2.keys.keys(), ...this.d.keys.keys() ]));
  }
  un(calls, enough = 1 / 0, base = this.h) {
    for (;;) {
      const tx = new Transaction(base);
      const results = [];
      const uses = [];
      try {
        const splits = enough < 1 / 0 && this.kt < 10;
        const mustSplit = () => splits && tx.sn || enough < 1 / 0 && tx.an;
        for (;results.length < calls.length && tx.size < enough && !mustSplit(); ) {
          const before2 = tx.ee.length;
          results.push(this.te(tx, calls[results.length])), uses.push([ ...tx.D, ...tx.ee.slice(before2) ]);
        }
        if (calls.length = results.length, !mustSplit() || calls.length < 2) return {
          Ve: tx,
          results,
          fn: uses
        };
        this.kt++, calls.pop();
      } catch (e) {
        if (enough < 1 / 0 && tx.an) {
          calls.length = results.length;
          continue;
        }
        const [bad] = calls.splice(results.length, 1);
        this.f.includes(bad) || this.j([ bad ], e);
      }
    }
  }
  me() {
    if (this.M.ds() && this.c.length) return this.We ? queueMicrotask(() => this.us(this.We)) : void (this.ne || this.pe || (this.ne = !0, 
    queueMicrotask(() => {
      for (;this.Fe && this.Ie.length < 32 && this.ft(this.c[0]); ) this.fs(!0);
      this.Ie.length || this.fs();
    })));
  }
  ft(call) {
    const tx = new Transaction(this.h);
    try {
      call && this.te(tx, call);
    } catch {
      return !1;
    }
    return [ ...tx.keys.values() ].some(k => k.ft);
  }
  us(on) {
    for (this.We = on; on && this.M.ds() && this.c.length; ) this.fs();
    this.Ot(), this.me();
  }
  async fs(expectsRefusal) {
    const {Ie: flights} = this;
    const base = expectsRefusal ? void 0 : flights[flights.length - 1]?.Ve.fr();
    let calls = this.c.slice(0, expectsRefusal || this.fe > flights.length ? 1 : this.Fe);
    const guards = calls[0]?.g;
    const otherAt = calls.findIndex(c => c.g !== guards);
    otherAt > 0 && (calls.length = otherAt);
    const requestAt = calls.findIndex(c => c.Ts);
    let body;
    let flight;
    for (requestAt >= 0 && (calls.length = requestAt || 1); ;) {
      flight = {
        De: calls,
        ...this.un(calls, 100, base)
      }, body = flight.Ve.os();
      const size = flight.Ve.size + (guards?.length ?? 0);
      const isDivisible = !this.We && 2 * body.then.length > calls.length;
      const fits = (isDivisible && this.M.zt?.() || 1048576) / JSON.stringify(body).length;
      if (calls.length < 2 || size <= 128 && fits >= 1) break;
      calls = calls.slice(0, Math.max(1, calls.length * Math.min(fits, size > 128 ? .5 : .9)));
    }
    this.ne = !0, flight.pn = body.then, flights.push(flight);
    const sent = new Set(calls);
    this.c = this.c.filter(c => !sent.has(c));
    try {
      if (0 === requestAt) await calls[0].Ts(); else if (body.then.length || body.if) {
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
        for (const [i, c] of calls.entries()) c.ze && (flight.results[i] = answer.results[body.then.indexOf(flight.fn[i][1])]?.value);
        flight.Ve.nn && this.M.m(badRequest("a write was applied, but has read too many keys to check all: use tx.entries"));
      }
    } catch (e) {
      flight.error = e;
    }
    flight.ps = !0, flights.every(f => f.ps) && this.pr();
  }
  pr() {
    const flights = this.Ie.splice(0);
    flights.some(f => !f.error) && (this.Fe = void 0);
    for (const {De: calls, results} of flights.filter(f => !f.error)) {
      this.Ne = 0, this.fe = Math.max(0, this.fe - 1);
      for (const [i, c] of calls.entries()) this.q(c, () => c.resolve(results[i]));
    }
    let overtaken = !1;
    for (const flight of flights.reverse()) {
      const {De: calls, error} = flight;
      error && overtaken ? this.j(calls, error) : error && this.Se(flight, error), overtaken || (overtaken = !error || "unknown" === error.retry || "unknown_outcome" === error.code);
    }
    this.ne = !1, this.M.ps(), this.c.some(c => c.ms) && this.cs(), this.me(), this.Ot();
  }
  Se(flight, e) {
    const open = flight.De.filter(c => !c.re);
    const isFinal = isAtomicRefusal(flight, e);
    const isStale = "conflict" === e.code && !isHiddenConflict(e) && !isFinal;
    if (isStale || "safe" === e.retry || "wrong_type" === e.code && !isFinal && this.Ne < 3) {
      if (this.c.unshift(...open), this.Ne++, isStale) {
        for (const c of open) c.mn || c.ze || c.dn++;
        for (const c of this.c) c.ms = !0;
        const atomics = open.findIndex(c => !c.ze);
        atomics > 0 && (this.Fe = atomics);
      }
      const wait = "safe" === e.retry ? Number(e.details.retry_after_ms ?? 50) : 0;
      const more = this.Ne > 3 || wait ? Math.random() * Math.min(1e3, 5 * 2 ** this.Ne) : 0;
      if (!(wait + more)) return;
      clearTimeout(this.pe), this.pe = setTimeout(() => {
        this.pe = void 0, this.me();
      }, wait + more);
    } else if (open.length > 1 && "never" === e.retry && "session_ended" !== e.code && "unknown_outcome" !== e.code) {
      this.c.unshift(...open);
      for (const c of this.c) c.ms = !0;
      const bad = condemned(flight, e).filter(c => !c.re);
      const passed = isFinal && open.indexOf(bad[0]);
      bad.length ? this.Fe = passed || Math.min(open.length - bad.length, 32) || void 0 : this.fe = open.length, 
      this.kt = 10, this.j(bad, e);
    } else this.fe = Math.max(0, this.fe - 1), this.j(open, e);
  }
  q(call, how) {
    call.re || (call.re = !0, clearTimeout(call.p), how());
  }
  j(calls, e) {
    for (const c of calls) this.q(c, () => c.reject(e));
    this.c = this.c.filter(c => !c.re), this.Ot();
  }
  cs() {
    const due = c => performance.now() + 5 >= c.k;
    const isHealthy = this.M.ds();
    this.j(this.f.filter(due).filter(c => {
      const left = c.k + 2e3 - performance.now();
      return !(!c.re && c.ms && isHealthy && !(left <= 5) && (clearTimeout(c.p), c.p = setTimeout(() => this.cs(), left), 
      1));
    }), new ConclaveError("unknown_outcome", "no server has responded in time; the write may be applied", "unknown"));
    const waiting = this.c.filter(due);
    waiting.length && (this.j(waiting.filter(c => c.dn > (isHealthy ? 0 : 3)), new ConclaveError("conflict", "others keep changing what it reads; use an atomic operation such as add, or a lock, whose queue is fair", "safe")), 
    this.j(waiting, unavailable("no server has applied the write in time")), this.ge());
  }
  y(e) {
    this.j(this.c, e), this.ge();
  }
  end(e) {
    this.E = e, clearTimeout(this.pe), this.pe = void 0, this.j(this.f, "session_ended" === e.code ? e : mayBeApplied(e)), 
    this.j(this.c, e), this.ge();
  }
  mr() {
    return new Promise(done => {
      this.cn.push(done), this.Ot();
    });
  }
  Ot() {
    !this.We && this.ne || this.c.length || this.cn.splice(0).forEach(done => done());
  }
};

var isAtomicRefusal = ({pn: operations}, {code, details}) => /^(conflict|wrong_type)$/.test(code) && /^(add|append|remove|update)$/.test(operations?.[details.index]?.do);

function condemned(flight, e) {
  const {De: calls, fn: uses, pn: operations} = flight;
  const {code, details} = e;
  const op = operations?.[details.index];
  if (isAtomicRefusal(flight, e)) {
    const first = uses.findIndex(used => used.includes(op));
    let end = first + 1;
    for (;calls[first].ze && calls[end]?.ze && equal(uses[end], uses[first]); ) end++;
    return calls.slice(first, end);
  }
  const isOfOneWrite = "limit_exceeded" === code ? /^((value|message|session)_bytes|keys_per_store)$/.test(details.limit) : /^(forbidden|locked|stale_fence|bad_request)$/.test(code) && !/^(condition|exists)$/.test(details.reason);
  if (!op || !isOfOneWrite) return [];
  const place = placeId(op);
  const users = calls.filter((_, i) => uses[i].some(used => used === op || used === place));
  return users.length < 2 ? users : users.filter(c => "locked" === code && c.mn);
}

var Core = class extends Emitter {
  constructor(options, watch, defaultAt) {
    super(), this.watch = watch, this.as = defaultAt, this.t = new Replica, this.V = /* @__PURE__ */ new Map, 
    this.xt = /* @__PURE__ */ new Map, this.node = "", this.se = [], this.St = 0, this.d = /* @__PURE__ */ new Map, 
    this.Be = /* @__PURE__ */ new Map, this.gn = 0, this.Ue = [], this.Pt = !1, this.z = !1, 
    this.jt = {}, this.i = new Writer(this, {
      zt: () => this.s.w.zt(),
      send: async body => {
        try {
          const sentAt = now();
          const ok = await this.s.request(body);
          return this.u.lt(sentAt), ok;
        } catch (e) {
          const lists = body.if?.some(condition => "prefix" in condition);
          if (/\.(initial|path|min|max|max_length)$/.test(e.details?.field)) throw this.Tt(e, "bounds");
          throw lists ? this.Tt(e, "prefix_conditions") : e;
        } finally {
          this.z || await new Promise(done => {
            const stop = this.n("complete", () => done(stop()));
          });
        }
      },
      ds: () => "connected" === this.s?.status && this.z,
      m: e => this.m(e),
      P: places => this.update(() => {
        for (const p of places) this.ls(p);
      }),
      ps: () => this.update(() => {
        this.Pt = !1, this.vn(), this.i.ge();
      })
    }), this.s = new Connection(options, this), this.u = new Lease(this.s, () => this.a("lease"), () => "detached" === this.t.peers.get(this.self)?.state);
  }
  ue(at) {
    return this.t.entries.get(placeId(at));
  }
  wt({store: store2, key}) {
    return [ ...this.t.entries.values() ].filter(e => e.store === store2 && e.key.startsWith(key));
  }
  value(place) {
    return this.d.has(place) ? this.d.get(place) : this.t.entries.get(place)?.value;
  }
  bn(peer) {
    const self = this.t.peers.get(this.self);
    return peer?.peer !== this.self && !("detached" === peer?.state && isSamePerson(self, peer));
  }
  ls(place) {
    this.gs(place);
    const written = this.i.hs(place);
    written ? this.d.set(place, written.K()) : this.d.delete(place);
  }
  gs(place) {
    this.Be.has(place) || this.Be.set(place, [ this.value(place), this.t.entries.get(place) ]), 
    this.wn(place);
  }
  wn(place) {
    const store2 = storeOf(place);
    this.xt.set(store2, (this.xt.get(store2) ?? 0) + 1);
  }
  update(change) {
    this.gn++;
    try {
      change();
    } finally {
      --this.gn || this.yr();
    }
  }
  yr() {
    const changed = [];
    const rewritten = /* @__PURE__ */ new Set;
    for (const [place, [old, entry]] of this.Be) {
      const fresh = this.value(place);
      const value = reuse(old, fresh);
      value !== fresh && (this.d.has(place) ? this.d.set(place, value) : this.t.entries.get(place).value = value), 
      freeze(value), value !== old ? changed.push(place) : entry?.rev !== this.t.entries.get(place)?.rev && rewritten.add(storeOf(place)), 
      this.wn(place);
    }
    const touched = [ ...this.Be.keys() ];
    this.Be.clear();
    const stores = new Set(changed.map(storeOf));
    for (const p of changed) this.a(`key ${p}`);
    for (const p of touched) this.a(`entry ${p}`);
    for (const s of stores) this.a(`store ${s}`);
    for (const s of rewritten) stores.has(s) || this.a(`metadata ${s}`);
  }
  kn(what) {
    if ("connected" !== this.s.status) return Promise.resolve();
    let stop;
    const disconnected = new Promise(done => stop = this.n("status", done));
    return Promise.race([ what, disconnected ]).then(stop);
  }
  Tt(e, feature) {
    return "bad_request" !== e.code || this.se.includes(feature) ? e : this.Ct(feature);
  }
  Ct(feature) {
    return badRequest(`node ${this.node} is too old for ${feature}; upgrade the cluster`);
  }
  m(e) {
    this.Me.has("error") ? this.a("error", e) : console.error(e);
  }
  rev() {
    return this.z ? this.ys : void 0;
  }
  Xn(ok, anew) {
    const before2 = this.self;
    this.self = ok.peer, this.node = ok.node, this.se = ok.features ?? [], this.yn = ok.ignored?.includes("kept_last") ? void 0 : this.watch.ve.messages, 
    this.St++, ok.options?.includes("peer_count") || (this.peerCount = void 0), ok.peer && ok.ignored?.includes("keep") && this.m(this.Ct("kept_messages")), 
    ok.peer && ok.ignored?.some(member => /^(lasting|grace_ms|linger_ms)$/.test(member)) && this.m(this.Ct("lasting, grace and linger")), 
    anew && before2 && (this.jt.newPeer = !0, this.a("locks lost")), ok.stream_resumed || (this.z = !1, 
    this.Ue.push({
      reset: "reconnected"
    })), this.Pt = this.i.ln, this.u.Lt(this.s.Ce, ok.grace_ms);
  }
  Jt() {
    this.u.Jt();
  }
  Yn(e) {
    this.jt.newSession = !0, this.u.end(), this.i.y(e), this.z = !1, this.Ue = [], this.Pt = !1;
  }
  status(status, error) {
    "closed" !== status && this.s.resume?.peer ? "reconnecting" === status && this.u.It() : this.u.end("closed" === status), 
    "closed" === status && this.i.end(error ?? roomLeft);
    const detail = this.jt;
    "connecting" !== status && (this.jt = {}), this.a("status", status, {
      ...detail,
      ...error && {
        error
      }
    }), this.i.me();
  }
  Hn(frame) {
    if (frame.tally) return this.a("tally", frame);
    if (void 0 !== frame.peer_count) return null === frame.peer_count && null !== this.peerCount && this.m(new ConclaveError("forbidden", "peerCount needs the right peers")), 
    this.peerCount = frame.peer_count, this.a("peers");
    for (const e of frame.events ?? []) "lock" === e.type && this.a("lock received", e);
    this.Ue.push(frame), frame.reset && (this.z = !1), "number" != typeof frame.rev || frame.more || (this.ys = frame.rev, 
    frame.snapshot && (this.z = !0)), this.update(() => this.vn()), frame.snapshot && this.z && (this.a("complete"), 
    this.i.me());
  }
  gr(frame) {
    return !!this.i.ln && (this.Pt || this.watch.On || !!frame.events?.some(e => ("put" === e.type || "delete" === e.type) && e.by?.peer === this.self));
  }
  vn() {
    let frame;
    let below = !1;
    for (;(frame = this.Ue[0]) && !this.gr(frame); ) this.Ue.shift(), below = this.Xt(frame) || below;
    below && this.i.ge();
  }
  Xt(frame) {
    if (frame.reset) this.snapshot = void 0; else {
      if (frame.snapshot) {
        const next = this.snapshot ?? (this.snapshot = new Replica);
        if (next.add(frame.snapshot), frame.more) return !1;
        this.snapshot = void 0;
        for (const at of [ ...this.t.entries.keys(), ...next.entries.keys() ]) this.gs(at);
        return this.t = next, next.ir(this.yn), this.St++, this.a("replaced", frame.rev), 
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
        before2 = this.t.entries.get(at), this.gs(at), below || (below = !!this.i.hs(at));
      }
      return "peer" === e.type && this.St++, this.t.Xt(e), before2;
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
    this.e = core, this.Je = /* @__PURE__ */ new Map, this.be = /* @__PURE__ */ new Map, 
    this.xn = 0, core.n("locks lost", () => this.Sn(notInRoom)), core.n("lease", () => {
      const {status} = core.s;
      core.u.ce && this.Sn("closed" === status || core.i.E ? notInRoom : unconfirmed);
    }), core.n("lock received", e => {
      const held = this.be.get(placeId(e));
      endsGrant(e) && held?.fence === e.fence && held.lose(`the lock was ${e.state}`);
    }), core.n("replaced", rev => {
      this.xn = rev;
      for (const [place, held] of this.be) this.Pn(place, held) && held.lose(gone);
      for (const place of core.t.locks.keys()) this.vs(place);
    }), core.n("locks", e => e && this.vs(placeId(e)));
  }
  jn(place, fence) {
    return !!this.e.t.locks.get(place)?.holders.some(h => h.fence === fence);
  }
  Pn(place, grant) {
    return grant.vr && grant.fence <= this.xn && !this.jn(place, grant.fence);
  }
  Sn(why) {
    for (const h of this.be.values()) h.lose(why);
  }
  vs(place) {
    const {t: replica, self} = this.e;
    const stray = !this.Je.has(place) && replica.locks.get(place)?.holders.find(h => h.owner === self);
    stray && this.Tn(place, this.release(place, stray.fence));
  }
  async Tn(place, turn) {
    this.Je.set(place, turn), await turn, this.Je.get(place) === turn && this.Je.delete(place);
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
  async Cn(at, work, {wait = 1 / 0, signal}, lends) {
    const place = placeId(at);
    const begun = now();
    const before2 = this.Je.get(place);
    let release;
    const turn = new Promise(done => release = done);
    const turnOver = this.Tn(place, (before2 ?? Promise.resolve()).then(() => turn));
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
        queued && connection.Pe(() => queued && this.br(at), 5e3), await Promise.race([ before2, aborted ]), 
        queued = !1;
      }
      clearTimeout(timer), writer.U && !signal?.aborted && await Promise.race([ writer.call(() => {}, {
        deadline: wait + 1e3
      }).catch(() => {}), aborted ]);
      const left = () => Math.min(864e5, Math.max(0, Math.round(wait - now() + begun)));
      let replica;
      for (timer = abortIn(left() + 2e3); !grant || endedFence >= grant.fence || replica !== this.e.t && this.Pn(place, grant); ) {
        if (signal?.aborted || stop.signal.aborted) throw timeout;
        endedFence = 0, replica = this.e.t;
        const askedAt = now();
        grant = await this.acquire(at, left(), stop.signal).catch(e => {
          if ("not_holder" !== e.code && !("lock_timeout" === e.code && now() - askedAt > 8634e4 && left())) throw e;
        });
      }
    } catch (e) {
      throw release(), turnOver.then(() => this.vs(place)), e;
    } finally {
      clearTimeout(timer), stopListening(), signal?.removeEventListener("abort", abort);
    }
    return this.ct(at, grant, stop, work, release, lends);
  }
  br(at) {
    this.be.has(placeId(at)) && console.warn(`conclave: this room waits for its own lock ${JSON.stringify(at.key)}; locks are not reentrant`);
  }
  async acquire(at, wait_ms, signal) {
    const {s: connection, u: lease} = this.e;
    const options = {
      qs: !0,
      we: {
        signal,
        error: timeout
      }
    };
    let sentAt = now();
    let visible = !0;
    let probes;
    let aliveAt = sentAt;
    const {Ce: helloSentAt} = connection;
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
    const isOldWait = !!probes && (helloSentAt !== connection.Ce || now() - sentAt > lease.Gt);
    let unsure = isOldWait || !this.jn(placeId(at), fence);
    for (;unsure || !lease.sr(sentAt); ) {
      if (signal.aborted) throw timeout;
      if (sentAt = now(), !await lease.Oe({
        do: "validate",
        ...at,
        fence
      }, options, () => visible = !1)) return;
      unsure = !1;
    }
    return lease.lt(sentAt), {
      fence,
      vr: visible
    };
  }
  async ct(at, grant, stop, work, endTurn, lends) {
    const {e: core} = this;
    const {fence} = grant;
    const place = placeId(at);
    const guard = {
      at,
      fence
    };
    let released;
    const release = () => (this.be.delete(place), core.u.y(place), released ?? (released = this.release(place, fence, () => guard.ye ?? (guard.ye = new ConclaveError("stale_fence", gone)))));
    const lose = why => {
      if (released) return;
      const reason = new ConclaveError("stale_fence", why);
      guard.ye = reason, "reason" in stop.signal || Object.assign(stop.signal, {
        reason
      }), stop.abort(reason), release();
    };
    let result;
    this.be.set(place, {
      ...grant,
      lose
    }), lends && core.V.set(place, fence), core.u.ct(place, {
      B: {
        do: "validate",
        ...at,
        fence
      },
      rr: () => lose(gone)
    }), core.u.ce && lose(unconfirmed);
    try {
      if (stop.signal.aborted) throw stop.signal.reason;
      result = await work({
        fence,
        signal: stop.signal
      }, guard), !lends && core.u.ce && lose(unconfirmed);
    } catch (e) {
      throw !lends && guard.ye || e;
    } finally {
      guard.wr = !0, core.V.delete(place), await core.kn(release().then(endTurn));
    }
    if (!lends && guard.ye) throw guard.ye;
    return result;
  }
};

var timeout = new ConclaveError("lock_timeout", "the wait for the lock is over");

async function loadOlder(core, topic, limit = core.watch.ve.messages) {
  const older = core.t.Q.get(topic);
  older && await (older.En ?? (older.En = loadPage(core, topic, older, limit)));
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
    throw older.En = older.Yt = void 0, e;
  });
  older.En = older.Yt = void 0;
  const {t: replica} = core;
  if (replica.Q.get(topic) !== older) return loadOlder(core, topic, limit);
  const page = messages.map(keptMessage).filter(m => !deleted.has(m.id));
  replica.F.set(topic, [ ...page, ...replica.dt(topic) ]), next ? older.before = next : replica.Q.delete(topic), 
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
    }, !writer.E);
  };
  const stop = new AbortController;
  const {signal} = stop;
  return addEventListener("pagehide", () => {
    writer.us(!0), save();
  }, {
    signal
  }), addEventListener("pageshow", () => {
    writer.us(!1), takeStored(room), connection.wake();
  }, {
    signal
  }), addEventListener("online", connection.wake, {
    signal
  }), addEventListener("offline", connection.Zn, {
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
    this.e = core, this.values = /* @__PURE__ */ new Map, this.$ = -1 / 0, this.He = [], 
    this.Et = !1, core.n("message ~presence", (data, {peer}) => {
      peer && core.t.peers.has(peer) && (this.values.set(peer, reuse(this.values.get(peer), data)), 
      this.P());
    }), core.n("peers", () => {
      for (const peer of this.values.keys()) core.t.peers.has(peer) || this.values.delete(peer);
      const {list} = this;
      const shown = this.d();
      (list ? list.size !== shown.size || [ ...shown.keys() ].some(p => !list.has(p)) : shown.size) && this.P();
    }), core.n("status", status => "connected" === status ? this.send("all") : "closed" === status && this.we()), 
    core.n("snapshot", () => this.retry()), core.n("event", e => {
      "peer" === e.type && (e.peer.peer === core.self ? this.retry() : /^(joined|attached)$/.test(e.state) && !core.se.includes("presence") && core.t.peers.size <= 100 && this.send([ e.peer.peer ]));
    });
  }
  get others() {
    return this.list ?? (this.list = this.d());
  }
  d() {
    return new Map([ ...this.values ].filter(([peer]) => this.e.bn(this.e.t.peers.get(peer))));
  }
  P() {
    this.list = void 0, this.e.a("presence");
  }
  set(value) {
    const own = copy(value, "presence");
    equal(own, this.R) || (this.R = own, this.send("all"));
  }
  retry() {
    this.Et && this.send("all");
  }
  send(to, pause = this.$ + 50 - now()) {
    void 0 !== this.R && "connected" === this.e.s.status && (this.He = "all" === to || "all" === this.He ? "all" : [ ...this.He, ...to ], 
    this.p ?? (this.p = setTimeout(() => this.xe(), Math.max(0, pause))));
  }
  xe() {
    const {He: audience, e: core} = this;
    this.we(), this.$ = now();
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
    }).then(() => this.Et = !1, e => {
      if ("safe" === e.retry) return this.send(audience, Number(e.details.retry_after_ms ?? 500));
      "connected" === core.s.status && ("forbidden" === e.code && this.Et || core.m(e), 
      this.Et || (this.Et = "forbidden" === e.code));
    });
  }
  we() {
    clearTimeout(this.p), this.p = void 0, this.He = [];
  }
};

var free = {
  mine: !1,
  holder: void 0
};

var isUnreadable = e => isHiddenConflict(e) || "forbidden" === e.code && "read" === e.details.action;

var Claim = class {
  constructor(core, at, attempt) {
    this.e = core, this.at = at, this.o = attempt, this.bs = free, this._n = !1, this.getState = () => {
      const holder = this.Rn(this.e.ue(this.at));
      const mine = !!holder?.peer && holder.peer === this.e.self;
      const now2 = mine && this.e.u.ce ? free : {
        mine,
        holder
      };
      return equal(now2, this.bs) || (this.bs = now2), this.bs;
    }, this.take = value => this.o(async () => {
      const isEvent = "function" == typeof value?.preventDefault;
      const own = void 0 === value || isEvent ? void 0 : copy(value, this.at.key);
      const taken = await this.C(key => {
        const {self} = this;
        if (!self) throw badRequest("an observer cannot take a claim");
        const mine = key.is(self.peer);
        const holder = this.Rn(key.entry);
        return !key.exists || mine || isSamePerson(this.self, holder) ? (void 0 !== own ? key.set(own, {
          bind: !0
        }) : mine || key.set(key.exists ? key.K() : self.user ?? !0, {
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
      const lost = taken.mine && (this.e.u.ce || taken.holder?.peer !== this.e.self);
      return lost ? this.getState() : taken;
    }), this.release = () => this.o(() => this.C(key => {
      key.is(this.e.self) && key.delete();
    }).catch(e => {
      if (!isUnreadable(e)) throw e;
    })), this.subscribe = listener => {
      let told;
      const tell = () => {
        stops.length && (this.kr(), told !== this.getState() && (told = this.getState(), 
        listener(told)));
      };
      const stops = [ `entry ${placeId(this.at)}`, "peers", "status", "lease" ].map(topic => this.e.n(topic, tell));
      return queueMicrotask(tell), () => {
        for (const stop of stops.splice(0)) stop();
      };
    };
    const name = `claim ${placeId(at)}`;
    const follow = () => {
      core.self && core.ue(at)?.bound_to === core.self ? core.u.ct(name, {
        B: {
          do: "locks",
          ...at
        }
      }) : core.u.y(name);
    };
    core.n(`entry ${placeId(at)}`, follow), queueMicrotask(follow);
  }
  get mine() {
    return this.getState().mine;
  }
  get holder() {
    return this.getState().holder;
  }
  kr() {
    if (this._n || !this.self) return;
    this._n = !0;
    const {mine, holder} = this;
    !mine && "detached" === holder?.state && isSamePerson(this.self, holder) && this.C(key => key.is(holder.peer, this.e.self) && key.set(key.K(), {
      bind: !0
    }));
  }
  C(run) {
    const fence = this.e.V.get(placeId(this.at));
    return this.e.i.call(tx => run(tx.key(this.at, fence)), {
      optimistic: !1
    });
  }
  get self() {
    return this.e.t.peers.get(this.e.self ?? "");
  }
  Rn(entry) {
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
      Vn: given => id = given
    };
    connection.request({
      ...scope,
      do: "tally"
    }, options).catch(e => {
      id = void 0, stops.length && "connected" === connection.status && ("never" === e.retry ? (core.m("item" === scope.by ? core.Tt(e, "app_rules") : e), 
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
  const toWrite = key => {
    if ("symbol" == typeof key) throw badRequest("a key cannot be a symbol");
    return tx.key({
      store: store2,
      key
    }, fences.get(placeId({
      store: store2,
      key
    })));
  };
  const toRead = key => {
    const draft = toWrite(key);
    return core.watch.ws(draft.l), draft;
  };
  const under = prefix => {
    if ("string" != typeof prefix || prefix.includes("*")) throw badRequest(`${JSON.stringify(prefix)} is not a prefix: it must be a string without *`);
    return {
      store: store2,
      key: prefix
    };
  };
  const entries = prefix => (tx.dr(under(prefix)), freeze(list(prefix)));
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
      draft.Ke = !0;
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
      placeOf(store2, key), checkOptions(how);
      const draft = how?.absent ? toRead(key) : toWrite(key);
      draft.set(copy(value, key), {
        ...how
      });
    },
    deletePrefix: prefix => tx.clear(under(prefix), fences)
  } ];
}

var DELETE = Symbol.for("conclave.delete");

var Store = class _Store {
  constructor(core, locks, storeName, defaults, guards) {
    this.e = core, this.locks = locks, this.b = storeName, this.defaults = defaults, 
    this.g = guards, this.ks = /* @__PURE__ */ new Map, this.Or = /* @__PURE__ */ new Map;
  }
  at(key) {
    return this.e.watch.ws(placeOf(this.b, key));
  }
  get(key) {
    const {S: running} = this.e.i;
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
    const {S: running} = this.e.i;
    const version = this.e.xt.get(this.b) ?? 0;
    if (!running && this.state?.version === version) return this.state.value;
    const state = {
      ...this.defaults
    };
    const items = this.list("");
    if (running) {
      for (const key of [ ...Object.keys(state), ...items.map(i => i.key) ]) this.Mn(state, key, key);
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
    if (this.e.i.S) return this.list(prefix).map(item2 => this.Mn(item2, "value", item2.key));
    const version = this.e.xt.get(this.b) ?? 0;
    const old = this.ks.get(prefix);
    if (old?.version === version) return old.items;
    const before2 = new Map(old?.items.map(i => [ i.key, i ]));
    const items = this.list(prefix).map(item2 => {
      const i = before2.get(item2.key);
      return i && i.value === item2.value && equal(i, item2) ? i : item2;
    });
    const same = old && items.length === old.items.length && items.every((item2, i) => item2 === old.items[i]);
    return this.ks.set(prefix, {
      version,
      items: same ? old.items : items
    }), same ? old.items : items;
  }
  list(prefix, withOwnWrites = !1) {
    const {e: core, b: store2} = this;
    core.watch.ws({
      store: store2,
      key: `${prefix}*`
    });
    const {entries, Hs: byAge} = core.t;
    const {S: running} = core.i;
    const start = placeId({
      store: store2,
      key: prefix
    });
    return [ .../* @__PURE__ */ new Set([ ...entries.keys(), ...running?.keys.keys() ?? [], ...core.d.keys() ]) ].filter(place => place.startsWith(start)).sort(byAge).map(place => {
      const key = place.slice(store2.length + 1);
      const entry = entries.get(place);
      const {by, at} = entry ?? {
        by: {
          kind: "peer",
          peer: core.self
        }
      };
      const draft = running ? running.keys.get(place) : core.i.hs(place);
      const expires_at = draft ? draft.cr(now() + core.s.Ee) : entry?.expires_at;
      const pending = withOwnWrites ? running?.rn({
        store: store2,
        key
      }) : running?.bt({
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
  Mn(holder, field, key) {
    const {i: writer} = this.e;
    const tx = writer.S;
    const at = {
      store: this.b,
      key
    };
    const value = tx.bt(at);
    return Object.defineProperty(holder, field, {
      get: () => (writer.S === tx && tx.on(at), void 0 === value ? this.defaults?.[key] : freeze(value)),
      enumerable: !0,
      configurable: !0
    });
  }
  subscribe(key, listener) {
    const place = placeId(this.at(key));
    return this.$n(`key ${place}`, () => listener(this.get(key)));
  }
  subscribeAll(listener) {
    const stops = [ this.$n(`store ${this.b}`, listener), this.e.n(`metadata ${this.b}`, () => this.ks.size && listener()) ];
    return () => stops.forEach(stop => stop());
  }
  onTally(prefix, listener, options) {
    return watchTally(this.e, {
      store: this.b,
      prefix,
      by: options?.by
    }, listener);
  }
  $n(topic, listener) {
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
      const taken = await this.C(key, tx => options.absent && tx.hr() || tx.set(own, options), options, !options.absent);
      if (taken) throw keyExists(key);
    });
  }
  delete(key, options) {
    return this.C(key, tx => tx.delete(), options, !0);
  }
  change(key, change, options) {
    return this.C(key, tx => {
      this.at(key);
      const before2 = tx.K();
      const old = tx.get();
      const returned = refusePromise(change(old));
      if (returned === DELETE) return tx.delete(!0);
      if (roundedReads.has(returned)) throw inexactError();
      if (void 0 !== returned && returned !== old) {
        if (!equal(before2, tx.K())) throw badRequest(`the function has changed ${key} and returned another value; do one of them`);
        if (null != old && null !== returned && kind(old) !== kind(returned)) throw badRequest(`the function has returned a value of type ${kind(returned)} for ${key}, which is of type ${kind(old)}; use set`);
        tx.assign(returned, !0);
      }
    }, options);
  }
  add(key, by, options) {
    return this._t("add", key, by, options);
  }
  append(key, items, options) {
    return this._t("append", key, items, options);
  }
  remove(key, items, options) {
    return this._t("remove", key, items, options);
  }
  update(key, fields, options) {
    return this._t("update", key, fields, options);
  }
  _t(verb, key, operand, options) {
    return this.o(async () => {
      const at = placeOf(this.b, key);
      const op = operation(verb, operand, options);
      const fence = this.V().get(placeId(at));
      const value = await this.e.i.call(tx => tx.add(tx.key(at, fence).en(op)), options, {
        g: this.g,
        ze: !0
      });
      return "add" === verb ? value ?? Number.NaN : void 0;
    });
  }
  C(key, run, options, isBlind) {
    return this.o(() => {
      const at = placeOf(this.b, key);
      const place = placeId(at);
      const fence = this.V().get(place);
      const traits = {
        g: this.g,
        mn: isBlind ? place : void 0
      };
      return this.e.i.call(tx => run(tx.key(at, fence)), options, traits);
    });
  }
  V() {
    const fences = new Map(this.e.V);
    for (const {at, fence, ye: loss, wr: hasEnded} of this.g ?? []) {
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
      const fences = this.V();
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
    return getOrMake(this.Or, key, () => new Claim(this.e, this.at(key), make => this.o(make)));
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
    return this.o(() => locks.Cn(this.qn(key), run, options, !1));
  }
  lock(key, work, options = {}) {
    return this.o(() => this.locks.Cn(this.qn(key), lock => work(lock), options, !0));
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
  qn(key) {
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
    this.ve = copy(options, "watch");
    const {keys, stores, topics, messages, peers, locks, interval: interval2, ...unknown} = this.ve;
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
    }), this.Os = patterns, this.On = !!interval2, this.hello = {
      watch: patterns || topics ? filters : [ {} ],
      deltas: !0,
      kept: !0,
      kept_last: messages,
      interval_ms: interval2,
      peer_count: peers && !0,
      own_locks: locks && !0
    };
  }
  ws(at) {
    if (!this.Os || matches(this.Os[at.store], at.key)) return at;
    const option = "default" === at.store ? "keys" : `stores.${at.store}`;
    throw badRequest(`${JSON.stringify(at.key)} is not watched: add it to watch.${option}, or fetch a key with read`);
  }
  Rt(topic) {
    if (!matches(this.ve.topics ?? [ "*" ], topic)) throw badRequest(`${JSON.stringify(topic)} is not watched: add it to watch.topics`);
  }
  An() {
    if (this.ve.peers) throw badRequest("the other peers are not watched: remove watch.peers, or use peerCount");
  }
  xr() {
    this.An(), this.Rt("~presence");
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
      Jn: name,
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
    this.R = self, this.js = copy({
      name: options.name,
      ref,
      data
    }), this.Ss = new Presence(core), this.ready = new Promise((resolve, reject) => {
      core.n("complete", () => resolve(this)), core.n("status", (s, {error}) => "closed" === s && reject(error ?? roomLeft));
    }), this.ready.catch(() => {}), this.Ps = watchPage(name, core, self), core.n("self differs", () => this.Kn({
      name: "",
      data: null,
      ...this.js
    }).catch(() => {}));
  }
  get status() {
    return this.e.s.status;
  }
  get error() {
    return this.e.s.H;
  }
  get node() {
    return this.e.node;
  }
  get rev() {
    return this.e.ys ?? 0;
  }
  get time() {
    return Math.round(now() + this.e.s.Ee);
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
    return this.Ln().peers;
  }
  get others() {
    return this.e.watch.An(), this.Ln().others;
  }
  get peerCount() {
    return this.e.peerCount ?? this.e.t.peers.size;
  }
  Ln() {
    const {St: version, t: replica} = this.e;
    if (this.xs?.version !== version) {
      const peers = [ ...replica.peers.values() ].sort((a, b) => a.joined_rev - b.joined_rev);
      this.xs = {
        version,
        peers,
        others: peers.filter(p => this.e.bn(p))
      };
    }
    return this.xs;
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
    return this.o(() => this.Kn(self));
  }
  async Kn(self) {
    const own = copy(self, "self");
    Object.assign(this.js, own), await ask(this.e, {
      ...own,
      do: "set_self"
    }), Object.assign(this.R, own);
  }
  auth(token) {
    return this.o(async () => {
      if ("string" != typeof token) throw badRequest("token: must be a string");
      const {role} = await ask(this.e, {
        do: "auth",
        token: token.trim()
      });
      const {Te: tokens2} = this.e.s;
      return "string" == typeof tokens2.et && (tokens2.et = token), role;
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
      ephemeral ? this.e.s.Vt({
        ...op,
        ephemeral
      }) : await this.e.i.call(tx => tx.add(op), rest);
    });
  }
  onMessage(topic, listener) {
    return this.e.watch.Rt(topic), this.e.n(`message ${topic}`, listener);
  }
  messages(topic) {
    return this.e.watch.Rt(topic), this.e.t.dt(topic);
  }
  keptTopics() {
    return [ ...this.e.t.F ].filter(([, list]) => list.length).map(([topic]) => topic);
  }
  hasOlder(topic) {
    return this.e.t.Q.has(topic);
  }
  loadOlder(topic, limit) {
    return this.o(() => loadOlder(this.e, topic, limit));
  }
  onMessages(topic, listener) {
    const {e: core} = this;
    core.watch.Rt(topic);
    const stops = [ `kept ${topic}`, "snapshot", "session" ].map(event => core.n(event, listener));
    return this.ready.then(() => core.se.includes("kept_messages") || core.m(core.Ct("kept_messages")), () => {}), 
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
        throw this.e.Tt(e, "kept_messages");
      });
    });
  }
  setPresence(value) {
    this.Ss.set(value);
  }
  get presence() {
    return this.e.watch.xr(), this.Ss.others;
  }
  onPresence(listener) {
    return this.e.n("presence", listener);
  }
  giveUp() {
    const {s: connection} = this.e;
    connection.close(connection.H ?? unreachable(connection.options.servers)), this.Ps();
  }
  async leave() {
    this.e.i.E = roomLeft, await this.e.kn(this.e.i.mr()), this.e.u.end(!0), this.Ps(), 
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
