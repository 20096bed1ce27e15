import {
  fixedRoom
} from "./chunk-VOG6KJRP.js";
import "./chunk-V6TY7KAL.js";
export {
  fixedRoom
};
