import * as fc from "fast-check";
import { expect, test } from "vitest";
import { ConfChangeTransition, ConfChangeType } from "#/server/lib/proto/raft-message.ts";
import { confStateAfter } from "#/server/consensus/raft/change-members.ts";
import { RawNodeGroup } from "./raw-node-group.ts";

const confState = { voters: [1n, 2n, 3n], votersOutgoing: [], learners: [4n], learnersNext: [], autoLeave: false };

const anySingleChange = fc.record({
  type: fc.constantFrom(ConfChangeType.AddNode, ConfChangeType.AddLearnerNode, ConfChangeType.RemoveNode),
  nodeId: fc.bigInt({ min: 0n, max: 6n }),
});

/** A change that enters a joint configuration, leaves one, or does neither. */
const anyChange = fc.record({
  transition: fc.constantFrom(...Object.values(ConfChangeTransition)),
  changes: fc.array(anySingleChange, { maxLength: 3 }),
  context: fc.constant(undefined),
});

function resultOrRefused<T>(change: () => T): T | "refused" {
  try {
    return change();
  } catch {
    return "refused";
  }
}

test("confStateAfter computes the same configuration as a Raft node after every change", async () => {
  await fc.assert(
    fc.property(fc.array(anyChange, { maxLength: 8 }), (changes) => {
      const raft = new RawNodeGroup(confState).node(1n);
      let current = confState as ReturnType<typeof confStateAfter>;
      for (const change of changes) {
        const expected = resultOrRefused(() => raft.applyConfChange(change));
        const next = resultOrRefused(() => confStateAfter(current, change));
        expect(next).toEqual(expected);
        if (next !== "refused") current = next;
      }
    }),
  );
});
