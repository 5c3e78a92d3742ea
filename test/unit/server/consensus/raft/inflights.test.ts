import * as fc from "fast-check";
import { expect, test } from "vitest";
import { Inflights } from "#/server/consensus/raft/inflights.ts";

test("the window of in-flight messages behaves like a plain list", async () => {
  const anyCommand = fc.oneof(
    fc.record({ kind: fc.constant("add" as const), bytes: fc.nat(20) }),
    fc.record({ kind: fc.constant("free" as const), back: fc.nat(12) }),
  );
  await fc.assert(
    fc.property(
      fc.integer({ min: 1, max: 40 }),
      fc.nat(200),
      fc.array(anyCommand, { maxLength: 100 }),
      (max, maxBytes, commands) => {
        const inflights = new Inflights(max, maxBytes);
        let model: { index: number; bytes: number }[] = [];
        let last = 0;
        for (const command of commands) {
          if (command.kind === "free") {
            inflights.freeUpTo(last - command.back);
            model = model.filter(({ index }) => index > last - command.back);
          } else if (!inflights.isFull) {
            inflights.add(++last, command.bytes);
            model.push({ index: last, bytes: command.bytes });
          }
          const bytes = model.reduce((sum, message) => sum + message.bytes, 0);
          expect(inflights.count).toBe(model.length);
          expect(inflights.isFull).toBe(model.length >= max || bytes >= maxBytes);
        }
      },
    ),
  );
});
