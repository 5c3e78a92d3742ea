import { expect } from "vitest";
import { sampleLines } from "../../../operator/types/metrics-text.ts";
import { Client } from "../../../server/client/client.ts";
import { startEtcd, startKvorum, type RunningEtcd } from "../../support/etcd-binaries.ts";
import { atEnd } from "../../support/lifetime.ts";
import { tempFolder } from "../../support/temp-folder.ts";
import { bytes, text } from "../../support/test-machine.ts";
import { waitUntil } from "../../support/wait-until.ts";
import { startProxy, type Implementation, type RunningProxy } from "./running-proxy.ts";

/** Whose member it is, and whose the two proxies before it. */
export type Implementations = readonly [server: Implementation, first: Implementation, second: Implementation];

/** A member that is read past the proxies, too, and the prefix by which those before it heed each other. */
export interface LeasedMember {
  readonly member: RunningEtcd;
  readonly direct: Client;
  readonly prefix: string;
}

/** A member, and two proxies before it with the same leasing prefix. */
export interface LeasingFixture extends LeasedMember {
  readonly first: RunningProxy;
  readonly second: RunningProxy;
}

/** Starts a member. */
export async function startLeasedMember(server: Implementation): Promise<LeasedMember> {
  const member = await (server === "etcd" ? startEtcd(tempFolder()) : startKvorum(tempFolder()));
  const direct = new Client({ endpoints: [member.endpoint] });
  atEnd(() => direct.close());
  return { member, direct, prefix: "leasing/" };
}

/** Starts a proxy before the member. */
export function startLeasingProxy(
  { member, prefix }: LeasedMember,
  implementation: Implementation,
  ...flags: string[]
) {
  const endpoint = member.endpoint.replace("http://", "");
  return startProxy(implementation, "grpc-proxy", [endpoint], `--experimental-leasing-prefix=${prefix}`, ...flags);
}

/** Starts the three of them; `flags` are for the proxies. */
export async function startLeasingFixture(
  [server, ...proxies]: Implementations,
  ...flags: string[]
): Promise<LeasingFixture> {
  const leased = await startLeasedMember(server);
  const [first, second] = await Promise.all([
    startLeasingProxy(leased, proxies[0], ...flags),
    startLeasingProxy(leased, proxies[1], ...flags),
  ]);
  return { ...leased, first, second };
}

/** Puts a key. */
export const put = (client: Client, key: string, value: string) =>
  client.kv.put({ key: bytes(key), value: bytes(value) });

/** The value of a key; undefined: there is no such key. */
export async function read(client: Client, key: string): Promise<string | undefined> {
  const { kvs } = await client.kv.range({ key: bytes(key) });
  return kvs[0] && text(kvs[0].value);
}

/** Reads until the key is owned: a session may have to begin, and what was just asked for rests for two seconds. */
export async function waitUntilOwned(
  { direct, prefix }: LeasedMember,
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

/** Reads and transactions that the member has begun so far. */
export async function countMemberRequests({ member }: LeasedMember): Promise<number> {
  const metrics = await (await fetch(`${member.endpoint}/metrics`)).text();
  const started = sampleLines(metrics).filter(
    ({ name, labels = "" }) => name === "grpc_server_started_total" && /grpc_method="(?:Range|Txn)"/.test(labels),
  );
  return started.reduce((sum, { value }) => sum + value, 0);
}
