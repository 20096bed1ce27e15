import {
  sessionDataRoutes,
  withSessionData
} from "./chunk-54NMNA3O.js";
import {
  configure,
  roomOf
} from "./chunk-YC2FQ2EH.js";
export {
  configure,
  roomOf,
  sessionDataRoutes,
  withSessionData
};
