import {
  sessionDataRoutes,
  withSessionData
} from "./chunk-54NMNA3O.js";
import {
  wakeWithApp
} from "./chunk-LCJL7HAK.js";
import {
  configure,
  roomOf
} from "./chunk-YC2FQ2EH.js";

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
