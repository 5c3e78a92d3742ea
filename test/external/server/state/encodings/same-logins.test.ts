import { join } from "node:path";
import { fromBinary } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { nodeDisk } from "#/server/storage/disk/node-disk.ts";
import { hasRequest } from "#/server/lib/proto/entry-request.ts";
import { InternalRaftRequestSchema, type InternalRaftRequest } from "#/server/lib/proto/gen/raft_internal_pb.js";
import { Auth, KV, Lease } from "#/server/lib/proto/gen/rpc_pb.js";
import { readWal } from "#/server/storage/wal/wal-contents.ts";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { hashAgreement } from "#/test/support/clients/hash-agreement.ts";
import { OpenSessions } from "#/test/support/clients/open-sessions.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import {
  enableAuthentication,
  logInAtEach,
  ROOT_LOGIN,
  TOKEN_KINDS,
  tokenFlags,
} from "#/test/support/members/authentication.ts";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";

const ALICE = { name: "alice", password: "another secret" };

test.each(TOKEN_KINDS)(
  "Kvorum logs the same callers and logins as etcd 3.6 and 3.7, with %s tokens",
  async (tokens) => {
    const { members, endpoints } = await startCluster({
      binary: serverBinary("etcd-3.7"),
      firstBinaries: [serverBinary("source"), serverBinary("etcd")],
      size: 3,
      flags: [...tokenFlags(tokens, tempFolder()), "--election-timeout=5000"],
    });
    const [kvorum, etcd] = [members[0]!, members[1]!];
    await enableAuthentication(members);
    await kvorum.client.put("watched/first", "");
    await kvorum.client.call(Auth.method.userAdd, ALICE);
    await kvorum.client.call(Auth.method.userGrantRole, { user: ALICE.name, role: "root" });
    await logInAtEach(members);
    const { authRevision } = await kvorum.client.call(Auth.method.authStatus, {});
    using sessions = await OpenSessions.open({
      endpoints,
      goEndpoints: endpoints.slice(0, 2),
      user: ROOT_LOGIN,
      prefix: "watched/",
    });

    for (const issuer of members) {
      const { token } = await issuer.client.call(Auth.method.authenticate, ALICE);
      // etcd does not wait for the login of another etcd.
      for (const { client } of members.slice(1)) await client.range({ key: bytes("any") });
      for (const { client, name } of members) {
        const key = bytes(`watched/${issuer.name}/${name}`);
        const { ID } = await client.call(Lease.method.leaseGrant, { TTL: 600n }, 5000, { token });
        await client.call(KV.method.put, { key, lease: ID }, 5000, { token });
        const renewals = await Array.fromAsync(client.stream(Lease.method.leaseKeepAlive, { ID }, { token }));
        expect(renewals.map(({ TTL }) => TTL)).toEqual([600n]);
        const { keys } = await client.call(Lease.method.leaseTimeToLive, { ID, keys: true }, 5000, { token });
        expect(keys).toHaveLength(1);
      }
    }
    await sessions.verify({ check: (isTrue, description) => void expect(isTrue, description).toBe(true) });
    expect((await hashAgreement(members)).isEqual).toBe(true);

    await etcd.stop();
    const requests = await loggedRequests(etcd);
    const writes = requests.filter(({ header }) => header?.username === ALICE.name);
    expect(writes.map(({ header, put }) => [put ? "put" : "grant", header?.authRevision])).toEqual(
      Array.from({ length: 18 }, (_, index) => [index % 2 === 0 ? "grant" : "put", authRevision]),
    );
    const logins = requests.flatMap(({ authenticate }) => (authenticate?.name === ALICE.name ? [authenticate] : []));
    const prefixes = logins.map(({ simpleToken }) => simpleToken);
    expect(logins.map(({ password }) => password).join("")).toBe("");
    // Beside an etcd, Kvorum logs a simple login twice, so that etcd knows its token.
    const prefix: unknown = expect.stringMatching(/^[a-zA-Z]{16}$/);
    expect(prefixes).toEqual(tokens === "simple" ? [prefix, prefixes[0], prefix, prefix] : ["", "", ""]);
  },
);

async function loggedRequests({ dataDir }: ClusterMember): Promise<readonly InternalRaftRequest[]> {
  const requests = new Map<number, InternalRaftRequest>();
  await readWal(nodeDisk, join(dataDir, "member/wal"), (item) => {
    if (item.kind === "entry" && hasRequest(item.entry))
      requests.set(item.entry.index, fromBinary(InternalRaftRequestSchema, item.entry.data));
  });
  return [...requests.values()];
}
