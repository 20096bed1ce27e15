import {
  sessionDataRoutes,
  withSessionData
} from "./chunk-N4HQI23E.js";
import {
  wakeWithApp
} from "./chunk-4YN35CYD.js";
import {
  configure,
  roomOf
} from "./chunk-AJDA6DWY.js";

// src/daily.native.ts
var withSessionData2 = (call) => {
  wakeWithApp();
  return withSessionData(call);
};
export {
  configure,
  roomOf,
  sessionDataRoutes,
  withSessionData2 as withSessionData
};
