import {
  fixedRoom
} from "./chunk-RPFX5H22.js";
import "./chunk-V6TY7KAL.js";
export {
  fixedRoom
};
