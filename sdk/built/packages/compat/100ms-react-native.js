import {
  observe,
  withHMSErrors
} from "./chunk-NFCJFYFK.js";
import {
  wakeWithApp
} from "./chunk-LCJL7HAK.js";
import {
  clone,
  configure,
  enterLater,
  exit,
  findRoom,
  left,
  needOptions,
  remember,
  roomOf
} from "./chunk-YC2FQ2EH.js";

// src/100ms-react-native.ts
import {
  HMSPIPListenerActions,
  HMSUpdateListenerActions,
  HMSSDK as Vendor
} from "@100mslive/react-native-hms";
export * from "@100mslive/react-native-hms";
var HMSSessionStore = class {
  /** @internal */
  constructor(room) {
    remember(this, room);
  }
  // Apps keep this object in Redux, which walks through its members, freezes them and stores them. So it has none.
  get room() {
    return roomOf(this);
  }
  /** There is nothing to store: each call has a new session store. */
  toJSON() {
    return {};
  }
  /** Writes a value, whatever is there; `null` deletes the key. */
  async set(value, key) {
    await withHMSErrors(() => value == null ? this.room.delete(key) : this.room.set(key, value));
    return { success: true };
  }
  /** Asks the servers for the newest value; `null` if the key is not set. */
  async get(key) {
    return await withHMSErrors(() => this.room.transact((state) => state[key])) ?? null;
  }
  /** Calls back with the present value of each key, and with every change, also one's own. `a*` is a prefix. */
  addKeyChangeListener(forKeys, callback) {
    const stops = [];
    const remove = () => stops.splice(0).forEach((stop) => stop());
    try {
      for (const key of forKeys) {
        if (key === "*") throw new Error('"*" is not the name of a key');
        stops.push(observe(this.room, key, (key2, value) => callback(null, { key: key2, value: clone(value) ?? null })));
      }
    } catch (e) {
      remove();
      queueMicrotask(() => callback(e.message, null));
    }
    return { remove };
  }
};
var HMSSDK = {
  /** Makes 100ms's own SDK, and gives it the session store of Conclave. */
  build: async (params) => {
    needOptions();
    return withSessionStore(await Vendor.build(params));
  }
};
var ms_react_native_default = HMSSDK;
function withSessionStore(hms) {
  const { addEventListener, removeEventListener, removeAllListeners, leave, destroy } = hms;
  const available = HMSUpdateListenerActions.ON_SESSION_STORE_AVAILABLE;
  const ends = [HMSUpdateListenerActions.ON_REMOVED_FROM_ROOM, HMSPIPListenerActions.ON_PIP_ROOM_LEAVE];
  const listeners = new Map([...ends, available].map((e) => [e, void 0]));
  const joined = async (data) => {
    const room = await enterLater(hms, async () => {
      const { id, localPeer } = await hms.getRoom();
      return { profile: "100ms", id, name: localPeer?.name, ref: localPeer?.peerID };
    });
    listeners.get(available)?.({ ...data, sessionStore: new HMSSessionStore(room) });
  };
  const join = (data) => joined(data).catch((e) => e === left || console.error("No session store:", e));
  const listen = () => {
    addEventListener(available, join);
    for (const end of ends) {
      addEventListener(end, (data) => {
        exit(hms);
        listeners.get(end)?.(data);
      });
    }
  };
  listen();
  wakeWithApp();
  return Object.assign(hms, {
    addEventListener: (event, callback) => {
      if (listeners.has(event)) listeners.set(event, callback);
      else addEventListener(event, callback);
    },
    removeEventListener: (event) => {
      if (listeners.has(event)) listeners.set(event, void 0);
      else removeEventListener(event);
    },
    removeAllListeners: () => {
      for (const event of listeners.keys()) listeners.set(event, void 0);
      removeAllListeners();
      listen();
    },
    leave: async () => {
      const wasIn = findRoom(hms);
      exit(hms);
      try {
        const done = await leave();
        exit(hms);
        return done;
      } catch (e) {
        if (wasIn) void join({});
        throw e;
      }
    },
    destroy: async () => {
      exit(hms);
      const destroyed = await destroy();
      removeAllListeners();
      return destroyed;
    },
    setSessionMetaData: async (metadata) => new HMSSessionStore(roomOf(hms)).set(metadata, "default"),
    getSessionMetaData: async () => await new HMSSessionStore(roomOf(hms)).get("default")
  });
}
export {
  HMSSDK,
  HMSSessionStore,
  configure,
  ms_react_native_default as default,
  roomOf
};
