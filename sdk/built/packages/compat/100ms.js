import {
  observe,
  withHMSErrors
} from "./chunk-NFCJFYFK.js";
import {
  configure,
  enter,
  exit,
  findRoom,
  needOptions,
  roomOf
} from "./chunk-YC2FQ2EH.js";

// src/100ms.ts
function withSessionStore(hms) {
  needOptions();
  const actions = hms.getActions();
  const store = hms.getStore();
  const observed = /* @__PURE__ */ new Map();
  const show = (key, value) => store.setState((state) => {
    state.sessionStore[key] = value;
    if (key === "default") state.sessionMetadata = value;
  });
  const unobserve = (key) => {
    observed.get(key)?.();
    observed.delete(key);
  };
  const sessionStore = {
    /** Writes a value, whatever is there. Without a value, or with `null`, the key is deleted. */
    set: (key, value) => withHMSErrors(async () => {
      const room = roomOf(actions);
      await (value === void 0 || value === null ? room.delete(key) : room.set(key, value));
      if (findRoom(actions) === room) show(key, room.get(key));
    }),
    /** Takes keys, and prefixes that are followed by `*`. */
    observe: (keys) => withHMSErrors(async () => {
      const room = roomOf(actions);
      for (const key of [keys].flat()) observed.set(key, observed.get(key));
      await room.ready;
      for (const key of [keys].flat().filter((key2) => observed.has(key2))) {
        unobserve(key);
        observed.set(key, observe(room, key, show));
      }
    }),
    unobserve: async (keys) => [keys].flat().forEach(unobserve)
  };
  Object.assign(actions, {
    sessionStore,
    setSessionMetadata: (metadata) => sessionStore.set("default", metadata),
    populateSessionMetadata: () => sessionStore.observe("default")
  });
  const join = async () => {
    const { room, localPeer, peers } = store.getState();
    enter([hms, actions], { profile: "100ms", id: room.id, name: peers[localPeer]?.name, ref: localPeer });
    if (observed.size) await sessionStore.observe([...observed.keys()]);
  };
  let before = "out";
  const follow = (phase) => {
    if (phase === before) return;
    before = phase;
    if (phase === "out") for (const key of [...observed.keys()]) unobserve(key);
    if (phase === "in") join().catch((e) => console.error("No session store:", e));
    else exit(hms, actions);
  };
  store.subscribe(follow, phaseOf);
  follow(phaseOf(store.getState()));
  return hms;
}
var phaseOf = ({ room }) => !room.isConnected ? "out" : room.roomState === "Disconnecting" ? "leaving" : "in";
export {
  configure,
  roomOf,
  withSessionStore
};
