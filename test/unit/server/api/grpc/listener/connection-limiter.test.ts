import { EventEmitter } from "node:events";
import type { Socket } from "node:net";
import { expect, test } from "vitest";
import { ConnectionLimiter } from "#/server/api/grpc/listener/connection-limiter.ts";

class FakeSocket extends EventEmitter {
  isOpen = true;

  destroy(): void {
    this.isOpen = false;
    this.emit("close");
  }
}

test("at the limit, admits a new connection by closing the oldest untrusted one", () => {
  let warnings = 0;
  const limiter = new ConnectionLimiter(4, () => warnings++, { prefersTrusted: true });
  const sockets: FakeSocket[] = [];
  const admitNewSocket = (): boolean => {
    const socket = new FakeSocket();
    sockets.push(socket);
    return limiter.admit(socket as unknown as Socket);
  };
  const trust = (index: number): void => {
    limiter.trust(sockets[index] as unknown as Socket);
  };
  const openIndexes = (): number[] => sockets.flatMap(({ isOpen }, index) => (isOpen ? [index] : []));

  for (let i = 0; i < 4; i++) expect(admitNewSocket()).toBe(true);
  trust(0);
  expect(admitNewSocket()).toBe(true);
  expect(admitNewSocket()).toBe(true);
  expect(openIndexes()).toEqual([0, 3, 4, 5]);
  for (const index of [3, 4, 5]) trust(index);
  expect(admitNewSocket()).toBe(false);
  expect(warnings).toBe(1);
});
