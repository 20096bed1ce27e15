import {
  checkOptions
} from "./chunk-ESZ4NR74.js";

// src/binary.ts
import { statSync } from "node:fs";
import { createRequire } from "node:module";
import { delimiter, dirname, join, resolve } from "node:path";
var fileName = process.platform === "win32" ? "conclave.exe" : "conclave";
function findBinary(root = process.cwd()) {
  const { CONCLAVE: given, PATH = "" } = process.env;
  if (given) {
    if (isFile(given)) return resolve(given);
    throw new Error(`The environment variable CONCLAVE must be the path of the binary, but ${given} is not a file.`);
  }
  const app = resolve(root);
  const found = [
    ...ancestors(app).map((dir) => join(dir, ".conclave", fileName)),
    ...packaged(app),
    // npm adds its launchers to the PATH. They are scripts, and `packaged` has already found the binary behind them.
    ...PATH.split(delimiter).flatMap((dir) => dir && !dir.includes("node_modules") ? join(dir, fileName) : [])
  ].find(isFile);
  if (found) return found;
  throw new Error(`The conclave binary is not installed. Run this once, in a clone of Conclave's repository:

  go install ./cmd/conclave

Go's bin directory must be in your PATH. Without Go, copy the binary from a release archive to
${join(app, ".conclave", fileName)}`);
}
var ancestors = (dir) => dirname(dir) === dir ? [dir] : [dir, ...ancestors(dirname(dir))];
function packaged(app) {
  try {
    return [
      createRequire(join(app, "package.json")).resolve(`@conclave/${process.platform}-${process.arch}/${fileName}`)
    ];
  } catch {
    return [];
  }
}
function isFile(path) {
  try {
    return statSync(path).isFile();
  } catch {
    return false;
  }
}

// src/start.ts
import { createHmac } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join as join2, resolve as resolve2 } from "node:path";

// src/link.ts
import { once } from "node:events";
import { connect, createServer } from "node:net";
import timers from "node:timers";
var realTimeout = timers.setTimeout;
async function openLink(nodes, given = {}) {
  checkOptions("link", given, ["delay"]);
  const { delay = 0 } = given;
  if (!(Number.isFinite(delay) && delay >= 0)) throw new RangeError(`delay: ${delay} is not a number of milliseconds`);
  let state = "up";
  const sockets = /* @__PURE__ */ new Set();
  const damaged = /* @__PURE__ */ new Set();
  const later = (step) => delay ? void realTimeout(step, delay / 2) : step();
  function forward(from, to, isResponse) {
    const deliver = (step) => later(() => {
      if (to.destroyed) return;
      if (isResponse && state === "losing") damaged.add(to);
      else step();
    });
    sockets.add(from);
    from.on("data", (data) => deliver(() => to.write(data) || from.pause()));
    to.on("drain", () => from.resume());
    from.on("end", () => deliver(() => to.end()));
    from.on("error", () => void 0);
    from.on("close", () => {
      sockets.delete(from);
      damaged.delete(from);
      deliver(() => to.destroySoon());
    });
  }
  const options = { noDelay: true, allowHalfOpen: true };
  const proxies = nodes.map((url) => {
    const { hostname, port } = new URL(url);
    return createServer(options, (client) => {
      if (state === "cut") return void client.resetAndDestroy();
      const node = connect({ host: hostname, port: Number(port), ...options });
      forward(client, node, false);
      forward(node, client, true);
    }).unref();
  });
  await Promise.all(proxies.map((proxy) => once(proxy.listen(0, "127.0.0.1"), "listening")));
  function cut() {
    state = "cut";
    for (const socket of sockets) socket.destroy();
  }
  return {
    servers: proxies.map((proxy) => `http://127.0.0.1:${proxy.address().port}`),
    cut,
    loseResponses() {
      state = "losing";
    },
    restore() {
      state = "up";
      for (const socket of damaged) socket.destroy();
    },
    async close() {
      cut();
      await Promise.all(proxies.map((proxy) => new Promise((closed) => proxy.close(closed))));
    }
  };
}

// src/process.ts
import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { clearTimeout, setTimeout } from "node:timers";
function launch({ binary, args, cwd, env, timeout, log }) {
  const child = spawn(binary, ["dev", "--ready-json", "--until-stdin-ends", ...args], { cwd, env });
  const handles = [child, ...child.stdio];
  const closed = new Promise((done) => child.on("close", () => done()));
  child.stdin.on("error", () => void 0);
  function stop() {
    for (const handle of handles) handle.ref();
    child.stdin.end();
    return closed;
  }
  return new Promise((resolve3, reject) => {
    let output = [];
    const fail = (what) => {
      const text = output?.join("\n") ?? "";
      clearTimeout(timer);
      reject(new Error(`conclave dev ${what}:
${text}`));
    };
    const timer = setTimeout(() => {
      fail(`was not ready within ${timeout} ms`);
      void stop();
    }, timeout);
    child.on("error", (error) => fail(`could not be started from ${binary} (${error.message})`));
    child.on("close", () => fail("has ended"));
    for (const input of [child.stdout, child.stderr]) {
      createInterface({ input }).on("line", (line) => {
        if (!line.startsWith('{"ready":')) {
          output?.push(line);
          return log?.(line);
        }
        clearTimeout(timer);
        output = void 0;
        for (const handle of handles) handle.unref();
        resolve3({ ready: JSON.parse(line), stop });
      });
    }
  });
}

// src/start.ts
async function startConclave(options = {}) {
  const known = ["auth", "policy", "nodes", "webhook", "root", "binary", "flags", "log", "timeout"];
  checkOptions("startConclave", options, known);
  const { auth = true, nodes = 1, policy, webhook, flags = [], timeout = 6e4, log } = options;
  const cwd = resolve2(options.root ?? ".");
  const binary = options.binary ?? findBinary(cwd);
  const args = ["--nodes", `${nodes}`, "--http-port", "0", "--peer-port", "0", `--auth=${auth}`];
  if (webhook) args.push("--webhook", webhook.url, "--webhook-file", webhook.file ?? "");
  const { path, remove } = policyFile(policy);
  args.push("--policy", path, ...flags);
  const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith("CONCLAVE_"));
  const env = { ...Object.fromEntries(inherited), ...webhook && { WEBHOOK_SECRET: webhook.secret } };
  for (let attempt = 1; ; attempt++) {
    try {
      const { ready, stop } = await launch({ binary, args, cwd, env, timeout, log });
      const secret = ready.auth ? readFileSync(ready.auth.secret_file, "utf8").trim() : "unused".repeat(6);
      const key = { id: ready.auth?.key ?? "app", secret };
      const links = [];
      return {
        servers: ready.servers,
        nodes: ready.nodes,
        key,
        tokenFor(user, role, claims = {}) {
          checkOptions("tokenFor", claims, ["room", "name", "vars"]);
          const { room = "*", name = user, vars } = claims;
          const id = role === "operator" && ready.auth?.operator_key || key.id;
          return sign({ id, secret }, { sub: user, role, room, name, vars });
        },
        async link(options2) {
          const link = await openLink(ready.servers, options2);
          links.push(link);
          return link;
        },
        async stop() {
          await Promise.all([stop().finally(remove), ...links.map((link) => link.close())]);
        }
      };
    } catch (error) {
      if (attempt < 3 && /did not start.*listen/.test(String(error))) continue;
      remove();
      throw error;
    }
  }
}
function policyFile(policy = "") {
  if (typeof policy === "string" && !/\n|roles"?:/.test(policy)) return { path: policy, remove: () => void 0 };
  const directory = mkdtempSync(join2(tmpdir(), "conclave-policy-"));
  const path = join2(directory, "policy.yaml");
  writeFileSync(path, typeof policy === "string" ? policy : JSON.stringify(policy));
  return { path, remove: () => rmSync(directory, { recursive: true, force: true }) };
}
function sign(key, claims) {
  const iat = Math.floor(realNow() / 1e3);
  const signed = [
    { alg: "HS256", kid: key.id },
    { ...claims, iat, exp: iat + 12 * 3600 }
  ].map((part) => Buffer.from(JSON.stringify(part)).toString("base64url")).join(".");
  return `${signed}.${createHmac("sha256", key.secret).update(signed).digest("base64url")}`;
}
var realNow = Date.now;
export {
  findBinary,
  startConclave
};
