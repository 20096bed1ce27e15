import "./chunk-RGIOIEUU.js";

// src/node.ts
import http from "node:http";
import https from "node:https";
var reuse = { keepAlive: true, timeout: 4e3 };
var plainAgent;
var tlsAgent;
function nodeFetch(url, init = {}) {
  return new Promise((resolve, reject) => {
    const { method, body, signal } = init;
    signal?.throwIfAborted();
    if (body != null && typeof body !== "string") throw new TypeError("nodeFetch takes only a string as the body");
    const headers = {};
    for (const [name, value] of init.headers instanceof Headers ? init.headers : new Headers(init.headers)) {
      headers[name] = value;
    }
    if (body) headers["content-length"] = String(Buffer.byteLength(body));
    const request = send(new URL(url), { method, headers });
    const fail = (error) => {
      signal?.removeEventListener("abort", abort);
      reject(error);
      request.destroy();
    };
    const abort = () => fail(signal?.reason);
    signal?.addEventListener("abort", abort);
    request.on("error", fail);
    request.on("response", (response) => {
      const chunks = [];
      response.on("error", fail);
      response.on("data", (chunk) => chunks.push(chunk));
      response.on("end", () => {
        signal?.removeEventListener("abort", abort);
        resolve(received(response, Buffer.concat(chunks).toString()));
      });
    });
    request.end(body ?? void 0);
  });
}
function send(url, options) {
  if (url.protocol === "https:") {
    tlsAgent ?? (tlsAgent = new https.Agent(reuse));
    return https.request(url, { ...options, agent: tlsAgent });
  }
  plainAgent ?? (plainAgent = new http.Agent(reuse));
  return http.request(url, { ...options, agent: plainAgent });
}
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
