import {
  __publicField,
  clone,
  enter,
  exit,
  findRoom,
  needOptions
} from "./chunk-YC2FQ2EH.js";

// src/realtimekit.ts
var ClientError = class extends Error {
  constructor(message, code) {
    super(message);
    __publicField(this, "code", code);
  }
};
var isObject = (v) => typeof v === "object" && v !== null && !Array.isArray(v);
var Store = class {
  /** @internal */
  constructor(name, shared, ready) {
    __publicField(this, "name", name);
    __publicField(this, "shared", shared);
    __publicField(this, "data", {});
    __publicField(this, "listeners", /* @__PURE__ */ new Map());
    __publicField(this, "calls", /* @__PURE__ */ new Map());
    __publicField(this, "shown", {});
    /** A write of this client is being shown: its own subscribers are not told of it. */
    __publicField(this, "quiet", true);
    __publicField(this, "rateLimitConfig", { maxInvocations: 5, period: 1 });
    __publicField(this, "bulkRateLimitConfig", { maxInvocations: 5, period: 1 });
    this.follow();
    shared.subscribeAll(() => this.follow());
    const loaded = () => this.quiet = false;
    ready.then(loaded, () => void 0);
  }
  /** Takes over what has changed in the shared store. */
  follow() {
    const [old, now] = [this.shown, this.shared.getState()];
    this.shown = now;
    const changed = Object.keys({ ...old, ...now }).filter((key) => old[key] !== now[key]);
    for (const key of changed) this.show(key, clone(now[key]), !this.quiet);
  }
  show(key, value, tell) {
    if (value === void 0) delete this.data[key];
    else this.data[key] = value;
    if (!tell) return;
    for (const to of [key, "*"]) for (const l of [...this.listeners.get(to) ?? []]) l({ [key]: value });
  }
  /** Runs a write, unless there were too many calls of this method. */
  async write(method, limit, emit, run) {
    const now = Date.now();
    let calls = this.calls.get(method);
    if (!calls || now - calls.since > limit.period * 1e3) this.calls.set(method, calls = { count: 0, since: now });
    if (calls.count >= limit.maxInvocations) {
      throw new ClientError(`Method rate limit ${limit.maxInvocations} invocations/${limit.period}sec exceeded`, "0013");
    }
    calls.count++;
    const before = this.quiet;
    this.quiet = !emit;
    let written;
    try {
      written = run();
    } finally {
      this.quiet = before;
    }
    await written;
  }
  /** Writes a value, whatever is there. Without `sync` only here; with `emit`, this client's subscribers are told. */
  async set(key, value, sync = true, emit = false) {
    if (sync) await this.write("set", this.rateLimitConfig, emit, () => this.shared.set(key, value));
    else this.show(key, value, emit);
  }
  /** Writes several values together. */
  async bulkSet(data) {
    const held = hold(data);
    await this.write(
      "bulkSet",
      this.bulkRateLimitConfig,
      false,
      () => this.shared.transact((state) => {
        for (const { key, payload } of held()) state[key] = payload;
      })
    );
  }
  /** Adds the items to an array, or the members to an object. Anything else is replaced. Nobody's update is lost. */
  async update(key, value, sync = true) {
    if (!sync) return this.show(key, updated(this.data[key], value), false);
    const held = hold(value);
    await this.write(
      "update",
      this.rateLimitConfig,
      false,
      () => this.shared.transact((state) => {
        const more = held();
        if (isObject(state[key]) && isObject(more)) Object.assign(state[key], more);
        else state[key] = updated(state[key], more);
      })
    );
  }
  /** Deletes a key. */
  async delete(key, sync = true, emit = false) {
    if (sync) await this.write("delete", this.rateLimitConfig, emit, () => this.shared.delete(key));
    else this.show(key, void 0, emit);
  }
  /** Deletes several keys together. */
  async bulkDelete(data) {
    await this.write(
      "bulkDelete",
      this.bulkRateLimitConfig,
      false,
      () => this.shared.transact((state) => {
        for (const { key } of data) delete state[key];
      })
    );
  }
  /** Returns a value of the local copy. */
  get(key) {
    return this.data[key];
  }
  /** Returns the local copy. */
  getAll() {
    return this.data;
  }
  /** `JSON.stringify` writes the local copy. */
  toJSON() {
    return this.data;
  }
  /** Empties the local copy. */
  clear() {
    this.data = {};
  }
  /** Replaces the local copy. */
  populate(data) {
    this.data = data;
  }
  /** @internal Makes the local copy what everybody has. */
  reload() {
    this.data = clone(this.shared.getState());
  }
  /** How often `set`, `update` and `delete` may be called, each for itself. */
  get rateLimits() {
    return this.rateLimitConfig;
  }
  updateRateLimits(num, period) {
    this.rateLimitConfig = { maxInvocations: num, period };
  }
  /** How often `bulkSet` and `bulkDelete` may be called, each for itself. */
  get bulkRateLimits() {
    return this.bulkRateLimitConfig;
  }
  updateBulkRateLimits(num, period) {
    this.bulkRateLimitConfig = { maxInvocations: num, period };
  }
  /** Calls back with `{ [key]: value }` when somebody else changes the key, or any key with `*`. */
  subscribe(key, cb) {
    let set = this.listeners.get(key);
    if (!set) this.listeners.set(key, set = /* @__PURE__ */ new Set());
    set.add(cb);
  }
  /** Ends one subscription of a key, or all of them. */
  unsubscribe(key, cb) {
    if (cb) this.listeners.get(key)?.delete(cb);
    else this.listeners.delete(key);
  }
};
function hold(value) {
  const copy = clone(value);
  let runs = 0;
  return () => runs++ ? copy : value;
}
function updated(old, value) {
  if (Array.isArray(old) && Array.isArray(value)) return [...old, ...value];
  return isObject(old) && isObject(value) ? { ...old, ...value } : value;
}
var StoreManager = class {
  /** @internal */
  constructor(room) {
    __publicField(this, "room", room);
    __publicField(this, "stores", /* @__PURE__ */ new Map());
  }
  /** Returns a store with its content. It may be used by its name at once. */
  async create(name) {
    if (name === "__rtk_plugins__") throw new ClientError(`'${name}' is a reserved store name.`, "0601");
    const room = this.room();
    let store = this.stores.get(name);
    if (!store) this.stores.set(name, store = new Store(name, room.store(storeName(name)), room.ready));
    await inTime(room.ready);
    return store;
  }
  /** Makes the local copy of a store what everybody has. */
  async refresh(name) {
    const store = this.stores.get(name);
    if (!store) throw new Error(`Store '${name}' does not exist`);
    await inTime(this.room().ready);
    store.reload();
    return store;
  }
};
var storeName = (name) => name.replace(/[^\w.-]/gu, escapeBytes);
function escapeBytes(c) {
  if (c < "\x80") return `~${c.charCodeAt(0).toString(16)}`;
  const whole = c.replace(/^[\ud800-\udfff]$/, "\uFFFD");
  return encodeURIComponent(whole).replace(/%/g, "~").toLowerCase();
}
async function inTime(ready) {
  let timer;
  const late = new Promise((_, reject) => {
    timer = setTimeout(() => reject(new Error("The store could not be loaded within 3 s")), 3e3);
  });
  await Promise.race([ready, late]).finally(() => clearTimeout(timer));
}
function withStores(meeting) {
  needOptions();
  if (!meeting || managed.has(meeting)) return meeting;
  managed.add(meeting);
  const { self, meta } = meeting;
  const manager = new StoreManager(
    () => findRoom(meeting) ?? enter([meeting], { profile: "realtimekit", id: meta.meetingId, name: self.name, ref: self.id })
  );
  self.on("roomLeft", ({ state }) => {
    if (state === "disconnected") return;
    manager.stores.clear();
    exit(meeting);
  });
  Object.defineProperty(meeting, "stores", { value: manager, configurable: true });
  return meeting;
}
var managed = /* @__PURE__ */ new WeakSet();

export {
  ClientError,
  Store,
  StoreManager,
  withStores
};
