import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished } from "vitest";
import { Client } from "#/server/client/client.ts";
import { Permission_Type as PermissionType } from "#/server/lib/proto/gen/auth_pb.js";
import type { WatchResponse } from "#/server/lib/proto/gen/rpc_pb.js";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { createCluster } from "#/test/support/members/start-members.ts";

export const DENIED = "etcdserver: permission denied";
export const under = (name: string) => ({ key: bytes(`${name}/`), rangeEnd: bytes(`${name}0`) });
export const text = (value: Uint8Array | undefined): string => Buffer.from(value ?? []).toString();

export function connect(endpoint: string, name?: string): Client {
  const client = new Client({ endpoints: [endpoint], ...(name && { user: { name, password: "secret" } }) });
  onTestFinished(() => client.close());
  return client;
}

/** Starts a member, by default with signed tokens. Alice and Bob each have a role of their name, for `a/` and `b/`. */
export async function startMember({ tokenTtl = "5m", isEnabled = true, tokens = "jwt" } = {}) {
  const cluster = await createCluster({ binary: serverBinary("source-3.7"), size: 1 });
  const [member, keyFile] = [cluster.member(0), join(cluster.folder, "token.key")];
  writeFileSync(keyFile, "a key for the test's tokens, of 32 bytes or more");
  const options = tokens === "jwt" ? `,sign-method=HS256,priv-key=${keyFile},ttl=${tokenTtl}` : "";
  member.start("--bcrypt-cost=4", `--auth-token=${tokens}${options}`);
  await member.ready();
  const root = connect(member.clientUrl, "root");
  for (const name of ["root", "alice", "bob"]) {
    await root.auth.userAdd({ name, password: "secret" });
    await root.auth.roleAdd({ name });
    await root.auth.userGrantRole({ user: name, role: name });
    for (const prefix of ["a", "b"])
      await root.auth.roleGrantPermission({ name, perm: { permType: PermissionType.READWRITE, ...under(prefix) } });
  }
  if (isEnabled) await root.auth.authEnable({});
  /** Returns the options of calls that keep one token, so that no second login hides a failure. */
  const logIn = async (name: string) => ({
    metadata: { token: (await root.auth.authenticate({ name, password: "secret" })).token },
  });
  const put = (key: string, value: string) => root.kv.put({ key: bytes(key), value: bytes(value) });
  return { url: member.clientUrl, root, client: connect(member.clientUrl), logIn, put };
}

export type Member = Awaited<ReturnType<typeof startMember>>;
type Login = Awaited<ReturnType<Member["logIn"]>>;

/** Collects a stream's messages in the background, followed by "ended" or its error. */
export function collect<T>(stream: AsyncIterable<T>, describeMessage: (message: T) => readonly string[]): string[] {
  const seen: string[] = [];
  const read = async (): Promise<void> => {
    for await (const message of stream) seen.push(...describeMessage(message));
  };
  read().then(
    () => seen.push("ended"),
    (error: Error) => seen.push(error.message),
  );
  return seen;
}

function describeWatch({ created, canceled, cancelReason, events }: WatchResponse): readonly string[] {
  const values = events.map(({ kv }) => text(kv?.value));
  return [...(created ? ["created"] : []), ...(canceled ? [`canceled: ${cancelReason}`] : []), ...values];
}

/** Watches each prefix on one stream. The result leaves out the first responses, which confirm the watches. */
export async function watch(client: Client, login: Login | undefined, ...prefixes: string[]): Promise<string[]> {
  const stream = client.watch.watch(login);
  const seen = collect(stream, describeWatch);
  for (const prefix of prefixes) await stream.send({ requestUnion: { case: "createRequest", value: under(prefix) } });
  await expect.poll(() => seen).toEqual(prefixes.map(() => "created"));
  seen.length = 0;
  return seen;
}

const outcomeOf = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => "acquired",
    (error: Error) => error.message,
  );

/** Makes root hold the lock and lead the election. Then starts all of Alice's calls that wait. */
export async function startWaitingCalls({ root, put }: Member, client: Client, alice: Login) {
  const [{ ID: rootLease }, { ID: lease }] = [
    await root.lease.leaseGrant({ TTL: 600n }),
    await root.lease.leaseGrant({ TTL: 600n }),
  ];
  const [lockName, name] = [bytes("a/lock"), bytes("a/election")];
  await root.lock.lock({ name: lockName, lease: rootLease });
  const { leader } = await root.election.campaign({ name, lease: rootLease, value: bytes("first") });
  const options = { ...alice, timeoutMs: 20_000 };
  const waiters = [
    outcomeOf(client.lock.lock({ name: lockName, lease }, options)),
    outcomeOf(client.election.campaign({ name, lease, value: bytes("alice") }, options)),
  ];
  const observed = collect(client.election.observe({ name }, alice), ({ kv }) => [text(kv?.value)]);
  await expect.poll(async () => (await root.lease.leaseTimeToLive({ ID: lease, keys: true })).keys).toHaveLength(2);
  await expect.poll(() => observed).toEqual(["first"]);
  const keepAlive = client.lease.leaseKeepAlive(alice);
  const renewals = collect(keepAlive, ({ TTL }) => [String(TTL)]);
  await keepAlive.send({ ID: lease });
  await expect.poll(() => renewals).toEqual(["600"]);
  const watched = await watch(client, alice, "b");
  const proceed = async (): Promise<void> => {
    await keepAlive.send({ ID: lease });
    await put("b/key", "later");
    await root.election.proclaim({ leader, value: bytes("second") });
  };
  return { waiters, observed, renewals, watched, proceed, release: () => root.lease.leaseRevoke({ ID: rootLease }) };
}

export const post = (url: string, path: string, { metadata }: Login, request: object): Promise<Response> =>
  fetch(`${url}/v3/${path}`, {
    method: "POST",
    headers: { authorization: metadata.token },
    body: JSON.stringify(request),
  });
