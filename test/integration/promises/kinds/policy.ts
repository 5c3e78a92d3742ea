import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { expect } from "vitest";
import { Auth, KV, Lease } from "#/server/lib/proto/gen/rpc_pb.js";
import { startBuiltMember } from "../members.ts";
import type { SampleKind } from "../sample.ts";

/** Uses every field of the first format of the policy file. */
const POLICY = `
limits:
  - { eachUnder: /tenants/, bytes: 1Ki, keys: 2 }
  - { prefix: /config/, requestsPerSecond: 1k, readBytesPerSecond: 1Mi, writeBytesPerSecond: 1Mi }
  - { user: reports, watches: 10 }
audit:
  rules:
    - { prefix: /tenants/, operations: [Write, Read] }
    - { user: root, operations: [Login] }
    - { operations: [Admin, Denied] }
`;

/** A policy file, and the refusals and audit lines that it causes. */
export const policy: SampleKind = {
  async write(root) {
    writeFileSync("policy.yaml", POLICY);
    return runUnderPolicy(root);
  },
  async check(root, expected) {
    expect(expected.refusals).toHaveLength(3);
    expect(new Set(expected.lines.map(({ result }) => result))).toEqual(
      new Set(["OK", "Unchanged", "Denied", "Failed"]),
    );
    // A line may gain fields.
    expect(await runUnderPolicy(root)).toMatchObject(expected);
  },
};

const put = (name: string, bytes = 1) => ({
  key: Buffer.from(`/tenants/${name}`, "latin1"),
  value: Buffer.alloc(bytes),
});
const shape = (text?: string) => text?.replaceAll(/\d+/g, "0");

/**
 * Makes the same calls on any build, under policy.yaml. Returns the errors and the audit lines. A line's time and
 * address are replaced by their shape.
 */
async function runUnderPolicy(root: string) {
  const log = "audit.log";
  const member = await startBuiltMember(root, undefined, "--policy-file=policy.yaml", `--audit-log-file=${log}`);
  const [key, rangeEnd] = [Buffer.from("/tenants/a/"), Buffer.from("/tenants/a0")];
  const calls = [
    [Lease.method.leaseGrant, { ID: 7n, TTL: 100n }],
    [KV.method.put, put("a/1")],
    [KV.method.txn, { success: [{ request: { case: "requestPut", value: put("a/\xff") } }] }],
    [KV.method.put, put("a/3")],
    [KV.method.put, put("b/large", 2000)],
    [KV.method.put, { ...put("b/leased"), lease: 7n }],
    [KV.method.range, { key, rangeEnd }],
    [KV.method.deleteRange, { key, rangeEnd }],
    [KV.method.deleteRange, { key, rangeEnd }],
    [Lease.method.leaseRevoke, { ID: 7n }],
    [Auth.method.userAdd, { name: "root", password: "secret" }],
    [Auth.method.userGrantRole, { user: "root", role: "root" }],
    [Auth.method.authEnable, {}],
    [Auth.method.authenticate, { name: "root", password: "secret" }],
    [KV.method.put, put("a/1")],
  ] as const;
  const refusals: string[] = [];
  for (const [method, request] of calls)
    await member.client.call(method, request, 60_000).catch((error) => refusals.push(error.message));
  await member.stop();
  const lines = readFileSync(log, "utf8")
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line));
  rmSync(log);
  return { refusals, lines: lines.map((line) => ({ ...line, time: shape(line.time), address: shape(line.address) })) };
}
