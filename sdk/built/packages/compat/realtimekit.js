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
export {
  ClientError,
  Store,
  StoreManager,
  configure,
  roomOf,
  withStores
};
