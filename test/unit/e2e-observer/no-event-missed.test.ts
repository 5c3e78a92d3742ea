import { expect, test } from "vitest";
import { noEventMissed } from "../../e2e/observer/no-event-missed.ts";

test("I5: a write without an event is reported, an event without an acknowledgement is not", () => {
  expect(noEventMissed([{ revision: 2 }, { revision: 4 }], [2, 3, 5])).toEqual(["no event of revision 4"]);
});
