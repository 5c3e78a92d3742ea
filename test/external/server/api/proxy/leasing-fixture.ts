import { expect } from "vitest";
import { sampleLines } from "#/operator/types/metrics-text.ts";
import { Client } from "#/server/client/client.ts";
import { atEnd } from "#/test/support/harness/lifetime.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { bytes, text } from "#/test/support/storage/test-machine.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { startEtcd, startKvorum } from "#/test/support/members/start-members.ts";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { startProxy, type Implementation, type RunningProxy } from "#/test/support/members/running-proxy.ts";

/** The implementations of the member and of the two proxies in front of it. */
export type Implementations = readonly [server: Implementation, first: Implementation, second: Implementation];

/**
 * A member, a client that bypasses the proxies, and the leasing prefix. A leasing proxy owns a key, and may serve it
 * from its cache, while it holds a leased key of the same name under that prefix.
 */
export interface MemberFixture {
  readonly member: ClusterMember;
  readonly direct: Client;
  readonly prefix: string;
}

/** A member and two proxies in front of it that use the same leasing prefix. */
export interface LeasingFixture extends MemberFixture {
  readonly first: RunningProxy;
  readonly second: RunningProxy;
}

/** Starts a member and connects a client directly to it. */
export async function startMemberFixture(server: Implementation): Promise<MemberFixture> {
  const member = await (server === "etcd" ? startEtcd(tempFolder()) : startKvorum(tempFolder()));
  const direct = new Client({ endpoints: [member.clientUrl] });
  atEnd(() => direct.close());
  return { member, direct, prefix: "leasing/" };
}

/** Starts a leasing proxy in front of the member. */
export function startLeasingProxy(
  { member, prefix }: MemberFixture,
  implementation: Implementation,
  ...flags: string[]
) {
  const endpoint = member.clientUrl.replace("http://", "");
  return startProxy(implementation, "grpc-proxy", [endpoint], `--experimental-leasing-prefix=${prefix}`, ...flags);
}

/** Starts the member and both proxies. `flags` are passed to the proxies. */
export async function startLeasingFixture(
  [server, ...proxies]: Implementations,
  ...flags: string[]
): Promise<LeasingFixture> {
  const memberFixture = await startMemberFixture(server);
  const [first, second] = await Promise.all([
    startLeasingProxy(memberFixture, proxies[0], ...flags),
    startLeasingProxy(memberFixture, proxies[1], ...flags),
  ]);
  return { ...memberFixture, first, second };
}

/** Puts a key. */
export const put = (client: Client, key: string, value: string) =>
  client.kv.put({ key: bytes(key), value: bytes(value) });

/** Returns the value of a key, or undefined if the key does not exist. */
export async function read(client: Client, key: string): Promise<string | undefined> {
  const { kvs } = await client.kv.range({ key: bytes(key) });
  return kvs[0] && text(kvs[0].value);
}

/**
 * Reads a key through a proxy until the key has an owner. That can take several reads. The proxy may first have to
 * start a session, and it does not acquire a key for two seconds after another writer has requested that key.
 */
export async function waitUntilOwned(
  { direct, prefix }: MemberFixture,
  { client }: RunningProxy,
  key: string,
): Promise<void> {
  await waitUntil(`${key} is owned`, async () => {
    await client.kv.range({ key: bytes(key) });
    const { kvs } = await direct.kv.range({ key: bytes(`${prefix}${key}`) });
    for (const { lease } of kvs) expect(lease).not.toBe(0n);
    return kvs[0] && true;
  });
}

/** Returns the number of Range and Txn calls that the member has started so far. */
export async function countMemberRequests({ member }: MemberFixture): Promise<number> {
  const metrics = await (await fetch(`${member.clientUrl}/metrics`)).text();
  const started = sampleLines(metrics).filter(
    ({ name, labels = "" }) => name === "grpc_server_started_total" && /grpc_method="(?:Range|Txn)"/.test(labels),
  );
  return started.reduce((sum, { value }) => sum + value, 0);
}
