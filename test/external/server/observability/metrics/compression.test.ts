import { once } from "node:events";
import { get, type IncomingMessage } from "node:http";
import { buffer } from "node:stream/consumers";
import { gunzipSync } from "node:zlib";
import { expect, test } from "vitest";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { startEtcd, startKvorum } from "#/test/support/members/start-members.ts";
import { startProxy } from "#/test/support/members/running-proxy.ts";

const ENCODINGS = [
  [undefined, undefined],
  ["gzip", "gzip"],
  ["deflate, gzip;q=0.5, br", "gzip"],
  ["*", undefined],
  ["identity", undefined],
  ["gzip;q=0", undefined],
  ["br", undefined],
] as const;

/** Checks that the body is whole, and returns its encoding. */
async function encodingOf(url: string, accepted: string | undefined): Promise<string | undefined> {
  const request = get(url, { headers: accepted === undefined ? {} : { "Accept-Encoding": accepted } });
  const [response] = (await once(request, "response")) as [IncomingMessage];
  const [encoding, body] = [response.headers["content-encoding"], await buffer(response)];
  expect((encoding ? gunzipSync(body) : body).toString()).toContain("\nprocess_cpu_seconds_total ");
  return encoding;
}

test("a member and a proxy compress their metrics when etcd does", async () => {
  const [etcd, kvorum] = [await startEtcd(tempFolder()), await startKvorum(tempFolder())];
  const proxy = `http://${(await startProxy("kvorum", "grpc-proxy", [kvorum.clientUrl])).address}`;
  for (const base of [etcd.clientUrl, kvorum.clientUrl, proxy, `${proxy}/proxy`]) {
    for (const [accepted, encoding] of ENCODINGS)
      expect([base, accepted, await encodingOf(`${base}/metrics`, accepted)]).toEqual([base, accepted, encoding]);
  }
});
