import type { Random } from "#/server/lib/base/prng.ts";
import type { MemberOptions } from "./simulated-member.ts";

/** The switches as `makeRaft` sets them for a server with the default flags. */
const SERVER_SWITCHES = {
  asyncStorageWrites: true,
  maxUnstableApplySize: Infinity,
  checkQuorum: true,
  preVote: true,
  disableProposalForwarding: false,
  stepDownOnRemoval: true,
} as const satisfies Partial<MemberOptions>;

/** Returns random Raft options with small limits. A third of the results have the server's switches. */
export function randomOptions(random: Random): MemberOptions {
  const randomBoolean = () => random.below(2) === 0;
  const maxSizePerMessage = randomBoolean() ? Infinity : 20 + random.below(40);
  return {
    electionTicks: 4 + random.below(4),
    heartbeatTicks: 1 + random.below(2),
    asyncStorageWrites: randomBoolean(),
    maxSizePerMessage,
    maxCommittedSizePerReady: randomBoolean() ? 0 : 20 + random.below(40),
    // A small entry counts as 1 KiB, so this allows up to three.
    maxUnstableApplySize: 1024 * random.below(4),
    maxUncommittedEntriesSize: randomBoolean() ? 0 : 30,
    maxInflightMessages: 1 + random.below(4),
    maxInflightBytes: maxSizePerMessage > 100 || randomBoolean() ? 0 : 100,
    checkQuorum: randomBoolean(),
    preVote: randomBoolean(),
    readOnly: "safe",
    disableProposalForwarding: randomBoolean(),
    disableConfChangeValidation: false,
    stepDownOnRemoval: randomBoolean(),
    ...(random.below(3) === 0 && SERVER_SWITCHES),
  };
}
