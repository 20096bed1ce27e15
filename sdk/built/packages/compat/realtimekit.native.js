import {
  wakeWithApp
} from "./chunk-4YN35CYD.js";
import {
  ClientError,
  Store,
  StoreManager,
  withStores
} from "./chunk-DE3GVNWX.js";
import {
  configure,
  roomOf
} from "./chunk-AJDA6DWY.js";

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
