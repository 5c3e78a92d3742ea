import { expect, test } from "vitest";
import { CatchUpWindow } from "../../../server/consensus/catch-up-window.ts";
import { EntryType, MessageType } from "../../../server/proto/raft-message.ts";
import { makeMessage } from "../../../server/raft/make-message.ts";

test("a lagging follower accepts entries only as fast as it applies them, until it has caught up", () => {
  const position = { commit: 0, applied: 0 };
  const window = new CatchUpWindow(position);
  const data = new Uint8Array(1024 * 1024);
  const flood = (): number => {
    for (let i = 0; i < 100; i++) {
      const entries = [{ type: EntryType.Normal, term: 1, index: position.commit + 1, data }];
      window.offer(makeMessage({ type: MessageType.App, to: 1n, entries, commit: 30 }), () => void position.commit++);
    }
    return position.commit;
  };
  expect(flood()).toBe(16);
  position.applied = 4;
  expect(flood()).toBe(20);
  position.applied = 20;
  expect(flood()).toBeGreaterThan(120);
});
