import { expect, test } from "vitest";
import { Client } from "#/server/client/client.ts";
import { comparableResponse, contentsOf } from "#/test/support/clients/comparable-responses.ts";
import { RandomOperations } from "#/test/support/clients/random-operations.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startServer } from "#/test/support/members/start-members.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { HAS_LONG_CASES, TEST_SEED } from "#/test/support/harness/test-seed.ts";

const KEY_ONLY_LEASE = /(?<="value":""),"lease":"-?\d+n"/g;
/** The number of calls per seed. */
const OPERATION_COUNT = HAS_LONG_CASES ? 10_000 : 4000;
const HASH_CHECK_INTERVAL = 500;

/**
 * Returns the `HashKV` responses at and around the current revision, at and just after the compacted revision, and
 * halfway between them.
 */
async function collectHashes(client: Client, operations: RandomOperations): Promise<readonly string[]> {
  const { revision, compactedRevision } = operations;
  const middle = Math.floor((revision + compactedRevision) / 2);
  const revisions = [0, revision, revision - 1, middle, compactedRevision, compactedRevision + 1, revision + 1];
  const responses: string[] = [];
  for (const targetRevision of revisions) {
    const make = (): Promise<unknown> => client.maintenance.hashKV({ revision: BigInt(Math.max(0, targetRevision)) });
    responses.push(`${targetRevision}: ${(await comparableResponse({ name: "hash", make }, client)).text}`);
  }
  return responses;
}

test.each([
  ["etcd", TEST_SEED, "source"],
  ["etcd-3.7", TEST_SEED + 2025, "source-3.7"],
])(
  "the same calls get the same responses and hashes from Kvorum and from %s (seed %d)",
  async (reference, seed, server) => {
    const startMs = Date.now();
    const [etcdServer, kvorumServer] = await Promise.all([
      startServer(serverBinary(reference).command, tempFolder()),
      startServer(serverBinary(server).command, tempFolder()),
    ]);
    const etcd = new Client({ endpoints: [etcdServer.clientUrl] });
    const kvorum = new Client({ endpoints: [kvorumServer.clientUrl] });
    const operations = new RandomOperations(seed);
    let refused = 0;
    for (let i = 1; i <= OPERATION_COUNT; i++) {
      const call = operations.next();
      const [expected, actual] = await Promise.all([comparableResponse(call, etcd), comparableResponse(call, kvorum)]);
      // etcd 3.7 omits the leases of a keys-only range by mistake (etcd#22209).
      const mask = ({ text }: typeof actual) => (reference === "etcd" ? text : text.replaceAll(KEY_ONLY_LEASE, ""));
      expect(mask(actual), `call ${i}: ${call.name}`).toEqual(mask(expected));
      if (expected.revision === undefined) refused++;
      else operations.observe(expected.revision);
      if (i % HASH_CHECK_INTERVAL === 0)
        expect(await collectHashes(kvorum, operations)).toEqual(await collectHashes(etcd, operations));
    }
    expect(await contentsOf(kvorum)).toEqual(await contentsOf(etcd));
    etcd.close();
    kvorum.close();
    const { revision, compactedRevision } = operations;
    process.stdout.write(
      `seed ${seed}: ${OPERATION_COUNT} calls, ${refused} refused, revision ${revision}, compacted ${compactedRevision}, ` +
        `${Date.now() - startMs} ms\n`,
    );
  },
);
