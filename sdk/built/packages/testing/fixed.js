import {
  fixedRoom
} from "./chunk-4NRZDBHG.js";
import "./chunk-ESZ4NR74.js";
export {
  fixedRoom
};
