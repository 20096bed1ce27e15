import {
  sessionDataRoutes,
  withSessionData
} from "./chunk-DHIHHZKW.js";
import {
  configure,
  roomOf
} from "./chunk-JCOA7OY4.js";
export {
  configure,
  roomOf,
  sessionDataRoutes,
  withSessionData
};
