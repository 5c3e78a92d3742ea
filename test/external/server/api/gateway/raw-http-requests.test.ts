import { expect, test } from "vitest";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { startEtcd, startKvorum } from "#/test/support/members/start-members.ts";
import { RAW_HTTP_REQUESTS, statusAndLocation } from "./raw-http-requests.ts";

async function collectStatuses(endpoint: string): Promise<Readonly<Record<string, string>>> {
  const statuses: Record<string, string> = {};
  for (const [name, request] of Object.entries(RAW_HTTP_REQUESTS))
    statuses[name] = await statusAndLocation(endpoint, request);
  return statuses;
}

test("unusual HTTP requests get the same status and redirect location as from etcd", async () => {
  const [etcd, kvorum] = [await startEtcd(tempFolder()), await startKvorum(tempFolder())];
  expect(await collectStatuses(kvorum.clientUrl)).toEqual(await collectStatuses(etcd.clientUrl));
});
