import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { paceInput } from "../../../server/grpc/paced-input.ts";

test("input comes whole and in order, a slice a turn, and is read no faster than that", async () => {
  const server = createServer().listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const sent = randomBytes(4_000_000);
  connect((server.address() as AddressInfo).port, "127.0.0.1").end(sent);
  const [socket] = (await once(server, "connection")) as [Socket];
  paceInput(socket);
  const parts: Buffer[] = [];
  let [inTurn, mostInTurn, passed, mostWaiting] = [0, 0, 0, 0];
  socket.on("data", (part: Buffer) => {
    if (inTurn === 0) setImmediate(() => (inTurn = 0));
    parts.push(part);
    mostInTurn = Math.max(mostInTurn, (inTurn += part.length));
    mostWaiting = Math.max(mostWaiting, socket.bytesRead - (passed += part.length));
  });
  await once(socket, "end");
  expect(Buffer.concat(parts).equals(sent)).toBe(true);
  expect(mostInTurn).toBeLessThanOrEqual(20 * 1024);
  expect(mostWaiting).toBeLessThanOrEqual(128 * 1024);
});
