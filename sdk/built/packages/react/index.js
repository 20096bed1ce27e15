var __defProp = Object.defineProperty;
var __defNormalProp = (obj, key, value) => key in obj ? __defProp(obj, key, { enumerable: true, configurable: true, writable: true, value }) : obj[key] = value;
var __publicField = (obj, key, value) => __defNormalProp(obj, typeof key !== "symbol" ? key + "" : key, value);

// src/clock-hooks.ts
import { useCallback, useMemo, useSyncExternalStore } from "react";
var correctionDelay = 3e3;
function createClockHooks(useRoom) {
  function useCountdown(endsAt, step = 1e3) {
    const room = useRoom();
    if (!(step >= 1 && step < 2 ** 31)) throw new RangeError(`useCountdown: step must be at least 1 ms, not ${step}`);
    const clock = useMemo(() => ({ left: timeLeft(room, endsAt) }), [room, endsAt]);
    const subscribe = useCallback(
      (changed) => {
        let timer;
        const tick = () => {
          clearTimeout(timer);
          const before = clock.left;
          clock.left = timeLeft(room, endsAt);
          if (clock.left) timer = setTimeout(tick, clock.left % step || step);
          else if (before > step) timer = setTimeout(tick, correctionDelay);
          changed();
        };
        const stop = room.onStatus(tick);
        tick();
        return () => {
          stop();
          clearTimeout(timer);
        };
      },
      [room, endsAt, step, clock]
    );
    return useSyncExternalStore(
      subscribe,
      () => Math.ceil(clock.left / step) * step,
      () => 0
    );
  }
  return { useCountdown };
}
var timeLeft = (room, endsAt) => Math.max(0, (endsAt ?? 0) - room.time) || 0;

// src/lock-hooks.ts
import { ConclaveError as ConclaveError2 } from "../client/index.js";
import { useCallback as useCallback3, useEffect as useEffect2, useMemo as useMemo2, useRef, useState, useSyncExternalStore as useSyncExternalStore3 } from "react";

// src/authors.ts
import { ConclaveError, tokenUser as tokenUser2 } from "../client/index.js";

// src/claims.ts
import { tokenUser } from "../client/index.js";
function decode(token) {
  try {
    const bytes = atob(token.split(".")[1].replace(/-/g, "+").replace(/_/g, "/"));
    return { ...JSON.parse(bytes) };
  } catch {
    return void 0;
  }
}
var sameUser = (a, b) => tokenUser(a) === tokenUser(b);
function userOf(token) {
  const user = typeof token === "string" ? tokenUser(token) : void 0;
  return user == null ? void 0 : String(user);
}
var textOfKey = (key) => typeof key === "string" || typeof key === "number" ? `${key}` : "";
function namesUser(tokenKey, token) {
  const user = tokenUser(token);
  return !!user && `${textOfKey(tokenKey)} `.startsWith(`${user} `);
}
function sameGrants(a, b) {
  const [first, second] = [a, b].map((token) => {
    const claims = decode(token);
    return claims ? JSON.stringify({ ...claims, exp: 0, iat: 0, nbf: 0, jti: 0 }) : token;
  });
  return first === second;
}

// src/internals.ts
var internals = (room) => room;

// src/known-users.ts
var storageKey = "conclave-users";
var maxStored = 100;
var seenOnThisPage = /* @__PURE__ */ new Set();
function rememberUser(user, persist) {
  const hash = hashOf(user);
  seenOnThisPage.add(hash);
  if (!persist) return;
  const hashes = [hash, ...readStored().filter((other) => other !== hash)];
  try {
    window.localStorage.setItem(storageKey, hashes.slice(0, maxStored).join());
  } catch {
  }
}
function knownUserOf(tokenKey) {
  const known = /* @__PURE__ */ new Set([...seenOnThisPage, ...readStored()]);
  for (const words = textOfKey(tokenKey).split(" "); words.length; words.pop()) {
    const user = words.join(" ");
    if (known.has(hashOf(user))) return user;
  }
  return void 0;
}
function readStored() {
  try {
    return window.localStorage.getItem(storageKey)?.split(",").map(Number) ?? [];
  } catch {
    return [];
  }
}
function hashOf(text) {
  let hash = 2166136261;
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 16777619);
  return hash;
}

// src/authors.ts
var unknownAuthor = "Conclave: no token has confirmed who made some waiting writes, so they are sent as the current user. If people share this device, pass the user's id as RoomProvider's key.";
var byRoom = /* @__PURE__ */ new WeakMap();
function authorsOf(room) {
  if (!byRoom.has(room)) byRoom.set(room, new Authors(room));
  return byRoom.get(room);
}
var Authors = class {
  constructor(room) {
    __publicField(this, "room", room);
    /** Why the room takes no drafts, if it has no user. */
    __publicField(this, "refusal");
    __publicField(this, "tokenKey");
    /** The user whose token has last arrived under each `tokenKey`. */
    __publicField(this, "confirmed", /* @__PURE__ */ new Map());
    /** Every `tokenKey` under which a draft of `useEditLock` was typed, by the function that rejects the draft. */
    __publicField(this, "drafts", /* @__PURE__ */ new Map());
  }
  /** Sets the `tokenKey` for the writes and drafts that follow. */
  setTokenKey(tokenKey) {
    this.tokenKey = tokenKey;
    internals(this.room).setAuthor([tokenKey]);
  }
  get hasDrafts() {
    return this.drafts.size > 0;
  }
  addDraft(reject) {
    const keys = this.drafts.get(reject) ?? [];
    if (!keys.includes(this.tokenKey)) this.drafts.set(reject, [...keys, this.tokenKey]);
  }
  /** Makes a write that belongs to everybody who has typed a part of the draft. */
  writeDraft(reject, write) {
    internals(this.room).setAuthor(this.drafts.get(reject) ?? [this.tokenKey]);
    try {
      return write();
    } finally {
      this.setTokenKey(this.tokenKey);
    }
  }
  removeDraft(reject) {
    this.drafts.delete(reject);
  }
  /** Remembers the token's user, and fails the waiting writes and drafts of other users. */
  beforeTokenUse(token, request) {
    if (request.user !== void 0) return;
    const { tokenKey, options, optional } = request;
    const user = tokenUser2(token);
    if (typeof user !== "string") return;
    if (namesUser(tokenKey, token)) rememberUser(user, optional || !!options.deadline);
    if (!this.room.saving) this.confirmed.clear();
    const verdicts = /* @__PURE__ */ new Map();
    const mustFail = (key) => {
      if (!verdicts.has(key)) verdicts.set(key, this.judge(key, token, user));
      return verdicts.get(key) === "other";
    };
    const error = new ConclaveError("unauthenticated", "the user has changed");
    internals(this.room).failWrites(error, (keys) => keys.some(mustFail));
    for (const [reject, keys] of this.drafts) if (keys.some(mustFail)) reject();
    if ([...verdicts.values()].includes("unknown")) console.warn(unknownAuthor);
    if (!mustFail(tokenKey)) this.confirmed.set(tokenKey, user);
  }
  judge(tokenKey, token, user) {
    const keyUser = knownUserOf(tokenKey);
    if (keyUser === user || this.confirmed.get(tokenKey) === user) return "same";
    if (!keyUser) return !tokenKey || tokenKey === this.tokenKey || namesUser(tokenKey, token) ? "same" : "unknown";
    return keyUser === knownUserOf(this.tokenKey) && !knownUserOf(user) ? "unknown" : "other";
  }
};

// src/predecessors.ts
var writeGracePeriod = 1e3;
var endings = /* @__PURE__ */ new WeakMap();
var predecessorsDone = (room) => endings.get(room);
var Predecessors = class {
  constructor(room) {
    __publicField(this, "room", room);
    __publicField(this, "pending", /* @__PURE__ */ new Set());
  }
  add(old) {
    let markDone;
    const done = new Promise((resolve) => markDone = resolve);
    endings.set(this.room, Promise.all([endings.get(this.room), done]));
    let timer;
    const endWrites = () => authorsOf(old.room).hasDrafts || internals(old.room).endWrites();
    const hide = () => this.room.saving && this.room.status === "connected" && void old.room.leave();
    const follow = () => {
      clearInterval(timer);
      if (!old.room.saving || old.room.status === "closed") {
        for (const stop of stops) stop();
        globalThis.removeEventListener?.("pagehide", hide);
        this.pending.delete(old);
        markDone();
      } else if (old.room.status === "connected") {
        timer = setInterval(endWrites, writeGracePeriod);
      } else if (this.room.status === "connected") old.connect();
      internals(this.room).holdWrites(this.pending.size > 0);
    };
    const stops = [old.room.onSaving(follow), old.room.onStatus(follow), this.room.onStatus(follow)];
    globalThis.addEventListener?.("pagehide", hide);
    this.pending.add(old);
    internals(old.room).addSuccessor(this.room);
    internals(this.room).holdWrites(true);
    queueMicrotask(follow);
  }
  /** Connects the predecessors, and returns a reason to wait for that: a full room may have only one place left. */
  connectAll() {
    const disconnected = [...this.pending].filter((old) => old.room.status !== "connected");
    for (const old of disconnected) old.connect();
    return disconnected.length ? "earlier writes to this room are being saved" : void 0;
  }
};

// src/editor.ts
var idleTimeout = 6e4;
var lockWait = 500;
var retryDelay = 200;
var asText = (value) => value && typeof value === "object" ? JSON.stringify(value) : String(value ?? "");
var Editor = class {
  constructor(room, key, store = room, storeName = "default") {
    __publicField(this, "room", room);
    __publicField(this, "key", key);
    __publicField(this, "store", store);
    __publicField(this, "storeName", storeName);
    __publicField(this, "state", { phase: "idle" });
    __publicField(this, "listeners", /* @__PURE__ */ new Set());
    /** The person is in the field, so the lock is kept also without a draft. */
    __publicField(this, "active", false);
    __publicField(this, "idleTimer");
    /** The texts that the draft may overwrite: the one it started from, and those that this editor has sent since. */
    __publicField(this, "replaceable", /* @__PURE__ */ new Set());
    /** While the lock is held: sends a text, and releases the lock if nothing is left to do. */
    __publicField(this, "held");
    __publicField(this, "lastWrite");
    /** When the lock was granted, the entry had a deadline or a binding, which `set` would clear. */
    __publicField(this, "isTemporary", false);
    __publicField(this, "getState", () => this.state);
    __publicField(this, "subscribe", (listener) => {
      this.listeners.add(listener);
      return () => void this.listeners.delete(listener);
    });
    __publicField(this, "focus", () => {
      this.active = true;
      clearTimeout(this.idleTimer);
      this.idleTimer = setTimeout(this.blur, idleTimeout);
      if (this.state.phase === "idle") void this.run();
    });
    __publicField(this, "blur", () => {
      this.active = false;
      clearTimeout(this.idleTimer);
      this.held?.releaseIfDone();
    });
    __publicField(this, "dismiss", () => this.set({ rejected: void 0 }));
    /** If the field has gone, or goes with its room, nobody sees `rejected`. The console then reports the loss. */
    __publicField(this, "reject", () => {
      const mayBeUnseen = !this.listeners.size || this.room.status === "closed" && !this.room.error;
      const { draft, rejected } = this.state;
      if (draft !== void 0 && mayBeUnseen) console.error(lossMessage(this.key));
      this.set({ draft: void 0, rejected: draft ?? rejected });
    });
  }
  type(text) {
    const { refusal } = authorsOf(this.room);
    if (refusal) {
      if (this.state.rejected === void 0) console.error(`${lossMessage(this.key)}: ${refusal.message}`);
      return this.set({ rejected: text });
    }
    if (this.state.draft === void 0) this.replaceable = /* @__PURE__ */ new Set([asText(this.store.get(this.key))]);
    authorsOf(this.room).addDraft(this.reject);
    this.set({ draft: text });
    this.held?.write(text);
    this.focus();
  }
  set(change) {
    const hadDraft = this.state.draft !== void 0;
    this.state = { ...this.state, ...change };
    const hasDraft = this.state.draft !== void 0;
    if (hasDraft !== hadDraft) internals(this.room).countDraft(hasDraft ? 1 : -1);
    if (!hasDraft) authorsOf(this.room).removeDraft(this.reject);
    for (const listener of this.listeners) listener();
  }
  get hasWork() {
    return this.active || this.state.draft !== void 0;
  }
  /** Acquires the lock, again after each outage, until the person has left the field and the draft is settled. */
  async run() {
    this.set({ phase: "waiting" });
    while (this.hasWork) {
      await this.lastWrite;
      await connectedOrClosed(this.room);
      await predecessorsDone(this.room);
      if (!this.hasWork) break;
      try {
        await this.store.lock(this.key, (lock) => this.edit(lock), { wait: lockWait });
      } catch (e) {
        if (e.code === "stale_fence") continue;
        if (this.isFinal(e)) {
          this.active = false;
          this.reject();
        } else await new Promise((resolve) => setTimeout(resolve, retryDelay));
      }
    }
    this.set({ phase: "idle" });
  }
  /** A wait for the lock also ends when the connection is slow or lost. That is no reason to give up the draft. */
  isFinal({ code, retry }) {
    const { room } = this;
    if (room.status === "closed") return true;
    if (code !== "locked" && code !== "lock_timeout") return retry === "never";
    const holders = this.store.lockOf(this.key)?.holders;
    return room.status === "connected" && !!holders?.some((h) => h.owner !== room.self?.peer);
  }
  /** Runs while the lock is held. The lock is released when the promise resolves. */
  edit(lock) {
    return new Promise((resolve) => {
      const release = () => {
        if (this.held !== held) return;
        this.held = void 0;
        this.set({ phase: "waiting" });
        resolve();
      };
      const lost = () => {
        if (this.held === held) this.active = false;
        release();
      };
      const held = this.held = {
        write: (text) => this.write(text, lost),
        releaseIfDone: () => void (this.hasWork || release())
      };
      if (lock.signal.aborted) return lost();
      lock.signal.addEventListener("abort", lost, { once: true });
      const entry = this.room.allEntries().find((e) => e.store === this.storeName && e.key === this.key);
      this.isTemporary = !!(entry?.expires_at || entry?.bound_to);
      this.set({ phase: "editing" });
      const { draft } = this.state;
      if (draft !== void 0) {
        const shared = asText(this.store.get(this.key));
        if (shared === draft || this.replaceable.has(shared)) held.write(draft);
        else this.reject();
      }
      held.releaseIfDone();
    });
  }
  write(text, lost) {
    this.replaceable.add(text);
    const settle = (error) => {
      if (this.lastWrite !== write) return;
      if (error && this.room.status !== "closed" && canRetry(error)) return lost();
      if (error) this.reject();
      else if (this.state.draft === text) this.set({ draft: void 0 });
      this.held?.releaseIfDone();
    };
    const { store, key } = this;
    const options = { deadline: Infinity };
    const sent = authorsOf(this.room).writeDraft(
      this.reject,
      () => this.isTemporary ? store.transact((state) => void Object.assign(state, { [key]: text }), options) : store.set(key, text, options)
    );
    const write = sent.then(() => settle(), settle);
    this.lastWrite = write;
  }
};
var lossMessage = (key) => `Conclave: what was typed for the key ${JSON.stringify(key)} could not be saved`;
var canRetry = ({ code, retry }) => retry !== "never" || code === "stale_fence" || code === "locked" || code === "unknown_outcome";
function connectedOrClosed(room) {
  return new Promise((resolve) => {
    const check = () => {
      if (room.status !== "connected" && room.status !== "closed") return;
      stop();
      resolve();
    };
    const stop = room.onStatus(check);
    check();
  });
}

// src/watch.ts
import { useCallback as useCallback2, useEffect, useSyncExternalStore as useSyncExternalStore2 } from "react";
function storeOf(room, options, more = "") {
  internals(room).checkOptions("a hook", options, `store ${more}`);
  const { store = "default" } = options ?? {};
  return store === "default" ? room : room.store(store);
}
function useWatched(room, subscribe, get, by) {
  const start = useCallback2(subscribe, [room, by]);
  return useSyncExternalStore2(start, get, get);
}
var usePeers = (room) => useWatched(
  room,
  (changed) => room.onPeers(changed),
  () => room.peers
);
function useReason(room, warn) {
  const start = useCallback2((changed) => room?.onStatus(changed) ?? (() => void 0), [room]);
  const get = () => room?.error;
  const reason = useSyncExternalStore2(start, get, get);
  const message = warn && reason?.message;
  useEffect(() => {
    if (!message) return;
    const timer = setTimeout(() => console.warn(`Conclave: ${message}`), 2e3);
    return () => clearTimeout(timer);
  }, [message]);
  return reason;
}

// src/lock-hooks.ts
function createLockHooks(useRoom) {
  function useClaim(key, options) {
    const { subscribe, getState, take, release } = storeOf(useRoom(), options).claim(key);
    return { ...useSyncExternalStore3(subscribe, getState, getState), take, release };
  }
  function useLock(key, options) {
    const wholeRoom = useRoom();
    const room = storeOf(wholeRoom, options, "fenced");
    const method = options?.fenced ? "fenced" : "lock";
    const [taken, setTaken] = useState();
    const state = taken?.room === room && taken.key === key ? taken.state : "free";
    const current = useRef(void 0);
    const emptyHandle = useRef(void 0);
    const holder = useHolder(wholeRoom, room, key);
    const release = useCallback3(() => {
      current.current?.release();
      current.current?.controller.abort();
      current.current = void 0;
      setTaken(void 0);
    }, []);
    const take = useCallback3(
      (how) => {
        internals(wholeRoom).checkOptions("take", how, "wait");
        if (current.current) return current.current.granted;
        if (method === "fenced" && emptyHandle.current === "read") {
          emptyHandle.current = "reported";
          console.warn(`useLock('${key}'): a handle that was read before take() stays undefined; write with held()`);
        }
        const controller = new AbortController();
        let free;
        const released = new Promise((done) => free = done);
        const forget = () => {
          if (current.current !== mine) return;
          current.current = void 0;
          setTaken(void 0);
        };
        setTaken({ room, key, state: "waiting" });
        const granted = new Promise((resolve, reject) => {
          const hold = async (held2) => {
            mine.handle = held2.store;
            resolve(true);
            if (current.current === mine) setTaken({ room, key, state: "mine", handle: held2.store });
            const lost = new Promise((done) => held2.signal.addEventListener("abort", done, { once: true }));
            await Promise.race([released, lost]);
            forget();
          };
          room[method](key, hold, { wait: how?.wait, signal: controller.signal }).catch((e) => {
            if (e.code === "locked" || e.code === "lock_timeout") resolve(false);
            else reject(e);
          }).finally(forget);
        });
        granted.catch(() => void 0);
        const mine = current.current = { room, key, controller, release: free, granted };
        return granted;
      },
      [wholeRoom, room, key, method]
    );
    const latest = useCallback3(
      () => current.current?.room === room && current.current.key === key ? current.current.handle : void 0,
      [room, key]
    );
    const held = useCallback3(() => {
      if (method !== "fenced") throw new ConclaveError2("bad_request", "held() needs useLock(key, { fenced: true })");
      const handle = latest();
      if (!handle) throw new ConclaveError2("stale_fence", `the lock of ${key} is not held`);
      return handle;
    }, [latest, key, method]);
    useEffect2(() => release, [release, room, key]);
    return {
      mine: state === "mine",
      waiting: state === "waiting",
      holder,
      get handle() {
        const handle = state === "mine" ? taken?.handle : latest();
        if (!handle) emptyHandle.current ?? (emptyHandle.current = "read");
        return handle;
      },
      held,
      take,
      release
    };
  }
  function useEditLock(key, options) {
    const room = useRoom();
    const store = storeOf(room, options);
    const shared = useWatched(
      store,
      (changed) => store.subscribe(key, changed),
      () => store.get(key),
      key
    );
    const editor = useMemo2(() => new Editor(room, key, store, options?.store), [room, key, store, options?.store]);
    const { phase, draft, rejected } = useSyncExternalStore3(editor.subscribe, editor.getState, editor.getState);
    useEffect2(() => editor.blur, [editor]);
    const holder = useHolder(room, store, key);
    const other = holder?.peer === room.self?.peer ? void 0 : holder;
    return {
      mine: phase === "editing",
      /** Who else edits the field now. */
      editor: other,
      /** What was typed and could not be saved, because somebody else edits or the servers have refused it. */
      rejected,
      /** Forgets the rejected text. */
      dismiss: editor.dismiss,
      field: {
        value: draft ?? asText(shared),
        readOnly: !!other && phase !== "waiting",
        onFocus: editor.focus,
        onChange: (e) => editor.type(e.target.value),
        onBlur: editor.blur
      }
    };
  }
  return { useClaim, useLock, useEditLock };
}
function useHolder(room, store, key) {
  const owner = useWatched(
    room,
    (changed) => room.onLocks(changed),
    () => store.lockOf(key)?.holders[0]?.owner
  );
  return usePeers(room).find((p) => p.peer === owner);
}

// src/message-hooks.ts
import { useCallback as useCallback4, useEffect as useEffect3, useRef as useRef2 } from "react";
function createMessageHooks(useRoom) {
  function useMessage(topic, listener) {
    const room = useRoom();
    const latest = useRef2(listener);
    useEffect3(() => {
      latest.current = listener;
    });
    useEffect3(() => room.onMessage(topic, (data, from) => latest.current(data, from)), [room, topic]);
  }
  function useMessages(topic) {
    const room = useRoom();
    const messages = useWatched(
      room,
      (changed) => room.onMessages(topic, changed),
      () => room.messages(topic),
      topic
    );
    const send = useCallback4(
      (data) => {
        warnUnlessKept(room, topic);
        return room.send(topic, data, { echo: true });
      },
      [room, topic]
    );
    const remove = useCallback4((id) => room.deleteMessage(topic, id), [room, topic]);
    const hasOlder = useWatched(
      room,
      (changed) => room.onMessages(topic, changed),
      () => room.hasOlder(topic),
      topic
    );
    const loadOlder = useCallback4(() => room.loadOlder(topic), [room, topic]);
    return { messages, send, remove, hasOlder, loadOlder };
  }
  return { useMessage, useMessages };
}
var checked = /* @__PURE__ */ new WeakMap();
function warnUnlessKept(room, topic) {
  const topics = checked.get(room) ?? /* @__PURE__ */ new Set();
  if (topics.has(topic)) return;
  checked.set(room, topics.add(topic));
  const stop = room.onEvent((e) => {
    if (e.type !== "message" || e.topic !== topic || e.from.peer !== room.self?.peer) return;
    stop();
    if (e.id) return;
    const option = `keep={{ ${JSON.stringify(topic)}: 100 }}`;
    console.warn(`Conclave: useMessages stays empty: the topic is not kept. Set ${option}, or keep in the policy`);
  });
}

// src/peer-hooks.ts
import { useCallback as useCallback5, useSyncExternalStore as useSyncExternalStore4 } from "react";
function createPeerHooks(useRoom) {
  function useSelf() {
    const room = useRoom();
    return [
      useWatched(
        room,
        (changed) => room.onPeers(changed),
        () => room.self
      ),
      useCallback5((self) => room.setSelf(self), [room])
    ];
  }
  function useOthers() {
    const room = useRoom();
    return useWatched(
      room,
      (changed) => room.onPeers(changed),
      () => room.others
    );
  }
  function usePresence() {
    const room = useRoom();
    const others = useWatched(
      room,
      (changed) => room.onPresence(changed),
      () => room.presence
    );
    return [others, useCallback5((value) => room.setPresence(value), [room])];
  }
  function usePeerCount() {
    const room = useRoom();
    return useWatched(
      room,
      (changed) => room.onPeers(changed),
      () => room.peerCount
    );
  }
  function useStatus() {
    const room = useRoom();
    const subscribe = useCallback5((changed) => room.onStatus(changed), [room]);
    return useSyncExternalStore4(
      subscribe,
      () => room.status,
      () => "connecting"
    );
  }
  function useCan(action, name, options) {
    const store = storeOf(useRoom(), options);
    return useWatched(
      store,
      (changed) => store.onRights(changed),
      () => store.can(action, name)
    );
  }
  function useSaving() {
    const room = useRoom();
    return useWatched(
      room,
      (changed) => room.onSaving(changed),
      () => room.saving
    );
  }
  const useConnectionError = () => useReason(useRoom(), false);
  return { useCan, useSelf, useOthers, usePeerCount, usePresence, useStatus, useSaving, useConnectionError };
}

// src/provider.tsx
import { ConclaveError as ConclaveError4, openRoom as openRoom2 } from "../client/index.js";
import {
  createContext,
  useContext,
  useEffect as useEffect4,
  useInsertionEffect,
  useLayoutEffect,
  useReducer,
  useState as useState2,
  useSyncExternalStore as useSyncExternalStore5
} from "react";

// src/managed-room.ts
import { ConclaveError as ConclaveError3, openRoom, tokenUser as tokenUser3 } from "../client/index.js";

// src/request.ts
function sameRoom(a, b) {
  const servers = ({ options }) => String(options.servers).split(",").sort().join();
  return a.room === b.room && servers(a) === servers(b);
}
function samePlace(a, b) {
  return sameRoom(a, b) && a.user === b.user && a.options.ref === b.options.ref && !a.options.observe === !b.options.observe && sameJSON(a.options.watch, b.options.watch);
}
function sameSettings(a, b) {
  const fixed = ["defaults", "profile", "lasting", "grace", "linger", "keep", "deadline", "heartbeatTimeout"];
  return a.options.WebSocket === b.options.WebSocket && fixed.every((name) => sameJSON(a.options[name], b.options[name]));
}
function sameJSON(a, b) {
  return a === b || JSON.stringify(a) === JSON.stringify(b);
}
var awaitsToken = ({ options }) => "token" in options && !options.token;

// src/managed-room.ts
var tokenTimeout = 1e4;
var tokenRetryDelay = 2e3;
var nobodyLoggedIn = "nobody is logged in: tokenUser is empty";
var ManagedRoom = class {
  constructor(request) {
    __publicField(this, "request", request);
    __publicField(this, "room");
    /** The first snapshot has arrived. */
    __publicField(this, "ready", false);
    /** Why the servers have refused the join. */
    __publicField(this, "refusal");
    /** `leave` was called. Children must not get this room any more. */
    __publicField(this, "left", false);
    /** The room was taken over from another provider, and the token function has not yet confirmed the user. */
    __publicField(this, "unverified", false);
    /** No provider uses the room now. It may stay open for its waiting writes, but only as the same user. */
    __publicField(this, "released", false);
    /** Its provider has unmounted or has another `tokenKey`, so anybody may be logged in now. */
    __publicField(this, "orphaned", false);
    /** It was released less than a second ago, and no provider has had another `tokenKey` since. */
    __publicField(this, "justReleased", false);
    /** While the token is loading: an observer without a token, which finds out whether the servers need one. */
    __publicField(this, "probe");
    /** Called when one of the fields above changes. */
    __publicField(this, "onChange", () => void 0);
    /** Call this when children have been mounted with the loaded room. Until then, it holds messages for them. */
    __publicField(this, "markRendered", () => void 0);
    __publicField(this, "started", false);
    __publicField(this, "probed", false);
    /** Another room of the same name has replaced this one, which only sends its waiting writes. */
    __publicField(this, "retired", false);
    __publicField(this, "predecessors");
    /** The rooms of the same name that providers have acquired since this one was released. */
    __publicField(this, "successors", /* @__PURE__ */ new Set());
    /** Children may write, although no token has been returned for their `tokenKey` yet. */
    __publicField(this, "keyUnconfirmed", false);
    __publicField(this, "joinsWithoutToken", false);
    /** The newest token of the app, and the newest that the servers were given. */
    __publicField(this, "token");
    __publicField(this, "presented");
    /** The token with which the room has last tried to join. */
    __publicField(this, "tried");
    /** The `name` and `data` props that the servers were given. */
    __publicField(this, "self");
    /** The last error about another user's token that the console has shown. */
    __publicField(this, "reportedMismatch");
    __publicField(this, "syncing", false);
    /** The error with which the token function has ended the room. */
    __publicField(this, "stop");
    __publicField(this, "tokenCalls", 0);
    __publicField(this, "tokenChecks", 0);
    __publicField(this, "checkingToken", false);
    /** Resumes the latest call of the room's token function, which waits for `update`. Earlier calls have timed out. */
    __publicField(this, "resume");
    const options = request.user === null ? { ...request.options, observe: true } : request.options;
    this.self = { name: options.name, data: options.data };
    if (typeof options.token === "string" && !this.mismatch(options.token)) this.token = options.token || void 0;
    this.room = openRoom(request.room, { ...options, token: () => this.nextToken() });
    Object.assign(this.room, { rendered: new Promise((resolve) => this.markRendered = resolve) });
    authorsOf(this.room).setTokenKey(request.tokenKey);
    if (request.user === null) {
      const error = new ConclaveError3("unauthenticated", nobodyLoggedIn);
      internals(this.room).endWrites(error);
      authorsOf(this.room).refusal = error;
    } else if (request.user !== void 0) internals(this.room).expectUser(request.user);
    internals(this.room).explainMissingToken(() => this.whyNoToken());
    this.predecessors = new Predecessors(this.room);
    internals(this.room).setGate(() => {
      const reason = this.waitForUser() ?? this.predecessors.connectAll();
      return reason ? new ConclaveError3("unavailable", reason, "safe") : void 0;
    });
    this.room.onSaving(() => this.successors.forEach((next) => next.replace([this])));
    this.room.ready.then(
      () => {
        this.ready = true;
        void this.sync();
        this.onChange();
      },
      (error) => this.refuse(error)
    );
    this.room.onStatus((_, { error }) => {
      this.leaveIfTokenIsNewer();
      const isNoToken = error?.code === "unauthenticated" && /^(missing|malformed)$/.test(String(error.details.reason));
      const { token } = this.request.options;
      if (!isNoToken || !token || typeof token === "function" || this.ready) return;
      this.refuse(new ConclaveError3("unauthenticated", "token: this is not a JSON Web Token", "never", error.details));
      void this.room.leave();
    });
  }
  /** Reports whether this is the room that a request asks for, joined as the user that it asks for. */
  serves(request) {
    if (this.left || this.retired || !samePlace(this.request, request)) return false;
    const { token } = request.options;
    if (typeof token === "function" || !this.token) return true;
    return !!token && (!!this.mismatch(token) || this.accepts(token));
  }
  /** The provider has the prop `tokenUser`, so nothing is inferred from `tokenKey`. */
  get knowsUser() {
    return this.request.user !== void 0;
  }
  get hasSuccessor() {
    return this.successors.size > 0;
  }
  /** Reports whether this room and the other one are known to belong to different users. */
  hasOtherUserThan(other) {
    if (this.knowsUser) return this.request.user !== other.request.user;
    if (this.request.options.ref !== other.request.options.ref) return true;
    return !!other.token && !this.isOwnUser(other.token);
  }
  /** The room has no token yet, and connects when it gets one. */
  get waitsForToken() {
    return this.request.user === null || awaitsToken(this.request) && !this.joinsWithoutToken;
  }
  /** The room needs a token to know its user, and has never had one. */
  get lacksUser() {
    return !this.knowsUser && !!this.request.options.token && !this.token && !this.ready;
  }
  /** The app has cleared its `tokenKey`, and has returned no token since. */
  get isLoggedOut() {
    return this.keyUnconfirmed && this.request.tokenKey == null;
  }
  /** Retires released rooms of the same name as soon as they have waiting writes. Those are sent before this room's. */
  replace(rooms) {
    if (this.request.user === null) return;
    for (const old of rooms) {
      old.successors.add(this);
      old.onChange();
      if (!old.room.saving) continue;
      old.retired = true;
      this.predecessors.add({ room: old.room, connect: () => old.connectWith(this.request) });
    }
  }
  /** Applies the props of a committed render, which `serves` has accepted. */
  update(request) {
    const { token } = request.options;
    const recheck = this.started && !Object.is(request.tokenKey, this.request.tokenKey);
    const hadMismatch = this.mismatch(this.request.options.token);
    this.request = request;
    if (request.user === null) return;
    if (this.waitsForToken && !this.probed) this.probeServers();
    this.started = true;
    this.released = this.orphaned = false;
    this.successors.clear();
    if (typeof token === "function") {
      this.keyUnconfirmed || (this.keyUnconfirmed = recheck && !this.knowsUser);
      if (recheck) void this.checkToken();
    } else if (!this.reportMismatch(token)) {
      if (hadMismatch) this.room.wake();
      if (this.stop && token) return this.leave();
      if (token && this.keyUnconfirmed) authorsOf(this.room).beforeTokenUse(token, request);
      this.tokenChecks++;
      this.unverified = this.checkingToken = this.keyUnconfirmed = false;
      this.token = token || void 0;
    }
    this.unblock();
    void this.sync();
  }
  /** Applies the props of a provider that takes this room over. Its token function may be for another user. */
  takeOver(request) {
    this.request = request;
    if (typeof request.options.token !== "function") return;
    if (this.knowsUser) {
      if (this.token) void this.checkToken();
      return;
    }
    const trustsKey = this.room.status !== "connected" && this.room.saving && namesUser(request.tokenKey, this.token);
    this.unverified = !trustsKey;
    this.keyUnconfirmed || (this.keyUnconfirmed = trustsKey);
    void this.checkToken();
  }
  leave() {
    if (this.left) return;
    this.left = true;
    void this.probe?.leave();
    void this.room.leave();
    this.onChange();
  }
  /** Leaves because `tokenUser` has changed. A connected room still sends its writes, as the previous user. */
  logOut() {
    const error = new ConclaveError3("unauthenticated", "the user has changed");
    if (this.room.status !== "connected") internals(this.room).failWrites(error, () => true);
    this.leave();
  }
  /** Returns an error message if a token names another user than `tokenUser`. */
  mismatch(token) {
    const { user } = this.request;
    const named = this.knowsUser ? userOf(token) : void 0;
    if (named === void 0 || named === user) return void 0;
    return `the token is for the user ${JSON.stringify(named)}, but tokenUser is ${JSON.stringify(user)}`;
  }
  /** Like `mismatch`, and also tells the console, because a page that shows its children has no fallback to do so. */
  reportMismatch(token) {
    const message = this.mismatch(token);
    if (message && message !== this.reportedMismatch) console.error(`Conclave: ${message}`);
    this.reportedMismatch = message;
    return message;
  }
  /** Throws if a token is another user's. If no provider waits for this room's user to return, its writes fail. */
  requireOwnUser(token) {
    const message = this.reportMismatch(token);
    if (!message) return;
    const isAwaited = [this, ...this.successors].some((room) => !room.released && room.request.user === this.request.user);
    if (!isAwaited) this.logOut();
    throw new Error(message);
  }
  /** Returns the reason why `nextToken` waits without calling a token function. */
  whyNoToken() {
    if (this.request.user === null) return new ConclaveError3("unauthenticated", nobodyLoggedIn, "safe");
    return this.waitsForToken ? new ConclaveError3("unavailable", "the token prop is still empty", "safe") : void 0;
  }
  /** Returns a reason not to connect: a peer resumes without a token, so it could send a new user's writes. */
  waitForUser() {
    if (!this.token || !this.keyUnconfirmed) return void 0;
    const keyUser = knownUserOf(this.request.tokenKey);
    const mustWait = this.room.saving || keyUser && keyUser !== tokenUser3(this.token);
    return mustWait ? "the token function has not yet confirmed the user for this tokenKey" : void 0;
  }
  /** Connects now with the `token` prop of a later provider, because the room's own may no longer work. */
  connectWith({ options: { token } }) {
    const source = typeof token === "string" ? () => token : token;
    if (token) this.request = { ...this.request, options: { ...this.request.options, token: source } };
    this.room.wake();
  }
  /** Reports whether a token may send the writes that are waiting. */
  isOwnUser(token) {
    return !this.token || sameUser(this.token, token);
  }
  /** The room never had a token, and its user may have logged out, so the next token may be somebody else's. */
  get mayGetStranger() {
    return this.orphaned && this.lacksUser;
  }
  refuse(error) {
    if (this.left) return;
    this.refusal ?? (this.refusal = error);
    this.onChange();
  }
  /** Leaves if the servers have refused a token that the app has since replaced, so that the provider rejoins. */
  leaveIfTokenIsNewer() {
    const { status, error } = this.room;
    const wasRefused = status === "closed" && error?.code === "unauthenticated" && !!error.details.reason;
    if (wasRefused && this.ready && this.token !== this.tried) this.leave();
  }
  /** A peer can switch to another token of its user. An observer has to connect again to change its rights. */
  accepts(token) {
    return !this.token || (this.request.options.observe ? sameGrants : sameUser)(this.token, token);
  }
  /** The servers may ask for a token after hours, when the first one has expired. */
  async nextToken() {
    if (!this.started || this.waitsForToken) await new Promise((resume) => this.resume = resume);
    const { token } = this.request.options;
    const checks = this.tokenChecks;
    const isFirstCall = !this.tokenCalls++;
    const next = typeof token === "function" ? await this.callTokenFunction(token) : token || void 0;
    if (typeof token === "function" && typeof this.request.options.token !== "function") return this.nextToken();
    this.requireOwnUser(next);
    if (this.knowsUser && userOf(next) === void 0) return next;
    if (next && typeof next === "string") {
      const isCurrent = checks === this.tokenChecks;
      const mayChangeUser = isCurrent && !this.released && !this.checkingToken;
      const isRedirect = isFirstCall && this.justReleased;
      const isUnknown = this.mayGetStranger && !isRedirect && !namesUser(this.request.tokenKey, next);
      if (isUnknown || !mayChangeUser && !this.isOwnUser(next)) {
        this.leave();
        throw new Error("the token may be that of another user");
      }
      authorsOf(this.room).beforeTokenUse(next, this.request);
      this.tried = next;
      this.presented = this.presented && !sameGrants(this.presented, next) ? "uncertain" : next;
      if (isCurrent || !this.token) this.token = next;
      else if (!this.accepts(next)) this.leave();
    }
    return next;
  }
  /** Ends the room if the function throws `forbidden`, unless the props have replaced that call meanwhile. */
  async callTokenFunction(source) {
    const checks = this.tokenChecks;
    try {
      return await source();
    } catch (error) {
      if (!(error instanceof ConclaveError3 && error.code === "forbidden")) throw error;
      if (checks !== this.tokenChecks) throw new Error(error.message);
      this.stop = error;
      internals(this.room).closeWith(error);
      throw error;
    }
  }
  unblock() {
    if (this.waitsForToken || !this.resume) return;
    void this.probe?.leave();
    this.probe = void 0;
    this.resume();
    this.resume = void 0;
    this.room.wake();
  }
  /** `token={undefined}` also comes from apps whose servers check no tokens. They must not wait for one. */
  probeServers() {
    this.probed = true;
    const { servers, WebSocket } = this.request.options;
    const probe = this.probe = openRoom(this.request.room, { servers, WebSocket, observe: true });
    const finish = (error) => {
      if (this.probe !== probe || this.left) return;
      this.probe = void 0;
      void probe.leave();
      this.joinsWithoutToken = error?.code !== "unauthenticated";
      this.unblock();
      this.onChange();
    };
    probe.ready.then(() => finish(), finish);
  }
  /** Calls the token function again, and follows its result as if it were a new `token` prop. */
  async checkToken() {
    if (this.stop) return this.leave();
    const check = ++this.tokenChecks;
    this.checkingToken = true;
    const isCurrent = () => check === this.tokenChecks && !this.left;
    let late;
    const getToken = async () => {
      const token = await this.callTokenFunction(this.request.options.token);
      const isUnusable = this.knowsUser && (userOf(token) === void 0 || isCurrent() && this.reportMismatch(token));
      return isUnusable ? void 0 : token;
    };
    const call = () => callWithTimeout(getToken, (token) => late ?? (late = token));
    while (isCurrent()) {
      const token = late ?? await call();
      if (!isCurrent()) return;
      if (this.stop) return this.unverified ? this.leave() : void 0;
      if (this.mayGetStranger) return void (this.checkingToken = this.keyUnconfirmed = false);
      if (token ? !this.accepts(token) : this.unverified && !this.room.saving) return this.leave();
      if (token) {
        authorsOf(this.room).beforeTokenUse(token, this.request);
        this.token = token;
        this.unverified = this.checkingToken = this.keyUnconfirmed = false;
        if (this.room.status !== "connected") this.room.wake();
        void this.sync();
        return this.onChange();
      }
      if (this.unverified && this.request.optional && !this.retired) {
        this.retired = true;
        this.onChange();
      }
      await new Promise((resolve) => setTimeout(resolve, tokenRetryDelay));
    }
  }
  /** Sends what has changed in the props. The token goes first, because it may determine the name. */
  async sync() {
    this.leaveIfTokenIsNewer();
    if (this.syncing || !this.ready) return;
    this.syncing = true;
    while (!this.left && !this.checkingToken && this.room.status !== "closed") {
      const { token, presented, self } = this;
      const { name, data } = this.request.options;
      const changes = {
        ...name !== self.name && { name: name ?? "" },
        ...!sameJSON(data, self.data) && { data: data ?? null }
      };
      if (token && presented && !sameGrants(token, presented) && this.room.self) {
        await this.send(() => this.room.auth(token));
        this.presented = token;
      } else if (Object.keys(changes).length && this.room.self) {
        await this.send(() => this.room.setSelf(changes));
        this.self = { name, data };
      } else break;
    }
    this.syncing = false;
  }
  /** Sends a request until it has a final response. During an outage, each attempt times out. */
  async send(request) {
    for (; ; ) {
      try {
        return void await request();
      } catch (e) {
        const error = e;
        if (this.left || this.room.status === "closed") return;
        if (error.retry === "never") {
          const mustRejoin = error.code === "unauthenticated" || error.code === "forbidden" && /^(auth|join)$/.test(String(error.details.action));
          return mustRejoin ? this.leave() : console.error(error);
        }
      }
    }
  }
};
function callWithTimeout(getToken, onToken) {
  return new Promise((resolve) => {
    const timer = setTimeout(finish, tokenTimeout);
    function finish(result) {
      clearTimeout(timer);
      const token = typeof result === "string" && /^\s*[\w.~+/=-]+\s*$/.test(result) ? result : void 0;
      if (token) onToken(token);
      resolve(token);
    }
    new Promise((settle) => settle(getToken())).then(finish, () => finish());
  });
}

// src/room-slot.ts
var leaveDelay = 1e3;
var commitTimeout = 1e4;
var idle = /* @__PURE__ */ new Map();
var owners = /* @__PURE__ */ new WeakMap();
function keep(managed) {
  idle.get(managed)?.();
  idle.delete(managed);
}
function leaveAfter(delay, managed) {
  keep(managed);
  const leave = () => {
    idle.delete(managed);
    managed.leave();
  };
  const timer = setTimeout(leave, delay);
  idle.set(managed, () => clearTimeout(timer));
}
function leaveWhenSaved(managed) {
  keep(managed);
  const { room } = managed;
  let isDue = false;
  const leaveIfSaved = () => {
    if (!isDue || room.saving) return;
    keep(managed);
    managed.leave();
  };
  const timer = setTimeout(() => {
    isDue = true;
    managed.justReleased = false;
    leaveIfSaved();
  }, leaveDelay);
  const stopListening = room.onSaving(leaveIfSaved);
  idle.set(managed, () => {
    clearTimeout(timer);
    stopListening();
  });
}
function canTakeOver(managed, request) {
  const [before, now] = [managed.request.options, request.options];
  const samePerson = !!now.token || !!now.ref || now.name === before.name;
  const open = (managed.ready || managed.room.saving) && managed.room.status !== "closed";
  return open && samePerson && managed.serves(request) && sameSettings(managed.request, request);
}
var RoomSlot = class {
  constructor(forceUpdate) {
    __publicField(this, "forceUpdate", forceUpdate);
    __publicField(this, "current");
    /** A room that a render has created, and that has not connected yet. */
    __publicField(this, "prepared");
    /** The rooms that this provider had before, and that may still have waiting writes. */
    __publicField(this, "earlier", /* @__PURE__ */ new Set());
    __publicField(this, "stopWatching");
    /** The provider has had a room, so with `optional` its children are mounted. */
    __publicField(this, "used", false);
    /** True from the provider's first commit until it is unmounted, also while it is hidden. */
    __publicField(this, "inTree", false);
    // A room outlives its provider. By then, a test environment may have removed the window that React needs.
    __publicField(this, "rerender", () => void (this.inTree && this.forceUpdate()));
  }
  /** Returns the cleanup function of an effect. */
  enterTree() {
    this.inTree = true;
    return () => void (this.inTree = false);
  }
  /** Returns the room for a request, if this provider has it. A render may call this. */
  find(request) {
    const sameLogin = (old) => old.knowsUser || Object.is(old.request.tokenKey, request.tokenKey);
    const own = [this.current, this.prepared].filter((managed) => managed?.serves(request));
    const earlier = [...this.earlier].filter((old) => sameLogin(old) && canTakeOver(old, request));
    return [...own, ...earlier].find((managed) => !managed?.hasSuccessor);
  }
  /** Creates a room for children that cannot wait for an effect. It connects when `acquire` is called. */
  prepare(request) {
    const managed = this.prepared = new ManagedRoom(request);
    managed.onChange = this.rerender;
    leaveAfter(commitTimeout, managed);
    return managed;
  }
  /** Keeps a prepared room while a committed render uses it: inside a hidden `Activity`, no `acquire` follows. */
  retain(managed) {
    if (!managed || owners.has(managed)) return void 0;
    keep(managed);
    return () => void (owners.has(managed) || leaveAfter(leaveDelay, managed));
  }
  /** Called when a render becomes visible. Its effects, and so `acquire`, may run only after the room's time is up. */
  cancelLeave(managed) {
    if (managed) keep(managed);
  }
  /** Makes sure that the requested room is open. It is called after each commit. */
  acquire(request) {
    const before = this.current;
    const isLogout = before?.request.room === request.room && awaitsToken(request) && !awaitsToken(before.request);
    const managed = this.find(request) ?? this.takeOver(request) ?? new ManagedRoom(request);
    const isNew = managed !== this.current;
    if (isNew) {
      this.release();
      if (before) this.earlier.add(before);
      this.earlier.delete(managed);
      this.current = managed;
      const kept = [...idle.keys()].filter((old) => old !== managed && old.released);
      managed.replace(kept.filter((old) => sameRoom(old.request, request)));
      if (managed === this.prepared) this.prepared = void 0;
    }
    this.stopWatching?.();
    this.used = true;
    keep(managed);
    managed.onChange = this.rerender;
    owners.set(managed, this);
    managed.update(request);
    for (const old of idle.keys()) old.justReleased && (old.justReleased = Object.is(old.request.tokenKey, request.tokenKey));
    for (const old of this.earlier) {
      if (old.request.user !== request.user) old.logOut();
      old.orphaned = !Object.is(old.request.tokenKey, request.tokenKey);
      if (!old.left && !isLogout && !old.hasOtherUserThan(managed)) continue;
      this.earlier.delete(old);
      old.orphaned = true;
      if (!old.left) leaveAfter(leaveDelay, old);
    }
    if (isNew) this.rerender();
  }
  /** Called when the provider is unmounted or hidden. From then on, it notices no change of user. */
  unmount() {
    for (const managed of [this.current, ...this.earlier]) if (managed) managed.orphaned = true;
    this.release();
  }
  /** Lets go of the room. It is left once its writes have ended, unless this provider or another one acquires it. */
  release() {
    const managed = this.current;
    if (!managed || managed.left) return;
    managed.released = managed.justReleased = true;
    if (managed.waitsForToken || managed.isLoggedOut) leaveAfter(leaveDelay, managed);
    else leaveWhenSaved(managed);
    const leaveIfClosed = () => managed.room.status === "closed" && !managed.refusal && managed.leave();
    this.stopWatching = managed.room.onStatus(leaveIfClosed);
    leaveIfClosed();
  }
  takeOver(request) {
    const managed = [...idle.keys()].find((managed2) => !managed2.lacksUser && canTakeOver(managed2, request));
    if (!managed) return void 0;
    owners.get(managed)?.lose(managed);
    managed.takeOver(request);
    return managed;
  }
  /** This provider may only be hidden. If it is shown again, its children must not share the other one's peer. */
  lose(managed) {
    this.earlier.delete(managed);
    if (this.current !== managed) return;
    this.current = void 0;
    this.stopWatching?.();
    this.rerender();
  }
};

// src/provider.tsx
import { jsx } from "react/jsx-runtime";
function createProvider() {
  const Context = createContext(null);
  function RoomProvider(props) {
    const { room: name, peerRef, tokenUser: tokenUser4, tokenKey, fallback = null, optional = false, children, ...rest } = props;
    const options = Object.fromEntries(Object.entries(rest).filter(([prop]) => !/^(data[-A-Z]|__)/.test(prop)));
    const request = { room: name, options: { ...options, ref: peerRef }, tokenKey, optional };
    if ("tokenUser" in props) request.user = tokenUser4 == null ? null : String(tokenUser4);
    const [, rerender] = useReducer((renders) => renders + 1, 0);
    const [slot] = useState2(() => new RoomSlot(rerender));
    const prerendering = usePrerendering();
    const onServer = prerendering && typeof document === "undefined";
    let managed = slot.find(request);
    if (!managed && optional && !onServer && (prerendering || slot.used)) managed = slot.prepare(request);
    const find = () => slot.find(request);
    useSyncExternalStore5(subscribeToNothing, find, find);
    useInsertionEffect(() => slot.enterTree(), [slot]);
    useInsertionEffect(() => slot.retain(managed), [slot, managed]);
    useInsertionEffect(() => managed && authorsOf(managed.room).setTokenKey(tokenKey), [managed, tokenKey]);
    useCommitEffect(() => slot.cancelLeave(managed), [slot, managed]);
    useEffect4(() => slot.acquire(request));
    useEffect4(() => () => slot.unmount(), [slot]);
    let shown = managed && !managed.unverified && (optional || managed.ready) ? managed.room : void 0;
    if (optional && onServer) shown = offlineRoom(request);
    useEffect4(() => void (shown && managed?.ready && managed.markRendered()));
    const connecting = managed?.waitsForToken ? managed.probe : managed?.room;
    const reason = useReason(shown ? void 0 : connecting, typeof fallback !== "function");
    if (managed?.refusal) throw managed.refusal;
    const content = shown ? children : typeof fallback === "function" ? fallback(reason) : fallback;
    return /* @__PURE__ */ jsx(Context.Provider, { value: shown ?? null, children: content });
  }
  function useRoom() {
    const room = useContext(Context);
    if (!room) throw new ConclaveError4("bad_request", "this component is not inside of a RoomProvider");
    return room;
  }
  return { RoomProvider, useRoom };
}
var subscribeToNothing = () => () => void 0;
var useCommitEffect = typeof document === "undefined" ? useEffect4 : useLayoutEffect;
function usePrerendering() {
  return useSyncExternalStore5(
    subscribeToNothing,
    () => false,
    () => true
  );
}
function offlineRoom({ room: name, options }) {
  const room = openRoom2(name, {
    defaults: options.defaults,
    servers: "http://localhost",
    WebSocket: class {
    },
    token: () => new Promise(() => void 0)
  });
  queueMicrotask(() => void room.leave());
  return room;
}

// src/state-hooks.ts
import { useCallback as useCallback6, useMemo as useMemo3, useRef as useRef3, useSyncExternalStore as useSyncExternalStore6 } from "react";

// src/same-selection.ts
function sameSelection(a, b, stateChanged) {
  if (Object.is(a, b)) return true;
  if (typeof a !== "object" || typeof b !== "object" || !a || !b) return false;
  const prototype = Object.getPrototypeOf(a);
  if (prototype !== Object.getPrototypeOf(b)) return false;
  if (a instanceof Date) return Object.is(a.getTime(), b.getTime());
  if (a instanceof Set) return sameItems([...a], [...b]);
  if (a instanceof Map) return sameItems([...a].flat(), [...b].flat());
  const isPlain = Array.isArray(a) || !prototype || !Object.getPrototypeOf(prototype);
  if (!isPlain && (stateChanged || !Object.keys(a).length)) return false;
  return sameItems(Object.entries(a).flat(), Object.entries(b).flat());
}
var sameItems = (a, b) => a.length === b.length && a.every((item, i) => Object.is(item, b[i]));

// src/state-hooks.ts
function createStateHooks(useRoom) {
  function useValue(key, options) {
    const room = storeOf(useRoom(), options, "while optimistic deadline");
    const value = useWatched(
      room,
      (changed) => room.subscribe(key, changed),
      () => room.get(key),
      key
    );
    const condition = options?.while && { while: options.while };
    const how = { ...condition, optimistic: options?.optimistic, defaultDeadline: options?.deadline };
    const seen = JSON.stringify(how, (_, field) => field ?? null);
    const set = useCallback6(
      (next) => {
        if (next === void 0) return room.delete(key, how);
        return typeof next === "function" ? room.change(key, next, how) : room.set(key, next, how);
      },
      [room, key, seen, how.defaultDeadline]
    );
    return [value, set];
  }
  function useSelect(select, options) {
    const room = storeOf(useRoom(), options);
    const last = useRef3(void 0);
    const get = useMemo3(() => {
      let seen;
      return () => {
        const state = room.getState();
        if (seen !== state) {
          const value = select(state);
          const before = last.current;
          const same = before && sameSelection(before.value, value, before.state !== state);
          last.current = { value: same ? before.value : value, state };
          seen = state;
        }
        return last.current.value;
      };
    }, [room, select]);
    const start = useCallback6((changed) => room.subscribeAll(changed), [room]);
    return useSyncExternalStore6(start, get, get);
  }
  function useEntries(prefix, options) {
    const room = storeOf(useRoom(), options);
    return useWatched(
      room,
      (changed) => room.subscribeAll(changed),
      () => room.entries(prefix),
      prefix
    );
  }
  function useQueue(name, options) {
    const room = useRoom();
    const store = storeOf(room, options);
    const items = useEntries(`${name}/`, options);
    const peers = usePeers(room);
    const self = useWatched(
      room,
      (changed) => room.onPeers(changed),
      () => room.self?.peer
    );
    const list = useMemo3(
      () => items.map((i) => {
        const peer = i.key.slice(name.length + 1);
        return { peer, data: i.value, person: peers.find((p) => p.peer === peer) };
      }),
      [items, peers, name]
    );
    const key = (peer) => `${name}/${peer}`;
    const withOwnKey = (change) => store.transact((state, tx) => void (room.self && change(key(room.self.peer), state, tx)));
    return {
      /** Who stands in the line, the first one first. */
      list,
      /** The place of this client, from 1; 0 if it does not stand in the line. */
      place: list.findIndex((i) => i.peer === self) + 1,
      /** Joins the line. Does nothing if this client stands in it already. */
      join: (data) => withOwnKey((own, state, tx) => {
        if (state[own] === void 0) tx.set(own, data ?? true, { bind: true });
      }),
      /** Leaves the line, or takes somebody else out of it. */
      leave: (peer) => peer ? store.delete(key(peer)) : withOwnKey((own, state) => void delete state[own])
    };
  }
  return { useValue, useSelect, useEntries, useQueue };
}

// src/tally-hooks.ts
function createTallyHooks(useRoom) {
  const stores = /* @__PURE__ */ new WeakMap();
  function subscribe(store, prefix, by, changed) {
    const name = nameOf(prefix, by);
    const tallies = stores.get(store) ?? /* @__PURE__ */ new Map();
    const show = (tally) => {
      shared.tally = tally;
      for (const listener of shared.listeners) listener();
    };
    const shared = tallies.get(name) ?? { listeners: /* @__PURE__ */ new Set(), stop: store.onTally(prefix, show, { by }) };
    stores.set(store, tallies.set(name, shared));
    shared.listeners.add(changed);
    return () => {
      shared.listeners.delete(changed);
      queueMicrotask(() => {
        if (shared.listeners.size || tallies.get(name) !== shared) return;
        tallies.delete(name);
        shared.stop();
      });
    };
  }
  function useTally(prefix, options = {}) {
    const store = storeOf(useRoom(), options, "by");
    const name = nameOf(prefix, options.by);
    return useWatched(
      store,
      (changed) => subscribe(store, prefix, options.by, changed),
      () => stores.get(store)?.get(name)?.tally,
      name
    );
  }
  return { useTally };
}
var nameOf = (prefix, by = "value") => `${by} ${prefix}`;

// src/index.tsx
import { DELETE } from "../client/index.js";
function createRoomHooks() {
  const { RoomProvider, useRoom } = createProvider();
  return {
    RoomProvider,
    useRoom,
    ...createStateHooks(useRoom),
    ...createPeerHooks(useRoom),
    ...createMessageHooks(useRoom),
    ...createLockHooks(useRoom),
    ...createTallyHooks(useRoom),
    ...createClockHooks(useRoom)
  };
}
export {
  DELETE,
  createRoomHooks
};
