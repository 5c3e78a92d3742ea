import type { Client } from "#/server/client/client.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import type { MemberHash } from "./equal-data.ts";

const HASH_TIMEOUT_MS = 30_000;
/** A member reads its whole store for a hash. */
const SCAN_TIMEOUT_MS = 300_000;

/** A member's name and a client connected to it. */
export interface NamedClient {
  readonly name: string;
  readonly client: Client;
}

/** Returns each member's HashKV at the latest revision, waiting for members that have not reached it yet. */
export async function hashMembers(members: readonly NamedClient[]): Promise<readonly MemberHash[]> {
  const revision = await waitUntil(
    "a linearizable read returns the latest revision",
    async () => {
      const request = { key: Buffer.of(0), countOnly: true };
      const responses = members.map(({ client }) => client.kv.range(request, { timeoutMs: 5000 }));
      return (await Promise.any(responses)).header?.revision;
    },
    { timeoutMs: HASH_TIMEOUT_MS, everyMs: 200 },
  );
  return Promise.all(members.map((member) => hashMember(member, revision)));
}

function hashMember({ name, client }: NamedClient, revision: bigint): Promise<MemberHash> {
  return waitUntil(
    `${name} hashes its data at revision ${String(revision)}`,
    async () => {
      const response = await client.maintenance.hashKV({ revision }, { timeoutMs: SCAN_TIMEOUT_MS });
      const { hash, compactRevision } = response;
      return { member: name, revision: Number(revision), hash, compactRevision: Number(compactRevision) };
    },
    { timeoutMs: HASH_TIMEOUT_MS, everyMs: 200 },
  );
}
