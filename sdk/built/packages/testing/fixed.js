import {
  fixedRoom
} from "./chunk-OFMBADEL.js";
import "./chunk-V6TY7KAL.js";
export {
  fixedRoom
};
