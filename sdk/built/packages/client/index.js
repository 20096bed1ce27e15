function fromWire({code, message = code, retry, details}) {
  return "limit_exceeded" === code && details?.max && message.endsWith(`${details.limit}`) && (message += ` (${details.actual ? `${details.actual}, ` : ""}at most ${details.max})`), 
  "forbidden" === code && details?.key && (message += ` (key ${JSON.stringify(details.key)})`), 
  new ConclaveError(code, message, retry, details);
}

function checkPrefix(prefix) {
  if ("string" != typeof prefix || prefix.includes("*")) throw badRequest(`${JSON.stringify(prefix)} is not a prefix: it must be a string without *`);
  return prefix;
}

function byteLength(text) {
  let bytes = text.length;
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    unit > 127 && (bytes += unit < 2048 || unit >= 55296 && unit < 57344 ? 1 : 2);
  }
  return bytes;
}

function checkJSON(options) {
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
  const normal = decimal;
  let found = !1;
  const marked = text.replace(tokens, token => '"' === token[0] || normal(token) === normal(String(Number(token))) ? token : (found = !0, 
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
  if (!servers.length || servers.some(s => !/^https?:\/\/[^/\s,]+(\/|$)/.test(s))) throw badRequest("servers: each address must begin with http:// or https://, with commas in between");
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
      is: url.includes("@") || !!code && !/CONN|SOCKET|TIME|UNREACH/.test(code),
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
    is: answer.status < 500,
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
      Fe: {
        signal: stop.signal,
        error
      }
    });
  } finally {
    clearTimeout(timer);
  }
}

async function askInOrder(core, body) {
  return checkJSON(body), await core.n.call(() => {}, {}, {
    pe: !0
  }), ask(core, body);
}

async function askAsWrite(core, body) {
  let response;
  checkJSON(body), await core.n.call(() => {}, {}, {
    os: () => (response = ask(core, body)).catch(() => {})
  }), await response;
}

function checkDeadline(deadline) {
  if (null != deadline && !("number" == typeof deadline && deadline >= 0)) throw badRequest("deadline: must be a number of milliseconds");
}

function now() {
  const wall = Date.now();
  const steady = performance.now();
  const gap = last ? wall - last.Gr - (steady - last.Qr) : 0;
  return gap > 1e3 && (slept += gap), last = {
    Gr: wall,
    Qr: steady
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

function search(length, isBefore) {
  let low = 0;
  for (;low < length; ) {
    const middle = low + length >> 1;
    isBefore(middle) ? low = middle + 1 : length = middle;
  }
  return low;
}

function checkRead(holder, member) {
  if (isRounded(holder, member, unsafe)) throw inexactError();
}

function operation(verb, operand, options = {}) {
  const {deadline, defaultDeadline, optimistic, maxLength, ...rest} = options;
  const field = "add" === verb ? "by" : "update" === verb ? "value" : "values";
  if ("add" === verb ? "number" != typeof operand : "update" !== verb && !Array.isArray(operand)) throw badRequest(`${verb} needs ${"add" === verb ? "a number" : "an array of items"}`);
  if (null === operand) throw badRequest("update would replace the value with null; use set for that");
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
  if (!Transaction.P) throw badRequest("the transaction is over; use it only inside its function");
}

function pack(waiting, packing) {
  const first = waiting[0];
  const staysApart = call => call.os || call.Fi;
  const end = waiting.findIndex((c, i) => i > 0 && (c.E !== first.E || staysApart(c) || staysApart(first)));
  let calls = end < 0 ? waiting : waiting.slice(0, end);
  for (;;) {
    const flight = runAll(calls, packing);
    const {U: tx} = flight;
    const body = tx.Re();
    calls = flight.g;
    const size = Math.max(tx.size, body.if?.length ?? 0) + tx.zs + (first?.E?.length ?? 0);
    const length = 2 * body.then.length > calls.length && packing.Je || 1048576;
    const fits = Math.min(length / JSON.stringify(body).length, tx.Ii);
    if (calls.length < 2 || size <= 128 && fits >= 1) return flight;
    calls = calls.slice(0, Math.max(1, calls.length * Math.min(fits, size > 128 ? .5 : .9)));
  }
}

function runAll(calls, packing) {
  const flight = {
    g: [],
    U: new Transaction(packing.c),
    results: [],
    zt: []
  };
  for (const call of calls) {
    const {length} = flight.g;
    const mayBeFinal = packing.Di && call.st > 0 && (!length || flight.Jt);
    if (flight.U.size >= 100 || flight.Jt && !mayBeFinal) break;
    const tx = flight.Jt ? new Transaction(packing.c) : flight.U;
    const before2 = tx.D.length;
    const run = call.H ? {} : packing.r(tx, call);
    const isFinal = mayBeFinal && !tx.Re().then.length;
    if (flight.Jt && !isFinal) break;
    const mustSplit = tx.Li || tx.hr && packing.Gs();
    const mustWait = !isFinal && call.st > (packing.Ni ? 0 : 1) && tx.Wi;
    if (length && (mustSplit || mustWait)) return mustSplit && packing.Vi(), runAll(flight.g, packing);
    if (packing.nt(tx, call, run), flight.g.push(call), flight.results.push(run.S), 
    flight.zt.push(call.H ? [] : [ ...tx.F, ...tx.D.slice(before2) ]), isFinal && (flight.Jt = !0, 
    flight.U = new Transaction(packing.c)), mustSplit) break;
  }
  return flight;
}

function judge(flight, e, pace, contention = 0) {
  const open = flight.g.filter(c => !c.H);
  const isFinal = isAtomicRefusal(flight, e);
  return isOutdated(e) && !isFinal ? afterConflict(flight, open, pace, contention) : "safe" === e.retry || "wrong_type" === e.code && !isFinal && pace.V < 3 ? {
    M: [],
    Ut: open,
    cause: "retry",
    q: {
      ...pace,
      V: pace.V + 1
    }
  } : "never" !== e.retry || "session_ended" === e.code || "unknown_outcome" === e.code || flight.g.length < 2 ? {
    M: [ [ open, e ] ],
    Ut: [],
    q: pace
  } : afterRefusalOfOne(flight, open, e, pace);
}

function afterConflict(flight, open, pace, contention) {
  const {g: calls, zt: uses} = flight;
  const spent = open.filter(c => c.st > 1 && c.ur <= contention);
  const bad = spent.length && new Set(calls.flatMap((c, i) => isBlind(c) ? [] : JSON.stringify([ uses[i], flight.Qs(c) ]))).size < 2 ? spent : [];
  const repeated = without(open, bad);
  const blind = repeated.findIndex(c => !isBlind(c));
  return {
    M: bad.length ? [ [ bad, contentionError() ] ] : [],
    Ut: repeated,
    cause: "conflict",
    fr: without(spent, bad),
    q: {
      V: bad.length ? 0 : pace.V + 1,
      rt: blind > 0 ? blind : pace.rt
    }
  };
}

function afterRefusalOfOne(flight, open, e, {V: retries, rt: company}) {
  const {g: calls} = flight;
  const bad = condemned(flight, e);
  const isTooLarge = /^(result|work)_bytes$/.test(e.details.limit);
  const passed = isAtomicRefusal(flight, e) && calls.indexOf(bad[0]);
  bad.length ? company = passed || Math.min(calls.length - bad.length, 32) || void 0 : isTooLarge && (company = calls.length >> 1);
  const repeated = without(open, bad);
  return {
    M: bad.length ? [ [ bad, e ] ] : [],
    Ut: repeated,
    cause: "neighbour",
    fr: bad.length || isTooLarge ? [] : repeated,
    Bi: repeated.filter(c => c.me && "step" === e.details.reason),
    q: {
      V: retries,
      rt: company
    }
  };
}

function without(calls, others) {
  const gone2 = new Set(others);
  return calls.filter(c => !gone2.has(c));
}

function condemned(flight, e) {
  const {g: calls, zt: uses, pr: operations} = flight;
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
  return users.length < 2 ? users : !/^(locked|stale_fence)$/.test(code) || operations.some(other => "release" === other.do) ? [] : users.filter(c => c.me ? uses[calls.indexOf(c)][1].fence === op.fence : "locked" === code && c.Pn);
}

function checkOptions(call, options, known) {
  if (void 0 === options || isEvent(options)) return;
  const names = known.split(" ").filter(Boolean);
  const refuse = why => badRequest(`${call}: ${why}; its options are: ${names.join(", ") || "none"}`);
  if ("[object Object]" !== Object.prototype.toString.call(options)) throw refuse("the options must be an object");
  for (const [name, value] of Object.entries(options)) if ("defaultDeadline" !== name) {
    if (!names.includes(name)) throw refuse(`there is no option ${JSON.stringify(name)}`);
    if (null == value && /^(while|fence|store)$/.test(name)) throw badRequest(`${name}: it is ${value}; give it a value, or leave out the option if you mean none`);
  }
}

async function loadOlder(core, topic, limit = core.watch.We.messages) {
  const older = core.s.le.get(topic);
  older && await (older.Kr ?? (older.Kr = loadPage(core, topic, older, limit)));
}

async function loadPage(core, topic, older, limit = 50) {
  const deleted = older.$s = /* @__PURE__ */ new Set;
  const request = {
    do: "messages",
    topic,
    before: older.before,
    limit: Math.min(limit, 1e3)
  };
  const {messages, next} = await ask(core, request).catch(e => {
    throw older.Kr = older.$s = void 0, e;
  });
  older.Kr = older.$s = void 0;
  const {s: replica} = core;
  if (replica.le.get(topic) !== older) return loadOlder(core, topic, limit);
  const page = messages.map(keptMessage).filter(m => !deleted.has(m.id));
  replica.ee.set(topic, [ ...page, ...replica.$t(topic) ]), next ? older.before = next : replica.le.delete(topic), 
  core.h(`kept ${topic}`);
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

function warnBeforeUnload(core, signal) {
  addEventListener("beforeunload", e => {
    !core.n.ht || core.Le && !core.t.ui || (e.preventDefault(), e.returnValue = !0);
  }, {
    signal
  });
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
    }, !writer.j);
  };
  const stop = new AbortController;
  const {signal} = stop;
  return warnBeforeUnload(core, signal), /Gecko\//.test(globalThis.navigator?.userAgent) && addEventListener("beforeunload", () => {
    writer.ct(!0), setTimeout(() => writer.ct(!1));
  }, {
    signal
  }), addEventListener("pagehide", () => {
    core.cn = !1, writer.ct(!0), connection.options.Cs && putBack(), save();
  }, {
    signal
  }), addEventListener("pageshow", () => {
    writer.ct(!1), takeStored(room), connection.wake();
  }, {
    signal
  }), addEventListener("online", connection.wake, {
    signal
  }), addEventListener("offline", connection.gi, {
    signal
  }), document.addEventListener("visibilitychange", () => "visible" === document.visibilityState && connection.wake(), {
    signal
  }), document.addEventListener("freeze", () => core.h("freeze"), {
    signal
  }), document.addEventListener("securitypolicyviolation", e => {
    "connect-src" === e.effectiveDirective && (connection.qn = !1);
  }, {
    signal
  }), () => {
    stop.abort(), save();
  };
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
  const {Yi: warned2} = core;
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
      ii: given => id = given
    };
    connection.request({
      ...scope,
      do: "tally"
    }, options).catch(e => {
      id = void 0, stops.length && "connected" === connection.status && ("never" === e.retry ? (core._(e), 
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
    return core.watch.wn(draft.f), draft;
  };
  const under = prefix => ({
    store: store2,
    key: checkPrefix(prefix)
  });
  const entries = prefix => (tx.Ai(under(prefix)), freeze(list(prefix)));
  const atomic = verb => (key, operand, options) => (checkOptions(`tx.${verb}`, options, ofVerb[verb]), 
  tx.add(toWrite(placeOf(store2, key).key).ir(operation(verb, operand, options))));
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
      draft.Ze = tx.Ee = !0;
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
      placeOf(store2, key), checkOptions("tx.set", how, "ttl bind absent"), checkJSON(how), 
      how?.absent && toRead(key), toWrite(key).set(copy(value, key), {
        ...how
      });
    },
    deletePrefix(prefix, options) {
      checkOptions("tx.deletePrefix", options, ""), refuseLate(), tx.clear(under(prefix), fences);
    }
  } ];
}

function precondition(values, placeOf2, base) {
  if (void 0 === values) return;
  if (!isObject(copy(values, "while"))) throw badRequest("while: must be an object");
  const wanted = Object.entries(values).map(([key, value]) => [ placeOf2(key), copy(value ?? null) ]);
  return tx => {
    for (const [at, value] of wanted) {
      const {key} = at;
      const found = tx.Js(at);
      if (tx.key(at).Wt = !0, !(equal(value, found ?? null) || void 0 === found && equal(value, base.Vt(at)))) throw new ConclaveError("conflict", `the key ${key} has another value`, "never", {
        key,
        reason: "while"
      });
    }
  };
}

function refuseGenerator(work) {
  if (/Generator/.test(Object(work)[Symbol.toStringTag])) throw badRequest("the function must not be a generator, or return one");
  return work;
}

function refusePromise(returned) {
  if ("function" != typeof returned?.then) return returned;
  throw Promise.resolve(returned).catch(() => {}), badRequest("the function that changes the state must not be async, or write elsewhere");
}

async function joinRoom(name, options) {
  const room = new Room(name, options);
  const {timeout: timeout2 = 1e4} = options;
  const timer = timeout2 < 2 ** 31 && setTimeout(() => room.co(), timeout2);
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

var isBlind = call => !(!call.Pn && !call.me || call.as);

var slept = 0;

var last;

var Liveness = class {
  constructor(watched) {
    this.mt = watched, this.hs = 0, this.cs = 0, this.B = 1 / 0, this.ye = 1 / 0, this.De = -1 / 0, 
    this.Cn = 0, this.jn = -1 / 0;
  }
  get ds() {
    return now() - this.cs < 1.25 * this.hs;
  }
  get Xr() {
    return this.B < 1 / 0;
  }
  get Tn() {
    return now() < this.jn + 6e4 ? this.Cn : 0;
  }
  get us() {
    return Math.min(3e3, Math.max(400, 4 * this.mt.Q()) * 2 ** this.Tn);
  }
  fs(pingEvery) {
    this.hs = pingEvery, this.De = 1 / 0, this.En();
  }
  ps() {
    this.Rn(), this.De = -1 / 0, clearTimeout(this.b);
  }
  Rn() {
    this.cs = now(), this.B = this.ye = 1 / 0, this.ls?.(), this.ls = void 0;
  }
  En() {
    this.yt(now() + this.us);
  }
  Ne(timeout2) {
    const leavesAt = now() + this.mt.ms();
    this.B === 1 / 0 && (this.ye = leavesAt + this.us, this.mt.Yr()), this.B = Math.min(this.B, leavesAt + timeout2), 
    this.yt(Math.min(this.ye, this.B));
  }
  Zr() {
    this.Cn = this.Tn + 1, this.jn = now();
  }
  yt(time) {
    time >= this.De || (clearTimeout(this.b), this.De = time, this.b = setTimeout(() => this.C(), Math.ceil(time - now())));
  }
  C() {
    const {cs: heardAt, mt: watched} = this;
    const time = now();
    if (this.De = 1 / 0, time >= this.B) return watched.ei();
    if (time >= this.ye && (this.ye = 1 / 0, this.ls = watched.ti()), this.B < 1 / 0) return this.yt(Math.min(this.ye, this.B));
    const pingAt = Math.min(Math.max(heardAt, watched.ys()) + this.us, heardAt + this.hs + 1e3);
    time >= pingAt ? this.Ne(5e3) : this.yt(pingAt);
  }
};

var Requests = class {
  constructor(line) {
    this.L = line, this.gs = 0, this.gt = 8, this.O = /* @__PURE__ */ new Set;
  }
  vs() {
    return ++this.gs;
  }
  add(body, options = {}) {
    return new Promise((resolve, reject) => {
      const r = {
        ...options,
        X: body,
        x: 0,
        resolve,
        reject
      };
      const {Fe: stop} = options;
      this.O.add(r), this.L.bt() && this.Ve(r), stop?.signal.addEventListener("abort", () => {
        this.O.delete(r) && (reject(stop.error), r.a && "acquire" === body.do && this.add({
          do: "cancel",
          request: r.a.id
        }, {
          _n: !0
        }).catch(() => {}));
      }, {
        once: !0
      });
    });
  }
  si() {
    for (const r of this.O) r.a && "acquire" === r.X.do && this.wt({
      do: "cancel",
      request: r.a.id
    });
  }
  wt(body) {
    this.L.bt() && this.W(stringify({
      id: this.vs(),
      ...body
    }), e => this.L._(e));
  }
  ni() {
    this.vt = void 0, this.gt = 8;
    const order = r => r.a?.id ?? this.gs + 1;
    for (const r of [ ...this.O ].sort((a, b) => order(a) - order(b))) this.Ve(r);
  }
  Ve(r) {
    if (r.a) r.a.Mn++; else {
      const id = this.vs();
      let text = stringify({
        id,
        ...r.X
      });
      !r.once && text.length < 5e5 && (text = `${text.slice(0, -1)}${this.ri(id)}}`), 
      r.a = {
        id,
        bs: text,
        Mn: 0
      }, r.ii?.(id);
    }
    r.x = now(), this.W(r.a.bs, e => this.O.delete(r) && r.reject(e));
  }
  ri(id) {
    let floor = id;
    let oldest = id;
    for (const r of this.O) r.a && !r.once && (oldest = Math.min(oldest, r.a.id), r.x < 1 / 0 && (floor = Math.min(floor, r.a.id)));
    return `,"floor":${floor}${oldest < floor ? `,"wait_floor":${oldest}` : ""}`;
  }
  W(text, refuse) {
    byteLength(text) > 2 << 20 ? refuse(new ConclaveError("limit_exceeded", "a request can have at most 2 MiB")) : this.L.send(text);
  }
  oi(frame) {
    const r = [ ...this.O ].find(r2 => r2.a?.id === frame.id);
    if (r) if (frame.waiting) r.x = 1 / 0, r.waiting?.(); else if (frame.error) {
      const e = fromWire(frame.error);
      if (this.Be(r, e), "unavailable" !== e.code || r.once || !this.L.bt()) return;
      this.vt ?? (this.vt = this.gs), frame.id > this.vt && this.L.$n(e, 0);
    } else r.once || (this.vt = void 0), "txn" === r.X.do && (this.gt = Math.min(512, Math.max(8, r.a.bs.length / (now() - r.x + 1)))), 
    this.O.delete(r), r.resolve(frame.ok); else frame.error && /^(bad|limit|forb)/.test(frame.error.code) && this.L._(fromWire(frame.error));
  }
  Be(r, e) {
    const {Mn: repeats} = r.a;
    const wait = Number(e.details.retry_after_ms ?? 0);
    if (("safe" === e.retry ? repeats > 0 : "unknown" === e.retry && "unknown_outcome" === e.code) && !r.once) return this.L.$n(e, wait + Math.random() * Math.min(2e3, 50 * 2 ** repeats));
    if ("safe" === e.retry && !r.once && "txn" !== r.X.do) {
      r.a = void 0, r.x = 1 / 0;
      const again = () => this.L.bt() && this.O.has(r) && !r.a && this.Ve(r);
      return this.L.ze(again, (50 + wait) * (1 + Math.random()));
    }
    this.O.delete(r);
    const isShutOut = "forbidden" === e.code && ("join" === e.details.action || "barred" === e.details.reason);
    repeats && "txn" === r.X.do ? "bad_request" === e.code ? r.reject(new ConclaveError("unknown_outcome", e.message, "unknown", e.details)) : r.reject(isShutOut ? mayBeApplied(e) : e) : r.reject(e);
  }
  ys() {
    return [ ...this.O ].reduce((oldest, r) => Math.min(oldest, r.x), 1 / 0);
  }
  Je() {
    return 2e3 * this.gt;
  }
  ms() {
    const length = [ ...this.O ].reduce((sum, r) => sum + (r.a && r.x < 1 / 0 ? r.a.bs.length : 0), 0);
    return Math.min(3e4, Math.floor(length / Math.max(8, this.gt / 2)));
  }
  u(which, e) {
    for (const r of this.O) which(r) && this.O.delete(r) && r.reject(e);
  }
};

var mayBeApplied = e => new ConclaveError(e.code, e.message, "unknown", e.details);

var failed = why => new ConclaveError("unauthenticated", `the app's token function has failed: ${why}`, "safe");

var Tokens = class {
  constructor(source) {
    this.Z = source, this.ge = !0, this.ws = !1, this.An = !1;
  }
  async get(resumes) {
    const {Z: source} = this;
    let token = source;
    if ("function" == typeof source) {
      if (resumes && !this.ge) return;
      try {
        token = await (this.Y = Promise.race(this.Y ? [ this.Y, source() ] : [ source() ]));
      } catch (e) {
        throw e instanceof ConclaveError && "forbidden" === e.code ? e : failed(e);
      } finally {
        this.Y = void 0;
      }
      if (this.An || (this.An = null != token), "object" == typeof token || "string" == typeof token && token.length > 3e4) return;
    }
    if (null != token && "string" != typeof token) throw badRequest("token: must be a string");
    return this.Ue = tokenUser(token) ?? this.Ue, this.Os ?? (this.Os = this.Ue), token?.trim();
  }
  ai() {
    const isOtherUser = this.Os !== this.Ue;
    return this.Os = this.Ue, this.ge = this.ws = !1, this.ks = void 0, isOtherUser;
  }
  hi() {
    return this.ks ?? (this.ks = now()), this.ge = !0, "function" == typeof this.Z ? this.ks + 1e3 - now() : 0;
  }
  Be(e) {
    return "function" != typeof this.Z ? e : this.ge && this.An && /^(missing|malformed)$/.test(String(e.details.reason)) ? Object.assign(failed(`its result is not a token (${e.message})`), {
      details: e.details
    }) : this.ws ? e : (this.ws = this.ge, void (this.ge = !0));
  }
};

var percentEncoded = byte => `%${byte.charCodeAt(0).toString(16).padStart(2, "0")}`;

var Connection = class {
  constructor(options, handler) {
    this.options = options, this.K = handler, this.status = "connecting", this.client = randomId(), 
    this.He = 0, this.be = Date.now() - now(), this.Q = 1 / 0, this.M = 0, this.xs = 0, 
    this.Ot = !1, this.Ss = 0, this.xt = 0, this.qn = !0, this.Kn = now(), this.Ps = /* @__PURE__ */ new Set, 
    this.Pt = !1, this.gi = () => {
      "connected" === this.status && this.we(1006, "the browser is offline");
    }, this.wake = () => {
      const {status} = this;
      "connected" === status ? this.z.Ne(2e3) : ("reconnecting" === status ? this.oe || this.kt : "connecting" !== status || !this.bi) || this.Ge();
    }, this.ve = new Tokens(options.token), this.w = new Requests({
      bt: () => "connected" === this.status,
      send: text => this.send(text),
      $n: (e, pause) => this.Pt || this.retry(e, pause),
      ze: (f, ms) => this.ze(f, ms),
      _: e => handler._(e)
    }), this.z = new Liveness({
      Q: () => this.Q,
      ys: () => this.w.ys(),
      ms: () => this.w.ms(),
      Yr: () => this.Fn(0),
      ti: () => this.race(this.ae + 1, socket => this.ci(socket)),
      ei: () => this.we()
    }), this.ae = Math.floor(Math.random() * options.servers.length), this.In = setInterval(() => this.C(), 1e3), 
    queueMicrotask(() => {
      this.Ct();
    });
  }
  request(body, options = {}) {
    return "closed" === this.status || options.once && "connected" !== this.status ? Promise.reject(this.he ?? roomLeft) : (this.Dn(), 
    this.w.add(body, options));
  }
  Dn() {
    this.Ot && this.after(0, () => this.Ge()), this.Ot = !1;
  }
  wt(body) {
    this.w.wt(body);
  }
  get ds() {
    return "connected" === this.status && this.z.ds;
  }
  send(text) {
    const {oe: socket} = this;
    this.z.En();
    try {
      socket?.send(text);
    } catch {
      queueMicrotask(() => this.oe === socket && this.we());
    }
  }
  Nn(server) {
    const {room, servers} = this.options;
    return `${servers[server % servers.length]}/v1/rooms/${encodeURIComponent(room)}/socket`;
  }
  async Ct(opened) {
    if ("closed" === this.status) return;
    const {options} = this;
    opened ? this.Vn(opened) : this.ae++;
    const url = this.Nn(this.ae);
    this.r = new AbortController;
    const {signal} = this.r;
    let found = {
      is: !0,
      error: unreachable(options)
    };
    if (this.xt >= 3) {
      const stop = new AbortController;
      if (signal.addEventListener("abort", () => stop.abort()), this.after(1e4, () => stop.abort()), 
      found = await probe(url, options, stop.signal), signal.aborted) return;
      if ("never" === found.error.retry && "connecting" === this.status) return this.close(found.error);
    }
    const tries = ++this.xt;
    if (!found.is && this.qn && 7 !== tries && tries % 16) return this.retry(found.error);
    let token;
    const failed2 = e => (this.xt--, "safe" === e.retry && "forbidden" !== e.code ? this.retry(e) : this.close(e));
    const noToken = () => this.Wn?.() ?? unavailable("the app's token function has not returned");
    this.after(1e4, () => failed2(noToken()));
    try {
      token = await this.ve.get(!!this.resume?.key);
    } catch (e) {
      return signal.aborted || failed2(e);
    }
    if (signal.aborted) return;
    if (this.resume ?? (this.resume = options.Cs?.(token)), options.Cs = void 0, opened) return this.Bn(token);
    this.after(1e4, () => this.retry(found.error));
    const endRace = this.race(this.ae, socket => {
      this.Vn(socket), this.Bn(token);
    }, e => e ? this.close(badRequest(`cannot connect to ${url}: ${e}`)) : this.retry(found.error));
    signal.aborted || (this.kt = endRace);
  }
  race(first, won, failed2 = _ => {}) {
    const {servers, WebSocket} = this.options;
    return race(servers.length, index => new WebSocket(this.Nn(first + index).replace(/^http/, "ws")), (socket, index) => {
      this.ae = first + index, won(socket);
    }, failed2, globalThis.location && this.M % 2 == 0 ? (index, signal) => fetch(`${servers[(first + index) % servers.length]}/v1`, {
      signal,
      cache: "no-store"
    }) : void 0);
  }
  ci(socket) {
    if (this.Pt) return socket.close(4e3);
    this.z.Zr(), this.u(), this.Ct(socket), this.zn(unavailable("the server has stopped responding"));
  }
  Bn(token) {
    const {options, client, resume} = this;
    this.after(this.M ? 1e4 : 5e3, () => this.we()), this.xt = 0;
    const reason = this.Ln?.();
    if (reason) return this.retry(reason);
    const rev = this.Ss < 2 ? this.K.rev() : void 0;
    this.hello ?? (this.hello = {
      id: this.w.vs(),
      ...resume && {
        resume: {
          ...resume,
          rev
        }
      }
    }), this.He = now();
    const fixed = {
      do: "hello",
      v: 1,
      agent: "js/0.19.0",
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
  Vn(socket) {
    this.oe = socket;
    const isCurrent = () => this.oe === socket;
    socket.onmessage = e => {
      if (isCurrent()) {
        this.K.js(), this.z.Rn();
        try {
          const frame = parse(String(e.data));
          void 0 === frame.id ? this.K.li(frame) : frame.id === this.hello?.id ? this.di(frame) : this.w.oi(frame), 
          frame.rev && (this.Ss = 0);
        } catch (e2) {
          this.Ts(e2);
        }
      }
    }, socket.onerror = e => isCurrent() && e?.error instanceof RangeError && this.Ts(e.error), 
    socket.onclose = e => isCurrent() && (1009 === e.code ? this.Ts(e.reason) : this.we(e.code, e.reason));
  }
  get ui() {
    return this.z.Xr;
  }
  Ts(cause) {
    const message = `the server has sent something that is not a frame of Conclave: ${cause}`;
    "connected" === this.status && ++this.Ss > 4 ? this.close(new ConclaveError("internal", message)) : this.retry(unavailable(message));
  }
  after(ms, f) {
    clearTimeout(this.St), this.St = setTimeout(f, ms);
  }
  di(frame) {
    if (clearTimeout(this.St), frame.error) return this.fi(fromWire(frame.error));
    const ok = frame.ok;
    if (this.hello = void 0, this.ve.ai()) {
      const e = new ConclaveError("unauthenticated", "the user has changed");
      this.K.pi(e), this.w.u(() => !0, mayBeApplied(e));
    }
    const anew = !ok.peer_resumed;
    anew && "connecting" !== this.status && this.w.u(r => r._n, new ConclaveError("lock_timeout", "this peer was away for too long"));
    const asPeer = ok.peer && {
      peer: ok.peer,
      key: ok.resume_key ?? this.resume?.key
    };
    this.resume = ok.session ? {
      session: ok.session,
      ...asPeer
    } : void 0, this.z.fs(ok.ping_ms ?? 2e4), this.M = 0, this.xs = Math.min(300, (ok.grace_ms ?? 0) / 50), 
    this.ae += Math.floor(Math.random() * (this.options.servers.length - 1)), this.he = void 0, 
    this.status = "connected", this.w.ni(), this.Jn(ok.now, this.He, 5), this.K.mi(ok, anew), 
    this.K.status("connected");
  }
  Jn(time, sentAt, more) {
    if (!time) return;
    const took = now() - sentAt;
    const most = Date.parse(time) - sentAt;
    (most - took > this.be || most < this.be || took < this.Q) && (this.Q = took, this.be = most - took / 2), 
    more && this.Q > 250 && this.Fn(more - 1);
  }
  Fn(more) {
    const sentAt = now();
    this.request({
      do: "ping"
    }, {
      once: !0
    }).then(ok => this.Jn(ok.now, sentAt, more), () => {});
  }
  fi(e) {
    const {resume} = this.hello;
    if ("never" === e.retry && "unauthenticated" !== e.code && (this.hello = void 0), 
    resume && ("session_ended" === e.code || "forbidden" === e.code && "barred" !== e.details.reason)) return this.resume = void 0, 
    this.w.u(() => !0, sessionEnded), this.K.yi(sessionEnded), this.Ge();
    if ("unauthenticated" === e.code && "revoked" === e.details.reason) return this.Un(e);
    const error = "unauthenticated" === e.code ? this.ve.Be(e) : e;
    if (!error) return this.Ge();
    const mayBeBack = "call" === e.details.action && !resume && this.M < 7;
    return "never" !== error.retry || mayBeBack ? this.retry(error, Number(e.details.retry_after_ms ?? 0)) : this.close(error);
  }
  Un(e) {
    const pause = this.ve.hi();
    pause > 0 ? this.retry(e, pause) : this.close(e);
  }
  we(code = 1006, reason = "") {
    if ("closed" !== this.status && !this.Pt) {
      if (4105 === code && this.resume) return this.resume = {
        session: this.resume.session
      }, this.retry(new ConclaveError("conflict", "another page has gone on as this peer"));
      if (code >= 4100 && code < 4200) {
        const e = new ConclaveError(closeCodes[code] ?? "unavailable", reason || `the server closed the connection with ${code}`);
        return 4100 === code ? this.Un(e) : this.close(e);
      }
      4002 === code && (this.xs = 0), this.retry(unavailable(reason || "the servers could not be reached"));
    }
  }
  retry(e, atLeast = 0) {
    if (this.u(), "closed" === this.status) return;
    const {K: handler} = this;
    const delay = "connected" === this.status && this.xs;
    const pause = this.M++ ? Math.min(handler.jt() ? 260 : 3300, 50 * 2 ** this.M) * (.5 + Math.random()) : 50 * Math.random();
    this.after(Math.max(pause, atLeast), () => {
      !delay || handler.jt() || handler.vi() || this.w.O.size ? this.Ct() : (this.Ot = !0, 
      this.after(delay, () => this.Ge()));
    }), this.zn(e);
  }
  zn(e) {
    const isNew = "connected" === this.status || "connecting" === this.status && e.message !== this.he?.message;
    this.he = e, "connected" === this.status && (this.status = "reconnecting"), this.w.u(r => r.once, unavailable(e.message)), 
    isNew && this.K.status(this.status, e);
  }
  u(code = 4e3) {
    const {oe: socket} = this;
    this.oe = void 0, this.Ot = !1, this.z.ps(), this.kt?.(), this.kt = void 0, this.r?.abort(), 
    clearTimeout(this.St), socket?.close(code);
  }
  Ge() {
    this.u(), this.Ct();
  }
  get bi() {
    return !!this.r?.signal.aborted;
  }
  C() {
    const time = now();
    const slept2 = time > this.Kn + 3e3;
    this.Kn = time, slept2 && "connected" === this.status && this.wake();
  }
  ze(f, ms) {
    const timer = setTimeout(() => {
      this.Ps.delete(timer), f();
    }, ms);
    this.Ps.add(timer);
  }
  async leave() {
    if (this.Pt = !0, "connected" === this.status) {
      const left = this.request({
        do: "leave"
      }).catch(() => {});
      await Promise.race([ left, new Promise(done => this.ze(done, 1e3)) ]);
    }
    this.close();
  }
  close(error) {
    "closed" !== this.status && (this.status = "closed", clearInterval(this.In), this.Ps.forEach(clearTimeout), 
    this.u(1e3), this.he = error, this.w.u(() => !0, error ?? roomLeft), this.K.status("closed", error));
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
    this.ke = /* @__PURE__ */ new Map;
  }
  o(topic, f) {
    const set = getOrMake(this.ke, topic, () => /* @__PURE__ */ new Set);
    return set.add(f), () => {
      set.delete(f), set.size || this.ke.get(topic) !== set || this.ke.delete(topic);
    };
  }
  h(topic, ...args) {
    for (const f of [ ...this.ke.get(topic) ?? [] ]) callListener(f, args);
  }
};

var Lease = class {
  constructor(connection, changed, isDetached) {
    this.t = connection, this.T = changed, this.Oi = isDetached, this.Oe = !1, this.grace = 15e3, 
    this.k = 0, this.Tt = -1 / 0, this.Qe = -1 / 0, this.ce = 1 / 0, this.J = /* @__PURE__ */ new Map, 
    this.j = !1;
  }
  get Et() {
    return this.grace < 1e3 ? 3e3 : .9 * this.grace;
  }
  get xe() {
    return this.Oe || now() >= this.k && !this.wi;
  }
  get jt() {
    return this.J.size > 0 && !this.xe;
  }
  get wi() {
    return this.Qe <= this.Tt && this.t.ds;
  }
  ki(sentAt) {
    return now() - sentAt < this.Et / 2;
  }
  get Es() {
    return this.Et / 3;
  }
  Rt(name, probe2) {
    this.J.size || (this.Qe = Math.max(this.Qe, this.Tt)), this.J.set(name, probe2), 
    this.C();
  }
  u(name) {
    this.J.delete(name) && this.C();
  }
  _t(sentAt) {
    this.j || sentAt <= this.Tt || this.Oi() || (this.Tt = sentAt, this.k = Math.max(this.k, sentAt + this.Et), 
    this.Rs(this.Oe && now() >= this.k), this.C());
  }
  fs(helloSentAt, grace = this.grace) {
    this.grace = grace, this.Oe && this.J.size || this._t(helloSentAt), this.Hn(), this.C();
  }
  ps() {
    this.k = Math.min(this.k, now() + this.grace), this.C();
  }
  end(forGood = !1) {
    this.j || (this.j = forGood), this.k = 0, this.Rs(!0), this.C();
  }
  js() {
    now() >= this.ce && this.C();
  }
  C() {
    if (clearTimeout(this.b), this.ce = 1 / 0, this.j || !this.J.size) return;
    const time = now();
    this.xe ? this.Rs(!0) : time >= this.k && (this.k = time + Math.min(2e3, this.Et));
    const askAt = () => this.Qe + this.Es;
    time >= askAt() && this.Hn(), this.ce = Math.min(this.Oe ? 1 / 0 : this.k, askAt() > time ? askAt() : 1 / 0);
    for (const probe2 of [ ...this.J.values() ]) {
      const left = probe2.Xe?.() ?? 1 / 0;
      left > 0 ? this.ce = Math.min(this.ce, time + left) : (probe2.Xe = void 0, this.T());
    }
    clearTimeout(this.b), this.ce < 1 / 0 && !this.j && (this.b = setTimeout(() => this.C(), this.ce - time));
  }
  Hn() {
    if ("connected" !== this.t.status || !this.J.size) return;
    const sentAt = this.Qe = now();
    for (const probe2 of this.J.values()) this.Ne(probe2.X, {
      once: !0
    }).then(valid => {
      valid || probe2.xi?.(), this._t(sentAt);
    }, () => {});
  }
  async Ne(body, options) {
    try {
      const ok = await this.t.request(body, options);
      return !("valid" in ok) || ok.valid;
    } catch (e) {
      if ("forbidden" !== e.code || "validate" !== body.do) throw e;
    }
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
  Rs(lapsed) {
    lapsed !== this.Oe && (this.Oe = lapsed, this.T());
  }
};

var SortedNames = class {
  constructor(names) {
    this.Se = [ [] ];
    for (const name of [ ...names ].sort()) this.Gn(name);
  }
  _s(name) {
    const {Se: blocks} = this;
    const b = search(blocks.length - 1, i => blocks[i + 1][0] <= name);
    return [ b, search(blocks[b].length, i => blocks[b][i] < name) ];
  }
  Gn(name) {
    const [b, i] = this._s(name);
    const block = this.Se[b];
    block.splice(i, 0, name), block.length > 512 && this.Se.splice(b + 1, 0, block.splice(256));
  }
  u(name) {
    const {Se: blocks} = this;
    const [b, i] = this._s(name);
    blocks[b].splice(i, 1), !blocks[b].length && blocks.length > 1 && blocks.splice(b, 1);
  }
  Si(prefix) {
    const found = [];
    for (let [b, i] = this._s(prefix); b < this.Se.length; b++, i = 0) for (const block = this.Se[b]; i < block.length; i++) {
      if (!block[i].startsWith(prefix)) return found;
      found.push(block[i]);
    }
    return found;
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
    this.locks = /* @__PURE__ */ new Map, this.ee = /* @__PURE__ */ new Map, this.le = /* @__PURE__ */ new Map, 
    this.Qn = (a, b) => {
      const [x, y] = [ this.entries.get(a), this.entries.get(b) ];
      return x && y ? x.created_rev - y.created_rev || (a < b ? -1 : 1) : Number(!x) - Number(!y);
    };
  }
  Xn(start) {
    return start.endsWith("\0") ? [ ...this.entries.keys() ].filter(place => place.startsWith(start)) : (this.Mt ?? (this.Mt = new SortedNames(this.entries.keys())), 
    this.Mt.Si(start));
  }
  add(page) {
    this.session = page.session;
    for (const [store2, entries] of Object.entries(page.stores)) for (const e of entries) this.entries.set(`${store2}\0${e.key}`, Object.assign(e, {
      type: "put",
      store: store2
    }));
    for (const p of page.peers) this.peers.set(p.peer, p);
    for (const m of page.messages ?? []) getOrMake(this.ee, m.topic, () => []).push(keptMessage(m));
    for (const l of page.locks) this.locks.set(`${l.store}\0${l.key}`, {
      holders: l.holders,
      waiting: l.queue.length,
      next: l.queue.slice(0, 10).map(w => w.owner)
    });
  }
  Pi(last2) {
    for (const [topic, list] of this.ee) list.length === last2 && this.le.set(topic, {
      before: list[0].id
    });
  }
  Ms(e) {
    const at = "key" in e ? `${e.store}\0${e.key}` : "";
    switch (e.type) {
     case "put":
      return this.Ci(at, e);

     case "message":
      return void (e.id && this.ee.set(e.topic, [ ...this.$t(e.topic), keptMessage(e) ]));

     case "message_deleted":
      return this.le.get(e.topic)?.$s?.add(e.id), void this.ee.set(e.topic, this.$t(e.topic).filter(m => m.id !== e.id));

     case "delete":
      return void (this.entries.delete(at) && this.Mt?.u(at));

     case "lock":
      return this.ji(at, e);

     case "session":
      return this.ee.clear(), this.le.clear(), void (this.session = "started" === e.state ? e.session : null);

     case "peer":
      "left" === e.state ? this.peers.delete(e.peer.peer) : this.peers.set(e.peer.peer, e.peer);
    }
  }
  Ci(at, e) {
    e.delta && (e.value = patched(this.entries.get(at).value, e.delta), delete e.delta), 
    this.entries.has(at) || this.Mt?.Gn(at), this.entries.set(at, e);
  }
  $t(topic) {
    return this.ee.get(topic) ?? none;
  }
  ji(at, e) {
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
    this.A = own, this.name = name, this.value = copy(own, name), this.As = this.$ = copy(own, name);
  }
  At() {
    this.As = copy(this.value);
  }
  qt() {
    this.value = copy(this.As), this.A = this.$ = 0;
  }
  I() {
    const own = copy(this.A, this.name);
    const changed = !equal(own, this.$);
    if (changed && !equal(this.value, this.$)) throw badRequest(`${this.name} was changed both in the draft and outside`);
    this.value = changed ? own : copy(this.value, this.name), this.A = this.$ = 0;
  }
};

var inexactError = () => badRequest("a number with more digits than JavaScript can hold cannot be changed or copied");

var Draft = class _Draft {
  constructor(base, beforeWrite) {
    this.c = base, this.Ws = beforeWrite, this.i = /* @__PURE__ */ new Map, this.read = /* @__PURE__ */ new Set, 
    this.qs = /* @__PURE__ */ new Set, this.Ce = /* @__PURE__ */ new Map, this.Ls = /* @__PURE__ */ new Map, 
    this.Zn = !1;
  }
  get Lt() {
    if (this.Pe) return this.Pe.Lt;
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
      Lt: proxy,
      l: this
    };
    return this.Pe = lent, proxy;
  }
  get(k, onlyOwn) {
    if (this.i.has(k)) return this.i.get(k)?.value;
    if (!has(this.c, k)) return this.qs.add(k), onlyOwn ? void 0 : Object.prototype[k];
    const v = this.c[k];
    return isObject(v) ? getOrMake(this.Ce, k, () => new _Draft(v, this.Ws)).Lt : (checkRead(this.c, k), 
    this.read.add(k), Array.isArray(v) ? getOrMake(this.Ls, k, () => new Assigned(v, k)).value : v);
  }
  set(k, v) {
    if ("symbol" == typeof k) throw badRequest("a key cannot be a symbol");
    return void 0 === v ? this.delete(k) : (this.Ws?.(), this.i.set(k, new Assigned(v, k)), 
    !0);
  }
  delete(k) {
    return "symbol" == typeof k || (this.Ws?.(), has(this.c, k) ? this.i.set(k, void 0) : (this.i.delete(k), 
    this.qs.add(k))), !0;
  }
  keys() {
    return this.Zn = !0, [ .../* @__PURE__ */ new Set([ ...Object.keys(this.c), ...this.i.keys() ]) ].filter(k => !this.i.has(k) || this.i.get(k));
  }
  Ks() {
    const all = new Map([ ...this.i ].map(([k, v]) => [ k, v?.value ]));
    for (const [k, {value}] of this.Ls) all.has(k) || equal(value, this.c[k]) || all.set(k, value);
    return all;
  }
  get Is() {
    return [ ...this.Ce.values(), ...this.Ls.values(), ...this.i.values() ];
  }
  At() {
    this.Yn = new Map(this.i);
    for (const part of this.Is) part?.At();
  }
  qt() {
    this.i = new Map(this.Yn);
    for (const part of this.Is) part?.qt();
  }
  I() {
    for (const part of this.Is) part?.I();
    this.Pe && (this.Pe.l = new _Draft(this.value())), this.Pe = void 0;
  }
  get T() {
    return this.Ks().size > 0 || [ ...this.Ce ].some(([k, d]) => !this.i.has(k) && d.T);
  }
  value() {
    if (!this.T) return this.c;
    const result = {
      ...this.c
    };
    for (const [k, d] of this.Ce) put(result, k, d.value());
    for (const [k, v] of this.Ks()) void 0 === v ? delete result[k] : put(result, k, copy(v));
    return result;
  }
  er(patch, path, tested = !1, isReplaced = !1) {
    const test = (path2, value) => {
      tested || (isInexact(value) ? patch.Ye = !0 : patch.tests.push({
        op: "test",
        path: path2,
        value
      }));
    };
    const changes = isReplaced ? [] : [ ...this.Ks() ];
    const used = [ ...this.read, ...this.Ce.keys(), ...changes.map(([k]) => k) ];
    const missing = [ ...this.qs ];
    !missing.length && used.every(k => /^(\d+|-)$/.test(k)) && missing.push(""), (this.Zn || missing.length > patch.tr || missing.some(k => has(this.c, k))) && (path ? test(path, this.c) : patch.Ye = !0, 
    tested = !0);
    for (const k of tested ? [] : missing) patch.tr--, patch.tests.push({
      op: "absent",
      path: pointer(path, k)
    });
    for (const k of this.read) test(pointer(path, k), unround(this.c, k));
    for (const [k, d] of this.Ce) d.er(patch, pointer(path, k), tested, isReplaced || this.i.has(k));
    for (const [k, value] of changes) patch.sr.push({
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
    this.f = place, this.entry = entry, this.Ft = fallback, this.U = tx, this.options = {}, 
    this.read = !1, this.Wt = !1, this.Ze = !1, this.Kt = !1, this.nr = !1, this.de = [], 
    this.et = 0, this.je = !1, this.It = !1;
  }
  Ti() {
    const {entry, l: draft, value, i: written, Te: writtenBefore, options, fence} = this;
    const {te: predicted, et: computations, je: expectsRefusal} = this;
    return draft?.At(), value?.At(), () => {
      this.entry = entry, this.l ?? (this.l = draft), this.value = value, this.i = written, 
      this.Te = writtenBefore, this.options = options, this.te = predicted, this.et = computations, 
      this.je = expectsRefusal, this.fence = fence, this.de = [], value?.qt(), this.l?.qt(), 
      this.l?.I();
    };
  }
  get Fs() {
    return this.entry ? this.entry.value : this.Ft;
  }
  ir(own) {
    const op = {
      initial: initialFor(own, this.Ft),
      ...own,
      ...this.f,
      fence: this.fence
    };
    return "remove" === own.do && checkRemoval(own, this.Fs), 1 === this.de.push(op) && (this.rr = this.Ds()), 
    this.et++, op;
  }
  get Ei() {
    return this.et && this.et * byteLength(JSON.stringify([ this.S() ]));
  }
  Ns() {
    if (this.de.length) throw badRequest(`${this.f.key} cannot be used after an atomic operation on it`);
  }
  se() {
    if (this.Ns(), !this.te) return;
    const {value} = this.te;
    this.te = void 0, this.It = !0, void 0 !== value && this.assign(value);
  }
  get() {
    this.U.Ee = !0, this.se(), "deleted" === this.i && "deleted" === this.Te && void 0 !== this.Ft && (this.i = this.Te = this.entry = this.l = void 0, 
    this.It = !0);
    const {entry, Fs: old} = this;
    if (this.read || (this.read = "deleted" === this.i && void 0 !== this.Ft), !this.i) {
      const beforeWrite = () => {
        refuseLate(), this.Ns();
      };
      if (entry && isObject(old)) return (this.l ?? (this.l = new Draft(old, beforeWrite))).Lt;
      this.read = !0, entry && checkRead(entry, "value"), void 0 !== old && (this.value ?? (this.value = new Assigned(old, this.f.key)));
    }
    return this.value?.value;
  }
  Ri() {
    return this.se(), this.entry && !this.i && (this.Kt = !0), this.exists;
  }
  set(value, options) {
    if (this.se(), options.absent) {
      if (this.exists) throw keyExists(this.f.key);
      this.read = !0;
    }
    this.i = "set", this.value = new Assigned(value, this.f.key), this.options = options;
  }
  assign(value, dependOnAll = !1) {
    this.se(), this.read || (this.read = dependOnAll), "set" !== this.i && (this.i = this.entry && "deleted" !== this.i ? "changed" : "set"), 
    this.value = new Assigned(value, this.f.key);
  }
  delete(dependOnAll = !1) {
    this.se(), this.read || (this.read = dependOnAll), this.i = "deleted", this.value = void 0, 
    this.options = {};
  }
  I(hasOperations) {
    this.It || (this.It = hasOperations && !this.entry && "set" === this.Te), this.Te = this.i, 
    this.de.length && !equal(this.rr, this.Ds()) && this.Ns(), this.l?.I(), this.value?.I(), 
    this.de.length && (this.te = {
      value: this.S()
    }), this.de = [];
  }
  get exists() {
    return void 0 !== this.S();
  }
  tt(time) {
    const {ttl} = this.options;
    return "set" !== this.i ? this.entry?.expires_at : ttl ? new Date(time + ttl).toJSON() : void 0;
  }
  get _i() {
    if ("set" === this.i) return this.options.ttl ?? this.options.ttl_ms ?? 1 / 0;
  }
  Vs(peer, self = peer) {
    this.se(), this.read = this.nr = !0;
    const bound = "set" === this.i ? this.options.bind : this.entry?.bound_to;
    return !!peer && this.exists && peer === (!0 === bound ? self : bound);
  }
  get or() {
    return !this.i && (this.l ? this.l.T : !!this.value && !equal(this.value.value, this.Fs));
  }
  S() {
    let value = this.te ? this.te.value : this.Ds();
    for (const op of this.de) {
      const next = predict(op, void 0 === value ? op.initial : value);
      void 0 !== next ? value = next : this.je || (this.je = "remove" !== op.do);
    }
    return value;
  }
  Ds() {
    if (this.l && !this.i) return this.l.value();
    const value = this.i || this.or ? this.value?.value : this.entry?.value;
    return value && copy(value);
  }
  Mi(ifs) {
    const entry = this.entry;
    return !entry.rev || !(!this.Wt || this.nr || isRounded(entry, "value")) && JSON.stringify([ ifs, entry.value ]).length < 262144;
  }
  Re(ifs, then, peeks, absentLeft) {
    const {entry, l: draft, options, fence, i: written, or: changedInPlace} = this;
    const value = this.value?.value;
    const unchanged = entry ? this.Mi(ifs) ? {
      value: entry.value
    } : {
      rev: entry.rev
    } : {
      absent: !0
    };
    const patch = {
      tests: [],
      sr: [],
      Ye: this.read || this.Ze || !(!written || !draft),
      tr: absentLeft
    };
    if (draft?.er(patch, "", patch.Ye), this.Wt && ifs.push({
      ...this.f,
      ...unchanged
    }), !written && !changedInPlace) {
      if (this.Wt) return;
      const {tests} = patch;
      return void (tests.length && JSON.stringify([ ifs, tests ]).length < 40 * absentLeft && !patch.Ye ? ifs.push({
        ...this.f,
        tests
      }) : this.read || draft ? ifs.push({
        ...this.f,
        ...unchanged
      }) : this.Kt && !this.Ze ? ifs.push({
        ...this.f,
        exists: !0
      }) : this.Ze && (this.Kt ? ifs : peeks).push({
        ...this.f,
        ...unchanged
      }));
    }
    this.Kt && ifs.push({
      ...this.f,
      exists: !0
    });
    const rest = {
      ...this.f,
      if: patch.Ye ? unchanged : void 0,
      fence
    };
    if (!written && draft) then.push({
      do: "patch",
      ops: [ ...patch.tests, ...patch.sr ],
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
    this.c = base, this.Ee = !1, this.keys = /* @__PURE__ */ new Map, this.F = /* @__PURE__ */ new Set, 
    this.D = [], this.Dt = /* @__PURE__ */ new Map, this._e = /* @__PURE__ */ new Map, 
    this.$ = /* @__PURE__ */ new Map, this.Bs = [], this.ar = 0, this.$i = /* @__PURE__ */ new Map, 
    this.hr = !1, this.zs = 0;
  }
  key(at, fence) {
    const id = placeId(at);
    const isNew = !this.F.has(id);
    isNew && this.$.set(id, this.Nt(at)), this.F.add(id);
    const k = getOrMake(this.keys, id, () => new KeyDraft(at, this.c.N(at), this.c.Vt(at), this));
    return isNew && this.Bs.push(k.Ti()), k.fence = fence ?? k.fence, k;
  }
  Nt(at) {
    const id = placeId(at);
    return this.F.has(id) ? this.$.get(id) : this.cr(at);
  }
  cr(at) {
    const key = this.keys.get(placeId(at));
    return key ? key.S() : this.c.N(at)?.value;
  }
  Js(at) {
    const key = this.key(at);
    return key.se(), key.Ze = this.Ee = !0, freeze(this.Nt(at));
  }
  Ai(at) {
    this.Ee = !0;
    for (const [id, k] of this.keys) id.startsWith(placeId(at)) && k.se();
    const entries = this.c.Bt(at);
    const max_rev = entries.reduce((max, e) => Math.max(max, e.rev), 0);
    this.Dt.set(placeId(at), {
      store: at.store,
      prefix: at.key,
      count: entries.length,
      max_rev
    });
  }
  clear(at, held) {
    const {store: store2, key: prefix} = at;
    const start = placeId(at);
    for (const {key} of this.c.Bt(at)) this.key({
      store: store2,
      key
    });
    for (const [id, k] of this.keys) id.startsWith(start) && this.key(k.f).delete();
    const fences = [ ...held ].filter(([id]) => id.startsWith(start)).map(([id, n]) => [ id.slice(store2.length + 1), n ]);
    this._e.set(start, {
      do: "delete",
      store: store2,
      prefix,
      fences: fences[0] && Object.fromEntries(fences)
    });
  }
  Us(call) {
    this.F.clear(), this.$.clear(), this.Bs = [], this.Ee = !1;
    const cleared = new Map(this._e);
    const length = this.ar = this.D.length;
    _Transaction.P = !0;
    try {
      const result = call(this);
      for (const id of this.F) this.keys.get(id).I(this.D.length > length);
      return this.qi(), result;
    } catch (e) {
      for (const undo of this.Bs) undo();
      throw this.D.length = length, this._e = cleared, e;
    } finally {
      _Transaction.P = !1;
    }
  }
  qi() {
    const {$i: created} = this;
    const keys = [ ...this.F ].filter(id => void 0 === this.$.get(id)).map(id => this.keys.get(id)).filter(k => k.exists);
    this.hr || (this.hr = keys.some(k => k.entry || k.f.key < (created.get(k.f.store) ?? "")));
    for (const {f: place} of keys) place.key > (created.get(place.store) ?? "") && created.set(place.store, place.key);
  }
  add(op) {
    this.D.push(op);
  }
  get Hs() {
    return this.Dt.size + this._e.size;
  }
  get Li() {
    return [ ...this.keys.values() ].some(k => k.It);
  }
  get Wi() {
    return this.D.length === this.ar && [ ...this.F ].every(id => equal(this.$.get(id), this.keys.get(id).S()));
  }
  Ki() {
    const {c: base, keys} = this;
    return {
      Vt: at => base.Vt(at),
      Bt: at => base.Bt(at).map(e => ({
        ...e,
        rev: 0
      })),
      N: at => {
        const key = keys.get(placeId(at));
        if (!key) return base.N(at);
        const value = key.S();
        return void 0 === value ? void 0 : {
          value
        };
      }
    };
  }
  get size() {
    return this.keys.size + this.D.length + this.Hs;
  }
  get Ii() {
    return (4 << 20) / [ ...this.keys.values() ].reduce((sum, k) => sum + k.Ei, 0);
  }
  Re() {
    const ifs = [ ...this.Dt.values() ];
    const then = [ ...this._e.values() ];
    const peeks = [];
    for (const [id, k] of this.keys) {
      const isUnder = prefixes => [ ...prefixes.keys() ].some(start => id.startsWith(start));
      const [ownIfs, ownPeeks] = isUnder(this.Dt) ? [ [], [] ] : [ ifs, peeks ];
      const ops = [];
      k.Re(ownIfs, ops, ownPeeks, 100);
      for (const op of ops) isUnder(this._e) && (op.if && ownIfs.push({
        ...k.f,
        ...op.if
      }), op.if = void 0, "delete" === op.do) || then.push(op);
    }
    return ifs.push(...peeks.splice(0, 128 - ifs.length)), this.zs = peeks.length, then.push(...this.D), 
    {
      ...ifs.length && {
        if: ifs
      },
      then,
      sums_only: !0
    };
  }
};

_Transaction.P = !1;

var Transaction = _Transaction;

var WeakCache = class {
  constructor() {
    this.refs = /* @__PURE__ */ new Map, this.lr = 0;
  }
  get(name) {
    return this.refs.get(name)?.deref();
  }
  set(name, value) {
    const {refs} = this;
    if (refs.size > this.lr) {
      for (const [name2, ref] of refs) ref.deref() || refs.delete(name2);
      this.lr = 2 * refs.size;
    }
    return refs.set(name, globalThis.WeakRef ? new WeakRef(value) : {
      deref: () => value
    }), value;
  }
};

var Answer = class _Answer extends Promise {
  constructor() {
    super(...arguments), this.dr = !1;
  }
  static get [Symbol.species]() {
    return Promise;
  }
  then(ok, failed2) {
    return this.dr = !0, super.then(ok, failed2);
  }
  static of(start, report) {
    const answer = new _Answer(start);
    return Promise.prototype.then.call(answer, void 0, e => {
      setTimeout(() => answer.dr || report(e));
    }), answer;
  }
};

var mustPrecede = (earlier, {U: tx, g: calls}) => earlier.D.length + earlier.Hs + tx.Hs > 0 || [ ...earlier.F ].some(id => tx.keys.has(id)) || calls.some(c => c.os || c.pe);

var notApplied = limit => unavailable("no server has applied the write in time" + (limit ? `: ${limit.message}` : ""));

var contentionError = () => new ConclaveError("conflict", "others keep changing what it reads; use an atomic operation such as add, or a lock, whose queue is fair", "safe");

var isOutdated = e => "conflict" === e.code && !isHiddenConflict(e);

var isAtomicRefusal = ({pr: operations}, {code, details}) => /^(conflict|wrong_type)$/.test(code) && /^(add|append|remove|update)$/.test(operations?.[details.index]?.do);

var changedByOthers = "others have changed what this write depends on";

var Writer = class {
  constructor(base, link) {
    this.c = base, this.R = link, this.d = [], this.Me = [], this.$e = !1, this.ue = !1, 
    this.q = {
      V: 0
    }, this.Xs = 0, this.ot = 0, this.yr = [], this.ht = 0, this.gr = /* @__PURE__ */ new Set, 
    this.Qs = call => {
      const tx = new Transaction(this.c);
      this.r(tx, call);
      const body = tx.Re();
      const isTest = step => /^(test|absent)$/.test(step.op);
      return [ body.if, body.then.map(op => [ op.if, op.ops?.filter(isTest) ]) ];
    }, this.p = new Transaction(base);
  }
  get vr() {
    return this.ue;
  }
  get Y() {
    return this.ue || this.d.length > 0;
  }
  get a() {
    return this.Me.flatMap(f => f.g);
  }
  Ys(place) {
    return this.p.keys.get(place);
  }
  call(run, options = {}, traits) {
    const {defaultDeadline, deadline = defaultDeadline ?? 1e4, optimistic = !0} = options;
    const hasDefault = void 0 !== defaultDeadline && void 0 === options.deadline;
    return Answer.of((resolve, reject) => {
      if (Transaction.P) throw badRequest("the function that changes the state must not be async, or write elsewhere");
      if (this.j) throw this.j;
      if (checkDeadline(defaultDeadline), hasDefault && this.ht >= 1e4) throw new ConclaveError("limit_exceeded", "too many writes are waiting", "safe", {
        limit: "waiting_writes",
        max: 1e4
      });
      const call = {
        ...traits,
        Us: run,
        Ht: this.Ht,
        st: 0,
        ur: hasDefault ? this.Xs + 1e4 : void 0,
        optimistic,
        H: !1,
        k: performance.now() + deadline,
        resolve,
        reject
      };
      deadline < 2 ** 31 && (call.b = setTimeout(() => this.Zs(), deadline)), this.Y || (this.ot = 0, 
      this.it = void 0), this.d.push(call), this.R.zi?.(), call.pe || this.en(1), optimistic && this.tn(call), 
      call.H || this.fe();
    }, e => this.R._(e));
  }
  en(change) {
    this.ht += change, this.R.Ji?.();
  }
  r(tx, call) {
    this.P = tx;
    const run = part => tx.Us(() => {
      const result = part(tx);
      if (call.br?.some(later => mustPrecede(tx, later))) throw new ConclaveError("conflict", changedByOthers, "safe");
      return result;
    });
    try {
      return run(() => {
        for (const {qe: loss} of call.E ?? []) if (loss) throw loss;
        call.as?.(tx);
      }), {
        S: run(call.Us)
      };
    } catch (e) {
      return {
        ne: [ e ]
      };
    } finally {
      this.P = void 0;
    }
  }
  nt(tx, call, {ne: thrown}) {
    if (call.ne = thrown, !thrown) return;
    const [e] = thrown;
    call.optimistic = !1, (!tx.Ee || e instanceof ConclaveError && "bad_request" === e.code) && this.G([ call ], e);
  }
  tn(call) {
    this.nt(this.p, call, this.r(this.p, call)), call.ne || this.R.T(this.p.F);
  }
  sn() {
    const before2 = this.p;
    const tx = new Transaction(this.c);
    for (const call of this.a) call.optimistic && this.r(tx, call);
    for (const call of this.d) call.optimistic && this.nt(tx, call, this.r(tx, call));
    this.p = tx, this.R.T(/* @__PURE__ */ new Set([ ...before2.keys.keys(), ...tx.keys.keys() ]));
  }
  fe() {
    const isReady = this.R.Le();
    if (isReady || (this.it = void 0), isReady && this.d.length) return this.$e ? queueMicrotask(() => this.ct(this.$e)) : void (this.ue || this.Ae || (this.ue = !0, 
    queueMicrotask(() => {
      const isWary = call => call?.Ui || this.q.rt && this.je(call);
      for (;this.Me.length < 32 && isWary(this.d[0]); ) this.nn(!0);
      this.Me.length || this.nn();
    })));
  }
  je(call) {
    const tx = new Transaction(this.c);
    return !(!call || this.r(tx, call).ne) && [ ...tx.keys.values() ].some(k => k.je);
  }
  ct(on) {
    for (this.$e = on; on && this.R.Le() && this.d.length; ) this.nn();
    this.Gt(), this.fe();
  }
  async nn(expectsRefusal) {
    const {Me: flights, q: pace} = this;
    const flight = pack(this.d.slice(0, expectsRefusal ? 1 : pace.rt), {
      c: !expectsRefusal && flights[flights.length - 1]?.U.Ki() || this.c,
      Di: !flights.length,
      Ni: pace.V > 0,
      Je: this.$e ? void 0 : this.R.Je?.(),
      r: (tx, call) => this.r(tx, call),
      nt: (tx, call, run) => this.nt(tx, call, run),
      Gs: () => this.Gs(),
      Vi: () => {
        this.ot++;
      }
    });
    this.ue = !0, this.it ?? (this.it = performance.now()), flights.push(flight), this.d = without(this.d, flight.g);
    try {
      const response = flight.g[0]?.os?.() ?? this.send(flight);
      response && await response;
    } catch (e) {
      flight.error = e;
    }
    flight.rn = !0, flights.every(f => f.rn) && this.Hi();
  }
  Gs() {
    const {ot: splits, d: unsent} = this;
    const hasTime = call => call.k > performance.now() + 5e3;
    const isEndless = !unsent[0].b && !this.$e;
    return splits < 10 || isEndless && splits < 200 && (() => [ this, ...this.gr ].every(writer => writer.d.every(hasTime)))();
  }
  send(flight) {
    const {g: calls, U: tx, zt: uses, results} = flight;
    const body = tx.Re();
    const guards = calls[0]?.E;
    const hasRead = body.if;
    if (flight.pr = body.then, calls.every(c => c.H) || !(body.then.length || hasRead || guards)) return;
    guards && (body.if = [ ...guards.map(({at, fence}) => ({
      ...at,
      fence
    })), ...hasRead ?? [] ]);
    const writesTooMuch = body.then.length > 128;
    if (writesTooMuch || (body.if ?? []).length > 128) throw badRequest(`a transaction can ${writesTooMuch ? "write" : "read"} at most 128 keys`);
    if (tx.zs && !calls[0].ne) throw badRequest("a transaction can read at most 128 keys; read a list with tx.entries");
    return this.R.send({
      do: "txn",
      ...body
    }).then(answer => {
      if (!1 === answer.applied) throw guards && !hasRead ? new ConclaveError("stale_fence", "the servers have refused the fence of the lock") : new ConclaveError("conflict", changedByOthers);
      for (const [i, c] of calls.entries()) {
        const result = c.me && answer.results[body.then.indexOf(uses[i][1])];
        result && !isRounded(result, "value", unsafe) && (results[i] = result.value);
      }
    });
  }
  Hi() {
    const flights = this.Me.splice(0);
    const time = performance.now();
    this.mr = flights.find(f => "rate_limited" === f.error?.code)?.error;
    const isContended = flights.some(f => f.error && isOutdated(f.error));
    isContended && (this.Xs += time - (this.it ?? time)), this.it = isContended ? time : void 0;
    for (const {g: calls, results} of flights.filter(f => !f.error)) {
      this.q = {
        V: 0
      };
      for (const [i, c] of calls.entries()) this.I(c, () => c.resolve(results[i]));
    }
    const maybeApplied = [];
    for (const flight of flights.reverse()) {
      const {error} = flight;
      error && this.Be(flight, error, maybeApplied), error && "unknown" !== error.retry && "unknown_outcome" !== error.code || maybeApplied.push(flight);
    }
    this.ue = !1;
    const wentAsShown = flights.every(f => !f.error && f.g.every(c => c.optimistic));
    this.R.rn(wentAsShown && this.d.length > 1e3), this.d.some(c => c.wr) && this.Zs(), 
    this.fe(), this.Gt();
  }
  Be(flight, e, later) {
    if (later.length && "safe" === e.retry) return this.G(flight.g, e);
    const verdict = judge({
      ...flight,
      Qs: this.Qs
    }, e, this.q, this.Xs);
    const {Ut: repeated, cause} = verdict;
    this.q = verdict.q, this.d = [ ...repeated, ...this.d ];
    for (const c of repeated) c.br = later.concat(c.br ?? []);
    for (const [calls, error] of verdict.M) this.G(calls, error);
    flight.kr && this.G(repeated, flight.kr);
    for (const c of verdict.fr ?? []) c.Fi = !0;
    for (const c of verdict.Bi ?? []) c.Ui = !0;
    if ("conflict" === cause) for (const c of repeated) isBlind(c) || c.st++;
    if (cause && "retry" !== cause) for (const c of this.d) c.wr = !0;
    "neighbour" === cause ? this.ot = Math.max(this.ot, 10) : cause && this.Gi("safe" === e.retry ? Number(e.details.retry_after_ms ?? 50) : 0);
  }
  Gi(wait) {
    const {V: retries} = this.q;
    !wait && retries <= 3 || (clearTimeout(this.Ae), this.Ae = setTimeout(() => {
      this.Ae = void 0, this.fe();
    }, wait + Math.random() * Math.min(1e3, 5 * 2 ** retries)));
  }
  I(call, how) {
    call.H || (call.H = !0, clearTimeout(call.b), call.pe || this.en(-1), call.ne ? call.reject(call.ne[0]) : how());
  }
  G(calls, e) {
    for (const c of calls) c.as && "forbidden" === e?.code && (c.ne = void 0), this.I(c, () => c.reject(e));
    this.d = this.d.filter(c => !c.H), this.Gt();
  }
  Zs() {
    const due = c => performance.now() + 5 >= c.k;
    const isHealthy = this.R.Le();
    const advise2 = e => this.R.Qi?.(e) ?? e;
    this.G(this.a.filter(due).filter(c => {
      const left = c.k + 2e3 - performance.now();
      return !(!c.H && c.wr && isHealthy && !(left <= 5) && (clearTimeout(c.b), c.b = setTimeout(() => this.Zs(), left), 
      1));
    }), advise2(new ConclaveError("unknown_outcome", "no server has responded in time; the write may be applied", "unknown")));
    const waiting = this.d.filter(due);
    waiting.length && (this.G(waiting.filter(c => c.st > (isHealthy ? 0 : 3)), contentionError()), 
    this.G(waiting, advise2(notApplied(isHealthy ? this.mr : void 0))), this.sn());
  }
  u(e, matches2) {
    for (const flight of this.Me) flight.kr = e;
    this.on(e, matches2);
  }
  on(e, matches2 = () => !0) {
    this.G(this.d.filter(matches2), e), this.sn();
  }
  end(e) {
    this.j = e, clearTimeout(this.Ae), this.Ae = void 0, this.G(this.a, "session_ended" === e.code ? e : mayBeApplied(e)), 
    this.on(e);
  }
  Xi() {
    return new Promise(done => {
      this.yr.push(done), this.Gt();
    });
  }
  Gt() {
    !this.$e && this.ue || this.d.length || this.yr.splice(0).forEach(done => done());
  }
};

var Core = class extends Emitter {
  constructor(options, watch, defaultAt, defaultDeadline) {
    super(), this.watch = watch, this.Vt = defaultAt, this.defaultDeadline = defaultDeadline, 
    this.s = new Replica, this.re = /* @__PURE__ */ new Map, this.hn = new WeakCache, 
    this.versions = /* @__PURE__ */ new Map, this.Or = new WeakCache, this.xr = /* @__PURE__ */ new WeakSet, 
    this.Sr = /* @__PURE__ */ new Set, this.Qt = /* @__PURE__ */ new Set, this.Xt = !1, 
    this.node = "", this.Yi = /* @__PURE__ */ new Set, this.Yt = 0, this.p = /* @__PURE__ */ new Map, 
    this.lt = /* @__PURE__ */ new Map, this.Pr = 0, this.dt = [], this.Zt = !1, this.ie = !1, 
    this.ut = {}, this.n = new Writer(this, {
      Je: () => this.t.w.Je(),
      send: async body => {
        try {
          const sentAt = now();
          const {session} = this.s;
          const conditions = body.if ?? [];
          session && !this.self && (conditions.length < 128 ? body.if = [ ...conditions, {
            session
          } ] : body.session = session);
          const ok = await this.t.request(body);
          return this.m._t(sentAt), ok;
        } finally {
          this.ie || await new Promise(done => {
            const stop = this.o("complete", () => done(stop()));
          });
        }
      },
      Le: () => this.Le,
      zi: () => this.t.Dn(),
      Qi: e => advise(e, this.t.options),
      _: e => this._(e),
      Ji: () => queueMicrotask(() => {
        this.Xt !== this.n.ht > 0 && (this.Xt = !this.Xt, this.h("saving", this.Xt));
      }),
      T: places => this.update(() => {
        for (const p of places) this.tn(p);
      }),
      rn: keepsShown => this.update(() => {
        this.Zt = !1;
        const ignoresOwn = keepsShown && !!this.self && !this.watch.dn;
        this.Cr(!ignoresOwn, ignoresOwn);
      })
    }), this.t = new Connection(options, this), this.m = new Lease(this.t, () => this.h("lease"), () => "detached" === this.s.peers.get(this.self)?.state);
  }
  get Le() {
    return "connected" === this.t?.status && this.ie && !this.cn;
  }
  N(at) {
    return this.s.entries.get(placeId(at));
  }
  Bt(at) {
    return this.s.Xn(placeId(at)).map(place => this.s.entries.get(place));
  }
  value(place) {
    return this.p.has(place) ? this.p.get(place) : this.s.entries.get(place)?.value;
  }
  jr(peer) {
    const self = this.s.peers.get(this.self);
    return peer?.peer !== this.self && !("detached" === peer?.state && isSamePerson(self, peer));
  }
  tn(place) {
    this.un(place);
    const written = this.n.Ys(place);
    written ? this.p.set(place, written.S()) : this.p.delete(place);
  }
  un(place) {
    this.lt.has(place) || this.lt.set(place, [ this.value(place), this.s.entries.get(place) ]), 
    this.Tr(place);
  }
  Tr(place) {
    const store2 = storeOf(place);
    this.versions.set(store2, (this.versions.get(store2) ?? 0) + 1);
    for (const length of this.Sr) this.xr.delete(this.Or.get(place.slice(0, length)));
  }
  update(change) {
    this.Pr++;
    try {
      change();
    } finally {
      --this.Pr || this.Zi();
    }
  }
  Zi() {
    const changed = [];
    const rewritten = /* @__PURE__ */ new Set;
    for (const [place, [old, entry]] of this.lt) {
      const fresh = this.value(place);
      const value = reuse(old, fresh);
      value !== fresh && (this.p.has(place) ? this.p.set(place, value) : this.s.entries.get(place).value = value), 
      freeze(value), value !== old ? changed.push(place) : entry?.rev !== this.s.entries.get(place)?.rev && rewritten.add(storeOf(place)), 
      this.Tr(place);
    }
    const touched = [ ...this.lt.keys() ];
    this.lt.clear();
    const stores = new Set(changed.map(storeOf));
    for (const p of touched) this.hn.get(p)?.es();
    for (const p of changed) this.h(`key ${p}`);
    for (const p of touched) this.h(`entry ${p}`);
    for (const s of stores) this.h(`store ${s}`);
    for (const s of rewritten) stores.has(s) || this.h(`metadata ${s}`);
  }
  jt() {
    return this.m.jt;
  }
  vi() {
    return this.n.Y;
  }
  Er(what) {
    if ("connected" !== this.t.status) return Promise.resolve();
    let stop;
    const disconnected = new Promise(done => stop = this.o("status", done));
    return Promise.race([ what, disconnected ]).then(stop);
  }
  _(e) {
    this.ke.has("error") ? this.h("error", e) : console.error(e);
  }
  rev() {
    return !this.ie || this.self && !this.t.resume?.peer ? void 0 : this.ln;
  }
  mi(ok, anew) {
    const before2 = this.self;
    this.self = ok.peer, this.node = ok.node, this.Yt++, anew && before2 && (this.ut.newPeer = !0, 
    this.eo(before2), this.h("locks lost")), !before2 && ok.peer || !this.ut.newSession || this.n.u(sessionEnded, c => c.ur), 
    ok.stream_resumed || (this.ie = !1, this.dt.push({
      reset: "reconnected"
    })), this.Zt = this.n.vr, this.m.fs(this.t.He, ok.grace_ms), this.Rr(ok.rights);
  }
  eo(before2) {
    const {peers} = this.s;
    const old = peers.get(before2);
    old && this.self && (this.an = before2, peers.delete(before2), peers.set(this.self, {
      ...old,
      peer: this.self,
      state: "attached"
    }), this.h("peers"));
  }
  Rr(rights) {
    this.rights = rights, this.h("rights");
  }
  js() {
    this.m.js();
  }
  yi(e) {
    this.ut.newSession = !0, this.m.end(), this.n.u(e), this.ie = !1, this.dt = [], 
    this.Zt = !1;
  }
  pi(e) {
    this.n.u(e);
  }
  _r() {
    if (this.self) return;
    const {session} = this.s;
    const before2 = this.t.resume?.session;
    this.t.resume = session ? {
      session
    } : void 0, before2 && before2 !== session && this.n.u(sessionEnded);
  }
  status(status, error) {
    "closed" !== status && this.t.resume?.peer ? "reconnecting" === status && this.m.ps() : this.m.end("closed" === status), 
    "closed" === status && this.n.end(error ?? roomLeft);
    const detail = this.ut;
    "connecting" !== status && (this.ut = {}), this.h("status", status, {
      ...detail,
      ...error && {
        error
      }
    }), this.n.fe();
  }
  li(frame) {
    if (frame.rights) return this.Rr(frame.rights);
    if (frame.tally) return this.h("tally", frame);
    if (void 0 !== frame.peer_count) return null === frame.peer_count && null !== this.peerCount && this._(new ConclaveError("forbidden", "peerCount needs the right peers")), 
    this.peerCount = frame.peer_count, this.h("peers");
    for (const e of frame.events ?? []) "lock" === e.type && this.h("lock received", e);
    this.dt.push(frame), frame.reset && (this.ie = !1), "number" != typeof frame.rev || frame.more || (this.ln = frame.rev, 
    frame.snapshot && (this.ie = !0)), this.update(() => this.Cr()), frame.snapshot && this.ie && (this.h("complete"), 
    this.n.fe());
  }
  so(frame) {
    return !!this.n.vr && (this.Zt || this.watch.dn || !!frame.events?.some(e => ("put" === e.type || "delete" === e.type) && e.by?.peer === this.self));
  }
  Cr(below, ignoresOwn) {
    let frame;
    for (;(frame = this.dt[0]) && !this.so(frame); ) this.dt.shift(), below = this.Ms(frame, ignoresOwn) || below;
    below && this.n.sn();
  }
  Ms(frame, ignoresOwn) {
    if (frame.reset) this.snapshot = void 0; else {
      if (frame.snapshot) {
        const next = this.snapshot ?? (this.snapshot = new Replica);
        if (next.add(frame.snapshot), frame.more) return !1;
        this.snapshot = void 0;
        for (const at of [ ...this.s.entries.keys(), ...next.entries.keys() ]) this.un(at);
        const own = this.s.peers.get(this.self);
        return own && !next.peers.has(own.peer) && next.peers.set(own.peer, own), this.s = next, 
        this.an = void 0, next.Pi(this.watch.We.messages), this.Yt++, this._r(), this.h("replaced", frame.rev), 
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
        before2 = this.s.entries.get(at), this.un(at), below || (below = !(!this.n.Ys(at) || ignoresOwn && e.by?.peer === this.self));
      }
      return "peer" === e.type && this.Yt++, "peer" === e.type && (e.peer.peer === this.an || "left" === e.state && e.peer.peer === this.self) || this.s.Ms(e), 
      before2;
    });
    for (const [i, e] of events.entries()) "message" !== e.type || e.id && !e.echo && this.self && e.from.peer === this.self || this.message(e), 
    "topic" in e && e.id && this.h(`kept ${e.topic}`), "session" === e.type && (this._r(), 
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
    const early = this.Qt;
    if (early && !m.id && !this.ke.has(`message ${m.topic}`)) {
      const [oldest] = early.add([ m.topic, m.data, from ]);
      early.size > 1e3 && early.delete(oldest);
    }
    this.h(`message ${m.topic}`, m.data, from);
  }
};

var storeOf = place => place.slice(0, place.indexOf("\0"));

var ofWrite = "deadline optimistic while";

var ofVerb = {
  add: "path min max",
  append: "path unique maxLength",
  remove: "path",
  update: ""
};

var isEvent = value => "function" == typeof (Object(value).preventDefault ?? Object(value).continuePropagation);

var notInRoom = "this peer is not in the room any more";

var unconfirmed = "the connection was lost for too long";

var gone = "the servers no longer have this grant of the lock";

var endsGrant = e => "acquired" !== e.state && "queue" !== e.state;

var Locks = class {
  constructor(core) {
    this.e = core, this.Ke = /* @__PURE__ */ new Map, this.Ie = /* @__PURE__ */ new Map, 
    this.Mr = 0, this.fn = 0, core.o("locks lost", () => this.$r(notInRoom)), core.o("freeze", () => {
      this.Ke.size && (this.fn++, core.t.w.si(), core.t.we());
    }), core.o("lease", () => {
      const {status} = core.t;
      core.m.xe && this.$r("closed" === status || core.n.j ? notInRoom : unconfirmed);
    }), core.o("lock received", e => {
      const held = this.Ie.get(placeId(e));
      endsGrant(e) && held?.fence === e.fence && held.pn(`the lock was ${e.state}`);
    }), core.o("replaced", rev => {
      this.Mr = rev;
      for (const [place, held] of this.Ie) this.Ar(place, held.fence) && held.pn(gone);
      for (const place of core.s.locks.keys()) this.mn(place);
    }), core.o("locks", e => e && this.mn(placeId(e)));
  }
  qr(place, fence) {
    return !!this.e.s.locks.get(place)?.holders.some(h => h.fence === fence);
  }
  Ar(place, fence) {
    return fence <= this.Mr && !this.qr(place, fence);
  }
  $r(why) {
    for (const h of this.Ie.values()) h.pn(why);
  }
  mn(place) {
    const {s: replica, self} = this.e;
    const stray = !this.Ke.has(place) && replica.locks.get(place)?.holders.find(h => h.owner === self);
    stray && this.Lr(place, this.release(place, stray.fence));
  }
  async Lr(place, turn) {
    this.Ke.set(place, turn), await turn, this.Ke.get(place) === turn && this.Ke.delete(place);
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
      ("not_holder" === e.code || writer.j && e !== roomLeft) && wasLost?.();
    });
  }
  async Wr(at, work, {wait = 1 / 0, signal}, lends) {
    const place = placeId(at);
    const begun = now();
    const before2 = this.Ke.get(place);
    let release;
    const turn = new Promise(done => release = done);
    const turnOver = this.Lr(place, (before2 ?? Promise.resolve()).then(() => turn));
    const stop = new AbortController;
    const abort = () => stop.abort();
    const abortIn = ms => wait < 864e5 ? setTimeout(abort, ms) : void 0;
    signal?.addEventListener("abort", abort);
    let timer = abortIn(wait);
    const aborted = new Promise(done => stop.signal.addEventListener("abort", () => done()));
    const {t: connection, n: writer} = this.e;
    let fence;
    let endedFence = 0;
    const stopListening = this.e.o("lock received", e => {
      endsGrant(e) && placeId(e) === place && (endedFence = Math.max(endedFence, e.fence));
    });
    try {
      if (before2 && !signal?.aborted) {
        let queued = wait >= 864e5 && !signal && "closed" !== connection.status;
        queued && connection.ze(() => queued && this.no(at), 5e3), await Promise.race([ before2, aborted ]), 
        queued = !1;
      }
      if (clearTimeout(timer), writer.Y && !signal?.aborted) {
        const written = writer.call(() => {}, {
          deadline: wait + 1e3
        }, {
          pe: !0
        });
        await Promise.race([ written.catch(() => {}), aborted ]);
      }
      const left = () => Math.min(864e5, Math.max(0, Math.round(wait - now() + begun)));
      let replica;
      for (timer = abortIn(left() + 2e3); !fence || endedFence >= fence || replica !== this.e.s && this.Ar(place, fence); ) {
        if (signal?.aborted || stop.signal.aborted) throw timeout;
        endedFence = 0, replica = this.e.s;
        const askedAt = now();
        const {fn: freezes} = this;
        fence = await this.acquire(at, left(), stop.signal).catch(e => {
          if ("not_holder" === e.code) return;
          const wasCutShort = freezes < this.fn || now() - askedAt > 8634e4;
          if ("lock_timeout" !== e.code || !wasCutShort || !left()) throw e;
        });
      }
    } catch (e) {
      throw release(), turnOver.then(() => this.mn(place)), e;
    } finally {
      clearTimeout(timer), stopListening(), signal?.removeEventListener("abort", abort);
    }
    return this.Rt(at, fence, stop, work, release, lends);
  }
  no(at) {
    this.Ie.has(placeId(at)) && console.warn(`conclave: this room waits for its own lock ${JSON.stringify(at.key)}; locks are not reentrant`);
  }
  async acquire(at, wait_ms, signal) {
    const {t: connection, m: lease} = this.e;
    const options = {
      _n: !0,
      Fe: {
        signal,
        error: timeout
      }
    };
    let sentAt = now();
    let probes;
    let aliveAt = sentAt;
    const {He: helloSentAt} = connection;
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
    const waiting = () => probes ?? (probes = setInterval(probe2, .75 * lease.Es));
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
    let unsure = !!probes && (helloSentAt !== connection.He || now() - sentAt > lease.Es) || !this.qr(placeId(at), fence);
    for (;unsure || !lease.ki(sentAt); ) {
      if (signal.aborted) throw timeout;
      if (sentAt = now(), !await lease.Ne({
        do: "validate",
        ...at,
        fence
      }, options)) return;
      unsure = !1;
    }
    return lease._t(sentAt), fence;
  }
  async Rt(at, fence, stop, work, endTurn, lends) {
    const {e: core} = this;
    const place = placeId(at);
    const guard = {
      at,
      fence
    };
    let released;
    const release = () => (this.Ie.delete(place), core.m.u(place), released ?? (released = this.release(place, fence, () => guard.qe ?? (guard.qe = new ConclaveError("stale_fence", gone)))));
    const lose = why => {
      if (released) return;
      const reason = new ConclaveError("stale_fence", why);
      guard.qe = reason, "reason" in stop.signal || Object.assign(stop.signal, {
        reason
      }), stop.abort(reason), release();
    };
    let result;
    this.Ie.set(place, {
      fence,
      pn: lose
    }), lends && core.re.set(place, fence), core.m.Rt(place, {
      X: {
        do: "validate",
        ...at,
        fence
      },
      xi: () => lose(gone)
    }), core.m.xe && lose(unconfirmed);
    try {
      if (stop.signal.aborted) throw stop.signal.reason;
      result = await work({
        fence,
        signal: stop.signal
      }, guard), core.m.xe && lose(unconfirmed);
    } catch (e) {
      throw guard.qe ?? e;
    } finally {
      guard.ro = !0, core.re.delete(place), await core.Er(release().then(endTurn));
    }
    if (guard.qe) throw guard.qe;
    return result;
  }
};

var timeout = new ConclaveError("lock_timeout", "the wait for the lock is over");

var item = room => `conclave ${room}`;

var before = /* @__PURE__ */ new Map;

var Presence = class {
  constructor(core) {
    this.e = core, this.values = /* @__PURE__ */ new Map, this.x = -1 / 0, this.ts = !1, 
    core.o("message ~presence", (data, {peer}) => {
      peer && core.s.peers.has(peer) && (this.values.set(peer, reuse(this.values.get(peer), data)), 
      this.T());
    }), core.o("peers", () => {
      for (const peer of this.values.keys()) core.s.peers.has(peer) || this.values.delete(peer);
      const {list} = this;
      const shown = this.p();
      (list ? list.size !== shown.size || [ ...shown.keys() ].some(p => !list.has(p)) : shown.size) && this.T();
    }), core.o("status", status => "connected" === status ? this.send() : "closed" === status && this.Fe()), 
    core.o("snapshot", () => this.retry()), core.o("event", e => {
      "peer" === e.type && e.peer.peer === core.self && this.retry();
    });
  }
  get others() {
    return this.list ?? (this.list = this.p());
  }
  p() {
    return new Map([ ...this.values ].filter(([peer]) => this.e.jr(this.e.s.peers.get(peer))));
  }
  T() {
    this.list = void 0, this.e.h("presence");
  }
  set(value) {
    const own = copy(value, "presence");
    equal(own, this.A) || (this.A = own, this.send());
  }
  retry() {
    this.ts && this.send();
  }
  send(pause = this.x + 50 - now()) {
    void 0 !== this.A && "connected" === this.e.t.status && (this.b ?? (this.b = setTimeout(() => this.Ve(), Math.max(0, pause))));
  }
  Ve() {
    const {e: core} = this;
    this.Fe(), this.x = now();
    const body = {
      do: "send",
      topic: "~presence",
      data: this.A,
      ephemeral: !0
    };
    core.t.request(body, {
      once: !0
    }).then(() => this.ts = !1, e => {
      if ("safe" === e.retry) return this.send(Number(e.details.retry_after_ms ?? 500));
      "connected" === core.t.status && ("forbidden" === e.code && this.ts || core._(e), 
      this.ts || (this.ts = "forbidden" === e.code));
    });
  }
  Fe() {
    clearTimeout(this.b), this.b = void 0;
  }
};

var free = {
  mine: !1,
  holder: void 0
};

var isUnreadable = e => isHiddenConflict(e) || "forbidden" === e.code && "read" === e.details.action;

var Claim = class {
  constructor(core, at, attempt) {
    this.e = core, this.at = at, this.r = attempt, this.yn = free, this.Ir = !1, this.es = () => {
      const {e: core, at} = this;
      this.count();
      const name = `claim ${placeId(at)}`;
      core.self && core.N(at)?.bound_to === core.self ? core.m.Rt(name, {
        X: {
          do: "locks",
          ...at
        },
        Xe: () => this.Xe,
        lo: this
      }) : core.m.u(name);
    }, this.getState = () => {
      const holder = this.Fr(this.e.N(this.at));
      const mine = !!holder?.peer && holder.peer === this.e.self;
      const now2 = mine && (this.e.m.xe || this.Xe <= 0) ? free : {
        mine,
        holder
      };
      return equal(now2, this.yn) || (this.yn = now2), this.yn;
    }, this.take = (value, options) => this.r(async () => {
      const own = void 0 === value || isEvent(value) ? void 0 : copy(value, this.at.key);
      isEvent(value) || checkOptions("take", options, "ttl");
      const ttl = options?.ttl;
      if (void 0 !== ttl && !(Number.isInteger(ttl) && ttl > 0)) throw badRequest("ttl must be a positive whole number of milliseconds");
      warnOfShortTtl(ttl);
      const taken = await this.W((key, sending) => {
        const {self} = this;
        if (!self) throw badRequest("an observer cannot take a claim");
        const mine = key.Vs(self.peer);
        const holder = this.Fr(key.entry);
        return !key.exists || mine || isSamePerson(this.self, holder) ? (void 0 !== own ? sending(this.bind(key, own, ttl)) : (!mine || ttl || this.a || this.vn) && sending(this.bind(key, key.exists ? key.S() : self.user ?? !0, ttl)), 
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
    }), this.release = () => this.r(() => this.W((key, sending) => {
      key.Vs(this.e.self) && (key.delete(), sending(0));
    }).catch(e => {
      if (!isUnreadable(e)) throw e;
    })), this.subscribe = listener => {
      let told;
      const tell = () => {
        stops.length && (this.ao(), told !== this.getState() && (told = this.getState(), 
        listener(told)));
      };
      const stops = [ `entry ${placeId(this.at)}`, "peers", "status", "lease" ].map(topic => this.e.o(topic, tell));
      return queueMicrotask(tell), () => {
        for (const stop of stops.splice(0)) stop();
      };
    }, queueMicrotask(this.es);
  }
  get Xe() {
    const {a: sent} = this;
    const unanswered = sent ? sent.x + .999 * (sent.ss - sent.x) - now() : 1 / 0;
    return Math.min(this.gn, unanswered);
  }
  get gn() {
    const expiry = this.e.N(this.at)?.expires_at;
    if (!expiry) return 1 / 0;
    const {be: ahead, Q: roundTrip} = this.e.t;
    const counted = this.ft?.tt === expiry ? this.ft.k : 1 / 0;
    return Math.min(counted, Date.parse(expiry) - ahead - roundTrip / 2) - now();
  }
  count() {
    const {e: core, a: sent} = this;
    const {at, by, rev, expires_at: expiry} = core.N(this.at) ?? {};
    sent && sent.io !== rev && (this.a = void 0, expiry && expiry !== this.ft?.tt && by?.peer === core.self && (this.ft = {
      tt: expiry,
      k: sent.x + .999 * (Date.parse(expiry) - Date.parse(at)),
      ss: sent.ss
    }));
  }
  get vn() {
    return this.gn < this.e.t.Q + 250;
  }
  get oo() {
    const {ft: counted} = this;
    return counted && counted.tt === this.e.N(this.at)?.expires_at ? counted.ss - now() : this.gn;
  }
  bind(key, value, ttl = 1 / 0) {
    const kept = key._i ?? (key.exists && !this.vn ? this.oo : 1 / 0);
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
  ao() {
    if (this.Ir || !this.self) return;
    this.Ir = !0;
    const {mine, holder} = this;
    !mine && "detached" === holder?.state && isSamePerson(this.self, holder) && this.W(key => key.Vs(holder.peer, this.e.self) && !this.vn && this.bind(key, key.S()));
  }
  W(run) {
    const {e: core, at} = this;
    const fence = core.re.get(placeId(at));
    let sent;
    const attempt = key => run(key, ttl => {
      key.entry === core.N(at) && (this.a = sent = {
        io: key.entry?.rev,
        x: now(),
        ss: now() + ttl
      }, queueMicrotask(this.es));
    });
    return this.r(() => core.n.call(tx => attempt(tx.key(at, fence)), {
      optimistic: !1
    }).catch(e => {
      throw this.a === sent && "unknown" !== e.retry && "unknown_outcome" !== e.code && (this.a = void 0, 
      this.es(), core.h("lease")), e;
    }));
  }
  get self() {
    return this.e.s.peers.get(this.e.self ?? "");
  }
  Fr(entry) {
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
    this.We = copy(options, "watch");
    const {keys, stores, topics, messages, peers, locks, interval: interval2, ...unknown} = this.We;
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
    }), this.bn = patterns, this.dn = !!interval2, this.hello = {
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
    return !this.bn || !!matches(this.bn[at.store], at.key);
  }
  wn(at) {
    if (this.has(at)) return at;
    const option = "default" === at.store ? "keys" : `stores.${at.store}`;
    throw badRequest(`${JSON.stringify(at.key)} is not watched: add it to watch.${option}, or fetch a key with read`);
  }
  ns(topic) {
    if (!matches(this.We.topics ?? [ "*" ], topic)) throw badRequest(`${JSON.stringify(topic)} is not watched: add it to watch.topics`);
  }
  Dr() {
    if (this.We.peers) throw badRequest("the other peers are not watched: remove watch.peers, or use peerCount");
  }
  ho() {
    this.Dr(), this.ns("~presence");
  }
};

var DELETE = /* @__PURE__ */ Symbol.for("conclave.delete");

var Store = class _Store {
  constructor(core, locks, storeName, defaults, guards) {
    if (this.e = core, this.locks = locks, this.y = storeName, this.defaults = defaults, 
    this.E = guards, !storeName || "string" != typeof storeName) throw badRequest(`${JSON.stringify(storeName)} is not the name of a store; the room itself is the default one`);
  }
  at(key) {
    return this.e.watch.wn(placeOf(this.y, key));
  }
  get(key) {
    const {P: running} = this.e.n;
    const value = running ? running.Js(this.at(key)) : this.e.value(placeId(this.at(key)));
    return void 0 === value && warnIfHidden(this.e, this.y, key), void 0 === value ? this.defaults?.[key] : value;
  }
  can(action, name) {
    return can(this.e, this.y, action, name);
  }
  onRights(listener) {
    const stops = [ .../* @__PURE__ */ new Set([ "rights", "store default", `store ${this.y}` ]) ].map(e => this.e.o(e, listener));
    return () => stops.forEach(stop => stop());
  }
  read(key) {
    return this.r(async () => {
      const at = placeOf(this.y, key);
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
    const {P: running} = this.e.n;
    const version = this.e.versions.get(this.y) ?? 0;
    if (!running && this.state?.version === version) return this.state.value;
    const state = {
      ...this.defaults
    };
    const items = this.list("");
    if (running) {
      for (const key of [ ...Object.keys(state), ...items.map(i => i.key) ]) this.Vr(state, key, key);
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
    if (this.e.n.P) return this.list(prefix).map(item2 => this.Vr(item2, "value", item2.key));
    const {Or: lists, xr: freshLists, Sr: prefixLengths} = this.e;
    const start = placeId({
      store: this.y,
      key: prefix
    });
    const old = lists.get(start);
    if (this.Nr = !0, freshLists.has(old)) return old;
    const before2 = new Map(old?.map(i => [ i.key, i ]));
    const items = this.list(prefix).map(item2 => {
      const i = before2.get(item2.key);
      return i && i.value === item2.value && equal(i, item2) ? i : item2;
    });
    items.length || warnIfHidden(this.e, this.y, prefix, !0);
    const list = old && items.length === old.length && items.every((item2, i) => item2 === old[i]) ? old : lists.set(start, items);
    return freshLists.add(list), prefixLengths.add(start.length), list;
  }
  list(prefix, withOwnWrites = !1) {
    const {e: core, y: store2} = this;
    core.watch.wn({
      store: store2,
      key: `${checkPrefix(prefix)}*`
    });
    const {entries, Qn: byAge} = core.s;
    const {P: running} = core.n;
    const start = placeId({
      store: store2,
      key: prefix
    });
    const places = [ ...core.s.Xn(start), ...running?.keys.keys() ?? [], ...core.p.keys() ];
    return [ ...new Set(places.filter(place => place.startsWith(start))) ].sort(byAge).map(place => {
      const key = place.slice(store2.length + 1);
      const entry = entries.get(place);
      const {by, at} = entry ?? {
        by: {
          kind: "peer",
          peer: core.self
        }
      };
      const draft = running ? running.keys.get(place) : core.n.Ys(place);
      const expires_at = draft ? draft.tt(now() + core.t.be) : entry?.expires_at;
      const pending = withOwnWrites ? running?.cr({
        store: store2,
        key
      }) : running?.Nt({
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
  Vr(holder, field, key) {
    const {n: writer} = this.e;
    const tx = writer.P;
    const at = {
      store: this.y,
      key
    };
    const value = tx.Nt(at);
    return Object.defineProperty(holder, field, {
      get: () => (writer.P === tx && tx.Js(at), void 0 === value ? this.defaults?.[key] : freeze(value)),
      enumerable: !0,
      configurable: !0
    });
  }
  subscribe(key, listener) {
    const place = placeId(this.at(key));
    return this.Br(`key ${place}`, () => listener(this.get(key)));
  }
  subscribeAll(listener) {
    const stops = [ this.Br(`store ${this.y}`, listener), this.e.o(`metadata ${this.y}`, () => this.Nr && listener()) ];
    return () => stops.forEach(stop => stop());
  }
  onTally(prefix, listener, options) {
    return checkOptions("onTally", options, "by"), watchTally(this.e, {
      store: this.y,
      prefix,
      by: options?.by
    }, listener);
  }
  Br(topic, listener) {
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
    return this.r(async () => {
      const own = copy(value, key);
      checkOptions("set", options, `ttl bind absent ${ofWrite}`), checkJSON(options), 
      options.absent && this.at(key);
      const how = {
        ...options,
        while: void 0
      };
      if (await this.W(key, tx => options.absent && tx.Ri() || tx.set(own, how), options, !options.absent)) throw keyExists(key);
    });
  }
  delete(key, options) {
    return this.r(() => (checkOptions("delete", options, ofWrite), this.W(key, tx => tx.delete(), options, !0)));
  }
  change(key, change, options) {
    const run = tx => {
      this.at(key);
      const before2 = tx.S();
      const old = tx.get();
      const returned = refusePromise(change(old));
      if (returned === DELETE) return tx.delete(!0);
      if (void 0 !== returned && (returned !== old || exactNumber(tx.entry, "value"))) {
        if (!equal(before2, tx.S())) throw badRequest(`the function has changed ${key} and returned another value; do one of them`);
        if (null != old && null !== returned && kind(old) !== kind(returned)) throw badRequest(`the function has returned a value of type ${kind(returned)} for ${key}, which is of type ${kind(old)}; use set`);
        tx.assign(returned, !0);
      }
    };
    return this.r(() => (checkOptions("change", options, ofWrite), this.W(key, run, options)));
  }
  add(key, by, options) {
    return this.rs("add", key, by, options);
  }
  append(key, items, options) {
    return this.rs("append", key, items, options);
  }
  remove(key, items, options) {
    return this.rs("remove", key, items, options);
  }
  update(key, fields, options) {
    return this.rs("update", key, fields, options);
  }
  rs(verb, key, operand, options) {
    return this.r(async () => {
      const at = placeOf(this.y, key);
      checkOptions(verb, options, `${ofVerb[verb]} ${ofWrite}`);
      const op = operation(verb, operand, {
        ...options,
        while: void 0
      });
      const fence = this.re().get(placeId(at));
      const value = await this.pt(tx => tx.add(tx.key(at, fence).ir(op)), options, {
        me: !0
      });
      return "add" === verb ? value ?? Number.NaN : void 0;
    });
  }
  W(key, run, options, isBlind2) {
    return this.r(() => {
      const at = placeOf(this.y, key);
      const place = placeId(at);
      const fence = this.re().get(place);
      return this.pt(tx => run(tx.key(at, fence)), options, {
        Pn: isBlind2 ? place : void 0
      });
    });
  }
  pt(run, options, traits) {
    const how = {
      ...options,
      defaultDeadline: options?.defaultDeadline ?? this.e.defaultDeadline
    };
    return this.e.n.call(run, how, {
      ...traits,
      E: this.E,
      as: precondition(options?.while, key => this.at(key), this.e)
    });
  }
  re() {
    const fences = new Map(this.e.re);
    for (const {at, fence, qe: loss, ro: hasEnded} of this.E ?? []) {
      if (hasEnded) throw loss ?? new ConclaveError("stale_fence", `the lock of ${at.key} is no longer held`);
      fences.set(placeId(at), fence);
    }
    return fences;
  }
  r(make) {
    return Answer.of((resolve, reject) => {
      make().then(resolve, reject);
    }, e => this.e._(e));
  }
  transact(change, options) {
    return this.r(() => {
      checkOptions("transact", options, ofWrite);
      const fences = this.re();
      return this.pt(tx => {
        const [state, more] = txArguments(this.e, tx, this.y, this.defaults ?? {}, fences, prefix => this.list(prefix, !0));
        const result = refusePromise(refuseGenerator(change)(state, more));
        return isContainer(result) ? copy(result) : result;
      }, options);
    });
  }
  claim(key, options) {
    if (checkOptions("claim", options, ""), this.E) throw badRequest("the handle of a lock has no claims; use the room");
    const {e: core} = this;
    const at = this.at(key);
    return core.hn.get(placeId(at)) ?? core.hn.set(placeId(at), new Claim(core, at, make => this.r(make)));
  }
  fenced(key, work, options = {}) {
    const {e: core, locks, y: storeName, defaults} = this;
    const run = (lock, guard) => {
      const guards = [ ...this.E ?? [], guard ];
      const store2 = new _Store(core, locks, storeName, defaults, guards);
      return work({
        ...lock,
        store: store2,
        storeNamed: name => name === storeName ? store2 : new _Store(core, locks, name, void 0, guards)
      });
    };
    return this.r(() => locks.Wr(this.zr("fenced", key, work, options), run, options, !1).then(refuseGenerator));
  }
  lock(key, work, options = {}) {
    return this.r(() => this.locks.Wr(this.zr("lock", key, work, options), lock => work(lock), options, !0).then(refuseGenerator));
  }
  breakLock(key, options) {
    return this.r(async () => {
      if (checkOptions("breakLock", options, "fence"), this.E) throw badRequest("the handle of a lock cannot break locks; use the room");
      try {
        const at = placeOf(this.y, key);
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
  zr(call, key, work, options) {
    checkOptions(call, options, "wait signal"), refuseGenerator(work);
    const at = this.at(key);
    const isHeld = this.E?.some(g => placeId(g.at) === placeId(at));
    if (isHeld) throw badRequest(`the lock of ${key} is already held here`);
    return at;
  }
  lockOf(key) {
    return this.e.s.locks.get(placeId(this.at(key)));
  }
};

var Room = class extends Store {
  constructor(name, options) {
    checkOptions("a room", options, "servers token name ref data observe profile lasting grace linger keep watch timeout defaults deadline heartbeatTimeout WebSocket");
    const servers = serverList(options.servers ?? globalThis.location?.origin);
    const WebSocket = options.WebSocket ?? globalThis.WebSocket;
    if (!WebSocket) throw badRequest("WebSocket: there is none here; pass the class of the package ws");
    checkName(name), checkDeadline(options.deadline);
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
      room: name,
      servers,
      WebSocket,
      token: options.token,
      hello: () => ({
        ...self,
        ...lifetime,
        ...watch.hello
      }),
      Cs: token => {
        const saved = recalled.peerFor(token);
        if (!saved?.user || saved.user === (this.Jr ?? saved.user)) return saved && !equal(saved.self, self) && core.h("self differs"), 
        saved?.resume;
      }
    }, watch, at => "default" === at.store ? defaults[at.key] : void 0, options.deadline ?? void 0);
    super(core, new Locks(core), "default", defaults), this.name = name, this.stores = /* @__PURE__ */ new Map, 
    this.A = self, this.Sn = copy({
      name: options.name,
      ref,
      data
    }), this.On = new Presence(core), this.ready = new Promise((resolve, reject) => {
      core.o("complete", () => resolve(this)), core.o("status", (s, {error}) => "closed" === s && reject(error ?? roomLeft));
    }), this.ready.catch(() => {}).then(() => this.rendered).then(() => setTimeout(() => core.Qt = void 0)), 
    this.xn = watchPage(name, core, self, recalled.putBack), core.o("self differs", () => this.Ur({
      name: "",
      data: null,
      ...this.Sn
    }).catch(() => {}));
  }
  get status() {
    return this.e.t.status;
  }
  get error() {
    return this.e.t.he;
  }
  get saving() {
    return this.e.n.ht > 0;
  }
  checkOptions(call, options, known) {
    checkOptions(call, options, known);
  }
  countDraft(change) {
    this.e.n.en(change);
  }
  setGate(check) {
    this.e.t.Ln = check;
  }
  explainMissingToken(reason) {
    this.e.t.Wn = reason;
  }
  closeWith(error) {
    this.e.t.close(error);
  }
  holdWrites(on) {
    this.e.cn = on, this.e.n.fe();
  }
  addSuccessor(next) {
    this.e.n.gr.add(next.e.n);
  }
  expectUser(user) {
    this.Jr = user;
  }
  setAuthor(author) {
    this.e.n.Ht = author;
  }
  failWrites(error, matches2) {
    this.e.n.on(error, call => !call.pe && matches2(call.Ht));
  }
  endWrites(error = roomLeft) {
    this.e.n.j = error;
  }
  onSaving(listener) {
    return this.e.o("saving", listener);
  }
  get node() {
    return this.e.node;
  }
  get rev() {
    return this.e.ln ?? 0;
  }
  get time() {
    return Math.round(now() + this.e.t.be);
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
    return this.Hr().peers;
  }
  get others() {
    return this.e.watch.Dr(), this.Hr().others;
  }
  get peerCount() {
    return this.e.peerCount ?? this.e.s.peers.size;
  }
  Hr() {
    const {Yt: version, s: replica} = this.e;
    if (this.kn?.version !== version) {
      const peers = [ ...replica.peers.values() ].sort((a, b) => a.joined_rev - b.joined_rev);
      this.kn = {
        version,
        peers,
        others: peers.filter(p => this.e.jr(p))
      };
    }
    return this.kn;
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
    const {entries, Qn: byAge} = this.e.s;
    return [ ...entries.keys() ].sort(byAge).map(place => entries.get(place));
  }
  onEvent(listener) {
    return this.e.o("event", listener);
  }
  onSnapshot(listener) {
    return this.e.o("snapshot", listener);
  }
  setSelf(self) {
    return this.r(() => this.Ur(self));
  }
  async Ur(self) {
    const own = copy(self, "self");
    Object.assign(this.Sn, own), await ask(this.e, {
      ...own,
      do: "set_self"
    }), Object.assign(this.A, own);
  }
  auth(token) {
    return this.r(async () => {
      if ("string" != typeof token) throw badRequest("token: must be a string");
      const {ve: tokens2} = this.e.t;
      const before2 = tokens2.Z;
      const user = tokenUser(token);
      "string" == typeof before2 && user && user === tokenUser(before2) && (tokens2.Z = token);
      const {role} = await ask(this.e, {
        do: "auth",
        token: token.trim()
      }).catch(e => {
        throw "never" === e.retry && tokens2.Z === token && (tokens2.Z = before2), e;
      });
      return "string" == typeof before2 && (tokens2.Z = token), role;
    });
  }
  end(options) {
    return this.r(async () => {
      checkOptions("end", options, ""), await askAsWrite(this.e, {
        do: "end"
      }).catch(e => {
        if ("session_ended" !== e.code) throw e;
      }), this.e.self && this.e.t.close(sessionEnded);
    });
  }
  removePeer(peer, options = {}) {
    return this.r(() => (checkOptions("removePeer", options, "bar"), askAsWrite(this.e, {
      do: "remove_peer",
      peer,
      bar: options.bar
    })));
  }
  setRole(peer, role) {
    return this.r(() => askAsWrite(this.e, {
      do: "set_role",
      peer,
      role
    }));
  }
  send(topic, data, options = {}) {
    return this.r(async () => {
      checkOptions("send", options, `to echo ephemeral ${ofWrite}`);
      const {to, echo, ephemeral, ...rest} = options;
      checkJSON({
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
      if (!ephemeral) return this.pt(tx => tx.add(op), rest);
      if (rest.while) throw badRequest("while: an ephemeral message cannot have it");
      this.e.t.wt({
        ...op,
        ephemeral
      });
    });
  }
  onMessage(topic, listener) {
    const {e: core} = this;
    core.watch.ns(topic);
    const missed = [ ...core.Qt ?? [] ].filter(m => m[0] === topic);
    const catchUp = () => {
      for (;missed.length; ) core.Qt?.delete(missed[0]), callListener(listener, missed.shift().slice(1));
    };
    queueMicrotask(catchUp);
    const stops = [ catchUp, listener ].map(f => core.o(`message ${topic}`, f));
    return () => {
      missed.length = 0, stops.forEach(stop => stop());
    };
  }
  messages(topic) {
    return this.e.watch.ns(topic), this.e.s.$t(topic);
  }
  keptTopics() {
    return [ ...this.e.s.ee ].filter(([, list]) => list.length).map(([topic]) => topic);
  }
  hasOlder(topic) {
    return this.e.s.le.has(topic);
  }
  loadOlder(topic, limit) {
    return this.r(() => loadOlder(this.e, topic, limit));
  }
  onMessages(topic, listener) {
    const {e: core} = this;
    core.watch.ns(topic);
    const stops = [ `kept ${topic}`, "snapshot", "session" ].map(event => core.o(event, listener));
    return () => stops.forEach(stop => stop());
  }
  deleteMessage(topic, id, options) {
    return this.r(async () => {
      checkOptions("deleteMessage", options, ofWrite);
      const op = copy({
        do: "delete_message",
        topic,
        message: id
      });
      await this.pt(tx => tx.add(op), options);
    });
  }
  setPresence(value) {
    this.On.set(value);
  }
  get presence() {
    return this.e.watch.ho(), this.On.others;
  }
  onPresence(listener) {
    return this.e.o("presence", listener);
  }
  co() {
    const {t: connection} = this.e;
    connection.close("connected" === this.status ? unavailable("the room has not loaded in time; use watch to load a part of it, or a longer timeout") : connection.he ?? unreachable(connection.options)), 
    this.xn();
  }
  async leave() {
    this.endWrites(), await this.e.Er(this.e.n.Xi()), this.e.m.end(!0), this.xn(), await this.e.t.leave();
  }
};

var openRoom = (name, options) => new Room(name, options);

export { ConclaveError, DELETE, exactNumber, joinRoom, openRoom, parse as parseJSON, tokenUser };
