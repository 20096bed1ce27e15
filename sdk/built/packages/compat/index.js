import {
  configure,
  roomOf
} from "./chunk-AJDA6DWY.js";
export {
  configure,
  roomOf
};
