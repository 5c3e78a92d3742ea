import type { CallMemory } from "./call-memory.ts";

/** Whoever is to be sent an answer, as far as the memory is concerned that the answer takes until then. */
export interface AnswerTaker {
  /** Where it is; clients of one host share what one may hold. */
  readonly host: string;
  /** The same object for all calls of one connection. */
  readonly connection: object;
  /** Undefined: nobody counts what its call holds. */
  readonly memory?: CallMemory;
  /** Much of what it was sent already still waits for it. */
  readonly isBehind: boolean;
  /** In how many forms its answers are held at a time. */
  readonly forms: number;
  /** Runs once nothing of the answer is held any more: it has been taken, or given up. At once if that is so already. */
  onOver(run: () => void): void;
  /** Ends the call, whatever its client still expects, and lets go of the answer. */
  giveUp(): void;
}
