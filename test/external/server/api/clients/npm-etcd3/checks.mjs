/** Checks a cluster with the npm package etcd3. Prints one line per feature: "ok", or "FAIL" with the reason. */
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";

// Load the package from the folder in which the runner installed it.
const { Etcd3 } = createRequire(`${process.env["CHECK_MODULES"]}/`)("etcd3");

const PREFIX = process.env["CHECK_PREFIX"];
const TIMEOUT_MS = 20_000;

function connect(password) {
  return new Etcd3({
    hosts: process.env["CHECK_ENDPOINTS"].split(",").map((endpoint) => `https://${endpoint}`),
    credentials: { rootCertificate: readFileSync(process.env["CHECK_CA"]) },
    auth: { username: process.env["CHECK_USER"], password },
  });
}

function expect(condition, message) {
  if (!condition) throw new Error(message);
}

async function expectRejection(call, reason) {
  const error = await call().then(
    () => undefined,
    (failure) => failure,
  );
  expect(String(error).includes(reason), `not "${reason}" but ${String(error)}`);
}

const CHECKS = {
  put: async (client) => {
    await client.put(`${PREFIX}a`).value("1");
  },
  get: async (client) => {
    const value = await client.get(`${PREFIX}a`).string();
    expect(value === "1", `got ${String(value)}`);
  },
  txn: async (client) => {
    const ifValueIsOne = () => client.if(`${PREFIX}a`, "Value", "==", "1");
    const matched = await ifValueIsOne()
      .then(client.put(`${PREFIX}a`).value("2"))
      .commit();
    const unmatched = await ifValueIsOne()
      .else(client.get(`${PREFIX}a`))
      .commit();
    const value = unmatched.responses[0].response_range.kvs[0].value.toString();
    expect(
      matched.succeeded && !unmatched.succeeded && value === "2",
      `${matched.succeeded}, ${unmatched.succeeded}, ${value}`,
    );
  },
  "delete range": async (client) => {
    for (const name of ["d/1", "d/2", "d/3"]) await client.put(PREFIX + name).value("x");
    const { deleted } = await client.delete().prefix(`${PREFIX}d/`);
    expect(Number(deleted) === 3, `deleted ${deleted}`);
  },
  watch: async (client) => {
    const watcher = await client.watch().key(`${PREFIX}w`).create();
    const events = [];
    const bothEvents = new Promise((resolve) => {
      for (const kind of ["put", "delete"]) watcher.on(kind, () => events.push(kind) === 2 && resolve());
    });
    await client.put(`${PREFIX}w`).value("1");
    await client.delete().key(`${PREFIX}w`);
    await bothEvents;
    await watcher.cancel();
    expect(events.join() === "put,delete", `seen ${events.join()}`);
  },
  lease: async (client) => {
    const lease = client.lease(30);
    await lease.put(`${PREFIX}l`).value("x");
    await lease.keepaliveOnce();
    await lease.revoke();
    const value = await client.get(`${PREFIX}l`).string();
    expect(value === null, `the key still exists: ${String(value)}`);
  },
  lock: async (client) => {
    const first = client.lock(`${PREFIX}lock`).ttl(10);
    const second = client.lock(`${PREFIX}lock`).ttl(10);
    await first.acquire();
    await expectRejection(() => second.acquire(), "Failed to acquire a lock");
    await first.release();
    await second.acquire();
    await second.release();
  },
  election: async (client) => {
    const campaign = client.election(`${PREFIX}election`, 10).campaign("me");
    await campaign.wait();
    const leader = await client.election(`${PREFIX}election`).leader();
    expect(leader === "me", `leader ${String(leader)}`);
    await campaign.resign();
  },
  "auth failure": async (client) => {
    const wrongPasswordClient = connect("wrong");
    await expectRejection(() => wrongPasswordClient.get(`${PREFIX}a`).string(), "authentication failed");
    wrongPasswordClient.close();
    await expectRejection(() => client.put("forbidden").value("x"), "permission denied");
  },
};

function printLine(line) {
  process.stdout.write(`${line}\n`);
}

function withTimeout(work) {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error("timed out")), TIMEOUT_MS);
    work.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}

const client = connect(process.env["CHECK_PASSWORD"]);
for (const [name, check] of Object.entries(CHECKS)) {
  try {
    await withTimeout(check(client));
    printLine(`ok   ${name}`);
  } catch (error) {
    printLine(`FAIL ${name}: ${String(error).replaceAll("\n", " ")}`);
  }
}
client.close();
process.exit(0);
