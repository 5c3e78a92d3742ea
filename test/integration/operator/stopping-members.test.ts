import { expect, onTestFinished, test } from "vitest";
import { Client } from "#/server/client/client.ts";
import { changeFeed } from "#/operator/etcd/change-feed.ts";
import { hexId } from "#/operator/types/hex-id.ts";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";

test("an archiver's watch on the first member to stop gets the writes that the others still acknowledge", async () => {
  const cluster = await startCluster({ binary: serverBinary("source"), size: 3 });
  const leader = await cluster.leader();
  const first = cluster.members.find((member) => member !== leader)!;
  const [writer, watcher] = [leader, first].map(({ clientUrl }) => new Client({ endpoints: [clientUrl] }));
  const { header } = await writer.kv.put({ key: bytes("first") });
  const feed = changeFeed({ endpoints: [first.clientUrl] }, hexId(header.clusterId));
  onTestFinished(() => void [writer.close(), watcher.close(), feed.close()]);
  const items = feed.watch(Number(header.revision) + 1, new AbortController().signal)[Symbol.asyncIterator]();
  await items.next();
  const ordinary = watcher.watch.watch({});
  await ordinary.send({ requestUnion: { case: "createRequest", value: { key: bytes("unchanged") } } });
  const responses = ordinary[Symbol.asyncIterator]();
  await responses.next();

  const stopped = first.stop();
  await expect(responses.next()).rejects.toThrow("server stopped");
  const last = await writer.kv.put({ key: bytes("last") });
  expect((await items.next()).value).toMatchObject({ changes: [{ modRevision: Number(last.header.revision) }] });
  await expect(Array.fromAsync({ [Symbol.asyncIterator]: () => items })).rejects.toThrow("server stopped");
  await stopped;
});
