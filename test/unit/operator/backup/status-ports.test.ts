import { once } from "node:events";
import { get } from "node:http";
import { connect } from "node:net";
import { expect, test, vi } from "vitest";
import { createStateServer } from "#/operator/backup/archive/archive-command.ts";
import { createProgressServer } from "#/operator/backup/job/serve-progress.ts";
import { POD_UID_HEADER } from "#/operator/types/names.ts";
import { atEnd } from "#/test/support/harness/lifetime.ts";

/** A loopback address that no port-forward has. It stands for another pod. */
const OTHER_POD = "127.0.0.2";

async function listen(server) {
  await once(server.listen(0, "127.0.0.1"), "listening");
  atEnd(() => server.close().closeAllConnections());
  return server.address().port;
}

async function call(port, path, localAddress, uid) {
  const headers = uid === undefined ? {} : { [POD_UID_HEADER]: uid };
  const [response] = await once(
    get({ host: "127.0.0.1", port, path, localAddress, headers, agent: false }),
    "response",
  );
  return `${response.statusCode} ${(await response.toArray()).join("")}`;
}

test.each([
  ["another pod", "/state", OTHER_POD, undefined, "403 {}", 0],
  ["another pod", "/state", OTHER_POD, "a-guess", "403 {}", 0],
  ["another pod", "/revision/1", OTHER_POD, undefined, "403 {}", 0],
  ["the kubelet", "/livez", OTHER_POD, undefined, "200 {}", 0],
  ["the operator", "/state", OTHER_POD, "uid", '200 {"archive":1}', 0],
  ["the operator", "/revision/1", OTHER_POD, "uid", "404 {}", 0],
  ["a port-forward", "/revision/1", "127.0.0.1", undefined, '200 {"revision":7}', 1],
])("an archiver answers %s at %s (from %s, UID %s) with %s", async (_, path, from, uid, answer, reads) => {
  const archiver = { state: () => ({ archive: 1 }), revisionAt: vi.fn(async () => 7) };
  expect(await call(await listen(createStateServer(archiver, "uid")), path, from, uid)).toBe(answer);
  expect(archiver.revisionAt).toHaveBeenCalledTimes(reads);
});

test("a Job reports only to the operator, however many idle connections another pod holds", async () => {
  const port = await listen(createProgressServer("uid", () => ({ doneBytes: 1 })));
  expect(await call(port, "/progress", OTHER_POD)).toBe("403 {}");
  for (let count = 0; count < 40; count++) {
    const socket = connect({ host: "127.0.0.1", port, localAddress: OTHER_POD }).on("error", () => {});
    atEnd(() => socket.destroy());
    await once(socket, "connect");
  }
  expect(await call(port, "/progress", OTHER_POD, "uid")).toBe('200 {"doneBytes":1}');
});

test("a pod that was not given its UID answers no other pod", async () => {
  const port = await listen(createProgressServer("", () => ({ doneBytes: 1 })));
  expect(await call(port, "/progress", OTHER_POD, "")).toBe("403 {}");
});
