import {
  openRooms
} from "./chunk-YC2FQ2EH.js";

// src/app-state.ts
import { AppState } from "react-native";
var listens = false;
function wakeWithApp() {
  if (listens) return;
  listens = true;
  AppState.addEventListener("change", (state) => {
    if (state === "active") for (const room of openRooms) room.wake();
  });
}

export {
  wakeWithApp
};
