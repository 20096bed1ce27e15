import {
  configure,
  roomOf
} from "./chunk-YC2FQ2EH.js";
export {
  configure,
  roomOf
};
