import {
  sessionDataRoutes,
  withSessionData
} from "./chunk-N4HQI23E.js";
import {
  configure,
  roomOf
} from "./chunk-AJDA6DWY.js";
export {
  configure,
  roomOf,
  sessionDataRoutes,
  withSessionData
};
