import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { startEtcd, startKvorum } from "#/test/support/members/start-members.ts";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { runGatewayCalls, type GatewayResult } from "./run-gateway-calls.ts";

/** Recorded from real etcd. Run with RECORD=1 to regenerate it. */
const GOLDEN = join(import.meta.dirname, "gateway-answers.json");

function readGolden(): readonly GatewayResult[] {
  return JSON.parse(readFileSync(GOLDEN, "utf8")) as readonly GatewayResult[];
}

test("real etcd responds to the gateway calls as recorded", async () => {
  const { clientUrl } = await startEtcd(tempFolder());
  const results = await runGatewayCalls(clientUrl);
  if (process.env["RECORD"] === "1") writeFileSync(GOLDEN, `${JSON.stringify(results, undefined, 2)}\n`);
  expect(results).toEqual(readGolden());
});

test("the gateway responds to every call as etcd does", async () => {
  const { clientUrl } = await startKvorum(tempFolder());
  const results = await runGatewayCalls(clientUrl);
  const expected = readGolden();
  expect(results).toHaveLength(expected.length);
  expect(results.filter((result, index) => JSON.stringify(result) !== JSON.stringify(expected[index]))).toEqual(
    expected.filter((result, index) => JSON.stringify(result) !== JSON.stringify(results[index])),
  );
});

test.each<[string, (folder: string) => Promise<ClusterMember>]>([
  ["etcd", startEtcd],
  ["Kvorum", startKvorum],
])("the gateway of %s streams a watch over a WebSocket", async (_, start) => {
  const { clientUrl } = await start(tempFolder());
  const socket = new WebSocket(`${clientUrl.replace("http", "ws")}/v3/watch`, ["Bearer", "none"]);
  const messages: unknown[] = [];
  const waiters: ((message: unknown) => void)[] = [];
  socket.addEventListener("message", ({ data }) => {
    const message = JSON.parse(String(data)) as { readonly result: { readonly header?: unknown } };
    delete (message.result as { header?: unknown }).header;
    const wake = waiters.shift();
    if (wake) wake(message);
    else messages.push(message);
  });
  const nextMessage = (): Promise<unknown> =>
    new Promise((resolve) => {
      if (messages.length > 0) resolve(messages.shift());
      else waiters.push(resolve);
    });
  await new Promise((resolve, reject) => {
    socket.addEventListener("open", resolve);
    socket.addEventListener("error", reject);
  });
  expect(socket.protocol).toBe("Bearer");
  socket.send(JSON.stringify({ create_request: { key: "Zm9v" } }));
  expect(await nextMessage()).toEqual({ result: { created: true } });
  await fetch(`${clientUrl}/v3/kv/put`, { method: "POST", body: JSON.stringify({ key: "Zm9v", value: "YmFy" }) });
  const kv = { key: "Zm9v", value: "YmFy", create_revision: "2", mod_revision: "2", version: "1" };
  expect(await nextMessage()).toEqual({ result: { events: [{ kv }] } });
  socket.send(JSON.stringify({ cancel_request: { watch_id: 0 } }));
  expect(await nextMessage()).toEqual({ result: { canceled: true } });
  socket.close();
});
