function fromWire({code, message = code, retry, details}) {
  return "limit_exceeded" === code && details?.max && (message += ` (${details.actual ? `${details.actual}, ` : ""}at most ${details.max})`), 
  "forbidden" === code && details?.key && (message += ` (key ${JSON.stringify(details.key)})`), 
  message.startsWith("do: unknown verb") && (message = `the node is too old; upgrade the cluster (${message})`), 
  new ConclaveError(code, message, retry, details);
}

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

function isRounded(holder, member, least = 0) {
  const value = holder[member];
  return isContainer(value) ? Object.keys(value).some(k => isRounded(value, k, least)) : !!exactNumber(holder, `${member}`) && Math.abs(value) >= least;
}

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

function serverList(given) {
  const servers = String(given).split(/,(?=\s*(?:https?:|,|$))/).map(s => s.trim().replace(/\/+$/, "")).filter(Boolean);
  if (!servers.length || servers.some(s => !/^https?:\/\/[^/\s,]+(\/|$)/.test(s))) throw badRequest(`servers: each address of "${given}" must begin with http:// or https://, with commas in between`);
  return servers;
}

function advise(error, options) {
  const {process, WebSocket} = Object(globalThis);
  return process?.versions?.undici && options.WebSocket === WebSocket && /https:/.test(`${options.servers}`) && (error.message += "; if a proxy offers HTTP/2, pass the WebSocket of the package ws"), 
  error;
}

function unreachable(options, denied = !1) {
  const {servers} = options;
  const page = globalThis.location;
  const mayNeedPermission = denied || page?.hostname && !isLocal(page.hostname) && !servers.includes(page.origin);
  const names = servers.map(s => s.replace(/\/\/[^/]*@/, "//")).join(", ");
  return advise(unavailable(`the servers could not be reached: ${names}${mayNeedPermission ? ". If they have a private address, the user must give this page the permission for local network access" : ""}`), options);
}

async function isDenied() {
  for (const name of [ "local-network", "loopback-network", "local-network-access" ]) try {
    if ("denied" === (await navigator.permissions.query({
      name
    })).state) return !0;
  } catch {}
  return !1;
}

async function probe(url, options, signal) {
  let answer;
  try {
    answer = await fetch(url, {
      signal
    });
  } catch (e) {
    const code = e?.cause?.code;
    return {
      ns: url.includes("@") || !!code && !/CONN|SOCKET|TIME|UNREACH/.test(code),
      error: unreachable(options, await isDenied())
    };
  }
  const problem = await answer.json().catch(() => {});
  const said = `${answer.status} ${problem?.detail ?? answer.statusText}`;
  let error = unavailable(`the server or its proxy responds: ${said}`);
  return "upgrade" === problem?.details?.field ? error = unavailable(`the server responds, but no WebSocket gets through. A proxy must pass on the headers Upgrade and Connection. Without them the server says: ${said}`) : "never" === problem?.retry && "unauthenticated" !== problem.code && (error = fromWire({
    ...problem,
    message: problem.detail
  })), {
    ns: answer.status < 500,
    error
  };
}

async function ask(core, body) {
  const stop = new AbortController;
  const timer = setTimeout(() => stop.abort(), 1e4);
  const error = new ConclaveError("unavailable", "no server has responded in time", "unknown");
  advise(error, core.t.options);
  try {
    return await core.t.request(body, {
      Le: {
        signal: stop.signal,
        error
      }
    });
  } finally {
    clearTimeout(timer);
  }
}

async function askInOrder(core, body) {
  return checkOptions(body), await core.n.call(() => {}, {}, {
    pe: !0
  }), ask(core, body);
}

async function askAsWrite(core, body) {
  let response;
  checkOptions(body), await core.n.call(() => {}, {}, {
    is: () => (response = ask(core, body)).catch(() => {})
  }), await response;
}

function checkDeadline(deadline) {
  if (null != deadline && !("number" == typeof deadline && deadline >= 0)) throw badRequest("deadline: must be a number of milliseconds");
}

function now() {
  const wall = Date.now();
  const steady = performance.now();
  const gap = last ? wall - last.Bi - (steady - last.zi) : 0;
  return gap > 1e3 && (slept += gap), last = {
    Bi: wall,
    zi: steady
  }, steady + slept;
}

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

function tokenUser(token = "") {
  try {
    const bytes = atob(token.split(".")[1].replace(/-/g, "+").replace(/_/g, "/"));
    const claims = JSON.parse(decodeURIComponent(bytes.replace(/[^ -$&-~]/g, percentEncoded)));
    return claims.user_id ?? claims.sub;
  } catch {
    return;
  }
}

function callListener(f, args) {
  try {
    f(...args);
  } catch (e) {
    setTimeout(() => {
      throw e;
    });
  }
}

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

function checkRead(holder, member) {
  if (isRounded(holder, member, unsafe)) throw inexactError();
}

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

function warnOfShortTtl(ttl) {
  !warned && ttl > 0 && ttl < 1e3 && (warned = !0, console.warn(`conclave: ttl counts milliseconds; for ${ttl} seconds write ${1e3 * ttl}`));
}

function placeOf(store2, key) {
  if ("string" != typeof key || !key || key.includes("*")) throw badRequest(`${JSON.stringify(key)} is not the name of a key`);
  return {
    store: store2,
    key
  };
}

function refuseLate() {
  if (!Transaction.C) throw badRequest("the transaction is over; use it only inside its function");
}

function pack(waiting, packing) {
  const first = waiting[0];
  const staysApart = call => call.is || call._r;
  const end = waiting.findIndex((c, i) => i > 0 && (c.R !== first.R || staysApart(c) || staysApart(first)));
  let calls = end < 0 ? waiting : waiting.slice(0, end);
  for (;;) {
    const flight = runAll(calls, packing);
    const {B: tx} = flight;
    const body = tx.je();
    calls = flight.y;
    const size = Math.max(tx.size, body.if?.length ?? 0) + tx.Ds + (first?.R?.length ?? 0);
    const length = 2 * body.then.length > calls.length && packing.Ne || 1048576;
    const fits = Math.min(length / JSON.stringify(body).length, tx.Rr);
    if (calls.length < 2 || size <= 128 && fits >= 1) return flight;
    calls = calls.slice(0, Math.max(1, calls.length * Math.min(fits, size > 128 ? .5 : .9)));
  }
}

function runAll(calls, packing) {
  const flight = {
    y: [],
    B: new Transaction(packing.c),
    results: [],
    Ft: []
  };
  for (const call of calls) {
    const {length} = flight.y;
    const mayBeFinal = packing.Mr && call.et > 0 && (!length || flight.Dt);
    if (flight.B.size >= 100 || flight.Dt && !mayBeFinal) break;
    const tx = flight.Dt ? new Transaction(packing.c) : flight.B;
    const before2 = tx.F.length;
    const run = call.J ? {} : packing.i(tx, call);
    const isFinal = mayBeFinal && !tx.je().then.length;
    if (flight.Dt && !isFinal) break;
    const mustSplit = tx.jr || tx.si && packing.zs();
    const mustWait = !isFinal && call.et > (packing.$r ? 0 : 1) && tx.Tr;
    if (length && (mustSplit || mustWait)) return mustSplit && packing.Ar(), runAll(flight.y, packing);
    if (packing.tt(tx, call, run), flight.y.push(call), flight.results.push(run.P), 
    flight.Ft.push(call.J ? [] : [ ...tx.I, ...tx.F.slice(before2) ]), isFinal && (flight.Dt = !0, 
    flight.B = new Transaction(packing.c)), mustSplit) break;
  }
  return flight;
}

function judge(flight, e, pace, contention = 0) {
  const open = flight.y.filter(c => !c.J);
  const isFinal = isAtomicRefusal(flight, e);
  return isOutdated(e) && !isFinal ? afterConflict(flight, open, pace, contention) : "safe" === e.retry || "wrong_type" === e.code && !isFinal && pace.N < 3 ? {
    M: [],
    Nt: open,
    cause: "retry",
    q: {
      ...pace,
      N: pace.N + 1
    }
  } : "never" !== e.retry || "session_ended" === e.code || "unknown_outcome" === e.code || flight.y.length < 2 ? {
    M: [ [ open, e ] ],
    Nt: [],
    q: pace
  } : afterRefusalOfOne(flight, open, e, pace);
}

function afterConflict(flight, open, pace, contention) {
  const {y: calls, Ft: uses} = flight;
  const spent = open.filter(c => c.et > 1 && c.ai <= contention);
  const bad = spent.length && new Set(calls.flatMap((c, i) => isBlind(c) ? [] : JSON.stringify([ uses[i], flight.Js(c) ]))).size < 2 ? spent : [];
  const repeated = without(open, bad);
  const blind = repeated.findIndex(c => !isBlind(c));
  return {
    M: bad.length ? [ [ bad, contentionError() ] ] : [],
    Nt: repeated,
    cause: "conflict",
    hi: without(spent, bad),
    q: {
      N: bad.length ? 0 : pace.N + 1,
      st: blind > 0 ? blind : pace.st
    }
  };
}

function afterRefusalOfOne(flight, open, e, {N: retries, st: company}) {
  const {y: calls} = flight;
  const bad = condemned(flight, e);
  const isTooLarge = /^(result|work)_bytes$/.test(e.details.limit);
  const passed = isAtomicRefusal(flight, e) && calls.indexOf(bad[0]);
  bad.length ? company = passed || Math.min(calls.length - bad.length, 32) || void 0 : isTooLarge && (company = calls.length >> 1);
  const repeated = without(open, bad);
  return {
    M: bad.length ? [ [ bad, e ] ] : [],
    Nt: repeated,
    cause: "neighbour",
    hi: bad.length || isTooLarge ? [] : repeated,
    qr: repeated.filter(c => c.me && "step" === e.details.reason),
    q: {
      N: retries,
      st: company
    }
  };
}

function without(calls, others) {
  const gone2 = new Set(others);
  return calls.filter(c => !gone2.has(c));
}

function condemned(flight, e) {
  const {y: calls, Ft: uses, ci: operations} = flight;
  const {code, details} = e;
  const op = operations?.[details.index];
  if (isAtomicRefusal(flight, e)) {
    const first = uses.findIndex(used => used.includes(op));
    let end = first + 1;
    for (;calls[first].me && calls[end]?.me && equal(uses[end], uses[first]); ) end++;
    return calls.slice(first, end);
  }
  const isOfOneWrite = "limit_exceeded" === code ? /^((value|message|session)_bytes|keys_per_store)$/.test(details.limit) : /^(forbidden|locked|stale_fence|bad_request)$/.test(code) && !/^(condition|exists|step)$/.test(details.reason);
  if (!op || !isOfOneWrite) return [];
  const place = placeId(op);
  const users = calls.filter((_, i) => uses[i].some(used => used === op || used === place));
  return users.length < 2 ? users : !/^(locked|stale_fence)$/.test(code) || operations.some(other => "release" === other.do) ? [] : users.filter(c => c.me ? uses[calls.indexOf(c)][1].fence === op.fence : "locked" === code && c.On);
}

async function loadOlder(core, topic, limit = core.watch.$e.messages) {
  const older = core.s.le.get(topic);
  older && await (older.$i ?? (older.$i = loadPage(core, topic, older, limit)));
}

async function loadPage(core, topic, older, limit = 50) {
  const deleted = older.Es = /* @__PURE__ */ new Set;
  const request = {
    do: "messages",
    topic,
    before: older.before,
    limit: Math.min(limit, 1e3)
  };
  const {messages, next} = await ask(core, request).catch(e => {
    throw older.$i = older.Es = void 0, e;
  });
  older.$i = older.Es = void 0;
  const {s: replica} = core;
  if (replica.le.get(topic) !== older) return loadOlder(core, topic, limit);
  const page = messages.map(keptMessage).filter(m => !deleted.has(m.id));
  replica.Z.set(topic, [ ...page, ...replica.Tt(topic) ]), next ? older.before = next : replica.le.delete(topic), 
  core.h(`kept ${topic}`);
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
  const needsToken = free2.some(s => s.user !== free2[0].user);
  const found = needsToken ? void 0 : take();
  return {
    peerFor: token => needsToken ? take(tokenUser(token)) : found,
    putBack() {
      for (const saved of found ? [ found, ...free2 ] : free2) store(room, saved, !0);
    }
  };
}

function watchPage(room, core, self, putBack) {
  const {t: connection, n: writer} = core;
  if (void 0 === globalThis.document || !globalThis.addEventListener) return () => {};
  const joinedAs = {
    ...self
  };
  const save = () => {
    const {resume} = connection;
    const user = core.s.peers.get(core.self)?.user;
    resume?.peer && store(room, {
      resume,
      self,
      joinedAs,
      user
    }, !writer.T);
  };
  const stop = new AbortController;
  const {signal} = stop;
  return /Gecko\//.test(globalThis.navigator?.userAgent) && addEventListener("beforeunload", () => {
    writer.rt(!0), setTimeout(() => writer.rt(!1));
  }, {
    signal
  }), addEventListener("pagehide", () => {
    core.on = !1, writer.rt(!0), connection.options.Os && putBack(), save();
  }, {
    signal
  }), addEventListener("pageshow", () => {
    writer.rt(!1), takeStored(room), connection.wake();
  }, {
    signal
  }), addEventListener("online", connection.wake, {
    signal
  }), addEventListener("offline", connection.lr, {
    signal
  }), document.addEventListener("visibilitychange", () => "visible" === document.visibilityState && connection.wake(), {
    signal
  }), document.addEventListener("freeze", () => core.h("freeze"), {
    signal
  }), document.addEventListener("securitypolicyviolation", e => {
    "connect-src" === e.effectiveDirective && (connection.$n = !1);
  }, {
    signal
  }), () => {
    stop.abort(), save();
  };
}

function precondition(values, placeOf2, base) {
  if (void 0 === values) return;
  if (!isObject(copy(values, "while"))) throw badRequest("while: must be an object");
  const wanted = Object.entries(values).map(([key, value]) => [ placeOf2(key), copy(value ?? null) ]);
  return tx => {
    for (const [at, value] of wanted) {
      const {key} = at;
      const found = tx.Ns(at);
      if (tx.key(at).Mt = !0, !(equal(value, found ?? null) || void 0 === found && equal(value, base.Wt(at)))) throw new ConclaveError("conflict", `the key ${key} has another value`, "never", {
        key,
        reason: "while"
      });
    }
  };
}

function refuseWhile(options) {
  if (options?.while) throw badRequest("while: a claim or an ephemeral message cannot have it");
}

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
  }) ? may(void 0 === valueAt(name) ? "create" : "change") : may("create") || may("change"))() || "claim" === action && may("delete") && (may("create") || may("change")) || "delete" === action && may("claim", !0) || "read" === action && !!name && core.s.entries.has(placeId({
    store: store2,
    key: name
  })) || "tally" === action && may("read");
}

function warnIfHidden(core, store2, key, isPrefix) {
  const {Nr: warned2} = core;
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
  const {t: connection} = core;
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
      Zi: given => id = given
    };
    connection.request({
      ...scope,
      do: "tally"
    }, options).catch(e => {
      id = void 0, stops.length && "connected" === connection.status && ("never" === e.retry ? (core.k("item" === scope.by ? core.Qt(e, "app_rules") : e), 
      isShown && stops.length && show()) : timer = setTimeout(start, Number(e.details.retry_after_ms ?? 1e3)));
    });
  };
  const stops = [ core.o("status", (_, {newSession}) => {
    id = void 0, start(), newSession && show();
  }), core.o("snapshot", start), core.o("tally", frame => {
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
    return core.watch.gn(draft.u), draft;
  };
  const under = prefix => {
    if ("string" != typeof prefix || prefix.includes("*")) throw badRequest(`${JSON.stringify(prefix)} is not a prefix: it must be a string without *`);
    return {
      store: store2,
      key: prefix
    };
  };
  const entries = prefix => (tx.Pr(under(prefix)), freeze(list(prefix)));
  const atomic = verb => (key, operand, options) => tx.add(toWrite(placeOf(store2, key).key).Zn(operation(verb, operand, options)));
  return [ new Proxy({}, {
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
      draft.Xe = tx.Ce = !0;
      const field = {
        get: () => draft.get(),
        enumerable: !0,
        configurable: !0
      };
      return draft.exists || has(defaults, k) ? field : void 0;
    }
  }), {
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

function refusePromise(returned) {
  if ("function" != typeof returned?.then) return returned;
  throw Promise.resolve(returned).catch(() => {}), badRequest("the function that changes the state must not be async, or write elsewhere");
}

async function joinRoom(name, options) {
  const room = new Room(name, options);
  const {timeout: timeout2 = 1e4} = options;
  const timer = timeout2 < 2 ** 31 && setTimeout(() => room.Zr(), timeout2);
  try {
    return await room.ready;
  } finally {
    timer && clearTimeout(timer);
  }
}

var ConclaveError = class extends Error {
  constructor(code, message, retry = "never", details = {}) {
    super(message), this.code = code, this.retry = retry, this.details = details, this.name = "ConclaveError";
  }
};

var badRequest = message => new ConclaveError("bad_request", message);

var roomLeft = new ConclaveError("unavailable", "the room was left");

var sessionEnded = new ConclaveError("session_ended", "the session of the room has ended");

var isHiddenConflict = e => "conflict" === e.code && !!e.details.exists && 0 === e.details.rev;

var isContainer = v => "object" == typeof v && null !== v;

var isObject = v => isContainer(v) && !Array.isArray(v);

var has = (o, k) => Object.prototype.hasOwnProperty.call(o, k);

var kind = v => null === v ? "null" : Array.isArray(v) ? "array" : typeof v;

var equal = (a, b) => {
  if (a === b) return !0;
  if (!isContainer(a) || !isContainer(b) || kind(a) !== kind(b)) return !1;
  const keys = Object.keys(a);
  return keys.length === Object.keys(b).length && keys.every(k => has(b, k) && equal(a[k], b[k]));
};

var inexact = /* @__PURE__ */ new WeakMap;

var marker = `inexact ${Math.random()}`;

var tokens = /"(?:[^"\\]|\\.)*"|-?\d+(?:\.\d+)?(?:[eE][+-]?\d+)?/g;

var unsafe = 2 ** 53;

var isInexact = o => isRounded([ o ], 0);

var exactNumber = (holder, member) => inexact.get(holder)?.get(member);

var unround = (holder, member) => exactNumber(holder, member) ? marker + exactNumber(holder, member) : holder[member];

var stringify = value => JSON.stringify(value).replace(RegExp(`"${marker}([-+.\\w]+)"`, "g"), "$1");

var unavailable = message => new ConclaveError("unavailable", message, "safe");

var isLocal = host => /(^|\.)localhost$|^127\.|^\[::1]$/.test(host);

var isBlind = call => !(!call.On && !call.me || call.rs);

var slept = 0;

var last;

var Liveness = class {
  constructor(watched) {
    this.ft = watched, this.os = 0, this.as = 0, this.H = 1 / 0, this.ye = 1 / 0, this.Ke = -1 / 0, 
    this.xn = 0, this.Sn = -1 / 0;
  }
  get cs() {
    return now() - this.as < 1.25 * this.os;
  }
  get Pn() {
    return now() < this.Sn + 6e4 ? this.xn : 0;
  }
  get ls() {
    return Math.min(3e3, Math.max(400, 4 * this.ft.G()) * 2 ** this.Pn);
  }
  ds(pingEvery) {
    this.os = pingEvery, this.Ke = 1 / 0, this.Cn();
  }
  us() {
    this.jn(), this.Ke = -1 / 0, clearTimeout(this.b);
  }
  jn() {
    this.as = now(), this.H = this.ye = 1 / 0, this.hs?.(), this.hs = void 0;
  }
  Cn() {
    this.pt(now() + this.ls);
  }
  We(timeout2) {
    const leavesAt = now() + this.ft.fs();
    this.H === 1 / 0 && (this.ye = leavesAt + this.ls, this.ft.Ji()), this.H = Math.min(this.H, leavesAt + timeout2), 
    this.pt(Math.min(this.ye, this.H));
  }
  Ui() {
    this.xn = this.Pn + 1, this.Sn = now();
  }
  pt(time) {
    time >= this.Ke || (clearTimeout(this.b), this.Ke = time, this.b = setTimeout(() => this.j(), Math.ceil(time - now())));
  }
  j() {
    const {as: heardAt, ft: watched} = this;
    const time = now();
    if (this.Ke = 1 / 0, time >= this.H) return watched.Hi();
    if (time >= this.ye && (this.ye = 1 / 0, this.hs = watched.Gi()), this.H < 1 / 0) return this.pt(Math.min(this.ye, this.H));
    const pingAt = Math.min(Math.max(heardAt, watched.ps()) + this.ls, heardAt + this.os + 1e3);
    time >= pingAt ? this.We(5e3) : this.pt(pingAt);
  }
};

var Requests = class {
  constructor(line) {
    this.L = line, this.ms = 0, this.mt = 8, this.x = /* @__PURE__ */ new Set;
  }
  ys() {
    return ++this.ms;
  }
  add(body, options = {}) {
    return new Promise((resolve, reject) => {
      const r = {
        ...options,
        Q: body,
        S: 0,
        resolve,
        reject
      };
      const {Le: stop} = options;
      this.x.add(r), this.L.gt() && this.Ie(r), stop?.signal.addEventListener("abort", () => {
        this.x.delete(r) && (reject(stop.error), r.a && "acquire" === body.do && this.add({
          do: "cancel",
          request: r.a.id
        }, {
          En: !0
        }).catch(() => {}));
      }, {
        once: !0
      });
    });
  }
  Qi() {
    for (const r of this.x) r.a && "acquire" === r.Q.do && this.vt({
      do: "cancel",
      request: r.a.id
    });
  }
  vt(body) {
    this.L.gt() && this.K(stringify({
      id: this.ys(),
      ...body
    }), e => this.L.k(e));
  }
  Xi(features) {
    this.Tn = features?.includes("socket_floors"), this.yt = void 0, this.mt = 8;
    const order = r => r.a?.id ?? this.ms + 1;
    for (const r of [ ...this.x ].sort((a, b) => order(a) - order(b))) this.Ie(r);
  }
  Ie(r) {
    if (r.a) r.a.Rn++; else {
      const id = this.ys();
      let text = stringify({
        id,
        ...r.Q
      });
      this.Tn && !r.once && text.length < 5e5 && (text = `${text.slice(0, -1)}${this.Yi(id)}}`), 
      r.a = {
        id,
        gs: text,
        Rn: 0
      }, r.Zi?.(id);
    }
    r.S = now(), this.K(r.a.gs, e => this.x.delete(r) && r.reject(e));
  }
  Yi(id) {
    let floor = id;
    let oldest = id;
    for (const r of this.x) r.a && !r.once && (oldest = Math.min(oldest, r.a.id), r.S < 1 / 0 && (floor = Math.min(floor, r.a.id)));
    return `,"floor":${floor}${oldest < floor ? `,"wait_floor":${oldest}` : ""}`;
  }
  K(text, refuse) {
    byteLength(text) > 2 << 20 ? refuse(new ConclaveError("limit_exceeded", "a request can have at most 2 MiB")) : this.L.send(text);
  }
  er(frame) {
    const r = [ ...this.x ].find(r2 => r2.a?.id === frame.id);
    if (r) if (frame.waiting) r.S = 1 / 0, r.waiting?.(); else if (frame.error) {
      const e = fromWire(frame.error);
      if (this.Fe(r, e), "unavailable" !== e.code || r.once || !this.L.gt()) return;
      this.yt ?? (this.yt = this.ms), frame.id > this.yt && this.L._n(e, 0);
    } else r.once || (this.yt = void 0), "txn" === r.Q.do && (this.mt = Math.min(512, Math.max(8, r.a.gs.length / (now() - r.S + 1)))), 
    this.x.delete(r), r.resolve(frame.ok); else frame.error && /^(bad|limit|forb)/.test(frame.error.code) && this.L.k(fromWire(frame.error));
  }
  Fe(r, e) {
    const {Rn: repeats} = r.a;
    const wait = Number(e.details.retry_after_ms ?? 0);
    if (("safe" === e.retry ? repeats > 0 : "unknown" === e.retry && "unknown_outcome" === e.code) && !r.once) return this.L._n(e, wait + Math.random() * Math.min(2e3, 50 * 2 ** repeats));
    if ("safe" === e.retry && !r.once && "txn" !== r.Q.do) {
      r.a = void 0, r.S = 1 / 0;
      const again = () => this.L.gt() && this.x.has(r) && !r.a && this.Ie(r);
      return this.L.De(again, (50 + wait) * (1 + Math.random()));
    }
    this.x.delete(r);
    const isShutOut = "forbidden" === e.code && ("join" === e.details.action || "barred" === e.details.reason);
    repeats && "txn" === r.Q.do ? "bad_request" === e.code ? r.reject(new ConclaveError("unknown_outcome", e.message, "unknown", e.details)) : r.reject(isShutOut ? mayBeApplied(e) : e) : r.reject(e);
  }
  ps() {
    return [ ...this.x ].reduce((oldest, r) => Math.min(oldest, r.S), 1 / 0);
  }
  Ne() {
    return 2e3 * this.mt;
  }
  fs() {
    const length = [ ...this.x ].reduce((sum, r) => sum + (r.a && r.S < 1 / 0 ? r.a.gs.length : 0), 0);
    return Math.min(3e4, Math.floor(length / Math.max(8, this.mt / 2)));
  }
  f(which, e) {
    for (const r of this.x) which(r) && this.x.delete(r) && r.reject(e);
  }
};

var mayBeApplied = e => new ConclaveError(e.code, e.message, "unknown", e.details);

var failed = why => new ConclaveError("unauthenticated", `the app's token function has failed: ${why}`, "safe");

var Tokens = class {
  constructor(source) {
    this.oe = source, this.Ve = !0, this.vs = !1, this.Mn = !1;
  }
  async get(resumes) {
    const {oe: source} = this;
    let token = source;
    if ("function" == typeof source) {
      if (resumes && !this.Ve) return;
      try {
        token = await (this.re = Promise.race(this.re ? [ this.re, source() ] : [ source() ]));
      } catch (e) {
        throw failed(e);
      } finally {
        this.re = void 0;
      }
      if (this.Mn || (this.Mn = null != token), "object" == typeof token || "string" == typeof token && token.length > 3e4) return;
    }
    if (null != token && "string" != typeof token) throw badRequest("token: must be a string");
    return this.Be = tokenUser(token) ?? this.Be, this.bs ?? (this.bs = this.Be), token?.trim();
  }
  tr() {
    const isOtherUser = this.bs !== this.Be;
    return this.bs = this.Be, this.Ve = this.vs = !1, isOtherUser;
  }
  Fe(e) {
    return "function" != typeof this.oe ? e : this.Ve && this.Mn && /^(missing|malformed)$/.test(String(e.details.reason)) ? Object.assign(failed(`its result is not a token (${e.message})`), {
      details: e.details
    }) : this.vs ? e : (this.vs = this.Ve, void (this.Ve = !0));
  }
};

var percentEncoded = byte => `%${byte.charCodeAt(0).toString(16).padStart(2, "0")}`;

var Connection = class {
  constructor(options, handler) {
    this.options = options, this.V = handler, this.status = "connecting", this.client = randomId(), 
    this.Je = 0, this.ge = Date.now() - now(), this.G = 1 / 0, this.M = 0, this.ws = 0, 
    this.wt = 0, this.$n = !0, this.Ln = now(), this.ks = /* @__PURE__ */ new Set, this.Ot = !1, 
    this.lr = () => {
      "connected" === this.status && this.be(1006, "the browser is offline");
    }, this.wake = () => {
      const {status} = this;
      "connected" === status ? this.X.We(2e3) : ("reconnecting" === status ? this.ae || this.bt : "connecting" !== status || !this.dr) || this.Ps();
    }, this.ze = new Tokens(options.token), this.O = new Requests({
      gt: () => "connected" === this.status,
      send: text => this.send(text),
      _n: (e, pause) => this.Ot || this.retry(e, pause),
      De: (f, ms) => this.De(f, ms),
      k: e => handler.k(e)
    }), this.X = new Liveness({
      G: () => this.G,
      ps: () => this.O.ps(),
      fs: () => this.O.fs(),
      Ji: () => this.Wn(0),
      Gi: () => this.race(this.ve + 1, socket => this.sr(socket)),
      Hi: () => this.be()
    }), this.ve = Math.floor(Math.random() * options.servers.length), this.Kn = setInterval(() => this.j(), 1e3), 
    queueMicrotask(() => {
      this.xt();
    });
  }
  request(body, options = {}) {
    return "closed" === this.status || options.once && "connected" !== this.status ? Promise.reject(this.he ?? roomLeft) : this.O.add(body, options);
  }
  vt(body) {
    this.O.vt(body);
  }
  get cs() {
    return "connected" === this.status && this.X.cs;
  }
  send(text) {
    const {ae: socket} = this;
    this.X.Cn();
    try {
      socket?.send(text);
    } catch {
      queueMicrotask(() => this.ae === socket && this.be());
    }
  }
  In(server) {
    const {nr: room, servers} = this.options;
    return `${servers[server % servers.length]}/v1/rooms/${encodeURIComponent(room)}/socket`;
  }
  async xt(opened) {
    if ("closed" === this.status) return;
    const {options} = this;
    opened ? this.Fn(opened) : this.ve++;
    const url = this.In(this.ve);
    this.i = new AbortController;
    const {signal} = this.i;
    let found = {
      ns: !0,
      error: unreachable(options)
    };
    if (this.wt >= 3) {
      const stop = new AbortController;
      if (signal.addEventListener("abort", () => stop.abort()), this.after(1e4, () => stop.abort()), 
      found = await probe(url, options, stop.signal), signal.aborted) return;
      if ("never" === found.error.retry && "connecting" === this.status) return this.close(found.error);
    }
    const tries = ++this.wt;
    if (!found.ns && this.$n && 7 !== tries && tries % 16) return this.retry(found.error);
    let token;
    const failed2 = e => (this.wt--, "safe" === e.retry ? this.retry(e) : this.close(e));
    const noToken = () => this.qn?.() ?? unavailable("the app's token function has not returned");
    this.after(1e4, () => failed2(noToken()));
    try {
      token = await this.ze.get(!!this.resume?.key);
    } catch (e) {
      return signal.aborted || failed2(e);
    }
    if (signal.aborted) return;
    if (this.resume ?? (this.resume = options.Os?.(token)), options.Os = void 0, opened) return this.Dn(token);
    this.after(1e4, () => this.retry(found.error));
    const endRace = this.race(this.ve, socket => {
      this.Fn(socket), this.Dn(token);
    }, e => e ? this.close(badRequest(`cannot connect to ${url}: ${e}`)) : this.retry(found.error));
    signal.aborted || (this.bt = endRace);
  }
  race(first, won, failed2 = _ => {}) {
    const {servers, WebSocket} = this.options;
    return race(servers.length, index => new WebSocket(this.In(first + index).replace(/^http/, "ws")), (socket, index) => {
      this.ve = first + index, won(socket);
    }, failed2, globalThis.location && this.M % 2 == 0 ? (index, signal) => fetch(`${servers[(first + index) % servers.length]}/v1`, {
      signal,
      cache: "no-store"
    }) : void 0);
  }
  sr(socket) {
    if (this.Ot) return socket.close(4e3);
    this.X.Ui(), this.f(), this.xt(socket), this.Nn(unavailable("the server has stopped responding"));
  }
  Dn(token) {
    const {options, client, resume} = this;
    this.after(this.M ? 1e4 : 5e3, () => this.be()), this.wt = 0;
    const reason = this.An?.();
    if (reason) return this.retry(reason);
    const rev = this.ws < 2 ? this.V.rev() : void 0;
    this.hello ?? (this.hello = {
      id: this.O.ys(),
      ...resume && {
        resume: {
          ...resume,
          rev
        }
      }
    }), this.Je = now();
    const fixed = {
      do: "hello",
      v: 1,
      agent: "js/0.13.0",
      client,
      floors: !0
    };
    this.send(JSON.stringify({
      ...fixed,
      ...options.hello(),
      ...this.hello,
      token
    }));
  }
  Fn(socket) {
    this.ae = socket;
    const isCurrent = () => this.ae === socket;
    socket.onmessage = e => {
      if (isCurrent()) {
        this.V.xs(), this.X.jn();
        try {
          const frame = parse(String(e.data));
          void 0 === frame.id ? this.V.ir(frame) : frame.id === this.hello?.id ? this.rr(frame) : this.O.er(frame), 
          frame.rev && (this.ws = 0);
        } catch (e2) {
          this.Ss(e2);
        }
      }
    }, socket.onerror = e => isCurrent() && e?.error instanceof RangeError && this.Ss(e.error), 
    socket.onclose = e => isCurrent() && (1009 === e.code ? this.Ss(e.reason) : this.be(e.code, e.reason));
  }
  Ss(cause) {
    const message = `the server has sent something that is not a frame of Conclave: ${cause}`;
    "connected" === this.status && ++this.ws > 4 ? this.close(new ConclaveError("internal", message)) : this.retry(unavailable(message));
  }
  after(ms, f) {
    clearTimeout(this.kt), this.kt = setTimeout(f, ms);
  }
  rr(frame) {
    if (clearTimeout(this.kt), frame.error) return this.or(fromWire(frame.error));
    if (this.hello = void 0, this.ze.tr()) {
      const e = new ConclaveError("unauthenticated", "the user has changed");
      this.V.ar(e), this.O.f(() => !0, mayBeApplied(e));
    }
    const ok = frame.ok;
    const anew = !ok.peer_resumed;
    anew && "connecting" !== this.status && this.O.f(r => r.En, new ConclaveError("lock_timeout", "this peer was away for too long"));
    const asPeer = ok.peer && {
      peer: ok.peer,
      key: ok.resume_key ?? this.resume?.key
    };
    this.resume = ok.session ? {
      session: ok.session,
      ...asPeer
    } : void 0, this.X.ds(ok.ping_ms ?? 2e4), this.M = 0, this.he = void 0, this.status = "connected", 
    this.O.Xi(ok.features), this.Vn(ok.now, this.Je, 5), this.V.hr(ok, anew), this.V.status("connected");
  }
  Vn(time, sentAt, more) {
    if (!time) return;
    const took = now() - sentAt;
    const most = Date.parse(time) - sentAt;
    (most - took > this.ge || most < this.ge || took < this.G) && (this.G = took, this.ge = most - took / 2), 
    more && this.G > 250 && this.Wn(more - 1);
  }
  Wn(more) {
    const sentAt = now();
    this.request({
      do: "ping"
    }, {
      once: !0
    }).then(ok => this.Vn(ok.now, sentAt, more), () => {});
  }
  or(e) {
    const {resume} = this.hello;
    if ("never" === e.retry && "unauthenticated" !== e.code && (this.hello = void 0), 
    resume && ("session_ended" === e.code || "forbidden" === e.code && "barred" !== e.details.reason)) return this.resume = void 0, 
    this.O.f(() => !0, sessionEnded), this.V.cr(sessionEnded), this.Ps();
    const error = "unauthenticated" === e.code ? this.ze.Fe(e) : e;
    if (!error) return this.Ps();
    const mayBeBack = "call" === e.details.action && !resume && this.M < 7;
    return "never" !== error.retry || mayBeBack ? this.retry(error) : this.close(error);
  }
  be(code = 1006, reason = "") {
    if ("closed" !== this.status && !this.Ot) return 4105 === code && this.resume ? (this.resume = {
      session: this.resume.session
    }, this.retry(new ConclaveError("conflict", "another page has gone on as this peer"))) : code >= 4100 && code < 4200 ? this.close(new ConclaveError(closeCodes[code] ?? "unavailable", reason || `the server closed the connection with ${code}`)) : void this.retry(unavailable(reason || "the servers could not be reached"));
  }
  retry(e, atLeast = 0) {
    if (this.f(), "closed" === this.status) return;
    const pause = this.M++ ? Math.min(3300, 50 * 2 ** this.M) * (.5 + Math.random()) : 50 * Math.random();
    this.after(Math.max(pause, atLeast), () => {
      this.xt();
    }), this.Nn(e);
  }
  Nn(e) {
    const isNew = "connected" === this.status || "connecting" === this.status && e.message !== this.he?.message;
    this.he = e, "connected" === this.status && (this.status = "reconnecting"), this.O.f(r => r.once, unavailable(e.message)), 
    isNew && this.V.status(this.status, e);
  }
  f(code = 4e3) {
    const {ae: socket} = this;
    this.ae = void 0, this.X.us(), this.bt?.(), this.bt = void 0, this.i?.abort(), clearTimeout(this.kt), 
    socket?.close(code);
  }
  Ps() {
    this.f(), this.xt();
  }
  get dr() {
    return !!this.i?.signal.aborted;
  }
  j() {
    const time = now();
    const slept2 = time > this.Ln + 3e3;
    this.Ln = time, slept2 && "connected" === this.status && this.wake();
  }
  De(f, ms) {
    const timer = setTimeout(() => {
      this.ks.delete(timer), f();
    }, ms);
    this.ks.add(timer);
  }
  async leave() {
    if (this.Ot = !0, "connected" === this.status) {
      const left = this.request({
        do: "leave"
      }).catch(() => {});
      await Promise.race([ left, new Promise(done => this.De(done, 1e3)) ]);
    }
    this.close();
  }
  close(error) {
    "closed" !== this.status && (this.status = "closed", clearInterval(this.Kn), this.ks.forEach(clearTimeout), 
    this.f(1e3), this.he = error, this.O.f(() => !0, error ?? roomLeft), this.V.status("closed", error));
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
    this.we = /* @__PURE__ */ new Map;
  }
  o(topic, f) {
    const set = getOrMake(this.we, topic, () => /* @__PURE__ */ new Set);
    return set.add(f), () => {
      set.delete(f), set.size || this.we.get(topic) !== set || this.we.delete(topic);
    };
  }
  h(topic, ...args) {
    for (const f of [ ...this.we.get(topic) ?? [] ]) callListener(f, args);
  }
};

var Lease = class {
  constructor(connection, changed, isDetached) {
    this.t = connection, this.E = changed, this.pr = isDetached, this.ke = !1, this.grace = 15e3, 
    this.w = 0, this.St = -1 / 0, this.Ue = -1 / 0, this.ce = 1 / 0, this.Y = /* @__PURE__ */ new Map, 
    this.T = !1;
  }
  get Pt() {
    return this.grace < 1e3 ? 3e3 : .9 * this.grace;
  }
  get He() {
    return this.ke || now() >= this.w && !this.ur;
  }
  get ur() {
    return this.Ue <= this.St && this.t.cs;
  }
  fr(sentAt) {
    return now() - sentAt < this.Pt / 2;
  }
  get Cs() {
    return this.Pt / 3;
  }
  Ct(name, probe2) {
    this.Y.size || (this.Ue = Math.max(this.Ue, this.St)), this.Y.set(name, probe2), 
    this.j();
  }
  f(name) {
    this.Y.delete(name) && this.j();
  }
  jt(sentAt) {
    this.T || sentAt <= this.St || this.pr() || (this.St = sentAt, this.w = Math.max(this.w, sentAt + this.Pt), 
    this.js(this.ke && now() >= this.w), this.j());
  }
  ds(helloSentAt, grace = this.grace) {
    this.grace = grace, this.ke && this.Y.size || this.jt(helloSentAt), this.Bn(), this.j();
  }
  us() {
    this.w = Math.min(this.w, now() + this.grace), this.j();
  }
  end(forGood = !1) {
    this.T || (this.T = forGood), this.w = 0, this.js(!0), this.j();
  }
  xs() {
    now() >= this.ce && this.j();
  }
  j() {
    if (clearTimeout(this.b), this.ce = 1 / 0, this.T || !this.Y.size) return;
    const time = now();
    this.He ? this.js(!0) : time >= this.w && (this.w = time + Math.min(2e3, this.Pt));
    const askAt = () => this.Ue + this.Cs;
    time >= askAt() && this.Bn(), this.ce = Math.min(this.ke ? 1 / 0 : this.w, askAt() > time ? askAt() : 1 / 0);
    for (const probe2 of [ ...this.Y.values() ]) {
      const left = probe2.Ge?.() ?? 1 / 0;
      left > 0 ? this.ce = Math.min(this.ce, time + left) : (probe2.Ge = void 0, this.E());
    }
    clearTimeout(this.b), this.ce < 1 / 0 && !this.T && (this.b = setTimeout(() => this.j(), this.ce - time));
  }
  Bn() {
    if ("connected" !== this.t.status || !this.Y.size) return;
    const sentAt = this.Ue = now();
    for (const probe2 of this.Y.values()) this.We(probe2.Q, {
      once: !0
    }).then(valid => {
      valid || probe2.mr?.(), this.jt(sentAt);
    }, () => {});
  }
  async We(body, options, unreadable) {
    try {
      const ok = await this.t.request(body, options);
      return !("valid" in ok) || ok.valid;
    } catch (e) {
      if ("forbidden" !== e.code || "validate" !== body.do) throw e;
    }
    unreadable?.();
    try {
      return !!await this.t.request({
        ...body,
        do: "renew"
      }, options);
    } catch (e) {
      if ("not_holder" !== e.code) throw e;
      return !1;
    }
  }
  js(lapsed) {
    lapsed !== this.ke && (this.ke = lapsed, this.E());
  }
};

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
    this.locks = /* @__PURE__ */ new Map, this.Z = /* @__PURE__ */ new Map, this.le = /* @__PURE__ */ new Map, 
    this.zn = (a, b) => {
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
    for (const m of page.messages ?? []) getOrMake(this.Z, m.topic, () => []).push(keptMessage(m));
    for (const l of page.locks) this.locks.set(`${l.store}\0${l.key}`, {
      holders: l.holders,
      waiting: l.queue.length,
      next: l.queue.slice(0, 10).map(w => w.owner)
    });
  }
  yr(last2) {
    for (const [topic, list] of this.Z) list.length === last2 && this.le.set(topic, {
      before: list[0].id
    });
  }
  Ts(e) {
    const at = "key" in e ? `${e.store}\0${e.key}` : "";
    switch (e.type) {
     case "put":
      return this.gr(at, e);

     case "message":
      return void (e.id && this.Z.set(e.topic, [ ...this.Tt(e.topic), keptMessage(e) ]));

     case "message_deleted":
      return this.le.get(e.topic)?.Es?.add(e.id), void this.Z.set(e.topic, this.Tt(e.topic).filter(m => m.id !== e.id));

     case "delete":
      return void this.entries.delete(at);

     case "lock":
      return this.vr(at, e);

     case "session":
      return this.Z.clear(), this.le.clear(), void (this.session = "started" === e.state ? e.session : null);

     case "peer":
      "left" === e.state ? this.peers.delete(e.peer.peer) : this.peers.set(e.peer.peer, e.peer);
    }
  }
  gr(at, e) {
    e.delta && (e.value = patched(this.entries.get(at).value, e.delta), delete e.delta), 
    this.entries.set(at, e);
  }
  Tt(topic) {
    return this.Z.get(topic) ?? none;
  }
  vr(at, e) {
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
    this.A = own, this.name = name, this.value = copy(own, name), this.Rs = this.$ = copy(own, name);
  }
  Et() {
    this.Rs = copy(this.value);
  }
  Rt() {
    this.value = copy(this.Rs), this.A = this.$ = 0;
  }
  W() {
    const own = copy(this.A, this.name);
    const changed = !equal(own, this.$);
    if (changed && !equal(this.value, this.$)) throw badRequest(`${this.name} was changed both in the draft and outside`);
    this.value = changed ? own : copy(this.value, this.name), this.A = this.$ = 0;
  }
};

var inexactError = () => badRequest("a number with more digits than JavaScript can hold cannot be changed or copied");

var Draft = class _Draft {
  constructor(base, beforeWrite) {
    this.c = base, this.$s = beforeWrite, this.r = /* @__PURE__ */ new Map, this.read = /* @__PURE__ */ new Set, 
    this._s = /* @__PURE__ */ new Set, this.xe = /* @__PURE__ */ new Map, this.Ms = /* @__PURE__ */ new Map, 
    this.Un = !1;
  }
  get _t() {
    if (this.Oe) return this.Oe._t;
    const proxy = new Proxy({}, {
      get: (_, k) => "symbol" == typeof k ? void 0 : lent.l.get(k),
      set: (_, k, v) => lent.l.set(k, v),
      has: (_, k) => "string" == typeof k && void 0 !== lent.l.get(k),
      deleteProperty: (_, k) => lent.l.delete(k),
      defineProperty: (_, k, d) => lent.l.set(k, d.value),
      ownKeys: () => lent.l.keys(),
      getOwnPropertyDescriptor: (_, k) => {
        const value = "string" == typeof k ? lent.l.get(k, !0) : void 0;
        return void 0 === value ? void 0 : {
          value,
          writable: !0,
          enumerable: !0,
          configurable: !0
        };
      }
    });
    const lent = {
      _t: proxy,
      l: this
    };
    return this.Oe = lent, proxy;
  }
  get(k, onlyOwn) {
    if (this.r.has(k)) return this.r.get(k)?.value;
    if (!has(this.c, k)) return this._s.add(k), onlyOwn ? void 0 : Object.prototype[k];
    const v = this.c[k];
    return isObject(v) ? getOrMake(this.xe, k, () => new _Draft(v, this.$s))._t : (checkRead(this.c, k), 
    this.read.add(k), Array.isArray(v) ? getOrMake(this.Ms, k, () => new Assigned(v, k)).value : v);
  }
  set(k, v) {
    if ("symbol" == typeof k) throw badRequest("a key cannot be a symbol");
    return void 0 === v ? this.delete(k) : (this.$s?.(), this.r.set(k, new Assigned(v, k)), 
    !0);
  }
  delete(k) {
    return "symbol" == typeof k || (this.$s?.(), has(this.c, k) ? this.r.set(k, void 0) : (this.r.delete(k), 
    this._s.add(k))), !0;
  }
  keys() {
    return this.Un = !0, [ .../* @__PURE__ */ new Set([ ...Object.keys(this.c), ...this.r.keys() ]) ].filter(k => !this.r.has(k) || this.r.get(k));
  }
  As() {
    const all = new Map([ ...this.r ].map(([k, v]) => [ k, v?.value ]));
    for (const [k, {value}] of this.Ms) all.has(k) || equal(value, this.c[k]) || all.set(k, value);
    return all;
  }
  get qs() {
    return [ ...this.xe.values(), ...this.Ms.values(), ...this.r.values() ];
  }
  Et() {
    this.Jn = new Map(this.r);
    for (const part of this.qs) part?.Et();
  }
  Rt() {
    this.r = new Map(this.Jn);
    for (const part of this.qs) part?.Rt();
  }
  W() {
    for (const part of this.qs) part?.W();
    this.Oe && (this.Oe.l = new _Draft(this.value())), this.Oe = void 0;
  }
  get E() {
    return this.As().size > 0 || [ ...this.xe ].some(([k, d]) => !this.r.has(k) && d.E);
  }
  value() {
    if (!this.E) return this.c;
    const result = {
      ...this.c
    };
    for (const [k, d] of this.xe) put(result, k, d.value());
    for (const [k, v] of this.As()) void 0 === v ? delete result[k] : put(result, k, copy(v));
    return result;
  }
  Hn(patch, path, tested = !1, isReplaced = !1) {
    const test = (path2, value) => {
      tested || (isInexact(value) ? patch.Qe = !0 : patch.tests.push({
        op: "test",
        path: path2,
        value
      }));
    };
    const changes = isReplaced ? [] : [ ...this.As() ];
    const used = [ ...this.read, ...this.xe.keys(), ...changes.map(([k]) => k) ];
    const missing = [ ...this._s ];
    !missing.length && used.every(k => /^(\d+|-)$/.test(k)) && missing.push(""), (this.Un || missing.length > patch.Gn || missing.some(k => has(this.c, k))) && (path ? test(path, this.c) : patch.Qe = !0, 
    tested = !0);
    for (const k of tested ? [] : missing) patch.Gn--, patch.tests.push({
      op: "absent",
      path: pointer(path, k)
    });
    for (const k of this.read) test(pointer(path, k), unround(this.c, k));
    for (const [k, d] of this.xe) d.Hn(patch, pointer(path, k), tested, isReplaced || this.r.has(k));
    for (const [k, value] of changes) patch.Qn.push({
      op: void 0 === value ? "remove" : "add",
      path: pointer(path, k),
      value
    });
  }
};

var pointer = (path, k) => `${path}/${k.replace(/~/g, "~0").replace(/\//g, "~1")}`;

var isIn = (list, item2) => list.some(other => equal(other, item2));

var warned = !1;

var keyExists = key => new ConclaveError("conflict", `the key ${key} exists`, "never", {
  key,
  exists: !0
});

var KeyDraft = class {
  constructor(place, entry, fallback, tx) {
    this.u = place, this.entry = entry, this.qt = fallback, this.B = tx, this.options = {}, 
    this.read = !1, this.Mt = !1, this.Xe = !1, this.$t = !1, this.Xn = !1, this.de = [], 
    this.Ye = 0, this.Se = !1, this.At = !1;
  }
  br() {
    const {entry, l: draft, value, r: written, Pe: writtenBefore, options, fence} = this;
    const {ee: predicted, Ye: computations, Se: expectsRefusal} = this;
    return draft?.Et(), value?.Et(), () => {
      this.entry = entry, this.l ?? (this.l = draft), this.value = value, this.r = written, 
      this.Pe = writtenBefore, this.options = options, this.ee = predicted, this.Ye = computations, 
      this.Se = expectsRefusal, this.fence = fence, this.de = [], value?.Rt(), this.l?.Rt(), 
      this.l?.W();
    };
  }
  get Ls() {
    return this.entry ? this.entry.value : this.qt;
  }
  Zn(own) {
    const op = {
      initial: initialFor(own, this.qt),
      ...own,
      ...this.u,
      fence: this.fence
    };
    return "remove" === own.do && checkRemoval(own, this.Ls), 1 === this.de.push(op) && (this.Yn = this.Ks()), 
    this.Ye++, op;
  }
  get wr() {
    return this.Ye && this.Ye * byteLength(JSON.stringify([ this.P() ]));
  }
  Ws() {
    if (this.de.length) throw badRequest(`${this.u.key} cannot be used after an atomic operation on it`);
  }
  te() {
    if (this.Ws(), !this.ee) return;
    const {value} = this.ee;
    this.ee = void 0, this.At = !0, void 0 !== value && this.assign(value);
  }
  get() {
    this.B.Ce = !0, this.te(), "deleted" === this.r && "deleted" === this.Pe && void 0 !== this.qt && (this.r = this.Pe = this.entry = this.l = void 0, 
    this.At = !0);
    const {entry, Ls: old} = this;
    if (this.read || (this.read = "deleted" === this.r && void 0 !== this.qt), !this.r) {
      const beforeWrite = () => {
        refuseLate(), this.Ws();
      };
      if (entry && isObject(old)) return (this.l ?? (this.l = new Draft(old, beforeWrite)))._t;
      this.read = !0, entry && checkRead(entry, "value"), void 0 !== old && (this.value ?? (this.value = new Assigned(old, this.u.key)));
    }
    return this.value?.value;
  }
  kr() {
    return this.te(), this.entry && !this.r && (this.$t = !0), this.exists;
  }
  set(value, options) {
    if (this.te(), options.absent) {
      if (this.exists) throw keyExists(this.u.key);
      this.read = !0;
    }
    this.r = "set", this.value = new Assigned(value, this.u.key), this.options = options;
  }
  assign(value, dependOnAll = !1) {
    this.te(), this.read || (this.read = dependOnAll), "set" !== this.r && (this.r = this.entry && "deleted" !== this.r ? "changed" : "set"), 
    this.value = new Assigned(value, this.u.key);
  }
  delete(dependOnAll = !1) {
    this.te(), this.read || (this.read = dependOnAll), this.r = "deleted", this.value = void 0, 
    this.options = {};
  }
  W(hasOperations) {
    this.At || (this.At = hasOperations && !this.entry && "set" === this.Pe), this.Pe = this.r, 
    this.de.length && !equal(this.Yn, this.Ks()) && this.Ws(), this.l?.W(), this.value?.W(), 
    this.de.length && (this.ee = {
      value: this.P()
    }), this.de = [];
  }
  get exists() {
    return void 0 !== this.P();
  }
  Ze(time) {
    const {ttl} = this.options;
    return "set" !== this.r ? this.entry?.expires_at : ttl ? new Date(time + ttl).toJSON() : void 0;
  }
  get Or() {
    if ("set" === this.r) return this.options.ttl ?? this.options.ttl_ms ?? 1 / 0;
  }
  Is(peer, self = peer) {
    this.te(), this.read = this.Xn = !0;
    const bound = "set" === this.r ? this.options.bind : this.entry?.bound_to;
    return !!peer && this.exists && peer === (!0 === bound ? self : bound);
  }
  get ei() {
    return !this.r && (this.l ? this.l.E : !!this.value && !equal(this.value.value, this.Ls));
  }
  P() {
    let value = this.ee ? this.ee.value : this.Ks();
    for (const op of this.de) {
      const next = predict(op, void 0 === value ? op.initial : value);
      void 0 !== next ? value = next : this.Se || (this.Se = "remove" !== op.do);
    }
    return value;
  }
  Ks() {
    if (this.l && !this.r) return this.l.value();
    const value = this.r || this.ei ? this.value?.value : this.entry?.value;
    return value && copy(value);
  }
  xr(ifs) {
    const entry = this.entry;
    return !entry.rev || !(!this.Mt || this.Xn || isRounded(entry, "value")) && JSON.stringify([ ifs, entry.value ]).length < 262144;
  }
  je(ifs, then, peeks, absentLeft) {
    const {entry, l: draft, options, fence, r: written, ei: changedInPlace} = this;
    const value = this.value?.value;
    const unchanged = entry ? this.xr(ifs) ? {
      value: entry.value
    } : {
      rev: entry.rev
    } : {
      absent: !0
    };
    const patch = {
      tests: [],
      Qn: [],
      Qe: this.read || this.Xe || !(!written || !draft),
      Gn: absentLeft
    };
    if (draft?.Hn(patch, "", patch.Qe), this.Mt && ifs.push({
      ...this.u,
      ...unchanged
    }), !written && !changedInPlace) {
      if (this.Mt) return;
      const {tests} = patch;
      return void (tests.length && JSON.stringify([ ifs, tests ]).length < 40 * absentLeft && !patch.Qe ? ifs.push({
        ...this.u,
        tests
      }) : this.read || draft ? ifs.push({
        ...this.u,
        ...unchanged
      }) : this.$t && !this.Xe ? ifs.push({
        ...this.u,
        exists: !0
      }) : this.Xe && (this.$t ? ifs : peeks).push({
        ...this.u,
        ...unchanged
      }));
    }
    this.$t && ifs.push({
      ...this.u,
      exists: !0
    });
    const rest = {
      ...this.u,
      if: patch.Qe ? unchanged : void 0,
      fence
    };
    if (!written && draft) then.push({
      do: "patch",
      ops: [ ...patch.tests, ...patch.Qn ],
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

var _Transaction = class _Transaction {
  constructor(base) {
    this.c = base, this.Ce = !1, this.keys = /* @__PURE__ */ new Map, this.I = /* @__PURE__ */ new Set, 
    this.F = [], this.Lt = /* @__PURE__ */ new Map, this.Te = /* @__PURE__ */ new Map, 
    this.$ = /* @__PURE__ */ new Map, this.Fs = [], this.ti = 0, this.Sr = /* @__PURE__ */ new Map, 
    this.si = !1, this.Ds = 0;
  }
  key(at, fence) {
    const id = placeId(at);
    const isNew = !this.I.has(id);
    isNew && this.$.set(id, this.Kt(at)), this.I.add(id);
    const k = getOrMake(this.keys, id, () => new KeyDraft(at, this.c.D(at), this.c.Wt(at), this));
    return isNew && this.Fs.push(k.br()), k.fence = fence ?? k.fence, k;
  }
  Kt(at) {
    const id = placeId(at);
    return this.I.has(id) ? this.$.get(id) : this.ni(at);
  }
  ni(at) {
    const key = this.keys.get(placeId(at));
    return key ? key.P() : this.c.D(at)?.value;
  }
  Ns(at) {
    const key = this.key(at);
    return key.te(), key.Xe = this.Ce = !0, freeze(this.Kt(at));
  }
  Pr(at) {
    this.Ce = !0;
    for (const [id, k] of this.keys) id.startsWith(placeId(at)) && k.te();
    const entries = this.c.It(at);
    const max_rev = entries.reduce((max, e) => Math.max(max, e.rev), 0);
    this.Lt.set(placeId(at), {
      store: at.store,
      prefix: at.key,
      count: entries.length,
      max_rev
    });
  }
  clear(at, held) {
    const {store: store2, key: prefix} = at;
    const start = placeId(at);
    for (const {key} of this.c.It(at)) this.key({
      store: store2,
      key
    });
    for (const [id, k] of this.keys) id.startsWith(start) && this.key(k.u).delete();
    const fences = [ ...held ].filter(([id]) => id.startsWith(start)).map(([id, n]) => [ id.slice(store2.length + 1), n ]);
    this.Te.set(start, {
      do: "delete",
      store: store2,
      prefix,
      fences: fences[0] && Object.fromEntries(fences)
    });
  }
  Vs(call) {
    this.I.clear(), this.$.clear(), this.Fs = [], this.Ce = !1;
    const cleared = new Map(this.Te);
    const length = this.ti = this.F.length;
    _Transaction.C = !0;
    try {
      const result = call(this);
      for (const id of this.I) this.keys.get(id).W(this.F.length > length);
      return this.Cr(), result;
    } catch (e) {
      for (const undo of this.Fs) undo();
      throw this.F.length = length, this.Te = cleared, e;
    } finally {
      _Transaction.C = !1;
    }
  }
  Cr() {
    const {Sr: created} = this;
    const keys = [ ...this.I ].filter(id => void 0 === this.$.get(id)).map(id => this.keys.get(id)).filter(k => k.exists);
    this.si || (this.si = keys.some(k => k.entry || k.u.key < (created.get(k.u.store) ?? "")));
    for (const {u: place} of keys) place.key > (created.get(place.store) ?? "") && created.set(place.store, place.key);
  }
  add(op) {
    this.F.push(op);
  }
  get Bs() {
    return this.Lt.size + this.Te.size;
  }
  get jr() {
    return [ ...this.keys.values() ].some(k => k.At);
  }
  get Tr() {
    return this.F.length === this.ti && [ ...this.I ].every(id => equal(this.$.get(id), this.keys.get(id).P()));
  }
  Er() {
    const {c: base, keys} = this;
    return {
      Wt: at => base.Wt(at),
      z: base.z,
      It: at => base.It(at).map(e => ({
        ...e,
        rev: 0
      })),
      D: at => {
        const key = keys.get(placeId(at));
        if (!key) return base.D(at);
        const value = key.P();
        return void 0 === value ? void 0 : {
          value
        };
      }
    };
  }
  get size() {
    return this.keys.size + this.F.length + this.Bs;
  }
  get ii() {
    return this.c.z?.includes("sums_only");
  }
  get Rr() {
    return (this.ii ? 4 << 20 : 1 << 20) / [ ...this.keys.values() ].reduce((sum, k) => sum + k.wr, 0);
  }
  je() {
    const ifs = [ ...this.Lt.values() ];
    const then = [ ...this.Te.values() ];
    const peeks = [];
    for (const [id, k] of this.keys) {
      const isUnder = prefixes => [ ...prefixes.keys() ].some(start => id.startsWith(start));
      const [ownIfs, ownPeeks] = isUnder(this.Lt) ? [ [], [] ] : [ ifs, peeks ];
      const ops = [];
      k.je(ownIfs, ops, ownPeeks, this.c.z?.includes("absent_fields") ? 100 : 0);
      for (const op of ops) isUnder(this.Te) && (op.if && ownIfs.push({
        ...k.u,
        ...op.if
      }), op.if = void 0, "delete" === op.do) || then.push(op);
    }
    return ifs.push(...peeks.splice(0, 128 - ifs.length)), this.Ds = peeks.length, then.push(...this.F), 
    {
      ...ifs.length && {
        if: ifs
      },
      then,
      ...this.ii && {
        sums_only: !0
      }
    };
  }
};

_Transaction.C = !1;

var Transaction = _Transaction;

var WeakCache = class {
  constructor() {
    this.refs = /* @__PURE__ */ new Map, this.ri = 0;
  }
  get(name) {
    return this.refs.get(name)?.deref();
  }
  set(name, value) {
    const {refs} = this;
    if (refs.size > this.ri) {
      for (const [name2, ref] of refs) ref.deref() || refs.delete(name2);
      this.ri = 2 * refs.size;
    }
    return refs.set(name, globalThis.WeakRef ? new WeakRef(value) : {
      deref: () => value
    }), value;
  }
};

var Answer = class _Answer extends Promise {
  constructor() {
    super(...arguments), this.oi = !1;
  }
  static get [Symbol.species]() {
    return Promise;
  }
  then(ok, failed2) {
    return this.oi = !0, super.then(ok, failed2);
  }
  static of(start, report) {
    const answer = new _Answer(start);
    return Promise.prototype.then.call(answer, void 0, e => {
      setTimeout(() => answer.oi || report(e));
    }), answer;
  }
};

var mustPrecede = (earlier, {B: tx, y: calls}) => earlier.F.length + earlier.Bs + tx.Bs > 0 || [ ...earlier.I ].some(id => tx.keys.has(id)) || calls.some(c => c.is || c.pe);

var notApplied = () => unavailable("no server has applied the write in time");

var contentionError = () => new ConclaveError("conflict", "others keep changing what it reads; use an atomic operation such as add, or a lock, whose queue is fair", "safe");

var isOutdated = e => "conflict" === e.code && !isHiddenConflict(e);

var isAtomicRefusal = ({ci: operations}, {code, details}) => /^(conflict|wrong_type)$/.test(code) && /^(add|append|remove|update)$/.test(operations?.[details.index]?.do);

var changedByOthers = "others have changed what this write depends on";

var Writer = class {
  constructor(base, link) {
    this.c = base, this._ = link, this.d = [], this.Ee = [], this.Re = !1, this.ue = !1, 
    this.q = {
      N: 0
    }, this.Us = 0, this.it = 0, this.li = [], this.Vt = 0, this.di = /* @__PURE__ */ new Set, 
    this.Js = call => {
      const tx = new Transaction(this.c);
      this.i(tx, call);
      const body = tx.je();
      const isTest = step => /^(test|absent)$/.test(step.op);
      return [ body.if, body.then.map(op => [ op.if, op.ops?.filter(isTest) ]) ];
    }, this.p = new Transaction(base);
  }
  get ui() {
    return this.ue;
  }
  get re() {
    return this.ue || this.d.length > 0;
  }
  get a() {
    return this.Ee.flatMap(f => f.y);
  }
  Hs(place) {
    return this.p.keys.get(place);
  }
  call(run, options = {}, traits) {
    const {defaultDeadline, deadline = defaultDeadline ?? 1e4, optimistic = !0} = options;
    const hasDefault = void 0 !== defaultDeadline && void 0 === options.deadline;
    return Answer.of((resolve, reject) => {
      if (Transaction.C) throw badRequest("the function that changes the state must not be async, or write elsewhere");
      if (this.T) throw this.T;
      if (checkDeadline(defaultDeadline), hasDefault && this.Vt >= 1e4) throw new ConclaveError("limit_exceeded", "too many writes are waiting", "safe", {
        limit: "waiting_writes",
        max: 1e4
      });
      const call = {
        ...traits,
        Vs: run,
        Bt: this.Bt,
        et: 0,
        ai: hasDefault ? this.Us + 1e4 : void 0,
        optimistic,
        J: !1,
        w: performance.now() + deadline,
        resolve,
        reject
      };
      deadline < 2 ** 31 && (call.b = setTimeout(() => this.Gs(), deadline)), this.re || (this.it = 0, 
      this.nt = void 0), this.d.push(call), call.pe || this.Qs(1), optimistic && this.Xs(call), 
      call.J || this.fe();
    }, e => this._.k(e));
  }
  Qs(change) {
    this.Vt += change, this._.Lr?.();
  }
  i(tx, call) {
    this.C = tx;
    const run = part => tx.Vs(() => {
      const result = part(tx);
      if (call.fi?.some(later => mustPrecede(tx, later))) throw new ConclaveError("conflict", changedByOthers, "safe");
      return result;
    });
    try {
      return run(() => {
        for (const {Me: loss} of call.R ?? []) if (loss) throw loss;
        call.rs?.(tx);
      }), {
        P: run(call.Vs)
      };
    } catch (e) {
      return {
        se: [ e ]
      };
    } finally {
      this.C = void 0;
    }
  }
  tt(tx, call, {se: thrown}) {
    if (call.se = thrown, !thrown) return;
    const [e] = thrown;
    call.optimistic = !1, (!tx.Ce || e instanceof ConclaveError && "bad_request" === e.code) && this.U([ call ], e);
  }
  Xs(call) {
    this.tt(this.p, call, this.i(this.p, call)), call.se || this._.E(this.p.I);
  }
  Ys() {
    const before2 = this.p;
    const tx = new Transaction(this.c);
    for (const call of this.a) call.optimistic && this.i(tx, call);
    for (const call of this.d) call.optimistic && this.tt(tx, call, this.i(tx, call));
    this.p = tx, this._.E(/* @__PURE__ */ new Set([ ...before2.keys.keys(), ...tx.keys.keys() ]));
  }
  fe() {
    const isReady = this._.Zs();
    if (isReady || (this.nt = void 0), isReady && this.d.length) return this.Re ? queueMicrotask(() => this.rt(this.Re)) : void (this.ue || this._e || (this.ue = !0, 
    queueMicrotask(() => {
      const isWary = call => call?.Kr || this.q.st && this.Se(call);
      for (;this.Ee.length < 32 && isWary(this.d[0]); ) this.en(!0);
      this.Ee.length || this.en();
    })));
  }
  Se(call) {
    const tx = new Transaction(this.c);
    return !(!call || this.i(tx, call).se) && [ ...tx.keys.values() ].some(k => k.Se);
  }
  rt(on) {
    for (this.Re = on; on && this._.Zs() && this.d.length; ) this.en();
    this.zt(), this.fe();
  }
  async en(expectsRefusal) {
    const {Ee: flights, q: pace} = this;
    const flight = pack(this.d.slice(0, expectsRefusal ? 1 : pace.st), {
      c: !expectsRefusal && flights[flights.length - 1]?.B.Er() || this.c,
      Mr: !flights.length,
      $r: pace.N > 0,
      Ne: this.Re ? void 0 : this._.Ne?.(),
      i: (tx, call) => this.i(tx, call),
      tt: (tx, call, run) => this.tt(tx, call, run),
      zs: () => this.zs(),
      Ar: () => {
        this.it++;
      }
    });
    this.ue = !0, this.nt ?? (this.nt = performance.now()), flights.push(flight), this.d = without(this.d, flight.y);
    try {
      const response = flight.y[0]?.is?.() ?? this.send(flight);
      response && await response;
    } catch (e) {
      flight.error = e;
    }
    flight.tn = !0, flights.every(f => f.tn) && this.Wr();
  }
  zs() {
    const {it: splits, d: unsent} = this;
    const hasTime = call => call.w > performance.now() + 5e3;
    const isEndless = !unsent[0].b && !this.Re;
    return splits < 10 || isEndless && splits < 200 && (() => [ this, ...this.di ].every(writer => writer.d.every(hasTime)))();
  }
  send(flight) {
    const {y: calls, B: tx, Ft: uses, results} = flight;
    const body = tx.je();
    const guards = calls[0]?.R;
    const hasRead = body.if;
    if (flight.ci = body.then, calls.every(c => c.J) || !(body.then.length || hasRead || guards)) return;
    guards && (body.if = [ ...guards.map(({at, fence}) => ({
      ...at,
      fence
    })), ...hasRead ?? [] ]);
    const writesTooMuch = body.then.length > 128;
    if (writesTooMuch || (body.if ?? []).length > 128) throw badRequest(`a transaction can ${writesTooMuch ? "write" : "read"} at most 128 keys`);
    return this._.send({
      do: "txn",
      ...body
    }).then(answer => {
      if (!1 === answer.applied) throw guards && !hasRead ? new ConclaveError("stale_fence", "the servers have refused the fence of the lock") : new ConclaveError("conflict", changedByOthers);
      for (const [i, c] of calls.entries()) {
        const result = c.me && answer.results[body.then.indexOf(uses[i][1])];
        result && !isRounded(result, "value", unsafe) && (results[i] = result.value);
      }
      tx.Ds && !calls[0].se && this._.k(badRequest("a write was applied, but has read too many keys to check all: use tx.entries"));
    });
  }
  Wr() {
    const flights = this.Ee.splice(0);
    const time = performance.now();
    const isContended = flights.some(f => f.error && isOutdated(f.error));
    isContended && (this.Us += time - (this.nt ?? time)), this.nt = isContended ? time : void 0;
    for (const {y: calls, results} of flights.filter(f => !f.error)) {
      this.q = {
        N: 0
      };
      for (const [i, c] of calls.entries()) this.W(c, () => c.resolve(results[i]));
    }
    const maybeApplied = [];
    for (const flight of flights.reverse()) {
      const {error} = flight;
      error && this.Fe(flight, error, maybeApplied), error && "unknown" !== error.retry && "unknown_outcome" !== error.code || maybeApplied.push(flight);
    }
    this.ue = !1;
    const wentAsShown = flights.every(f => !f.error && f.y.every(c => c.optimistic));
    this._.tn(wentAsShown && this.d.length > 1e3), this.d.some(c => c.pi) && this.Gs(), 
    this.fe(), this.zt();
  }
  Fe(flight, e, later) {
    if (later.length && "safe" === e.retry) return this.U(flight.y, e);
    const verdict = judge({
      ...flight,
      Js: this.Js
    }, e, this.q, this.Us);
    const {Nt: repeated, cause} = verdict;
    this.q = verdict.q, this.d = [ ...repeated, ...this.d ];
    for (const c of repeated) c.fi = later.concat(c.fi ?? []);
    for (const [calls, error] of verdict.M) this.U(calls, error);
    flight.mi && this.U(repeated, flight.mi);
    for (const c of verdict.hi ?? []) c._r = !0;
    for (const c of verdict.qr ?? []) c.Kr = !0;
    if ("conflict" === cause) for (const c of repeated) isBlind(c) || c.et++;
    if (cause && "retry" !== cause) for (const c of this.d) c.pi = !0;
    "neighbour" === cause ? this.it = Math.max(this.it, 10) : cause && this.Ir("safe" === e.retry ? Number(e.details.retry_after_ms ?? 50) : 0);
  }
  Ir(wait) {
    const {N: retries} = this.q;
    !wait && retries <= 3 || (clearTimeout(this._e), this._e = setTimeout(() => {
      this._e = void 0, this.fe();
    }, wait + Math.random() * Math.min(1e3, 5 * 2 ** retries)));
  }
  W(call, how) {
    call.J || (call.J = !0, clearTimeout(call.b), call.pe || this.Qs(-1), call.se ? call.reject(call.se[0]) : how());
  }
  U(calls, e) {
    for (const c of calls) c.rs && "forbidden" === e?.code && (c.se = void 0), this.W(c, () => c.reject(e));
    this.d = this.d.filter(c => !c.J), this.zt();
  }
  Gs() {
    const due = c => performance.now() + 5 >= c.w;
    const isHealthy = this._.Zs();
    const advise2 = e => this._.Fr?.(e) ?? e;
    this.U(this.a.filter(due).filter(c => {
      const left = c.w + 2e3 - performance.now();
      return !(!c.J && c.pi && isHealthy && !(left <= 5) && (clearTimeout(c.b), c.b = setTimeout(() => this.Gs(), left), 
      1));
    }), advise2(new ConclaveError("unknown_outcome", "no server has responded in time; the write may be applied", "unknown")));
    const waiting = this.d.filter(due);
    waiting.length && (this.U(waiting.filter(c => c.et > (isHealthy ? 0 : 3)), contentionError()), 
    this.U(waiting, advise2(notApplied())), this.Ys());
  }
  f(e, matches2) {
    for (const flight of this.Ee) flight.mi = e;
    this.sn(e, matches2);
  }
  sn(e, matches2 = () => !0) {
    this.U(this.d.filter(matches2), e), this.Ys();
  }
  end(e) {
    this.T = e, clearTimeout(this._e), this._e = void 0, this.U(this.a, "session_ended" === e.code ? e : mayBeApplied(e)), 
    this.sn(e);
  }
  Dr() {
    return new Promise(done => {
      this.li.push(done), this.zt();
    });
  }
  zt() {
    !this.Re && this.ue || this.d.length || this.li.splice(0).forEach(done => done());
  }
};

var Core = class extends Emitter {
  constructor(options, watch, defaultAt, defaultDeadline) {
    super(), this.watch = watch, this.Wt = defaultAt, this.defaultDeadline = defaultDeadline, 
    this.s = new Replica, this.ne = /* @__PURE__ */ new Map, this.rn = new WeakCache, 
    this.versions = /* @__PURE__ */ new Map, this.yi = new WeakCache, this.gi = /* @__PURE__ */ new WeakSet, 
    this.vi = /* @__PURE__ */ new Set, this.Jt = /* @__PURE__ */ new Set, this.Ut = !1, 
    this.node = "", this.z = [], this.Nr = /* @__PURE__ */ new Set, this.Ht = 0, this.p = /* @__PURE__ */ new Map, 
    this.ot = /* @__PURE__ */ new Map, this.wi = 0, this.ht = [], this.Gt = !1, this.ie = !1, 
    this.ct = {}, this.n = new Writer(this, {
      Ne: () => this.t.O.Ne(),
      send: async body => {
        try {
          const sentAt = now();
          const {session} = this.s;
          const conditions = body.if ?? [];
          session && !this.self && (conditions.length < 128 ? body.if = [ ...conditions, {
            session
          } ] : this.z.includes("write_session") && (body.session = session));
          const ok = await this.t.request(body);
          return this.g.jt(sentAt), ok;
        } catch (e) {
          const lists = body.if?.some(condition => "prefix" in condition);
          if (/\.(initial|path|min|max|max_length)$/.test(e.details?.field)) throw this.Qt(e, "bounds");
          throw lists ? this.Qt(e, "prefix_conditions") : e;
        } finally {
          this.ie || await new Promise(done => {
            const stop = this.o("complete", () => done(stop()));
          });
        }
      },
      Zs: () => "connected" === this.t?.status && this.ie && !this.on,
      Fr: e => advise(e, this.t.options),
      k: e => this.k(e),
      Lr: () => queueMicrotask(() => {
        this.Ut !== this.n.Vt > 0 && (this.Ut = !this.Ut, this.h("saving", this.Ut));
      }),
      E: places => this.update(() => {
        for (const p of places) this.Xs(p);
      }),
      tn: keepsShown => this.update(() => {
        this.Gt = !1;
        const ignoresOwn = keepsShown && !!this.self && !this.watch.hn;
        this.ki(!ignoresOwn, ignoresOwn);
      })
    }), this.t = new Connection(options, this), this.g = new Lease(this.t, () => this.h("lease"), () => "detached" === this.s.peers.get(this.self)?.state);
  }
  D(at) {
    return this.s.entries.get(placeId(at));
  }
  It({store: store2, key}) {
    return [ ...this.s.entries.values() ].filter(e => e.store === store2 && e.key.startsWith(key));
  }
  value(place) {
    return this.p.has(place) ? this.p.get(place) : this.s.entries.get(place)?.value;
  }
  Oi(peer) {
    const self = this.s.peers.get(this.self);
    return peer?.peer !== this.self && !("detached" === peer?.state && isSamePerson(self, peer));
  }
  Xs(place) {
    this.cn(place);
    const written = this.n.Hs(place);
    written ? this.p.set(place, written.P()) : this.p.delete(place);
  }
  cn(place) {
    this.ot.has(place) || this.ot.set(place, [ this.value(place), this.s.entries.get(place) ]), 
    this.xi(place);
  }
  xi(place) {
    const store2 = storeOf(place);
    this.versions.set(store2, (this.versions.get(store2) ?? 0) + 1);
    for (const length of this.vi) this.gi.delete(this.yi.get(place.slice(0, length)));
  }
  update(change) {
    this.wi++;
    try {
      change();
    } finally {
      --this.wi || this.Vr();
    }
  }
  Vr() {
    const changed = [];
    const rewritten = /* @__PURE__ */ new Set;
    for (const [place, [old, entry]] of this.ot) {
      const fresh = this.value(place);
      const value = reuse(old, fresh);
      value !== fresh && (this.p.has(place) ? this.p.set(place, value) : this.s.entries.get(place).value = value), 
      freeze(value), value !== old ? changed.push(place) : entry?.rev !== this.s.entries.get(place)?.rev && rewritten.add(storeOf(place)), 
      this.xi(place);
    }
    const touched = [ ...this.ot.keys() ];
    this.ot.clear();
    const stores = new Set(changed.map(storeOf));
    for (const p of touched) this.rn.get(p)?.Xt();
    for (const p of changed) this.h(`key ${p}`);
    for (const p of touched) this.h(`entry ${p}`);
    for (const s of stores) this.h(`store ${s}`);
    for (const s of rewritten) stores.has(s) || this.h(`metadata ${s}`);
  }
  Si(what) {
    if ("connected" !== this.t.status) return Promise.resolve();
    let stop;
    const disconnected = new Promise(done => stop = this.o("status", done));
    return Promise.race([ what, disconnected ]).then(stop);
  }
  Qt(e, feature) {
    return "bad_request" !== e.code || this.z.includes(feature) ? e : this.Yt(feature);
  }
  Yt(feature) {
    return badRequest(`node ${this.node} is too old for ${feature}; upgrade the cluster`);
  }
  k(e) {
    this.we.has("error") ? this.h("error", e) : console.error(e);
  }
  rev() {
    return !this.ie || this.self && !this.t.resume?.peer ? void 0 : this.an;
  }
  hr(ok, anew) {
    const before2 = this.self;
    this.self = ok.peer, this.node = ok.node, this.z = ok.features ?? [], this.bi = ok.ignored?.includes("kept_last") ? void 0 : this.watch.$e.messages, 
    this.Ht++, ok.options?.includes("peer_count") || (this.peerCount = void 0), ok.peer && ok.ignored?.includes("keep") && this.k(this.Yt("kept_messages")), 
    ok.peer && ok.ignored?.some(member => /^(lasting|grace_ms|linger_ms)$/.test(member)) && this.k(this.Yt("lasting, grace and linger")), 
    anew && before2 && (this.ct.newPeer = !0, this.Br(before2), this.h("locks lost")), 
    !before2 && ok.peer || !this.ct.newSession || this.n.f(sessionEnded, c => c.ai), 
    ok.stream_resumed || (this.ie = !1, this.ht.push({
      reset: "reconnected"
    })), this.Gt = this.n.ui, this.g.ds(this.t.Je, ok.grace_ms), this.Pi(ok.rights);
  }
  Br(before2) {
    const {peers} = this.s;
    const old = peers.get(before2);
    old && this.self && (this.nn = before2, peers.delete(before2), peers.set(this.self, {
      ...old,
      peer: this.self,
      state: "attached"
    }), this.h("peers"));
  }
  Pi(rights) {
    this.rights = rights, this.h("rights");
  }
  xs() {
    this.g.xs();
  }
  cr(e) {
    this.ct.newSession = !0, this.g.end(), this.n.f(e), this.ie = !1, this.ht = [], 
    this.Gt = !1;
  }
  ar(e) {
    this.n.f(e);
  }
  Ci() {
    if (this.self) return;
    const {session} = this.s;
    const before2 = this.t.resume?.session;
    this.t.resume = session ? {
      session
    } : void 0, before2 && before2 !== session && this.n.f(sessionEnded);
  }
  status(status, error) {
    "closed" !== status && this.t.resume?.peer ? "reconnecting" === status && this.g.us() : this.g.end("closed" === status), 
    "closed" === status && this.n.end(error ?? roomLeft);
    const detail = this.ct;
    "connecting" !== status && (this.ct = {}), this.h("status", status, {
      ...detail,
      ...error && {
        error
      }
    }), this.n.fe();
  }
  ir(frame) {
    if (frame.rights) return this.Pi(frame.rights);
    if (frame.tally) return this.h("tally", frame);
    if (void 0 !== frame.peer_count) return null === frame.peer_count && null !== this.peerCount && this.k(new ConclaveError("forbidden", "peerCount needs the right peers")), 
    this.peerCount = frame.peer_count, this.h("peers");
    for (const e of frame.events ?? []) "lock" === e.type && this.h("lock received", e);
    this.ht.push(frame), frame.reset && (this.ie = !1), "number" != typeof frame.rev || frame.more || (this.an = frame.rev, 
    frame.snapshot && (this.ie = !0)), this.update(() => this.ki()), frame.snapshot && this.ie && (this.h("complete"), 
    this.n.fe());
  }
  zr(frame) {
    return !!this.n.ui && (this.Gt || this.watch.hn || !!frame.events?.some(e => ("put" === e.type || "delete" === e.type) && e.by?.peer === this.self));
  }
  ki(below, ignoresOwn) {
    let frame;
    for (;(frame = this.ht[0]) && !this.zr(frame); ) this.ht.shift(), below = this.Ts(frame, ignoresOwn) || below;
    below && this.n.Ys();
  }
  Ts(frame, ignoresOwn) {
    if (frame.reset) this.snapshot = void 0; else {
      if (frame.snapshot) {
        const next = this.snapshot ?? (this.snapshot = new Replica);
        if (next.add(frame.snapshot), frame.more) return !1;
        this.snapshot = void 0;
        for (const at of [ ...this.s.entries.keys(), ...next.entries.keys() ]) this.cn(at);
        const own = this.s.peers.get(this.self);
        return own && !next.peers.has(own.peer) && next.peers.set(own.peer, own), this.s = next, 
        this.nn = void 0, next.yr(this.bi), this.Ht++, this.Ci(), this.h("replaced", frame.rev), 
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
        before2 = this.s.entries.get(at), this.cn(at), below || (below = !(!this.n.Hs(at) || ignoresOwn && e.by?.peer === this.self));
      }
      return "peer" === e.type && this.Ht++, "peer" === e.type && (e.peer.peer === this.nn || "left" === e.state && e.peer.peer === this.self) || this.s.Ts(e), 
      before2;
    });
    for (const [i, e] of events.entries()) "message" !== e.type || e.id && !e.echo && this.self && e.from.peer === this.self || this.message(e), 
    "topic" in e && e.id && this.h(`kept ${e.topic}`), "session" === e.type && (this.Ci(), 
    this.h("session")), "peer" === e.type && this.h("peers", e.state), "lock" === e.type && this.h("locks", e), 
    "message_deleted" !== e.type && this.h("event", e, entriesBefore[i]);
    return below;
  }
  message(m) {
    const peer = m.from.peer && this.s.peers.get(m.from.peer);
    const from = {
      ...m.from,
      ...peer && {
        name: peer.name,
        data: peer.data
      }
    };
    const early = this.Jt;
    if (early && !m.id && !this.we.has(`message ${m.topic}`)) {
      const [oldest] = early.add([ m.topic, m.data, from ]);
      early.size > 1e3 && early.delete(oldest);
    }
    this.h(`message ${m.topic}`, m.data, from);
  }
};

var storeOf = place => place.slice(0, place.indexOf("\0"));

var notInRoom = "this peer is not in the room any more";

var unconfirmed = "the connection was lost for too long";

var gone = "the servers no longer have this grant of the lock";

var endsGrant = e => "acquired" !== e.state && "queue" !== e.state;

var Locks = class {
  constructor(core) {
    this.e = core, this.Ae = /* @__PURE__ */ new Map, this.qe = /* @__PURE__ */ new Map, 
    this.ji = 0, this.ln = 0, core.o("locks lost", () => this.Ti(notInRoom)), core.o("freeze", () => {
      this.Ae.size && (this.ln++, core.t.O.Qi(), core.t.be());
    }), core.o("lease", () => {
      const {status} = core.t;
      core.g.He && this.Ti("closed" === status || core.n.T ? notInRoom : unconfirmed);
    }), core.o("lock received", e => {
      const held = this.qe.get(placeId(e));
      endsGrant(e) && held?.fence === e.fence && held.dn(`the lock was ${e.state}`);
    }), core.o("replaced", rev => {
      this.ji = rev;
      for (const [place, held] of this.qe) this.Ei(place, held) && held.dn(gone);
      for (const place of core.s.locks.keys()) this.un(place);
    }), core.o("locks", e => e && this.un(placeId(e)));
  }
  Ri(place, fence) {
    return !!this.e.s.locks.get(place)?.holders.some(h => h.fence === fence);
  }
  Ei(place, grant) {
    return grant.Jr && grant.fence <= this.ji && !this.Ri(place, grant.fence);
  }
  Ti(why) {
    for (const h of this.qe.values()) h.dn(why);
  }
  un(place) {
    const {s: replica, self} = this.e;
    const stray = !this.Ae.has(place) && replica.locks.get(place)?.holders.find(h => h.owner === self);
    stray && this._i(place, this.release(place, stray.fence));
  }
  async _i(place, turn) {
    this.Ae.set(place, turn), await turn, this.Ae.get(place) === turn && this.Ae.delete(place);
  }
  release(place, fence, wasLost) {
    const [store2, key] = place.split("\0");
    const {n: writer} = this.e;
    return writer.call(tx => tx.add({
      do: "release",
      store: store2,
      key,
      fence
    }), {
      deadline: 1 / 0
    }, {
      pe: !0
    }).catch(e => {
      ("not_holder" === e.code || writer.T && e !== roomLeft) && wasLost?.();
    });
  }
  async Mi(at, work, {wait = 1 / 0, signal}, lends) {
    const place = placeId(at);
    const begun = now();
    const before2 = this.Ae.get(place);
    let release;
    const turn = new Promise(done => release = done);
    const turnOver = this._i(place, (before2 ?? Promise.resolve()).then(() => turn));
    const stop = new AbortController;
    const abort = () => stop.abort();
    const abortIn = ms => wait < 864e5 ? setTimeout(abort, ms) : void 0;
    signal?.addEventListener("abort", abort);
    let timer = abortIn(wait);
    const aborted = new Promise(done => stop.signal.addEventListener("abort", () => done()));
    const {t: connection, n: writer} = this.e;
    let grant;
    let endedFence = 0;
    const stopListening = this.e.o("lock received", e => {
      endsGrant(e) && placeId(e) === place && (endedFence = Math.max(endedFence, e.fence));
    });
    try {
      if (before2 && !signal?.aborted) {
        let queued = wait >= 864e5 && !signal && "closed" !== connection.status;
        queued && connection.De(() => queued && this.Ur(at), 5e3), await Promise.race([ before2, aborted ]), 
        queued = !1;
      }
      if (clearTimeout(timer), writer.re && !signal?.aborted) {
        const written = writer.call(() => {}, {
          deadline: wait + 1e3
        }, {
          pe: !0
        });
        await Promise.race([ written.catch(() => {}), aborted ]);
      }
      const left = () => Math.min(864e5, Math.max(0, Math.round(wait - now() + begun)));
      let replica;
      for (timer = abortIn(left() + 2e3); !grant || endedFence >= grant.fence || replica !== this.e.s && this.Ei(place, grant); ) {
        if (signal?.aborted || stop.signal.aborted) throw timeout;
        endedFence = 0, replica = this.e.s;
        const askedAt = now();
        const {ln: freezes} = this;
        grant = await this.acquire(at, left(), stop.signal).catch(e => {
          if ("not_holder" === e.code) return;
          const wasCutShort = freezes < this.ln || now() - askedAt > 8634e4;
          if ("lock_timeout" !== e.code || !wasCutShort || !left()) throw e;
        });
      }
    } catch (e) {
      throw release(), turnOver.then(() => this.un(place)), e;
    } finally {
      clearTimeout(timer), stopListening(), signal?.removeEventListener("abort", abort);
    }
    return this.Ct(at, grant, stop, work, release, lends);
  }
  Ur(at) {
    this.qe.has(placeId(at)) && console.warn(`conclave: this room waits for its own lock ${JSON.stringify(at.key)}; locks are not reentrant`);
  }
  async acquire(at, wait_ms, signal) {
    const {t: connection, g: lease} = this.e;
    const options = {
      En: !0,
      Le: {
        signal,
        error: timeout
      }
    };
    let sentAt = now();
    let visible = !0;
    let probes;
    let aliveAt = sentAt;
    const {Je: helloSentAt} = connection;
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
    const waiting = () => probes ?? (probes = setInterval(probe2, .75 * lease.Cs));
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
    let unsure = !!probes && (helloSentAt !== connection.Je || now() - sentAt > lease.Cs) || !this.Ri(placeId(at), fence);
    for (;unsure || !lease.fr(sentAt); ) {
      if (signal.aborted) throw timeout;
      if (sentAt = now(), !await lease.We({
        do: "validate",
        ...at,
        fence
      }, options, () => visible = !1)) return;
      unsure = !1;
    }
    return lease.jt(sentAt), {
      fence,
      Jr: visible
    };
  }
  async Ct(at, grant, stop, work, endTurn, lends) {
    const {e: core} = this;
    const {fence} = grant;
    const place = placeId(at);
    const guard = {
      at,
      fence
    };
    let released;
    const release = () => (this.qe.delete(place), core.g.f(place), released ?? (released = this.release(place, fence, () => guard.Me ?? (guard.Me = new ConclaveError("stale_fence", gone)))));
    const lose = why => {
      if (released) return;
      const reason = new ConclaveError("stale_fence", why);
      guard.Me = reason, "reason" in stop.signal || Object.assign(stop.signal, {
        reason
      }), stop.abort(reason), release();
    };
    let result;
    this.qe.set(place, {
      ...grant,
      dn: lose
    }), lends && core.ne.set(place, fence), core.g.Ct(place, {
      Q: {
        do: "validate",
        ...at,
        fence
      },
      mr: () => lose(gone)
    }), core.g.He && lose(unconfirmed);
    try {
      if (stop.signal.aborted) throw stop.signal.reason;
      result = await work({
        fence,
        signal: stop.signal
      }, guard), !lends && core.g.He && lose(unconfirmed);
    } catch (e) {
      throw !lends && guard.Me || e;
    } finally {
      guard.Hr = !0, core.ne.delete(place), await core.Si(release().then(endTurn));
    }
    if (!lends && guard.Me) throw guard.Me;
    return result;
  }
};

var timeout = new ConclaveError("lock_timeout", "the wait for the lock is over");

var item = room => `conclave ${room}`;

var before = /* @__PURE__ */ new Map;

var Presence = class {
  constructor(core) {
    this.e = core, this.values = /* @__PURE__ */ new Map, this.S = -1 / 0, this.lt = [], 
    this.Zt = !1, core.o("message ~presence", (data, {peer}) => {
      peer && core.s.peers.has(peer) && (this.values.set(peer, reuse(this.values.get(peer), data)), 
      this.E());
    }), core.o("peers", () => {
      for (const peer of this.values.keys()) core.s.peers.has(peer) || this.values.delete(peer);
      const {list} = this;
      const shown = this.p();
      (list ? list.size !== shown.size || [ ...shown.keys() ].some(p => !list.has(p)) : shown.size) && this.E();
    }), core.o("status", status => "connected" === status ? this.send("all") : "closed" === status && this.Le()), 
    core.o("snapshot", () => this.retry()), core.o("event", e => {
      "peer" === e.type && (e.peer.peer === core.self ? this.retry() : /^(joined|attached)$/.test(e.state) && !core.z.includes("presence") && core.s.peers.size <= 100 && this.send([ e.peer.peer ]));
    });
  }
  get others() {
    return this.list ?? (this.list = this.p());
  }
  p() {
    return new Map([ ...this.values ].filter(([peer]) => this.e.Oi(this.e.s.peers.get(peer))));
  }
  E() {
    this.list = void 0, this.e.h("presence");
  }
  set(value) {
    const own = copy(value, "presence");
    equal(own, this.A) || (this.A = own, this.send("all"));
  }
  retry() {
    this.Zt && this.send("all");
  }
  send(to, pause = this.S + 50 - now()) {
    void 0 !== this.A && "connected" === this.e.t.status && (this.lt = "all" === to || "all" === this.lt ? "all" : [ ...this.lt, ...to ], 
    this.b ?? (this.b = setTimeout(() => this.Ie(), Math.max(0, pause))));
  }
  Ie() {
    const {lt: audience, e: core} = this;
    this.Le(), this.S = now();
    const to = "all" === audience ? void 0 : {
      peers: audience
    };
    const body = {
      do: "send",
      topic: "~presence",
      data: this.A,
      to,
      ephemeral: !0
    };
    core.t.request(body, {
      once: !0
    }).then(() => this.Zt = !1, e => {
      if ("safe" === e.retry) return this.send(audience, Number(e.details.retry_after_ms ?? 500));
      "connected" === core.t.status && ("forbidden" === e.code && this.Zt || core.k(e), 
      this.Zt || (this.Zt = "forbidden" === e.code));
    });
  }
  Le() {
    clearTimeout(this.b), this.b = void 0, this.lt = [];
  }
};

var free = {
  mine: !1,
  holder: void 0
};

var isUnreadable = e => isHiddenConflict(e) || "forbidden" === e.code && "read" === e.details.action;

var Claim = class {
  constructor(core, at, attempt) {
    this.e = core, this.at = at, this.i = attempt, this.fn = free, this.Ai = !1, this.Xt = () => {
      const {e: core, at} = this;
      this.count();
      const name = `claim ${placeId(at)}`;
      core.self && core.D(at)?.bound_to === core.self ? core.g.Ct(name, {
        Q: {
          do: "locks",
          ...at
        },
        Ge: () => this.Ge,
        eo: this
      }) : core.g.f(name);
    }, this.getState = () => {
      const holder = this.qi(this.e.D(this.at));
      const mine = !!holder?.peer && holder.peer === this.e.self;
      const now2 = mine && (this.e.g.He || this.Ge <= 0) ? free : {
        mine,
        holder
      };
      return equal(now2, this.fn) || (this.fn = now2), this.fn;
    }, this.take = (value, options) => this.i(async () => {
      const own = void 0 === value || "function" == typeof value?.preventDefault ? void 0 : copy(value, this.at.key);
      refuseWhile(options);
      const ttl = options?.ttl;
      if (void 0 !== ttl && !(Number.isInteger(ttl) && ttl > 0)) throw badRequest("ttl must be a positive whole number of milliseconds");
      warnOfShortTtl(ttl);
      const taken = await this.K((key, sending) => {
        const {self} = this;
        if (!self) throw badRequest("an observer cannot take a claim");
        const mine = key.Is(self.peer);
        const holder = this.qi(key.entry);
        return !key.exists || mine || isSamePerson(this.self, holder) ? (void 0 !== own ? sending(this.bind(key, own, ttl)) : (!mine || ttl || this.a || this.mn) && sending(this.bind(key, key.exists ? key.P() : self.user ?? !0, ttl)), 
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
    }), this.release = () => this.i(() => this.K((key, sending) => {
      key.Is(this.e.self) && (key.delete(), sending(0));
    }).catch(e => {
      if (!isUnreadable(e)) throw e;
    })), this.subscribe = listener => {
      let told;
      const tell = () => {
        stops.length && (this.Xr(), told !== this.getState() && (told = this.getState(), 
        listener(told)));
      };
      const stops = [ `entry ${placeId(this.at)}`, "peers", "status", "lease" ].map(topic => this.e.o(topic, tell));
      return queueMicrotask(tell), () => {
        for (const stop of stops.splice(0)) stop();
      };
    }, queueMicrotask(this.Xt);
  }
  get Ge() {
    const {a: sent} = this;
    const unanswered = sent ? sent.S + .999 * (sent.es - sent.S) - now() : 1 / 0;
    return Math.min(this.pn, unanswered);
  }
  get pn() {
    const expiry = this.e.D(this.at)?.expires_at;
    if (!expiry) return 1 / 0;
    const {ge: ahead, G: roundTrip} = this.e.t;
    const counted = this.dt?.Ze === expiry ? this.dt.w : 1 / 0;
    return Math.min(counted, Date.parse(expiry) - ahead - roundTrip / 2) - now();
  }
  count() {
    const {e: core, a: sent} = this;
    const {at, by, rev, expires_at: expiry} = core.D(this.at) ?? {};
    sent && sent.Gr !== rev && (this.a = void 0, expiry && expiry !== this.dt?.Ze && by?.peer === core.self && (this.dt = {
      Ze: expiry,
      w: sent.S + .999 * (Date.parse(expiry) - Date.parse(at)),
      es: sent.es
    }));
  }
  get mn() {
    return this.pn < this.e.t.G + 250;
  }
  get Qr() {
    const {dt: counted} = this;
    return counted && counted.Ze === this.e.D(this.at)?.expires_at ? counted.es - now() : this.pn;
  }
  bind(key, value, ttl = 1 / 0) {
    const kept = key.Or ?? (key.exists && !this.mn ? this.Qr : 1 / 0);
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
  Xr() {
    if (this.Ai || !this.self) return;
    this.Ai = !0;
    const {mine, holder} = this;
    !mine && "detached" === holder?.state && isSamePerson(this.self, holder) && this.K(key => key.Is(holder.peer, this.e.self) && !this.mn && this.bind(key, key.P()));
  }
  K(run) {
    const {e: core, at} = this;
    const fence = core.ne.get(placeId(at));
    let sent;
    const attempt = key => run(key, ttl => {
      key.entry === core.D(at) && (this.a = sent = {
        Gr: key.entry?.rev,
        S: now(),
        es: now() + ttl
      }, queueMicrotask(this.Xt));
    });
    return this.i(() => core.n.call(tx => attempt(tx.key(at, fence)), {
      optimistic: !1
    }).catch(e => {
      throw this.a === sent && "unknown" !== e.retry && "unknown_outcome" !== e.code && (this.a = void 0, 
      this.Xt(), core.h("lease")), e;
    }));
  }
  get self() {
    return this.e.s.peers.get(this.e.self ?? "");
  }
  qi(entry) {
    if (!entry?.bound_to) return entry && {};
    const {kind: kind2, ...author} = entry.by;
    const peer = entry.bound_to;
    return this.e.s.peers.get(peer) ?? (author.peer === peer ? author : {
      peer
    });
  }
};

var matches = (patterns, name) => patterns?.some(p => p.endsWith("*") ? name.startsWith(p.slice(0, -1)) : p === name);

var Watch = class {
  constructor(options = {}) {
    this.$e = copy(options, "watch");
    const {keys, stores, topics, messages, peers, locks, interval: interval2, ...unknown} = this.$e;
    if (![ keys ?? [], topics ?? [], ...Object.values(stores ?? {}) ].every(Array.isArray) || "count" !== (peers ?? "count") || "own" !== (locks ?? "own") || Object.keys(unknown).length) throw badRequest("watch: expected { keys: [], stores: {}, topics: [], peers: 'count', locks: 'own', interval, messages }");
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
    }), this.yn = patterns, this.hn = !!interval2, this.hello = {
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
    return !this.yn || !!matches(this.yn[at.store], at.key);
  }
  gn(at) {
    if (this.has(at)) return at;
    const option = "default" === at.store ? "keys" : `stores.${at.store}`;
    throw badRequest(`${JSON.stringify(at.key)} is not watched: add it to watch.${option}, or fetch a key with read`);
  }
  ts(topic) {
    if (!matches(this.$e.topics ?? [ "*" ], topic)) throw badRequest(`${JSON.stringify(topic)} is not watched: add it to watch.topics`);
  }
  Li() {
    if (this.$e.peers) throw badRequest("the other peers are not watched: remove watch.peers, or use peerCount");
  }
  Yr() {
    this.Li(), this.ts("~presence");
  }
};

var DELETE = Symbol.for("conclave.delete");

var Store = class _Store {
  constructor(core, locks, storeName, defaults, guards) {
    this.e = core, this.locks = locks, this.m = storeName, this.defaults = defaults, 
    this.R = guards;
  }
  at(key) {
    return this.e.watch.gn(placeOf(this.m, key));
  }
  get(key) {
    const {C: running} = this.e.n;
    const value = running ? running.Ns(this.at(key)) : this.e.value(placeId(this.at(key)));
    return void 0 === value && warnIfHidden(this.e, this.m, key), void 0 === value ? this.defaults?.[key] : value;
  }
  can(action, name) {
    return can(this.e, this.m, action, name);
  }
  onRights(listener) {
    const stops = [ .../* @__PURE__ */ new Set([ "rights", "store default", `store ${this.m}` ]) ].map(e => this.e.o(e, listener));
    return () => stops.forEach(stop => stop());
  }
  read(key) {
    return this.i(async () => {
      const at = placeOf(this.m, key);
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
    const {C: running} = this.e.n;
    const version = this.e.versions.get(this.m) ?? 0;
    if (!running && this.state?.version === version) return this.state.value;
    const state = {
      ...this.defaults
    };
    const items = this.list("");
    if (running) {
      for (const key of [ ...Object.keys(state), ...items.map(i => i.key) ]) this.Wi(state, key, key);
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
    if (this.e.n.C) return this.list(prefix).map(item2 => this.Wi(item2, "value", item2.key));
    const {yi: lists, gi: freshLists, vi: prefixLengths} = this.e;
    const start = placeId({
      store: this.m,
      key: prefix
    });
    const old = lists.get(start);
    if (this.Ki = !0, freshLists.has(old)) return old;
    const before2 = new Map(old?.map(i => [ i.key, i ]));
    const items = this.list(prefix).map(item2 => {
      const i = before2.get(item2.key);
      return i && i.value === item2.value && equal(i, item2) ? i : item2;
    });
    items.length || warnIfHidden(this.e, this.m, prefix, !0);
    const list = old && items.length === old.length && items.every((item2, i) => item2 === old[i]) ? old : lists.set(start, items);
    return freshLists.add(list), prefixLengths.add(start.length), list;
  }
  list(prefix, withOwnWrites = !1) {
    const {e: core, m: store2} = this;
    core.watch.gn({
      store: store2,
      key: `${prefix}*`
    });
    const {entries, zn: byAge} = core.s;
    const {C: running} = core.n;
    const start = placeId({
      store: store2,
      key: prefix
    });
    const places = [ ...entries.keys(), ...running?.keys.keys() ?? [], ...core.p.keys() ];
    return [ ...new Set(places.filter(place => place.startsWith(start))) ].sort(byAge).map(place => {
      const key = place.slice(store2.length + 1);
      const entry = entries.get(place);
      const {by, at} = entry ?? {
        by: {
          kind: "peer",
          peer: core.self
        }
      };
      const draft = running ? running.keys.get(place) : core.n.Hs(place);
      const expires_at = draft ? draft.Ze(now() + core.t.ge) : entry?.expires_at;
      const pending = withOwnWrites ? running?.ni({
        store: store2,
        key
      }) : running?.Kt({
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
  Wi(holder, field, key) {
    const {n: writer} = this.e;
    const tx = writer.C;
    const at = {
      store: this.m,
      key
    };
    const value = tx.Kt(at);
    return Object.defineProperty(holder, field, {
      get: () => (writer.C === tx && tx.Ns(at), void 0 === value ? this.defaults?.[key] : freeze(value)),
      enumerable: !0,
      configurable: !0
    });
  }
  subscribe(key, listener) {
    const place = placeId(this.at(key));
    return this.Ii(`key ${place}`, () => listener(this.get(key)));
  }
  subscribeAll(listener) {
    const stops = [ this.Ii(`store ${this.m}`, listener), this.e.o(`metadata ${this.m}`, () => this.Ki && listener()) ];
    return () => stops.forEach(stop => stop());
  }
  onTally(prefix, listener, options) {
    return watchTally(this.e, {
      store: this.m,
      prefix,
      by: options?.by
    }, listener);
  }
  Ii(topic, listener) {
    let first = !0;
    const call = () => {
      first = !1, listener();
    };
    const stop = this.e.o(topic, call);
    return queueMicrotask(() => first && call()), () => {
      first = !1, stop();
    };
  }
  set(key, value, options = {}) {
    return this.i(async () => {
      const own = copy(value, key);
      checkOptions(options), options.absent && this.at(key);
      const how = {
        ...options,
        while: void 0
      };
      if (await this.K(key, tx => options.absent && tx.kr() || tx.set(own, how), options, !options.absent)) throw keyExists(key);
    });
  }
  delete(key, options) {
    return this.K(key, tx => tx.delete(), options, !0);
  }
  change(key, change, options) {
    return this.K(key, tx => {
      this.at(key);
      const before2 = tx.P();
      const old = tx.get();
      const returned = refusePromise(change(old));
      if (returned === DELETE) return tx.delete(!0);
      if (void 0 !== returned && (returned !== old || exactNumber(tx.entry, "value"))) {
        if (!equal(before2, tx.P())) throw badRequest(`the function has changed ${key} and returned another value; do one of them`);
        if (null != old && null !== returned && kind(old) !== kind(returned)) throw badRequest(`the function has returned a value of type ${kind(returned)} for ${key}, which is of type ${kind(old)}; use set`);
        tx.assign(returned, !0);
      }
    }, options);
  }
  add(key, by, options) {
    return this.ss("add", key, by, options);
  }
  append(key, items, options) {
    return this.ss("append", key, items, options);
  }
  remove(key, items, options) {
    return this.ss("remove", key, items, options);
  }
  update(key, fields, options) {
    return this.ss("update", key, fields, options);
  }
  ss(verb, key, operand, options) {
    return this.i(async () => {
      const at = placeOf(this.m, key);
      const op = operation(verb, operand, {
        ...options,
        while: void 0
      });
      const fence = this.ne().get(placeId(at));
      const value = await this.ut(tx => tx.add(tx.key(at, fence).Zn(op)), options, {
        me: !0
      });
      return "add" === verb ? value ?? Number.NaN : void 0;
    });
  }
  K(key, run, options, isBlind2) {
    return this.i(() => {
      const at = placeOf(this.m, key);
      const place = placeId(at);
      const fence = this.ne().get(place);
      return this.ut(tx => run(tx.key(at, fence)), options, {
        On: isBlind2 ? place : void 0
      });
    });
  }
  ut(run, options, traits) {
    const how = {
      ...options,
      defaultDeadline: options?.defaultDeadline ?? this.e.defaultDeadline
    };
    return this.e.n.call(run, how, {
      ...traits,
      R: this.R,
      rs: precondition(options?.while, key => this.at(key), this.e)
    });
  }
  ne() {
    const fences = new Map(this.e.ne);
    for (const {at, fence, Me: loss, Hr: hasEnded} of this.R ?? []) {
      if (hasEnded) throw loss ?? new ConclaveError("stale_fence", `the lock of ${at.key} is no longer held`);
      fences.set(placeId(at), fence);
    }
    return fences;
  }
  i(make) {
    return Answer.of((resolve, reject) => {
      make().then(resolve, reject);
    }, e => this.e.k(e));
  }
  transact(change, options) {
    return this.i(() => {
      const fences = this.ne();
      return this.ut(tx => {
        const [state, more] = txArguments(this.e, tx, this.m, this.defaults ?? {}, fences, prefix => this.list(prefix, !0));
        const result = refusePromise(change(state, more));
        return isContainer(result) ? copy(result) : result;
      }, options);
    });
  }
  claim(key) {
    if (this.R) throw badRequest("the handle of a lock has no claims; use the room");
    const {e: core} = this;
    const at = this.at(key);
    return core.rn.get(placeId(at)) ?? core.rn.set(placeId(at), new Claim(core, at, make => this.i(make)));
  }
  fenced(key, work, options = {}) {
    const {e: core, locks, m: storeName, defaults} = this;
    const run = (lock, guard) => {
      const guards = [ ...this.R ?? [], guard ];
      const store2 = new _Store(core, locks, storeName, defaults, guards);
      return work({
        ...lock,
        store: store2,
        storeNamed: name => name === storeName ? store2 : new _Store(core, locks, name, void 0, guards)
      });
    };
    return this.i(() => locks.Mi(this.Fi(key), run, options, !1));
  }
  lock(key, work, options = {}) {
    return this.i(() => this.locks.Mi(this.Fi(key), lock => work(lock), options, !0));
  }
  breakLock(key, options) {
    return this.i(async () => {
      if (this.R) throw badRequest("the handle of a lock cannot break locks; use the room");
      try {
        const at = placeOf(this.m, key);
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
  Fi(key) {
    const at = this.at(key);
    const isHeld = this.R?.some(g => placeId(g.at) === placeId(at));
    if (isHeld) throw badRequest(`the lock of ${key} is already held here`);
    return at;
  }
  lockOf(key) {
    return this.e.s.locks.get(placeId(this.at(key)));
  }
};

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
    const recalled = recall(name, self);
    const core = new Core({
      nr: name,
      servers,
      WebSocket,
      token: options.token,
      hello: () => ({
        ...self,
        ...lifetime,
        ...watch.hello
      }),
      Os: token => {
        const saved = recalled.peerFor(token);
        if (!saved?.user || saved.user === (this.Di ?? saved.user)) return saved && !equal(saved.self, self) && core.h("self differs"), 
        saved?.resume;
      }
    }, watch, at => "default" === at.store ? defaults[at.key] : void 0, options.deadline ?? void 0);
    super(core, new Locks(core), "default", defaults), this.name = name, this.stores = /* @__PURE__ */ new Map, 
    this.A = self, this.kn = copy({
      name: options.name,
      ref,
      data
    }), this.bn = new Presence(core), this.ready = new Promise((resolve, reject) => {
      core.o("complete", () => resolve(this)), core.o("status", (s, {error}) => "closed" === s && reject(error ?? roomLeft));
    }), this.ready.catch(() => {}).then(() => this.rendered).then(() => setTimeout(() => core.Jt = void 0)), 
    this.wn = watchPage(name, core, self, recalled.putBack), core.o("self differs", () => this.Ni({
      name: "",
      data: null,
      ...this.kn
    }).catch(() => {}));
  }
  get status() {
    return this.e.t.status;
  }
  get error() {
    return this.e.t.he;
  }
  get saving() {
    return this.e.n.Vt > 0;
  }
  countDraft(change) {
    this.e.n.Qs(change);
  }
  setGate(check) {
    this.e.t.An = check;
  }
  explainMissingToken(reason) {
    this.e.t.qn = reason;
  }
  holdWrites(on) {
    this.e.on = on, this.e.n.fe();
  }
  addSuccessor(next) {
    this.e.n.di.add(next.e.n);
  }
  expectUser(user) {
    this.Di = user;
  }
  setAuthor(author) {
    this.e.n.Bt = author;
  }
  failWrites(error, matches2) {
    this.e.n.sn(error, call => !call.pe && matches2(call.Bt));
  }
  endWrites(error = roomLeft) {
    this.e.n.T = error;
  }
  onSaving(listener) {
    return this.e.o("saving", listener);
  }
  get node() {
    return this.e.node;
  }
  get rev() {
    return this.e.an ?? 0;
  }
  get time() {
    return Math.round(now() + this.e.t.ge);
  }
  onStatus(listener) {
    return this.e.o("status", listener);
  }
  onError(listener) {
    return this.e.o("error", listener);
  }
  wake() {
    this.e.t.wake();
  }
  store(name) {
    return getOrMake(this.stores, name, () => new Store(this.e, this.locks, name));
  }
  get peers() {
    return this.Vi().peers;
  }
  get others() {
    return this.e.watch.Li(), this.Vi().others;
  }
  get peerCount() {
    return this.e.peerCount ?? this.e.s.peers.size;
  }
  Vi() {
    const {Ht: version, s: replica} = this.e;
    if (this.vn?.version !== version) {
      const peers = [ ...replica.peers.values() ].sort((a, b) => a.joined_rev - b.joined_rev);
      this.vn = {
        version,
        peers,
        others: peers.filter(p => this.e.Oi(p))
      };
    }
    return this.vn;
  }
  get self() {
    return this.e.s.peers.get(this.e.self);
  }
  onPeers(listener) {
    return this.e.o("peers", listener);
  }
  onLocks(listener) {
    return this.e.o("locks", listener);
  }
  get session() {
    return this.e.s.session;
  }
  allEntries() {
    const {entries, zn: byAge} = this.e.s;
    return [ ...entries.keys() ].sort(byAge).map(place => entries.get(place));
  }
  onEvent(listener) {
    return this.e.o("event", listener);
  }
  onSnapshot(listener) {
    return this.e.o("snapshot", listener);
  }
  setSelf(self) {
    return this.i(() => this.Ni(self));
  }
  async Ni(self) {
    const own = copy(self, "self");
    Object.assign(this.kn, own), await ask(this.e, {
      ...own,
      do: "set_self"
    }), Object.assign(this.A, own);
  }
  auth(token) {
    return this.i(async () => {
      if ("string" != typeof token) throw badRequest("token: must be a string");
      const {ze: tokens2} = this.e.t;
      const before2 = tokens2.oe;
      const user = tokenUser(token);
      "string" == typeof before2 && user && user === tokenUser(before2) && (tokens2.oe = token);
      const {role} = await ask(this.e, {
        do: "auth",
        token: token.trim()
      }).catch(e => {
        throw "never" === e.retry && tokens2.oe === token && (tokens2.oe = before2), e;
      });
      return "string" == typeof before2 && (tokens2.oe = token), role;
    });
  }
  end() {
    return this.i(async () => {
      await askAsWrite(this.e, {
        do: "end"
      }).catch(e => {
        if ("session_ended" !== e.code) throw e;
      }), this.e.self && this.e.t.close(sessionEnded);
    });
  }
  removePeer(peer, options = {}) {
    return this.i(() => askAsWrite(this.e, {
      bar: !0,
      ...options,
      do: "remove_peer",
      peer
    }));
  }
  setRole(peer, role) {
    return this.i(() => askAsWrite(this.e, {
      do: "set_role",
      peer,
      role
    }));
  }
  send(topic, data, options = {}) {
    const {to, echo, ephemeral, ...rest} = options;
    return this.i(async () => {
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
      if (!ephemeral) return this.ut(tx => tx.add(op), rest);
      refuseWhile(rest), this.e.t.vt({
        ...op,
        ephemeral
      });
    });
  }
  onMessage(topic, listener) {
    const {e: core} = this;
    core.watch.ts(topic);
    const missed = [ ...core.Jt ?? [] ].filter(m => m[0] === topic);
    const catchUp = () => {
      for (;missed.length; ) core.Jt?.delete(missed[0]), callListener(listener, missed.shift().slice(1));
    };
    queueMicrotask(catchUp);
    const stops = [ catchUp, listener ].map(f => core.o(`message ${topic}`, f));
    return () => {
      missed.length = 0, stops.forEach(stop => stop());
    };
  }
  messages(topic) {
    return this.e.watch.ts(topic), this.e.s.Tt(topic);
  }
  keptTopics() {
    return [ ...this.e.s.Z ].filter(([, list]) => list.length).map(([topic]) => topic);
  }
  hasOlder(topic) {
    return this.e.s.le.has(topic);
  }
  loadOlder(topic, limit) {
    return this.i(() => loadOlder(this.e, topic, limit));
  }
  onMessages(topic, listener) {
    const {e: core} = this;
    core.watch.ts(topic);
    const stops = [ `kept ${topic}`, "snapshot", "session" ].map(event => core.o(event, listener));
    return this.ready.then(() => core.z.includes("kept_messages") || core.k(core.Yt("kept_messages")), () => {}), 
    () => stops.forEach(stop => stop());
  }
  deleteMessage(topic, id, options) {
    return this.i(async () => {
      const op = copy({
        do: "delete_message",
        topic,
        message: id
      });
      await this.ut(tx => tx.add(op), options).catch(e => {
        throw this.e.Qt(e, "kept_messages");
      });
    });
  }
  setPresence(value) {
    this.bn.set(value);
  }
  get presence() {
    return this.e.watch.Yr(), this.bn.others;
  }
  onPresence(listener) {
    return this.e.o("presence", listener);
  }
  Zr() {
    const {t: connection} = this.e;
    connection.close("connected" === this.status ? unavailable("the room has not loaded in time; use watch to load a part of it, or a longer timeout") : connection.he ?? unreachable(connection.options)), 
    this.wn();
  }
  async leave() {
    this.endWrites(), await this.e.Si(this.e.n.Dr()), this.e.g.end(!0), this.wn(), await this.e.t.leave();
  }
};

var openRoom = (name, options) => new Room(name, options);

export { ConclaveError, DELETE, exactNumber, joinRoom, openRoom, parse as parseJSON, tokenUser };
