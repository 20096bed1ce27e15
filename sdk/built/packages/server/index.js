import {
  __privateAdd,
  __privateGet,
  __privateMethod,
  __privateSet,
  __publicField,
  direct,
  failedToConnect,
  fetchOptions,
  isEventStream,
  isForFramework,
  lacksFiles,
  linesOf,
  senderFor,
  timeoutHint
} from "./chunk-TT3GEQ6E.js";

// src/index.ts
import { ConclaveError as ConclaveError18, DELETE as DELETE2 } from "../client/index.js";

// src/api.ts
import { ConclaveError as ConclaveError2 } from "../client/index.js";

// src/input.ts
import { ConclaveError } from "../client/index.js";
var badRequest = (message) => new ConclaveError("bad_request", message);
var hasCode = (error, ...codes) => error instanceof ConclaveError && codes.includes(error.code);
function segment(what, name) {
  if (typeof name !== "string" || /^\.{0,2}$|\p{Surrogate}/u.test(name)) {
    throw badRequest(`${JSON.stringify(name)} is not the name of a ${what}`);
  }
  return encodeURIComponent(name);
}
function toJSON(value) {
  try {
    if (isPlain(value, 0)) return JSON.stringify(value);
    return JSON.stringify(value, (field, v) => {
      const lossy = typeof v === "number" ? !Number.isFinite(v) : v instanceof Map || v instanceof Set;
      if (lossy || typeof v === "function" || v instanceof Promise || isOpaqueBuiltIn(v)) {
        throw new TypeError(`${field ? `the field ${JSON.stringify(field)}` : "it"} is ${describe(v)}`);
      }
      return v;
    });
  } catch (error) {
    throw badRequest(`the value is not JSON: ${error.message}`);
  }
}
function isPlain(value, depth) {
  if (typeof value === "number") return Number.isFinite(value);
  if (typeof value !== "object" || value === null) return typeof value !== "function" && typeof value !== "bigint";
  const isContainer2 = Array.isArray(value) || Object.getPrototypeOf(value) === Object.prototype;
  if (!isContainer2 || depth > 16 || "toJSON" in value) return false;
  if (Array.isArray(value)) return value.every((item) => isPlain(item, depth + 1));
  for (const field in value) if (!isPlain(value[field], depth + 1)) return false;
  return true;
}
var tagOf = (value) => Object.prototype.toString.call(value).slice(8, -1);
function isOpaqueBuiltIn(value) {
  if (typeof value !== "object" || value === null) return false;
  const tag = tagOf(value);
  if (tag === "Object" || tag.endsWith("Array")) return false;
  return (tag in globalThis || /Generator$|Iterator|^Intl\./.test(tag)) && JSON.stringify(value) === "{}";
}
function describe(v) {
  if (typeof v === "number") return v;
  const name = v.constructor?.name || tagOf(v);
  return `${/^[AEIO]/.test(name) ? "an" : "a"} ${name}`;
}
function copy(value) {
  if (value === void 0) throw badRequest("the value is undefined; to remove a key, use delete");
  return typeof value === "string" ? value : JSON.parse(toJSON(value));
}
var isGenerator = (value) => /^(Async)?Generator$/.test(tagOf(value));
function refuseGenerator(work) {
  if (tagOf(work).endsWith("GeneratorFunction")) throw badRequest("the function must not be a generator");
}

// src/api.ts
var formatFences = (grants) => grants.map(({ room, store, key, fence }) => `${[room, store, key].map(encodeURIComponent).join("/")}=${fence}`).join(", ");
var RoomApi = class _RoomApi {
  constructor(transport, room, options = {}, held, order = transport.orderOfHandle(), sawSession) {
    __publicField(this, "transport", transport);
    __publicField(this, "room", room);
    __publicField(this, "options", options);
    __publicField(this, "held", held);
    __publicField(this, "order", order);
    __publicField(this, "sawSession", sawSession);
    __publicField(this, "path");
    this.path = `/v1/rooms/${segment("room", room)}`;
  }
  /** Returns the same routes for the holder of some locks. */
  holding(held) {
    return new _RoomApi(this.transport, this.room, this.options, held, this.order);
  }
  /** Returns the routes of another room, for the holder of these locks, if any. */
  other(room, options = {}, held) {
    if (options.session !== void 0) segment("session", options.session);
    return new _RoomApi(this.transport, room, options, held, this.order);
  }
  /** Returns the same routes with the options of `tx.room`, which add to those of the handle. */
  with({ session, lasting }) {
    if (!session && !lasting) return this;
    const options = mergeOptions(this.room, this.options, { session, lasting });
    return new _RoomApi(this.transport, this.room, options, this.held, this.order, this.sawSession);
  }
  /** Returns routes that stay in the session of their first read. */
  inOneSession() {
    const options = { ...this.options };
    return new _RoomApi(this.transport, this.room, options, this.held, this.order, (session) => {
      options.session ?? (options.session = session);
    });
  }
  /** Sends a request that depends on no fence and opens no session: a read, a renewal, a release or a clean-up. */
  call(call) {
    const session = call.session ?? this.options.session;
    return this.transport.request(this.room, this.path, { ...call, session, sawSession: this.sawSession });
  }
  /**
   * Sends a change of some rooms, which is applied only while the handle's locks are held. With `opens`, it obeys
   * `lasting`.
   */
  change(call, { opens = false, rooms = [this.room] } = {}) {
    const query = opens && this.options.lasting ? { ...call.query, lasting: true } : call.query;
    const isWrite = !call.repeatable && !call.once && !call.path?.startsWith("/locks/");
    const sealed = isWrite ? { seals: this.order.seals, rooms } : void 0;
    const send = () => this.call({ ...call, query, sealed, fences: this.held && formatFences(this.held.guards) });
    return this.held?.around?.(send, call.method === "DELETE" && !call.path ? this.room : void 0) ?? send();
  }
  /** Returns `undefined` if the resource, or the room's session, does not exist. */
  async read(path, returns, query) {
    const kind = path.startsWith("/stores/") || path.startsWith("/locks/") ? "reads" : void 0;
    const goesAlone = returns === "entries";
    try {
      return await this.call({ method: "GET", path, query, returns, kind, goesAlone, isLarge: !!query?.all });
    } catch (error) {
      if (hasCode(error, "not_found", "no_session")) return void 0;
      throw error;
    }
  }
  /** Returns the items of all pages of a list, which may have different revisions. */
  async list(path, field) {
    const items = [];
    let after;
    do {
      const page = await this.read(path, field, { limit: 1e3, after });
      items.push(...page?.[field] ?? []);
      after = page?.next;
    } while (after);
    return items;
  }
  async entry(store, key) {
    const entry = await this.read(`/stores/${segment("store", store)}/keys/${segment("key", key)}`, "value");
    return entry && Object.assign(entry, { store });
  }
  /** Lists entries at one revision (H10 of writing-a-client.md), in the order of their creation, as the client does. */
  async entries(store, prefix) {
    if (prefix?.includes("*")) throw badRequest(`${JSON.stringify(prefix)} is not a prefix: leave out the *`);
    const read = (query) => this.read(`/stores/${segment("store", store)}`, "entries", { prefix: prefix || void 0, ...query });
    let page = await read({ limit: 1e3 });
    if (page?.next) page = await read({ all: true });
    const items = page?.entries ?? [];
    for (const entry of items) entry.store = store;
    return { items: items.sort((a, b) => a.created_rev - b.created_rev), rev: page?.rev ?? 0 };
  }
  /** Applies one operation after the earlier ones of its key or topic, and returns its result. */
  async write(operation) {
    const { store, key, topic } = operation;
    const ordered = this.orderedBy(topic === void 0 ? `key
${store}
${key}` : `topic
${topic}`);
    return (await this.txn({ operations: [operation] }, ordered)).results[0] ?? {};
  }
  /** Sends an ephemeral message after the earlier ones of its topic. No batch can carry it. */
  async sendEphemeral(message) {
    const ordered = this.orderedBy(`ephemeral
${message.topic}`);
    const body = { ...message, ephemeral: true };
    await this.change({ method: "POST", path: "/messages", body, once: true, kind: "writes", goesAlone: true, ordered });
  }
  /** Sends a transaction. Writes to held keys get their fences. */
  txn({ conditions, operations, otherwise, rooms }, ordered) {
    const body = { if: conditions, then: operations.map((operation) => this.fenced(operation)), else: otherwise, rooms };
    const query = { owner: this.held?.owner };
    const repeatable = operations.every((operation) => operation.do === "get");
    const kind = repeatable ? "reads" : this.held ? "locked" : "writes";
    const written = operations.map((operation) => operation.room ?? this.room);
    return this.change(
      { method: "POST", path: "/txn", query, body, repeatable, returns: "applied", kind, ordered },
      { opens: !repeatable, rooms: written }
    );
  }
  orderedBy(name) {
    return { order: this.order.writes, key: `${this.room}
${name}` };
  }
  fenced(operation) {
    if (!this.held || operation.do === "get") return operation;
    const { room = this.room, store, key, prefix } = operation;
    const held = this.held.grants.filter((grant) => grant.room === room && grant.store === store);
    if (typeof prefix !== "string") return { ...operation, fence: held.find((grant) => grant.key === key)?.fence };
    const below = held.filter((grant) => grant.key.startsWith(prefix)).map((grant) => [grant.key, grant.fence]);
    return below.length ? { ...operation, fences: Object.fromEntries(below) } : operation;
  }
};
function mergeOptions(room, a, b) {
  if (a.session && b.session && a.session !== b.session) {
    const message = `the transaction needs two sessions of the room ${JSON.stringify(room)}`;
    throw new ConclaveError2("session_ended", message, "never", { room });
  }
  return { session: a.session ?? b.session, lasting: a.lasting || b.lasting || void 0 };
}

// src/options.ts
var guards = {
  ifRev: "pass 0 for an absent key, as in `entry?.rev ?? 0`, or leave out the option to write without a condition",
  session: "leave out the option to use whichever session is live",
  fence: "pass the fence of a holder, or leave out the option to break the lock for all holders"
};
function checkOptions(call, options, known) {
  if (options === void 0) return;
  const has = () => known.length ? `its options are: ${known.join(", ")}` : "it has none";
  if (tagOf(options) !== "Object") {
    throw badRequest(`${call}: the options must be an object, not ${tagOf(options).toLowerCase()}; ${has()}`);
  }
  for (const [name, value] of Object.entries(options)) {
    if (!known.includes(name)) {
      const hint = name === "while" ? ". For a condition on other keys, read them in transact" : "";
      throw badRequest(`${call}: there is no option ${JSON.stringify(name)}; ${has()}${hint}`);
    }
    if ((name === "lasting" || name === "ephemeral") && typeof (value ?? false) !== "boolean") {
      throw badRequest(`${name}: must be true or false, not a value of the type ${typeof value}`);
    }
    if ((value ?? "") === "" && name in guards) {
      throw badRequest(`${name}: it is ${JSON.stringify(value)}; ${guards[name]}`);
    }
  }
}

// src/list-rooms.ts
var ALL_ROOMS = /* @__PURE__ */ Symbol.for("conclave.allRooms");
var parameters = { keys: "key", topics: "topic", types: "type" };
function selection(prefix, filter) {
  if (prefix !== ALL_ROOMS && (typeof prefix !== "string" || /^$|\*|\p{Surrogate}/u.test(prefix))) {
    const advice = "pass a string without * that is not empty, or ALL_ROOMS";
    throw badRequest(`${JSON.stringify(prefix)} is not a prefix: ${advice}`);
  }
  const query = new URLSearchParams(prefix === ALL_ROOMS ? {} : { prefix });
  for (const [name, value] of Object.entries(filter)) {
    if (value === void 0) continue;
    const isList = name in parameters;
    const items = isList ? value : [value];
    if (!Array.isArray(items) || !items.length || items.some((item) => typeof item !== "string")) {
      throw badRequest(`${name}: must be ${isList ? "an array of one or more strings" : "a string"}`);
    }
    for (const item of items) query.append(parameters[name] ?? name, item);
  }
  return { pattern: `${query.get("prefix") ?? ""}*`, query };
}
async function listRooms(transport, prefix, options) {
  checkOptions("rooms", options, ["keys", "store"]);
  if (options && options.keys === void 0 && options.store === void 0) {
    throw badRequest("rooms: the options must have keys or a store");
  }
  const { pattern, query } = selection(prefix, options ?? {});
  query.set("limit", "1000");
  const rooms = [];
  for (; ; ) {
    const call = { method: "GET", returns: "rooms" };
    const page = await transport.request(pattern, `/v1/rooms?${query}`, call);
    rooms.push(...page.rooms);
    if (!page.next) break;
    query.set("after", page.next);
  }
  for (const room of options ? rooms : []) {
    for (const entry of room.entries) entry.store = options?.store ?? "default";
    room.values = Object.fromEntries(room.entries.map((entry) => [entry.key, entry.value]));
  }
  return rooms;
}

// src/store.ts
import {
  DELETE
} from "../client/index.js";

// src/acquire.ts
import { ConclaveError as ConclaveError4 } from "../client/index.js";

// src/call.ts
var longestTimeout = 3e5;
var responseTimeout = 6e3;

// src/outcome.ts
import { ConclaveError as ConclaveError3, parseJSON } from "../client/index.js";
var remembered = [
  "conflict",
  "locked",
  "stale_fence",
  "not_holder",
  "lock_timeout",
  "wrong_type",
  "not_found",
  "no_session"
];
var settleLocks = [...remembered, "session_ended"];
var isFinalRefusal = (error) => error instanceof ConclaveError3 && error.retry === "never" && error.code !== "unavailable";
var isSilence = (error) => error instanceof ConclaveError3 && error.details.reason === "silent";
var unknownOutcome = (message) => new ConclaveError3("unknown_outcome", `${message}; the write may have been applied`, "unknown");
var withdrawn = () => new ConclaveError3("unavailable", "the call was cancelled", "safe");
function verdict(last, unsure, settledBy = remembered) {
  if (unsure) return last.retry === "never" && settledBy.includes(last.code) ? last : unknownOutcome(last.message);
  if (last.retry !== "unknown") return last;
  return new ConclaveError3(last.code === "unknown_outcome" ? "unavailable" : last.code, last.message, "safe", last.details);
}
function noSession(room) {
  const [which, handle] = room ? [`room ${JSON.stringify(room)}`, "tx.room"] : ["room", "room"];
  return `the ${which} has no live session; use ${handle}(name, { lasting: true }) for a persistent one, or call open()`;
}
function interpret(server, response, text, returns) {
  const { status } = response;
  let body;
  try {
    body = response.parsed ?? parseJSON(text);
  } catch {
  }
  if (body && typeof body === "object" && status >= 200 && status < 300 && returns in body) return body;
  if (body?.code === "no_session") body.detail = noSession(body.details?.room);
  if (body?.code && body.retry) return new ConclaveError3(body.code, body.detail, body.retry, body.details);
  const location = response.headers?.get("Location");
  const what = location ? `redirects to ${JSON.stringify(location)}: use that server address` : `responded with the status ${status}, but not as a Conclave node does: ${JSON.stringify(text.slice(0, 80))}`;
  const retry = status >= 500 || status < 300 ? "unknown" : status === 429 ? "safe" : "never";
  return new ConclaveError3("unavailable", `${server} ${what}`, retry);
}

// src/time.ts
var sleep = (ms) => new Promise((done) => setTimeout(done, ms));
var sleepInBackground = (ms) => new Promise((done) => Object(setTimeout(done, ms)).unref?.());
function atMost(ms, promise) {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => resolve(void 0), ms);
    promise.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}
function unlessAborted(signal, promise) {
  return new Promise((resolve, reject) => {
    const abort = () => reject(signal.reason);
    if (signal.aborted) abort();
    signal.addEventListener("abort", abort);
    promise.then(resolve, reject).finally(() => signal.removeEventListener("abort", abort));
  });
}
var backoff = (failures) => Math.min(1e3, 10 * 2 ** failures) * (0.5 + Math.random());
function stopwatch() {
  const steady = performance.now();
  const wall = Date.now();
  return () => Math.max(performance.now() - steady, Date.now() - wall);
}

// src/acquire.ts
async function acquire(api, path, owner, timing, terms) {
  const { wait, signal } = timing;
  if (typeof wait !== "number" || !(wait >= 0)) throw badRequest(`wait: must be 0 or more milliseconds, not ${wait}`);
  const acquisition = new Acquisition(api, path, owner, timing, terms);
  try {
    return await acquisition.untilConfirmed(() => acquisition.askUntilAnswered());
  } catch (error) {
    if (signal?.aborted || wait === 0 || !hasCode(error, "locked")) throw error;
  }
  const waitForGrant = () => acquisition.untilConfirmed(() => acquisition.askAndWait());
  return api.transport.queues?.admitWait(waitForGrant) ?? waitForGrant();
}
var Acquisition = class {
  constructor(api, path, owner, timing, terms) {
    __publicField(this, "api", api);
    __publicField(this, "path", path);
    __publicField(this, "owner", owner);
    __publicField(this, "timing", timing);
    __publicField(this, "terms", terms);
    __publicField(this, "until");
    /** Nested locks share their owner, so two concurrent calls for one key would otherwise share its grant. */
    __publicField(this, "instance");
    this.until = performance.now() + timing.wait;
    this.instance = api.held && crypto.randomUUID();
  }
  /**
   * Returns a grant whose lease is fresh. If one ends before the caller has seen it, it asks again. The same goes for a
   * wait whose node falls silent: under the old key, its late copy would take over the place, and then cancel it.
   */
  async untilConfirmed(ask) {
    const { ttl, wait, signal } = this.timing;
    for (; ; ) {
      let grant;
      try {
        grant = await ask();
        if (grant.age() > ttl / 3) await (signal ? unlessAborted(signal, grant.renew()) : grant.renew());
        return grant;
      } catch (error) {
        if (signal?.aborted) return this.abandon(grant);
        await grant?.release();
        const waitsLonger = hasCode(error, "lock_timeout") && this.timeLeft() > 1;
        const again = waitsLonger || hasCode(error, "not_holder") || wait > 0 && isSilence(error);
        if (!again || grant && this.timeLeft() <= 0) throw error;
      }
    }
  }
  /** Asks without waiting. A long wait outlasts what one request does not, such as an outage of five minutes. */
  async askUntilAnswered() {
    let unsure = false;
    for (let failures = 0; ; failures++) {
      try {
        return await this.askNow();
      } catch (error) {
        if (!(error instanceof ConclaveError4) || this.timing.signal?.aborted) throw error;
        const isOutage = error.retry !== "never" && error.code !== "unauthenticated";
        const goesOn = isOutage && this.timeLeft() > this.api.transport.options.timeout;
        if (!goesOn) throw unsure ? verdict(error, true, settleLocks) : error;
        unsure || (unsure = error.retry === "unknown");
      }
      await sleep(backoff(failures));
    }
  }
  /** The request may queue and retry for as long as the call may wait. */
  askNow() {
    const { signal } = this.timing;
    const timeout = Math.min(Math.max(this.api.transport.options.timeout, Math.ceil(this.timeLeft())), longestTimeout);
    const request = this.ask(0, { kind: "acquires", timeout, withdraw: signal });
    if (!signal) return request;
    return unlessAborted(signal, request).catch((error) => {
      if (!signal.aborted) throw error;
      return this.abandon(request.catch((error2) => error2.retry === "unknown" ? this.findGrant() : void 0));
    });
  }
  /** Waits for the rest of the time. */
  askAndWait() {
    const { signal } = this.timing;
    const left = Math.max(1, Math.floor(this.timeLeft()));
    return this.ask(left, { signal }).catch((error) => {
      if (hasCode(error, "stale_fence")) releaseLater(this.findGrant());
      if (!signal?.aborted) throw error;
      return this.abandon(this.findGrant());
    });
  }
  timeLeft() {
    return this.until - performance.now();
  }
  /** Only another request of the owner reveals a grant whose response was lost. */
  findGrant() {
    const timeout = Math.min(Math.max(this.timing.ttl, this.api.transport.options.timeout), longestTimeout);
    return this.ask(0, { kind: "releases", timeout });
  }
  /** Throws at once, and releases in the background what the cancelled call has got (H9 of writing-a-client.md). */
  abandon(grant) {
    releaseLater(grant);
    throw this.timing.signal?.reason;
  }
  async ask(wait, limits) {
    const { api, path, owner, instance, terms } = this;
    const { ttl } = this.timing;
    const age = stopwatch();
    const body = { ...terms, owner, instance, ttl_ms: ttl, wait_ms: Math.min(wait, Number.MAX_SAFE_INTEGER) };
    const call = { method: "POST", path, body, wait, returns: "fence", settledBy: settleLocks, ...limits };
    const isCleanUp = limits.kind === "releases";
    const { fence } = await (isCleanUp ? api.call(call) : api.change(call, { opens: !terms.passive }));
    return new Grant(api, path, owner, ttl, fence, age);
  }
};
function releaseLater(grant) {
  Promise.resolve(grant).then(
    (held) => held?.release(),
    () => void 0
    // there is no grant, or it expires by itself
  );
}
var Grant = class {
  constructor(api, path, owner, ttl, fence, age) {
    __publicField(this, "api", api);
    __publicField(this, "path", path);
    __publicField(this, "owner", owner);
    __publicField(this, "ttl", ttl);
    __publicField(this, "fence", fence);
    __publicField(this, "age", age);
    /** It gives up after a TTL, or when `isOver` says that the lock has ended. */
    __publicField(this, "renew", async (isOver = () => false, noToken) => {
      const { api, path, owner, ttl, fence } = this;
      const age = stopwatch();
      const call = { method: "PUT", path, body: { fence, owner }, returns: "expires_in_ms", repeatable: true };
      const confirmed = (sent) => {
        if (sent() < this.age()) this.age = sent;
      };
      const renewal = { ttl, confirmed, noToken, isOver: () => isOver() || age() >= ttl };
      await api.call({ ...call, kind: "renewals", timeout: ttl, renewal });
    });
  }
  /** Returns the error of a release that fails. The lock then expires by itself. */
  release() {
    const { api, path, owner, fence } = this;
    return api.call({ method: "DELETE", path, query: { fence, owner }, settledBy: settleLocks, kind: "releases" }).then(
      () => void 0,
      (error) => error
    );
  }
};

// src/lease.ts
import { ConclaveError as ConclaveError5 } from "../client/index.js";

// src/runtime.ts
function canShare() {
  const { process, navigator } = Object(globalThis);
  return !!process?.versions?.node && navigator?.userAgent !== "Cloudflare-Workers";
}
function captureContext() {
  const hooks = Object(globalThis).process?.getBuiltinModule?.("node:async_hooks");
  return hooks?.AsyncLocalStorage.snapshot() ?? ((run) => run());
}

// src/lease.ts
var sessionOver = "the room's session has ended";
function lockLost(key, reason, cause) {
  const error = new ConclaveError5("not_holder", `the lock of ${JSON.stringify(key)} is lost: ${reason}`, "never", { key });
  return cause ? Object.assign(error, { cause }) : error;
}
var Lease = class {
  constructor(name, ttl, grant, renewer) {
    __publicField(this, "name", name);
    __publicField(this, "ttl", ttl);
    __publicField(this, "grant", grant);
    __publicField(this, "renewer", renewer);
    __publicField(this, "lost", new AbortController());
    __publicField(this, "signal", this.lost.signal);
    __publicField(this, "room");
    /** The context of the call that has taken the lock, from which a token function may take its tenant. */
    __publicField(this, "inContext");
    __publicField(this, "ended", false);
    /** Tells the renewer, while that has the lease. */
    __publicField(this, "onEnd");
    __publicField(this, "renewal");
    __publicField(this, "expiry");
    __publicField(this, "whyUnrenewed", "it could not be renewed in time");
    __publicField(this, "encoded");
    this.room = name.room;
    this.inContext = renewer ? captureContext() : (run) => run();
    this.carryOn();
  }
  /** The lock's item in a request for many. */
  get item() {
    if (!this.encoded) {
      const text = JSON.stringify(this.name);
      this.encoded = { text, bytes: new TextEncoder().encode(text).length };
    }
    return this.encoded;
  }
  age() {
    return this.grant.age();
  }
  untilDue() {
    return this.ttl / 4 - this.age();
  }
  /** Notes that a request of this age has renewed the lock. One that has run out meanwhile stays lost. */
  extend(age) {
    if (this.left() > 0 && age() < this.age()) this.grant.age = age;
  }
  /** Follows a confirmation. */
  carryOn() {
    if (this.ended) return;
    if (this.renewer && this.left() > 0) {
      this.stopTimers();
      this.renewer.add(this);
    } else this.renewAlone();
  }
  /** Renews the lock with its own requests, from when it is due until one of them succeeds. */
  renewAlone() {
    this.check();
    this.renewIn(this.untilDue());
  }
  renewIn(ms) {
    if (!this.ended) this.renewal = setTimeout(() => void this.renew(), Math.max(0, ms));
  }
  async renew() {
    const began = performance.now();
    const noToken = (error) => {
      this.whyUnrenewed = error.message;
    };
    try {
      await this.inContext(() => this.grant.renew(() => this.ended, noToken));
    } catch (error) {
      this.failed(error);
      return this.renewIn(began + this.ttl / 4 - performance.now());
    }
    this.carryOn();
  }
  failed(error) {
    if (this.ended) return;
    if (hasCode(error, "not_holder", "forbidden")) this.lose(error.message);
    if (hasCode(error, "no_session", "session_ended")) this.lose(sessionOver, error);
    if (isFinalRefusal(error) || !(error instanceof ConclaveError5)) this.whyUnrenewed = `${Object(error).message}`;
  }
  /** A tenth of the TTL is a margin for late timers. */
  left() {
    return 0.9 * this.ttl - this.age();
  }
  /** Aborts the signal if the last confirmation is too old, and otherwise watches for that until the next one. */
  check() {
    if (this.ended) return;
    clearTimeout(this.expiry);
    const left = this.left();
    if (left <= 0) this.lose(this.whyUnrenewed);
    else this.expiry = setTimeout(() => this.check(), Math.min(left, 1e3));
  }
  lose(reason, cause) {
    this.end();
    this.lost.abort(lockLost(this.name.key, reason, cause));
  }
  end() {
    if (this.ended) return;
    this.ended = true;
    this.stopTimers();
    this.onEnd?.();
  }
  stopTimers() {
    clearTimeout(this.renewal);
    clearTimeout(this.expiry);
    this.renewal = this.expiry = void 0;
  }
};

// src/renewer.ts
import { ConclaveError as ConclaveError8 } from "../client/index.js";

// src/queue.ts
import { ConclaveError as ConclaveError6 } from "../client/index.js";

// src/batch-format.ts
import { parseJSON as parseJSON2 } from "../client/index.js";
function encodePart({ method, path, headers, body }, authorization) {
  let fields = "";
  for (const name in headers) {
    if (name === "Content-Type" || name === "Authorization" && headers[name] === authorization) continue;
    fields += `${fields && ","}"${name}":${JSON.stringify(headers[name])}`;
  }
  return `{"method":"${method}","path":${JSON.stringify(path)},"headers":{${fields}}${body ? `,"body":${body}` : ""}}`;
}
var encodeBatch = (parts) => `{"requests":[${parts.join(",")}]}`;
function decodeBatch(text, parts) {
  try {
    const responses = parseJSON2(text).responses;
    return responses.length === parts ? responses.map((response) => new PartReply(response)) : void 0;
  } catch {
    return void 0;
  }
}
var mustGoAlone = ({ ok, parsed }) => !ok && Object(parsed).details?.limit === "batch_bytes";
function showsWorkingRoute(refusal) {
  try {
    const { code, retry, details } = JSON.parse(refusal);
    return details?.limit === "batch_bytes" || code === "unauthenticated" && !!retry;
  } catch {
    return false;
  }
}
var PartReply = class {
  constructor({ status, headers, body }) {
    __publicField(this, "ok");
    __publicField(this, "status");
    __publicField(this, "headers");
    __publicField(this, "parsed");
    this.ok = status >= 200 && status < 300;
    this.status = status;
    this.headers = { get: (name) => headers[name] ?? null };
    this.parsed = body;
  }
  async text() {
    return "";
  }
};

// src/batch-part.ts
var Part = class {
  constructor(request, json, sendAlone) {
    __publicField(this, "request", request);
    __publicField(this, "json", json);
    __publicField(this, "response");
    /** Without a reply, it sends the request alone. Only its first call, or that of `fail`, has an effect. */
    __publicField(this, "settle");
    __publicField(this, "fail");
    /** The batch that has carried the request, unless it is known not to have run there. */
    __publicField(this, "batch");
    __publicField(this, "alone");
    __publicField(this, "isAborted", false);
    const outcome = new Promise((resolve, reject) => {
      this.settle = resolve;
      this.fail = reject;
    });
    this.response = outcome.then((reply) => {
      if (reply) return reply;
      if (!this.isWanted()) throw aborted();
      this.alone = sendAlone(request);
      return this.alone.response;
    });
  }
  static sentIn(attempt, parts) {
    const batch = { attempt, parts, wanted: parts.length };
    for (const part of parts) part.batch = batch;
  }
  get resolvedAt() {
    return (this.alone ?? this.batch?.attempt)?.resolvedAt;
  }
  /** Reports whether to send the request. If it was withdrawn, the attempt fails. */
  isWanted() {
    if (this.request.withdraw?.aborted) this.abort();
    return !this.isAborted;
  }
  answer(reply) {
    this.settle(reply);
  }
  goAlone() {
    this.batch = void 0;
    this.settle();
  }
  abort() {
    if (this.isAborted) return;
    this.isAborted = true;
    this.fail(aborted());
    this.alone?.abort();
    const { batch } = this;
    if (!batch) return;
    const isUnsent = batch.attempt.isUnsent(void 0);
    if (--batch.wanted === 0 || isUnsent) batch.attempt.abort();
    if (isUnsent) for (const part of batch.parts) part.goAlone();
  }
  isUnsent(error) {
    return (this.alone ?? this.batch?.attempt)?.isUnsent(error) ?? true;
  }
};
var aborted = () => new Error("the request was aborted");

// src/batch.ts
var maxParts = 32;
var maxOrderedParts = 64;
var maxPartLength = 8 << 10;
var maxBatchLength = 128 << 10;
var firstPause = 250;
var longestPause = 6e4;
var batchKinds = {
  reads: "reads",
  writes: "writes",
  locked: "writes",
  acquires: "writes",
  renewals: "renewals",
  releases: "releases"
};
function partLength(path, body = "") {
  const length = path.length + body.length;
  return length > maxPartLength ? Infinity : length;
}
var batchers = /* @__PURE__ */ new WeakMap();
function batchingSender(fetch2, server) {
  if (!canShare()) return { send: senderFor(fetch2, server) };
  const ofFetch = batchers.get(fetch2) ?? /* @__PURE__ */ new Map();
  const batcher = ofFetch.get(server) ?? new Batcher(senderFor(fetch2, server));
  batchers.set(fetch2, ofFetch.set(server, batcher));
  return batcher;
}
var Batcher = class {
  constructor(sendAlone) {
    __publicField(this, "sendAlone", sendAlone);
    /** By kind and token. Only groups with open requests are here. */
    __publicField(this, "groups", /* @__PURE__ */ new Map());
    /** The last pause of each kind, until one of its batches succeeds. */
    __publicField(this, "pauses", /* @__PURE__ */ new Map());
  }
  send(request) {
    const isLarge = partLength(request.path, request.body) === Infinity;
    if (!request.batch || isLarge || this.isPaused(request.batch)) return this.sendAlone(request);
    const group = this.groupOf(request.batch, request.headers.Authorization);
    if (!group.open) return this.track(group, this.sendAlone(request));
    const part = new Part(request, encodePart(request, group.authorization), this.sendAlone);
    this.join(group, [part]);
    return part;
  }
  /** Sends some parts in the same batch, and in this order. They were encoded for a batch with this `Authorization`. */
  sendTogether(parts, authorization) {
    if (!parts.length) return;
    const group = this.groupOf(kindOf(parts), authorization);
    const length = parts.reduce((sum, part) => sum + part.json.length, group.length);
    if (group.parts.length + parts.length > maxParts || length > maxBatchLength) this.flush(group);
    this.join(group, parts);
  }
  groupOf(kind, authorization) {
    const name = `${kind} ${authorization}`;
    return this.groups.get(name) ?? { name, authorization, parts: [], length: 0, open: 0 };
  }
  track(group, attempt) {
    if (group.open++ === 0) this.groups.set(group.name, group);
    const ended = () => {
      group.open--;
      if (group.open === 0) this.groups.delete(group.name);
      else if (group.open === group.parts.length) this.flush(group);
    };
    attempt.response.then(ended, ended);
    return attempt;
  }
  join(group, parts) {
    for (const part of parts) {
      this.track(group, part);
      group.parts.push(part);
      group.length += part.json.length;
    }
    const isFull = group.parts.length >= maxParts || group.length > maxBatchLength;
    if (isFull || group.open === group.parts.length) this.flush(group);
    else if (group.parts.length === parts.length) Object(globalThis).setImmediate(() => this.flush(group));
  }
  flush(group) {
    const parts = group.parts.filter((part) => part.isWanted());
    group.parts = [];
    group.length = 0;
    if (parts.length > 1) void this.sendBatch(parts, group.authorization);
    else parts[0]?.goAlone();
  }
  /** Gives each part its outcome. */
  async sendBatch(parts, authorization) {
    let attempt;
    try {
      const body = encodeBatch(parts.map((part) => part.json));
      const headers = { "Content-Type": "application/json", ...authorization && { Authorization: authorization } };
      attempt = this.sendAlone({ method: "POST", path: "/v1/batch", headers, body });
      Part.sentIn(attempt, parts);
      const response = await attempt.response;
      this.distribute(response, await response.text(), parts);
    } catch (error) {
      this.pause(kindOf(parts));
      for (const part of parts) {
        if (!attempt || isForFramework(error)) part.goAlone();
        else part.fail(error);
      }
    }
  }
  distribute(response, text, parts) {
    const replies = response.ok ? decodeBatch(text, parts.length) : void 0;
    if (replies) {
      this.pauses.delete(kindOf(parts));
      for (const [i, reply] of replies.entries()) {
        if (mustGoAlone(reply)) parts[i].goAlone();
        else parts[i].answer(reply);
      }
      return;
    }
    const { ok, status, headers } = response;
    const isRefused = status >= 300 && status < 500 && status !== 429;
    if (!isRefused || !showsWorkingRoute(text)) this.pause(kindOf(parts));
    for (const part of parts) {
      if (isRefused) part.goAlone();
      else part.answer({ ok, status, headers, text: async () => text });
    }
  }
  isPaused(kind) {
    const pause = this.pauses.get(kind);
    return !!pause && performance.now() < pause.until;
  }
  pause(kind) {
    if (this.isPaused(kind)) return;
    const length = Math.min(4 * (this.pauses.get(kind)?.length ?? 0) || firstPause, longestPause);
    this.pauses.set(kind, { until: performance.now() + length, length });
  }
};
var kindOf = (parts) => parts[0].request.batch;

// src/queue.ts
var maxInFlight = 256;
var maxStarted = 2 * maxInFlight;
var maxWaits = 4096;
var timeToRespond = 2e3;
var patienceFor = (left) => Math.floor(left - Math.min(timeToRespond, left / 2));
var tooManyCalls = () => new ConclaveError6(
  "unavailable",
  "too many calls were started at once, and this one timed out in the client's queue; the nodes may be slow or down",
  "safe"
);
var tooManyWaits = () => new ConclaveError6(
  "limit_exceeded",
  `${maxWaits} calls of this client already wait for locks; start fewer at once, or pass wait: 0 and retry later`,
  "never",
  { limit: "client_waits", max: maxWaits }
);
var Fifo = class {
  constructor() {
    __publicField(this, "incoming", []);
    __publicField(this, "outgoing", []);
  }
  get isEmpty() {
    return !this.incoming.length && !this.outgoing.length;
  }
  push(item) {
    this.incoming.push(item);
  }
  shift() {
    if (this.isEmpty) return void 0;
    if (!this.outgoing.length) [this.outgoing, this.incoming] = [this.incoming.reverse(), this.outgoing];
    return this.outgoing.pop();
  }
};
var CallQueue = class {
  constructor() {
    __publicField(this, "inFlight", 0);
    __publicField(this, "retries", new Fifo());
    /** Only those with calls. */
    __publicField(this, "rooms", /* @__PURE__ */ new Map());
    __publicField(this, "urgentTurns", new Fifo());
    __publicField(this, "turns", new Fifo());
  }
  /** Hands out the free slots, after a change to this room's calls. */
  grant(changed) {
    this.offerTurn(changed);
    while (this.inFlight < maxInFlight) {
      const room = this.urgentTurns.shift() ?? (this.retries.isEmpty ? this.turns.shift() : void 0);
      const line = room?.waiting ?? this.retries;
      if (line.isEmpty) return;
      while (line.shift()?.() === false) ;
      if (!room) continue;
      room.inTurns = false;
      this.offerTurn(room);
    }
  }
  offerTurn(room) {
    if (room.inTurns || room.waiting.isEmpty || room.started >= maxStarted) return;
    room.inTurns = true;
    const turns = room.isUrgent ? this.urgentTurns : this.turns;
    turns.push(room);
  }
};
var Ticket = class {
  constructor(queue, name, isUrgent) {
    __publicField(this, "queue", queue);
    __publicField(this, "name", name);
    __publicField(this, "room");
    __publicField(this, "hasSlot", false);
    __publicField(this, "hasStarted", false);
    __publicField(this, "hasEnded", false);
    this.room = queue.rooms.get(name) ?? { waiting: new Fifo(), calls: 0, started: 0, inTurns: false, isUrgent };
    this.room.calls++;
    queue.rooms.set(name, this.room);
  }
  /** Takes a slot if the call need not queue. While one is free, only the calls of a full room wait. */
  takeFreeSlot() {
    if (this.queue.inFlight >= maxInFlight || this.room.started >= maxStarted) return false;
    this.occupy();
    return true;
  }
  /**
   * Waits for a slot, unless the call has one. Returns false once too few of its `left` milliseconds remain, or when
   * the signal aborts.
   */
  takeSlot(left, signal) {
    if (this.hasSlot) return true;
    if (signal?.aborted) return false;
    if (this.takeFreeSlot()) return true;
    const { queue, room } = this;
    const patience2 = patienceFor(left);
    let wait;
    const line = this.hasStarted ? queue.retries : room.waiting;
    line.push(() => {
      if (wait && performance.now() >= wait.until) return false;
      this.occupy();
      wait?.end(true);
      return true;
    });
    queue.grant(room);
    if (this.hasSlot) return true;
    return new Promise((resolve) => {
      const end = (granted) => {
        wait = { until: -Infinity, end };
        clearTimeout(timer);
        signal?.removeEventListener("abort", giveUp);
        resolve(granted);
      };
      const giveUp = () => end(false);
      const timer = setTimeout(giveUp, Math.max(0, patience2));
      signal?.addEventListener("abort", giveUp);
      wait = { until: performance.now() + patience2, end };
    });
  }
  /**
   * Takes a slot without waiting, to fill a batch whose first call has one. The bounds allow one batch more for this,
   * or a full queue would make the writes of a key go one by one.
   */
  takeSpareSlot() {
    const isRoomFull = !this.hasStarted && this.room.started >= maxStarted + maxOrderedParts;
    if (isRoomFull || this.queue.inFlight >= maxInFlight + maxOrderedParts) return false;
    this.occupy();
    return true;
  }
  occupy() {
    this.queue.inFlight++;
    if (!this.hasStarted) this.room.started++;
    this.hasSlot = this.hasStarted = true;
  }
  /** Follows each attempt. */
  freeSlot() {
    if (!this.hasSlot) return;
    this.hasSlot = false;
    this.queue.inFlight--;
    this.queue.grant(this.room);
  }
  /** Lets the other calls go on as if this one had ended. If it asks for a slot again, it counts as a retry. */
  end() {
    if (!this.hasEnded) {
      this.hasEnded = true;
      if (this.hasStarted) this.room.started--;
      if (--this.room.calls === 0) this.queue.rooms.delete(this.name);
    }
    if (this.hasSlot) this.freeSlot();
    else this.queue.grant(this.room);
  }
};
var Queues = class {
  constructor() {
    __publicField(this, "calls", new CallQueue());
    /** Renewals bypass the log, so they get through while stalled writes have all other slots. */
    __publicField(this, "renewals", new CallQueue());
    __publicField(this, "waits", 0);
  }
  ticket(room, kind) {
    return new Ticket(kind === "renewals" ? this.renewals : this.calls, `${room}/${kind}`, kind === "releases");
  }
  /** Runs a wait for a lock, unless too many are running. */
  async admitWait(wait) {
    if (this.waits >= maxWaits) throw tooManyWaits();
    this.waits++;
    try {
      return await wait();
    } finally {
      this.waits--;
    }
  }
};
var queues = /* @__PURE__ */ new Map();
function queuesFor(servers) {
  if (!canShare()) return void 0;
  const name = [...new Set(servers)].sort().join();
  if (!queues.has(name)) queues.set(name, new Queues());
  return queues.get(name);
}

// src/token-function.ts
import { ConclaveError as ConclaveError7 } from "../client/index.js";
var revokedFor = 1e3;
var isRevoked = ({ code, details }) => code === "unauthenticated" && details.reason === "revoked";
function bearer(token) {
  const text = token.trim();
  if (/[\0\r\n\u0100-\uffff]/.test(text)) throw badRequest("token: it has a character that no header can have");
  return `Bearer ${text}`;
}
var failure = (what) => new ConclaveError7("unauthenticated", `the token function ${what}`, "safe");
function failed(error) {
  if (hasCode(error, "forbidden") || isForFramework(error)) throw error;
  return failure(`has failed: ${error}`);
}
function askForToken(ask, patience2) {
  try {
    const token = ask();
    if (typeof token !== "object") return token;
    let timer;
    return new Promise((resolve, reject) => {
      timer = setTimeout(() => resolve(failure("has not returned in time")), Math.max(0, patience2));
      Promise.resolve(token).catch(failed).then(resolve, reject);
    }).finally(() => clearTimeout(timer));
  } catch (error) {
    return failed(error);
  }
}

// src/renewer.ts
var maxBytes = 32 * 1024;
var envelope = '{"locks":[]}';
var shortestStep = 62.5;
var clockCheck = 1e3;
function turnStep(ttl) {
  let step = shortestStep;
  while (2 * step <= ttl / 12) step *= 2;
  return step;
}
var shortestTtl = (leases) => leases.reduce((least, { ttl, ended }) => ended ? least : Math.min(least, ttl), Infinity);
function watchOld(leases) {
  for (const lease of leases) if (lease.age() > 0.4 * lease.ttl) lease.check();
}
function addTo(lists, key, item) {
  if (!lists.get(key)?.push(item)) lists.set(key, [item]);
}
function indexSet(list, locks) {
  const isIndex = (n, i) => Number.isInteger(n) && Number(n) >= Number(list?.[i - 1] ?? 0) && Number(n) < locks;
  return list?.every(isIndex) ? new Set(list) : void 0;
}
var renewers = /* @__PURE__ */ new WeakMap();
function renewerOf(transport) {
  if (canShare() && !renewers.has(transport)) renewers.set(transport, new Renewer(transport));
  return renewers.get(transport);
}
var Renewer = class {
  constructor(transport) {
    __publicField(this, "transport", transport);
    /** The leases by the time of their turn, which counts from `start`. */
    __publicField(this, "turns", /* @__PURE__ */ new Map());
    __publicField(this, "start", performance.now());
    __publicField(this, "timer");
    __publicField(this, "firesAt", Infinity);
    /** Returns how long the machine has slept since the timer was started. */
    __publicField(this, "slept", () => 0);
    __publicField(this, "senders", []);
    __publicField(this, "requests", 0);
  }
  /** Adds a lease to the last turn before it is due. */
  add(lease) {
    const step = turnStep(lease.ttl);
    const left = lease.untilDue();
    const time = Math.floor((performance.now() - this.start + left) / step) * step;
    const turn = this.turns.get(time) ?? /* @__PURE__ */ new Set();
    this.turns.set(time, turn.add(lease));
    lease.onEnd = () => {
      turn.delete(lease);
      if (!turn.size) this.turns.delete(time);
      if (!this.turns.size) this.stop();
    };
    if (time < this.firesAt) this.arm(time);
  }
  stop() {
    clearTimeout(this.timer);
    this.firesAt = Infinity;
  }
  arm(time) {
    const now = performance.now();
    if (this.firesAt === Infinity) {
      const age = stopwatch();
      this.slept = () => age() - (performance.now() - now);
    }
    clearTimeout(this.timer);
    this.firesAt = Math.min(time, now - this.start + clockCheck, this.firesAt);
    this.timer = setTimeout(() => this.takeTurn(), Math.max(0, Math.ceil(this.firesAt - (now - this.start))));
  }
  /** Renews the leases whose turn has come. After the machine has slept, that is all of them. */
  takeTurn() {
    const now = this.slept() > shortestStep ? Infinity : performance.now() - this.start;
    const due = [];
    for (const [time, turn] of this.turns) {
      if (time > now) continue;
      this.turns.delete(time);
      for (const lease of turn) {
        lease.onEnd = void 0;
        due.push(lease);
      }
    }
    this.stop();
    if (this.turns.size) this.arm(Math.min(...this.turns.keys()));
    watchOld(due);
    if (due.length === 1) due[0].renewAlone();
    else if (due.length) this.groupByToken(due);
  }
  /** Sends the leases as their tokens arrive, so that a slow token holds up only its own lease. */
  groupByToken(due) {
    const waiting = new Set(due);
    const take = (lease) => {
      const wasWaiting = waiting.delete(lease);
      if (!waiting.size) clearTimeout(late);
      return wasWaiting;
    };
    const giveUp = (lease) => take(lease) && lease.renewAlone();
    const late = setTimeout(() => waiting.forEach(giveUp), Math.min(shortestTtl(due) / 5, clockCheck));
    const ready = /* @__PURE__ */ new Map();
    const flush = () => {
      for (const [authorization, leases] of ready) this.send(leases, authorization);
      ready.clear();
    };
    const authorize = async (lease) => {
      const token = await lease.inContext(() => this.transport.options.token(lease.room));
      const authorization = token ? bearer(token) : "";
      if (!take(lease)) return;
      if (!ready.size) setTimeout(flush);
      addTo(ready, authorization, lease);
    };
    for (const lease of due) authorize(lease).catch(() => giveUp(lease));
  }
  /** Splits leases that have one token into requests. */
  send(all, authorization) {
    watchOld(all);
    const leases = all.filter((lease) => !lease.ended);
    if (leases.length <= (this.requests < maxInFlight ? 1 : maxInFlight)) {
      for (const lease of leases) lease.renewAlone();
      return;
    }
    for (let from = 0, to = 0; from < leases.length; from = to) {
      let bytes = envelope.length + leases[to++].item.bytes;
      for (; to < leases.length && bytes + 1 + leases[to].item.bytes <= maxBytes; to++) {
        bytes += 1 + leases[to].item.bytes;
      }
      this.renew(leases.slice(from, to), authorization);
    }
  }
  /**
   * Sends one request, and repeats it until a response decides, or all of its leases have ended. Each attempt stays
   * open for a TTL, because a late response still counts. On a slow link, the leases last only through those.
   */
  renew(leases, authorization) {
    const { transport } = this;
    const body = `{"locks":[${leases.map((lease) => lease.item.text).join()}]}`;
    this.requests++;
    const open = /* @__PURE__ */ new Set();
    let [attempts, running] = [0, leases.length];
    let wasRepeated = false;
    let timer;
    const watch = () => {
      for (const lease of leases) lease.check();
    };
    const slow = setTimeout(watch, Math.min(shortestTtl(leases) / 5, clockCheck));
    const finish = () => {
      this.requests--;
      running = 0;
      clearTimeout(timer);
      clearTimeout(slow);
      for (const lease of leases) lease.onEnd = void 0;
    };
    const hangUp = () => {
      for (const attempt2 of open) attempt2.abort();
    };
    const onEnd = () => {
      if (--running) return;
      finish();
      hangUp();
    };
    for (const lease of leases) lease.onEnd = onEnd;
    const attempt = async () => {
      const [number, node, age] = [++attempts, transport.current, stopwatch()];
      const ttl = shortestTtl(leases);
      const repeatIn = (ms, isUnanswered = false) => {
        clearTimeout(timer);
        timer = setTimeout(() => {
          wasRepeated || (wasRepeated = isUnanswered);
          transport.leave(node);
          void attempt();
        }, ms);
      };
      repeatIn(transport.repeats.pause(ttl, wasRepeated), true);
      const listed = await this.exchange(node, body, authorization, open, ttl);
      const outcome = listed === "unavailable" ? listed : indexSet(listed, leases.length);
      if (outcome instanceof Set) {
        transport.repeats.roundTrip = age();
        for (const [i, lease] of leases.entries()) if (!outcome.has(i)) lease.extend(age);
      }
      if (!running) return;
      if (outcome === "unavailable") {
        const allHaveFailed = number % Math.max(2, transport.servers.length) === 0;
        if (number === attempts) repeatIn(allHaveFailed ? Math.min(ttl / 30, 1e3) : 0);
        return;
      }
      finish();
      if (number === attempts) hangUp();
      for (const [i, lease] of leases.entries()) {
        if (outcome && !outcome.has(i)) lease.carryOn();
        else lease.renewAlone();
      }
    };
    void attempt();
  }
  /** Returns the list of the locks that were not renewed, or nothing after a response that is not this route's. */
  async exchange(node, body, authorization, open, ttl) {
    var _a;
    const server = this.transport.servers[node];
    const headers = { "Content-Type": "application/json", ...authorization && { Authorization: authorization } };
    let attempt;
    let isSilent = false;
    const limit = setTimeout(() => {
      isSilent = true;
      attempt?.abort();
    }, ttl);
    try {
      (_a = this.senders)[node] ?? (_a[node] = senderFor(this.transport.options.fetch, server));
      attempt = this.senders[node]({ method: "POST", path: "/v1/renewals", headers, body });
      open.add(attempt);
      const response = await attempt.response;
      const result = interpret(server, response, await response.text(), "not_renewed");
      if (result instanceof ConclaveError8) {
        return response.status === 503 && result.retry === "safe" ? "unavailable" : void 0;
      }
      const { not_renewed } = result;
      return Array.isArray(not_renewed) ? not_renewed : void 0;
    } catch (error) {
      return isSilent || attempt?.isUnsent(error) ? "unavailable" : void 0;
    } finally {
      clearTimeout(limit);
      if (attempt) open.delete(attempt);
    }
  }
};

// src/lock.ts
var lockPath = (store, key) => `/locks/${segment("store", store)}/${segment("key", key)}`;
async function withLock(api, target, work, options) {
  const holding = await hold(api, target, options);
  let result;
  try {
    result = await work(holding);
  } finally {
    await holding.release();
  }
  holding.signal.throwIfAborted();
  if (isGenerator(result)) throw badRequest("the function has returned a generator, which would run without the lock");
  return result;
}
async function hold(api, { store, key, guardsAll }, options) {
  checkOptions("a lock", options, ["ttl", "wait", "shared", "permits", "data", "delay", "passive", "signal"]);
  const { ttl = 15e3, wait = 3e4, shared: shared2, permits, data, delay, passive, signal } = options;
  const { owner = crypto.randomUUID(), grants = [], guards: guards3 = [], around } = api.held ?? {};
  if (grants.some((held) => held.room === api.room && held.store === store && held.key === key))
    throw badRequest(`the lock of ${JSON.stringify(key)} is already held here`);
  const mode = shared2 ? "shared" : void 0;
  const terms = { mode, permits, data: data && copy(data), delay_ms: delay, passive: passive || void 0 };
  signal?.throwIfAborted();
  const grant = await acquire(api, lockPath(store, key), owner, { ttl, wait, signal }, terms);
  const { fence } = grant;
  const own = { room: api.room, store, key, fence };
  const lease = new Lease({ ...own, owner }, ttl, grant, renewerOf(api.transport));
  const session = { room: api.room, endedHere: false };
  api.transport.grants.add(session);
  const release = async () => {
    lease.check();
    lease.end();
    const refusal = await (lease.signal.aborted ? atMost(1e3, grant.release()) : grant.release());
    api.transport.grants.delete(session);
    if (hasCode(refusal, "not_holder") && refusal.details.reason !== "expired") lease.lose(refusal.message);
    if (hasCode(refusal, "no_session", "session_ended") && !session.endedHere) lease.lose(sessionOver, refusal);
  };
  if (lease.signal.aborted) await release();
  lease.signal.throwIfAborted();
  const guarded = { owner, grants: [...grants, own], guards: [...guards3, own], around };
  return {
    api: api.holding(guardsAll ? guarded : { ...guarded, guards: guards3 }),
    inRoom: (room, roomOptions) => room === void 0 ? api.holding(guarded) : api.other(room, roomOptions, guarded),
    fence,
    signal: lease.signal,
    release
  };
}

// src/numbers.ts
import { exactNumber } from "../client/index.js";
var marker;
var hasRoundedInteger = (holder) => Object.entries(holder).some(
  ([field, value]) => isContainer(value) ? hasRoundedInteger(value) : exactNumber(holder, field) !== void 0 && Math.abs(value) > Number.MAX_SAFE_INTEGER
);
var isContainer = (value) => typeof value === "object" && value !== null;
var mark = (digits) => (marker ?? (marker = crypto.randomUUID())) + digits;
var WatchedValue = class {
  constructor(entry) {
    __publicField(this, "holder");
    __publicField(this, "cleanUps", []);
    __publicField(this, "isEncoding", false);
    this.holder = { value: structuredClone(entry.value) };
    this.watch(this.holder, entry);
  }
  /** Uses accessors, because the function could not pass a proxy to `structuredClone`. */
  watch(own, stored) {
    for (const [field, value] of Object.entries(own)) {
      if (isContainer(value)) this.watch(value, stored[field]);
      const digits = exactNumber(stored, field);
      if (!digits) continue;
      const get = () => this.isEncoding ? mark(digits) : value;
      const set = (next) => Reflect.defineProperty(own, field, { value: next, writable: true });
      Object.defineProperty(own, field, { get, set });
      this.cleanUps.push(() => Object.getOwnPropertyDescriptor(own, field)?.get && set(value));
    }
  }
  /** Returns the function's result for `withDigits`, and ends the watching. */
  encode(result) {
    this.isEncoding = true;
    try {
      return copy(result);
    } finally {
      this.isEncoding = false;
      for (const cleanUp of this.cleanUps) cleanUp();
    }
  }
};
var exactCopy = (value) => JSON.parse(
  JSON.stringify(value, function(field, item) {
    const digits = exactNumber(this, field);
    return digits ? mark(digits) : item;
  })
);
var withDigits = (json) => marker ? json.replace(RegExp(`"${marker}([-+.\\w]+)"`, "g"), "$1") : json;

// src/transaction.ts
import {
  ConclaveError as ConclaveError9
} from "../client/index.js";
function storeOf(options) {
  const store = "store" in options ? options.store : "default";
  segment("store", store);
  return store;
}
function revCondition({ ifRev } = {}) {
  if (ifRev === void 0) return void 0;
  if (!Number.isSafeInteger(ifRev) || ifRev < 0) {
    throw badRequest(`ifRev: must be the rev of an entry, or 0 for an absent key, not the ${typeof ifRev} ${ifRev}`);
  }
  return ifRev ? { rev: ifRev } : { absent: true };
}
function putOperation(store, key, value, options = {}) {
  const condition = options.absent ? { ...revCondition(options), absent: true } : revCondition(options);
  return { do: "put", store, key, value: copy(value), ttl_ms: options.ttl, if: condition };
}
var atomics = {
  add: ["by", "path", "min", "max", "ttl"],
  append: ["values", "path", "unique", "maxLength"],
  remove: ["values", "path"],
  update: ["value"]
};
function atomicOperation(verb, store, key, operand, options = {}, moreOptions = []) {
  const [field, ...known] = atomics[verb];
  checkOptions(verb, options, [...known, "initial", ...moreOptions]);
  if (verb === "update" && operand === null)
    throw badRequest("update would replace the value with null; use set for that");
  const { maxLength, ttl, ifRev: _, ...rest } = copy(options);
  const fields = { max_length: maxLength, ttl_ms: ttl, if: revCondition(options), ...rest };
  const operation = { do: verb, store, key, [field]: copy(operand), ...fields };
  return verb === "remove" ? { ...operation, values: exactCopy(operand) } : operation;
}
function refuseComputed(op) {
  if (op && `${op.do}` in atomics) throw badRequest(`${op.key} cannot be read after an atomic operation on it`);
}
var maxSteps = 128;
var Known = class {
  constructor() {
    __publicField(this, "entries", /* @__PURE__ */ new Map());
    __publicField(this, "lists", /* @__PURE__ */ new Map());
  }
};
var idOf = ({ room, store, key, prefix }) => JSON.stringify([room, store, key ?? prefix]);
var Run = class {
  constructor(api, known) {
    __publicField(this, "api", api);
    __publicField(this, "known", known);
    __publicField(this, "attempts", []);
    __publicField(this, "operations", []);
    /** The options of `tx.room`, by room. */
    __publicField(this, "rooms", /* @__PURE__ */ new Map());
    /** Where its reads have come from: a request each, or `known` for any number of keys. */
    __publicField(this, "sources", /* @__PURE__ */ new Set());
    __publicField(this, "over", false);
  }
  /**
   * Checks that the reads form a consistent snapshot, and with `write` also applies the writes. After a conflict, it
   * returns what was read, as it is now (W13 of writing-a-client.md).
   */
  async commit(write) {
    this.over = true;
    const reads = [];
    for (const attempt of this.attempts) reads.push(...await attempt.conditions());
    const operations = write ? this.operations : [];
    const isFinal = !operations.length && this.sources.size < 2;
    const isGuarded = this.api.held?.guards.length || [...this.rooms.values()].some((options) => options.session);
    if (isFinal && !(write && isGuarded)) return void 0;
    const conditions = isFinal ? [] : reads;
    refuseTooMany(conditions.length, operations.length);
    const keys = conditions.filter((read) => "key" in read);
    const otherwise = keys.map(({ room, store, key }) => ({ do: "get", room, store, key }));
    const lists = conditions.filter((read) => "prefix" in read);
    const comparesKeys = !operations.length && lists.length > 0;
    const transaction = comparesKeys ? { conditions: lists, operations: otherwise } : { conditions, operations };
    const others = [...this.rooms].filter(([name, asked]) => name !== this.api.room && (asked.session || asked.lasting));
    const rooms = others.length ? Object.fromEntries(others) : void 0;
    try {
      const api = this.api.with(this.rooms.get(this.api.room) ?? {});
      const { applied, results } = await api.txn({ ...transaction, otherwise, rooms });
      if (!applied) return knownFrom(otherwise, results);
      if (!comparesKeys || keys.every((read, i) => read.rev === results[i]?.entry?.rev)) return void 0;
      const known = knownFrom(otherwise, results);
      for (const attempt of this.attempts) await attempt.copyLists(known);
      return known;
    } catch (error) {
      if (operations.length || !hasCode(error, "no_session")) throw error;
      return conditions.some((read) => read.rev || read.count) ? new Known() : void 0;
    }
  }
};
function refuseTooMany(reads, writes) {
  if (reads > maxSteps) {
    const advice = "entries reads all keys with a prefix as one list";
    throw badRequest(`transact: the function has read ${reads} keys or lists, but may read at most ${maxSteps}; ${advice}`);
  }
  if (writes > maxSteps) {
    throw badRequest(`transact: the function has made ${writes} writes, but may make at most ${maxSteps}`);
  }
}
function knownFrom(gets, results) {
  const known = new Known();
  for (const [i, get] of gets.entries()) {
    const entry = results[i]?.entry;
    if (entry !== void 0) known.entries.set(idOf(get), entry ?? void 0);
  }
  return known;
}
var Attempt = class _Attempt {
  constructor(routes, store, run) {
    __publicField(this, "routes", routes);
    __publicField(this, "store", store);
    __publicField(this, "run", run);
    __publicField(this, "keys", /* @__PURE__ */ new Map());
    __publicField(this, "lists", /* @__PURE__ */ new Map());
    __publicField(this, "operations", []);
    /** The field `room` of its conditions and operations, which is absent in the room of the transaction. */
    __publicField(this, "otherRoom");
    run.attempts.push(this);
    if (routes.room !== run.api.room) this.otherRoom = routes.room;
  }
  get api() {
    return this.routes.with(this.run.rooms.get(this.routes.room) ?? {});
  }
  room(name, options = {}) {
    checkOptions("tx.room", options, ["store", "lasting", "session"]);
    const { run } = this;
    const store = storeOf(options);
    const routes = name === run.api.room ? run.api : run.api.other(name);
    if (options.session !== void 0) segment("session", options.session);
    run.rooms.set(name, mergeOptions(name, run.rooms.get(name) ?? {}, options));
    const known = run.attempts.find((attempt) => attempt.routes.room === name && attempt.store === store);
    return known ?? new _Attempt(routes, store, run);
  }
  /** Returns an entry as the servers had it, without this transaction's writes. */
  stored(key) {
    const list = [...this.lists].find(([prefix]) => key.startsWith(prefix))?.[1];
    if (list) return list.then(({ items }) => items.find((entry) => entry.key === key));
    if (!this.keys.has(key)) this.keys.set(key, this.fetch(key));
    return this.keys.get(key);
  }
  fetch(key) {
    const { known, sources } = this.run;
    const id = idOf({ room: this.otherRoom, store: this.store, key });
    const read = known.entries.has(id) ? Promise.resolve(known.entries.get(id)) : this.api.entry(this.store, key);
    sources.add(known.entries.has(id) ? known : read);
    return read;
  }
  fetchList(prefix) {
    const { known, sources } = this.run;
    const list = known.lists.get(idOf({ room: this.otherRoom, store: this.store, prefix }));
    const read = list ? Promise.resolve(list) : this.api.entries(this.store, prefix);
    sources.add(list ? known : read);
    return read;
  }
  /** Adds the lists that were read to what is known, once the servers have confirmed them. */
  async copyLists(known) {
    const { otherRoom: room, store } = this;
    for (const [prefix, read] of this.lists) known.lists.set(idOf({ room, store, prefix }), await read);
  }
  async get(key) {
    const write = this.operations.findLast((op) => op.key === key || deletesPrefixOf(op, key));
    refuseComputed(write);
    return structuredClone(write ? write.value : (await this.stored(key))?.value);
  }
  async entries(prefix) {
    if (!this.lists.has(prefix)) this.lists.set(prefix, this.fetchList(prefix));
    const writes = [...this.operations];
    const values = new Map((await this.lists.get(prefix)).items.map((entry) => [entry.key, entry.value]));
    for (const op of writes) {
      if (`${op.key}`.startsWith(prefix)) refuseComputed(op);
      if (op.do === "put" && `${op.key}`.startsWith(prefix)) values.set(`${op.key}`, op.value);
      if (op.do !== "delete") continue;
      for (const key of values.keys()) if (op.key === key || deletesPrefixOf(op, key)) values.delete(key);
    }
    return structuredClone(Array.from(values, ([key, value]) => ({ key, value })));
  }
  set(key, value, options = {}) {
    checkOptions("tx.set", options, ["ttl"]);
    this.push(putOperation(this.store, key, value, options));
  }
  delete(key, options) {
    checkOptions("tx.delete", options, []);
    this.push({ do: "delete", store: this.store, key });
  }
  deletePrefix(prefix, options) {
    checkOptions("tx.deletePrefix", options, []);
    this.push({ do: "delete", store: this.store, prefix });
  }
  add(key, by, options) {
    this.push(atomicOperation("add", this.store, key, by, options));
  }
  append(key, items, options) {
    this.push(atomicOperation("append", this.store, key, items, options));
  }
  remove(key, items, options) {
    this.push(atomicOperation("remove", this.store, key, items, options));
  }
  update(key, fields, options) {
    this.push(atomicOperation("update", this.store, key, fields, options));
  }
  send(topic, data, options = {}) {
    checkOptions("tx.send", options, ["to"]);
    this.push({ do: "send", topic, data: copy(data), to: structuredClone(options.to) });
  }
  /** Adds an operation in the format of the protocol. */
  push(operation) {
    if (this.run.over) throw badRequest("the transaction is over; await everything inside the transaction's function");
    if (this.otherRoom !== void 0) operation.room = this.otherRoom;
    this.operations.push(operation);
    this.run.operations.push(operation);
  }
  /** Returns the conditions that what was read is unchanged. */
  async conditions() {
    const { otherRoom: room, store } = this;
    const conditions = [];
    for (const [key, read] of this.keys) {
      const entry = await read;
      conditions.push(entry ? { room, store, key, rev: entry.rev } : { room, store, key, absent: true });
    }
    for (const [prefix, read] of this.lists) {
      const { items, rev } = await read;
      conditions.push({ room, store, prefix, count: items.length, max_rev: rev });
    }
    return conditions;
  }
};
var deletesPrefixOf = (op, key) => typeof op.prefix === "string" && key.startsWith(op.prefix);
async function transact(api, store, work) {
  const deadline = Date.now() + api.transport.options.timeout;
  const session = api.inOneSession();
  let known;
  for (let conflicts = 1; ; conflicts++) {
    const run = new Run(session, known ?? new Known());
    let outcome;
    try {
      outcome = { result: await work(new Attempt(session, store, run)) };
    } catch (error) {
      outcome = { error };
    }
    known = await ("error" in outcome ? run.commit(false).catch(() => void 0) : run.commit(true));
    if (!known) {
      if ("error" in outcome) throw outcome.error;
      return outcome.result;
    }
    if (conflicts > 1 && Date.now() >= deadline) {
      throw new ConclaveError9(
        "conflict",
        `others changed what the transaction read, ${conflicts} times in a row; use an atomic operation such as add, or a lock, whose queue is fair`
      );
    }
    if (conflicts > 2) {
      if (run.operations.length) known = void 0;
      await sleep(backoff(Math.min(conflicts - 3, 5)));
    }
  }
}

// src/store.ts
var asyncDispose = Object(Symbol).asyncDispose ?? /* @__PURE__ */ Symbol.for("Symbol.asyncDispose");
var _api, _name, _roomOf, _ServerStore_instances, hold_fn, compute_fn, handle_fn;
var _ServerStore = class _ServerStore {
  /** @internal */
  constructor(api, name, roomOf2) {
    __privateAdd(this, _ServerStore_instances);
    __privateAdd(this, _api);
    __privateAdd(this, _name);
    /** `ServerRoom` extends this class, so this module cannot import it. */
    __privateAdd(this, _roomOf);
    __privateSet(this, _api, api);
    __privateSet(this, _name, name);
    __privateSet(this, _roomOf, roomOf2);
  }
  /** Returns a value, or `undefined` if the key is absent or the room has no session. */
  async get(key) {
    return (await this.entry(key))?.value;
  }
  /** Like `get`, with the entry's version, author and time. */
  entry(key) {
    return __privateGet(this, _api).entry(__privateGet(this, _name), key);
  }
  /** Lists the entries with a prefix, oldest first. They are all of one revision. */
  async entries(prefix) {
    return (await __privateGet(this, _api).entries(__privateGet(this, _name), prefix)).items;
  }
  /** Writes a value, whatever is there. Use `change` if the new value depends on the old one. */
  async set(key, value, options) {
    checkOptions("set", options, ["ttl", "absent", "ifRev"]);
    await __privateGet(this, _api).write(putOperation(__privateGet(this, _name), key, value, options));
  }
  /** Deletes a key, if it exists. With `ifRev`, it must have that revision. */
  async delete(key, options) {
    checkOptions("delete", options, ["ifRev"]);
    await __privateGet(this, _api).write({ do: "delete", store: __privateGet(this, _name), key, if: revCondition(options) });
  }
  /**
   * Adds to a number without conflicts, starting from `initial` or 0. Returns the sum, or `NaN` without `read`
   * or for an integer that JavaScript would round. With `ttl`, each call restarts the entry's TTL.
   */
  async add(key, by, options) {
    const result = await __privateMethod(this, _ServerStore_instances, compute_fn).call(this, "add", key, by, options);
    return result.value === void 0 || hasRoundedInteger(result) ? Number.NaN : result.value;
  }
  /** Appends items to a list without conflicts, starting from `initial` or `[]`. */
  async append(key, items, options) {
    await __privateMethod(this, _ServerStore_instances, compute_fn).call(this, "append", key, items, options);
  }
  /** Removes all items from a list that equal one of these. */
  async remove(key, items, options) {
    await __privateMethod(this, _ServerStore_instances, compute_fn).call(this, "remove", key, items, options);
  }
  /** Sets some fields of an object, and keeps the others. It appends a list to a list, and replaces anything else. */
  async update(key, fields, options) {
    await __privateMethod(this, _ServerStore_instances, compute_fn).call(this, "update", key, fields, options);
  }
  /**
   * Replaces a value with the result of a function, and returns it. The function runs again if somebody else was
   * faster. It returns `DELETE` to delete the key. An existing entry keeps its binding, and its TTL unless `ttl`
   * sets a new one.
   */
  async change(key, change, options) {
    checkOptions("change", options, ["ttl"]);
    return transact(__privateGet(this, _api), __privateGet(this, _name), async (tx) => {
      const entry = await tx.stored(key);
      if (entry && hasRoundedInteger(entry)) {
        throw badRequest(
          `${JSON.stringify(key)} has a number that JavaScript would round; changing it would corrupt it`
        );
      }
      const watched = new WatchedValue(entry ?? {});
      const value = change(watched.holder.value);
      if (value === void 0) throw badRequest("the function of change must return the new value, or DELETE");
      if (value === DELETE) return void tx.delete(key);
      if (!entry) tx.set(key, value, options);
      else {
        const ops = [{ op: "replace", path: "", value: watched.encode(value) }];
        tx.push({ do: "patch", store: __privateGet(this, _name), key, ops, ttl_ms: options?.ttl });
      }
      return value;
    });
  }
  async transact(work, options) {
    checkOptions("transact", options, []);
    refuseGenerator(work);
    return transact(__privateGet(this, _api), __privateGet(this, _name), (tx) => work(tx));
  }
  /**
   * Waits for the lock of a key, runs the function, and releases the lock. The function gets a store whose writes to
   * any key are applied only while the lock is held. Rejects with `lock_timeout` if the wait ends first, and with
   * `not_holder` if the lock was lost while the function ran.
   */
  fenced(key, work, options = {}) {
    return __privateMethod(this, _ServerStore_instances, hold_fn).call(this, key, true, work, options);
  }
  /** Like `fenced`, which you should prefer. Here, the lock protects only the writes of the locked key. */
  lock(key, work, options = {}) {
    return __privateMethod(this, _ServerStore_instances, hold_fn).call(this, key, false, work, options);
  }
  /**
   * Waits for the lock of a key as `fenced` does, and returns a handle that holds it until `release`, or to the end of
   * an `await using` block. Prefer `fenced`, unless a framework acquires and releases in separate calls.
   */
  async acquire(key, options = {}) {
    const holding = await hold(__privateGet(this, _api), { store: __privateGet(this, _name), key, guardsAll: true }, options);
    let releasing;
    const release = async () => {
      if (releasing) return releasing;
      releasing = holding.release();
      await releasing;
      holding.signal.throwIfAborted();
    };
    return { ...__privateMethod(this, _ServerStore_instances, handle_fn).call(this, holding), release, [asyncDispose]: release };
  }
  /** Lists who holds a lock, in the order of their grants. The list is empty if nobody does. */
  async lockHolders(key) {
    const lock = await __privateGet(this, _api).read(lockPath(__privateGet(this, _name), key), "holders");
    const holders = lock?.holders ?? [];
    return holders.map(({ fence, since, data, passive }) => ({ fence, since, data, ...passive && { passive } }));
  }
  /**
   * Takes a lock away from its holders, so that the next waiter gets it, and reports whether anybody held it. With the
   * `fence` of a holder from `lockHolders`, it ends only that grant, so a late call does not hit the next holder.
   */
  async breakLock(key, options) {
    checkOptions("breakLock", options, ["fence"]);
    const fence = options?.fence;
    if (fence !== void 0 && !(Number.isSafeInteger(fence) && fence > 0)) {
      throw badRequest(`fence: ${JSON.stringify(fence)} is not the fencing token of a holder`);
    }
    const path = lockPath(__privateGet(this, _name), key);
    try {
      await __privateGet(this, _api).change({ method: "DELETE", path, query: { break: true, fence }, kind: "releases" });
      return true;
    } catch (error) {
      if (hasCode(error, "not_holder", "no_session")) return false;
      throw error;
    }
  }
};
_api = new WeakMap();
_name = new WeakMap();
_roomOf = new WeakMap();
_ServerStore_instances = new WeakSet();
hold_fn = async function(key, guardsAll, work, options) {
  refuseGenerator(work);
  return withLock(__privateGet(this, _api), { store: __privateGet(this, _name), key, guardsAll }, (holding) => work(__privateMethod(this, _ServerStore_instances, handle_fn).call(this, holding)), options);
};
compute_fn = function(verb, key, operand, options) {
  return __privateGet(this, _api).write(atomicOperation(verb, __privateGet(this, _name), key, operand, options, ["ifRev"]));
};
handle_fn = function({ api, inRoom, fence, signal }) {
  const room = (...args) => {
    if (!args.length) return __privateGet(this, _roomOf).call(this, inRoom());
    const [name, options = {}] = args;
    segment("room", name);
    checkOptions("room", options, ["session", "lasting", "store"]);
    const other = __privateGet(this, _roomOf).call(this, inRoom(name, { session: options.session, lasting: options.lasting }));
    return "store" in options ? other.store(storeOf(options)) : other;
  };
  return { fence, signal, store: new _ServerStore(api, __privateGet(this, _name), __privateGet(this, _roomOf)), room };
};
var ServerStore = _ServerStore;

// src/room.ts
var roomOf = (api) => new ServerRoom(api);
var _api2;
var ServerRoom = class extends ServerStore {
  /** @internal */
  constructor(api) {
    super(api, "default", roomOf);
    __publicField(this, "name");
    __privateAdd(this, _api2);
    this.name = api.room;
    __privateSet(this, _api2, api);
  }
  /** Returns another store of the room. */
  store(name) {
    segment("store", name);
    return new ServerStore(__privateGet(this, _api2), name, roomOf);
  }
  /** Starts a session unless the room has one, and returns its id. Writes to a room without one fail (`no_session`). */
  async open(options = {}) {
    checkOptions("open", options, ["state", "lasting", "silence", "linger", "grace", "idleTimeout", "profile", "keep"]);
    const { state, silence, linger, grace, idleTimeout, ...rest } = options;
    const times = { silence_ms: silence, linger_ms: linger, grace_ms: grace, idle_timeout_ms: idleTimeout };
    if (__privateGet(this, _api2).options.lasting && (rest.lasting === false || linger !== void 0 || idleTimeout !== void 0)) {
      throw badRequest(
        "open: the handle declares the room persistent, but lasting: false, linger and idleTimeout are for a temporary one; leave them out, or use a handle without lasting"
      );
    }
    const lasting = rest.lasting ?? __privateGet(this, _api2).options.lasting;
    const body = { ...rest, ...times, lasting, stores: state && { default: state } };
    const { session } = await __privateGet(this, _api2).change({ method: "PUT", body, returns: "session" });
    return { session };
  }
  /** Describes the live session, or returns `undefined` if there is none. */
  info() {
    return __privateGet(this, _api2).read("", "session");
  }
  /**
   * Ends the session, which disconnects its peers and deletes its data. Reports whether there was one. With `session`,
   * it ends only that session and never a later one.
   */
  async end(options) {
    checkOptions("end", options, ["session"]);
    try {
      await __privateGet(this, _api2).change({ method: "DELETE", session: options?.session });
      for (const grant of __privateGet(this, _api2).transport.grants) grant.endedHere || (grant.endedHere = grant.room === this.name);
      return true;
    } catch (error) {
      if (hasCode(error, "no_session", "session_ended")) return false;
      throw error;
    }
  }
  /**
   * Sends a message to everybody in the room, or with `to` to some of them. An `ephemeral` one bypasses the log, opens
   * no room, and is never repeated after an unknown outcome. Those of one topic are sent one at a time, in order.
   */
  async send(topic, data, options = {}) {
    checkOptions("send", options, ["to", "ephemeral"]);
    const message = { topic, data: copy(data), to: structuredClone(options.to) };
    await (options.ephemeral ? __privateGet(this, _api2).sendEphemeral(message) : __privateGet(this, _api2).write({ do: "send", ...message }));
  }
  /** Lists the messages that a topic keeps, oldest first. */
  async messages(topic) {
    const items = await __privateGet(this, _api2).list(`/messages/${segment("topic", topic)}`, "messages");
    return items.map((message) => ({ ...message, from: { ...message.from, name: message.name } }));
  }
  /** Deletes a kept message, if it still exists. */
  async deleteMessage(topic, id) {
    await __privateGet(this, _api2).write({ do: "delete_message", topic, message: id });
  }
  /** Lists everybody in the room. */
  async peers() {
    return __privateGet(this, _api2).list("/peers", "peers");
  }
  /** Changes what others see of a peer. Fields that you leave out stay as they are. */
  async setPeer(peer, fields) {
    checkOptions("setPeer", fields, ["name", "ref", "data"]);
    await __privateGet(this, _api2).change({ method: "PATCH", path: `/peers/${segment("peer", peer)}`, body: copy(fields) });
  }
  /** Gives a peer's user another role until the session ends. */
  async setRole(peer, role) {
    await __privateGet(this, _api2).change({ method: "PATCH", path: `/peers/${segment("peer", peer)}`, body: { role } });
  }
  /** Removes a peer, and bans its user unless `bar` is false. */
  async removePeer(peer, options = {}) {
    checkOptions("removePeer", options, ["bar"]);
    await __privateGet(this, _api2).change({ method: "DELETE", path: `/peers/${segment("peer", peer)}`, query: options });
  }
  /**
   * Bans a user, who need not be in the room, and removes the user's peers. The ban lasts until the session ends, or for
   * 24 hours in a persistent room.
   */
  async ban(user) {
    await __privateGet(this, _api2).change({ method: "PUT", path: `/barred/${segment("user", user)}` });
  }
  /** Lets a user who was banned or removed come back. */
  async unban(user) {
    await __privateGet(this, _api2).change({ method: "DELETE", path: `/barred/${segment("user", user)}` });
  }
};
_api2 = new WeakMap();

// src/starts.ts
var longestStart = 10;
var nextRound = () => new Promise((done) => (Object(globalThis).setImmediate ?? setTimeout)(done));
var Starts = class {
  constructor() {
    /** The starts that have not happened yet. */
    __publicField(this, "queued", 0);
    __publicField(this, "last", Promise.resolve());
  }
  /** Calls `start` in its turn, and returns its result. It must not throw. */
  run(start) {
    this.queued++;
    return new Promise((resolve) => {
      this.last = this.last.then(async () => {
        this.queued--;
        const began = performance.now();
        resolve(start());
        await nextRound();
        const blocked = performance.now() - began;
        if (blocked > longestStart) await sleep(blocked);
      });
    });
  }
};

// src/tenure.ts
import { ConclaveError as ConclaveError11 } from "../client/index.js";

// src/watch-rooms.ts
import { ConclaveError as ConclaveError10, parseJSON as parseJSON3 } from "../client/index.js";
var responseTimeout2 = 6e3;
var longestSilence = 45e3;
var mostUnreadable = 5;
var promptResume = 2e3;
var Silence = class extends ConclaveError10 {
};
function watchRooms(transport, prefix, options) {
  checkOptions("watchRooms", options, ["keys", "store", "topics", "types", "signal"]);
  const { signal, ...filter } = options ?? {};
  if (signal !== void 0 && typeof signal?.aborted !== "boolean") throw badRequest("signal: must be an AbortSignal");
  const { pattern, query } = selection(prefix, filter);
  return new EventWatch(transport, pattern, `/v1/events?${query}`, new Sessions(), signal).updates();
}
var EventWatch = class {
  constructor(transport, pattern, path, copy2, signal = new AbortController().signal) {
    __publicField(this, "transport", transport);
    __publicField(this, "pattern", pattern);
    __publicField(this, "path", path);
    __publicField(this, "copy", copy2);
    __publicField(this, "signal", signal);
    __publicField(this, "lastId");
    __publicField(this, "failures", 0);
    __publicField(this, "unreadable", 0);
    /** Since the last frame, the watch has waited for the second of a revocation to pass. */
    __publicField(this, "hasOutwaitedRevocation", false);
    /** From the end of a stream to the next frame: the latest failure, and the timer that logs it. */
    __publicField(this, "outage");
  }
  async *updates() {
    try {
      yield* this.followAll();
    } finally {
      this.endOutage();
    }
  }
  async *followAll() {
    const { servers, options } = this.transport;
    const age = stopwatch();
    let wasRefused = false;
    for (let node = Math.floor(Math.random() * servers.length); ; node = (node + 1) % servers.length) {
      const error = yield* this.follow(node);
      this.signal.throwIfAborted();
      const mayBeStale = error.code === "unauthenticated" && !(wasRefused && this.failures > 0);
      const outwaits = isRevoked(error) && !options.isTokenFixed && !this.hasOutwaitedRevocation;
      this.hasOutwaitedRevocation || (this.hasOutwaitedRevocation = outwaits);
      wasRefused = error.code === "unauthenticated" && isFinalRefusal(error);
      if (isFinalRefusal(error) && !mayBeStale && !outwaits) throw error;
      const pause = (outwaits ? revokedFor : Number(error.details.retry_after_ms ?? 0)) + backoff(this.failures++);
      if (!this.lastId && age() + pause >= options.timeout) throw error;
      this.noteOutage(error);
      await unlessAborted(this.signal, sleep(pause));
    }
  }
  /** It takes a timer, because the next attempt, or its token function, may hang. */
  noteOutage(cause) {
    const delay = cause instanceof Silence ? 0 : promptResume;
    const state = this.lastId ? "is interrupted" : "cannot connect";
    const log = () => this.warn(`${state}, and keeps trying: ${JSON.stringify(this.outage?.cause.message)}`);
    this.outage = { cause, timer: this.outage?.timer ?? setTimeout(log, delay) };
  }
  endOutage() {
    clearTimeout(this.outage?.timer);
    this.outage = void 0;
  }
  warn(text) {
    console.warn(`conclave: the watch of the rooms ${JSON.stringify(this.pattern)} ${text}`);
  }
  /** Yields the updates of one connection, and returns why it has ended. */
  async *follow(node) {
    const server = this.transport.servers[node];
    const headers = await this.headers();
    if (headers instanceof ConclaveError10) return headers;
    const send = senderFor(this.transport.options.fetch, server);
    const attempt = send({ method: "GET", path: this.path, headers, mayWait: true });
    const hangUp = () => attempt.abort();
    this.signal.addEventListener("abort", hangUp);
    let timer = setTimeout(hangUp, responseTimeout2);
    let silence;
    const giveUp = (why) => {
      silence = new Silence("unavailable", `${server} ${why}`, "safe");
      hangUp();
    };
    const stopProbes = this.transport.liveness.watch(node, () => giveUp("has fallen silent"));
    try {
      const response = await attempt.response;
      if (!isEventStream(response.headers?.get("Content-Type"))) {
        return interpret(server, response, await response.text(), "no field");
      }
      if (!response.body) return badRequest("fetch: its response has no body to read events from");
      this.copy.forgetPages();
      let id = this.lastId;
      for await (const lines of linesOf(response)) {
        clearTimeout(timer);
        for (const line of lines) {
          if (line.startsWith("id: ")) id = line.slice("id: ".length);
          if (!line.startsWith("data: ")) continue;
          const frame = parseJSON3(line.slice("data: ".length));
          this.lastId = id;
          this.failures = 0;
          this.hasOutwaitedRevocation = false;
          if (this.outage) this.endOutage();
          if (frame.events) this.unreadable = 0;
          for (const update of this.copy.receive(frame)) {
            this.signal.throwIfAborted();
            yield update;
          }
        }
        timer = setTimeout(() => giveUp(`has sent nothing for ${longestSilence / 1e3} s`), longestSilence);
      }
      return new ConclaveError10("unavailable", `${server} has ended the stream`, "safe");
    } catch (error) {
      if (silence) return silence;
      if (error instanceof SyntaxError && ++this.unreadable >= mostUnreadable) {
        return new ConclaveError10("internal", `the stream from ${server} is garbled: ${error}`, "never");
      }
      return new ConclaveError10("unavailable", `no events from ${server}: ${Object(error).cause ?? error}`, "safe");
    } finally {
      clearTimeout(timer);
      stopProbes();
      this.signal.removeEventListener("abort", hangUp);
      hangUp();
    }
  }
  /** A failure of the token function is an outage like any other, unless it says stop. */
  async headers() {
    const headers = this.lastId ? { "Last-Event-ID": this.lastId } : {};
    const { options } = this.transport;
    const asked = askForToken(() => options.token(this.pattern), options.timeout);
    const token = await unlessAborted(this.signal, Promise.resolve(asked));
    if (token instanceof ConclaveError10) return token;
    return token ? { ...headers, Authorization: bearer(token) } : headers;
  }
};
var Sessions = class {
  constructor() {
    __publicField(this, "sessions", /* @__PURE__ */ new Map());
    __publicField(this, "isSynced", false);
    __publicField(this, "live", /* @__PURE__ */ new Map());
    __publicField(this, "pages", []);
    __publicField(this, "reset");
  }
  forgetPages() {
    this.live = /* @__PURE__ */ new Map();
    this.pages = [];
    this.reset = void 0;
  }
  *receive({ room, rev, more, live, missed, reset, snapshot, events, synced }) {
    if (live) {
      for (const [name, session] of Object.entries(live)) this.live.set(name, session);
      if (missed) yield { type: "missed" };
      if (more) return;
      for (const name of [...this.sessions.keys()]) yield* this.endUnless(name, this.live.get(name));
      this.forgetPages();
    } else if (reset) {
      this.reset = reset;
    } else if (snapshot) {
      this.pages.push(snapshot);
      if (!more) yield* this.replace(room, snapshot.session, rev);
    } else if (events) {
      yield* this.change(room, events, rev);
    } else if (synced && !this.isSynced) {
      this.isSynced = true;
      yield { type: "synced", rev };
    }
  }
  *replace(room, session, rev) {
    const { pages, reset } = this;
    this.forgetPages();
    if (reset && !session) yield { type: "missed" };
    yield* this.endUnless(room, session);
    if (!session) return;
    this.sessions.set(room, session);
    const stores = pages.flatMap((page) => Object.entries(page.stores));
    const entries = stores.flatMap(([store, list]) => list.map((entry) => Object.assign(entry, { store })));
    const peers = pages.flatMap((page) => page.peers);
    const locks = pages.flatMap((page) => page.locks);
    yield { type: "state", room, session, rev, entries, peers, locks, ...reset && { reset } };
  }
  *change(room, events, rev) {
    let hasEnded = false;
    for (const event of events) {
      if (event.type !== "session") continue;
      yield* this.endUnless(room, event.session);
      this.sessions.set(room, event.session);
      hasEnded = event.state === "ended";
    }
    yield { type: "events", room, session: this.sessions.get(room), rev, events };
    if (hasEnded) yield* this.endUnless(room, null);
  }
  *endUnless(room, live) {
    const session = this.sessions.get(room);
    if (session === void 0 || session === live) return;
    this.sessions.delete(room);
    yield { type: "ended", room, session };
  }
};

// src/listen.ts
var isLater = (id, than) => id.length === than.length ? id > than : id.length > than.length;
function listen(transport, listener, topic, options) {
  checkOptions("listen", options, ["after"]);
  const after = options?.after ?? "";
  if (segment("topic", topic).includes("*")) throw badRequest('topic: must not have a "*"');
  if (typeof after !== "string" || !/^(m[0-9a-z]+)?$/.test(after)) {
    throw badRequest(`after: ${JSON.stringify(after)} is not the id of a message`);
  }
  const { room, session, signal, returned: returned2 } = listener;
  const path = `/v1/rooms/${segment("room", room)}/events?type=message&topic=${segment("topic", topic)}&kept=true`;
  const watch = new EventWatch(transport, room, path, messagesOf(session, after), AbortSignal.any([signal, returned2]));
  return untilEnd(watch.updates(), listener);
}
async function* untilEnd(messages, { signal, returned: returned2, onEnd }) {
  try {
    for await (const message of messages) {
      if (message === "ended") break;
      yield message;
    }
  } catch (error) {
    if (error === returned2.reason) return;
    throw error;
  }
  onEnd();
  signal.throwIfAborted();
}
function messagesOf(session, after) {
  return {
    forgetPages() {
    },
    *receive({ snapshot, events }) {
      if (snapshot && snapshot.session !== session) yield "ended";
      for (const { type, state, id, data, from, name, at } of snapshot?.messages ?? events ?? []) {
        if (type === "session" && state === "ended") yield "ended";
        if (type !== "message" || id && !isLater(id, after)) continue;
        after = id ?? after;
        yield { id, data, from: { ...from, name }, at };
      }
    }
  };
}

// src/tenure.ts
var overdueAfter = 1e4;
var afterOwnEnd = 3e4;
var longestLookup = 1e3;
var saysRoomEnded = (error) => hasCode(error, "no_session", "session_ended");
var leavesOf = (error) => error instanceof AggregateError && error.errors.length ? error.errors.flatMap(leavesOf) : [Object(error).name === "AbortError" ? Object(error).cause ?? error : error];
var Tenure = class {
  constructor(transport, name, session) {
    __publicField(this, "transport", transport);
    __publicField(this, "name", name);
    __publicField(this, "session", session);
    __publicField(this, "stopped", new AbortController());
    __publicField(this, "signal", this.stopped.signal);
    /** The room's session, for reads. */
    __publicField(this, "room");
    __publicField(this, "api");
    __publicField(this, "key", "");
    __publicField(this, "lock");
    __publicField(this, "state", "held");
    /** The handler's own requests to end the room that are in flight, and whether the room has ended meanwhile. */
    __publicField(this, "ending", 0);
    __publicField(this, "sawEnd", false);
    __publicField(this, "isRunning", false);
    /** From now on, a change that the handler has left behind gets `stale_fence` without any loss. */
    __publicField(this, "isReleasing", false);
    __publicField(this, "timer");
    __publicField(this, "failure");
    this.api = new RoomApi(transport, name, { session });
    this.room = new ServerRoom(this.api);
  }
  get isGranted() {
    return !!this.lock;
  }
  get hasRoomEnded() {
    return this.state === "room ended" || this.state === "ended by handler";
  }
  async acquire(key, terms) {
    const around = (send, ends) => this.change(send, ends === this.name);
    const room = new ServerRoom(this.api.holding({ owner: crypto.randomUUID(), grants: [], guards: [], around }));
    this.key = key;
    this.lock = await room.acquire(key, { ...terms, passive: true, wait: 0, signal: this.signal });
    const { signal } = this.lock;
    const onLoss = () => saysRoomEnded(signal.reason.cause) ? this.roomEnded() : this.lose(signal.reason);
    if (signal.aborted) onLoss();
    else signal.addEventListener("abort", onLoss);
  }
  /** Calls the handler. It never rejects. */
  async run(handler) {
    const { signal } = this;
    const { fence, store, room } = this.lock;
    const returned2 = new AbortController();
    const onEnd = () => this.roomEnded();
    const listener = { room: this.name, session: this.session, signal, returned: returned2.signal, onEnd };
    const held = {
      fence,
      store,
      room,
      signal,
      listen: (topic, options) => listen(this.transport, listener, topic, options)
    };
    this.isRunning = true;
    try {
      await handler(this.name, held, signal);
    } catch (error) {
      const isReason = (leaf) => signal.aborted && [leaf, Object(leaf).cause].includes(signal.reason);
      if (!leavesOf(error).every(isReason)) this.failure = { error };
    }
    this.isRunning = false;
    clearTimeout(this.timer);
    returned2.abort();
  }
  /**
   * Releases the lock, and logs the handler's failure. Only the release may show that a read has failed because the
   * room had ended.
   */
  async finish() {
    this.isReleasing = true;
    await this.lock?.release().catch(() => void 0);
    if (!this.failure) return;
    const { error } = this.failure;
    const isGone = this.state === "lost" || this.state === "room ended";
    const reportsStop = (leaf) => hasCode(leaf, "stale_fence", "not_holder") || saysRoomEnded(leaf);
    if (isGone && leavesOf(error).every(reportsStop)) return;
    console.error("conclave: the handler of the room %s has failed:", JSON.stringify(this.name), error);
  }
  stop(reason) {
    if (this.signal.aborted) return;
    this.setTimer(overdueAfter, () => this.warn("its handler still runs 10 s after its stop, and keeps its place"));
    this.stopped.abort(reason);
  }
  /** Stops the handler, unless the end may be its own. */
  roomEnded() {
    this.sawEnd = true;
    if (this.ending || this.state !== "held") return;
    this.state = "room ended";
    this.stop(new ConclaveError11("session_ended", sessionOver));
  }
  lose(loss) {
    if (this.state !== "held") return;
    this.state = "lost";
    console.warn("conclave: lost the room %s: %s", JSON.stringify(this.name), loss.message);
    this.stop(loss);
  }
  /** Sends a change of the handler. If it shows that the lock is gone, the handler is told before the change rejects. */
  async change(send, endsRoom) {
    try {
      return await (endsRoom ? this.endRoom(send) : send());
    } catch (error) {
      const isNews = this.state === "held" && !this.ending && !this.isReleasing;
      if (isNews && hasCode(error, "stale_fence")) await this.noteStaleFence(error);
      throw error;
    }
  }
  async endRoom(send) {
    this.ending++;
    try {
      const result = await send();
      if (this.state === "held") {
        this.state = "ended by handler";
        if (!this.signal.aborted) this.setTimer(afterOwnEnd, () => this.stopAfterOwnEnd());
      }
      return result;
    } finally {
      this.ending--;
      if (this.sawEnd) this.roomEnded();
    }
  }
  stopAfterOwnEnd() {
    this.warn("stopping its handler, which still runs 30 s after it has ended the room");
    this.stop(new ConclaveError11("session_ended", sessionOver));
  }
  async noteStaleFence({ details, message }) {
    if (details.room !== this.name || details.store !== "default" || details.key !== this.key) return;
    const hasEnded = this.room.info().then((info) => !info, saysRoomEnded);
    if (await atMost(longestLookup, hasEnded)) this.roomEnded();
    else this.lose(lockLost(this.key, message));
  }
  /** Replaces the timer of a handler that is running. */
  setTimer(ms, ring) {
    clearTimeout(this.timer);
    if (this.isRunning) this.timer = setTimeout(ring, ms);
  }
  warn(text) {
    console.warn("conclave: the room %s: %s", JSON.stringify(this.name), text);
  }
};

// src/vacancies.ts
var pauseAfterRefusal = 250;
var pauseAfterPass = 1e3;
var longestPause2 = 3e4;
var healthyRun = 6e4;
var longestJitter = 250;
var waitWhenFull = 200;
var fewVacancies = 16;
var SharedRoom = class {
  constructor(name, session, unmet) {
    __publicField(this, "name", name);
    __publicField(this, "session", session);
    __publicField(this, "unmet", unmet);
    /** The watch shows no holder. */
    __publicField(this, "isFree", true);
    __publicField(this, "hasEnded", false);
    __publicField(this, "turn");
    /** When the turn's handler has started. */
    __publicField(this, "startedAt");
    /** Its place among the rooms that the replica may ask for. */
    __publicField(this, "pool");
    __publicField(this, "index", 0);
    /** When a replica without load asks for it. */
    __publicField(this, "askAt", 0);
    /** It needs a handler, and has none. */
    __publicField(this, "waits", false);
    __publicField(this, "isOverdue", false);
    /** Makes it overdue. */
    __publicField(this, "deadline");
    __publicField(this, "pause");
    /** The failed requests since the lock has last changed. */
    __publicField(this, "refusals", 0);
    /** Why the last turn had no handler. */
    __publicField(this, "refusal");
    /** How often the handler has returned by itself. */
    __publicField(this, "passes", 0);
    /** The obstacles that were logged since the last healthy run. */
    __publicField(this, "logged", /* @__PURE__ */ new Set());
  }
  /** Records news of the lock, which ends the pause after a refusal. */
  setFree(isFree) {
    if (this.refusals > 0) {
      this.endPause();
      this.refusal = void 0;
    }
    this.isFree = isFree;
    this.refusals = 0;
  }
  endPause() {
    clearTimeout(this.pause);
    this.pause = void 0;
  }
};
var random = (rooms) => rooms[Math.floor(Math.random() * rooms.length)];
var Vacancies = class {
  constructor(key, when, onPauseEnd, onOverdue) {
    __publicField(this, "key", key);
    __publicField(this, "when", when);
    __publicField(this, "onPauseEnd", onPauseEnd);
    __publicField(this, "onOverdue", onOverdue);
    /** How many rooms wait for a handler, and how many of those are overdue. */
    __publicField(this, "waiting", 0);
    __publicField(this, "waitingLong", 0);
    __publicField(this, "sessions", /* @__PURE__ */ new Map());
    /** The rooms that wait, and have neither a turn nor a pause. */
    __publicField(this, "recent", []);
    __publicField(this, "overdue", []);
  }
  note(update) {
    if (update.type === "synced" || update.type === "missed") return;
    const { key, when } = this;
    const room = this.sessions.get(update.session) ?? new SharedRoom(update.room, update.session, when.unmetIn([]));
    this.sessions.set(room.session, room);
    if (update.type === "state") {
      room.setFree(!update.locks.some((lock) => lock.key === key && lock.holders.length > 0));
      room.unmet = when.unmetIn(update.entries);
    } else if (update.type === "events") {
      for (const event of update.events) {
        if (event.type === "lock" && event.key === key && event.state !== "queue") {
          room.setFree(event.state !== "acquired");
        } else if (event.type === "put") room.unmet = when.after(room.unmet, event.key, event.value);
        else if (event.type === "delete") room.unmet = when.after(room.unmet, event.key);
      }
    } else {
      this.sessions.delete(room.session);
      room.hasEnded = true;
      room.endPause();
      room.turn?.roomEnded();
    }
    this.file(room);
  }
  /**
   * Returns a random room among those whose wait is over, for a replica that uses this share of its capacity. Without
   * one, it returns how long the shortest wait lasts, which is `Infinity` if no room is vacant.
   */
  choose(share) {
    if (this.overdue.length) return random(this.overdue);
    if (this.recent.length > fewVacancies) return random(this.recent);
    const now = performance.now() - share * waitWhenFull;
    const due = this.recent.filter((room) => room.askAt <= now);
    return due.length ? random(due) : Math.min(...this.recent.map((room) => room.askAt - now));
  }
  /** Begins a turn. */
  take(room, turn) {
    room.turn = turn;
    this.file(room);
  }
  /** Notes that the handler of a turn runs. */
  start(room) {
    room.startedAt = performance.now();
    this.file(room);
  }
  /** Ends a turn. */
  giveBack(room, outcome, refusal) {
    if (performance.now() - (room.startedAt ?? Infinity) >= healthyRun) {
      room.passes = 0;
      room.logged.clear();
    }
    room.turn = room.startedAt = void 0;
    room.refusal = refusal;
    room.hasEnded || (room.hasEnded = outcome === "ended");
    if (outcome === "passed" && !room.hasEnded) {
      this.pause(room, pauseAfterPass * 2 ** room.passes++);
      room.refusals = 0;
    } else if (outcome === "refused" && room.isFree && !room.hasEnded) {
      this.pause(room, pauseAfterRefusal * 2 ** room.refusals++);
    }
    this.file(room);
  }
  stopTimers() {
    for (const room of this.sessions.values()) {
      room.endPause();
      clearTimeout(room.deadline);
    }
  }
  pause(room, ms) {
    const end = () => {
      room.pause = void 0;
      this.file(room);
      this.onPauseEnd();
    };
    room.pause = setTimeout(end, Math.min(ms, longestPause2));
  }
  /** Puts a room into the pool that its state calls for. */
  file(room) {
    this.setWaiting(room, !room.hasEnded && !room.unmet && room.startedAt === void 0 && (room.isFree || !!room.turn));
    const mayAsk = room.waits && !room.turn && room.pause === void 0;
    const pool = mayAsk ? room.isOverdue ? this.overdue : this.recent : void 0;
    if (pool === room.pool) return;
    if (room.pool) {
      const last = room.pool.pop();
      if (last !== room) room.pool[room.index] = last;
      last.index = room.index;
    }
    room.pool = pool;
    if (pool) {
      room.index = pool.push(room) - 1;
      room.askAt = performance.now() + Math.random() * longestJitter;
    }
  }
  setWaiting(room, waits) {
    if (waits === room.waits) return;
    room.waits = waits;
    this.waiting += waits ? 1 : -1;
    if (room.isOverdue) this.waitingLong--;
    room.isOverdue = false;
    clearTimeout(room.deadline);
    if (!waits) return;
    room.deadline = setTimeout(() => {
      room.isOverdue = true;
      this.waitingLong++;
      this.file(room);
      this.onOverdue(room);
    }, overdueAfter);
  }
};

// src/replica.ts
var mostAsking = 16;
var Replica = class {
  constructor(transport, handler, settings) {
    __publicField(this, "transport", transport);
    __publicField(this, "handler", handler);
    __publicField(this, "settings", settings);
    __publicField(this, "rooms");
    __publicField(this, "starts", new Starts());
    /** The rooms whose lock this replica holds or asks for, and the ends of those turns. */
    __publicField(this, "turns", /* @__PURE__ */ new Map());
    /** The turns whose handlers have started. */
    __publicField(this, "serving", 0);
    /** Ends the shortest wait before a request. */
    __publicField(this, "wake");
    /** The obstacles to all rooms that were logged since none was overdue. */
    __publicField(this, "obstacles", /* @__PURE__ */ new Set());
    /** What was last reported. There is none until the watch has shown all rooms. */
    __publicField(this, "load");
    __publicField(this, "end", new AbortController());
    /** Aborts when the handlers must stop. */
    __publicField(this, "stopped");
    /** Aborts when the replica takes no more rooms. */
    __publicField(this, "closed");
    const update = () => this.update();
    this.rooms = new Vacancies(settings.key, settings.when, update, (room) => this.logOverdue(room));
    this.stopped = AbortSignal.any([settings.signal ?? [], this.end.signal].flat());
    this.closed = AbortSignal.any([settings.drain ?? [], this.stopped].flat());
  }
  async run(prefix) {
    const { stopped, closed, settings } = this;
    const updates = watchRooms(this.transport, prefix, { keys: [settings.key, ...settings.when.keys], signal: stopped });
    console.warn("conclave: serving rooms as the replica %s", JSON.stringify(settings.name));
    stopped.addEventListener("abort", () => {
      for (const turn of this.turns.keys()) turn.stop(stopped.reason);
    });
    const watch = this.follow(updates).catch((error) => this.end.abort(error));
    if (!closed.aborted) await new Promise((resolve) => closed.addEventListener("abort", resolve, { once: true }));
    await Promise.all(this.turns.values());
    const isDrained = !stopped.aborted;
    this.end.abort();
    await watch;
    this.rooms.stopTimers();
    clearTimeout(this.wake);
    if (!isDrained) throw stopped.reason;
  }
  async follow(updates) {
    for await (const update of updates) {
      if (update.type === "synced") this.load = { serving: -1, waiting: -1 };
      this.rooms.note(update);
      this.update();
    }
  }
  /** Asks for vacant rooms while there is space, and reports the load. */
  update() {
    const { rooms, turns, closed, settings } = this;
    const mayAsk = !closed.aborted && !this.starts.queued;
    while (mayAsk && turns.size < settings.capacity && turns.size - this.serving < mostAsking) {
      const room = rooms.choose(turns.size / settings.capacity);
      if (typeof room === "number") {
        clearTimeout(this.wake);
        if (room < Infinity) this.wake = setTimeout(() => this.update(), Math.ceil(room));
        break;
      }
      const turn = new Tenure(this.transport, room.name, room.session);
      rooms.take(room, turn);
      turns.set(turn, this.takeTurn(room, turn));
    }
    if (!rooms.waitingLong && this.obstacles.size) this.obstacles.clear();
    this.reportLoad().catch((error) => console.error("conclave: onLoad has failed:", error));
  }
  async reportLoad() {
    const load = { serving: this.serving, waiting: this.rooms.waiting };
    if (!this.load || load.serving === this.load.serving && load.waiting === this.load.waiting) return;
    this.load = { ...load };
    await this.settings.onLoad?.(load);
  }
  async takeTurn(room, turn) {
    let outcome;
    let refusal;
    try {
      outcome = await this.serve(room, turn);
    } catch (error) {
      outcome = turn.isGranted ? "passed" : "refused";
      if (!turn.signal.aborted) refusal = error;
    }
    await turn.finish();
    if (turn.hasRoomEnded || saysRoomEnded(refusal)) [outcome, refusal] = ["ended", void 0];
    if (room.startedAt !== void 0) this.serving--;
    this.turns.delete(turn);
    this.rooms.giveBack(room, outcome, refusal);
    if (hasCode(refusal, "bad_request") && refusal.details.reason === "rules") this.end.abort(refusal);
    else if (refusal && !hasCode(refusal, "locked")) logRefusal(room);
    this.update();
  }
  /** Runs the handler under the room's lock. It throws if another replica was faster. */
  async serve(room, turn) {
    const { key, ttl, name, when } = this.settings;
    await turn.acquire(key, { ttl, data: { replica: name } });
    if (!await when.holdsNow(turn.room)) return "refused";
    return this.starts.run(async () => {
      if (this.closed.aborted || turn.signal.aborted || room.hasEnded) return "stopped";
      this.serving++;
      this.rooms.start(room);
      this.update();
      await turn.run(this.handler);
      return turn.signal.aborted ? "stopped" : "passed";
    });
  }
  /** Says why a room has had no handler for a while. */
  logOverdue(room) {
    const log = (logged, cause) => {
      if (logged.has(cause)) return;
      logged.add(cause);
      console.warn("conclave: the room %s has had no handler for 10 s: %s", JSON.stringify(room.name), cause);
    };
    if (this.stopped.aborted) return;
    if (this.closed.aborted) log(this.obstacles, "this replica is draining");
    else if (room.refusal) logRefusal(room);
    else if (room.pause !== void 0) log(room.logged, "its handler keeps returning or failing");
    else if (!room.turn && this.turns.size >= this.settings.capacity) log(this.obstacles, "this replica is full");
    else if (this.starts.queued) log(this.obstacles, "handlers block the event loop as they start");
    else log(this.obstacles, "the requests for locks are slow, or the event loop is blocked");
  }
};
function logRefusal(room) {
  if (room.logged.has("refusal")) return;
  room.logged.add("refusal");
  console.warn("conclave: cannot take the room %s: %s", JSON.stringify(room.name), `${room.refusal}`);
}

// src/room-condition.ts
var mostKeys = 8;
var RoomCondition = class {
  constructor(when = {}) {
    __publicField(this, "keys");
    __publicField(this, "values");
    if (tagOf(when) !== "Object") throw badRequest("when: must be an object of keys and their values");
    this.keys = Object.keys(when);
    this.values = Object.values(when);
    if (this.keys.length > mostKeys) throw badRequest(`when: can name at most ${mostKeys} keys, not ${this.keys.length}`);
    for (const [i, key] of this.keys.entries()) {
      const value = this.values[i];
      if (segment("key", key).includes("*")) throw badRequest(`when: ${JSON.stringify(key)} must not have a "*"`);
      if (!(value === null || typeof value === "string" || typeof value === "boolean" || Number.isFinite(value))) {
        throw badRequest(`when: the value of ${JSON.stringify(key)} must be a string, a number, a boolean or null`);
      }
    }
  }
  /** Returns a bit for each key that has another value among these entries. */
  unmetIn(entries) {
    const unmet = this.keys.reduce((bits, key) => this.after(bits, key), 0);
    return entries.reduce((bits, { key, value }) => this.after(bits, key, value), unmet);
  }
  /** Applies a key's new value, which is left out if the key is absent. */
  after(unmet, key, value = null) {
    const i = this.keys.indexOf(key);
    if (i < 0) return unmet;
    return value === this.values[i] ? unmet & ~(1 << i) : unmet | 1 << i;
  }
  /** Reads the keys at one revision, because the watch may be behind. */
  async holdsNow(room) {
    if (!this.keys.length) return true;
    const values = await room.transact((tx) => Promise.all(this.keys.map((key) => tx.get(key))));
    return !this.unmetIn(this.keys.map((key, i) => ({ key, value: values[i] })));
  }
};

// src/serve-rooms.ts
var defaultTtl = 7e3;
var longestTtl = 864e5;
var longestName = 128;
async function serveRooms(transport, prefix, handler, options) {
  checkOptions("serveRooms", options, ["capacity", "key", "when", "ttl", "name", "onLoad", "drain", "signal"]);
  const { capacity, key = "owner", ttl = defaultTtl, name = "", onLoad, drain, signal } = options ?? {};
  if (typeof handler !== "function") throw badRequest("serveRooms: the handler must be a function");
  if (!Number.isInteger(capacity) || capacity < 1) {
    throw badRequest(`capacity: must be an integer of at least 1, not the ${typeof capacity} ${capacity}`);
  }
  if (segment("key", key).includes("*")) throw badRequest('key: must not have a "*"');
  if (!Number.isInteger(ttl) || ttl < 1e3 || ttl > longestTtl) {
    throw badRequest(`ttl: must be from 1000 to ${longestTtl} milliseconds, not the ${typeof ttl} ${ttl}`);
  }
  if (typeof name !== "string" || new TextEncoder().encode(name).length > longestName) {
    throw badRequest(`name: must be a string of at most ${longestName} bytes`);
  }
  if (onLoad !== void 0 && typeof onLoad !== "function") throw badRequest("onLoad: must be a function");
  for (const [option, given] of Object.entries({ drain, signal })) {
    if (given !== void 0 && !(given instanceof AbortSignal)) throw badRequest(`${option}: must be an AbortSignal`);
  }
  const when = new RoomCondition(options.when);
  const settings = { capacity, key, when, ttl, name: name || crypto.randomUUID().slice(0, 8), onLoad, drain, signal };
  await new Replica(transport, handler, settings).run(prefix);
}

// src/token.ts
var day = 864e5;
var utf8 = (text) => new TextEncoder().encode(text);
var hmacKey = (secret) => crypto.subtle.importKey("raw", secret, { name: "HMAC", hash: "SHA-256" }, false, ["sign", "verify"]);
var base64url = (bytes) => btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join("")).replace(/=/g, "").replace(/\+/g, "-").replace(/\//g, "_");
function secretOf(key) {
  if (typeof key?.id !== "string" || !key.id) throw badRequest("key.id: must be the key's id in the keys file");
  const secret = typeof key.secret === "string" ? key.secret.trim() : "";
  if (secret.startsWith("whsec_"))
    throw badRequest("key.secret: one that begins with whsec_ signs webhooks, not tokens");
  if (utf8(secret).length < 32) throw badRequest("key.secret: must be a string of at least 32 bytes");
  return secret;
}
async function signToken(key, claims) {
  const secret = secretOf(key);
  checkOptions("signToken", claims, ["user", "room", "role", "name", "ref", "vars", "profile", "audience", "ttl"]);
  const { user, audience, ttl = 6e5, ...rest } = claims;
  const rooms = [claims.room].flat();
  for (const [name, values] of Object.entries({ user: [user], role: [claims.role], room: rooms })) {
    if (!values.length || values.some((value) => typeof value !== "string" || !value)) {
      throw badRequest(`${name}: must be a string that is not empty`);
    }
  }
  if (!(ttl >= 1e3 && ttl <= day)) throw badRequest(`ttl: must be from 1000 to ${day} milliseconds, not ${ttl}`);
  const iat = Math.floor(Date.now() / 1e3);
  const header2 = { alg: "HS256", typ: "JWT", kid: key.id };
  const payload = { ...rest, sub: user, aud: audience, iat, exp: iat + Math.floor(ttl / 1e3) };
  const signed = [header2, payload].map((part) => base64url(utf8(JSON.stringify(part)))).join(".");
  const signature = await crypto.subtle.sign("HMAC", await hmacKey(utf8(secret)), utf8(signed));
  return `${signed}.${base64url(new Uint8Array(signature))}`;
}
function backendTokens(key) {
  let recent = { second: 0 };
  return () => {
    const second = Math.floor(Date.now() / 1e3);
    if (second !== recent.second) recent = { second };
    const cache = recent;
    if (cache.token) return cache.token;
    const signing = signToken(key, { user: "backend", role: "server", room: "*" }).then((token) => cache.token = token);
    if (canShare()) cache.token = signing;
    return signing;
  };
}

// src/transport.ts
import { ConclaveError as ConclaveError16 } from "../client/index.js";

// src/batch-ordered.ts
import { ConclaveError as ConclaveError12 } from "../client/index.js";
var returned = new ConclaveError12("unavailable", "the batch did not carry the write", "safe");
var handBack = () => {
  throw returned;
};
var OrderedBatch = class {
  constructor(batcher, node, first, authorization) {
    __publicField(this, "batcher", batcher);
    __publicField(this, "node", node);
    __publicField(this, "authorization", authorization);
    /** By their writes, in order. A write that has not made its attempt yet has none. */
    __publicField(this, "parts", /* @__PURE__ */ new Map());
    __publicField(this, "missing", 0);
    this.expect(first);
  }
  expect(write) {
    this.parts.set(write, void 0);
    this.missing++;
  }
  send(write, request) {
    const part = new Part(request, encodePart(request, this.authorization), handBack);
    this.parts.set(write, part);
    this.arrived();
    return part;
  }
  /** Stops waiting for a write, unless it has made its attempt. */
  leave(write) {
    if (!this.parts.get(write) && this.parts.delete(write)) this.arrived();
  }
  arrived() {
    if (--this.missing === 0) this.batcher.sendTogether([...this.parts.values()], this.authorization);
  }
};

// src/liveness.ts
var patience = 400;
var checkLimit = 5e3;
var Liveness = class {
  constructor(servers, fetch2) {
    __publicField(this, "servers", servers);
    __publicField(this, "fetch", fetch2);
    /** When each node has last responded. */
    __publicField(this, "heard", /* @__PURE__ */ new Map());
    __publicField(this, "checks", /* @__PURE__ */ new Map());
  }
  heardFrom(node) {
    this.heard.set(node, performance.now());
    this.checks.delete(node);
  }
  /** Reports whether there are other nodes to probe, and no node has responded since this time. */
  areAllSilent(since) {
    return this.servers.length > 1 && [...this.heard.values()].every((at) => at < since);
  }
  /** Calls `leave` if a node ignores a probe that another one responds to. Returns a function that ends the watch. */
  watch(node, leave) {
    if (this.servers.length < 2) return () => void 0;
    const began = performance.now();
    let endCheck;
    const look = () => {
      const now = performance.now();
      const quiet = Math.min(Math.max(patience, (now - began) / 2), checkLimit);
      const check = this.checks.get(node);
      if (check && now - check.began < (check.anyEnded ? checkLimit : 3 * checkLimit)) {
        if (check.successor !== void 0) return leave(check.successor);
      } else if (now - (this.heard.get(node) ?? -Infinity) >= quiet) {
        endCheck?.();
        endCheck = this.check(node);
      }
      timer = setTimeout(look, quiet / 8);
    };
    let timer = setTimeout(look, patience);
    return () => {
      clearTimeout(timer);
      endCheck?.();
    };
  }
  /** Begins a round of probes, and returns a function that ends them. */
  check(node) {
    const check = { began: performance.now() };
    const isOpen = () => this.checks.get(node) === check && check.successor === void 0;
    const stop = new AbortController();
    const probe = (target) => this.probe(target, stop.signal).finally(() => check.anyEnded = true);
    const ask = async (other) => {
      if (other !== node && isOpen() && await probe(other)) check.successor ?? (check.successor = other);
    };
    const timer = setTimeout(() => Promise.all(this.servers.map((_, other) => ask(other))), patience);
    this.checks.set(node, check);
    void probe(node);
    return () => {
      clearTimeout(timer);
      stop.abort();
      if (isOpen()) this.checks.delete(node);
    };
  }
  async probe(node, signal) {
    const { fetch: fetch2 } = this;
    try {
      const init = { method: "GET", headers: new Headers(), cache: "no-store", redirect: "manual", signal };
      const response = await fetch2(`${this.servers[node]}/livez`, init);
      await response.text();
      this.heardFrom(node);
      return response.ok;
    } catch {
      return false;
    }
  }
};

// src/order.ts
var maxActive = 2 * maxOrderedParts;
var freshToken = 1e3;
var WriteOrder = class {
  constructor() {
    __publicField(this, "keys", /* @__PURE__ */ new Map());
  }
  /** Puts a write behind the earlier ones of its key. The caller must `end` it. */
  enter(key) {
    let queue = this.keys.get(key);
    if (!queue) {
      queue = { active: [], inFlight: 0, goesAlone: false };
      this.keys.set(key, queue);
    }
    return new QueuedWrite(this, key, queue);
  }
};
var QueuedWrite = class {
  constructor(order, key, queue) {
    __publicField(this, "order", order);
    __publicField(this, "key", key);
    __publicField(this, "queue", queue);
    __publicField(this, "state", "active");
    __publicField(this, "isInFlight", false);
    __publicField(this, "isOvertaken", false);
    __publicField(this, "batch");
    __publicField(this, "waiting");
    if (queue.active.length < maxActive) queue.active.push(this);
    else {
      this.state = "backlog";
      queue.backlog ?? (queue.backlog = new Fifo());
      queue.backlog.push(this);
    }
  }
  get isInBacklog() {
    return this.state === "backlog";
  }
  get follows() {
    return this.state === "active" && this.queue.active[0] !== this;
  }
  /** Reports whether other writes of the key come first. Such a write must hold no slot, which they may need. */
  get mustWait() {
    return this.queue.active[0] !== this || this.queue.inFlight > 0;
  }
  /** Waits for the turn of an attempt, or without a candidate until the write has left the backlog. */
  wait(left, candidate) {
    if (this.state === "ended") return "late";
    if (!this.mustWait) return this.ownTurn();
    return new Promise((resolve) => {
      const wake = (turn) => {
        this.waiting = void 0;
        clearTimeout(timer);
        resolve(turn);
      };
      const [since, patience2] = [performance.now(), Math.max(0, patienceFor(left))];
      const timer = setTimeout(wake, patience2, "late");
      this.waiting = { candidate, since, until: since + patience2, wake };
    });
  }
  /** Starts the attempt of the first write. Returns a batch from `open` if others follow it. */
  lead(first, open) {
    const { queue } = this;
    const limit = queue.goesAlone ? 1 : Math.min(queue.active.length, maxOrderedParts);
    queue.goesAlone = false;
    if (queue.active.length > 1) this.refreshTokens();
    let batch;
    let { length } = first;
    for (let i = 1; i < limit; i++) {
      const write = queue.active[i];
      const next = write.isOvertaken ? void 0 : write.readyCandidate();
      if (!next || !next.token !== !first.token) break;
      length += next.length + (next.token === first.token ? 0 : next.token?.length ?? 0);
      if (length > maxBatchLength) break;
      batch ?? (batch = open());
      if (!batch || !next.ticket?.takeSpareSlot()) break;
      batch.expect(write);
      write.takeOff(batch);
      write.waiting?.wake(batch);
    }
    this.takeOff(batch);
    return batch;
  }
  /** Follows each attempt. `returned` means that its batch has handed it back unsent. */
  landed(outcome) {
    if (!this.isInFlight) return;
    const { queue } = this;
    this.isInFlight = false;
    this.batch?.leave(this);
    this.batch = void 0;
    queue.inFlight--;
    if (outcome === "returned") queue.goesAlone = true;
    if (outcome === "applied" && this.state === "active") {
      for (const earlier of queue.active) {
        if (earlier === this) break;
        earlier.isOvertaken = true;
      }
    }
    this.advance();
  }
  /** Lets the later writes go on. This one gets no further turn. */
  end() {
    const { queue, state } = this;
    if (state === "ended") return;
    this.state = "ended";
    if (state === "active") queue.active.splice(queue.active.indexOf(this), 1);
    this.landed("failed");
    this.refill();
    if (queue.active.length) this.advance();
    else this.order.keys.delete(this.key);
  }
  takeOff(batch) {
    this.isInFlight = true;
    this.queue.inFlight++;
    this.batch = batch;
  }
  ownTurn() {
    return this.isOvertaken ? "overtaken" : "first";
  }
  /** Returns the attempt with which the write waits, unless it is too old. */
  readyCandidate() {
    const { waiting } = this;
    const now = performance.now();
    if (waiting && now >= waiting.until) waiting.wake("late");
    else if (waiting && now - waiting.since > freshToken) waiting.wake("again");
    return this.waiting?.candidate;
  }
  /** Moves writes up from the backlog. */
  refill() {
    const { queue } = this;
    while (queue.backlog && !queue.backlog.isEmpty && queue.active.length < maxActive) {
      const next = queue.backlog.shift();
      if (next.state === "ended") continue;
      next.state = "active";
      queue.active.push(next);
      next.waiting?.wake("again");
    }
  }
  /** Wakes the first write if its turn has come. */
  advance() {
    const first = this.queue.active[0];
    if (!first?.waiting || first.mustWait) return;
    if (first.readyCandidate()) first.waiting.wake(first.ownTurn());
    else this.refreshTokens();
  }
  /** Wakes all writes whose tokens are old. If each found that out at its turn, they would go one by one. */
  refreshTokens() {
    for (const write of this.queue.active) write.readyCandidate();
  }
};

// src/repeats.ts
import { ConclaveError as ConclaveError13 } from "../client/index.js";
var longestSilence2 = 5e3;
var Repeats = class {
  constructor() {
    /** How long the latest renewal that has succeeded took, in milliseconds. */
    __publicField(this, "roundTrip", 0);
  }
  /**
   * Returns how long the latest attempt may go unanswered before the next one is sent. A frozen node leaves the others
   * fast, whereas an overload slows all responses. So repeats are no faster than the last response.
   */
  pause(ttl, wasRepeated) {
    const first = Math.min(ttl / 5, longestSilence2);
    return wasRepeated ? Math.min(first, Math.max(ttl / 20, this.roundTrip)) : first;
  }
  /**
   * Sends an attempt of a single renewal, and its repeats. Returns the first success or final refusal, or else the error
   * of the last attempt that was open.
   */
  untilAnswered(renewal, send) {
    let timer;
    return new Promise((resolve, reject) => {
      let [sent, open] = [0, 0];
      const attempt = (isRepeat) => {
        const [number, age] = [++sent, stopwatch()];
        open++;
        timer = setTimeout(() => renewal.isOver() || attempt(true), this.pause(renewal.ttl, isRepeat));
        send(isRepeat).then((result) => {
          open--;
          if (result instanceof ConclaveError13) {
            if (open && result.code !== "rate_limited" && !isFinalRefusal(result)) return;
          } else {
            this.roundTrip = age();
            renewal.confirmed(age);
            renewal.hasLaterAttempts = number < sent;
          }
          resolve(result);
        }, reject);
      };
      attempt(false);
    }).finally(() => clearTimeout(timer));
  }
};

// src/running-call.ts
import { ConclaveError as ConclaveError14 } from "../client/index.js";

// src/guards.ts
var guards2 = [
  ["Conclave-Fences", "fences"],
  ["Conclave-Session", "session"],
  ["Idempotency-Key", "idempotency-key"]
];
function nameGuards(headers) {
  let names = "";
  for (const [header2, name] of guards2) if (headers[header2]) names += `${names && "."}${name}`;
  if (names) headers["Content-Type"] = `application/json; guards=${names}`;
}

// src/sequences.ts
var longestPause3 = 6e4;
var idle = [];
var Sequence = class _Sequence {
  constructor() {
    __publicField(this, "name", "");
    __publicField(this, "number", 0);
    __publicField(this, "usedAt", -Infinity);
  }
  /** Returns a sequence that no call is using. */
  static borrow() {
    return idle.pop() ?? new _Sequence();
  }
  /** Returns the key of a new request. Once it has arrived, the cluster refuses late copies of all earlier ones. */
  nextKey() {
    const now = Date.now();
    if (now - this.usedAt >= longestPause3) {
      this.name = crypto.randomUUID();
      this.number = 0;
    }
    this.usedAt = now;
    return this.sealKey();
  }
  /** Returns the key after the latest one. It has the same name, however old that is. */
  sealKey() {
    return `~${this.name}~${++this.number}`;
  }
  /** One for which the cluster has no memory is lent last, so that the next calls use those that have a record. */
  giveBack(lacksMemory = false) {
    if (lacksMemory) idle.unshift(this);
    else idle.push(this);
  }
};

// src/running-call.ts
var wholeListTime = 6e4;
var waitRound = 13e3;
var longestRequest = waitRound + 2e3;
var slowToken = 1e3;
var shortestRetry = (timeout) => Math.min(timeout / 10, 500);
var missedTurns = {
  late: "the write timed out before its turn among the writes of its key; the nodes may be slow or down",
  overtaken: "the write was not retried, because a later one of its key has succeeded",
  unsealed: "the write timed out behind one of its room whose outcome is unknown; the nodes may be slow or down"
};
var RunningCall = class {
  constructor(transport, room, roomPath, call) {
    __publicField(this, "transport", transport);
    __publicField(this, "room", room);
    __publicField(this, "call", call);
    /** The attempts that have no response yet. */
    __publicField(this, "open", /* @__PURE__ */ new Set());
    /** Returns the milliseconds since the call began, including its time in the queue. */
    __publicField(this, "age", stopwatch());
    __publicField(this, "timeout");
    __publicField(this, "wait");
    /** The age after which no retry begins. */
    __publicField(this, "retryFor");
    __publicField(this, "needsKey");
    __publicField(this, "path");
    __publicField(this, "headers", {});
    __publicField(this, "body");
    /** Absent if the call does not queue. */
    __publicField(this, "ticket");
    /** Absent if the call has no order. */
    __publicField(this, "write");
    /** It is borrowed for the first attempt, so that calls in a queue need none. */
    __publicField(this, "sequence");
    /** The `Authorization` of the latest attempt that was sent. */
    __publicField(this, "sentWith");
    /** The node of the present attempt, and the batch that it shares with other writes of its key. */
    __publicField(this, "node", 0);
    __publicField(this, "together");
    __publicField(this, "failures", 0);
    __publicField(this, "previous");
    /** An earlier attempt may have been applied. */
    __publicField(this, "unsure", false);
    /** A round of the wait has passed. */
    __publicField(this, "queued", false);
    /** The age by which the token function must succeed. */
    __publicField(this, "tokenDue");
    /** How much longer the call waits for a token that a revocation does not cover. */
    __publicField(this, "revocationLeft", revokedFor);
    this.timeout = call.timeout ?? transport.options.timeout;
    this.wait = call.wait ?? 0;
    this.retryFor = Math.max(this.timeout, this.wait + Math.min(this.timeout, 1e3));
    this.needsKey = call.method !== "GET" && !call.repeatable && !call.once;
    this.path = `${roomPath}${call.path ?? ""}${queryString(call.query)}`;
    this.ticket = call.kind && transport.queues?.ticket(room, call.kind);
    this.write = call.ordered?.order.enter(call.ordered.key);
  }
  /** Repeats the request until it has a final response or its time is up. */
  async run() {
    let lacksMemory = false;
    try {
      if (this.write?.isInBacklog && await this.write.wait(this.timeout) === "late") throw this.missed("late");
      if (this.ticket && !this.write?.mustWait && !this.ticket.takeFreeSlot()) await this.takeSlot();
      this.encode();
      for (; ; ) {
        const result = await this.attempt();
        this.call.signal?.throwIfAborted();
        if (result instanceof ConclaveError14) await this.backOff(result);
        else if (result) return result;
      }
    } catch (error) {
      if (hasCode(error, "unknown_outcome")) this.seal();
      lacksMemory = hasCode(error, "limit_exceeded") && error.details.limit === "request_memory";
      throw error;
    } finally {
      this.sequence?.giveBack(lacksMemory);
      this.ticket?.end();
      this.write?.end();
    }
  }
  encode() {
    const { call, headers } = this;
    if (call.body && !this.wait) this.body = withDigits(toJSON(call.body));
    if (call.body) headers["Content-Type"] = "application/json";
    if (call.session) headers["Conclave-Session"] = call.session;
    if (call.fences) headers["Conclave-Fences"] = call.fences;
  }
  /** Returns a response's body, an error, or nothing if the next attempt follows at once. */
  async attempt() {
    this.node = this.transport.current;
    this.together = void 0;
    const isSlow = this.previous?.details.reason === "slow_connection";
    const endTurn = isSlow ? await this.transport.takeTurn(this.node, (this.retryFor - this.age()) / 2) : void 0;
    try {
      const noToken = await this.authorize();
      if (noToken) return noToken;
      return await this.awaitTurn() ? await this.send() : void 0;
    } finally {
      endTurn?.();
    }
  }
  /** Gives the attempt its token. Returns the failure of the token function, if that may be retried. */
  async authorize() {
    this.tokenDue ?? (this.tokenDue = Math.min(this.age() + this.tokenTime, this.timeout + this.wait));
    try {
      const token = await this.token(this.tokenDue - this.age());
      if (token instanceof ConclaveError14) {
        this.call.renewal?.noToken?.(token);
        return token;
      }
      this.tokenDue = void 0;
      if (token) this.headers.Authorization = bearer(token);
      return void 0;
    } catch (error) {
      if (!this.unsure && !this.queued) throw error;
      throw hasCode(error, "forbidden") ? verdict(error, true) : unknownOutcome(`no token for a retry: ${error}`);
    }
  }
  /** A lock may wait for ever, but not for its token function. */
  get tokenTime() {
    return this.call.renewal ? this.timeout : Math.min(this.timeout, this.transport.options.timeout);
  }
  /** Calls the token function. If that takes long, the call gives its slot to the others. */
  token(patience2) {
    const { ticket } = this;
    const token = askForToken(() => this.transport.options.token(this.room), patience2);
    if (!ticket || !(token instanceof Promise)) return token;
    const timer = setTimeout(() => ticket.hasSlot && ticket.end(), slowToken);
    return token.finally(() => clearTimeout(timer));
  }
  /**
   * Waits for the earlier writes of the key, for a slot, and for the seals of the call's rooms. Returns false if the
   * attempt must begin again, with a new token.
   */
  async awaitTurn() {
    const { write, ticket, call } = this;
    const length = call.goesAlone ? Infinity : partLength(this.path, this.body);
    const own = { token: this.headers.Authorization, length, ticket };
    const next = write ? write.wait(this.timeout - this.age(), own) : "first";
    const turn = next instanceof Promise ? await next : next;
    if (turn === "again") return false;
    if (turn === "late" || turn === "overtaken") throw this.missed(turn);
    if (ticket && !ticket.hasSlot) await this.takeSlot();
    const blocked = turn === "first" ? call.sealed?.seals.blockedRoom(call.sealed.rooms) : void 0;
    if (blocked !== void 0) {
      await this.awaitSeals(blocked);
      return false;
    }
    if (!write) return true;
    this.together = turn === "first" ? write.lead(own, () => this.transport.orderedBatch(write, own.token)) : turn;
    this.node = this.together?.node ?? this.transport.current;
    return true;
  }
  async awaitSeals(room) {
    const sealed = this.call.sealed?.seals.wait(room, patienceFor(this.timeout - this.age()));
    this.ticket?.freeSlot();
    if (!await sealed) throw this.missed("unsealed");
  }
  async takeSlot() {
    const { withdraw } = this.call;
    if (!this.ticket || await this.ticket.takeSlot(this.timeout - this.age(), withdraw)) return;
    throw verdict(withdraw?.aborted ? withdrawn() : tooManyCalls(), this.unsure);
  }
  /** Returns the error of a write that gets no turn. */
  missed(why) {
    const { previous } = this;
    const message = missedTurns[why];
    const error = previous ? new ConclaveError14(previous.code, `${message}: ${previous.message}`, previous.retry, previous.details) : new ConclaveError14("unavailable", message, "safe");
    return verdict(error, this.unsure);
  }
  /** Sends an attempt whose turn has come, and returns what `attempt` does. */
  async send() {
    const { wait, write } = this;
    this.checkWanted();
    const left = wait && (this.failures || this.queued ? Math.max(1, Math.floor(wait - this.age())) : wait);
    const asked = Math.min(left, longestRequest);
    const attempt = this.exchange(this.nextRequest(asked), asked);
    const result = await (left > asked ? atMost(waitRound, attempt) : attempt).catch((error) => {
      throw this.unsure ? unknownOutcome(`a retry could not be sent: ${error}`) : error;
    });
    write?.landed(result === returned ? "returned" : result instanceof ConclaveError14 ? "failed" : "applied");
    if (result === returned) {
      this.ticket?.freeSlot();
      return void 0;
    }
    if (!result) {
      this.queued = true;
      this.failures = 0;
    }
    return result;
  }
  checkWanted() {
    const { call, previous } = this;
    call.signal?.throwIfAborted();
    if (call.withdraw?.aborted) throw verdict(withdrawn(), this.unsure);
    const isTooOld = this.needsKey && !this.wait && this.age() >= longestTimeout;
    if (previous && isTooOld) throw verdict(previous, this.unsure, call.settledBy);
  }
  /** Returns the request of an attempt that waits for a lock for `asked` milliseconds. */
  nextRequest(asked) {
    const { call, headers, wait } = this;
    if (wait) this.body = toJSON({ ...call.body, wait_ms: asked });
    if (this.needsKey && (wait || !this.sequence)) {
      this.sequence ?? (this.sequence = Sequence.borrow());
      headers["Idempotency-Key"] = this.sequence.nextKey();
    }
    nameGuards(headers);
    this.sentWith = headers.Authorization;
    const batch = call.kind && !call.goesAlone ? batchKinds[call.kind] : void 0;
    const { method, withdraw } = call;
    return { method, path: this.path, headers, body: this.body, mayWait: wait > 0, batch, withdraw };
  }
  exchange(request, asked) {
    const { call, transport, write, together } = this;
    const most = Math.max(1, this.timeout + this.wait - this.age()) + (call.isLarge ? wholeListTime : 0);
    const patience2 = { usual: call.isLarge ? most : Math.min(most, responseTimeout + asked), most };
    const inBatch = write && together?.send.bind(together, write);
    const send = (node) => transport.exchange(node, request, patience2, call, this.open, inBatch);
    return call.renewal ? transport.renew(call.renewal, this.node, send) : send(this.node);
  }
  /** Follows a failed attempt: it throws the call's error, or waits until the next attempt is due. */
  async backOff(error) {
    const pause = this.pauseAfterRevocation(error) ?? this.pauseAfter(error);
    this.failures++;
    this.previous = error;
    this.ticket?.freeSlot();
    await sleep(pause);
    if (!this.write?.mustWait) await this.takeSlot();
  }
  /** Returns nothing unless a token that is signed later may help. A renewal pauses in steps that its lease outlasts. */
  pauseAfterRevocation(error) {
    const { renewal } = this.call;
    if (!isRevoked(error) || this.transport.options.isTokenFixed || renewal?.isOver()) return void 0;
    const pause = Math.min(this.revocationLeft, renewal ? renewal.ttl / 8 : Infinity);
    if (pause <= 0 || !this.hasTimeAfter(pause)) return void 0;
    this.revocationLeft -= pause;
    return pause;
  }
  /** Returns the pause before a retry, or throws if there is none. */
  pauseAfter(error) {
    this.throwIfFinal(error);
    this.unsure || (this.unsure = this.needsKey && error.retry === "unknown");
    if (this.call.withdraw?.aborted) throw verdict(withdrawn(), this.unsure);
    this.transport.leaveAfter(error, this.node);
    const follows = this.together && this.write?.follows;
    const pause = Number(error.details.retry_after_ms ?? 0) + (follows ? 0 : backoff(this.failures));
    const mayBeApplied = this.unsure || this.queued;
    if (this.tokenDue !== void 0 && this.age() + pause + shortestRetry(this.tokenTime) >= this.tokenDue) {
      if (!mayBeApplied) throw error;
      this.tokenDue = void 0;
    }
    if (this.hasTimeAfter(pause)) return pause;
    const message = `no success within ${this.retryFor} ms: ${error.message}`;
    throw verdict(new ConclaveError14(error.code, message, error.retry, error.details), mayBeApplied, this.call.settledBy);
  }
  throwIfFinal(error) {
    const { call, wait, unsure } = this;
    if (wait && isSilence(error)) throw error;
    if (call.once && error.retry === "unknown") throw verdict(error, true);
    if (call.renewal?.isOver()) throw verdict(error, false);
    const waitsOn = wait && (unsure || this.queued) && (error.code === "limit_exceeded" || !isFinalRefusal(error));
    if (error.retry === "never" && !waitsOn) throw verdict(error, unsure, call.settledBy);
  }
  hasTimeAfter(pause) {
    return this.age() + pause + shortestRetry(this.timeout) < this.retryFor;
  }
  /** Hands the sequence of an abandoned write to its seal. */
  seal() {
    const { sequence, transport, room } = this;
    if (!sequence || !this.call.sealed) return;
    this.sequence = void 0;
    const { seals, rooms } = this.call.sealed;
    const { token, isTokenFixed } = transport.options;
    const inContext = captureContext();
    const ask = (patience2) => askForToken(() => inContext(() => token(room)), patience2);
    seals.add({ rooms, sequence, transport, authorization: this.sentWith, askForToken: isTokenFixed ? void 0 : ask });
  }
};
function queryString(query) {
  let text = "";
  for (const name in query) {
    const value = query[name];
    if (value === void 0) continue;
    const isPlain2 = value === true || /^[\w-]*$/.test(`${value}`);
    text += (text ? "&" : "?") + (isPlain2 ? `${name}=${value}` : new URLSearchParams([[name, `${value}`]]));
  }
  return text;
}

// src/seals.ts
import { ConclaveError as ConclaveError15 } from "../client/index.js";
var maxSeals = 4096;
var lifetime = 6e5;
var maxKeys = 256;
var maxRequests = 32;
var firstPatience = 1e3;
var Seals = class {
  constructor() {
    /** Oldest first. */
    __publicField(this, "pending", /* @__PURE__ */ new Set());
    /** Only the rooms with pending seals: how many those are, and the writes that wait for them. */
    __publicField(this, "rooms", /* @__PURE__ */ new Map());
    __publicField(this, "isSending", false);
  }
  add(write) {
    this.pending.add({ ...write, key: write.sequence.sealKey(), age: stopwatch(), failures: 0 });
    for (const name of write.rooms) {
      const room = this.rooms.get(name) ?? { seals: 0, waiters: /* @__PURE__ */ new Set() };
      room.seals++;
      this.rooms.set(name, room);
    }
    if (this.pending.size > maxSeals) this.end(this.pending.values().next().value);
    if (!this.isSending) void this.sendAll();
  }
  /** Returns one of these rooms that has a pending seal. */
  blockedRoom(rooms) {
    return this.rooms.size ? rooms.find((name) => this.rooms.has(name)) : void 0;
  }
  /** Waits until a blocked room has no pending seal. Returns false after `patience` milliseconds. */
  wait(room, patience2) {
    const { waiters } = this.rooms.get(room);
    return new Promise((resolve) => {
      const wake = (isSealed = true) => {
        waiters.delete(wake);
        clearTimeout(timer);
        resolve(isSealed);
      };
      const timer = setTimeout(wake, Math.max(0, patience2), false);
      waiters.add(wake);
    });
  }
  /** Lets the writes go ahead. Returns false if the seal had ended already. */
  end(seal) {
    if (!this.pending.delete(seal)) return false;
    for (const name of seal.rooms) {
      const room = this.rooms.get(name);
      if (--room.seals) continue;
      this.rooms.delete(name);
      for (const wake of room.waiters) wake();
    }
    return true;
  }
  async sendAll() {
    this.isSending = true;
    while (this.pending.size) {
      const pauses = await Promise.all(this.nextRound().map((group) => this.send(group)));
      const pause = Math.max(0, ...pauses);
      if (pause) await sleepInBackground(pause);
    }
    this.isSending = false;
  }
  /** Returns the seals for each request. Those that have failed most often come last, so that they starve no others. */
  nextRound() {
    for (const seal of this.pending) if (seal.age() >= lifetime) this.end(seal);
    const groups = [];
    const byToken = /* @__PURE__ */ new Map();
    for (const seal of [...this.pending].sort((a, b) => a.failures - b.failures)) {
      const group = byToken.get(seal.authorization);
      if (group && group.length < maxKeys) {
        group.push(seal);
      } else if (groups.length < maxRequests) {
        const next = [seal];
        groups.push(next);
        byToken.set(seal.authorization, next);
      }
    }
    return groups;
  }
  /** Makes one attempt, and returns the pause that it needs before the next one. */
  async send(group) {
    const { failures } = group.at(-1);
    const patience2 = Math.min(firstPatience * 2 ** failures, responseTimeout);
    const result = await postWithValidToken(group, patience2).catch(() => void 0);
    if (result instanceof ConclaveError15 && result.retry !== "never") {
      for (const seal of group) seal.failures++;
      return Number(result.details.retry_after_ms ?? 0) + backoff(failures);
    }
    const isSealed = !!result && !(result instanceof ConclaveError15);
    for (const seal of group) if (this.end(seal) && isSealed) seal.sequence.giveBack();
    return 0;
  }
};
async function postWithValidToken(group, patience2) {
  const result = await post(group, patience2);
  const { askForToken: askForToken2 } = group[0];
  if (!askForToken2 || !hasCode(result, "unauthenticated") || result.retry !== "never") return result;
  if (isRevoked(result)) await sleepInBackground(revokedFor);
  const token = await askForToken2(patience2);
  if (token instanceof ConclaveError15) return token;
  for (const seal of group) seal.authorization = token && bearer(token);
  return post(group, patience2);
}
function post(group, patience2) {
  const { transport, authorization } = group[0];
  const headers = { "Content-Type": "application/json", ...authorization && { Authorization: authorization } };
  const body = JSON.stringify({ keys: group.map((seal) => seal.key) });
  return transport.attemptOnce({ method: "POST", path: "/v1/seals", headers, body }, patience2, "sealed");
}
var shared = /* @__PURE__ */ new WeakMap();
function sealsFor(fetch2, servers) {
  const name = [...new Set(servers)].sort().join();
  const ofFetch = shared.get(fetch2) ?? /* @__PURE__ */ new Map();
  const seals = ofFetch.get(name) ?? new Seals();
  shared.set(fetch2, ofFetch.set(name, seals));
  return seals;
}

// src/transport.ts
var longestTurn = 1e3;
var blamesNode = ({ code, details }) => code !== "rate_limited" && code !== "unauthenticated" && details.reason !== "slow_connection" && details.reason !== "no_files";
var Transport = class {
  constructor(options) {
    __publicField(this, "options", options);
    __publicField(this, "servers");
    /** The index of the node in use. It moves on when that node fails. */
    __publicField(this, "current");
    __publicField(this, "liveness");
    __publicField(this, "queues");
    __publicField(this, "ordering");
    __publicField(this, "repeats", new Repeats());
    __publicField(this, "senders", []);
    /** When each node has last served a request. */
    __publicField(this, "servedAt", []);
    /** When the present turn of a retry on each node ends. See `takeTurn`. */
    __publicField(this, "turnEnds", []);
    /** The locks that are held. One whose session this backend ends itself does not count as lost. */
    __publicField(this, "grants", /* @__PURE__ */ new Set());
    this.servers = [options.servers ?? []].flat().flatMap((s) => String(s).split(",")).map((s) => s.trim().replace(/\/+$/, ""));
    if (!this.servers.length || !this.servers.every((s) => /^https?:\/\/[^/\s@]+(\/\S*)?$/.test(s))) {
      throw badRequest("servers: must be one or more URLs that begin with http:// or https://, without a password");
    }
    if (!(options.timeout > 0 && options.timeout <= longestTimeout)) {
      throw badRequest(`timeout: must be from 1 to ${longestTimeout} milliseconds, not ${options.timeout}`);
    }
    this.current = Math.floor(Math.random() * this.servers.length);
    this.liveness = new Liveness(this.servers, options.fetch);
    this.queues = queuesFor(this.servers);
    if (canShare()) this.ordering = { writes: new WriteOrder(), seals: sealsFor(options.fetch, this.servers) };
  }
  /** Returns the order of a new handle's writes. On edge runtimes, one request must not wait for another's write. */
  orderOfHandle() {
    return this.ordering ?? { writes: new WriteOrder(), seals: new Seals() };
  }
  /** Repeats a request until it has a final response or its time is up. */
  async request(room, roomPath, call) {
    const running = new RunningCall(this, room, roomPath, call);
    try {
      const result = running.run();
      return await (call.signal ? unlessAborted(call.signal, result) : result);
    } finally {
      if (!call.renewal?.hasLaterAttempts) for (const attempt of running.open) attempt.abort();
    }
  }
  /** Sends a request that needs no slot to the node in use, and returns what `exchange` does. */
  async attemptOnce(request, patience2, returns) {
    const node = this.current;
    const result = await this.exchange(node, request, { usual: patience2, most: patience2 }, { returns }, /* @__PURE__ */ new Set());
    if (result instanceof ConclaveError16 && result.retry !== "never") this.leaveAfter(result, node);
    return result;
  }
  /** Returns a batch for the writes of one key, unless they must go one by one. */
  orderedBatch(first, authorization) {
    const sender = this.senderTo(this.current);
    const takesBatches = sender instanceof Batcher && !sender.isPaused("writes");
    return takesBatches ? new OrderedBatch(sender, this.current, first, authorization) : void 0;
  }
  senderTo(node) {
    var _a;
    (_a = this.senders)[node] ?? (_a[node] = batchingSender(this.options.fetch, this.servers[node]));
    return this.senders[node];
  }
  /** Sends an attempt of a single renewal, and each of its repeats to the next node. They share the call's slot. */
  renew(renewal, first, send) {
    let node = first;
    return this.repeats.untilAnswered(renewal, (isRepeat) => {
      if (isRepeat) {
        this.leave(node);
        node = this.current;
      }
      return send(node);
    });
  }
  /**
   * Lets retries go to a node one at a time, so that each finds an idle connection. Otherwise `fetch` would open new
   * ones, with a slow lookup for each. It waits for at most `patience` milliseconds, and returns a function that ends
   * the turn. It polls, because Workers let requests share no promise.
   */
  async takeTurn(node, patience2) {
    if (direct in this.options.fetch) return void 0;
    const waited = stopwatch();
    while (performance.now() < (this.turnEnds[node] ?? 0) && waited() < patience2) await sleep(backoff(0));
    const end = performance.now() + longestTurn;
    this.turnEnds[node] = end;
    return () => {
      if (this.turnEnds[node] === end) this.turnEnds[node] = 0;
    };
  }
  leaveAfter(error, node) {
    if (blamesNode(error)) this.leave(node);
  }
  leave(node) {
    if (this.current === node) this.current = (node + 1) % this.servers.length;
  }
  /** Sends one attempt, and returns the response's body or the error. It throws what no retry could fix. */
  async exchange(node, request, patience2, call, open, inBatch) {
    const server = this.servers[node];
    const began = performance.now();
    let attempt;
    let gaveUp;
    const checkTime = () => {
      const left = Math.min(began + patience2.most, this.dueAt(attempt, began, patience2.usual)) - performance.now();
      if (left >= 1) {
        timer = setTimeout(checkTime, Math.min(left, 500));
        return;
      }
      gaveUp = "late";
      attempt?.abort();
    };
    let timer = setTimeout(checkTime, patience2.usual);
    const unwatch = this.liveness.watch(node, (successor) => {
      if (this.current === node) this.current = successor;
      gaveUp = "silent";
      attempt?.abort();
    });
    try {
      attempt = inBatch ? inBatch(request) : this.senderTo(node).send(request);
      open.add(attempt);
      const response = await attempt.response;
      this.liveness.heardFrom(node);
      const session = call.sawSession && response.headers?.get("Conclave-Session");
      if (session) call.sawSession?.(session);
      if (response.ok) this.servedAt[node] = performance.now();
      return interpret(server, response, await response.text(), call.returns ?? "rev");
    } catch (error) {
      if (error === returned) return returned;
      const retry = (attempt ? attempt.isUnsent(error) : failedToConnect(error)) ? "safe" : "unknown";
      if (gaveUp === "silent") {
        return new ConclaveError16("unavailable", `${server} has fallen silent`, retry, { reason: "silent" });
      }
      if (isForFramework(error) || !canBuild(server, request)) throw error;
      const step = attempt?.resolvedAt === Infinity ? "the lookup of its name" : "it";
      const late = `${step} took more than ${Math.round(performance.now() - began)} ms`;
      const reason = gaveUp ? late + timeoutHint(this.options.fetch, server) : Object(error).cause ?? error;
      const slow = gaveUp && (this.servedAt[node] ?? 0) > began ? { reason: "slow_connection" } : void 0;
      const details = lacksFiles(error) ? { reason: "no_files" } : slow;
      return new ConclaveError16("unavailable", `no response from ${server}: ${reason}`, retry, details);
    } finally {
      clearTimeout(timer);
      if (attempt) open.delete(attempt);
      unwatch();
    }
  }
  /**
   * Returns when to give up an attempt. The time of a DNS lookup does not count, because a retry would only start
   * another lookup. `fetch` does not report when a lookup ends, so we assume that it lasts until any node responds.
   */
  dueAt(attempt, began, patience2) {
    if (attempt?.resolvedAt !== void 0) return Math.max(began, attempt.resolvedAt) + patience2;
    return this.liveness.areAllSilent(began) ? Infinity : began + patience2;
  }
};
function canBuild(server, request) {
  try {
    return !!new Request(server + request.path, fetchOptions(request));
  } catch {
    return false;
  }
}

// src/webhook.ts
import { ConclaveError as ConclaveError17, parseJSON as parseJSON4 } from "../client/index.js";
async function verifyWebhook(delivery, options) {
  checkOptions("verifyWebhook", options, ["secret", "tolerance"]);
  const { secret, tolerance = 3e5 } = options;
  const keys = await Promise.all([secret].flat().map(webhookKey));
  const body = await rawBody(delivery);
  const id = header(delivery, "webhook-id");
  const timestamp = header(delivery, "webhook-timestamp");
  const signatures = header(delivery, "webhook-signature").split(" ").filter((s) => s.startsWith("v1,"));
  const prefix = utf8(`${id}.${timestamp}.`);
  const signed = new Uint8Array(prefix.length + body.length);
  signed.set(prefix);
  signed.set(body, prefix.length);
  const checks = signatures.slice(0, 8).flatMap((signature) => keys.map((key) => crypto.subtle.verify("HMAC", key, fromBase64(signature.slice(3)), signed)));
  if (!(await Promise.all(checks)).includes(true)) {
    throw refused("signature", "the signature does not match the secret and the body");
  }
  if (!(Math.abs(Date.now() - Number(timestamp) * 1e3) <= tolerance)) {
    throw refused("expired", `the delivery's timestamp is more than ${tolerance} ms away from this clock`);
  }
  return { ...parseJSON4(new TextDecoder().decode(body)), id };
}
var refused = (reason, message) => new ConclaveError17("unauthenticated", message, "never", { reason });
function webhookKey(secret) {
  const bytes = fromBase64(typeof secret === "string" ? secret.trim().replace(/^whsec_/, "") : "");
  if (!bytes.length)
    throw badRequest("secret: must be whsec_ followed by base64, as `conclave webhook secret` prints it");
  return hmacKey(bytes);
}
function fromBase64(text) {
  try {
    return Uint8Array.from(atob(text), (character) => character.charCodeAt(0));
  } catch {
    return new Uint8Array();
  }
}
async function rawBody(delivery) {
  if ("arrayBuffer" in delivery) {
    if (delivery.bodyUsed) throw badRequest("the request's body was already read; pass { body, headers } instead");
    return new Uint8Array(await delivery.arrayBuffer());
  }
  const { body } = delivery;
  if (typeof body === "string") return utf8(body);
  if (typeof body?.byteLength === "number") return new Uint8Array(body);
  throw badRequest("body: must be the raw text or bytes of the request, not parsed JSON. In Express, use express.raw()");
}
function header({ headers }, name) {
  const value = typeof headers.get === "function" ? headers.get(name) : Object.entries(headers).find(([given]) => given.toLowerCase() === name)?.[1];
  if (!value) throw refused("missing", `the header ${name} is missing`);
  return String(value);
}

// src/backend.ts
var globalFetch = (url, init) => fetch(url, init);
function createBackend(options) {
  checkOptions("createBackend", options, ["servers", "key", "token", "timeout", "fetch"]);
  const { servers, key, token, timeout = 15e3 } = options;
  if (key) secretOf(key);
  const ownToken = key && backendTokens(key);
  const transport = new Transport({
    servers,
    timeout,
    fetch: options.fetch ?? globalFetch,
    isTokenFixed: token ? typeof token !== "function" : !key,
    token: (room) => {
      if (token) return typeof token === "function" ? token(room) : token;
      return ownToken?.();
    }
  });
  return {
    room(name, options2 = {}) {
      checkOptions("room", options2, ["session", "lasting"]);
      if (options2.session !== void 0) segment("session", options2.session);
      return new ServerRoom(new RoomApi(transport, name, { ...options2 }));
    },
    rooms: (prefix, options2) => listRooms(transport, prefix, options2),
    watchRooms: (prefix, options2) => watchRooms(transport, prefix, options2),
    serveRooms: (prefix, handler, options2) => serveRooms(transport, prefix, handler, options2),
    async signToken(claims) {
      if (!key) throw badRequest("key: createBackend needs one to sign tokens");
      return signToken(key, claims);
    },
    async receiveWebhook(delivery, verifyOptions) {
      const event = await verifyWebhook(delivery, verifyOptions);
      if (event.type === "session.started" || !event.data.state_url) return event;
      const path = `/results/${segment("webhook delivery", event.id)}`;
      const api = new RoomApi(transport, event.data.room);
      const whole = await api.call({ method: "GET", path, returns: "data" });
      return { ...whole, id: event.id };
    }
  };
}
export {
  ALL_ROOMS,
  ConclaveError18 as ConclaveError,
  DELETE2 as DELETE,
  createBackend,
  signToken,
  verifyWebhook
};
