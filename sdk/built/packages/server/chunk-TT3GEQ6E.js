var __defProp = Object.defineProperty;
var __typeError = (msg) => {
  throw TypeError(msg);
};
var __defNormalProp = (obj, key, value) => key in obj ? __defProp(obj, key, { enumerable: true, configurable: true, writable: true, value }) : obj[key] = value;
var __publicField = (obj, key, value) => __defNormalProp(obj, typeof key !== "symbol" ? key + "" : key, value);
var __accessCheck = (obj, member, msg) => member.has(obj) || __typeError("Cannot " + msg);
var __privateGet = (obj, member, getter) => (__accessCheck(obj, member, "read from private field"), getter ? getter.call(obj) : member.get(obj));
var __privateAdd = (obj, member, value) => member.has(obj) ? __typeError("Cannot add the same private member more than once") : member instanceof WeakSet ? member.add(obj) : member.set(obj, value);
var __privateSet = (obj, member, value, setter) => (__accessCheck(obj, member, "write to private field"), setter ? setter.call(obj, value) : member.set(obj, value), value);
var __privateMethod = (obj, member, method) => (__accessCheck(obj, member, "access private method"), method);

// src/attempt.ts
var direct = /* @__PURE__ */ Symbol.for("conclave.direct");
var fetchOptions = ({ method, headers, body }) => ({
  method,
  headers: new Headers(headers),
  body,
  cache: "no-store",
  redirect: "manual"
});
function senderFor(fetch, server) {
  return fetch[direct]?.(server) ?? ((request) => {
    const stop = new AbortController();
    const response = fetch(server + request.path, { ...fetchOptions(request), signal: stop.signal });
    return { response, abort: () => stop.abort(), isUnsent: failedToConnect };
  });
}
function timeoutHint(fetch, server) {
  const mayUseHttp2 = Object(globalThis).process?.versions?.undici && !fetch[direct] && server.startsWith("https:");
  return mayUseHttp2 ? "; if a proxy offers HTTP/2, pass nodeFetch from @conclave/server/node as the option fetch" : "";
}
var connectCodes = /^(ECONNREFUSED|ENOTFOUND|EAI_AGAIN|ConnectionRefused|UND_ERR_CONNECT_TIMEOUT)$/;
var certificateCodes = /^(CERT_|UNABLE_TO_|ERR_TLS_CERT_)|SELF_SIGNED_CERT|^(INVALID_(CA|PURPOSE)|PATH_LENGTH_EXCEEDED|HOSTNAME_MISMATCH)$/;
var isForFramework = (error) => Object(error).digest !== void 0;
var lacksFiles = (error) => [error, Object(error).cause].some((e) => /^E[MN]FILE$/.test(Object(e).code));
function failedToConnect(error) {
  const { cause } = Object(error);
  return [error, cause].map(Object).some(({ code, syscall, errors }) => {
    if (Array.isArray(errors) && errors.length) return errors.every(failedToConnect);
    return syscall === "connect" || connectCodes.test(`${code}`) || certificateCodes.test(`${code}`);
  });
}

// src/event-stream.ts
var isEventStream = (contentType) => !!contentType?.startsWith("text/event-stream");
async function* linesOf({ body }) {
  if (!body) throw new Error("the response of the option fetch has no body to read events from");
  const decoder = new TextDecoder();
  let rest = "";
  for await (const chunk of body) {
    const lines = decoder.decode(chunk, { stream: true }).split("\n");
    lines[0] = rest + lines[0];
    rest = lines.pop();
    yield lines;
  }
}

export {
  __publicField,
  __privateGet,
  __privateAdd,
  __privateSet,
  __privateMethod,
  direct,
  fetchOptions,
  senderFor,
  timeoutHint,
  isForFramework,
  lacksFiles,
  failedToConnect,
  isEventStream,
  linesOf
};
