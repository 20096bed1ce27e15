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
export {
  ClientError,
  Store,
  StoreManager,
  configure,
  roomOf,
  withStores
};
