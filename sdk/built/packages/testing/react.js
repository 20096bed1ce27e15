import {
  fixedRoom
} from "./chunk-4NRZDBHG.js";
import "./chunk-ESZ4NR74.js";

// src/react.tsx
import { useMemo, useRef } from "react";
import { jsx } from "react/jsx-runtime";
function createFixedProvider(hooks) {
  const Provider = hooks.RoomProvider;
  return function FixedProvider({ children, defaults, onWrite, ...fixture }) {
    const latest = useRef(onWrite);
    latest.current = onWrite;
    const content = JSON.stringify(fixture);
    const options = useMemo(
      () => fixedRoom({ ...JSON.parse(content), onWrite: (operation) => latest.current?.(operation) }),
      [content]
    );
    return /* @__PURE__ */ jsx(Provider, { room: "fixed", defaults, ...options, children });
  };
}
export {
  createFixedProvider
};
