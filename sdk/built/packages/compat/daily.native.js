import {
  sessionDataRoutes,
  withSessionData
} from "./chunk-DHIHHZKW.js";
import {
  wakeWithApp
} from "./chunk-AC2JPSQ5.js";
import {
  configure,
  roomOf
} from "./chunk-JCOA7OY4.js";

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
