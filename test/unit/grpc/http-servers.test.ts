import { once } from "node:events";
import type { ServerResponse } from "node:http";
import { connect, type AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { httpServers } from "../../../server/grpc/http-servers.ts";
import { SocketAccounts } from "../../../server/grpc/socket-accounts.ts";
import { strictGuard } from "../../support/strict-guard.ts";

const HEADER_BYTES = 100_000;

test("pipelined requests count against their connection until each of them is answered", async () => {
  const accounts = new SocketAccounts();
  const asked: ServerResponse[] = [];
  const { http1 } = httpServers(strictGuard, (_, response) => void asked.push(response), accounts);
  let arrived = 0;
  http1.on("request", () => arrived++);
  await once(http1.listen(0, "127.0.0.1"), "listening");
  const client = connect((http1.address() as AddressInfo).port, "127.0.0.1").resume();
  onTestFinished(() => {
    client.destroy();
    http1.close();
  });
  client.write(`GET / HTTP/1.1\r\nHost: a\r\nX: ${"x".repeat(HEADER_BYTES)}\r\n\r\n`.repeat(3));
  await expect.poll(() => arrived).toBe(3);
  for (const left of [2, 1, 0]) {
    await expect.poll(() => asked).toHaveLength(1);
    asked.pop()?.end();
    await expect.poll(() => Math.floor(accounts.memory.totals.heldBytes / HEADER_BYTES)).toBe(left);
  }
});
