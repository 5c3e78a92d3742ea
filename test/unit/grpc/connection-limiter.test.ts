import { EventEmitter } from "node:events";
import type { Socket } from "node:net";
import { expect, test } from "vitest";
import { ConnectionLimiter } from "../../../server/grpc/connection-limiter.ts";

class FakeSocket extends EventEmitter {
  isOpen = true;

  destroy(): void {
    this.isOpen = false;
    this.emit("close");
  }
}

test("a full share makes room for who comes by closing strangers, the first of them first", () => {
  let warnings = 0;
  const share = new ConnectionLimiter(4, () => warnings++, { prefersTrusted: true });
  const sockets: FakeSocket[] = [];
  const come = (): boolean => {
    const socket = new FakeSocket();
    sockets.push(socket);
    return share.admit(socket as unknown as Socket);
  };
  const trust = (at: number): void => {
    share.trust(sockets[at] as unknown as Socket);
  };
  const open = (): number[] => sockets.flatMap(({ isOpen }, at) => (isOpen ? [at] : []));

  for (let i = 0; i < 4; i++) expect(come()).toBe(true);
  trust(0);
  expect(come()).toBe(true);
  expect(come()).toBe(true);
  expect(open()).toEqual([0, 3, 4, 5]);
  for (const at of [3, 4, 5]) trust(at);
  expect(come()).toBe(false);
  expect(warnings).toBe(1);
});
