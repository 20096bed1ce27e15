import {
  wakeWithApp
} from "./chunk-LCJL7HAK.js";
import {
  ClientError,
  Store,
  StoreManager,
  withStores
} from "./chunk-75MP73T5.js";
import {
  configure,
  roomOf
} from "./chunk-YC2FQ2EH.js";

// src/realtimekit.native.ts
var withStores2 = (meeting) => {
  wakeWithApp();
  return withStores(meeting);
};
export {
  ClientError,
  Store,
  StoreManager,
  configure,
  roomOf,
  withStores2 as withStores
};
