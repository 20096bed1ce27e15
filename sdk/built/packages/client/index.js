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
      je: {
        signal: stop.signal,
        error
      }
    });
  } finally {
    clearTimeout(timer);
  }
}

async function askInOrder(core, body) {
  return checkOptions(body), await core.r.call(() => {}, {}, {
    It: !0
  }), ask(core, body);
}

async function askAsWrite(core, body) {
  let response;
  checkOptions(body), await core.r.call(() => {}, {}, {
    zs: () => (response = ask(core, body)).catch(() => {})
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
    this.Ge = watched, this.Lt = 0, this.Wt = 0, this.K = 1 / 0, this.oe = 1 / 0, this.Te = -1 / 0, 
    this.Bs = 0, this.Js = -1 / 0;
  }
  get Nt() {
    return now() - this.Wt < 1.25 * this.Lt;
  }
  get Us() {
    return now() < this.Js + 6e4 ? this.Bs : 0;
  }
  get Dt() {
    return Math.min(3e3, Math.max(400, 4 * this.Ge.I()) * 2 ** this.Us);
  }
  Vt(pingEvery) {
    this.Lt = pingEvery, this.Te = 1 / 0, this.Hs();
  }
  zt() {
    this.Gs(), this.Te = -1 / 0, clearTimeout(this.m);
  }
  Gs() {
    this.Wt = now(), this.K = this.oe = 1 / 0, this.Ft?.(), this.Ft = void 0;
  }
  Hs() {
    this.Qe(now() + this.Dt);
  }
  Ce(timeout2) {
    const leavesAt = now() + this.Ge.Bt();
    this.K === 1 / 0 && (this.oe = leavesAt + this.Dt, this.Ge.ai()), this.K = Math.min(this.K, leavesAt + timeout2), 
    this.Qe(Math.min(this.oe, this.K));
  }
  hi() {
    this.Bs = this.Us + 1, this.Js = now();
  }
  Qe(time) {
    time >= this.Te || (clearTimeout(this.m), this.Te = time, this.m = setTimeout(() => this.x(), Math.ceil(time - now())));
  }
  x() {
    const {Wt: heardAt, Ge: watched} = this;
    const time = now();
    if (this.Te = 1 / 0, time >= this.K) return watched.ci();
    if (time >= this.oe && (this.oe = 1 / 0, this.Ft = watched.li()), this.K < 1 / 0) return this.Qe(Math.min(this.oe, this.K));
    const pingAt = Math.min(Math.max(heardAt, watched.Jt()) + this.Dt, heardAt + this.Lt + 1e3);
    time >= pingAt ? this.Ce(5e3) : this.Qe(pingAt);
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
      Ut: answers,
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
    Ut: answer.status < 500,
    error
  };
}

var Requests = class {
  constructor(line) {
    this.T = line, this.Ht = 0, this.Xe = 8, this.w = /* @__PURE__ */ new Set;
  }
  Gt() {
    return ++this.Ht;
  }
  add(body, options = {}) {
    return new Promise((resolve, reject) => {
      const r = {
        ...options,
        L: body,
        k: 0,
        resolve,
        reject
      };
      const {je: stop} = options;
      this.w.add(r), this.T.Ze() && this.Ee(r), stop?.signal.addEventListener("abort", () => {
        this.w.delete(r) && (reject(stop.error), r.a && "acquire" === body.do && this.add({
          do: "cancel",
          request: r.a.id
        }, {
          Qs: !0
        }).catch(() => {}));
      }, {
        once: !0
      });
    });
  }
  di() {
    for (const r of this.w) r.a && "acquire" === r.L.do && this.et({
      do: "cancel",
      request: r.a.id
    });
  }
  et(body) {
    this.T.Ze() && this.C(stringify({
      id: this.Gt(),
      ...body
    }), e => this.T.y(e));
  }
  fi() {
    this.Ye = void 0, this.Xe = 8;
    const order = r => r.a?.id ?? this.Ht + 1;
    for (const r of [ ...this.w ].sort((a, b) => order(a) - order(b))) this.Ee(r);
  }
  Ee(r) {
    if (r.a) r.a.repeats++; else {
      const id = this.Gt();
      r.a = {
        id,
        text: stringify({
          id,
          ...r.L
        }),
        repeats: 0
      }, r.ui?.(id);
    }
    r.k = now(), this.C(r.a.text, e => this.w.delete(r) && r.reject(e));
  }
  C(text, refuse) {
    byteLength(text) > 2 << 20 ? refuse(new ConclaveError("limit_exceeded", "a request can have at most 2 MiB")) : this.T.send(text);
  }
  pi(frame) {
    const r = [ ...this.w ].find(r2 => r2.a?.id === frame.id);
    if (r) if (frame.waiting) r.k = 1 / 0, r.waiting?.(); else if (frame.error) {
      const e = fromWire(frame.error);
      if (this._e(r, e), "unavailable" !== e.code || r.once || !this.T.Ze()) return;
      this.Ye ?? (this.Ye = this.Ht), frame.id > this.Ye && this.T.Xs(e, 0);
    } else r.once || (this.Ye = void 0), "txn" === r.L.do && (this.Xe = Math.min(512, Math.max(8, r.a.text.length / (now() - r.k + 1)))), 
    this.w.delete(r), r.resolve(frame.ok); else frame.error && /^(bad|limit|forb)/.test(frame.error.code) && this.T.y(fromWire(frame.error));
  }
  _e(r, e) {
    const {repeats} = r.a;
    const wait = Number(e.details.retry_after_ms ?? 0);
    const undecided = "safe" === e.retry ? repeats > 0 : "unknown" === e.retry && "unknown_outcome" === e.code;
    if (undecided && !r.once) return this.T.Xs(e, wait + Math.random() * Math.min(2e3, 50 * 2 ** repeats));
    if ("safe" === e.retry && !r.once && "txn" !== r.L.do) {
      r.a = void 0, r.k = 1 / 0;
      const again = () => this.T.Ze() && this.w.has(r) && !r.a && this.Ee(r);
      return this.T.Re(again, (50 + wait) * (1 + Math.random()));
    }
    this.w.delete(r);
    const isShutOut = "forbidden" === e.code && ("join" === e.details.action || "barred" === e.details.reason);
    repeats && "txn" === r.L.do ? "bad_request" === e.code ? r.reject(new ConclaveError("unknown_outcome", e.message, "unknown", e.details)) : r.reject(isShutOut ? mayBeApplied(e) : e) : r.reject(e);
  }
  Jt() {
    return [ ...this.w ].reduce((oldest, r) => Math.min(oldest, r.k), 1 / 0);
  }
  Qt() {
    return 2e3 * this.Xe;
  }
  Bt() {
    const length = [ ...this.w ].reduce((sum, r) => sum + (r.a && r.k < 1 / 0 ? r.a.text.length : 0), 0);
    return Math.min(3e4, Math.floor(length / Math.max(8, this.Xe / 2)));
  }
  g(which, e) {
    for (const r of this.w) which(r) && this.w.delete(r) && r.reject(e);
  }
};

var mayBeApplied = e => new ConclaveError(e.code, e.message, "unknown", e.details);

var failed = why => new ConclaveError("unauthenticated", `the app's token function has failed: ${why}`, "safe");

var Tokens = class {
  constructor(source) {
    this.tt = source, this.Me = !0, this.Xt = !1, this.Ys = !1;
  }
  async get(resumes) {
    const {tt: source} = this;
    let token = source;
    if ("function" == typeof source) {
      if (resumes && !this.Me) return;
      try {
        token = await (this.G = Promise.race(this.G ? [ this.G, source() ] : [ source() ]));
      } catch (e) {
        throw failed(e);
      } finally {
        this.G = void 0;
      }
      if (this.Ys || (this.Ys = null != token), "object" == typeof token || "string" == typeof token && token.length > 3e4) return;
    }
    if (null != token && "string" != typeof token) throw badRequest("token: must be a string");
    return token?.trim();
  }
  mi() {
    this.Me = this.Xt = !1;
  }
  _e(e) {
    return "function" != typeof this.tt ? e : this.Me && this.Ys && /^(missing|malformed)$/.test(String(e.details.reason)) ? Object.assign(failed(`its result is not a token (${e.message})`), {
      details: e.details
    }) : this.Xt ? e : (this.Xt = this.Me, void (this.Me = !0));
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
    this.options = options, this.F = handler, this.status = "connecting", this.client = randomId(), 
    this.Ae = 0, this.ae = Date.now() - now(), this.I = 1 / 0, this.ce = 0, this.Yt = 0, 
    this.nt = 0, this.Zs = !0, this.en = now(), this.Zt = /* @__PURE__ */ new Set, this.rt = !1, 
    this.xi = () => {
      "connected" === this.status && this.le(1006, "the browser is offline");
    }, this.wake = () => {
      const {status} = this;
      "connected" === status ? this.W.Ce(2e3) : ("reconnecting" === status ? this.Q || this.st : "connecting" !== status || !this.Si) || this.ss();
    }, this.$e = new Tokens(options.token), this.b = new Requests({
      Ze: () => "connected" === this.status,
      send: text => this.send(text),
      Xs: (e, pause) => this.rt || this.retry(e, pause),
      Re: (f, ms) => this.Re(f, ms),
      y: e => handler.y(e)
    }), this.W = new Liveness({
      I: () => this.I,
      Jt: () => this.b.Jt(),
      Bt: () => this.b.Bt(),
      ai: () => this.sn(0),
      li: () => this.race(this.he + 1, socket => this.yi(socket)),
      ci: () => this.le()
    }), this.he = Math.floor(Math.random() * options.servers.length), this.tn = setInterval(() => this.x(), 1e3), 
    queueMicrotask(() => {
      this.ot();
    });
  }
  request(body, options = {}) {
    return "closed" === this.status || options.once && "connected" !== this.status ? Promise.reject(this.X ?? roomLeft) : this.b.add(body, options);
  }
  et(body) {
    this.b.et(body);
  }
  get Nt() {
    return "connected" === this.status && this.W.Nt;
  }
  send(text) {
    const {Q: socket} = this;
    this.W.Hs();
    try {
      socket?.send(text);
    } catch {
      queueMicrotask(() => this.Q === socket && this.le());
    }
  }
  nn(server) {
    const {gi: room, servers} = this.options;
    return `${servers[server % servers.length]}/v1/rooms/${encodeURIComponent(room)}/socket`;
  }
  async ot(opened) {
    if ("closed" === this.status) return;
    const {options} = this;
    const {servers} = options;
    opened ? this.rn(opened) : this.he++;
    const url = this.nn(this.he);
    this.h = new AbortController;
    const {signal} = this.h;
    let found = {
      Ut: !0,
      error: unreachable(servers)
    };
    if (this.nt >= 3) {
      const stop = new AbortController;
      if (signal.addEventListener("abort", () => stop.abort()), this.after(1e4, () => stop.abort()), 
      found = await probe(url, servers, stop.signal), signal.aborted) return;
      if ("never" === found.error.retry && "connecting" === this.status) return this.close(found.error);
    }
    const tries = ++this.nt;
    if (!found.Ut && this.Zs && 7 !== tries && tries % 16) return this.retry(found.error);
    let token;
    const failed2 = e => (this.nt--, "safe" === e.retry ? this.retry(e) : this.close(e));
    this.after(1e4, () => failed2(unavailable("the app's token function has not returned")));
    try {
      token = await this.$e.get(!!this.resume?.key);
    } catch (e) {
      return signal.aborted || failed2(e);
    }
    if (signal.aborted) return;
    if (this.resume ?? (this.resume = options.on?.(token)), options.on = void 0, opened) return this.an(token);
    this.after(1e4, () => this.retry(found.error));
    const endRace = this.race(this.he, socket => {
      this.rn(socket), this.an(token);
    }, e => e ? this.close(badRequest(`cannot connect to ${url}: ${e}`)) : this.retry(found.error));
    signal.aborted || (this.st = endRace);
  }
  race(first, won, failed2 = _ => {}) {
    const {servers, WebSocket} = this.options;
    return race(servers.length, index => new WebSocket(this.nn(first + index).replace(/^http/, "ws")), (socket, index) => {
      this.he = first + index, won(socket);
    }, failed2, globalThis.location && this.ce % 2 == 0 ? (index, signal) => fetch(`${servers[(first + index) % servers.length]}/v1`, {
      signal,
      cache: "no-store"
    }) : void 0);
  }
  yi(socket) {
    if (this.rt) return socket.close(4e3);
    this.W.hi(), this.g(), this.ot(socket), this.hn(unavailable("the server has stopped responding"));
  }
  an(token) {
    const {options, client, resume} = this;
    this.after(this.ce ? 1e4 : 5e3, () => this.le()), this.nt = 0;
    const rev = this.Yt < 2 ? this.F.rev() : void 0;
    this.hello ?? (this.hello = {
      id: this.b.Gt(),
      ...resume && {
        resume: {
          ...resume,
          rev
        }
      }
    }), this.Ae = now(), this.send(JSON.stringify({
      do: "hello",
      v: 1,
      agent: "js/0.10.0",
      client,
      ...options.hello(),
      ...this.hello,
      token
    }));
  }
  rn(socket) {
    this.Q = socket;
    const isCurrent = () => this.Q === socket;
    socket.onmessage = e => {
      if (isCurrent()) {
        this.F.es(), this.W.Gs();
        try {
          const frame = parse(String(e.data));
          void 0 === frame.id ? this.F.vi(frame) : frame.id === this.hello?.id ? this.bi(frame) : this.b.pi(frame), 
          frame.rev && (this.Yt = 0);
        } catch (e2) {
          this.ts(e2);
        }
      }
    }, socket.onerror = e => isCurrent() && e?.error instanceof RangeError && this.ts(e.error), 
    socket.onclose = e => isCurrent() && (1009 === e.code ? this.ts(e.reason) : this.le(e.code, e.reason));
  }
  ts(cause) {
    const message = `the server has sent something that is not a frame of Conclave: ${cause}`;
    "connected" === this.status && ++this.Yt > 4 ? this.close(new ConclaveError("internal", message)) : this.retry(unavailable(message));
  }
  after(ms, f) {
    clearTimeout(this.it), this.it = setTimeout(f, ms);
  }
  bi(frame) {
    if (clearTimeout(this.it), frame.error) return this.wi(fromWire(frame.error));
    this.hello = void 0, this.$e.mi();
    const ok = frame.ok;
    const anew = !ok.peer_resumed;
    anew && "connecting" !== this.status && this.b.g(r => r.Qs, new ConclaveError("lock_timeout", "this peer was away for too long"));
    const asPeer = ok.peer && {
      peer: ok.peer,
      key: ok.resume_key ?? this.resume?.key
    };
    this.resume = ok.session ? {
      session: ok.session,
      ...asPeer
    } : void 0, this.W.Vt(ok.ping_ms ?? 2e4), this.ce = 0, this.X = void 0, this.status = "connected", 
    this.b.fi(), this.cn(ok.now, this.Ae, 5), this.F.ki(ok, anew), this.F.status("connected");
  }
  cn(time, sentAt, more) {
    if (!time) return;
    const took = now() - sentAt;
    const most = Date.parse(time) - sentAt;
    (most - took > this.ae || most < this.ae || took < this.I) && (this.I = took, this.ae = most - took / 2), 
    more && this.I > 250 && this.sn(more - 1);
  }
  sn(more) {
    const sentAt = now();
    this.request({
      do: "ping"
    }, {
      once: !0
    }).then(ok => this.cn(ok.now, sentAt, more), () => {});
  }
  wi(e) {
    const {resume} = this.hello;
    if ("never" === e.retry && "unauthenticated" !== e.code && (this.hello = void 0), 
    resume && ("session_ended" === e.code || "forbidden" === e.code && "barred" !== e.details.reason)) return this.resume = void 0, 
    this.b.g(() => !0, sessionEnded), this.F.Oi(sessionEnded), this.ss();
    const error = "unauthenticated" === e.code ? this.$e._e(e) : e;
    if (!error) return this.ss();
    const mayBeBack = "call" === e.details.action && !resume && this.ce < 7;
    return "never" !== error.retry || mayBeBack ? this.retry(error) : this.close(error);
  }
  le(code = 1006, reason = "") {
    if ("closed" !== this.status && !this.rt) return 4105 === code && this.resume ? (this.resume = {
      session: this.resume.session
    }, this.retry(new ConclaveError("conflict", "another page has gone on as this peer"))) : code >= 4100 && code < 4200 ? this.close(new ConclaveError(closeCodes[code] ?? "unavailable", reason || `the server closed the connection with ${code}`)) : void this.retry(unavailable(reason || "the servers could not be reached"));
  }
  retry(e, atLeast = 0) {
    if (this.g(), "closed" === this.status) return;
    const pause = this.ce++ ? Math.min(3300, 50 * 2 ** this.ce) * (.5 + Math.random()) : 50 * Math.random();
    this.after(Math.max(pause, atLeast), () => {
      this.ot();
    }), this.hn(e);
  }
  hn(e) {
    const isNew = "connected" === this.status || "connecting" === this.status && e.message !== this.X?.message;
    this.X = e, "connected" === this.status && (this.status = "reconnecting"), this.b.g(r => r.once, unavailable(e.message)), 
    isNew && this.F.status(this.status, e);
  }
  g(code = 4e3) {
    const {Q: socket} = this;
    this.Q = void 0, this.W.zt(), this.st?.(), this.st = void 0, this.h?.abort(), clearTimeout(this.it), 
    socket?.close(code);
  }
  ss() {
    this.g(), this.ot();
  }
  get Si() {
    return !!this.h?.signal.aborted;
  }
  x() {
    const time = now();
    const slept2 = time > this.en + 3e3;
    this.en = time, slept2 && "connected" === this.status && this.wake();
  }
  Re(f, ms) {
    const timer = setTimeout(() => {
      this.Zt.delete(timer), f();
    }, ms);
    this.Zt.add(timer);
  }
  async leave() {
    if (this.rt = !0, "connected" === this.status) {
      const left = this.request({
        do: "leave"
      }).catch(() => {});
      await Promise.race([ left, new Promise(done => this.Re(done, 1e3)) ]);
    }
    this.close();
  }
  close(error) {
    "closed" !== this.status && (this.status = "closed", clearInterval(this.tn), this.Zt.forEach(clearTimeout), 
    this.g(1e3), this.X = error, this.b.g(() => !0, error ?? roomLeft), this.F.status("closed", error));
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
    this.de = /* @__PURE__ */ new Map;
  }
  n(topic, f) {
    const set = getOrMake(this.de, topic, () => /* @__PURE__ */ new Set);
    return set.add(f), () => {
      set.delete(f), set.size || this.de.get(topic) !== set || this.de.delete(topic);
    };
  }
  o(topic, ...args) {
    for (const f of [ ...this.de.get(topic) ?? [] ]) callListener(f, args);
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
    this.s = connection, this.S = changed, this.Ti = isDetached, this.fe = !1, this.grace = 15e3, 
    this.until = 0, this.ht = -1 / 0, this.qe = -1 / 0, this.Y = 1 / 0, this.N = /* @__PURE__ */ new Map, 
    this.E = !1;
  }
  get ct() {
    return this.grace < 1e3 ? 3e3 : .9 * this.grace;
  }
  get Ke() {
    return this.fe || now() >= this.until && !this.Pi;
  }
  get Pi() {
    return this.qe <= this.ht && this.s.Nt;
  }
  ji(sentAt) {
    return now() - sentAt < this.ct / 2;
  }
  get ns() {
    return this.ct / 3;
  }
  lt(name, probe2) {
    this.N.size || (this.qe = Math.max(this.qe, this.ht)), this.N.set(name, probe2), 
    this.x();
  }
  g(name) {
    this.N.delete(name) && this.x();
  }
  dt(sentAt) {
    this.E || sentAt <= this.ht || this.Ti() || (this.ht = sentAt, this.until = Math.max(this.until, sentAt + this.ct), 
    this.is(this.fe && now() >= this.until), this.x());
  }
  Vt(helloSentAt, grace = this.grace) {
    this.grace = grace, this.fe && this.N.size || this.dt(helloSentAt), this.ln(), this.x();
  }
  zt() {
    this.until = Math.min(this.until, now() + this.grace), this.x();
  }
  end(forGood = !1) {
    this.E || (this.E = forGood), this.until = 0, this.is(!0), this.x();
  }
  es() {
    now() >= this.Y && this.x();
  }
  x() {
    if (clearTimeout(this.m), this.Y = 1 / 0, this.E || !this.N.size) return;
    const time = now();
    this.Ke ? this.is(!0) : time >= this.until && (this.until = time + Math.min(2e3, this.ct));
    const askAt = () => this.qe + this.ns;
    time >= askAt() && this.ln(), this.Y = Math.min(this.fe ? 1 / 0 : this.until, askAt() > time ? askAt() : 1 / 0);
    for (const probe2 of [ ...this.N.values() ]) {
      const left = probe2.Ie?.() ?? 1 / 0;
      left > 0 ? this.Y = Math.min(this.Y, time + left) : (probe2.Ie = void 0, this.S());
    }
    clearTimeout(this.m), this.Y < 1 / 0 && !this.E && (this.m = setTimeout(() => this.x(), this.Y - time));
  }
  ln() {
    if ("connected" !== this.s.status || !this.N.size) return;
    const sentAt = this.qe = now();
    for (const probe2 of this.N.values()) this.Ce(probe2.L, {
      once: !0
    }).then(valid => {
      valid || probe2.Ci?.(), this.dt(sentAt);
    }, () => {});
  }
  async Ce(body, options, unreadable) {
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
  is(lapsed) {
    lapsed !== this.fe && (this.fe = lapsed, this.S());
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
    this.locks = /* @__PURE__ */ new Map, this.D = /* @__PURE__ */ new Map, this.Z = /* @__PURE__ */ new Map, 
    this.dn = (a, b) => {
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
    for (const m of page.messages ?? []) getOrMake(this.D, m.topic, () => []).push(keptMessage(m));
    for (const l of page.locks) this.locks.set(`${l.store}\0${l.key}`, {
      holders: l.holders,
      waiting: l.queue.length,
      next: l.queue.slice(0, 10).map(w => w.owner)
    });
  }
  Ei(last2) {
    for (const [topic, list] of this.D) list.length === last2 && this.Z.set(topic, {
      before: list[0].id
    });
  }
  rs(e) {
    const at = "key" in e ? `${e.store}\0${e.key}` : "";
    switch (e.type) {
     case "put":
      return this._i(at, e);

     case "message":
      return void (e.id && this.D.set(e.topic, [ ...this.ft(e.topic), keptMessage(e) ]));

     case "message_deleted":
      return this.Z.get(e.topic)?.os?.add(e.id), void this.D.set(e.topic, this.ft(e.topic).filter(m => m.id !== e.id));

     case "delete":
      return void this.entries.delete(at);

     case "lock":
      return this.Ri(at, e);

     case "session":
      return this.D.clear(), this.Z.clear(), void (this.session = "started" === e.state ? e.session : null);

     case "peer":
      "left" === e.state ? this.peers.delete(e.peer.peer) : this.peers.set(e.peer.peer, e.peer);
    }
  }
  _i(at, e) {
    e.delta && (e.value = patched(this.entries.get(at).value, e.delta), delete e.delta), 
    this.entries.set(at, e);
  }
  ft(topic) {
    return this.D.get(topic) ?? none;
  }
  Ri(at, e) {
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
    this.c = base, this.cs = beforeWrite, this.i = /* @__PURE__ */ new Map, this.read = /* @__PURE__ */ new Set, 
    this.as = /* @__PURE__ */ new Set, this.pe = /* @__PURE__ */ new Map, this.hs = /* @__PURE__ */ new Map, 
    this.fn = !1;
  }
  get proxy() {
    if (this.ue) return this.ue.proxy;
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
    return this.ue = lent, proxy;
  }
  get(k, onlyOwn) {
    if (this.i.has(k)) return this.i.get(k)?.value;
    if (!has(this.c, k)) return this.as.add(k), onlyOwn ? void 0 : Object.prototype[k];
    const v = this.c[k];
    return isObject(v) ? getOrMake(this.pe, k, () => new _Draft(v, this.cs)).proxy : (checkRead(this.c, k), 
    this.read.add(k), Array.isArray(v) ? getOrMake(this.hs, k, () => new Assigned(v, k)).value : v);
  }
  set(k, v) {
    if ("symbol" == typeof k) throw badRequest("a key cannot be a symbol");
    return void 0 === v ? this.delete(k) : (this.cs?.(), this.i.set(k, new Assigned(v, k)), 
    !0);
  }
  delete(k) {
    return "symbol" == typeof k || (this.cs?.(), has(this.c, k) ? this.i.set(k, void 0) : (this.i.delete(k), 
    this.as.add(k))), !0;
  }
  keys() {
    this.fn = !0;
    const all = /* @__PURE__ */ new Set([ ...Object.keys(this.c), ...this.i.keys() ]);
    return [ ...all ].filter(k => !this.i.has(k) || this.i.get(k));
  }
  ls() {
    const all = new Map([ ...this.i ].map(([k, v]) => [ k, v?.value ]));
    for (const [k, {value}] of this.hs) all.has(k) || equal(value, this.c[k]) || all.set(k, value);
    return all;
  }
  q() {
    for (const part of [ this.pe, this.hs, this.i ]) part.forEach(v => v?.q());
    this.ue && (this.ue.draft = new _Draft(this.value())), this.ue = void 0;
  }
  get S() {
    return this.ls().size > 0 || [ ...this.pe ].some(([k, d]) => !this.i.has(k) && d.S);
  }
  value() {
    if (!this.S) return this.c;
    const result = {
      ...this.c
    };
    for (const [k, d] of this.pe) put(result, k, d.value());
    for (const [k, v] of this.ls()) void 0 === v ? delete result[k] : put(result, k, copy(v));
    return result;
  }
  un(patch, path, tested = !1, isReplaced = !1) {
    const test = (path2, value) => {
      tested || (isInexact(value) ? patch.Le = !0 : patch.tests.push({
        op: "test",
        path: path2,
        value
      }));
    };
    const changes = isReplaced ? [] : [ ...this.ls() ];
    const used = [ ...this.read, ...this.pe.keys(), ...changes.map(([k]) => k) ];
    const missing = [ ...this.as ];
    !missing.length && used.every(k => /^(\d+|-)$/.test(k)) && missing.push(""), (this.fn || missing.length > patch.pn || missing.some(k => has(this.c, k))) && (path ? test(path, this.c) : patch.Le = !0, 
    tested = !0);
    for (const k of tested ? [] : missing) patch.pn--, patch.tests.push({
      op: "absent",
      path: pointer(path, k)
    });
    for (const k of this.read) test(pointer(path, k), unround(this.c, k));
    for (const [k, d] of this.pe) d.un(patch, pointer(path, k), tested, isReplaced || this.i.has(k));
    for (const [k, value] of changes) patch.mn.push({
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
    this.d = place, this.entry = entry, this.gt = fallback, this.options = {}, this.read = !1, 
    this.ds = !1, this.We = !1, this.ut = !1, this.me = [], this.fs = 0, this.pt = !1, 
    this.yt = !1;
  }
  get us() {
    return this.entry ? this.entry.value : this.gt;
  }
  gn(own) {
    const op = {
      initial: initialFor(own, this.gt),
      ...own,
      ...this.d,
      fence: this.fence
    };
    return "remove" === own.do && checkRemoval(own, this.us), 1 === this.me.push(op) && (this.yn = this.ps()), 
    this.fs++, op;
  }
  get Mi() {
    return this.fs && this.fs * byteLength(JSON.stringify([ this.R() ]));
  }
  ms() {
    if (this.me.length) throw badRequest(`${this.d.key} cannot be used after an atomic operation on it`);
  }
  V() {
    if (this.ms(), !this.ye) return;
    const {value} = this.ye;
    this.ye = void 0, this.yt = !0, void 0 !== value && this.assign(value);
  }
  get() {
    Transaction.ee = !0, this.V(), "deleted" === this.i && "deleted" === this.mt && void 0 !== this.gt && (this.i = this.mt = this.entry = this.draft = void 0, 
    this.yt = !0);
    const {entry, us: old} = this;
    if (this.read || (this.read = "deleted" === this.i && void 0 !== this.gt), !this.i) {
      const beforeWrite = () => {
        refuseLate(), this.ms();
      };
      if (entry && isObject(old)) return (this.draft ?? (this.draft = new Draft(old, beforeWrite))).proxy;
      this.read = !0, entry && checkRead(entry, "value"), void 0 !== old && (this.value ?? (this.value = new Assigned(old, this.d.key)));
    }
    return this.value?.value;
  }
  $i() {
    return this.V(), this.entry && !this.i && (this.ut = !0), this.exists;
  }
  set(value, options) {
    if (this.V(), options.absent) {
      if (this.exists) throw keyExists(this.d.key);
      this.read = !0;
    }
    this.i = "set", this.value = new Assigned(value, this.d.key), this.options = options;
  }
  assign(value, dependOnAll = !1) {
    this.V(), this.read || (this.read = dependOnAll), "set" !== this.i && (this.i = this.entry && "deleted" !== this.i ? "changed" : "set"), 
    this.value = new Assigned(value, this.d.key);
  }
  delete(dependOnAll = !1) {
    this.V(), this.read || (this.read = dependOnAll), this.i = "deleted", this.value = void 0, 
    this.options = {};
  }
  q(hasOperations) {
    this.yt || (this.yt = hasOperations && !this.entry && "set" === this.mt), this.mt = this.i, 
    this.me.length && !equal(this.yn, this.ps()) && this.ms(), this.draft?.q(), this.value?.q(), 
    this.me.length && (this.ye = {
      value: this.R()
    }), this.me = [];
  }
  get exists() {
    return void 0 !== this.R();
  }
  expiry(time) {
    const {ttl} = this.options;
    return "set" !== this.i ? this.entry?.expires_at : ttl ? new Date(time + ttl).toJSON() : void 0;
  }
  get Ai() {
    if ("set" === this.i) return this.options.ttl ?? this.options.ttl_ms ?? 1 / 0;
  }
  ys(peer, self = peer) {
    this.V(), this.read = !0;
    const bound = "set" === this.i ? this.options.bind : this.entry?.bound_to;
    return !!peer && this.exists && peer === (!0 === bound ? self : bound);
  }
  get vn() {
    return !this.i && (this.draft ? this.draft.S : !!this.value && !equal(this.value.value, this.us));
  }
  R() {
    let value = this.ye ? this.ye.value : this.ps();
    for (const op of this.me) {
      const next = predict(op, void 0 === value ? op.initial : value);
      void 0 !== next ? value = next : this.pt || (this.pt = "remove" !== op.do);
    }
    return value;
  }
  ps() {
    if (this.draft && !this.i) return this.draft.value();
    const value = this.i || this.vn ? this.value?.value : this.entry?.value;
    return value && copy(value);
  }
  vt(ifs, then, peeks, absentLeft, readsOnly) {
    const {entry, draft, options, fence, i: written, vn: changedInPlace} = this;
    const value = this.value?.value;
    const unchanged = entry ? entry.rev ? {
      rev: entry.rev
    } : {
      value: entry.value
    } : {
      absent: !0
    };
    const dependsOnRevision = this.read || this.We || !(!written || !draft);
    const patch = {
      tests: [],
      mn: [],
      Le: dependsOnRevision,
      pn: absentLeft
    };
    if (draft?.un(patch, "", patch.Le), this.ds && ifs.push({
      ...this.d,
      ...unchanged
    }), readsOnly || !written && !changedInPlace) {
      if (this.ds) return;
      const {tests} = patch;
      const fits = tests.length && JSON.stringify([ ifs, tests ]).length < 40 * absentLeft;
      return void (fits && !patch.Le ? ifs.push({
        ...this.d,
        tests
      }) : this.read || draft ? ifs.push({
        ...this.d,
        ...unchanged
      }) : this.ut && !this.We ? ifs.push({
        ...this.d,
        exists: !0
      }) : this.We && (this.ut ? ifs : peeks).push({
        ...this.d,
        ...unchanged
      }));
    }
    this.ut && ifs.push({
      ...this.d,
      exists: !0
    });
    const rest = {
      ...this.d,
      if: patch.Le ? unchanged : void 0,
      fence
    };
    if (!written && draft) then.push({
      do: "patch",
      ops: [ ...patch.tests, ...patch.mn ],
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
  constructor(base, failedReads = []) {
    this.c = base, this.Fi = failedReads, this.keys = /* @__PURE__ */ new Map, this.z = /* @__PURE__ */ new Set, 
    this.te = [], this.bt = /* @__PURE__ */ new Map, this.wt = /* @__PURE__ */ new Map, 
    this.A = /* @__PURE__ */ new Map, this.qi = /* @__PURE__ */ new Map, this.bn = !1, 
    this.gs = 0;
  }
  key(at, fence) {
    const id = placeId(at);
    this.z.has(id) || this.A.set(id, this.kt(at)), this.z.add(id);
    const k = getOrMake(this.keys, id, () => new KeyDraft(at, this.c.M(at), this.c.Ot(at)));
    return k.fence = fence ?? k.fence, k;
  }
  kt(at) {
    const id = placeId(at);
    return this.z.has(id) ? this.A.get(id) : this.wn(at);
  }
  wn(at) {
    const key = this.keys.get(placeId(at));
    return key ? key.R() : this.c.M(at)?.value;
  }
  vs(at) {
    const key = this.key(at);
    return key.V(), key.We = _Transaction.ee = !0, freeze(this.kt(at));
  }
  Ki(at) {
    _Transaction.ee = !0;
    for (const [id, k] of this.keys) id.startsWith(placeId(at)) && k.V();
    const entries = this.c.xt(at);
    const max_rev = entries.reduce((max, e) => Math.max(max, e.rev), 0);
    this.bt.set(placeId(at), {
      store: at.store,
      prefix: at.key,
      count: entries.length,
      max_rev
    });
  }
  clear(at, held) {
    const {store: store2, key: prefix} = at;
    const start = placeId(at);
    for (const {key} of this.c.xt(at)) this.key({
      store: store2,
      key
    });
    for (const [id, k] of this.keys) id.startsWith(start) && this.key(k.d).delete();
    const fences = [ ...held ].filter(([id]) => id.startsWith(start)).map(([id, n]) => [ id.slice(store2.length + 1), n ]);
    this.wt.set(start, {
      do: "delete",
      store: store2,
      prefix,
      fences: fences[0] && Object.fromEntries(fences)
    });
  }
  B(call) {
    this.z.clear(), this.A.clear(), _Transaction.ee = !1, _Transaction.O = !0;
    try {
      const {length} = this.te;
      const result = call(this);
      for (const id of this.z) this.keys.get(id).q(this.te.length > length);
      return this.Ii(), result;
    } finally {
      _Transaction.O = !1;
    }
  }
  Ii() {
    const {qi: created} = this;
    const made = [ ...this.z ].filter(id => void 0 === this.A.get(id)).map(id => this.keys.get(id));
    const keys = made.filter(k => k.exists);
    this.bn || (this.bn = keys.some(k => k.entry || k.d.key < (created.get(k.d.store) ?? "")));
    for (const {d: place} of keys) place.key > (created.get(place.store) ?? "") && created.set(place.store, place.key);
  }
  add(op) {
    this.te.push(op);
  }
  get kn() {
    return [ ...this.keys.values() ].some(k => k.yt);
  }
  Li() {
    const {c: base, keys} = this;
    return {
      Ot: at => base.Ot(at),
      J: base.J,
      xt: at => base.xt(at).map(e => ({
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
    return this.keys.size + this.te.length + this.bt.size + this.wt.size;
  }
  get On() {
    return this.c.J?.includes("sums_only");
  }
  get Wi() {
    return (this.On ? 4 << 20 : 1 << 20) / [ ...this.keys.values() ].reduce((sum, k) => sum + k.Mi, 0);
  }
  vt(readsOnly) {
    const ifs = [ ...readsOnly ? [] : this.Fi, ...this.bt.values() ];
    const then = [ ...this.wt.values() ];
    const peeks = [];
    for (const [id, k] of this.keys) {
      const isUnder = prefixes => [ ...prefixes.keys() ].some(start => id.startsWith(start));
      const [ownIfs, ownPeeks] = isUnder(this.bt) ? [ [], [] ] : [ ifs, peeks ];
      const ops = [];
      k.vt(ownIfs, ops, ownPeeks, this.c.J?.includes("absent_fields") ? 100 : 0, readsOnly);
      for (const op of ops) isUnder(this.wt) && (op.if && ownIfs.push({
        ...k.d,
        ...op.if
      }), op.if = void 0, "delete" === op.do) || then.push(op);
    }
    return ifs.push(...peeks.splice(0, 128 - ifs.length)), this.gs = peeks.length, then.push(...this.te), 
    {
      ...ifs.length && {
        if: ifs
      },
      then,
      ...this.On && {
        sums_only: !0
      }
    };
  }
};

_Transaction.O = !1, _Transaction.ee = !1;

var Transaction = _Transaction;

var WeakCache = class {
  constructor() {
    this.refs = /* @__PURE__ */ new Map, this.xn = 0;
  }
  get(name) {
    return this.refs.get(name)?.deref();
  }
  set(name, value) {
    const {refs} = this;
    if (refs.size > this.xn) {
      for (const [name2, ref] of refs) ref.deref() || refs.delete(name2);
      this.xn = 2 * refs.size;
    }
    return refs.set(name, globalThis.WeakRef ? new WeakRef(value) : {
      deref: () => value
    }), value;
  }
};

var Answer = class _Answer extends Promise {
  constructor() {
    super(...arguments), this.Sn = !1;
  }
  static get [Symbol.species]() {
    return Promise;
  }
  then(ok, failed2) {
    return this.Sn = !0, super.then(ok, failed2);
  }
  static of(start, report) {
    const answer = new _Answer(start);
    return Promise.prototype.then.call(answer, void 0, e => {
      setTimeout(() => answer.Sn || report(e));
    }), answer;
  }
};

var Writer = class {
  constructor(base, link) {
    this.c = base, this.j = link, this.l = [], this.Fe = [], this.Ne = !1, this.se = !1, 
    this.ge = 0, this.De = 0, this.St = 0, this.Pn = [], this.bs = 0, this.f = new Transaction(base);
  }
  get jn() {
    return this.se;
  }
  get G() {
    return this.se || this.l.length > 0;
  }
  get a() {
    return this.Fe.flatMap(f => f.Ve);
  }
  ws(place) {
    return this.f.keys.get(place);
  }
  call(run, {deadline = 1e4, optimistic = !0} = {}, traits) {
    return Answer.of((resolve, reject) => {
      const refused = Transaction.O ? badRequest("the function that changes the state must not be async, or write elsewhere") : this.E;
      if (refused) return reject(refused);
      const call = {
        ...traits,
        B: run,
        Tn: 0,
        optimistic,
        ne: !1,
        until: performance.now() + deadline,
        resolve,
        reject
      };
      deadline < 2 ** 31 && (call.m = setTimeout(() => this.ks(), deadline)), this.G || (this.St = 0), 
      this.l.push(call), this.Cn(call, 1), optimistic && this.Os(call), call.ne || this.we();
    }, e => this.j.y(e));
  }
  Cn(call, change) {
    call.It || (this.bs += change), this.j.Ni?.();
  }
  B(tx, call) {
    Transaction.ee = !1;
    for (const {ke: loss} of call.$ ?? []) if (loss) throw loss;
    this.O = tx;
    try {
      return call.xs && tx.B(call.xs), tx.B(call.B);
    } finally {
      this.O = void 0;
    }
  }
  Os(call) {
    try {
      this.B(this.f, call);
    } catch (e) {
      return this.En(call, e), this.Oe();
    }
    this.j.S(this.f.z);
  }
  En(call, e) {
    call.Pt = [ e ], call.optimistic = !1, (!Transaction.ee || e instanceof ConclaveError && "bad_request" === e.code) && this.P([ call ], e);
  }
  Oe() {
    const before2 = this.f;
    this.f = this._n([ ...this.a, ...this.l ].filter(c => c.optimistic)).ie, this.j.S(/* @__PURE__ */ new Set([ ...before2.keys.keys(), ...this.f.keys.keys() ]));
  }
  _n(calls, enough = 1 / 0, base = this.c) {
    const failed2 = /* @__PURE__ */ new Set;
    const failedReads = /* @__PURE__ */ new Map;
    for (;;) {
      const tx = new Transaction(base, [ ...failedReads.values() ]);
      const results = [];
      const uses = [];
      try {
        const splits = enough < 1 / 0 && this.St < 10;
        const mustSplit = () => splits && tx.bn || enough < 1 / 0 && tx.kn;
        for (;results.length < calls.length && tx.size < enough && !mustSplit(); ) {
          const before2 = tx.te.length;
          const call = calls[results.length];
          results.push(failed2.has(call) || this.B(tx, call)), uses.push(failed2.has(call) ? [] : [ ...tx.z, ...tx.te.slice(before2) ]), 
          failed2.has(call) || (call.Pt = void 0);
        }
        if (calls.length = results.length, !mustSplit() || calls.length < 2) return {
          ie: tx,
          results,
          Rn: uses
        };
        this.St++, calls.pop();
      } catch (e) {
        if (enough < 1 / 0 && tx.kn) {
          calls.length = results.length;
          continue;
        }
        const bad = calls[results.length];
        if (this.a.includes(bad) || this.En(bad, e), enough < 1 / 0 && !bad.ne) {
          failed2.add(bad);
          for (const read of tx.vt(!0).if ?? []) failedReads.set(JSON.stringify(read), read);
        } else calls.splice(results.length, 1);
      }
    }
  }
  we() {
    if (this.j.Ss() && this.l.length) return this.Ne ? queueMicrotask(() => this.Ps(this.Ne)) : void (this.se || this.be || (this.se = !0, 
    queueMicrotask(() => {
      const isWary = call => call?.Di || this.ve && this.pt(call);
      for (;this.Fe.length < 32 && isWary(this.l[0]); ) this.js(!0);
      this.Fe.length || this.js();
    })));
  }
  pt(call) {
    const tx = new Transaction(this.c);
    try {
      call && this.B(tx, call);
    } catch {
      return !1;
    }
    return [ ...tx.keys.values() ].some(k => k.pt);
  }
  Ps(on) {
    for (this.Ne = on; on && this.j.Ss() && this.l.length; ) this.js();
    this.jt(), this.we();
  }
  async js(expectsRefusal) {
    const {Fe: flights} = this;
    const base = expectsRefusal ? void 0 : flights[flights.length - 1]?.ie.Li();
    let calls = this.l.slice(0, expectsRefusal || this.ge > flights.length ? 1 : this.ve);
    const guards = calls[0]?.$;
    const otherAt = calls.findIndex(c => c.$ !== guards);
    otherAt > 0 && (calls.length = otherAt);
    const requestAt = calls.findIndex(c => c.zs);
    let body;
    let flight;
    for (requestAt >= 0 && (calls.length = requestAt || 1); ;) {
      flight = {
        Ve: calls,
        ...this._n(calls, 100, base)
      }, body = flight.ie.vt();
      const size = Math.max(flight.ie.size, body.if?.length ?? 0) + flight.ie.gs + (guards?.length ?? 0);
      const isDivisible = !this.Ne && 2 * body.then.length > calls.length;
      const length = isDivisible && this.j.Qt?.() || 1048576;
      const fits = Math.min(length / JSON.stringify(body).length, flight.ie.Wi);
      if (calls.length < 2 || size <= 128 && fits >= 1) break;
      calls = calls.slice(0, Math.max(1, calls.length * Math.min(fits, size > 128 ? .5 : .9)));
    }
    this.se = !0, flight.Mn = body.then, flights.push(flight);
    const sent = new Set(calls);
    this.l = this.l.filter(c => !sent.has(c));
    try {
      if (0 === requestAt) await calls[0].zs(); else if (body.then.length || body.if) {
        const hasRead = body.if;
        guards && (body.if = [ ...guards.map(({at, fence}) => ({
          ...at,
          fence
        })), ...hasRead ?? [] ]);
        const writesTooMuch = body.then.length > 128;
        if (writesTooMuch || (body.if ?? []).length > 128) throw badRequest(`a transaction can ${writesTooMuch ? "write" : "read"} at most 128 keys`);
        const answer = await this.j.send({
          do: "txn",
          ...body
        });
        if (!1 === answer.applied) throw guards && !hasRead ? new ConclaveError("stale_fence", "the servers have refused the fence of the lock") : new ConclaveError("conflict", "others have changed what this write depends on");
        for (const [i, c] of calls.entries()) {
          const result = c.re && answer.results[body.then.indexOf(flight.Rn[i][1])];
          result && !isRounded(result, "value", unsafe) && (flight.results[i] = result.value);
        }
        flight.ie.gs && this.j.y(badRequest("a write was applied, but has read too many keys to check all: use tx.entries"));
      }
    } catch (e) {
      flight.error = e;
    }
    flight.Ts = !0, flights.every(f => f.Ts) && this.Vi();
  }
  Vi() {
    const flights = this.Fe.splice(0);
    flights.some(f => !f.error) && (this.ve = void 0);
    for (const {Ve: calls, results} of flights.filter(f => !f.error)) {
      this.De = 0, this.ge = Math.max(0, this.ge - 1);
      for (const [i, c] of calls.entries()) this.q(c, () => c.resolve(results[i]));
    }
    let overtaken = !1;
    for (const flight of flights.reverse()) {
      const {Ve: calls, error} = flight;
      if (error && overtaken) {
        const {code, message, details} = error;
        isAtomicRefusal(flight, error) ? this.P(condemned(flight, error), error) : this.P(calls, isOutdated(error) ? new ConclaveError(code, message, "safe", details) : error), 
        this.P(calls, notApplied());
      } else error && this._e(flight, error);
      overtaken || (overtaken = !error || "unknown" === error.retry || "unknown_outcome" === error.code);
    }
    this.se = !1, this.j.Ts(), this.l.some(c => c.Cs) && this.ks(), this.we(), this.jt();
  }
  _e(flight, e) {
    const {Ve: calls} = flight;
    const open = calls.filter(c => !c.ne);
    const isFinal = isAtomicRefusal(flight, e);
    const isStale = isOutdated(e) && !isFinal;
    if (isStale || "safe" === e.retry || "wrong_type" === e.code && !isFinal && this.De < 3) {
      if (this.l.unshift(...open), this.De++, isStale) {
        for (const c of open) c.$n || c.re || c.Tn++;
        for (const c of this.l) c.Cs = !0;
        const atomics = open.findIndex(c => !c.re);
        atomics > 0 && (this.ve = atomics);
      }
      const wait = "safe" === e.retry ? Number(e.details.retry_after_ms ?? 50) : 0;
      const more = this.De > 3 || wait ? Math.random() * Math.min(1e3, 5 * 2 ** this.De) : 0;
      if (!(wait + more)) return;
      clearTimeout(this.be), this.be = setTimeout(() => {
        this.be = void 0, this.we();
      }, wait + more);
    } else if (calls.length > 1 && "never" === e.retry && "session_ended" !== e.code && "unknown_outcome" !== e.code) {
      this.l.unshift(...open);
      for (const c of this.l) c.Cs = !0;
      const bad = condemned(flight, e);
      const passed = isFinal && calls.indexOf(bad[0]);
      if (bad.length ? this.ve = passed || Math.min(calls.length - bad.length, 32) || void 0 : /^(result|work)_bytes$/.test(e.details.limit) ? this.ve = calls.length >> 1 : this.ge = open.length, 
      "step" === e.details.reason) for (const c of open) c.Di = c.re;
      this.St = 10, this.P(bad, e);
    } else this.ge = Math.max(0, this.ge - 1), this.P(open, e);
  }
  q(call, how) {
    call.ne || (call.ne = !0, clearTimeout(call.m), this.Cn(call, -1), call.Pt ? call.reject(call.Pt[0]) : how());
  }
  P(calls, e) {
    for (const c of calls) c.xs && "forbidden" === e?.code && (c.Pt = void 0), this.q(c, () => c.reject(e));
    this.l = this.l.filter(c => !c.ne), this.jt();
  }
  ks() {
    const due = c => performance.now() + 5 >= c.until;
    const isHealthy = this.j.Ss();
    this.P(this.a.filter(due).filter(c => {
      const left = c.until + 2e3 - performance.now();
      return !(!c.ne && c.Cs && isHealthy && !(left <= 5) && (clearTimeout(c.m), c.m = setTimeout(() => this.ks(), left), 
      1));
    }), new ConclaveError("unknown_outcome", "no server has responded in time; the write may be applied", "unknown"));
    const waiting = this.l.filter(due);
    waiting.length && (this.P(waiting.filter(c => c.Tn > (isHealthy ? 0 : 3)), new ConclaveError("conflict", "others keep changing what it reads; use an atomic operation such as add, or a lock, whose queue is fair", "safe")), 
    this.P(waiting, notApplied()), this.Oe());
  }
  g(e) {
    this.P(this.l, e), this.Oe();
  }
  end(e) {
    this.E = e, clearTimeout(this.be), this.be = void 0, this.P(this.a, "session_ended" === e.code ? e : mayBeApplied(e)), 
    this.P(this.l, e), this.Oe();
  }
  zi() {
    return new Promise(done => {
      this.Pn.push(done), this.jt();
    });
  }
  jt() {
    !this.Ne && this.se || this.l.length || this.Pn.splice(0).forEach(done => done());
  }
};

var notApplied = () => unavailable("no server has applied the write in time");

var isOutdated = e => "conflict" === e.code && !isHiddenConflict(e);

var isAtomicRefusal = ({Mn: operations}, {code, details}) => /^(conflict|wrong_type)$/.test(code) && /^(add|append|remove|update)$/.test(operations?.[details.index]?.do);

function condemned(flight, e) {
  const {Ve: calls, Rn: uses, Mn: operations} = flight;
  const {code, details} = e;
  const op = operations?.[details.index];
  if (isAtomicRefusal(flight, e)) {
    const first = uses.findIndex(used => used.includes(op));
    let end = first + 1;
    for (;calls[first].re && calls[end]?.re && equal(uses[end], uses[first]); ) end++;
    return calls.slice(first, end);
  }
  const isOfOneWrite = "limit_exceeded" === code ? /^((value|message|session)_bytes|keys_per_store)$/.test(details.limit) : /^(forbidden|locked|stale_fence|bad_request)$/.test(code) && !/^(condition|exists|step)$/.test(details.reason);
  if (!op || !isOfOneWrite) return [];
  const place = placeId(op);
  const users = calls.filter((_, i) => uses[i].some(used => used === op || used === place));
  return users.length < 2 ? users : !/^(locked|stale_fence)$/.test(code) || operations.some(other => "release" === other.do) ? [] : users.filter(c => c.re ? uses[calls.indexOf(c)][1].fence === op.fence : "locked" === code && c.$n);
}

var Core = class extends Emitter {
  constructor(options, watch, defaultAt) {
    super(), this.watch = watch, this.Ot = defaultAt, this.t = new Replica, this.U = /* @__PURE__ */ new Map, 
    this.Es = new WeakCache, this._s = /* @__PURE__ */ new Map, this.An = new WeakCache, 
    this.qn = /* @__PURE__ */ new WeakSet, this.Kn = /* @__PURE__ */ new Set, this.Tt = /* @__PURE__ */ new Set, 
    this.Ct = !1, this.node = "", this.J = [], this.Bi = /* @__PURE__ */ new Set, this.Et = 0, 
    this.f = /* @__PURE__ */ new Map, this.ze = /* @__PURE__ */ new Map, this.Ln = 0, 
    this.Be = [], this._t = !1, this.H = !1, this.Rt = {}, this.r = new Writer(this, {
      Qt: () => this.s.b.Qt(),
      send: async body => {
        try {
          const sentAt = now();
          const ok = await this.s.request(body);
          return this.u.dt(sentAt), ok;
        } catch (e) {
          const lists = body.if?.some(condition => "prefix" in condition);
          if (/\.(initial|path|min|max|max_length)$/.test(e.details?.field)) throw this.Mt(e, "bounds");
          throw lists ? this.Mt(e, "prefix_conditions") : e;
        } finally {
          this.H || await new Promise(done => {
            const stop = this.n("complete", () => done(stop()));
          });
        }
      },
      Ss: () => "connected" === this.s?.status && this.H,
      y: e => this.y(e),
      Ni: () => queueMicrotask(() => {
        this.Ct !== this.r.bs > 0 && (this.Ct = !this.Ct, this.o("saving", this.Ct));
      }),
      S: places => this.update(() => {
        for (const p of places) this.Os(p);
      }),
      Ts: () => this.update(() => {
        this._t = !1, this.Wn(), this.r.Oe();
      })
    }), this.s = new Connection(options, this), this.u = new Lease(this.s, () => this.o("lease"), () => "detached" === this.t.peers.get(this.self)?.state);
  }
  M(at) {
    return this.t.entries.get(placeId(at));
  }
  xt({store: store2, key}) {
    return [ ...this.t.entries.values() ].filter(e => e.store === store2 && e.key.startsWith(key));
  }
  value(place) {
    return this.f.has(place) ? this.f.get(place) : this.t.entries.get(place)?.value;
  }
  Fn(peer) {
    const self = this.t.peers.get(this.self);
    return peer?.peer !== this.self && !("detached" === peer?.state && isSamePerson(self, peer));
  }
  Os(place) {
    this.Ms(place);
    const written = this.r.ws(place);
    written ? this.f.set(place, written.R()) : this.f.delete(place);
  }
  Ms(place) {
    this.ze.has(place) || this.ze.set(place, [ this.value(place), this.t.entries.get(place) ]), 
    this.Nn(place);
  }
  Nn(place) {
    const store2 = storeOf(place);
    this._s.set(store2, (this._s.get(store2) ?? 0) + 1);
    for (const length of this.Kn) this.qn.delete(this.An.get(place.slice(0, length)));
  }
  update(change) {
    this.Ln++;
    try {
      change();
    } finally {
      --this.Ln || this.Ji();
    }
  }
  Ji() {
    const changed = [];
    const rewritten = /* @__PURE__ */ new Set;
    for (const [place, [old, entry]] of this.ze) {
      const fresh = this.value(place);
      const value = reuse(old, fresh);
      value !== fresh && (this.f.has(place) ? this.f.set(place, value) : this.t.entries.get(place).value = value), 
      freeze(value), value !== old ? changed.push(place) : entry?.rev !== this.t.entries.get(place)?.rev && rewritten.add(storeOf(place)), 
      this.Nn(place);
    }
    const touched = [ ...this.ze.keys() ];
    this.ze.clear();
    const stores = new Set(changed.map(storeOf));
    for (const p of touched) this.Es.get(p)?.follow();
    for (const p of changed) this.o(`key ${p}`);
    for (const p of touched) this.o(`entry ${p}`);
    for (const s of stores) this.o(`store ${s}`);
    for (const s of rewritten) stores.has(s) || this.o(`metadata ${s}`);
  }
  Dn(what) {
    if ("connected" !== this.s.status) return Promise.resolve();
    let stop;
    const disconnected = new Promise(done => stop = this.n("status", done));
    return Promise.race([ what, disconnected ]).then(stop);
  }
  Mt(e, feature) {
    return "bad_request" !== e.code || this.J.includes(feature) ? e : this.$t(feature);
  }
  $t(feature) {
    return badRequest(`node ${this.node} is too old for ${feature}; upgrade the cluster`);
  }
  y(e) {
    this.de.has("error") ? this.o("error", e) : console.error(e);
  }
  rev() {
    return this.H ? this.Rs : void 0;
  }
  ki(ok, anew) {
    const before2 = this.self;
    this.self = ok.peer, this.node = ok.node, this.J = ok.features ?? [], this.In = ok.ignored?.includes("kept_last") ? void 0 : this.watch.xe.messages, 
    this.Et++, ok.options?.includes("peer_count") || (this.peerCount = void 0), ok.peer && ok.ignored?.includes("keep") && this.y(this.$t("kept_messages")), 
    ok.peer && ok.ignored?.some(member => /^(lasting|grace_ms|linger_ms)$/.test(member)) && this.y(this.$t("lasting, grace and linger")), 
    anew && before2 && (this.Rt.newPeer = !0, this.o("locks lost")), ok.stream_resumed || (this.H = !1, 
    this.Be.push({
      reset: "reconnected"
    })), this._t = this.r.jn, this.u.Vt(this.s.Ae, ok.grace_ms), this.Vn(ok.rights);
  }
  Vn(rights) {
    this.rights = rights, this.o("rights");
  }
  es() {
    this.u.es();
  }
  Oi(e) {
    this.Rt.newSession = !0, this.u.end(), this.r.g(e), this.H = !1, this.Be = [], this._t = !1;
  }
  status(status, error) {
    "closed" !== status && this.s.resume?.peer ? "reconnecting" === status && this.u.zt() : this.u.end("closed" === status), 
    "closed" === status && this.r.end(error ?? roomLeft);
    const detail = this.Rt;
    "connecting" !== status && (this.Rt = {}), this.o("status", status, {
      ...detail,
      ...error && {
        error
      }
    }), this.r.we();
  }
  vi(frame) {
    if (frame.rights) return this.Vn(frame.rights);
    if (frame.tally) return this.o("tally", frame);
    if (void 0 !== frame.peer_count) return null === frame.peer_count && null !== this.peerCount && this.y(new ConclaveError("forbidden", "peerCount needs the right peers")), 
    this.peerCount = frame.peer_count, this.o("peers");
    for (const e of frame.events ?? []) "lock" === e.type && this.o("lock received", e);
    this.Be.push(frame), frame.reset && (this.H = !1), "number" != typeof frame.rev || frame.more || (this.Rs = frame.rev, 
    frame.snapshot && (this.H = !0)), this.update(() => this.Wn()), frame.snapshot && this.H && (this.o("complete"), 
    this.r.we());
  }
  Ui(frame) {
    return !!this.r.jn && (this._t || this.watch.zn || !!frame.events?.some(e => ("put" === e.type || "delete" === e.type) && e.by?.peer === this.self));
  }
  Wn() {
    let frame;
    let below = !1;
    for (;(frame = this.Be[0]) && !this.Ui(frame); ) this.Be.shift(), below = this.rs(frame) || below;
    below && this.r.Oe();
  }
  rs(frame) {
    if (frame.reset) this.snapshot = void 0; else {
      if (frame.snapshot) {
        const next = this.snapshot ?? (this.snapshot = new Replica);
        if (next.add(frame.snapshot), frame.more) return !1;
        this.snapshot = void 0;
        for (const at of [ ...this.t.entries.keys(), ...next.entries.keys() ]) this.Ms(at);
        return this.t = next, next.Ei(this.In), this.Et++, this.o("replaced", frame.rev), 
        this.o("peers"), this.o("locks"), this.o("snapshot"), !0;
      }
      if (frame.ephemeral) for (const m of frame.ephemeral) this.message(m);
    }
    let below = !1;
    const events = frame.events ?? [];
    const entriesBefore = events.map(e => {
      let before2;
      if ("put" === e.type || "delete" === e.type) {
        const at = placeId(e);
        before2 = this.t.entries.get(at), this.Ms(at), below || (below = !!this.r.ws(at));
      }
      return "peer" === e.type && this.Et++, this.t.rs(e), before2;
    });
    for (const [i, e] of events.entries()) "message" !== e.type || e.id && !e.echo && this.self && e.from.peer === this.self || this.message(e), 
    "topic" in e && e.id && this.o(`kept ${e.topic}`), "session" === e.type && this.o("session"), 
    "peer" === e.type && this.o("peers", e.state), "lock" === e.type && this.o("locks", e), 
    "message_deleted" !== e.type && this.o("event", e, entriesBefore[i]);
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
    const early = this.Tt;
    if (early && !m.id && !this.de.has(`message ${m.topic}`)) {
      const [oldest] = early.add([ m.topic, m.data, from ]);
      early.size > 1e3 && early.delete(oldest);
    }
    this.o(`message ${m.topic}`, m.data, from);
  }
};

var storeOf = place => place.slice(0, place.indexOf("\0"));

var notInRoom = "this peer is not in the room any more";

var unconfirmed = "the connection was lost for too long";

var gone = "the servers no longer have this grant of the lock";

var endsGrant = e => "acquired" !== e.state && "queue" !== e.state;

var Locks = class {
  constructor(core) {
    this.e = core, this.Se = /* @__PURE__ */ new Map, this.Pe = /* @__PURE__ */ new Map, 
    this.Bn = 0, this.$s = 0, core.n("locks lost", () => this.Jn(notInRoom)), core.n("freeze", () => {
      this.Se.size && (this.$s++, core.s.b.di(), core.s.le());
    }), core.n("lease", () => {
      const {status} = core.s;
      core.u.Ke && this.Jn("closed" === status || core.r.E ? notInRoom : unconfirmed);
    }), core.n("lock received", e => {
      const held = this.Pe.get(placeId(e));
      endsGrant(e) && held?.fence === e.fence && held.lose(`the lock was ${e.state}`);
    }), core.n("replaced", rev => {
      this.Bn = rev;
      for (const [place, held] of this.Pe) this.Un(place, held) && held.lose(gone);
      for (const place of core.t.locks.keys()) this.As(place);
    }), core.n("locks", e => e && this.As(placeId(e)));
  }
  Hn(place, fence) {
    return !!this.e.t.locks.get(place)?.holders.some(h => h.fence === fence);
  }
  Un(place, grant) {
    return grant.Hi && grant.fence <= this.Bn && !this.Hn(place, grant.fence);
  }
  Jn(why) {
    for (const h of this.Pe.values()) h.lose(why);
  }
  As(place) {
    const {t: replica, self} = this.e;
    const stray = !this.Se.has(place) && replica.locks.get(place)?.holders.find(h => h.owner === self);
    stray && this.Gn(place, this.release(place, stray.fence));
  }
  async Gn(place, turn) {
    this.Se.set(place, turn), await turn, this.Se.get(place) === turn && this.Se.delete(place);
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
    }, {
      It: !0
    }).catch(e => {
      "not_holder" === e.code && wasLost?.();
    });
  }
  async Qn(at, work, {wait = 1 / 0, signal}, lends) {
    const place = placeId(at);
    const begun = now();
    const before2 = this.Se.get(place);
    let release;
    const turn = new Promise(done => release = done);
    const turnOver = this.Gn(place, (before2 ?? Promise.resolve()).then(() => turn));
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
        queued && connection.Re(() => queued && this.Gi(at), 5e3), await Promise.race([ before2, aborted ]), 
        queued = !1;
      }
      if (clearTimeout(timer), writer.G && !signal?.aborted) {
        const written = writer.call(() => {}, {
          deadline: wait + 1e3
        }, {
          It: !0
        });
        await Promise.race([ written.catch(() => {}), aborted ]);
      }
      const left = () => Math.min(864e5, Math.max(0, Math.round(wait - now() + begun)));
      let replica;
      for (timer = abortIn(left() + 2e3); !grant || endedFence >= grant.fence || replica !== this.e.t && this.Un(place, grant); ) {
        if (signal?.aborted || stop.signal.aborted) throw timeout;
        endedFence = 0, replica = this.e.t;
        const askedAt = now();
        const {$s: freezes} = this;
        grant = await this.acquire(at, left(), stop.signal).catch(e => {
          if ("not_holder" === e.code) return;
          const wasCutShort = freezes < this.$s || now() - askedAt > 8634e4;
          if ("lock_timeout" !== e.code || !wasCutShort || !left()) throw e;
        });
      }
    } catch (e) {
      throw release(), turnOver.then(() => this.As(place)), e;
    } finally {
      clearTimeout(timer), stopListening(), signal?.removeEventListener("abort", abort);
    }
    return this.lt(at, grant, stop, work, release, lends);
  }
  Gi(at) {
    this.Pe.has(placeId(at)) && console.warn(`conclave: this room waits for its own lock ${JSON.stringify(at.key)}; locks are not reentrant`);
  }
  async acquire(at, wait_ms, signal) {
    const {s: connection, u: lease} = this.e;
    const options = {
      Qs: !0,
      je: {
        signal,
        error: timeout
      }
    };
    let sentAt = now();
    let visible = !0;
    let probes;
    let aliveAt = sentAt;
    const {Ae: helloSentAt} = connection;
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
    const waiting = () => probes ?? (probes = setInterval(probe2, .75 * lease.ns));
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
    const isOldWait = !!probes && (helloSentAt !== connection.Ae || now() - sentAt > lease.ns);
    let unsure = isOldWait || !this.Hn(placeId(at), fence);
    for (;unsure || !lease.ji(sentAt); ) {
      if (signal.aborted) throw timeout;
      if (sentAt = now(), !await lease.Ce({
        do: "validate",
        ...at,
        fence
      }, options, () => visible = !1)) return;
      unsure = !1;
    }
    return lease.dt(sentAt), {
      fence,
      Hi: visible
    };
  }
  async lt(at, grant, stop, work, endTurn, lends) {
    const {e: core} = this;
    const {fence} = grant;
    const place = placeId(at);
    const guard = {
      at,
      fence
    };
    let released;
    const release = () => (this.Pe.delete(place), core.u.g(place), released ?? (released = this.release(place, fence, () => guard.ke ?? (guard.ke = new ConclaveError("stale_fence", gone)))));
    const lose = why => {
      if (released) return;
      const reason = new ConclaveError("stale_fence", why);
      guard.ke = reason, "reason" in stop.signal || Object.assign(stop.signal, {
        reason
      }), stop.abort(reason), release();
    };
    let result;
    this.Pe.set(place, {
      ...grant,
      lose
    }), lends && core.U.set(place, fence), core.u.lt(place, {
      L: {
        do: "validate",
        ...at,
        fence
      },
      Ci: () => lose(gone)
    }), core.u.Ke && lose(unconfirmed);
    try {
      if (stop.signal.aborted) throw stop.signal.reason;
      result = await work({
        fence,
        signal: stop.signal
      }, guard), !lends && core.u.Ke && lose(unconfirmed);
    } catch (e) {
      throw !lends && guard.ke || e;
    } finally {
      guard.Qi = !0, core.U.delete(place), await core.Dn(release().then(endTurn));
    }
    if (!lends && guard.ke) throw guard.ke;
    return result;
  }
};

var timeout = new ConclaveError("lock_timeout", "the wait for the lock is over");

async function loadOlder(core, topic, limit = core.watch.xe.messages) {
  const older = core.t.Z.get(topic);
  older && await (older.Xn ?? (older.Xn = loadPage(core, topic, older, limit)));
}

async function loadPage(core, topic, older, limit = 50) {
  const deleted = older.os = /* @__PURE__ */ new Set;
  const request = {
    do: "messages",
    topic,
    before: older.before,
    limit: Math.min(limit, 1e3)
  };
  const {messages, next} = await ask(core, request).catch(e => {
    throw older.Xn = older.os = void 0, e;
  });
  older.Xn = older.os = void 0;
  const {t: replica} = core;
  if (replica.Z.get(topic) !== older) return loadOlder(core, topic, limit);
  const page = messages.map(keptMessage).filter(m => !deleted.has(m.id));
  replica.D.set(topic, [ ...page, ...replica.ft(topic) ]), next ? older.before = next : replica.Z.delete(topic), 
  core.o(`kept ${topic}`);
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
    writer.Ps(!0), save();
  }, {
    signal
  }), addEventListener("pageshow", () => {
    writer.Ps(!1), takeStored(room), connection.wake();
  }, {
    signal
  }), addEventListener("online", connection.wake, {
    signal
  }), addEventListener("offline", connection.xi, {
    signal
  }), document.addEventListener("visibilitychange", () => "visible" === document.visibilityState && connection.wake(), {
    signal
  }), document.addEventListener("freeze", () => core.o("freeze"), {
    signal
  }), document.addEventListener("securitypolicyviolation", e => {
    "connect-src" === e.effectiveDirective && (connection.Zs = !1);
  }, {
    signal
  }), () => {
    stop.abort(), save();
  };
}

var Presence = class {
  constructor(core) {
    this.e = core, this.values = /* @__PURE__ */ new Map, this.k = -1 / 0, this.Je = [], 
    this.At = !1, core.n("message ~presence", (data, {peer}) => {
      peer && core.t.peers.has(peer) && (this.values.set(peer, reuse(this.values.get(peer), data)), 
      this.S());
    }), core.n("peers", () => {
      for (const peer of this.values.keys()) core.t.peers.has(peer) || this.values.delete(peer);
      const {list} = this;
      const shown = this.f();
      (list ? list.size !== shown.size || [ ...shown.keys() ].some(p => !list.has(p)) : shown.size) && this.S();
    }), core.n("status", status => "connected" === status ? this.send("all") : "closed" === status && this.je()), 
    core.n("snapshot", () => this.retry()), core.n("event", e => {
      "peer" === e.type && (e.peer.peer === core.self ? this.retry() : /^(joined|attached)$/.test(e.state) && !core.J.includes("presence") && core.t.peers.size <= 100 && this.send([ e.peer.peer ]));
    });
  }
  get others() {
    return this.list ?? (this.list = this.f());
  }
  f() {
    return new Map([ ...this.values ].filter(([peer]) => this.e.Fn(this.e.t.peers.get(peer))));
  }
  S() {
    this.list = void 0, this.e.o("presence");
  }
  set(value) {
    const own = copy(value, "presence");
    equal(own, this._) || (this._ = own, this.send("all"));
  }
  retry() {
    this.At && this.send("all");
  }
  send(to, pause = this.k + 50 - now()) {
    void 0 !== this._ && "connected" === this.e.s.status && (this.Je = "all" === to || "all" === this.Je ? "all" : [ ...this.Je, ...to ], 
    this.m ?? (this.m = setTimeout(() => this.Ee(), Math.max(0, pause))));
  }
  Ee() {
    const {Je: audience, e: core} = this;
    this.je(), this.k = now();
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
    }).then(() => this.At = !1, e => {
      if ("safe" === e.retry) return this.send(audience, Number(e.details.retry_after_ms ?? 500));
      "connected" === core.s.status && ("forbidden" === e.code && this.At || core.y(e), 
      this.At || (this.At = "forbidden" === e.code));
    });
  }
  je() {
    clearTimeout(this.m), this.m = void 0, this.Je = [];
  }
};

function precondition(values, placeOf2, base) {
  if (void 0 === values) return;
  if (!isObject(copy(values, "while"))) throw badRequest("while: must be an object");
  const wanted = Object.entries(values).map(([key, value]) => [ placeOf2(key), copy(value ?? null) ]);
  return tx => {
    for (const [at, value] of wanted) {
      const {key} = at;
      const found = tx.vs(at);
      if (tx.key(at).ds = !0, !(equal(value, found ?? null) || void 0 === found && equal(value, base.Ot(at)))) throw new ConclaveError("conflict", `the key ${key} has another value`, "never", {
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
    this.e = core, this.at = at, this.h = attempt, this.qs = free, this.Yn = !1, this.follow = () => {
      const {e: core, at} = this;
      this.count();
      const name = `claim ${placeId(at)}`;
      core.self && core.M(at)?.bound_to === core.self ? core.u.lt(name, {
        L: {
          do: "locks",
          ...at
        },
        Ie: () => this.Ie,
        tr: this
      }) : core.u.g(name);
    }, this.getState = () => {
      const holder = this.Zn(this.e.M(this.at));
      const mine = !!holder?.peer && holder.peer === this.e.self;
      const now2 = mine && (this.e.u.Ke || this.Ie <= 0) ? free : {
        mine,
        holder
      };
      return equal(now2, this.qs) || (this.qs = now2), this.qs;
    }, this.take = (value, options) => this.h(async () => {
      const isEvent = "function" == typeof value?.preventDefault;
      const own = void 0 === value || isEvent ? void 0 : copy(value, this.at.key);
      refuseWhile(options);
      const ttl = options?.ttl;
      if (void 0 !== ttl && !(Number.isInteger(ttl) && ttl > 0)) throw badRequest("ttl must be a positive whole number of milliseconds");
      warnOfShortTtl(ttl);
      const taken = await this.C((key, sending) => {
        const {self} = this;
        if (!self) throw badRequest("an observer cannot take a claim");
        const mine = key.ys(self.peer);
        const holder = this.Zn(key.entry);
        return !key.exists || mine || isSamePerson(this.self, holder) ? (void 0 !== own ? sending(this.bind(key, own, ttl)) : (!mine || ttl || this.a || this.Is) && sending(this.bind(key, key.exists ? key.R() : self.user ?? !0, ttl)), 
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
    }), this.release = () => this.h(() => this.C((key, sending) => {
      key.ys(this.e.self) && (key.delete(), sending(0));
    }).catch(e => {
      if (!isUnreadable(e)) throw e;
    })), this.subscribe = listener => {
      let told;
      const tell = () => {
        stops.length && (this.Zi(), told !== this.getState() && (told = this.getState(), 
        listener(told)));
      };
      const stops = [ `entry ${placeId(this.at)}`, "peers", "status", "lease" ].map(topic => this.e.n(topic, tell));
      return queueMicrotask(tell), () => {
        for (const stop of stops.splice(0)) stop();
      };
    }, queueMicrotask(this.follow);
  }
  get Ie() {
    const {a: sent} = this;
    const unanswered = sent ? sent.k + .999 * (sent.endsAt - sent.k) - now() : 1 / 0;
    return Math.min(this.Ks, unanswered);
  }
  get Ks() {
    const expiry = this.e.M(this.at)?.expires_at;
    if (!expiry) return 1 / 0;
    const {ae: ahead, I: roundTrip} = this.e.s;
    const counted = this.Ue?.expiry === expiry ? this.Ue.until : 1 / 0;
    return Math.min(counted, Date.parse(expiry) - ahead - roundTrip / 2) - now();
  }
  count() {
    const {e: core, a: sent} = this;
    const {at, by, rev, expires_at: expiry} = core.M(this.at) ?? {};
    sent && sent.Xi !== rev && (this.a = void 0, expiry && expiry !== this.Ue?.expiry && by?.peer === core.self && (this.Ue = {
      expiry,
      until: sent.k + .999 * (Date.parse(expiry) - Date.parse(at)),
      endsAt: sent.endsAt
    }));
  }
  get Is() {
    return this.Ks < this.e.s.I + 250;
  }
  get Yi() {
    const {Ue: counted} = this;
    const isCurrent = counted && counted.expiry === this.e.M(this.at)?.expires_at;
    return isCurrent ? counted.endsAt - now() : this.Ks;
  }
  bind(key, value, ttl = 1 / 0) {
    const kept = key.Ai ?? (key.exists && !this.Is ? this.Yi : 1 / 0);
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
  Zi() {
    if (this.Yn || !this.self) return;
    this.Yn = !0;
    const {mine, holder} = this;
    !mine && "detached" === holder?.state && isSamePerson(this.self, holder) && this.C(key => key.ys(holder.peer, this.e.self) && !this.Is && this.bind(key, key.R()));
  }
  C(run) {
    const {e: core, at} = this;
    const fence = core.U.get(placeId(at));
    let sent;
    const attempt = key => run(key, ttl => {
      key.entry === core.M(at) && (this.a = sent = {
        Xi: key.entry?.rev,
        k: now(),
        endsAt: now() + ttl
      }, queueMicrotask(this.follow));
    });
    return this.h(() => core.r.call(tx => attempt(tx.key(at, fence)), {
      optimistic: !1
    }).catch(e => {
      throw this.a === sent && "unknown" !== e.retry && "unknown_outcome" !== e.code && (this.a = void 0, 
      this.follow(), core.o("lease")), e;
    }));
  }
  get self() {
    return this.e.t.peers.get(this.e.self ?? "");
  }
  Zn(entry) {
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
    this.xe = copy(options, "watch");
    const {keys, stores, topics, messages, peers, locks, interval: interval2, ...unknown} = this.xe;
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
    }), this.Ls = patterns, this.zn = !!interval2, this.hello = {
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
    return !this.Ls || !!matches(this.Ls[at.store], at.key);
  }
  Ws(at) {
    if (this.has(at)) return at;
    const option = "default" === at.store ? "keys" : `stores.${at.store}`;
    throw badRequest(`${JSON.stringify(at.key)} is not watched: add it to watch.${option}, or fetch a key with read`);
  }
  qt(topic) {
    if (!matches(this.xe.topics ?? [ "*" ], topic)) throw badRequest(`${JSON.stringify(topic)} is not watched: add it to watch.topics`);
  }
  ei() {
    if (this.xe.peers) throw badRequest("the other peers are not watched: remove watch.peers, or use peerCount");
  }
  er() {
    this.ei(), this.qt("~presence");
  }
};

function can(core, store2, action, name) {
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
  const may = (what, ignoresWhile = !1) => !!rights.allow[what]?.some(rule => matches([ rule.store ?? "default" ], store2) && (void 0 === name || matches([ rule.name ?? "*" ], name)) && (ignoresWhile || Object.entries(rule.while ?? {}).every(holds)));
  return may(action) || "write" === action && (() => name && may("read") && watch.has({
    store: store2,
    key: name
  }) ? may(void 0 === valueAt(name) ? "create" : "change") : may("create") || may("change"))() || "claim" === action && may("delete") && (may("create") || may("change")) || "delete" === action && may("claim", !0) || "read" === action && !!name && core.t.entries.has(placeId({
    store: store2,
    key: name
  })) || "tally" === action && may("read");
}

function warnIfHidden(core, store2, key) {
  const {Bi: warned2} = core;
  const place = placeId({
    store: store2,
    key
  });
  warned2.size >= 20 || warned2.has(place) || can(core, store2, "read", key) || (warned2.add(place), 
  console.warn(`conclave: the policy hides the key ${JSON.stringify(key)} from the role ${core.rights.role}`));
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
      ui: given => id = given
    };
    connection.request({
      ...scope,
      do: "tally"
    }, options).catch(e => {
      id = void 0, stops.length && "connected" === connection.status && ("never" === e.retry ? (core.y("item" === scope.by ? core.Mt(e, "app_rules") : e), 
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
    return core.watch.Ws(draft.d), draft;
  };
  const under = prefix => {
    if ("string" != typeof prefix || prefix.includes("*")) throw badRequest(`${JSON.stringify(prefix)} is not a prefix: it must be a string without *`);
    return {
      store: store2,
      key: prefix
    };
  };
  const entries = prefix => (tx.Ki(under(prefix)), freeze(list(prefix)));
  const atomic = verb => (key, operand, options) => tx.add(toWrite(placeOf(store2, key).key).gn(operation(verb, operand, options)));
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
      draft.We = Transaction.ee = !0;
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
    this.$ = guards;
  }
  at(key) {
    return this.e.watch.Ws(placeOf(this.p, key));
  }
  get(key) {
    const {O: running} = this.e.r;
    const value = running ? running.vs(this.at(key)) : this.e.value(placeId(this.at(key)));
    return void 0 === value && warnIfHidden(this.e, this.p, key), void 0 === value ? this.defaults?.[key] : value;
  }
  can(action, name) {
    return can(this.e, this.p, action, name);
  }
  onRights(listener) {
    const stops = [ .../* @__PURE__ */ new Set([ "rights", "store default", `store ${this.p}` ]) ].map(e => this.e.n(e, listener));
    return () => stops.forEach(stop => stop());
  }
  read(key) {
    return this.h(async () => {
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
    const {O: running} = this.e.r;
    const version = this.e._s.get(this.p) ?? 0;
    if (!running && this.state?.version === version) return this.state.value;
    const state = {
      ...this.defaults
    };
    const items = this.list("");
    if (running) {
      for (const key of [ ...Object.keys(state), ...items.map(i => i.key) ]) this.si(state, key, key);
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
    if (this.e.r.O) return this.list(prefix).map(item2 => this.si(item2, "value", item2.key));
    const {An: lists, qn: freshLists, Kn: prefixLengths} = this.e;
    const start = placeId({
      store: this.p,
      key: prefix
    });
    const old = lists.get(start);
    if (this.ti = !0, freshLists.has(old)) return old;
    const before2 = new Map(old?.map(i => [ i.key, i ]));
    const items = this.list(prefix).map(item2 => {
      const i = before2.get(item2.key);
      return i && i.value === item2.value && equal(i, item2) ? i : item2;
    });
    const same = old && items.length === old.length && items.every((item2, i) => item2 === old[i]);
    const list = same ? old : lists.set(start, items);
    return freshLists.add(list), prefixLengths.add(start.length), list;
  }
  list(prefix, withOwnWrites = !1) {
    const {e: core, p: store2} = this;
    core.watch.Ws({
      store: store2,
      key: `${prefix}*`
    });
    const {entries, dn: byAge} = core.t;
    const {O: running} = core.r;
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
      const draft = running ? running.keys.get(place) : core.r.ws(place);
      const expires_at = draft ? draft.expiry(now() + core.s.ae) : entry?.expires_at;
      const pending = withOwnWrites ? running?.wn({
        store: store2,
        key
      }) : running?.kt({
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
  si(holder, field, key) {
    const {r: writer} = this.e;
    const tx = writer.O;
    const at = {
      store: this.p,
      key
    };
    const value = tx.kt(at);
    return Object.defineProperty(holder, field, {
      get: () => (writer.O === tx && tx.vs(at), void 0 === value ? this.defaults?.[key] : freeze(value)),
      enumerable: !0,
      configurable: !0
    });
  }
  subscribe(key, listener) {
    const place = placeId(this.at(key));
    return this.ni(`key ${place}`, () => listener(this.get(key)));
  }
  subscribeAll(listener) {
    const stops = [ this.ni(`store ${this.p}`, listener), this.e.n(`metadata ${this.p}`, () => this.ti && listener()) ];
    return () => stops.forEach(stop => stop());
  }
  onTally(prefix, listener, options) {
    return watchTally(this.e, {
      store: this.p,
      prefix,
      by: options?.by
    }, listener);
  }
  ni(topic, listener) {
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
    return this.h(async () => {
      const own = copy(value, key);
      checkOptions(options), options.absent && this.at(key);
      const how = {
        ...options,
        while: void 0
      };
      const taken = await this.C(key, tx => options.absent && tx.$i() || tx.set(own, how), options, !options.absent);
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
    return this.Kt("add", key, by, options);
  }
  append(key, items, options) {
    return this.Kt("append", key, items, options);
  }
  remove(key, items, options) {
    return this.Kt("remove", key, items, options);
  }
  update(key, fields, options) {
    return this.Kt("update", key, fields, options);
  }
  Kt(verb, key, operand, options) {
    return this.h(async () => {
      const at = placeOf(this.p, key);
      const op = operation(verb, operand, {
        ...options,
        while: void 0
      });
      const fence = this.U().get(placeId(at));
      const value = await this.He(tx => tx.add(tx.key(at, fence).gn(op)), options, {
        re: !0
      });
      return "add" === verb ? value ?? Number.NaN : void 0;
    });
  }
  C(key, run, options, isBlind) {
    return this.h(() => {
      const at = placeOf(this.p, key);
      const place = placeId(at);
      const fence = this.U().get(place);
      return this.He(tx => run(tx.key(at, fence)), options, {
        $n: isBlind ? place : void 0
      });
    });
  }
  He(run, options, traits) {
    return this.e.r.call(run, options, {
      ...traits,
      $: this.$,
      xs: precondition(options?.while, key => this.at(key), this.e)
    });
  }
  U() {
    const fences = new Map(this.e.U);
    for (const {at, fence, ke: loss, Qi: hasEnded} of this.$ ?? []) {
      if (hasEnded) throw loss ?? new ConclaveError("stale_fence", `the lock of ${at.key} is no longer held`);
      fences.set(placeId(at), fence);
    }
    return fences;
  }
  h(make) {
    return Answer.of((resolve, reject) => {
      make().then(resolve, reject);
    }, e => this.e.y(e));
  }
  transact(change, options) {
    return this.h(() => {
      const fences = this.U();
      return this.He(tx => {
        const [state, more] = txArguments(this.e, tx, this.p, this.defaults ?? {}, fences, prefix => this.list(prefix, !0));
        const result = refusePromise(change(state, more));
        return isContainer(result) ? copy(result) : result;
      }, options);
    });
  }
  claim(key) {
    if (this.$) throw badRequest("the handle of a lock has no claims; use the room");
    const {e: core} = this;
    const at = this.at(key);
    return core.Es.get(placeId(at)) ?? core.Es.set(placeId(at), new Claim(core, at, make => this.h(make)));
  }
  fenced(key, work, options = {}) {
    const {e: core, locks, p: storeName, defaults} = this;
    const run = (lock, guard) => {
      const guards = [ ...this.$ ?? [], guard ];
      const store2 = new _Store(core, locks, storeName, defaults, guards);
      return work({
        ...lock,
        store: store2,
        storeNamed: name => name === storeName ? store2 : new _Store(core, locks, name, void 0, guards)
      });
    };
    return this.h(() => locks.Qn(this.ii(key), run, options, !1));
  }
  lock(key, work, options = {}) {
    return this.h(() => this.locks.Qn(this.ii(key), lock => work(lock), options, !0));
  }
  breakLock(key, options) {
    return this.h(async () => {
      if (this.$) throw badRequest("the handle of a lock cannot break locks; use the room");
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
  ii(key) {
    const at = this.at(key);
    const isHeld = this.$?.some(g => placeId(g.at) === placeId(at));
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
      gi: name,
      servers,
      WebSocket,
      token: options.token,
      hello: () => ({
        ...self,
        ...lifetime,
        ...watch.hello
      }),
      on: token => {
        const saved = savedFor(token);
        return saved && !equal(saved.self, self) && core.o("self differs"), saved?.resume;
      }
    }, watch, at => "default" === at.store ? defaults[at.key] : void 0);
    super(core, new Locks(core), "default", defaults), this.name = name, this.stores = /* @__PURE__ */ new Map, 
    this._ = self, this.Vs = copy({
      name: options.name,
      ref,
      data
    }), this.Ns = new Presence(core), this.ready = new Promise((resolve, reject) => {
      core.n("complete", () => resolve(this)), core.n("status", (s, {error}) => "closed" === s && reject(error ?? roomLeft));
    }), this.ready.catch(() => {}).then(() => this.rendered).then(() => setTimeout(() => core.Tt = void 0)), 
    this.Ds = watchPage(name, core, self), core.n("self differs", () => this.ri({
      name: "",
      data: null,
      ...this.Vs
    }).catch(() => {}));
  }
  get status() {
    return this.e.s.status;
  }
  get error() {
    return this.e.s.X;
  }
  get saving() {
    return this.e.r.bs > 0;
  }
  onSaving(listener) {
    return this.e.n("saving", listener);
  }
  get node() {
    return this.e.node;
  }
  get rev() {
    return this.e.Rs ?? 0;
  }
  get time() {
    return Math.round(now() + this.e.s.ae);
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
    return this.oi().peers;
  }
  get others() {
    return this.e.watch.ei(), this.oi().others;
  }
  get peerCount() {
    return this.e.peerCount ?? this.e.t.peers.size;
  }
  oi() {
    const {Et: version, t: replica} = this.e;
    if (this.Fs?.version !== version) {
      const peers = [ ...replica.peers.values() ].sort((a, b) => a.joined_rev - b.joined_rev);
      this.Fs = {
        version,
        peers,
        others: peers.filter(p => this.e.Fn(p))
      };
    }
    return this.Fs;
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
    const {entries, dn: byAge} = this.e.t;
    return [ ...entries.keys() ].sort(byAge).map(place => entries.get(place));
  }
  onEvent(listener) {
    return this.e.n("event", listener);
  }
  onSnapshot(listener) {
    return this.e.n("snapshot", listener);
  }
  setSelf(self) {
    return this.h(() => this.ri(self));
  }
  async ri(self) {
    const own = copy(self, "self");
    Object.assign(this.Vs, own), await ask(this.e, {
      ...own,
      do: "set_self"
    }), Object.assign(this._, own);
  }
  auth(token) {
    return this.h(async () => {
      if ("string" != typeof token) throw badRequest("token: must be a string");
      const {role} = await ask(this.e, {
        do: "auth",
        token: token.trim()
      });
      const {$e: tokens2} = this.e.s;
      return "string" == typeof tokens2.tt && (tokens2.tt = token), role;
    });
  }
  end() {
    return this.h(async () => {
      await askAsWrite(this.e, {
        do: "end"
      }).catch(e => {
        if ("session_ended" !== e.code) throw e;
      }), this.e.self && this.e.s.close(sessionEnded);
    });
  }
  removePeer(peer, options = {}) {
    return this.h(() => askAsWrite(this.e, {
      bar: !0,
      ...options,
      do: "remove_peer",
      peer
    }));
  }
  setRole(peer, role) {
    return this.h(() => askAsWrite(this.e, {
      do: "set_role",
      peer,
      role
    }));
  }
  send(topic, data, options = {}) {
    const {to, echo, ephemeral, ...rest} = options;
    return this.h(async () => {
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
      if (!ephemeral) return this.He(tx => tx.add(op), rest);
      refuseWhile(rest), this.e.s.et({
        ...op,
        ephemeral
      });
    });
  }
  onMessage(topic, listener) {
    const {e: core} = this;
    core.watch.qt(topic);
    const missed = [ ...core.Tt ?? [] ].filter(m => m[0] === topic);
    const catchUp = () => {
      for (;missed.length; ) core.Tt?.delete(missed[0]), callListener(listener, missed.shift().slice(1));
    };
    queueMicrotask(catchUp);
    const stops = [ catchUp, listener ].map(f => core.n(`message ${topic}`, f));
    return () => {
      missed.length = 0, stops.forEach(stop => stop());
    };
  }
  messages(topic) {
    return this.e.watch.qt(topic), this.e.t.ft(topic);
  }
  keptTopics() {
    return [ ...this.e.t.D ].filter(([, list]) => list.length).map(([topic]) => topic);
  }
  hasOlder(topic) {
    return this.e.t.Z.has(topic);
  }
  loadOlder(topic, limit) {
    return this.h(() => loadOlder(this.e, topic, limit));
  }
  onMessages(topic, listener) {
    const {e: core} = this;
    core.watch.qt(topic);
    const stops = [ `kept ${topic}`, "snapshot", "session" ].map(event => core.n(event, listener));
    return this.ready.then(() => core.J.includes("kept_messages") || core.y(core.$t("kept_messages")), () => {}), 
    () => stops.forEach(stop => stop());
  }
  deleteMessage(topic, id, options) {
    return this.h(async () => {
      const op = copy({
        do: "delete_message",
        topic,
        message: id
      });
      await this.He(tx => tx.add(op), options).catch(e => {
        throw this.e.Mt(e, "kept_messages");
      });
    });
  }
  setPresence(value) {
    this.Ns.set(value);
  }
  get presence() {
    return this.e.watch.er(), this.Ns.others;
  }
  onPresence(listener) {
    return this.e.n("presence", listener);
  }
  giveUp() {
    const {s: connection} = this.e;
    connection.close("connected" === this.status ? unavailable("the room has not loaded in time; use watch to load a part of it, or a longer timeout") : connection.X ?? unreachable(connection.options.servers)), 
    this.Ds();
  }
  async leave() {
    this.e.r.E = roomLeft, await this.e.Dn(this.e.r.zi()), this.e.u.end(!0), this.Ds(), 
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
