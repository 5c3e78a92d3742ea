import { expect } from "vitest";
import { Auth, KV, Maintenance } from "#/server/lib/proto/gen/rpc_pb.js";
import { bytes } from "../clients/etcd-client.ts";
import type { ClusterMember } from "./cluster.ts";

/** Large enough for the JSON thread and for a value file. */
const LARGE_VALUE = Buffer.alloc(600_000, "v").toString("base64");
const TIMEOUT_MS = 60_000;

/** Uses each part of a fresh member that starts a thread, or asks the host for something, only at its first use. */
export async function exerciseMember({ client, clientUrl }: ClusterMember): Promise<void> {
  const post = async (path: string, body: object) =>
    (await fetch(`${clientUrl}/v3/kv/${path}`, { method: "POST", body: JSON.stringify(body) })).json();
  for (let count = 0; count < 2; count++)
    expect(await post("put", { key: btoa("large"), value: LARGE_VALUE })).toHaveProperty("header.revision");
  const { header } = await client.put("small", "v", TIMEOUT_MS);
  await client.call(KV.method.compact, { revision: header.revision, physical: true }, TIMEOUT_MS);
  await client.call(Maintenance.method.defragment, {}, TIMEOUT_MS);
  expect((await post("range", { key: btoa("large") })).kvs[0].value === LARGE_VALUE).toBe(true);
  let snapshotBytes = 0;
  for await (const { blob } of client.stream(Maintenance.method.snapshot, {})) snapshotBytes += blob.length;
  expect(snapshotBytes).toBeGreaterThan(600_000);
  const addUser = (name: string) => client.call(Auth.method.userAdd, { name, password: "secret" }, TIMEOUT_MS);
  await Promise.all(["root", "a", "b", "c"].map(addUser));
  await client.call(Auth.method.userGrantRole, { user: "root", role: "root" });
  await client.call(Auth.method.authEnable, {});
  await client.logIn("root", "secret");
  expect((await client.range({ key: bytes("small") })).count).toBe(1n);
  await client.call(Auth.method.authDisable, {});
  client.logOut();
  for (const path of ["/metrics", "/debug/vars", "/readyz", "/health"]) {
    const response = await fetch(clientUrl + path);
    await response.arrayBuffer();
    expect([path, response.status]).toEqual([path, 200]);
  }
}
