import {
  __publicField,
  direct,
  isEventStream
} from "./chunk-TT3GEQ6E.js";

// src/node.ts
import http from "node:http";
import https from "node:https";
import { isIP } from "node:net";

// src/node-lookup.ts
import dns from "node:dns";
var slow = 1e3;
var keptFor = 3e4;
var lookups = /* @__PURE__ */ new Map();
var sharedLookup = (name, options, callback) => {
  const key = JSON.stringify([name, options]);
  let lookup = lookups.get(key);
  if (!lookup) {
    const began = performance.now();
    lookup = new Promise((done) => dns.lookup(name, options, (...answer) => done(answer)));
    lookups.set(key, lookup);
    void lookup.then(([error]) => {
      if (error || performance.now() - began < slow) lookups.delete(key);
      else setTimeout(() => lookups.delete(key), keptFor).unref();
    });
  }
  void lookup.then((answer) => callback(...answer));
};

// src/node-pool.ts
var shortIdle = 4e3;
var longestIdle = 3e4;
var margin = 1e3;
var suspectAfter = 2e3;
var Pool = class {
  constructor(Agent) {
    __publicField(this, "agent");
    __publicField(this, "lastResponses", /* @__PURE__ */ new WeakMap());
    /** When the unanswered requests on reused connections were sent, oldest first. Waits for locks are omitted. */
    __publicField(this, "unanswered", /* @__PURE__ */ new Map());
    this.agent = new Agent({ keepAlive: true, timeout: shortIdle, lookup: sharedLookup });
    this.agent.on("free", (socket) => socket.setTimeout(this.lastResponses.get(socket)?.keepFor ?? shortIdle));
  }
  /** Calls `open`, which must begin a request with this pool's agent. */
  start(open, mayWait = false) {
    const now = performance.now();
    const [oldest = now] = this.unanswered.values();
    if (now - oldest > suspectAfter) this.closeStale();
    const request = open();
    if (request.reusedSocket && !mayWait) this.unanswered.set(request, now);
    request.on("response", ({ socket, headers }) => {
      this.unanswered.delete(request);
      this.lastResponses.set(socket, { at: performance.now(), keepFor: idleLimit(`${headers["keep-alive"]}`) });
    });
    request.on("error", () => {
      this.unanswered.delete(request);
      if (request.reusedSocket) this.closeStale();
    });
    return request;
  }
  closeStale() {
    const staleBefore = performance.now() - shortIdle;
    for (const sockets of Object.values(this.agent.freeSockets)) {
      for (const socket of sockets ?? []) {
        if ((this.lastResponses.get(socket)?.at ?? 0) < staleBefore) socket.destroy();
      }
    }
  }
};
function idleLimit(hint) {
  const seconds = /\btimeout=(\d+)/i.exec(hint)?.[1];
  return seconds ? Math.max(1, Math.min(Number(seconds) * 1e3 - margin, longestIdle)) : shortIdle;
}

// src/node.ts
var plainPool;
var tlsPool;
var userAgent = "conclave-server";
async function nodeFetch(url, init = {}) {
  const { method = "GET", body, signal } = init;
  signal?.throwIfAborted();
  if (body != null && typeof body !== "string") throw new TypeError("nodeFetch takes only a string as the body");
  const { origin, pathname, search, username, password } = new URL(url);
  const headers = Object.fromEntries(new Headers(init.headers));
  if (username || password) {
    headers.authorization ?? (headers.authorization = `Basic ${Buffer.from(decodeURIComponent(`${username}:${password}`)).toString("base64")}`);
  }
  const attempt = senderTo(origin)({ method, path: pathname + search, headers, body: body ?? void 0 });
  const abort = () => attempt.abort(signal?.reason);
  signal?.addEventListener("abort", abort);
  return attempt.response.finally(() => signal?.removeEventListener("abort", abort));
}
Object.defineProperty(nodeFetch, direct, { value: senderTo });
function senderTo(server) {
  const url = new URL(server);
  const isTls = url.protocol === "https:";
  if (!isTls && url.protocol !== "http:") throw new TypeError("nodeFetch takes only http:// and https:// URLs");
  plainPool ?? (plainPool = new Pool(http.Agent));
  tlsPool ?? (tlsPool = new Pool(https.Agent));
  const pool = isTls ? tlsPool : plainPool;
  const { agent } = pool;
  const host = url.hostname.replace(/^\[|\]$/g, "");
  const base = url.pathname.replace(/\/$/, "");
  const { port } = url;
  const target = { isTls, hasName: !isIP(host) };
  return ({ method, path, headers: given, body, mayWait }) => {
    const headers = { "user-agent": userAgent, ...given };
    if (body) headers["content-length"] = Buffer.byteLength(body);
    const open = () => (isTls ? https : http).request({ host, port, method, path: base + path, headers, agent });
    return new NodeAttempt(pool.start(open, mayWait), body, target);
  };
}
var NodeAttempt = class {
  constructor(request, body, target) {
    __publicField(this, "request", request);
    __publicField(this, "response");
    __publicField(this, "resolvedAt", 0);
    __publicField(this, "isConnected");
    __publicField(this, "reject");
    this.isConnected = request.reusedSocket;
    if (!this.isConnected) request.once("socket", (socket) => this.followConnect(socket, target));
    this.response = new Promise((resolve, reject) => {
      this.reject = reject;
      request.on("error", reject);
      request.on("response", (response) => {
        const chunks = [];
        response.on("error", reject);
        if (isEventStream(response.headers["content-type"])) {
          resolve({ ...received(response, ""), body: response });
          return;
        }
        response.on("data", (chunk) => chunks.push(chunk));
        response.on("end", () => {
          resolve(received(response, (chunks.length === 1 ? chunks[0] : Buffer.concat(chunks))?.toString() ?? ""));
        });
      });
    });
    request.end(body);
  }
  followConnect(socket, { isTls, hasName }) {
    this.isConnected = !socket.connecting;
    if (this.isConnected) return;
    socket.prependOnceListener(isTls ? "secureConnect" : "connect", () => {
      this.isConnected = true;
    });
    if (!hasName) return;
    this.resolvedAt = Infinity;
    socket.once("lookup", () => {
      this.resolvedAt = performance.now();
    });
  }
  abort(reason = new Error("the request was aborted")) {
    this.reject?.(reason);
    this.request.destroy();
  }
  isUnsent() {
    return !this.isConnected;
  }
};
function received(response, text) {
  const status = response.statusCode ?? 0;
  return {
    status,
    ok: status >= 200 && status < 300,
    headers: { get: (name) => response.headers[name.toLowerCase()]?.toString() ?? null },
    text: async () => text
  };
}
export {
  nodeFetch
};
