// src/index.tsx
import { tokenUser } from "../client/index.js";
import { createRoomHooks } from "../react/index.js";
import { useMaybeRoomContext, useParticipants } from "@livekit/components-react";
import { useMemo } from "react";

// src/claims.ts
import { ConclaveError } from "../client/index.js";
var badToken = (why) => new ConclaveError("bad_request", `token: ${why}`);
function decode(token) {
  try {
    const part = token.split(".")[1].replace(/-/g, "+").replace(/_/g, "/");
    return { ...JSON.parse(new TextDecoder().decode(Uint8Array.from(atob(part), (c) => c.charCodeAt(0)))) };
  } catch {
    throw badToken("this is not an access token of LiveKit");
  }
}
function grantsOf(token) {
  const { sub, name, video, attributes } = decode(token);
  return JSON.stringify([sub, name, video, attributes]);
}
function readToken(token) {
  const claims = decode(token);
  if (!claims.video?.room) throw badToken('it is for no room: its video grant has no "room"');
  if (!claims.sub) throw badToken("it has no identity");
  const { room, hidden, canPublish = true, canPublishData = canPublish } = claims.video;
  return {
    room,
    identity: claims.sub,
    name: claims.name || void 0,
    watches: hidden || !canPublishData || void 0
  };
}
function names(token, { room, identity }) {
  const claims = readToken(token);
  return claims.room === room && (!identity || claims.identity === identity);
}

// src/move.ts
import { ConclaveError as ConclaveError3 } from "../client/index.js";
import { useEffect, useRef, useState } from "react";

// src/source.ts
import { ConclaveError as ConclaveError2 } from "../client/index.js";
var timeout = 1e4;
var isStop = (error) => error instanceof ConclaveError2 && error.code === "forbidden";
async function getToken({ token, tokenOptions }) {
  let timer;
  const late = new Promise((_, reject) => {
    timer = setTimeout(() => reject(new Error("the token source has not responded in 10 seconds")), timeout);
  });
  const ask = async () => {
    if (typeof token === "function") return token();
    return typeof token === "object" ? (await token.fetch(tokenOptions ?? {})).participantToken : token;
  };
  const result = await Promise.race([ask(), late]).finally(() => clearTimeout(timer));
  readToken(result ?? "");
  return result;
}

// src/move.ts
function useMove(call, props, own) {
  const [move, setMove] = useState();
  const latest = useRef({ props, own });
  latest.current = { props, own };
  useEffect(() => {
    if (!call) return;
    const moved = (room, given) => {
      if (!latest.current.own) return;
      const from = readToken(latest.current.own);
      const next = async () => {
        const { token, tokenOptions } = latest.current.props;
        const fromApp = await getToken({ token, tokenOptions: { ...tokenOptions, roomName: room } }).catch((error) => {
          if (isStop(error)) throw error;
          return "";
        });
        const stored = call.engine?.token;
        const found = [fromApp, stored, given].find((token2) => token2 && names(token2, { room, identity: from.identity }));
        if (found) return found;
        throw new ConclaveError3("unauthenticated", `LiveKit has moved the participant to "${room}" without a token`);
      };
      const started = { room, from, next };
      const finish = (result) => setMove((move2) => move2 === started ? { ...move2, ...result } : move2);
      setMove(started);
      next().then(
        (token) => finish({ token }),
        (error) => finish({ error })
      );
    };
    const nextCall = () => setMove(void 0);
    call.on("moved", moved).on("connected", nextCall);
    return () => void call.off("moved", moved).off("connected", nextCall);
  }, [call]);
  const applies = move && own && names(own, move.from) && move.room !== move.from.room;
  if (move && !applies) setMove(void 0);
  return applies ? move : void 0;
}

// src/token.ts
import { useCallback, useEffect as useEffect2, useRef as useRef2, useState as useState2 } from "react";
var retryDelays = [250, 1e3, 2e3];
function useToken(call, props) {
  const { token, tokenOptions, tokenKey } = props;
  const latest = useRef2(props);
  latest.current = props;
  const [fetched, setFetched] = useState2();
  const [error, setError] = useState2();
  const held = useRef2(void 0);
  const fetches = useRef2(0);
  const fetchToken = useCallback(async () => {
    const props2 = latest.current;
    const turn = ++fetches.current;
    const token2 = await getToken(props2);
    if (turn === fetches.current) {
      const unused = !held.current || held.current.unused || grantsOf(held.current.token) !== grantsOf(token2);
      held.current = { token: token2, source: props2.token, unused };
      setFetched(token2);
    }
    return token2;
  }, []);
  const refresh = useCallback(async () => {
    for (let attempt = 0; ; attempt++) {
      const turn = fetches.current + 1;
      try {
        return void await fetchToken();
      } catch (e) {
        const delay = isStop(e) ? void 0 : retryDelays[attempt];
        if (delay !== void 0) await new Promise((resolve) => setTimeout(resolve, delay));
        if (turn !== fetches.current) return;
        if (delay === void 0) return setError(e);
      }
    }
  }, [fetchToken]);
  const isSource = !!token && typeof token !== "string";
  const wanted = isSource && JSON.stringify([tokenOptions ?? {}, tokenKey]);
  useEffect2(() => {
    if (!wanted) return;
    void refresh();
    return () => void fetches.current++;
  }, [wanted, refresh]);
  useEffect2(() => {
    if (!wanted || !call) return;
    const failed = (error2) => isStop(error2) ? setError(error2) : console.error(error2);
    const changed = (_, participant) => {
      if (participant === call.localParticipant) fetchToken().catch(failed);
    };
    call.on("participantPermissionsChanged", changed);
    return () => void call.off("participantPermissionsChanged", changed);
  }, [wanted, call, fetchToken]);
  useEffect2(() => {
    if (!wanted) return;
    const fetchUnless = (fits) => void (fits || refresh());
    const fitsCall = () => call?.state === "connected" && held.current && names(held.current.token, { room: call.name, identity: call.localParticipant.identity });
    if (held.current) fetchUnless(fitsCall() || fitsSource(held.current, props.token));
    const connected = () => fetchUnless(fitsCall());
    call?.on("connected", connected);
    return () => void call?.off("connected", connected);
  }, [props, wanted, call, refresh]);
  const next = async () => {
    if (!held.current?.unused) return fetchToken();
    held.current.unused = false;
    return held.current.token;
  };
  if (!wanted && fetched) {
    held.current = void 0;
    setFetched(void 0);
  }
  if (error) throw error;
  return [wanted ? fetched : token || void 0, next];
}
function fitsSource(held, source) {
  if (typeof source !== "object") return true;
  const cached = source.getCachedResponseJwtPayload?.();
  return cached ? names(held.token, { room: cached.video?.room, identity: cached.sub }) : source === held.source;
}

// src/index.tsx
import { DELETE } from "../client/index.js";
import { Fragment, jsx } from "react/jsx-runtime";
import { createElement } from "react";
function createLiveKitHooks() {
  const { RoomProvider, ...hooks } = createRoomHooks();
  function ConclaveRoom(props) {
    const { token, tokenOptions, ...options } = props;
    const call = useMaybeRoomContext();
    const [own, nextOwn] = useToken(call, props);
    const move = useMove(call, props, own);
    const current = move ? move.token : own;
    const claims = useMemo(() => current === void 0 ? void 0 : readToken(current), [current]);
    const { fallback } = options;
    if (!current || !claims) return /* @__PURE__ */ jsx(Fragment, { children: typeof fallback === "function" ? fallback(move?.error) : fallback });
    return /* @__PURE__ */ createElement(
      RoomProvider,
      {
        ...options,
        key: claims.identity,
        room: claims.room,
        peerRef: claims.identity,
        name: claims.name,
        observe: claims.watches,
        token: move?.next ?? (typeof token === "string" ? token : nextOwn),
        tokenUser: tokenUser(current),
        tokenKey: grantsOf(current)
      }
    );
  }
  function useLiveKit() {
    const room = hooks.useRoom();
    const participants = useParticipants({ updateOnlyOn: [] });
    const [self] = hooks.useSelf();
    const others = hooks.useOthers();
    return useMemo(() => {
      const peers = [...room.peers].reverse();
      return {
        /** The participant of a peer or of its id; `undefined` if this person is not in the call. */
        participantOf: (peer) => {
          const { ref } = (typeof peer === "string" ? peers.find((p) => p.peer === peer) : peer) ?? {};
          return participants.find((p) => p.identity === ref);
        },
        /** The peer of a participant; `undefined` if this person is not in the room. */
        peerOf: (participant) => participant && peers.find((p) => p.ref === participant.identity)
      };
    }, [room, participants, self, others]);
  }
  return { ConclaveRoom, useLiveKit, ...hooks };
}
export {
  DELETE,
  createLiveKitHooks
};
