import {
  fixedRoom
} from "./chunk-5C6W6I3F.js";
import "./chunk-ESZ4NR74.js";
export {
  fixedRoom
};
