var __defProp = Object.defineProperty;
var __defNormalProp = (obj, key, value) => key in obj ? __defProp(obj, key, { enumerable: true, configurable: true, writable: true, value }) : obj[key] = value;
var __publicField = (obj, key, value) => __defNormalProp(obj, typeof key !== "symbol" ? key + "" : key, value);

// src/room.ts
import { ConclaveError, openRoom } from "../client/index.js";
var options;
var rooms = /* @__PURE__ */ new WeakMap();
var openRooms = /* @__PURE__ */ new Set();
function configure(o) {
  const known = ["servers", "token", "room", "profile", "WebSocket"];
  const unknown = Object.keys(o).find((name) => !known.includes(name));
  if (unknown || typeof o !== "object") {
    const why = typeof o === "object" ? `there is no option "${unknown}"` : "the options must be an object";
    throw new ConclaveError("bad_request", `configure: ${why}; its options are: ${known.join(", ")}`);
  }
  options = o;
}
function roomOf(call) {
  const room = findRoom(call);
  if (!room) throw new Error("There is no shared state before the call is joined, and none after it was left.");
  return room;
}
var findRoom = (call) => rooms.get(call);
function needOptions() {
  if (!options) throw new Error("Call configure({ servers }) of @conclave/compat first.");
  return options;
}
function enter(calls, { id, profile, ...self }) {
  const { servers, token, WebSocket, room: named = id, profile: own = profile } = needOptions();
  const name = typeof named === "function" ? named(id ?? "") : named;
  if (!name) throw new Error("The call has no name. Give the option room to configure.");
  exit(...calls);
  const room = openRoom(name, {
    servers,
    token: typeof token === "function" ? () => token(name) : token,
    WebSocket,
    profile: own,
    ...self
  });
  openRooms.add(room);
  room.onStatus((status) => status === "closed" && openRooms.delete(room));
  for (const c of calls) remember(c, room);
  return room;
}
var remember = (object, room) => void rooms.set(object, room);
var left = new Error("The call was left.");
async function enterLater(call, ask, listen) {
  exit(call);
  const stay = {};
  stays.set(call, stay);
  const visit = await ask();
  if (stays.get(call) !== stay) throw left;
  const room = enter([call], visit);
  listen?.(room);
  try {
    return await room.ready;
  } catch (e) {
    throw findRoom(call) === room ? e : left;
  }
}
var stays = /* @__PURE__ */ new WeakMap();
function exit(...calls) {
  for (const room of new Set(calls.map((c) => rooms.get(c)))) void room?.leave();
  for (const c of calls) {
    rooms.delete(c);
    stays.delete(c);
  }
}
var clone = (value) => value === void 0 ? value : JSON.parse(JSON.stringify(value));

export {
  __publicField,
  openRooms,
  configure,
  roomOf,
  findRoom,
  needOptions,
  enter,
  remember,
  left,
  enterLater,
  exit,
  clone
};
