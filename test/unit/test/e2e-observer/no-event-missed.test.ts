import { expect, test } from "vitest";
import { noEventMissed } from "#/test/e2e/observer/no-event-missed.ts";

test("I5: reports a write without an event, but not an event without an acknowledged write", () => {
  expect(noEventMissed([{ revision: 2 }, { revision: 4 }], [2, 3, 5])).toEqual(["no event of revision 4"]);
});
