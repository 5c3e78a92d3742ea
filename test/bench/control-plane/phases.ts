import { setTimeout as sleep } from "node:timers/promises";
import type { Options } from "./options.ts";
import type { Testbed } from "./testbed.ts";

/** The namespace whose pods stay until the end. */
const KEPT = "kept";
/** The namespace whose pods are replaced, and which is then deleted. */
const ROLLED = "rolled";

/** A part of a round that has its own figures. */
export interface Phase {
  readonly name: string;
  readonly run: (testbed: Testbed, options: Options) => Promise<void>;
}

/** The phases in their order. The first one includes the start of the programs. */
export const PHASES: readonly Phase[] = [
  {
    name: "start",
    async run({ workload }) {
      for (const namespace of [KEPT, ROLLED]) await workload.createNamespace(namespace);
    },
  },
  {
    name: "create nodes and pods",
    async run({ workload }, { sizes }) {
      await workload.nodes.start();
      await workload.deploy(KEPT, KEPT, sizes.pods - sizes.rollout);
      await workload.deploy(ROLLED, ROLLED, sizes.rollout);
      await workload.settled();
    },
  },
  {
    name: "rollout",
    async run({ workload }) {
      await workload.rollOut(ROLLED, "2");
      await workload.settled();
    },
  },
  {
    name: "restart the API server",
    async run(testbed) {
      await testbed.restartApiServer();
      // One more pod runs only after the controller manager, the scheduler and the nodes have reconnected.
      await testbed.workload.deploy(KEPT, "after-restart", 1);
      await testbed.workload.settled();
    },
  },
  {
    name: "delete a namespace",
    async run({ workload }) {
      await workload.deleteNamespace(ROLLED);
      await workload.settled();
    },
  },
  { name: "quiet end", run: (_testbed, { quietSeconds }) => sleep(1000 * quietSeconds) },
];
