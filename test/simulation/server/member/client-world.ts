import type { Random } from "#/server/lib/base/prng.ts";
import type { SimulatedMember } from "./simulated-member.ts";
import type { VirtualTime } from "./virtual-time.ts";

/** The environment of the clients that hold streams. */
export interface ClientWorld {
  readonly time: VirtualTime;
  readonly random: Random;
  /** Returns a running voter, if there is one. */
  readonly pickMember: () => SimulatedMember | undefined;
  readonly count: (event: string) => void;
  /** Ends the run with a violation or a bug. */
  readonly fail: (error: unknown) => void;
}
